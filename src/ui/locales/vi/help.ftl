## The help of options that many commands share

help-connection = Kết nối
help-endpoints = Địa chỉ (host:port) của một hoặc nhiều nút, cách nhau bằng dấu phẩy; nếu một nút không trả lời, nút tiếp theo được hỏi
help-timeout = Thời gian chờ tối đa tính bằng giây, kể cả khi thử lại
help-agency = Cơ quan sử dụng [mặc định: cơ quan của chứng thư]
help-officer = Cán bộ thực hiện
help-purpose = Mục đích, đúng như tên trong giấy phép của cơ quan
help-basis = Căn cứ pháp lý
help-in-procedure = Mã thủ tục hành chính liên quan
help-consent = Mã của sự đồng ý, khi căn cứ là "consent"
help-tls = Thư mục chứng thư của cơ quan; với lệnh của người vận hành hoặc kiểm tra là chứng thư của họ
help-operator-tls = Thư mục chứng thư của người vận hành, dùng cho các lệnh về hệ thống
help-server-name = Tên phải có trong chứng thư của máy chủ, thay cho tên trong địa chỉ kết nối. Khi đi qua đường hầm, dùng nodes.dancu
help-auditor-tls = Thư mục chứng thư của người kiểm tra, dùng cho các lệnh về nhật ký truy cập
help-consistency = Dữ liệu của lúc nào: linearizable (mới nhất), at-least=PHIÊN_BẢN, stale=MILI_GIÂY, as-of=PHIÊN_BẢN hoặc as-of=THỜI_ĐIỂM, ví dụ 2026-01-31 hoặc 2026-01-31T10:00
help-unit-edition = Chuyển địa chỉ sang danh mục đơn vị hành chính này, nếu ở đó chỉ có một đơn vị tương ứng
help-id = Số định danh cá nhân, số CMND, mã thay thế, uid=SỐ, nội dung mã QR trên thẻ căn cước, hoặc giấy tờ như driving_licence=790123456789
help-old-id = Số CMND, 9 chữ số
help-uid = Mã hồ sơ
help-credential = Giấy tờ dạng LOẠI=SỐ, ví dụ driving_licence=790123456789
