## Why a sheet is not read

layout-sheet-empty = it has no rows of data
layout-sheet-no-people = it is not a list of people
layout-sheet-no-header = it seems to list people, but its column headers were not recognized
layout-sheet-hidden = it is hidden, and seems to list people; unhide it to have it read
layout-sheet-not-selected = it seems to list people, but the mapping specifies other sheets
layout-sheet-other-columns = it seems to list people, but lacks columns of the mapping
layout-sheet-results = it is the summary of an earlier check

## Why a column is not used

layout-column-unknown = the header is not recognized
layout-column-untitled = the column has no header
layout-column-empty = the column is empty
layout-column-other-person = the column describes another person
layout-column-figures = the column has running numbers, codes or amounts
layout-column-unidentified = the column describes a further person, whom the list does not identify by a number or a full birth date
layout-column-former = the column has a former value, and another column has the current one
layout-column-replaced = you gave its field to another column
layout-column-organization = the column describes an organization
layout-column-other-document = the column describes another document than the identity card
layout-column-duplicate = another column is used for the same field
layout-column-values-do-not-fit = the values are not what the header suggests
layout-column-unknown-codes = the meaning of its codes is unknown; state it in the header, as in "Giới tính (1: Nam, 0: Nữ)"
layout-column-unit-code = of the codes of administrative units, only that of the commune is used
layout-column-incomplete = the column has only a part of a name or an address, and the other parts were not found
layout-column-result = the column holds the results of an earlier check
layout-column-ignored = the mapping ignores it
layout-column-excluded = you excluded it

## Notes on rows and cells

layout-row-hidden = the row is hidden in the sheet
layout-row-struck-out = the row is struck through in the sheet
value-swapped-date = a spreadsheet seems to have swapped day and month in this column; store the dates as text, or set exchanged_days in a mapping
remark-unread-sheet = a sheet is not read: { $cause }
remark-hidden-column = the column is hidden in the sheet, but is imported anyway
remark-untitled-column = column { $column } has values but no header, and is not imported
remark-missed-line = the line may list people who are NOT IMPORTED: give each table its own sheet and each person a row, and remove stray quotes
remark-honorific = "Ông" or "Bà" before the name was ignored
remark-name-in-form = the row has a name, but looks like a signature or a heading, and is not imported

## The account of a table

file-no-known-header = none of the first { $lines } lines has a known column header, such as "Họ và tên" or "Số CCCD"
inferred-sheet = Sheet { $sheet }:
inferred-skipped-sheet = Sheet { $sheet } is not read: { $cause }.
inferred-form-rows = These rows belong to the form, and are skipped: { $lines }.
