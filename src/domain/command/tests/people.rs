//! Tests the rules that cluster version 4 added for people: nationalities, dates of moves, what a newborn inherits, and probable
//! duplicates.

use Doubt::{NoNationality, NoResidence, ProbableDuplicate};
use ErrorReason::{DateInvalid, FieldInvalid, FieldMaskInvalid, IdentifierTaken, RevisionConflict};
use Gender::{Female, Male};
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AccessPolicy, Address, Agency, Attribute, Birth, Claim, Death, Doubt, Gender, HouseholdRole, LegalBasis,
    Move, Mover, NewPersonalId, Operation, PartialDate, PersonField, RelatedPerson, RelationKind,
    ResidenceKind, UnitEdition, Verdict, Write, WriteOutcome,
};
use dancu_proto::store::PutPolicyItem;
use dancu_proto::store::put_policy_item::Item;
use dancu_testkit::fixtures::context;

use super::households::at;
use super::life_events::{TODAY, event, key, run, run_as};
use super::marriages::marries;
use super::model::Register;
use super::prelude::*;
use super::warnings::{NONE, add, confirming, date, doubts, person, register};
use super::{applied, create, import, patch, record, refused, update};
use crate::level::HIGHEST;
use crate::{editions, matching};

fn lan() -> Person {
    person("Trần Thị Lan", Female, "1990-05-17")
}

fn national(codes: &str, person: Person) -> Person {
    Person { nationalities: codes.split_whitespace().map(str::to_owned).collect(), ..person }
}

fn living(home: Option<Address>, person: Person) -> Person {
    Person { permanent_residence: home, ..person }
}

fn numbered(serial: u32, person: Person) -> Person {
    Person { personal_id: format!("001190{serial:06}"), ..person }
}

/// A registry at cluster version 1.
fn before_upgrade() -> Register {
    let mut r = register([]);
    r.counters.level = 1;
    r
}

fn notices(outcome: &WriteOutcome) -> Vec<Doubt> {
    match &outcome.outcome {
        Some(Outcome::Written(written)) => written.unusual().collect(),
        other => panic!("not written: {other:?}"),
    }
}

/// The notices for a write of an agency that is limited to these provinces and may read every field except `hidden`.
fn notices_for(r: &mut Register, provinces: &[&str], hidden: Option<PersonField>, write: Kind) -> Vec<Doubt> {
    let all = (1..100).filter_map(|number| PersonField::try_from(number).ok());
    let policy = AccessPolicy {
        name: "p".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        sensitive: true,
        read: all.filter(|field| Some(*field) != hidden).map(i32::from).collect(),
        operations: vec![Operation::Birth.into(), Operation::Create.into()],
        ..AccessPolicy::default()
    };
    let provinces = provinces.iter().map(|code| (*code).to_owned()).collect();
    let agency =
        Agency { agency_id: "WARD".into(), policies: vec!["p".into()], provinces, ..Agency::default() };
    for item in [Item::Policy(policy), Item::Agency(agency)] {
        r.run(Op::PutPolicy(PutPolicyItem { item: Some(item) }));
    }
    let context = Some(RequestContext { agency_id: "WARD".into(), ..context() });
    let op = Some(Op::Write(Write { write: Some(write) }));
    let Ok(decision) = decide(r, r.counters, &Command { context, op, licensed: true, ..Command::default() });
    r.execute(&decision);
    match decision.reply.reply {
        Some(reply::Reply::Write(outcome)) => notices(&outcome),
        other => panic!("not authorized: {other:?}"),
    }
}

/// The verdict on the claim that a person is Vietnamese.
fn is_vietnamese(r: &Register, uid: u64) -> Verdict {
    let person = editions::reworded(&r.persons[&uid], r.counters.level).unwrap_or_else(|| record(r, uid));
    let value = Some(Value::Text("VN".into()));
    let claim = Claim { attribute: Attribute::Nationality.into(), value, ..Claim::default() };
    let canonical = |_| dancu_proto::registry::MatchStrength::Canonical;
    matching::verify_within(&person, &[claim], &canonical, r.counters.level)[0].verdict()
}

