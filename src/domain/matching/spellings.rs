//! Looks up ethnicities by the common spellings of their names.

use super::ethnicity;
use crate::level::HIGHEST;
use crate::text;
use crate::validate::ETHNICITIES;

/// Spellings of one name; the first is that of the official list. Diacritics, spaces, hyphens and apostrophes are
/// ignored, so spellings that differ only in these are listed once.
const SPELLINGS: [&[&str]; 26] = [
    &["Kinh", "Việt", "Kinh (Việt)"],
    &["Khmer", "Khơ me", "Khme", "Khơ mer"],
    &["Hoa", "Hán", "Hoa (Hán)"],
    &["Mông", "H'Mông", "Mèo", "H'Mông (Mèo)"],
    &["Gia-rai", "Jrai", "Jarai"],
    &["Ê-đê", "Rađê"],
    &["Ba-na", "Bahnar"],
    &["Xơ-đăng", "Xê Đăng", "Sê Đăng"],
    &["Sán Chay", "Cao Lan", "Sán Chỉ", "Cao Lan - Sán Chỉ", "Sán Chay (Cao Lan-Sán Chỉ)"],
    &["Cơ-ho", "K'Ho", "Kơ Ho", "Cờ Ho"],
    &["Chăm", "Chàm"],
    &["Hrê", "H're"],
    &["Mnông", "Mơ Nông"],
    &["Ra-glai", "Raglay", "Rắc Lây"],
    &["Xtiêng", "Stiêng"],
    &["Bru-Vân Kiều", "Vân Kiều", "Bru"],
    &["Cơ-tu", "Ka Tu", "Katu"],
    &["Gié-Triêng", "Giẻ Triêng", "Dẻ Triêng"],
    &["Khơ-mú", "Kh'mú", "Khmú"],
    &["Co", "Cor"],
    &["Ta-ôi", "Tà Ôi", "Pa Cô", "Pa Kô"],
    &["Chơ-ro", "Châu Ro"],
    &["Xinh-mun", "Sinh Mun"],
    &["Chu-ru", "Chu"],
    &["Cơ Lao", "Cờ Lao"],
    &["Người nước ngoài", "Nước ngoài"],
];

/// The usual spellings of a name on the official list.
pub(super) fn of(listed: Option<&str>) -> impl Iterator<Item = &str> {
    let group = SPELLINGS.iter().find(|group| group.first().copied() == listed);
    group.into_iter().flat_map(|group| group.iter().copied())
}

/// The code of the ethnicity with this name, in any usual spelling.
pub fn ethnicity_named(name: &str) -> Option<String> {
    let wanted = text::folded(name);
    if wanted.is_empty() {
        return None;
    }
    let is = |spelling: &&str| text::folded(spelling) == wanted;
    let group = SPELLINGS.iter().find(|group| group.iter().any(&is));
    let mut codes = ETHNICITIES.map(|number| format!("{number:02}"));
    codes.find(|code| {
        let listed = ethnicity::name(code, HIGHEST).map(text::folded).unwrap_or_default();
        listed == wanted
            || group.is_some_and(|group| group.iter().any(|spelling| text::folded(spelling) == listed))
    })
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::claim::Value;
    use dancu_proto::registry::{Attribute, Claim, Person, Verdict};

    use super::super::verify;
    use super::*;

    #[test]
    fn every_listed_name_and_its_spellings_mean_one_code() {
        for number in ETHNICITIES {
            let code = format!("{number:02}");
            let name = ethnicity::name(&code, HIGHEST).expect("a name");
            assert_eq!(ethnicity_named(name), Some(code), "{name}");
        }
        for group in SPELLINGS {
            assert!(of(Some(group[0])).eq(group.iter().copied()), "{group:?}");
            let codes: Vec<_> = group.iter().map(|name| ethnicity_named(name)).collect();
            assert!(codes[0].is_some() && codes.iter().all(|code| *code == codes[0]), "{group:?}");
            let person = Person { ethnicity: codes[0].clone().unwrap_or_default(), ..Person::default() };
            for name in group {
                let value = Some(Value::Text((*name).to_owned()));
                let claim = Claim { attribute: Attribute::Ethnicity.into(), value, ..Claim::default() };
                assert_eq!(verify(&person, &[claim])[0].verdict(), Verdict::Match, "{name}");
            }
        }
        assert_eq!(["", "Khác", "Hoa Kỳ"].map(ethnicity_named), [None, None, None]);
    }
}
