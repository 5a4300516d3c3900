//! Looks for people in text that the reader passes over, whatever its columns are.
//!
//! A personal ID or a CMND number is evidence of a person. So is a name beside a birth date or a row number. A name alone is
//! not, because forms are signed, and neither is a date, an amount or a phone number.

use dancu_domain::identifier;
use dancu_ui::time;

use super::form::{begins, is_caption};
use super::meaning::{Meaning, words};
use super::shapes;
use super::vocabulary::Class;
use crate::import::values::text::bare;

/// The words that announce a number which is not a person's.
const OTHER_NUMBERS: [&str; 9] = ["đt", "sđt", "thoại", "tel", "phone", "fax", "tk", "stk", "khoản"];
/// The words that announce a birth date.
const BIRTH: [&str; 4] = ["sinh", "ns", "sn", "born"];
/// The words that announce any other date.
const OTHER_DATES: [&str; 6] = ["ngày", "ngay", "từ", "đến", "trước", "sau"];
/// The first words of headings that begin like names.
const NOT_NAMES: &str = "danh sách, danh mục, văn phòng, lưu ý";

/// Whether a row has evidence of a person.
pub fn shows_person(row: &[impl AsRef<str>]) -> bool {
    identifies(row) || (row_number(row).is_some() && has_name(row))
}

/// Whether a row has the number of a person, or a name and a birth date.
pub fn identifies(row: &[impl AsRef<str>]) -> bool {
    let found = || row.iter().flat_map(|cell| details(bare(cell.as_ref())));
    found().any(|detail| detail == Detail::Certain) || (found().next().is_some() && has_name(row))
}

/// The number in the first filled cell of a row.
pub fn row_number(row: &[impl AsRef<str>]) -> Option<u32> {
    let first = row.iter().map(|cell| bare(cell.as_ref())).find(|cell| !cell.is_empty())?;
    first.trim_end_matches('.').parse().ok().filter(|_| first.len() <= 8)
}

/// Whether a name occurs in a row, other than after the caption of a signature.
pub fn has_name(row: &[impl AsRef<str>]) -> bool {
    row.iter().map(|cell| bare(cell.as_ref())).any(|cell| phrases(cell).any(is_name) && !is_caption(cell))
}

/// Whether a text begins with a name, whatever follows it.
pub fn begins_with_name(text: &str) -> bool {
    phrases(text).next().is_some_and(is_name)
}

/// Whether a text begins with the label of a relative, as in "Vợ: Trần Thị Bình".
pub fn is_about_relative(text: &str) -> bool {
    text.split_once(':').is_some_and(|(label, _)| {
        matches!(Meaning::of_cell(label).owner.class, Class::Dependent | Class::Head | Class::Relative)
    })
}

/// A name without the "Ông" or "Bà" before it. Ông is also a family name, so a whole name must follow.
pub fn without_honorific(name: &str) -> Option<&str> {
    let (first, rest) = name.split_once(' ')?;
    let is_whole = || shapes::is_full_name(rest) && rest.split(' ').count() >= 3 && !begins(rest, "văn");
    (["ông", "bà"].contains(&first.to_lowercase().as_str()) && is_whole()).then_some(rest)
}

/// The parts of a text between punctuation and numbers.
fn phrases(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|c: char| c.is_numeric() || "\n\t,;:./()[]-–|".contains(c));
    parts.map(str::trim).filter(|part| !part.is_empty())
}

/// Whether a phrase begins with a common family name and another capitalized word.
fn is_name(phrase: &str) -> bool {
    let phrase = without_honorific(phrase).unwrap_or(phrase);
    let capitalized: Vec<&str> =
        phrase.split_whitespace().take_while(|word| word.starts_with(char::is_uppercase)).take(4).collect();
    let name = capitalized.join(" ");
    shapes::is_full_name(&name) && !begins(&name, NOT_NAMES) && !shapes::has_province(&name)
}

/// A number or a date that may be a person's.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    /// It needs a name beside it, because it may also be an amount or the date of something else.
    Possible,
    Certain,
}