#[test]
fn only_a_record_from_before_the_upgrade_is_vietnamese_by_default() {
    let mut r = before_upgrade();
    applied(&r.write(create(numbered(1, lan()))));
    assert_eq!(is_vietnamese(&r, 1), Verdict::Match);
    let stateless = || create(numbered(3, national("XXA", lan())));
    assert_eq!(refused(&r.write(stateless())), (FieldInvalid, "person.nationalities[0]"));
    r.counters.level = HIGHEST;
    applied(&r.write(create(numbered(2, lan()))));
    applied(&r.write(stateless()));
    let verdicts = [1, 2, 3].map(|uid| is_vietnamese(&r, uid));
    assert_eq!(verdicts, [Verdict::Match, Verdict::NotAvailable, Verdict::NoMatch]);
    // Stating the nationality changes nothing, and any other change stores it.
    assert!(!applied(&r.write(patch(Key::PersonUid(1), &["nationalities"], national("VN", lan()), 0))).2);
    let religion = Person { religion: "01".into(), ..Person::default() };
    applied(&r.write(patch(Key::PersonUid(1), &["religion"], religion, 0)));
    assert_eq!(record(&r, 1).nationalities, ["VN"]);
    // That is not a change which someone who read the earlier version has missed.
    let dual = patch(Key::PersonUid(1), &["nationalities"], national("VN FR", lan()), 0).write.unwrap();
    let seen = RequestContext { seen_revision: 1, request_id: "r-2".into(), ..context() };
    applied(&run_as(&mut r, seen, dual));
}

#[test]
fn repeated_import_recognizes_its_people_after_the_upgrade() {
    let mut r = before_upgrade();
    let french = person("Lê Thị Mai", Female, "1990");
    let file =
        [numbered(1, lan()), person("Vũ Văn Ba", Male, "1970"), numbered(3, national("FR", french.clone()))];
    for person in file.clone() {
        applied(&r.write(import(person)));
    }
    r.counters.level = HIGHEST;
    // The next version of a record stores the nationality.
    r.write(patch(Key::PersonUid(1), &["religion"], Person { religion: "01".into(), ..lan() }, 0));
    r.write(patch(Key::PersonUid(1), &["religion"], lan(), 0));
    for (uid, person) in (1..).zip(file) {
        let (found, _, changed) = applied(&r.write(import(person)));
        assert_eq!((found, changed), (uid, false));
    }
    assert!(!applied(&r.write(import(national("VN", person("Vũ Văn Ba", Male, "1970"))))).2);
    assert_eq!(refused(&r.write(import(numbered(3, french)))).0, IdentifierTaken);
}

#[test]
fn meaningless_nationality_is_kept_but_cannot_be_added() {
    let mut r = before_upgrade();
    applied(&r.write(create(numbered(1, national("XX", lan())))));
    r.counters.level = HIGHEST;
    applied(&r.write(update(Key::PersonUid(1), numbered(1, national("XX FR", lan())), 0)));
    for code in ["XX", "ZZ", "QM", "AA"] {
        let outcome = r.write(create(numbered(2, national(code, lan()))));
        assert_eq!(refused(&outcome), (FieldInvalid, "person.nationalities[0]"), "{code}");
    }
    applied(&r.write(create(numbered(2, national("XK QA", lan())))));
}

/// A permanent move of person 1.
pub(crate) fn moves_to(detail: &str, since: Option<&str>) -> Kind {
    event(Life::Move(Move {
        movers: vec![Mover { person: key(1), household_role: 0 }],
        to: at("00070", detail),
        kind: ResidenceKind::Permanent.into(),
        since: since.map(date),
        ..Move::default()
    }))
}

fn moved_on(r: &Register) -> Option<PartialDate> {
    record(r, 1).permanent_residence_since
}

