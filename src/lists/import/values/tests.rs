//! Tests the conversion of cells for each type of column.

use super::*;

fn reader(path: &str, kind: Kind, options: Options) -> Reader {
    Reader::new(path, kind, options).unwrap_or_else(|e| panic!("{path}: {e:?}"))
}

fn plainly(path: &str, kind: Kind) -> Reader {
    reader(path, kind, Options::default())
}

#[test]
fn options_for_other_fields_are_rejected() {
    let dates = Options { dates: Some(vec!["yyyy".into()]), ..Options::default() };
    assert!(Reader::new("religion", Kind::Text, dates).is_err());
    let separator = Options { separator: Some(";".into()), ..Options::default() };
    assert!(Reader::new("religion", Kind::Text, separator).is_err());
    assert!(Reader::new("birth_place", Kind::Part, Options::default()).is_err());
}

#[test]
fn genders_may_be_codes_usual_words_or_words_of_the_mapping() {
    let words = [("♀".to_owned(), "female".to_owned()), ("1".to_owned(), "female".to_owned())].into();
    let gender = reader("gender", Kind::Word, Options { words, ..Options::default() });
    for (text, word) in [
        ("Nam", "male"),
        ("NỮ", "female"),
        ("Nu\u{031B}\u{0303}", "female"),
        ("2", "female"),
        ("0", "unknown"),
        ("Female", "female"),
        ("♀", "female"),
        ("1", "female"),
        ("x", "x"),
    ] {
        assert_eq!(gender.value(text), Ok(Some(json!(word))), "{text}");
    }
}

#[test]
fn whole_name_is_split_by_words() {
    for (path, text, parts) in [
        (
            "birth_name",
            "Nguyễn Thị Thanh Thúy",
            json!({"family": "Nguyễn", "middle": "Thị Thanh", "given": "Thúy"}),
        ),
        ("birth_name", "Nguyễn\u{00A0} Thúy", json!({"family": "Nguyễn", "middle": "", "given": "Thúy"})),
        ("birth_name", "K'Brơi", json!({"given": "K'Brơi"})),
        (FAMILY_AND_MIDDLE, "Trần Thị Ngọc", json!({"family": "Trần", "middle": "Thị Ngọc"})),
        (FAMILY_AND_MIDDLE, "Lê", json!({"family": "Lê", "middle": ""})),
        (MIDDLE_AND_GIVEN, "Thị Ngọc Bích", json!({"middle": "Thị Ngọc", "given": "Bích"})),
    ] {
        assert_eq!(plainly(path, Kind::Part).value(text), Ok(Some(parts)), "{text}");
    }
}

#[test]
fn lists_numbers_and_flags() {
    let separator = Options { separator: Some(";".into()), ..Options::default() };
    let list = reader("old_id_numbers", Kind::List, separator);
    assert_eq!(list.value("271450001; 012345678;"), Ok(Some(json!(["271450001", "012345678"]))));
    assert_eq!(plainly("old_id_numbers", Kind::List).value("a;b"), Ok(Some(json!(["a;b"]))));
    let phones = plainly("phone_numbers", Kind::List);
    assert_eq!(phones.value("0912 345 678/0987654321"), Ok(Some(json!(["0912345678", "0987654321"]))));
    let number = plainly("extensions[0].value.number", Kind::Number);
    assert_eq!((number.value("-7"), number.value("7.5").is_err()), (Ok(Some(json!(-7))), true));
    let words = [("có".to_owned(), "true".to_owned())].into();
    let flag = reader("extensions[0].value.flag", Kind::Flag, Options { words, ..Options::default() });
    assert_eq!((flag.value("Có"), flag.value("x").is_err()), (Ok(Some(json!(true))), true));
}

#[test]
fn empty_and_unknown_cells_have_no_value() {
    let words = [("bỏ".to_owned(), String::new())].into();
    let name = reader("relations[0].name", Kind::Text, Options { words, ..Options::default() });
    for cell in ["", " \u{00A0}", "Chưa có thông tin", "-", "NULL", "Bỏ"] {
        assert_eq!(name.value(cell), Ok(None), "{cell}");
    }
    assert!(name.value("#N/A").is_err() && name.value("=A1").is_err());
}

#[test]
fn workbook_date_is_only_valid_as_a_date() {
    let day = PartialDate { year: 1990, month: 5, day: 17 };
    assert_eq!(plainly("birth_date", Kind::Date).day(day), Ok(Some(json!("1990-05-17"))));
    assert!(plainly("permanent_residence.detail", Kind::Text).day(day).is_err());
}
