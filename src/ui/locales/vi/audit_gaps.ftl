## Parts of the audit trail that were lost

audit-lost-known = nhật ký truy cập thiếu bản ghi của { $nodes } { $period }; đã mất ít nhất { $count } bản ghi
audit-lost-possible = nhật ký truy cập có thể thiếu bản ghi của { $nodes } { $period }; phần cuối nhật ký đã mất trước khi khôi phục cụm
audit-lost-between = từ { $from } đến { $until }
audit-lost-before = trước { $until }
audit-lost-node = nút { $id }
audit-lost-named-node = nút { $id } ({ $name })
