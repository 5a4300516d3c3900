//! Finds the header of a table.
//!
//! Headings may precede the header, and the header may have several rows, with group headers that span several columns. This
//! module joins the first rows of a table into blocks of rows that belong together, and chooses the block with the most recognized
//! column headers. It does not need merged cells for that, so a form is also understood after it was saved as CSV.

use std::collections::{HashMap, HashSet};
use std::ops::RangeInclusive;

use dancu_ui::language::Message;

use crate::import::columns::title;
use crate::import::layout::{RESULT_PREFIX, column_letter};
use crate::import::recognition::form::{self, Roles};
use crate::import::recognition::meaning::{self, Meaning};
use crate::import::recognition::vocabulary::Class;
use crate::import::recognition::{evidence, shapes};
use crate::import::values::text::bare;

/// Maximum number of rows that are searched.
pub const ROWS: usize = 100;
/// Maximum number of cells that are searched.
pub const CELLS: usize = 200_000;
/// Maximum number of columns in a workbook.
pub const COLUMNS: usize = 16_384;
/// Maximum number of rows in a header.
const DEPTH: usize = 6;

/// Where the cells of a table come from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Grid {
    Delimiter(u8),
    /// The workbook sheet with this name.
    Sheet(String),
}

impl Grid {
    /// The name of the sheet; empty for a text file.
    pub fn sheet(&self) -> &str {
        match self {
            Self::Sheet(name) => name,
            Self::Delimiter(_) => "",
        }
    }
}

/// Cells that are merged over several columns.
pub struct Span {
    pub lines: RangeInclusive<u64>,
    pub columns: RangeInclusive<usize>,
}

/// The first rows of a file with their line numbers, for one candidate delimiter or sheet.
pub struct FirstRows {
    /// The delimiter or sheet.
    pub by: Grid,
    /// Whether the sheet is hidden.
    pub hidden: bool,
    pub rows: Vec<(u64, Vec<String>)>,
    pub spans: Vec<Span>,
    /// The error of the first malformed row.
    pub wrong: Option<Message>,
}

/// The header of one column.
#[derive(Clone, Default, PartialEq, Debug)]
pub struct Title {
    /// The group headers that span the column, and then its own header.
    pub parts: Vec<String>,
    /// The column's own cell in each row of the header.
    pub cells: Vec<String>,
    /// The header of each line of the column's cells, if its header lists several things.
    pub lines: Vec<Title>,
}

impl Title {
    /// The title of a header with one row.
    pub fn of_cell(text: &str) -> Self {
        let text = title(text);
        Self {
            parts: Some(text.clone()).filter(|text| !text.is_empty()).into_iter().collect(),
            cells: vec![text],
            lines: Vec::new(),
        }
    }

    /// The lowest text in the column's own cells.
    pub fn own(&self) -> &str {
        self.cells.iter().rfind(|cell| !cell.is_empty()).map_or("", String::as_str)
    }

    /// The title with its group headers, or the letter of the column at this position if it has no title.
    pub fn whole(&self, at: usize) -> String {
        if self.parts.is_empty() { format!("[{}]", column_letter(at)) } else { self.parts.join(" / ") }
    }

    /// Whether an earlier check added the column.
    pub fn is_result(&self) -> bool {
        self.own().starts_with(RESULT_PREFIX)
    }
}

/// The names of columns in a mapping. If several columns have the same title, later ones get a number.
pub fn names(titles: &[Title]) -> Vec<String> {
    let (mut counts, mut used) = (HashMap::<String, usize>::new(), HashSet::new());
    let name = |(at, title): (usize, &Title)| {
        let whole = title.whole(at);
        let count = counts.entry(whole.clone()).or_default();
        loop {
            *count += 1;
            let name = if *count == 1 { whole.clone() } else { format!("{whole} [{count}]") };
            if used.insert(name.clone()) {
                return name;
            }
        }
    };
    titles.iter().enumerate().map(name).collect()
}

/// The header of a table.
#[derive(Clone, PartialEq, Debug)]
pub struct Header {
    pub by: Grid,
    /// The first lines of its first and its last row, counted from 1. The data rows follow them.
    pub lines: RangeInclusive<u64>,
    pub titles: Vec<Title>,
    /// The rows of the header and those above it. Printed lists repeat them on each page.
    pub above: Vec<Vec<String>>,
    /// How well the column headers were recognized.
    pub known: usize,
    /// The columns that tell whether a row is a person.
    pub roles: Roles,
}

