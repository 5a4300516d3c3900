//! Finds the header row of a table, and detects which delimiter separates the cells.
//!
//! A document title and other headings may come before the column headers. The column headers may also take two rows, with cells
//! of the upper row spanning several columns. This module tries each possible delimiter on the first rows of the file. It chooses
//! the delimiter and the row that yield the most recognized column headers.

use dancu_ui::language::Message;

/// Maximum number of rows that are searched.
pub const ROWS: usize = 100;
/// Maximum number of cells that are searched.
pub const CELLS: usize = 200_000;
/// Maximum number of columns in a workbook.
pub const COLUMNS: usize = 16_384;

/// How a file is divided into cells.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Layout {
    Delimiter(u8),
    /// The table is the workbook sheet with this name.
    Sheet(String),
}

impl Layout {
    /// The name of the sheet, if it is one.
    pub fn sheet(&self) -> Option<&String> {
        match self {
            Self::Sheet(name) => Some(name),
            Self::Delimiter(_) => None,
        }
    }
}

/// The first rows of a file with their line numbers, for one candidate delimiter or sheet.
pub struct FirstRows {
    /// The delimiter or sheet.
    pub by: Layout,
    pub rows: Vec<(u64, Vec<String>)>,
    /// The error of the first malformed row.
    pub wrong: Option<Message>,
}

/// The header of a table.
#[derive(Clone, PartialEq, Debug)]
pub struct Header {
    /// How the table is divided into cells.
    pub by: Layout,
    /// The last line of the header, counted from 1. The data rows follow it.
    pub line: u64,
    /// The column headers.
    pub titles: Vec<String>,
    /// The rows above the header. Printed lists repeat them on each page.
    pub above: Vec<Vec<String>>,
    /// The number of recognized column headers.
    pub known: usize,
    /// The headers of further sheets of the same table.
    pub more: Vec<Self>,
}

impl Header {
    /// The names of the table's sheets; empty for a text file.
    pub fn sheets(&self) -> Vec<String> {
        std::iter::once(self).chain(&self.more).filter_map(|header| header.by.sheet().cloned()).collect()
    }

    /// Whether another sheet has the same column headers.
    pub fn has_titles_of(&self, other: &Self) -> bool {
        let longest = self.titles.len().max(other.titles.len());
        let title = |header: &Self, at: usize| {
            let title = header.titles.get(at).map_or("", String::as_str);
            title.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
        };
        (0..longest).all(|at| title(self, at) == title(other, at))
    }
}

/// The candidate header rows with the most recognized column headers; empty if no row has any.
pub fn find(first_rows: &[FirstRows], known: impl Fn(&[String]) -> usize) -> Vec<Header> {
    let mut best: Vec<Header> = Vec::new();
    for FirstRows { by, rows, .. } in first_rows {
        let header = |rows_above: usize, line: u64, titles: Vec<String>, known| {
            let above = rows[..rows_above].iter().map(|(_, row)| row.clone()).collect();
            Header { by: by.clone(), line, titles, above, known, more: Vec::new() }
        };
        let mut found: Option<Header> = None;
        let most = |found: &Option<Header>| found.as_ref().map_or(0, |header| header.known);
        for (place, (line, row)) in rows.iter().enumerate() {
            let alone = known(row);
            if alone > most(&found) {
                found = Some(header(place, *line, row.clone(), alone));
            }
            let Some((line, below)) = rows.get(place + 1) else { continue };
            let both = together(row, below);
            let score = known(&both);
            if score > alone.max(known(below)) && score > most(&found) {
                found = Some(header(place + 2, *line, both, score));
            }
        }
        let Some(found) = found else { continue };
        match found.known.cmp(&best.first().map_or(0, |best| best.known)) {
            std::cmp::Ordering::Greater => best = vec![found],
            std::cmp::Ordering::Equal => best.push(found),
            std::cmp::Ordering::Less => {}
        }
    }
    best
}

/// Titles from two rows; the lower one takes precedence.
fn together(upper: &[String], lower: &[String]) -> Vec<String> {
    let longest = upper.len().max(lower.len());
    let title = |row: &[String], at: usize| row.get(at).filter(|title| !title.trim().is_empty()).cloned();
    (0..longest).map(|at| title(lower, at).or_else(|| title(upper, at)).unwrap_or_default()).collect()
}

