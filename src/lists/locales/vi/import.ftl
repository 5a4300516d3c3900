## Options

help-import-example = Ví dụ về tệp ánh xạ:
import-invalid-name = cần 1 đến 28 ký tự không dấu, không có dấu cách
import-rejects-is-input = --rejects trùng với tệp đang đọc: hãy chọn tên khác
import-apply-without-policy = --apply dùng cùng `--existing fill` hoặc `--existing replace`
import-report-unwritable = không ghi được { $file }: { $error }. Hãy chọn tệp khác bằng --rejects

## Progress

import-progress = { $people } người, { $rate }/giây
import-progress-remaining = { $status }, còn { $time }
import-stopping = sẽ dừng sau khi nhận trả lời về những người đã gửi

## After a failure

import-fix-and-rerun = { $people } người đã được xử lý trước đó và an toàn. Hãy sửa lỗi rồi chạy lại lệnh: không ai bị thêm hai lần.
import-rerun = { $people } người đã được xử lý trước đó và an toàn. Hãy chạy lại lệnh này để tiếp tục: không ai bị thêm hai lần.
import-nothing-written = Chưa ghi nội dung nào.

## The summary

# $rejects is one of the messages summary-rejects-*. $skipped is empty, or has summary-skipped or summary-left-out, each after a comma.
summary-checked = { $people } người hợp lệ ({ $normalized } người sau khi chuyển sang NFC), { $rejects }{ $skipped }; chưa gửi gì
# $rejects and $skipped are as above. $changed is empty, or summary-changed after a comma.
summary-imported = { $people } người trong { $seconds } giây ({ $rate }/giây): thêm { $created }, đã có { $existing }{ $changed }, chuyển sang NFC { $normalized }, { $rejects }{ $skipped }; phiên bản { $revision }
summary-stopped = Đã dừng ở { $people }; hãy chạy lại lệnh này để tiếp tục. { $cause }
summary-rejects-none = không có dòng bị từ chối
summary-rejects-listed = { $count } BỊ TỪ CHỐI (xem { $file })
summary-rejects-unlisted = { $count } BỊ TỪ CHỐI, chưa ghi thành danh sách ({ $cause })
summary-changed = { $count } đã sửa
summary-skipped = { $count } dòng bỏ qua vì không có người
summary-left-out = { $count } dòng ẩn hoặc bị gạch ngang không nhập
summary-without-nationality = Tệp không ghi quốc tịch của { $count } người, và chương trình không tự điền quốc tịch. Để ghi cho mọi dòng của bảng, hãy thêm `nationalities = ["VN"]` vào mục `[constants]` của tệp ánh xạ.
summary-remarks-listed = Cần kiểm tra, { $count } lần (xem { $file }):
summary-remarks-unlisted = Cần kiểm tra, { $count } lần, chưa ghi thành danh sách ({ $cause }):

## The causes of rejects and remarks. Each line starts with a count.

cause-in-sheet = { $cause } (ví dụ { $sheet })
# $line is a number or cause-sheet-line.
cause-on-line = { $cause } (lần đầu ở dòng { $line })
cause-on-line-with-format = { $cause } (lần đầu ở dòng { $line }, đã che thành { $format }, trong đó 9 là chữ số và A hoặc a là chữ cái)
cause-sheet-line = { $line } của trang tính { $sheet }
cause-others = nguyên nhân khác: xem danh sách

## Updates of existing records. $fields is empty, or has the counts by field in parentheses. $list is empty, or update-list after a semicolon.

update-applied = { $new } người mới, đã sửa { $changed }{ $fields }, giữ nguyên { $unchanged }{ $list }
update-dry-run = { $new } người mới, sẽ sửa { $changed }{ $fields }, sẽ giữ nguyên { $unchanged }{ $list }. Chưa ghi gì: hãy chạy lại với --apply để ghi
update-list = từng thay đổi nằm trong { $file }
