## Parts that several kinds share. Each part has the help of its option, and the label and hint of its form field

part-reason-help = The mistake in words, for example "another person of this name"
part-reason-label = The mistake in words
part-reason-hint = for example "another person of this name"
part-decision-help = The decision that annuls it, for example "12/2026/QĐ-UBND"
part-decision-label = The decision that annuls it
part-decision-hint = for example "12/2026/QĐ-UBND"
part-role-help = The relationship to a new head of the household, if it has one
part-role-label = The relationship to a new head of the household, if it has one
part-stays-out-help = The person does not return to the household
part-stays-out-label = The person does not return to the household
part-place-help = Generate a personal ID for this place of birth registration: a commune, a province or 3 digits
part-place-label = Generate a personal ID for this place of birth registration
part-place-hint = for example "phường Hoàn Kiếm, Hà Nội"; or a province, or 3 digits

## dancu event birth

birth-title = Record a birth
birth-name-help = The child's full name: family, middle, given
birth-name-label = The child's full name
birth-name-hint = family, middle, given
birth-born-help = The child's date of birth
birth-born-label = The child's date of birth
birth-gender-help = The child's gender
birth-gender-label = The child's gender
birth-birthplace-help = The child's place of birth, for example "Bệnh viện Phụ sản, phường Ngọc Hà, Hà Nội"
birth-birthplace-label = The child's place of birth
birth-birthplace-hint = for example "Bệnh viện Phụ sản, phường Ngọc Hà, Hà Nội"
birth-ethnicity-help = The child's ethnicity, for example Kinh
birth-ethnicity-label = The child's ethnicity
birth-ethnicity-hint = for example Kinh
birth-nationality-help = The child's nationality, for example Việt Nam, "stateless" or "undetermined" [default: that of the parents]
birth-nationality-label = The child's nationality
birth-nationality-hint = for example Việt Nam, a country code such as FR, "stateless" or "undetermined"
birth-origin-help = The child's place of origin, for example "phường Hoàn Kiếm, Hà Nội"
birth-origin-label = The child's place of origin
birth-origin-hint = for example "phường Hoàn Kiếm, Hà Nội"
birth-mother-help = The mother
birth-mother-label = The mother
birth-father-help = The father
birth-father-label = The father
birth-home-help = The child's permanent residence, for example "Số 12, phường Hoàn Kiếm, Hà Nội"
birth-home-label = The child's permanent residence
birth-home-hint = for example "Số 12, phường Hoàn Kiếm, Hà Nội"
birth-document-help = The document that proves the birth, for example "GKS 12/2026"
birth-document-label = The document that proves the birth
birth-document-hint = for example "GKS 12/2026"

## dancu event death

death-title = Record a death, or that a person is missing
death-id-help = The person who is dead or missing: a personal ID, a CMND number or uid=NUMBER
death-id-label = The person who is dead or missing
death-on-help = The day of the death or disappearance [default: today]
death-on-label = The day of the death or disappearance
death-missing-help = A court declared the person missing
death-missing-label = A court declared the person missing
death-document-help = The document that proves the death, for example "TLKT 12/2026"
death-document-label = The document that proves the death
death-document-hint = for example "TLKT 12/2026"

## dancu event marriage

marriage-title = Record a marriage
marriage-one-help = The man of the couple: a personal ID, a CMND number or uid=NUMBER
marriage-one-label = The man of the couple
marriage-other-help = The woman of the couple: a personal ID, a CMND number or uid=NUMBER
marriage-other-label = The woman of the couple
marriage-unregistered-help = The name of the one who has no record
marriage-unregistered-label = The name of the one who has no record
marriage-on-help = The day of the marriage [default: today]
marriage-on-label = The day of the marriage
marriage-document-help = The document that proves the marriage, for example "GCNKH 12/2026"
marriage-document-label = The document that proves the marriage
marriage-document-hint = for example "GCNKH 12/2026"

## dancu event divorce

