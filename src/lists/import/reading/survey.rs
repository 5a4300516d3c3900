//! Computes statistics of each column over all rows. They reveal problems that a single cell cannot show: that leading zeros are
//! missing, that the text is in a legacy encoding, or that dates have the month first. The first values of each
//! column are kept, because they help to recognize it.

use std::borrow::Cow;

use dancu_domain::text::plain;
use dancu_proto::registry::PartialDate as Date;
use dancu_ui::Failure;

use super::super::legacy::Evidence;
use super::super::values::dates::{self, Order};
use super::super::values::{numbers, text};
use super::cell::Cell;
use super::header::{self, Header, Title};
use super::table::Body;
use crate::import::recognition::form::RowKind;
use crate::import::recognition::signs::{self, Signs};
use crate::import::recognition::strays::InRows;
use crate::import::recognition::{deaths, shapes};

/// Values are kept of this many columns, from the left. Later columns are not recognized.
pub const SAMPLED_COLUMNS: usize = 512;
/// The number of values that are kept of a column, and of lines of the form that are listed.
const SAMPLES: usize = 100;
/// A kept value is cut after this many characters.
const SAMPLE_CHARS: usize = 250;

/// The number of lines of a cell that are surveyed on their own.
const MAX_LINES: usize = 12;

/// The number of other columns with which every value of a column is compared.
const MAX_CONTAINERS: usize = 16;

/// A column or, if each line of its cells holds something else, one of those lines.
pub struct Slot<'a> {
    /// Its name in a mapping. That of a line ends with its number: `Lý lịch #2`.
    pub name: String,
    pub position: usize,
    /// The line, from 0.
    pub line: Option<usize>,
    pub title: Title,
    pub values: &'a Column,
}

/// The rows below one header.
#[derive(Default)]
pub struct Survey {
    /// The columns of the header, and those beside the table up to the last one with a value.
    pub columns: Vec<Column>,
    /// The number of columns up to the last one with a header or a value in any row.
    pub width: usize,
    /// The number of rows with a person.
    pub people: u64,
    /// The lines of those rows, if they were asked for.
    pub lines: Vec<u64>,
    /// The number of rows that belong to the form.
    pub form_rows: u64,
    /// The first lines of those rows.
    pub form_lines: Vec<u64>,
    /// The lines of the form that have a person's name.
    pub named_lines: Vec<u64>,
    /// The lines that may list people who are not read.
    pub strays: Vec<u64>,
}

/// A set of rows of people, by their indexes.
#[derive(Clone, Default)]
pub struct Rows(Vec<u64>);

impl Rows {
    fn insert(&mut self, row: u64) {
        let word = (row / 64) as usize;
        self.0.resize(self.0.len().max(word + 1), 0);
        self.0[word] |= 1 << (row % 64);
    }

    /// Whether the set has no row.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the other set has all of these rows.
    pub fn are_among(&self, other: &Self) -> bool {
        self.0.len() <= other.0.len() && self.0.iter().zip(&other.0).all(|(own, other)| own & !other == 0)
    }
}

/// One column.
#[derive(Clone, Default)]
pub struct Column {
    /// The number of non-empty cells.
    pub filled: u64,
    /// Evidence for the encoding of its text.
    pub text: Evidence,
    /// The number of dates that must have the day first, and of those that must have the month first.
    pub orders: [u64; 2],
    /// The number of all-digit cells by their length, up to 15 digits.
    pub digits: [u64; 16],
    /// How many of these begin with 0.
    pub with_zero: u64,
    /// The number of dates in which day and month could be in either order.
    pub open: u64,
    /// The number of machine-formatted dates whose day is at most 12, and of those whose day is greater.
    pub stored: [u64; 2],
    /// The number of cells that look like the number of a passport.
    pub passports: u64,
    /// The number of cells that contain a personal id.
    pub ids: u64,
    /// The rows in which it states something.
    pub rows: Rows,
    /// The rows in which a cell of free text speaks of death. The first column of names also has the rows below a heading that does.
    pub deaths: Rows,
    /// Whether a heading of the list may say that its people have left.
    pub is_below_leavers: bool,
    pub signs: Signs,
    /// Each line of its cells on its own, if its header lists several things.
    pub lines: Vec<Column>,
    /// Its first values, each with the index of its row.
    samples: Vec<(u64, String)>,
    /// Its position, unless it is a line.
    position: Option<usize>,
    /// The positions of the columns that contain each of its later values; `None` if it has only its first values.
    containers: Option<Vec<usize>>,
}

