## Long help

help-stats-rounding = Số liệu công bố đã làm tròn; nhóm dưới mười người cùng tỉnh, giới tính và tuổi được tính là không có. Nhờ vậy các số cộng lại khớp nhau, và không phép so sánh nào cho biết điều gì về một người.
help-event-by-options = Các sự kiện có tùy chọn riêng, nhận tên đơn vị hành chính và ngày theo cách viết ở Việt Nam:
help-event-as-json = Mọi sự kiện dạng JSON, dưới tên của loại sự kiện. Người được nêu bằng personal_id, person_uid, old_id_number hoặc credential:
help-event-annulments = Sai sót được sửa bằng một sự kiện riêng, kèm lý do. Các thay đổi sau đó được giữ; nếu chúng mâu thuẫn với việc sửa, trả lời cho biết phải làm gì:

## Top-level commands and shared options

help-json = In kết quả dạng JSON
help-lang = Ngôn ngữ của kết quả, thông báo và trợ giúp [mặc định: theo máy]
help-check = Đối chiếu một danh sách với sổ đăng ký và ghi lại danh sách kèm kết quả của từng ô
help-check-details = Mã kết thúc: 0 nếu mọi dòng đều khớp, nếu không là 1. Khi bị gián đoạn, hãy chạy lại lệnh để tiếp tục.
help-verify = Xác minh thông tin về một người
help-verify-details = Mã thoát: 0 nếu khớp hết; 1 nếu có thông tin không khớp, chưa có dữ liệu, hoặc chính sách của cơ quan yêu cầu người còn sống mà người này đã chết, mất tích hay có hồ sơ ngừng sử dụng; 2 nếu không có trả lời: lệnh sai, không tìm thấy người này, hoặc không nút nào trả lời.
help-stats = Thống kê dân số, sinh, tử, kết hôn và di chuyển theo tỉnh, giới tính và tuổi
help-unit = Tra cứu đơn vị hành chính và chuyển sang danh mục kia: dancu unit 24 --edition v63 --to v34
help-person = Xem, tìm, thêm hoặc sửa hồ sơ
help-event = Đăng ký khai sinh, khai tử, kết hôn, ly hôn, cư trú, cải chính hoặc nuôi con nuôi
help-uin = Cấp, hủy, kiểm tra và tra cứu số định danh cá nhân
help-credential = Cấp, thay đổi, liệt kê và xác minh giấy tờ
help-eid = Mở, khóa và kiểm tra tài khoản định danh điện tử
help-household = Xem hộ gia đình và xác minh thành viên
help-link = Xác minh số CMND và số định danh thuộc cùng một người: mã thoát 0 nếu đúng, 1 nếu sai
help-attributes = Xem các mục được chọn của hồ sơ, hoặc những mục mà một thủ tục được xem
help-procedures = Liệt kê các thủ tục hành chính và các mục của chúng
help-write-request-id = Mã của lượt ghi: gửi lại cùng mã vẫn chỉ ghi một lần, và cho biết kết quả nếu chưa nhận được trả lời
help-write-confirm = Xác nhận các dấu hiệu nhầm lẫn mà lần từ chối trước đã nêu và đã được kiểm tra
help-write-seen = Phiên bản khi bạn xem hồ sơ: từ chối ghi đè nội dung đã được người khác thay đổi sau đó

## dancu attributes

help-attributes-procedure = Mã thủ tục hành chính, ví dụ 1.001612; lệnh `dancu procedures` liệt kê các mã
help-attributes-fields = Tên các mục, cách nhau bằng dấu phẩy, ví dụ birth_name,permanent_residence

## dancu credential

help-credential-change-credential = Giấy tờ dạng LOẠI=SỐ, ví dụ driving_licence=790123456789
help-credential-change-since = Ngày bắt đầu tình trạng mới [mặc định: hôm nay]
help-credential-issue = Thêm giấy tờ cho một người, hoặc cấp lại giấy tờ đã bị thu hồi hay hết hạn
help-credential-issue-content = Giấy tờ dạng JSON, ví dụ {"{"}"type": "passport", "number": "C1234567"{"}"}; @TỆP, hoặc - để đọc từ đầu vào chuẩn
help-credential-update = Thay dữ liệu của giấy tờ, trừ tình trạng
help-credential-update-content = Toàn bộ giấy tờ dạng JSON, @TỆP, hoặc - để đọc từ đầu vào chuẩn
help-credential-suspend = Tạm dừng hiệu lực của giấy tờ
help-credential-unsuspend = Chấm dứt việc tạm dừng hiệu lực
help-credential-revoke = Thu hồi giấy tờ
help-credential-list = Liệt kê giấy tờ của một người
help-credential-verify = Xác minh giấy tờ còn hiệu lực và thông tin về người được cấp: mã thoát 0 nếu đúng hết, 1 nếu không
help-credential-verify-on = Ngày cần kiểm tra [mặc định: hôm nay]
help-credential-verify-name = Họ, chữ đệm và tên của người được cấp
help-credential-verify-born = Ngày sinh của người được cấp

## dancu eid

