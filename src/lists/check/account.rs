//! Accounts for everything in a list: each sheet, and each filled column with its meaning or the reason why it is not compared.

use dancu_proto::registry::Attribute;
use dancu_ui::language::{Message, Text, localize, spaced_word, tr};
use dancu_ui::output::grouped;
use serde_json::{Value, json};

use super::access::Access;
use super::claims::{DOCUMENTS, FIELDS, document, is_always_compared, name, value_of};
use super::section::{Section, Use};
use crate::import::answers::undecided;
use crate::import::{FileFormat, ID_NUMBER, Layout, SheetLayout, Skipped, Understood, column_letter};
use crate::m;

/// Maximum number of lines that one sentence lists.
const MAX_LINES: usize = 20;

/// How a check treats the sheets and columns of a list.
#[derive(Clone, Default)]
pub struct Account {
    /// `None` for JSON.
    layout: Option<Layout>,
    access: Access,
}

/// Whether a field of a mapping, or the target of a column, takes part in a check.
pub fn is_compared_field(field: &str) -> bool {
    let whole = field.split(['.', '[', ':']).next().unwrap_or_default();
    let is_number = field == ID_NUMBER || (whole == "credentials" && field.ends_with(".number"));
    is_number || value_of(field).or_else(|| value_of(whole)).is_some()
}

/// Whether a column takes part in a check, if the agency's policies permit it.
pub fn is_compared(column: &Understood) -> bool {
    values(column).next().is_some()
}

fn values(column: &Understood) -> impl Iterator<Item = i32> {
    column.targets.iter().filter_map(|target| value_of(target))
}

/// The columns of a sheet that hold the user's data.
fn filled(sheet: &SheetLayout) -> impl Iterator<Item = &Understood> {
    sheet.columns.iter().filter(|column| column.filled > 0 && (!column.is_result() || is_compared(column)))
}

fn in_words(values: &[i32]) -> String {
    values.iter().map(|value| spaced_word(name(*value))).collect::<Vec<_>>().join(", ")
}

impl Account {
    /// The account of a list, for an agency with these permissions.
    pub fn new(layout: &Layout, access: &Access) -> Self {
        Self { layout: (layout.format != FileFormat::Json).then(|| layout.clone()), access: access.clone() }
    }

    /// Records that the registry refused to compare a value, although it did not say so beforehand.
    pub fn forbid(&mut self, value: i32) {
        self.access.forbidden.push(value);
    }

    fn sheets(&self) -> impl Iterator<Item = &SheetLayout> {
        self.layout.iter().flat_map(|layout| &layout.sheets)
    }

    /// The values that a column is compared with, or why it is not compared.
    fn usage(&self, sheet: &SheetLayout, column: &Understood) -> Result<Vec<i32>, Text> {
        let [id, old_id] = [Attribute::PersonalId, Attribute::OldIdNumber].map(i32::from);
        let has = |value: i32| {
            filled(sheet)
                .any(|other| other.person == column.person && values(other).any(|held| held == value))
        };
        // Looking a person up by a number confirms the number, which needs no permission to verify it.
        let is_first_key =
            |value: i32| !has(0) && (value == id || !has(id) && (value == old_id || !has(old_id)));
        let is_id_key = |value: i32| (value == id || value == old_id) && is_first_key(value);
        let all: Vec<i32> = values(column).collect();
        let used: Vec<i32> =
            all.iter().copied().filter(|value| is_always_compared(*value) || is_first_key(*value)).collect();
        let permitted: Vec<i32> =
            used.iter().copied().filter(|value| self.access.permits(*value) || is_id_key(*value)).collect();
        match (all.is_empty(), used.is_empty(), permitted.is_empty()) {
            (true, ..) => Err(column.why.unwrap_or(m::ACCOUNT_NEVER_COMPARED)),
            (_, true, _) => Err(m::ACCOUNT_ONLY_A_KEY),
            (.., true) => Err(m::ACCOUNT_FORBIDDEN),
            _ => Ok(permitted),
        }
    }