#[test]
fn permanent_move_stores_its_date() {
    let mut r = register([lan()]);
    applied(&run(&mut r, moves_to("Số 1", Some("2026-03-01"))));
    assert_eq!(moved_on(&r), Some(date("2026-03-01")));
    assert!(!applied(&run(&mut r, moves_to("Số 1", None))).2, "the same home keeps its date");
    assert_eq!(doubts(&mut r, context(), moves_to("Số 1", Some("2026-02-01"))), [Doubt::ActCorrected]);
    let earlier = || moves_to("Số 2", Some("2026-01-31"));
    assert_eq!(doubts(&mut r, context(), earlier()), [Doubt::EarlierFact]);

    applied(&run(&mut r, moves_to("Số 1", Some("2026-01-01"))));
    applied(&run(&mut r, earlier()));
    for since in ["2026-07-01", "1990-05-16"] {
        assert_eq!(refused(&run(&mut r, moves_to("Số 3", Some(since)))), (DateInvalid, "move.since"));
    }
    // At 17:00 UTC, the next day has begun in Viet Nam.
    r.counters.time_ms += 17 * 3_600_000;
    applied(&run(&mut r, moves_to("Số 3", None)));
    assert_eq!(moved_on(&r), Some(PartialDate { day: TODAY.day + 1, ..TODAY }));
}

#[test]
fn date_of_a_move_waits_for_version_4() {
    let mut r = before_upgrade();
    applied(&r.write(create(lan())));
    assert_eq!(refused(&run(&mut r, moves_to("Số 1", Some("2026-03-01")))), (FieldInvalid, "move.since"));
    applied(&run(&mut r, moves_to("Số 1", None)));
    assert_eq!(moved_on(&r), None);
    let dated = Person { permanent_residence_since: Some(TODAY), ..record(&r, 1) };
    assert_eq!(refused(&r.write(update(Key::PersonUid(1), dated.clone(), 0))).0, FieldInvalid);
    let outcome = r.write(patch(Key::PersonUid(1), &["permanent_residence_since"], dated, 0));
    assert_eq!(refused(&outcome).0, FieldMaskInvalid);
}

#[test]
fn date_of_a_move_lasts_as_long_as_the_home() {
    const ADDRESS: &str = "permanent_residence";
    const DATE: &str = "permanent_residence_since";
    let mut moved = register([lan()]);
    applied(&run(&mut moved, moves_to("Số 1", Some("2026-03-01"))));
    let (old, new) = (moved_on(&moved), Some(TODAY));
    let sent =
        |detail, since| Person { permanent_residence_since: since, ..living(at("00070", detail), lan()) };
    let updated = |person| update(Key::PersonUid(1), person, 0);
    let patched = |paths: &[&str], person| patch(Key::PersonUid(1), paths, person, 0);
    let cases = [
        (updated(sent("Số 1", None)), old),
        (updated(sent("Số 1, tổ 3", None)), old),
        (updated(sent("Số 2", None)), None),
        (updated(sent("Số 2", old)), None),
        (updated(sent("Số 2", new)), new),
        (updated(Person { permanent_residence_since: old, ..lan() }), None),
        (patched(&["religion"], sent("Số 2", new)), old),
        (patched(&[ADDRESS], sent("Số 1", None)), old),
        (patched(&[ADDRESS], sent("Số 2", None)), None),
        (patched(&[ADDRESS], sent("Số 2", new)), new),
        (patched(&[ADDRESS, DATE], sent("Số 2", old)), old),
        (patched(&[DATE], lan()), None),
    ];
    for (n, (write, expected)) in cases.into_iter().enumerate() {
        let mut r = moved.clone();
        applied(&r.write(write));
        assert_eq!(moved_on(&r), expected, "case {n}");
    }
    let future = updated(sent("Số 1", Some(date("2027"))));
    assert_eq!(refused(&moved.write(future)), (DateInvalid, "person.permanent_residence_since"));
    let seen = RequestContext { seen_revision: 1, request_id: "r-2".into(), ..context() };
    let outcome = run_as(&mut moved, seen, moves_to("Số 1", Some("2026-02-01")));
    assert_eq!(refused(&outcome), (RevisionConflict, "move.permanent_residence"));
}

