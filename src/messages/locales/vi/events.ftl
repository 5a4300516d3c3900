### Rejections of writes that conflict with what the registry contains. Most follow the name of the field at fault.

## People and records

person-not-found = không có người này
person-old-id-ambiguous = nhiều người có cùng số CMND này: hãy dùng số định danh cá nhân
person-inactive = hồ sơ đang ngừng sử dụng
person-merged = hồ sơ đã được hợp nhất vào hồ sơ khác: hãy dùng hồ sơ đó
person-deceased = hồ sơ ghi người này đã chết
person-deceased-or-missing = hồ sơ ghi người này đã chết hoặc mất tích
person-named-twice = phải là một người khác
record-field-protected = mục này do hệ thống tự ghi: hãy để trống hoặc giữ nguyên như trong hồ sơ
record-physical-status-required = hồ sơ ghi người này đã chết hoặc mất tích: hãy nêu rõ tình trạng mới
record-deceased-account-unlocked = tài khoản của người đã chết phải bị khóa
record-death-needs-event = hãy đăng ký khai tử: việc này chấm dứt hôn nhân và khóa tài khoản định danh
record-revival-needs-annulment = để bỏ việc khai tử, hãy hủy đăng ký khai tử (`dancu event annul-death`); thao tác này khôi phục cả hôn nhân, hộ gia đình và tài khoản định danh điện tử
record-link-one-sided = quan hệ này phải có ở hồ sơ của cả hai người
create-personal-id-required = cần có để nhận ra người đã đăng ký
create-namesake-exists = đã có người cùng họ tên, ngày sinh và giới tính nhưng khác thông tin khác: nếu là một người, hãy sửa hồ sơ đó

## Concurrent changes and batches

revision-outdated = hồ sơ đã thay đổi trong lúc đó: hãy xem lại rồi quyết định
revision-field-changed = đã được người khác thay đổi sau khi bạn xem: hãy xem lại hồ sơ rồi quyết định
revision-current = hồ sơ đã thay đổi, nay ở phiên bản { $revision }: hãy xem lại rồi quyết định
batch-person-repeated = một lần ghi chung chỉ được sửa mỗi người một lần
batch-changes-too-large = lần ghi này quá lớn: hãy chia nhỏ
batch-write-rejected = nội dung thứ { $index } (tính từ 0) bị từ chối nên chưa ghi gì

## Personal ids

personal-id-taken = số định danh này là của người khác
identifier-taken = số này là của người khác
personal-id-cancelled = số định danh này đã bị hủy
personal-id-already-cancelled = số này đã bị hủy trước đó
personal-id-cancelled-missing = số định danh đã hủy phải được giữ lại trong hồ sơ
personal-id-cancelled-order = các số định danh đã hủy phải giữ đúng thứ tự
personal-id-exists = người này đã có số định danh
personal-id-gender-unknown = phải biết giới tính là nam hay nữ mới cấp được số định danh
personal-id-exhausted = không còn số trống cho nơi đăng ký, giới tính và năm sinh này
correction-personal-id-required = thay đổi giới tính hoặc năm sinh thì phải cấp số định danh mới: hãy nhập nơi đăng ký khai sinh
correction-personal-id-not-due = không cấp số định danh mới ở đây: hãy để trống nơi đăng ký khai sinh. Người chưa có số được cấp ở mục “Cấp số định danh cá nhân”

## Births and deaths

parent-both-roles = cha và mẹ phải là hai người khác nhau
parent-died-before-birth = người mẹ phải còn sống vào ngày sinh; người cha chết không quá một năm trước ngày sinh
parent-mother-gender = người mẹ phải là nữ
parent-father-gender = người cha phải là nam
parent-not-older = cha, mẹ phải sinh trước con
# At cluster versions 0 and 1.
death-already-recorded-v0 = hồ sơ đã ghi người này chết vào ngày khác
death-already-recorded = hồ sơ đã ghi người này chết vào ngày khác. Để sửa ngày chết, hãy sửa mục tình trạng sống của hồ sơ

