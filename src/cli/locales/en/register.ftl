## Input and writes

input-unknown-field = a person has no such field
input-unreadable = cannot read standard input: { $error }
file-unwritable = cannot write { $path }: { $error }
file-unreadable = cannot read { $path }: { $error }
write-retry = rerun the command with --request-id { $request_id }
event-default-date = on { $date }, because --on specifies no other day

## dancu person

find-more = there may be more: --page { $page }
find-empty = no people on this page
find-invalid-unit = expected CODE@v63 or CODE@v34
find-invalid-page = expected the page token from the previous response
history-more = there are older versions: raise --limit

## dancu uin and dancu link

uin-valid = valid structure
uin-invalid = NOT valid: { $cause }
uin-parts = encodes: { $place }, { $gender }, born { $year }
uin-successors = , followed by { $numbers }
uin-resolved = { $status }{ $successors }: person { $uid }
link-confirmed = linked: both belong to one person
link-ambiguous = AMBIGUOUS: several people hold the CMND number, this one among them
link-denied = NOT linked

## dancu credential. The class and the expiry are appended to the verdict

credential-in-force = in force on { $date }
credential-not-in-force = NOT in force on { $date }: { $verdict }
credential-class = , class { $class }
credential-expiry = , until { $date }

## dancu eid

eid-account = level { $level }, { $state }
eid-locked = LOCKED: { $reason }
eid-unlocked = unlocked

## dancu household

household-none = belongs to no household
household-title = household { $number }
household-claim-same = same household
household-claim-role = role
household-claim-other-role = other role
household-first-person = first person
household-other-person = other person
household-match = all match
household-mismatch = NOT all match

## dancu unit

unit-edition-required = a code needs its edition: --edition v63 or --edition v34
unit-not-found = no unit is named { $name }
unit-former-name = ({ $name } until { $date })
