## Column headers

history-column-revision = phiên bản
history-column-agency = cơ quan
history-column-officer = cán bộ
history-column-change = thay đổi

## Versions

history-created = tạo hồ sơ
history-oldest = phiên bản cũ nhất còn lưu
history-confirmed = đã xác nhận: { $warnings }
history-protection-restored = biện pháp bảo vệ theo { $decision } được áp dụng lại khi khôi phục dữ liệu về sau, không phải do người ghi phiên bản này
history-source = nguồn: { $source }

## Annulments. $what is one of the messages history-annulled-*

history-annulment = hủy { $what }: { $reason } ({ $basis })
history-annulment-of-revision = hủy { $what } của phiên bản { $revision }: { $reason } ({ $basis })
history-annulled-death = việc khai tử
history-annulled-marriage = việc kết hôn
history-annulled-merge = việc hợp nhất hồ sơ
history-annulled-cancellation = việc hủy số định danh
history-annulled-unspecified = một sai sót

## The events that explain a change

history-event-death = khai tử
history-event-missing = bị Tòa án tuyên bố mất tích
history-event-marriage = kết hôn
history-event-marriage-ended = chấm dứt hôn nhân
history-event-divorce = ly hôn
history-event-widowed = vợ hoặc chồng chết
history-event-child = sinh con hoặc nhận con nuôi
history-event-parents = thay đổi cha mẹ
history-event-move = thay đổi nơi cư trú
history-event-correction = cải chính
history-event-personal-id = cấp số định danh
history-event-credentials = giấy tờ
history-event-eid = tài khoản định danh điện tử
history-event-merge = hợp nhất vào hồ sơ khác
history-event-duplicate = hợp nhất hồ sơ trùng

## Changed values

history-died-on = chết ngày { $date }
history-missing-since = mất tích từ ngày { $date }
history-item-added = thêm { $name }: { $value }
history-item-removed = không còn { $name }: { $value }
# A relative whose name is not known.
history-record = hồ sơ { $uid }
history-annulled-fact = một sự kiện

## Facts

facts-column-since = từ ngày
facts-column-until = đến ngày
facts-column-fact = sự kiện
facts-column-value = nội dung
facts-column-end = chấm dứt do
facts-column-source = nguồn
facts-annulled = ĐÃ HỦY
facts-no-residence = không có: đã xóa đăng ký
facts-opening = có sẵn trong hồ sơ
facts-corrected = đã sửa: { $source }
facts-end-annulled = việc chấm dứt đó ĐÃ BỊ HỦY: { $source }
facts-end-divorce = ly hôn
facts-end-death = chết
facts-end-spouse-death = vợ hoặc chồng chết
facts-end-remarriage = chưa ghi; một bên đã kết hôn lần khác
facts-end-succeeded = sự kiện tiếp theo
facts-end-deregistration = xóa đăng ký
facts-end-term = hết thời hạn
facts-end-adoption = nuôi con nuôi
facts-end-removed = cập nhật hồ sơ
facts-end-replaced = được thay bằng sự kiện khác
facts-end-unconfirmed = chưa được xác nhận
facts-confirmed = đã xác nhận: { $source }
