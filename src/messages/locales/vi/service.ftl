### Errors that a node's API returns, other than those of validation and of the registry's rules.

## The state of a node

node-overloaded = nút này đang quá tải và chưa ghi gì: hãy thử lại sau ít phút
node-write-queue-full = hàng đợi ghi đã đầy và chưa ghi gì: hãy thử lại sau { $retry_after_ms } ms
node-deadline-exceeded = hệ thống không trả lời kịp. Chưa biết nội dung đã được ghi hay chưa: hãy gửi lại
node-shutting-down = nút này đang dừng; mọi nội dung đã xác nhận đều an toàn: hãy dùng nút khác
node-out-of-service = nút này gặp sự cố; không mất nội dung đã xác nhận: hãy thử nút khác
node-removed = nút này đã bị loại khỏi cụm: hãy dùng nút khác. Hãy dừng nút; với thư mục dữ liệu trống, có thể thêm lại nút dưới mã mới
node-audit-unavailable = nút này không ghi được nhật ký truy cập nên không trả lời; không mất dữ liệu: hãy thử nút khác
node-audit-disabled = nút này không có nhật ký truy cập
node-receipt-unavailable = nút này chưa ký được biên nhận: hãy thử lại sau ít phút, thử nút khác, hoặc không lấy biên nhận
node-stale = bản sao dữ liệu ở nút này đã cũ { $age_ms } ms và không liên lạc được với nút chủ: hãy chấp nhận dữ liệu cũ hơn, hoặc thử nút khác
node-staleness-unknown = từ khi nút này khởi động, chưa có nút chủ nào xác nhận bản sao dữ liệu nên không biết dữ liệu cũ đến đâu: hãy thử nút khác
node-not-caught-up = nút này chưa theo kịp cụm. Chưa đọc và chưa ghi gì; hãy thử nút khác

## The state of the cluster. `$detail` is an explanation for operators, and is always English.

node-not-ready = nút này chưa sẵn sàng: { $detail }
cluster-no-quorum = không có đủ đa số các nút trả lời: { $detail }
cluster-deadline-exceeded = đã hết thời gian chờ: { $detail }
cluster-operation-refused = { $detail }
cluster-argument-invalid = { $detail }
cluster-address-invalid = phải có dạng TÊN_MÁY:CỔNG
cluster-node-id-invalid = phải từ 1 trở lên
cluster-not-continued = lần trước bạn được phục vụ bởi một cụm khác mà cụm này không kế tục. Có thể nút này thuộc một cụm đã bị thay thế. Chưa đọc và chưa ghi gì; hãy thử nút khác. Nếu vừa lập cụm mới, hãy khởi động lại chương trình
cluster-recovery-unconfirmed = cơ sở dữ liệu vừa được khôi phục từ một trạng thái trước đó. Các cơ quan phải chờ người vận hành xác nhận bằng lệnh `dancu recover confirm`. Chưa đọc và chưa ghi gì

## Revisions and read options

read-revision-in-future = cơ sở dữ liệu đang ở phiên bản { $current_revision }: phiên bản hoặc thời điểm đã nêu còn ở tương lai
read-revision-lost = phiên bản { $revision } đã mất cùng cụm trước; cụm này tiếp nhận dữ liệu đến phiên bản { $last_revision }. Chưa đọc gì; hãy đọc lại và không nêu phiên bản
read-revision-compacted = lịch sử bắt đầu từ phiên bản { $first_revision }, ghi lúc { $written_at_ms } ms: không còn xem được các phiên bản trước
read-revision-not-applicable = chỉ dùng với AT_LEAST và AS_OF
read-staleness-not-applicable = chỉ dùng với BOUNDED_STALE
read-time-not-applicable = chỉ dùng với AS_OF
read-revision-required = AT_LEAST cần một phiên bản từ 1 trở lên
read-past-hidden-by-tokens = cơ quan gọi tên người bằng mã thay thế nên không được xem dữ liệu trong quá khứ
read-old-id-ambiguous = nhiều người có cùng số CMND này: hãy dùng số định danh cá nhân hoặc tìm theo họ tên
read-person-not-found = không có hồ sơ mang số này

## Callers. `$holder_kind` is "agency" or "operator", and `$holder` is the name in the certificate.

caller-needs-certificate = việc này dành cho người có chứng thư; chứng thư đang dùng là của { LOOKUP($holder_kind) } { $holder }
caller-needs-agency = việc này dành cho các cơ quan; chứng thư đang dùng là của { LOOKUP($holder_kind) } { $holder }
caller-needs-operator = việc này dành cho người vận hành; chứng thư đang dùng là của { LOOKUP($holder_kind) } { $holder }
caller-needs-administrator = việc này dành cho người vận hành có quyền quản trị; chứng thư đang dùng là của { LOOKUP($holder_kind) } { $holder }
caller-needs-auditor = việc này dành cho người kiểm tra; chứng thư đang dùng là của { LOOKUP($holder_kind) } { $holder }
caller-agency-mismatch = mã cơ quan đã nêu khác với chứng thư đang dùng, là của { LOOKUP($holder_kind) } { $holder }
caller-quota-exhausted = cơ quan đã dùng hết { $calls_per_day } lượt của hôm nay; người vận hành có thể tăng giới hạn
caller-too-many-feed-streams = cơ quan đã mở { $streams } luồng nguồn cấp ở nút này: hãy đóng một luồng, hoặc dùng nút khác
caller-guess-budget-exhausted = cơ quan đã hết số lần được khai sai về người này: trong 30 ngày kể từ lần đầu, mọi yêu cầu xác minh người này đều bị từ chối. Người vận hành có thể mở lại (`dancu policy lift`)
caller-guess-budget-exhausted-until = cơ quan đã hết số lần được khai sai về người này: đến ngày { $date }, mọi yêu cầu xác minh người này đều bị từ chối. Người vận hành có thể mở lại (`dancu policy lift`)

