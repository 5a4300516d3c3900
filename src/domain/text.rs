//! Unicode normalization, and the characters allowed in names and other strings.
//!
//! Strings in writes must be in normalization form NFC. The registry rejects other strings instead of correcting them silently,
//! because two systems that apply different corrections would disagree on a name. Values that a caller submits for verification
//! are never stored, so they may be in any form. [`nfc_trimmed`] normalizes them before they are compared.
//!
//! A name consists of Latin letters, single spaces, hyphens, apostrophes and periods. It must not contain digits, symbols,
//! control or invisible characters, or letters of other scripts, such as a Cyrillic "а". Đ (U+0110) and đ (U+0111) are allowed,
//! but their lookalikes U+00D0, U+00F0 and U+0189 are rejected.

use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use dancu_messages::api;
use unicode_normalization::UnicodeNormalization;

/// Letters allowed in a name.
const LETTERS: &[RangeInclusive<char>] = &[
    'A'..='Z',
    'a'..='z',
    '\u{00C0}'..='\u{00D6}', // Latin-1
    '\u{00D8}'..='\u{00F6}',
    '\u{00F8}'..='\u{00FF}',
    '\u{0100}'..='\u{0148}', // Latin Extended-A without the deprecated ŉ and the long s
    '\u{014A}'..='\u{017E}',
    '\u{0180}'..='\u{01BF}', // Latin Extended-B without clicks (which look like | and !) and digraphs
    '\u{01CD}'..='\u{024F}',
    '\u{1E00}'..='\u{1EFF}', // Latin Extended Additional: most Vietnamese vowels
];

/// Letters that look like Đ or đ: eth in both cases, and the African D.
const LOOKALIKES: &[char] = &['\u{00D0}', '\u{00F0}', '\u{0189}'];

/// Lower-case letters with a stroke or without a dot, which Unicode does not decompose, and their base letters.
const STROKES: &[(char, char)] =
    &[('đ', 'd'), ('ƀ', 'b'), ('ħ', 'h'), ('ł', 'l'), ('ø', 'o'), ('ŧ', 't'), ('ı', 'i')];

/// The apostrophes allowed in names: H'Hen, H’Hen.
pub const APOSTROPHES: [char; 2] = ['\'', '\u{2019}'];

/// Characters that typewriters, phones and fonts substitute for an apostrophe. Stored names never contain them.
const LIKE_APOSTROPHES: [char; 5] = ['\u{2018}', '\u{02BC}', '\u{2032}', '`', '\u{00B4}'];

/// Characters allowed between letters.
const PUNCTUATION: &[char] = &[' ', '-', '\'', '\u{2019}', '.'];

/// Ê-đê and Gia-rai write these vowels with a breve, for which Unicode has no precomposed form: it is the only
/// combining mark that NFC leaves in Vietnamese names.
const BREVE: char = '\u{0306}';
const BREVE_BASES: &[char] = &['Ê', 'Ô', 'Ơ', 'Ư', 'ê', 'ô', 'ơ', 'ư'];

/// The folded form of each character in [`COMMON`]: a letter, or 0 for punctuation. `None` if the character has no such
/// context-free form. For example, the folded form of a digit depends on the adjacent characters.
static KEYS: LazyLock<Vec<Option<u8>>> = LazyLock::new(|| {
    let key = |c: char| {
        let text = c.to_string();
        let mut folded = fold(&text).fuse();
        match (folded.next(), folded.next()) {
            (None, _) => Some(0),
            (Some(letter), None) if letter.is_ascii_lowercase() => u8::try_from(letter).ok(),
            _ => None,
        }
    };
    COMMON.into_iter().flatten().map(key).collect()
});

/// The characters that make up nearly all strings: ASCII, and Latin letters with or without Vietnamese marks. Any string of
/// these characters is in NFC.
const COMMON: [RangeInclusive<char>; 2] = ['\0'..='\u{24F}', '\u{1E00}'..='\u{1EFF}'];

/// Whether the text is in NFC.
pub fn is_nfc(text: &str) -> bool {
    let [latin, marked] = &COMMON;
    text.chars().all(|c| latin.contains(&c) || marked.contains(&c)) || unicode_normalization::is_nfc(text)
}

/// The text in NFC, without surrounding white space.
pub fn nfc_trimmed(text: &str) -> Cow<'_, str> {
    let text = text.trim();
    if is_nfc(text) { Cow::Borrowed(text) } else { Cow::Owned(text.nfc().collect()) }
}

/// The letters and digits of a string, without case, diacritics, spaces and punctuation. Separate numbers stay separate, so
/// house 12/3 differs from house 123.
pub fn plain(text: &str) -> impl Iterator<Item = char> {
    let (mut last, mut apart) = (' ', false);
    let kept = text.nfd().flat_map(char::to_lowercase).flat_map(move |c| {
        if !c.is_alphanumeric() {
            apart |= !APOSTROPHES.contains(&c);
            return [None, None];
        }
        let between = apart && last.is_numeric() && c.is_numeric();
        (last, apart) = (c, false);
        [between.then_some(' '), Some(without_stroke(c))]
    });
    kept.flatten()
}