## Marriages

marriage-same-gender = Hôn nhân là giữa nam và nữ (Điều 8 Luật Hôn nhân và gia đình)
marriage-has-spouse = đang có vợ hoặc chồng
marriage-under-age = Chưa đủ tuổi kết hôn: nam phải từ đủ 20 tuổi, nữ từ đủ 18 tuổi (Điều 8 Luật Hôn nhân và gia đình)
divorce-not-married = không có quan hệ hôn nhân
divorce-not-spouse = phải là vợ hoặc chồng của người thứ nhất; để trống nếu người đó chưa có hồ sơ

## Households

household-too-large = một hộ có nhiều nhất { $max } người
household-has-head = hộ này đã có chủ hộ
move-person-repeated = đã nhập người này
move-before-latest = người này chuyển đến nơi thường trú hiện tại sau ngày này, và lần chuyển trước đó không thể thay thế nơi thường trú hiện tại. Nếu ngày đã ghi là sai, hãy sửa trước: đăng ký lại việc chuyển đến địa chỉ hiện tại với ngày đúng

## Merges

merge-same-record = hai số này là của cùng một hồ sơ
merge-related = hai người là người thân của nhau nên không phải là một
merge-mother-and-father = hai người là cha và mẹ của cùng một trẻ nên không phải là một
merge-different-parents = hai người có cha hoặc mẹ khác nhau nên không phải là một
merge-different-spouses = các cuộc hôn nhân của hai hồ sơ trùng thời gian: hoặc đây là hai người, hoặc một hồ sơ thiếu việc ly hôn và cần được ghi trước
merge-married-into-deceased = hồ sơ trùng đang có vợ hoặc chồng, còn hồ sơ được giữ ghi đã chết
merge-loses-death = hồ sơ trùng đã khai tử, còn hồ sơ được giữ thì chưa: hãy giữ hồ sơ kia, khai tử ở hồ sơ được giữ trước, hoặc hủy việc khai tử nếu nhầm
merge-loses-missing = hồ sơ trùng có tuyên bố mất tích, còn hồ sơ được giữ thì không: hãy giữ hồ sơ kia, ghi tuyên bố đó vào hồ sơ được giữ trước, hoặc hủy tuyên bố đó
merge-loses-lock = hồ sơ trùng có tài khoản định danh điện tử đang bị khóa, còn hồ sơ được giữ thì không: hãy giữ hồ sơ kia, khóa tài khoản của hồ sơ được giữ trước, hoặc mở khóa tài khoản của hồ sơ trùng
merge-loses-marriage = hồ sơ trùng ghi đang có vợ hoặc chồng còn hồ sơ được giữ thì không, nên hợp nhất sẽ làm mất việc kết hôn. Hãy giữ hồ sơ kia, ghi việc kết hôn vào hồ sơ được giữ, hoặc ghi việc ly hôn vào hồ sơ trùng trước
merge-loses-personal-id = hồ sơ trùng có số định danh cá nhân còn hồ sơ được giữ thì không, nên hợp nhất sẽ hủy số định danh duy nhất của người này. Hãy giữ hồ sơ kia, hoặc hủy số đó trước nếu số đó sai

## Credentials and electronic identity accounts

credential-change-required = hãy nêu thay đổi
credential-taken = giấy tờ mang số này là của người khác
credential-already-issued = giấy tờ mang số này đã được cấp trước đó
credential-status-transition = giấy tờ đã thu hồi không dùng lại được
credential-not-found = không ai có giấy tờ này
eid-no-account = người này chưa có tài khoản định danh: hãy mở tài khoản trước
eid-under-age = mức độ 2 dành cho người từ đủ 6 tuổi
# At cluster version 0.
eid-card-required-v0 = mức độ 2 dành cho người đã được cấp thẻ căn cước
eid-card-required = phải có thẻ căn cước còn hiệu lực, người nước ngoài phải có thẻ cư trú
eid-account-locked = tài khoản đang bị khóa: hãy mở khóa trước
# The lock reason that a death stores in the account.
eid-lock-reason-deceased = đã chết

