//! A synthetic population generated from a seed, for tests, demonstrations and load generation. None of these people are real.
//!
//! People are numbered by an index, and [`Population::person`] generates the person with a given index. Each person is computed
//! independently of the others. The result is the same on every machine, because only integer arithmetic is used.
//!
//! # How identifiers stay unique
//!
//! Each person's identifiers are derived from a *slot*, a number that no other person has. There are 2^27 (134,217,728) indexes
//! and as many slots. A permutation that depends on the seed maps each index to its slot.
//!
//! The slots are divided into consecutive *groups*, one for each combination of province, birth year and gender. A group's size
//! is proportional to the number of communes in its province. It is also proportional to the share of people born in its year,
//! according to an age pyramid for the years 1930 to 2025.
//!
//! A person's group determines the first six digits of their 12-digit personal id, which encode province, gender and birth year.
//! The last six digits come from the slot's offset within the group. The offset is multiplied by a number coprime to a million,
//! modulo a million, so different offsets give different digits.
//!
//! Some people also have a cancelled id, which simulates an id that was issued with the wrong province. It uses the code of the
//! next province and an offset of at least half a million. No group has more than half a million slots, so a cancelled id never
//! collides with an active one.
//!
//! The number of a person's former identity card (CMND) is derived in a similar way, from the slot's offset within its province.
//!
//! The populations generated from seeds 1 to 7 can share one registry, because their household and document numbers are disjoint.
//! Their personal ids can collide, but rarely while the populations are small: two populations of 100,000 people have about one
//! collision.
//!
//! # Content
//!
//! * Family names follow their real frequency, and middle and given names depend on the gender. All names are in Unicode NFC, as
//!   the registry requires.
//! * 2 % of the people have a birth year but no birth month or day.
//! * 20 % have a CMND number (two in seven of those born up to 2006).
//! * 0.3 % have a cancelled personal id as well as its replacement.
//! * 3 % are deceased, and one in a thousand of the others is declared missing.
//! * Some people share a CMND number, because the numbers 271450001 to 271500000 were issued twice in reality. Among the first
//!   10,000,000 people, each block of 200 has one such pair, provided that both people are old enough to have a CMND.
//! * [`Population::claim_name`] returns a name as a caller might type it for verification. In 3 % of these names, the tone mark
//!   is on a different vowel than in the record (hòa, hoà). In 1 %, the name uses combining marks (Unicode NFD).
//!
//! | file | contents |
//! |---|---|
//! | `household.rs` | households and the roles of their members |
//! | `fate.rs` | deaths, missing people, and migration |
//! | `life.rs` | ethnicity, religion, blood type, marital status, contacts |
//! | `kin.rs` | relatives, such as parents and spouses |
//! | `papers.rs` | documents, the electronic identity account, and the sources of a record's values (provenance) |
//!
//! The population is as of the end of 2025. An age is the difference between two years, ignoring months and days.
//!
//! `src/domain/data/SOURCES.md` lists the sources and licenses of the data. The age pyramid is a rough approximation, not an
//! official statistic.

mod fate;
mod household;
mod kin;
mod life;
mod names;
mod numbers;
mod papers;
mod tables;
#[cfg(test)]
mod tests;

use dancu_proto::registry::{Address, Gender, PartialDate, Person, PersonName, UnitEdition};
use household::Household;
use unicode_normalization::UnicodeNormalization;

use super::{date, matching};
pub use names::choose as random_name;
pub use numbers::SplitMix64;
use numbers::{mix, spread};
use tables::{Group, TABLES};

/// The number of people. A greater index wraps around.
pub const PEOPLE: u64 = 1 << 27;

/// The range of birth years.
pub const BIRTH_YEARS: std::ops::RangeInclusive<u32> = 1930..=2025;

/// The last birth year of people with a CMND number.
const LAST_CMND_YEAR: u32 = 2006;
/// The CMND numbers that were issued twice.
const SHARED: std::ops::RangeInclusive<u64> = 271_450_001..=271_500_000;
/// Each block of this many consecutive people may have one pair with a shared number.
const PAIR_BLOCK: u64 = 200;
/// The number of consecutive seeds whose household and credential numbers are disjoint. No more fit into nine digits.
const SEEDS: u64 = 7;

