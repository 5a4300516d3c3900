## The officer who is signed in with a certificate

frame-signed-in = Đang đăng nhập: { $officer }, { $agency }
context-officer-certified = đã xác thực
context-case = số hồ sơ
context-case-help = số hồ sơ hoặc vụ việc, nếu giấy phép của cơ quan đòi hỏi
terminal-other-officer = `--officer` hoặc `DANCU_OFFICER` nêu một cán bộ khác với chứng thư số, vốn được cấp cho { $officer }
