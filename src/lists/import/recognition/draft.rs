//! Writes the recognized columns as a mapping, which the user can review and edit.

use std::collections::BTreeMap;

use dancu_ui::language::{localize, tr};

use super::Column;
use super::field::{Entry, Field, Line};
use super::vocabulary::Part;
use crate::import::legacy::Legacy;
use crate::import::reading::marks::Mark;
use crate::import::values::dates::Order;
use crate::m;

/// The mapping of one sheet, as lines of TOML.
#[derive(Clone, PartialEq)]
pub struct Draft {
    encoding: Option<Legacy>,
    lost_zeros: bool,
    dates: String,
    ignored: Vec<String>,
    undecided: Vec<String>,
    columns: Vec<String>,
    constants: Vec<String>,
}

fn quoted(text: &str) -> String {
    // The crate writes a text with line breaks or quotes in a form that is not valid as a key.
    serde_json::Value::from(text).to_string().replace('\u{7F}', "\\u007F")
}

/// Whether the dates of a column have the month first: by its values, or else by a hint in its header.
fn has_month_first(column: &Column<'_>) -> bool {
    let hinted = || Order::of(&column.title.own().to_lowercase()).filter(|_| column.values.orders == [0, 0]);
    let starts_with_year = column.title.own().to_lowercase().contains("yyyy-");
    column.values.order().or_else(|| hinted().filter(|_| !starts_with_year)) == Some(Order::MonthFirst)
}

/// The date patterns for these columns.
fn patterns(month_first: bool, joined: bool) -> String {
    let (parted, whole) = if month_first { ("mm/dd/yyyy", "mmddyyyy") } else { ("dd/mm/yyyy", "ddmmyyyy") };
    let joined = if joined { format!(", \"{whole}\", \"yyyymmdd\"") } else { String::new() };
    format!("[\"{parted}\", \"mm/yyyy\", \"yyyy\", \"yyyy-mm-dd\"{joined}]")
}

fn has_lost_zeros(column: &Column<'_>) -> bool {
    let lost = |length, zeros| column.values.lost_zeros(length, zeros);
    column.fields().any(|field| match field {
        Field::PersonalId => lost(12, 2),
        Field::OldId => lost(9, 1),
        Field::IdNumber => lost(12, 2) || lost(9, 1),
        Field::Phone | Field::TaxCode => lost(10, 1),
        Field::SocialInsurance => lost(10, 2),
        _ => matches!(field, Field::Address(_, Line::UnitCode)) && lost(5, 4),
    })
}

/// An entry of a person as TOML, with its own date patterns if it needs any.
fn entry(entry: &Entry, person: usize, dates: Option<&str>) -> String {
    let words: Vec<String> =
        entry.words.iter().map(|(text, value)| format!("{} = {}", quoted(text), quoted(value))).collect();
    let options = [
        (person > 0).then(|| format!(", person = {}", person + 1)),
        dates.filter(|_| entry.field.is_date()).map(|dates| format!(", dates = {dates}")),
        (!words.is_empty()).then(|| format!(", words = {{ {} }}", words.join(", "))),
        entry.filled.as_ref().map(|value| format!(", filled = {}", quoted(value))),
    ];
    match options.into_iter().flatten().collect::<String>().as_str() {
        "" => quoted(&entry.field.to_string()),
        options => format!("{{ field = {}{options} }}", quoted(&entry.field.to_string())),
    }
}

