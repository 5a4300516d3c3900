//! Writes the output of `dancu check`: a *copy* of the list, in which each row has its results.
//!
//! | list | copy | module |
//! |---|---|---|
//! | workbook | the same workbook, with result columns, highlighted cells and a summary sheet | `workbook` |
//! | CSV | the same bytes, with result columns | `text` |
//! | any | another format: the values at their positions, with the results | `convert` |
//! | any | JSON: one object per row | this one |
//!
//! `columns` decides where the results go. The headers of the added columns begin with `dancu: `. The next check recognizes the
//! columns by this prefix, and replaces them.
//!
//! Every writer is a stream, so memory use does not grow with the number of rows.

mod columns;
mod convert;
#[cfg(test)]
mod tests;
mod text;
mod workbook;

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};

use dancu_files::Replacement;
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use dancu_ui::json::joined;
use dancu_ui::language::{Text, localize, tr, word};
use serde_json::{Map, Value, json};

use self::columns::{Column, Entry, Results, Table};
use self::convert::PlainWorkbook;
use super::account::of_person;
use super::journal::Journal;
use super::{Finding, List, Section, Summary, name};
use crate::import::{FileFormat, Layout, Reader, Row, Source};
use crate::m;

/// The format of a copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// An Excel workbook.
    Workbook,
    /// An Excel workbook that may contain macros.
    MacroWorkbook,
    /// Delimited text.
    Csv,
    /// One JSON object per line.
    Json,
}

impl Format {
    /// The format that matches the list's own.
    pub fn of_list(list: &List) -> Self {
        match list.source.layout().format {
            FileFormat::Json => Self::Json,
            FileFormat::Text { .. } => Self::Csv,
            FileFormat::Workbook if extension(list.path()) == "xlsm" => Self::MacroWorkbook,
            FileFormat::Workbook => Self::Workbook,
        }
    }

    /// The format that the copy's file extension selects.
    ///
    /// # Errors
    /// If the extension is not supported.
    pub fn of_copy(copy: &Path) -> Result<Self, Failure> {
        let all = [Self::Workbook, Self::MacroWorkbook, Self::Csv, Self::Json];
        let format = all.into_iter().find(|format| format.extension() == extension(copy));
        format.ok_or_else(|| Failure::Input(localize(m::CheckOutputFormat { file: copy.display() })))
    }

    /// The default path of the copy, next to the list.
    pub fn beside(self, list: &Path) -> PathBuf {
        list.with_extension(format!("checked.{}", self.extension()))
    }

    /// What a copy in this format lacks, if its list has the format `list`.
    pub fn loss(self, list: Self) -> Option<Text> {
        match (list, self) {
            (Self::Json, Self::Json) => None,
            (Self::Json, _) | (_, Self::Json) => Some(m::COPY_LOSES_CELLS),
            (Self::Workbook | Self::MacroWorkbook, Self::Csv) => Some(m::COPY_LOSES_FORMATTING),
            (Self::MacroWorkbook, Self::Workbook) => Some(m::COPY_LOSES_MACROS),
            _ => None,
        }
    }

    fn extension(self) -> &'static str {
        match self {
            Self::Workbook => "xlsx",
            Self::MacroWorkbook => "xlsm",
            Self::Csv => "csv",
            Self::Json => "ndjson",
        }
    }
}

fn extension(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_lowercase()
}

