## dancu credential list

credential-column-today = hôm nay
credential-today-not-in-force = KHÔNG có hiệu lực: { $verdict }
credential-today-not-checked = CHƯA KIỂM TRA

## dancu credential verify

credential-not-on-record = KHÔNG RÕ: không có giấy tờ này, hoặc không có giấy tờ nào mang ngày cấp này
credential-replaced = KHÔNG có hiệu lực: giấy tờ này đã được thay bằng giấy tờ cấp sau có cùng số
credential-needs-issue-date = CHƯA xác nhận: số này đã được cấp nhiều lần. Hãy thêm --issued với ngày cấp đầy đủ in trên giấy tờ
help-credential-verify-issued = Ngày cấp in trên giấy tờ, để phân biệt thẻ đã mất với thẻ cấp lại
help-credential-verify-qr = Nội dung mã QR trên thẻ căn cước, thay cho TYPE=NUMBER. Mã cho biết ngày cấp và các thông tin cần xác thực về chủ thẻ
help-credential-holder = Người được cấp, đối với giấy khai sinh hoặc giấy chứng nhận kết hôn có số trùng với người khác
