//! Maps the columns of a table to person fields by recognizing common Vietnamese column headers. The result is a mapping file,
//! which the user can review and edit.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use dancu_domain::text;
use dancu_domain::units::{self, Written};
use dancu_proto::registry::UnitEdition;
use dancu_ui::language::{Text, localize, tr};

use super::super::legacy::Legacy;
use super::super::reading::header::Header;
use super::super::reading::marks::Mark;
use super::super::reading::survey::{Column, Survey};
use super::super::values::dates::Order;
use super::super::values::{text as cells, words};
use super::title;
use super::usual::{IMPLIED_CONSTANTS, MARKS, TITLES};
use crate::m;

/// A column and the meaning that was inferred for it.
#[derive(serde::Serialize)]
pub struct Understood {
    /// The column header.
    pub column: String,
    /// The field; empty if the column is not imported.
    pub field: String,
    /// The format of its first cells.
    pub written: String,
    /// Why the column is not imported although its header is recognized.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "in_english")]
    pub why: Option<Text>,
}

fn in_english<S: serde::Serializer>(text: &Option<Text>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text.map_or("", Text::english))
}

/// The reason of [`Understood::why`] without advice about the mapping, for readers who have no mapping file.
pub fn without_advice(why: Text) -> Text {
    if why == m::INFERRED_NO_PROVINCE { m::INFERRED_NO_PROVINCE_BRIEF } else { why }
}

/// A generated mapping and its columns.
pub struct Guess {
    /// The mapping file.
    pub text: String,
    pub columns: Vec<Understood>,
}

/// The user's overrides: a field for each column header. An empty field excludes the column.
pub type Corrections = BTreeMap<String, String>;

/// The fields that can be inferred from a column header.
pub fn fields_of_titles() -> impl Iterator<Item = &'static str> {
    TITLES.iter().map(|(field, _)| *field)
}

/// The information about a table from which a mapping is inferred.
pub struct TableSample<'a> {
    pub corrections: &'a Corrections,
    pub header: &'a Header,
    /// The table's first rows.
    pub rows: &'a [Vec<String>],
    /// Column statistics over all rows.
    pub survey: &'a Survey,
    /// The kinds of marks (hidden, struck out) that occur in the table.
    pub marks: Vec<Mark>,
}

/// Whether a column header denotes a name or a personal id.
pub fn is_naming(name: &str) -> bool {
    field_of(name).is_some_and(|field| field == "personal_id" || field.starts_with("birth_name"))
}

/// The number of well-known column headers in a row.
pub fn known(row: &[String]) -> usize {
    row.iter().filter(|name| field_of(name).is_some()).count()
}

/// The legacy encoding, if any, whose conversion turns cells of this row into well-known column headers.
pub fn encoding(row: &[String]) -> Option<Legacy> {
    let converted = |legacy: Legacy| row.iter().filter_map(|name| legacy.convert(name)).collect::<Vec<_>>();
    Legacy::ALL.into_iter().find(|legacy| known(&converted(*legacy)) > 0)
}

fn field_of(name: &str) -> Option<&'static str> {
    let plain: String = text::plain(name).collect();
    let own = || TITLES.iter().find(|(_, titles)| titles.split(',').any(|title| title == plain));
    match plain.as_str() {
        "nam" | "namsinhnam" | "ngaysinhnam" | "namnamsinh" | "nsnam" => Some("male"),
        "nu" | "namsinhnu" | "ngaysinhnu" | "nunamsinh" | "nsnu" => Some("female"),
        _ => own().map(|(field, _)| *field),
    }
}

/// Infers a mapping for a table. `file` is the table's name in the mapping's comment.
pub fn guess(file: &str, shown: &TableSample<'_>, encoding: Option<Legacy>) -> Guess {
    let TableSample { header, rows, survey, .. } = shown;
    let titles: Vec<String> = header.titles.iter().map(|name| title(name)).collect();
    let (fields, reasons) = fields(&titles, shown, encoding);
    let written = |at: usize| rows.iter().filter_map(|row| row.get(at)).find(|cell| !cell.trim().is_empty());
    let columns =
        titles.iter().enumerate().filter(|(at, name)| !name.is_empty() || survey.columns[*at].filled > 0);
    let field = |at: usize| match fields[at] {
        "male" | "female" if gives_years(&fields, survey, at) => "birth_date, gender",
        "male" | "female" => "gender",
        field => field,
    };
    let columns = columns.map(|(at, name)| Understood {
        column: name.clone(),
        field: field(at).to_owned(),
        written: written(at).map(|cell| cells::form(cells::bare(cell))).unwrap_or_default(),
        why: reasons[at],
    });
    Guess { columns: columns.collect(), text: mapping(file, &titles, &fields, shown, encoding) }
}

