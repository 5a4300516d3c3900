//! Tests that a list and an event give the same record in either order.

use dancu_proto::registry::claim::Value;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Attribute, Doubt, ErrorReason, FactKind, Gender, HouseholdRole, MaritalStatus, Person, PhysicalStatus,
    PhysicalStatusKind, RelatedPerson, RelationKind, RequestContext, ResidenceKind, Verdict, WriteKind,
    WriteOutcome,
};
use dancu_testkit::fixtures::context;

use super::acts::{edited, moves};
use super::books::{entries, names, renames};
use super::households::{self, at};
use super::life_events::{run, run_as};
use super::marriages::{dies, marries, marries_unregistered};
use super::model::Register;
use super::reach::{self, send_as};
use super::timelines::{after, annuls, becomes, citizen, deregisters, divorces, lives_at, stays, verdict};
use super::warnings::{confirming, date, doubts, register};
use super::{applied, patch, record, refused};
use crate::command::annul::tests::run_confirmed;
use crate::{book, patch::paths};

/// Sends a row of a list, with the fields in which it differs from the record.
pub(super) fn list(r: &mut Register, row: Person) -> WriteOutcome {
    let held = record(r, row.uid);
    let differs = |path: &&str| {
        let mut copied = held.clone();
        crate::patch::copy(path, &mut copied, &row);
        copied != held && !path.contains('.') && !["provenance", "permanent_residence_since"].contains(path)
    };
    let mask: Vec<_> = paths().filter(differs).chain(["religion"]).collect();
    let write = patch(Key::PersonUid(row.uid), &mask, row, 0).write.unwrap();
    run_as(r, RequestContext { from_list: true, ..context() }, write)
}

/// An imported couple in one household (1 and 2), and two single people (3 and 4).
fn imported() -> Register {
    let number = |uid: u64| format!("001{}6000000{uid}", 1 - uid % 2);
    register((1..=4).map(|uid| {
        let gender = if uid % 2 == 1 { Gender::Male } else { Gender::Female };
        let mut person = Person { personal_id: number(uid), ..citizen("An", gender, "1960-01-02") };
        person.current_residence.clone_from(&person.permanent_residence);
        if uid <= 2 {
            let (name, personal_id) = (person.full_name(), number(3 - uid));
            person.relations = vec![RelatedPerson {
                kind: RelationKind::Spouse.into(),
                name,
                personal_id,
                ..Default::default()
            }];
            person.set_marital_status(MaritalStatus::Married);
        }
        if uid >= 3 {
            person.residence_file_no = "HK1".into();
            person.set_household_role(if uid == 3 { HouseholdRole::Head } else { HouseholdRole::Sibling });
        }
        person
    }))
}

/// The records and the books, without what tells how often they were written.
fn outcome(r: &Register) -> String {
    let records: Vec<_> = (1..=4).map(|uid| Person { record_revision: 0, ..record(r, uid) }).collect();
    let acts = book::KINDS.iter().flat_map(|(kind, _)| entries(r, *kind));
    let acts: Vec<_> = acts.map(|act| (act.kind, act.number, act.on, names(&act).join(", "))).collect();
    format!("{:#}\n{acts:?}", serde_json::json!(records))
}

