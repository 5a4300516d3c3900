//! Cleans the text of cells, and recognizes cells without a value.

use std::borrow::Cow;

use dancu_domain::text::{self, APOSTROPHES};
use dancu_ui::language::Text;

use crate::m;

/// Strings that mean that a value is unknown.
const UNKNOWN: [&str; 14] = [
    "chưa có thông tin",
    "không có thông tin",
    "chưa có",
    "chưa rõ",
    "không rõ",
    "không xác định",
    "null",
    "nan",
    "none",
    "n/a",
    "-",
    "--",
    "–",
    "—",
];

/// Strings that a spreadsheet displays for a formula without a result, or for a number that does not fit the column.
const ERRORS: [&str; 8] = ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#####"];

/// The content of a cell without surrounding spaces and without the markers by which programs keep it as text: a
/// leading apostrophe, or `="..."` around it.
pub fn bare(cell: &str) -> &str {
    let cell = cell.trim_matches(|c: char| c.is_whitespace() || text::is_invisible(c));
    let cell = cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell);
    match cell.strip_prefix(APOSTROPHES) {
        Some(rest) if rest.starts_with(char::is_alphanumeric) => rest,
        _ => cell,
    }
}

/// A line without the bullet before it.
pub fn without_bullet(line: &str) -> &str {
    line.trim().trim_start_matches(['-', '+', '•', '–']).trim_start()
}

/// The lines of a cell that has a value on each line. A bullet alone stands for a missing value, and a blank line for nothing.
pub fn lines(cell: &str) -> impl Iterator<Item = &str> {
    cell.lines().filter(|line| !line.trim().is_empty()).map(without_bullet)
}

/// Whether a cell means that the value is unknown.
pub fn is_unknown(cell: &str) -> bool {
    cell.chars().count() <= 20 && UNKNOWN.contains(&cell.to_lowercase().as_str())
}

/// Whether a cell says that there is a value, but that nobody knows it.
pub fn is_undetermined(cell: &str) -> bool {
    is_unknown(cell) && ["chưa rõ", "không rõ", "không xác định"].contains(&cell.to_lowercase().as_str())
}

/// Whether a cell is empty, or says that there is no value.
pub fn states_nothing(cell: &str) -> bool {
    cell.is_empty()
        || (!cell.starts_with(|c: char| c.is_ascii_digit()) && is_unknown(cell) && !is_undetermined(cell))
}

/// Placeholders for a number that a person does not have, without diacritics, spaces and punctuation.
const NO_NUMBERS: [&str; 10] = ["x", "k", "ko", "kh", "na", "none", "null", "khong", "mat", "dangcho"];

/// Whether a string is a placeholder for a number that a person does not have: 0, 000000, X, KHONG, "chưa cấp".
pub fn is_placeholder(text: &str) -> bool {
    if text.bytes().any(|byte| matches!(byte, b'1'..=b'9')) {
        return false;
    }
    let plain: String = text::plain(text).filter(|c| !c.is_whitespace()).collect();
    let is_run_of = |run: char| !plain.is_empty() && plain.chars().all(|c| c == run);
    plain.is_empty()
        || is_run_of('0')
        || is_run_of('x')
        || NO_NUMBERS.contains(&plain.as_str())
        || ["khong", "chua"].iter().any(|word| plain.starts_with(word))
}

/// Converts the full-width letters, digits and punctuation of Chinese and Japanese keyboards to ASCII: １２／０３ becomes 12/03.
pub fn narrow(text: &str) -> Cow<'_, str> {
    let is_wide = |c: char| matches!(c, '\u{FF01}'..='\u{FF5E}' | '\u{3000}');
    if text.is_ascii() || !text.contains(is_wide) {
        return Cow::Borrowed(text);
    }
    let half = |c: char| match c {
        '\u{3000}' => ' ',
        c if is_wide(c) => char::from_u32(u32::from(c) - 0xFEE0).unwrap_or(c),
        c => c,
    };
    Cow::Owned(text.chars().map(half).collect())
}

/// Checks that a cell contains a value, rather than a formula or an error.
pub fn check_value(cell: &str) -> Result<(), Text> {
    if ERRORS.iter().any(|error| cell.starts_with(error)) {
        return Err(m::VALUE_SPREADSHEET_ERROR);
    }
    if cell.starts_with('=') {
        return Err(m::VALUE_FORMULA);
    }
    Ok(())
}

/// A name with single plain spaces, and with one kind of apostrophe: lists have H'Hen and H’Hen.
pub fn name(text: &str) -> Cow<'_, str> {
    let [plain, curved] = APOSTROPHES;
    let mut text = text::with_apostrophes(Cow::Borrowed(text));
    if text.contains(curved) {
        text = Cow::Owned(text.replace(curved, plain.encode_utf8(&mut [0; 4])));
    }
    let plain =
        text.chars().all(|c| c == ' ' || !(c.is_whitespace() || is_hidden(c))) && !text.contains("  ");
    if plain { text } else { Cow::Owned(spaced(&text)) }
}