/// The lookup key of a string. Strings that differ only in case, diacritics, spaces, punctuation, or i versus y have the same
/// key, for example "Đỗ Thị Lý" and "DOTHILI". Many different names share a key too, so use it only to find candidates.
///
/// i and y are interchangeable in only a few names. They are always equal here because, without diacritics and spaces, "Ma Ý"
/// cannot be distinguished from "May".
pub fn fold(text: &str) -> impl Iterator<Item = char> {
    plain(text).map(|c| if c == 'y' { 'i' } else { c })
}

/// The key of a name in the name index, as defined by [`fold`].
pub fn folded(name: &str) -> String {
    fold_by_table(name).unwrap_or_else(|| fold(name).collect())
}

/// The fast path of [`folded`], which uses a lookup table and skips normalization. `None` if a character is not in the table.
fn fold_by_table(name: &str) -> Option<String> {
    let (keys, [latin, marked]) = (&*KEYS, &COMMON);
    let mut folded = String::with_capacity(name.len());
    for c in name.chars() {
        let place = if latin.contains(&c) {
            u32::from(c)
        } else if marked.contains(&c) {
            u32::from(c) - u32::from(*marked.start()) + u32::from(*latin.end()) + 1
        } else {
            return None;
        };
        match keys[place as usize]? {
            0 => {}
            letter => folded.push(letter.into()),
        }
    }
    Some(folded)
}

fn without_stroke(c: char) -> char {
    STROKES.iter().find(|(stroked, _)| *stroked == c).map_or(c, |(_, plain)| *plain)
}

/// Whether the text has more than `max` characters (Unicode scalar values).
pub fn longer_than(text: &str, max: usize) -> bool {
    text.len() > max && text.chars().count() > max
}

/// Checks a name, or a part of one, before it is stored. Rejects an empty name, and leading, trailing or repeated spaces, which
/// are invisible but would break exact comparison. The error states the rule.
pub fn check_name(name: &str) -> Result<(), &'static str> {
    if name.is_empty() {
        return Err(api::TEXT_EMPTY.english());
    }
    check_nfc(name)?;
    if name.starts_with(' ') || name.ends_with(' ') || name.contains("  ") {
        return Err(api::TEXT_EXTRA_SPACES.english());
    }
    check_name_characters(name)
}

/// Checks only the characters of a name in NFC. This is the check for names in claims.
pub fn check_name_characters(name: &str) -> Result<(), &'static str> {
    let mut before = None;
    let mut letters = 0;
    for c in name.chars() {
        if LOOKALIKES.contains(&c) {
            return Err(api::NAME_LOOKALIKE_LETTER.english());
        }
        if LETTERS.iter().any(|range| range.contains(&c)) {
            letters += 1;
        } else if c == BREVE {
            if !before.is_some_and(|base| BREVE_BASES.contains(&base)) {
                return Err(api::NAME_COMBINING_MARK.english());
            }
        } else if !PUNCTUATION.contains(&c) {
            return Err(invalid_character_reason(c));
        }
        before = Some(c);
    }
    if letters == 0 { Err(api::NAME_NO_LETTER.english()) } else { Ok(()) }
}

/// Checks text other than names, such as the detail of an address: NFC, no invisible characters, and no white space at
/// either end. It may be empty.
pub fn check_free(text: &str) -> Result<(), &'static str> {
    if text.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(());
    }
    check_nfc(text)?;
    if text.trim().len() != text.len() {
        return Err(api::TEXT_OUTER_WHITE_SPACE.english());
    }
    if text.chars().any(is_hidden) { Err(api::TEXT_HIDDEN_CHARACTERS.english()) } else { Ok(()) }
}

/// Replaces characters that are commonly substituted for an apostrophe with a real apostrophe.
pub fn with_apostrophes(text: Cow<'_, str>) -> Cow<'_, str> {
    if text.contains(LIKE_APOSTROPHES) { Cow::Owned(text.replace(LIKE_APOSTROPHES, "'")) } else { text }
}

/// Whether a character is invisible, or changes the display order of others.
pub fn is_invisible(c: char) -> bool {
    matches!(
        c,
        '\u{AD}' | '\u{200B}'..='\u{200F}' | '\u{2028}'..='\u{202E}' | '\u{2060}'..='\u{206F}' | '\u{FEFF}'
    )
}

fn is_hidden(c: char) -> bool {
    c.is_control() || is_invisible(c)
}

/// Explains why a character is not allowed in a name, so that the typist knows what to look for.
fn invalid_character_reason(c: char) -> &'static str {
    if is_hidden(c) {
        api::TEXT_HIDDEN_CHARACTERS.english()
    } else if c.is_alphabetic() {
        api::NAME_NOT_LATIN.english()
    } else if c.is_numeric() {
        api::NAME_HAS_DIGITS.english()
    } else {
        api::NAME_INVALID_CHARACTER.english()
    }
}

