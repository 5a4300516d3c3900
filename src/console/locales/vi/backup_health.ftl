## A backup whose node is down

backups-stopped = đã dừng
backups-stopped-why = nút thực hiện sao lưu đang ngừng hoạt động
backups-unknown = không nút nào đang chạy thực hiện sao lưu
