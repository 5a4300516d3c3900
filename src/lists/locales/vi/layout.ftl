## Why a sheet is not read

layout-sheet-empty = không có dòng dữ liệu
layout-sheet-no-people = không phải danh sách người
layout-sheet-no-header = có vẻ là danh sách người, nhưng không nhận ra tên các cột
layout-sheet-hidden = đang bị ẩn và có vẻ là danh sách người; hãy bỏ ẩn để được đọc
layout-sheet-not-selected = có vẻ là danh sách người, nhưng tệp ánh xạ nêu các trang tính khác
layout-sheet-other-columns = có vẻ là danh sách người, nhưng thiếu cột mà tệp ánh xạ nêu
layout-sheet-results = là bản tổng hợp của lần đối chiếu trước

## Why a column is not used

layout-column-unknown = không nhận ra tên cột
layout-column-untitled = cột không có tên
layout-column-empty = cột để trống
layout-column-other-person = cột ghi thông tin của người khác
layout-column-figures = cột ghi số thứ tự, mã hoặc số tiền
layout-column-unidentified = cột ghi một người khác mà danh sách không nêu số giấy tờ hay ngày sinh đầy đủ
layout-column-former = cột ghi thông tin cũ, còn thông tin hiện nay ở cột khác
layout-column-replaced = bạn đã chọn cột khác cho mục này
layout-column-organization = cột ghi thông tin của một tổ chức
layout-column-other-document = cột nói về giấy tờ khác, không phải thẻ căn cước
layout-column-duplicate = đã dùng cột khác cho cùng mục này
layout-column-values-do-not-fit = giá trị không đúng dạng mà tên cột gợi ra
layout-column-unknown-codes = không rõ nghĩa của các mã; hãy ghi vào tên cột, ví dụ "Giới tính (1: Nam, 0: Nữ)"
layout-column-unit-code = trong các mã đơn vị hành chính, chỉ dùng mã xã
layout-column-incomplete = cột chỉ có một phần của họ tên hoặc địa chỉ, và không tìm thấy các phần còn lại
layout-column-result = cột ghi kết quả của lần đối chiếu trước
layout-column-ignored = tệp ánh xạ bỏ qua cột này
layout-column-excluded = bạn đã chọn bỏ qua cột này

## Notes on rows and cells

layout-row-hidden = dòng bị ẩn trong trang tính
layout-row-struck-out = dòng bị gạch ngang trong trang tính
value-swapped-date = có vẻ bảng tính đã đổi chỗ ngày và tháng trong cột này; hãy lưu ngày ở dạng văn bản, hoặc đặt `exchanged_days` trong tệp ánh xạ
remark-unread-sheet = một trang tính không được đọc: { $cause }
remark-hidden-column = cột bị ẩn trong trang tính vẫn được nhập
remark-untitled-column = cột { $column } có giá trị nhưng không có tên, nên không được nhập
remark-missed-line = dòng có thể ghi người KHÔNG ĐƯỢC NHẬP: hãy để mỗi bảng ở một trang tính, mỗi người ở một dòng, và xóa dấu ngoặc kép thừa
remark-honorific = đã bỏ qua chữ "Ông" hoặc "Bà" trước họ tên
remark-name-in-form = dòng có họ tên nhưng giống chữ ký hoặc đề mục, nên không được nhập

## The account of a table

file-no-known-header = trong { $lines } dòng đầu không có dòng nào ghi tên cột đã biết, như "Họ và tên" hoặc "Số định danh"
inferred-sheet = Trang tính { $sheet }:
inferred-skipped-sheet = Trang tính { $sheet } không được đọc: { $cause }.
inferred-form-rows = Các dòng sau thuộc về biểu mẫu và được bỏ qua: { $lines }.
