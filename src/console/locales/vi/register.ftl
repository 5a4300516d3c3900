## Search

search-title = Tìm người
search-by-number = Theo số giấy tờ
search-number = Số
search-number-help = số định danh cá nhân, số CMND, số giấy tờ khác hoặc mã QR trên thẻ căn cước
search-credential-type = Loại giấy tờ khác
search-by-name = Hoặc theo họ tên
search-name = Họ, chữ đệm và tên
search-name-help = có thể viết không dấu
search-birth-date = Ngày sinh
search-birth-date-help = có thể chỉ nhập năm
search-residence = Nơi thường trú
search-residence-help = tỉnh hoặc xã, phường, ví dụ phường Hoàn Kiếm, Hà Nội
search-submit = Tìm
search-invalid-number = hãy nhập số định danh cá nhân gồm 12 chữ số, số CMND gồm 9 chữ số hoặc quét mã QR trên thẻ
search-name-missing = hãy nhập một số ở trên hoặc họ tên ở đây
search-number-and-name = bạn đã nhập cả số và họ tên: hãy xóa mục không cần tìm
search-invalid-date = hãy nhập ngày có thật, ví dụ 31/01/2026, 01/2026 hoặc 2026
search-no-results = Không tìm thấy ai. Hãy nhập đủ họ, chữ đệm và tên, hoặc bỏ bớt ngày sinh hay nơi thường trú. Nếu cơ quan của bạn chỉ được tra cứu trong một số tỉnh hoặc xã thì sẽ không tìm thấy người cư trú ở nơi khác.
search-results = Kết quả tìm “{ $name }”
search-match-folded = trùng khi bỏ dấu
search-match-variant = tên gần giống
search-more = Xem thêm

## Officer, purpose and legal basis

context-officer = Cán bộ thực hiện
context-officer-help = mã cán bộ, hoặc họ tên dài nhiều nhất 20 ký tự
context-officer-missing = hãy nhập mã cán bộ hoặc họ tên của bạn
context-officer-too-long = đã nhập { $length } ký tự nhưng hệ thống chỉ lưu được { $max }. Hãy nhập mã cán bộ hoặc viết tắt họ tên, ví dụ “{ $example }”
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
record-other = Thông tin khác
record-empty-group = chưa có thông tin
record-withheld = Không hiển thị cho cơ quan của bạn với mục đích hoặc thủ tục này: { $fields }.
record-stated = (hồ sơ này khai là { $stated })
record-open = mở hồ sơ
record-by-uid = hồ sơ { $uid }
record-back = Quay lại hồ sơ
record-show-history = Lịch sử thay đổi
record-accesses = Ai đã tra cứu về người này
record-stale = Nút này mất kết nối với đa số nút trung ương. Đây là dữ liệu của { $seconds } giây trước.
record-retry = Thử lại
asked-truncated = Đây là { $count } lượt mới nhất.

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

## Form of a life event

event-buttons = Đăng ký hộ tịch và cư trú
event-rare-buttons = Số định danh, số điện thoại, hợp nhất hồ sơ, sửa việc ghi nhầm
event-field-required = bắt buộc
event-person = Người thứ { $number }
event-check = Kiểm tra
event-add-person = Thêm một người
event-cancel = Hủy bỏ
event-review = Chưa ghi nội dung nào. Nội dung này phù hợp với các quy tắc của sổ. Hãy đối chiếu với giấy tờ:
event-record = Ghi vào sổ
event-edit = Sửa nội dung
event-confirm = Đã kiểm tra, vẫn ghi vào sổ
event-doubtful = Chưa ghi nội dung nào vì có dấu hiệu nhầm lẫn:
event-show-duplicate = Xem hồ sơ đó
event-recorded = Đã ghi vào sổ.
event-unchanged = Nội dung này đã có trong sổ từ trước.
event-new-personal-id = Số định danh cá nhân được cấp:
event-records = Các hồ sơ được cập nhật
event-another = Đăng ký thêm
event-outcome-unknown = Chưa biết nội dung này đã được ghi hay chưa.
event-retry-hint = Hãy gửi lại cho đến khi có trả lời. Dù gửi bao nhiêu lần, nội dung chỉ được ghi một lần.
event-retry = Gửi lại

