//! Match strengths, which say how closely two strings agree. Each strength has its own way of normalizing a string, and two
//! strings match at that strength if their normalized forms are equal. The constant [`PROFILE`] holds the name of this set of
//! rules. From strongest to weakest, the strengths are:
//!
//! * **EXACT** applies Unicode NFC and trims the string.
//! * **CANONICAL** also converts to lower case, collapses spaces, and uses one form of apostrophe. In a syllable that ends in
//!   "oa", "oe" or "uy", it moves the tone mark to the second vowel (see below).
//! * **VARIANT** also removes apostrophes and replaces hyphens with spaces. It replaces "y" with "i" where "y" is the only vowel
//!   of a syllable.
//! * **FOLDED** keeps only letters and digits, and removes diacritics (see the `text` module).
//!
//! Each normalized form is derived from the previous one, so strings that match at one strength also match at all weaker ones.
//! Matching at each strength is an equivalence relation. The strengths other than FOLDED preserve the boundaries between words,
//! because "Ngọc Hân" and "Ngọ Chân" are different names.
//!
//! # The tone of an open syllable
//!
//! A Vietnamese syllable consists of optional initial consonants, one or more vowels, and optional final consonants. It is
//! *open* if it has no final consonant. The tone mark is placed on one vowel. If a syllable ends in "oa", "oe" or "uy" and has
//! no other vowel, the older spelling marks the first vowel (hòa, khỏe, thúy) and the newer one marks the second (hoà, khoẻ,
//! thuý). Both spellings are the same word and have the same CANONICAL form.
//!
//! In all other syllables the position of the tone mark is fixed. That includes syllables with a final consonant (Hoàn, Huỳnh),
//! with three vowels (Ngoáy, Khuỷu), or with a vowel that has its own diacritic (Huế, Thuở). It also includes those whose first
//! vowel letter is part of the initial consonant, like the "u" of "qu" (Quý) and the "i" of "gi".
//!
//! # i and y
//!
//! As the only vowel of a syllable, "i" and "y" are interchangeable (Quí and Quý, Lí and Lý, Kì and Kỳ). They are not
//! interchangeable in a syllable with several vowels (Mai and May, Thúi and Thúy, Kiên), or in the initial consonant "gi" (Gìn).
//!
//! # Single consonants
//!
//! Names from Viet Nam's minority languages can start with a single consonant, as in "H'Hen". A single consonant is never a word
//! by itself, so it is joined to the next word. "H Hen" therefore matches "H'Hen", and "K' Brêu" matches "K'Brêu". "Y Blim" keeps
//! its space, because "Y" is a vowel.

use dancu_proto::registry::MatchStrength;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use crate::text::{self, APOSTROPHES};

/// The name of these rules in `ResponseMeta.normalization_profile`. Changing the rules requires a new name. It also changes the
/// rules for commands (see `level`), which use this profile to detect duplicates.
pub const PROFILE: &str = "vi-names/2";

/// Vowels without their marks.
const VOWELS: [char; 6] = ['a', 'e', 'i', 'o', 'u', 'y'];

/// Grave, acute, tilde, hook above, dot below, as combining marks.
const TONES: [char; 5] = ['\u{0300}', '\u{0301}', '\u{0303}', '\u{0309}', '\u{0323}'];

/// The strongest class in which two strings match, or UNSPECIFIED if there is none. The common case of identical strings copies
/// neither of them, and strings with different letters are nearly as cheap.
pub fn strength(one: &str, other: &str) -> MatchStrength {
    if one == other {
        return MatchStrength::Exact;
    }
    let (one, other) = (text::nfc_trimmed(one), text::nfc_trimmed(other));
    if one == other {
        return MatchStrength::Exact;
    }
    let mut letters = text::fold(&one).peekable();
    if letters.peek().is_none() || !letters.eq(text::fold(&other)) {
        return MatchStrength::Unspecified;
    }
    let (one, other) = (canonical(&one), canonical(&other));
    if one == other {
        MatchStrength::Canonical
    } else if variant(&one) == variant(&other) {
        MatchStrength::Variant
    } else {
        MatchStrength::Folded
    }
}

