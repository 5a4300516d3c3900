## A confirmation page that is out of date

review-outdated = This click recorded NOTHING, because the page was out of date.
review-outdated-why = The form has been changed or checked again since that page was shown, for example in another tab. It may now describe another person or another event.
review-outdated-next = Show the form as it is now

## What the confirmation page adds to the form

review-card-doubtful = The registry does not confirm a scanned card. See the result next to the person's name.
review-removed = none: all will be removed
review-contact-replaced = { $label }: the record has { $values } now, which will be replaced.
review-contact-kept = { $label }: the record keeps { $values }. To remove them, enter a hyphen (-) in that field.
review-contact-unknown = The present contact details could not be read. What you entered replaces them, and an empty field changes nothing.
review-contact-dropped = The form now names another person, so the previous person's contact details were removed from it. If both share a number or an address, enter it again.
review-redirected = { $number }, which now leads to the record of
review-renumbered = If the correction changes the gender or the year of birth, the person gets a new personal ID, and { $number } is canceled.
review-stays = { $name } already has these temporary stays: { $stays }. For an overlapping stay at the same address, changing one date replaces that date, even if the stay gets shorter. Changing both dates can only extend the stay.
review-marriage-limit = The registry does not check whether the two are close relatives. A record without a marital status does not show that the person is free to marry.
review-divorce-limit = Make sure that these are the right people: a divorce cannot be annulled, and imported records may not say who is married to whom. The registry does not store the date of a divorce.
review-birth-date-limit = The registry does not compare the new date of birth with the person's marriages.
review-spouse = The form names only one spouse. The record states the other one as { $name }. If the registry finds that spouse's record, it changes too.
review-spouse-unknown = The form names only one spouse. If the registry finds the other spouse's record, it changes too.

## Rejections

review-conflict-mistake = somebody else has changed the record since you saw it. Compare it with your entries below, and then check again
review-conflict = Somebody else has changed a record since you saw it. Recording this event may overwrite that change.
review-conflict-field = What changed: { $field }. The records in this form now have:
review-conflict-empty = no value
review-conflict-unknown = could not be read
review-other-death-date = the record already has another date of death. To correct it, open the person's record, choose “{ $annulment }”, and then record the death again
