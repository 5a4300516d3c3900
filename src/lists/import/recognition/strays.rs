//! Finds *strays*: people who are in a sheet but not among the rows of its table. They may be above the header, in a second table,
//! or in a note in somebody else's row. Their lines are reported, because nothing else would tell that they were left out.

use dancu_domain::text;

use super::form::{is_caption, is_title};
use super::meaning::Meaning;
use super::vocabulary::{Class, Kind};
use super::{evidence, shapes};
use crate::import::reading::cell::Cell;
use crate::import::reading::header::{Grid, Header};
use crate::import::values::text::bare;

/// The weight of a header with a number and a birth date.
const WEIGHT_WITHOUT_NAME: usize = 5;

/// Whether a row is the header of a list of people.
pub fn is_header(row: &[&str]) -> bool {
    let titles = || row.iter().filter(|cell| !cell.is_empty());
    titles().count() > 1
        && evidence::row_number(row).is_none()
        && !evidence::has_name(row)
        && !titles().all(|cell| cell.contains(':') || is_caption(cell))
        && (titles().any(|cell| is_title(cell) && !cell.contains(':') && !is_caption(cell))
            || titles().map(|cell| Meaning::of_cell(cell).weight()).sum::<usize>() >= WEIGHT_WITHOUT_NAME)
}

/// Whether a later header gives a column another meaning than the table's header does.
pub fn has_other_columns(header: &Header, row: &[&str]) -> bool {
    row.iter().enumerate().filter(|(_, cell)| !cell.is_empty()).any(|(at, cell)| {
        let title = header.titles.get(at).cloned().unwrap_or_default();
        let (own, other) = (Meaning::new(&title.parts), Meaning::of_cell(cell));
        let is_alike = |test: fn(Kind) -> bool| own.kind.is_some_and(test) && other.kind.is_some_and(test);
        let is_same = (own.kind == other.kind || is_alike(Kind::is_id))
            && (own.owner == other.owner || own.owner.class.max(other.owner.class) <= Class::Dependent);
        let matters =
            other.weight() > 0 || header.roles.names.contains(&at) || header.roles.keys.contains(&at);
        matters && !is_same && !title.cells.iter().any(|own| text::plain(own).eq(text::plain(cell)))
    })
}

/// Whether a row below the header of another table is one of its entries.
pub fn is_entry(row: &[impl AsRef<str>]) -> bool {
    let has_words = row.iter().any(|cell| cell.as_ref().split_whitespace().nth(1).is_some());
    evidence::has_name(row) || (has_words && evidence::row_number(row).is_some())
}

/// The lines above a header that may list people.
pub fn above(header: &Header, rows: &[(u64, Vec<String>)]) -> Vec<u64> {
    let (mut lines, mut is_in_table) = (Vec::new(), false);
    for (line, row) in rows.iter().take_while(|(line, _)| line < header.lines.start()) {
        let row: Vec<&str> = row.iter().map(|cell| bare(cell)).collect();
        if evidence::shows_person(&row) || (is_in_table && is_entry(&row)) {
            lines.push(*line);
        }
        is_in_table |= is_header(&row);
    }
    lines
}

/// Looks for people in the parts of a person's row that are not read as columns.
pub struct InRows<'h> {
    header: &'h Header,
    /// The positions of the columns that may hold any text.
    notes: Vec<usize>,
}

impl<'h> InRows<'h> {
    /// Prepares for the rows below this header.
    pub fn new(header: &'h Header) -> Self {
        let is_note = |at: &usize| {
            let class = Meaning::new(&header.titles[*at].parts).owner.class;
            !header.is_result(*at)
                && !header.roles.has(*at)
                && matches!(class, Class::Unstated | Class::Unknown)
        };
        Self { header, notes: (0..header.titles.len()).filter(is_note).collect() }
    }

    /// The lines of a person's row that may list somebody else.
    pub fn lines(&self, line: u64, cells: &[Cell]) -> Vec<u64> {
        let swallowed = self.swallowed(line, cells);
        if swallowed.is_empty() && self.has_other_person(cells) { vec![line] } else { swallowed }
    }

    /// Two stray quotes in a text file turn the lines between them into one cell. That cell has the delimiters of a whole line, or
    /// else the row has the wrong number of cells.
    fn swallowed(&self, mut line: u64, cells: &[Cell]) -> Vec<u64> {
        let Grid::Delimiter(delimiter) = self.header.by else { return Vec::new() };
        let (delimiter, width, mut lines) = (char::from(delimiter), self.header.titles.len(), Vec::new());
        for text in cells.iter().map(Cell::text).filter(|text| text.contains('\n')) {
            let is_suspect = cells.len() != width || text.split(delimiter).count() >= width;
            for (at, part) in (line..).zip(text.split('\n')) {
                if is_suspect && evidence::shows_person(&part.split(delimiter).collect::<Vec<_>>()) {
                    lines.push(at);
                }
                line = at;
            }
        }
        lines
    }

    fn has_other_person(&self, cells: &[Cell]) -> bool {
        let is_own = |cell: &str| {
            let own = self.header.roles.names.first().and_then(|at| cells.get(*at)).map_or("", Cell::text);
            let [own, cell] = [own, cell].map(|name| text::plain(name).collect::<String>());
            !own.is_empty() && cell.starts_with(&own)
        };
        let describes = |row: &[&str]| evidence::has_name(row) && evidence::identifies(row);
        let is_person = |text: &str| {
            let has_details = text.contains(' ') && text.contains(|c: char| c.is_ascii_digit());
            // A note may mention a relative, but nobody's personal id goes unchecked.
            let has_id = || text.split(|c: char| !c.is_ascii_digit()).any(shapes::is_certain_id);
            has_details
                && describes(&[text])
                && (!evidence::is_about_relative(text) || has_id())
                && !is_own(text)
        };
        let Header { by, roles, titles, .. } = self.header;
        let is_unread = |at: &usize| (roles.is_stated || matches!(by, Grid::Delimiter(_))) && !roles.has(*at);
        let surplus: Vec<String> =
            (titles.len()..cells.len()).filter(is_unread).map(|at| cells[at].shown()).collect();
        self.notes.iter().filter_map(|at| cells.get(*at)).any(|cell| is_person(bare(cell.text())))
            || describes(&surplus.iter().map(String::as_str).collect::<Vec<_>>())
    }
}
