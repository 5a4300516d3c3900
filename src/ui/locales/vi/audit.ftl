## Gaps in a search. $detail is one of the two messages that follow

audit-gap = nút { $node }: chỉ tìm trong { $count } bản ghi đầu tiên; { $detail }
audit-gap-unreachable = không liên lạc được với nút này
audit-gap-stale = lần cuối liên lạc được với nút này là lúc { $time }, nên thiếu các lượt truy cập sau đó, nếu có
audit-gap-known = nút này có { $count } bản ghi lúc { $time }
audit-deleted = các bản ghi cũ hơn đã bị xóa, nên chỉ tìm trong các nhật ký sau kể từ bản ghi được nêu: { $starts }

## Column headers

audit-column-caller = ai
audit-column-procedure = thủ tục
audit-column-method = phương thức
audit-column-calls = số lượt
audit-column-refused = bị từ chối
audit-column-mismatches = không khớp
audit-column-people = số người

## What an access revealed

audit-refused = đã từ chối: { $reason }
audit-withheld = chưa được cho công dân biết đến { $date }
audit-subscription = { $agency } được báo về các sự kiện của người này cho mục đích { $purpose }, từ { $from } đến { $until }
audit-checked-write = kiểm tra thử một thay đổi ({ $operation }), không ghi vào hồ sơ
audit-via-gateway = { $caller } qua cổng { $gateway }
