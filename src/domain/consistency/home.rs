//! Determines whether two addresses may be the same home, and whether an address is in an administrative unit that still exists.

use dancu_proto::registry::{Address, PartialDate, UnitEdition};

use crate::date::surely_before;
use crate::law::MERGER;
use crate::text;
use crate::units::{Map, Relation};

/// Whether two addresses may be the same home. Their units must overlap, and one detail must begin with the words of the other,
/// as "Số 12, Hàng Bài, tổ 3" does with "12 Hàng Bài". An address without a detail matches any address in its unit.
pub fn is_one_home(one: &Address, other: &Address) -> bool {
    Map::base().is_one_home(one, other)
}

/// Whether two addresses certainly are the same home. Unlike in [`is_one_home`], an address without a detail matches only itself, in
/// either edition.
pub fn is_same_home(one: &Address, other: &Address) -> bool {
    Map::base().is_same_home(one, other)
}

impl Map {
    /// Like [`is_one_home`].
    pub fn is_one_home(&self, one: &Address, other: &Address) -> bool {
        if one == other {
            return true;
        }
        let is_apart = self.compare(one, other) == Relation::Different;
        let [one, other] = [one, other].map(|address| words(&address.detail));
        let (short, long) = if one.len() <= other.len() { (one, other) } else { (other, one) };
        !is_apart && long.starts_with(&short)
    }

    /// Like [`is_same_home`].
    pub fn is_same_home(&'static self, one: &Address, other: &Address) -> bool {
        if one == other {
            return true;
        }
        // It may be a commune that an amendment has formed anywhere.
        let is_unlisted = |it: &Address| {
            it.unit_edition() == UnitEdition::V34 && self.find(UnitEdition::V34, &it.unit_code).is_none()
        };
        let is_comparable = match (one.detail.is_empty(), other.detail.is_empty()) {
            (false, false) => {
                self.compare(one, other) != Relation::Unknown || !(is_unlisted(one) || is_unlisted(other))
            }
            (true, true) => self.is_recoded(one, other) || self.is_recoded(other, one),
            _ => false,
        };
        is_comparable && self.is_one_home(one, other)
    }

    /// Whether an address has a former commune, and the other one a current commune that succeeds it.
    pub fn is_recoded(&'static self, former: &Address, current: &Address) -> bool {
        current.unit_edition() == UnitEdition::V34
            && current.former_extent == 0
            && (former.unit_edition() == UnitEdition::V63
                || former.unit_code != current.unit_code
                || former.former_extent != 0)
            && self.communes_of(former).iter().any(|commune| commune.code == current.unit_code)
    }

    /// Like [`exists_today`].
    pub fn exists_today(&self, address: &Address, today: &PartialDate) -> bool {
        let code = address.unit_code.as_str();
        let now = self.find(UnitEdition::V34, code).filter(|unit| unit.is_current());
        match address.unit_edition() {
            UnitEdition::V34 => now.is_some() && address.former_extent == 0,
            UnitEdition::V63 if surely_before(today, &MERGER) => true,
            UnitEdition::V63 => {
                let before = self.find(UnitEdition::V63, code);
                before.is_some_and(|unit| {
                    unit.parent_code.is_empty() || now.is_some_and(|now| now.name == unit.name)
                })
            }
            UnitEdition::Unspecified => true,
        }
    }
}

/// Whether two addresses differ only in their spelling. Unlike in [`is_same_home`], a room is not its building.
pub(crate) fn is_same_address(one: &Address, other: &Address) -> bool {
    one == other || (is_same_home(one, other) && words(&one.detail) == words(&other.detail))
}

/// The words of an address detail, without case and diacritics. "số" (number) is dropped, because many people omit it.
fn words(detail: &str) -> Vec<String> {
    // Houses 12/3 and 12A are different from house 12.
    let parts = detail.split(|c: char| !c.is_alphanumeric() && c != '/');
    let words = parts.filter(|part| !part.is_empty()).map(|part| text::plain(part).collect::<String>());
    words.filter(|word| word != "so").collect()
}

/// Whether an address is in a unit that exists on `today`. Also true for an address abroad, for a V63 province alone (which is
/// too coarse to tell), and for a V63 commune that kept its code and name.
pub fn exists_today(address: &Address, today: &PartialDate) -> bool {
    Map::base().exists_today(address, today)
}

#[cfg(test)]
mod tests {
    use dancu_testkit::fixtures::address;

    use super::*;

    #[test]
    fn home_is_recognised_in_other_words() {
        let at = |code: &str, detail: &str| address(code, detail);
        #[rustfmt::skip]
        let cases = [
            ("00001", "Số 12, Hàng Bài", "00001", "12 hàng bài", true), ("00001", "Số 12", "00001", "Số 12, tổ 3", true),
            ("00001", "Số 12", "001", "Số 12", true), ("00001", "", "00001", "Số 12", true),
            ("00001", "Số 1", "00001", "Số 12", false), ("00001", "Số 12/3", "00001", "Số 12", false),
            ("00001", "Số 3, tổ 12", "00001", "Số 12, tổ 3", false), ("00001", "Số 12", "00004", "Số 12", false),
            ("00001", "Số 12", "79", "Số 12", false), ("00001", "Số 12A", "00001", "Số 12", false),
        ];
        for (code, detail, other_code, other_detail, expected) in cases {
            let (one, other) = (at(code, detail), at(other_code, other_detail));
            assert_eq!(
                [is_one_home(&one, &other), is_one_home(&other, &one)],
                [expected; 2],
                "{detail}, {other_detail}"
            );
        }
        let abroad = |country: &str| Address { country: country.into(), ..Address::default() };
        assert!(is_one_home(&abroad("FR"), &abroad("FR")) && !is_one_home(&abroad("FR"), &at("01", "")));
    }
}
