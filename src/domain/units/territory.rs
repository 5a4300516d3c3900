//! Maps an address to a *territory* for statistics. The list of administrative units has two editions: V63 has the 63 provinces
//! from before the 2025 merger, and V34 has the 34 merged ones. A territory is a small integer that determines the province in
//! both editions, so one set of counts serves both.
//!
//! * Most addresses determine a V63 province, because they specify either that province or a commune. The V63 province is then
//!   their territory. For example, the territory Bắc Giang is reported as Bắc Giang in V63, and as part of Bắc Ninh in V34.
//! * Some addresses specify only a V34 province that was merged from several V63 provinces. That V34 province is then their
//!   territory, and is reported as such in both editions.
//! * A commune that is not on the built-in list has the territory of its code's range, so counts do not depend on amendments.
//! * If an address is unknown or abroad, its territory is `NONE`.
//!
//! The count for a V34 province is the sum of its V63 provinces, plus the people for whom only the V34 province is known.

use std::collections::HashMap;
use std::sync::LazyLock;

use dancu_proto::registry::Address;
use dancu_proto::registry::UnitEdition::{self, V34, V63};

use super::address::is_abroad;
use super::{Map, Unit, all, convert, former};

/// A V63 province, or a V34 province if only that is known, or no province.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Territory(u8);

static TABLE: LazyLock<Territories> = LazyLock::new(Territories::new);

struct Territories {
    /// The province in V63, as far as it is known, and in V34.
    provinces: Vec<[&'static Unit; 2]>,
    /// The territory of each code on the lists.
    by_code: HashMap<(UnitEdition, &'static str), Territory>,
}

impl Territory {
    /// The province is unknown, or abroad.
    pub const NONE: Self = Self(97);

    /// The number of territories.
    pub const COUNT: usize = 98;

    /// All territories: the V63 provinces, then the V34 provinces, then `NONE`.
    pub fn every() -> impl Iterator<Item = Self> {
        (0..=Self::NONE.0).map(Self)
    }

    /// The territory of an address.
    pub fn of(address: Option<&Address>) -> Self {
        let Some(address) = address.filter(|address| !is_abroad(address)) else { return Self::NONE };
        let known: &HashMap<(UnitEdition, &str), Self> = &TABLE.by_code;
        let known = known.get(&(address.unit_edition(), address.unit_code.as_str()));
        known.copied().unwrap_or_else(|| TABLE.find(address))
    }

    /// Its position among all territories.
    pub fn index(self) -> usize {
        self.0.into()
    }

    /// The province in this edition; one of V34 where the province of V63 is unknown.
    pub fn province(self, edition: UnitEdition) -> Option<&'static Unit> {
        let [v63, v34] = TABLE.provinces.get(self.index())?;
        Some(if edition == V63 { v63 } else { v34 })
    }

    /// The territory that stands for its whole province in this edition.
    #[must_use]
    pub fn whole(self, edition: UnitEdition) -> Self {
        self.province(edition).map_or(Self::NONE, |unit| TABLE.of_province(unit))
    }

    /// Whether two territories are certainly different provinces of this edition.
    pub fn is_apart(self, other: Self, edition: UnitEdition) -> bool {
        let (Some(one), Some(two)) = (self.province(edition), other.province(edition)) else { return false };
        one != two && (one.edition == two.edition || self.province(V34) != other.province(V34))
    }
}

impl Territories {
    fn new() -> Self {
        let provinces = all().iter().filter(|unit| unit.is_province());
        let provinces = provinces.map(|unit| match convert(unit, V34)[..] {
            [v34] => [unit, v34],
            _ => [unit, unit],
        });
        let mut table = Self { provinces: provinces.collect(), by_code: HashMap::new() };
        let listed = |unit: &'static Unit| {
            let unit_edition = unit.edition.into();
            let address = Address { unit_code: unit.code.to_owned(), unit_edition, ..Address::default() };
            ((unit.edition, unit.code), table.find(&address))
        };
        table.by_code = all().iter().map(listed).collect();
        table
    }

