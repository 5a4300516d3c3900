//! Determines whether two addresses may be the same home, and whether an address is in an administrative unit that still exists.

use dancu_proto::registry::{Address, PartialDate, UnitEdition};

use crate::date::surely_before;
use crate::law::MERGER;
use crate::text;
use crate::units::{Coverage, communes_of, covers, find};

/// Whether two addresses may be the same home. Their units must overlap, and one detail must begin with the words of the other,
/// as "Số 12, Hàng Bài, tổ 3" does with "12 Hàng Bài". An address without a detail matches any address in its unit.
pub fn is_one_home(one: &Address, other: &Address) -> bool {
    if one == other {
        return true;
    }
    let is_apart = [covers(one, other), covers(other, one)] == [Coverage::Apart; 2];
    let [one, other] = [one, other].map(|address| words(&address.detail));
    let (short, long) = if one.len() <= other.len() { (one, other) } else { (other, one) };
    !is_apart && long.starts_with(&short)
}

/// Whether two addresses certainly are the same home. Unlike in [`is_one_home`], an address without a detail matches only itself, in
/// either edition.
pub fn is_same_home(one: &Address, other: &Address) -> bool {
    let is_comparable = match (one.detail.is_empty(), other.detail.is_empty()) {
        (false, false) => true,
        (true, true) => is_recoded(one, other) || is_recoded(other, one),
        _ => false,
    };
    one == other || (is_comparable && is_one_home(one, other))
}

/// Whether an address has a commune from before July 2025, and the other one a current commune that succeeds it.
#[doc(hidden)]
pub fn is_recoded(former: &Address, current: &Address) -> bool {
    former.unit_edition() == UnitEdition::V63
        && current.unit_edition() == UnitEdition::V34
        && communes_of(former).iter().any(|commune| commune.code == current.unit_code)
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
    let code = address.unit_code.as_str();
    let now = find(UnitEdition::V34, code);
    match address.unit_edition() {
        UnitEdition::V34 => now.is_some(),
        UnitEdition::V63 if surely_before(today, &MERGER) => true,
        UnitEdition::V63 => {
            let before = find(UnitEdition::V63, code);
            before.is_some_and(|unit| {
                unit.parent_code.is_empty() || now.is_some_and(|now| now.name == unit.name)
            })
        }
        UnitEdition::Unspecified => true,
    }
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
