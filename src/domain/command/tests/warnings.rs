//! Tests which writes raise plausibility warnings, and which unusual writes are accepted without one.

use Doubt::{BirthDate, Name, ParentAge, RecordedAlready};
use ErrorReason::{Doubtful, EventConflict};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Adoption, Birth, Correction, CreatePerson, Doubt, Gender, Marriage, NewPersonalId, PartialDate, Person,
    PersonName,
};
use dancu_testkit::fixtures::context;

use super::households::at;
use super::life_events::{event, key, merge, run, run_as};
use super::model::Register;
use super::prelude::*;
use super::{applied, record, refused};
use crate::level::HIGHEST;

pub(crate) const NONE: &[Doubt] = &[];

pub(crate) fn date(text: &str) -> PartialDate {
    let mut parts = text.split('-').map(|part| part.parse().expect("digits"));
    let mut next = || parts.next().unwrap_or_default();
    PartialDate { year: next(), month: next(), day: next() }
}

pub(crate) fn person(name: &str, gender: Gender, born: &str) -> Person {
    let (family, rest) = name.split_once(' ').expect("a family name and others");
    let (middle, given) = rest.rsplit_once(' ').unwrap_or(("", rest));
    let name = PersonName { family: family.into(), middle: middle.into(), given: given.into() };
    Person {
        birth_name: Some(name),
        gender: gender.into(),
        birth_date: Some(date(born)),
        ..Person::default()
    }
}

pub(crate) fn add(person: Person) -> Kind {
    Kind::Create(CreatePerson { person: Some(person), accept_existing: false }.into())
}

/// A birth that states the child's nationality and residence, and for which the registry generates the personal id.
pub(crate) fn born(child: Person, mother: u64, father: u64) -> Kind {
    let child =
        Person { nationalities: vec!["VN".into()], permanent_residence: at("00070", "Số 9"), ..child };
    let parent = |uid| key(uid).filter(|_| uid != 0);
    event(Life::Birth(Birth {
        child: Some(child),
        new_personal_id: Some(NewPersonalId { place_code: "001".into() }),
        mother: parent(mother),
        father: parent(father),
    }))
}

/// A registry on 15 June 2026 under the newest rules, with these people.
pub(crate) fn register(people: impl IntoIterator<Item = Person>) -> Register {
    let mut register = Register::default();
    register.counters.time_ms = 1_781_481_600_000;
    register.counters.level = HIGHEST;
    for person in people {
        applied(&run(&mut register, add(person)));
    }
    register
}

pub(crate) fn confirming(doubts: &[Doubt]) -> RequestContext {
    RequestContext { confirmed: doubts.iter().map(|doubt| (*doubt).into()).collect(), ..context() }
}

/// The warnings for which an interactive write is rejected. Empty if the write is applied.
pub(crate) fn doubts(register: &mut Register, context: RequestContext, write: Kind) -> Vec<Doubt> {
    let context = RequestContext { interactive: true, ..context };
    match run_as(register, context, write).outcome {
        Some(Outcome::Written(_)) => Vec::new(),
        Some(Outcome::Rejected(rejection)) => {
            assert_eq!(rejection.reason(), Doubtful, "{rejection:?}");
            assert!(!rejection.field.is_empty());
            for doubt in rejection.doubts() {
                let name = dancu_proto::error::doubt_name(doubt);
                assert!(rejection.detail.contains(name), "{}", rejection.detail);
                assert!(rejection.detail.contains(&name.to_lowercase()), "{}", rejection.detail);
            }
            rejection.doubts().collect()
        }
        None => panic!("a write has an outcome"),
    }
}

