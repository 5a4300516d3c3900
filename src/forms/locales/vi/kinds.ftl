## Parts that several kinds share. Each part has the help of its option, and the label and hint of its form field

part-reason-help = Lý do, ví dụ "nhầm với người trùng họ tên"
part-reason-label = Lý do
part-reason-hint = ví dụ "nhầm với người trùng họ tên"
part-decision-help = Số quyết định, ví dụ "12/2026/QĐ-UBND"
part-decision-label = Số quyết định
part-decision-hint = ví dụ "12/2026/QĐ-UBND"
part-role-help = Mối quan hệ với chủ hộ mới; cần chọn nếu hộ đã đổi chủ hộ
part-role-label = Mối quan hệ với chủ hộ mới; cần chọn nếu hộ đã đổi chủ hộ
part-stays-out-help = Không trở lại hộ
part-stays-out-label = Không trở lại hộ
part-place-help = Nơi đăng ký khai sinh, để cấp số định danh cá nhân: xã, phường, tên tỉnh hoặc 3 chữ số
part-place-label = Nơi đăng ký khai sinh, để cấp số định danh cá nhân
part-place-hint = ví dụ "phường Hoàn Kiếm, Hà Nội"; hoặc tên tỉnh, hoặc 3 chữ số

## dancu event birth

birth-title = Đăng ký khai sinh
birth-name-help = Họ, chữ đệm và tên của trẻ
birth-name-label = Họ, chữ đệm và tên của trẻ
birth-name-hint = {""}
birth-born-help = Ngày sinh của trẻ
birth-born-label = Ngày sinh của trẻ
birth-gender-help = Giới tính của trẻ: nam, nữ
birth-gender-label = Giới tính của trẻ
birth-birthplace-help = Nơi sinh, ví dụ "Bệnh viện Phụ sản, phường Ngọc Hà, Hà Nội"
birth-birthplace-label = Nơi sinh
birth-birthplace-hint = ví dụ "Bệnh viện Phụ sản, phường Ngọc Hà, Hà Nội"
birth-ethnicity-help = Dân tộc, ví dụ Kinh
birth-ethnicity-label = Dân tộc
birth-ethnicity-hint = ví dụ Kinh
birth-nationality-help = Quốc tịch, ví dụ Việt Nam, "không quốc tịch" hoặc "chưa xác định" [mặc định: theo cha mẹ]
birth-nationality-label = Quốc tịch
birth-nationality-hint = ví dụ Việt Nam, mã nước gồm hai chữ cái, "không quốc tịch" hoặc "chưa xác định"
birth-origin-help = Quê quán, ví dụ "phường Hoàn Kiếm, Hà Nội"
birth-origin-label = Quê quán
birth-origin-hint = ví dụ "phường Hoàn Kiếm, Hà Nội"
birth-mother-help = Người mẹ
birth-mother-label = Người mẹ
birth-father-help = Người cha
birth-father-label = Người cha
birth-home-help = Nơi thường trú của trẻ, ví dụ "Số 12, phường Hoàn Kiếm, Hà Nội"
birth-home-label = Nơi thường trú của trẻ
birth-home-hint = ví dụ "Số 12, phường Hoàn Kiếm, Hà Nội"
birth-document-help = Số giấy khai sinh, ví dụ "GKS 12/2026"
birth-document-label = Số giấy khai sinh
birth-document-hint = ví dụ "GKS 12/2026"

## dancu event death

death-title = Đăng ký khai tử hoặc ghi việc mất tích
death-id-help = Người chết hoặc mất tích: số định danh, số CMND hoặc uid=SỐ
death-id-label = Người chết hoặc mất tích
death-on-help = Ngày chết hoặc mất tích [mặc định: hôm nay]
death-on-label = Ngày chết hoặc mất tích
death-missing-help = Người này bị Tòa án tuyên bố mất tích
death-missing-label = Người này bị Tòa án tuyên bố mất tích
death-document-help = Số trích lục khai tử hoặc quyết định, ví dụ "TLKT 12/2026"
death-document-label = Số trích lục khai tử hoặc quyết định
death-document-hint = ví dụ "TLKT 12/2026"

