//! Scenario tests of repeats, corrections, observations and merges.

mod guards;

use ErrorReason::EventConflict;
use Verdict::{Match, NoMatch, NotAvailable};
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Adoption, AnnulFact, AnnulMerge, Attribute, Correction, CredentialStatus, CredentialType, Doubt,
    ErrorReason, Event, FactKind, Gender, HouseholdRole, MaritalStatus, Move, Mover, Person, RelatedPerson,
    RelationKind, RequestContext, ResidenceKind, SpouseDeath, Verdict, change_credential,
};
use dancu_testkit::fixtures::context;

use super::households::{self, at};
use super::life_events::run_as;
use super::life_events::{event, key, merge, run};
use super::marriages::{dies, marries, marries_unregistered};
use super::model::Register;
use super::timelines::{
    after, annuls, becomes, citizen, deregisters, divorces, documented, facts_of, issues, lives_at, married,
    recognizes, settles, stays, verdict,
};
use super::warnings::{NONE, born, date, doubts, person, register};
use super::{applied, patch, record, refused};
use crate::command::annul::tests::{grounds, run_confirmed};
use crate::level::{FACTS, HIGHEST};

const YEAR_MS: u64 = 365 * 86_400_000;

/// A permanent move without a household.
pub(super) fn moves(uid: u64, detail: &str, since: &str) -> Kind {
    let (movers, kind) =
        (vec![Mover { person: key(uid), household_role: 0 }], ResidenceKind::Permanent.into());
    event(Life::Move(Move {
        movers,
        to: at("00070", detail),
        kind,
        since: Some(date(since)),
        ..Move::default()
    }))
}

pub(super) fn edited(write: Kind, edit: impl FnOnce(&mut Event)) -> Kind {
    let Kind::Event(mut event) = write else { panic!("an event") };
    edit(&mut event);
    Kind::Event(event)
}

fn lists(uid: u64, detail: &str) -> Kind {
    let row = Person { permanent_residence: at("00070", detail), ..Person::default() };
    patch(Key::PersonUid(uid), &["permanent_residence"], row, 0).write.unwrap()
}

fn stays_at(detail: &str) -> (Attribute, Value) {
    (Attribute::TemporaryResidence, lives_at(detail).1)
}

fn annuls_divorce(uid: u64) -> Kind {
    event(Life::AnnulFact(AnnulFact {
        person: key(uid),
        kind: FactKind::Marriage.into(),
        divorce: true,
        grounds: grounds(),
        ..AnnulFact::default()
    }))
}

fn annuls_merge(uid: u64) -> Kind {
    event(Life::AnnulMerge(AnnulMerge { duplicate: key(uid), grounds: grounds(), household: None }))
}

fn of_list() -> RequestContext {
    RequestContext { from_list: true, ..context() }
}

#[test]
fn every_act_is_corrected_by_its_document_or_its_number_and_not_undone_by_its_original() {
    type Dated = fn(&str) -> Kind;
    let acts: [(Dated, u32); 7] = [
        (|on| moves(1, "Số 2", on), 2),
        (|on| deregisters(1, on), 2),
        (|on| stays(1, "Số 2", on, "2011"), 1),
        (|on| becomes(1, "FR", on), 2),
        (|on| dies(1, on), 1),
        (|on| marries_unregistered(3, "Mai", on), 1),
        (|on| divorces(1, 2, on), 1),
    ];
    let periods = |r: &Register| {
        [1, 2, 3].map(|uid| facts_of(r, uid).iter().map(|it| (it.since, it.until)).collect::<Vec<_>>())
    };
    for (n, (act, number)) in acts.into_iter().enumerate() {
        let (wrong, right) = (documented(act("2010-05-06"), "QĐ 5/2010"), act("2010-06-05"));
        for correction in
            [documented(right.clone(), "qd5/2010"), edited(right.clone(), |it| it.corrects = number)]
        {
            let mut r = after([marries(1, 2, "1990"), wrong.clone(), correction]);
            assert_eq!(periods(&r), periods(&after([marries(1, 2, "1990"), right.clone()])), "{n}");
            assert!(run(&mut r, wrong.clone()).rejection().is_some(), "{n}");
            assert!(!applied(&run(&mut r, right.clone())).2, "{n}");
        }
        assert_eq!(
            refused(&run(&mut after([marries(1, 2, "1990"), wrong]), edited(right, |it| it.corrects = 9))),
            (EventConflict, "corrects")
        );
    }
}

