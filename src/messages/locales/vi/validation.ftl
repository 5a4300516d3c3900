required = chưa nhập mục này
at-most-items = nhiều nhất { $max } mục