impl Survey {
    /// Reads the rows below a header with this many columns to their end.
    ///
    /// # Errors
    /// When they cannot be read.
    pub fn of(body: &mut Body, header: &Header, with_lines: bool) -> Result<Self, Failure> {
        let width = header.above.iter().map(Vec::len).fold(header.titles.len(), usize::max);
        let mut survey =
            Self { columns: vec![Column::default(); header.titles.len()], width, ..Self::default() };
        let mut has_leavers = header.headings().any(signs::speaks_of_leaving);
        let in_rows = InRows::new(header);
        let Header { roles, .. } = header;
        let first = roles.names.iter().chain(&roles.keys).next().copied().unwrap_or(0);
        let mut is_below_deaths = header.headings().any(deaths::is_in);
        while let Some((kind, (line, row))) = body.next()? {
            let cells = row.unwrap_or_default();
            survey.width = survey.width.max(cells.len());
            if kind == RowKind::Stray {
                survey.strays.push(line);
                continue;
            }
            if kind != RowKind::Person {
                // A section title has a text and perhaps a number, unlike a repeated header.
                let is_title = cells.iter().filter(|cell| !cell.is_empty()).count() <= 2;
                is_below_deaths |= is_title && cells.iter().any(|cell| deaths::is_in(cell.text()));
                has_leavers |= is_title && cells.iter().any(|cell| signs::speaks_of_leaving(cell.text()));
                survey.form_rows += 1;
                survey.form_lines.extend((survey.form_lines.len() < SAMPLES).then_some(line));
                survey.named_lines.extend((kind == RowKind::FormWithName).then_some(line));
                continue;
            }
            survey.people += 1;
            survey.strays.extend(in_rows.lines(line, &cells));
            survey.lines.extend(with_lines.then_some(line));
            let is_ragged = body.is_ragged(&cells);
            if !is_ragged && survey.columns.len() < cells.len() {
                survey.columns.resize(cells.len(), Column::default());
            }
            for (at, (column, cell)) in survey.columns.iter_mut().zip(&cells).enumerate() {
                // A surplus cell is no evidence for a column without a header.
                if is_ragged && header.titles.get(at).is_none_or(|title| title.parts.is_empty()) {
                    continue;
                }
                column.add(cell);
                if at >= SAMPLED_COLUMNS {
                    continue;
                }
                column.sample(survey.people, cell, &cells);
                let is_free = !roles.is_stated && !roles.has(at);
                if (is_below_deaths && at == first)
                    || (is_free && deaths::is_in(&column.decoded(cell.text())))
                {
                    column.deaths.insert(survey.people);
                }
                if header.titles.get(at).is_some_and(|title| !title.lines.is_empty()) {
                    column.add_lines(survey.people, cell);
                }
            }
        }
        for (at, column) in survey.columns.iter_mut().enumerate() {
            (column.position, column.is_below_leavers) = (Some(at), has_leavers);
            let Some(legacy) = column.text.most() else { continue };
            for (row, sample) in &mut column.samples {
                *sample = legacy.convert(sample).unwrap_or_else(|| sample.clone());
                column.signs.add(sample);
                if !roles.has(at) && deaths::is_in(sample) {
                    column.deaths.insert(*row);
                }
            }
        }
        Ok(survey)
    }

    /// The titles of a header, and an empty one for each column beside the table.
    pub fn titles(&self, header: &Header) -> Vec<Title> {
        let mut titles = header.titles.clone();
        titles.resize(self.columns.len(), Title::of_cell(""));
        titles
    }

