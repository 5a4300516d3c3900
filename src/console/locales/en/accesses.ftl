## Accesses to a person

accesses-need-auditor = Only auditors read the audit trail. Start the console with an auditor's certificate:
# Between an option and its environment variable.
accesses-or = or
accesses-form-title = Who has seen a person's data?
accesses-person = Person
accesses-person-help = personal ID, CMND number or uid=NUMBER
accesses-show = Show the accesses
accesses-title = Accesses, newest first
accesses-none = No access to this person is recorded.
accesses-older = Older accesses
accesses-incomplete = This list may be incomplete. Nodes that did not respond are queried again the next time:
accesses-proof = proof
accesses-proof-hint = The command in the last column proves that the access is in the log that its node has signed.
accesses-case = case { $number }
accesses-no-purpose = no purpose stated

## Calls by agency

usage-form-title = How many requests did agencies make?
usage-agency = Agency
usage-agency-help = its id; empty for all
usage-from = From
usage-until = Until
usage-count = Count
usage-title = Calls by agency, procedure and method
usage-none = There were no requests in this period.
usage-search-unfinished = There are too many calls to search all of them here. This command searches them all:
usage-count-unfinished = There are too many calls to count all of them here. These are the newest, since { $time }. This command counts them all:
usage-method = method
usage-calls = calls
usage-mismatches = mismatches
usage-more = { $count } further rows with fewer calls are not shown.
usage-answered = answered
usage-chart-description = calls by day, { $from } to { $to }