## dancu event marriage

marriage-title = Đăng ký kết hôn
marriage-one-help = Bên nam: số định danh, số CMND hoặc uid=SỐ
marriage-one-label = Bên nam
marriage-other-help = Bên nữ: số định danh, số CMND hoặc uid=SỐ
marriage-other-label = Bên nữ
marriage-unregistered-help = Họ, chữ đệm, tên của người chưa có hồ sơ
marriage-unregistered-label = Họ, chữ đệm, tên của người chưa có hồ sơ
marriage-on-help = Ngày đăng ký kết hôn [mặc định: hôm nay]
marriage-on-label = Ngày đăng ký kết hôn
marriage-document-help = Số giấy chứng nhận kết hôn, ví dụ "GCNKH 12/2026"
marriage-document-label = Số giấy chứng nhận kết hôn
marriage-document-hint = ví dụ "GCNKH 12/2026"

## dancu event divorce

divorce-title = Ghi việc ly hôn
divorce-one-help = Bên nam: số định danh, số CMND hoặc uid=SỐ
divorce-one-label = Bên nam
divorce-other-help = Bên nữ: số định danh, số CMND hoặc uid=SỐ
divorce-other-label = Bên nữ
divorce-on-help = Ngày bản án, quyết định có hiệu lực
divorce-on-label = Ngày bản án, quyết định có hiệu lực
divorce-document-help = Số bản án, quyết định ly hôn, ví dụ "12/2026/QĐST-HNGĐ"
divorce-document-label = Số bản án, quyết định ly hôn
divorce-document-hint = ví dụ "12/2026/QĐST-HNGĐ"

## dancu event adoption

adoption-title = Đăng ký nuôi con nuôi
adoption-child-help = Con nuôi: số định danh, số CMND hoặc uid=SỐ
adoption-child-label = Con nuôi
adoption-mother-help = Mẹ nuôi
adoption-mother-label = Mẹ nuôi
adoption-father-help = Cha nuôi
adoption-father-label = Cha nuôi
adoption-name-help = Họ, chữ đệm và tên mới của con nuôi, nếu thay đổi
adoption-name-label = Họ, chữ đệm và tên mới của con nuôi, nếu thay đổi
adoption-document-help = Số giấy chứng nhận nuôi con nuôi, ví dụ "GCNNCN 12/2026"
adoption-document-label = Số giấy chứng nhận nuôi con nuôi
adoption-document-hint = ví dụ "GCNNCN 12/2026"

## dancu event move

move-title = Đăng ký thường trú, tạm trú
move-id-help = Người thay đổi nơi cư trú; lặp lại --id cho từng người
move-id-label = Người thay đổi nơi cư trú
move-to-help = Địa chỉ mới, ví dụ "Số 12, phường Hoàn Kiếm, Hà Nội" hoặc 00070@v34
move-to-label = Địa chỉ mới
move-to-hint = ví dụ "Số 12, phường Hoàn Kiếm, Hà Nội" hoặc 00070@v34
move-kind-help = Loại cư trú
move-kind-label = Loại cư trú
move-household-incomplete = đã nhập số hồ sơ cư trú thì phải chọn mối quan hệ với chủ hộ của từng người
move-household-help = Số hồ sơ cư trú của hộ
move-household-label = Số hồ sơ cư trú của hộ
move-role-incomplete = đã chọn mối quan hệ với chủ hộ thì phải nhập số hồ sơ cư trú
move-role-help = Mối quan hệ với chủ hộ; mỗi --id một quan hệ theo cùng thứ tự
move-role-label = Mối quan hệ với chủ hộ
move-since-help = Ngày bắt đầu thường trú [mặc định: hôm nay] hoặc tạm trú
move-since-label = Ngày bắt đầu cư trú
move-since-hint = với thường trú, để trống nghĩa là hôm nay; với tạm trú thì phải nhập
move-until-help = Ngày kết thúc tạm trú
move-until-label = Ngày kết thúc tạm trú
move-document-help = Số thông báo kết quả đăng ký cư trú, ví dụ "CT08 12/2026"
move-document-label = Số thông báo kết quả đăng ký cư trú
move-document-hint = ví dụ "CT08 12/2026"

