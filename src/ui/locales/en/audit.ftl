## Gaps in a search. $detail is one of the two messages that follow

audit-gap = of node { $node } only the first { $count } { $count ->
        [1] record was
       *[other] records were
    } searched: { $detail }
audit-gap-unreachable = it was not reached
audit-gap-stale = it was last reached at { $time }, so any later accesses are missing
audit-gap-known = it had { $count } at { $time }
audit-deleted = older records have been deleted, so these logs were searched only from the given record on: { $starts }

## Column headers

audit-column-caller = who
audit-column-procedure = procedure
audit-column-method = method
audit-column-calls = calls
audit-column-refused = refused
audit-column-mismatches = mismatches
audit-column-people = people

## What an access revealed

audit-refused = refused: { $reason }
audit-withheld = withheld from the person until { $date }
audit-subscription = { $agency } is told of events in this person's life for the purpose { $purpose }, from { $from } to { $until }
audit-checked-write = checked a change ({ $operation }) without making it
audit-via-gateway = { $caller } via gateway { $gateway }