divorce-title = Record a divorce
divorce-one-help = The former husband: a personal ID, a CMND number or uid=NUMBER
divorce-one-label = The former husband
divorce-other-help = The former wife: a personal ID, a CMND number or uid=NUMBER
divorce-other-label = The former wife
divorce-on-help = The day on which the judgment took effect
divorce-on-label = The day on which the judgment took effect
divorce-document-help = The judgment, for example "12/2026/QĐST-HNGĐ"
divorce-document-label = The judgment
divorce-document-hint = for example "12/2026/QĐST-HNGĐ"

## dancu event adoption

adoption-title = Record an adoption
adoption-child-help = The adopted child: a personal ID, a CMND number or uid=NUMBER
adoption-child-label = The adopted child
adoption-mother-help = The adoptive mother
adoption-mother-label = The adoptive mother
adoption-father-help = The adoptive father
adoption-father-label = The adoptive father
adoption-name-help = The child's new full name, if it changes
adoption-name-label = The child's new full name, if it changes
adoption-document-help = The document that proves the adoption, for example "GCNNCN 12/2026"
adoption-document-label = The document that proves the adoption
adoption-document-hint = for example "GCNNCN 12/2026"

## dancu event move

move-title = Record the move of one or several people to one address
move-id-help = The person; repeat --id for each person who moves
move-id-label = The person
move-to-help = The new address, for example "Số 12, phường Hoàn Kiếm, Hà Nội" or 00070@v34
move-to-label = The new address
move-to-hint = for example "Số 12, phường Hoàn Kiếm, Hà Nội" or 00070@v34
move-kind-help = The kind of residence
move-kind-label = The kind of residence
move-household-incomplete = a residence file was entered, so the role of everybody who moves is needed
move-household-help = The residence file of the household that they join or found
move-household-label = The residence file of the household that they join or found
move-role-incomplete = a relationship to the head of the household was chosen, so the number of the residence file is needed
move-role-help = The relationship to the head of the household; one for each --id, in the same order
move-role-label = The relationship to the head of the household
move-since-help = The day on which a permanent move took effect [default: today], or the first day of a temporary residence
move-since-label = The day on which the move took effect
move-since-hint = today, if left empty for a permanent residence; for a temporary residence, its first day
move-until-help = The last day of a temporary residence
move-until-label = The last day of a temporary residence
move-document-help = The document that proves the move, for example "CT08 12/2026"
move-document-label = The document that proves the move
move-document-hint = for example "CT08 12/2026"

## dancu event correct

correct-title = Correct a name, gender or birth date
correct-id-help = The person whose record is corrected: a personal ID, a CMND number or uid=NUMBER
correct-id-label = The person whose record is corrected
correct-name-help = The correct full name: family, middle, given
correct-name-label = The correct full name
correct-name-hint = family, middle, given
correct-gender-help = The correct gender
correct-gender-label = The correct gender
correct-born-help = The correct date of birth
correct-born-label = The correct date of birth
correct-document-help = The document that proves the correction, for example "TLCC 12/2026"
correct-document-label = The document that proves the correction
correct-document-hint = for example "TLCC 12/2026"

## dancu event number

number-title = Issue a personal ID to a person who has none
number-id-help = The person who has no personal ID: a CMND number or uid=NUMBER
number-id-label = The person who has no personal ID
number-place-help = The place of birth registration: a commune, a province or 3 digits
number-place-label = The place of birth registration
number-place-hint = for example "phường Hoàn Kiếm, Hà Nội"; or a province, or 3 digits

## dancu event contact

contact-title = Change telephone numbers and email addresses
contact-id-help = The person whose contacts change: a personal ID, a CMND number or uid=NUMBER
contact-id-label = The person whose contacts change
contact-phone-help = All telephone numbers of the person: separated by commas
contact-phone-label = All telephone numbers of the person
contact-phone-hint = separated by commas
contact-email-help = All email addresses of the person: separated by commas
contact-email-label = All email addresses of the person
contact-email-hint = separated by commas

## dancu event merge

