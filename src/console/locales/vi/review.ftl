## A confirmation page that is out of date

review-outdated = Lần bấm này KHÔNG ghi nội dung nào, vì trang đã cũ.
review-outdated-why = Sau khi trang đó hiện ra, biểu mẫu đã được sửa hoặc kiểm tra lại, ví dụ ở một cửa sổ khác. Hiện biểu mẫu có thể ghi người khác hoặc nội dung khác.
review-outdated-next = Xem biểu mẫu hiện tại

## What the confirmation page adds to the form

review-card-doubtful = Sổ không xác nhận một thẻ vừa quét. Hãy xem kết quả bên cạnh tên người đó.
review-removed = không có: sẽ xóa tất cả
review-contact-replaced = { $label }: hồ sơ đang ghi { $values }, nội dung này sẽ bị thay thế.
review-contact-kept = { $label }: hồ sơ giữ nguyên { $values }. Để xóa, hãy nhập dấu gạch ngang (-) vào ô đó.
review-contact-unknown = Không đọc được thông tin liên hệ hiện có. Nội dung vừa nhập sẽ thay thế thông tin đó; ô để trống không làm thay đổi gì.
review-contact-dropped = Biểu mẫu nay ghi một người khác, nên thông tin liên hệ của người trước đã được xóa khỏi biểu mẫu. Nếu hai người dùng chung số điện thoại hoặc thư điện tử, hãy nhập lại.
review-redirected = { $number }, nay dẫn đến hồ sơ của
review-renumbered = Nếu việc cải chính làm thay đổi giới tính hoặc năm sinh, người này được cấp số định danh cá nhân mới, và số { $number } bị hủy.
review-stays = { $name } đã có các lần tạm trú sau: { $stays }. Với lần tạm trú trùng thời gian tại cùng địa chỉ, đổi một ngày sẽ thay ngày đó, kể cả khi thời hạn ngắn lại. Đổi cả hai ngày thì chỉ có thể kéo dài thời hạn.
review-marriage-limit = Sổ không kiểm tra hai người có quan hệ họ hàng gần hay không. Hồ sơ không ghi tình trạng hôn nhân thì không chứng minh được người đó độc thân.
review-divorce-limit = Hãy chắc chắn đúng người: việc ly hôn không thể hủy, và hồ sơ được nhập từ trước có thể không ghi ai là vợ chồng của ai. Sổ không lưu ngày ly hôn.
review-birth-date-limit = Sổ không đối chiếu ngày sinh mới với việc kết hôn của người này.
review-spouse = Biểu mẫu chỉ ghi một bên. Theo hồ sơ, bên còn lại là { $name }. Nếu sổ tìm thấy hồ sơ của người đó thì hồ sơ ấy cũng thay đổi.
review-spouse-unknown = Biểu mẫu chỉ ghi một bên. Nếu sổ tìm thấy hồ sơ của bên còn lại thì hồ sơ ấy cũng thay đổi.

## Rejections

review-conflict-mistake = người khác đã sửa hồ sơ sau khi bạn xem. Hãy đối chiếu với nội dung đã nhập bên dưới rồi kiểm tra lại
review-conflict = Người khác đã sửa một hồ sơ sau khi bạn xem. Ghi nội dung này có thể ghi đè lên thay đổi đó.
review-conflict-field = Mục đã thay đổi: { $field }. Các hồ sơ trong biểu mẫu này hiện ghi:
review-conflict-empty = không có
review-conflict-unknown = không đọc được
review-other-death-date = hồ sơ đã ghi người này chết vào ngày khác. Để sửa, hãy mở hồ sơ, chọn “{ $annulment }”, rồi đăng ký khai tử lại