/// Text other than a name: unchanged, except for invisible characters and unusual spaces.
pub fn free(text: &str) -> Cow<'_, str> {
    let plain = text.chars().all(|c| c == ' ' || !(c.is_whitespace() || is_hidden(c)));
    if plain { Cow::Borrowed(text) } else { Cow::Owned(spaced(text)) }
}

/// Replaces white space of any kind by single spaces, and removes invisible characters.
fn spaced(text: &str) -> String {
    let shown: String = text.chars().filter(|c| c.is_whitespace() || !text::is_invisible(*c)).collect();
    shown.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn is_hidden(c: char) -> bool {
    c.is_control() || text::is_invisible(c)
}

/// Masks a string so that only its format remains: a 9 for each digit, and one letter for each run of letters. ASCII punctuation
/// is kept.
pub fn form(text: &str) -> String {
    const LONGEST: usize = 24;
    let mut form = String::new();
    for (place, c) in text.chars().enumerate() {
        if place == 200 || form.chars().count() >= LONGEST {
            form.push('…');
            break;
        }
        let shown = match c {
            _ if c.is_numeric() => '9',
            _ if c.is_uppercase() => 'A',
            _ if c.is_alphabetic() => 'a',
            _ if c.is_whitespace() => ' ',
            _ if c.is_ascii_punctuation() => c,
            _ => '·',
        };
        if !(matches!(shown, 'a' | 'A' | ' ') && form.ends_with(shown)) {
            form.push(shown);
        }
    }
    form
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markers_added_by_programs_are_removed() {
        for (cell, expected) in [
            ("  Lê \u{00A0}", "Lê"),
            ("Lê\u{200B}", "Lê"),
            ("\tLê\r\n", "Lê"),
            ("'075310000074", "075310000074"),
            ("\u{2019}075210000075", "075210000075"),
            ("=\"075310000076\"", "075310000076"),
            ("'", "'"),
            ("K'Brơi", "K'Brơi"),
        ] {
            assert_eq!(bare(cell), expected, "{cell:?}");
        }
    }

    #[test]
    fn names_get_plain_spaces_and_apostrophes() {
        for (text, expected) in [
            ("Lê\u{00A0}Thị  Một", "Lê Thị Một"),
            ("Lê Thị\tBốn", "Lê Thị Bốn"),
            ("Lê Thị\nChín", "Lê Thị Chín"),
            ("Lê Th\u{200B}ị", "Lê Thị"),
            ("K\u{2018}Brơi", "K'Brơi"),
            ("K`Tèo", "K'Tèo"),
            ("H\u{2019}Hen", "H'Hen"),
        ] {
            assert_eq!(name(text), expected, "{text:?}");
        }
        assert_eq!(free("Số 1\nngõ\u{00A0}2"), "Số 1 ngõ 2");
        assert_eq!(free("Số\u{00A0}1"), "Số 1");
        assert_eq!(free("Số 1,  ngõ 2"), "Số 1,  ngõ 2");
        // A bell character is not white space: it stays, so that the rules of names reject it.
        assert_eq!(name("La\u{7}n"), "La\u{7}n");
    }

    #[test]
    fn formulas_and_errors_are_rejected() {
        assert!(["#N/A", "=A1&B1", "########"].iter().all(|cell| check_value(cell).is_err()));
        assert!(["Số #5", "", "0"].iter().all(|cell| check_value(cell).is_ok()));
        assert!(is_unknown("Chưa có thông tin") && is_unknown("NULL") && !is_unknown("Na"));
    }

    #[test]
    fn numbers_that_nobody_has_are_recognised() {
        for text in
            ["0", "00", "000000", "0-0", "KHONG", "Không", "Không có số", "X", "xxx", "chưa cấp", "?", "..."]
        {
            assert!(is_placeholder(text), "{text}");
        }
        for text in ["1", "010", "H0", "HS-0", "B1234567", "đang làm"] {
            assert!(!is_placeholder(text), "{text}");
        }
    }

    #[test]
    fn letters_of_double_width_become_usual_ones() {
        assert_eq!(narrow("０１／０２　１９９０ａＺ"), "01/02 1990aZ");
        assert!(matches!(narrow("Số 1"), Cow::Borrowed("Số 1")));
    }

    #[test]
    fn format_does_not_reveal_the_value() {
        for (text, form) in [
            ("17/05/90", "99/99/99"),
            ("Nguyễn Văn Đức7", "Aa Aa Aa9"),
            ("75310000078.0", "99999999999.9"),
            ("", ""),
        ] {
            assert_eq!(super::form(text), form);
        }
        assert!(super::form(&"9 ".repeat(1000)).chars().count() <= 25);
    }
}
