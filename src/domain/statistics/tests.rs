//! Tests that statistics tables agree with counting the records one by one, and that they reveal nothing about an individual.
//! Also tests that the totals add up, both for the provinces from before the 2025 merger and for the merged ones.

use UnitEdition::{V34, V63};
use dancu_proto::registry::{
    Address, Gender, PartialDate, Person, PersonStatus, PhysicalStatus, PhysicalStatusKind, StatisticsCount,
    StatisticsGroup as G, UnitEdition,
};
use dancu_proto::store::PersonRow;
use dancu_testkit::seeds::random_cases;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};

use super::*;
use crate::date::tests::date;
use crate::feed::PersonChange;
use crate::units::{self, Coverage};

/// Homes in few provinces, so that they have groups of every size.
const HOMES: [(UnitEdition, &str); 7] =
    [(V63, "24"), (V63, "27"), (V34, "24"), (V63, "00001"), (V34, "00097"), (V63, "99999"), (V63, "79")];

fn home((edition, code): (UnitEdition, &str)) -> Option<Address> {
    Some(Address { unit_code: code.into(), unit_edition: edition.into(), ..Address::default() })
}

fn person(at: (UnitEdition, &str), gender: Gender, born: PartialDate) -> Person {
    Person {
        permanent_residence: home(at),
        gender: gender.into(),
        birth_date: Some(born),
        ..Person::default()
    }
}

fn any_person() -> impl Strategy<Value = Person> {
    // The smaller a number, the more frequent its home.
    let home = (0..HOMES.len(), 0..HOMES.len()).prop_map(|(one, other)| HOMES[one.min(other)]);
    let gender =
        prop_oneof![20 => Just(Gender::Male), 20 => Just(Gender::Female), 1 => Just(Gender::Unknown)];
    let born = (prop_oneof![9 => 1990_u32..2004, 1 => 1900_u32..2027], 0_u32..=12, 0_u32..=28);
    let born = born.prop_map(|(year, month, day)| date(year, month, if month == 0 { 0 } else { day }));
    (home, gender, born).prop_map(|(home, gender, born)| person(home, gender, born))
}

fn population<'a>(people: impl IntoIterator<Item = &'a Person>) -> Population {
    let mut population = Population::default();
    people.into_iter().for_each(|person| population.add(person));
    population
}

/// Every grouping of published counts.
fn groupings() -> Vec<Grouping> {
    let mut all = Vec::new();
    for edition in [V63, V34] {
        for chosen in 0..8 {
            let by = [G::Province, G::Gender, G::Age].into_iter().enumerate();
            let by = by.filter(|(bit, _)| chosen >> bit & 1 == 1).map(|(_, group)| group.into());
            let by: Vec<i32> = by.collect();
            all.push(Grouping::new(&by, edition, Subject::Population, &Figures::Published).unwrap());
        }
    }
    all
}

const MONTHS: [(u32, u32); 4] = [(2025, 1), (2026, 6), (2026, 7), (2030, 1)];

fn published(people: &Population) -> Vec<Vec<StatisticsCount>> {
    let groupings = groupings();
    let months = MONTHS.map(|(year, month)| Month::of(&date(year, month, 0)));
    let table = |month| groupings.iter().map(move |by| people.table(month, by, &Figures::Published));
    months.into_iter().flat_map(table).collect()
}

/// The provinces of both editions that cover each of the homes: a second definition of territories.
fn covering() -> Vec<(Option<Address>, Vec<&'static str>)> {
    let provinces: Vec<_> = units::all().iter().filter(|unit| unit.code.len() == 2).collect();
    let cover = |at: &Address| {
        let province = |unit: &&&units::Unit| {
            units::covers(&home((unit.edition, unit.code)).unwrap(), at) == Coverage::Covers
        };
        provinces.iter().filter(province).map(|unit| unit.name).collect()
    };
    HOMES.map(home).map(|at| (at.clone(), cover(&at.unwrap()))).into()
}

/// The age on the first day of a month.
fn age(person: &Person, (year, month): (u32, u32)) -> u32 {
    let born = person.birth_date.unwrap();
    let had_birthday = (born.month.max(1), born.day.max(1)) <= (month, 1);
    (year + u32::from(had_birthday)).saturating_sub(born.year + 1).min(100)
}

