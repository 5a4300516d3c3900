## The whole cluster

diagnosis-node-well = all well
diagnosis-cluster-well = all well: { $count } nodes
diagnosis-no-answer = no node responds
diagnosis-removed = { $node } was removed from the cluster: use another node (-e)
diagnosis-waiting = no cluster yet: { $node } waits for one. Form it with `dancu cluster init`, or add the node to a cluster with `dancu cluster add { $address }`
diagnosis-no-quorum = NO WRITES: { $reachable } of { $voters } voters can be reached, { $needed } are needed. Start { $missing } again, or repair the network. If they are permanently lost: `dancu recover look`
diagnosis-disks-stalled = NO WRITES: the disk of { $nodes } is stalled, and the other voters are not a majority
diagnosis-no-leader = NO WRITES: there is no leader. An election takes seconds; if it lasts, the nodes' logs say why
diagnosis-no-commits = NO WRITES: the leader commits nothing: see below
diagnosis-recovery-unconfirmed = AGENCIES ARE REFUSED: the registry continues from an earlier state. `dancu recover confirm` shows the lost changes, and lets them in
# Stands between the names of nodes.
diagnosis-node-separator = {" "}and{" "}

## The problem of one node

diagnosis-silent = { $node } does not respond: start it again, or repair the network
diagnosis-emptied = { $node } lost its data directory: see below
diagnosis-out-of-service = { $node } is out of service: see below
diagnosis-not-ready = { $node } is not ready: see below
diagnosis-disk-stalled = { $node } has a stalled disk: see below
diagnosis-stalled = { $node } makes no progress: see below
diagnosis-backup = { $node } cannot keep the backup up to date: see below
diagnosis-disk-low = { $node } has { $percent } % of its disk left: free some space

## Additions to the problem of one node

diagnosis-more-nodes = { $problem } (and { $count } more, see below)
diagnosis-no-spare-voter = { $problem }. Writes continue; one more voter lost stops all writes
diagnosis-spare-voters = { $problem }. Writes continue; they survive the loss of { $count } more
