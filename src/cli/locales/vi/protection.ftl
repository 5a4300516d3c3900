### dancu person protect

help-person-protect = Ẩn nơi ở và thông tin liên lạc của một người, hoặc niêm phong quá khứ của hồ sơ; --lift chấm dứt việc bảo vệ
help-person-protect-hide = whereabouts: địa chỉ, hộ gia đình, điện thoại và email. past: mọi phiên bản trước đây, như sau khi nhận con nuôi
help-person-protect-decision = Quyết định áp dụng hoặc chấm dứt biện pháp bảo vệ
help-person-protect-until = Ngày cuối cùng của biện pháp bảo vệ
help-person-protect-lift = Chấm dứt biện pháp bảo vệ ngay
protect-relatives-note = Người thân không được bảo vệ theo. Hãy bảo vệ cả những người ở cùng địa chỉ, nếu không hồ sơ của họ sẽ để lộ địa chỉ này.
protect-nothing-to-lift = Người này không có biện pháp bảo vệ loại đó để chấm dứt. Hãy kiểm tra --hide.
protect-shortened = THỜI HẠN BẢO VỆ BỊ RÚT NGẮN: nay kết thúc vào { $until }, trong khi { $decision } áp dụng đến { $former }. Nếu đây là nhầm lẫn, hãy áp dụng lại với ngày cũ.
protect-earlier-unknown = Không đọc được hồ sơ, nên không rõ quyết định này có thay thế một biện pháp bảo vệ dài hơn hay không.
protect-children-unchanged = Thay đổi này không áp dụng cho những người con sau, kể cả khi họ được bảo vệ theo cha mẹ: { $people }. Hãy kiểm tra hồ sơ của họ.
protect-shared-events-note = Việc ly hôn, khai sinh hoặc sự kiện chung khác để lộ cơ quan ghi nhận và nguồn trong hồ sơ của người kia. Hãy để cơ quan trung ương ghi nhận các sự kiện này.
protect-seal-note = Việc niêm phong không ẩn thông tin trong hồ sơ hiện tại của người khác. Hãy kiểm tra để không còn hồ sơ nào của gia đình ruột ghi người này.