fn details(text: &str) -> impl Iterator<Item = Detail> {
    let is_numeric = |c: char| c.is_ascii_digit() || "/-.".contains(c);
    let mut end = 0;
    text.split_inclusive(move |c| !is_numeric(c)).filter_map(move |piece| {
        let before = &text[..end];
        end += piece.len();
        let token = piece.trim_matches(|c: char| !c.is_ascii_digit());
        if token.len() < 4 {
            return None;
        }
        // Only the last words matter, and a cell may be long.
        let label = words(&before[before.char_indices().rev().nth(20).map_or(0, |(at, _)| at)..]);
        let follows = |known: &[&str], distance: usize| {
            label.iter().rev().take(distance).any(|word| known.contains(&word.as_str()))
        };
        if follows(&OTHER_NUMBERS, 2) {
            return None;
        }
        token.split(['/', '-']).find_map(|digits| number(digits, follows(&["cmnd"], 2))).or_else(|| {
            let is_date = token.split(['/', '-', '.']).count() == 3 && token.len() <= 10;
            let is_alone = before.is_empty() && end == text.len();
            let year = shapes::year(token).filter(|_| is_date || token.len() == 4)?;
            // Forms are dated and signed in their own year.
            let is_past = year + 1 < time::today().year && (is_date || is_alone);
            (follows(&BIRTH, 2) || (is_past && !follows(&OTHER_DATES, 1))).then_some(Detail::Possible)
        })
    })
}

/// What a run of digits says. No amount begins with 0, and a mobile number that lost its zero begins with 3 or more.
fn number(digits: &str, is_called_old_id: bool) -> Option<Detail> {
    let is_old = identifier::is_old_id(digits);
    let is_new = digits.len() >= 10 && shapes::personal_id(digits).is_some();
    if (is_old && is_called_old_id) || ((is_old || is_new) && digits.starts_with('0')) {
        return Some(Detail::Certain);
    }
    let is_possible = is_new && !digits.starts_with("84") || is_old && digits.starts_with(['1', '2']);
    (is_possible && !digits.ends_with("000")).then_some(Detail::Possible)
}

/// Whether the rows of a sheet list people. A catalog numbers its rows too, and some places are named after people, so names
/// alone must fill half of the numbered rows, or most of the others.
pub fn lists_people(rows: impl Iterator<Item = Vec<String>>) -> bool {
    let ([mut numbered, mut named], [mut others, mut with_name]) = ([0_u64; 2], [0_u64; 2]);
    for row in rows {
        if shapes::is_person(&row) || identifies(&row) {
            return true;
        }
        if row_number(&row).is_some() {
            numbered += 1;
            named += u64::from(has_name(&row));
        } else if row.iter().any(|cell| !bare(cell).is_empty()) {
            others += 1;
            with_name += u64::from(has_name(&row));
        }
    }
    (named > 0 && named * 2 >= numbered) || (with_name > 1 && with_name * 2 > others)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shows(row: &str) -> bool {
        shows_person(&row.split('|').collect::<Vec<_>>())
    }

    #[test]
    fn numbers_and_names_with_details_are_evidence() {
        for row in [
            "CCCD:001064105484",
            "Siu Blăk|012345678",
            "Số CMND 351234567",
            "Lê Văn An|271450001",
            "Lê Văn An|1064105484",
            "LÊ VĂN AN\n07/05/1964",
            "Bà Lê Thị Mai, sinh ngày 7.5.1964",
            "Lê Văn An|1964",
            "3|Lê Văn An (chưa có CCCD)",
        ] {
            assert!(shows(row), "{row}");
        }
    }

    #[test]
    fn sheet_with_only_names_lists_people() {
        let lists = |rows: &str| lists_people(rows.split('|').map(|cell| vec![cell.to_owned()]));
        assert!(lists("Khách mời|Lê Văn An||Đỗ Thị Nga"));
        assert!(!lists("Hướng dẫn|Điền đủ các cột|Người lập|Lê Văn An|Đỗ Thị Nga"));
    }

    #[test]
    fn signers_dates_amounts_and_phone_numbers_are_no_evidence() {
        for row in [
            "Lê Văn An|Đỗ Thị Nga",
            &format!("Lê Văn An|25/12/{}", time::today().year),
            "Hà Nội, 25/12/2020",
            "Lê Văn An|ngày 25/12/2020",
            "Người lập: Lê Văn An, 25/12/2020",
            "DANH SÁCH NGƯỜI SINH NĂM 1960",
            "Lê Văn An - 0912345678|912345678|+84912345678|02438251234",
            "Số tài khoản: 060012345678",
            "Lê Văn An|150000000|125000000000",
            "1|Hà Nội",
        ] {
            assert!(!shows(row), "{row}");
        }
    }
}