/// The key of CANONICAL, decomposed (NFD).
fn canonical(text: &str) -> Vec<char> {
    let mut key = Vec::with_capacity(text.len());
    for c in text.nfd().flat_map(char::to_lowercase) {
        let c = match c {
            _ if c.is_whitespace() => ' ',
            // Phones and word processors insert the typographic apostrophe automatically.
            _ if APOSTROPHES.contains(&c) => APOSTROPHES[0],
            _ => c,
        };
        if c != ' ' || key.last() != Some(&' ') {
            key.push(c);
        }
    }
    syllables(&mut key).for_each(move_tone);
    key
}

/// The key of VARIANT, derived from that of CANONICAL.
fn variant(canonical: &[char]) -> Vec<char> {
    let mut key = Vec::with_capacity(canonical.len());
    let mut word = 0;
    for &c in canonical {
        if APOSTROPHES.contains(&c) {
            continue;
        }
        if c != ' ' && c != '-' {
            key.push(c);
        } else if word < key.len() && !is_lone_consonant(&key[word..]) {
            key.push(' ');
            word = key.len();
        }
    }
    if key.last() == Some(&' ') {
        key.pop();
    }
    syllables(&mut key).for_each(replace_sole_y);
    key
}

/// Runs of letters with their marks, and the runs between them.
fn syllables(key: &mut [char]) -> impl Iterator<Item = &mut [char]> {
    let inside = |c: char| c.is_alphabetic() || is_combining_mark(c);
    key.chunk_by_mut(move |one, next| inside(*one) == inside(*next))
}

/// Moves the tone of an open oa, oe or uy to the second vowel.
fn move_tone(syllable: &mut [char]) {
    let [onset @ .., first, tone, second] = syllable else { return };
    let open = matches!((*first, *second), ('o', 'a' | 'e') | ('u', 'y')) && TONES.contains(tone);
    let simple = !onset.iter().any(|c| VOWELS.contains(c)) && onset.last() != Some(&'q');
    if open && simple {
        std::mem::swap(tone, second);
    }
}

/// Replaces a y that is the only vowel after the onset by i.
fn replace_sole_y(syllable: &mut [char]) {
    let onset = if syllable.starts_with(&['q', 'u']) { 2 } else { 0 };
    let mut vowels = (onset..syllable.len()).filter(|&at| VOWELS.contains(&syllable[at]));
    let (Some(at), None) = (vowels.next(), vowels.next()) else { return };
    let after_g = at > 0 && syllable[at - 1] == 'g';
    if syllable[at] == 'y' && !after_g {
        syllable[at] = 'i';
    }
}

fn is_lone_consonant(word: &[char]) -> bool {
    matches!(word, [c] if c.is_alphabetic() && !VOWELS.contains(c))
}

#[cfg(test)]
mod tests {
    //! Properties of all strings. The scripts in `spec/` show the meaning of the classes.

    use dancu_testkit::seeds::random_cases;
    use proptest::prelude::*;

    use super::*;

    /// Names that cover all differences between the classes.
    const NAMES: [&str; 12] = [
        "Nguyễn Thị Hoà",
        "Lý Quý Đôn",
        "Nguyễn Mỹ Ly",
        "H'Hen Niê",
        "K' Brêu",
        "Y Blim Ksor",
        "Bà Rịa - Vũng Tàu",
        "Kp\u{01B0}\u{0306} Ƀrih",
        "Trần Khoẻ Thuỵ",
        "Huỳnh Quỳnh Gìn",
        "Số 12/3, ngõ 4",
        "Zoë Müller",
    ];

