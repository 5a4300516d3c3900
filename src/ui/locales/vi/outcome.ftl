## The outcome of a verification

outcome-confirmed = ĐÃ XÁC NHẬN
outcome-needs-review = CẦN XEM XÉT
outcome-not-confirmed = KHÔNG XÁC NHẬN
outcome-unknown = KHÔNG CÓ KẾT LUẬN: kết quả này do một phiên bản cũ trả về, nên chưa tính đến giấy tờ, việc xác minh và mức độ khớp
outcome-skipped = CHƯA đối chiếu, vì cơ quan không được xác minh các thông tin này trên thẻ: { $attributes }
caveat-mismatch = có thông tin khác với hồ sơ
caveat-not-compared = có thông tin không so sánh được
caveat-not-living = người này đã chết hoặc mất tích, hoặc hồ sơ không còn hiệu lực
caveat-id-cancelled = số định danh cá nhân đã bị hủy
caveat-document-not-in-force = giấy tờ không có trong hồ sơ hoặc không còn hiệu lực
caveat-document-not-checked = giấy tờ chưa được kiểm tra, và có thể đã hết hạn hoặc bị thu hồi
caveat-under-review = xã, phường đang xác minh một thông tin bị báo là sai hoặc được đề nghị thay đổi, nên kết quả có thể thay đổi
caveat-weak-match = dấu khác nhau, nên đây có thể là tên của người khác
caveat-partial-date = chỉ so sánh một phần ngày sinh
caveat-shared-number = nhiều người có cùng số CMND này
caveat-other-date = thông tin hoặc giấy tờ được kiểm tra tại một ngày khác với ngày yêu cầu
caveat-past-state = kết quả ứng với một phiên bản trước đây, và có thể không còn đúng
caveat-stale-data = dữ liệu của nút có thể đã cũ
caveat-not-identified = không tìm thấy người này, hoặc không so sánh được thông tin nào
caveat-identity-not-compared = chưa đối chiếu họ tên hay ngày sinh đầy đủ, nên đây có thể là người khác
caveat-renewal-due = chủ thẻ đã quá độ tuổi phải cấp đổi thẻ