fn baby() -> Person {
    person("Lê Văn Tí", Male, "2026-06-01")
}

fn father() -> Person {
    person("Lê Văn Cha", Male, "1988")
}

/// A birth without a personal id. A parent whose uid is 0 is unknown.
fn birth(child: Person, mother: u64, father: u64) -> Kind {
    let [mother, father] = [mother, father].map(|uid| key(uid).filter(|_| uid != 0));
    event(Life::Birth(Birth { child: Some(child), mother, father, new_personal_id: None }))
}

#[test]
fn newborn_is_vietnamese_where_the_law_says_so() {
    #[rustfmt::skip]
    let cases = [
        // The nationalities of the mother and the father, whether the birth was in Viet Nam, and whether the child is a citizen.
        (Some("VN"), Some("FR VN"), false, true), (Some("VN"), None, false, true),
        (Some("VN"), Some("XXA"), false, true), (Some("XXA"), Some("VN"), false, true),
        (Some("XXA"), Some("XXA"), true, true), (Some("XXA"), None, true, true),
        (Some("XXA"), Some("XXA"), false, false), (Some("VN"), Some("FR"), true, false),
        (Some("VN"), Some("XXX"), true, false), (Some("VN"), Some(""), true, false),
        (Some("FR"), Some("FR"), true, false), (None, Some("VN"), true, false), (None, None, true, false),
    ];
    for (n, (of_mother, of_father, is_born_here, is_citizen)) in cases.into_iter().enumerate() {
        let parent =
            |codes: Option<&str>, it| living(at("00070", "Số 9"), national(codes.unwrap_or_default(), it));
        let mut r = register([parent(of_mother, lan()), parent(of_father, father())]);
        let child = Person { birth_place: at("01", "").filter(|_| is_born_here), ..baby() };
        let raised =
            notices(&run(&mut r, birth(child, of_mother.map_or(0, |_| 1), of_father.map_or(0, |_| 2))));
        let found = (record(&r, 3).nationalities.concat(), raised.contains(&NoNationality));
        assert_eq!(found, (if is_citizen { "VN" } else { "" }.to_owned(), !is_citizen), "case {n}");
    }
    let mut r = register([national("VN", lan())]);
    let kind = RelationKind::Father.into();
    let foreigner =
        RelatedPerson { kind, name: "Jean".into(), nationality: "FR".into(), ..RelatedPerson::default() };
    let child = Person { relations: vec![foreigner], ..baby() };
    assert_eq!(doubts(&mut r, context(), birth(child, 1, 0)), [NoNationality, NoResidence]);
    applied(&run(&mut r, birth(national("FR", baby()), 1, 0)));
    assert_eq!(record(&r, 2).nationalities, ["FR"]);
}

#[test]
fn husband_who_is_not_given_as_the_father_counts_for_the_nationality() {
    let mother = || national("VN", living(at("00070", "Số 9"), lan()));
    let expected = |follows| if follows { NONE } else { &[NoNationality] };
    for (code, follows) in [("US", false), ("", false), ("XXA", true), ("VN", true)] {
        let (kind, nationality) = (RelationKind::Spouse.into(), code.to_owned());
        let stated =
            RelatedPerson { kind, name: "John Smith".into(), nationality, ..RelatedPerson::default() };
        let unregistered = register([Person { relations: vec![stated], ..mother() }]);
        let mut linked = register([mother(), national(code, father())]);
        applied(&run(&mut linked, marries(1, 2, "2020")));
        assert_eq!(
            notices_for(&mut linked.clone(), &["01"], None, birth(baby(), 1, 0)),
            expected(false),
            "he lives elsewhere"
        );
        for (mut r, child) in [(unregistered, 2), (linked, 3)] {
            assert_eq!(notices(&run(&mut r, birth(baby(), 1, 0))), expected(follows), "{code}");
            assert_eq!(record(&r, child).nationalities.is_empty(), !follows, "{code}");
        }
    }
}

