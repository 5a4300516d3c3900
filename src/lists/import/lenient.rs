//! Reads as much of a row as possible, for a check: an invalid cell spoils its own field, and nothing else.
//!
//! The conversion is the same as for an import. Whenever it fails, the cell at fault is noted and left out, and the conversion
//! starts again.

use dancu_domain::matching::full_name;
use dancu_domain::{identifier, text};
use dancu_messages::api;
use dancu_proto::error::{reject, text_of};
use dancu_proto::registry::{CredentialType, ErrorReason, Person, Rejection};
use dancu_ui::json;
use dancu_ui::language::Message;
use serde_json::Value;

use super::columns::{Fault, Mapping, TOKEN, Trace};
use super::plan::Planned;
use super::reading::cell::Cell;
use super::reading::marks::Mark;
use super::recognition::evidence::without_honorific;
use super::row::{Origin, Reader, Reject, Row, plausible};
use crate::m;
use crate::messages::message_of;

/// The targets whose columns are independent of each other. The columns of any other target are parts of one value.
const LISTS: [&str; 4] = ["credentials", "relations", "extensions", "personal_id"];

/// A cell with fewer digits than this does not state a number.
pub const MIN_DIGITS: usize = 8;

/// What a row says about one person.
#[derive(Default)]
pub struct Reading {
    /// The index of the person among those of the row.
    pub index: usize,
    /// Whether this is a further person for whom the table has no column of names.
    pub is_unnamed: bool,
    /// The person from the valid cells. The registry's rules are not applied to the personal id.
    pub person: Person,
    /// The token that identifies the person.
    pub token: Option<String>,
    /// The target and the position of each cell that gave a value; see [`Understood::targets`](super::Understood::targets).
    pub sources: Vec<(String, usize)>,
    /// The cells that could not be read. Their targets are missing from the person.
    pub bad_cells: Vec<CellNote>,
    /// Remarks on the row, and on cells that were not taken as written.
    pub remarks: Vec<CellNote>,
}

/// A note on a cell, or on its whole row.
#[derive(Clone)]
pub struct CellNote {
    /// The position of the cell.
    pub position: Option<usize>,
    /// The header of its column.
    pub column: String,
    /// The target of its column.
    pub target: String,
    /// What the note is about.
    pub kind: NoteKind,
    /// The note. It never quotes the cell.
    pub message: Message,
}

/// What a note is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoteKind {
    /// The cell is invalid.
    Unreadable,
    /// The commune is unknown, so the address has only its province or district.
    ProvinceOnly,
    /// The sheet hides the row.
    HiddenRow,
    /// The name or the number is struck through.
    StruckOutRow,
    /// The row has more or fewer cells than the header.
    Ragged,
    /// Anything else.
    Other,
}

/// A note on the cell of an entry in the mapping, or on the row.
fn note(mapping: &Mapping, entry: Option<usize>, kind: NoteKind, message: Message) -> CellNote {
    let entry = entry.and_then(|at| mapping.entries().nth(at));
    let (column, target) = entry.map_or(("", ""), |entry| (entry.column, entry.target));
    CellNote {
        position: entry.map(|it| it.position),
        column: column.to_owned(),
        target: target.to_owned(),
        kind,
        message,
    }
}

impl Reader {
    /// Reads the valid cells of a row: its first person, and each further one whose cells are not empty.
    ///
    /// # Errors
    /// If the line is malformed, or is an invalid JSON object.
    pub fn read(&self, row: &Row) -> Result<Vec<Reading>, Box<Reject>> {
        // An empty cell can state a gender.
        let is_present = |it: &Reading| {
            it.index == 0
                || !it.bad_cells.is_empty()
                || it.sources.iter().any(|(target, _)| target != "gender")
        };
        let all = (0..self.people(row.line())).map(|index| self.read_person(row, index));
        all.filter(|reading| reading.as_ref().map_or(true, is_present)).collect()
    }

    /// The number of people for whom the row at a table-wide line has columns.
    pub fn people(&self, line: u64) -> usize {
        self.sheet(line).map_or(1, |sheet| sheet.mapping.people())
    }

