## Times

time-column = thời gian (UTC+7)
time-malformed = cần một ngày như 2026-01-31, hoặc giờ Việt Nam như 2026-01-31T10:00
time-before-epoch = cần một thời điểm sau năm 1970
time-days-ago = { $count } ngày trước
time-hours-ago = { $count } giờ trước
time-minutes-ago = { $count } phút trước
time-seconds-ago = { $count } giây trước
