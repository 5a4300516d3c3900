### Plausibility warnings. They quote no record.

## The warnings, named after the values of `Doubt`

doubt-birth_date = ngày sinh khác nhau
doubt-gender = giới tính khác nhau
doubt-name = họ tên khác nhau
doubt-parent_age = tuổi của cha hoặc mẹ không hợp lý: khi sinh con, mẹ từ 12 đến 55 tuổi, cha từ 12 đến 80 tuổi
doubt-recorded_already = có thể người này đã được đăng ký
doubt-later_marriage = vợ hoặc chồng đã kết hôn với người khác và hôn nhân đó vẫn có hiệu lực (Điều 67 Luật Hôn nhân và gia đình)
doubt-later_changes = đã có thay đổi sau đó: các thay đổi sau khi hợp nhất sẽ ở lại hồ sơ được giữ, còn các lần sửa nơi cư trú sẽ bị hủy cùng nơi cư trú đó. Hãy xem lịch sử
doubt-birth_interval = người mẹ có con khác sinh cách người con này chưa đến chín tháng
doubt-other_father = người mẹ đang có chồng là người khác
doubt-event_date = ngày này không khớp với thứ tự các việc trong hồ sơ: hãy đối chiếu với ngày kết hôn, ngày sinh, ngày chuyển nơi thường trú và ngày cấp giấy tờ
doubt-adopter_age = con nuôi phải dưới 16 tuổi và người nhận nuôi phải hơn con nuôi từ 20 tuổi trở lên, trừ cha dượng, mẹ kế, cô, cậu, dì, chú, bác ruột (Luật 52/2010/QH12, Điều 8 và Điều 14)
doubt-ended_marriage = người này đã ly hôn hoặc góa: đây có thể là cuộc hôn nhân đã chấm dứt. Nếu vợ hoặc chồng có trong sổ, kể cả đã chết, hãy nhập người đó. Nếu việc ly hôn được ghi nhầm, hãy hủy việc đó
doubt-household_address = những người khác trong hộ này đang ở địa chỉ khác
doubt-head_leaves = chủ hộ chuyển đi hoặc chết trong khi người khác ở lại: hộ cần chủ hộ mới
doubt-temporary_term = tạm trú phải có ngày kết thúc, không quá hai năm (Luật 68/2020/QH14, Điều 27)
doubt-former_unit = đơn vị hành chính này hiện không còn
doubt-probable_duplicate = đã có hồ sơ khác cùng họ tên, ngày sinh và cùng số CMND hoặc cùng mẹ: hãy tra cứu (họ tên có thể khác dấu), và hợp nhất hai hồ sơ nếu là một người
doubt-no_nationality = trẻ chưa có quốc tịch và không xác định được theo hồ sơ của cha mẹ: hãy nhập quốc tịch, hoặc bổ sung vào hồ sơ sau
doubt-no_residence = trẻ chưa có nơi thường trú và không xác định được theo hồ sơ của cha mẹ: hãy nhập nơi thường trú, hoặc đăng ký cư trú sau
doubt-dates_removed = nội dung cập nhật thiếu ngày cấp hoặc ngày hết hạn mà giấy tờ đang có, nên ngày đó sẽ bị xóa: hãy gửi đầy đủ thông tin của giấy tờ
doubt-values_dropped = hồ sơ trùng có thông tin không được chuyển sang hồ sơ được giữ, như địa chỉ hoặc số điện thoại: hãy so sánh hai hồ sơ và nhập thông tin còn đúng vào hồ sơ được giữ
doubt-married_already = hồ sơ ghi người này đang có vợ hoặc chồng nhưng không ghi là ai: chỉ xác nhận nếu đây chính là cuộc hôn nhân đó, nếu không hãy ghi việc ly hôn hoặc sửa tình trạng hôn nhân trước
doubt-earlier_marriage = vào ngày này, cuộc hôn nhân khác của người này có thể chưa chấm dứt: hãy đối chiếu với ngày ly hôn hoặc ngày chết
doubt-marriage_recorded = hai người này đã được ghi kết hôn với ngày khác hoặc giấy tờ khác: lần ghi này thay ngày kết hôn và bổ sung giấy tờ. Hãy đối chiếu với giấy chứng nhận kết hôn
doubt-marital_status_dropped = hồ sơ trùng ghi tình trạng hôn nhân khác, và thông tin này không được chuyển sang hồ sơ được giữ: hãy sửa hồ sơ được giữ nếu hồ sơ trùng ghi đúng
doubt-nationality_dropped = hồ sơ trùng ghi quốc tịch khác, và thông tin này không được chuyển sang hồ sơ được giữ: hãy sửa hồ sơ được giữ nếu hồ sơ trùng ghi đúng
doubt-later_death = việc khai tử hoặc mất tích được ghi sau khi hợp nhất sẽ ở lại hồ sơ được giữ, còn người trong hồ sơ tách ra được coi là còn sống. Nếu việc đó là của người trong hồ sơ tách ra, hãy hủy việc đó trước, tách hồ sơ, rồi ghi lại
doubt-mother_replaced = mẹ nuôi thay thế người mẹ đang ghi trong hồ sơ của trẻ; người mẹ trước chỉ còn trong lịch sử hồ sơ
doubt-father_replaced = cha nuôi thay thế người cha đang ghi trong hồ sơ của trẻ; người cha trước chỉ còn trong lịch sử hồ sơ
doubt-adopters_not_married = hồ sơ không ghi hai người nhận nuôi là vợ chồng: một người chỉ được làm con nuôi của một người độc thân hoặc của cả hai vợ chồng (Luật 52/2010/QH12, Điều 8)
doubt-leaves_household = người chuyển đi ra khỏi hộ hiện tại và không thuộc hộ nào: để nhập hộ hoặc lập hộ mới, hãy nhập số hồ sơ cư trú
doubt-no_head = hộ này chưa có chủ hộ: hãy kiểm tra số hồ sơ cư trú, hoặc ghi một thành viên là chủ hộ

