### Protections of people at risk.

protected-whereabouts = ĐƯỢC BẢO VỆ đến hết { $until } theo { $decision }: không tiết lộ địa chỉ, hộ gia đình hay thông tin liên lạc của người này.
protected-past = ĐÃ NIÊM PHONG đến hết { $until } theo { $decision }: không tiết lộ họ tên cũ, cha mẹ trước đây hay dữ liệu cũ khác của người này.

policy-operation-protect = áp dụng và chấm dứt biện pháp bảo vệ
policy-operation-see-protected = xem dữ liệu bị ẩn của người được bảo vệ
