//! Scenario tests of facts: their periods and sources, the events that only they make possible, and claims about a date.

use ErrorReason::{AmbiguousKey, EventConflict};
use FactKind::{Marriage, Nationality, Parentage, PermanentResidence};
use Verdict::{Match, NoMatch, NotAvailable};
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AnnulFact, Attribute, ChangeCredential, Claim, Credential, CredentialKey, CredentialStatus,
    CredentialStatusChange, CredentialType, Death, Deregistration, Divorce, Doubt, EndCause, ErrorReason,
    Fact, FactKind, Gender, Grounds, HouseholdRole, MaritalStatus, MatchStrength, Move, Mover,
    NationalityChange, Person, Provenance, Recognition, ResidenceKind, Verdict, Write, WriteKind,
};
use dancu_testkit::fixtures::context;

use super::households::at;
use super::life_events::{TODAY, event, key, run};
use super::marriages::{dies, marries};
use super::model::Register;
use super::reach::send;
use super::warnings::{NONE, born, date, doubts, person, register};
use super::{applied, patch, record, refused};
use crate::command::annul::tests::{grounds, run_confirmed};
use crate::level::{FACTS, HIGHEST, needed};
use crate::{facts, matching};

/// The personal id of the first person of [`after`], and the number of all documents.
const NUMBER: &str = "001060000012";

/// A Vietnamese citizen who has never married, and has lived at one address since birth.
pub(crate) fn citizen(given: &str, gender: Gender, born: &str) -> Person {
    Person {
        nationalities: vec!["VN".into()],
        marital_status: MaritalStatus::NeverMarried.into(),
        permanent_residence: at("00070", given),
        permanent_residence_since: Some(date(born)),
        ..person(&format!("Lê {given}"), gender, born)
    }
}

pub(crate) fn divorces(one: u64, other: u64, on: &str) -> Kind {
    event(Life::Divorce(Divorce { one: key(one), other: key(other), on: Some(date(on)) }))
}

pub(crate) fn goes_missing(uid: u64, on: &str) -> Kind {
    event(Life::Death(Death { person: key(uid), on: Some(date(on)), missing: true }))
}

/// A permanent move into a new household.
pub(crate) fn settles(uid: u64, detail: &str, since: &str) -> Kind {
    event(Life::Move(Move {
        movers: vec![Mover { person: key(uid), household_role: HouseholdRole::Head.into() }],
        to: at("00070", detail),
        kind: ResidenceKind::Permanent.into(),
        residence_file_no: format!("HK{}", since.replace('-', "")),
        since: Some(date(since)),
        ..Move::default()
    }))
}

pub(crate) fn stays(uid: u64, detail: &str, since: &str, until: &str) -> Kind {
    event(Life::Move(Move {
        movers: vec![Mover { person: key(uid), household_role: 0 }],
        to: at("00070", detail),
        kind: ResidenceKind::Temporary.into(),
        since: Some(date(since)),
        until: Some(date(until)),
        ..Move::default()
    }))
}

pub(crate) fn deregisters(uid: u64, on: &str) -> Kind {
    event(Life::Deregistration(Deregistration { person: key(uid), on: Some(date(on)), grounds: grounds() }))
}

pub(crate) fn becomes(uid: u64, nationality: &str, on: &str) -> Kind {
    let nationalities = vec![nationality.into()];
    event(Life::NationalityChange(NationalityChange { person: key(uid), nationalities, on: Some(date(on)) }))
}

pub(crate) fn recognizes(child: u64, parent: u64, is_father: bool, on: &str) -> Kind {
    let [mother, father] = [!is_father, is_father].map(|is| key(parent).filter(|_| is));
    event(Life::Recognition(Recognition { child: key(child), mother, father, on: Some(date(on)) }))
}

