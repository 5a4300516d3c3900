## A backup whose node is down

backups-stopped = stopped
backups-stopped-why = the node that writes it is down
backups-unknown = no running node writes one
