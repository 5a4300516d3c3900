## Revocation lists that differ between nodes

health-revocation-list-missing = { $node } không có danh sách thu hồi trong { $setting }, còn { $other } thì có, nên nút này có thể chấp nhận chứng thư đã bị thu hồi: hãy chép `revoked.pem` sang nút này
health-revocation-lists-differ = { $node } thiếu một danh sách thu hồi mà { $other } có trong { $setting }, nên có thể chấp nhận chứng thư đã bị thu hồi: hãy chép `revoked.pem` hiện hành sang mọi nút