/// Writes the copy of a list, and stores the rows that need attention in the summary. The copy is renamed into place once it is
/// complete, and only its owner can read it.
///
/// # Errors
/// If the list cannot be read, or the copy cannot be written.
pub fn write(
    format: Format,
    path: &Path,
    list: &mut List,
    journal: &Journal,
    summary: &mut Summary,
) -> Result<(), Failure> {
    let failed = |e: io::Error| file_failure("write", path, &e);
    let file = Replacement::new(path).map_err(failed)?;
    let reader = list.source.reader();
    let mut objects = BufWriter::new(file.file());
    each_row(&mut list.source, journal, |finding, row| {
        if format == Format::Json {
            writeln!(objects, "{}", object(finding, &row, &reader, summary)).map_err(failed)?;
        }
        summary.keep(finding, row);
        Ok(())
    })?;
    let output = objects.into_inner().map_err(|e| failed(e.into_error()))?;
    if format != Format::Json {
        let contents = contents(summary);
        let entries = journal.findings()?.map(|finding| entry(&finding, &reader, &contents));
        let results = Results::new(added_columns(format, &reader, summary), entries);
        write_table(format, list.path(), reader.layout(), results, &summary.sections(&reader), output)
            .map_err(failed)?;
    }
    file.commit().map_err(failed)
}

/// Visits each row with its finding, and makes sure that the list still has exactly the rows that were checked.
fn each_row(
    source: &mut Source,
    journal: &Journal,
    mut visit: impl FnMut(&Finding, Row) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut findings = journal.findings()?;
    loop {
        match (findings.next(), source.next_row()?) {
            (Some(finding), Some(row)) if finding.line == row.line() => visit(&finding, row)?,
            (None, None) => return Ok(()),
            _ => return Err(Failure::Input(localize(m::FILE_CHANGED))),
        }
    }
}

fn write_table(
    format: Format,
    list: &Path,
    layout: &Layout,
    mut results: Results<'_>,
    sections: &[Section],
    output: &File,
) -> io::Result<()> {
    let mut tables: Vec<Table> = layout.sheets.iter().enumerate().filter_map(Table::of).collect();
    if matches!(layout.format, FileFormat::Json) {
        tables.push(Table { title_row: 1, ..Table::default() });
        results = results.detached(Column::new(tr(m::COPY_LINE), 0));
    }
    let changed = || io::Error::other(tr(m::FILE_CHANGED));
    let (first, mut output) = (tables.first().ok_or_else(changed)?, BufWriter::new(output));
    if format == Format::Csv {
        match layout.format {
            FileFormat::Text { delimiter, encoding } => {
                text::patch(list, (encoding, delimiter), first, &mut results, &mut output)
            }
            FileFormat::Workbook => {
                convert::workbook_to_csv(list, layout, &tables, &mut results, &mut output)
            }
            FileFormat::Json => convert::results_to_csv(first, &mut results, &mut output),
        }?;
    } else {
        let original = match layout.format {
            FileFormat::Text { delimiter, encoding } => {
                PlainWorkbook::of_text(list, (encoding, delimiter))?.save()
            }
            FileFormat::Workbook => File::open(list),
            FileFormat::Json => PlainWorkbook::new()?.save(),
        }?;
        workbook::patch(
            original,
            &tables,
            &mut results,
            sections,
            format == Format::MacroWorkbook,
            &mut output,
        )?;
    }
    if results.is_exhausted() { output.flush() } else { Err(changed()) }
}

/// What an added column shows about a row, or about one of its people.
#[derive(Clone, Copy, PartialEq)]
enum Content {
    Outcome,
    Note,
    Token,
    Verdict(i32),
}

/// The content of each added column, with the index of its person. The first person's token and verdicts are the row's own, so that
/// their headers do not depend on how many people a row has.
fn contents(summary: &Summary) -> Vec<(Option<usize>, Content)> {
    let token = summary.has_tokens.then_some(Content::Token);
    let verdicts =
        |index| summary.attributes().get(&index).into_iter().flatten().map(|value| Content::Verdict(*value));
    let of_row = [Content::Outcome, Content::Note].into_iter().chain(token).chain(verdicts(0));
    let mut contents: Vec<_> = of_row.map(|content| (None, content)).collect();
    for &index in summary.attributes().keys().filter(|_| summary.has_people) {
        let own = token.into_iter().chain(verdicts(index)).filter(|_| index > 0);
        contents.extend([Content::Outcome].into_iter().chain(own).map(|content| (Some(index), content)));
    }
    contents
}

