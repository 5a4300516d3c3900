### Rejections of the commands of operators and nodes.

## Any command

command-empty = a command must say what to do
command-compaction-not-alone = compaction stands alone in a log entry, where storage does it without a decision
command-entropy-required = { $count } random bytes from the leader

## Nodes

node-name-required = a node needs a name
node-name-taken = node { $node_id } has this name: remove it first, or choose another name
node-id-never-assigned = no node was given this id
node-id-not-member = no member has this id

## Audit log checkpoints

checkpoint-empty-log = an empty log has no checkpoint
checkpoint-other-key = this node signed its last checkpoint with another key
checkpoint-log-shorter = this node's log had { $size } records before: some are missing
checkpoint-other-root = this node's log held something else at this size before

## Receipt keys

receipt-key-not-later = must be later than that of the last one, { $since_ms }
receipt-key-reused = this node signed with it before: a key that was replaced does not come back
receipt-key-limit = this node has had { $max } keys: add a new node and remove this one

## Recovery

recovery-lineage-required = must name the earlier cluster
recovery-nothing-to-confirm = this cluster was neither recovered nor restored: there is nothing to confirm
