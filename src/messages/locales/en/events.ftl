### Rejections of writes that conflict with what the registry contains. Most follow the name of the field at fault.

## People and records

person-not-found = no such person
person-old-id-ambiguous = several people hold this CMND number: use another key
person-inactive = the record is out of use: set it ACTIVE first
person-merged = the record was merged into another: name that one
person-deceased = the record says DECEASED
person-deceased-or-missing = the record says DECEASED or MISSING
person-named-twice = name another person
record-field-protected = kept by the registry: leave it out, or state what the record holds
record-physical-status-required = the record says DECEASED or MISSING: state the status that it shall have
record-deceased-account-unlocked = LOCKED in the record of somebody who died
record-death-needs-event = record this death as an event: it ends a marriage or locks an account
record-revival-needs-annulment = to undo a death, annul it (`dancu event annul-death`), which also restores the marriage, the household and the electronic identity account
record-link-one-sided = a link must stand in both records
create-personal-id-required = required with accept_existing
create-namesake-exists = a person of this name, birth date and gender is there, with other particulars: change that record if the two are one person, or add this one without accept_existing

## Concurrent changes and batches

revision-outdated = the record has changed since: read it again, and decide again
revision-field-changed = has changed since you saw it: look at the record again, then decide
revision-current = the record has changed: its record_revision is now { $revision }. Read it again and base the change on that revision
batch-person-repeated = an all-or-nothing batch may change a person once, events included
batch-changes-too-large = the writes before this one changed too much: split the batch
batch-write-rejected = write { $index } (from 0) of this batch was rejected, so nothing of it was applied

## Personal ids

personal-id-taken = this personal id belongs to another person
identifier-taken = this number belongs to another person
personal-id-cancelled = this personal id was cancelled
personal-id-already-cancelled = was cancelled before
personal-id-cancelled-missing = a cancelled personal id stays with its record: list those the record has
personal-id-cancelled-order = cancelled personal ids stay in the order in which they ended
personal-id-exists = the person has a personal id: replace it, or leave it
personal-id-gender-unknown = a personal id says MALE or FEMALE: the gender must be known
personal-id-exhausted = no number was found free for this place, gender and year of birth: name another place
correction-personal-id-required = a changed gender or birth year needs a new personal id, made or given
correction-personal-id-not-due = no new personal id is due: there is none, or it still agrees with the record

## Births and deaths

parent-both-roles = mother and father are two people
parent-died-before-birth = a mother lives on the day of birth, a father died at most a year before it
parent-mother-gender = a mother is recorded as a woman
parent-father-gender = a father is recorded as a man
parent-not-older = a parent is born before the child, as far as both dates tell
# At cluster versions 0 and 1.
death-already-recorded-v0 = the record says DECEASED already, since another day
death-already-recorded = the record says DECEASED already, since another day. To correct the day, send the death again with its document, or patch physical_status with the right one in since

## Marriages

marriage-same-gender = a man and a woman marry (law 52/2014/QH13 article 8)
marriage-has-spouse = has a spouse
marriage-under-age = a man marries from 20, a woman from 18 (law 52/2014/QH13 article 8)
divorce-not-married = is not married
divorce-not-spouse = must be the spouse of the first; left out when that one is not registered

## Households

household-too-large = at most { $max } people share a residence file
household-has-head = the household has a head already
move-person-repeated = moves twice
move-before-latest = the person moved to the current permanent residence after this date, and an earlier move cannot replace it. If the recorded date is wrong, correct it first: record the move to the current address again, with the right date

## Merges

merge-same-record = both keys lead to one record
merge-related = the two are related to each other: they are two people
merge-mother-and-father = a child of both has one as the mother and one as the father: they are two people
merge-different-parents = both have a registered father or mother, and not the same one: they are two people
merge-different-spouses = their marriages overlap: either they are two people, or one record lacks a divorce, which you must record first
merge-married-into-deceased = the duplicate is married, and the record that stays says DECEASED
merge-loses-death = the duplicate records a death, and the surviving record does not: keep the other record, record the death in the surviving record first, or annul the death if it is a mistake
merge-loses-missing = the duplicate is declared missing, and the surviving record is not: keep the other record, record the declaration in the surviving record first, or annul the declaration
merge-loses-lock = the duplicate has a locked electronic identity account, and the surviving record does not: keep the other record, lock the surviving record's account first, or unlock the duplicate's
merge-loses-marriage = the duplicate is recorded as married and the surviving record is not, so the merge would lose the marriage. Keep the other record, record the marriage for the surviving record, or record the duplicate's divorce first
merge-loses-personal-id = the duplicate has a personal ID and the surviving record has none, so the merge would cancel the person's only ID. Keep the other record, or cancel that ID first if it is wrong

## Credentials and electronic identity accounts

