## Search

search-title = Tìm người
search-by-number = Theo số giấy tờ
search-number = Số
search-number-help = số định danh cá nhân, số CMND hoặc số giấy tờ khác
search-credential-type = Loại giấy tờ khác
search-by-name = Hoặc theo họ tên
search-name = Họ, chữ đệm và tên
search-name-help = có thể viết không dấu
search-birth-date = Ngày sinh
search-birth-date-help = có thể chỉ nhập năm
search-residence = Nơi thường trú
search-residence-help = tỉnh hoặc xã, phường, ví dụ phường Hoàn Kiếm, Hà Nội
search-submit = Tìm
search-invalid-number = hãy nhập số định danh cá nhân gồm 12 chữ số hoặc số CMND gồm 9 chữ số
search-name-missing = hãy nhập một số ở trên hoặc họ tên ở đây
search-invalid-date = hãy nhập ngày có thật, ví dụ 31/01/2026, 01/2026 hoặc 2026
search-no-results = Không tìm thấy ai. Hãy nhập đủ họ, chữ đệm và tên, hoặc bỏ bớt ngày sinh hay nơi thường trú.
search-results = Kết quả tìm
search-match-folded = trùng khi bỏ dấu
search-match-variant = tên gần giống
search-more = Xem thêm

## Officer, purpose and legal basis

context-officer = Cán bộ thực hiện
context-officer-help = họ tên hoặc mã, nhiều nhất 20 ký tự
context-officer-missing = chưa nhập mục này
context-officer-too-long = nhiều nhất { $max } ký tự
context-details = Mục đích và căn cứ pháp lý
context-purpose-help = như trong giấy phép của cơ quan bạn
context-legal-basis = căn cứ pháp lý
context-procedure-help = mã thủ tục, ví dụ 1.000656
context-consent = sự đồng ý
context-consent-help = mã của sự đồng ý, nếu đó là căn cứ pháp lý

## A person's record

record-title = Hồ sơ công dân
record-identity = Thông tin cá nhân
record-residence = Cư trú
record-family = Gia đình
record-credentials = Giấy tờ
record-empty-group = chưa có thông tin
record-open = mở hồ sơ
record-by-uid = hồ sơ { $uid }
record-back = Quay lại hồ sơ
record-show-history = Lịch sử thay đổi
record-print = In cho công dân
record-accesses = Ai đã tra cứu về người này
record-stale = Nút này mất kết nối với đa số nút trung ương. Đây là dữ liệu của { $seconds } giây trước.
record-retry = Thử lại

## History of a record

history-title = Lịch sử thay đổi của hồ sơ
history-change = thay đổi
history-officer = cán bộ
history-truncated = Còn những thay đổi cũ hơn.

## Household

household-title = Những người cùng hộ
household-none = không thuộc hộ nào
household-caption = hộ { $number }
household-role = mối quan hệ với chủ hộ
household-personal-id = số định danh cá nhân
household-move-all = Cả hộ thay đổi nơi cư trú

## Printed record

paper-title = Thông tin của công dân trong cơ sở dữ liệu dân cư
paper-printed = { $person }, in lúc { $time }
paper-accesses-truncated = Đây là { $count } lượt mới nhất.

## Form of a life event

event-buttons = Đăng ký hộ tịch và cư trú
event-rare-buttons = Số định danh, số điện thoại, hợp nhất hồ sơ, sửa việc ghi nhầm
event-field-required = bắt buộc nhập
event-invalid = Chưa ghi nội dung nào. Hãy sửa các mục được đánh dấu bên dưới.
event-about = Từ hồ sơ của:
event-person = Người thứ { $number }
event-check = Kiểm tra
event-add-person = Thêm một người
event-cancel = Hủy bỏ
event-review = Chưa ghi nội dung nào. Hãy kiểm tra lại:
event-record = Ghi vào sổ
event-edit = Sửa nội dung
event-confirm = Đã kiểm tra, vẫn ghi vào sổ
event-doubtful = Chưa ghi nội dung nào vì có dấu hiệu nhầm lẫn:
event-show-duplicate = Xem hồ sơ đó ở cửa sổ khác
event-recorded = Đã ghi vào sổ.
event-unchanged = Nội dung này đã có trong sổ từ trước.
event-new-personal-id = Số định danh cá nhân được cấp:
event-records = Các hồ sơ được cập nhật
event-another = Đăng ký thêm
event-outcome-unknown = Chưa biết nội dung này đã được ghi hay chưa.
event-retry-hint = Hãy gửi lại cho đến khi có trả lời. Dù gửi bao nhiêu lần, nội dung chỉ được ghi một lần.
event-retry = Gửi lại
