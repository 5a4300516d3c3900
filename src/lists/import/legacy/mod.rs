//! Detects and converts Vietnamese text in legacy encodings that predate Unicode.
//!
//! The VNI and TCVN3 encodings rely on special fonts, which draw Vietnamese letters in place of accented Western European
//! letters. When such text is copied into a Unicode file, the Western letters appear: Nguyễn Văn Lực becomes `Nguyeãn Vaên Löïc`.
//!
//! Checking individual characters cannot detect this, because each of those letters occurs in some real name. Detection therefore
//! works on whole words. Text is in a legacy encoding if its words are not valid Vietnamese syllables, but become valid when they
//! are converted from that encoding.
//!
//! | encoding | how an accented letter is stored | correct text | how it appears |
//! |---|---|---|---|
//! | VNI | as the base letter, followed by a character for the accent | Nguyễn Đức | Nguyeãn Ñöùc |
//! | TCVN3 (also called ABC) | as one character | Nguyễn Đức | NguyÔn §øc |
//! | VISCII | as one character | Văn Đức | Vån ÐÑc |
//! | UTF-8 misread as Windows-1252 | as two or three characters | Nguyễn | Nguyá»…n |
//!
//! The conversion tables come from TCVN 5712:1993 for TCVN3, from RFC 1456 for VISCII, and from the vendor for VNI.

mod tables;

use encoding_rs::WINDOWS_1252;
use unicode_normalization::UnicodeNormalization;

use dancu_ui::language::syllable::is_syllable;

/// Legacy encodings, and one kind of mojibake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Legacy {
    /// The VNI fonts.
    Vni,
    /// The ABC fonts, with the codes of TCVN 5712:1993.
    Tcvn3,
    /// RFC 1456.
    Viscii,
    /// UTF-8 that a program decoded as Windows-1252.
    Twice,
}

impl Legacy {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Vni, Self::Tcvn3, Self::Viscii, Self::Twice];

    /// The encoding's name in a mapping.
    pub fn word(self) -> &'static str {
        ["vni", "tcvn3", "viscii", "utf-8-as-windows-1252"][self as usize]
    }

    /// The converted text; `None` if the text cannot be in this encoding, or conversion changes nothing.
    pub fn convert(self, text: &str) -> Option<String> {
        if text.is_ascii() {
            return None;
        }
        let converted = match self {
            Self::Vni => tables::vni(text)?,
            Self::Tcvn3 => capitals(text, by_code(text, tables::tcvn3)?),
            Self::Viscii => by_code(text, tables::viscii)?,
            Self::Twice => {
                let (bytes, _, lossy) = WINDOWS_1252.encode(text);
                String::from_utf8(bytes.into_owned()).ok().filter(|_| !lossy)?
            }
        };
        let converted: String = converted.nfc().collect();
        (converted != text).then_some(converted)
    }

    /// Detects the encoding of a string from words that are not syllables but become syllables when converted.
    pub fn of(text: &str) -> Option<Self> {
        if text.is_ascii() || text.contains(is_unicode_only) {
            return None;
        }
        let strange: Vec<&str> = words(text).filter(|word| !word.is_ascii() && !is_syllable(word)).collect();
        if strange.is_empty() {
            return None;
        }
        Self::ALL.into_iter().find(|legacy| {
            let becomes = |word: &&str| legacy.convert(word).is_some_and(|text| is_syllable(&text));
            match legacy {
                // In encodings with one code for each letter, some foreign words also become syllables, but never a
                // whole name.
                Self::Tcvn3 | Self::Viscii => strange.iter().all(becomes),
                Self::Vni | Self::Twice => strange.iter().any(becomes),
            }
        })
    }

    /// The encodings in which a word becomes a syllable.
    fn becoming(word: &str) -> impl Iterator<Item = Self> {
        let becomes = move |legacy: &Self| legacy.convert(word).is_some_and(|text| is_syllable(&text));
        Self::ALL.into_iter().filter(becomes)
    }
}

/// Whether a character is a Vietnamese letter or mark that never occurs in text of a legacy encoding.
fn is_unicode_only(c: char) -> bool {
    matches!(c, '\u{1EA0}'..='\u{1EF9}' | '\u{0300}'..='\u{0323}' | 'ă' | 'Ă' | 'đ' | 'Đ' | 'ơ' | 'Ơ' | 'ư' | 'Ư' | 'ĩ' | 'Ĩ' | 'ũ' | 'Ũ')
}

/// Converts each character by its code; `None` if a character does not exist in the encoding.
fn by_code(text: &str, letter: fn(u8) -> Option<char>) -> Option<String> {
    let code = |c: char| match u8::try_from(c) {
        Ok(code) => Some(code),
        Err(_) => {
            let mut bytes = [0; 4];
            let (code, _, lossy) = WINDOWS_1252.encode(c.encode_utf8(&mut bytes));
            code.first().copied().filter(|_| !lossy)
        }
    };
    text.chars().map(|c| if c.is_ascii_graphic() || c == ' ' { Some(c) } else { letter(code(c)?) }).collect()
}

/// TCVN3 has separate fonts that display lower-case codes as capitals. So if all ASCII letters are upper case, the converted
/// letters are made upper case too.
fn capitals(text: &str, converted: String) -> String {
    let mut letters = text.chars().filter(char::is_ascii_alphabetic).peekable();
    let capital = letters.peek().is_some() && letters.all(|c| c.is_ascii_uppercase());
    if capital && text.chars().filter(char::is_ascii_alphabetic).count() > 1 {
        converted.to_uppercase()
    } else {
        converted
    }
}

/// The words of a text with more than one character, because a dash is not a word. Only ASCII characters separate
/// words: others may be letters of a legacy encoding.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_ascii() && !c.is_ascii_alphabetic())
        .filter(|word| word.chars().nth(1).is_some())
}