## Annulments

annul-missing-but-deceased = hồ sơ nay ghi người này đã chết: hãy hủy việc khai tử trước
annul-death-but-missing = hồ sơ ghi người này mất tích: hãy đánh dấu mục mất tích
annul-death-not-recorded = hồ sơ không ghi người này đã chết hoặc mất tích: hãy kiểm tra lại số đã nhập
annul-death-no-history = lịch sử không còn lưu hồ sơ trước khi khai tử: hãy báo cho người vận hành
annul-death-already-corrected = việc khai tử đã được bỏ bằng cách sửa hồ sơ, nhưng hôn nhân, hộ gia đình và tài khoản định danh điện tử chưa được khôi phục: hãy ghi lại các nội dung đó
annul-death-credential-not-found = người này không có giấy tờ đó
annul-death-credential-not-in-use = giấy tờ này không còn hiệu lực từ trước khi chết: hãy cấp giấy mới
annul-death-spouse-merged = hồ sơ của vợ hoặc chồng đã được hợp nhất vào hồ sơ này: hãy tách hồ sơ trước
annul-household-reassigned = số hồ sơ cư trú nay là của hộ khác: hãy chọn “Không trở lại hộ”, rồi đăng ký thường trú
annul-household-new-head = hộ nay có chủ hộ khác: hãy chọn mối quan hệ với chủ hộ mới, hoặc “Không trở lại hộ”
annul-marriage-not-recorded = lịch sử không có lần đăng ký kết hôn nào của hai người này để hủy. Nếu việc kết hôn được nhập cùng hồ sơ từ hệ thống khác, hãy sửa hồ sơ
annul-merge-not-recorded = hồ sơ này chưa được hợp nhất vào hồ sơ nào: hãy nhập số của hồ sơ đã bị hợp nhất
annul-merge-survivor-merged = hồ sơ được giữ lại đã được hợp nhất vào hồ sơ khác: hãy tách lần hợp nhất đó trước
annul-merge-no-history = lịch sử không còn lưu hai hồ sơ trước khi hợp nhất: hãy lập hồ sơ mới
annul-merge-personal-id-in-use = hồ sơ được giữ đang dùng số định danh của hồ sơ kia: hãy hủy số đó trước
revive-has-personal-id = người này nay có số định danh khác: hãy đánh dấu mục hủy số đang dùng, hoặc giữ nguyên
revive-record-mismatch = số này không phù hợp với giới tính hoặc năm sinh trong hồ sơ

## Facts

