//! Tests protections in writes. The service's search for leaks checks that no outcome depends on a hidden value; these tests check
//! what is stored.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AbsenceDeclaration, Adoption, AnnulDeath, AnnulMarriage, AnnulMerge, Birth, Death, Divorce, ErrorReason,
    FactKind, Gender, Grounds, HouseholdRole, Marriage, Operation, PartialDate, Person, PersonField as F,
    ProtectionKind, RelatedPerson, RelationKind, ResidenceKind, SetProtection, Write, WriteOutcome,
};
use dancu_testkit::fixtures::context;

use super::life_events::{TODAY, event, key, merge, of, run};
use super::model::Register;
use super::prelude::*;
use super::reach::{home, moves, register, send, send_as, stays_in};
use super::timelines::{facts_of, settles};
use super::{applied, create, patch, record, refused, update};
use crate::access;
use crate::level::{VERSION_4, needed};
use crate::protection::{Redaction, WHEREABOUTS};

const LAST_DAY: PartialDate = PartialDate { year: 2030, ..TODAY };

fn order(uid: u64, kind: ProtectionKind) -> SetProtection {
    SetProtection {
        key: key(uid),
        kind: kind.into(),
        decision: "12/QĐ".into(),
        until: Some(LAST_DAY),
        lift: false,
    }
}

pub(crate) fn hide(uid: u64) -> Kind {
    Kind::SetProtection(order(uid, ProtectionKind::Whereabouts))
}

fn kind(write: Write) -> Kind {
    write.write.unwrap()
}

/// A woman at risk, who heads a household, and a woman without a home. The agency has no provinces and no right to protected data.
fn protected() -> Register {
    protected_from(&[])
}

/// Like [`protected`], with an agency of these provinces.
fn protected_from(provinces: &[&str]) -> Register {
    let at_risk = Person {
        permanent_residence: home("79"),
        current_residence: home("46"),
        residence_file_no: "HS1".into(),
        household_role: HouseholdRole::Head.into(),
        phone_numbers: vec!["0901111111".into()],
        ..of(Gender::Female, 1990)
    };
    let mut register = register([at_risk, of(Gender::Female, 1990)], provinces, &[]);
    applied(&run(&mut register, hide(1)));
    register
}

fn redaction(register: &Register, uid: u64) -> Redaction {
    Redaction::of(&record(register, uid), &TODAY)
}

fn members(register: &Register, file: &str) -> Vec<u64> {
    let Ok(members) = register.all_members(file);
    members
}

fn phones(uid: u64, numbers: &[&str]) -> Kind {
    let phone_numbers = numbers.iter().map(|it| (*it).to_owned()).collect();
    kind(patch(Key::PersonUid(uid), &["phone_numbers"], Person { phone_numbers, ..Person::default() }, 0))
}

fn unmerge(duplicate: u64) -> Kind {
    event(Life::AnnulMerge(AnnulMerge {
        duplicate: key(duplicate),
        grounds: grounds(),
        ..AnnulMerge::default()
    }))
}

#[test]
fn protection_holds_through_its_last_day_or_until_it_is_lifted() {
    let mut r = protected();
    assert!(!applied(&run(&mut r, hide(1))).2, "a repeated order changes nothing");
    let on = |day| Redaction::of(&record(&r, 1), &day).hides_whereabouts();
    assert_eq!([on(LAST_DAY), on(PartialDate { day: 16, ..LAST_DAY })], [true, false]);
    let lift = |kind| SetProtection { decision: "13/QĐ".into(), until: None, lift: true, ..order(1, kind) };
    assert!(!applied(&run(&mut r, Kind::SetProtection(lift(ProtectionKind::Past)))).2);
    assert!(applied(&run(&mut r, Kind::SetProtection(lift(ProtectionKind::Whereabouts)))).2);
    assert!(!redaction(&r, 1).is_active());
    let mut shown = record(&r, 1);
    assert_eq!(shown.protections[0].lifted_by, "13/QĐ");
    redaction(&r, 1).hide_values(&mut shown);
    assert!(shown.protections.is_empty() && shown.permanent_residence.is_some(), "the mark stays secret");
}

