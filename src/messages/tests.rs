//! Tests the rendering of messages, their form on the wire, and the wording of earlier releases. The tests use both a small test
//! catalog and the API's catalog.

use super::*;

const ENGLISH: &str = "\
failed = { $step } failed: { $cause }
fields = may not read { $fields }
rows = { $count ->
    [one] one row
   *[other] { $count } rows
}
untranslated = only in English
";
const VIETNAMESE: &str = "\
failed = { $cause } ({ $step })
fields = không được xem { LOOKUP($fields) }
rows = { $count } dòng
";
static SMALL: Catalog = Catalog::new(
    &[("failed", &["cause", "step"]), ("fields", &["fields"]), ("rows", &["count"]), ("untranslated", &[])],
    &[ENGLISH],
    &[VIETNAMESE],
);

fn message(id: &str, arguments: &[Message]) -> Message {
    Message::new(&SMALL, SMALL.index(id).unwrap(), arguments.to_vec())
}

fn rows(count: impl Argument) -> Message {
    message("rows", &[count.into_message()])
}

fn from_flat(id: &str, flat: &[(String, String)]) -> Option<Message> {
    let argument =
        |wanted: &str| flat.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str());
    Message::from_flat(&[&api::CATALOG, &SMALL], id, &argument)
}

#[test]
fn nested_message_is_rendered_in_the_same_language() {
    let failed = message("failed", &[rows(2), "import".into_message()]);
    assert_eq!(failed.english(), "import failed: 2 rows");
    assert_eq!(failed.render(Language::Vi), "2 dòng (import)");
}

#[test]
fn arguments_are_inserted_unchanged() {
    assert_eq!(rows(1).english(), "one row");
    for text in ["007", "+1", "1.50", "18446744073709551615", "{ $count }", "birth_date", " "] {
        assert_eq!(rows(text).render(Language::Vi), format!("{text} dòng"));
    }
}

#[test]
fn lookup_translates_known_names_and_keeps_others() {
    let fields = message("fields", &["birth_date, no_such_field,GENDER".into_message()]);
    assert_eq!(fields.render(Language::Vi), "không được xem ngày sinh, no_such_field, giới tính");
}

#[test]
fn missing_translation_falls_back_to_english_and_is_reported() {
    assert_eq!(SMALL.text("untranslated").unwrap().render(Language::Vi), "only in English");
    let expected = ["untranslated is missing", "untranslated cannot be rendered in Vi"];
    assert_eq!(SMALL.translation_problems(), expected);
}

#[test]
fn flat_form_round_trips() {
    let failed = message("failed", &[rows(2), "import".into_message()]);
    let flat = failed.arguments();
    let pairs: Vec<(&str, &str)> = flat.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    let expected =
        [("cause", "2 rows"), ("cause-message_id", "rows"), ("cause-count", "2"), ("step", "import")];
    assert_eq!(pairs, expected);
    assert_eq!(from_flat("failed", &flat), Some(failed));
}

#[test]
fn message_of_a_later_version_is_not_guessed() {
    let mut flat = message("failed", &[rows(2), "import".into_message()]).arguments();
    assert_eq!(from_flat("unknown", &flat), None);
    assert_eq!(from_flat("failed", &flat[..3]), None, "an argument is missing");
    "unknown".clone_into(&mut flat[1].1);
    assert_eq!(from_flat("failed", &flat).unwrap().render(Language::Vi), "2 rows (import)");
}

#[test]
fn every_released_message_still_exists_with_its_arguments() {
    for (id, names) in dancu_catalog::signatures([released::SOURCE]).unwrap() {
        let current = api::CATALOG.index(id).map(|index| api::CATALOG.signatures[index].1);
        assert_eq!(current, Some(&names[..]), "{id}");
    }
}

#[test]
fn text_of_an_earlier_release_is_recognized() {
    let message = Message::from(api::AtMostItems { max: 8 });
    assert_eq!(message.released(), "at most 8 items");
    assert_eq!(Message::recognize("at most 8 items"), message);
    assert_eq!(Message::recognize("required"), api::REQUIRED.into());
    for unknown in ["", "required by a later version", "Nguyễn Thị Hoa: 17/05/1990"] {
        assert_eq!(Message::recognize(unknown), Message::verbatim(unknown));
    }
}
