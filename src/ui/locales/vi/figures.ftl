## The age pyramid

figures-men = nam
figures-age = tuổi
figures-women = nữ
figures-gender-unknown = không rõ giới tính: { $count }
