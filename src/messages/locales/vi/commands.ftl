### Rejections of the commands of operators and nodes.

## Any command

command-empty = lệnh phải nêu việc cần làm
command-compaction-not-alone = lệnh dọn lịch sử phải đứng riêng trong một mục nhật ký
command-entropy-required = cần { $count } byte ngẫu nhiên từ nút chủ

## Nodes

node-name-required = nút phải có tên
node-name-taken = nút { $node_id } đang mang tên này: hãy loại nút đó khỏi cụm trước, hoặc chọn tên khác
node-id-never-assigned = chưa có nút nào được cấp số này
node-id-not-member = không có thành viên nào mang số này

## Audit log checkpoints

checkpoint-empty-log = nhật ký trống không có điểm kiểm tra
checkpoint-other-key = nút này đã ký điểm kiểm tra trước bằng khóa khác
checkpoint-log-shorter = nhật ký của nút này từng có { $size } bản ghi: một số bản ghi đã mất
checkpoint-other-root = trước đây nhật ký của nút này có nội dung khác ở cùng số bản ghi

## Receipt keys

receipt-key-not-later = phải muộn hơn thời điểm của khóa trước là { $since_ms }
receipt-key-reused = nút này từng ký bằng khóa đó: khóa đã thay không dùng lại được
receipt-key-limit = nút này đã dùng { $max } khóa: hãy thêm nút mới rồi loại nút này khỏi cụm

## Recovery

recovery-lineage-required = phải nêu cụm trước đó
recovery-nothing-to-confirm = cụm này chưa từng được khôi phục: không có gì để xác nhận