## The rejection. $doubts lists the names of the warnings, and $option_value lists them as the command line takes them.

doubts-unconfirmed = { LOOKUP($doubts, prefix: "doubt-", separator: "; ") }. Chưa ghi nội dung nào. Nếu vẫn đúng, hãy gửi lại với mã yêu cầu mới và nêu `{ $doubts }` trong `context.confirmed` (dancu: --confirm { $option_value })
doubts-unconfirmed-with-person = { LOOKUP($doubts, prefix: "doubt-", separator: "; ") }. Hồ sơ đã có là hồ sơ số { $person_uid }. Chưa ghi nội dung nào. Nếu vẫn đúng, hãy gửi lại với mã yêu cầu mới và nêu `{ $doubts }` trong `context.confirmed` (dancu: --confirm { $option_value })
doubt-unended_marriage = một bên đã kết hôn lần khác sau đó, và chưa ghi việc chấm dứt cuộc hôn nhân này. Nếu xác nhận, cuộc hôn nhân được coi là đã chấm dứt trước đó: hãy ghi tiếp việc ly hôn hoặc khai tử
doubt-earlier_fact = nơi thường trú hoặc quốc tịch hiện tại bắt đầu hoặc được ghi nhận sau ngày này, nên chỉ thông tin trong quá khứ thay đổi. Nếu thông tin hiện tại sai hoặc đã cũ, hãy sửa hoặc hủy thông tin đó
doubt-older_than_record = sự kiện này thay thế một thông tin không có ngày, nhưng hơn một năm sau hồ sơ vẫn ghi thông tin đó. Nếu đó là thông tin hiện tại, hãy ghi lại kèm ngày
doubt-annulled_before = sự kiện hoặc giá trị này đã từng được ghi và đã bị hủy. Hãy xem căn cứ của việc hủy
doubt-corrected_before = sự kiện này đã được sửa hoặc gia hạn sau đó, và lần ghi này sẽ hủy việc sửa. Hãy đối chiếu với các sự kiện đã ghi
doubt-act_corrected = lần ghi này được coi là việc sửa, và thay đổi ngày, địa chỉ hoặc người vợ (chồng) của một sự kiện đã ghi. Sự kiện mới cần có số giấy tờ riêng
doubt-similar_act = lần ghi này được coi là sự kiện mới, dù đã có một sự kiện tương tự. Nếu muốn sửa sự kiện đó, hãy nêu số của nó trong danh sách sự kiện
doubt-party_registered = vợ, chồng, cha hoặc mẹ được ghi là chưa có hồ sơ, nhưng đã có hồ sơ mang số này, và hồ sơ đó sẽ không thay đổi. Hãy nêu số định danh, họ tên và ngày sinh của người đó
doubt-citizen_unregistered = vợ hoặc chồng chỉ được ghi bằng họ tên, nhưng mọi công dân đều phải có hồ sơ, và hồ sơ đó sẽ vẫn ghi là chưa kết hôn. Hãy nêu số định danh, họ tên và ngày sinh của công dân, hoặc quốc tịch của người nước ngoài
doubt-former_address = hồ sơ ghi người này đã rời địa chỉ này, nên thông tin có thể đã cũ. Nếu người này đã chuyển về, hãy ghi việc chuyển đó kèm ngày
doubt-ends_marriage = hồ sơ được giữ lại ghi người này đã chết, nên vợ hoặc chồng trong hồ sơ trùng sẽ được ghi là góa
doubt-number_used = số này không phải số tiếp theo trong sổ hộ tịch của cơ quan, hoặc có năm không hợp lệ. Nếu để trống hoặc năm không hợp lệ, việc này nhận số tiếp theo
doubt-backdated_move = ngày chuyển đến đã cách đây hơn một năm. Việc này thay thế các nơi cư trú được ghi ở nơi khác từ đó đến nay, mà cơ quan không xem được
