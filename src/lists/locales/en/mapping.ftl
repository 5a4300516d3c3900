## Invalid mappings

mapping-invalid = { $file }: { $cause }; see dancu import --help
mapping-invalid-entry = expected a field, a list of fields, or {"{"} field, dates, words, separator, filled, person {"}"}
mapping-unknown-field = a person has no field { $field }
mapping-composite-field = { $field } has fields of its own: name one of them
mapping-duplicate-field = columns { $first } and { $second } both say what { $field } is
mapping-invalid-delimiter = the delimiter must be one ASCII character, and no quote or line break
mapping-unknown-encoding = encoding must be utf-8, windows-1258, { $others }
mapping-unknown-constant = constant { $field }: a person has no such field
mapping-constant-is-column = constant { $field }: column { $column } already has this field
mapping-dates-not-allowed = dates are for fields that hold a date
mapping-separator-not-allowed = a separator is for fields that hold a list
mapping-invalid-date-pattern = { $pattern } is not a date pattern: dd, mm and yyyy, as in "dd/mm/yyyy"
mapping-no-date-pattern = dates must name a pattern
mapping-invalid-person = the people of a row are numbered 1, 2, 3 and so on
mapping-several-people = an import reads one person from each row: remove the entries that have `person`
mapping-invalid-answer = { $answer } is not an answer: expected "ignored", "confirmed" or a field such as "birth_date"
mapping-answer-without-column = the mapping has an answer for { $column }, but the file has no such column

## Mappings that do not match the table

header-missing-column = the header of the file, its line { $line }, has no column { $column }
header-several-untitled = several columns without a header have content: give them headers
header-duplicate-column = the header of the file names column { $column } twice: the second one is "{ $name } [2]" here
header-unmapped-untitled = column { $position } of the file has no header and is not empty: map it as "", or list "" as ignored
header-unmapped-column = the header of the file, its line { $line }, has a column { $column }: map it, or list it as ignored
header-unmapped-columns = the header of the file, its line { $line }, has columns { $columns }: map them, or list them as ignored
column-day-first = column { $column }: its dates have the day first: say dates = [{ $pattern }]
column-month-first = column { $column }: its dates have the month first: say dates = [{ $pattern }]
column-swapped-dates = a spreadsheet with the settings of another country exchanged day and month in these dates: those that it stores as dates all have a day up to 12, and those that it left as text a later one. Give the column the format of text at its source and save again; or add exchanged_days = true to the mapping, and they are exchanged back. If they are right, add exchanged_days = false

## The result of inferring a mapping

inferred-existing-file = Read with the existing mapping { $mapping }; import it with: { $command }
inferred-review = This is in { $mapping }: review and correct it. Then import the file with: { $command }
inferred-header-column = COLUMN
inferred-header-field = IS
inferred-header-format = MASKED AS (9: A DIGIT)
inferred-not-imported-because = (not imported: { $cause })
inferred-no-household = no column has the number of the household
inferred-no-province = some rows name no province: a constant of the mapping can say it for all
inferred-no-province-brief = some rows name no province

## Comments in a generated mapping file. Each must stay on one line.

template-title = The columns of { $file }, recognized by their headers. Review and correct this file, then use it for the import.
template-see-help = dancu import --help shows all that a mapping can say.
template-ignored = Columns that are not imported.
template-undecided = Nothing is imported until this list is empty. Move each column to `[columns]` or to `ignored`.
template-constants = The same in every row that has something for it.
template-sheets = These sheets list people. Remove those that are not to be imported.
template-hidden-rows = Some rows are hidden in the sheet. To leave them out, uncomment this line:
template-struck-out-rows = Some rows are struck through in the sheet. To leave them out, uncomment this line:
template-lost-zeros = A spreadsheet removed the leading zeros of numbers: they are restored.
