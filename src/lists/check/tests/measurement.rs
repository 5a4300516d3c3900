//! Measures at whom the rows of a list with realistic mistakes end. The target: of 2,000 rows against 100,000 people, none ends at a
//! wrong person without a warning, and at least 1,800 end at the right one. By default, the test has 10,000 people.
//!
//! ```sh
//! DANCU_PEOPLE=100000 cargo test -p dancu-lists --lib check::tests::measurement -- --nocapture
//! ```

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use dancu_domain::population::Population;
use dancu_domain::text::plain;
use dancu_domain::units;
use dancu_proto::registry::{Address, PartialDate, Person, UnitEdition};
use dancu_testkit::seeds::seed;
use serde_json::json;

use super::Desk;
use super::registry::{Memory, Setup};

/// What is wrong with a row, or missing from it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Mistake {
    None,
    NoId,
    NoIdAndOnlyYear,
    NoIdAndExchangedDate,
    MistypedId,
    OnlyCmnd,
    NoDiacritics,
    NoDiacriticsAndExchangedDate,
    MistypedName,
    FormerAddress,
    IdOfTwin,
    NamesakeElsewhere,
    NamesakeNextDoor,
    NotRegistered,
}

/// The 2,000 rows. The last 100 people, the 20 twins and the 20 namesakes next door cannot end at the right person.
const ROWS: [(Mistake, usize); 14] = [
    (Mistake::None, 650),
    (Mistake::NoId, 400),
    (Mistake::NoIdAndOnlyYear, 100),
    (Mistake::NoIdAndExchangedDate, 30),
    (Mistake::MistypedId, 160),
    (Mistake::OnlyCmnd, 100),
    (Mistake::NoDiacritics, 150),
    (Mistake::NoDiacriticsAndExchangedDate, 30),
    (Mistake::MistypedName, 60),
    (Mistake::FormerAddress, 150),
    (Mistake::IdOfTwin, 20),
    (Mistake::NamesakeElsewhere, 30),
    (Mistake::NamesakeNextDoor, 20),
    (Mistake::NotRegistered, 100),
];

/// A registry and a list, which are derived from a seed.
struct Scenario {
    seed: u64,
    draws: u64,
    people: Vec<Person>,
    /// Each row with its mistake and the uid of its person, which is 0 for someone who is not registered.
    rows: Vec<(Mistake, u64, Person)>,
}

impl Scenario {
    fn new(seed: u64, count: u64) -> Self {
        let population = Population::new(seed);
        let person = |index| {
            let Person {
                personal_id,
                old_id_numbers,
                birth_name,
                birth_date,
                gender,
                permanent_residence,
                physical_status,
                ..
            } = population.person(index);
            let permanent_residence =
                permanent_residence.map(|home| Address { detail: String::new(), ..home });
            Person {
                personal_id,
                old_id_numbers,
                birth_name,
                birth_date,
                gender,
                permanent_residence,
                physical_status,
                ..Person::default()
            }
        };
        let mut scenario =
            Self { seed, draws: 0, people: (0..count).map(person).collect(), rows: Vec::new() };
        let mut unlisted: Vec<usize> = (0..count as usize).collect();
        for (mistake, rows) in ROWS {
            let wanted = scenario.rows.len() + rows;
            while scenario.rows.len() < wanted {
                let index = unlisted.swap_remove(scenario.below(unlisted.len()));
                let (uid, truth) = match mistake {
                    Mistake::NotRegistered => (0, person(count + index as u64)),
                    _ => (index as u64 + 1, scenario.people[index].clone()),
                };
                match scenario.row(mistake, truth) {
                    Some(row) => scenario.rows.push((mistake, uid, row)),
                    None => unlisted.push(index),
                }
            }
        }
        for row in 1..scenario.rows.len() {
            let other = scenario.below(row + 1);
            scenario.rows.swap(row, other);
        }
        scenario
    }

    fn below(&mut self, bound: usize) -> usize {
        let mut hasher = DefaultHasher::new();
        self.draws += 1;
        (self.seed, self.draws).hash(&mut hasher);
        hasher.finish() as usize % bound
    }

