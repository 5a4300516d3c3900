## Cells and typed values

value-missing = cần một giá trị
value-unknown-field = hồ sơ không có mục này
value-not-integer = cần một số nguyên
value-not-boolean = cần `true` hoặc `false`
value-unknown-word = cần một trong các giá trị { $examples }; có thể thêm giá trị khác ở `words` trong tệp ánh xạ
value-unknown-ethnicity = danh mục dân tộc không có tên này
value-unknown-country = cần Việt Nam hoặc mã quốc gia theo `ISO 3166`, ví dụ `KR` hoặc `KOR`
value-code-contradicts = mã và tên ghi sau mã không khớp nhau
value-several-addresses = ô ghi nhiều địa chỉ: hãy để mỗi địa chỉ ở một cột
value-undated-death = ô cho thấy người này đã chết nhưng không ghi ngày: hãy ghi ít nhất là năm, hoặc để trống nếu người này còn sống
value-stored-as-date = bảng tính đã coi ô này là ngày: hãy định dạng cột là văn bản ở nơi xuất rồi lưu lại
value-spreadsheet-error = ô có lỗi của bảng tính thay vì giá trị: hãy sửa công thức hoặc kéo rộng cột rồi lưu lại
value-formula = ô có công thức thay vì kết quả: hãy chép cột và dán giá trị
value-formula-without-result = công thức chưa lưu kết quả: hãy mở bằng phần mềm bảng tính và lưu lại

## Dates

date-wrong-format = cần một ngày dạng { $patterns }
date-serial-number = cần một ngày dạng { $patterns }: đây là số ngày của bảng tính; hãy định dạng cột là ngày rồi lưu lại
date-short-year = cần một ngày dạng { $patterns }: năm hai chữ số có thể thuộc thế kỷ nào cũng được
date-year-stored-as-day = ô dạng ngày chỉ có năm nên thành một ngày của năm 1905: hãy định dạng cột là văn bản và gõ lại
date-foreign-midnight = giờ này là nửa đêm hôm sau ở múi giờ khác: hãy lưu cột ở dạng ngày
date-invalid-time = không đọc được giờ trong ô: hãy lưu cột ở dạng ngày
date-named-time-zone = giờ có tên múi giờ: hãy lưu cột ở dạng ngày
date-foreign-instant = đây là giờ của múi giờ khác, không phải ngày: hãy lưu cột ở dạng ngày

## Numbers

number-lost-digits = bảng tính đã rút gọn số và mất các chữ số cuối: hãy định dạng cột là văn bản ở nơi xuất rồi lưu lại
number-lost-zeros = thiếu số 0 ở đầu vì bảng tính coi cột này là số; hãy thêm `lost_zeros = true` vào tệp ánh xạ, hoặc định dạng cột là văn bản rồi lưu lại
number-ambiguous-unit = thiếu số 0 ở đầu nên có thể là nhiều đơn vị khác nhau: hãy định dạng cột là văn bản ở nơi xuất rồi lưu lại
# $kind is one of the messages number-kind-*.
number-too-short = { $kind } có { $expected } chữ số, số này có { $found }: { $cause }
# $kind is one of the messages number-kind-*.
number-unknown-province = { $kind } có { $expected } chữ số, số này có { $found }: không có tỉnh nào mang mã này
number-phone-prefix = số điện thoại bắt đầu bằng 0 hoặc +: { $cause }
number-household-without-digits = số hồ sơ cư trú phải có chữ số: nếu không có, hãy để trống
number-several = ô có nhiều số: hãy chỉ giữ lại số của người này
number-kind-personal-id = số định danh cá nhân
number-kind-old-id = số CMND
number-kind-card = số thẻ
number-kind-driving-license = số giấy phép lái xe
number-kind-social-insurance = mã số bảo hiểm xã hội
number-kind-tax-code = mã số thuế

## Addresses

address-no-province = không thấy tên tỉnh ở cuối địa chỉ: hãy ghi thêm xã, phường và tỉnh
address-unknown-unit = không phải mã hoặc tên tỉnh trong danh mục này
address-unknown-commune = không có xã, phường nào mang tên này: hãy viết kèm tên tỉnh, ví dụ phường Hoàn Kiếm, Hà Nội, hoặc mã, ví dụ 00070@v34; lệnh `dancu unit TÊN` tìm được cả hai
address-unknown-in-province = tỉnh này không có xã, phường nào mang tên này: lệnh `dancu unit TÊN` tìm được các xã, phường theo tên
address-misspelled = không có xã, phường nào mang tên này: có phải là { $units }?
address-ambiguous = có nhiều đơn vị hành chính mang tên này: { $units }
address-invalid-code = cần mã kèm danh mục, ví dụ 00070@v34
address-unknown-code = danh mục này không có đơn vị mang mã đó: lệnh `dancu unit TÊN` tìm được mã
