//! Renders the steps of comparing an uploaded list of people with the registry: the upload form, the review of the list's
//! columns, the progress and the results. Strings from the list are always HTML-escaped.

use std::sync::atomic::Ordering;

use dancu_lists::check::{Cell, Progress, Section, Summary, Use, is_compared, is_compared_field, name};
use dancu_lists::import::answers::{NEW_PERSON, field_label, offered_fields};
use dancu_lists::import::{CONFIRMED, Corrections, IGNORED, Layout, Understood};
use dancu_ui::language::{Text, localize, tr};
use dancu_ui::output::{binary, grouped};
use dancu_ui::words;
use maud::{Markup, html};

use super::job::{Comparison, FlaggedRow, Job, State, own_columns};
use super::{COMPARE, COPY, END, TAB, upload};
use crate::frame::Content;
use crate::m;
use crate::pages::entries::FormData;
use crate::pages::register::{Context, display_name};
use crate::pages::{captioned, headings};

/// Auto-refresh interval while a comparison is running, in seconds.
const REFRESH_SECS: u32 = 2;

/// The page for the current job, or the upload form if there is none. `refused` says why the last upload was rejected.
pub fn content(job: Option<&Job>, context: &Context, refused: Option<&str>) -> Content {
    let title = tr(m::COMPARE_TITLE);
    let Some(job) = job.filter(|_| refused.is_none()) else {
        return Content::new(title, form(refused));
    };
    let state = job.state();
    let body = html! {
        h2 { (job.name()) }
        @match &state {
            State::Open => (review(job, context)),
            State::Running(progress, trouble) => (running(job, *progress, trouble.as_deref())),
            State::Stopped(progress, why) => (stopped(*progress, why, context)),
            State::Suspended(progress, why) => (suspended(job, *progress, why, context)),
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
                (tr(m::UPLOAD_INTRODUCTION))
            }
            label for="list" {
                (tr(m::UPLOAD_FILE))
                span.quiet.small { (localize(m::UploadFileHelp { size: binary(upload::MAX_FILE_BYTES) })) }
            }
            input #list type="file" name="list" required;
            p.actions { button { (tr(m::UPLOAD_SUBMIT)) } }
            p.quiet.small {
                (tr(m::UPLOAD_PRIVACY))
            }
        }
    }
}

/// The button that deletes the list. Its label depends on the step.
fn end(label: Text) -> Markup {
    html! { form method="post" action=(END) { p.actions { button.second { (tr(label)) } } } }
}

/// The name of the form field that selects a column's meaning. It occurs once per column, in column order.
const COLUMN: &str = "column";

/// The name of the form field with which the clerk saves the corrections.
pub const REMEMBER: &str = "remember";

/// The name of the form field with which the clerk continues a suspended comparison.
pub const KEEP_GOING: &str = "keep_going";

/// Renders the sections of a report. A section without rows is a sentence.
fn sections(sections: &[Section]) -> Markup {
    html! {
        @for Section { heading, header, rows, uses } in sections {
            @if rows.is_empty() {
                p { (heading) }
            } @else {
                @let header = html! { @for name in header { th scope="col" { (name) } } };
                @let rows = html! { @for (at, row) in rows.iter().enumerate() { tr { @for cell in row {
                    @match uses.get(at) {
                        Some(Use::Compared) => td { strong { (cell) } },
                        Some(Use::Undecided) => td.warning { strong { (cell) } },
                        Some(_) => td.quiet { (cell) },
                        None => td { (cell) },
                    }
                } } } };
                section.card { (captioned(heading, "words", header, rows)) }
            }
        }
    }
}