    /// The columns, of which those for which `is_split` holds are divided into their lines.
    pub fn slots(&self, header: &Header, is_split: impl Fn(usize, &Column) -> bool) -> Vec<Slot<'_>> {
        let (titles, mut slots) = (self.titles(header), Vec::new());
        for (position, ((name, title), values)) in
            header::names(&titles).into_iter().zip(titles).zip(&self.columns).enumerate()
        {
            if values.lines.is_empty() || !is_split(position, values) {
                slots.push(Slot { name, position, line: None, title, values });
                continue;
            }
            for (line, values) in values.lines.iter().enumerate() {
                let title = title.lines.get(line).cloned().unwrap_or_default();
                slots.push(Slot {
                    name: format!("{name} #{}", line + 1),
                    position,
                    line: Some(line),
                    title,
                    values,
                });
            }
        }
        slots
    }

    /// Frees the values and the lines of people, and keeps the statistics.
    pub fn forget_rows(&mut self) {
        self.lines = Vec::new();
        for column in &mut self.columns {
            (column.samples, column.rows, column.deaths) = Default::default();
            column.lines.iter_mut().for_each(|line| line.samples = Vec::new());
        }
    }
}

fn contains(whole: &str, part: &str) -> bool {
    whole.contains(part) || plain(whole).collect::<String>().contains(&plain(part).collect::<String>())
}

impl Column {
    fn add_lines(&mut self, row: u64, cell: &Cell) {
        for (index, text) in text::lines(&cell.shown()).take(MAX_LINES).enumerate() {
            self.lines.resize(self.lines.len().max(index + 1), Self::default());
            let part = Cell::Text(text.to_owned());
            self.lines[index].add(&part);
            self.lines[index].sample(row, &part, &[]);
        }
    }

