## Why the user must decide about a column

doubt-whose = không rõ cột ghi thông tin của người nào
doubt-ids = cột có vẻ ghi số định danh cá nhân
doubt-country-label = chỉ mã của mỗi nước ngoài được lưu, và không thể đối chiếu mã với tên nước ghi sau mã
doubt-former = cột ghi thông tin cũ, và có dòng không ghi thông tin hiện nay
doubt-deaths = cột này hoặc tiêu đề của danh sách có thể ghi rằng có người đã chết, nhưng người đó không có ngày chết
doubt-death-header = tên cột có thể nói về việc một người đã chết, nhưng có dòng không xác định được ngày chết
doubt-personal = các giá trị giống thông tin cá nhân, nhưng không nhận ra tên cột
doubt-listed = tệp ánh xạ ghi cột này là chưa quyết định

## What undecided columns prevent

check-undecided = Việc đối chiếu CHƯA ĐẦY ĐỦ cho đến khi bạn chọn ý nghĩa hoặc bỏ qua các cột sau: { $columns }.
check-undecided-advice = Để quyết định, hãy chạy lệnh trong cửa sổ dòng lệnh và không dùng --mapping. Hoặc dùng tệp ánh xạ có phần `[answers]`, với một dòng như `{ $column } = "ignored"` hoặc `{ $column } = "birth_date"`.
import-undecided = chưa nhập gì, vì các cột sau chưa được quyết định: { $columns }. Trong tệp ánh xạ, hãy chuyển từng cột từ `undecided` sang `[columns]` hoặc `ignored`. Nếu tệp ánh xạ không nêu cột nào, hãy ghi các cột này vào `[answers]`

## Questions at a terminal

answer-what = Cột { $letter }, { $title }: { $why }. Cột này ghi gì?
answer-whose = Đây là thông tin của ai?
answer-prompt = Hãy gõ một số, hoặc để trống để quyết định sau:
answer-ignored = không cần đọc: bỏ qua cột này
answer-confirmed = đúng như đang đọc: { $field }
answer-id-number = số định danh, số CMND hoặc số hộ chiếu
answer-death = ngày chết
answer-person = người ở cột { $column }
answer-new-person = một người khác

## Saved answers

answers-save = Lưu các câu trả lời này cho những tệp có cùng tên cột? [có/KHÔNG]
answers-saved = Đã lưu các câu trả lời vào { $file }.
answers-loaded = Đang dùng các câu trả lời bạn đã lưu cho những tên cột này. Để được hỏi lại, hãy xóa { $file }.
answers-no-home = không lưu được các câu trả lời, vì chưa đặt `HOME` hoặc `XDG_CONFIG_HOME`
doubt-header = tên cột có từ không nhận ra được, có thể làm đổi nghĩa của cột
doubt-address = không chắc các địa chỉ này là nơi thường trú
doubt-residence = cột có thể ghi rằng nơi cư trú không phải là thường trú
doubt-honorific = có tên bắt đầu bằng "Ông" hoặc "Bà", từ này sẽ được lưu thành họ
doubt-temporary = nơi tạm trú sẽ được lưu thành nơi ở hiện tại, không có thời hạn