    fn read_person(&self, row: &Row, index: usize) -> Result<Reading, Box<Reject>> {
        let refuse = |why: Rejection| Box::new(self.reject(&Origin::of_line(row.line()), why));
        let (Some(cells), Some(sheet)) =
            (row.cells().map_err(|why| refuse(why.clone()))?, self.sheet(row.line()))
        else {
            return self.read_object(row);
        };
        let mut reading = self
            .read_cells(&sheet.mapping, cells, index, Vec::new())
            .map_err(|fault| refuse(fault.rejection))?;
        if let Some(why) = self.raggedness(sheet, cells) {
            reading =
                self.read_ragged(sheet, cells, reading, why).map_err(|fault| refuse(fault.rejection))?;
        }
        reading.remarks.extend(self.mark(row.line()).filter(|_| index == 0).map(|mark| match mark {
            Mark::Hidden => note(&sheet.mapping, None, NoteKind::HiddenRow, m::LAYOUT_ROW_HIDDEN.into()),
            Mark::StruckOut => {
                note(&sheet.mapping, None, NoteKind::StruckOutRow, m::LAYOUT_ROW_STRUCK_OUT.into())
            }
        }));
        Ok(reading)
    }

    fn read_object(&self, row: &Row) -> Result<Reading, Box<Reject>> {
        let mut object = row.object();
        let (row, token) = match object.as_object_mut().and_then(|fields| fields.remove(TOKEN)) {
            Some(Value::String(token)) => (
                Row::of_object((row.line(), Ok(object.to_string().into_bytes()))),
                Some(token.trim().to_owned()),
            ),
            Some(Value::Null) => (Row::of_object((row.line(), Ok(object.to_string().into_bytes()))), None),
            _ => (row.clone(), None),
        };
        let token = token.filter(|token| !token.is_empty());
        Ok(Reading { person: self.person(row)?.person, token, ..Reading::default() })
    }

    /// Reads a row without some entries of the mapping, and without each one that turns out to be invalid.
    fn read_cells(
        &self,
        mapping: &Mapping,
        cells: &[Cell],
        index: usize,
        mut excluded: Vec<usize>,
    ) -> Result<Reading, Box<Fault>> {
        let mut bad_cells = Vec::new();
        loop {
            let mut trace = Trace { person: index, excluded: excluded.clone(), ..Trace::default() };
            let read = mapping.person(cells, &mut trace).and_then(|(mut person, absent)| {
                json::normalise(&mut person);
                let checked = plausible(&person, &self.today)
                    .and_then(|()| check_name(&person))
                    .and_then(|()| check_id(&person));
                checked.map(|()| person).map_err(|why| mapping.fault(why, &absent, index).into())
            });
            let fault = match read {
                Ok(person) => return Ok(Reading { bad_cells, ..reading(mapping, person, trace) }),
                Err(fault) => fault,
            };
            let Some(at) = fault.entry.filter(|at| !excluded.contains(at)) else { return Err(fault) };
            let bad = note(mapping, Some(at), NoteKind::Unreadable, message_of(&fault.rejection));
            let is_composite = !LISTS.contains(&bad.target.as_str());
            let entries = mapping.entries().enumerate();
            excluded.extend(
                entries
                    .filter(|(other, it)| *other == at || (is_composite && it.target == bad.target))
                    .map(|it| it.0),
            );
            bad_cells.push(bad);
        }
    }

    /// Finishes a row with more or fewer cells than the header. If a cell is invalid, the cells have moved there, so none is read
    /// from that one on. A name directly before it was probably cut in two.
    fn read_ragged(
        &self,
        sheet: &Planned,
        cells: &[Cell],
        mut reading: Reading,
        why: Message,
    ) -> Result<Reading, Box<Fault>> {
        let mapping = &sheet.mapping;
        let Some(first) = reading.bad_cells.iter().filter_map(|bad| bad.position).min() else {
            let surplus = cells.get(sheet.header.titles.len()..);
            if !surplus.is_some_and(|surplus| surplus.iter().all(Cell::is_empty)) {
                reading.remarks.push(note(mapping, None, NoteKind::Ragged, why));
            }
            return Ok(reading);
        };
        let is_moved = |position: usize, target: &str| {
            position >= first || (position + 1 == first && target == "birth_name")
        };
        let entries = || mapping.entries().enumerate().filter(|(_, it)| it.person == reading.index);
        let moved: Vec<&str> =
            entries().filter(|(_, it)| is_moved(it.position, it.target)).map(|(_, it)| it.target).collect();
        let is_spoiled = |position: usize, target: &str| {
            is_moved(position, target) || (moved.contains(&target) && !LISTS.contains(&target))
        };
        let excluded: Vec<usize> =
            entries().filter(|(_, it)| is_spoiled(it.position, it.target)).map(|it| it.0).collect();
        let notes =
            excluded.iter().map(|at| note(mapping, Some(*at), NoteKind::Unreadable, why.clone())).collect();
        Ok(Reading { bad_cells: notes, ..self.read_cells(mapping, cells, reading.index, excluded)? })
    }
}

