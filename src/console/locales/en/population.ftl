## Selection and notices

population-of-province = Population of { $province }
# The label of a list of months.
population-month-label = First day of
# $month is a number from 1 to 12.
population-month =
    { $month ->
        [1] January
        [2] February
        [3] March
        [4] April
        [5] May
        [6] June
        [7] July
        [8] August
        [9] September
        [10] October
        [11] November
       *[12] December
    } { $year }
# $month is the message population-month.
population-first-day = 1 { $month }
population-edition-v34 = 34 provinces, since July 2025
population-edition-v63 = 63 provinces, before
population-show = Show
population-whole-country = Whole country
population-rounding = Published statistics: people are counted by province, gender and five years of age, each count is rounded to tens, and one under 10 is left out. So small groups are missing in totals.
population-incomplete = Some statistics are missing: { $cause }
population-counting = The nodes are counting, and the page shows each figure as soon as it is there.
population-records-read = Records read so far: { $count }
population-exact-today = These are today's exact counts. Published ones begin with the first day of the next month.
population-total-today = The registry has { $count } { $count ->
        [1] person
       *[other] people
    } today. Published statistics begin with the first day of the next month.
# $day is the message population-first-day.
population-nothing-published = On { $day } no group had 10 people, so nothing is published of that day.
population-exact-hint = Agencies with the permission for statistics get exact counts for any day:
population-present-province = { $province } (present province)

## Key statistics

figure-people-today = People today, { $date }
# $day is the message population-first-day.
figure-people-on = People on { $day }
figure-monthly-growth = Growth in a month
figure-yearly-growth = Growth in a year
figure-natural-growth = Births minus deaths in a year
figure-net-migration = Arrivals minus departures in a year

## Map

map-people = People
map-growth = Growth in a year, %
map-births = Births per 1,000 people
map-moves = Net migration per 1,000 people
map-in-thousands = Thousands of people

## Charts

charts-no-data = no data yet
charts-ages = Ages of men and women
charts-unknown-gender = gender unknown: { $count }
charts-births-and-deaths = Births and deaths
charts-growth = Growth of the population
charts-marriages = People who married
charts-moves = Moves to another province
charts-province-moves = Moves to and from { $province }
charts-flows = The largest moves in twelve months
charts-no-flows = no move of 10 people or more
charts-flow = from and to
charts-table = Table
charts-download = Table for spreadsheets (CSV)

## Legends, and the column headers of tables and CSV files

sheet-province = province
sheet-yearly-growth = growth in a year
sheet-yearly-births = births in a year
sheet-net-migration = arrivals minus departures
sheet-age = age
sheet-month = month
sheet-births = births
sheet-deaths = deaths
sheet-growth = growth
sheet-arrivals = arrivals
sheet-departures = departures
sheet-from-province = from province
sheet-to-province = to province
sheet-unknown = unknown