#[test]
fn order_needs_a_decision_a_last_day_and_cluster_version_4() {
    let (mut r, valid) = (protected(), || order(2, ProtectionKind::Past));
    for (set, expected) in [
        (SetProtection { decision: " ".into(), ..valid() }, (ErrorReason::FieldInvalid, "decision")),
        (SetProtection { kind: 9, ..valid() }, (ErrorReason::FieldInvalid, "kind")),
        (SetProtection { until: None, ..valid() }, (ErrorReason::FieldInvalid, "until")),
        (
            SetProtection { until: Some(PartialDate { day: 0, ..LAST_DAY }), ..valid() },
            (ErrorReason::FieldInvalid, "until"),
        ),
        (
            SetProtection { until: Some(PartialDate { day: 14, ..TODAY }), ..valid() },
            (ErrorReason::DateInvalid, "until"),
        ),
        (SetProtection { lift: true, ..valid() }, (ErrorReason::FieldInvalid, "until")),
    ] {
        assert_eq!(refused(&run(&mut r, Kind::SetProtection(set))), expected);
    }
    for write in [Write { write: Some(hide(2)) }, create(record(&r, 1))] {
        assert_eq!(needed(&Command { op: Some(Op::Write(write)), ..Command::default() }), VERSION_4);
    }
}

#[test]
fn ordering_and_importing_a_protection_need_explicit_rights() {
    use Operation::{Protect, SeeProtected};
    let imported = || {
        kind(create(Person { protections: record(&protected(), 1).protections, ..of(Gender::Male, 1970) }))
    };
    for (rights, is_permitted) in
        [(&[][..], false), (&[SeeProtected], false), (&[Protect], false), (&[Protect, SeeProtected], true)]
    {
        let mut r = register([of(Gender::Female, 1990)], &[], rights);
        let outcome = send(&mut r, hide(1));
        assert_eq!(outcome.rejection().is_none(), is_permitted, "{rights:?}");
        assert_eq!(send(&mut r, imported()).rejection().is_none(), rights.contains(&Protect), "{rights:?}");
    }
}

#[test]
fn writer_without_the_right_never_erases_hidden_values() {
    let mut r = protected();
    let before = record(&r, 1);
    let renamed = Person { other_names: vec!["Bé".into()], ..of(Gender::Female, 1990) };
    let changed = |outcome: WriteOutcome| applied(&outcome).2;
    assert!(changed(send(&mut r, kind(update(Key::PersonUid(1), renamed, 0)))));
    let paths = ["phone_numbers", "permanent_residence", "residence_file_no", "household_role"];
    assert!(!changed(send(&mut r, kind(patch(Key::PersonUid(1), &paths, Person::default(), 0)))));
    let after = record(&r, 1);
    assert_eq!(access::changed(&before, &after, &WHEREABOUTS), []);
    assert_eq!(
        (after.protections, after.other_names.len(), members(&r, "HS1")),
        (before.protections, 1, vec![1])
    );
}

#[test]
fn values_from_a_writer_without_the_right_are_stored_and_hidden() {
    let mut r = protected();
    for phone in ["0901111111", "0902222222"] {
        let person = Person { phone_numbers: vec![phone.into()], ..Person::default() };
        let outcome = send(&mut r, kind(patch(Key::PersonUid(1), &["phone_numbers"], person, 0)));
        assert!(applied(&outcome).2, "a right guess must look like a wrong one");
    }
    assert_eq!(record(&r, 1).phone_numbers, ["0901111111", "0902222222"]);
    for file in ["HS1", "HS2"] {
        applied(&send(&mut r, moves(1, ResidenceKind::Permanent, "01", file)));
        assert_eq!(members(&r, file), [1]);
    }
    assert!(members(&r, "HS1").is_empty() && redaction(&r, 1).hides_whereabouts());
    assert_eq!(
        (record(&r, 1).permanent_residence, record(&r, 1).current_residence),
        (home("01"), home("46"))
    );
    applied(&send(&mut r, event(Life::Death(Death { person: key(1), on: Some(TODAY), missing: false }))));
    assert!(members(&r, "HS2").is_empty() && record(&r, 1).residence_file_no.is_empty());
}