## The form of a request

rpc-field-required = chưa nhập mục này
rpc-value-unknown = giá trị này không có trong danh sách
rpc-request-too-large = yêu cầu lớn hơn { $max_bytes } byte: hãy chia nhỏ
rpc-response-too-large = trả lời sẽ lớn hơn { $max_bytes } byte: mỗi lần hãy hỏi ít hơn
rpc-request-undecodable = yêu cầu không đúng cấu trúc mà phương thức này cần
rpc-grpc-timeout-invalid = phải có từ 1 đến 8 chữ số và một trong các đơn vị H, M, S, m, u, n
rpc-connect-timeout-invalid = phải có từ 1 đến 10 chữ số
rpc-connect-version-unsupported = phải là 1
rpc-envelope-incomplete = nội dung kết thúc giữa chừng một gói tin: mỗi gói gồm một byte cờ, bốn byte độ dài và thông điệp
rpc-request-id-reused = cơ quan đã dùng mã yêu cầu này cho nội dung khác; mỗi lần ghi cần một mã mới
rpc-chunk-out-of-order = cần phần thứ { $expected }, không phải phần thứ { $received }

## Searches, units and personal ids

search-page-mismatch = trang này không thuộc lần tìm kiếm trước: hãy tìm lại
search-too-many-matches = có quá nhiều người mang họ tên này: hãy nhập thêm ngày sinh hoặc năm sinh
unit-lookup-code-unknown = danh mục này không có đơn vị mang mã đó; danh mục kia có thể có
unit-lookup-name-unknown = không có đơn vị hành chính nào mang tên này: hãy ghi kèm tỉnh, ví dụ phường Hoàn Kiếm, Hà Nội
unit-lookup-code-with-name = để trống nếu đã nhập tên
unit-lookup-edition-required = mã phải kèm danh mục: v34 từ tháng 7/2025, v63 trước đó
uin-check-gender-invalid = hãy chọn nam, nữ hoặc không rõ
uin-check-place-invalid = 3 chữ số, hoặc để trống
personal-id-place-mismatch = ba số đầu phải là mã nơi đăng ký khai sinh

## Electronic identity accounts, feeds and policies

account-level-required = mức độ 1 hoặc 2
account-lock-reason-required = từ 1 đến 200 ký tự
account-not-found = người này chưa có tài khoản định danh điện tử
account-locked = tài khoản định danh điện tử đang bị khóa
feed-lookup-name-required = hãy nhập tên nguồn cấp
feed-lookup-not-found = cơ quan không có nguồn cấp nào mang tên này
explain-agency-required = hãy nhập cơ quan có yêu cầu cần giải thích

## Statistics

count-exact-not-for-operators = số liệu chính xác dành cho cơ quan được cấp phép thống kê
count-exact-only-by-month = { $cause }: khi đó chỉ có số liệu chính xác tại đầu tháng, với tuổi tính vào ngày đó, và của các tháng đã kết thúc
count-ages-on-needs-exact = chỉ dùng cho số liệu chính xác
count-published-only-by-month = số liệu công bố chỉ có tại đầu tháng theo giờ Việt Nam: hãy nêu thời điểm đó bằng AS_OF, hoặc yêu cầu số liệu chính xác
count-period-invalid = tính từ tháng đầu tiên, nhiều nhất { $max_months } tháng
count-month-not-over = tháng này chưa kết thúc: trước khi hết tháng chỉ có số liệu chính xác
count-month-required = hãy nhập năm và tháng, từ năm 1970 đến năm 2099

## The audit log

audit-checkpoint-not-found = nhật ký của nút đó chưa có điểm kiểm tra, hoặc không có nút đó
audit-copy-not-found = nút này không có bản sao nhật ký của nút đó
audit-copy-incomplete = nút này thiếu một phần nhật ký đó: hãy thử lại, hoặc hỏi nút trung ương khác. Nếu `dancu cluster status` báo thiếu các bản ghi, hãy khôi phục bằng `dancu audit fetch`
audit-record-not-found = không có bản ghi này, hoặc bản ghi đã bị xóa
audit-size-required = phải từ 1 trở lên
audit-size-not-covered = chưa có điểm kiểm tra nào bao gồm số bản ghi này
audit-deleted-during-export = các bản ghi đã bị xóa trong lúc xuất: hãy bắt đầu từ vị trí sau đó
audit-limit-invalid = từ 1 đến { $max }, hoặc 0 để lấy { $default }
audit-page-invalid = đây không phải là mã trang trong một trả lời trước