#[test]
fn name_of_a_form_identifies_no_act() {
    let r = after(
        [("Số 2", "2005"), ("Số 3", "2010"), ("Số 2", "2015")]
            .map(|(to, on)| documented(moves(1, to, on), "CT01")),
    );
    assert_eq!(
        ["2007-01-01", "2012-01-01", "2017-01-01"].map(|day| verdict(&r, 1, lives_at("Số 2"), day)),
        [Match, NoMatch, Match]
    );
}

#[test]
fn new_role_keeps_the_date_of_the_move() {
    let joins = |role, on| {
        edited(households::moves(&[(2, role)], "HK1", at("00070", "Số 2")), |it| {
            if let Some(Life::Move(change)) = &mut it.event {
                change.since = Some(date(on));
            }
        })
    };
    let r = after([
        joins(HouseholdRole::Spouse, "2005"),
        joins(HouseholdRole::Head, "2024"),
        joins(HouseholdRole::Spouse, "2005"),
    ]);
    assert_eq!(
        (record(&r, 2).permanent_residence_since, record(&r, 2).household_role()),
        (Some(date("2005")), HouseholdRole::Head)
    );
}

#[test]
fn correction_passes_the_checks_of_the_original() {
    let mut r = after([
        marries(1, 2, "1985"),
        born(person("Lê Con", Gender::Male, "1995-01-02"), 2, 1),
        documented(dies(2, "1995-06"), "KT"),
    ]);
    let mut earlier = record(&r, 2);
    earlier.physical_status.iter_mut().for_each(|status| status.since = Some(date("1994")));
    let reborn = |uid, on| {
        event(Life::Correction(Correction {
            person: key(uid),
            birth_date: Some(date(on)),
            ..Correction::default()
        }))
    };
    for write in [
        patch(Key::PersonUid(2), &["physical_status"], earlier, 0).write.unwrap(),
        documented(dies(2, "1994"), "KT"),
        reborn(4, "1995-07"),
        reborn(2, "1975"),
    ] {
        assert!(doubts(&mut r, context(), write).contains(&Doubt::EventDate));
    }
}

#[test]
fn observation_makes_only_the_time_since_the_last_act_unknown() {
    let mut r = after([
        moves(1, "Số 2", "2005"),
        moves(1, "Số 3", "2015"),
        lists(1, "Số 4"),
        moves(1, "Số 2", "2005"),
    ]);
    let verdicts = |r: &Register| {
        ["2010-01-01", "2020-01-01", "2026-06-15"].map(|day| verdict(r, 1, lives_at("Số 4"), day))
    };
    assert_eq!(verdicts(&r), [NoMatch, NotAvailable, Match]);
    assert_eq!(
        refused(&run_as(&mut r, of_list(), lists(1, "Số 2"))),
        (EventConflict, "person.permanent_residence")
    );
    assert_eq!(doubts(&mut r, context(), moves(1, "Số 4", "2018")), NONE);
    assert_eq!(
        (verdicts(&r), record(&r, 1).permanent_residence_since),
        ([NoMatch, Match, Match], Some(date("2018")))
    );
}

#[test]
fn imported_address_is_observed_on_the_day_of_the_import() {
    let mut r = register([Person { permanent_residence_since: None, ..citizen("An", Gender::Male, "1960") }]);
    r.counters.time_ms += 5 * YEAR_MS;
    let phone = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
    applied(&r.write(patch(Key::PersonUid(1), &["phone_numbers"], phone, 0)));
    assert_eq!(verdict(&r, 1, lives_at("An"), "2026-06-15"), Match);
    for (on, present) in [("2005", "An"), ("2026-01", "Số 2"), ("2028", "Số 2")] {
        let mut r = r.clone();
        applied(&run(&mut r, moves(1, "Số 2", on)));
        assert_eq!(record(&r, 1).permanent_residence, at("00070", present), "{on}");
    }
}