#[test]
fn write_that_only_fills_replaces_no_hidden_value() {
    let whereabouts = |uid, province, year| {
        let day = Some(PartialDate { year, ..TODAY });
        let person = Person {
            permanent_residence: home(province),
            current_residence: home(province),
            residence_file_no: format!("HS{uid}{province}"),
            household_role: HouseholdRole::Head.into(),
            absence: Some(AbsenceDeclaration { since: day, until: day }),
            ..Person::default()
        };
        let paths =
            ["permanent_residence", "current_residence", "residence_file_no", "household_role", "absence"];
        kind(patch(Key::PersonUid(uid), &paths, person, 0))
    };
    let mut r = protected();
    applied(&run(&mut r, whereabouts(1, "46", 2020)));
    applied(&run(&mut r, hide(2)));
    let before = record(&r, 1);
    for uid in [1, 2] {
        let outcome =
            send_as(&mut r, RequestContext { fills_only: true, ..context() }, whereabouts(uid, "01", 2021));
        assert!(applied(&outcome).2, "a hidden value must look like an empty field");
    }
    assert_eq!(access::changed(&before, &record(&r, 1), &WHEREABOUTS), []);
    assert_eq!((record(&r, 2).permanent_residence, members(&r, "HS146")), (home("01"), vec![1]));
}

#[test]
fn writer_with_the_right_completes_a_merge_that_left_hidden_facts_behind() {
    let dated_homes = |r: &Register, uid| {
        let homes = facts_of(r, uid).into_iter().filter(|it| it.kind() == FactKind::PermanentResidence);
        homes.filter_map(|it| Some(it.since?.year)).collect::<Vec<_>>()
    };
    for (survivor, duplicate) in [(1, 2), (2, 1)] {
        let mut r = register([of(Gender::Female, 1990), of(Gender::Female, 1990)], &[], &[]);
        for write in
            [settles(1, "Số 1", "2010"), settles(2, "Số 2", "2015"), settles(1, "Số 3", "2020"), hide(1)]
        {
            applied(&run(&mut r, write));
        }
        let apart = [1, 2].map(|uid| dated_homes(&r, uid));
        assert_eq!([(); 2].map(|()| applied(&send(&mut r, merge(survivor, duplicate))).2), [true, false]);
        assert_eq!([(); 2].map(|()| applied(&run(&mut r, merge(survivor, duplicate))).2), [true, false]);
        assert_eq!(dated_homes(&r, survivor), [2010, 2015, 2020]);
        assert_eq!(record(&r, survivor).permanent_residence.unwrap().detail, "Số 3");
        applied(&send(&mut r, unmerge(duplicate)));
        assert_eq!([1, 2].map(|uid| dated_homes(&r, uid)), apart);
    }
}

#[test]
fn full_hidden_list_keeps_its_entries_in_force() {
    let mut r = protected();
    let written = ["0902222222", "0903333333", "0904444444", "0905555555"];
    for numbers in [&written[..], &["0906666666"]] {
        assert!(applied(&send(&mut r, phones(1, numbers))).2, "a full list must look like an empty one");
        assert_eq!(record(&r, 1).phone_numbers, ["0901111111", written[0], written[1], written[2]]);
    }
    applied(&run(&mut r, stays_in(1, "46", TODAY.year)));
    for year in 2010..2017 {
        applied(&run(&mut r, stays_in(1, "01", year)));
    }
    let before = record(&r, 1).temporary_residences;
    applied(&send(&mut r, stays_in(1, "24", TODAY.year)));
    let after = record(&r, 1).temporary_residences;
    let lost: Vec<_> =
        before.iter().filter(|stay| !after.contains(stay)).map(|stay| stay.since.unwrap().year).collect();
    assert_eq!((lost, &after[7].address), (vec![2010], &home("24")));
    for province in ["01", "04", "08", "11", "12", "14"] {
        applied(&send(&mut r, stays_in(1, province, TODAY.year)));
    }
    let in_force = record(&r, 1).temporary_residences;
    assert!(applied(&send(&mut r, stays_in(1, "79", TODAY.year))).2);
    assert!(in_force.contains(&before[7]));
    assert_eq!(in_force, record(&r, 1).temporary_residences);
}

