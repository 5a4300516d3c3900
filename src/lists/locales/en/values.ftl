## Cells and typed values

value-missing = expected a value
value-unknown-field = a person has no such field
value-not-integer = expected a whole number
value-not-boolean = expected true or false
value-unknown-word = expected one of { $examples }; `words` in the mapping adds others
value-unknown-ethnicity = no ethnicity on the official list has this name: map it to a code with words in the mapping
value-unknown-country = expected Việt Nam or the ISO 3166 code of a country, such as KR or KOR
value-code-contradicts = the code and the name after it contradict each other
value-several-addresses = the cell has several addresses: give each its own column
value-undated-death = the cell implies a death, but has no date: enter at least the year, or leave the cell empty if the person is alive
value-stored-as-date = a spreadsheet took this for a date: give the column the format of text at its source, and save again
value-spreadsheet-error = contains a spreadsheet error instead of a value: correct its formula, or widen the column, and save again
value-formula = contains a formula instead of its result: copy the column and paste its values
value-formula-without-result = a formula whose result was not saved: open the workbook in a spreadsheet, and save it again

## Dates

date-wrong-format = expected a date as { $patterns }
date-serial-number = expected a date as { $patterns }: a number of days is a spreadsheet's; give the column a date's format and save again
date-short-year = expected a date as { $patterns }: a year of two digits may be of either century
date-year-stored-as-day = a year in a cell for dates, which makes it a day of 1905: give the column the format of text, and type it again
date-foreign-midnight = this time of day is midnight of the next day in another time zone: save the column as dates
date-invalid-time = a time of day that cannot be read: save the column as dates
date-named-time-zone = a time in a time zone with a name: save the column as dates
date-foreign-instant = a time in another time zone, not a date: save the column as dates

## Numbers

number-lost-digits = a spreadsheet showed the number in short, and its last digits are lost: give the column the format of text at its source, and save again
number-lost-zeros = leading zeros are missing, because a spreadsheet treated the column as numbers; add lost_zeros = true to the mapping, or give the column the format of text and save again
number-ambiguous-unit = leading zeros are missing, and more than one unit may be meant: give the column the format of text at its source, and save again
# $kind is one of the messages number-kind-*.
number-too-short = { $kind } has { $expected } digits and this one { $found }: { $cause }
# $kind is one of the messages number-kind-*.
number-unknown-province = { $kind } has { $expected } digits and this one { $found }: no province begins so
number-phone-prefix = a telephone number begins with 0 or +: { $cause }
number-household-without-digits = the number of a household has digits: leave the cell empty if there is none
number-several = the cell has several numbers: keep only that of this person
number-kind-personal-id = a personal ID
number-kind-old-id = a CMND number
number-kind-card = the card's number
number-kind-driving-license = a driving license's number
number-kind-social-insurance = a social insurance number
number-kind-tax-code = a tax code

## Addresses

address-no-province = no province found at the end of this address: add the commune and the province
address-unknown-unit = neither a code nor the name of a province in this edition
address-unknown-commune = no commune has this name: write it with its province, as in phường Hoàn Kiếm, Hà Nội, or its code, as in 00070@v34; `dancu unit NAME` finds both
address-unknown-in-province = no commune has this name in this province: `dancu unit NAME` finds the communes with a name
address-misspelled = no commune has this name: did you mean { $units }?
address-ambiguous = several units have this name: { $units }
address-invalid-code = expected CODE@v34 or CODE@v63
address-unknown-code = this edition has no unit with this code: `dancu unit NAME` finds it
