## dancu support-bundle

help-bundle = Thu thập trạng thái, số đo, cấu hình và nhật ký gần đây của mọi nút vào một tệp ZIP
help-bundle-details = Tệp không chứa dữ liệu cá nhân hay thông tin bí mật. Lệnh cần chứng thư của người vận hành, và vẫn chạy được khi cụm mất đa số. Mã thoát: 0 nếu tệp có đủ mọi nút, 1 nếu thiếu nút, 3 nếu không nút nào trả lời.
help-bundle-output = Tệp cần ghi [mặc định: dancu-support-TIME.zip]
bundle-complete = đã ghi { $file }, có đủ mọi nút
bundle-incomplete = đã ghi { $file }, CHƯA ĐẦY ĐỦ: thiếu { $missing } trong số { $all } nút
bundle-column-node = nút
bundle-column-address = địa chỉ
bundle-column-result = kết quả
bundle-collected = đã thu thập; số dòng nhật ký: { $lines }
bundle-too-old = quá cũ: phiên bản này chưa cung cấp được dữ liệu chẩn đoán; hãy tự sao chép nhật ký và cấu hình của nút
bundle-unreachable = không liên lạc được: { $why }
bundle-failed = thất bại: { $why }
bundle-other-node = một nút khác trả lời tại địa chỉ này