pub(crate) fn annuls(uid: u64, kind: FactKind, relative: u64) -> Kind {
    let relative = key(relative).filter(|_| relative != 0);
    let annul = AnnulFact {
        person: key(uid),
        kind: kind.into(),
        relative,
        grounds: grounds(),
        ..AnnulFact::default()
    };
    event(Life::AnnulFact(annul))
}

/// The facts as a caller gets them.
pub(crate) fn facts_of(r: &Register, uid: u64) -> Vec<Fact> {
    facts::listed(&facts::of_row(&r.persons[&uid]))
}

/// Two men (1 and 3) and a woman (2), after these events.
pub(crate) fn after(events: impl IntoIterator<Item = Kind>) -> Register {
    let mut r = register([
        Person { personal_id: NUMBER.into(), ..citizen("An", Gender::Male, "1960-01-02") },
        citizen("Ba", Gender::Female, "1962-01-02"),
        citizen("Cao", Gender::Male, "1964-01-02"),
    ]);
    for write in events {
        applied(&run_confirmed(&mut r, write));
    }
    r
}

pub(crate) fn verdict(r: &Register, uid: u64, (attribute, value): (Attribute, Value), on: &str) -> Verdict {
    let claim =
        Claim { attribute: attribute.into(), value: Some(value), on: Some(date(on)), ..Claim::default() };
    let all = facts::of_row(&r.persons[&uid]);
    matching::verify_past(
        (&all, record(r, uid).birth_date),
        &claim,
        &|_| MatchStrength::Canonical,
        HIGHEST,
        &TODAY,
    )
    .verdict()
}

pub(crate) fn married() -> (Attribute, Value) {
    (Attribute::MaritalStatus, Value::MaritalStatus(MaritalStatus::Married.into()))
}

pub(crate) fn lives_at(detail: &str) -> (Attribute, Value) {
    (Attribute::PermanentResidence, Value::Address(at("00070", detail).unwrap()))
}

pub(crate) fn issues(uid: u64, kind: CredentialType, authority: &str, on: &str) -> Kind {
    let credential = Credential {
        r#type: kind.into(),
        number: NUMBER.into(),
        issuing_authority: authority.into(),
        issued_on: Some(date(on)),
        ..Credential::default()
    };
    Kind::Credential(ChangeCredential { key: key(uid), change: Some(Change::Issue(credential)) })
}

#[test]
fn record_that_was_only_added_stores_no_facts() {
    let mut r = after([]);
    let phone = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
    applied(&run(&mut r, patch(Key::PersonUid(1), &["phone_numbers"], phone, 0).write.unwrap()));
    assert_eq!((r.persons[&1].facts.len(), facts_of(&r, 1).len()), (0, 3));
    applied(&run(&mut r, becomes(1, "FR", "2020")));
    let stored: Vec<_> = r.persons[&1].facts.iter().map(Fact::kind).collect();
    assert_eq!(stored, [Nationality; 2], "only the topic that changed");
}

#[test]
fn marriage_has_a_period_a_cause_and_sources() {
    let r = after([
        marries(1, 2, "1990-01-02"),
        divorces(1, 2, "2000-03-04"),
        marries(2, 3, "2005"),
        dies(3, "2020"),
    ]);
    let marriages: Vec<_> = facts_of(&r, 2).into_iter().filter(|it| it.kind() == Marriage).collect();
    let periods: Vec<_> = marriages.iter().map(|it| (it.other_uid, it.until, it.ended_by())).collect();
    assert_eq!(
        periods,
        [(1, Some(date("2000-03-04")), EndCause::Divorce), (3, Some(date("2020")), EndCause::SpouseDeath)]
    );
    let source = marriages[0].ends[0].recorded.clone().unwrap();
    assert_eq!((source.write(), source.agency_id), (WriteKind::Divorce, context().agency_id));
    assert_eq!(record(&r, 3).marital_status(), MaritalStatus::Married, "he died married");
}

