//! Whether two addresses may be one home, and whether a unit exists today.

use dancu_proto::registry::{Address, PartialDate, UnitEdition};

use crate::date::surely_before;
use crate::law::MERGER;
use crate::text;
use crate::units::{Coverage, covers, find};

/// Whether two addresses may be one home: the units overlap, and one detail begins with the words of the other, as "Số 12, Hàng
/// Bài, tổ 3" does with "12 Hàng Bài". An address without a detail may be any in its unit.
pub fn is_one_home(one: &Address, other: &Address) -> bool {
    if one == other {
        return true;
    }
    let is_apart = [covers(one, other), covers(other, one)] == [Coverage::Apart; 2];
    let [one, other] = [one, other].map(|address| words(&address.detail));
    let (short, long) = if one.len() <= other.len() { (one, other) } else { (other, one) };
    !is_apart && long.starts_with(&short)
}

/// The words of a detail without case and diacritics. Many people leave out "số".
fn words(detail: &str) -> Vec<String> {
    // 12/3 and 12A are other houses than 12.
    let parts = detail.split(|c: char| !c.is_alphanumeric() && c != '/');
    let words = parts.filter(|part| !part.is_empty()).map(|part| text::plain(part).collect::<String>());
    words.filter(|word| word != "so").collect()
}

/// Whether an address lies in a unit that exists on this day. Countries abroad do; so does a province of V63 alone, which says
/// little, and a commune of V63 that kept its code and its name.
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
