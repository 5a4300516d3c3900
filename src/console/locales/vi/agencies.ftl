## Table of agencies

agencies-unknown-id = Không có cơ quan nào mang mã này.
agencies-count = { $count } cơ quan, { $suspended } bị đình chỉ
agencies-search = Tìm
agencies-search-help = tên, mã hoặc giấy phép
agencies-no-match = Không có cơ quan nào phù hợp.
agencies-more = Còn { $count } cơ quan chưa hiển thị: hãy dùng ô tìm kiếm.
agencies-refusals-need-auditor = Chỉ người kiểm tra xem được các lượt bị từ chối. Khi có chứng thư của người kiểm tra, chúng hiện ở đây; trên dòng lệnh:
agencies-refusals-unavailable = Thiếu số lượt bị từ chối: các nút không trả lời kịp.
agencies-no-refusals = Trong các lượt truy cập mới nhất, không có lượt nào bị từ chối.
agencies-refusals-since = Số lượt bị từ chối được tính từ { $time }.
agencies-feeds-unavailable = Thiếu nguồn cấp dữ liệu: các nút không trả lời kịp.
agencies-purposes = mục đích
agencies-provinces = địa bàn
agencies-feeds = nguồn cấp
agencies-state = trạng thái
agencies-many-guesses = khai sai nhiều lần
agencies-many-refusals = bị từ chối nhiều lần
agencies-suspended = bị đình chỉ

## Page of one agency

agency-back = Tất cả cơ quan
agency-id = mã
agency-suspended = Cơ quan này đang bị đình chỉ: không thể xem hoặc ghi dữ liệu. Lý do: { $reason }
agency-limits = Giới hạn
agency-calls = Lượt truy cập và từ chối
agency-licences = Giấy phép
agency-no-licence = Cơ quan này chưa có giấy phép: mọi lượt truy cập đều bị từ chối.
agency-suspend = Đình chỉ cơ quan
agency-suspend-hint = Khi đó cơ quan không thể xem hoặc ghi dữ liệu ở bất kỳ nút nào:
agency-calls-need-auditor = Các lượt tra cứu nằm trong nhật ký truy cập, chỉ người kiểm tra được đọc:
agency-refusals = Gần đây có { $count } lượt bị từ chối, trong đó { $guesses } lượt do khai sai quá nhiều lần về một người.
agency-count-calls = Đếm lượt truy cập trong bảy ngày qua
agency-no-feed = Cơ quan này không nhận bản sao dữ liệu.
agency-feed-purpose = mục đích
agency-feed-legal-basis = căn cứ pháp lý
agency-feed-fields = được nhận
