### What a check says about the list as a whole, and why a row has its result.

## The account of sheets and columns

account-header-letter = COLUMN
account-header-title = HEADER
account-header-meaning = COMPARED WITH
account-sheet = Sheet "{ $sheet }": { $text }
account-rows = The header ends in line { $line }. Rows of people: { $count }.
account-form-rows = Rows that belong to the form and are not checked: { $count } (at { $lines }).
account-left-out = Rows that the mapping leaves out: { $count }.
account-marked-rows = Rows that are hidden or struck through are checked too.
account-skipped = not checked: { $why }
account-all-compared = Compared: { $compared }.
account-some-compared = Compared: { $compared }. NOT compared: { $others }.
account-not-compared = not compared: { $why }
account-undecided = UNDECIDED: { $why }
account-person = person { $number }: { $text }
account-death-only = that the person is dead (not the date)
account-unit-only = { $values } (the administrative unit, not the street)
account-never-compared = a check does not compare this kind of value
account-only-a-key = this number only finds a person who has no other number
account-forbidden = the agency's policies do not permit it
account-json = These values of the list are compared: { $values }. All others are not compared.

## Warnings

check-header-note = NOTE
check-no-people = The list has no people, so nothing was compared.
check-sheet-missed = The sheet "{ $sheet }" was NOT CHECKED: { $why }
check-lines-missed = These lines may list people who were NOT CHECKED: { $lines }. Give each table its own sheet and each person a row, and remove stray quotes.
check-repeats = Rows that share a number or repeat a person: { $count }.
check-repeats-truncated = These are the first; the copy marks them all.
check-stopped = The check stopped after { $checked } rows: in { $mismatches } of the last { $rows } that were compared, the number belongs to somebody with another name or birth date. A column has probably shifted against the others. Each mismatch uses up the agency's guess budget for that person.
check-stopped-advice = Correct the list or, if it is right, rerun the command with --keep-going.
help-check-keep-going = Continue although nearly every row mismatches; this uses up guess budgets
help-check-reference = Header of the column with your own reference for each person, such as a customer number
help-subscribe = Also subscribe in this feed of your agency, which then reports events in each verified person's life
help-subscribe-until = Last day of the subscription, within ten years
subscribe-no-column = the list has no column { $column } for --reference. It has { $columns }
subscribe-number-format = this workbook has number formats such as 00000000, so a reference may differ from what its cell shows: save the list as CSV
subscribe-needs-table = `--subscribe` needs a CSV file or a workbook, because a person in JSON has no place for a reference
subscribe-rejected = NOT subscribed: { $cause }

## Reasons for a result

reason-found-by-name = found by name only, not by a number
reason-found-by-other-number = nobody has the row's first number: found by another one
reason-name-or-number = the holder of the number has another name: the name is wrong, or the number is somebody else's, such as a twin's
reason-namesake-with-other-number = a person with this name and birth date has another number
reason-namesake-of-other-gender = check the gender: a person with this name and birth date is registered with the other one
reason-namesake-with-other-birth-date = check the birth date: a person with this name is registered with a slightly different one
reason-several-namesakes = several people have this name and birth date: add the personal ID or the address
reason-unconfirmed-namesake = somebody has this name, but the other cells do not confirm that it is this person: add the personal ID
reason-not-searched = no search by name was possible
reason-only-own-provinces = the agency sees only the people of its own provinces or communes, so the person may be registered elsewhere
reason-shared-number = another person in the list has the same number
reason-repeated = an earlier row is about the same person
reason-only-diacritics = the name differs only in its diacritics or spelling
reason-only-province = the commune is unknown, so only the province was compared
reason-only-part-of-date = the registry has only the year or month of birth, so only that was compared
reason-only-number = neither the name nor a full birth date was compared, so the number may be another person's
reason-not-known = not compared, because the registry has no value or one that does not decide it
reason-unknown-document = the registry has no document with this number
reason-others-document = the number of the document is another person's
reason-unreadable-cell = a cell cannot be read
reason-standing-unknown = whether the person is alive was not checked
reason-under-review = the person's commune is reviewing a report that a recorded value is wrong, so the result may change
reason-document-not-in-force = a document is not in force
reason-partial-date = the row has only the year or month of birth, so only that was compared
reason-stale-data = the node's data may have been out of date
reason-subscribed = subscribed
reason-not-subscribed = NOT subscribed
reason-remark = the row or one of its cells is unusual: see its note

## Parts of the note on a row

note-both = { $first }; { $second }
note-about = { $values }: { $text }
note-other-person = the holder of the number has another name and birth date
note-other-year = the holder of the number has another name, and the number encodes another birth year
note-shared-number = line { $line } has the same number for another person
note-repeated = the same person as in line { $line }
note-further-version = not compared, to protect the guess budget: line { $line } already states other values for this person
note-search-denied = the agency may not search by name: { $cause }
note-nothing-to-find-by = the row has no usable number, and a search needs both the name and the birth date
note-nothing-compared = the person was found, but no other value of the row could be compared
note-no-unit = not compared, because no province was recognized
note-lookup-forbidden = the agency's policies do not permit a lookup by this number, and a search needs both the name and the birth date
note-invalid = not compared, because the value is malformed
note-alive = the list states a death, but the registry records the person as alive