/// For each column, its field and, if its header is recognized but it is excluded, the reason. The field of an excluded column
/// is empty.
fn fields(
    titles: &[String],
    shown: &TableSample<'_>,
    encoding: Option<Legacy>,
) -> (Vec<&'static str>, Vec<Option<Text>>) {
    let TableSample { rows, survey, corrections, .. } = shown;
    let unicode =
        |name: &String| encoding.and_then(|legacy| legacy.convert(name)).unwrap_or_else(|| name.clone());
    let field = |name: &String| match corrections.get(name) {
        Some(field) => fields_of_titles().find(|known| known == field),
        // If the user assigned this field to another column, that column gets it.
        None => field_of(&unicode(name)).filter(|field| !corrections.values().any(|given| given == field)),
    };
    let mut fields: Vec<&str> = titles.iter().map(|name| field(name).unwrap_or_default()).collect();
    let mut reasons = vec![None; fields.len()];
    let whole = fields.contains(&"birth_name");
    for (at, field) in fields.iter_mut().enumerate() {
        let cells = || {
            rows.iter()
                .filter_map(|row| row.get(at))
                .map(|cell| cells::bare(cell))
                .filter(|cell| !cell.is_empty())
        };
        let known = |cell: &str| words::ethnicity(cell).is_ok() && cell.contains(char::is_alphabetic);
        // The files that wards export have no header above the ethnicity column.
        if titles[at].is_empty() && cells().next().is_some() && cells().all(known) {
            *field = "ethnicity";
        }
    }
    let pair = fields.contains(&"male") && fields.contains(&"female") && !fields.contains(&"gender");
    let family = fields.iter().any(|field| field.starts_with("birth_name.f"));
    let households = fields.contains(&"residence_file_no");
    for at in 0..fields.len() {
        let field = fields[at];
        let cell = |row: &Vec<String>| row.get(at).map(&unicode).filter(|cell| !cell.trim().is_empty());
        let named = |cell: String| {
            units::named(cells::bare(&cell), UnitEdition::Unspecified, Written::Once).is_some()
        };
        let keeps = match field {
            "male" | "female" => pair,
            "birth_name.given" if !whole && !family => {
                fields[at] = "birth_name";
                true
            }
            "household_role" if !households => {
                reasons[at] = Some(m::INFERRED_NO_HOUSEHOLD);
                false
            }
            _ if field.starts_with("birth_name.") => !whole,
            _ if field.ends_with(".detail") && !rows.iter().filter_map(cell).all(named) => {
                reasons[at] = Some(m::INFERRED_NO_PROVINCE);
                false
            }
            _ => true,
        };
        let is_empty = survey.columns.get(at).is_none_or(|column| column.filled == 0);
        if !keeps || fields[..at].contains(&fields[at]) || is_empty {
            fields[at] = "";
        }
    }
    (fields, reasons)
}

/// Whether a column headed "Nam" (male) or "Nữ" (female) holds the year or date of birth instead of a tick, as in the lists of
/// associations.
fn gives_years(fields: &[&str], survey: &Survey, at: usize) -> bool {
    let has_dates = survey.columns.get(at).is_some_and(|column| column.dates() * 2 > column.filled);
    has_dates && !fields.contains(&"birth_date")
}

fn quoted(text: &str) -> String {
    toml::Value::String(text.to_owned()).to_string()
}

