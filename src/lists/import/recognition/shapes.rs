//! Recognizes what a value is by its shape alone.

use std::sync::LazyLock;

use dancu_domain::identifier::{self, PersonalId};
use dancu_domain::text;
use dancu_domain::units::{self, Written};
use dancu_proto::registry::UnitEdition;
use dancu_ui::places::map;
use dancu_ui::time;

use crate::import::values::{numbers, text::bare, words};

/// The family names of most people in Viet Nam.
const FAMILIES: &str = "nguyễn trần lê phạm hoàng huỳnh phan vũ võ đặng bùi đỗ hồ ngô dương lý đinh đào đoàn trương trịnh \
    lâm mai lương hà tạ lưu cao vương phùng tô thái châu chu quách triệu nông vi lò lường giàng vàng sùng thạch danh sơn \
    kiều la lại ma hứa nghiêm văn tống thân doãn đàm mạc diệp y h' k'";

/// The years in which listed people were born and their documents issued.
const YEARS: std::ops::RangeInclusive<u32> = 1850..=2099;

/// The personal id in a text, with its leading zeros restored, if it encodes a possible year of birth.
pub fn personal_id(text: &str) -> Option<PersonalId> {
    let digits = numbers::PERSONAL_ID.read(text, true).ok()?;
    PersonalId::parse(&digits).ok().filter(|id| YEARS.contains(&id.birth_year()))
}

/// Whether a text is a personal id beyond reasonable doubt: it begins with the code of a province, as no amount does, and the year
/// of birth has begun.
pub fn is_certain_id(text: &str) -> bool {
    let is_issued = |id: PersonalId| {
        units::find(UnitEdition::V63, &text[1..3]).is_some() && id.birth_year() <= time::today().year
    };
    text.len() == 12 && text.starts_with('0') && PersonalId::parse(text).is_ok_and(is_issued)
}

/// Whether a text is such a personal id after a spreadsheet removed its leading zeros, and is neither a round amount nor a running
/// number.
pub fn is_id_without_zeros(text: &str) -> bool {
    let whole = format!("{text:0>12}");
    (10..12).contains(&text.len())
        && !text.ends_with("00")
        && is_certain_id(&whole)
        && !matches!(&whole[3..5], "00" | "01")
}

/// Whether two birth dates or personal ids have the same year of birth; `None` if either has none.
pub fn is_same_year(one: &str, other: &str) -> Option<bool> {
    let born = |text: &str| personal_id(text).map(|id| id.birth_year()).or_else(|| year(text));
    Some(born(one)? == born(other)?)
}

/// Whether a text is a number, such as a running number or an amount.
pub fn is_figure(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_digit() || "., ".contains(c))
}

/// Whether a text is a personal id, or the number of a CMND or a passport.
pub fn is_id_number(text: &str) -> bool {
    let is_old = numbers::OLD_ID.read(text, true).is_ok_and(|digits| identifier::is_old_id(&digits));
    is_old || numbers::is_passport(text) || personal_id(text).is_some()
}

/// The year of a date in any format.
pub fn year(text: &str) -> Option<u32> {
    let possible = |digits: &str| digits.parse().ok().filter(|year| YEARS.contains(year));
    text.split(|c: char| !c.is_ascii_digit()).find_map(|digits| match digits.len() {
        4 => possible(digits),
        8 => possible(&digits[4..]).or_else(|| possible(&digits[..4])),
        _ => None,
    })
}

/// Whether a text is a date with separators.
pub fn is_date(text: &str) -> bool {
    text.split(['/', '-', '.']).count() == 3 && text.len() <= 10 && year(text).is_some()
}

/// Whether a text is a year and nothing else.
pub fn is_year(text: &str) -> bool {
    text.len() == 4 && year(text).is_some()
}

/// Whether a text is a day, a month or both, without a year.
pub fn is_day_or_month(text: &str) -> bool {
    let is_small = |part: &str| part.trim().parse::<u8>().is_ok_and(|number| number <= 31);
    text.splitn(2, ['/', '-', '.']).all(is_small)
}

/// Whether a text has only the characters of names.
pub fn is_words(text: &str) -> bool {
    text.contains(char::is_alphabetic) && !text.contains(|c: char| c.is_numeric() || ":;,/()".contains(c))
}

/// Whether a text is a name that starts with a common family name.
pub fn is_full_name(text: &str) -> bool {
    static PLAIN: LazyLock<Vec<String>> =
        LazyLock::new(|| FAMILIES.split(' ').map(|family| text::plain(family).collect()).collect());
    let words: Vec<&str> = text.split_whitespace().take(7).collect();
    if !(2..=6).contains(&words.len()) || !is_words(text) {
        return false;
    }
    let first = text::nfc_trimmed(words[0]).to_lowercase();
    let is_family = |family: &str| family == first || (family.ends_with('\'') && first.starts_with(family));
    FAMILIES.split(' ').any(is_family) || (text.is_ascii() && PLAIN.contains(&first))
}

/// Like [`is_full_name`], but not for the name of a province, such as Hà Nội.
pub fn is_name(text: &str) -> bool {
    is_full_name(text)
        && text.split_whitespace().nth(1).is_some_and(|word| word.starts_with(char::is_uppercase))
        && !has_province(text)
}

/// Whether a text is written like a whole name, whatever its family name is.
pub fn is_proper_name(text: &str) -> bool {
    is_words(text)
        && (2..=6).contains(&text.split(' ').count())
        && text.split(' ').all(|word| word.starts_with(char::is_uppercase))
}

/// Whether a text is a word or a code for a gender.
pub fn is_gender(text: &str) -> bool {
    words::usual_value("gender", text).is_some()
}

/// Whether a text names an ethnicity. Co is one, but is far more often the word for "yes".
pub fn is_ethnicity(text: &str) -> bool {
    text.contains(char::is_alphabetic)
        && !text::plain(text).eq("co".chars())
        && words::ethnicity(text).is_ok()
}

/// Whether an address names at least its province.
pub fn has_province(text: &str) -> bool {
    map().named(text, UnitEdition::Unspecified, Written::Once).is_some()
}

/// Whether a row describes a person, whatever its columns are: it has a personal id, or a name and a date or number.
pub fn is_person(row: &[String]) -> bool {
    let cells = || row.iter().map(|cell| bare(cell));
    let is_date = |cell: &str| year(cell).is_some() && !cell.contains(char::is_alphabetic);
    cells().any(|cell| identifier::is_personal_id(cell) && personal_id(cell).is_some())
        || (cells().any(|cell| is_date(cell) || is_id_number(cell)) && cells().any(is_full_name))
}
