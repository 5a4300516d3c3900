## Times

time-column = time (UTC+7)
time-malformed = expected a day like 2026-01-31 or a time like 2026-01-31T10:00 (in Viet Nam) or 2026-01-31T03:00:00Z
time-before-epoch = expected a time after 1970
time-days-ago = { $count } days ago
time-hours-ago = { $count } hours ago
time-minutes-ago = { $count } minutes ago
time-seconds-ago = { $count } seconds ago
