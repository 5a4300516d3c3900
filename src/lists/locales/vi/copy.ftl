## Bản sao của danh sách đã đối chiếu

copy-line = dòng
copy-not-compared = không đối chiếu: { $columns }
copy-undecided = CHƯA QUYẾT ĐỊNH: { $columns }
copy-no-space = một trang tính không chứa được nhiều dòng hoặc cột như vậy: hãy dùng --output với tệp có đuôi `.csv`
copy-workbook-damaged = bảng tính bị hỏng nên không thể thêm kết quả vào: hãy lưu lại bằng Excel, hoặc dùng --output với tệp có đuôi `.csv`
copy-loses-formatting = Bản sao chỉ có giá trị của các trang tính đã đối chiếu. Định dạng, công thức và các trang tính khác không được giữ lại.
copy-loses-macros = Các lệnh tự động (`macro`) không được giữ lại. Để giữ chúng, hãy ghi bản sao có đuôi `.xlsm`.
copy-loses-cells = Bản sao chỉ có kết quả, không có các ô của danh sách.