## dancu event correct

correct-title = Cải chính họ tên, giới tính hoặc ngày sinh
correct-id-help = Người được cải chính: số định danh, số CMND hoặc uid=SỐ
correct-id-label = Người được cải chính
correct-name-help = Họ, chữ đệm và tên đúng
correct-name-label = Họ, chữ đệm và tên đúng
correct-name-hint = {""}
correct-gender-help = Giới tính đúng
correct-gender-label = Giới tính đúng
correct-born-help = Ngày sinh đúng
correct-born-label = Ngày sinh đúng
correct-document-help = Số trích lục cải chính, ví dụ "TLCC 12/2026"
correct-document-label = Số trích lục cải chính
correct-document-hint = ví dụ "TLCC 12/2026"

## dancu event number

number-title = Cấp số định danh cá nhân
number-id-help = Người chưa có số định danh: số CMND hoặc uid=SỐ
number-id-label = Người chưa có số định danh
number-place-help = Nơi đăng ký khai sinh: xã, phường, tên tỉnh hoặc 3 chữ số
number-place-label = Nơi đăng ký khai sinh
number-place-hint = ví dụ "phường Hoàn Kiếm, Hà Nội"; hoặc tên tỉnh, hoặc 3 chữ số

## dancu event contact

contact-title = Cập nhật số điện thoại, thư điện tử
contact-id-help = Người cần cập nhật: số định danh, số CMND hoặc uid=SỐ
contact-id-label = Người cần cập nhật
contact-phone-help = Tất cả số điện thoại: cách nhau bằng dấu phẩy
contact-phone-label = Tất cả số điện thoại
contact-phone-hint = cách nhau bằng dấu phẩy
contact-email-help = Tất cả địa chỉ thư điện tử: cách nhau bằng dấu phẩy
contact-email-label = Tất cả địa chỉ thư điện tử
contact-email-hint = cách nhau bằng dấu phẩy

## dancu event merge

merge-title = Hợp nhất hồ sơ trùng
merge-keep-help = Hồ sơ được giữ: số định danh, số CMND hoặc uid=SỐ
merge-keep-label = Hồ sơ được giữ
merge-duplicate-help = Hồ sơ trùng, chỉ các số, giấy tờ, quan hệ gia đình và sự kiện có ghi ngày được chuyển sang hồ sơ được giữ: số định danh, số CMND hoặc uid=SỐ
merge-duplicate-label = Hồ sơ trùng, các số sau đó dẫn đến hồ sơ được giữ

## dancu event annul-death

annul-death-title = Hủy đăng ký khai tử hoặc việc mất tích
annul-death-id-help = Người còn sống: số định danh, số CMND hoặc uid=SỐ
annul-death-id-label = Người còn sống
annul-death-missing-help = Người này được ghi mất tích, không phải khai tử
annul-death-missing-label = Người này được ghi mất tích, không phải khai tử

## dancu event annul-marriage

annul-marriage-title = Hủy đăng ký kết hôn
annul-marriage-one-help = Bên nam: số định danh, số CMND hoặc uid=SỐ
annul-marriage-one-label = Bên nam
annul-marriage-other-help = Bên nữ: số định danh, số CMND hoặc uid=SỐ
annul-marriage-other-label = Bên nữ

## dancu event annul-merge