fn review(job: &Job, context: &Context) -> Markup {
    let layout = job.layout();
    let columns = own_columns(&layout);
    let undecided: Vec<&str> = layout.undecided().into_iter().map(|column| column.column.as_str()).collect();
    html! {
        @if !undecided.is_empty() {
            p.finding.warning role="status" { a href="#columns" { (localize(m::CompareUndecided { columns: undecided.join("; ") })) } }
        }
        div.decided[!undecided.is_empty()] { (job.with_account(sections)) }
        form.card method="post" action=(COMPARE) {
            @if !columns.is_empty() {
                details #columns open[!undecided.is_empty()] {
                    summary { (tr(m::COMPARE_CORRECT)) }
                    (captioned(tr(m::COMPARE_COLUMNS), "words", headings("", &[m::COMPARE_COLUMN, m::COMPARE_MEANING]), html! {
                        @for column in &columns { tr.decided[!undecided.is_empty() && column.doubt.is_none()] {
                            th scope="row" { (column.column) @if let Some(why) = column.doubt { div.warning.small { (tr(why)) } } }
                            td { (choice(&layout, column)) }
                        } }
                    }))
                    @if !undecided.is_empty() { label.choice { input #all-columns type="checkbox"; " " (tr(m::COMPARE_SHOW_ALL)) } }
                    label.choice {
                        input type="checkbox" name=(REMEMBER) value="1" checked[job.remembers.load(Ordering::Relaxed)];
                        " " (tr(m::COMPARE_REMEMBER))
                    }
                }
            }
            div.fields { (context.fields(false, &[])) }
            p.quiet.small { (tr(m::COMPARE_GUESS_WARNING)) }
            p.actions { button { (tr(m::COMPARE_START)) } }
        }
        (end(m::COMPARE_OTHER_LIST))
    }
}

/// A drop-down list with the present meaning of a column, and all possible meanings for each person of a row.
fn choice(layout: &Layout, column: &Understood) -> Markup {
    let (meaning, is_undecided) = (meaning(column), column.doubt.is_some());
    let people = layout.people_beside(&column.column).into_iter().map(|it| {
        let whose = if it.person == 0 { String::new() } else { format!("@{}", it.column) };
        (localize(m::ComparePerson { column: &it.column }), whose)
    });
    let people: Vec<_> =
        people.chain([(localize(m::COMPARE_NEW_PERSON), format!("@{NEW_PERSON}"))]).collect();
    html! {
        select name=(COLUMN) aria-label=(column.column) required[is_undecided] {
            @if is_undecided {
                option value="" selected { (tr(m::COMPARE_CHOOSE)) }
                @if let Some(meaning) = &meaning { option value=(CONFIRMED) { (localize(m::CompareConfirm { meaning })) } }
            } @else {
                option value="" selected { (meaning.as_deref().unwrap_or(tr(m::COMPARE_COLUMN_IGNORED))) }
            }
            @if meaning.is_some() || is_undecided { option value=(IGNORED) { (tr(m::COMPARE_COLUMN_IGNORED)) } }
            @for (person, whose) in &people {
                optgroup label=(person) { @for field in offered_fields() { option value={ (field) (whose) } { (field_label(&field)) } } }
            }
        }
    }
}

/// The columns whose meaning the clerk changed.
pub fn corrections(layout: &Layout, entries: &FormData) -> Corrections {
    let changed =
        own_columns(layout).into_iter().zip(entries.all(COLUMN)).filter(|(_, answer)| !answer.is_empty());
    changed.map(|(column, answer)| (column.column.clone(), answer.to_owned())).collect()
}

/// The fields that a column is compared with; `None` if it is not compared.
fn meaning(column: &Understood) -> Option<String> {
    let fields: Vec<&str> = match column.targets.as_slice() {
        // Only the mapping's field says which part of a name or an address the column has.
        [only] if column.field.starts_with(&format!("{only}.")) => column.field.split(", ").collect(),
        targets => targets.iter().map(String::as_str).collect(),
    };
    let labels: Vec<String> =
        fields.into_iter().filter(|field| is_compared_field(field)).map(field_label).collect();
    is_compared(column).then(|| labels.join(", "))
}

fn people(progress: Progress) -> String {
    localize(m::CompareProgress { count: grouped(progress.rows) })
}

fn running(job: &Job, progress: Progress, trouble: Option<&str>) -> Markup {
    let percent = (progress.position * 100).checked_div(job.length).unwrap_or_default().min(99);
    html! {
        @if let Some(why) = trouble {
            div.finding.warning role="status" {
                strong { (tr(m::COMPARE_RETRYING)) }
                p.small { (why) }
            }
        }
        div.card {
            p { (people(progress)) }
            progress max="100" value=(percent) aria-label=(tr(m::COMPARE_PROGRESS_LABEL)) { (percent) " %" }
            p.actions { a.button.second href=(TAB.path) { (tr(m::COMPARE_REFRESH)) } }
        }
        (end(m::COMPARE_CANCEL))
        (job.with_account(sections))
    }
}

fn suspended(job: &Job, progress: Progress, why: &str, context: &Context) -> Markup {
    html! {
        div.finding.bad role="alert" {
            strong { (tr(m::COMPARE_SUSPENDED)) }
            p { (why) }
            p.small { (people(progress)) " " (tr(m::COMPARE_RESULTS_KEPT)) }
        }
        (job.with_account(sections))
        form method="post" action=(END) { p.actions { button { (tr(m::COMPARE_OTHER_LIST)) } } }
        form.card method="post" action=(COMPARE) {
            input type="hidden" name=(KEEP_GOING) value="1";
            div.fields { (context.fields(false, &[])) }
            p.quiet.small { (tr(m::COMPARE_GUESS_WARNING)) }
            p.actions { button.second { (tr(m::COMPARE_KEEP_GOING)) } }
        }
    }
}

fn stopped(progress: Progress, why: &str, context: &Context) -> Markup {
    html! {
        div.finding.bad role="alert" {
            strong { (tr(m::COMPARE_STOPPED)) }
            p { (why) }
            p.small { (people(progress)) " " (tr(m::COMPARE_RESULTS_KEPT)) }
        }
        form.card method="post" action=(COMPARE) {
            div.fields { (context.fields(true, &[])) }
            p.actions { button { (tr(m::COMPARE_RESUME)) } }
        }
        (end(m::COMPARE_OTHER_LIST))
    }
}

fn done(checked: &Comparison) -> Markup {
    let Comparison { summary, rows } = checked;
    let urgent = summary.outcomes().filter(|(outcome, ..)| outcome.needs_attention());
    let urgent: u64 = urgent.map(|(_, rows, _)| rows).sum();
    let warnings = summary.warnings();
    html! {
        @for warning in &warnings { p.finding.warning role="status" { (warning) } }
        @if summary.rows() == 0 {
            p.finding.warning role="status" { (tr(m::RESULTS_EMPTY_LIST)) }
        } @else if urgent != 0 {
            p.finding.warning role="status" {
                (localize(m::ResultsNeedAttention { count: grouped(urgent), total: grouped(summary.rows()) }))
            }
        } @else if warnings.is_empty() {
            p.finding.good role="status" { (tr(m::RESULTS_ALL_GOOD)) }
        }
        form.card method="post" action=(END) {
            p.actions {
                a.button href=(COPY) download { (tr(m::RESULTS_DOWNLOAD)) }
                button.second { (tr(m::RESULTS_DONE)) }
            }
        }
        (counts(summary))
        @for (outcome, count, _) in summary.outcomes().filter(|(outcome, ..)| outcome.needs_attention()) {
            @let rows: Vec<_> = rows.iter().filter(|row| row.finding.outcome == outcome).collect();
            section.card {
                h2 #(outcome.word()) { span.sentence { (tr(outcome.label())) } ": " (grouped(count)) }
                (table(outcome.word(), &rows))
                @if count > rows.len() as u64 {
                    p.quiet.small {
                        (localize(m::ResultsTruncated { count: rows.len() }))
                    }
                }
            }
        }
        (sections(&summary.account()))
    }
}

/// Tables that count the rows by result and the values by verdict.
fn counts(summary: &Summary) -> Markup {
    let of_rows = html! { (headings("", &[m::RESULTS_RESULT])) (headings("number", &[m::RESULTS_ROWS])) };
    let rows = html! {
        @for (outcome, count, _) in summary.outcomes() { tr {
            th scope="row" {
                @let words = tr(outcome.label());
                @if outcome.needs_attention() { a href={ "#" (outcome.word()) } { (words) } } @else { (words) }
            }
            td.number { (grouped(count)) }
        } }
    };
    let of_values = html! {
        (headings("", &[m::RESULTS_VALUE]))
        @for cell in Cell::ALL { th.number scope="col" { (tr(cell.label())) } }
    };
    let values = html! {
        @for (attribute, counts) in summary.cells() { tr {
            th scope="row" { (words::name(name(attribute))) }
            @for count in counts { td.number { (grouped(count)) } }
        } }
    };
    html! {
        div.cards.wide {
            section.card { (captioned(tr(m::RESULTS_BY_RESULT), "", of_rows, rows)) }
            section.card { (captioned(tr(m::RESULTS_BY_VERDICT), "", of_values, values)) }
        }
    }
}

fn table(outcome: &str, rows: &[&FlaggedRow]) -> Markup {
    let columns = [m::RESULTS_LINE, m::RESULTS_PERSON, m::RESULTS_DIFFERING_VALUE, m::RESULTS_NOTE];
    html! {
        table.words.stacked aria-labelledby=(outcome) {
            thead { tr { (headings("", &columns)) } }
            tbody { @for row in rows { tr {
                @let (sheet, line) = &row.place;
                td.time data-name=(tr(columns[0])) { @if !sheet.is_empty() { (sheet) ": " } (line) }
                td data-name=(tr(columns[1])) { (row.person.as_ref().map(display_name).unwrap_or_default()) }
                td data-name=(tr(columns[2])) { @for value in differing(row) { div { (value) } } }
                td data-name=(tr(columns[3])) { (localize(row.finding.note_message())) }
            } } }
        }
    }
}

/// The row's highlighted cells, each with its header. For JSON, which has no cells, the names of the values that differ.
fn differing(row: &FlaggedRow) -> Vec<String> {
    if row.marked.is_empty() {
        let differing = row.finding.cells.iter().filter(|(_, cell)| **cell == Cell::Other);
        return differing.map(|(attribute, _)| words::name(name(*attribute))).collect();
    }
    row.marked.iter().map(|(title, text)| format!("{title}: {text}")).collect()
}
