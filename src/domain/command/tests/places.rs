//! Tests writes and permissions after communes have been amended.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Address, Agency, Amendment, ApplyPoliciesRequest, Attribute, Claim, ErrorReason, Gender, MatchStrength,
    Person, UnitEdition, Verdict, claim,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_testkit::fixtures::context;

use super::acts::{edited, moves};
use super::households::at;
use super::life_events::{TODAY, run};
use super::lists::list;
use super::model::Register;
use super::timelines::{after, citizen, facts_of};
use super::warnings::{add, date};
use super::{applied, record, refused};
use crate::command::view::View as _;
use crate::facts;
use crate::level::{HIGHEST, VERSION_6};
use crate::matching::Verifier;
use crate::units::map_tests::amendment;

fn apply(r: &mut Register, amendments: Vec<Amendment>) -> Reply {
    r.run(Op::ApplyPolicies(ApplyPoliciesRequest { amendments, ..Default::default() })).reply.unwrap()
}

pub(super) fn amend(r: &mut Register, amendment: Amendment) {
    assert_eq!(apply(r, vec![amendment]), Reply::PolicyChanged(true));
}

pub(super) fn merger(year: u32) -> Amendment {
    amendment(year, &[("00071", "Phường Hồ Gươm", &["00070", "00082"])])
}

pub(super) fn split(year: u32) -> Amendment {
    amendment(year, &[("00072", "Phường Bờ Đông", &["00071"]), ("00074", "Phường Bờ Tây", &["00071"])])
}

/// The verdict on a permanent residence, on the registry's own map.
pub(super) fn lived_at(r: &Register, uid: u64, home: Option<Address>, on: &str) -> Verdict {
    let claim = Claim {
        attribute: Attribute::PermanentResidence.into(),
        value: home.map(claim::Value::Address),
        on: Some(date(on)),
        ..Claim::default()
    };
    let verifier =
        Verifier { weakest: &|_| MatchStrength::Canonical, level: HIGHEST, map: r.policies().map() };
    let all = facts::of_row(&r.persons[&uid]);
    verifier.verify_past((&all, record(r, uid).birth_date), &claim, &TODAY).verdict()
}

pub(super) fn with_commune(write: Kind, code: &str) -> Kind {
    edited(write, |event| {
        if let Some(Life::Move(change)) = &mut event.event {
            code.clone_into(&mut change.to.get_or_insert_default().unit_code);
        }
    })
}

fn lists(r: &mut Register, home: Option<Address>) -> bool {
    let row = Person { permanent_residence: home, ..record(r, 1) };
    applied(&list(r, row)).2
}

#[test]
fn merged_commune_is_no_other_home() {
    let mut r = after([moves(1, "Số 1", "2010-03-04")]);
    amend(&mut r, merger(2025));
    let before = r.persons.clone();
    assert!(!lists(&mut r, at("00071", "Số 1")));
    run(&mut r, with_commune(moves(1, "Số 1", "2010-03-04"), "00071"));
    assert_eq!(r.persons, before);

    for (code, expected) in
        [("00070", Verdict::Match), ("00071", Verdict::Match), ("00082", Verdict::NoMatch)]
    {
        assert_eq!(lived_at(&r, 1, at(code, "Số 1"), "2015-01-01"), expected, "{code}");
    }
}

#[test]
fn same_street_in_a_new_commune_elsewhere_is_a_move() {
    let mut r = after([moves(1, "Số 1", "2010-03-04")]);
    amend(&mut r, amendment(2025, &[("00005", "Phường Thăng Long", &["00004", "00008"])]));
    applied(&run(&mut r, with_commune(moves(1, "Số 1", "2026-03-04"), "00005")));
    assert_eq!(record(&r, 1).permanent_residence_since, Some(date("2026-03-04")));
    assert_eq!(lived_at(&r, 1, at("00070", "Số 1"), "2015-01-01"), Verdict::Match);
    assert_eq!(lived_at(&r, 1, at("00070", "Số 1"), "2026-04-01"), Verdict::NoMatch);
}

#[test]
fn successor_of_a_divided_commune_is_learned_without_losing_the_past() {
    let mut r = after([moves(1, "Số 1", "2010-03-04")]);
    amend(&mut r, merger(2025));
    amend(&mut r, split(2026));
    assert_eq!(lived_at(&r, 1, at("00072", "Số 1"), "2026-02-01"), Verdict::NotAvailable);

    let homes = facts_of(&r, 1).len();
    assert!(lists(&mut r, at("00072", "Số 1")));
    assert!(!lists(&mut r, at("00070", "Số 1")), "an outdated list");
    let person = record(&r, 1);
    assert_eq!(
        (person.permanent_residence, person.permanent_residence_since),
        (at("00072", "Số 1"), Some(date("2010-03-04")))
    );
    assert_eq!(facts_of(&r, 1).len(), homes);
    for (code, is_true) in
        [("00070", true), ("00071", true), ("00072", true), ("00074", false), ("00082", false)]
    {
        let expected = if is_true { Verdict::Match } else { Verdict::NoMatch };
        assert_eq!(lived_at(&r, 1, at(code, "Số 1"), "2015-01-01"), expected, "{code}");
    }
}

