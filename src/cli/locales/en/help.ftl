## Long help

help-stats-rounding = Published statistics are rounded, and a group of fewer than ten people of one province, gender and age counts as zero. They therefore add up, and no comparison of them reveals anything about a single person.
help-event-by-options = Events have options of their own, which accept names of units and dates as they are written in Viet Nam:
help-event-as-json = All events as JSON, under the name of its kind. People are named by personal_id, person_uid, old_id_number or credential:
help-event-annulments = A mistake is corrected by an event of its own, with its grounds. Later changes stay; if they conflict with the correction, the response
    says what to do:

## Top-level commands and shared options

help-json = Print results as JSON
help-lang = Language of results, messages and the help for clerks [default: by the locale of the terminal]
help-check = Compare a list of people with the registry, and write a copy with a verdict for each cell
help-check-details = Exit codes: 0 if the registry agrees with every row, otherwise 1. Rerun the command after an interruption to continue.
help-verify = Verify claims about a person
help-verify-details = Exit codes: 0 if all match; 1 if one does not match, the registry has no value for it, or the agency's policy requires a living person and this person is dead, missing or inactive; 2 without a result: a malformed claim or command line, an unknown person, or no node that responds.
help-stats = Count people, births, deaths, marriages and moves, by province, gender and age
help-unit = Look up an administrative unit, and convert it to the other edition: dancu unit 24 --edition v63 --to v34
help-person = Read, find, add or change people
help-event = Record a birth, death, marriage, divorce, move, correction or adoption
help-uin = Generate, cancel, check and resolve personal IDs
help-credential = Issue, change, list and verify documents
help-eid = Open, lock and check electronic identity accounts
help-household = Show households, and verify their members
help-link = Verify that a CMND number and a personal ID belong to one person: exit code 0 if they do, 1 if not
help-attributes = Read selected fields of a record, or those that a procedure may read
help-procedures = List the administrative procedures and their fields
help-write-request-id = Idempotency key: the write is applied at most once; retry with it to learn the outcome after a lost response
help-write-confirm = Confirm these plausibility warnings, after checking that the write is correct
help-write-seen = The revision at which you saw the records: refuse to replace a value that has changed since

## dancu attributes

help-attributes-procedure = Code of the administrative procedure, for example 1.001612; `dancu procedures` lists them
help-attributes-fields = Names of fields, separated by commas, for example birth_name,permanent_residence

## dancu credential

help-credential-change-credential = The document as TYPE=NUMBER, for example driving_licence=790123456789
help-credential-change-since = First day of the new status [default: today]
help-credential-issue = Add a document to a person, or replace a revoked or expired one
help-credential-issue-content = The document as JSON, for example {"{"}"type": "passport", "number": "C1234567"{"}"}; @FILE, or - for standard input
help-credential-update = Replace the data of a document, except for its status
help-credential-update-content = The whole document as JSON, @FILE, or - for standard input
help-credential-suspend = Suspend a document temporarily
help-credential-unsuspend = End the suspension of a document
help-credential-revoke = Revoke a document permanently
help-credential-list = List a person's documents
help-credential-verify = Verify that a document is in force, and claims about its holder: exit code 0 if all is confirmed, 1 if not
help-credential-verify-on = The day in question [default: today]
help-credential-verify-name = The holder's full name: family, middle, given
help-credential-verify-born = The holder's date of birth

## dancu eid

help-eid-level = Open the account, or change its level
help-eid-level-level = The level
help-eid-level-on = The day on which the age counts [default: today]
help-eid-lock = Lock the account
help-eid-lock-reason = The reason
help-eid-unlock = Unlock the account
help-eid-show = Show the account, including a locked one
help-eid-use = Check whether the account is usable: exit code 0 if it is, 1 if it is locked or there is none

## dancu event

help-event-argument = The event as JSON, @FILE to read it from a file, or - for standard input; see the examples in --help

## dancu person find

help-person-find-name = Full name: family, middle, given
help-person-find-born = Date of birth: 17/05/1990, 1990-05-17, 05/1990 or 1990
help-person-find-unit = Province or commune of the permanent residence, with the edition of its code: 79@v63
help-person-find-limit = Maximum number of people per page, 1 to 200
help-person-find-page = Token of the next page, from the previous response; all other options must stay the same

## dancu person history

help-person-history-limit = Maximum number of versions, up to 1,000

## dancu household

help-household-show = List the household that a person belongs to
help-household-verify = Verify that two people belong to one household: exit code 0 if all is confirmed, 1 if not
help-household-verify-person = One person: a personal ID, a CMND number, uid=NUMBER or TYPE=NUMBER
help-household-verify-other = The other person
help-household-verify-role = Relationship of the first person to the head
help-household-verify-other-role = Relationship of the other person to the head

## dancu person

help-person-get = Print a record: as text on a terminal, otherwise as JSON
help-person-find = Find people by name, also without diacritics, and show how closely each name matches; exit code 1 if there is none
help-person-create = Add a person
help-person-create-person = The record as JSON, @FILE to read it from a file, or - for standard input
help-person-patch = Replace the fields that the JSON contains; null clears a field
help-person-patch-fields = The fields as JSON, @FILE to read them from a file, or - for standard input
help-person-patch-expect = Only write if this is still the record's revision
help-person-status = Deactivate or reactivate a record
help-person-status-status = active or inactive
help-person-merge = Merge a duplicate into another record, to which its numbers then lead
help-person-merge-survivor = The record to keep: a personal ID, a CMND number, uid=NUMBER or TYPE=NUMBER of a document
help-person-merge-duplicate = The duplicate
help-person-history = List the changes of a record, newest first; with --json the complete versions