annul-merge-title = Tách hồ sơ đã hợp nhất nhầm
annul-merge-duplicate-help = Hồ sơ đã bị hợp nhất: số định danh cũ hoặc uid=SỐ
annul-merge-duplicate-label = Hồ sơ đã bị hợp nhất

## dancu event revive-number

revive-number-title = Khôi phục số định danh đã hủy
revive-number-number-help = Số định danh đã hủy: 12 chữ số
revive-number-number-label = Số định danh đã hủy
revive-number-number-hint = 12 chữ số
revive-number-replace-help = Hủy số định danh đang dùng của người này
revive-number-replace-label = Hủy số định danh đang dùng của người này

## Events and annulments of facts

part-person-help = Người liên quan: số định danh, số CMND hoặc uid=SỐ
part-person-label = Người liên quan
part-child-help = Người con: số định danh, số CMND hoặc uid=SỐ
part-child-label = Người con
part-mother-help = Người mẹ: số định danh, số CMND hoặc uid=SỐ
part-mother-label = Người mẹ
part-father-help = Người cha: số định danh, số CMND hoặc uid=SỐ
part-father-label = Người cha
part-on-help = Ngày có hiệu lực: 31/01/2026 hoặc 2026-01-31
part-on-label = Ngày có hiệu lực
part-document-help = Số quyết định hoặc trích lục
part-document-label = Số quyết định hoặc trích lục
recognize-title = Đăng ký nhận cha, mẹ, con
nationality-title = Ghi việc thay đổi quốc tịch
deregister-title = Xóa đăng ký thường trú
annul-divorce-title = Hủy việc ghi ly hôn
annul-move-title = Hủy lần chuyển nơi cư trú được ghi gần nhất
annul-parent-title = Hủy quan hệ với cha hoặc mẹ
annul-fact-title = Hủy một sự kiện theo loại và số thứ tự
nationality-list-help = Tất cả quốc tịch từ ngày đó, cách nhau bằng dấu phẩy
nationality-list-label = Tất cả quốc tịch từ ngày đó, cách nhau bằng dấu phẩy
deregister-reason-help = Lý do theo Điều 24 Luật Cư trú
deregister-reason-label = Lý do theo Điều 24 Luật Cư trú
deregister-decision-help = Số quyết định
deregister-decision-label = Số quyết định
annul-move-temporary-help = Đó là lần đăng ký tạm trú
annul-move-temporary-label = Đó là lần đăng ký tạm trú
annul-fact-kind-help = Loại sự kiện
annul-fact-kind-label = Loại sự kiện
annul-fact-number-help = Số thứ tự của sự kiện trong dòng thời gian
annul-fact-number-label = Số thứ tự của sự kiện trong dòng thời gian
part-fact-help = Sửa sự kiện mang số này trong `dancu person facts`; với ly hôn là số của việc kết hôn
part-fact-label = Số của sự kiện cần sửa
part-fact-hint = chỉ nhập khi sửa; xem số trong lịch sử của người thứ nhất
marriage-nationality-help = Quốc tịch của người chưa có hồ sơ
marriage-nationality-label = Quốc tịch của người chưa có hồ sơ
marriage-nationality-incomplete = hãy nhập họ tên của người có quốc tịch này
widow-title = Ghi việc vợ hoặc chồng chưa có hồ sơ đã chết
annul-birth-title = Hủy việc khai sinh đã ghi nhầm
renumber-title = Sửa số trong sổ hộ tịch của cơ quan
renumber-kind-help = Loại việc hộ tịch
renumber-kind-label = Loại việc hộ tịch
renumber-number-help = Số đang ghi trong sổ, không kèm năm
renumber-number-label = Số ghi sai
renumber-number-hint = Không kèm năm
renumber-year-help = Năm của sổ, nếu người này có số đó trong nhiều năm
renumber-year-label = Năm của sổ
renumber-new-number-help = Số đúng, không kèm năm
renumber-new-number-label = Số đúng
value-invalid-entry-number = chỉ nhập số, ví dụ 12, không kèm năm