marriage-overlaps = vào ngày này, người này đang có quan hệ hôn nhân khác. Nếu quan hệ đó đã chấm dứt, hãy ghi việc ly hôn trước
divorce-already-recorded = cuộc hôn nhân này đã được ghi ly hôn vào ngày khác. Nếu ngày đó sai, hãy hủy việc ly hôn trước. Nếu hai người đã kết hôn lại, hãy ghi việc kết hôn đó trước
divorce-after-end = cuộc hôn nhân đã chấm dứt trước ngày này, do một bên chết hoặc kết hôn lần khác
recognition-parent-required = cần có mẹ hoặc cha
recognition-has-parent = người con đã có cha hoặc mẹ là người khác. Nếu đó là nhầm lẫn, hãy hủy trước
deregistration-no-residence = không có nơi thường trú vào ngày này
annul-fact-not-recorded = người này không có sự kiện nào như vậy. Hãy xem các sự kiện của người này, rồi hủy theo loại và số thứ tự
annul-fact-already-annulled = sự kiện được ghi sau cùng đã bị hủy với căn cứ khác. Hãy xem các sự kiện của người này, rồi hủy sự kiện khác theo loại và số thứ tự
record-contradicts-event = thông tin này trái với việc kết hôn hoặc thay đổi quốc tịch đã được ghi. Hãy hủy sự kiện đó, hoặc ghi một sự kiện khác
annul-divorce-not-recorded = cuộc hôn nhân này chưa được ghi ly hôn
annul-fact-kind-required = phải là một loại sự kiện
annul-fact-divorce-only-marriage = chỉ áp dụng cho việc kết hôn
annul-fact-relative-required = cần có cha, mẹ hoặc con, trừ khi có số thứ tự của sự kiện
annul-fact-no-relative = chỉ áp dụng cho việc kết hôn hoặc quan hệ cha, mẹ, con
credential-certificate-taken = người khác đã có giấy mang số này. Chỉ vợ chồng mới có chung một giấy; nếu không, cả hai giấy phải ghi cơ quan cấp khác nhau
credential-several-holders = nhiều người có giấy mang số này: hãy nhập người được cấp
claim-date-attributes = chỉ có thể xác thực theo ngày đối với tình trạng hôn nhân, tình trạng sống, quốc tịch, nơi thường trú và nơi tạm trú
claim-date-values = ngày phải có đủ ngày, tháng và không được ở tương lai
note-date-undetermined = các ngày đã ghi không đủ để xác định thông tin vào ngày đó
write-needs-cluster-version = việc ghi cần phiên bản cụm từ 5 trở lên, nhưng cụm đang ở phiên bản { $current }. Chưa có gì thay đổi; xem `dancu cluster upgrade`
write-upgrade-blocked = việc ghi cần phiên bản cụm từ 5 trở lên, nhưng các nút sau đang dừng, chạy bản cũ hoặc giữ phiên bản: { $nodes }. Chưa có gì thay đổi; xem `dancu cluster upgrade`
party-not-named = phải là số định danh cá nhân của một người được nêu trong sự kiện
party-differs = hồ sơ mang số này có họ tên hoặc ngày sinh khác. Hãy so từng chữ số với thẻ
party-not-found = không có người nào có số định danh, họ tên và ngày sinh này
party-needs-resident = không có người này trong địa bàn của cơ quan. Người ở nơi khác chỉ có thể chuyển đến, hoặc tham gia sự kiện của người cư trú tại địa bàn
corrects-no-such-fact = người này không có sự kiện nào mang số này mà lần ghi này có thể sửa
corrects-unsupported = loại sự kiện này không sửa sự kiện đã ghi theo số
marriage-other-document = hai người này đã được ghi kết hôn với ngày và giấy tờ khác. Nếu họ kết hôn lại, hãy ghi việc ly hôn trước. Để sửa ngày, hãy nêu giấy tờ đã ghi hoặc số của việc kết hôn trong danh sách sự kiện
divorce-before-marriage = ngày này trước ngày kết hôn đã ghi. Hãy sửa ngày kết hôn, hoặc ghi lần kết hôn trước đó
spouse-death-registered = vợ hoặc chồng đã có hồ sơ. Hãy khai tử cho người đó
adoption-before-parent = cha hoặc mẹ hiện tại được ghi nhận sau ngày này. Hãy hủy quan hệ đó trước, rồi ghi các sự kiện theo đúng thứ tự
stays-need-cluster-version = quá tám lần tạm trú thì cần phiên bản cụm 6; xem `dancu cluster upgrade`
household-elsewhere = số hồ sơ cư trú này thuộc về một hộ ở ngoài địa bàn của cơ quan
deregistration-elsewhere = nơi thường trú ở ngoài địa bàn của cơ quan
move-elsewhere = nơi thường trú hiện tại và nơi mới đều nằm ngoài địa bàn của cơ quan; cơ quan ở một trong hai nơi đó có thể ghi việc chuyển này