/// A Vietnamese person in a household in Hà Nội.
fn member(detail: &str, file: &str, role: HouseholdRole, person: Person) -> Person {
    let person = national("VN", living(at("00070", detail), person));
    Person { residence_file_no: file.into(), household_role: role.into(), ..person }
}

#[test]
fn newborn_lives_with_its_parents() {
    use HouseholdRole::{Child, Grandchild, Head, OtherRelative, Spouse, Unrelated, Unspecified};
    #[rustfmt::skip]
    let cases = [
        // The home, household and role of the mother, the father and the child.
        (("Số 9", "HK1", Spouse), ("Số 9", "HK1", Head), ("Số 9", "HK1", Child)),
        (("Số 9", "HK1", OtherRelative), ("9", "HK1", Child), ("Số 9", "HK1", Grandchild)),
        (("Số 9", "HK1", Unrelated), ("Số 9", "", Unspecified), ("Số 9", "HK1", Unrelated)),
        (("Số 9", "HK1", Head), ("Số 9", "HK2", Head), ("Số 9", "", Unspecified)),
        (("Số 9", "HK1", Head), ("Số 10", "HK2", Head), ("", "", Unspecified)),
    ];
    for (n, (hers, his, expected)) in cases.into_iter().enumerate() {
        let mut r = register([member(hers.0, hers.1, hers.2, lan()), member(his.0, his.1, his.2, father())]);
        let raised = notices(&run(&mut r, birth(baby(), 1, 2)));
        let child = record(&r, 3);
        let home = child.permanent_residence.clone().unwrap_or_default().detail;
        assert_eq!(
            (home.as_str(), child.residence_file_no.as_str(), child.household_role()),
            expected,
            "case {n}"
        );
        assert_eq!(raised, if home.is_empty() { &[NoResidence] } else { NONE }, "case {n}");
    }
    let apart = register([member("Số 9", "HK1", Head, lan()), member("Số 10", "HK2", Head, father())]);
    let mut r = apart.clone();
    applied(&run(&mut r, birth(Person { residence_file_no: "HK2".into(), ..baby() }, 1, 2)));
    assert_eq!(record(&r, 3).permanent_residence, at("00070", "Số 10"), "the household decides");
    let mut r = apart.clone();
    applied(&run(&mut r, event(Life::Death(Death { person: key(1), on: Some(TODAY), missing: false }))));
    applied(&run(&mut r, birth(baby(), 1, 2)));
    assert_eq!(record(&r, 3).residence_file_no, "HK2", "the mother has died");
    let adult = birth(person("Lê Văn Lớn", Male, "2008-06-01"), 1, 0);
    assert_eq!(doubts(&mut apart.clone(), context(), adult), [NoResidence]);
    let mut r = apart;
    r.counters.level = 1;
    assert_eq!(notices(&run(&mut r, birth(baby(), 1, 0))), NONE);
    assert!(record(&r, 3).nationalities.is_empty() && record(&r, 3).permanent_residence.is_none());
}

#[test]
fn newborn_inherits_nothing_that_the_writer_may_not_read() {
    let mother =
        Person { current_residence: at("79", ""), ..member("Số 9", "HK1", HouseholdRole::Head, lan()) };
    #[rustfmt::skip]
    let cases: [(&[&str], _, &[Doubt], &str); 6] = [
        (&["01"], Some(PersonField::Relations), &[NoNationality], "HK1"),
        (&["01"], None, NONE, "HK1"),
        (&["01"], Some(PersonField::Nationalities), &[NoNationality], "HK1"),
        (&["01"], Some(PersonField::PermanentResidence), &[NoResidence], ""),
        (&["01"], Some(PersonField::ResidenceFileNo), NONE, ""),
        (&["79"], None, &[NoResidence], ""),
    ];
    for (n, (provinces, hidden, expected, file)) in cases.into_iter().enumerate() {
        let mut r = register([mother.clone()]);
        assert_eq!(notices_for(&mut r, provinces, hidden, birth(baby(), 1, 0)), expected, "case {n}");
        assert_eq!(record(&r, 2).residence_file_no, file, "case {n}");
    }
}