impl Header {
    /// Whether an earlier check added the column at this position.
    pub fn is_result(&self, at: usize) -> bool {
        self.titles.get(at).is_some_and(Title::is_result)
    }

    /// The name of the sheet, and the cells above the header.
    pub fn headings(&self) -> impl Iterator<Item = &str> {
        let depth = self.titles.first().map_or(0, |title| title.cells.len());
        let cells = self.above.iter().rev().skip(depth).flatten();
        cells.map(String::as_str).chain([self.by.sheet()])
    }

    /// Whether a row repeats a row of the header or above it.
    pub fn repeats(&self, texts: &[&str]) -> bool {
        self.above.iter().any(|row| {
            let is_same = |at: usize| {
                row.get(at).map_or("", |text| text.trim()) == texts.get(at).copied().unwrap_or_default()
            };
            (0..row.len().max(texts.len())).all(|at| is_same(at) || self.is_result(at))
        })
    }
}

/// The first header with the highest score; `None` if no row has any. Its roles are left empty.
pub fn find(first: &FirstRows, known: impl Fn(&[Title]) -> usize) -> Option<Header> {
    let FirstRows { by, rows, spans, .. } = first;
    let texts: Vec<Vec<String>> =
        rows.iter().map(|(_, row)| row.iter().map(|cell| title(cell)).collect()).collect();
    let is_known = |row: &[String]| {
        let titles: Vec<Title> = row.iter().map(|cell| Title::of_cell(cell)).collect();
        known(&titles) > 0 || meaning::weight(&titles) > 0
    };
    let is_linked = |at: usize| {
        let is_next = matches!(by, Grid::Delimiter(_)) || rows[at - 1].0 + 1 == rows[at].0;
        is_next && belong_together(&texts[at - 1], &texts[at], &is_known)
    };
    let (mut best, mut begin): (Option<Header>, usize) = (None, 0);
    while begin < rows.len() {
        let last = rows.len().min(begin + DEPTH);
        let end = (begin + 1..last).find(|at| !is_linked(*at)).unwrap_or(last);
        let block: Vec<(u64, &[String])> = (begin..end).map(|at| (rows[at].0, &texts[at][..])).collect();
        let mut titles = titles(&block, spans);
        for (at, whole) in titles.iter_mut().enumerate() {
            let own =
                rows[begin..end].iter().map(|(_, row)| cell(row, at)).rfind(|cell| !cell.trim().is_empty());
            let groups = &whole.parts[..whole.parts.len().saturating_sub(1)];
            let line =
                |item: &str| Title { parts: [groups, &[title(item)]].concat(), ..Title::of_cell(item) };
            whole.lines = meaning::items(own.unwrap_or_default()).into_iter().map(line).collect();
        }
        let score = known(&titles);
        if score > best.as_ref().map_or(0, |best| best.known) && !has_data(&texts[begin..end]) {
            let above = rows[..end].iter().map(|(_, row)| row.clone()).collect();
            let lines = rows[begin].0..=rows[end - 1].0;
            best =
                Some(Header { by: by.clone(), lines, titles, above, known: score, roles: Roles::default() });
        }
        begin = end;
    }
    best
}

/// Whether a block has a person's data. Values such as "Thường trú" and "CCCD" read like headers, and headers are shown unmasked.
fn has_data(block: &[Vec<String>]) -> bool {
    let is_id = |cell: &String| shapes::is_certain_id(bare(cell)) || shapes::is_id_without_zeros(bare(cell));
    // A payroll's headers "Lương cơ bản" and "01/2026" look like a person.
    let is_key = |cell: &String| !shapes::is_full_name(cell) && Meaning::of_cell(cell).is_name();
    let is_rare_name = |cell: &String| shapes::is_proper_name(cell) && Meaning::of_cell(cell).has_unknown;
    let is_detail = |cell: &str| shapes::is_date(cell) || shapes::is_year(cell) || shapes::is_id_number(cell);
    block.iter().any(|row| {
        row.iter().any(is_id)
            || (shapes::is_person(row) && !row.iter().any(is_key))
            || (row.iter().any(|cell| is_detail(bare(cell)))
                && row.iter().any(is_rare_name)
                && !block.iter().flatten().any(is_key))
    })
}