    /// The row for a person; `None` if the mistake cannot happen to that person.
    fn row(&mut self, mistake: Mistake, truth: Person) -> Option<Person> {
        use Mistake as M;
        let born = truth.birth_date.filter(|date| date.day != 0 && truth.personal_id.len() == 12)?;
        let exchanged = (born.day <= 12 && born.day != born.month).then_some(PartialDate {
            month: born.day,
            day: born.month,
            ..born
        });
        let mut row = Person { old_id_numbers: Vec::new(), physical_status: None, ..truth.clone() };
        let mut other = Person {
            personal_id: format!("{}{:06}", &truth.personal_id[..6], self.below(1_000_000)),
            ..row.clone()
        };
        let name = row.birth_name.as_mut()?;
        match mistake {
            M::None | M::NoId => {}
            M::NoIdAndOnlyYear | M::NotRegistered => {
                row.birth_date = Some(PartialDate { month: 0, day: 0, ..born });
            }
            M::NoIdAndExchangedDate => row.birth_date = Some(exchanged?),
            M::MistypedId => {
                let (position, mut digits) = (self.below(11), row.personal_id.into_bytes());
                match self.below(3) {
                    0 => digits.swap(position, position + 1),
                    1 => digits[position] = b'0' + self.below(10) as u8,
                    _ => digits = [&digits[..position], &digits[position + 1..]].concat(),
                }
                row.personal_id = String::from_utf8(digits).ok().filter(|id| *id != truth.personal_id)?;
            }
            M::OnlyCmnd => row.old_id_numbers = vec![truth.old_id_numbers.first()?.clone()],
            M::NoDiacritics | M::NoDiacriticsAndExchangedDate => {
                for part in [&mut name.family, &mut name.middle, &mut name.given] {
                    *part = part
                        .split(' ')
                        .map(|word| plain(word).collect::<String>())
                        .collect::<Vec<_>>()
                        .join(" ");
                }
                row.birth_date = Some(if mistake == M::NoDiacritics { born } else { exchanged? });
            }
            M::MistypedName => name.given.push('h'),
            M::FormerAddress => {
                row.permanent_residence = Some(in_other_edition(truth.permanent_residence.as_ref()?)?);
            }
            M::IdOfTwin => {
                other.birth_name.as_mut()?.given =
                    if name.given == "Bình" { "Minh" } else { "Bình" }.to_owned();
                row.personal_id.clone_from(&other.personal_id);
            }
            M::NamesakeElsewhere => {
                let neighbor = self.below(self.people.len());
                other.permanent_residence.clone_from(&self.people[neighbor].permanent_residence);
            }
            M::NamesakeNextDoor => {}
        }
        if matches!(mistake, M::IdOfTwin | M::NamesakeElsewhere | M::NamesakeNextDoor) {
            self.people.push(other);
        }
        let has_id = matches!(
            mistake,
            M::None
                | M::MistypedId
                | M::NoDiacritics
                | M::NoDiacriticsAndExchangedDate
                | M::MistypedName
                | M::FormerAddress
                | M::IdOfTwin
        );
        Some(if has_id { row } else { Person { personal_id: String::new(), ..row } })
    }
}

fn in_other_edition(address: &Address) -> Option<Address> {
    let edition =
        if address.unit_edition() == UnitEdition::V34 { UnitEdition::V63 } else { UnitEdition::V34 };
    let unit = *units::convert(units::find(address.unit_edition(), &address.unit_code)?, edition).first()?;
    Some(Address { unit_code: unit.code.to_string(), unit_edition: edition.into(), ..Address::default() })
}

#[tokio::test]
async fn rows_with_mistakes_end_at_the_right_person() {
    let people = std::env::var("DANCU_PEOPLE").map_or(10_000, |people| people.parse().unwrap());
    let scenario = Scenario::new(seed(), people);
    let list: String = scenario.rows.iter().map(|(.., row)| format!("{}\n", json!(row))).collect();
    let desk = Desk::with("list.ndjson", list);
    for cannot_search in [false, true] {
        let registry = Memory::new(Setup { cannot_search, ..Setup::default() }, scenario.people.clone());
        // The numbers of rows that end at the right person, at a wrong one with and without a warning, and nowhere.
        let (mut by_mistake, mut all) = (BTreeMap::<Mistake, [usize; 4]>::new(), [0; 4]);
        for ((mistake, uid, _), row) in scenario.rows.iter().zip(desk.check(&registry).await.1) {
            let reasons = row["reasons"].as_array().unwrap();
            let is_warned =
                reasons.iter().any(|reason| reason == "found_by_name" || reason == "name_or_number");
            let end = match row["token"].as_str().unwrap().parse::<u64>() {
                Ok(found) if found == *uid => 0,
                Ok(_) if is_warned => 1,
                Ok(_) => 2,
                Err(_) => 3,
            };
            by_mistake.entry(*mistake).or_default()[end] += 1;
            all[end] += 1;
        }
        println!(
            "{people} people, may search: {}; right, wrong with a warning, wrong without, nowhere: {all:?}",
            !cannot_search
        );
        by_mistake.iter().for_each(|(mistake, ends)| println!("  {mistake:?} {ends:?}"));
        assert_eq!(all[2], 0, "rows ended at a wrong person without a warning");
        assert!(cannot_search || all[0] >= 1_800, "only {} rows ended at the right person", all[0]);
    }
}