    /// Like [`Territory::of`], for an address in Viet Nam. An ambiguous code gets the territory that is correct for both of its
    /// meanings.
    fn find(&self, address: &Address) -> Territory {
        match Map::base().readings(address) {
            [Some(one), Some(other)] => {
                let (one, other) = (self.of_unit(one), self.of_unit(other));
                let v34 = |of: Territory| self.provinces.get(of.index()).map(|[_, v34]| *v34);
                match (v34(one), v34(other)) {
                    _ if one == other => one,
                    (Some(whole), Some(same)) if whole == same => self.of_province(whole),
                    _ => Territory::NONE,
                }
            }
            [Some(unit), None] | [None, Some(unit)] => self.of_unit(unit),
            [None, None] => {
                former::numbered_in(&address.unit_code).map_or(Territory::NONE, |unit| self.of_unit(unit))
            }
        }
    }

    /// The province of V63 in which a unit lies, otherwise that of V34.
    fn of_unit(&self, unit: &'static Unit) -> Territory {
        let before = convert(unit, V63);
        let one =
            before.first().filter(|first| before.iter().all(|it| it.province_code == first.province_code));
        self.of_province(one.copied().unwrap_or(unit))
    }

    fn of_province(&self, unit: &Unit) -> Territory {
        let is_it = |[province, _]: &[&Unit; 2]| {
            province.edition == unit.edition && province.code == unit.province_code
        };
        let place = self.provinces.iter().position(is_it);
        place.and_then(|place| u8::try_from(place).ok()).map_or(Territory::NONE, Territory)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(edition: UnitEdition, code: &str) -> Territory {
        let address = Address { unit_code: code.into(), unit_edition: edition.into(), ..Address::default() };
        Territory::of(Some(&address))
    }

    /// The codes of the province in both editions.
    fn codes(territory: Territory) -> [String; 2] {
        let code =
            |edition| territory.province(edition).map(|unit| format!("{}@{:?}", unit.code, unit.edition));
        [V63, V34].map(|edition| code(edition).unwrap_or_default())
    }

    #[test]
    fn address_has_a_province_in_both_editions() {
        let cases = [
            (V63, "24", ["24@V63", "24@V34"]),
            (V63, "27", ["27@V63", "24@V34"]),
            (V34, "24", ["24@V34", "24@V34"]),
            (V34, "01", ["01@V63", "01@V34"]),
            (V63, "00001", ["01@V63", "01@V34"]),
            (V34, "00097", ["01@V63", "01@V34"]),
            // The district Ba Đình or the province Hà Nội.
            (V63, "001", ["01@V63", "01@V34"]),
            // The city Hà Giang or the province Bắc Giang.
            (V63, "024", ["", ""]),
            (V63, "079", ["79@V63", "79@V34"]),
            // A former commune of Thái Bình.
            (V63, "12766", ["34@V63", "33@V34"]),
            (V63, "99999", ["", ""]),
        ];
        for (edition, code, expected) in cases {
            assert_eq!(codes(at(edition, code)), expected, "{code} of {edition:?}");
        }
        let abroad = Address { country: "FR".into(), ..Address::default() };
        assert_eq!((Territory::of(Some(&abroad)), Territory::of(None)), (Territory::NONE, Territory::NONE));
        assert_eq!(Territory::every().count(), Territory::COUNT);
        assert_eq!(Territory::every().filter_map(|it| it.province(V34)).count(), 97);
    }

    #[test]
    fn every_unit_has_a_territory_within_its_province() {
        for unit in all() {
            let found = at(unit.edition, unit.code);
            let province = found.province(unit.edition).map(|province| province.code);
            let is_ambiguous = unit.edition == V63 && unit.code.len() == 3;
            assert!(province == Some(unit.province_code) || is_ambiguous, "{unit:?}: {found:?}");
        }
    }

    #[test]
    fn moves_within_a_province_of_an_edition_do_not_count() {
        let (giang, ninh, either) = (at(V63, "24"), at(V63, "27"), at(V34, "24"));
        assert!(giang.is_apart(ninh, V63) && !giang.is_apart(ninh, V34));
        assert!(!giang.is_apart(either, V63) && !giang.is_apart(Territory::NONE, V63));
        assert!(at(V63, "01").is_apart(either, V63) && at(V63, "01").is_apart(either, V34));
    }
}