#[test]
fn merging_records_that_differ_needs_confirmation() {
    let mut r = register([
        person("Phan Đình Tùng", Gender::Male, "1991-03-03"),
        person("Hồ Thị Kỷ", Gender::Female, "1955-03-03"),
    ]);
    let outcome = run(&mut r, merge(1, 2));
    assert_eq!(refused(&outcome), (Doubtful, "duplicate"));
    let Some(Outcome::Rejected(rejection)) = outcome.outcome else { panic!("refused") };
    for personal in ["Phan", "Hồ", "1991", "1955"] {
        assert!(!rejection.detail.contains(personal), "{}", rejection.detail);
    }
    // Each warning must be confirmed separately.
    assert_eq!(doubts(&mut r, confirming(&[BirthDate, ParentAge]), merge(1, 2)), [Doubt::Gender, Name]);
    assert_eq!(record(&r, 2).merged_into, 0);
    assert_eq!(doubts(&mut r, confirming(&[BirthDate, Doubt::Gender, Name]), merge(1, 2)), NONE);
    assert_eq!(record(&r, 2).merged_into, 1);
    let by = r.persons[&2].written_by.clone().expect("somebody wrote it");
    assert_eq!(by.confirmed().count(), 3, "the history says what was confirmed");
}

#[test]
fn less_exact_duplicate_is_merged_without_doubt() {
    use Gender::{Female, Unknown};
    #[rustfmt::skip]
    let cases: [(&str, Gender, &str, &[Doubt]); 7] = [
        ("Nguyễn Thị Thúy", Female, "1990-05-17", &[]), ("NGUYỄN THỊ THUÝ", Female, "1990", &[]),
        ("Nguyen Thi Thuy", Unknown, "1990-05", &[]), ("Nguyễn Thị Thúy", Female, "1990-05-11", &[BirthDate]),
        ("Nguyễn Thị Thúy", Female, "1991", &[BirthDate]), ("Nguyễn Thị Hoa", Female, "1990-05-17", &[Name]),
        ("Nguyễn Thị Thúy", Gender::Male, "1990", &[Doubt::Gender]),
    ];
    for (name, gender, born, expected) in cases {
        let mut r = register([person("Nguyễn Thị Thúy", Female, "1990-05-17")]);
        let duplicate = add(person(name, gender, born));
        applied(&run_as(&mut r, confirming(&[RecordedAlready]), duplicate));
        assert_eq!(doubts(&mut r, context(), merge(1, 2)), expected, "{name} {born}");
    }
}

#[test]
fn repeated_birth_is_doubted() {
    let mut r = register([
        person("Lê Thị Mẹ", Gender::Female, "1990-05-17"),
        person("Trần Văn Cha", Gender::Male, "1988"),
        person("Lê Thị Dì", Gender::Female, "1992"),
    ]);
    let boy = |name, born| person(name, Gender::Male, born);
    applied(&run(&mut r, born(boy("Trần Văn Anh", "2026-01-31"), 1, 2)));
    let outcome = run(&mut r, born(boy("Trần Văn Anh", "2026-01-31"), 1, 2));
    assert_eq!(refused(&outcome), (Doubtful, "birth.child"));
    let Some(Outcome::Rejected(rejection)) = outcome.outcome else { panic!("refused") };
    assert_eq!(
        (rejection.person_uid, rejection.detail.contains("person 4")),
        (4, true),
        "the child is named"
    );
    #[rustfmt::skip]
    let cases = [
        // The same child in upper case, a day off, with only the year, without one parent, and without both.
        (boy("TRẦN VĂN ANH", "2026-01-31"), 1, 2, true), (boy("Trần Văn Anh", "2026-02-01"), 1, 2, true),
        (boy("Trần Văn Anh", "2026"), 1, 0, true), (boy("Trần Văn Anh", "2026-01-31"), 0, 2, true),
        (boy("Trần Văn Anh", "2026-01-31"), 0, 0, true),
        // The year was mistyped: a mother does not give two children the same name.
        (boy("Trần Văn Anh", "2021-01-31"), 1, 2, true), (boy("Trần Văn Anh", "2025-01-31"), 1, 0, true),
        // A twin, a cousin, a sister, and a child of the father from another time are other people.
        (boy("Trần Văn Em", "2026-01-31"), 1, 2, false),
        (boy("Trần Văn Anh", "2026-01-31"), 3, 0, false), (boy("Trần Văn Anh", "2021-01-31"), 0, 2, false),
        (person("Trần Văn Anh", Gender::Female, "2018-01-31"), 1, 2, false),
    ];
    for (n, (child, mother, father, again)) in cases.into_iter().enumerate() {
        let expected = if again { &[RecordedAlready] } else { NONE };
        assert_eq!(doubts(&mut r, context(), born(child, mother, father)), expected, "case {n}");
    }
    // Other diacritics may be a typing mistake or the name of a twin, so they are merely unusual.
    for name in ["Tran Van Anh", "Trần Văn Ánh"] {
        let again = || born(boy(name, "2026-01-31"), 1, 2);
        assert_eq!(doubts(&mut r, context(), again()), [Doubt::ProbableDuplicate], "{name}");
        applied(&run(&mut r.clone(), again()));
    }
}

