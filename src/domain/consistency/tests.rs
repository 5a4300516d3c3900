//! Tests each invariant between records, using a set of records that violates only that invariant. Also checks that the
//! generated test population satisfies every invariant that allows no exceptions.

use RelationKind::{Child, Father, Mother, Spouse};
use dancu_proto::registry::{
    Address, CredentialType, Gender, PhysicalStatus, PhysicalStatusKind, RelatedPerson, UnitEdition,
};
use dancu_testkit::fixtures::{address, plain_person};

use super::*;
use crate::date::tests::date;
use crate::population::Population;

const TODAY: PartialDate = PartialDate { year: 2026, month: 6, day: 15 };

fn link(kind: RelationKind, uid: u64) -> RelatedPerson {
    RelatedPerson { kind: kind.into(), person_uid: uid, ..RelatedPerson::default() }
}

fn home(unit_code: &str, detail: &str) -> Option<Address> {
    let unit_edition = UnitEdition::V34.into();
    Some(Address { unit_edition, ..address(unit_code, detail) })
}

/// Four people of one household in order: the father, the mother, their child, and the mother's mother.
fn family() -> Vec<Person> {
    let of = |uid, year, role: HouseholdRole, relations: &[RelatedPerson]| {
        let marital = if uid < 3 { MaritalStatus::Married } else { MaritalStatus::NeverMarried };
        Person {
            uid,
            birth_date: Some(date(year, 3, 1)),
            gender: if uid % 2 == 1 { Gender::Male } else { Gender::Female }.into(),
            relations: relations.to_vec(),
            marital_status: marital.into(),
            residence_file_no: "HK1".into(),
            household_role: role.into(),
            permanent_residence: home("00070", "Số 9"),
            ..plain_person("Lan", &format!("00100000000{uid}"))
        }
    };
    vec![
        of(1, 1980, HouseholdRole::Head, &[link(Spouse, 2), link(Child, 3)]),
        of(2, 1982, HouseholdRole::Spouse, &[link(Spouse, 1), link(Child, 3), link(Mother, 4)]),
        of(3, 2010, HouseholdRole::Child, &[link(Father, 1), link(Mother, 2)]),
        of(4, 1950, HouseholdRole::OtherRelative, &[link(Child, 2)]),
    ]
}

fn findings(people: &[Person]) -> Vec<(Rule, u64)> {
    let mut records = Records::default();
    people.iter().for_each(|person| records.put(person, &TODAY));
    let found = records.findings();
    assert_eq!(found, records.findings_about(people.iter().map(|person| person.uid)));
    found.into_iter().map(|finding| (finding.rule, finding.uid)).collect()
}

/// The findings after a change to the family.
fn after(change: impl FnOnce(&mut Vec<Person>)) -> Vec<(Rule, u64)> {
    let mut people = family();
    change(&mut people);
    findings(&people)
}

fn dead() -> Option<PhysicalStatus> {
    Some(PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: Some(date(2020, 1, 1)) })
}

#[test]
fn family_breaks_no_rule() {
    assert_eq!(findings(&family()), []);
}

#[test]
fn broken_links_and_marriages_are_found() {
    assert_eq!(after(|p| p[0].relations.truncate(1)), [(Rule::Link, 3)]);
    let found = after(|p| p[1].set_marital_status(MaritalStatus::DivorcedOrWidowed));
    assert_eq!(found, [(Rule::Spouses, 1), (Rule::Spouses, 2)]);
    assert_eq!(after(|p| p[2].birth_date = Some(date(1981, 1, 1))), [(Rule::Parent, 3)]);
    // The husband died, but the wife's record was not updated.
    let found = after(|p| {
        p[0].physical_status = dead();
        p[0].relations.remove(0);
        p[0].set_marital_status(MaritalStatus::DivorcedOrWidowed);
        p[0].residence_file_no.clear();
        p[0].set_household_role(HouseholdRole::Unspecified);
    });
    assert_eq!(found, [(Rule::Link, 2), (Rule::Widowed, 2), (Rule::NoHead, 2)]);
}

#[test]
fn stated_spouses_are_checked_like_linked_ones() {
    let stated = |uid: u64| RelatedPerson { personal_id: format!("00100000000{uid}"), ..link(Spouse, 0) };
    let imported = |change: &dyn Fn(&mut Vec<Person>)| {
        after(|p| {
            p[0].relations[0] = stated(2);
            p[1].relations[0] = stated(1);
            change(p);
        })
    };
    assert_eq!(imported(&|_| {}), []);
    assert_eq!(imported(&|p| p[1].relations[0] = stated(7)), [(Rule::Spouses, 1)]);
    let widowed = imported(&|p| {
        p[0].physical_status = dead();
        p[0].relations.remove(0);
        p[0].residence_file_no.clear();
        p[0].set_household_role(HouseholdRole::Unspecified);
    });
    assert_eq!(widowed, [(Rule::Widowed, 2), (Rule::NoHead, 2)]);
}

