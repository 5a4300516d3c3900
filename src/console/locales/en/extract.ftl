## The form that requests an extract

extract-title = Print an extract
extract-kind = Kind of extract
extract-kind-invalid = the record does not hold the facts for this extract; choose another
extract-office = Issuing office
extract-office-help = for example UBND phường Hoàn Kiếm
extract-office-invalid = enter the name of your office, in at most { $max } characters
extract-issue = Issue the extract
extract-print = Print
extract-download = Download receipt { $number }

## The paper

extract-country = SOCIALIST REPUBLIC OF VIET NAM
extract-motto = Independence – Freedom – Happiness
extract-personal = Extract of personal data
extract-birth = Extract of birth data
extract-marriage = Extract of marriage data
extract-death = Extract of death data
extract-household = Extract of household data
extract-person = The person
extract-mother = The mother
extract-father = The father
extract-spouse = The spouse
extract-reference = Reference: { $reference }
extract-revision = revision { $revision }
extract-unverifiable = UNVERIFIABLE: no signed receipt could be obtained for this section, so it cannot be verified electronically.
extract-issued = Read from the population registry on { $time } by agency { $agency }
extract-signature = (Signature and seal)

## The annex
extract-code = QR code of this extract
extract-code-use = Any office can check this extract: open “Check an extract” in its console, and scan this code.
extract-too-long = This extract is too long for a QR code. To verify it, ask the issuing office for its receipt files.
extract-unnamed = registered, not named in this extract
check-title = Check an extract
check-code = QR code of the extract
check-code-help = Click here and scan the code, or paste its digits.
check-submit = Check
check-unreadable = This is not the complete code of an extract. Scan it again.
check-forged = NOT GENUINE: the registry did not sign this code as it is. Do not accept the extract.
check-genuine = The registry signed the values below for agency { $agency } on { $time }, with the reference { $reference }.
check-compare = Compare every value with the paper: what is not shown here is not attested. The record may have changed since then.
check-not-current = These values were read from an earlier state of the registry, and may have been out of date when they were signed.