#[test]
fn unnamed_twins_need_confirmation() {
    let mut r = register([person("Lê Thị Mẹ", Gender::Female, "1990-05-17")]);
    let child = || born(person("Lê Bé", Gender::Female, "2026-06-01"), 1, 0);
    assert_eq!(doubts(&mut r, context(), child()), NONE);
    assert_eq!(doubts(&mut r, confirming(&[ParentAge]), child()), [RecordedAlready]);
    assert_eq!(doubts(&mut r, confirming(&[RecordedAlready]), child()), NONE);
    assert_eq!(r.counters.persons, 3);
}

#[test]
fn repeated_record_without_an_id_is_doubted() {
    let lan = || person("Trần Thị Lan", Gender::Female, "1990-05-17");
    let with_cmnd = |number: &str| Person { old_id_numbers: vec![number.into()], ..lan() };
    let mut r = register([with_cmnd("012345678")]);
    #[rustfmt::skip]
    let cases = [
        (lan(), true), (with_cmnd("012345678"), true),
        (Person { phone_numbers: vec!["0901234567".into()], ..lan() }, true),
        // Namesakes whom another field distinguishes.
        (with_cmnd("012345679"), false), 
        (Person { gender: Gender::Male.into(), ..lan() }, false), (person("Trần Thị Lan", Gender::Female, "1990-05-18"), false),
        (person("Trần Thị Lân", Gender::Female, "1990-05-17"), false),
        (Person { personal_id: "001190000001".into(), ..lan() }, false),
    ];
    for (n, (person, again)) in cases.into_iter().enumerate() {
        // Each is compared with the first one alone.
        let mut r = r.clone();
        let expected = if again { &[RecordedAlready] } else { NONE };
        assert_eq!(doubts(&mut r, context(), add(person)), expected, "case {n}");
    }
    applied(&run_as(&mut r, confirming(&[RecordedAlready]), add(lan())));
}

#[test]
fn unlikely_age_of_a_parent_is_doubted() {
    #[rustfmt::skip]
    let cases = [
        // Birth dates of the parent and the child.
        (Gender::Female, "2020", "2023-06-01", true), (Gender::Female, "2014-07-01", "2026-06-01", true),
        (Gender::Female, "2014-06-01", "2026-06-01", false), (Gender::Female, "2014", "2026-01-01", false),
        (Gender::Female, "1970-06-02", "2026-06-01", false), (Gender::Female, "1970-05-31", "2026-06-01", true),
        (Gender::Female, "1950", "2026-06-01", true), (Gender::Male, "1950", "2026-06-01", false),
        (Gender::Male, "1944", "2026-06-01", true), (Gender::Male, "2018", "2026-06-01", true),
        // A birth that is registered late.
        (Gender::Female, "1935", "1955-03-01", false),
    ];
    for (gender, parent, child, is_unlikely) in cases {
        let mut r = register([person("Lê Văn Một", gender, parent)]);
        let (mother, father) = if gender == Gender::Female { (1, 0) } else { (0, 1) };
        let expected = if is_unlikely { &[ParentAge] } else { NONE };
        let birth = || born(person("Lê Bé", Gender::Female, child), mother, father);
        assert_eq!(doubts(&mut r, context(), birth()), expected, "{gender:?} {parent} {child}");
        if is_unlikely {
            assert_eq!(doubts(&mut r, confirming(&[ParentAge]), birth()), NONE);
        }
    }
}