/// Whether a row numbers the columns, as below the column headers of forms: (1), (2), (3).
pub fn is_numbering(cells: &[&str]) -> bool {
    let number = |cell: &&str| cell.trim_matches(|c: char| "()[] ".contains(c)).parse::<usize>().ok();
    let numbers: Vec<_> = cells.iter().filter(|cell| !cell.is_empty()).map(number).collect();
    let rising = |pair: &[Option<usize>]| matches!(pair, [Some(one), Some(next)] if one + 1 == *next);
    numbers.len() >= 3 && numbers[0].is_some_and(|first| first <= 1) && numbers.windows(2).all(rising)
}

/// Whether a row has only dashes, dots or similar rules instead of values, as forms have below their column headers.
pub fn is_ruled(cells: &[&str]) -> bool {
    cells.iter().all(|cell| cell.chars().all(|c| "-–—_=.…* ".contains(c)))
}

/// Whether a row contains totals, as at the end of lists. Cộng is also a given name, but then other cells are filled.
pub fn is_total(cells: &[&str]) -> bool {
    const TOTALS: [&str; 5] = ["tổng số", "tổng cộng", "tổng", "cộng", "total"];
    const COUNTED: [&str; 5] = ["", "người", "nhân khẩu", "khẩu", "hộ"];
    let total = |cell: &&str| {
        let cell = cell.to_lowercase();
        let behind = TOTALS.iter().find_map(|total| cell.strip_prefix(total));
        let no_word = |c: char| c.is_numeric() || c.is_whitespace() || ":.,".contains(c);
        behind.is_some_and(|rest| COUNTED.contains(&rest.trim_matches(no_word)))
    };
    let mut worded = cells.iter().filter(|cell| cell.contains(char::is_alphabetic)).peekable();
    worded.peek().is_some() && worded.all(total)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn beginning(by: u8, text: &str) -> FirstRows {
        let row = |line: &str| line.split(char::from(by)).map(str::to_owned).collect();
        let rows = text.lines().enumerate().map(|(place, line)| (place as u64 + 1, row(line))).collect();
        FirstRows { by: Layout::Delimiter(by), rows, wrong: None }
    }

    fn found(text: &str) -> Vec<(u64, Layout, String)> {
        let first_rows = [beginning(b',', text), beginning(b';', text)];
        let known = |row: &[String]| {
            row.iter().filter(|title| ["id", "nam", "nữ", "tên"].contains(&title.as_str())).count()
        };
        find(&first_rows, known)
            .into_iter()
            .map(|header| (header.line, header.by, header.titles.join("|")))
            .collect()
    }

    #[test]
    fn header_is_found_below_headings_and_with_its_delimiter() {
        let by = |by| Layout::Delimiter(by);
        assert_eq!(found("id,tên\n1,2\n"), [(1, by(b','), "id|tên".to_owned())]);
        assert_eq!(found("DANH SÁCH;;\n;;\nid;tên;x\n1;2;3"), [(3, by(b';'), "id|tên|x".to_owned())]);
        assert_eq!(found("id,giới tính,,tên\n,nam,nữ,\n1,x,,y"), [(2, by(b','), "id|nam|nữ|tên".to_owned())]);
        assert_eq!(found("1,2\n3,4\n"), []);
    }

    #[test]
    fn rows_without_a_person_are_recognised() {
        assert!(is_numbering(&["(1)", "(2)", "(3)", ""]) && is_numbering(&["1", "2", "3", "4"]));
        assert!(
            !is_numbering(&["1", "Lê Thị Một", "1990"])
                && !is_numbering(&["5", "6", "7"])
                && !is_numbering(&["1", "2"])
        );
        assert!(is_ruled(&["---", "-----", ""]) && is_ruled(&["____", "…"]));
        assert!(!is_ruled(&["-", "Lê Thị Một"]));
        assert!(is_total(&["", "Tổng số:", "1"]) && is_total(&["Tổng cộng: 1.250 người"]));
        assert!(
            !is_total(&["Tống Văn Cộng"]) && !is_total(&["Lê Văn", "Cộng", "1990"]) && !is_total(&["1", ""])
        );
    }
}
