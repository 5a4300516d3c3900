## Column headers

policy-column-agency = cơ quan
policy-column-name = họ và tên

## An agency and its limits

policy-suspended = bị đình chỉ: { $reason }
policy-provinces = địa bàn
policy-calls-per-day = số lượt mỗi ngày
policy-gateways = cổng kết nối
policy-whole-country = toàn quốc
policy-no-limit = không giới hạn
policy-guesses = số lần khai sai
policy-guesses-per-person = { $count } lần về một người trong 30 ngày

## The labels of a policy's parts

policy-label-purposes = mục đích
policy-label-legal-bases = căn cứ pháp lý
policy-label-procedures = thủ tục
policy-label-read = được xem
policy-label-verify = được xác minh
policy-label-requires = điều kiện xác minh
policy-label-write = được sửa
policy-label-credentials = chỉ các giấy tờ
policy-label-operations = được thực hiện
policy-label-withheld = giữ kín lượt tra cứu
policy-label-law = theo văn bản

## What a policy permits

policy-withheld-days = { $days } ngày, đối với công dân liên quan
policy-living-person = người còn sống và hồ sơ đang được sử dụng
policy-every-purpose = mọi mục đích
policy-no-basis = không nêu
policy-every-basis = mọi căn cứ
policy-all-fields = tất cả
policy-all-but-sensitive = tất cả, trừ dân tộc, tôn giáo và nhóm máu
policy-attribute-folded = { $attribute } (kể cả khi viết không dấu)
policy-attribute-variant = { $attribute } (kể cả cách viết khác)

## Operations

policy-operation-find = tìm người theo họ tên
policy-operation-history = xem các phiên bản trước của hồ sơ
policy-operation-verify-credential = kiểm tra giấy tờ
policy-operation-grant-consent = ghi nhận sự đồng ý của công dân
policy-operation-create = thêm người
policy-operation-update = thay toàn bộ hồ sơ
policy-operation-patch = sửa từng thông tin
policy-operation-birth = đăng ký khai sinh
policy-operation-death = đăng ký khai tử
policy-operation-marriage = đăng ký kết hôn và ly hôn
policy-operation-move = đăng ký thay đổi nơi cư trú
policy-operation-correction = cải chính họ tên, giới tính và ngày sinh
policy-operation-adoption = đăng ký nuôi con nuôi
policy-operation-set-status = ngừng sử dụng hồ sơ
policy-operation-merge = hợp nhất hồ sơ của cùng một người
policy-operation-personal-id = cấp và hủy số định danh cá nhân
policy-operation-credential = cấp và thay đổi giấy tờ
policy-operation-eid = thay đổi tài khoản định danh điện tử
policy-operation-statistics = xem số liệu thống kê chính xác
policy-operation-disclose-accesses = cho công dân biết ai đã tra cứu thông tin của mình
policy-operation-token = gọi tên người bằng mã thay thế của riêng cơ quan
policy-operation-report = báo sai sót
policy-operation-review = xác minh sai sót được báo
policy-operation-approve = phê duyệt đề nghị của cán bộ khác
policy-operation-subscribe = đăng ký theo dõi người đã xác minh
policy-operation-list-residents = xem danh sách cư dân của xã, phường
policy-operation-annulment = hủy mọi loại đăng ký
policy-label-approval = cần phê duyệt khi
policy-label-roles = dành cho vai trò
policy-open-requests = số yêu cầu đang mở
policy-communes = xã, phường
policy-predecessors = giữ sổ của
policy-commune-renamed = { $before } đổi tên thành { $after }
policy-commune-formed = { $after } được thành lập từ { $before }
policy-commune-part = một phần { $commune }
policy-amendment-withdrawn = đã thu hồi
