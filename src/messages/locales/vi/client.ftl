### Errors that originate in the Rust client. Nodes never send them.

## Endpoints

client-no-endpoints = hãy nêu ít nhất một địa chỉ nút dạng TÊN_MÁY:CỔNG
client-endpoint-invalid = "{ $address }" không phải là địa chỉ dạng TÊN_MÁY:CỔNG
client-connection-refused = không có nút nào hoạt động ở địa chỉ này: hãy khởi động nút, hoặc nêu địa chỉ khác (DANCU_ENDPOINTS, --endpoints)
client-host-unknown = không có máy nào tên là { $host }: hãy sửa tên, hoặc khai báo tên này cho máy (DNS, /etc/hosts)
client-endpoints-failed = { $addresses }: { $cause }
# Joins the failures of different endpoints.
client-several-failures = { $earlier }. { $cause }

## Timeouts and unknown outcomes. `$cause` is the error of the last attempt.

client-attempt-timed-out = { $address } không trả lời trong { $waited_ms } ms
client-deadline-not-applied = không có trả lời trong { $deadline_ms } ms (đã hỏi { $addresses }); lần cuối: { $cause }. Chưa ghi gì: hãy kiểm tra kết nối rồi thử lại.
client-deadline-outcome-unknown = không có trả lời trong { $deadline_ms } ms (đã hỏi { $addresses }); lần cuối: { $cause }. Chưa biết nội dung đã được ghi hay chưa: hãy gửi lại cùng mã, hệ thống sẽ cho biết kết quả.
client-earlier-attempt-unknown = { $cause }. Có thể lần gửi trước đã được ghi: hãy gửi lại cùng mã, hệ thống sẽ cho biết kết quả
client-operation-outcome-unknown = { $cause }. Chưa biết việc này đã có hiệu lực hay chưa: hãy xem tình trạng hệ thống trước khi làm lại.