merge-title = Merge two records of one person
merge-keep-help = The record that stays: a personal ID, a CMND number or uid=NUMBER
merge-keep-label = The record that stays
merge-duplicate-help = The duplicate, of which only the numbers, documents, family links and dated facts are taken over: a personal ID, a CMND number or uid=NUMBER
merge-duplicate-label = The duplicate, whose numbers then lead to the other record

## dancu event annul-death

annul-death-title = Annul a death, or a declaration that a person is missing
annul-death-id-help = The person who is alive: a personal ID, a CMND number or uid=NUMBER
annul-death-id-label = The person who is alive
annul-death-missing-help = The person was recorded as missing, not as dead
annul-death-missing-label = The person was recorded as missing, not as dead

## dancu event annul-marriage

annul-marriage-title = Annul a marriage
annul-marriage-one-help = The man of the couple: a personal ID, a CMND number or uid=NUMBER
annul-marriage-one-label = The man of the couple
annul-marriage-other-help = The woman of the couple: a personal ID, a CMND number or uid=NUMBER
annul-marriage-other-label = The woman of the couple

## dancu event annul-merge

annul-merge-title = Separate two records that were merged by mistake
annul-merge-duplicate-help = The record that was merged into another: a personal ID that it had, or uid=NUMBER
annul-merge-duplicate-label = The record that was merged into another

## dancu event revive-number

revive-number-title = Put a cancelled personal ID back into use
revive-number-number-help = The cancelled personal ID: 12 digits
revive-number-number-label = The cancelled personal ID
revive-number-number-hint = 12 digits
revive-number-replace-help = Cancel the personal ID that the person has now
revive-number-replace-label = Cancel the personal ID that the person has now

## Events and annulments of facts

part-person-help = The person: a personal ID, a CMND number or uid=NUMBER
part-person-label = The person
part-child-help = The child: a personal ID, a CMND number or uid=NUMBER
part-child-label = The child
part-mother-help = The mother: a personal ID, a CMND number or uid=NUMBER
part-mother-label = The mother
part-father-help = The father: a personal ID, a CMND number or uid=NUMBER
part-father-label = The father
part-on-help = The day on which it took effect: 31/01/2026 or 2026-01-31
part-on-label = The day on which it took effect
part-document-help = The number of the decision or certificate
part-document-label = The number of the decision or certificate
recognize-title = Recognize a father or a mother
nationality-title = Record a change of nationality
deregister-title = Delete a permanent residence
annul-divorce-title = Annul a divorce
annul-move-title = Annul the move that was recorded last
annul-parent-title = Annul the link to a father or a mother
annul-fact-title = Annul any fact, by its kind and number
nationality-list-help = All nationalities from that day on, separated by commas
nationality-list-label = All nationalities from that day on, separated by commas
deregister-reason-help = The ground under article 24 of the law on residence
deregister-reason-label = The ground under article 24 of the law on residence
deregister-decision-help = The decision
deregister-decision-label = The decision
annul-move-temporary-help = It was a temporary residence
annul-move-temporary-label = It was a temporary residence
annul-fact-kind-help = The kind of the fact
annul-fact-kind-label = The kind of the fact
annul-fact-number-help = The number of the fact in the person's timeline
annul-fact-number-label = The number of the fact in the person's timeline
part-fact-help = Correct the fact with this number in `dancu person facts`; for a divorce, the number of the marriage
part-fact-label = The number of the fact to correct
part-fact-hint = only for a correction; the history of the first person has the number
marriage-nationality-help = The nationality of the one who has no record
marriage-nationality-label = The nationality of the one who has no record
marriage-nationality-incomplete = enter the name of the person who has this nationality
widow-title = Record the death of a spouse who has no record
annul-birth-title = Annul a birth that was registered by mistake
renumber-title = Correct a number in the office's register book
renumber-kind-help = The kind of the act
renumber-kind-label = The kind of the act
renumber-number-help = The number that the entry has now, without its year
renumber-number-label = The wrong number
renumber-number-hint = Without the year
renumber-year-help = The year of the book, if the person has this number in several years
renumber-year-label = The year of the book
renumber-new-number-help = The right number, without its year
renumber-new-number-label = The right number
value-invalid-entry-number = enter only the number, such as 12, without the year
