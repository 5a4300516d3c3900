## dancu event --check

help-event-check = Apply the registry's rules to the event, but record nothing. Exits as recording would, or with 3 if the cluster cannot check
event-check-accepted = nothing was recorded; the registry would accept this event
event-check-unchanged = nothing was recorded; the registry already has this event
event-check-warning = please check: { $warning }
event-check-impossible = NOT CHECKED: the cluster could not apply its rules, and nothing was recorded. Checks need cluster version 4 and a quorum: { $cause }

## A scanned card in place of a number

event-card-unchecked = { $field }: the scanned card only identifies the person. The card itself was NOT checked, and may be replaced or show other details; check it with `dancu credential verify --qr`
