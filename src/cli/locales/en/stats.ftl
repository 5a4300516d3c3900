## Results

stats-exact = exact counts
stats-published = published: rounded, without groups under 10 people
stats-before-first-record = published statistics are those of { $date }, when the registry was still empty; agencies with the permission for statistics can use --exact
stats-empty-on-date = no group had 10 people on { $date }; agencies with the permission for statistics can use --exact
stats-empty = no group had 10 people at that time; agencies with the permission for statistics can use --exact
stats-source = { $kind } · revision { $revision } · by { $node }
stats-progress = counting: { $records } { $records ->
        [1] record
       *[other] records
    } read

## Invalid options

stats-unknown-group = expected province, commune, gender, age, year-of-age or month
stats-events-by-age = events have no ages: with --events, --by takes province, gender and month
stats-month-needs-events = --by month requires --events
stats-year-of-age-needs-exact = published statistics have ages in steps of five years: use --by age; agencies with the permission for statistics can add --exact
stats-two-age-groups = --by takes age or year-of-age, not both
stats-repeated-group = --by lists a group twice
stats-future = --as-of is in the future
stats-day-needs-exact = published statistics are those of the first day of a month, as in --as-of 2026-12; agencies with the permission for statistics can add --exact for any other day
stats-events-as-of = with --events, --as-of takes a month after the period, as in --from 2026-01 --as-of 2026-03
stats-invalid-month = { $date } is not a month: write it as 2026-01
stats-reversed-period = --until is before --from
stats-month-not-over = { $month } is not over: events of a month are published after its end

## dancu stats --check

stats-consistent = no contradiction between records
stats-inconsistent = there are contradictions between records
stats-checked = { $verdict } · { $records } { $records ->
        [1] record
       *[other] records
    } read at revision { $revision }
stats-finding-certain = contradiction
stats-finding-possible = to look at
stats-column-kind = kind
stats-column-rule = a person ..
stats-column-people = people
stats-column-examples = for example uid