#[test]
fn place_of_birth_registration_follows_from_the_personal_id() {
    use UnitEdition::{V34, V63};
    for (code, stated, expected) in [
        ("001", None, Some(("01", V34))),
        ("027", None, Some(("27", V63))),
        ("286", None, None),
        ("001", at("00070", ""), Some(("00070", V34))),
    ] {
        let mut r = register([]);
        let child = Some(Person { birth_registration_place: stated, ..baby() });
        let new_personal_id = Some(NewPersonalId { place_code: code.into() });
        applied(&run(&mut r, event(Life::Birth(Birth { child, new_personal_id, ..Birth::default() }))));
        let place = record(&r, 1).birth_registration_place;
        assert_eq!(place.as_ref().map(|it| (it.unit_code.as_str(), it.unit_edition())), expected, "{code}");
    }
}

fn with_cmnd(serial: u32) -> Person {
    Person { old_id_numbers: vec!["271450001".into()], ..numbered(serial, living(at("01", ""), lan())) }
}

#[test]
fn second_record_with_its_own_personal_id_is_a_probable_duplicate() {
    let first = register([with_cmnd(1)]);
    let mut r = first.clone();
    let outcome = run_as(&mut r, RequestContext { interactive: true, ..context() }, add(with_cmnd(2)));
    let why = outcome.rejection().expect("an officer is asked");
    assert_eq!((why.doubts().collect::<Vec<_>>(), why.person_uid), (vec![ProbableDuplicate], 1));
    assert!(why.detail.contains(". The existing record is person 1."), "{}", why.detail);
    assert_eq!(doubts(&mut r, confirming(&[ProbableDuplicate]), add(with_cmnd(2))), NONE);
    assert_eq!(notices(&first.clone().write(create(with_cmnd(2)))), [ProbableDuplicate]);
    assert_eq!(notices(&first.clone().write(create(numbered(2, lan())))), NONE, "a mere namesake");
    assert_eq!(notices(&first.clone().write(import(with_cmnd(2)))), NONE);
    let mut r = first;
    r.counters.level = 1;
    assert_eq!(notices(&r.write(create(with_cmnd(2)))), NONE);
}

#[test]
fn probable_duplicate_is_found_by_a_linked_or_stated_mother() {
    let mother = numbered(1, member("Số 9", "", HouseholdRole::Unspecified, lan()));
    let child = |serial: u32| Person { personal_id: format!("001226{serial:06}"), ..baby() };
    let stating = |serial, name: &str| {
        let stated = RelatedPerson {
            kind: RelationKind::Mother.into(),
            name: name.into(),
            ..RelatedPerson::default()
        };
        add(Person { relations: vec![stated], ..child(serial) })
    };
    let cases: [(_, _, &[Doubt]); 4] = [
        (stating(1, "Trần Thị Lan"), stating(2, "Trần Thị Lan"), &[ProbableDuplicate]),
        (stating(1, "Trần Thị Lan"), birth(child(2), 1, 0), &[ProbableDuplicate]),
        (birth(child(1), 1, 0), stating(2, "Trần Thị Lan"), &[ProbableDuplicate]),
        (birth(child(1), 1, 0), stating(2, "Trần Thị Mai"), NONE),
    ];
    for (n, (first, second, expected)) in cases.into_iter().enumerate() {
        let mut r = register([mother.clone()]);
        applied(&run(&mut r, first));
        assert_eq!(doubts(&mut r, context(), second), expected, "case {n}");
    }
}

#[test]
fn probable_duplicate_reveals_no_hidden_record() {
    let raised =
        |province, hidden| notices_for(&mut register([with_cmnd(1)]), &[province], hidden, add(with_cmnd(2)));
    assert_eq!(raised("01", None), [ProbableDuplicate]);
    assert_eq!(raised("79", None), NONE);
    assert_eq!(raised("01", Some(PersonField::OldIdNumbers)), NONE);
}