    /// The filled columns that are not compared, each with its sheet and the reason.
    fn unused(&self) -> impl Iterator<Item = (&SheetLayout, &Understood, Text)> {
        let columns = self.sheets().flat_map(|sheet| filled(sheet).map(move |column| (sheet, column)));
        columns.filter_map(|(sheet, column)| Some((sheet, column, self.usage(sheet, column).err()?)))
    }

    /// The titles of the filled columns that are not compared, each once.
    pub fn not_compared(&self) -> Vec<String> {
        let mut titles = Vec::new();
        for (_, column, _) in self.unused() {
            if !titles.contains(&column.column) {
                titles.push(column.column.clone());
            }
        }
        titles
    }

    /// The titles of the undecided columns.
    pub fn undecided_titles(&self) -> Vec<String> {
        self.layout.iter().flat_map(|layout| layout.undecided()).map(|it| it.column.clone()).collect()
    }

    /// A warning about the undecided columns, and one for each sheet that may have people who are not checked, although the user did
    /// not exclude them.
    pub fn missed(&self) -> impl Iterator<Item = String> {
        let columns =
            self.layout.as_ref().and_then(undecided).map(|columns| localize(m::CheckUndecided { columns }));
        columns.into_iter().chain(self.sheets().filter(|sheet| sheet.misses_people()).map(|sheet| {
            match sheet.missed() {
                Some(why) => localize(m::CheckSheetMissed { sheet: &sheet.name, why: why.text() }),
                None => in_sheet(sheet, missed_lines(sheet)),
            }
        }))
    }

    /// The values of a JSON list that are compared.
    fn json_values(&self) -> Vec<i32> {
        let all =
            FIELDS.into_iter().map(|(attribute, _)| i32::from(attribute)).chain(DOCUMENTS.map(document));
        all.filter(|value| self.access.permits(*value)).collect()
    }

    /// The whole account. `reword` adapts the reasons to the place where they are shown.
    pub fn sections(&self, reword: fn(Text) -> Text) -> Vec<Section> {
        if self.layout.is_none() {
            let values = in_words(&self.json_values());
            return vec![Section::sentence(localize(m::AccountJson { values }))];
        }
        let header = [m::ACCOUNT_HEADER_LETTER, m::ACCOUNT_HEADER_TITLE, m::ACCOUNT_HEADER_MEANING];
        let mut sections = Vec::new();
        for sheet in self.sheets() {
            let row = |column: &Understood| {
                vec![
                    column_letter(column.position),
                    column.column.clone(),
                    self.meaning(sheet, column, reword),
                ]
            };
            let heading = heading(sheet);
            let table = Section::table(&heading, &header, filled(sheet).map(row).collect());
            let usage = |column: &Understood| match (column.doubt, self.usage(sheet, column)) {
                (Some(_), _) => Use::Undecided,
                (None, Ok(_)) => Use::Compared,
                (None, Err(_)) => Use::NotCompared,
            };
            sections.push(Section {
                uses: filled(sheet).map(usage).collect(),
                ..table.unwrap_or_else(|| Section::sentence(heading))
            });
        }
        sections
    }

    /// The account in a few lines: what is compared, and what is not.
    pub fn outline(&self) -> Vec<Section> {
        if self.layout.is_none() {
            return self.sections(|why| why);
        }
        let line = |sheet: &SheetLayout| {
            let titles = |is_used: bool| {
                let columns = filled(sheet).filter(|column| self.usage(sheet, column).is_ok() == is_used);
                columns.map(|column| column.column.as_str()).collect::<Vec<_>>().join("; ")
            };
            let [compared, others] = [true, false].map(titles);
            let text: Message = match sheet.skipped {
                Some(why) => m::AccountSkipped { why: why.text() }.into(),
                None if others.is_empty() => m::AccountAllCompared { compared }.into(),
                None => m::AccountSomeCompared { compared, others }.into(),
            };
            Section::sentence(in_sheet(sheet, text))
        };
        self.sheets().map(line).collect()
    }