    /// Numbered ways to rewrite a string. Most keep it in a class with the original.
    fn rewritten(text: &str, way: u8) -> String {
        let replaced = |from: &[char], to: &str| text.replace(from, to);
        match way {
            0 => text.nfd().collect(),
            1 => text.nfc().collect(),
            2 => text.to_uppercase(),
            3 => text.to_lowercase(),
            4 => replaced(&[' '], "  "),
            5 => format!(" {text}\t"),
            6 => replaced(&['à', 'ẻ', 'ỵ'], "a"),
            7 => text.replace("oà", "òa").replace("oẻ", "ỏe").replace("uỵ", "ụy"),
            8 => replaced(&['ý'], "í"),
            9 => text.replace("ly", "li").replace("Ly", "LI"),
            10 => replaced(&['\'', '-'], ""),
            11 => replaced(&['\'', '-'], "\u{2019}"),
            12 => replaced(&['-'], " "),
            13 => replaced(&[' '], ""),
            14 => text::plain(text).collect(),
            15 => text::folded(text),
            _ => replaced(&['N', 'n'], "m"),
        }
    }

    fn any_name() -> impl Strategy<Value = String> {
        let ways = prop::collection::vec(0u8..=16, 0..4);
        let written = (prop::sample::select(&NAMES[..]), ways);
        let name = written
            .prop_map(|(name, ways)| ways.iter().fold(name.to_owned(), |text, way| rewritten(&text, *way)));
        prop_oneof![8 => name, 1 => "\\PC{0,12}", 1 => "[hqg]?[uoi]?[\u{300}]?[aeiy][ '-]?[hy]?"]
    }

    /// Two names, the second often a rewritten form of the first.
    fn any_pair() -> impl Strategy<Value = (String, String)> {
        let again = (any_name(), 0u8..=16).prop_map(|(name, way)| (rewritten(&name, way), name));
        prop_oneof![again, (any_name(), any_name())]
    }

    /// From 0, EXACT, to 4, NONE.
    fn distance(one: &str, other: &str) -> u32 {
        (strength(one, other) as u32 + 4) % 5
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 4_096, ..random_cases() })]

        #[test]
        fn text_matches_itself_exactly_in_every_normal_form(text in any_name()) {
            for form in [text.nfc().collect::<String>(), text.nfd().collect(), format!(" {text}\n")] {
                prop_assert_eq!(strength(&text, &form), MatchStrength::Exact);
                prop_assert_eq!(canonical(&text::nfc_trimmed(&text)), canonical(&text::nfc_trimmed(&form)));
            }
        }

        #[test]
        fn matching_is_symmetric_and_independent_of_normal_form((one, other) in any_pair()) {
            prop_assert_eq!(strength(&one, &other), strength(&other, &one));
            prop_assert_eq!(strength(&one, &other), strength(&one.nfd().collect::<String>(), &other));
        }

        /// Each class is transitive and contains the stronger ones: the distance between two strings is at most the
        /// greater of their distances to a third.
        #[test]
        fn classes_are_nested_and_transitive((one, other) in any_pair(), way in 0u8..=16, third in any_name()) {
            for between in [rewritten(&one, way), third] {
                let detour = distance(&one, &between).max(distance(&between, &other));
                prop_assert!(distance(&one, &other) <= detour);
            }
        }

        #[test]
        fn match_in_a_class_implies_equal_keys_below((one, other) in any_pair()) {
            let (one, other) = (text::nfc_trimmed(&one), text::nfc_trimmed(&other));
            let (one_canonical, other_canonical) = (canonical(&one), canonical(&other));
            let (one_variant, other_variant) = (variant(&one_canonical), variant(&other_canonical));
            let found = strength(&one, &other);
            prop_assert!(found != MatchStrength::Exact || one_canonical == other_canonical);
            prop_assert!(one_canonical != other_canonical || one_variant == other_variant);
            prop_assert!(one_variant != other_variant || text::folded(&one) == text::folded(&other));
            // The index of FindPersons returns every name that matches in any class.
            prop_assert!(found == MatchStrength::Unspecified || text::folded(&one) == text::folded(&other));
        }

        /// Keys are idempotent, so normalizing a string repeatedly changes nothing.
        #[test]
        fn a_key_is_the_key_of_itself(text in any_name()) {
            let key = canonical(&text);
            prop_assert_eq!(&canonical(&key.iter().collect::<String>()), &key);
            let key = variant(&key);
            prop_assert_eq!(&variant(&key), &key);
        }
    }
}
