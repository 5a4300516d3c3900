### Input that cannot be parsed. These messages never quote the input.

## Keys and dates, also on the command line

json-expected-date = expected a date as YYYY-MM-DD, YYYY-MM or YYYY
json-expected-uid = expected uid=NUMBER
json-expected-person-key = expected a personal id of 12 digits, a CMND number of 9, a token, uid=NUMBER or TYPE=NUMBER
json-expected-credential-key = expected TYPE=NUMBER; the types are { $types }

## JSON

# $problem is the parser's own description, in English.
json-syntax-error = not JSON: { $problem }, line { $line }, column { $column }
json-unknown-field = no such field exists
json-duplicate-field = duplicate field `{ $field }`
json-invalid-value = not a valid value for this field
json-expected-one-alternative = expected only one of the alternatives
json-expected-person-field = expected the name of a field of a person
json-expected-date-string = expected a date as "YYYY-MM-DD", "YYYY-MM" or "YYYY"
json-expected-one-key = expected one way to name a person, as in "uid=7" or {"{"}"personal_id": "001190000001"{"}"}
json-expected-hexadecimal = expected hexadecimal digits
json-expected-number-string = expected a number as text
json-expected-either = expected `{ $first }` or `{ $second }`
json-expected-one-of = expected one of `{ $values }`
# $expected is the parser's own name of a type, such as u32.
json-expected-type = expected { $expected }