#[test]
fn ended_stays_make_room_and_still_match() {
    let r = after(
        (2000..2020)
            .map(|year| stays(1, &format!("Số {year}"), &format!("{year}-03"), &format!("{year}-09"))),
    );
    assert_eq!(record(&r, 1).temporary_residences.len(), 8);
    assert!((2000..2020).all(|year| verdict(
        &r,
        1,
        stays_at(&format!("Số {year}")),
        &format!("{year}-05-01")
    ) == Match));
}

#[test]
fn stay_is_extended_and_ended_in_any_order() {
    let stay = |until| documented(stays(1, "Số 2", "2022-06-01", until), until);
    let mut acts = [stay("2023-06-01"), stay("2024-06-01"), moves(1, "Số 2", "2024-01-01")];
    for _ in 0..3 {
        acts.rotate_left(1);
        let mut r = after(acts.clone());
        run(&mut r, stay("2023-06-01"));
        assert_eq!(
            ["2023-12-31", "2024-01-01"].map(|day| verdict(&r, 1, stays_at("Số 2"), day)),
            [Match, NotAvailable]
        );
        applied(&run(&mut r, annuls(1, FactKind::PermanentResidence, 0)));
        assert_eq!(verdict(&r, 1, stays_at("Số 2"), "2024-01-01"), Match);
    }
}

#[test]
fn death_of_an_unregistered_spouse_ends_the_marriage_on_its_date() {
    let widowed = || event(Life::SpouseDeath(SpouseDeath { person: key(1), on: Some(date("2010-01-02")) }));
    let mut r = after([marries_unregistered(1, "Mai", "1990"), widowed(), widowed()]);
    assert_eq!(["2010-01-01", "2010-01-02"].map(|day| verdict(&r, 1, married(), day)), [Match, NoMatch]);
    applied(&run(&mut r, annuls_divorce(1)));
    assert_eq!(record(&r, 1).marital_status(), MaritalStatus::Married);
    assert_eq!(refused(&run(&mut after([marries(1, 2, "1990")]), widowed())).0, EventConflict);
}

#[test]
fn annulled_divorce_before_a_remarriage_leaves_the_status_unknown() {
    let r = after([marries(1, 2, "1990"), divorces(1, 2, "2000"), marries(2, 3, "2005"), annuls_divorce(1)]);
    assert_eq!(record(&r, 1).marital_status(), MaritalStatus::Unknown);
}

#[test]
fn undated_certificate_belongs_to_the_marriage_before_it() {
    let mut undated = issues(2, CredentialType::MarriageCertificate, "A", "2005");
    if let Kind::Credential(it) = &mut undated
        && let Some(change_credential::Change::Issue(it)) = &mut it.change
    {
        it.issued_on = None;
    }
    for (spouse, status) in [(1, CredentialStatus::Valid), (3, CredentialStatus::Revoked)] {
        let r = after([
            marries(1, 2, "1990"),
            divorces(1, 2, "2000"),
            marries(2, 3, "2005"),
            undated.clone(),
            annuls(2, FactKind::Marriage, spouse),
        ]);
        assert_eq!(record(&r, 2).credentials[0].status(), status);
    }
}

#[test]
fn parentage_has_a_date_that_can_be_corrected() {
    let adopts = |on| {
        event(Life::Adoption(Adoption {
            child: key(4),
            mother: key(2),
            on: Some(date(on)),
            ..Adoption::default()
        }))
    };
    let birth = born(person("Lê Con", Gender::Male, "2015"), 0, 0);
    let r = after([
        birth,
        recognizes(4, 1, true, "2016"),
        recognizes(4, 1, true, "2017"),
        adopts("2018"),
        adopts("2019"),
    ]);
    let dates: Vec<_> =
        facts_of(&r, 4).iter().filter(|it| it.kind() == FactKind::Parentage).map(|it| it.since).collect();
    assert_eq!(dates, [Some(date("2017")), Some(date("2019"))]);
}