#[test]
fn inconsistent_households_are_found() {
    assert_eq!(after(|p| p[3].set_household_role(HouseholdRole::Head)), [(Rule::TwoHeads, 1)]);
    assert_eq!(after(|p| p[0].set_household_role(HouseholdRole::OtherRelative)), [(Rule::NoHead, 1)]);
    assert_eq!(after(|p| p[3].set_household_role(HouseholdRole::Spouse)), [(Rule::Role, 4)]);
    // The son is the head, and his mother is still called the spouse.
    let found = after(|p| {
        p[0].set_household_role(HouseholdRole::Parent);
        p[2].set_household_role(HouseholdRole::Head);
    });
    assert_eq!(found, [(Rule::Role, 2)]);
    assert_eq!(after(|p| p[2].set_household_role(HouseholdRole::Sibling)), [(Rule::Kin, 3)]);
    assert_eq!(after(|p| p[3].set_household_role(HouseholdRole::Grandchild)), [(Rule::Kin, 4)]);
    assert_eq!(after(|p| p[3].permanent_residence = home("00070", "Số 19")), [(Rule::Home, 4)]);
    assert_eq!(after(|p| p[3].permanent_residence = home("00070", "9, tổ 3")), []);
    let found = after(|p| {
        p[3].physical_status = dead();
        p[3].set_household_role(HouseholdRole::Unspecified);
    });
    assert_eq!(found, [(Rule::Buried, 4)]);
}

#[test]
fn impossible_births_papers_and_stays_are_found() {
    let second = |born| {
        after(|p| {
            let relations = vec![link(Father, 1), link(Mother, 2)];
            p.push(Person { uid: 5, relations, birth_date: Some(born), ..plain_person("Mai", "") });
            p[0].relations.push(link(Child, 5));
            p[1].relations.push(link(Child, 5));
        })
    };
    assert_eq!((second(date(2010, 6, 1)), second(date(2010, 3, 2))), (vec![(Rule::Births, 2)], vec![]));
    let paper = |issued_on| Credential {
        r#type: CredentialType::Passport.into(),
        issued_on,
        ..Credential::default()
    };
    assert_eq!(after(|p| p[0].credentials.push(paper(Some(date(1979, 0, 0))))), [(Rule::Paper, 1)]);
    assert_eq!(after(|p| p[0].credentials.push(paper(Some(date(1980, 0, 0))))), []);
    let stay =
        |since, until| TemporaryResidence { address: home("00004", "Số 1"), since: Some(since), until };
    let stays = |stays: &[TemporaryResidence]| after(|p| p[0].temporary_residences = stays.to_vec());
    let (june, july) = (date(2026, 6, 1), Some(date(2026, 7, 1)));
    assert_eq!(stays(&[stay(june, july), stay(date(2026, 6, 9), july)]), [(Rule::StayTwice, 1)]);
    assert_eq!(stays(&[stay(june, july), stay(date(2020, 1, 1), Some(date(2021, 1, 1)))]), []);
    assert_eq!(stays(&[stay(june, None)]), [(Rule::Stay, 1)]);
    assert_eq!(stays(&[stay(june, Some(date(2030, 1, 1)))]), [(Rule::Stay, 1)]);
    let before = after(|p| {
        p[0].temporary_residences =
            vec![TemporaryResidence { address: Some(address("00001", "Số 1")), ..stay(june, july) }];
    });
    assert_eq!(before, [(Rule::Unit, 1)]);
}

#[test]
fn synthetic_population_is_consistent() {
    let (population, mut records) = (Population::new(7), Records::default());
    for index in 0..10_000 {
        records.put(&Person { uid: index + 1, ..population.person(index) }, &TODAY);
    }
    assert_eq!(records.findings(), BTreeSet::new());
}

#[test]
fn every_rule_has_a_name_and_a_text_of_its_own() {
    let names: BTreeSet<&str> = Rule::ALL.iter().map(|rule| rule.name()).collect();
    let texts: BTreeSet<&str> = Rule::ALL.iter().map(|rule| rule.text()).collect();
    assert_eq!((names.len(), texts.len()), (Rule::ALL.len(), Rule::ALL.len()));
    assert!(Rule::ALL.is_sorted_by_key(|rule| !rule.is_certain()));
}