## dancu uin

help-uin-generate-place = Code of the place of birth registration, 3 digits
help-uin-generate = Generate a personal ID for a person who has none
help-uin-reissue = Cancel a person's personal ID, if there is one, and generate a new one
help-uin-cancel = Cancel a personal ID; it still finds the person
help-uin-cancel-personal-id = The personal ID
help-uin-check = Check the structure of a number, without a cluster: exit code 0 if it is valid, 1 if not
help-uin-check-born = Birth date with which it must agree
help-uin-check-gender = Gender with which it must agree
help-uin-check-place = Code of the place with which it must agree, 3 digits
help-uin-resolve = Show whether a personal ID is active, and which ids replaced it
help-link-old-id = CMND number, 9 digits
help-link-personal-id = Personal ID, 12 digits, active or cancelled

## dancu stats

help-stats-by = Groups: province, commune, gender (or sex), age in steps of five years, year-of-age; for events month
help-stats-as-of = The first day of the month to count [default: of the present month]; with --exact any day, time or revision; with --events, count only what was registered before that month
help-stats-events = Count births, deaths, marriages and moves between provinces, by the month in which they happened
help-stats-from = The first month of events, for example 2026-01
help-stats-until = The last month of events [default: the first one]
help-stats-exact = Exact counts, including small groups; for agencies with the permission for statistics
help-stats-ages-on = With --exact: the month on whose first day ages are counted [default: the month of --as-of]
help-stats-edition = Edition of the provinces: v34 since July 2025, v63 before
help-stats-csv = Print comma-separated values, for spreadsheets and statistical programs
help-stats-check = Instead of counting, read all records and list contradictions and probable duplicates; exit code 1 if there are contradictions

## dancu unit

help-unit-argument = Code of the unit: 2 digits for a province, 3 for a district of v63, 5 for a commune. Or its name, in whole or in part, also without diacritics; or an address, as in "P. Hoàn Kiếm, Hà Nội"
help-unit-edition = Edition of the code. It is required, because seven province codes name different provinces in the two editions
help-unit-to = Show the units of this edition that overlap the unit

## dancu verify

help-verify-require = Weakest match that counts: canonical ignores case, spaces and the position of the tone mark, variant also the spelling (Quí, Quý), and folded also diacritics [default: the weakest that the agency's policies permit]
help-verify-qr = Text of the QR code on an identity card, in place of the person: verifies the card and its details, except the address
help-verify-receipt = Write a signed receipt of the response to this file: see dancu receipt
help-verify-family = Family name
help-verify-middle = Middle name; "" for none
help-verify-given = Given name
help-verify-other-name = Another name
help-verify-age-at-least = Minimum age in years, on the day of --on
help-verify-on = The day of --age-at-least, for example 2026-01-31 [default: today]
help-verify-reference = Your own name for the person in the feed of --subscribe, such as a customer number
help-verify-strict = Exit with 0 only if the outcome is CONFIRMED
help-verify-gender = Gender
help-verify-personal-id = Active personal ID, 12 digits
help-verify-old-id-number = One of the CMND numbers, 9 digits
help-verify-nationality = Nationality: two letters, "stateless" or "undetermined"
help-verify-ethnicity = Ethnicity, its code or its name
help-verify-religion = Religion, its code
help-verify-blood-type = Blood type
help-verify-marital-status = Marital status
help-verify-status = Whether the person is alive
help-verify-birth-place = Place of birth, for example "phường Hoàn Kiếm, Hà Nội", 00070@v34, or a country, as in FR
help-verify-birth-registration = Place of the birth registration, in the same form
help-verify-origin = Place of origin, in the same form
help-verify-residence = Permanent residence, in the same form; a larger unit matches too
help-verify-current-residence = Current residence, in the same form
help-verify-temporary-residence = A temporary residence, in the same form
help-verify-residence-file = Number of the residence file: the household
help-verify-household-role = Relationship of the person to the head of the household
help-verify-eid-level = An unlocked electronic identity account of this level or higher

## Examples, the person argument, the help topic and dancu completion

help-examples = Examples
help-group-usage = Using the command line
help-person-option = The person, as an option instead of an argument
help-people-argument = One or more people, each by a personal ID, a CMND number or uid=NUMBER
help-connection = Describe the options for connecting to a cluster: endpoints, certificates and purpose
help-connection-details = Every command that contacts a cluster accepts these options. Most of them can also be set by an environment variable.
help-connection-options = Connection options (see `dancu help connection`): { $options }
help-completion = Print the completion script for a shell
help-completion-shell = The shell
help-person-facts = Show a timeline of a person's marriages, parents, children, residences, nationalities and death
help-verify-true-on = Verify the claims as of this day, such as a marital status or a residence. Needs the operation history [default: today]
verify-date-ignored = the node runs an earlier release, and cannot verify a claim about a date
verify-as-of = on { $date }
facts-none = No facts: the record has none, or the node runs an earlier release.
