## Selection and notices

population-of-province = Dân số { $province }
# The label of a list of months.
population-month-label = Ngày đầu của
# $month is a number from 1 to 12.
population-month = tháng { $month } năm { $year }
# $month is the message population-month.
population-first-day = ngày 1 { $month }
population-edition-v34 = 34 tỉnh, thành phố (từ tháng 7 năm 2025)
population-edition-v63 = 63 tỉnh, thành phố (trước đó)
population-show = Xem
population-whole-country = Cả nước
population-rounding = Số liệu công bố: dân số được đếm theo tỉnh, giới tính và nhóm 5 tuổi; mỗi số được làm tròn đến hàng chục, số dưới 10 không được tính. Vì vậy tổng số không gồm các nhóm nhỏ.
population-incomplete = Chưa có đủ số liệu: { $cause }
population-counting = Hệ thống đang đếm; trang sẽ tự hiển thị từng số liệu ngay khi có.
population-records-read = Số hồ sơ đã đọc: { $count }
population-exact-today = Đây là số liệu chính xác của hôm nay. Số liệu công bố có từ ngày đầu tháng sau.
population-total-today = Hôm nay cơ sở dữ liệu có { $count } người. Số liệu công bố có từ ngày đầu tháng sau.
# $day is the message population-first-day.
population-nothing-published = Vào { $day }, không nhóm nào có đủ 10 người nên không có số liệu công bố cho ngày này.
population-exact-hint = Cơ quan được cấp phép thống kê có thể lấy số liệu chính xác của ngày bất kỳ:
population-present-province = { $province } (tỉnh hiện nay)

## Key statistics

figure-people-today = Số dân hôm nay, { $date }
# $day is the message population-first-day.
figure-people-on = Số dân { $day }
figure-monthly-growth = Tăng, giảm trong 1 tháng
figure-yearly-growth = Tăng, giảm trong 1 năm
figure-natural-growth = Chênh lệch sinh và tử trong 1 năm
figure-net-migration = Chênh lệch chuyển đến và chuyển đi trong 1 năm

## Map

map-people = Số dân
map-growth = Tăng, giảm trong 1 năm, %
map-births = Số sinh trên 1.000 dân
map-moves = Di cư thuần trên 1.000 dân
map-in-thousands = Đơn vị: nghìn người

## Charts

charts-no-data = chưa có số liệu
charts-ages = Tháp dân số theo tuổi và giới tính
charts-unknown-gender = không rõ giới tính: { $count }
charts-births-and-deaths = Khai sinh và khai tử
charts-growth = Tăng, giảm dân số theo tháng
charts-marriages = Số người kết hôn
charts-moves = Số người chuyển sang tỉnh, thành phố khác
charts-province-moves = Số người chuyển đến và chuyển đi: { $province }
charts-flows = Các luồng di chuyển lớn nhất trong 12 tháng
charts-no-flows = không có luồng nào từ 10 người trở lên
charts-flow = nơi đi → nơi đến
charts-table = Bảng số liệu
charts-download = Tải bảng tính (CSV)

## Legends, and the column headers of tables and CSV files

sheet-province = tỉnh, thành phố
sheet-yearly-growth = tăng, giảm trong 1 năm
sheet-yearly-births = số sinh trong 1 năm
sheet-net-migration = chênh lệch chuyển đến và chuyển đi
sheet-age = tuổi
sheet-month = tháng
sheet-births = khai sinh
sheet-deaths = khai tử
sheet-growth = tăng, giảm
sheet-arrivals = chuyển đến
sheet-departures = chuyển đi
sheet-from-province = từ tỉnh, thành phố
sheet-to-province = đến tỉnh, thành phố
sheet-unknown = không rõ