    /// A value in Unicode, if the column so far is in a legacy encoding.
    fn decoded<'t>(&self, value: &'t str) -> Cow<'t, str> {
        self.text.most().and_then(|legacy| legacy.convert(value)).map_or(value.into(), Cow::Owned)
    }

    /// Examines a value. `cells` is its whole row.
    fn sample(&mut self, row: u64, cell: &Cell, cells: &[Cell]) {
        if !matches!(cell, Cell::Text(text) if text::states_nothing(text::bare(text))) {
            self.rows.insert(row);
        }
        if cell.is_empty() {
            return;
        }
        let shown = cell.shown();
        let value = text::bare(&shown);
        let is_missing =
            text::is_unknown(value) || (value.chars().count() > 1 && text::is_placeholder(value));
        if value.is_empty() || is_missing {
            return;
        }
        self.signs.add(&self.decoded(value));
        if self.samples.len() < SAMPLES {
            self.samples.push((row, value.chars().take(SAMPLE_CHARS).collect()));
            return;
        }
        let containers =
            self.containers.get_or_insert_with(|| (0..cells.len().min(SAMPLED_COLUMNS)).collect());
        containers.retain(|at| {
            cells.get(*at).is_some_and(|other| !std::ptr::eq(other, cell) && contains(&other.shown(), value))
        });
        containers.truncate(MAX_CONTAINERS);
    }

    /// Whether every value is known to be part of another column's value in the same row.
    pub fn is_within(&self, other: &Self) -> bool {
        self.pairs(other).filter(|(own, other)| contains(other, own)).count() == self.samples.len()
            && self.containers.as_ref().is_none_or(|all| other.position.is_some_and(|at| all.contains(&at)))
    }

    /// Its first values, without those that mean "unknown".
    pub fn samples(&self) -> impl Iterator<Item = &str> {
        self.samples.iter().map(|(_, value)| value.as_str())
    }

    /// Whether it has values, and at least half of the first ones pass a test.
    pub fn mostly(&self, test: impl Fn(&str) -> bool) -> bool {
        !self.samples.is_empty()
            && self.samples().filter(|value| test(value)).count() * 2 >= self.samples.len()
    }

    /// Whether any of its cells is a date with a day.
    pub fn has_full_date(&self) -> bool {
        [self.orders, self.stored, [self.open, self.digits[8]]] != [[0; 2]; 3]
            || self.samples().any(|text| text.split(['/', '-', '.']).count() == 3)
    }

    /// Whether at least half of its cells have several lines, below a header that lists several things.
    pub fn is_stacked(&self) -> bool {
        self.lines.get(1).is_some_and(|second| second.filled * 2 >= self.filled)
    }

    /// Its first values, each with the value of another column in the same row.
    pub fn pairs<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.samples.iter().filter_map(|(row, own)| {
            let at = other.samples.binary_search_by_key(row, |(row, _)| *row).ok()?;
            Some((own.as_str(), other.samples[at].1.as_str()))
        })
    }

    /// Compares the values of two columns in the same rows: true if at least two thirds agree, and false if two thirds differ.
    /// `same` returns `None` for values that cannot be compared.
    pub fn agree(&self, other: &Self, same: impl Fn(&str, &str) -> Option<bool>) -> Option<bool> {
        let compared = self.pairs(other).filter_map(|(own, other)| same(own, other));
        let (yes, all) = compared.fold((0, 0), |(yes, all), is_same| (yes + usize::from(is_same), all + 1));
        (all > 0 && yes.min(all - yes) * 3 <= all).then_some(yes * 2 > all)
    }

    fn add(&mut self, cell: &Cell) {
        let cell = match cell {
            Cell::Text(text) => text::bare(text),
            Cell::Day(Date { day, .. }) => {
                self.stored[usize::from(*day > 12)] += u64::from(*day > 0);
                self.filled += 1;
                return;
            }
            Cell::Refused(..) => {
                self.filled += 1;
                return;
            }
        };
        if cell.is_empty() {
            return;
        }
        self.filled += 1;
        self.text.add(cell);
        self.ids += u64::from(cell.split(|c: char| !c.is_ascii_digit()).any(shapes::is_certain_id));
        self.passports += u64::from(numbers::is_passport(cell));
        if !cell.starts_with(|c: char| c.is_ascii_digit()) {
            return;
        }
        let cell = cell.strip_suffix(".0").unwrap_or(cell);
        if cell.bytes().all(|byte| byte.is_ascii_digit()) {
            self.digits[cell.len().min(15)] += 1;
            self.with_zero += u64::from(cell.starts_with('0'));
        } else if let Some(day) = dates::day_of_iso_date(cell) {
            self.stored[usize::from(day > 12)] += 1;
        } else {
            match dates::order(cell) {
                Some(Order::DayFirst) => self.orders[0] += 1,
                Some(Order::MonthFirst) => self.orders[1] += 1,
                None => self.open += u64::from(dates::has_ambiguous_order(cell)),
            }
        }
    }

    /// The order of day and month, if some dates allow only one and none contradicts it.
    pub fn order(&self) -> Option<Order> {
        match self.orders.map(|dates| dates > 0) {
            [false, true] => Some(Order::MonthFirst),
            [true, false] => Some(Order::DayFirst),
            _ => None,
        }
    }

    /// Whether a spreadsheet probably swapped day and month. With a month-first locale, it stores 05/03/1990 as a date in May and
    /// leaves 17/05/1990 as text. All stored dates then have a day of at most 12, and all others a greater one.
    pub fn has_exchanged_days(&self) -> bool {
        let left_as_text: u64 = self.orders.iter().sum();
        self.may_be_exchanged() && left_as_text > 0 && self.open * 4 <= left_as_text
    }

    /// Whether the stored dates are consistent with day and month having been swapped.
    pub fn may_be_exchanged(&self) -> bool {
        self.stored[0] > 0 && self.stored[1] == 0
    }

    /// Whether numbers of this length may have lost leading zeros: some are shorter, by at most `zeros` digits.
    pub fn lost_zeros(&self, length: usize, zeros: usize) -> bool {
        self.digits[length.saturating_sub(zeros)..length].iter().any(|count| *count > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(cells: &[&str], days: &[u32]) -> Column {
        let mut column = Column::default();
        cells.iter().for_each(|text| column.add(&Cell::Text((*text).to_owned())));
        days.iter().for_each(|&day| column.add(&Cell::Day(Date { year: 1990, month: 3, day })));
        column
    }

    #[test]
    fn exchanged_days_are_detected_from_the_whole_column() {
        for (cells, days, expected) in [
            (&["17/05/1990", "25/12/1990"][..], &[5, 12, 1][..], true),
            // The same in a CSV file, and for a list with the month first.
            (&["17/05/1990", "1990-03-05", "1990-01-02 00:00:00"], &[], true),
            (&["05/17/1990"], &[5], true),
            (&["17/05/1990"], &[5, 17], false),
            // A string that a spreadsheet would have swapped, but did not.
            (&["17/05/1990", "03/05/1990"], &[5], false),
            (&["1990", "05/1990"], &[5, 6], false),
            (&["17/05/1990", "03/05/1990"], &[], false),
        ] {
            assert_eq!(column(cells, days).has_exchanged_days(), expected, "{cells:?} {days:?}");
        }
    }
}
