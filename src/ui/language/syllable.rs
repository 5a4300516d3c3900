//! Checks whether a word is a valid Vietnamese syllable. The check is used to detect legacy text encodings.
//!
//! A syllable consists of an onset (the initial consonant), a rhyme (the vowels and any final consonant) and a tone. Vietnamese
//! allows only a small set of onsets and rhymes, and a rhyme that ends in c, ch, p or t can have only two of the six tones. Text
//! that was decoded with the wrong encoding therefore rarely consists of valid syllables: "Nguyễn" is valid, but its misdecoded
//! form "Nguyeãn" is not.

use unicode_normalization::UnicodeNormalization;

/// The onsets. Longer ones come first, because the first match is used.
const ONSETS: [&str; 27] = [
    "ngh", "ng", "nh", "gh", "gi", "kh", "ch", "ph", "qu", "th", "tr", "b", "c", "d", "đ", "g", "h", "k",
    "l", "m", "n", "p", "r", "s", "t", "v", "x",
];

/// Rhymes by their first letter, without tones.
const RHYMES: [(char, &str); 12] = [
    ('a', "a ac ach ai am an ang anh ao ap at au ay"),
    ('ă', "ăc ăk ăm ăn ăng ăp ăt"),
    ('â', "âc âm ân âng âp ât âu ây"),
    ('e', "e ec em en eng eo ep et"),
    ('ê', "ê êch êm ên êng ênh êp êt êu"),
    ('i', "i ia ich im in inh ip it iu iêc iêm iên iêng iêp iêt iêu"),
    (
        'o',
        "o oa oac oach oai oam oan oang oanh oao oap oat oay oc oe oen oeo oet oi om on ong ooc oong op ot oăc oăm oăn \
         oăng oăt",
    ),
    ('ô', "ô ôc ôi ôm ôn ông ôp ôt"),
    ('ơ', "ơ ơi ơm ơn ơp ơt"),
    (
        'u',
        "u ua uc ui um un ung up ut uy uya uych uyn uynh uyp uyt uyu uyên uyêt uân uâng uât uây uê uêch uên uênh uêt uơ \
         uôc uôi uôm uôn uông uôt",
    ),
    ('ư', "ư ưa ưc ưi ưm ưn ưng ưt ưu ươc ươi ươm ươn ương ươp ươt ươu"),
    ('y', "y yn ynh yt yêm yên yêng yêt yêu"),
];

/// Whether the word, in NFC, is a syllable of Vietnamese.
pub fn is_syllable(word: &str) -> bool {
    let mut tone = None;
    let mut plain = String::with_capacity(word.len());
    for c in word.nfd().flat_map(char::to_lowercase) {
        if matches!(c, GRAVE | ACUTE | TILDE | HOOK | DOT) {
            if tone.replace(c).is_some() {
                return false;
            }
        } else {
            plain.push(c);
        }
    }
    let plain: String = if plain.is_ascii() { plain } else { plain.nfc().collect() };
    let stopped = ["c", "ch", "k", "p", "t"].iter().any(|coda| plain.ends_with(coda));
    if stopped && !matches!(tone, Some(ACUTE | DOT)) {
        return false;
    }
    let onset = ONSETS.iter().copied().find(|onset| plain.starts_with(onset)).unwrap_or_default();
    let rest = &plain[onset.len()..];
    match onset {
        // The i of gi belongs to the rhyme if there is no other vowel: gì, giêng.
        "gi" => rest.is_empty() || is_rhyme(rest) || is_rhyme(&plain[1..]),
        _ => is_rhyme(rest) && is_spelt(onset, rest),
    }
}

fn is_rhyme(text: &str) -> bool {
    let rhymes = RHYMES.iter().find(|(first, _)| text.starts_with(*first));
    rhymes.is_some_and(|(_, rhymes)| rhymes.split(' ').any(|rhyme| rhyme == text))
}

/// Spelling rule: k, gh and ngh before e, ê, i and y; c, g and ng elsewhere.
fn is_spelt(onset: &str, rhyme: &str) -> bool {
    let front = rhyme.starts_with(['e', 'ê', 'i', 'y']);
    match onset {
        "k" | "gh" | "ngh" => front,
        "c" | "g" | "ng" => !front,
        _ => true,
    }
}

pub const ACUTE: char = '\u{0301}';

pub const DOT: char = '\u{0323}';

pub const GRAVE: char = '\u{0300}';

pub const HOOK: char = '\u{0309}';

pub const TILDE: char = '\u{0303}';

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_correctly_decoded_words_are_syllables() {
        for word in "Nguyễn Trần Lê Phạm Huỳnh Hoàng Phan Vũ Võ Đặng Bùi Đỗ Hồ Ngô Dương Lý Đoàn Thị Văn Đức Thúy Thuý \
                     Quý Quyền Giàu Gì Giếng Nghĩa Ngọc Hằng Hương Khuê Khuỷu Phước Tuyết Yến Ý Ứng Ủy Quốc Quỳnh Hoè Xoăn \
                     Mỹ Kỳ Đắk Số ấp Tổ"
            .split(' ')
        {
            assert!(is_syllable(word), "{word}");
        }
        for word in
            "Nguyeãn Vaên Löïc Traàn Höông Haûi NguyÔn V¨n Müller Zoë Niê Kđăm Brơi Đôc Ngê Cê Kụ".split(' ')
        {
            assert!(!is_syllable(word), "{word}");
        }
    }
}