/// A synthetic population; see the module documentation. Cheap to create and to copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Population {
    seed: u64,
}

/// The attributes that the index alone determines.
#[derive(Clone, Copy)]
struct Place {
    index: u64,
    group: Group,
    /// Offset inside the group.
    offset: u64,
    /// Offset inside the province.
    in_province: u64,
}

impl Place {
    /// Age in years at the end of the last birth year.
    fn age(&self) -> u32 {
        BIRTH_YEARS.end() - self.group.year
    }

    /// The code of the province of birth: three digits.
    fn province(&self) -> &'static str {
        TABLES.provinces[self.group.province].code
    }
}

/// The parts of a record. Each has its own random sequence, so that it can be computed without the others.
#[derive(Clone, Copy)]
enum Part {
    Birth,
    Name,
    Home,
    Death,
    Missing,
    Abroad,
    Claim,
    Form,
    Sizes,
    Household,
    Role,
    Residence,
    Life,
    Marriage,
    Contact,
    Kin,
    OtherKin,
    Papers,
    OtherPapers,
    Account,
    Provenance,
}

/// An upper bound of the number of parts.
const PARTS: u64 = 32;

impl Population {
    /// The population of a seed.
    pub fn new(seed: u64) -> Self {
        Self { seed }
    }

    /// The person at an index from 0, as input for `CreatePerson`: valid, with uid and record_revision 0.
    pub fn person(&self, index: u64) -> Person {
        let index = index % PEOPLE;
        let place = self.place(index);
        let birth = birth_date(&mut self.random(index, Part::Birth), place.group.year);
        let mut random = self.random(index, Part::Home);
        let household = self.household(index);
        let ancestor = household.as_ref().map_or(place, |household| household.ancestor_of(&place));
        let birth_place = province(place.group);
        let mut person = Person {
            birth_name: Some(self.name(&place, household.as_ref())),
            personal_id: self.personal_id(place.group, place.offset),
            birth_date: Some(birth),
            gender: place.group.gender.into(),
            birth_place: Some(birth_place.clone()),
            birth_registration_place: Some(birth_place),
            place_of_origin: Some(province(ancestor.group)),
            old_id_numbers: self.old_ids(index, &place),
            nationalities: self.nationalities(index),
            physical_status: Some(self.physical_status(index, &birth)),
            ..Person::default()
        };
        if random.below(1_000) < 3 {
            person.cancelled_personal_ids = vec![self.cancelled_id(&place)];
        }
        let home = match &household {
            Some(household) => self.join_household(household, &place, &mut person),
            None => home(&mut random, place.group),
        };
        let current = if random.percent(10) { home_anywhere(&mut random) } else { home.clone() };
        person.permanent_residence = Some(home);
        person.current_residence = Some(self.abroad(index).unwrap_or(current));
        self.add_life(&place, &ancestor, &mut person);
        self.add_kin(&place, household.as_ref(), &mut person);
        self.add_papers(&place, &mut person);
        person
    }

    /// The full name of the person at an index, as typed into a form: in the format of ATTRIBUTE_FULL_NAME, but in some
    /// cases with the tone mark on the other vowel, and in some in NFD.
    pub fn claim_name(&self, index: u64) -> String {
        let index = index % PEOPLE;
        let name = matching::full_name(&self.name(&self.place(index), self.household(index).as_ref()));
        let mut random = self.random(index, Part::Claim);
        // 110 of the 2,454 middle and given names can be written in two ways; rewriting two thirds of these gives 3 %
        // of all.
        if let Some(other) = names::other_tone_style(&name)
            && random.percent(67)
        {
            return other;
        }
        if random.percent(1) { name.nfd().collect() } else { name }
    }

    /// Whether the office that typed the name of the person at an index uses combining marks (NFD): 1 % do. The record
    /// from [`Population::person`] is in NFC in any case.
    pub fn is_decomposed(&self, index: u64) -> bool {
        self.random(index % PEOPLE, Part::Form).percent(1)
    }

    fn random(&self, index: u64, part: Part) -> SplitMix64 {
        SplitMix64::new(mix(self.seed) ^ mix(index * PARTS + part as u64))
    }

    /// Maps a number below [`PEOPLE`] to one that the neighboring seeds do not use.
    fn of_seed(&self, number: u64) -> u64 {
        self.seed.wrapping_sub(1) % SEEDS * PEOPLE + number
    }