fn check_nfc(text: &str) -> Result<(), &'static str> {
    if text.is_ascii() || is_nfc(text) { Ok(()) } else { Err(api::TEXT_NOT_NFC.english()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names() {
        #[rustfmt::skip]
        let cases = [
            ("Nguyễn", true), ("Đỗ", true), ("Thị Thanh Thuỷ", true), ("H'Hen", true), ("H’Hen", true),
            ("Y Blim", true), ("Niê Kđăm", true), ("Bà Rịa-Vũng", true), ("Nguyễn T.", true), ("Ksor", true),
            ("Ƀrih", true), ("Čil", true), ("\u{00CA}\u{0306}ban", true), ("Kp\u{01B0}\u{0306}", true), ("Müller", true),
            ("", false), (" Lan", false), ("Lan ", false), ("Thị  Lan", false), ("-", false), ("Lan\u{00A0}Anh", false),
            ("Nguye\u{0302}\u{0303}n", false), ("a\u{0306}b", false), ("x\u{0306}", false), ("\u{0306}Lan", false),
            ("Ðỗ", false), ("ðỗ", false), ("\u{0189}ỗ", false),
            ("Lаn", false), ("Λan", false), ("阮", false),
            ("Lan1", false), ("Lan_", false), ("Lan,", false), ("Lan\n", false), ("Lan\0", false),
            ("La\u{200B}n", false), ("La\u{202E}n", false), ("ǃan", false),
        ];
        for (name, valid) in cases {
            assert_eq!(check_name(name).is_ok(), valid, "{}", name.escape_unicode());
        }
    }

    #[test]
    fn errors_name_the_wrong_character_of_a_name() {
        #[rustfmt::skip]
        let cases = [
            // U+00D0, a Cyrillic а among Latin letters, and a Greek name.
            ("Ðỗ", "looks like Đ"), ("ðỗ", "looks like Đ"), ("L\u{0430}n", "another script"), ("Λαν", "another script"),
            ("L\u{0007}an", "control characters"), ("La\u{200B}n", "do not show"), ("Lan7", "digits"),
            ("Lan_", "full stops only"), ("Nguye\u{0302}\u{0303}n", "NFC"), ("Lan ", "no space"), ("Lk\u{0306}an", "mark"),
            ("", "empty"), ("-", "a letter"),
        ];
        for (name, expected) in cases {
            let why = check_name(name).expect_err(expected);
            assert!(why.contains(expected), "{}: {why}", name.escape_unicode());
        }
    }

    #[test]
    fn free_text() {
        #[rustfmt::skip]
        let cases = [
            ("", true), ("Số 12/3, ngõ 4 (cũ)", true), ("ул. Ленина 5", true), ("Ðakota", true),
            ("a\tb", false), ("a\u{0007}", false), ("a\u{FEFF}b", false), ("a\u{2028}b", false), (" a", false),
            ("a ", false), ("ngo\u{0303}", false), ("\u{0085}", false),
        ];
        for (text, valid) in cases {
            assert_eq!(check_free(text).is_ok(), valid, "{}", text.escape_unicode());
        }
    }

    #[test]
    fn claims_are_normalised_and_trimmed() {
        assert_eq!(nfc_trimmed(" Nguye\u{0302}\u{0303}n\n"), "Nguyễn");
        assert!(matches!(nfc_trimmed("Nguyễn"), Cow::Borrowed("Nguyễn")));
    }

    #[test]
    fn folding_keeps_letters_and_numbers() {
        #[rustfmt::skip]
        let cases = [
            ("Đỗ Thị Thuỷ", "dothithuy"), ("ĐỖ THỊ THỦY", "dothithuy"), ("Do-Thi 'Thuy.", "dothithuy"),
            ("Đỗ Thị Thu\u{0309}y", "dothithuy"), ("Kp\u{01B0}\u{0306} Ƀrih", "kpubrih"), ("Łukasz İ ı", "lukaszii"),
            ("Số 12/3, ngõ 4", "so12 3ngo4"), ("Số 123, ngõ 4", "so123ngo4"), ("12'3", "123"), ("", ""),
        ];
        for (text, expected) in cases {
            assert_eq!(plain(text).collect::<String>(), expected, "{text}");
            assert_eq!(folded(text), expected.replace('y', "i"), "{text}");
        }
        assert_eq!(folded("Lý"), folded("LI"));
    }

    #[test]
    fn common_characters_fold_without_context() {
        let common = || COMMON.into_iter().flatten();
        for c in common() {
            let text = format!("Đỗ{c}An");
            assert!(unicode_normalization::is_nfc(&text), "{}", c.escape_unicode());
            assert_eq!(folded(&text), fold(&text).collect::<String>(), "{}", c.escape_unicode());
        }
        assert!(fold_by_table("Nguyễn Thị H’Hen").is_none() && fold_by_table("Đỗ Thị Thuý").is_some());
        assert!(!is_nfc("Nguye\u{0302}\u{0303}n") && is_nfc("阮"));
    }

    #[test]
    fn length_counts_characters_and_not_bytes() {
        assert!(!longer_than(&"ễ".repeat(100), 100));
        assert!(longer_than(&"ễ".repeat(101), 100));
    }
}