help-eid-level = Mở tài khoản, hoặc đổi mức độ
help-eid-level-level = Mức độ
help-eid-level-on = Ngày để tính tuổi [mặc định: hôm nay]
help-eid-lock = Khóa tài khoản
help-eid-lock-reason = Lý do
help-eid-unlock = Mở khóa tài khoản
help-eid-show = Xem tài khoản, kể cả khi đang bị khóa
help-eid-use = Kiểm tra tài khoản có dùng được không: mã thoát 0 nếu được, 1 nếu đang bị khóa hoặc chưa có

## dancu event

help-event-argument = Sự kiện dạng JSON, @TỆP để đọc từ tệp, hoặc - để đọc từ đầu vào chuẩn; xem ví dụ trong --help

## dancu person find

help-person-find-name = Họ, chữ đệm và tên đầy đủ
help-person-find-born = Ngày sinh: 17/05/1990, 1990-05-17, 05/1990 hoặc 1990
help-person-find-unit = Tỉnh hoặc xã nơi thường trú, kèm danh mục của mã: 79@v63
help-person-find-limit = Số người tối đa mỗi trang, từ 1 đến 200
help-person-find-page = Mã trang tiếp theo, lấy từ trả lời trước; giữ nguyên các tùy chọn khác

## dancu person history

help-person-history-limit = Số phiên bản tối đa, đến 1.000

## dancu household

help-household-show = Liệt kê hộ mà một người thuộc về
help-household-verify = Xác minh hai người thuộc cùng một hộ: mã thoát 0 nếu đúng hết, 1 nếu không
help-household-verify-person = Người thứ nhất: số định danh, số CMND, uid=SỐ hoặc LOẠI=SỐ
help-household-verify-other = Người thứ hai
help-household-verify-role = Mối quan hệ của người thứ nhất với chủ hộ
help-household-verify-other-role = Mối quan hệ của người thứ hai với chủ hộ

## dancu person

help-person-get = Xem một hồ sơ: dạng dễ đọc trên màn hình, nơi khác là JSON
help-person-find = Tìm người theo họ tên, có dấu hoặc không dấu, kèm mức khớp của từng tên; mã thoát 1 nếu không có ai
help-person-create = Thêm một người
help-person-create-person = Hồ sơ dạng JSON, @TỆP để đọc từ tệp, hoặc - để đọc từ đầu vào chuẩn
help-person-patch = Thay các mục có trong JSON; null xóa một mục
help-person-patch-fields = Các mục dạng JSON, @TỆP để đọc từ tệp, hoặc - để đọc từ đầu vào chuẩn
help-person-patch-expect = Chỉ ghi nếu hồ sơ vẫn ở phiên bản này
help-person-status = Ngừng sử dụng một hồ sơ, hoặc dùng lại
help-person-status-status = active (đang sử dụng) hoặc inactive (ngừng sử dụng)
help-person-merge = Hợp nhất hồ sơ trùng vào hồ sơ khác; các số của nó sau đó dẫn đến hồ sơ kia
help-person-merge-survivor = Hồ sơ được giữ: số định danh, số CMND, uid=SỐ hoặc LOẠI=SỐ của giấy tờ
help-person-merge-duplicate = Hồ sơ trùng
help-person-history = Liệt kê các thay đổi của hồ sơ, mới nhất trước; với --json là toàn bộ phiên bản

## dancu uin

help-uin-generate-place = Mã nơi đăng ký khai sinh, 3 chữ số
help-uin-generate = Cấp số định danh cho người chưa có
help-uin-reissue = Hủy số định danh của một người, nếu có, và cấp số mới
help-uin-cancel = Hủy một số định danh; số này vẫn tìm được người đó
help-uin-cancel-personal-id = Số định danh cá nhân
help-uin-check = Kiểm tra cấu trúc của một số, không cần kết nối: mã thoát 0 nếu đúng, 1 nếu sai
help-uin-check-born = Ngày sinh phải phù hợp
help-uin-check-gender = Giới tính phải phù hợp
help-uin-check-place = Mã nơi đăng ký phải phù hợp, 3 chữ số
help-uin-resolve = Cho biết số định danh còn hiệu lực không, và những số đã thay nó
help-link-old-id = Số CMND, 9 chữ số
help-link-personal-id = Số định danh, 12 chữ số, còn hiệu lực hoặc đã hủy

## dancu stats

help-stats-by = Nhóm theo: province (tỉnh), commune, gender (giới tính), age (nhóm năm tuổi), year-of-age (từng tuổi); với sự kiện: month (tháng)
help-stats-as-of = Ngày đầu của tháng cần thống kê [mặc định: tháng này]; với --exact là ngày, giờ hoặc phiên bản bất kỳ; với --events chỉ tính những gì đã đăng ký trước tháng đó
help-stats-events = Đếm số trường hợp sinh, chết, kết hôn và chuyển tỉnh, theo tháng xảy ra
help-stats-from = Tháng đầu của các sự kiện, ví dụ 2026-01
help-stats-until = Tháng cuối của các sự kiện [mặc định: tháng đầu]
help-stats-exact = Số liệu chính xác, gồm cả nhóm nhỏ; dành cho cơ quan được cấp phép thống kê
help-stats-ages-on = Với --exact: tháng mà tuổi được tính vào ngày đầu [mặc định: tháng của --as-of]
help-stats-edition = Danh mục tỉnh: v34 từ tháng 7/2025, v63 trước đó
help-stats-csv = In dạng CSV, dùng cho bảng tính và phần mềm thống kê
help-stats-check = Thay vì thống kê, đọc mọi hồ sơ, liệt kê mâu thuẫn và hồ sơ có thể trùng; mã thoát 1 nếu có mâu thuẫn

