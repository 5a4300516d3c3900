//! Corrects the capitalization of personal names. Deliberate spellings, such as H'Hen or de la Cruz, are preserved.

use dancu_domain::text::folded;

/// Pairs of particles that are lower case in the middle of a foreign name, however they were typed.
const PARTICLE_PAIRS: [[&str; 2]; 6] =
    [["de", "la"], ["de", "las"], ["de", "los"], ["van", "der"], ["van", "den"], ["von", "der"]];

/// Particles that stay lower case in the middle of a foreign name if they were typed in lower case.
const PARTICLES: [&str; 22] = [
    "af", "al", "bin", "binti", "da", "das", "de", "del", "della", "den", "der", "di", "do", "dos", "du",
    "el", "la", "le", "van", "von", "y", "zu",
];

/// Common Vietnamese family names, as [`folded`] returns them. Vietnamese names have no lower-case particles.
const FAMILY_NAMES: [&str; 16] = [
    "nguien", "tran", "le", "pham", "hoang", "huinh", "phan", "vu", "vo", "dang", "bui", "do", "ho", "ngo",
    "duong", "li",
];

/// Capitalizes a name: `nguyễn văn a` and `NGUYỄN VĂN A` both become Nguyễn Văn A. Also replaces typographic apostrophes with
/// plain ones.
pub fn capitalize(name: &str) -> String {
    let name = name.replace('\u{2019}', "'");
    let words: Vec<&str> = name.split_whitespace().collect();
    let is_mixed = has_uppercase(&name) && has_lowercase(&name);
    let first = words.first().map(|word| folded(word)).unwrap_or_default();
    let is_vietnamese = FAMILY_NAMES.contains(&first.as_str()) || name.chars().any(is_only_vietnamese);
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
        if is_inside
            && !is_vietnamese
            && (PARTICLE_PAIRS.iter().any(is_paired) || is_mixed && PARTICLES.contains(word))
        {
            lower
        } else if is_mixed && has_uppercase(word) && has_lowercase(word) {
            (*word).to_owned()
        } else {
            title_case(&lower)
        }
    };
    words.iter().enumerate().map(written).collect::<Vec<_>>().join(" ")
}

fn has_uppercase(text: &str) -> bool {
    text.chars().any(char::is_uppercase)
}

fn has_lowercase(text: &str) -> bool {
    text.chars().any(char::is_lowercase)
}

/// Whether a letter occurs only in Vietnamese names.
fn is_only_vietnamese(c: char) -> bool {
    matches!(c, '\u{1EA0}'..='\u{1EF9}' | 'ă' | 'Ă' | 'đ' | 'Đ' | 'ơ' | 'Ơ' | 'ư' | 'Ư')
}

/// Capitalizes the first letter of a lower-case word, and each letter after a hyphen, an apostrophe or a period.
fn title_case(word: &str) -> String {
    let mut begins = true;
    let mut result = String::with_capacity(word.len());
    for c in word.chars() {
        if begins && c.is_alphabetic() {
            result.extend(c.to_uppercase());
            begins = false;
        } else {
            result.push(c);
            begins = begins || matches!(c, '-' | '\'' | '.');
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_capitalized() {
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
            assert_eq!(capitalize(typed), written);
            assert_eq!(capitalize(written), written);
        }
    }
}
