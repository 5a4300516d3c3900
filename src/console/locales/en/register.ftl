## Search

search-title = Find a person
search-by-number = By a number
search-number = Number
search-number-help = personal id, CMND number, or that of another paper
search-credential-type = Kind of the other paper
search-by-name = Or by name
search-name = Whole name
search-name-help = also without diacritics
search-birth-date = Date of birth
search-birth-date-help = the year is enough
search-residence = Permanent residence
search-residence-help = a province or commune, for example phường Hoàn Kiếm, Hà Nội
search-submit = Find
search-invalid-number = expected a personal id of 12 digits or a CMND number of 9 digits
search-name-missing = enter a number above, or a name here
search-invalid-date = expected a date that exists, as in 31/01/2026, 01/2026 or 2026
search-no-results = Nobody was found. Enter the whole name, or leave out the date or the place.
search-results = People found
search-match-folded = the same without diacritics
search-match-variant = similar name
search-more = More people

## Officer, purpose and legal basis

context-officer = Officer
context-officer-help = name or number, at most 20 characters
context-officer-missing = this is needed
context-officer-too-long = at most { $max } characters
context-details = Purpose and legal basis
context-purpose-help = as in the licence of your agency
context-legal-basis = basis
context-procedure-help = its code, for example 1.000656
context-consent = consent
context-consent-help = its number, if the legal basis is a consent

## A person's record

record-title = A person's record
record-identity = Identity
record-residence = Residence
record-family = Family
record-credentials = Papers
record-empty-group = nothing is recorded
record-open = open the record
record-by-uid = record { $uid }
record-back = Back to the record
record-show-history = What changed
record-print = Print for the person
record-accesses = Who asked about this person
record-stale = The node has no connection to a majority of the central nodes. This was the state { $seconds } seconds ago.
record-retry = Try again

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
household-personal-id = personal id
household-move-all = All of them move

## Printed record

paper-title = What the population register holds about a person
paper-printed = { $person }, printed on { $time }
paper-accesses-truncated = These are the newest { $count }.

## Form of a life event

event-buttons = Record an event
event-rare-buttons = Numbers, contacts, and mistakes to take back
event-field-required = needed
event-invalid = Nothing was recorded. Please correct what is marked below.
event-about = From the record of:
event-person = Person { $number }
event-check = Check
event-add-person = One more person
event-cancel = Cancel
event-review = Nothing is recorded yet. Please check this:
event-record = Record it
event-edit = Change the entries
event-confirm = It was checked: record it all the same
event-doubtful = Nothing is recorded yet, because this may be a mistake:
event-show-duplicate = Show that record in another window
event-recorded = This is recorded.
event-unchanged = This was in the register already.
event-new-personal-id = Personal id that was issued:
event-records = Records with this event
event-another = Record another one
event-outcome-unknown = It is not known whether this was recorded.
event-retry-hint = Please repeat it until there is an answer. However often it is sent, it is recorded once.
event-retry = Repeat it
