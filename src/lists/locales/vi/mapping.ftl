## Invalid mappings

mapping-invalid = { $file }: { $cause }; xem `dancu import --help`
mapping-invalid-entry = cần một mục, một danh sách mục, hoặc `{"{"} field, dates, words, separator, filled, person {"}"}`
mapping-unknown-field = hồ sơ không có mục { $field }
mapping-composite-field = { LOOKUP($field) } gồm nhiều mục: hãy nêu một mục
mapping-duplicate-field = các cột { $first } và { $second } cùng nêu { LOOKUP($field) }
mapping-invalid-delimiter = dấu phân cách phải là một ký tự không dấu, không phải dấu ngoặc kép hoặc dấu xuống dòng
mapping-unknown-encoding = `encoding` phải là `utf-8`, `windows-1258`, { $others }
mapping-unknown-constant = hằng số { $field }: hồ sơ không có mục này
mapping-constant-is-column = hằng số { $field }: cột { $column } đã có mục này
mapping-dates-not-allowed = `dates` chỉ dùng cho mục ghi ngày
mapping-separator-not-allowed = `separator` chỉ dùng cho mục ghi danh sách
mapping-invalid-date-pattern = { $pattern } không phải là dạng ngày: hãy dùng `dd`, `mm` và `yyyy`, ví dụ "`dd/mm/yyyy`"
mapping-no-date-pattern = `dates` phải nêu một dạng ngày
mapping-invalid-person = những người trong một dòng được đánh số lần lượt 1, 2, 3
mapping-several-people = mỗi dòng chỉ nhập được một người: hãy bỏ các cột có `person`
mapping-invalid-answer = { $answer } không phải là câu trả lời: cần `ignored`, `confirmed` hoặc một mục như `birth_date`
mapping-answer-without-column = tệp ánh xạ có câu trả lời cho { $column }, nhưng tệp không có cột này

## Mappings that do not match the table

header-missing-column = dòng tiêu đề của tệp, dòng { $line }, không có cột { $column }
header-several-untitled = có nhiều cột không tên mà có nội dung: hãy đặt tên cột
header-duplicate-column = dòng tiêu đề có hai cột { $column }: cột thứ hai ở đây là "{ $name } [2]"
header-unmapped-untitled = cột { $position } của tệp không có tên nhưng có nội dung: hãy khai báo cột "" hoặc đưa "" vào danh sách bỏ qua
header-unmapped-column = dòng tiêu đề của tệp, dòng { $line }, có cột { $column }: hãy khai báo cột này hoặc đưa vào danh sách bỏ qua
header-unmapped-columns = dòng tiêu đề của tệp, dòng { $line }, có các cột { $columns }: hãy khai báo hoặc đưa vào danh sách bỏ qua
column-day-first = cột { $column }: ngày được viết với ngày ở trước: hãy nêu `dates` = [{ $pattern }]
column-month-first = cột { $column }: ngày được viết với tháng ở trước: hãy nêu `dates` = [{ $pattern }]
column-swapped-dates = bảng tính cài đặt theo nước khác đã đổi chỗ ngày và tháng: mọi ô dạng ngày đều có ngày từ 1 đến 12, còn các ô dạng văn bản có ngày sau 12. Hãy định dạng cột là văn bản ở nơi xuất rồi lưu lại; hoặc thêm `exchanged_days = true` vào tệp ánh xạ để đổi lại. Nếu các ngày này đúng, hãy thêm `exchanged_days = false`

## The result of inferring a mapping

inferred-existing-file = Theo { $mapping } đã có sẵn; hãy nhập bằng: { $command }
inferred-review = { $mapping } ghi như vậy: hãy xem lại và sửa, rồi nhập tệp bằng: { $command }
inferred-header-column = CỘT
inferred-header-field = LÀ
inferred-header-format = DẠNG ĐÃ CHE (9: CHỮ SỐ)
inferred-not-imported-because = (không nhập: { $cause })
inferred-no-household = không có cột số hồ sơ cư trú
inferred-no-province = có dòng không ghi tên tỉnh: có thể nêu tỉnh cho mọi dòng trong phần hằng số của tệp ánh xạ
inferred-no-province-brief = có dòng không ghi tên tỉnh

## Comments in a generated mapping file. Each must stay on one line.

template-title = Các cột của { $file }, nhận biết theo tên cột. Hãy xem lại và sửa tệp này rồi dùng để nhập.
template-see-help = `dancu import --help` nêu mọi điều có thể ghi ở đây.
template-ignored = Các cột không nhập.
template-undecided = Chưa nhập được khi danh sách này còn cột. Hãy chuyển từng cột sang `[columns]` hoặc `ignored`.
template-constants = Giá trị chung cho mọi dòng có thông tin liên quan.
template-sheets = Các trang tính này có danh sách người. Hãy bỏ những trang không cần nhập.
template-hidden-rows = Có dòng ẩn trong trang tính. Để không nhập các dòng này, hãy xóa dấu đầu dòng dưới đây:
template-struck-out-rows = Có dòng bị gạch ngang trong trang tính. Để không nhập các dòng này, hãy xóa dấu đầu dòng dưới đây:
template-lost-zeros = Bảng tính đã bỏ số 0 ở đầu các số: các số này được khôi phục.
