## Data that could not be fetched

problem-no-node = không có nút nào của hệ thống trả lời
problem-timed-out = Không có nút nào trả lời kịp.

## Error reasons, explained to a clerk

reason-id-structure-invalid = số định danh không đúng cấu trúc
reason-name-charset = họ tên có ký tự không hợp lệ
reason-date-invalid = ngày không hợp lệ
reason-too-large = thông tin quá dài
reason-field-invalid = thông tin không hợp lệ
reason-request-id-reused = biểu mẫu này đã được gửi với nội dung khác: hãy xem lại hồ sơ trước khi nhập lại
reason-person-not-found = không tìm thấy hồ sơ mang số này; nếu cơ quan của bạn chỉ được tra cứu trong một số tỉnh thì người này có thể cư trú ở nơi khác
reason-identifier-taken = số này đã cấp cho người khác hoặc đã bị hủy
reason-ambiguous-key = nhiều người có cùng số CMND này: hãy dùng số định danh cá nhân
reason-revision-conflict = hồ sơ vừa thay đổi: hãy đọc lại rồi quyết định
reason-revision-future = cơ sở dữ liệu chưa có trạng thái này
reason-revision-compacted = lịch sử không còn lưu đến thời điểm này
reason-revision-lost = trạng thái này đã mất khi khôi phục cơ sở dữ liệu
reason-overloaded = hệ thống đang quá tải: hãy thử lại sau ít phút
reason-no-quorum = hệ thống tạm thời không ghi được: hãy thử lại
reason-staleness-exceeded = bản sao dữ liệu ở nút này đã quá cũ
reason-not-ready = nút này đang khởi động hoặc đang dừng: hãy thử lại sau ít phút
reason-deadline = hệ thống không trả lời kịp thời
reason-node-fault = nút này gặp sự cố: hãy báo cho người vận hành
reason-cluster-state = hệ thống hiện chưa thực hiện được việc này
reason-id-cancelled = số này đã bị hủy trước đó
reason-person-inactive = hồ sơ ngừng sử dụng hoặc người này không còn sống
reason-eid-locked = tài khoản định danh điện tử đang bị khóa
reason-event-conflict = nội dung này mâu thuẫn với dữ liệu đã đăng ký
reason-credential-not-found = không tìm thấy giấy tờ này
reason-id-space-exhausted = đã hết số định danh cho nơi đăng ký, giới tính và năm sinh này
reason-procedure-unknown = không có thủ tục hành chính nào mang mã này
reason-unit-unknown = không có đơn vị hành chính nào mang mã này
reason-method-not-permitted = chứng thư của bạn không được phép thực hiện việc này
reason-agency-mismatch = chứng thư của bạn thuộc cơ quan khác
reason-audit-unavailable = nút này không ghi được nhật ký truy cập nên không trả lời: hãy báo cho người vận hành
reason-agency-unknown = cơ quan của bạn chưa được cấp phép
reason-agency-suspended = cơ quan của bạn đang bị đình chỉ truy cập
reason-purpose-not-licensed = cơ quan của bạn không được cấp phép cho mục đích này
reason-attribute-not-permitted = cơ quan của bạn không được cấp phép cho thông tin này
reason-operation-not-permitted = cơ quan của bạn không được cấp phép cho việc này
reason-consent-missing = không có sự đồng ý phù hợp của công dân
reason-quota = đã hết hạn mức trong ngày của cơ quan hoặc của riêng bạn
reason-doubtful = có dấu hiệu nhầm lẫn: hãy kiểm tra, rồi xác nhận nếu đúng
reason-recovery-unconfirmed = cơ sở dữ liệu vừa được khôi phục và người vận hành chưa mở lại
reason-guess-budget = đã khai sai quá nhiều lần về người này
reason-consent-unknown = không có sự đồng ý nào mang số này mà cơ quan của bạn được xem
reason-field-mask-invalid = thay đổi này nêu một mục không tồn tại hoặc không được sửa
reason-batch-aborted = nội dung này chưa được ghi vì một thay đổi gửi cùng đã bị từ chối
reason-access-unknown = nút này không có bản ghi đã ký về lượt truy cập này
reason-receipt-unavailable = nút này hiện không ký được biên nhận
reason-receipt-key-refused = hệ thống đã từ chối khóa ký biên nhận của nút này: hãy báo cho người vận hành
reason-feed-unknown = cơ quan của bạn không có nguồn cấp dữ liệu nào mang tên này
reason-other-cluster = nút này thuộc một cụm khác: hãy báo cho người vận hành
