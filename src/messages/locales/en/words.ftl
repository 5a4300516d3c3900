word-birth_date = birth date
word-gender = gender