/// The header of a table in which no header is recognized: the row above the first personal id, if it has only words.
pub fn above_ids(first: &FirstRows) -> Option<Header> {
    let has_id = |row: &[String]| row.iter().any(|cell| shapes::is_certain_id(bare(cell)));
    let above = &first.rows[..first.rows.iter().position(|(_, row)| has_id(row))?];
    let (_, row) = above
        .iter()
        .rfind(|(_, row)| !form::is_numbering(&row.iter().map(String::as_str).collect::<Vec<_>>()))?;
    let is_worded = filled(row).len() > 1 && !evidence::shows_person(row) && !evidence::has_name(row);
    find(first, |titles| {
        usize::from(is_worded && titles.iter().map(Title::own).eq(row.iter().map(|cell| title(cell))))
    })
}

fn cell(row: &[String], at: usize) -> &str {
    row.get(at).map_or("", String::as_str)
}

fn filled(row: &[String]) -> Vec<usize> {
    (0..row.len()).filter(|at| !row[*at].is_empty() && !row[*at].starts_with(RESULT_PREFIX)).collect()
}

/// Whether two consecutive rows are parts of one header.
fn belong_together(upper: &[String], lower: &[String], is_known: &dyn Fn(&[String]) -> bool) -> bool {
    let labels: Vec<&str> = lower.iter().map(String::as_str).collect();
    if shapes::is_person(lower) || shapes::is_person(upper) || form::is_numbering(&labels) {
        return false;
    }
    let (above, below) = (filled(upper), filled(lower));
    // Both rows have the text of a cell that is merged over them.
    let is_merged = above.iter().any(|at| upper[*at] == cell(lower, *at) && !shapes::is_gender(&upper[*at]));
    // The lower row has headers only below groups, and other headers of the upper row have nothing below them.
    let is_below_group = |at: &usize| {
        let is_name =
            || Meaning::of_cell(cell(upper, *at)).is_name() && Meaning::of_cell(&lower[*at]).weight() == 0;
        let is_party = || Meaning::of_cell(&lower[*at]).owner.class >= Class::Head;
        (cell(upper, *at).is_empty() || cell(upper, at + 1).is_empty()) && (!is_name() || is_party())
    };
    let has_subtitles = || {
        above.len() > 1
            && above.iter().any(|at| cell(lower, *at).is_empty())
            && below.iter().any(|at| cell(upper, *at).is_empty())
            && below.iter().all(is_below_group)
            && (below.len() > 1 || is_known(lower))
            && is_known(upper)
    };
    // The upper row has only group headers. A single text at the left is a heading, and so is a label with a colon.
    let is_group = |at: &usize| {
        let Meaning { kind, owner, .. } = Meaning::of_cell(&upper[*at]);
        let is_short = upper[*at].split(' ').count() <= 10;
        is_short && if kind.is_some() { owner.class != Class::Unknown } else { is_person_word(owner.class) }
    };
    let has_groups = || {
        above.len() < below.len()
            && above.last() > below.first()
            && above.iter().all(|at| !upper[*at].contains(':') && !is_heading(&upper[*at]))
            && above.iter().any(is_group)
            && below.iter().filter(|at| Meaning::of_cell(&lower[**at]).weight() > 0).count() > 1
    };
    is_merged || has_subtitles() || has_groups()
}

fn is_person_word(class: Class) -> bool {
    !matches!(class, Class::Unstated | Class::Unknown | Class::Organization)
}

/// Whether a text is the name of a document.
fn is_heading(text: &str) -> bool {
    let plain: String = dancu_domain::text::plain(text).collect();
    ["danhsach", "bang", "bieu", "mau", "phieu"].iter().any(|start| plain.starts_with(start))
}

/// The titles of the columns in a block of rows.
fn titles(block: &[(u64, &[String])], spans: &[Span]) -> Vec<Title> {
    let rows: Vec<Vec<&str>> = (0..block.len()).map(|at| spread(block, at, spans)).collect();
    let width = rows.iter().map(Vec::len).max().unwrap_or(0);
    let title = |at: usize| {
        let cells: Vec<String> = block.iter().map(|(_, row)| cell(row, at).to_owned()).collect();
        let texts = rows.iter().filter_map(|row| row.get(at)).filter(|text| !text.is_empty());
        let mut parts: Vec<String> = texts.map(|text| (*text).to_owned()).collect();
        parts.dedup();
        if cells.iter().any(|cell| cell.starts_with(RESULT_PREFIX)) {
            parts.retain(|part| part.starts_with(RESULT_PREFIX));
        }
        Title { parts, cells, lines: Vec::new() }
    };
    (0..width).map(title).collect()
}

