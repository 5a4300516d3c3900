## The metadata of a response

answer-meta = phiên bản { $revision } · { $consistency } · { $age } · từ { $node } · nhiệm kỳ { $term }
answer-age-unknown = không rõ cũ bao lâu
answer-age-current = đã cập nhật
answer-age-bounded = cũ không quá { $milliseconds } ms

## Key resolution and the guess budget

answer-merged = hồ sơ { $uid } đã được hợp nhất vào hồ sơ này
answer-number-cancelled = số này đã bị hủy
answer-number-superseded = số này đã bị hủy và được thay bằng { $successor }
answer-guesses-left = số lần khai sai còn lại về người này đến { $until }: { $left }
answer-last-guess = số lần khai sai còn lại về người này đến { $until }: { $left }; nếu sai thêm một lần, việc xác minh người này sẽ bị từ chối đến ngày đó

## The result of a write

answer-written = đã ghi
answer-unchanged = không có gì thay đổi
# $outcome is answer-written or answer-unchanged.
answer-write-result = { $outcome }: hồ sơ số { $uid }, phiên bản { $revision }
answer-new-personal-id = số định danh cá nhân được cấp: { $number }
answer-others-changed = hồ sơ thay đổi cùng: { $uids }
answer-please-check = xin kiểm tra: { $warning }