#[test]
fn person_in_a_small_group_changes_no_published_figure() {
    let mut runner = TestRunner::new(Config { cases: 12, ..random_cases() });
    let (hidden, covering) = (std::cell::Cell::new(0), covering());
    let provinces = |person: &Person| {
        let found = covering.iter().find(|(home, _)| *home == person.permanent_residence);
        found.unwrap().1.clone()
    };
    let cells = |person: &Person| {
        MONTHS.map(|month| (month, provinces(person), person.gender(), age(person, month) / 5))
    };
    runner
        .run(&prop::collection::vec(any_person(), 600..1500), |people| {
            let mut sizes = std::collections::BTreeMap::new();
            for found in people.iter().flat_map(cells) {
                *sizes.entry(found).or_insert(0) += 1;
            }
            let is_hidden = |person: &Person| cells(person).iter().all(|cell| sizes[cell] < 10);
            let all = published(&population(&people));
            let without: Vec<_> = people.iter().filter(|person| !is_hidden(person)).collect();
            hidden.set(hidden.get() + people.len() - without.len());
            // Removing all of them, or any one of them, must not change a published count.
            prop_assert_eq!(&published(&population(without)), &all);
            if let Some(one) = people.iter().position(is_hidden) {
                let others = people.iter().enumerate().filter(|(i, _)| *i != one).map(|(_, person)| person);
                prop_assert_eq!(&published(&population(others)), &all);
            }
            Ok(())
        })
        .unwrap();
    assert!(hidden.get() > 100, "only {} people were in small groups", hidden.get());
}

#[test]
fn published_tables_add_up_and_follow_from_the_finest_one() {
    let people: Vec<Person> = (0..4000)
        .map(|n| {
            let gender = [Gender::Male, Gender::Female][n % 2];
            person(HOMES[n % 7 * (n % 3) % 7], gender, date(1950 + n as u32 * 7 % 30, 1, 1))
        })
        .collect();
    let people = population(&people);
    let month = Month::of(&date(2026, 12, 0));
    let by = |groups: &[G], edition| {
        let groups: Vec<i32> = groups.iter().map(|group| (*group).into()).collect();
        let by = Grouping::new(&groups, edition, Subject::Population, &Figures::Published).unwrap();
        people.table(month, &by, &Figures::Published)
    };
    let sum = |counts: &[StatisticsCount]| counts.iter().map(|count| count.people).sum::<u64>();
    let finest = by(&[G::Province, G::Gender, G::Age], V63);
    assert!(finest.len() > 50 && finest.iter().all(|count| count.people > 0 && count.people % 10 == 0));
    for edition in [V63, V34] {
        for groups in [&[][..], &[G::Province], &[G::Gender, G::Age], &[G::Province, G::Gender, G::Age]] {
            assert_eq!(sum(&by(groups, edition)), sum(&finest), "{groups:?} in {edition:?}");
        }
    }
    // Bắc Ninh of V34 is Bắc Giang, Bắc Ninh, and the people of whom only V34's province is known.
    let of = |counts: Vec<StatisticsCount>, codes: &[(&str, UnitEdition)]| {
        let is_in = |count: &StatisticsCount| {
            count
                .province
                .as_ref()
                .is_some_and(|province| codes.contains(&(province.code.as_str(), province.edition())))
        };
        counts.into_iter().filter(is_in).map(|count| count.people).collect::<Vec<_>>()
    };
    let parts = of(by(&[G::Province], V63), &[("24", V63), ("27", V63), ("24", V34)]);
    let whole = of(by(&[G::Province], V34), &[("24", V34)]);
    assert_eq!((parts.len(), vec![parts.iter().sum::<u64>()]), (3, whole));
}

#[test]
fn exact_figures_equal_a_plain_count() {
    let mut runner = TestRunner::new(Config { cases: 20, ..random_cases() });
    let exact = Figures::Exact(Vec::new());
    runner
        .run(&prop::collection::vec(any_person(), 0..300), |people| {
            let by = [G::Gender.into(), G::YearOfAge.into()];
            let by = Grouping::new(&by, V34, Subject::Population, &exact).unwrap();
            for month in MONTHS {
                let counts = population(&people).table(Month::of(&date(month.0, month.1, 0)), &by, &exact);
                prop_assert_eq!(counts.iter().map(|count| count.people).sum::<u64>(), people.len() as u64);
                for count in counts {
                    let is_it = |person: &&Person| {
                        person.gender() == count.gender() && age(person, month) == count.age_from
                    };
                    prop_assert_eq!(people.iter().filter(is_it).count() as u64, count.people);
                }
            }
            Ok(())
        })
        .unwrap();
}

