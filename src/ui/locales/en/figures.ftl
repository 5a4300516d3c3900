## The age pyramid

figures-men = men
figures-age = age
figures-women = women
figures-gender-unknown = gender unknown: { $count }