#[test]
fn newborn_is_unmarried_and_inherits_the_nationality_of_its_day() {
    let r = after([becomes(2, "FR", "2012"), born(person("Lê Con", Gender::Male, "2010"), 2, 0)]);
    assert_eq!(
        (record(&r, 4).marital_status(), record(&r, 4).nationalities.concat()),
        (MaritalStatus::NeverMarried, "VN".into())
    );
}

#[test]
fn annulled_move_of_a_head_is_noticed() {
    let mut r = after([
        settles(1, "Số 2", "2010"),
        households::moves(&[(2, HouseholdRole::Sibling)], "HK2010", at("00070", "Số 2")),
    ]);
    assert_eq!(doubts(&mut r, context(), annuls(1, FactKind::PermanentResidence, 0)), [Doubt::HeadLeaves]);
}

#[test]
fn divorce_follows_its_marriage_through_a_merge() {
    let r = after([marries(3, 2, "1990"), divorces(3, 2, "2000"), merge(1, 3), annuls_divorce(1)]);
    assert_eq!([1, 2].map(|uid| record(&r, uid).relations[0].person_uid), [2, 1]);
    for level in [FACTS, HIGHEST] {
        let mut r = after([marries(3, 2, "1990")]);
        r.counters.level = level;
        for write in [merge(1, 3), divorces(1, 2, "2000"), annuls_merge(3)] {
            applied(&run_confirmed(&mut r, write));
        }
        assert_eq!(
            [1, 3].map(|uid| ["1995-01-01", "2005-01-01"].map(|day| verdict(&r, uid, married(), day))),
            [[NoMatch; 2], [Match, NoMatch]]
        );
        assert_eq!(facts_of(&r, 2)[0].other_uid, 3);
    }
}

#[test]
fn version_5_stores_nothing_new_and_its_merge_can_be_completed() {
    let mut r = after([marries(3, 2, "1990"), divorces(3, 2, "2000")]);
    (r.counters.level, r.counters.time_ms) = (FACTS, r.counters.time_ms + YEAR_MS);
    for write in
        [documented(moves(1, "Số 2", "2005"), "1"), documented(moves(1, "Số 2", "2006"), "1"), merge(1, 3)]
    {
        applied(&run_confirmed(&mut r, write));
    }
    let stored = serde_json::json!(r.persons[&1].facts).to_string();
    assert!(
        r.persons[&1].opened_at_ms == 0 && !stored.contains("merged_at") && !stored.contains("superseded")
    );
    let stay = |year: u32| stays(2, "Số 2", &format!("{year}-03"), &format!("{year}-09"));
    assert_eq!((2000..2009).position(|year| run(&mut r, stay(year)).rejection().is_some()), Some(8));
    r.counters.level = HIGHEST;
    assert_eq!([(); 2].map(|()| applied(&run(&mut r, merge(1, 3))).2), [true, false]);
    assert_eq!(verdict(&r, 1, married(), "1995-01-01"), Match);
}

#[test]
fn versions_2_to_4_accept_no_write() {
    for level in 2..FACTS {
        let mut r = after([]);
        r.counters.level = level;
        assert_eq!(refused(&super::reach::send(&mut r, dies(1, "2020"))).0, ErrorReason::ClusterState);
    }
}

#[test]
fn corrected_divorce_stays_with_its_marriage() {
    let divorce = |on| documented(divorces(1, 2, on), "DV");
    let mut r = after([marries(1, 2, "2002"), divorce("2005-01"), marries(1, 2, "2005-06")]);
    assert_eq!(refused(&run(&mut r, divorce("2005-10"))), (EventConflict, "divorce.on"));
}

