## The whole cluster

diagnosis-node-well = mọi thứ bình thường
diagnosis-cluster-well = mọi thứ bình thường: { $count } nút
diagnosis-no-answer = không nút nào trả lời
diagnosis-removed = { $node } đã bị loại khỏi cụm: hãy hỏi nút khác (-e)
diagnosis-waiting = chưa có cụm: { $node } đang chờ. Hãy lập cụm bằng `dancu cluster init`, hoặc thêm nút này vào một cụm bằng `dancu cluster add { $address }`
diagnosis-no-quorum = KHÔNG GHI ĐƯỢC: liên lạc được { $reachable } trong { $voters } nút biểu quyết, cần có { $needed }. Hãy khởi động lại { $missing } hoặc sửa mạng. Nếu các nút đó mất hẳn: `dancu recover look`
diagnosis-disks-stalled = KHÔNG GHI ĐƯỢC: ổ đĩa của { $nodes } bị treo, và các nút biểu quyết còn lại không đủ đa số
diagnosis-no-leader = KHÔNG GHI ĐƯỢC: chưa có nút chủ. Việc bầu chọn mất vài giây; nếu kéo dài, nhật ký của các nút cho biết lý do
diagnosis-no-commits = KHÔNG GHI ĐƯỢC: nút chủ không hoàn tất được lần ghi nào: xem bên dưới
diagnosis-recovery-unconfirmed = CÁC CƠ QUAN ĐANG BỊ TỪ CHỐI: cơ sở dữ liệu tiếp tục từ một trạng thái cũ hơn. `dancu recover confirm` cho xem các thay đổi đã mất và cho phép truy cập trở lại
# Stands between the names of nodes.
diagnosis-node-separator = {" "}và{" "}

## The problem of one node

diagnosis-silent = { $node } không trả lời: hãy khởi động lại hoặc sửa mạng
diagnosis-emptied = { $node } bị mất thư mục dữ liệu: xem bên dưới
diagnosis-out-of-service = { $node } đã ngừng phục vụ: xem bên dưới
diagnosis-not-ready = { $node } chưa sẵn sàng: xem bên dưới
diagnosis-disk-stalled = { $node } có ổ đĩa bị treo: xem bên dưới
diagnosis-stalled = { $node } đang bị đình trệ: xem bên dưới
diagnosis-backup = { $node } không giữ được bản sao lưu cập nhật: xem bên dưới
diagnosis-disk-low = { $node } chỉ còn trống { $percent } % ổ đĩa: hãy giải phóng dung lượng

## Additions to the problem of one node

diagnosis-more-nodes = { $problem } (và { $count } nút khác, xem bên dưới)
diagnosis-no-spare-voter = { $problem }. Vẫn ghi được; nếu mất thêm một nút biểu quyết thì không ghi được nữa
diagnosis-spare-voters = { $problem }. Vẫn ghi được, kể cả khi mất thêm { $count } nút biểu quyết