credential-change-required = name the change
credential-taken = a credential of this type and number belongs to another person
credential-already-issued = type and number name a credential that was issued before
credential-status-transition = VALID goes to SUSPENDED and back, and both go to REVOKED, which is the end
credential-not-found = nobody has such a credential
eid-no-account = the person has no account: set a level first
eid-under-age = level 2 is for those from six years of age
# At cluster version 0.
eid-card-required-v0 = level 2 is for those who have, or had, an identity card
eid-card-required = an account needs an identity card in force, that of a foreigner a residence card
eid-account-locked = the account is locked: unlock it first
# The lock reason that a death stores in the account.
eid-lock-reason-deceased = deceased

## Annulments

annul-missing-but-deceased = the record says DECEASED by now: annul the death first
annul-death-but-missing = the record says MISSING: say missing to annul that declaration
annul-death-not-recorded = the record says neither DECEASED nor MISSING, and did not before: is it the right person?
annul-death-no-history = the history holds no version from before it: state the status ALIVE by an update
annul-death-already-corrected = a correction of the record has already removed this death, but did not restore the marriage, the household or the electronic identity account: record them again
annul-death-credential-not-found = the person has no such credential
annul-death-credential-not-in-use = was not in use before the death: issue a new one
annul-death-spouse-merged = the spouse's record was merged into this one: annul that merge first
annul-household-reassigned = the residence file belongs to other people by now: say household.stays_out, and record a move
annul-household-new-head = the household has another head by now: say in household.role what the person is to them, or household.stays_out
annul-marriage-not-recorded = the history has no marriage event of these two that can be annulled. If the marriage was imported with the records, correct the records instead. Omit a spouse who is not registered
annul-merge-not-recorded = this record was merged into no other: name the one that went, by its uid or its own personal id
annul-merge-survivor-merged = the record that stayed was merged into another one since: annul that merge first
annul-merge-no-history = the history no longer holds what the two records were before: add the person anew
annul-merge-personal-id-in-use = the record that stayed uses the other's personal id by now: cancel it first, or revive its own
revive-has-personal-id = the person has another personal id by now: say replace to cancel that one, or leave it
revive-record-mismatch = the number says another gender or year of birth than the record: correct the record, or give a new number

## Facts

marriage-overlaps = another marriage of this person was in force on that date. If it had ended by then, record its divorce first
divorce-already-recorded = this marriage has a divorce with another date. If that one is wrong, annul it first. If the couple married again, record that marriage first
divorce-after-end = the marriage had ended before that date, by a death or a later marriage
recognition-parent-required = a mother or a father is required
recognition-has-parent = the child is linked to another person as this parent. If that is a mistake, annul it first
deregistration-no-residence = has no permanent residence on that date
annul-fact-not-recorded = the person has no such fact that an event recorded. List the person's facts, and annul one by its kind and number
annul-fact-already-annulled = the fact that was recorded last is already annulled, on other grounds. List the person's facts, and annul another one by its kind and number
record-contradicts-event = this contradicts a recorded marriage or change of nationality. Annul that event, or record another one
annul-divorce-not-recorded = this marriage has no recorded divorce
annul-fact-kind-required = must be a kind of fact
annul-fact-divorce-only-marriage = applies only to a marriage
annul-fact-relative-required = the parent or the child is required, unless the fact has a number
annul-fact-no-relative = applies only to a marriage or a parentage
credential-certificate-taken = another person holds a certificate with this number. Only spouses share one; otherwise both certificates need an issuing authority that tells them apart
credential-several-holders = several people hold a certificate with this number: name the holder
claim-date-attributes = only the marital status, physical status, nationality, and permanent or temporary residence can be verified for a date
claim-date-values = the date must have a month and a day, and must not be in the future
note-date-undetermined = the recorded dates do not establish the value on that day
write-needs-cluster-version = writes need cluster version 5 or later, but the cluster is at version { $current }. Nothing was changed; `dancu cluster upgrade` shows what is missing
write-upgrade-blocked = writes need cluster version 5 or later, but these nodes are down, run an earlier release or hold the version: { $nodes }. Nothing was changed; see `dancu cluster upgrade`
party-not-named = must be a personal ID by which the event identifies a person
party-differs = the record with this number has another name or birth date. Compare every digit with the card
party-not-found = no person has this number, name and birth date
party-needs-resident = no such person lives in the agency's area. A person from elsewhere can only move in, or take part in a resident's event
corrects-no-such-fact = the person has no fact with this number that this event can correct
corrects-unsupported = this kind of event corrects no fact by its number
marriage-other-document = this couple's marriage is recorded with another date and document. If they married again, record the divorce first. To correct the date, give the marriage's document or its number in the list of facts
divorce-before-marriage = this date precedes the recorded marriage. Correct the date of that marriage, or record an earlier one first
spouse-death-registered = the spouse has a record. Record the death of that person instead
adoption-before-parent = the child got the present parent after this date. Annul that parentage first, and record the events in their order
stays-need-cluster-version = more than eight temporary residences need cluster version 6; see `dancu cluster upgrade`
household-elsewhere = this residence file belongs to a household outside the agency's area
deregistration-elsewhere = the permanent residence is outside the agency's area
move-elsewhere = the person's permanent residence and the new one are both outside the agency's area; the agency of either place can record this move