#[test]
fn list_followed_by_the_event_equals_the_event_alone() {
    type Edit = fn(&mut Person);
    fn dead(since: Option<&str>) -> Option<PhysicalStatus> {
        Some(PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: since.map(date) })
    }
    let undated = |it: &mut dancu_proto::registry::Event| {
        if let Some(Life::Move(change)) = &mut it.event {
            change.since = None;
        }
    };
    let cases: [(u64, Edit, Kind); 8] = [
        (1, |it| it.physical_status = dead(Some("2026-03-01")), dies(1, "2026-03-01")),
        (1, |it| it.physical_status = dead(Some("2026")), dies(1, "2026-03-01")),
        (2, |it| it.physical_status = dead(None), dies(2, "2026-03-01")),
        (4, |it| it.permanent_residence = at("00070", "Số 7"), moves(4, "Số 7", "2026-03-01")),
        (4, |it| it.permanent_residence = at("00070", "Số 7"), edited(moves(4, "Số 7", "2026"), undated)),
        (3, |it| it.set_marital_status(MaritalStatus::Married), marries(3, 4, "2026-03-01")),
        (
            3,
            |it| {
                it.set_marital_status(MaritalStatus::Married);
                it.relations = vec![RelatedPerson {
                    kind: RelationKind::Spouse.into(),
                    name: "Mai".into(),
                    ..Default::default()
                }];
            },
            marries_unregistered(3, "Mai", "2026-03-01"),
        ),
        (1, |it| it.relations[0].name = "Lê Ân".into(), divorces(1, 2, "2026-03-01")),
    ];
    for (n, (uid, edit, event)) in cases.into_iter().enumerate() {
        let mut alone = imported();
        applied(&run_confirmed(&mut alone, event.clone()));

        let mut listed = imported();
        let mut row = record(&listed, uid);
        edit(&mut row);
        assert!(applied(&list(&mut listed, row)).2, "case {n}");
        applied(&run_confirmed(&mut listed, event));
        assert_eq!(outcome(&listed), outcome(&alone), "case {n}");
    }
}

#[test]
fn event_followed_by_an_outdated_list_equals_the_event_alone() {
    let cases = [
        (1, None, dies(1, "2026-03-01"), "physical_status"),
        (1, Some(dies(1, "2026-03-01")), annuls(1, FactKind::Death, 0), "physical_status"),
        (2, None, dies(1, "2026-03-01"), "marital_status"),
        (1, None, divorces(1, 2, "2026-03-01"), "marital_status"),
        (3, None, marries_unregistered(3, "Mai", "2026-03-01"), "marital_status"),
        (4, None, moves(4, "Số 7", "2026-03-01"), "permanent_residence"),
        (4, None, deregisters(4, "2026-03-01"), "permanent_residence"),
        (
            4,
            None,
            households::moves(&[(4, HouseholdRole::Head)], "HK2", at("00070", "An")),
            "residence_file_no",
        ),
        (4, None, stays(4, "Số 7", "2026-03-01", "2026-12-01"), "temporary_residences"),
        (4, None, becomes(4, "FR", "2026-03-01"), "nationalities"),
        (4, None, renames(4, "Bình", "TLCC 1/2026"), "birth_name"),
    ];
    for (n, (uid, earlier, event, field)) in cases.into_iter().enumerate() {
        let mut r = imported();
        earlier.map(|write| applied(&run_confirmed(&mut r, write)));
        let mut outdated = record(&r, uid);
        applied(&run_confirmed(&mut r, event));
        // A list has no links, and never removes one.
        let now = record(&r, uid);
        outdated.relations = now.relations;
        let alone = outcome(&r);

        let rejected = list(&mut r, outdated);
        assert_eq!(refused(&rejected), (ErrorReason::EventConflict, &*format!("person.{field}")), "case {n}");
        assert!(rejected.rejection().unwrap().detail.contains("`dancu event "), "case {n}");
        assert_eq!(outcome(&r), alone, "case {n}");
    }
}

#[test]
fn list_fills_gaps_and_replaces_what_no_act_has_set() {
    let mut r = after([moves(1, "Số 7", "2020")]);
    let household = Person {
        residence_file_no: "HK7".into(),
        household_role: HouseholdRole::Head.into(),
        ..record(&r, 1)
    };
    let moved = Person { permanent_residence: at("00070", "Số 8"), ..record(&r, 2) };
    for row in [household, moved] {
        assert!(applied(&list(&mut r, row)).2);
    }
}

#[test]
fn no_observed_address_is_later_than_the_death() {
    let elsewhere = |r: &Register| Person { permanent_residence: at("00070", "Số 8"), ..record(r, 1) };
    let mut r = after([dies(1, "2020-05-01")]);
    let row = elsewhere(&r);
    assert_eq!(refused(&list(&mut r, row)).1, "person.permanent_residence");

    let mut r = after([]);
    let row = elsewhere(&r);
    applied(&list(&mut r, row));
    applied(&run_confirmed(&mut r, dies(1, "2020-05-01")));
    assert_eq!(verdict(&r, 1, lives_at("Số 8"), "2020-05-01"), Verdict::Match);
    assert_eq!(entries(&r, WriteKind::Death).len(), 1);
}

