//! A *mapping* assigns the columns of a table to the fields of a person, and specifies their formats. This module applies a
//! mapping to a particular table. It locates each column by its header, and checks that the column's values fit the specified
//! format. For example, it reports an error if the mapping says that dates have the day first, but the values have the month
//! first.

use dancu_domain::text;
use dancu_ui::Failure;
use dancu_ui::language::Message;

use super::super::legacy::Legacy;
use super::super::reading::header::Header;
use super::super::reading::survey::Survey;
use super::super::values::dates::Order;
use super::{Mapping, title, written_in};
use crate::import::values::numbers::Codes;
use crate::m;
use crate::messages::invalid_file;

/// Whether a column header says that the column also contains the middle name.
pub fn has_middle_name(name: &str) -> bool {
    let name: String = text::plain(name).collect();
    ["dem", "lot"].iter().any(|middle| name.contains(middle))
}

impl Mapping {
    /// The number of cells in a row that match the headers of the mapping's columns.
    pub fn known(&self, row: &[String]) -> usize {
        let filled: Vec<String> = row.iter().filter(|name| !name.trim().is_empty()).cloned().collect();
        let titles = self.titles(&filled);
        let mut names: Vec<&str> = self.columns.iter().map(|column| column.name.as_str()).collect();
        names.dedup();
        names.iter().filter(|name| !name.is_empty() && !places(&titles, name).is_empty()).count()
    }

    /// The normalized column headers of a row, converted to Unicode if the mapping specifies an encoding.
    fn titles(&self, row: &[String]) -> Vec<String> {
        let named = |name: &String| {
            let plain = title(name);
            let converted = self.legacy.and_then(|legacy| legacy.convert(name)).map(|name| title(&name));
            let known = || {
                self.columns
                    .iter()
                    .map(|column| &column.name)
                    .chain(&self.ignored)
                    .any(|known| is(known, &plain))
            };
            converted.filter(|_| !known()).unwrap_or(plain)
        };
        row.iter().map(named).collect()
    }

    /// Locates the columns in a table's header, and applies the survey's column statistics.
    ///
    /// # Errors
    /// If header and mapping do not have the same columns.
    pub fn bind(&mut self, header: &Header, survey: &Survey) -> Result<(), Failure> {
        let titles = self.titles(&header.titles);
        let bound = self.find(&titles, header.line, survey).and_then(|()| self.learn(survey));
        bound.map_err(|problem| invalid_file(&self.file, problem))
    }

    fn find(&mut self, titles: &[String], line: u64, survey: &Survey) -> Result<(), Message> {
        let filled = |at: &usize| survey.columns.get(*at).is_some_and(|column| column.filled > 0);
        let names: Vec<String> =
            self.columns.iter().map(|column| &column.name).chain(&self.ignored).cloned().collect();
        for column in &mut self.columns {
            let mut found = places(titles, &column.name);
            if found.iter().any(filled) {
                found.retain(filled);
            }
            let second = format!("{} [", column.name);
            if names.iter().any(|name| name.starts_with(&second)) {
                found.truncate(1);
            }
            column.position = match found[..] {
                [] => {
                    let by = |legacy: &Legacy| {
                        let mut converted = titles.iter().filter_map(|name| legacy.convert(name));
                        converted.any(|name| is(&title(&name), &column.name))
                    };
                    if let Some(legacy) = Legacy::ALL.into_iter().find(by) {
                        return Err(written_in(legacy));
                    }
                    return Err(m::HeaderMissingColumn { line, column: format!("{:?}", column.name) }.into());
                }
                [one] => one,
                [_, _, ..] if column.name.is_empty() => {
                    return Err(m::HEADER_SEVERAL_UNTITLED.into());
                }
                _ => {
                    let name = &column.name;
                    return Err(m::HeaderDuplicateColumn { column: format!("{name:?}"), name }.into());
                }
            };
        }
        let mapped = |at: usize| self.columns.iter().any(|column| column.position == at);
        let ignored: Vec<usize> = self.ignored.iter().flat_map(|name| places(titles, name)).collect();
        let left = titles.iter().enumerate().filter(|(at, _)| !mapped(*at) && !ignored.contains(at));
        let left: Vec<(usize, &String)> = left.filter(|(at, name)| !name.is_empty() || filled(at)).collect();
        match left[..] {
            [] => Ok(()),
            [(at, name)] if name.is_empty() => Err(m::HeaderUnmappedUntitled { position: at + 1 }.into()),
            [(_, name)] => Err(m::HeaderUnmappedColumn { line, column: format!("{name:?}") }.into()),
            _ => {
                let names: Vec<String> = left.iter().map(|(_, name)| format!("{name:?}")).collect();
                Err(m::HeaderUnmappedColumns { line, columns: names.join(", ") }.into())
            }
        }
    }

    /// Applies the survey's statistics to the columns.
    fn learn(&mut self, survey: &Survey) -> Result<(), Message> {
        for column in &mut self.columns {
            let Some(shown) = survey.columns.get(column.position) else { continue };
            column.letters = shown.text;
            let short = |digits: usize| shown.digits[digits] > 0;
            let codes = Codes {
                level: Codes::level_of(&column.name),
                torn: short(1) || short(4),
                bare: short(5) && shown.with_zero == 0,
            };
            column.reader.survey(codes);
            let stated = column.reader.dates().into_iter().flatten().find_map(|pattern| Order::of(pattern));
            if let (Some(stated), Some(found)) = (stated, shown.order())
                && stated != found
            {
                let column = format!("{:?}", column.name);
                return Err(match found {
                    Order::DayFirst => m::ColumnDayFirst { column, pattern: r#""dd/mm/yyyy""# }.into(),
                    Order::MonthFirst => m::ColumnMonthFirst { column, pattern: r#""mm/dd/yyyy""# }.into(),
                });
            }
            if column.reader.dates().is_some() {
                column.exchanged = self.exchanged_days == Some(true) && shown.may_be_exchanged();
                if self.exchanged_days.is_none() && shown.has_exchanged_days() {
                    let column = format!("{:?}", column.name);
                    return Err(m::PlaceColumn { column, cause: m::COLUMN_SWAPPED_DATES }.into());
                }
            }
        }
        Ok(())
    }
}

/// The positions of the columns with this header. If several columns share a header, the suffix `[2]` selects the second.
fn places(titles: &[String], name: &str) -> Vec<usize> {
    let all = |name: &str| -> Vec<usize> {
        let same = |test: &dyn Fn(&String) -> bool| {
            (0..titles.len()).filter(|at| test(&titles[*at])).collect::<Vec<_>>()
        };
        let exact = same(&|title| title == name);
        if exact.is_empty() { same(&|title| is(title, name)) } else { exact }
    };
    let found = all(name);
    if !found.is_empty() {
        return found;
    }
    let numbered = || {
        let (base, number) = name.strip_suffix(']')?.rsplit_once(" [")?;
        all(base).get(number.parse::<usize>().ok()?.checked_sub(1)?).copied()
    };
    numbered().into_iter().collect()
}

/// Whether two column headers are equal, ignoring case.
fn is(one: &str, other: &str) -> bool {
    one == other || one.to_lowercase() == other.to_lowercase()
}
