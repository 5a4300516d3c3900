## Results

stats-exact = số liệu chính xác
stats-published = số liệu công bố: đã làm tròn, không gồm nhóm dưới 10 người
stats-before-first-record = số liệu công bố là của ngày { $date }, khi chưa có hồ sơ nào; cơ quan được cấp phép thống kê có thể dùng --exact
stats-empty-on-date = ngày { $date } không nhóm nào có 10 người; cơ quan được cấp phép thống kê có thể dùng --exact
stats-empty = khi đó không nhóm nào có 10 người; cơ quan được cấp phép thống kê có thể dùng --exact
stats-source = { $kind } · phiên bản { $revision } · từ { $node }
stats-progress = đang đếm: đã đọc { $records } hồ sơ

## Invalid options

stats-unknown-group = cần `province`, `commune`, `gender`, `age`, `year-of-age` hoặc `month`
stats-events-by-age = sự kiện không có nhóm tuổi: với --events, --by nhận `province`, `gender` và `month`
stats-month-needs-events = `--by month` chỉ dùng cùng --events
stats-year-of-age-needs-exact = số liệu công bố chỉ có nhóm 5 tuổi: hãy dùng `--by age`; cơ quan được cấp phép thống kê có thể thêm --exact
stats-two-age-groups = --by chỉ nhận `age` hoặc `year-of-age`, không nhận cả hai
stats-repeated-group = --by có một nhóm bị lặp lại
stats-future = --as-of là thời điểm trong tương lai
stats-day-needs-exact = số liệu công bố là của ngày đầu tháng, ví dụ --as-of 2026-12; cơ quan được cấp phép thống kê có thể thêm --exact cho ngày khác
stats-events-as-of = với --events, --as-of phải là một tháng sau kỳ thống kê, ví dụ --from 2026-01 --as-of 2026-03
stats-invalid-month = { $date } không phải là tháng: hãy viết như 2026-01
stats-reversed-period = --until sớm hơn --from
stats-month-not-over = { $month } chưa kết thúc: số liệu sự kiện được công bố sau khi hết tháng

## dancu stats --check

stats-consistent = các hồ sơ không mâu thuẫn với nhau
stats-inconsistent = có mâu thuẫn giữa các hồ sơ
stats-checked = { $verdict } · đã đọc { $records } hồ sơ tại phiên bản { $revision }
stats-finding-certain = mâu thuẫn
stats-finding-possible = cần xem lại
stats-column-kind = loại
stats-column-rule = người trong hồ sơ ..
stats-column-people = số người
stats-column-examples = ví dụ mã hồ sơ