/// Renders the mapping file.
fn mapping(
    file: &str,
    titles: &[String],
    fields: &[&str],
    shown: &TableSample<'_>,
    encoding: Option<Legacy>,
) -> String {
    let survey = shown.survey;
    let about = localize(m::TemplateTitle { file });
    let more = tr(m::TEMPLATE_SEE_HELP);
    let mut text = format!("# {about}\n# {more}\n\n");
    text += &settings(fields, shown, encoding);
    let mut add =
        |line: std::fmt::Arguments<'_>| writeln!(text, "{line}").expect("writing to a string does not fail");
    let mut ignored: Vec<String> = Vec::new();
    for (at, name) in titles.iter().enumerate() {
        let shows = !name.is_empty() || survey.columns.get(at).is_some_and(|column| column.filled > 0);
        let name = quoted(&named(titles, at));
        if fields[at].is_empty() && shows && !ignored.contains(&name) {
            ignored.push(name);
        }
    }
    let left = tr(m::TEMPLATE_IGNORED);
    add(format_args!("# {left}\nignored = [{}]\n\n[columns]", ignored.join(", ")));
    for (at, field) in fields.iter().enumerate().filter(|(_, field)| !field.is_empty()) {
        let name = quoted(&named(titles, at));
        match *field {
            "male" | "female" if gives_years(fields, survey, at) => {
                add(format_args!(
                    "{name} = [\"birth_date\", {{ field = \"gender\", filled = {} }}]",
                    quoted(field)
                ));
            }
            "male" | "female" => {
                let marks = MARKS.map(|mark| format!("{} = {}", quoted(mark), quoted(field)));
                add(format_args!("{name} = {{ field = \"gender\", words = {{ {} }} }}", marks.join(", ")));
            }
            field => add(format_args!("{name} = {}", quoted(field))),
        }
    }
    add(format_args!("\n# {}\n[constants]", tr(m::TEMPLATE_CONSTANTS)));
    for (part, constant, value) in IMPLIED_CONSTANTS {
        if fields.iter().any(|field| field.starts_with(part)) {
            add(format_args!("{} = {}", quoted(constant), quoted(value)));
        }
    }
    text
}

/// Renders the settings that precede the columns in the mapping file.
fn settings(fields: &[&str], shown: &TableSample<'_>, encoding: Option<Legacy>) -> String {
    let survey = shown.survey;
    let of = |field: &str| fields.iter().position(|known| *known == field).map(|at| &survey.columns[at]);
    let mut lines: Vec<String> = Vec::new();
    let sheets = shown.header.sheets();
    if sheets.len() > 1 {
        let sheets: Vec<String> = sheets.iter().map(|sheet| quoted(sheet)).collect();
        lines.push(format!("# {}", tr(m::TEMPLATE_SHEETS)));
        lines.push(format!("sheets = [{}]", sheets.join(", ")));
    }
    let options = [
        (Mark::Hidden, m::TEMPLATE_HIDDEN_ROWS, "hidden_rows"),
        (Mark::StruckOut, m::TEMPLATE_STRUCK_OUT_ROWS, "struck_out_rows"),
    ];
    for (_, remark, option) in options.iter().filter(|(mark, ..)| shown.marks.contains(mark)) {
        lines.push(format!("# {}\n# {option} = false", tr(*remark)));
    }
    if let Some(legacy) = encoding.or_else(|| survey.columns.iter().find_map(|column| column.text.most())) {
        lines.push(format!("encoding = {}", quoted(legacy.word())));
    }
    let short =
        |field, length, zeros| of(field).is_some_and(|column: &Column| column.lost_zeros(length, zeros));
    if short("personal_id", 12, 2) || short("old_id_numbers", 9, 1) || short("phone_numbers", 10, 1) {
        let zeros = tr(m::TEMPLATE_LOST_ZEROS);
        lines.push(format!("# {zeros}\nlost_zeros = true"));
    }
    let born = of("birth_date");
    let month_first = born.is_some_and(|column| column.order() == Some(Order::MonthFirst));
    let first = if month_first { "\"mm/dd/yyyy\"" } else { "\"dd/mm/yyyy\"" };
    let joined = if born.is_some_and(|column| column.digits[8] > 0) { ", \"ddmmyyyy\"" } else { "" };
    lines.push(format!("dates = [{first}, \"mm/yyyy\", \"yyyy\", \"yyyy-mm-dd\"{joined}]\n"));
    lines.join("\n")
}

/// The name of a column in a mapping. If several have the same column header, later ones get a number.
fn named(titles: &[String], at: usize) -> String {
    let before = titles[..at].iter().filter(|name| **name == titles[at]).count();
    if before == 0 || titles[at].is_empty() {
        titles[at].clone()
    } else {
        format!("{} [{}]", titles[at], before + 1)
    }
}
