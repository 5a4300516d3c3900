## Accesses to a person

accesses-need-auditor = Chỉ người kiểm tra được đọc nhật ký truy cập. Hãy mở bảng điều khiển bằng chứng thư của người kiểm tra:
# Between an option and its environment variable.
accesses-or = hoặc
accesses-form-title = Ai đã tra cứu thông tin của một người?
accesses-person = Công dân
accesses-person-help = số định danh cá nhân, số CMND hoặc uid=SỐ
accesses-show = Xem các lượt tra cứu
accesses-title = Các lượt tra cứu, mới nhất trước
accesses-none = Chưa có lượt tra cứu nào về người này.
accesses-older = Các lượt cũ hơn
accesses-incomplete = Danh sách này có thể chưa đầy đủ. Những nút chưa trả lời sẽ được hỏi lại lần sau:
accesses-proof = bằng chứng
accesses-proof-hint = Lệnh ở cột cuối chứng minh rằng lượt truy cập nằm trong nhật ký mà nút đã ký.
accesses-case = hồ sơ vụ việc số { $number }
accesses-no-purpose = không nêu mục đích

## Calls by agency

usage-form-title = Các cơ quan đã truy cập bao nhiêu lần?
usage-agency = Cơ quan
usage-agency-help = mã cơ quan; để trống nếu muốn xem tất cả
usage-from = Từ ngày
usage-until = Đến ngày
usage-count = Đếm
usage-title = Lượt truy cập theo cơ quan, thủ tục và phương thức
usage-none = Không có lượt truy cập nào trong thời gian này.
usage-search-unfinished = Có quá nhiều lượt truy cập để tìm hết ở đây. Lệnh sau tìm trong tất cả:
usage-count-unfinished = Có quá nhiều lượt truy cập để đếm hết ở đây. Đây là các lượt mới nhất, từ { $time }. Lệnh sau đếm tất cả:
usage-method = phương thức
usage-calls = số lượt
usage-mismatches = không khớp
usage-more = Còn { $count } dòng có ít lượt hơn không hiển thị.
usage-answered = được trả lời
usage-chart-description = số lượt theo ngày, từ { $from } đến { $to }
