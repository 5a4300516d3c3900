## Search

search-title = Find a person
search-by-number = By a number
search-number = Number
search-number-help = personal ID, CMND number, the number of another document, or the QR code of an identity card
search-credential-type = Kind of the other document
search-by-name = Or by name
search-name = Full name
search-name-help = also without diacritics
search-birth-date = Date of birth
search-birth-date-help = the year is enough
search-residence = Permanent residence
search-residence-help = a province or commune, for example phường Hoàn Kiếm, Hà Nội
search-submit = Find
search-invalid-number = expected a personal ID of 12 digits, a CMND number of 9 digits, or the QR code of a card
search-name-missing = enter a number above, or a name here
search-number-and-name = you entered both a number and a name: clear the one that you are not searching for
search-invalid-date = expected a date that exists, as in 31/01/2026, 01/2026 or 2026
search-no-results = Nobody was found. Enter the full name, or leave out the date or the place. If your agency is limited to certain provinces or communes, it cannot find people who live elsewhere.
search-results = People found for “{ $name }”
search-match-folded = the same without diacritics
search-match-variant = similar name
search-more = More people

## Officer, purpose and legal basis

context-officer = Officer
context-officer-help = your staff number, or your name in at most 20 characters
context-officer-missing = enter your staff number or name
context-officer-too-long = this has { $length } characters, but the registry stores at most { $max }. Enter your staff number, or shorten your name, for example to “{ $example }”
context-details = Purpose and legal basis
context-purpose-help = as in your agency's policy
context-legal-basis = basis
context-procedure-help = its code, for example 1.000656
context-consent = consent
context-consent-help = its number, if the legal basis is a consent

## A person's record

record-title = A person's record
record-identity = Identity
record-residence = Residence
record-family = Family
record-credentials = Documents
record-other = Other information
record-empty-group = nothing is recorded
record-withheld = Not shown to your agency for this purpose or procedure: { $fields }.
record-stated = (stated in this record as { $stated })
record-open = open the record
record-by-uid = record { $uid }
record-back = Back to the record
record-show-history = What changed
record-accesses = Who asked about this person
record-stale = The node has no connection to a majority of the central nodes. This was the state { $seconds } seconds ago.
record-retry = Try again
asked-truncated = These are the newest { $count }.

## History of a record

history-title = What changed in a record
history-change = change
history-officer = officer
history-truncated = There are older changes.

## Household

household-title = People of the household
household-none = belongs to no household
household-caption = household { $number }
household-role = role
household-personal-id = personal ID
household-move-all = All of them move

## Form of a life event

event-buttons = Record an event
event-rare-buttons = Numbers, contacts, and annulling mistakes
event-field-required = required
event-person = Person { $number }
event-check = Check
event-add-person = One more person
event-cancel = Cancel
event-review = Nothing is recorded yet. The registry's rules allow this event. Please compare it with the documents:
event-record = Record it
event-edit = Change the entries
event-confirm = It was checked: record it anyway
event-doubtful = Nothing is recorded yet, because this may be a mistake:
event-show-duplicate = Show that record
event-recorded = This is recorded.
event-unchanged = This was in the registry already.
event-new-personal-id = Personal ID that was issued:
event-records = Records with this event
event-another = Record another one
event-outcome-unknown = It is not known whether this was recorded.
event-retry-hint = Please retry until there is a response. However often it is sent, it is recorded once.
event-retry = Repeat it

## Confirmation and result of a life event

event-is-a-woman = this person is a woman; enter her in the woman's field
event-is-a-man = this person is a man; enter him in the man's field
event-review-unchanged = The registry already has this event. Recording it again changes nothing.
event-unchecked = The registry's rules were NOT checked. Nothing is recorded yet.
event-unchecked-hint = The cluster is too old for this check, or did not respond. It will apply the rules when you record the event, and may reject it then.
event-enter-it = Enter it
event-already-recorded = This event has been recorded, and cannot be sent again.
event-already-sent = This event has been sent, and it is not known yet whether it was recorded.
event-show-result = Show the result

## Form fields

field-summary = There is a problem
field-date-hint = for example 31/01/2026
lookup-button = Look up
lookup-choose = Choose one:
lookup-nothing = Nothing was found.
lookup-more-people = There may be more people. Add a comma and the date or year of birth after the name.

## Pages that have expired

visit-expired = This page has expired
visit-expired-why = To protect personal data, the console forgets a page one hour after it was last used, and keeps only the most recent pages. Please search for the person again.
visit-expired-writes = Nothing was recorded just now. If you were recording an event, look at the person's history before you enter it again.

## Documents

document-type = document
document-state = state today
document-number = number
document-class = class or description
document-issued = issued on
document-expires = expires on
document-issuer = issued by
document-reissued = reissued
document-in-force = in force
document-not-in-force = NOT in force: { $cause }
document-undetermined = cannot be determined from its dates
document-unknown = NOT in force: the registry has no such document
document-permitted-kinds = Only the kinds of document that your agency may read are listed.
card-state = The scanned card: { $state }
card-differs = The scanned card DIFFERS from the registry in: { $fields }.
card-unconfirmed = The registry could not confirm these details on the card: { $fields }.
card-unchecked = The scanned card itself was NOT checked. It may have been revoked or replaced.
history-timeline = Timeline
household-scope = Members whom the office may not see, such as those who live outside its area, are not listed.
record-unavailable = registered, but the record is not available to you
review-birth-limit = The child joins a household only if the parents share one and you enter no address. If the child lives outside your area, you cannot open its record or print its extract.
review-hidden-duplicate = That record exists, but you cannot open it. Look in your register book before you register the person again.
