//! Names with capitals where names have them. What a person typed on purpose, such as H'Hen or de la Cruz, stays.

use dancu_domain::text::folded;

/// Pairs of words that are small in every name.
const PAIRS: [[&str; 2]; 6] =
    [["de", "la"], ["de", "las"], ["de", "los"], ["van", "der"], ["van", "den"], ["von", "der"]];

/// Words that are small in names of other countries if they are typed so.
const SMALL: [&str; 22] = [
    "af", "al", "bin", "binti", "da", "das", "de", "del", "della", "den", "der", "di", "do", "dos", "du",
    "el", "la", "le", "van", "von", "y", "zu",
];

/// The usual family names, as [`folded`] writes them. Nothing is small in a Vietnamese name.
const FAMILIES: [&str; 16] = [
    "nguien", "tran", "le", "pham", "hoang", "huinh", "phan", "vu", "vo", "dang", "bui", "do", "ho", "ngo",
    "duong", "li",
];

/// The name as it is written: `nguyễn văn a` and `NGUYỄN VĂN A` are Nguyễn Văn A. The typographic apostrophe is the plain one.
pub fn capitals(name: &str) -> String {
    let name = name.replace('\u{2019}', "'");
    let words: Vec<&str> = name.split_whitespace().collect();
    let is_mixed = has_capitals(&name) && has_small(&name);
    let first = words.first().map(|word| folded(word)).unwrap_or_default();
    let is_vietnamese = FAMILIES.contains(&first.as_str()) || name.chars().any(is_only_vietnamese);
    let written = |(place, word): (usize, &&str)| {
        let lower = word.to_lowercase();
        let is_paired = |pair: &[&str; 2]| {
            let at = |place: Option<usize>| {
                place.and_then(|place| words.get(place)).map(|word| word.to_lowercase())
            };
            let next = (at(Some(place)), at(place.checked_add(1)));
            let before = (at(place.checked_sub(1)), at(Some(place)));
            [next, before]
                .iter()
                .any(|(one, other)| one.as_deref() == Some(pair[0]) && other.as_deref() == Some(pair[1]))
        };
        let is_inside = place > 0 && place + 1 < words.len();
        if is_inside && !is_vietnamese && (PAIRS.iter().any(is_paired) || is_mixed && SMALL.contains(word)) {
            lower
        } else if is_mixed && has_capitals(word) && has_small(word) {
            (*word).to_owned()
        } else {
            titled(&lower)
        }
    };
    words.iter().enumerate().map(written).collect::<Vec<_>>().join(" ")
}

fn has_capitals(text: &str) -> bool {
    text.chars().any(char::is_uppercase)
}

fn has_small(text: &str) -> bool {
    text.chars().any(char::is_lowercase)
}

/// Letters that no other language has in its names.
fn is_only_vietnamese(c: char) -> bool {
    matches!(c, '\u{1EA0}'..='\u{1EF9}' | 'ă' | 'Ă' | 'đ' | 'Đ' | 'ơ' | 'Ơ' | 'ư' | 'Ư')
}

/// A word in small letters with a capital at the beginning and after a hyphen, an apostrophe or a full stop.
fn titled(word: &str) -> String {
    let mut begins = true;
    let mut titled = String::with_capacity(word.len());
    for c in word.chars() {
        if begins && c.is_alphabetic() {
            titled.extend(c.to_uppercase());
            begins = false;
        } else {
            titled.push(c);
            begins = begins || matches!(c, '-' | '\'' | '.');
        }
    }
    titled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_capitals_where_names_have_them() {
        for (typed, written) in [
            ("nguyen van a", "Nguyen Van A"),
            ("nguyễn thị ánh", "Nguyễn Thị Ánh"),
            ("TRẦN GIA BẢO", "Trần Gia Bảo"),
            ("TRẦN Gia Bảo", "Trần Gia Bảo"),
            ("Nguyễn văn An", "Nguyễn Văn An"),
            ("Nguyen van An", "Nguyen Van An"),
            ("Lê van An", "Lê Van An"),
            ("Đỗ Thị  Lý", "Đỗ Thị Lý"),
            ("H'Hen Niê", "H'Hen Niê"),
            ("h'hen niê", "H'Hen Niê"),
            ("H\u{2019}HEN NIÊ", "H'Hen Niê"),
            ("K'Brơih", "K'Brơih"),
            ("Maria de la Cruz", "Maria de la Cruz"),
            ("MARIA DE LA CRUZ", "Maria de la Cruz"),
            ("Vincent van Gogh", "Vincent van Gogh"),
            ("Jeanne d'Arc", "Jeanne d'Arc"),
            ("Ronald McDonald", "Ronald McDonald"),
            ("anne-marie dupont", "Anne-Marie Dupont"),
            ("La Văn Cầu", "La Văn Cầu"),
            ("", ""),
        ] {
            assert_eq!(capitals(typed), written);
            assert_eq!(capitals(written), written);
        }
    }
}
