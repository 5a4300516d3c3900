//! A *mapping* assigns the columns of a table to the fields of a person, and specifies their formats. This module applies a
//! mapping to a particular table. It locates each column by its header, and checks that the column's values fit the specified
//! format. For example, it reports an error if the mapping says that dates have the day first, but the values have the month
//! first.

use dancu_domain::text;
use dancu_ui::Failure;
use dancu_ui::language::Message;

use super::super::legacy::Legacy;
use super::super::reading::header::{Header, Title};
use super::super::reading::survey::Survey;
use super::super::values::dates::Order;
use super::{Mapping, TOKEN, title, written_in};
use crate::import::open::Purpose;
use crate::import::recognition::form::Roles;
use crate::import::values::numbers::Codes;
use crate::m;
use crate::messages::{invalid_file, located};

/// Whether a column header says that the column also contains the middle name.
pub fn has_middle_name(name: &str) -> bool {
    let name: String = text::plain(name).collect();
    ["dem", "lot"].iter().any(|middle| name.contains(middle))
}

/// Whether the name of a column is its letter, as for a column without a header: `[F]`.
pub fn is_letter(name: &str) -> bool {
    let letters = name.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    letters.is_some_and(|letters| {
        (1..=3).contains(&letters.len()) && letters.bytes().all(|it| it.is_ascii_uppercase())
    })
}

/// The names by which a mapping may call a column of the table.
struct Names {
    /// The header after its group headers.
    whole: String,
    /// The header alone.
    own: String,
    /// The column's cell in each row of the header.
    cells: Vec<String>,
}

impl Mapping {
    /// The number of the mapping's columns that these titles have.
    pub fn known(&self, titles: &[Title]) -> usize {
        let titles = self.titles(titles);
        self.names().filter(|name| !places(&titles, name).is_empty()).count()
    }

    /// The columns of a header that describe people, according to the mapping.
    pub fn roles(&self, titles: &[Title]) -> Roles {
        let (titles, mut roles) = (self.titles(titles), Roles { is_stated: true, ..Roles::default() });
        for column in &self.columns {
            let role = match column.target.as_str() {
                "birth_name" => &mut roles.names,
                "personal_id" | "old_id_numbers" | "birth_date" | TOKEN => &mut roles.keys,
                _ => &mut roles.others,
            };
            role.extend(places(&titles, &column.name).into_iter().take(1));
        }
        roles.names.sort_unstable();
        roles
    }

    /// The names of the columns, converted to Unicode if the mapping specifies an encoding.
    fn titles(&self, titles: &[Title]) -> Vec<Names> {
        let named = |name: &str| {
            let converted = self.legacy.and_then(|legacy| legacy.convert(name)).map(|name| title(&name));
            let known =
                || self.columns.iter().map(|column| &column.name).chain(&self.ignored).any(|it| is(it, name));
            converted.filter(|_| !known()).unwrap_or_else(|| name.to_owned())
        };
        let names = |(at, title): (usize, &Title)| Names {
            whole: named(&title.whole(at)),
            own: named(title.own()),
            cells: title.cells.iter().map(|cell| named(cell)).collect(),
        };
        titles.iter().enumerate().map(names).collect()
    }

    /// Locates the columns in a table's header.
    ///
    /// # Errors
    /// If header and mapping do not have the same columns.
    pub fn locate(&mut self, header: &Header, survey: &Survey) -> Result<(), Failure> {
        let titles = self.titles(&survey.titles(header));
        let found = self.find(&titles, *header.lines.end(), survey);
        found
            .and_then(|()| self.covers(&titles, header, survey))
            .map_err(|problem| self.refuse(header, problem))
    }

    /// Applies the survey's statistics to the located columns.
    ///
    /// # Errors
    /// If the values of a column contradict the mapping.
    pub fn bind(&mut self, header: &Header, survey: &Survey, purpose: Purpose) -> Result<(), Failure> {
        self.learn(survey, purpose).map_err(|problem| self.refuse(header, problem))
    }

    fn refuse(&self, header: &Header, problem: Message) -> Failure {
        match header.by.sheet() {
            "" => invalid_file(&self.file, problem),
            sheet => invalid_file(&self.file, located(format!("{sheet:?}"), problem)),
        }
    }