#[test]
fn spouse_of_an_unended_marriage_has_an_unknown_status_and_remarries_only_with_a_warning() {
    let mut r = after([marries_unregistered(1, "Mai", "2010"), marries(1, 2, "2000")]);
    let divorced = (Attribute::MaritalStatus, Value::MaritalStatus(MaritalStatus::DivorcedOrWidowed.into()));
    assert_eq!(verdict(&r, 2, divorced, "2020-01-01"), Verdict::NotAvailable);
    assert!(doubts(&mut r, context(), marries(3, 2, "2026-03-01")).contains(&Doubt::UnendedMarriage));
}

#[test]
fn undated_split_of_a_household_is_annulled_alone() {
    let mut r = imported();
    let before = outcome(&r);
    applied(&run(&mut r, households::moves(&[(4, HouseholdRole::Head)], "HK2", at("00070", "An"))));
    applied(&run(&mut r, annuls(4, FactKind::PermanentResidence, 0)));
    assert_eq!(outcome(&r), before);
}

#[test]
fn backdated_move_of_a_stranger_needs_confirmation() {
    let stranger = Person { permanent_residence: reach::home("79"), ..citizen("An", Gender::Male, "1960") };
    let mut r = reach::register([stranger], &["01"], &[]);
    assert!(
        applied(&send_as(&mut r.clone(), context(), reach::moves(1, ResidenceKind::Permanent, "01", ""))).2
    );

    let backdated = moves(1, "Số 7", "2001");
    let warned = send_as(&mut r, context(), backdated.clone());
    assert_eq!(warned.rejection().unwrap().doubts().collect::<Vec<_>>(), [Doubt::BackdatedMove]);
    applied(&send_as(&mut r, confirming(&[Doubt::BackdatedMove]), backdated));
}

#[test]
fn address_with_its_new_code_keeps_its_date_and_its_former_commune() {
    for detail in ["", "Số 9"] {
        let former = dancu_testkit::fixtures::address("00064", detail);
        let mut r = register([Person {
            permanent_residence: Some(former.clone()),
            ..citizen("An", Gender::Male, "1960-01-02")
        }]);
        let row = Person { permanent_residence: at("00070", detail), ..record(&r, 1) };
        assert!(applied(&list(&mut r, row)).2);

        assert_eq!(record(&r, 1).permanent_residence_since, Some(date("1960-01-02")), "{detail}");
        for claim in [(Attribute::PermanentResidence, Value::Address(former)), lives_at(detail)] {
            assert_eq!(verdict(&r, 1, claim, "2010-01-01"), Verdict::Match, "{detail}");
        }
    }
}

#[test]
fn list_neither_moves_a_birth_nor_brings_back_a_former_commune() {
    use dancu_proto::registry::{Address, UnitEdition};
    let mut r = after([moves(1, "Số 1", "2025-08-01")]);
    let former = at("00040", "Số 1").map(|it| Address { unit_edition: UnitEdition::V63.into(), ..it });
    let outdated = Person { permanent_residence: former, ..record(&r, 1) };
    assert!(!applied(&list(&mut r, outdated)).2);

    let child = Person {
        birth_place: at("00070", ""),
        ..super::warnings::person("Lê Con", Gender::Male, "1990-01-02")
    };
    let birth = super::timelines::documented(super::warnings::born(child, 2, 0), "GKS 1/1990");
    let uid = applied(&run_confirmed(&mut r, birth.clone())).0;
    let elsewhere = Person { birth_place: at("00004", ""), ..record(&r, uid) };
    assert_eq!(refused(&list(&mut r, elsewhere)), (ErrorReason::EventConflict, "person.birth_place"));

    applied(&run_confirmed(&mut r, renames(uid, "Khác", "TLCC 1/2026")));
    assert!(doubts(&mut r, context(), birth).contains(&Doubt::RecordedAlready));
}
