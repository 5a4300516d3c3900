## Subscriptions

subscriptions-not-by-consent = nguồn cấp theo đăng ký không thể dựa trên sự đồng ý: nguồn cấp có căn cứ này vốn chỉ gồm những người đã đồng ý
feed-without-subscriptions = nguồn cấp này không nhận đăng ký theo dõi: người vận hành phải đặt `max_subscriptions`
subscription-period = phải là một ngày từ hôm nay đến { $years } năm sau
subscription-needs-name = phải có họ và tên, trừ khi dùng mã thay thế
subscription-not-confirmed = người này chưa được xác nhận: kết quả xác minh nêu lý do
subscription-reference-taken = mã tham chiếu này thuộc về người khác: hãy hủy đăng ký trước, hoặc chọn mã khác
subscription-limit = nguồn cấp đã có tối đa { $max } đăng ký theo dõi
subscription-person-limit = nguồn cấp đã có tối đa { $max } mã tham chiếu cho người này
word-subscribe = đăng ký theo dõi
subscription-not-renewable = không có đăng ký nào với mã tham chiếu này còn hiệu lực, nên phải xác minh lại người này
