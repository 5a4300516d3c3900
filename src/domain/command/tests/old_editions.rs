//! Tests that commands logged under an earlier cluster version still produce their original results, and that records written
//! under such a version work with the current rules.

use ErrorReason::{EventConflict, FieldInvalid, IdentifierTaken, NameCharset};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{PartialDate, Person, PersonName};
use dancu_testkit::fixtures::plain_person;

use super::model::Register;
use super::prelude::*;
use super::{applied, create, import, patch, refused};
use crate::level::HIGHEST;

#[test]
fn each_edition_of_the_rules_keeps_its_decisions() {
    let mut r = Register::default();
    let person = |file: &str, name: &PersonName| Person {
        personal_id: String::new(),
        birth_name: Some(name.clone()),
        residence_file_no: file.into(),
        ..plain_person("Lan", "")
    };
    let whole = plain_person("Lan", "").birth_name.unwrap();
    let alone = PersonName { given: "K'Brơi".into(), ..PersonName::default() };
    for _ in 0..64 {
        applied(&r.write(create(person("HS1", &whole))));
    }
    let cases = [
        (person("HS1", &whole), (EventConflict, "person.residence_file_no")),
        (person("HS-2", &whole), (FieldInvalid, "person.residence_file_no")),
        (person("", &alone), (NameCharset, "person.birth_name.family")),
    ];
    for (person, expected) in cases.clone() {
        assert_eq!(refused(&r.write(create(person))), expected);
    }
    r.counters.level = HIGHEST;
    // Each in another birth year, so that no person seems to be registered already.
    for (year, (person, _)) in (1980..).zip(cases) {
        let birth_date = Some(PartialDate { year, month: 0, day: 0 });
        applied(&r.write(create(Person { birth_date, ..person })));
    }
}

#[test]
fn older_record_is_compared_by_the_current_codes() {
    let mut r = Register::default();
    let of = |code: &str| Person { ethnicity: code.into(), ..plain_person("Lan", "001090000001") };
    applied(&r.write(create(of("04"))));
    r.counters.level = HIGHEST;
    // Hoa had code 04 and now has 06, so this is the same person. Code 04 now means Mường, which contradicts the record.
    assert_eq!(applied(&r.write(import(of("06")))), (1, 1, false));
    assert_eq!(refused(&r.write(import(of("04")))), (IdentifierTaken, "person.personal_id"));
    applied(&r.write(patch(
        Key::PersonUid(1),
        &["religion"],
        Person { religion: "01".into(), ..Person::default() },
        0,
    )));
    let codes = r.history.iter().chain(r.persons.values()).map(|row| row.person.clone().unwrap().ethnicity);
    assert_eq!(codes.collect::<Vec<_>>(), ["04", "06"], "what is history stays as it was written");
}