/// The added columns, in the order of the texts of an [`entry`]. Their widths fit the findings that the summary has kept.
fn added_columns(format: Format, reader: &Reader, summary: &Summary) -> Vec<Column> {
    let contents = contents(summary);
    let kept = summary.outcomes().flat_map(|(_, _, kept)| kept);
    let kept: Vec<Entry> = kept.map(|finding| entry(finding, reader, &contents)).collect();
    let column = |(index, &(person, content)): (usize, &(Option<usize>, Content))| {
        let title = match content {
            Content::Outcome => localize(m::COPY_RESULT),
            Content::Note => localize(m::COPY_NOTE),
            Content::Token => localize(m::COPY_TOKEN),
            Content::Verdict(value) => word(name(value)),
        };
        let title = person.map_or(title.clone(), |person| of_person(person, &title));
        let longest = kept.iter().map(|entry| entry.texts[index].chars().count()).max().unwrap_or_default();
        Column { has_tokens: (person, content) == (None, Content::Token), ..Column::new(&title, longest) }
    };
    let mut columns: Vec<Column> = contents.iter().enumerate().map(column).collect();
    // A CSV file has no summary sheet, so the header of an empty column says what the results do not cover.
    let (undecided, mut others) = (summary.undecided_titles(), summary.not_compared());
    others.retain(|title| !undecided.contains(title));
    let gaps = [
        (!undecided.is_empty()).then(|| localize(m::CopyUndecided { columns: undecided.join(", ") })),
        (!others.is_empty()).then(|| localize(m::CopyNotCompared { columns: others.join(", ") })),
    ];
    let gaps: Vec<String> = gaps.into_iter().flatten().collect();
    if format == Format::Csv && !gaps.is_empty() {
        columns.push(Column::new(&gaps.join("; "), 0));
    }
    columns
}

fn entry(finding: &Finding, reader: &Reader, contents: &[(Option<usize>, Content)]) -> Entry {
    let (sheet, row) = reader.locate(finding.line);
    let text = |(person, content): &(Option<usize>, Content)| {
        let finding = person.map_or(Some(finding), |index| finding.people.get(&index))?;
        Some(match content {
            Content::Outcome => word(finding.outcome.word()),
            Content::Note => localize(finding.note_message()),
            Content::Token => finding.token.clone(),
            Content::Verdict(value) => word(finding.cells.get(value)?.word()),
        })
    };
    let texts = contents.iter().map(|content| text(content).unwrap_or_default()).collect();
    Entry {
        sheet,
        row,
        texts,
        needs_attention: finding.outcome.needs_attention(),
        marked: finding.marked.clone(),
    }
}

fn object(finding: &Finding, row: &Row, reader: &Reader, summary: &Summary) -> Value {
    let results = |finding: &Finding| {
        let verdicts =
            finding.cells.iter().map(|(attribute, cell)| (name(*attribute).to_owned(), json!(cell.word())));
        let mut object = json!({
            "result": finding.outcome.word(), "note": finding.note,
            "reasons": finding.reasons.iter().map(|reason| reason.word()).collect::<Vec<_>>(),
            "standing": dancu_ui::json::word(finding.standing()), "verdicts": verdicts.collect::<Map<_, _>>(),
        });
        if summary.has_tokens {
            object["token"] = json!(finding.token);
        }
        object
    };
    let (sheet, line) = reader.place(finding.line);
    let mut object = joined(json!({ "line": line }), results(finding));
    object["person"] = row.object();
    if !sheet.is_empty() {
        object["sheet"] = json!(sheet);
    }
    if !finding.people.is_empty() {
        object["people"] = finding
            .each()
            .map(|(index, person)| joined(json!({ "number": index + 1 }), results(person)))
            .collect();
    }
    object
}
