### dancu person protect

help-person-protect = Ẩn nơi ở và thông tin liên lạc của một người, hoặc niêm phong quá khứ của hồ sơ; --lift chấm dứt việc bảo vệ
help-person-protect-hide = whereabouts: địa chỉ, hộ gia đình, điện thoại và email. past: mọi phiên bản trước đây, như sau khi nhận con nuôi
help-person-protect-decision = Quyết định áp dụng hoặc chấm dứt biện pháp bảo vệ
help-person-protect-until = Ngày cuối cùng của biện pháp bảo vệ
help-person-protect-lift = Chấm dứt biện pháp bảo vệ ngay
protect-relatives-note = Người thân không được bảo vệ theo. Hãy bảo vệ cả những người ở cùng địa chỉ, nếu không hồ sơ của họ sẽ để lộ địa chỉ này.
protect-nothing-to-lift = Người này không có biện pháp bảo vệ loại đó để chấm dứt. Hãy kiểm tra --hide.
