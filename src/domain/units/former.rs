//! Infers the province of a commune that was abolished before 30 June 2025. Cards and records still refer to such communes.
//!
//! The lists of administrative units that are built into dancu start at that date, so they lack these communes. However, a
//! commune's code reveals its province. In 2004, the communes of each province were numbered in sequence, with gaps for communes
//! to be created later. So if an unknown code lies between the codes of two communes of one province, it belonged to that
//! province.
//!
//! This rule was checked against the lists of 2019 to 2025. Of the 1,132 communes abolished in those years, it finds the province
//! of 1,117, leaves 13 undetermined, and is wrong for the two in [`ELSEWHERE`].

use dancu_proto::registry::{Address, UnitEdition};

use super::{Coverage, Map, Unit, listed, table};

/// Former communes whose codes fall in another province's range, each with its real province. They kept their codes when a
/// border moved.
const ELSEWHERE: [(&str, &str); 2] = [("04933", "17"), ("09622", "25")];

/// Like [`covers`](super::covers), for addresses that may name a former commune.
pub fn covers_former(claimed: &Address, held: &Address) -> Coverage {
    Map::base().covers_former(claimed, held)
}

impl Map {
    /// Like [`covers_former`].
    pub fn covers_former(&self, claimed: &Address, held: &Address) -> Coverage {
        let coverage = self.covers(claimed, held);
        if coverage != Coverage::Undetermined {
            return coverage;
        }
        let within = |larger: &Unit, smaller: &Unit| larger.coverage_of(smaller);
        let all = |found: Vec<Coverage>| {
            let first = found.first().copied().unwrap_or(Coverage::Undetermined);
            if found.iter().all(|coverage| *coverage == first) { first } else { Coverage::Undetermined }
        };
        match (province(claimed), province(held)) {
            (None, Some(province)) => {
                all(self.readings(claimed).into_iter().flatten().map(|unit| within(unit, province)).collect())
            }
            // The commune's location within that province is unknown.
            (Some(province), None) => {
                let found = all(self
                    .readings(held)
                    .into_iter()
                    .flatten()
                    .map(|unit| within(province, unit))
                    .collect());
                if found == Coverage::Apart { found } else { Coverage::Undetermined }
            }
            (Some(one), Some(other)) if one != other => Coverage::Apart,
            _ => Coverage::Undetermined,
        }
    }
}

/// The province of the former commune that an address names.
pub(super) fn province(address: &Address) -> Option<&'static Unit> {
    let is_former = address.unit_edition() == UnitEdition::V63;
    is_former.then(|| between_neighbors(&address.unit_code)).flatten()
}

/// The former province to whose range the code of a commune belongs. Communes that were formed since 2025 continue that numbering.
pub(super) fn numbered_in(code: &str) -> Option<&'static Unit> {
    let listed_commune = listed(UnitEdition::V63, code).filter(|_| code.len() == 5);
    listed_commune
        .map_or_else(|| between_neighbors(code), |unit| listed(UnitEdition::V63, unit.province_code))
}

/// The province of a code that is not on the list of V63.
fn between_neighbors(code: &str) -> Option<&'static Unit> {
    if code.len() != 5 || !code.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    if let Some((_, province)) = ELSEWHERE.iter().find(|(former, _)| *former == code) {
        return listed(UnitEdition::V63, province);
    }
    let place =
        super::all().binary_search_by(|unit| unit.key().cmp(&table::key(UnitEdition::V63, code))).err()?;
    let [before, after] = super::all().get(place.checked_sub(1)?..=place)? else { return None };
    let communes =
        [before, after].iter().all(|unit| unit.edition == UnitEdition::V63 && unit.code.len() == 5);
    (communes && before.province_code == after.province_code)
        .then(|| listed(UnitEdition::V63, before.province_code))
        .flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(code: &str, unit_edition: UnitEdition) -> Address {
        Address { unit_code: code.into(), unit_edition: unit_edition.into(), ..Address::default() }
    }

    #[test]
    fn a_former_commune_was_in_its_province() {
        use Coverage::{Apart, Covers, Undetermined};
        use UnitEdition::{V34, V63};
        let held = at("12766", V63);
        for (code, edition, expected) in [
            ("34", V63, Covers),
            ("33", V34, Covers),
            ("12766", V63, Covers),
            ("01", V63, Apart),
            ("01", V34, Apart),
            ("00001", V63, Apart),
            ("340", V63, Undetermined),
            ("12763", V63, Undetermined),
        ] {
            assert_eq!(covers_former(&at(code, edition), &held), expected, "{code}");
        }
        assert_eq!(covers_former(&held, &at("34", V63)), Undetermined);
        assert_eq!(covers_former(&held, &at("01", V63)), Apart);
        assert_eq!(covers_former(&at("17", V63), &at("04933", V63)), Covers);
        assert_eq!(covers_former(&at("01", V63), &at("99999", V63)), Undetermined);
    }
}
