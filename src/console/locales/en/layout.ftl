## Layout of every page

frame-skip-to-content = Skip to the content
frame-menu-label = Pages
frame-console-stopped = The console has stopped. Run dancu console again, and open its new link.
frame-not-found = no page has this address

## Menu entries, which are also the titles of their pages

tab-overview = Overview
tab-nodes = Nodes
tab-copies = Feeds and backups
tab-population = Population
tab-register = Register
tab-lists = Lists
tab-agencies = Agencies
tab-accesses = Accesses

## Printed in the terminal

terminal-console-open = The console is open for one browser, until Ctrl-C:
terminal-signed-in = A browser is signed in. For another one: { $link }

## Refused requests

auth-wrong-host = This is a console of dancu. Open it by the link that it printed.
auth-not-signed-in = This browser is not signed in. Open the link that `dancu console` printed last; each link works once.
auth-cross-site-form = Another site sent this form: nothing was done.

## Column headers that several pages share

column-agency = agency
column-name = name
column-who = who
column-what-for = what for
column-what-was-seen = what was seen
column-people = people
column-purpose = purpose
column-procedure = procedure
column-refused = refused
column-provinces = Provinces

## Values that several pages share

value-all = all
value-yes = yes
value-no = no
value-none = none
value-part-of-total = { $part } of { $total }

## Charts

chart-men = men
chart-women = women
# $ages is an age group, such as 20–24.
chart-men-of-age = men of { $ages }: { $count }
chart-women-of-age = women of { $ages }: { $count }
chart-lines-description = { $title }: at most { $highest } in the last 10 minutes
chart-axis-start = 10 minutes ago
chart-axis-end = now
chart-step-between = { $from } to { $to }
chart-step-from = from { $from }
chart-step-under = under { $to }
