## Layout of every page

frame-skip-to-content = Đến phần nội dung
frame-menu-label = Các trang
frame-console-stopped = Bảng điều khiển đã dừng. Hãy chạy lại dancu console và mở liên kết mới.
frame-not-found = không có trang nào ở địa chỉ này

## Menu entries, which are also the titles of their pages

tab-overview = Tổng quan
tab-nodes = Các nút
tab-copies = Nguồn cấp dữ liệu và sao lưu
tab-population = Dân số
tab-register = Sổ dân cư
tab-lists = Danh sách
tab-agencies = Các cơ quan
tab-accesses = Lịch sử tra cứu

## Printed in the terminal

terminal-console-open = Bảng điều khiển đang mở cho một trình duyệt, đến khi bấm Ctrl-C:
terminal-signed-in = Một trình duyệt đã đăng nhập. Để mở bằng trình duyệt khác: { $link }

## Refused requests

auth-wrong-host = Đây là bảng điều khiển của dancu. Hãy mở bằng liên kết mà lệnh đã in ra.
auth-not-signed-in = Trình duyệt này chưa đăng nhập. Hãy mở liên kết mới nhất mà `dancu console` đã in ra; mỗi liên kết dùng được một lần.
auth-cross-site-form = Biểu mẫu này do trang khác gửi đến: chưa làm gì.

## Column headers that several pages share

column-agency = cơ quan
column-name = họ và tên
column-who = ai
column-what-for = để làm gì
column-what-was-seen = đã xem gì
column-people = số người
column-purpose = mục đích
column-procedure = thủ tục
column-refused = bị từ chối
column-provinces = Tỉnh, thành phố

## Values that several pages share

value-all = tất cả
value-yes = có
value-no = không
value-none = không có
value-part-of-total = { $part } trên { $total }

## Charts

chart-men = nam
chart-women = nữ
# $ages is an age group, such as 20–24.
chart-men-of-age = nam { $ages } tuổi: { $count }
chart-women-of-age = nữ { $ages } tuổi: { $count }
chart-lines-description = { $title }: cao nhất { $highest } trong 10 phút qua
chart-axis-start = 10 phút trước
chart-axis-end = bây giờ
chart-step-between = { $from } đến { $to }
chart-step-from = từ { $from }
chart-step-under = dưới { $to }
