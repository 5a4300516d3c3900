//! Generates ethnicity, religion, blood type, marital status and contacts for the synthetic population.

use dancu_proto::registry::{BloodType, Extension, MaritalStatus, Person, extension};

use super::numbers::SplitMix64;
use super::{Part, Place, Population, day_in};
use crate::{matching, text};

/// The number of people of each ethnicity per 100,000, in the order of the 1979 list. Roughly follows the 2019 census.
const ETHNICITIES: [u32; 54] = [
    85_320, 1_920, 1_890, 780, 1_370, 1_510, 1_130, 1_450, 930, 530, 1, 410, 300, 220, 210, 210, 190, 190,
    155, 130, 150, 105, 98, 95, 70, 77, 66, 53, 94, 42, 54, 31, 17, 31, 26, 24, 18, 16, 10, 13, 13, 7, 5, 8,
    5, 8, 4, 3, 3, 1, 1, 1, 1, 1,
];

/// Other names that people use for these ethnicities of the list.
const OTHER_NAMES: [(usize, &str); 4] = [(8, "Hmông"), (10, "Jrai"), (12, "Rađê"), (13, "Bahnar")];

/// Religions, in percent. These codes are for tests only, because the official ones have not been confirmed.
const RELIGIONS: [(u32, &str); 6] = [(76, "00"), (10, ""), (5, "01"), (6, "02"), (1, "03"), (2, "04")];

/// Recorded blood types, in percent.
const BLOOD: [(u32, BloodType); 6] = [
    (45, BloodType::Unspecified),
    (10, BloodType::Unknown),
    (19, BloodType::O),
    (14, BloodType::B),
    (9, BloodType::A),
    (3, BloodType::Ab),
];

impl Population {
    /// Adds these attributes to a record. The ethnicity is that of `ancestor`.
    pub(super) fn add_life(&self, place: &Place, ancestor: &Place, person: &mut Person) {
        let mut random = self.random(place.index, Part::Life);
        let drawn = |random: &mut SplitMix64| 1 + weighted(random, ETHNICITIES.iter().copied());
        let own = drawn(&mut random);
        let inherited = || drawn(&mut self.random(ancestor.index, Part::Life));
        let code = if ancestor.index == place.index { own } else { inherited() };
        person.ethnicity = matching::ethnicity_of_1979(&format!("{code:02}")).unwrap_or_default();
        if let Some((_, name)) = OTHER_NAMES.iter().find(|(other, _)| *other == code)
            && random.percent(20)
        {
            person.ethnicity_name = (*name).to_owned();
        }
        let religion = weighted(&mut random, RELIGIONS.iter().map(|(share, _)| *share));
        person.religion = RELIGIONS[religion].1.to_owned();
        let blood = weighted(&mut random, BLOOD.iter().map(|(share, _)| *share));
        person.blood_type = BLOOD[blood].1.into();
        person.marital_status = self.marital_status(place).into();
        if random.percent(2) {
            person.other_names = vec![other_name(&mut random, person)];
        }
        if place.age() >= 28 && random.percent(1) {
            person.extensions = service(&mut random, place);
        }
        if self.is_alive(place.index) && place.age() >= 15 {
            self.add_contacts(place, person);
        }
    }

    /// Marital status by age, the same for men and women.
    pub(super) fn marital_status(&self, place: &Place) -> MaritalStatus {
        // The percentages of married and formerly married people at each age.
        let (married, were) = match place.age() {
            0..20 => return MaritalStatus::NeverMarried,
            20..25 => (25, 0),
            25..30 => (55, 2),
            30..40 => (85, 4),
            40..60 => (88, 7),
            _ => (65, 30),
        };
        match self.random(place.index, Part::Marriage).below(100) {
            99 => MaritalStatus::Unknown,
            share if share < married => MaritalStatus::Married,
            share if share < married + were => MaritalStatus::DivorcedOrWidowed,
            _ => MaritalStatus::NeverMarried,
        }
    }

    /// Contacts that cannot reach anyone: no mobile number begins with 06, and the domain is reserved for examples (RFC
    /// 2606).
    fn add_contacts(&self, place: &Place, person: &mut Person) {
        let mut random = self.random(place.index, Part::Contact);
        let numbers = [1, 1, 1, 1, 1, 1, 1, 1, 2, 0][random.index(10)];
        person.phone_numbers = (0..numbers).map(|_| format!("06{:08}", random.below(100_000_000))).collect();
        // Two draws may give the same number, and a record lists a number once.
        person.phone_numbers.dedup();
        if random.percent(25) {
            let name = person.full_name();
            let (name, number) = (text::plain(&name).collect::<String>(), random.below(1_000));
            person.email_addresses = vec![format!("{name}{number}@example.com")];
        }
    }
}

/// Military service data: one extension of each kind.
fn service(random: &mut SplitMix64, place: &Place) -> Vec<Extension> {
    let rank = ["Binh nhất", "Hạ sĩ", "Trung sĩ", "Thượng sĩ"][random.index(4)];
    let year = place.group.year + 20 + random.one_to(7);
    let until = day_in(random, year);
    let facts = [
        ("military_service", extension::Value::Flag(true)),
        ("military_rank", extension::Value::Text(rank.to_owned())),
        ("military_months", extension::Value::Number(if random.percent(80) { 24 } else { 30 })),
        ("military_until", extension::Value::Date(until)),
    ];
    facts.map(|(name, value)| Extension { name: name.to_owned(), value: Some(value) }).to_vec()
}

/// A nickname: the given name with another middle name.
fn other_name(random: &mut SplitMix64, person: &Person) -> String {
    let name = person.birth_name.clone().unwrap_or_default();
    let between = ["Bảo", "Gia", "Kim", "Minh", "Ngọc"][random.index(5)];
    format!("{} {between} {}", name.family, name.given)
}

/// A random index, by weight.
fn weighted(random: &mut SplitMix64, weights: impl Iterator<Item = u32> + Clone) -> usize {
    let mut left = random.below(weights.clone().map(u64::from).sum());
    for (i, weight) in weights.map(u64::from).enumerate() {
        if left < weight {
            return i;
        }
        left -= weight;
    }
    unreachable!("the number drawn is below the sum of the weights")
}