/// Checks that the registry accepts the name in a claim.
fn check_name(person: &Person) -> Result<(), Rejection> {
    let Some(name) = &person.birth_name else { return Ok(()) };
    for (part, text) in [("family", &name.family), ("middle", &name.middle), ("given", &name.given)] {
        if let (false, Err(why)) = (text.is_empty(), text::check_name_characters(text)) {
            return Err(reject(ErrorReason::NameCharset, format!("birth_name.{part}"), text_of(why)));
        }
    }
    Ok(())
}

/// Checks that the personal id is a number. Any other text would differ from every record.
fn check_id(person: &Person) -> Result<(), Rejection> {
    let id = &person.personal_id;
    // One letter is a typing error, but a word may say that the number is somebody else's.
    let has_word = id.split(|c: char| !c.is_alphabetic()).any(|word| word.chars().count() > 1);
    if !id.is_empty() && (has_word || id.bytes().filter(u8::is_ascii_digit).count() < MIN_DIGITS) {
        return Err(reject(ErrorReason::IdStructureInvalid, "personal_id", api::PERSONAL_ID_FORMAT));
    }
    Ok(())
}

/// Completes a person for a comparison: only the documents whose numbers the row states remain.
fn reading(mapping: &Mapping, mut person: Person, trace: Trace<'_>) -> Reading {
    let mut sources: Vec<(String, usize)> =
        trace.sources.iter().map(|(target, at)| ((*target).to_owned(), *at)).collect();
    let Person { personal_id, credentials, .. } = &mut person;
    credentials.retain(|document| {
        let kind = document.r#type();
        // The personal id serves as the tax code and the insurance number since July 2025.
        let is_id = matches!(kind, CredentialType::TaxCode | CredentialType::SocialInsurance)
            && identifier::is_personal_id(&document.number)
            && (personal_id.is_empty() || *personal_id == document.number);
        if is_id {
            personal_id.clone_from(&document.number);
            let target = format!("credentials.{}", json::word(kind));
            for (own, _) in sources.iter_mut().filter(|(own, _)| *own == target) {
                "personal_id".clone_into(own);
            }
        }
        !document.number.is_empty() && document.number != *personal_id
    });
    let remark = |Fault { entry, rejection }: Fault| {
        let is_coarse = rejection.detail == m::REMARK_UNKNOWN_COMMUNE.english();
        note(
            mapping,
            entry,
            if is_coarse { NoteKind::ProvinceOnly } else { NoteKind::Other },
            message_of(&rejection),
        )
    };
    let mut remarks: Vec<CellNote> = trace.remarks.into_iter().map(remark).collect();
    if let Some(name) =
        person.birth_name.as_mut().filter(|name| without_honorific(&full_name(name)).is_some())
    {
        let middle = std::mem::take(&mut name.middle);
        let (family, middle) = middle.split_once(' ').unwrap_or((&middle, ""));
        (name.family, name.middle) = (family.to_owned(), middle.to_owned());
        remarks.push(note(mapping, None, NoteKind::Other, m::REMARK_HONORIFIC.into()));
    }
    let index = trace.person;
    let is_unnamed =
        index > 0 && !mapping.entries().any(|it| it.person == index && it.target == "birth_name");
    Reading { index, is_unnamed, person, token: trace.token, sources, bad_cells: Vec::new(), remarks }
}