#[test]
fn move_by_a_province_replaces_nothing_hidden() {
    use ResidenceKind::{Current, Permanent};
    for (kind, file) in [(Permanent, ""), (Permanent, "HS2"), (Current, "")] {
        let mut r = protected_from(&["24"]);
        let before = record(&r, 1);
        assert!(applied(&send(&mut r, moves(1, kind, "24", file))).2);
        assert_eq!(
            access::changed(&before, &record(&r, 1), &[F::PermanentResidence, F::CurrentResidence]),
            []
        );
        assert_eq!((members(&r, "HS1"), members(&r, "HS2")), (vec![1], vec![]));
        assert_eq!(record(&r, 1).household_role(), HouseholdRole::Head);
        assert_eq!(refused(&send(&mut r, phones(1, &["0902222222"]))).0, ErrorReason::PersonNotFound);
    }
}

#[test]
fn survivor_holds_the_hidden_values_of_the_duplicate_until_the_merge_is_annulled() {
    let whereabouts = |r: &Register, uid| {
        let person = record(r, uid);
        (person.permanent_residence, person.current_residence, person.phone_numbers.join(" "))
    };
    for (survivor, duplicate, merged) in [
        (2, 1, (home("79"), home("01"), "0902222222 0901111111".to_owned())),
        (1, 2, (home("79"), home("46"), "0901111111".to_owned())),
    ] {
        let mut r = protected();
        applied(&send(&mut r, phones(2, &["0902222222"])));
        applied(&send(&mut r, moves(2, ResidenceKind::Current, "01", "")));
        let before = [1, 2].map(|uid| whereabouts(&r, uid));
        let of_duplicate = whereabouts(&r, duplicate);
        applied(&send(&mut r, merge(survivor, duplicate)));
        assert_eq!((whereabouts(&r, survivor), whereabouts(&r, duplicate)), (merged, of_duplicate));
        applied(&send(&mut r, unmerge(duplicate)));
        assert_eq!([1, 2].map(|uid| whereabouts(&r, uid)), before);
    }
}

#[test]
fn revision_of_a_survivor_does_not_tell_whether_it_took_over_anything() {
    for (survivor, duplicate) in [(1, 2), (2, 1)] {
        let mut r = protected();
        applied(&run(&mut r, hide(2)));
        for write in [merge(survivor, duplicate), unmerge(duplicate)] {
            applied(&send(&mut r, write));
            assert_eq!(record(&r, survivor).record_revision, record(&r, duplicate).record_revision);
        }
    }
}

#[test]
fn newborn_inherits_the_protection_but_no_hidden_address() {
    for (is_by_agency, address) in [(true, None), (false, home("79"))] {
        let mut r = protected();
        let child = Some(Person { birth_date: Some(TODAY), ..of(Gender::Male, 0) });
        let birth = event(Life::Birth(Birth { child, mother: key(1), ..Birth::default() }));
        let (child, ..) = applied(&if is_by_agency { send(&mut r, birth) } else { run(&mut r, birth) });
        assert!(redaction(&r, child).hides_whereabouts());
        assert_eq!(
            (record(&r, child).permanent_residence, record(&r, 1).permanent_residence),
            (address, home("79"))
        );
    }
}

#[test]
fn inherited_protection_is_extended_with_the_parents_but_never_shortened() {
    let until = |uid, year| {
        let (decision, until) = (format!("{year}/QĐ"), Some(PartialDate { year, ..LAST_DAY }));
        Kind::SetProtection(SetProtection { decision, until, ..order(uid, ProtectionKind::Whereabouts) })
    };
    let lift = SetProtection { until: None, lift: true, ..order(1, ProtectionKind::Whereabouts) };
    for (writes, childs_last_year) in [
        (vec![until(1, 2040)], 2040),
        (vec![until(1, 2040), until(1, 2050)], 2050),
        (vec![until(1, 2029)], 2030),
        (vec![Kind::SetProtection(lift)], 2030),
        (vec![until(3, 2035), until(1, 2040)], 2035),
    ] {
        let mut r = protected();
        let child = Some(Person { birth_date: Some(TODAY), ..of(Gender::Male, 0) });
        applied(&run(&mut r, event(Life::Birth(Birth { child, mother: key(1), ..Birth::default() }))));
        for write in writes {
            applied(&run(&mut r, write));
        }
        let on = |year| Redaction::of(&record(&r, 3), &PartialDate { year, ..LAST_DAY }).hides_whereabouts();
        assert_eq!([on(childs_last_year), on(childs_last_year + 1)], [true, false], "{childs_last_year}");
    }
}