    fn find(&mut self, titles: &[Names], line: u64, survey: &Survey) -> Result<(), Message> {
        let filled = |at: &usize| survey.columns.get(*at).is_some_and(|column| column.filled > 0);
        let names: Vec<String> =
            self.columns.iter().map(|column| &column.name).chain(&self.ignored).cloned().collect();
        for column in &mut self.columns {
            let (name, cell_line) = with_line(titles, &column.name);
            column.line = cell_line;
            let mut found = places(titles, name);
            let second = format!("{name} [");
            if names.iter().any(|name| name.starts_with(&second)) {
                found.truncate(1);
            }
            // A merged header belongs to its first column.
            if found.iter().any(|at| !titles[*at].own.is_empty()) {
                found.retain(|at| !titles[*at].own.is_empty());
            }
            if found.iter().any(filled) {
                found.retain(filled);
            }
            column.position = match found[..] {
                [] => {
                    let by = |legacy: &Legacy| {
                        let mut converted = titles.iter().filter_map(|names| legacy.convert(&names.own));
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
        Ok(())
    }

    /// Checks that the mapping mentions every column of the header. Cells beside the table and results of a check need no entry.
    fn covers(&self, titles: &[Names], header: &Header, survey: &Survey) -> Result<(), Message> {
        let ignored: Vec<usize> = self.ignored.iter().flat_map(|name| places(titles, name)).collect();
        let is_mentioned = |at: usize| {
            let has = |name: &String| titles[at].cells.iter().any(|cell| is(cell, name));
            self.columns.iter().any(|column| column.position == at)
                || ignored.contains(&at)
                || self.ignored.iter().any(has)
        };
        let is_shown = |at: usize| !titles[at].own.is_empty() || survey.columns[at].filled > 0;
        let left = (0..header.titles.len())
            .filter(|at| is_shown(*at) && !header.is_result(*at) && !is_mentioned(*at));
        let line = *header.lines.end();
        match left.collect::<Vec<_>>()[..] {
            [] => Ok(()),
            [at] if titles[at].own.is_empty() => Err(m::HeaderUnmappedUntitled { position: at + 1 }.into()),
            [at] => Err(m::HeaderUnmappedColumn { line, column: format!("{:?}", titles[at].whole) }.into()),
            ref several => {
                let names: Vec<String> =
                    several.iter().map(|at| format!("{:?}", titles[*at].whole)).collect();
                Err(m::HeaderUnmappedColumns { line, columns: names.join(", ") }.into())
            }
        }
    }

    fn learn(&mut self, survey: &Survey, purpose: Purpose) -> Result<(), Message> {
        for column in &mut self.columns {
            let Some(shown) = survey.columns.get(column.position) else { continue };
            let shown = column.line.and_then(|line| shown.lines.get(line)).unwrap_or(shown);
            column.letters = shown.text;
            let short = |digits: usize| shown.digits[digits] > 0;
            let codes = Codes {
                level: Codes::level_of(&column.name),
                has_incomplete: short(1) || short(4),
                lacks_leading_zero: short(5) && shown.with_zero == 0,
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
                column.exchanged = match self.exchanged_days {
                    None if shown.has_exchanged_days() => None,
                    stated => Some(stated == Some(true) && shown.may_be_exchanged()),
                };
                // A check stores nothing, so it only leaves out the doubtful cells.
                if column.exchanged.is_none() && purpose == Purpose::Import {
                    let column = format!("{:?}", column.name);
                    return Err(m::PlaceColumn { column, cause: m::COLUMN_SWAPPED_DATES }.into());
                }
            }
        }
        Ok(())
    }
}

/// The positions of the columns with this name: with their group headers, or else without them, or else in any row of the header.
/// If several columns share a name, the suffix `[2]` selects the second.
fn places(titles: &[Names], name: &str) -> Vec<usize> {
    let (name, _) = with_line(titles, name);
    let ways: [fn(&Names) -> &[String]; 3] = [
        |names| std::slice::from_ref(&names.whole),
        |names| std::slice::from_ref(&names.own),
        |names| &names.cells,
    ];
    let by = |way: fn(&Names) -> &[String]| {
        let all = |name: &str| -> Vec<usize> {
            let same = |test: &dyn Fn(&String) -> bool| {
                (0..titles.len()).filter(|at| way(&titles[*at]).iter().any(test)).collect::<Vec<_>>()
            };
            let exact = same(&|title| title == name);
            if exact.is_empty() { same(&|title| is(title, name)) } else { exact }
        };
        let numbered = || {
            let (base, number) = name.strip_suffix(']')?.rsplit_once(" [")?;
            all(base).get(number.parse::<usize>().ok()?.checked_sub(1)?).map(|at| vec![*at])
        };
        Some(all(name)).filter(|found| !found.is_empty()).or_else(numbered)
    };
    ways.into_iter().find_map(by).unwrap_or_default()
}

/// Splits a name such as `Lý lịch #2` into a column's header and a line of its cells, unless a column has the whole name.
fn with_line<'n>(titles: &[Names], name: &'n str) -> (&'n str, Option<usize>) {
    let split = || {
        let (header, line) = name.rsplit_once(" #")?;
        let is_whole =
            titles.iter().any(|it| is(&it.whole, name) || it.cells.iter().any(|cell| is(cell, name)));
        Some((header, Some(line.parse::<usize>().ok()?.checked_sub(1)?))).filter(|_| !is_whole)
    };
    split().unwrap_or((name, None))
}

/// Whether two column headers are equal, ignoring case.
fn is(one: &str, other: &str) -> bool {
    one == other || one.to_lowercase() == other.to_lowercase()
}
