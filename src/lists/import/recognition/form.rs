//! Tells the rows of people from the rows that belong to the form: repeated headers, column numbers, section titles, totals,
//! notes and signatures.
//!
//! A row with a number or a date in a column that identifies a person is always a person. So is a name with any other detail.
//! Only a row without those is judged by its wording. A row that is not read as a person but may hold one is a stray.

use dancu_domain::text;

use super::meaning::{Meaning, words};
use super::vocabulary::{Class, Kind};
use super::{evidence, shapes, strays};
use crate::import::reading::cell::Cell;
use crate::import::reading::header::{Header, Title};
use crate::import::values::text::{bare, is_placeholder, is_unknown};

/// The first words of totals.
const TOTALS: &str = "tổng, cộng, total, trong đó, bằng chữ, ấn định";
/// The first words of section titles and notes.
const HEADINGS: &str = "tăng, giảm, ghi chú, lưu ý, chú ý, danh sách, lớp, khối, tổ, thôn, ấp, xóm, khu, phòng, bộ phận, \
    lao động, tiền lương, mục, phần, nhóm, hộ";
/// The first words of the captions above signatures.
const CAPTIONS: &str = "người, lập biểu, thủ trưởng, giám đốc, kế toán, hiệu trưởng, chủ tịch, xác nhận, ký, đại diện, tm, kt, \
    thủ quỹ, trưởng, tổ trưởng, giáo viên, gvcn, cán bộ, phụ trách";

/// The positions of the columns that describe people.
#[derive(Clone, Default, PartialEq, Debug)]
pub struct Roles {
    pub names: Vec<usize>,
    /// Identity numbers, tokens and birth dates.
    pub keys: Vec<usize>,
    pub others: Vec<usize>,
    /// Whether a mapping lists the columns. Otherwise the columns beside the table are recognized too.
    pub is_stated: bool,
}

impl Roles {
    /// Whether the column at this position has a role.
    pub fn has(&self, at: usize) -> bool {
        [&self.names, &self.keys, &self.others].iter().any(|columns| columns.contains(&at))
    }

    /// The roles that the column headers suggest.
    pub fn of_titles(titles: &[Title]) -> Self {
        let mut roles = Self::default();
        for (at, title) in titles.iter().enumerate() {
            let meaning = Meaning::new(&title.parts);
            let is_party = matches!(meaning.owner.class, Class::Role | Class::Dependent);
            match meaning.kind {
                Some(Kind::Token) => roles.keys.push(at),
                _ if title.lines.iter().any(|line| Meaning::new(&line.parts).is_name()) => {
                    roles.names.push(at);
                    roles.keys.push(at);
                }
                _ if title.is_result() || meaning.owner.class == Class::Organization => {}
                Some(kind) if kind.is_name() => roles.names.push(at),
                None if is_party && title.parts.len() == 1 => roles.others.push(at),
                Some(Kind::Birth | Kind::Male | Kind::Female) => roles.keys.push(at),
                // Payrolls have amounts, and so totals, under "BHXH".
                Some(kind) if kind.is_id() => roles.keys.push(at),
                Some(Kind::DatePart) | None => {}
                Some(_) => roles.others.push(at),
            }
        }
        roles
    }
}

/// What a row below the header is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RowKind {
    Empty,
    Person,
    Form,
    /// A part of the form that has a person's name, such as a signature.
    FormWithName,
    /// A row that may list a person, but not in the columns of the header.
    Stray,
}

/// Classifies the rows of one sheet, in their order.
#[derive(Default)]
pub struct Form {
    /// Whether a row with content was seen.
    has_begun: bool,
    /// Whether a caption of a signature came after the last person.
    is_signing: bool,
    /// Whether a person was seen.
    has_people: bool,
    /// The row number of the last person.
    number: Option<u32>,
    /// Whether the last header was that of a table with other columns.
    is_in_other_table: bool,
}

impl Form {
    /// Classifies the next row. The results of an earlier check do not count as content.
    pub fn classify(&mut self, header: &Header, cells: &[Cell]) -> RowKind {
        let counts = |at: usize| header.roles.keys.contains(&at) || !header.is_result(at);
        let is_value = |(at, cell): (usize, &Cell)| counts(at) && !matches!(cell, Cell::Text(_));
        let has_values = cells.iter().enumerate().any(is_value);
        let texts: Vec<&str> = cells
            .iter()
            .enumerate()
            .map(|(at, cell)| if counts(at) { bare(cell.text()) } else { "" })
            .collect();
        if !has_values && texts.iter().all(|text| text.is_empty()) {
            return RowKind::Empty;
        }
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        let roles = &header.roles;
        let is_blind = roles.names.is_empty() && roles.keys.is_empty();
        let is_layout = || is_ruled(&texts) || ((is_first || !is_blind) && is_numbering(&texts));
        let has_key = roles.keys.iter().filter_map(|at| cells.get(*at)).any(is_key);
        if self.has_people && !has_key && strays::is_header(&texts) {
            (self.is_in_other_table, self.is_signing) = (strays::has_other_columns(header, &texts), false);
            return RowKind::Form;
        }
        let shown = || -> Vec<String> {
            cells.iter().enumerate().filter(|(at, _)| counts(*at)).map(|(_, cell)| cell.shown()).collect()
        };
        if header.repeats(&texts) || (!has_values && is_layout()) || is_total(&texts) {
            return if evidence::shows_person(&shown()) { RowKind::Stray } else { RowKind::Form };
        }
        let kind = match if is_blind || has_key { RowKind::Person } else { self.by_wording(roles, &texts) } {
            RowKind::Person if self.is_in_other_table => RowKind::Stray,
            RowKind::Person => {
                (self.has_people, self.number) = (true, evidence::row_number(&texts));
                RowKind::Person
            }
            _ if evidence::shows_person(&shown()) || self.mentions_person(roles, &texts) => RowKind::Stray,
            kind => kind,
        };
        self.is_signing =
            kind != RowKind::Person && (self.is_signing || texts.iter().any(|it| is_caption(it)));
        kind
    }