#[test]
fn claim_about_a_date_is_settled_only_by_dates() {
    let r = after([marries(1, 2, "1990"), divorces(1, 2, "2000-03-04"), settles(1, "Số 2", "2010-05-06")]);
    let days = ["1989-12-31", "1990-06-01", "1990-12-31", "2000-03-03", "2000-03-04"];
    assert_eq!(
        days.map(|day| verdict(&r, 1, married(), day)),
        [NoMatch, NotAvailable, Match, Match, NoMatch]
    );
    let days = ["1959-01-01", "2010-05-05", "2010-05-06"];
    assert_eq!(days.map(|day| verdict(&r, 1, lives_at("Số 2"), day)), [NotAvailable, NoMatch, Match]);
    for day in ["2010", "2026-06-16", "2010-02-30"] {
        assert_eq!(verdict(&r, 1, married(), day), Verdict::InvalidInput, "{day}");
    }
}

#[test]
fn marriage_before_another_needs_confirmation_until_its_end_is_known() {
    let mut r = after([marries(2, 3, "2005-01-02")]);
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "1990-01-02")), [Doubt::UnendedMarriage]);
    applied(&run_confirmed(&mut r, marries(1, 2, "1990-01-02")));
    assert_eq!(verdict(&r, 1, married(), "2001-01-01"), NotAvailable);
    assert_eq!(refused(&run(&mut r, divorces(1, 2, "2006-01-02"))), (EventConflict, "divorce.on"));
    assert_eq!(doubts(&mut r, context(), divorces(1, 2, "2000-01-02")), NONE);
    assert_eq!(verdict(&r, 1, married(), "2001-01-01"), NoMatch);
}

#[test]
fn events_of_one_day_apply_in_the_order_of_their_arrival() {
    let (mut r, on) = (after([]), "2020-03-04");
    for (n, man) in [1, 1, 3, 1].into_iter().enumerate() {
        for write in
            [marries(man, 2, on), divorces(2, man, on)].map(|it| documented(it, &format!("{n}/2020")))
        {
            let changes = [(); 2].map(|()| applied(&run(&mut r, write.clone())).2);
            assert_eq!(changes, [true, false]);
        }
    }
}

#[test]
fn repeated_annulment_does_not_annul_the_next_fact() {
    let mut r = after([settles(1, "Số 2", "2010"), settles(1, "Số 3", "2012")]);
    assert!(applied(&run(&mut r, annuls(1, PermanentResidence, 0))).2);
    assert!(!applied(&run(&mut r, annuls(1, PermanentResidence, 0))).2);
    let grounds = grounds().map(|it| Grounds { legal_basis: "13/2026".into(), ..it });
    let another =
        AnnulFact { person: key(1), kind: PermanentResidence.into(), grounds, ..AnnulFact::default() };
    assert_eq!(refused(&run(&mut r, event(Life::AnnulFact(another)))).0, EventConflict);
    assert_eq!(
        (record(&r, 1).permanent_residence, record(&r, 1).residence_file_no),
        (at("00070", "Số 2"), "HK2010".into())
    );
    assert_eq!(refused(&run(&mut r, annuls(2, PermanentResidence, 0))).0, EventConflict, "she never moved");
}

#[test]
fn wrong_father_is_annulled_and_the_right_one_recognized() {
    let mut r = after([born(person("Lê Con", Gender::Male, "1995-01-02"), 2, 1)]);
    assert_eq!(refused(&run(&mut r, recognizes(4, 3, true, "2000"))), (EventConflict, "recognition.father"));
    applied(&run(&mut r, annuls(4, Parentage, 1)));
    applied(&run(&mut r, recognizes(4, 3, true, "2000")));
    let relatives = |uid| record(&r, uid).relations.iter().map(|it| it.person_uid).collect::<Vec<_>>();
    assert_eq!([1, 3, 4].map(relatives), [vec![], vec![4], vec![2, 3]]);
}