/// Evidence of the encoding, collected from all cells of a column.
#[derive(Clone, Copy, Default, Debug)]
pub struct Evidence {
    /// Words with a letter that occurs in no legacy encoding.
    unicode: u64,
    /// Words that become syllables, for each of [`Legacy::ALL`].
    legacy: [u64; 4],
    /// Words with a question mark in place of a letter.
    lost: u64,
}

impl Evidence {
    pub fn add(&mut self, text: &str) {
        self.lost += u64::from(has_lost_letters(text));
        if text.is_ascii() {
            return;
        }
        for word in words(text).filter(|word| !word.is_ascii()) {
            if word.contains(is_unicode_only) {
                self.unicode += 1;
            } else if !is_syllable(word) {
                Legacy::becoming(word).for_each(|legacy| self.legacy[legacy as usize] += 1);
            }
        }
    }

    /// The prevailing legacy encoding of the column, if any. It also applies to words that happen to be syllables without
    /// conversion ("Hoà" for Hồ).
    pub fn most(&self) -> Option<Legacy> {
        let (at, most) = self.legacy.iter().enumerate().max_by_key(|(at, count)| (**count, 4 - at))?;
        (*most * 2 > self.unicode && *most > 0).then(|| Legacy::ALL[at])
    }

    /// Whether most words with evidence are in Unicode.
    pub fn is_unicode(&self) -> bool {
        self.unicode > 0 && self.most().is_none()
    }

    /// Whether letters were lost when the file was saved.
    pub fn lost(&self) -> bool {
        self.lost > 0
    }
}

/// The number of words with non-ASCII letters that are syllables, and the number of all such words.
pub fn syllables(text: &str) -> (u64, u64) {
    let marked = words(text).filter(|word| !word.is_ascii());
    marked.fold((0, 0), |(known, all), word| (known + u64::from(is_syllable(word)), all + 1))
}

/// Whether a question mark replaces a letter: inside a word, as in `Nguy?n`, or as the Unicode replacement character.
pub fn has_lost_letters(text: &str) -> bool {
    if !text.contains(['?', char::REPLACEMENT_CHARACTER]) {
        return false;
    }
    let mut before = ' ';
    let mut letters = text.chars().peekable();
    while let Some(c) = letters.next() {
        let after = letters.peek().copied().unwrap_or(' ');
        let inside = c == '?' && (before.is_alphabetic() || before == '?') && after.is_alphabetic();
        if c == char::REPLACEMENT_CHARACTER || inside {
            return true;
        }
        before = c;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_encodings_are_converted() {
        #[rustfmt::skip]
        let cases = [
            (Legacy::Vni, "Nguyeãn Vaên Löïc", "Nguyễn Văn Lực"), (Legacy::Vni, "Traàn Thò Höông", "Trần Thị Hương"),
            (Legacy::Vni, "ÑAËNG THÒ MYÕ", "ĐẶNG THỊ MỸ"), (Legacy::Vni, "Hoà Thò Haûi", "Hồ Thị Hải"),
            (Legacy::Vni, "Kyø, Thuyû, Thuî, Nghóa, Chæ", "Kỳ, Thuỷ, Thuỵ, Nghĩa, Chỉ"),
            (Legacy::Tcvn3, "NguyÔn V¨n §øc", "Nguyễn Văn Đức"), (Legacy::Tcvn3, "TrÇn ThÞ H\u{AD}¬ng", "Trần Thị Hương"),
            (Legacy::Tcvn3, "NGUYÔN V¡N §øC", "NGUYỄN VĂN ĐỨC"),
            (Legacy::Viscii, "Nguy\u{AD}n Vån", "Nguyễn Văn"),
            (Legacy::Twice, "Nguyá»…n VÄƒn", "Nguyễn Văn"),
        ];
        for (legacy, text, expected) in cases {
            assert_eq!(legacy.convert(text).as_deref(), Some(expected), "{legacy:?}");
            assert_eq!(Legacy::of(text), Some(legacy), "{text}");
        }
    }

    #[test]
    fn names_in_unicode_stay_unchanged() {
        for name in [
            "Nguyễn Thị Hoà",
            "Lê Hoàng Hà",
            "Đặng Thuý",
            "Zoë Müller",
            "Nuë Büsö-Saçgérî",
            "José Muñoz",
            "Benoît",
            "João",
            "Niê Kđăm",
            "H’Hen Niê",
            "K'Brơi",
            "Ksor Blơ̆",
            "Ƀrih",
            "Saïd",
            "Krông Búk",
            "Đắk Lắk",
            "Nguyen Van An",
            "Đỗ Thế Ý",
        ] {
            assert_eq!(Legacy::of(name), None, "{name}");
        }
    }

    #[test]
    fn encoding_is_detected_from_the_whole_column() {
        let mut column = Evidence::default();
        ["Hoà Thò Hoa", "Nguyeãn Vaên An", "Leâ Thò Lan"].iter().for_each(|text| column.add(text));
        assert_eq!(column.most(), Some(Legacy::Vni));
        let mut column = Evidence::default();
        ["Hoà", "Nguyễn Văn An", "Lê Thị Lan", "Trần Văn Đức", "Haûi"]
            .iter()
            .for_each(|text| column.add(text));
        assert_eq!(column.most(), None);
    }

    #[test]
    fn lost_letters_are_detected() {
        for (text, lost) in [
            ("Nguy?n", true),
            ("Ph??ng Ba", true),
            ("Nguy\u{FFFD}n", true),
            ("Số 5?", false),
            ("chợ?", false),
            ("?", false),
        ] {
            assert_eq!(has_lost_letters(text), lost, "{text}");
        }
    }
}
