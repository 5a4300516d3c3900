## Officers, and what a policy requires of them

help-case = Số hồ sơ hoặc vụ việc liên quan
officer-proven = { $officer } (đã xác thực)
officer-stated = { $officer } (tự khai)
policy-label-calls-need = mỗi yêu cầu cần có
policy-needs-officer = chứng thư số riêng của cán bộ
policy-needs-case = số hồ sơ
policy-label-officer-limit = mỗi cán bộ được tra cứu
policy-people-per-day = { $count } người một ngày
