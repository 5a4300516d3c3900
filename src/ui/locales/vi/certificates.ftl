### Advice about certificates from an existing PKI. `$setting` is client_tls or peer_tls, and `$name` is a CA's distinguished name.

expiry-of-certificate = chứng thư trong { $setting } chỉ có hiệu lực đến ngày { $date }: hãy xin CA cấp chứng thư mới và chép vào nút
expiry-of-intermediate = CA trung gian "{ $name }" trong { $setting } chỉ có hiệu lực đến ngày { $date }: hãy xin CA cấp chứng thư với chuỗi đã gia hạn và chép vào nút
expiry-of-root = CA tin cậy "{ $name }" trong { $setting } chỉ có hiệu lực đến ngày { $date }: hãy cho mọi nút và máy khách tin cậy CA kế nhiệm, rồi cấp lại các chứng thư
expiry-of-revocation-list = danh sách thu hồi của "{ $name }" trong { $setting } đã quá hạn cập nhật từ ngày { $date }: hãy chép danh sách hiện hành của CA vào `revoked.pem`

## Problems with any certificate directory. `$reason` is the node's own text.

certificate-files-rejected = các tệp đã thay đổi trong { $setting } chưa có hiệu lực: { $reason }
certificate-files-problem = các kết nối dùng { $setting } bị lỗi: { $reason }
