word-birth_date = ngày sinh
word-gender = giới tính