/// A row of a block, with each text in all columns that it spans. Without merged cells, a group header spans the following
/// columns that have a header only below it.
fn spread<'b>(block: &[(u64, &'b [String])], at: usize, spans: &[Span]) -> Vec<&'b str> {
    let (line, row) = block[at];
    let mut texts: Vec<&str> = row.iter().map(String::as_str).collect();
    let mut spans = spans.iter().filter(|span| span.lines.contains(&line)).peekable();
    if spans.peek().is_some() {
        for span in spans.filter(|span| !cell(row, *span.columns.start()).is_empty()) {
            texts.resize(texts.len().max(span.columns.end() + 1), "");
            texts[span.columns.clone()].fill(cell(row, *span.columns.start()));
        }
        return texts;
    }
    let (higher, lower) = (&block[..at], &block[at + 1..]);
    let mut group = "";
    for column in 0..lower.iter().map(|(_, row)| row.len()).max().unwrap_or(0) {
        let own = cell(row, column);
        let has_subtitle = lower.iter().any(|(_, row)| ![own, ""].contains(&cell(row, column)));
        if !own.is_empty() || higher.iter().any(|(_, row)| !cell(row, column).is_empty()) {
            group = if has_subtitle { own } else { "" };
        } else if has_subtitle {
            texts.resize(texts.len().max(column + 1), "");
            texts[column] = group;
        }
    }
    texts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Option<(RangeInclusive<u64>, String)> {
        let row = |line: &str| line.split(',').map(str::to_owned).collect();
        let rows = (1..).zip(text.lines()).map(|(line, text)| (line, row(text))).collect();
        let first =
            FirstRows { by: Grid::Delimiter(b','), hidden: false, rows, spans: Vec::new(), wrong: None };
        find(&first, meaning::weight).map(|header| (header.lines, names(&header.titles).join("|")))
    }

    #[test]
    fn header_is_found_below_headings_with_all_its_rows() {
        for (text, lines, titles) in [
            ("CCCD,Tên,,Tên\n1,2,3,4\n", 1..=1, "CCCD|Tên|[C]|Tên [2]"),
            ("DANH SÁCH CÁC BÀ MẸ,,\nCCCD,Họ tên,x\n1,2,3", 2..=2, "CCCD|Họ tên|x"),
            (",DANH SÁCH CÁC BÀ MẸ,\nCCCD,Họ tên,x\n1,2,3", 2..=2, "CCCD|Họ tên|x"),
            ("Chủ hộ:,Lê Văn An,\nCCCD,Họ tên,x\n1,2,3", 2..=2, "CCCD|Họ tên|x"),
            ("CCCD,Giới tính,,Tên\n,Nam,Nữ,\n1,x,,y", 1..=2, "CCCD|Giới tính / Nam|Giới tính / Nữ|Tên"),
            (",,Mẹ,\nHọ tên,CCCD,Họ tên,CCCD\n", 1..=2, "Họ tên|CCCD|Mẹ / Họ tên|Mẹ / CCCD"),
            (
                "Họ tên,Mẹ,,\n,Họ tên,CCCD,\n,,Số,Ngày cấp\n",
                1..=3,
                "Họ tên|Mẹ / Họ tên|Mẹ / CCCD / Số|Mẹ / CCCD / Ngày cấp",
            ),
            // A first person with nothing but a name is not a row of the header.
            ("CCCD,Họ và tên,,Ngày sinh\n,Siu,Blăk,\n", 1..=1, "CCCD|Họ và tên|[C]|Ngày sinh"),
        ] {
            assert_eq!(found(text), Some((lines, titles.to_owned())), "{text}");
        }
        assert_eq!(found("1,2\n3,4\n"), None);
        assert_eq!(found("Trần Văn An,17/05/1950,Nam,CCCD,Thường trú\n"), None);
        assert!(found("Họ tên,Lương cơ bản,01/2026\n").is_some());
    }
}