#[test]
fn corrections_and_adoptions_with_an_unlikely_parent_need_confirmation() {
    let mut r = register([
        person("Lê Thị Mẹ", Gender::Female, "1990"),
        person("Lê Thị Bà", Gender::Female, "1950"),
        person("Lê Thị Chị", Gender::Female, "2018"),
    ]);
    applied(&run(&mut r, born(person("Lê Văn Con", Gender::Male, "2020-01-01"), 1, 0)));
    let corrected = |year: u32| {
        let birth_date = Some(PartialDate { year, month: 0, day: 0 });
        event(Life::Correction(Correction { person: key(1), birth_date, ..Correction::default() }))
    };
    assert_eq!(doubts(&mut r, context(), corrected(2015)), [ParentAge]);
    // Rejected whatever is confirmed.
    let all = || confirming(&[ParentAge, RecordedAlready, BirthDate, Doubt::Gender, Name]);
    assert_eq!(refused(&run_as(&mut r, all(), corrected(2022))).0, EventConflict);
    assert_eq!(refused(&run_as(&mut r, all(), merge(1, 4))).0, EventConflict);
    let adopted = |mother| {
        event(Life::Adoption(Adoption { child: key(4), mother: key(mother), ..Adoption::default() }))
    };
    assert_eq!(doubts(&mut r, context(), adopted(3)), [ParentAge, Doubt::AdopterAge, Doubt::MotherReplaced]);
    assert_eq!(doubts(&mut r, context(), adopted(2)), [Doubt::MotherReplaced], "a grandmother may");
}

#[test]
fn births_of_one_mother_are_nine_months_apart() {
    let mother = || [person("Ngô Thị Mẫu", Gender::Female, "1995-05-17")];
    #[rustfmt::skip]
    let cases = [
        // The birth dates of the first and the second child, and whether they raise a warning.
        ("2026-01-10", "2026-01-15", true), ("2026-01-10", "2026-04-15", true), ("2026-04-15", "2026-01-10", true),
        ("2025-09-20", "2026-05-01", true), ("2025-10", "2026-02", true),
        // Twins around midnight, children a year apart, and dates that do not decide it.
        ("2026-01-10", "2026-01-10", false), ("2025-12-31", "2026-01-01", false), ("2025-01-10", "2026-01-10", false),
        ("2025-08-20", "2026-05-30", false), ("2025", "2026-05-30", false), ("2026-01", "2026-01-15", false),
    ];
    for (first, second, is_doubt) in cases {
        let mut r = register(mother());
        applied(&run(&mut r, born(person("Lê Văn Anh", Gender::Male, first), 1, 0)));
        let again = || born(person("Lê Văn Út", Gender::Male, second), 1, 0);
        let expected = if is_doubt { &[Doubt::BirthInterval] } else { NONE };
        assert_eq!(doubts(&mut r, context(), again()), expected, "{first}, {second}");
        if is_doubt {
            assert_eq!(doubts(&mut r, confirming(&[Doubt::BirthInterval]), again()), NONE);
        }
    }
    // A corrected birth date is also checked against the siblings. A father may have children with two mothers.
    let mut r = register([mother(), [person("Lê Văn Cha", Gender::Male, "1990")]].concat());
    applied(&run(&mut r, born(person("Lê Văn Anh", Gender::Male, "2024-01-10"), 1, 2)));
    applied(&run(&mut r, born(person("Lê Văn Em", Gender::Male, "2026-01-10"), 1, 2)));
    applied(&run(&mut r, born(person("Lê Văn Ba", Gender::Male, "2026-03-10"), 0, 2)));
    let birth_date = Some(date("2024-05-10"));
    let correction = Correction {
        person: key(4),
        birth_date,
        personal_id: "001224000009".into(),
        ..Correction::default()
    };
    assert_eq!(doubts(&mut r, context(), event(Life::Correction(correction))), [Doubt::BirthInterval]);
}

#[test]
fn father_of_a_wifes_child_is_her_husband() {
    let mut r = register([
        person("Ngô Thị Mẫu", Gender::Female, "1995"),
        person("Lê Văn Chồng", Gender::Male, "1990"),
        person("Vũ Văn Kia", Gender::Male, "1991"),
    ]);
    let child = |born| person(if born == "2026-03-01" { "Lê Bé" } else { "Lê Cả" }, Gender::Female, born);
    assert_eq!(doubts(&mut r, context(), born(child("2018-03-01"), 1, 3)), NONE, "she is single");
    let marriage = Marriage { one: key(1), other: key(2), on: Some(date("2020-05-01")), unregistered: None };
    applied(&run(&mut r, event(Life::Marriage(marriage))));
    assert_eq!(doubts(&mut r, context(), born(child("2026-03-01"), 1, 3)), [Doubt::OtherFather]);
    assert_eq!(doubts(&mut r, context(), born(child("2026-03-01"), 1, 2)), NONE);
    let earlier = || born(person("Lê Hai", Gender::Male, "2019-12-01"), 1, 3);
    assert_eq!(doubts(&mut r, context(), earlier()), NONE, "born before the marriage");
}

