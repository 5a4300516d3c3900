## Applied writes in the audit trail. $kind is one of the kinds below, and $write is a description of one write

write-changed = ghi vào hồ sơ: { $kind }
write-indirect = ghi vào hồ sơ: { $kind } của người khác
write-with-fields = { $write } ({ $fields })
write-unchanged = { $write } (không có gì thay đổi)
write-further = { $count } thay đổi khác
write-undone = đã mất hiệu lực do khôi phục dữ liệu
write-undone-protection = đã mất hiệu lực do khôi phục dữ liệu; biện pháp bảo vệ còn hiệu lực được áp dụng lại nếu người này vẫn có hồ sơ
write-of-whereabouts = { $kind } (nơi ở và thông tin liên lạc)
write-of-past = { $kind } (thông tin trước đây)
write-through-protection = đã xem thông tin được bảo vệ

## The writes that a search covers

writes-lagging = chỉ tìm trong { $count } trên tổng số { $known } yêu cầu ghi
writes-unconfirmed = có thể thiếu những lượt ghi mới nhất: nút này không liên lạc được với đa số các nút
writes-not-recorded = không bao gồm các lượt ghi: nhật ký chỉ lưu các lượt ghi từ phiên bản cụm 4. Nếu nhật ký không lưu một lượt gộp hồ sơ, các lượt truy cập hồ sơ trùng có thể chỉ được liệt kê theo uid của hồ sơ trùng
writes-recorded-after = có thể thiếu các lượt ghi đến phiên bản dữ liệu { $revision }: nhật ký không có dữ liệu nạp ngoại tuyến, các lượt ghi trước phiên bản cụm 4 và các lượt ghi đã quá thời hạn lưu giữ. Nếu nhật ký không lưu một lượt gộp hồ sơ, các lượt truy cập hồ sơ trùng có thể chỉ được liệt kê theo uid của hồ sơ trùng

## Kinds of write

write-kind-create = thêm vào cơ sở dữ liệu
write-kind-update = thay toàn bộ hồ sơ
write-kind-patch = sửa hồ sơ
write-kind-set-status = ngừng hoặc tiếp tục sử dụng hồ sơ
write-kind-merge = hợp nhất hồ sơ
write-kind-assign-personal-id = cấp số định danh
write-kind-cancel-personal-id = hủy số định danh
write-kind-credential = cấp hoặc thay đổi giấy tờ
write-kind-eid = thay đổi tài khoản định danh điện tử
write-kind-birth = khai sinh
write-kind-death = khai tử hoặc mất tích
write-kind-marriage = kết hôn
write-kind-divorce = ly hôn
write-kind-move = thay đổi nơi cư trú
write-kind-correction = cải chính
write-kind-adoption = nuôi con nuôi
write-kind-annul-death = hủy khai tử
write-kind-annul-marriage = hủy kết hôn
write-kind-annul-merge = hủy hợp nhất hồ sơ
write-kind-revive-personal-id = khôi phục số định danh
write-kind-order-protection = áp dụng biện pháp bảo vệ
write-kind-shorten-protection = rút ngắn thời hạn bảo vệ
write-kind-lift-protection = chấm dứt biện pháp bảo vệ
write-kind-unspecified = không rõ loại
write-kind-annul-fact = hủy sự kiện
write-kind-recognition = nhận cha, mẹ, con
write-kind-nationality-change = thay đổi quốc tịch
write-kind-deregistration = xóa đăng ký thường trú
write-action-deactivate = ngừng sử dụng hồ sơ
write-action-reactivate = sử dụng lại hồ sơ
write-action-issue = cấp giấy tờ
write-action-update = sửa giấy tờ
write-action-suspend = tạm đình chỉ giấy tờ
write-action-unsuspend = chấm dứt tạm đình chỉ giấy tờ
write-action-revoke = thu hồi giấy tờ
write-action-lock = khóa tài khoản định danh điện tử
write-action-unlock = mở khóa tài khoản định danh điện tử
write-action-declare-missing = tuyên bố mất tích
write-action-report = báo sai sót
write-action-propose = trình phê duyệt
write-action-accept = tiếp nhận xác minh sai sót
write-action-correct = xác nhận đã điều chỉnh
write-action-reject = từ chối yêu cầu
write-action-withdraw = rút yêu cầu
write-kind-change-request = xử lý yêu cầu điều chỉnh
write-kind-spouse-death = vợ hoặc chồng chết
write-kind-annul-birth = hủy khai sinh
write-kind-renumber-act = sửa số trong sổ hộ tịch
