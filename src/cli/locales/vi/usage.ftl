## Around the help of every command

help-usage = Cách dùng
help-options-placeholder = [TÙY CHỌN]
help-command-placeholder = LỆNH
help-commands = Lệnh
help-arguments = Đối số
help-options = Tùy chọn
help-claims = Thông tin cần xác minh, ít nhất một
help-group-register = Cơ sở dữ liệu dân cư
help-default = [mặc định: { $value }]
help-environment = [biến: { $assignment }]
help-help-option = Xem trợ giúp: -h bản tóm tắt, --help bản đầy đủ
help-version-option = Xem phiên bản
help-help-command = Xem trợ giúp của một lệnh

## Invalid command lines. English readers get clap's own messages instead of these

usage-error = lỗi
usage-missing-arguments = còn thiếu: { $arguments }
usage-missing-command = '{ $command }' cần thêm một lệnh
usage-unknown-command = không có lệnh '{ $command }'
usage-unknown-argument = không có đối số hay tùy chọn nào là '{ $argument }'
usage-missing-value = còn thiếu giá trị cho '{ $argument }'
usage-invalid-value = giá trị '{ $value }' không hợp lệ cho '{ $argument }'
usage-repeated = tùy chọn '{ $argument }' chỉ được dùng một lần
usage-conflict = '{ $argument }' không dùng được cùng với { $other }
usage-other-options = các tùy chọn khác
usage-not-unicode = dòng lệnh không phải UTF-8
usage-malformed = '{ $argument }' không được viết đúng cách dùng
usage-possible-values = có thể dùng: { $values }
usage-similar = có phải bạn muốn viết { $similar }?
usage-escape = nếu đó là một giá trị, hãy viết { $escaped }
usage-see-help = Xem thêm: { $option }.