## dancu unit

help-unit-argument = Mã đơn vị: 2 chữ số cho tỉnh, 3 cho huyện của v63, 5 cho xã. Hoặc tên, đầy đủ hay một phần, có dấu hoặc không dấu; hoặc một địa chỉ, ví dụ "P. Hoàn Kiếm, Hà Nội"
help-unit-edition = Danh mục của mã. Bắt buộc, vì có bảy mã tỉnh chỉ các tỉnh khác nhau ở hai danh mục
help-unit-to = Xem các đơn vị của danh mục này có phần chung với đơn vị

## dancu verify

help-verify-require = Mức khớp cần có: `canonical` không phân biệt chữ hoa, dấu cách và vị trí dấu thanh, `variant` bỏ qua cả cách viết (Quí, Quý), `folded` bỏ qua cả dấu [mặc định: mức thấp nhất mà chính sách của cơ quan cho phép]
help-verify-qr = Nội dung mã QR trên thẻ căn cước, thay cho số định danh: xác minh thẻ và thông tin trên thẻ, trừ địa chỉ
help-verify-receipt = Ghi biên nhận có chữ ký của trả lời vào tệp này: xem dancu receipt
help-verify-family = Họ
help-verify-middle = Chữ đệm; "" nếu không có
help-verify-given = Tên
help-verify-other-name = Tên gọi khác
help-verify-age-at-least = Tuổi tối thiểu, tính vào ngày của --on
help-verify-on = Ngày của --age-at-least, ví dụ 2026-01-31 [mặc định: hôm nay]
help-verify-reference = Mã riêng của cơ quan cho người này trong luồng của --subscribe, ví dụ mã khách hàng
help-verify-strict = Chỉ trả mã thoát 0 khi kết luận là ĐÃ XÁC NHẬN
help-verify-gender = Giới tính
help-verify-personal-id = Số định danh còn hiệu lực, 12 chữ số
help-verify-old-id-number = Một trong các số CMND, 9 chữ số
help-verify-nationality = Quốc tịch: hai chữ cái, "không quốc tịch" hoặc "chưa xác định"
help-verify-ethnicity = Dân tộc, mã hoặc tên
help-verify-religion = Mã tôn giáo
help-verify-blood-type = Nhóm máu
help-verify-marital-status = Tình trạng hôn nhân
help-verify-status = Người này còn sống hay không
help-verify-birth-place = Nơi sinh, ví dụ "phường Hoàn Kiếm, Hà Nội", 00070@v34, hoặc một quốc gia, ví dụ FR
help-verify-birth-registration = Nơi đăng ký khai sinh, cùng cách viết
help-verify-origin = Quê quán, cùng cách viết
help-verify-residence = Nơi thường trú, cùng cách viết; đơn vị lớn hơn cũng khớp
help-verify-current-residence = Nơi ở hiện tại, cùng cách viết
help-verify-temporary-residence = Một nơi tạm trú, cùng cách viết
help-verify-residence-file = Số hồ sơ cư trú của hộ
help-verify-household-role = Mối quan hệ của người này với chủ hộ
help-verify-eid-level = Tài khoản định danh điện tử đang hoạt động, từ mức độ này trở lên

## Examples, the person argument, the help topic and dancu completion

help-examples = Ví dụ
help-group-usage = Sử dụng dòng lệnh
help-person-option = Người cần nêu, viết dưới dạng tùy chọn thay cho đối số
help-people-argument = Một hoặc nhiều người, mỗi người bằng số định danh, số CMND hoặc uid=SỐ
help-connection = Xem các tùy chọn kết nối: địa chỉ các nút, chứng thư và mục đích
help-connection-details = Mọi lệnh cần kết nối đều nhận các tùy chọn này. Phần lớn cũng có thể đặt bằng biến môi trường.
help-connection-options = Kết nối (xem `dancu help connection`): { $options }
help-completion = In tập lệnh tự động hoàn thành cho một trình dòng lệnh
help-completion-shell = Trình dòng lệnh
help-person-facts = Xem theo thời gian các sự kiện về hôn nhân, cha, mẹ, con, cư trú, quốc tịch và khai tử của một người
help-verify-true-on = Xác thực thông tin vào ngày này, ví dụ tình trạng hôn nhân hoặc nơi cư trú. Cần quyền xem lịch sử [mặc định: hôm nay]
verify-date-ignored = máy chủ chạy phiên bản cũ, không xác thực được thông tin theo ngày
verify-as-of = vào ngày { $date }
facts-none = Không có sự kiện nào: hồ sơ chưa có, hoặc máy chủ chạy phiên bản cũ.
