## Uploading a list

upload-introduction = Mỗi người trong danh sách được đối chiếu với sổ đăng ký. Bạn nhận lại danh sách kèm kết quả của từng ô. Sổ đăng ký không thay đổi.
upload-file = Danh sách
upload-file-help = bảng tính, CSV hoặc JSON, nhiều nhất { $size }
upload-submit = Đọc các cột
upload-privacy = Tệp chỉ nằm trên máy chạy bảng điều khiển và được xóa khi bạn làm xong hoặc khi bảng điều khiển dừng.
upload-no-file = Hãy chọn tệp trước.
upload-too-large = Tệp lớn hơn { $size }: hãy chia nhỏ tệp, hoặc đối chiếu bằng lệnh `dancu check`.
upload-truncated = Trình duyệt chưa gửi hết tệp: hãy chọn lại tệp.
upload-disk-error = Không lưu được tệp trên máy này: { $error }

## Comparing a list

compare-title = Đối chiếu danh sách với sổ đăng ký
compare-columns = Các cột của danh sách
compare-column = cột
compare-meaning = được đối chiếu như
compare-column-ignored = (không đối chiếu)
compare-guess-warning = Mỗi giá trị sai được tính là một lần cơ quan bạn khai sai về người đó.
compare-start = Đối chiếu với sổ đăng ký
compare-other-list = Chọn danh sách khác
compare-progress = Đã đối chiếu { $count } người.
compare-retrying = Sổ đăng ký không trả lời. Việc đối chiếu sẽ tự tiếp tục và không mất kết quả nào.
compare-progress-label = Phần danh sách đã đọc
compare-refresh = Xem tiến độ
compare-cancel = Dừng và xóa danh sách ở đây
compare-stopped = Danh sách chưa được đối chiếu hết.
compare-results-kept = Kết quả của họ được giữ lại.
compare-resume = Tiếp tục
compare-correct = Đổi ý nghĩa của một cột
compare-undecided = Hãy cho biết các cột sau ghi gì, hoặc chọn không đối chiếu: { $columns }
compare-choose = (hãy chọn)
compare-confirm = { $meaning } (như đang đọc)
compare-person = người ở cột "{ $column }"
compare-new-person = một người khác
compare-remember = Nhớ lựa chọn của tôi cho những danh sách có cùng tên cột
compare-suspended = Việc đối chiếu đã dừng để bảo vệ cơ quan bạn. Hãy xem lại danh sách trước khi tiếp tục.
compare-keep-going = Danh sách đúng: vẫn tiếp tục

## Results of a comparison

results-empty-list = Danh sách không có người nào.
results-all-good = Không có dòng nào cần xem lại. Kết quả này không bao gồm thông tin mà sổ chưa có, và quan hệ giữa những người trong một dòng.
results-need-attention = { $count } trong { $total } dòng cần xem lại.
results-download = Tải danh sách kèm kết quả
results-done = Xong: xóa danh sách ở đây
results-truncated = Đây là { $count } dòng đầu tiên. Danh sách kèm kết quả có đủ các dòng.
results-by-result = Số dòng theo kết quả
results-result = kết quả
results-rows = số dòng
results-by-verdict = Số ô theo kết quả
results-value = giá trị
results-line = dòng
results-person = người trong danh sách
results-differing-value = giá trị khác với sổ đăng ký
results-note = ghi chú
compare-show-all = Xem cả cách đọc các cột còn lại
upload-busy = Đang có quá nhiều danh sách được mở. Hãy thử lại sau.
