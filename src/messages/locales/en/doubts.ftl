### Plausibility warnings. They quote no record.

## The warnings, named after the values of `Doubt`

doubt-birth_date = the birth dates differ
doubt-gender = the genders differ
doubt-name = the names differ
doubt-parent_age = the age of a parent is unlikely: at a birth a mother is 12 to 55 years old, a father 12 to 80
doubt-recorded_already = it seems that this person is recorded already
doubt-later_marriage = the spouse has married again, and that marriage would stand (law 52/2014/QH13 article 67): annul it first if it does not
doubt-later_changes = there are later changes: those since a merge stay with the surviving record, and the corrections of a residence are annulled with it. Look at the history
doubt-birth_interval = the mother has another child, born less than nine months before or after this one
doubt-other_father = the mother is married to another man
doubt-event_date = this date puts events in an impossible order: compare it with the dates of the marriage, the births, the permanent moves and the documents in the records
doubt-adopter_age = an adopted child is under 16, and an adopter at least 20 years older, except step-parents, uncles and aunts (law 52/2010/QH12 articles 8 and 14)
doubt-ended_marriage = the person was divorced or widowed since: this may be the marriage that ended. Name the spouse if registered, also one who has died. To undo a divorce, annul it
doubt-household_address = other members of this household live at another address
doubt-head_leaves = the head moves out or dies, and other members stay in the household: it needs a new head
doubt-temporary_term = a temporary residence has a last day, at most two years ahead (law 68/2020/QH14 article 27)
doubt-former_unit = this administrative unit does not exist today
doubt-probable_duplicate = another record has the same name and birth date, and the same CMND number or mother: look it up (the diacritics may differ), and merge the two if they are one person
doubt-no_nationality = the child has no nationality, and none follows from the parents' records: enter it, or add it to the record later
doubt-no_residence = the child has no permanent residence, and none follows from the parents' records: enter it, or add it later with a move
doubt-dates_removed = the update omits an issue date or an expiry date that the document has, and would remove it: send the whole document
doubt-values_dropped = the duplicate has values that the surviving record does not take over, such as an address or a phone number: compare the two records, and enter what is still correct in the surviving one
doubt-married_already = the record says that this person is married, but not to whom: confirm only if this is that same marriage, otherwise record the divorce or correct the marital status first
doubt-earlier_marriage = another marriage of this person may have lasted beyond this day: compare it with the date of the divorce or the death
doubt-marriage_recorded = this couple's marriage is already recorded, with another date or another document: this entry replaces the date and adds its document. Compare it with the certificate
doubt-marital_status_dropped = the duplicate has another marital status, which the surviving record does not take over: correct the surviving record if the duplicate is right
doubt-nationality_dropped = the duplicate has another nationality, which the surviving record does not take over: correct the surviving record if the duplicate is right
doubt-later_death = a death or a missing-person declaration was recorded after the merge, and would stay on the surviving record, so the duplicate would count as alive. If it concerns the duplicate, annul it first, and record it again after you annul the merge
doubt-mother_replaced = the adoptive mother replaces the mother in the child's record, and only the history keeps the former mother
doubt-father_replaced = the adoptive father replaces the father in the child's record, and only the history keeps the former father
doubt-adopters_not_married = the two adopters are not recorded as married to each other: only one person or a married couple can adopt a child (law 52/2010/QH12 article 8)
doubt-leaves_household = a person who moves leaves their household and joins no other: to join or found one, enter its residence file number
doubt-no_head = this household has no head: check the residence file number, or give one member the role of head

## The rejection. $doubts lists the names of the warnings, and $option_value lists them as the command line takes them.

doubts-unconfirmed = { LOOKUP($doubts, prefix: "doubt-", separator: "; ") }. Nothing was written. If it is right all the same, send it again with a new request_id and { $doubts } in context.confirmed (dancu: --confirm { $option_value })
doubts-unconfirmed-with-person = { LOOKUP($doubts, prefix: "doubt-", separator: "; ") }. The existing record is person { $person_uid }. Nothing was written. If it is right all the same, send it again with a new request_id and { $doubts } in context.confirmed (dancu: --confirm { $option_value })
doubt-unended_marriage = a spouse married again later, and no end of this marriage is recorded. If you confirm it, it counts as ended by then: record its divorce or the death next
doubt-earlier_fact = the present residence or nationality began later, or was listed later, so only the past has changed. If the present one is wrong or outdated, correct or annul it
doubt-older_than_record = this event replaces a value that has no date, but that the record still had more than a year later. If that value is the present one, record it again with its date
doubt-annulled_before = this event or value was recorded before, and has been annulled. Look at the grounds of the annulment
doubt-corrected_before = this event has been corrected or extended since, and this entry would undo that. Compare it with the recorded facts
doubt-act_corrected = this entry counts as a correction, and changes the date, the address or the spouse of a recorded event. A new event needs a document number of its own
doubt-similar_act = this entry counts as a new event, although a similar one is recorded. To correct that one instead, give its number in the list of facts
doubt-party_registered = a spouse or parent is entered as having no record, but a record has this number, and would not change. Identify the person by number, name and birth date
doubt-citizen_unregistered = the spouse is entered by name alone, but every citizen should have a record, which would stay unmarried. Identify a citizen by number, name and birth date, or give the nationality of a foreigner
doubt-former_address = the person is recorded as having left this address, so this entry may be outdated. If the person has moved back, record that move with its date
doubt-ends_marriage = the record that you keep says that the person has died, so the spouse in the duplicate becomes widowed
doubt-number_used = the number is not the next one in your office's register book, or its year is impossible. Without a number, or with such a year, the act gets the next one
doubt-backdated_move = the move is dated more than a year ago. It replaces the residences recorded elsewhere since then, which your office cannot see
