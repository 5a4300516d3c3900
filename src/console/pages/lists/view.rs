//! Renders the steps of a list comparison: the upload form, the columns, the progress and the results. Strings from the list are
//! always escaped.

use dancu_lists::check::{Cell, FIELDS, Progress, Summary, TOKEN, name};
use dancu_lists::import::{Corrections, Understood, fields_of_titles};
use dancu_ui::language::{fill, told, tr};
use dancu_ui::output::{binary, grouped};
use dancu_ui::words;
use maud::{Markup, html};
use serde_json::{Value, json};

use super::job::{Comparison, FlaggedRow, Job, State};
use super::{COMPARE, COPY, END, TAB, upload};
use crate::frame::Content;
use crate::pages::entries::FormData;
use crate::pages::register::{Context, display_name};
use crate::pages::{captioned, headings};

/// Auto-refresh interval while a comparison is running, in seconds.
const REFRESH_SECS: u32 = 2;

/// The page for the current job, or the upload form if there is none. `refused` says why the last upload was rejected.
pub fn content(job: Option<&Job>, context: &Context, refused: Option<&str>) -> Content {
    let title = tr("Compare a list with the register");
    let Some(job) = job.filter(|_| refused.is_none()) else {
        return Content::new(title, form(refused));
    };
    let state = job.state();
    let body = html! {
        h2 { (job.name()) }
        @match &state {
            State::Open => (columns(&job.columns, context)),
            State::Running(progress, trouble) => (running(job, *progress, trouble.as_deref())),
            State::Stopped(progress, why) => (stopped(*progress, why, context)),
            State::Done(checked) => (done(checked)),
        }
    };
    let refresh_secs = if matches!(state, State::Running(..)) { REFRESH_SECS } else { 0 };
    Content { refresh_secs, ..Content::new(title, body) }
}

fn form(refused: Option<&str>) -> Markup {
    html! {
        @if let Some(why) = refused { p.finding.bad role="alert" { (why) } }
        form.card method="post" action=(TAB.path) enctype="multipart/form-data" {
            p {
                (tr("The register is asked about each person of a list. You get the list back with a result for each value. Nothing in the register changes."))
            }
            label for="list" {
                (tr("List"))
                span.quiet.small { (fill("an Excel workbook, CSV or JSON, at most {}", &[&binary(upload::MAX_FILE_BYTES)])) }
            }
            input #list type="file" name="list" required;
            p.actions { button { (tr("Read the columns")) } }
            p.quiet.small {
                (tr("The file stays on this machine. It is deleted when you are done, and when the console ends."))
            }
        }
    }
}

/// The button that deletes the list. Its label depends on the step.
fn end(words: &str) -> Markup {
    html! { form method="post" action=(END) { p.actions { button.second { (tr(words)) } } } }
}

/// The name of the form field that selects a column's meaning. It occurs once per column, in column order.
const COLUMN: &str = "column";

/// The option value that excludes a column.
const NOTHING: &str = "nothing";

fn columns(columns: &[Understood], context: &Context) -> Markup {
    html! {
        form.card method="post" action=(COMPARE) {
            @if !columns.is_empty() {
                (captioned(tr("Columns of the list"), "words", headings("", &["column", "compared as"]), html! {
                    @for column in columns { tr { th scope="row" { (column.column) } td { (choice(column)) } } }
                }))
                (reasons(columns.iter().map(|column| (column.column.as_str(), column.why))))
            }
            div.fields { (context.fields(false, &[])) }
            p.quiet.small { (tr("A wrong value counts as a wrong claim of your agency about this person.")) }
            p.actions { button { (tr("Compare with the register")) } }
        }
        (end("Choose another list"))
    }
}

/// A drop-down list with the meaning inferred from the column header, and all other possible meanings.
fn choice(column: &Understood) -> Markup {
    let fields =
        fields_of_titles().chain([TOKEN]).filter(|field| is_compared(field) && *field != column.field);
    let meaning = meaning(column);
    html! {
        select name=(COLUMN) aria-label=(column.column) {
            option value="" selected { (meaning.as_deref().unwrap_or(tr("(not compared)"))) }
            @for field in fields { option value=(field) { (label(field)) } }
            @if meaning.is_some() { option value=(NOTHING) { (tr("(not compared)")) } }
        }
    }
}

/// The columns whose meaning the clerk changed.
pub fn corrections(columns: &[Understood], entries: &FormData) -> Corrections {
    let changed = columns.iter().zip(entries.all(COLUMN)).filter(|(_, field)| !field.is_empty());
    changed.map(|(column, field)| (column.column.clone(), field.to_owned())).collect()
}

/// The label of a field, including the part if the field can be split over several columns.
fn label(field: &str) -> String {
    let (field, part) = field.split_once('.').unwrap_or((field, ""));
    let parts: Vec<String> = part.split("_and_").map(words::name).collect();
    let name = words::name(field);
    if matches!(part, "" | "detail") { name } else { format!("{name} ({})", parts.join(", ")) }
}

/// Explains why columns with well-known headers are ignored. The advice about mapping files is cut off, as it does not apply
/// here.
fn reasons<'a>(columns: impl Iterator<Item = (&'a str, &'static str)>) -> Markup {
    html! {
        @for (column, why) in columns.filter(|(_, why)| !why.is_empty()) {
            p.small { (column) ": " (tr(why).split(": ").next().unwrap_or_default()) }
        }
    }
}

/// Whether a field takes part in the comparison.
fn is_compared(field: &str) -> bool {
    let field = field.split(['.', '[']).next().unwrap_or_default();
    field == TOKEN || FIELDS.iter().any(|(_, compared)| *compared == field)
}

