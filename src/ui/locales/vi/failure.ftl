## Files and input

file-unreadable = không đọc được { $path }: { $error }
file-unwritable = không ghi được { $path }: { $error }
output-unwritable = không ghi được kết quả: { $error }
input-malformed-field = { $field }: { $cause }
file-unwritable-target = không ghi được { $path }: { $error }