fn constants(columns: &[Column<'_>]) -> Vec<String> {
    let fields = || columns.iter().flat_map(Column::fields);
    // Districts were abolished together with the old codes.
    let has_districts =
        columns.iter().any(|it| it.meaning.part == Some(Part::District) && it.values.filled > 0);
    let edition = if has_districts { "v63" } else { "v34" };
    let all = fields().filter_map(|field| match field {
        Field::Address(place, Line::UnitCode) => Some((format!("{}.unit_edition", place.path()), edition)),
        _ => field.constant().map(|(path, value)| (path.to_owned(), value)),
    });
    let all: BTreeMap<String, &str> = all.collect();
    all.into_iter().map(|(constant, value)| format!("{} = {}", quoted(&constant), quoted(value))).collect()
}

impl Draft {
    /// The mapping for these columns.
    pub fn new(columns: &[Column<'_>]) -> Self {
        let dated = || columns.iter().filter(|column| column.fields().any(Field::is_date));
        let month_first = dated().find(|column| column.has(Field::BirthDate)).is_some_and(has_month_first);
        let joined = dated().any(|column| column.values.digits[8] > 0);
        let line = |column: &Column<'_>| {
            let is_undecided = column.values.order().is_none() && !has_month_first(column);
            let own = (!is_undecided && has_month_first(column) != month_first)
                .then(|| patterns(!month_first, joined));
            let entries: Vec<String> =
                column.entries().iter().map(|it| entry(it, column.person, own.as_deref())).collect();
            match &entries[..] {
                [] => None,
                [one] => Some(format!("{} = {one}", quoted(&column.name))),
                several => Some(format!("{} = [{}]", quoted(&column.name), several.join(", "))),
            }
        };
        let is_ignored = |column: &&Column<'_>| {
            column.entries().is_empty()
                && column.doubt.is_none()
                && (!column.title.parts.is_empty() || column.values.filled > 0)
        };
        let of_titles =
            columns.iter().filter(|column| column.meaning.weight() > 1).find_map(|it| it.meaning.legacy);
        Self {
            encoding: of_titles.or_else(|| columns.iter().find_map(|column| column.values.text.most())),
            lost_zeros: columns.iter().any(has_lost_zeros),
            dates: patterns(month_first, joined),
            ignored: columns.iter().filter(is_ignored).map(|column| quoted(&column.name)).collect(),
            undecided: columns
                .iter()
                .filter(|it| it.doubt.is_some())
                .map(|column| quoted(&column.name))
                .collect(),
            columns: columns.iter().filter_map(line).collect(),
            constants: constants(columns),
        }
    }

    /// The mapping as TOML.
    pub fn text(&self) -> String {
        self.section("", None)
    }

    /// The mapping as the tables below `prefix`. It also states the settings that would otherwise be inherited from `outer`.
    fn section(&self, prefix: &str, outer: Option<&Self>) -> String {
        let mut lines: Vec<String> = Vec::new();
        if self.encoding.is_some() || outer.is_some_and(|outer| outer.encoding.is_some()) {
            lines.push(format!("encoding = {}", quoted(self.encoding.map_or("utf-8", Legacy::word))));
        }
        if self.lost_zeros {
            lines.push(format!("# {}\nlost_zeros = true", tr(m::TEMPLATE_LOST_ZEROS)));
        }
        lines.push(format!("dates = {}\n", self.dates));
        lines.push(format!("# {}\nignored = [{}]\n", tr(m::TEMPLATE_IGNORED), self.ignored.join(", ")));
        if !self.undecided.is_empty() || outer.is_some_and(|outer| !outer.undecided.is_empty()) {
            lines.push(format!(
                "# {}\nundecided = [{}]\n",
                tr(m::TEMPLATE_UNDECIDED),
                self.undecided.join(", ")
            ));
        }
        lines.push(format!("[{prefix}columns]"));
        lines.extend(self.columns.iter().cloned());
        lines.push(format!("\n# {}\n[{prefix}constants]", tr(m::TEMPLATE_CONSTANTS)));
        lines.extend(self.constants.iter().cloned());
        lines.join("\n") + "\n"
    }
}

/// The mapping file for the table `file`. A sheet that needs another mapping than the first one gets a section of its own.
pub fn file(file: &str, sheets: &[(&str, &Draft)], marks: &[Mark]) -> String {
    let about = localize(m::TemplateTitle { file: file.replace(char::is_control, " ") });
    let mut parts = vec![format!("# {about}\n# {}\n\n", tr(m::TEMPLATE_SEE_HELP))];
    if sheets.len() > 1 {
        let names: Vec<String> = sheets.iter().map(|(name, _)| quoted(name)).collect();
        parts.push(format!("# {}\nsheets = [{}]\n", tr(m::TEMPLATE_SHEETS), names.join(", ")));
    }
    let options = [
        (Mark::Hidden, m::TEMPLATE_HIDDEN_ROWS, "hidden_rows"),
        (Mark::StruckOut, m::TEMPLATE_STRUCK_OUT_ROWS, "struck_out_rows"),
    ];
    for (_, remark, option) in options.iter().filter(|(mark, ..)| marks.contains(mark)) {
        parts.push(format!("# {}\n# {option} = false\n", tr(*remark)));
    }
    if let [(_, first), others @ ..] = sheets {
        parts.push(first.text());
        for (name, draft) in others.iter().filter(|(_, draft)| draft != first) {
            let table = format!("for_sheet.{}", quoted(name));
            parts.push(format!("\n[{table}]\n{}", draft.section(&format!("{table}."), Some(first))));
        }
    }
    parts.concat()
}