/// Law 52/2010/QH12 articles 8 and 14.
#[test]
fn ages_at_an_adoption() {
    #[rustfmt::skip]
    let cases = [
        // Birth dates of the adopter and the child, on 15 June 2026.
        ("1990-06-15", "2010-06-15", false), ("1990-06-16", "2010-06-15", true), ("1990", "2010", false),
        ("1960", "2010-06-14", true), ("1960", "2009", true), ("1960", "2010-06-16", false),
    ];
    for (adopter, child, is_doubt) in cases {
        let mut r =
            register([person("Lê Thị Nuôi", Gender::Female, adopter), person("Vũ Con", Gender::Male, child)]);
        let adoption =
            event(Life::Adoption(Adoption { child: key(2), mother: key(1), ..Adoption::default() }));
        let expected = if is_doubt { &[Doubt::AdopterAge] } else { NONE };
        assert_eq!(doubts(&mut r, context(), adoption), expected, "{adopter}, {child}");
    }
    // A stepfather, eleven years older than a girl of 17.
    let mut r = register([
        person("Lê Thị Mẹ", Gender::Female, "1985"),
        person("Vũ Văn Dượng", Gender::Male, "1998-01-01"),
    ]);
    applied(&run_as(
        &mut r,
        confirming(&[ParentAge]),
        born(person("Lê Con", Gender::Female, "2009-01-01"), 1, 0),
    ));
    let marriage = Marriage { one: key(1), other: key(2), on: Some(date("2020-05-01")), unregistered: None };
    applied(&run(&mut r, event(Life::Marriage(marriage))));
    let adoption = event(Life::Adoption(Adoption { child: key(3), father: key(2), ..Adoption::default() }));
    assert_eq!(doubts(&mut r, context(), adoption), [ParentAge], "for a father of eleven years alone");
}

#[test]
fn child_inherits_values_shared_by_its_parents() {
    let origin = |code: &str| Some(dancu_testkit::fixtures::address(code, ""));
    let of = |name: &str, gender, ethnicity: &str, code: &str| Person {
        ethnicity: ethnicity.into(),
        place_of_origin: origin(code),
        ..person(name, gender, "1990")
    };
    let mut r = register([
        of("Lò Thị Mẹ", Gender::Female, "03", "11"),
        of("Lò Văn Cha", Gender::Male, "03", "14"),
        of("Lê Văn Kinh", Gender::Male, "01", "11"),
    ]);
    let child = || person("Lò Bé", Gender::Female, "2026-03-01");
    let stated = Person { ethnicity: "02".into(), place_of_origin: origin("01"), ..child() };
    for (mother, father, child, ethnicity, place) in [
        (1, 2, child(), "03", None),
        (1, 3, child(), "", origin("11")),
        (1, 0, child(), "03", origin("11")),
        (0, 0, child(), "", None),
        (1, 2, stated, "02", origin("01")),
    ] {
        applied(&run_as(&mut r, confirming(&[RecordedAlready]), born(child, mother, father)));
        let child = record(&r, r.counters.persons);
        assert_eq!(
            (child.ethnicity.as_str(), child.place_of_origin),
            (ethnicity, place),
            "{mother}, {father}"
        );
    }
}

/// The first release had no plausibility warnings.
#[test]
fn earlier_rules_raise_no_doubts_and_keep_no_confirmation() {
    let mut r = register([person("Lê Thị Mẹ", Gender::Female, "2020")]);
    r.counters.level = 0;
    let child = || born(person("Lê Bé", Gender::Female, "2023-06-01"), 1, 0);
    for _ in 0..2 {
        applied(&run_as(&mut r, confirming(&[ParentAge]), child()));
    }
    applied(&run(&mut r, merge(2, 3)));
    assert!(r.persons.values().all(|row| row.written_by == Some(context())));
}
