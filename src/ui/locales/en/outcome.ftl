## The outcome of a verification

outcome-confirmed = CONFIRMED
outcome-needs-review = NEEDS REVIEW
outcome-not-confirmed = NOT CONFIRMED
outcome-unknown = NO OUTCOME: an earlier release gave this result, so documents, reviews and weak matches were not summed up
outcome-skipped = NOT compared, because your agency may not verify these details of the card: { $attributes }
caveat-mismatch = a claim differs from the record
caveat-not-compared = a claim could not be compared
caveat-not-living = the person is dead or missing, or the record is inactive
caveat-id-cancelled = the personal ID has been canceled
caveat-document-not-in-force = the document is unknown or not in force
caveat-document-not-checked = the document was not checked, and may be expired or revoked
caveat-under-review = the person's commune is reviewing a report or a change of a recorded value, so the result may change
caveat-weak-match = the diacritics differ, so this may be another person's name
caveat-partial-date = only a part of the birth date was compared
caveat-shared-number = several people hold the CMND number
caveat-other-date = a claim or the document was checked for another date than that of the request
caveat-past-state = the result is that of an earlier revision, and may no longer have been true
caveat-stale-data = the node's data may have been out of date
caveat-not-identified = the person was not found, or no claim could be compared
caveat-identity-not-compared = neither the name nor the full birth date was compared, so this may be somebody else
caveat-renewal-due = the card's holder has passed the age at which it had to be renewed