    /// The name of a person, who may belong to a household.
    fn name(&self, place: &Place, household: Option<&Household>) -> PersonName {
        let drawn =
            |place: &Place| names::choose(&mut self.random(place.index, Part::Name), place.group.gender);
        let ancestor = household.map_or(*place, |household| household.ancestor_of(place));
        PersonName { family: drawn(&ancestor).family, ..drawn(place) }
    }

    fn place(&self, index: u64) -> Place {
        let slot = numbers::permute(self.seed, index);
        let (group, group_start, province_start) = TABLES.group_of(slot);
        Place { index, group, offset: slot - group_start, in_province: slot - province_start }
    }

    fn personal_id(&self, group: Group, offset: u64) -> String {
        let province = TABLES.provinces[group.province].code;
        let century = (group.year - 1900) / 100 * 2 + u32::from(group.gender == Gender::Female);
        let shift = mix(self.seed ^ group.number());
        let digits = spread(offset, shift, 1_000_000);
        format!("{province}{century}{:02}{digits:06}", group.year % 100)
    }

    /// The person's earlier, cancelled id, which has the wrong province.
    fn cancelled_id(&self, place: &Place) -> String {
        let province = (place.group.province + 1) % TABLES.provinces.len();
        self.personal_id(Group { province, ..place.group }, tables::LONGEST_GROUP + place.offset)
    }

    fn old_ids(&self, index: u64, place: &Place) -> Vec<String> {
        let mut ids = Vec::new();
        if place.group.year > LAST_CMND_YEAR {
            return ids;
        }
        // The birth years of a province are in order, so people old enough for a CMND number come first and their
        // offsets have no gaps.
        let (sevens, rest) = (place.in_province / 7, place.in_province % 7);
        if rest < 2 {
            let (first, last) = TABLES.provinces[place.group.province].cmnd;
            let number = first + spread(sevens * 2 + rest, mix(self.seed), last - first + 1);
            ids.push(format!("{number:09}"));
        }
        ids.extend(self.shared_old_id(index).map(|number| format!("{number:09}")));
        ids
    }

    /// The CMND number that the person shares with one neighbor.
    fn shared_old_id(&self, index: u64) -> Option<u64> {
        let (block, position) = (index / PAIR_BLOCK, index % PAIR_BLOCK);
        let partner = match position {
            100 => index + 1,
            101 => index - 1,
            _ => return None,
        };
        let count = SHARED.end() - SHARED.start() + 1;
        let of_age = self.place(partner).group.year <= LAST_CMND_YEAR;
        (block < count && of_age).then(|| SHARED.start() + spread(block, mix(self.seed), count))
    }
}

fn birth_date(random: &mut SplitMix64, year: u32) -> PartialDate {
    let year_only = random.percent(2);
    let day = day_in(random, year);
    if year_only { PartialDate { year, month: 0, day: 0 } } else { day }
}

fn day_in(random: &mut SplitMix64, year: u32) -> PartialDate {
    let month = random.one_to(12);
    PartialDate { year, month, day: random.one_to(date::days_in_month(year, month)) }
}

/// The province of a group, with the two-digit code from before the merger.
fn province(group: Group) -> Address {
    Address {
        unit_code: TABLES.provinces[group.province].code[1..].to_owned(),
        unit_edition: UnitEdition::V63.into(),
        ..Default::default()
    }
}

/// The home address: for four in five a commune of the province of birth, with its code after the merger.
fn home(random: &mut SplitMix64, group: Group) -> Address {
    if random.percent(20) {
        return home_anywhere(random);
    }
    let communes = TABLES.provinces[group.province].communes.clone();
    let commune = communes.start + random.index(communes.len());
    in_commune(random, commune)
}

fn home_anywhere(random: &mut SplitMix64) -> Address {
    let commune = random.index(TABLES.communes.len());
    in_commune(random, commune)
}

fn in_commune(random: &mut SplitMix64, commune: usize) -> Address {
    let (house, group) = (random.one_to(400), random.one_to(30));
    Address {
        unit_code: TABLES.communes[commune].to_owned(),
        unit_edition: UnitEdition::V34.into(),
        detail: format!("Số {house}, tổ {group}"),
        country: String::new(),
        former_extent: 0,
    }
}
