## Nodes that do not vote. Clients send the request again to `$central_endpoints`, a list of addresses with commas between them.

node-refers = { $cause }. Hãy gửi yêu cầu tới một nút trung ương: { $central_endpoints }
node-may-not-administer = nút này không có quyền bỏ phiếu nên không được thay đổi cụm hoặc các chính sách
node-not-assigned = nút này không được phân công ghi dữ liệu cho cơ quan { $agency }
node-share-used = nút này đã dùng hết phần hạn mức hôm nay cho loại yêu cầu này
node-unknown = chưa từng có nút nào mang tên hoặc mã này
receipt-key-of-other-node = một nút khác đã đăng ký khóa này