## Confirmation and result of a life event

event-is-a-woman = người này là nữ; hãy nhập vào mục của bên nữ
event-is-a-man = người này là nam; hãy nhập vào mục của bên nam
event-review-unchanged = Nội dung này đã có trong sổ. Ghi lại sẽ không thay đổi gì.
event-unchecked = CHƯA kiểm tra được theo các quy tắc của sổ. Chưa ghi nội dung nào.
event-unchecked-hint = Cụm đang chạy phiên bản cũ hoặc không trả lời. Các quy tắc sẽ được áp dụng khi ghi vào sổ, lúc đó nội dung có thể bị từ chối.
event-enter-it = Nhập mục này
event-already-recorded = Nội dung này đã được ghi vào sổ nên không gửi lại được.
event-already-sent = Nội dung này đã được gửi nhưng chưa biết đã ghi vào sổ hay chưa.
event-show-result = Xem kết quả

## Form fields

field-summary = Có nội dung cần sửa
field-date-hint = ví dụ 31/01/2026
lookup-button = Tra cứu
lookup-choose = Hãy chọn:
lookup-nothing = Không tìm thấy.
lookup-more-people = Có thể còn người khác. Hãy thêm dấu phẩy và ngày hoặc năm sinh sau họ tên.

## Pages that have expired

visit-expired = Trang này đã hết hạn
visit-expired-why = Để bảo vệ dữ liệu cá nhân, mỗi trang chỉ được giữ một giờ sau lần dùng cuối và chỉ những trang gần đây được giữ lại. Hãy tìm lại người đó.
visit-expired-writes = Thao tác vừa rồi không ghi nội dung nào. Nếu đang đăng ký dở, hãy xem lịch sử thay đổi của hồ sơ trước khi nhập lại.

## Documents

document-type = loại giấy tờ
document-state = tình trạng hôm nay
document-number = số
document-class = hạng hoặc nội dung
document-issued = ngày cấp
document-expires = ngày hết hạn
document-issuer = nơi cấp
document-reissued = cấp lại
document-in-force = còn hiệu lực
document-not-in-force = KHÔNG có hiệu lực: { $cause }
document-undetermined = không xác định được vì ngày tháng không đầy đủ
document-unknown = KHÔNG có hiệu lực: sổ không có giấy tờ này
document-permitted-kinds = Chỉ liệt kê các loại giấy tờ mà cơ quan của bạn được phép đọc.
card-state = Thẻ vừa quét: { $state }
card-differs = Thẻ vừa quét KHÁC với sổ ở các thông tin: { $fields }.
card-unconfirmed = Sổ không xác nhận được các thông tin sau trên thẻ: { $fields }.
card-unchecked = CHƯA kiểm tra được thẻ vừa quét. Thẻ có thể đã bị thu hồi hoặc thay thế.
history-timeline = Dòng thời gian
household-scope = Không liệt kê những thành viên mà cơ quan không được xem, chẳng hạn người cư trú ngoài địa bàn.
record-unavailable = đã đăng ký, nhưng bạn không xem được hồ sơ
review-birth-limit = Trẻ chỉ được ghi vào hộ khi cha mẹ cùng một hộ và bạn không nhập nơi thường trú. Nếu trẻ thường trú ngoài địa bàn, bạn sẽ không xem được hồ sơ và không in được bản trích của trẻ.
review-hidden-duplicate = Hồ sơ đó có tồn tại, nhưng bạn không xem được. Hãy tra sổ hộ tịch của cơ quan trước khi đăng ký lại người này.
