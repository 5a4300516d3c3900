//! Tests of the events that name people from outside the writer's area.

use ErrorReason::{EventConflict, PersonNotFound};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Birth, Death, Doubt, ErrorReason, FactKind, Gender, Marriage, Party, Person, PersonKey, RelatedPerson,
};
use dancu_testkit::fixtures::context;

use super::acts::{edited, moves};
use super::life_events::{event, key, run, run_as};
use super::model::Register;
use super::reach::{home, register, send};
use super::timelines::{annuls, citizen, deregisters};
use super::warnings::{NONE, date, doubts, person};
use super::{applied, record, refused};

const NUMBER: &str = "001090000012";

/// A resident woman (1), and a man (2) and a woman (3) from elsewhere.
fn neighbors() -> Register {
    let far = |person| Person { permanent_residence: home("79"), ..person };
    let man = Person {
        personal_id: NUMBER.into(),
        ethnicity: "02".into(),
        ..citizen("Đức", Gender::Male, "1990-01-02")
    };
    register(
        [citizen("Lan", Gender::Female, "1991"), far(man), far(citizen("Mai", Gender::Female, "1992"))],
        &["01"],
        &[],
    )
}

fn him() -> Option<PersonKey> {
    Some(Key::PersonalId(NUMBER.into()).into())
}

fn with(write: Kind, name: &str, born: &str) -> Kind {
    edited(write, |it| {
        it.parties =
            vec![Party { personal_id: NUMBER.into(), name: name.into(), birth_date: Some(date(born)) }];
    })
}

fn marries(uid: u64) -> Kind {
    event(Life::Marriage(Marriage {
        one: him(),
        other: key(uid),
        on: Some(date("2020")),
        unregistered: None,
    }))
}

#[test]
fn outsider_needs_a_resident_and_the_right_name_and_birth_date() {
    let mut r = neighbors();
    let dies = event(Life::Death(Death { person: him(), on: Some(date("2020")), missing: false }));
    for write in [marries(1), with(marries(3), "Lê Đức", "1990-01-02"), with(dies, "Lê Đức", "1990-01-02")]
    {
        assert_eq!(refused(&send(&mut r, write)).0, PersonNotFound);
    }
    let moves_in = edited(moves(2, "Số 2", "2021"), |it| {
        if let Some(Life::Move(it)) = &mut it.event {
            it.movers[0].person = him();
        }
    });
    for write in [marries(1), moves_in] {
        for (name, born) in [("Lê Dũng", "1990-01-02"), ("Lê Đức", "1990-01-03"), ("Lê Đức", "1990")]
        {
            assert_eq!(refused(&send(&mut r, with(write.clone(), name, born))).0, PersonNotFound);
            assert_eq!(refused(&run(&mut r, with(write.clone(), name, born))).0, EventConflict);
        }
        assert!(applied(&send(&mut r, with(write, "LE DUC", "1990-01-02"))).2);
    }
}

#[test]
fn newborn_inherits_nothing_from_an_outsider() {
    let mut r = neighbors();
    let child = Some(Person { permanent_residence: home("01"), ..person("Lê Con", Gender::Male, "2020") });
    applied(&send(
        &mut r,
        with(event(Life::Birth(Birth { child, father: him(), ..Birth::default() })), "Lê Đức", "1990-01-02"),
    ));
    assert_eq!((record(&r, 4).relations[0].person_uid, &*record(&r, 4).ethnicity), (2, ""));
}

#[test]
fn agency_annuls_only_its_own_act_about_an_outsider() {
    let (mut r, annul) = (neighbors(), |uid| annuls(uid, FactKind::PermanentResidence, 0));
    applied(&send(&mut r, deregisters(1, "2020")));
    assert!(applied(&send(&mut r, annul(1))).2);
    applied(&send(&mut r, moves(1, "Số 2", "2019")));
    for (uid, reason) in [(1, EventConflict), (2, PersonNotFound)] {
        let another = dancu_proto::registry::RequestContext { agency_id: "OTHER".into(), ..context() };
        applied(&run_as(&mut r, another, deregisters(uid, "2021")));
        let theirs = edited(annul(uid), |it| {
            if let Some(Life::AnnulFact(it)) = &mut it.event {
                it.number = 4;
            }
        });
        assert_eq!(refused(&send(&mut r, theirs)).0, reason);
    }
    assert!(applied(&send(&mut r, annul(1))).2 && record(&r, 1).permanent_residence.is_none());
}

#[test]
fn unregistered_spouse_who_may_have_a_record_is_noticed() {
    for (number, nationality, expected) in [
        (NUMBER, "SE", &[Doubt::PartyRegistered][..]),
        ("", "", &[Doubt::CitizenUnregistered]),
        ("", "SE", NONE),
    ] {
        let spouse = RelatedPerson {
            name: "Lê Đức".into(),
            personal_id: number.into(),
            nationality: nationality.into(),
            ..RelatedPerson::default()
        };
        let marriage =
            Marriage { one: key(1), other: None, unregistered: Some(spouse), on: Some(date("2020")) };
        assert_eq!(doubts(&mut neighbors(), context(), event(Life::Marriage(marriage))), expected);
    }
}

#[test]
fn resident_cannot_join_a_household_elsewhere() {
    let (mut r, joins) = (neighbors(), |uid| {
        super::households::moves(&[(uid, dancu_proto::registry::HouseholdRole::Sibling)], "HK1", home("79"))
    });
    applied(&run(&mut r, joins(2)));
    assert_eq!(refused(&send(&mut r, joins(1))), (EventConflict, "move.residence_file_no"));
}