/// The fields that a column is compared with; `None` if it is not compared.
fn meaning(column: &Understood) -> Option<String> {
    let fields: Vec<String> =
        column.field.split(", ").filter(|field| is_compared(field)).map(label).collect();
    (!fields.is_empty()).then(|| fields.join(", "))
}

fn people(progress: Progress) -> String {
    fill("{} people are compared.", &[&grouped(progress.rows)])
}

fn running(job: &Job, progress: Progress, trouble: Option<&str>) -> Markup {
    let percent = (progress.position * 100).checked_div(job.length).unwrap_or_default().min(99);
    html! {
        @if let Some(why) = trouble {
            div.finding.warning role="status" {
                strong { (tr("The register does not answer. It is asked again by itself, and nothing is lost.")) }
                p.small { (told(why)) }
            }
        }
        div.card {
            p { (people(progress)) }
            progress max="100" value=(percent) aria-label=(tr("Part of the list that was read")) { (percent) " %" }
            p.actions { a.button.second href=(TAB.path) { (tr("Show how far it is")) } }
        }
        (end("Stop, and delete the list here"))
    }
}

fn stopped(progress: Progress, why: &str, context: &Context) -> Markup {
    html! {
        div.finding.bad role="alert" {
            strong { (tr("The list is not compared to its end.")) }
            p { (told(why)) }
            p.small { (people(progress)) " " (tr("Their results are kept.")) }
        }
        form.card method="post" action=(COMPARE) {
            div.fields { (context.fields(true, &[])) }
            p.actions { button { (tr("Continue")) } }
        }
        (end("Choose another list"))
    }
}

fn done(checked: &Comparison) -> Markup {
    let Comparison { summary, rows } = checked;
    let urgent = summary.outcomes().filter(|(outcome, ..)| outcome.needs_attention());
    let urgent: u64 = urgent.map(|(_, rows, _)| rows).sum();
    html! {
        @if summary.rows() == 0 {
            p.finding.warning role="status" { (tr("The list has no people.")) }
        } @else if urgent == 0 {
            p.finding.good role="status" { (tr("No row needs attention.")) }
        } @else {
            p.finding.warning role="status" {
                (fill("{} of {} rows need attention.", &[&grouped(urgent), &grouped(summary.rows())]))
            }
        }
        form.card method="post" action=(END) {
            p.actions {
                a.button href=(COPY) download { (tr("Download the list with the results")) }
                button.second { (tr("Done: delete the list here")) }
            }
        }
        (counts(summary))
        (reasons(summary.unread_columns.iter().map(|(column, why)| (column.as_str(), *why))))
        @for (outcome, count, _) in summary.outcomes().filter(|(outcome, ..)| outcome.needs_attention()) {
            @let rows: Vec<_> = rows.iter().filter(|row| row.finding.outcome == outcome).collect();
            section.card {
                h2 #(outcome.word()) { span.sentence { (words::name(outcome.word())) } ": " (grouped(count)) }
                (table(outcome.word(), &rows))
                @if count > rows.len() as u64 {
                    p.quiet.small {
                        (fill("These are the first {}. The list with the results has all of them.", &[&rows.len()]))
                    }
                }
            }
        }
    }
}

/// Tables that count the rows by result and the values by verdict.
fn counts(summary: &Summary) -> Markup {
    let of_rows = html! { (headings("", &["result"])) (headings("number", &["rows"])) };
    let rows = html! {
        @for (outcome, count, _) in summary.outcomes() { tr {
            th scope="row" {
                @let words = words::name(outcome.word());
                @if outcome.needs_attention() { a href={ "#" (outcome.word()) } { (words) } } @else { (words) }
            }
            td.number { (grouped(count)) }
        } }
    };
    let of_values = html! {
        (headings("", &["value"]))
        @for cell in Cell::ALL { th.number scope="col" { (words::name(cell.word())) } }
    };
    let values = html! {
        @for (attribute, counts) in summary.cells() { tr {
            th scope="row" { (words::name(name(attribute))) }
            @for count in counts { td.number { (grouped(count)) } }
        } }
    };
    html! {
        div.cards.wide {
            section.card { (captioned(tr("Rows by result"), "", of_rows, rows)) }
            section.card { (captioned(tr("Values by verdict"), "", of_values, values)) }
        }
    }
}

fn table(outcome: &str, rows: &[&FlaggedRow]) -> Markup {
    let columns = ["line", "person in the list", "value that differs", "note"];
    html! {
        table.words.stacked aria-labelledby=(outcome) {
            thead { tr { (headings("", &columns)) } }
            tbody { @for row in rows { tr {
                @let (sheet, line) = &row.place;
                td.time data-name=(tr(columns[0])) { @if !sheet.is_empty() { (sheet) ": " } (line) }
                td data-name=(tr(columns[1])) { (row.person.as_ref().map(display_name).unwrap_or_default()) }
                td data-name=(tr(columns[2])) { @for value in differing(row) { div { (value) } } }
                td data-name=(tr(columns[3])) { (told(&row.finding.note)) }
            } } }
        }
    }
}

/// The row's values that differ from the registry, with their field names.
fn differing(row: &FlaggedRow) -> Vec<String> {
    let person = json!(row.person);
    let differing = FIELDS
        .iter()
        .filter(|(attribute, _)| row.finding.cells.get(&i32::from(*attribute)) == Some(&Cell::Other));
    let value = |field: &str| {
        person.get(field).filter(|value| !value.is_null()).map(|value: &Value| words::line(field, value))
    };
    let named = differing.map(|(_, field)| match value(field) {
        Some(value) => format!("{}: {value}", words::name(field)),
        None => words::name(field),
    });
    named.collect()
}
