### Protections of people at risk.

protection-kind-values = must be WHEREABOUTS or PAST
protection-kind-repeated = a record has at most one protection of each kind
protection-last-day-required = the last day of the protection is required, as a full date
protection-last-day-passed = the last day of the protection has already passed
protection-lift-with-last-day = a protection is lifted immediately: leave out the last day

word-protect = protect people
word-see_protected = see protected data
word-protection = protection
word-protections = protections
word-whereabouts = whereabouts and contacts
word-past = past
word-decision = decision
word-since_revision = since revision
word-restored_into_revision = reinstated by a restore in revision
word-lifted_by = lifted by
word-unconfirmed_provinces = unconfirmed provinces and communes
word-registering_unit = unit that registered the birth
