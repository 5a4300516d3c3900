## dancu verify

verify-no-claims = hãy nêu ít nhất một thông tin cần xác minh, ví dụ --name hoặc --born: xem `dancu verify --help`
verify-invalid-place = cần tên, mã kèm danh mục, ví dụ 00070@v34, hoặc hai chữ cái của một nước
verify-not-compared = không so sánh được: { $attributes }
verify-match = mọi thông tin đều khớp
verify-mismatch = KHÔNG phải mọi thông tin đều khớp
verify-no-receipt = nút không cấp biên nhận vì đang chạy phiên bản cũ
verify-token = mã thay thế: { $token }
verify-subscribed = đã đăng ký theo dõi với mã { $reference }
verify-not-subscribed = CHƯA đăng ký theo dõi
verify-only-diacritics = chỉ khác về dấu, dấu cách hoặc dấu câu
verify-only-spelling = chỉ khác về cách viết
verify-precision-day = so đến ngày
verify-precision-month = so đến tháng
verify-precision-year = so đến năm

## dancu consent and dancu audit

consent-retry = hãy chạy lại lệnh này: sự đồng ý đã ghi hoặc đã rút không thay đổi
consent-in-force = đang có hiệu lực
consent-not-in-force = hiện không có hiệu lực
audit-more = còn nữa: tăng --limit
