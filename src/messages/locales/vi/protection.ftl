### Protections of people at risk.

protection-kind-values = phải là WHEREABOUTS hoặc PAST
protection-kind-repeated = mỗi hồ sơ chỉ có tối đa một biện pháp bảo vệ của mỗi loại
protection-last-day-required = cần nêu ngày cuối cùng của biện pháp bảo vệ, đủ ngày, tháng, năm
protection-last-day-passed = ngày cuối cùng của biện pháp bảo vệ đã qua
protection-lift-with-last-day = biện pháp bảo vệ được chấm dứt ngay: không nêu ngày cuối cùng

word-protect = áp dụng biện pháp bảo vệ
word-see_protected = xem dữ liệu được bảo vệ
word-protection = biện pháp bảo vệ
word-protections = biện pháp bảo vệ
word-whereabouts = nơi ở và thông tin liên lạc
word-past = quá khứ
word-decision = quyết định
word-since_revision = từ phiên bản
word-restored_into_revision = được áp dụng lại khi khôi phục, tại phiên bản
word-lifted_by = chấm dứt theo
word-unconfirmed_provinces = tỉnh, xã chưa được xác nhận
word-registering_unit = nơi đã đăng ký khai sinh
