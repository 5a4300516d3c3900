### What a check says about the list as a whole, and why a row has its result.

## The account of sheets and columns

account-header-letter = CỘT
account-header-title = TIÊU ĐỀ
account-header-meaning = ĐỐI CHIẾU VỚI
account-sheet = Trang tính "{ $sheet }": { $text }
account-rows = { $count } dòng ghi người, sau tiêu đề ở dòng { $line }.
account-form-rows = { $count } dòng thuộc về biểu mẫu nên không được đối chiếu: { $lines }.
account-left-out = Tệp ánh xạ loại ra { $count } dòng.
account-marked-rows = Các dòng bị ẩn hoặc bị gạch cũng được đối chiếu.
account-skipped = không được đối chiếu: { $why }
account-all-compared = Đã đối chiếu: { $compared }.
account-some-compared = Đã đối chiếu: { $compared }. KHÔNG đối chiếu: { $others }.
account-not-compared = không đối chiếu: { $why }
account-undecided = CHƯA QUYẾT ĐỊNH: { $why }
account-person = người thứ { $number }: { $text }
account-death-only = việc người này đã chết (không xét ngày chết)
account-unit-only = { $values } (đơn vị hành chính, không xét số nhà và tên đường)
account-never-compared = việc đối chiếu không xét loại thông tin này
account-only-a-key = số này chỉ dùng để tìm người không có số nào khác
account-forbidden = cơ quan không được phép đối chiếu thông tin này
account-json = Các thông tin sau của danh sách được đối chiếu: { $values }. Mọi thông tin khác không được đối chiếu.

## Warnings

check-header-note = GHI CHÚ
check-no-people = Danh sách không có người nào nên không có gì được đối chiếu.
check-sheet-missed = CHƯA ĐỐI CHIẾU trang tính "{ $sheet }": { $why }
check-lines-missed = Các dòng sau có thể ghi người CHƯA ĐƯỢC ĐỐI CHIẾU: { $lines }. Hãy để mỗi bảng ở một trang tính, mỗi người ở một dòng, và xóa dấu ngoặc kép thừa.
check-repeats = { $count } dòng dùng chung một số hoặc ghi lặp một người.
check-repeats-truncated = Dưới đây là các dòng đầu; bản có kết quả ghi đủ mọi dòng.
check-stopped = Đã dừng sau { $checked } dòng: ở { $mismatches } trong { $rows } dòng vừa đối chiếu, số ghi trong dòng thuộc về người có họ tên hoặc ngày sinh khác. Có thể một cột bị lệch so với các cột khác. Mỗi lần sai đều trừ vào số lần cơ quan được khai sai về người đó.
check-stopped-advice = Hãy sửa danh sách; nếu danh sách đúng, chạy lại lệnh với --keep-going.
help-check-keep-going = Tiếp tục dù gần như mọi dòng đều không khớp; việc này trừ vào số lần được khai sai
help-check-reference = Tiêu đề cột chứa mã riêng của cơ quan cho từng người, ví dụ mã khách hàng
help-subscribe = Đồng thời đăng ký theo dõi trong luồng này của cơ quan, để được báo về các sự kiện của từng người đã xác minh
help-subscribe-until = Ngày cuối cùng của đăng ký, trong vòng mười năm
subscribe-no-column = danh sách không có cột { $column } cho --reference. Danh sách có { $columns }
subscribe-number-format = bảng tính này có định dạng số như 00000000, nên mã riêng có thể khác với nội dung hiển thị trong ô: hãy lưu danh sách dưới dạng CSV
subscribe-needs-table = `--subscribe` cần tệp CSV hoặc bảng tính, vì một người ở dạng JSON không có chỗ ghi mã riêng
subscribe-rejected = CHƯA đăng ký theo dõi: { $cause }

## Reasons for a result

reason-found-by-name = chỉ tìm thấy theo họ tên, không theo số
reason-found-by-other-number = không ai có số đầu tiên của dòng: tìm thấy theo một số khác
reason-name-or-number = người mang số này có họ tên khác: họ tên ghi sai, hoặc số là của người khác, chẳng hạn anh chị em sinh đôi
reason-namesake-with-other-number = có người cùng họ tên và ngày sinh nhưng mang số khác
reason-namesake-of-other-gender = hãy xem lại giới tính: có người cùng họ tên và ngày sinh nhưng khác giới tính
reason-namesake-with-other-birth-date = hãy xem lại ngày sinh: có người cùng họ tên nhưng ngày sinh hơi khác
reason-several-namesakes = nhiều người có cùng họ tên và ngày sinh này: hãy ghi thêm số định danh hoặc địa chỉ
reason-unconfirmed-namesake = có người cùng họ tên, nhưng các ô khác chưa đủ để khẳng định là người này: hãy ghi thêm số định danh
reason-not-searched = không thể tìm theo họ tên
reason-only-own-provinces = cơ quan chỉ xem được người trong tỉnh hoặc xã của mình, nên người này có thể được đăng ký ở nơi khác
reason-shared-number = một người khác trong danh sách có cùng số
reason-repeated = người này đã có ở một dòng trước
reason-only-diacritics = tên chỉ khác về dấu hoặc cách viết
reason-only-province = không nhận ra xã, phường nên chỉ đối chiếu tỉnh
reason-only-part-of-date = sổ chỉ có năm hoặc tháng sinh nên chỉ đối chiếu phần đó
reason-only-number = chưa đối chiếu họ tên và ngày sinh đầy đủ, nên số này có thể là của người khác
reason-not-known = chưa đối chiếu được vì sổ chưa có dữ liệu hoặc dữ liệu không đủ để kết luận
reason-unknown-document = sổ không có giấy tờ nào mang số này
reason-others-document = số giấy tờ là của người khác
reason-unreadable-cell = có ô không đọc được
reason-standing-unknown = chưa kiểm tra người này còn sống hay không
reason-under-review = xã, phường đang xác minh một thông tin bị báo là sai, nên kết quả có thể thay đổi
reason-document-not-in-force = có giấy tờ không còn hiệu lực
reason-partial-date = dòng chỉ có năm hoặc tháng sinh nên chỉ đối chiếu phần đó
reason-stale-data = dữ liệu của nút có thể đã cũ
reason-subscribed = đã đăng ký theo dõi
reason-not-subscribed = CHƯA đăng ký theo dõi
reason-remark = dòng hoặc một ô của dòng có điểm bất thường: xem ghi chú

## Parts of the note on a row

note-both = { $first }; { $second }
note-about = { LOOKUP($values) }: { $text }
note-other-person = người mang số này có họ tên và ngày sinh khác
note-other-year = người mang số này có họ tên khác, và số này ứng với năm sinh khác
note-shared-number = dòng { $line } ghi cùng số này cho một người khác
note-repeated = cùng một người với dòng { $line }
note-further-version = không đối chiếu, để không dùng hết số lần được khai sai: dòng { $line } đã ghi thông tin khác về người này
note-search-denied = cơ quan không được phép tìm theo họ tên: { $cause }
note-nothing-to-find-by = dòng không có số nào dùng được, còn muốn tìm thì cần cả họ tên và ngày sinh
note-nothing-compared = đã tìm thấy người này, nhưng không đối chiếu được thông tin nào khác của dòng
note-no-unit = chưa đối chiếu được vì không nhận ra tỉnh
note-lookup-forbidden = cơ quan không được phép tra cứu theo số này, còn muốn tìm thì cần cả họ tên và ngày sinh
note-invalid = chưa đối chiếu được vì giá trị sai dạng
note-alive = danh sách ghi đã chết, nhưng sổ ghi người này còn sống
