//! The character tables of the Vietnamese text encodings that predate Unicode.

use dancu_ui::language::syllable::{ACUTE, DOT, GRAVE, HOOK, TILDE};
/// The letters of TCVN3, starting at code 0xA1; a dot marks an unused code. Capitals with a tone mark have no code, because a
/// separate upper-case font displays them.
const TCVN3: &str = "ĂÂÊÔƠƯĐăâêôơưđ······àảãáạ·ằẳẵắ·······ặầẩẫấậè·ẻẽ\
    éẹềểễếệìỉ···ĩíịò·ỏõóọồổỗốộờởỡớợù·ủũúụừửữứựỳỷỹýỵ";

/// The letters of VISCII, starting at code 0x80.
const VISCII: &str = "ẠẮẰẶẤẦẨẬẼẸẾỀỂỄỆỐỒỔỖỘỢỚỜỞỊỎỌỈỦŨỤỲÕắằặấầẩậẽẹếềểễệốồổỗỠƠộờởịỰỨỪỬơớƯ\
    ÀÁÂÃẢĂẳẵÈÉÊẺÌÍĨỳĐứÒÓÔạỷừửÙÚỹỵÝỡưàáâãảăữẫèéêẻìíĩỉđựòóôõỏọụùúũủýợỮ";

/// Letters of VISCII in place of control characters.
const VISCII_LOW: [(u8, char); 6] =
    [(0x02, 'Ẳ'), (0x05, 'Ẵ'), (0x06, 'Ẫ'), (0x14, 'Ỷ'), (0x19, 'Ỹ'), (0x1E, 'Ỵ')];

const NONE: char = '·';

/// The letter of a code in TCVN3.
pub fn tcvn3(code: u8) -> Option<char> {
    letter(TCVN3, code.checked_sub(0xA1)?)
}

/// The letter of a code in VISCII.
pub fn viscii(code: u8) -> Option<char> {
    let low = VISCII_LOW.iter().find(|(low, _)| *low == code).map(|(_, letter)| *letter);
    low.or_else(|| letter(VISCII, code.checked_sub(0x80)?))
}

fn letter(table: &str, place: u8) -> Option<char> {
    table.chars().nth(place.into()).filter(|letter| *letter != NONE)
}

const CIRCUMFLEX: char = '\u{0302}';
const BREVE: char = '\u{0306}';

/// For VNI: each character after a vowel, the vowels it can follow, and its marks.
const VNI_MARKS: [(char, &str, &[char]); 17] = [
    ('ù', "aeouyơư", &[ACUTE]),
    ('ø', "aeouyơư", &[GRAVE]),
    ('û', "aeouyơư", &[HOOK]),
    ('õ', "aeouyơư", &[TILDE]),
    ('ï', "aeouyơư", &[DOT]),
    ('â', "aeo", &[CIRCUMFLEX]),
    ('á', "aeo", &[CIRCUMFLEX, ACUTE]),
    ('à', "aeo", &[CIRCUMFLEX, GRAVE]),
    ('å', "aeo", &[CIRCUMFLEX, HOOK]),
    ('ã', "aeo", &[CIRCUMFLEX, TILDE]),
    ('ä', "aeo", &[CIRCUMFLEX, DOT]),
    ('ê', "a", &[BREVE]),
    ('é', "a", &[BREVE, ACUTE]),
    ('è', "a", &[BREVE, GRAVE]),
    ('ú', "a", &[BREVE, HOOK]),
    ('ü', "a", &[BREVE, TILDE]),
    ('ë', "a", &[BREVE, DOT]),
];

/// Letters that are one character in VNI.
const VNI_LETTERS: [(char, char); 9] = [
    ('ô', 'ơ'),
    ('ö', 'ư'),
    ('ñ', 'đ'),
    ('î', 'ỵ'),
    ('í', 'í'),
    ('ì', 'ì'),
    ('æ', 'ỉ'),
    ('ó', 'ĩ'),
    ('ò', 'ị'),
];

/// Converts VNI text, with decomposed marks; `None` if a mark follows no vowel that can have it.
pub fn vni(text: &str) -> Option<String> {
    let mut converted = String::with_capacity(text.len());
    let mut vowel = None;
    for c in text.chars() {
        if c.is_ascii() {
            converted.push(c);
            vowel = Some(c.to_ascii_lowercase());
            continue;
        }
        let small = c.to_lowercase().next()?;
        let takes = |vowels: &str| vowel.is_some_and(|vowel| vowels.contains(vowel));
        if let Some((.., marks)) = VNI_MARKS.iter().find(|(mark, vowels, _)| *mark == small && takes(vowels))
        {
            converted.extend(*marks);
            vowel = None;
        } else {
            let (_, letter) = VNI_LETTERS.iter().find(|(written, _)| *written == small)?;
            if c == small {
                converted.push(*letter);
            } else {
                converted.extend(letter.to_uppercase());
            }
            vowel = Some(*letter);
        }
    }
    Some(converted)
}
