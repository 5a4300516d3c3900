## Nodes

advice-silent = no answer: start it again, or repair the network
advice-emptied = the data folder is lost: remove the node, and add it again as a new one
advice-out-of-service = out of service
advice-not-ready = not ready: only old data is served there
advice-stalled = stalled
advice-disk-low = { $percent } % of the disk is free: make room. A node with a full disk leaves service

## Backups

advice-backup-stale = nothing was written to the backup since { $time }: the log of the node says why
advice-backup-failing = the backup fails or is incomplete: if all disks failed now, changes would be lost
advice-backup-gap = the backup has a gap: some instants cannot be restored. Check the connection to it

## Certificates

advice-client-certificate = the certificate for clients ends on { $date }: make a new one, and copy it to the node
advice-peer-certificate = the certificate for other nodes ends on { $date }: make a new one, and copy it to the node
advice-client-authority = the authority of all certificates for clients ends on { $date }: replace it in three steps
advice-peer-authority = the authority of all certificates for nodes ends on { $date }: replace it in three steps

## Upgrades

advice-upgrade-blocked = it waits for { $nodes }
advice-upgrade-scheduled = it rises by itself at { $time }
