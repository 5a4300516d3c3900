## dancu event --check

help-event-check = Kiểm tra sự kiện theo các quy tắc của sổ nhưng không ghi gì. Mã thoát giống như khi ghi, hoặc là 3 nếu cụm không kiểm tra được
event-check-accepted = chưa ghi nội dung nào; sự kiện này hợp lệ
event-check-unchanged = chưa ghi nội dung nào; sự kiện này đã có trong sổ
event-check-warning = hãy kiểm tra: { $warning }
event-check-impossible = CHƯA KIỂM TRA: cụm không áp dụng được các quy tắc và chưa ghi nội dung nào. Cần phiên bản cụm 4 và đa số nút hoạt động: { $cause }

## A scanned card in place of a number

event-card-unchecked = { $field }: thẻ vừa quét chỉ dùng để xác định người. CHƯA kiểm tra thẻ; thẻ có thể đã bị thay thế hoặc ghi thông tin khác. Hãy kiểm tra bằng `dancu credential verify --qr`