    /// Whether a row has a name where people are expected, although it is not worded like a person.
    fn mentions_person(&self, roles: &Roles, texts: &[&str]) -> bool {
        let is_listed = |name: &&str| {
            evidence::begins_with_name(name)
                || (evidence::has_name(&[name]) && evidence::is_about_relative(name))
        };
        let mut names = roles.names.iter().filter_map(|at| texts.get(*at));
        !self.is_signing
            && !texts.iter().any(|text| is_caption(text))
            && (names.any(is_listed) || (self.is_in_other_table && strays::is_entry(texts)))
    }

    /// Whether a numbered row is an entry of the list, whatever else its name cell has.
    fn is_entry(&self, name: &str, texts: &[&str]) -> bool {
        let Some(number) = evidence::row_number(texts) else { return false };
        let continues =
            self.number.is_some_and(|last| last + 1 == number) && name.contains(char::is_alphabetic);
        let is_capitalized =
            name.split_whitespace().take(2).filter(|word| word.starts_with(char::is_uppercase));
        evidence::begins_with_name(name)
            || (!begins(name, HEADINGS) && (continues || is_capitalized.count() == 2))
    }

    fn by_wording(&self, roles: &Roles, texts: &[&str]) -> RowKind {
        let filled = |columns: &[usize]| -> Vec<&str> {
            let cells = columns.iter().filter_map(|at| texts.get(*at).copied());
            cells.filter(|text| !is_unknown(text) && !text.chars().all(|c| "0.…_ ".contains(c))).collect()
        };
        let name = filled(&roles.names).join(" ");
        let details = [filled(&roles.keys), filled(&roles.others)].concat();
        let first = texts.iter().copied().find(|text| !text.is_empty()).unwrap_or_default();
        let is_numbered = first.trim_end_matches('.').parse::<u32>().is_ok();
        let is_worded = |text: &str| is_caption(text) || begins(text, TOTALS);
        let is_signature = self.is_signing && !is_numbered && details.iter().all(|it| it.contains(' '));
        let is_person = match details[..] {
            _ if texts.iter().any(|text| text.len() == 12 && shapes::personal_id(text).is_some()) => true,
            _ if is_signature => false,
            _ if is_section_number(first) && first != name && !shapes::is_full_name(&name) => false,
            [] if name.is_empty() => is_numbered && texts.iter().any(|text| shapes::is_full_name(text)),
            _ if name.is_empty() => {
                let is_enough = details.len() > 1 || is_numbered || !details[0].contains(char::is_alphabetic);
                is_enough && !texts.iter().any(|text| is_worded(text))
            }
            _ if is_worded(&name) && !is_proper(&name, is_numbered) || is_title(&name) => false,
            [] => {
                let is_heading = begins(&name, HEADINGS) && !is_proper(&name, is_numbered);
                (may_be_name(&name) && !is_heading) || self.is_entry(&name, texts)
            }
            [_] => is_numbered || may_be_name(&name),
            _ => true,
        };
        match is_person {
            true => RowKind::Person,
            false if shapes::is_full_name(&name) => RowKind::FormWithName,
            false => RowKind::Form,
        }
    }
}

/// Whether a line of a cell is a number, a date or a token, even a mistyped one.
fn is_key(cell: &Cell) -> bool {
    let Cell::Text(text) = cell else { return true };
    text.lines().map(bare).any(|text| {
        let digits = text.bytes().filter(u8::is_ascii_digit).count();
        let is_number = digits >= 4 && digits >= text.chars().filter(|c| c.is_alphabetic()).count();
        (is_number || (text.contains('_') && !text.contains(' '))) && !is_placeholder(text)
    })
}

/// Whether a text starts with one of these phrases. A text without diacritics is compared without them.
pub(super) fn begins(text: &str, phrases: &str) -> bool {
    let own = words(text);
    let is_same =
        |own: &String, word: &str| own == word || (text.is_ascii() && text::plain(word).eq(own.chars()));
    phrases.split(", ").any(|phrase| {
        phrase.split(' ').enumerate().all(|(at, word)| own.get(at).is_some_and(|own| is_same(own, word)))
    })
}

