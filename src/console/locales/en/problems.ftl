## Data that could not be fetched

problem-no-node = no node of the register answers
problem-timed-out = No node answered in time.

## Error reasons, explained to a clerk

reason-id-structure-invalid = this number does not have the right form
reason-name-charset = a name is missing, or has characters that no name may have
reason-date-invalid = this date does not exist
reason-too-large = this is too long
reason-field-invalid = an entry is not right
reason-request-id-reused = this form was sent before with other entries: look at the record before you enter it again
reason-person-not-found = no record with this number was found; if your agency is limited to certain provinces, the person may live elsewhere
reason-identifier-taken = this number belongs to another person, or was cancelled
reason-ambiguous-key = several people hold this CMND number: use the personal id, or search by name
reason-revision-conflict = the record has just changed: look at it again
reason-revision-future = the register has not reached this state yet
reason-revision-compacted = the history no longer goes back this far
reason-revision-lost = this state was lost when the register was recovered
reason-overloaded = the register has too much to do at the moment: try again soon
reason-no-quorum = the central nodes do not reach each other: try again soon
reason-staleness-exceeded = this node's copy of the register is too old
reason-not-ready = this node is starting or stopping: try again soon
reason-deadline = the register did not answer in time
reason-node-fault = this node is out of order: tell its operator
reason-cluster-state = the register cannot do this at the moment
reason-id-cancelled = this number was cancelled before
reason-person-inactive = the record is out of use, or the person is not alive
reason-eid-locked = the electronic identity account is locked
reason-event-conflict = this contradicts what is in the register
reason-credential-not-found = nobody has this paper
reason-id-space-exhausted = no number is left for this place, gender and year of birth
reason-procedure-unknown = no administrative procedure has this code
reason-unit-unknown = no administrative unit has this code
reason-method-not-permitted = your certificate does not permit this
reason-agency-mismatch = your certificate belongs to another agency
reason-audit-unavailable = this node cannot record accesses, so it answers none: tell its operator
reason-agency-unknown = your agency has no licence
reason-agency-suspended = the access of your agency is suspended
reason-purpose-not-licensed = your agency has no licence for this purpose and legal basis: enter those of your licence
reason-attribute-not-permitted = your agency has no licence for this information with this purpose
reason-operation-not-permitted = your agency has no licence to do this with this purpose
reason-consent-missing = this needs the consent of the person
reason-quota = the daily limit of your agency or of your own lookups has been reached
reason-doubtful = this looks like a mistake
reason-recovery-unconfirmed = the register was recovered, and its operator has not opened it yet
reason-guess-budget = your agency has made too many wrong claims about this person
reason-consent-unknown = no consent that your agency may see has this number
reason-field-mask-invalid = the change names a field that does not exist or cannot be changed
reason-batch-aborted = this was not recorded, because another change that was sent with it was rejected
reason-access-unknown = this node has no signed record of this access
reason-receipt-unavailable = this node cannot sign receipts at the moment
reason-receipt-key-refused = the register rejected this node's key for receipts: tell its operator
reason-feed-unknown = your agency has no feed with this name
reason-other-cluster = this node belongs to another cluster: tell its operator
