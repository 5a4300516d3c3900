# Communes and change requests.

request-reported = nghi sai: { $fields }
request-id = mã yêu cầu
request-subject = nội dung
request-state = trạng thái
request-due = hạn giải quyết
request-overdue = { $date } (QUÁ HẠN)
request-closed = kết thúc lúc
request-evidence = căn cứ
request-confirmed = cảnh báo mà người trình đã xác nhận
request-new-record = { $name } (hồ sơ mới)
request-column-step = bước
request-column-by = người thực hiện
request-column-note = ghi chú
request-column-field = thông tin
request-column-before = trước
request-column-after = sau
request-step-report = báo sai sót
request-step-propose = trình phê duyệt
request-step-accept = tiếp nhận xác minh
request-step-correct = đã điều chỉnh
request-step-approve = phê duyệt
request-step-reject = từ chối
request-step-withdraw = rút lại
officer-answering = { $officer } theo yêu cầu { $id }
officer-approving = { $officer }, phê duyệt yêu cầu { $id } do { $proposer } trình
