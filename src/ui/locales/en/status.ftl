## Problems and operations in progress, shown after the name of the node

status-stalled = stalled for { $seconds } s: { $detail }
status-backup = its backup: { $problem }
status-receiving-snapshot = it is receiving a snapshot and has { $percent } % of { $size }
status-voter-change = the voters change from { $before } to { $after }: until that is finished, writes need a majority of both
status-task-backup = it is writing a base backup: { $percent } % of { $size }
status-task-snapshot = it is building a snapshot: { $percent } % of { $size }
status-task-projection = it is loading people into memory: { $percent } % of { $size }
status-task-statistics = it is counting people for statistics: { $percent } % of { $size }
status-audit-backlog = an audit backlog of { $count } { $count ->
        [1] record
       *[other] records
    } exists only on this node, the oldest for { $seconds } s
status-audit-backlog-known = an audit backlog of at least { $count } { $count ->
        [1] record
       *[other] records
    } has not been copied from this node
status-encrypting = it is encrypting its files: { $percent } % of { $size }
status-rotating = it is rewriting its files with a new data key: { $percent } % of { $size }
status-retiring-keys = its files are encrypted, and it is rewriting the values that still need old data keys
status-encryption = its encryption: { $problem }

## Upgrades

upgrade-column-name = name
upgrade-pending = the cluster is at version { $level } of { $highest }: `dancu cluster upgrade` shows when that is raised and what it waits for

## The limits on provincial nodes. `$what` is always English.

restriction-on = provincial nodes are restricted to their assignments
restriction-off = provincial nodes are NOT RESTRICTED: each can change policies and members, write for any agency, use up any quota and read all audit logs. `dancu cluster restrict` refuses that
restriction-would-refuse = would refuse from { $node }: { $what } ({ $count }, last at { $time })
restriction-refused = refused from { $node }: { $what } ({ $count }, last at { $time })
restriction-more = and { $count } more, which --json lists
restriction-suspects = { $nodes } sent messages that were refused, and may be compromised: see below
