## dancu audit verify

audit-needs-master-key = nhật ký truy cập trong { $path } đã được mã hóa: hãy chỉ định khóa chính của nút bằng --master-key, hoặc tệp cấu hình của nút đó bằng --config. Tệp do `dancu audit export` tạo ra không cần khóa
audit-needs-keyring = nhật ký truy cập trong { $path } đã được mã hóa nhưng thiếu khóa: nhật ký phải nằm trong `DATA/audit/ID`, và tệp `keyring` của nút phải nằm trong `DATA`

## dancu audit find

audit-filter-unknown = nút này chạy bản phát hành cũ, không hỗ trợ --writes và --through-protection: hãy hỏi một nút trung ương đã nâng cấp
audit-method-unknown = --method: không có phương thức "{ $method }". Hãy nhập tên như `Verify` hoặc `PopulationRegistry/ReadPerson`
audit-method-ambiguous = --method: nhiều dịch vụ có phương thức "{ $method }". Hãy chọn một trong các tên sau: { $methods }
audit-agency-respelled = --by-agency: đã tìm theo cơ quan { $agency }
audit-name-reused = kết quả này chỉ gồm nút { $id }. Nút { $other } cũng từng mang tên { $name }: hãy chọn nhật ký của nó bằng mã đó
audit-agency-unknown = không tìm thấy kết quả, nhưng không có cơ quan nào mang mã "{ $agency }": hãy kiểm tra --by-agency, trừ khi đó là một cổng chưa gửi yêu cầu nào
audit-period-empty = không thể có kết quả, vì `--from` không sớm hơn `--until`
audit-officer-unmatched = không tìm thấy kết quả cho cán bộ "{ $officer }". --by-officer phải đúng là mã cán bộ, không kèm họ tên, hoặc đúng nội dung tự khai trong yêu cầu
audit-via-unknown = nút này chạy bản phát hành cũ, không tìm được theo --via
audit-unattributed = CHƯA LIỆT KÊ: số lần ghi không nêu nút tiếp nhận, như trước phiên bản cụm 6: { $count }
audit-via-several = các nút { $ids } đều từng mang tên này: dùng --via với mã nút để chỉ liệt kê một nút
