//! Decides which sheets of a table are read, and how: each sheet gets its own header and its own mapping.

use dancu_ui::Failure;
use dancu_ui::language::Text;

use super::columns::{Mapping, is_letter, written_in};
use super::layout::{FileFormat, Layout, RESULT_SHEET, SheetLayout, Skipped, Understood};
use super::legacy::{self, Legacy};
use super::open::{Purpose, TableFile};
use super::reading::cell::Cell;
use super::reading::header::{self, FirstRows, Grid, Header, Title};
use super::reading::marks::{Mark, Marks};
use super::reading::sheet::{self, Sheet};
use super::reading::survey::{Column, Slot, Survey};
use super::reading::table::Body;
use super::recognition::corrections::assignment;
use super::recognition::draft::Draft;
use super::recognition::form::Roles;
use super::recognition::{self, Corrections, evidence, meaning, strays};
use super::values::text::form;
use crate::m;

/// The weight of a header with a name or a number, and one more column.
const WEIGHT_OF_A_LIST: usize = 4;

/// What the caller wants of a table.
pub struct Request<'a> {
    /// The user's mapping. If it lists no columns, they are inferred.
    pub mapping: &'a Mapping,
    pub purpose: Purpose,
    pub corrections: &'a Corrections,
}

/// A sheet that is read.
pub struct Planned {
    /// Its position in the layout.
    pub index: usize,
    pub header: Header,
    /// Its mapping, with the columns located.
    pub mapping: Mapping,
    pub survey: Survey,
    /// The inferred mapping, unless the user's lists the columns.
    pub draft: Option<Draft>,
    /// The marked rows that are people.
    pub marks: Marks,
    /// Why each column has no field, and why it is in doubt, if the columns were inferred.
    reasons: Vec<(Option<Text>, Option<Text>)>,
    holds_people: bool,
}

/// Examines a table, which reads each of its sheets once.
///
/// # Errors
/// If no sheet has a header, or the mapping does not fit.
pub fn plan(file: &TableFile, request: &Request<'_>) -> Result<(Layout, Vec<Planned>), Failure> {
    let mut found = Vec::new();
    for first in file.first_rows(request.mapping.delimiter)? {
        let mapping = request.mapping.for_sheet(first.by.sheet())?;
        let header = header::find(&first, |titles| {
            if mapping.has_no_columns() { meaning::weight(titles) } else { mapping.known(titles) }
        });
        let header = header.or_else(|| header::above_ids(&first).filter(|_| mapping.has_no_columns()));
        found.push(Found { first, mapping, header });
    }
    let format = match file.encoding() {
        Some(encoding) => {
            // The first of the delimiters that yield the most recognized headers.
            let best = found.iter().map(Found::known).max().unwrap_or(0);
            if best > 0 {
                found.retain(|it| it.known() == best);
                found.truncate(1);
            }
            match found.first().map(|it| &it.first.by) {
                Some(&Grid::Delimiter(delimiter)) => FileFormat::Text { delimiter, encoding },
                _ => return Err(file.refuse(m::FILE_EMPTY)),
            }
        }
        None => FileFormat::Workbook,
    };
    let skipped = select(file, request, &found)?;
    let (mut sheets, mut planned) = (Vec::new(), Vec::new());
    for (index, (found, skipped)) in found.into_iter().zip(skipped).enumerate() {
        let mut sheet = SheetLayout::new(found.first.by.sheet(), found.first.hidden, skipped);
        if let (None, Some(header)) = (skipped, found.header.clone()) {
            let mut plan = Planned::new(file, request, index, header, found.mapping)?;
            plan.survey.strays.splice(..0, strays::above(&plan.header, &found.first.rows));
            plan.describe(file, &mut sheet)?;
            let otherwise = match sheet.rows + sheet.left_out {
                _ if plan.holds_people || lists_people(file, &found.first) => Skipped::NoHeader,
                0 => Skipped::Empty,
                _ => Skipped::NoPeople,
            };
            planned.push((plan, otherwise));
        }
        sheets.push(sheet);
    }
    // A column without a header is listed only if it has values.
    let is_column =
        |name: &str| is_letter(name) || sheets.iter().flat_map(|it| &it.columns).any(|it| it.column == name);
    if let Some(name) =
        planned.iter().flat_map(|(plan, _)| plan.mapping.answers.keys()).find(|name| !is_column(name))
    {
        return Err(file.refuse(m::MappingAnswerWithoutColumn { column: format!("{name:?}") }));
    }
    // If no sheet seems to hold people, the best one is read, so that the user sees how it was understood.
    let best = planned.iter().rev().max_by_key(|(plan, _)| (plan.holds_people, plan.header.known));
    let best = best.map(|(plan, _)| plan.index);
    planned.retain(|(plan, otherwise)| {
        let is_read = plan.holds_people || Some(plan.index) == best;
        let sheet = &mut sheets[plan.index];
        if !is_read {
            *sheet = SheetLayout::new(&sheet.name, sheet.hidden, Some(*otherwise));
        }
        is_read
    });
    Ok((Layout { format, sheets }, planned.into_iter().map(|(plan, _)| plan).collect()))
}