#[test]
fn earlier_adoption_does_not_replace_a_later_one() {
    let adopts = |father, on| {
        documented(
            event(Life::Adoption(Adoption {
                child: key(4),
                father: key(father),
                on: Some(date(on)),
                ..Adoption::default()
            })),
            on,
        )
    };
    let mut r =
        after([born(person("Lê Con", Gender::Male, "2015"), 0, 0), adopts(1, "2018"), adopts(3, "2020")]);
    assert!(!applied(&run(&mut r, adopts(1, "2018"))).2);
    assert_eq!(refused(&run(&mut r, adopts(1, "2019"))), (EventConflict, "adoption.on"));
    applied(&run(&mut r, annuls(4, FactKind::Parentage, 3)));
    assert!(doubts(&mut r, context(), adopts(3, "2020")).contains(&Doubt::AnnulledBefore));
}

#[test]
fn each_document_of_a_stay_keeps_its_own_dates() {
    let stay = |to, since, until| documented(stays(1, to, since, until), since);
    let mut acts = [
        stay("Số 2", "2020-01-01", "2021-12"),
        stay("Số 2", "2020-09-01", "2022-08"),
        stay("Số 3", "2020-03-01", "2020-08"),
        stay("Số 2", "2020-10-01", "2020-11"),
    ];
    for _ in 0..4 {
        acts.rotate_left(1);
        let r = after(acts.iter().cloned().chain([stay("Số 2", "2020-09-01", "2022-03")]));
        let days = ["2020-02-01", "2020-05-01", "2022-02-01", "2022-05-01"];
        assert_eq!(
            days.map(|day| verdict(&r, 1, stays_at("Số 2"), day)),
            [Match, NoMatch, Match, NotAvailable]
        );
    }
}

#[test]
fn contradicting_dates_of_death_are_doubted() {
    let mut r = after([marries(1, 2, "1990"), documented(dies(1, "2010"), "KT"), marries(3, 2, "2012")]);
    assert!(doubts(&mut r, context(), documented(dies(1, "2015"), "KT")).contains(&Doubt::EventDate));
    assert!(
        doubts(&mut after([dies(1, "2010"), dies(3, "2020")]), context(), merge(1, 3))
            .contains(&Doubt::EventDate)
    );
}

#[test]
fn outdated_entry_does_not_replace_a_hidden_address() {
    let mut r = super::reach::register([citizen("Lan", Gender::Female, "1990")], &[], &[]);
    let to = |home| documented(moves(1, home, "2020"), "CT");
    for write in [to("Số 2"), to("Số 3"), super::protections::hide(1)] {
        applied(&run(&mut r, write));
    }
    applied(&super::reach::send_as(&mut r, of_list(), lists(1, "Lan")));
    for write in [to("Số 2"), moves(1, "Số 3", "2024")] {
        applied(&super::reach::send(&mut r, write));
        assert_eq!(
            (record(&r, 1).permanent_residence, record(&r, 1).permanent_residence_since),
            (at("00070", "Số 3"), Some(date("2020")))
        );
    }
}

#[test]
fn outdated_list_neither_drops_nor_revives_a_marriage() {
    let row = Person { marital_status: MaritalStatus::Married.into(), ..Person::default() };
    let lists = |uid, path| patch(Key::PersonUid(uid), &[path], row.clone(), 0).write.unwrap();
    let mut r =
        after([marries(1, 2, "1990"), divorces(1, 2, "2026-05"), marries_unregistered(3, "Mai", "1990")]);
    assert_eq!(
        refused(&run_as(&mut r, of_list(), lists(1, "marital_status"))),
        (EventConflict, "person.marital_status")
    );
    assert_eq!(refused(&run(&mut r, lists(3, "relations"))), (EventConflict, "person.relations"));
}

#[test]
fn merge_does_not_silently_replace_the_values_of_the_survivor() {
    let mut r = after([moves(1, "Số 2", "2000"), deregisters(3, "2020"), becomes(3, "FR", "2000")]);
    assert!(doubts(&mut r, context(), merge(1, 3)).contains(&Doubt::OlderThanRecord));
    applied(&run_confirmed(&mut r, merge(1, 3)));
    assert_eq!(record(&r, 1).permanent_residence, at("00070", "Số 2"));
}