#[test]
fn adoption_removes_the_child_that_a_replaced_parent_states_by_personal_id() {
    use RelationKind::{Child, Father, Mother};
    let [mother, father, child, sibling] = ["001196000007", "001095000006", "001320000008", "001322000009"];
    let stated = |kind: RelationKind, number: &str| RelatedPerson {
        kind: kind.into(),
        name: "Ngô Lan".into(),
        personal_id: number.into(),
        ..RelatedPerson::default()
    };
    let imported = |number: &str, gender, year, relations: &[RelatedPerson]| Person {
        personal_id: number.into(),
        relations: relations.to_vec(),
        ..of(gender, year)
    };
    let children = [stated(Child, child), stated(Child, sibling)];
    // The number of entries that the birth mother and the birth father lose.
    for (new_mother, new_father, lost) in
        [(key(4), None, [1, 0]), (None, key(5), [0, 1]), (key(4), key(5), [1, 1])]
    {
        let people = [
            imported(mother, Gender::Female, 1996, &children),
            imported(father, Gender::Male, 1995, &children),
            imported(child, Gender::Female, 2020, &[stated(Mother, mother), stated(Father, father)]),
            of(Gender::Female, 1980),
            of(Gender::Male, 1978),
        ];
        let mut r = register(people, &[], &[]);
        let adoption = Adoption {
            child: key(3),
            mother: new_mother,
            father: new_father,
            birth_name: None,
            ..Adoption::default()
        };
        applied(&send(&mut r, event(Life::Adoption(adoption))));
        assert_eq!([1, 2].map(|uid| record(&r, uid).relations), lost.map(|n: usize| children[n..].to_vec()));
    }
}

#[test]
fn merge_and_its_annulment_leave_both_records_protected() {
    for (survivor, duplicate) in [(1, 2), (2, 1)] {
        let mut r = protected();
        applied(&send(&mut r, merge(survivor, duplicate)));
        assert!(redaction(&r, survivor).hides_whereabouts(), "{survivor}");
        assert_eq!(members(&r, "HS1").len(), usize::from(survivor == 1));
        applied(&send(&mut r, unmerge(duplicate)));
        assert!(redaction(&r, 1).hides_whereabouts() && redaction(&r, 2).hides_whereabouts());
        assert_eq!(record(&r, 1).phone_numbers, ["0901111111"]);
    }
}

#[test]
fn seal_hides_earlier_versions_but_never_an_imported_record() {
    let mut r = protected();
    let (_, sealed_at, _) = applied(&run(&mut r, Kind::SetProtection(order(2, ProtectionKind::Past))));
    assert_eq!([sealed_at - 1, sealed_at].map(|revision| redaction(&r, 2).seals(revision)), [true, false]);
    let exported = record(&r, 2);
    let mut other = register([], &[], &[]);
    let (uid, revision, _) = applied(&run(&mut other, kind(create(exported))));
    assert!(redaction(&other, uid).is_active() && !redaction(&other, uid).seals(revision));
}

/// A man (1) who married a woman (2), and a stranger (3). The woman's past is sealed after the `later` events.
fn sealed_wife(later: Option<Life>) -> Register {
    let people = [of(Gender::Male, 1980), of(Gender::Female, 1982), of(Gender::Female, 1984)];
    let mut r = register(people, &[], &[]);
    for life in std::iter::once(marries(2, TODAY)).chain(later) {
        applied(&run(&mut r, event(life)));
    }
    applied(&run(&mut r, Kind::SetProtection(order(2, ProtectionKind::Past))));
    r
}

fn marries(wife: u64, on: PartialDate) -> Life {
    Life::Marriage(Marriage { one: key(1), other: key(wife), unregistered: None, on: Some(on) })
}

fn divorce() -> Life {
    Life::Divorce(Divorce { one: key(1), other: key(2), on: Some(TODAY) })
}

fn grounds() -> Option<Grounds> {
    Some(Grounds { reason: "a mistake".into(), legal_basis: "a decision".into() })
}

