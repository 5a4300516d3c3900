## Column headers

history-column-revision = revision
history-column-agency = agency
history-column-officer = officer
history-column-change = change

## Versions

history-created = created
history-oldest = the oldest version that is kept
history-confirmed = confirmed: { $warnings }
history-protection-restored = a later restore, not the author of this version, reinstated the protection under { $decision }
history-source = source: { $source }

## Annulments. $what is one of the messages history-annulled-*

history-annulment = annuls { $what }: { $reason } ({ $basis })
history-annulment-of-revision = annuls { $what } of revision { $revision }: { $reason } ({ $basis })
history-annulled-death = the death
history-annulled-marriage = the marriage
history-annulled-merge = the merge
history-annulled-cancellation = the end of the personal ID
history-annulled-unspecified = a mistake

## The events that explain a change

history-event-death = death
history-event-missing = declared missing
history-event-marriage = marriage
history-event-marriage-ended = end of a marriage
history-event-divorce = divorce
history-event-widowed = death of the spouse
history-event-child = birth or adoption of a child
history-event-parents = new parents
history-event-move = move
history-event-correction = correction
history-event-personal-id = new personal ID
history-event-credentials = documents
history-event-eid = electronic identity account
history-event-merge = merged into another record
history-event-duplicate = merge of a duplicate

## Changed values

history-died-on = died on { $date }
history-missing-since = missing since { $date }
history-item-added = new { $name }: { $value }
history-item-removed = no longer { $name }: { $value }
# A relative whose name is not known.
history-record = record { $uid }
history-annulled-fact = a fact

## Facts

facts-column-since = since
facts-column-until = until
facts-column-fact = fact
facts-column-value = value
facts-column-end = ended by
facts-column-source = source
facts-annulled = ANNULLED
facts-no-residence = none: the registration was deleted
facts-opening = came with the record
facts-corrected = corrected: { $source }
facts-end-annulled = that end was ANNULLED: { $source }
facts-end-divorce = divorce
facts-end-death = death
facts-end-spouse-death = death of the spouse
facts-end-remarriage = not recorded; a spouse married again
facts-end-succeeded = the next one
facts-end-deregistration = deregistration
facts-end-term = its term
facts-end-adoption = adoption
facts-end-removed = an update
facts-end-replaced = replaced by an event
facts-end-unconfirmed = not confirmed
facts-confirmed = confirmed: { $source }
