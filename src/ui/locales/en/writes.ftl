## Applied writes in the audit trail. $kind is one of the kinds below, and $write is a description of one write

write-changed = write: { $kind }
write-indirect = write: { $kind }, for another person
write-with-fields = { $write } ({ $fields })
write-unchanged = { $write } (nothing changed)
write-further = further changes: { $count }
write-undone = undone by a restore
write-undone-protection = undone by a restore, which reinstates a protection that was still in force if the person remains registered
write-of-whereabouts = { $kind } (whereabouts)
write-of-past = { $kind } (past)
write-through-protection = saw through a protection

## The writes that a search covers

writes-lagging = only the first { $count } of { $known } write requests were searched
writes-unconfirmed = the latest writes may be missing: this node did not reach a quorum
writes-not-recorded = writes are not included: the audit trail records them from cluster version 4 on. If a merge has no record, the accesses to the duplicate may be listed only under the duplicate's uid
writes-recorded-after = writes up to revision { $revision } may be missing: the audit trail has no record of an offline load, of writes before cluster version 4, or of writes past its retention period. If a merge has no record, the accesses to the duplicate may be listed only under the duplicate's uid

## Kinds of write

write-kind-create = added to the registry
write-kind-update = record replaced
write-kind-patch = record edited
write-kind-set-status = record deactivated or reactivated
write-kind-merge = records merged
write-kind-assign-personal-id = personal ID assigned
write-kind-cancel-personal-id = personal ID canceled
write-kind-credential = document issued or changed
write-kind-eid = electronic identity account changed
write-kind-birth = birth
write-kind-death = death or disappearance
write-kind-marriage = marriage
write-kind-divorce = divorce
write-kind-move = move
write-kind-correction = correction
write-kind-adoption = adoption
write-kind-annul-death = death annulled
write-kind-annul-marriage = marriage annulled
write-kind-annul-merge = merge annulled
write-kind-revive-personal-id = personal ID reactivated
write-kind-order-protection = protection ordered
write-kind-shorten-protection = protection shortened
write-kind-lift-protection = protection lifted
write-kind-unspecified = unknown kind
write-kind-annul-fact = fact annulled
write-kind-recognition = parent recognized
write-kind-nationality-change = nationality changed
write-kind-deregistration = permanent residence deleted
write-action-deactivate = record deactivated
write-action-reactivate = record reactivated
write-action-issue = document issued
write-action-update = document changed
write-action-suspend = document suspended
write-action-unsuspend = suspension of a document ended
write-action-revoke = document revoked
write-action-lock = electronic identity locked
write-action-unlock = electronic identity unlocked
write-action-declare-missing = declared missing
write-action-report = suspected error reported
write-action-propose = change proposed
write-action-accept = report accepted for review
write-action-correct = report closed as corrected
write-action-reject = change request rejected
write-action-withdraw = change request withdrawn
write-kind-change-request = step of a change request
write-kind-spouse-death = death of a spouse
write-kind-annul-birth = annulment of a birth
write-kind-renumber-act = correction of a number in the register book
