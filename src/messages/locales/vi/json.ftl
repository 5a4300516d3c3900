### Input that cannot be parsed. These messages never quote the input.

## Keys and dates, also on the command line

json-expected-date = cần một ngày dạng 2026-01-31, 2026-01 hoặc 2026
json-expected-uid = cần uid=SỐ
json-expected-person-key = cần số định danh cá nhân 12 chữ số, số CMND 9 chữ số, mã thay thế, uid=SỐ hoặc LOẠI=SỐ
json-expected-credential-key = cần LOẠI=SỐ; các loại là { $types }

## JSON

# $problem is the parser's own description, in English.
json-syntax-error = không phải JSON ({ $problem }), dòng { $line }, cột { $column }
json-unknown-field = không có mục này
json-duplicate-field = mục `{ $field }` bị nêu hai lần
json-invalid-value = giá trị không dùng được cho mục này
json-expected-one-alternative = chỉ được nêu một trong các lựa chọn
json-expected-person-field = cần tên một mục trong hồ sơ
json-expected-date-string = cần một ngày dạng "2026-01-31", "2026-01" hoặc "2026"
json-expected-one-key = cần đúng một cách nêu người, ví dụ `"uid=7"` hoặc `{"{"}"personal_id": "001190000001"{"}"}`
json-expected-hexadecimal = cần các chữ số hệ mười sáu
json-expected-number-string = cần một số viết trong dấu ngoặc kép
json-expected-either = cần `{ $first }` hoặc `{ $second }`
json-expected-one-of = cần một trong các giá trị `{ $values }`
# $expected is the parser's own name of a type, such as u32.
json-expected-type = cần giá trị kiểu `{ $expected }`
