### Errors in a process's certificates and configuration. Nodes never send them. `$error` is a message of the operating system.

tls-certificate-required = nút này yêu cầu chứng thư: hãy đặt DANCU_TLS hoặc --tls là thư mục chứng thư
tls-file-unreadable = không đọc được { $path }: { $error }. Lệnh `dancu certs issue` tạo thư mục chứng thư
config-file-unreadable = không đọc được tệp cấu hình { $path }: { $error }; hãy nêu một tệp có sẵn bằng --config
