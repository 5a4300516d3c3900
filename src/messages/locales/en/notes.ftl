### Notes on verdicts. They never repeat a value of the claim or the record.

## Why the result is undetermined, or how it was reached

note-birth-date-imprecise = the record's birth date is too imprecise to decide
note-name-parts-joined = compared together with the neighboring parts, because the registry divides the name elsewhere
note-unit-undetermined = undetermined: the record's unit is larger than the claimed one, was split, or is not on the official list
note-age-in-future = the date is in the future: this says nothing about the age today
note-no-address-detail = the record has no detail of this address: claim the unit alone

## A claim with a value of the wrong type

claim-attribute-required = name the attribute
claim-needs-text = takes a text
claim-needs-date = takes a date
claim-needs-age = takes an age
claim-needs-address = takes an address
claim-needs-gender = takes a gender
claim-needs-blood-type = takes a blood type
claim-needs-marital-status = takes a marital status
claim-needs-household-role = takes a household role
claim-needs-physical-status = takes a physical status
claim-needs-eid-level = takes a level of an account

## A claim with an invalid value

claim-strength-unknown = required_strength is no known one
claim-strength-not-permitted = required_strength may be EXACT or CANONICAL; a weaker one needs a policy that permits it
claim-age-range = at_least must be from 1 to 150 years
claim-age-date-required = on is required: the day of the age, with month and day
claim-age-date-imprecise = on needs its month and day
claim-religion-format = the code of a religion has two digits
claim-residence-file-format = a residence file has 1 to 20 capital letters A to Z, digits, hyphens and slashes
claim-ethnicity-range = the code of an ethnicity is from 01 to 55
claim-blood-type-values = A, B, AB, O or UNKNOWN
claim-marital-status-values = NEVER_MARRIED, MARRIED, DIVORCED_OR_WIDOWED or UNKNOWN
claim-household-role-values = a role of HouseholdRole
claim-physical-status-values = ALIVE, DECEASED or MISSING
claim-eid-level-values = EID_LEVEL_1 or EID_LEVEL_2
claim-address-invalid = { $field }: { $cause }
