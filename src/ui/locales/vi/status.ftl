## Problems and operations in progress, shown after the name of the node

status-stalled = đình trệ { $seconds } giây: { $detail }
status-backup = bản sao lưu của nút: { $problem }
status-receiving-snapshot = nút đang nhận một ảnh chụp dữ liệu, đã có { $percent } % của { $size }
status-voter-change = các nút biểu quyết đang đổi từ { $before } sang { $after }: cho đến khi xong, mỗi lượt ghi cần đa số của cả hai nhóm
status-task-backup = nút đang ghi toàn bộ trạng thái vào bản sao lưu: { $percent } % của { $size }
status-task-snapshot = nút đang tạo một ảnh chụp dữ liệu: { $percent } % của { $size }
status-task-projection = nút đang nạp dữ liệu người dân vào bộ nhớ: { $percent } % của { $size }
status-task-statistics = nút đang đếm người để lập thống kê: { $percent } % của { $size }
status-audit-backlog = { $count } bản ghi truy cập chỉ có trên nút này, bản cũ nhất đã { $seconds } giây
status-audit-backlog-known = ít nhất { $count } bản ghi truy cập chưa được sao chép từ nút này
status-encrypting = nút đang mã hóa các tệp của mình: { $percent } % của { $size }
status-rotating = nút đang ghi lại các tệp bằng khóa dữ liệu mới: { $percent } % của { $size }
status-retiring-keys = các tệp của nút đã được mã hóa, và nút đang ghi lại những giá trị còn cần khóa dữ liệu cũ
status-encryption = việc mã hóa của nút: { $problem }

## Upgrades

upgrade-column-name = họ và tên
upgrade-pending = cụm đang ở mức { $level } trên { $highest }: `dancu cluster upgrade` cho biết khi nào lên mức và đang chờ nút nào

## The limits on provincial nodes. `$what` is always English.

restriction-on = các nút cấp tỉnh bị giới hạn trong phạm vi được phân công
restriction-off = các nút cấp tỉnh CHƯA BỊ GIỚI HẠN: mỗi nút đều có thể đổi chính sách và thành viên, ghi thay mọi cơ quan, dùng hết mọi hạn mức và đọc mọi nhật ký truy cập. `dancu cluster restrict` sẽ ngăn những việc đó
restriction-would-refuse = sẽ từ chối từ { $node }: { $what } ({ $count } lần, gần nhất lúc { $time })
restriction-refused = đã từ chối từ { $node }: { $what } ({ $count } lần, gần nhất lúc { $time })
restriction-more = và { $count } mục khác, xem bằng --json
restriction-suspects = { $nodes } đã gửi thông điệp bị từ chối và có thể đã bị chiếm quyền: xem bên dưới