/// Every count, and every difference between a count and one that it includes, is either 0 or at least ten.
#[test]
fn large_figures_are_about_ten_people_or_more() {
    let mut runner = TestRunner::new(Config { cases: 50, ..random_cases() });
    let large = Figures::Large(Vec::new());
    let is_large = |people: u64| people == 0 || people >= 10;
    runner
        .run(&prop::collection::vec(any_person(), 0..600), |people| {
            let people = population(&people);
            for month in MONTHS.map(|(year, month)| Month::of(&date(year, month, 0))) {
                let table = |by: &[G], edition| {
                    let by: Vec<i32> = by.iter().map(|group| (*group).into()).collect();
                    let by = Grouping::new(&by, edition, Subject::Population, &large).unwrap();
                    people.table(month, &by, &large)
                };
                let sum = |counts: &[StatisticsCount]| counts.iter().map(|count| count.people).sum::<u64>();
                let total = sum(&table(&[], V34));
                for edition in [V63, V34] {
                    let finest = table(&[G::Province, G::Gender, G::YearOfAge], edition);
                    for by in [
                        &[G::Province][..],
                        &[G::Gender],
                        &[G::Age],
                        &[G::YearOfAge],
                        &[G::Province, G::Gender],
                    ] {
                        let counts = table(by, edition);
                        prop_assert_eq!(sum(&counts), total);
                        let part = |count: &StatisticsCount| {
                            is_large(count.people) && is_large(total - count.people)
                        };
                        prop_assert!(counts.iter().all(part));
                        for (whole, cell) in
                            counts.iter().flat_map(|whole| finest.iter().map(move |cell| (whole, cell)))
                        {
                            let includes = (whole.province.is_none() || whole.province == cell.province)
                                && (whole.gender == 0 || whole.gender == cell.gender)
                                && !by.iter().any(|group| matches!(group, G::Age | G::YearOfAge))
                                && !(by.contains(&G::Province) && whole.province.is_none());
                            prop_assert!(!includes || is_large(whole.people - cell.people));
                        }
                    }
                }
            }
            Ok(())
        })
        .unwrap();
}

#[test]
fn licence_for_some_provinces_gives_their_figures_only() {
    let people =
        [HOMES[0], HOMES[2], HOMES[3], HOMES[5]].map(|at| person(at, Gender::Male, date(2000, 1, 1)));
    let figures = Figures::Exact(vec!["24".into()]);
    let by = Grouping::new(&[], V34, Subject::Population, &figures).unwrap();
    let counts = population(&people).table(Month::of(&date(2026, 1, 0)), &by, &figures);
    assert_eq!(counts.iter().map(|count| count.people).collect::<Vec<_>>(), [2]);
}

#[test]
fn groups_are_checked() {
    let exact = Figures::Exact(Vec::new());
    let fails = |by: &[i32], subject, figures: &Figures| Grouping::new(by, V34, subject, figures).is_err();
    let (age, year, month) = (G::Age.into(), G::YearOfAge.into(), G::Month.into());
    assert!(fails(&[0], Subject::Population, &exact) && fails(&[99], Subject::Population, &exact));
    assert!(
        fails(&[age, age], Subject::Population, &exact) && fails(&[age, year], Subject::Population, &exact)
    );
    assert!(fails(&[year], Subject::Population, &Figures::Published));
    assert!(fails(&[month], Subject::Population, &exact) && fails(&[age], Subject::Events, &exact));
    assert!(!fails(&[year], Subject::Population, &exact) && !fails(&[month], Subject::Events, &exact));
}

/// A row written in June 2026.
fn row(person: &Person) -> PersonRow {
    PersonRow { person: Some(person.clone()), written_at_ms: 1_781_000_000_000, ..PersonRow::default() }
}

fn change(before: Option<&Person>, after: &Person) -> PersonChange {
    PersonChange { before: before.map(row), after: row(after) }
}

#[test]
fn changes_lead_to_another_revision_and_back() {
    let born = person(HOMES[0], Gender::Female, date(2000, 5, 17));
    let moved = Person { permanent_residence: home(HOMES[3]), ..born.clone() };
    let dead = PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: None };
    let dead = Person { physical_status: Some(dead), ..moved.clone() };
    let merged = Person { person_status: PersonStatus::Merged.into(), ..moved.clone() };
    let changes = [change(None, &born), change(Some(&born), &moved), change(Some(&moved), &dead)];
    let states = [population([]), population([&born]), population([&moved]), population([&dead])];
    let mut people = states[0].clone();
    for (change, state) in changes.iter().zip(&states[1..]) {
        people.apply(change, true);
        assert!(people == *state);
    }
    assert_eq!((people.total(), population([&merged]).total(), states[2].total()), (0, 0, 1));
    // In the order in which they are read, not the reverse.
    changes.iter().for_each(|change| people.apply(change, false));
    assert!(people == states[0]);
}
