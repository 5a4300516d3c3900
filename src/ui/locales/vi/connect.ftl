## Invalid option values

option-out-of-range = cần một số từ { $min } đến { $max }
option-needs-number = { $mode } cần thêm =SỐ
option-unknown-consistency = cần linearizable, at-least=N, stale=MS, as-of=N hoặc as-of=THỜI_ĐIỂM

## Plausibility warnings that made a write fail

doubt-record = Đó là hồ sơ uid={ $uid }.
doubt-confirm = Chưa ghi nội dung nào. Nếu đã kiểm tra và đúng, hãy chạy lại lệnh với --confirm { $names }