/// Whether a text is the caption of a signature, or the place and date above it.
pub(super) fn is_caption(text: &str) -> bool {
    let own = words(text);
    let is_dated = ["ngày", "tháng", "năm"].iter().all(|word| own.iter().any(|own| own == word));
    is_dated || (begins(text, CAPTIONS) && !shapes::is_full_name(text))
}

/// Whether a name cell repeats a column header, in another language for example.
pub(super) fn is_title(name: &str) -> bool {
    let meaning = Meaning::of_cell(name);
    meaning.is(Kind::FullName) && !meaning.is_doubtful()
}

fn is_capitalized(name: &str) -> bool {
    name.split_whitespace().all(|word| !word.starts_with(char::is_lowercase))
}

/// Whether a text is written like a whole name, although its first word is also one of the form: "Tăng Văn An".
fn is_proper(name: &str, is_numbered: bool) -> bool {
    let is_long = name.split_whitespace().count() >= 3 && shapes::is_words(name);
    is_long && is_capitalized(name) && (is_numbered || name.contains(char::is_lowercase) || name.is_ascii())
}

/// Whether a text can be a name. A sentence, which has one capital only, cannot.
fn may_be_name(name: &str) -> bool {
    let has_number = name.split_whitespace().any(|word| word.starts_with(char::is_numeric));
    let is_cased = is_capitalized(name) || !name.contains(char::is_uppercase) || shapes::is_full_name(name);
    is_cased && !has_number && !name.contains(':') && name.split_whitespace().count() <= 7
}

/// Whether a text numbers a section: I, II.1, A.
fn is_section_number(text: &str) -> bool {
    let letters = text.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    (1..=4).contains(&letters.len()) && letters.chars().all(|c| "IVX".contains(c))
        || matches!(letters, "A" | "B" | "C")
}

/// Whether a row labels the columns, as below the headers of forms: `A`, `B`, `(1)`, `[02]`, `3a`, `6=4+5`.
pub fn is_numbering(cells: &[&str]) -> bool {
    let is_label = |cell: &&str| {
        // A spreadsheet turns (1) into -1.
        let label = cell.trim_matches(|c: char| "()[]- ".contains(c)).split('=').next().unwrap_or_default();
        let count = |test: fn(char) -> bool| label.chars().filter(|c| test(*c)).count();
        label.len() <= 5 && count(char::is_alphabetic) <= 1 && count(char::is_numeric) <= 3
    };
    let labels: Vec<&str> = cells.iter().copied().filter(|cell| !cell.is_empty()).collect();
    labels.len() >= 3 && labels.iter().all(is_label) && labels.windows(2).all(|pair| pair[0] != pair[1])
}

/// Whether a row has only dashes, dots or similar rules instead of values.
fn is_ruled(cells: &[&str]) -> bool {
    cells.iter().all(|cell| cell.chars().all(|c| "-–—_=.…* ".contains(c)))
}

/// Whether all words of a row belong to a total. Cộng is also a given name, but then other cells are filled.
fn is_total(cells: &[&str]) -> bool {
    const FIRST: [&str; 5] = ["tổng số", "tổng cộng", "tổng", "cộng", "total"];
    const COUNTED: [&str; 5] = ["", "người", "nhân khẩu", "khẩu", "hộ"];
    let total = |cell: &&str| {
        let cell = cell.to_lowercase();
        let behind = FIRST.iter().find_map(|total| cell.strip_prefix(total));
        let no_word = |c: char| c.is_numeric() || c.is_whitespace() || ":.,".contains(c);
        behind.is_some_and(|rest| COUNTED.contains(&rest.trim_matches(no_word)))
    };
    let mut worded = cells.iter().filter(|cell| cell.contains(char::is_alphabetic)).peekable();
    let has_id = || cells.iter().any(|cell| cell.starts_with('0') && shapes::personal_id(cell).is_some());
    worded.peek().is_some() && worded.all(total) && !has_id()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_without_a_person_are_recognized() {
        for row in [["(1)", "(2)", "(3)", ""], ["A", "B", "1", "2=1x3"], ["[07]", "[08]", "[09a]", "-10"]] {
            assert!(is_numbering(&row), "{row:?}");
        }
        assert!(
            !is_numbering(&["1", "An", "x"])
                && !is_numbering(&["1", "A", "1990"])
                && !is_numbering(&["1", "2"])
        );
        assert!(is_ruled(&["---", "-----", ""]) && is_ruled(&["____", "…"]));
        assert!(!is_ruled(&["-", "Lê Thị Một"]));
        assert!(is_total(&["", "Tổng số:", "1"]) && is_total(&["Tổng cộng: 1.250 người"]));
        for row in
            [&["Tống Văn Cộng"][..], &["Lê Văn", "Cộng", "1990"], &["1", ""], &["001090000001", "Cộng"]]
        {
            assert!(!is_total(row), "{row:?}");
        }
    }
}