#[test]
fn sealed_marriage_is_annulled_only_with_the_right() {
    let annul = |one, other| {
        event(Life::AnnulMarriage(AnnulMarriage { one: key(one), other: key(other), grounds: grounds() }))
    };
    let mut r = sealed_wife(Some(divorce()));
    let of_stranger = send(&mut r, annul(1, 3));
    assert_eq!(refused(&of_stranger), (ErrorReason::EventConflict, "annul_marriage.other"));
    for (one, other) in [(1, 2), (2, 1)] {
        assert_eq!(send(&mut r, annul(one, other)).rejection(), of_stranger.rejection());
    }
    let (_, revision, _) = applied(&run(&mut r, annul(1, 2)));
    assert_eq!([1, 2].map(|uid| record(&r, uid).record_revision), [revision; 2]);
    // A marriage that is in force is not part of the past.
    applied(&send(&mut sealed_wife(None), annul(1, 2)));
}

#[test]
fn warning_of_an_ended_marriage_does_not_identify_a_sealed_spouse() {
    let [of_wife, of_stranger] = [2, 3].map(|uid| {
        let earlier = PartialDate { year: TODAY.year - 1, ..TODAY };
        let op = Some(Op::Write(Write { write: Some(event(marries(uid, earlier))) }));
        let unconfirmed = Command { context: Some(context()), op, licensed: true, ..Command::default() };
        let r = sealed_wife(Some(divorce()));
        let Ok(decision) = decide(&r, r.counters, &unconfirmed);
        let Some(reply::Reply::Write(outcome)) = decision.reply.reply else { panic!("no outcome") };
        let Some(Outcome::Written(written)) = outcome.outcome else { panic!("{uid}: {outcome:?}") };
        written.unusual
    });
    assert_eq!(of_wife, of_stranger);
}

#[test]
fn annulled_death_restores_a_sealed_marriage_that_the_record_shows() {
    for is_by_agency in [true, false] {
        let mut r = sealed_wife(Some(Life::Death(Death { person: key(1), on: Some(TODAY), missing: false })));
        let annul = AnnulDeath { person: key(1), grounds: grounds(), ..AnnulDeath::default() };
        let annul = event(Life::AnnulDeath(annul));
        applied(&if is_by_agency { send(&mut r, annul) } else { run(&mut r, annul) });
        assert_eq!([1, 2].map(|uid| record(&r, uid).relations[0].kind()), [RelationKind::Spouse; 2]);
    }
}

/// The match has no default arm, so that the author of a new field decides whether it tells where a person is.
#[test]
fn every_field_of_the_whereabouts_is_hidden_and_survives_a_write() {
    for field in <F as dancu_proto::json::Words>::NUMBERS.iter().map(|number| F::try_from(*number).unwrap()) {
        let tells_whereabouts = match field {
            F::PermanentResidence
            | F::CurrentResidence
            | F::TemporaryResidences
            | F::Absence
            | F::ResidenceFileNo
            | F::HouseholdRole
            | F::PhoneNumbers
            | F::EmailAddresses => true,
            F::Unspecified
            | F::BirthName
            | F::OtherNames
            | F::PersonalId
            | F::CancelledPersonalIds
            | F::BirthDate
            | F::Gender
            | F::BirthPlace
            | F::BirthRegistrationPlace
            | F::PlaceOfOrigin
            | F::OldIdNumbers
            | F::Nationalities
            | F::PhysicalStatus
            | F::Ethnicity
            | F::EthnicityName
            | F::Religion
            | F::BloodType
            | F::Relations
            | F::MaritalStatus
            | F::Extensions
            | F::Credentials
            | F::EidAccount => false,
        };
        assert_eq!(WHEREABOUTS.contains(&field), tells_whereabouts, "{field:?}");
    }

    let full = dancu_testkit::fixtures::full_person();
    let mut person = super::timelines::citizen("An", Gender::Male, "1960");
    for field in WHEREABOUTS {
        person.swap_field(field as u32, &mut full.clone());
    }
    person.residence_file_no = "HK1".into();
    person.set_household_role(HouseholdRole::Head);
    let mut r = register([person], &[], &[]);
    applied(&run(&mut r, hide(1)));
    let before = record(&r, 1);

    assert!(applied(&send(&mut r, super::books::renames(1, "Bình", "TLCC 1/2026"))).2);
    assert_eq!(access::changed(&before, &record(&r, 1), &WHEREABOUTS), []);
}
