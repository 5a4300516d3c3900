## dancu audit verify

audit-needs-master-key = nhật ký truy cập trong { $path } đã được mã hóa: hãy chỉ định khóa chính của nút bằng --master-key, hoặc tệp cấu hình của nút đó bằng --config. Tệp do `dancu audit export` tạo ra không cần khóa
audit-needs-keyring = nhật ký truy cập trong { $path } đã được mã hóa nhưng thiếu khóa: nhật ký phải nằm trong `DATA/audit/ID`, và tệp `keyring` của nút phải nằm trong `DATA`

## dancu audit find

audit-filter-unknown = nút này chạy bản phát hành cũ, không hỗ trợ --writes và --through-protection: hãy hỏi một nút trung ương đã nâng cấp