/// A sheet, or a text file under one delimiter, with its header.
struct Found {
    first: FirstRows,
    mapping: Mapping,
    header: Option<Header>,
}

impl Found {
    fn known(&self) -> usize {
        self.header.as_ref().map_or(0, |header| header.known)
    }

    /// The reason for skipping the sheet: the given one if the sheet seems to hold people.
    fn skipped(&self, file: &TableFile, with_people: Skipped) -> Skipped {
        let rows = &self.first.rows;
        let is_list = |header: Header| {
            header.known >= WEIGHT_OF_A_LIST && rows.last().is_some_and(|(line, _)| line > header.lines.end())
        };
        if header::find(&self.first, meaning::weight).is_some_and(is_list) || lists_people(file, &self.first)
        {
            with_people
        } else if rows.iter().flat_map(|(_, row)| row).all(|cell| cell.trim().is_empty()) {
            Skipped::Empty
        } else {
            Skipped::NoPeople
        }
    }
}

/// Whether any part of a sheet seems to list people.
fn lists_people(file: &TableFile, first: &FirstRows) -> bool {
    let is_long = first.rows.len() == header::ROWS && file.encoding().is_none();
    let in_whole_sheet = || {
        let Ok(mut sheet) = Sheet::open(file.path(), first.by.sheet()) else { return true };
        let rows = std::iter::from_fn(|| sheet.next().ok().flatten());
        evidence::lists_people(rows.map(|(_, row)| row.iter().flatten().map(Cell::shown).collect()))
    };
    evidence::lists_people(first.rows.iter().map(|(_, row)| row.clone())) || (is_long && in_whole_sheet())
}

fn quoted<'n>(names: impl Iterator<Item = &'n str>) -> String {
    names.map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ")
}

/// For each sheet, why it is not examined further.
fn select(file: &TableFile, request: &Request<'_>, found: &[Found]) -> Result<Vec<Option<Skipped>>, Failure> {
    let wanted = if file.encoding().is_some() { &[][..] } else { &request.mapping.sheets[..] };
    let names = || found.iter().map(|it| it.first.by.sheet());
    if let Some(missing) = wanted.iter().find(|sheet| !names().any(|name| name == *sheet)) {
        return Err(
            file.refuse(m::WorkbookSheetMissing { sheet: format!("{missing:?}"), sheets: quoted(names()) })
        );
    }
    let excluded = |it: &Found| match it.first.by.sheet() {
        name if wanted.iter().any(|sheet| sheet == name) => None,
        name if name.eq_ignore_ascii_case(RESULT_SHEET) => Some(Skipped::Results),
        _ if !wanted.is_empty() => Some(it.skipped(file, Skipped::NotSelected)),
        _ => it.first.hidden.then(|| it.skipped(file, Skipped::Hidden)),
    };
    let mut skipped: Vec<Option<Skipped>> = found.iter().map(excluded).collect();
    let candidates = || found.iter().zip(&skipped).filter(|(_, skipped)| skipped.is_none()).map(|(it, _)| it);
    let best = candidates().map(Found::known).max().unwrap_or(0);
    if best == 0 {
        return Err(without_header(file, &candidates().collect::<Vec<_>>()));
    }
    let fits = |it: &Found| {
        let is_own = it.mapping.has_no_columns() || request.mapping.has_section(it.first.by.sheet());
        it.known() > 0 && (is_own || it.known() >= best.min(it.mapping.column_count()))
    };
    let read = || candidates().filter(|it| fits(it)).map(|it| it.first.by.sheet());
    if let Some(other) = candidates().find(|it| !fits(it)).filter(|_| !wanted.is_empty()) {
        let sheet = format!("{:?}", other.first.by.sheet());
        return Err(file.refuse(m::WorkbookSheetDiffers { sheet, others: quoted(read()) }));
    }
    // One of the sheets may be an older copy, and an import cannot be undone.
    let is_stated = !request.mapping.has_no_columns();
    if is_stated && request.purpose == Purpose::Import && wanted.is_empty() && read().count() > 1 {
        return Err(file.refuse(m::WorkbookSheetsAmbiguous { sheets: quoted(read()) }));
    }
    for (it, skipped) in found.iter().zip(&mut skipped).filter(|(it, skipped)| skipped.is_none() && !fits(it))
    {
        *skipped = Some(it.skipped(file, if is_stated { Skipped::OtherColumns } else { Skipped::NoHeader }));
    }
    Ok(skipped)
}