#[test]
fn unknown_current_code_is_rejected() {
    let mut r = after([moves(1, "Số 1", "2010-03-04")]);
    let stranger = Person { birth_place: at("00071", ""), ..citizen("Dung", Gender::Female, "1970-01-02") };
    let listed = Person { permanent_residence: at("00071", "Số 2"), ..record(&r, 2) };
    let field = |outcome| {
        let (reason, field) = refused(&outcome);
        assert_eq!(reason, ErrorReason::FieldInvalid);
        field.to_owned()
    };
    assert_eq!(field(run(&mut r, add(stranger.clone()))), "person.birth_place.unit_code");
    assert_eq!(field(list(&mut r, listed)), "person.permanent_residence.unit_code");
    for since in ["2005-03-04", "2020-03-04"] {
        assert_eq!(field(run(&mut r, with_commune(moves(1, "Số 2", since), "00071"))), "move.to.unit_code");
    }

    // Release 0.6.0 accepted such a code, and its records can still be changed.
    r.counters.level = VERSION_6;
    let uid = applied(&run(&mut r, add(stranger))).0;
    r.counters.level = HIGHEST;
    applied(&run(&mut r, moves(uid, "Số 3", "2020-03-04")));
}

#[test]
fn stored_amendment_can_only_be_withdrawn() {
    let mut r = after([]);
    amend(&mut r, merger(2025));
    assert_eq!(apply(&mut r, vec![merger(2025)]), Reply::PolicyChanged(false));
    for wrong in [amendment(2025, &[("00070", "Phường Khác", &[])]), split(2027)] {
        assert!(matches!(apply(&mut r, vec![wrong]), Reply::Rejected(_)));
    }
    amend(&mut r, Amendment { withdrawn: true, ..merger(2025) });
    assert_eq!(
        refused(&run(&mut r, with_commune(moves(1, "Số 2", "2020-03-04"), "00071"))).1,
        "move.to.unit_code"
    );
}

#[test]
fn successor_gets_the_residents_and_a_predecessor_no_others() {
    let mut r = after([]);
    amend(&mut r, amendment(2025, &[("00070", "Phường Hoàn Kiếm", &["00070", "00082"])]));
    let policy = dancu_proto::registry::AccessPolicy {
        name: "all".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![context().legal_basis],
        ..Default::default()
    };
    let office = |code: &str| Agency {
        agency_id: code.into(),
        policies: vec!["all".into()],
        communes: vec![code.into()],
        ..Agency::default()
    };
    let agencies = vec![office("00070"), office("00082")];
    r.run(Op::ApplyPolicies(ApplyPoliciesRequest { policies: vec![policy], agencies, ..Default::default() }));

    let former = |code| at(code, "").map(|it| Address { unit_edition: UnitEdition::V63.into(), ..it });
    for (home, expected) in [
        (at("00070", ""), [true, false]),
        (former("00043"), [true, false]),
        (at("00082", ""), [true, true]),
        (former("00085"), [true, true]),
        (at("00004", ""), [false, false]),
    ] {
        let person = Person { permanent_residence: home, ..Person::default() };
        let permissions = ["00070", "00082"].map(|id| r.policies().covering(id, &context(), 0).unwrap());
        assert_eq!(
            permissions.each_ref().map(|it| it.covers(&person)),
            expected,
            "{:?}",
            person.permanent_residence
        );

        let queues = crate::requests::queues_to_review(&permissions[0], "00070");
        assert_eq!(
            crate::requests::queues_of(&person).iter().any(|it| queues.iter().any(|own| own == it)),
            expected[0]
        );
    }
}

#[test]
fn former_name_of_a_kept_code_means_only_its_former_territory() {
    let mut r =
        after([moves(1, "Số 1", "2010-03-04"), with_commune(moves(2, "Số 1", "2010-03-04"), "00082")]);
    amend(&mut r, amendment(2025, &[("00070", "Phường Hồ Gươm", &["00070", "00082"])]));
    let named = |name: &str| {
        let unit =
            r.policies().map().addressed(&format!("phường {name}, Hà Nội"), UnitEdition::V34).unwrap().unit;
        at(unit.code, "Số 1").map(|it| Address { former_extent: unit.former_extent(), ..it })
    };
    // The first person's record does not say in which part of the enlarged commune it is.
    for (name, expected) in [
        ("Hồ Gươm", [Verdict::Match, Verdict::Match]),
        ("Hoàn Kiếm", [Verdict::NotAvailable, Verdict::NoMatch]),
        ("Cửa Nam", [Verdict::NotAvailable, Verdict::Match]),
    ] {
        assert_eq!([1, 2].map(|uid| lived_at(&r, uid, named(name), "2015-01-01")), expected, "{name}");
    }
}

#[test]
fn address_under_a_withdrawn_code_is_listed_and_can_be_settled() {
    let mut r = after([]);
    amend(&mut r, merger(2025));
    applied(&run(&mut r, with_commune(moves(1, "Số 1", "2025-03-04"), "00071")));
    amend(&mut r, Amendment { withdrawn: true, ..merger(2025) });
    let map = r.policies().map();
    assert!(map.units_in(map.commune("00082").unwrap()).iter().any(|it| it.code == "00071"));
    assert!(lists(&mut r, at("00082", "Số 1")));
    assert_eq!(record(&r, 1).permanent_residence, at("00082", "Số 1"));
}
