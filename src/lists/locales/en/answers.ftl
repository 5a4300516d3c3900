## Why the user must decide about a column

doubt-whose = it is not clear whose data the column holds
doubt-ids = the column seems to contain personal IDs
doubt-country-label = only the code of each foreign country is stored, and it cannot be compared with the name after it
doubt-former = the column has a former value, and some rows lack the current one
doubt-deaths = the column, or a heading of the list, may say that people are dead who have no date of death
doubt-death-header = the header may speak of a death, but some rows have no recognized date of death
doubt-personal = the values look like personal data, but the header is not recognized
doubt-listed = the mapping lists it as undecided

## What undecided columns prevent

check-undecided = The check is INCOMPLETE until you assign or dismiss these columns: { $columns }.
check-undecided-advice = To decide, run the command in a terminal without --mapping. Or pass a mapping that has the table [answers], with a line such as { $column } = "ignored" or { $column } = "birth_date".
import-undecided = nothing was imported, because these columns are undecided: { $columns }. In the mapping, move each from `undecided` to `[columns]` or `ignored`. If the mapping lists no columns, add them to `[answers]`

## Questions at a terminal

answer-what = Column { $letter }, { $title }: { $why }. What does it hold?
answer-whose = Whose data is it?
answer-prompt = Type a number, or press Enter to decide later:
answer-ignored = nothing to read: dismiss the column
answer-confirmed = what it is read as now: { $field }
answer-id-number = personal ID, CMND or passport number
answer-death = date of death
answer-person = the person in column { $column }
answer-new-person = another person

## Saved answers

answers-save = Save these answers for files with the same headers? [y/N]
answers-saved = The answers are saved in { $file }.
answers-loaded = Your saved answers for these headers apply. To be asked again, delete { $file }.
answers-no-home = the answers cannot be saved, because neither HOME nor XDG_CONFIG_HOME is set
doubt-header = the header has words that are not recognized, and that may change its meaning
doubt-address = it is not certain that these addresses are permanent residences
doubt-residence = the column may say that a residence is not permanent
doubt-honorific = some names begin with "Ông" or "Bà", which would be stored as the family name
doubt-temporary = temporary residences would be stored as current ones, without an end