/// The error for a table in which no row is a header. The message does not quote the rows, because they may contain personal data.
fn without_header(file: &TableFile, found: &[&Found]) -> Failure {
    let rows = || found.iter().flat_map(|it| it.first.rows.iter().map(move |(_, row)| (&it.mapping, row)));
    if rows().next().is_none() {
        return file.refuse(m::FILE_EMPTY);
    }
    if let Some(wrong) = found.iter().find_map(|it| it.first.wrong.as_ref()) {
        return file.refuse(wrong);
    }
    if rows().flat_map(|(_, row)| row).any(|cell| legacy::has_lost_letters(cell)) {
        return file.refuse(m::ENCODING_LOST_LETTERS);
    }
    let converted = |legacy: Legacy, row: &[String]| -> Vec<Title> {
        row.iter().filter_map(|cell| legacy.convert(cell)).map(|cell| Title::of_cell(&cell)).collect()
    };
    let helps = |legacy: &Legacy| rows().any(|(mapping, row)| mapping.known(&converted(*legacy, row)) > 0);
    match Legacy::ALL.into_iter().find(helps) {
        Some(legacy) => file.refuse(written_in(legacy)),
        None if rows().all(|(mapping, _)| mapping.has_no_columns()) => {
            file.refuse(m::FileNoKnownHeader { lines: header::ROWS })
        }
        None => file.refuse(m::FileNoHeader { lines: header::ROWS }),
    }
}

impl Planned {
    fn new(
        file: &TableFile,
        request: &Request<'_>,
        index: usize,
        mut header: Header,
        mut mapping: Mapping,
    ) -> Result<Self, Failure> {
        if header.titles.iter().any(|title| legacy::has_lost_letters(title.own())) {
            return Err(file.refuse(m::ENCODING_LOST_LETTERS));
        }
        let is_inferred = mapping.has_no_columns();
        header.roles =
            if is_inferred { Roles::of_titles(&header.titles) } else { mapping.roles(&header.titles) };
        let answers: Corrections =
            mapping.answers.clone().into_iter().chain(request.corrections.clone()).collect();
        let is_assigned =
            |name: &String| answers.get(name).is_some_and(|answer| assignment(answer).is_some());
        let names = header::names(&header.titles);
        header.roles.keys.extend((0..names.len()).filter(|at| is_assigned(&names[*at])));
        let mut body = Body::open(file.path(), file.encoding(), &header)?;
        let survey = Survey::of(&mut body, &header, file.encoding().is_none())?;
        let (mut draft, mut reasons, mut holds_people) = (None, Vec::new(), true);
        if is_inferred {
            let slots = survey.slots(&header, |_, values| values.is_stacked());
            let columns = recognition::infer(slots, request.purpose, &answers);
            let is_wanted = mapping.sheets.iter().any(|sheet| sheet == header.by.sheet());
            holds_people = is_wanted || recognition::hold_people(&columns);
            reasons = columns.iter().map(|column| (column.why(), column.doubt)).collect();
            mapping.complete(&draft.insert(Draft::new(&columns)).text())?;
        }
        mapping.locate(&header, &survey)?;
        Ok(Self { index, header, mapping, survey, draft, marks: Marks::new(), reasons, holds_people })
    }

    /// Reads the marks of the sheet, and fills in its layout.
    fn describe(&mut self, file: &TableFile, sheet: &mut SheetLayout) -> Result<(), Failure> {
        let mut hidden = Vec::new();
        if let Grid::Sheet(name) = &self.header.by {
            (self.marks, hidden) =
                sheet::marks(file.path(), name, &self.mapping.naming()).map_err(|what| file.refuse(what))?;
            self.marks.retain(|line, _| self.survey.lines.binary_search(line).is_ok());
        }
        let count = |wanted: &[Mark]| self.marks.values().filter(|mark| wanted.contains(mark)).count() as u64;
        (sheet.hidden_rows, sheet.struck_out_rows) = (count(&[Mark::Hidden]), count(&[Mark::StruckOut]));
        sheet.left_out = count(&self.mapping.left_out);
        sheet.rows = self.survey.people - sheet.left_out;
        (sheet.form_rows, sheet.form_lines) = (self.survey.form_rows, self.survey.form_lines.clone());
        sheet.missed_lines = std::mem::take(&mut self.survey.strays);
        (sheet.header, sheet.width) = (self.header.lines.clone(), self.survey.width);
        let is_split = |at, values: &Column| {
            if self.draft.is_some() { values.is_stacked() } else { self.mapping.splits(at) }
        };
        for (index, Slot { name, position, line, title, values }) in
            self.survey.slots(&self.header, is_split).into_iter().enumerate()
        {
            let (field, targets, person) = self.mapping.meaning(position, line);
            let listed = self
                .mapping
                .undecided
                .iter()
                .any(|it| it.to_lowercase() == name.to_lowercase())
                .then_some(m::DOUBT_LISTED);
            let stated = match listed {
                Some(why) => why,
                None if title.is_result() => m::LAYOUT_COLUMN_RESULT,
                None if title.parts.is_empty() => m::LAYOUT_COLUMN_UNTITLED,
                None => m::LAYOUT_COLUMN_IGNORED,
            };
            let (why, doubt) = self.reasons.get(index).copied().unwrap_or((None, listed));
            if values.filled > 0 || !title.parts.is_empty() {
                sheet.columns.push(Understood {
                    column: name,
                    position,
                    person,
                    why: field.is_empty().then(|| why.unwrap_or(stated)),
                    doubt,
                    field,
                    targets,
                    written: values.samples().next().map(form).unwrap_or_default(),
                    filled: values.filled,
                    hidden: hidden.iter().any(|range| range.contains(&position)),
                });
            }
        }
        self.survey.forget_rows();
        Ok(())
    }
}