    fn meaning(&self, sheet: &SheetLayout, column: &Understood, reword: fn(Text) -> Text) -> String {
        let is_address = |target: &String| target.ends_with("residence") || target.contains("place");
        let compared = match self.usage(sheet, column) {
            Ok(values) if column.targets.iter().any(is_address) => {
                localize(m::AccountUnitOnly { values: in_words(&values) })
            }
            Ok(_) if column.field == "physical_status.since" => localize(m::ACCOUNT_DEATH_ONLY),
            Ok(values) => in_words(&values),
            Err(why) => {
                return column.doubt.map_or_else(
                    || localize(m::AccountNotCompared { why: reword(why) }),
                    |why| localize(m::AccountUndecided { why }),
                );
            }
        };
        let is_one_of_several = sheet.columns.iter().any(|other| other.person > 0);
        let compared = if is_one_of_several { of_person(column.person, &compared) } else { compared };
        column
            .doubt
            .map_or(compared.clone(), |why| format!("{compared}; {}", localize(m::AccountUndecided { why })))
    }

    /// The sheets with their filled columns, as JSON.
    pub fn sheets_json(&self) -> Value {
        let sheet = |sheet: &SheetLayout| {
            let column = |column: &Understood| {
                let usage = self.usage(sheet, column);
                json!({
                    "column": column.column, "letter": column_letter(column.position), "filled": column.filled,
                    "person": usage.is_ok().then_some(column.person + 1), "undecided": column.doubt.map(Text::english),
                    "why": usage.as_ref().err().map(|why| why.english()),
                    "compared": usage.iter().flatten().map(|value| name(*value)).collect::<Vec<_>>(),
                })
            };
            json!({
                "name": sheet.name, "skipped": sheet.skipped.map(Skipped::word), "rows": sheet.rows,
                "form_rows": sheet.form_rows, "left_out": sheet.left_out, "missed_lines": sheet.missed_lines,
                "columns": filled(sheet).map(column).collect::<Vec<_>>(),
            })
        };
        self.sheets().map(sheet).collect()
    }

    /// The headers of the undecided columns.
    pub fn undecided(&self) -> Vec<&str> {
        self.layout.iter().flat_map(Layout::undecided).map(|column| column.column.as_str()).collect()
    }

    /// The filled columns that are not compared, as JSON.
    pub fn unused_json(&self) -> Value {
        let unused = self.unused();
        unused.map(|(sheet, column, why)| json!({ "sheet": sheet.name, "column": column.column, "why": why.english() })).collect()
    }
}

/// A text after the number of the person with this index.
pub fn of_person(index: usize, text: &str) -> String {
    localize(m::AccountPerson { number: index + 1, text })
}

/// A text after the name of its sheet, if that has one.
fn in_sheet(sheet: &SheetLayout, text: Message) -> String {
    if sheet.name.is_empty() {
        localize(text)
    } else {
        localize(m::AccountSheet { sheet: &sheet.name, text })
    }
}

/// The first of some lines.
fn listed(lines: &[u64]) -> String {
    let more = (lines.len() > MAX_LINES).then(|| "…".to_owned());
    lines.iter().take(MAX_LINES).map(u64::to_string).chain(more).collect::<Vec<_>>().join(", ")
}

fn missed_lines(sheet: &SheetLayout) -> Message {
    m::CheckLinesMissed { lines: listed(&sheet.missed_lines) }.into()
}

/// Says which rows of a sheet are checked.
fn heading(sheet: &SheetLayout) -> String {
    if let Some(why) = sheet.skipped {
        return in_sheet(sheet, m::AccountSkipped { why: why.text() }.into());
    }
    let mut parts = vec![in_sheet(
        sheet,
        m::AccountRows { count: grouped(sheet.rows), line: *sheet.header.end() }.into(),
    )];
    if sheet.form_rows > 0 {
        let lines = listed(&sheet.form_lines);
        parts.push(localize(m::AccountFormRows { count: grouped(sheet.form_rows), lines }));
    }
    if !sheet.missed_lines.is_empty() {
        parts.push(localize(missed_lines(sheet)));
    }
    if sheet.left_out > 0 {
        parts.push(localize(m::AccountLeftOut { count: grouped(sheet.left_out) }));
    }
    if sheet.hidden_rows + sheet.struck_out_rows > 0 && sheet.left_out == 0 {
        parts.push(tr(m::ACCOUNT_MARKED_ROWS).to_owned());
    }
    parts.join(" ")
}