#[test]
fn regained_nationality_does_not_revive_a_card_but_an_annulment_does() {
    let status = |r: &Register| record(r, 1).credentials[0].status();
    let lost = || after([issues(1, CredentialType::CitizenIdCard, "A", "2015"), becomes(1, "FR", "2018")]);
    let (mut regained, mut annulled) = (lost(), lost());
    applied(&run(&mut regained, becomes(1, "VN", "2020")));
    applied(&run(&mut annulled, annuls(1, Nationality, 0)));
    assert_eq!([status(&regained), status(&annulled)], [CredentialStatus::Revoked, CredentialStatus::Valid]);
}

#[test]
fn certificate_number_is_unique_only_for_its_authority_and_couple() {
    let kind = CredentialType::MarriageCertificate;
    let mut r = after([marries(1, 2, "1990"), issues(1, kind, "A", "1990"), issues(2, kind, "A", "1990")]);
    assert_eq!(refused(&run(&mut r, issues(3, kind, "A", "1990"))).0, ErrorReason::IdentifierTaken);
    applied(&run(&mut r, issues(3, kind, "B", "1990")));
    let revokes = |holder| {
        let credential = Some(CredentialKey { r#type: kind.into(), number: NUMBER.into() });
        let change = CredentialStatusChange {
            credential,
            status: CredentialStatus::Revoked.into(),
            since: Some(TODAY),
        };
        Kind::Credential(ChangeCredential { key: holder, change: Some(Change::Status(change)) })
    };
    assert_eq!(refused(&run(&mut r, revokes(None))).0, AmbiguousKey);
    let mut annulled = r.clone();
    for write in [marries(1, 2, "1991"), annuls(1, Marriage, 2)] {
        applied(&run(&mut annulled, write));
    }
    assert_eq!(record(&annulled, 1).credentials[0].status(), CredentialStatus::Revoked);
    applied(&run(&mut r, revokes(key(2))));
    assert_eq!(
        [1, 2, 3].map(|uid| record(&r, uid).credentials[0].status() == CredentialStatus::Revoked),
        [true, true, false]
    );
}

#[test]
fn oldest_ended_facts_make_room() {
    let moves =
        (0..120).map(|n| settles(1, &format!("Số {n}"), &format!("{}-{}", 2000 + n / 12, 1 + n % 12)));
    let r = after([marries(1, 2, "1990"), divorces(1, 2, "1991")].into_iter().chain(moves));
    let stored = &r.persons[&1].facts;
    assert_eq!((stored.len(), stored.iter().filter(|it| it.kind() == Marriage).count()), (100, 1));
    assert_eq!(record(&r, 1).permanent_residence, at("00070", "Số 119"));
}

#[test]
fn new_events_need_the_cluster_version_with_facts() {
    for write in [
        becomes(1, "FR", "2020"),
        deregisters(1, "2020"),
        recognizes(1, 2, false, "2020"),
        annuls(1, Marriage, 2),
    ] {
        let op = crate::command::Op::Write(Write { write: Some(write) });
        assert_eq!(
            needed(&crate::command::Command { op: Some(op), ..crate::command::Command::default() }),
            FACTS
        );
    }
}

#[test]
fn nobody_has_a_status_before_birth_and_a_newborn_has_a_nationality_from_it() {
    let r = after([born(person("Lê Con", Gender::Male, "1995-01-02"), 2, 1)]);
    let citizen = || (Attribute::Nationality, Value::Text("VN".into()));
    assert_eq!(["1995-01-01", "1995-01-02"].map(|day| verdict(&r, 4, citizen(), day)), [NotAvailable, Match]);
    assert_eq!(
        ["1959-01-02", "1960-01-02"].map(|day| verdict(&r, 1, married(), day)),
        [NotAvailable, NoMatch]
    );
}

pub(crate) fn documented(write: Kind, document: &str) -> Kind {
    let Kind::Event(mut event) = write else { panic!("an event") };
    event.source = Some(Provenance { document: document.into(), ..Provenance::default() });
    Kind::Event(event)
}

#[test]
fn change_of_a_date_cannot_silently_rewrite_the_past() {
    let (first, corrected) =
        (documented(marries(1, 2, "2005"), "K1"), documented(marries(1, 2, "2004"), "K1"));
    let mut r = after([first.clone(), corrected, dies(1, "2020")]);
    assert!(doubts(&mut r, context(), first).contains(&Doubt::CorrectedBefore));
    let mut earlier = record(&r, 1);
    earlier.physical_status.iter_mut().for_each(|status| status.since = Some(date("2003")));
    let redates = patch(Key::PersonUid(1), &["physical_status"], earlier, 0).write.unwrap();
    assert_eq!(doubts(&mut r, context(), redates), [Doubt::EventDate]);
    // The second move to this address is into another household.
    let r = after([settles(1, "Số 2", "2015"), settles(1, "Số 2", "2025")]);
    assert_eq!(verdict(&r, 1, lives_at("Số 2"), "2020-01-01"), Match);
}

#[test]
fn outdated_list_cannot_silently_undo_a_decision() {
    let with_document = |write| documented(write, "5/2020/QĐ-UBND");
    for (write, kind, divorce) in [
        (dies(1, "2020"), FactKind::Death, false),
        (settles(1, "Số 2", "2020"), PermanentResidence, false),
        (divorces(1, 2, "2020"), Marriage, true),
    ] {
        let annul = AnnulFact {
            person: key(1),
            kind: kind.into(),
            divorce,
            grounds: grounds(),
            ..AnnulFact::default()
        };
        let mut r =
            after([marries(1, 2, "1990"), with_document(write.clone()), event(Life::AnnulFact(annul))]);
        assert_eq!(doubts(&mut r, context(), with_document(write.clone())), [Doubt::AnnulledBefore]);
        assert_eq!(doubts(&mut r, context(), write), NONE);
    }
    let mut r = after([marries(1, 2, "1990"), divorces(1, 2, "2000"), becomes(1, "FR", "2020")]);
    for path in ["marital_status", "nationalities"] {
        let stale = patch(Key::PersonUid(1), &[path], citizen("An", Gender::Male, "1960"), 0);
        assert_eq!(refused(&run(&mut r, stale.write.unwrap())), (EventConflict, &*format!("person.{path}")));
    }
    assert_eq!(doubts(&mut r, context(), becomes(2, "FR", "2020")), [Doubt::OlderThanRecord]);
    assert_eq!(doubts(&mut r, context(), becomes(2, "FR", "2026-01")), NONE);
    let mut r = after([marries(1, 2, "1990")]);
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "2026-06-15")), [Doubt::EventDate]);
}

#[test]
fn late_move_needs_access_and_keeps_a_hidden_residence() {
    let lan = || citizen("Lan", Gender::Female, "1990-01-02");
    let mut r = super::reach::register([lan()], &["79"], &[]);
    applied(&run(&mut r, settles(1, "Số 2", "2020")));
    let Kind::Event(mut far) = settles(1, "", "2010") else { panic!("an event") };
    let Some(Life::Move(change)) = &mut far.event else { panic!("a move") };
    change.to = super::reach::home("79");
    assert_eq!(refused(&send(&mut r, Kind::Event(far))).0, EventConflict);

    let mut r = super::reach::register([lan()], &[], &[]);
    for write in [settles(1, "Số 2", "2020"), super::protections::hide(1)] {
        applied(&run(&mut r, write));
    }
    for _ in 0..2 {
        applied(&send(&mut r, settles(1, "Số 3", "2010")));
        assert_eq!(record(&r, 1).residence_file_no, "HK2020");
        let homes = ["2015-01-01", "2021-01-01"].map(|day| verdict(&r, 1, lives_at("Số 3"), day));
        assert_eq!((homes, r.persons[&1].facts.len()), ([Match, NoMatch], 3));
    }
}
