## Files that cannot be read as a list

file-is-json = { $file }: this is JSON, whose fields have names: import it without --mapping
file-nested-list = { $file }: the people are in an array within an object: jq -c '.[{ $key }][]' extracts them
file-single-line = { $file }: this is one line of several megabytes, and a table has a line for each person: save it again at its source
file-not-json = { $file }: this is not JSON; for a table, pass --mapping
file-needs-mapping = { $file } is a table: describe its columns with --mapping; dancu import --check { $file } writes a mapping to review
file-changed = the list has changed meanwhile: run the command again
file-empty = the file is empty; a line of it must name the columns
file-no-header = none of the first { $lines } lines names a mapped column: one of them must be a header
file-office-97 = this is a workbook or document of Office 97 to 2003: open it, and save it as .xlsx or as CSV UTF-8
file-pdf = this is a PDF, which has no rows: ask for the table itself, as a workbook or CSV
file-gzip = this is compressed: unpack it with gunzip first
file-compressed = this is compressed: unpack it first
file-text-document = this is a text document: copy its table into a spreadsheet, and save that as CSV UTF-8
file-database = this is a database: export its table as CSV UTF-8
file-utf32 = this is UTF-32: save it as UTF-8
file-web-page = this is a web page or XML, whatever its name says: open it in a spreadsheet, and save it as .xlsx or as CSV UTF-8
file-zip = this is a zip archive, not a workbook: unpack it first

## Workbooks

workbook-too-large = this workbook is too large to import: save it as CSV UTF-8, or split it
workbook-damaged = this workbook is damaged: open it in a spreadsheet, and save it again
workbook-binary = this is a binary workbook: save it as .xlsx or as CSV UTF-8
workbook-libreoffice = this is a workbook of LibreOffice: save it as .xlsx or as CSV UTF-8
workbook-encrypted = this workbook is protected by a password: save it without one
workbook-unreadable = this is an Excel workbook of which no sheet can be read: save it as CSV UTF-8, and import that
workbook-sheet-damaged = the sheet is damaged from here on: open it in a spreadsheet, and save it again
workbook-sheet-missing = there is no sheet { $sheet }; it has { $sheets }
workbook-sheets-ambiguous = the mapping fits the sheets { $sheets }: add sheets = [{ $sheets }] to the mapping for all their people, or name some of them
workbook-sheet-differs = the sheet { $sheet } has other columns than { $others }: import it by a mapping of its own

## Encodings

encoding-lost-letters = letters were lost when the file was saved, and question marks stand for them: save it again at its source, as CSV UTF-8
encoding-legacy = the text is in { $name }, not in Unicode: add encoding = { $setting } to the mapping to convert it
encoding-not-utf8 = not UTF-8: save the file again, as CSV UTF-8

## Where a problem is

# $place is the name of a file or of a column.
place-named = { $place }: { $cause }
place-line = line { $line }: { $cause }
place-column = column { $column }: { $cause }
place-constant = constant { $field }: { $cause }
