//! `dancu import`: adds the people in a file to the registry. It sends them in chunks over one gRPC stream.
//!
//! The file contains either JSON or a table. For a table, a *mapping* file assigns the columns to the fields of a person, and
//! specifies their formats.
//!
//! | module | purpose |
//! |---|---|
//! | `open` | detects the kind of a file |
//! | `plan` | decides which sheets are read, each with its header and its mapping |
//! | `recognition` | recognizes the columns and rows of a form, if no mapping lists them |
//! | `answers` | asks the user about the columns that are in doubt, and saves the answers |
//! | `layout` | accounts for every sheet and column |
//! | `reading` | reads a file as rows of cells or as JSON objects |
//! | `legacy` | converts text in encodings that predate Unicode |
//! | `columns` | maps a row to the fields of a person |
//! | `values` | converts a cell to a value |
//! | `row` | converts a row to a person, and reports errors with the input's column names |
//! | `lenient` | converts as much of a row as can be read, for `dancu check` |
//! | `unnumbered` | detects duplicates among people without a personal id |
//! | `source` | splits the people into chunks; the same file always yields the same chunks |
//! | `session` | sends the chunks, and handles the responses |
//! | `existing` | computes the differences between the file and existing records |
//! | `update` | updates existing records from a file |
//! | `tally` | counts the results, shows the progress, and lists rejected rows in `FILE.rejects.ndjson` |
//! | `infer_mapping` | generates a mapping for a table |
//!
//! **An invalid row affects only itself.** The import reports the row and continues. The report gives the line, the invalid field
//! or column, the reason, and the pattern of letters and digits in the value (not the value itself). Rules that concern a single
//! record are checked before the row is sent, using the registry's own code. Rules that depend on other records are checked by
//! the registry.
//!
//! **Possible surprises are reported in advance.** Some rows are valid but may not be imported as the user expects. For example,
//! an address contains an unknown commune, a person has a role in a household but no household number, or the row is hidden in
//! the spreadsheet. Each such row produces a *remark*. The import counts the remarks before it sends anything, and lists them in
//! `FILE.remarks.ndjson`.
//!
//! **Nothing is guessed.** The import examines the whole file to detect text in a legacy encoding, numbers that lost their
//! leading zeros, and dates with the month first. It converts such values only if the mapping says so. Otherwise it reports an
//! error that gives the cause and the remedy. It does not start while a column is undecided.
//!
//! **An import is resumable.** Each import is identified by a hash of the file, the mapping and the chunk size. The registry
//! applies each chunk of an import at most once, so a rerun after an interruption simply sends all chunks again. The registry
//! keeps the result of each applied chunk for a limited time, and returns that result if the chunk is sent again. After that
//! time, the people in a resent chunk are counted as already registered.
//!
//! **Text is normalized to NFC** before it is sent. Input files write Vietnamese in both composed (NFC) and decomposed (NFD)
//! Unicode. The two are equivalent, but the registry accepts only NFC. The import reports how many people needed this conversion.

pub mod answers;
mod columns;
mod existing;
pub mod fuzz;
mod infer_mapping;
mod layout;
mod legacy;
mod lenient;
mod open;
mod plan;
mod reading;
mod recognition;
mod row;
mod session;
mod source;
mod tally;
#[cfg(test)]
mod tests;
mod unnumbered;
mod update;
mod values;

use std::path::PathBuf;
use std::process::ExitCode;
use std::slice;

use serde_json::Value;
use tokio_util::sync::CancellationToken;

pub use self::columns::{FieldPath, ID_NUMBER, Mapping, TOKEN};
pub use self::existing::Held;
use self::existing::Policy;
use self::infer_mapping::infer_mapping;
pub use self::layout::{
    FileFormat, Layout, RESULT_PREFIX, RESULT_SHEET, SheetLayout, Skipped, Understood, column_letter,
    without_advice,
};
pub(crate) use self::lenient::MIN_DIGITS;
pub use self::lenient::{CellNote, NoteKind, Reading};
pub use self::open::Purpose;
pub use self::reading::archive::MAX_PACKED_BYTES as LARGEST_WORKBOOK;
pub use self::reading::bytes::Encoding;
pub(crate) use self::reading::bytes::open as open_text;
pub(crate) use self::reading::csv::Quotes;
pub(crate) use self::reading::lines::MAX_LINE;
pub use self::recognition::corrections::{CONFIRMED, Corrections, IGNORED};
pub(crate) use self::recognition::exclude_each_other;
pub use self::row::{Origin, Reader, Reject, Row};
use self::session::Import;
pub use self::session::{compared, is_known};
pub use self::source::Source;
pub use self::tally::{Tally, progress_bar};
pub use self::unnumbered::Unnumbered;
use self::update::{Update, UpdateMode};
pub use self::values::typed::{address, typed, typed_date};
use crate::m;
use dancu_client::{Client, request_id};
pub use dancu_domain::units::is_called;
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::json::joined;
use dancu_ui::language::{is_vietnamese, localize, tr};
use dancu_ui::output::{Output, paragraphs};

/// The example mapping in English and in Vietnamese, each with column headers in that language.
pub const EXAMPLES: [&str; 2] = [include_str!("mapping.toml"), include_str!("mapping.vi.toml")];

/// The exit code that shells use for a program ended by Ctrl-C.
const INTERRUPTED: u8 = 130;

/// The end of the long help: the example mapping in the reader's language.
fn example_help() -> String {
    let [english, vietnamese] = EXAMPLES;
    format!("{}\n\n{}", tr(m::HELP_IMPORT_EXAMPLE), if is_vietnamese() { vietnamese } else { english })
}

/// Options of the import.
#[derive(clap::Args)]
#[command(after_long_help = example_help())]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    job: Job,
    /// Only check the file, without a cluster: list invalid rows and send nothing. For a table without --mapping,
    /// generate FILE.mapping.toml for review
    #[arg(long)]
    check: bool,
    /// Which value wins if a person is registered already and the file differs; fill and replace only show the changes,
    /// unless --apply is given
    #[arg(long, value_enum, default_value_t = Policy::Keep)]
    existing: Policy,
    /// Write the changes that --existing fill or replace has shown
    #[arg(long)]
    apply: bool,
}

/// Maximum length of an import's name, in characters.
const NAME_CHARS: usize = 28;

/// A random import name, so that no other run resumes this import.
pub fn new_name() -> String {
    let mut name = request_id();
    name.truncate(NAME_CHARS);
    name
}

fn name(text: &str) -> Result<String, String> {
    let printable = text.bytes().all(|b| b.is_ascii_graphic());
    if (1..=NAME_CHARS).contains(&text.len()) && printable {
        Ok(text.to_owned())
    } else {
        Err(localize(m::IMPORT_INVALID_NAME))
    }
}

/// A file to import, with its options.
#[derive(clap::Args)]
pub struct Job {
    /// People as JSON (one object per line, as written by `dancu generate`, or a list), or a table with --mapping: CSV,
    /// text or an Excel workbook; - for standard input
    pub file: PathBuf,
    /// The file is a table; this TOML file maps its columns to fields. See the example at the end of --help. `dancu
    /// import --check FILE` generates one from the column headers
    #[arg(long)]
    pub mapping: Option<PathBuf>,
    /// People in a chunk
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub chunk: u64,
    /// Name of the import, at most 28 characters: a second run with the same name, file, mapping and --chunk continues
    /// the first [default: a hash of these; for standard input a new name each time]
    #[arg(long, value_parser = name)]
    pub name: Option<String>,
    /// File for rejected rows, as NDJSON with line, field, reason, detail and form [default: FILE.rejects.ndjson, for
    /// standard input import.rejects.ndjson]
    #[arg(long)]
    pub rejects: Option<PathBuf>,
}

impl Job {
    /// Opens the file.
    ///
    /// # Errors
    /// If it cannot be read, or the list of rejects would overwrite it.
    pub fn source(&self) -> Result<Source, Failure> {
        let real = |path: &PathBuf| std::fs::canonicalize(path).ok();
        let read = [Some(&self.file), self.mapping.as_ref()];
        if let Some(rejects) = self.rejects.as_ref().and_then(real)
            && read.into_iter().flatten().filter_map(real).any(|read| read == rejects)
        {
            return Err(Failure::Input(localize(m::IMPORT_REJECTS_IS_INPUT)));
        }
        let chunk = usize::try_from(self.chunk).expect("at most 1000");
        let mapping = self.mapping.as_deref().map(Mapping::load).transpose()?;
        Source::open(&self.file, mapping, chunk)
    }

    fn open(&self) -> Result<(Source, Tally), Failure> {
        let source = self.source()?;
        let mut tally = Tally::new(&self.file, self.rejects.clone(), source.length());
        source.remarks(|remark| tally.remark(remark))?;
        Ok((source, tally))
    }
}

/// Imports or checks the file. The exit code is 0 if the registry agrees with the file for all people, and 1 if some were
/// rejected or may have been passed over.
///
/// # Errors
/// See [`Failure`]. Acknowledged people stay registered after a failure, and the same command resumes the import.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let Args { connect, mut job, check: only_check, existing, apply } = args;
    if apply && existing == Policy::Keep {
        return Err(Failure::Input(localize(m::IMPORT_APPLY_WITHOUT_POLICY)));
    }
    let mut understood = Value::Null;
    let mut shown = String::new();
    let (name, tally) = if only_check {
        if job.mapping.is_none() {
            (understood, shown) = infer_mapping(&mut job, !output.is_json())?;
        }
        let checked = check(&job);
        // If the draft has undecided columns, the user needs to see it.
        if checked.is_err() && !shown.is_empty() {
            output.remark(&shown)?;
        }
        checked?
    } else if existing == Policy::Keep {
        import(&connect.client()?, job, &interrupted()).await?
    } else {
        let how = UpdateMode { policy: existing, apply };
        let (name, tally, changes, text) = update(&connect.client()?, &job, how, &interrupted()).await?;
        (understood, shown) = (changes, text);
        (name, tally)
    };
    // A dry run creates nobody, so there are no counts to show.
    let only_shown = existing != Policy::Keep && !apply && !only_check && tally.rejected() == 0;
    let counts = if only_shown { String::new() } else { tally.text() };
    // An import has already printed the remarks before it sent anything.
    let remarks = if only_check { tally.remarks() } else { String::new() };
    let text = paragraphs(&[shown, remarks, counts, tally.causes(), tally.nationality_warning()]);
    output.result(|| joined(tally.json(&name), understood), || text)?;
    let code = if tally.stopped { INTERRUPTED } else { u8::from(!tally.is_complete()) };
    Ok(ExitCode::from(code))
}

/// A token that the first Ctrl-C cancels.
fn interrupted() -> CancellationToken {
    let stop = CancellationToken::new();
    let told = stop.clone();
    tokio::spawn(async move {
        if tokio::signal::ctrl_c().await.is_ok() {
            told.cancel();
            dancu_ui::errln!("dancu: {}", tr(m::IMPORT_STOPPING));
        }
    });
    stop
}

/// Reads the whole file without sending anything.
fn check(job: &Job) -> Result<(String, Tally), Failure> {
    let (mut source, mut tally) = job.open()?;
    while let Some(chunk) = tally.next_chunk(&mut source, &CancellationToken::new())? {
        tally.counts.checked += chunk.persons.len() as u64;
    }
    tally.finish(slice::from_ref(&source))?;
    Ok((source.name()?, tally))
}

/// Prints the remarks, before anything is sent.
fn warn(tally: &Tally) {
    let remarks = tally.remarks();
    if !remarks.is_empty() {
        dancu_ui::errln!("dancu: {}", remarks.trim_end());
    }
}

/// Imports the file, with a progress bar on a terminal, and returns the import's name and its counts.
/// It ends early when the token is canceled.
///
/// # Errors
/// As [`run`].
pub async fn import(client: &Client, job: Job, stop: &CancellationToken) -> Result<(String, Tally), Failure> {
    let (mut source, mut tally) = job.open()?;
    warn(&tally);
    let name = match job.name {
        Some(name) => name,
        None => source.name()?,
    };
    let mut context = client.context();
    context.request_id.clone_from(&name);
    let done = match Import::new(client, &mut source, &mut tally).await {
        Ok(import) => import.run(client.import(context), stop).await,
        Err(error) => Err(error.into()),
    };
    if let Err(failure) = done {
        return Err(tally.interrupted(failure));
    }
    tally.finish(slice::from_ref(&source))?;
    Ok((name, tally))
}

/// Shows or writes the differences of registered people, and adds the others.
async fn update(
    client: &Client,
    job: &Job,
    how: UpdateMode,
    stop: &CancellationToken,
) -> Result<(String, Tally, Value, String), Failure> {
    let (mut source, mut tally) = job.open()?;
    warn(&tally);
    let mut update = Update::new(client, &mut source, &mut tally, &job.file, how);
    let done = update.run(stop).await;
    let (changes, text) = (update.json(), update.text());
    if let Err(failure) = done {
        return Err(tally.interrupted(failure));
    }
    tally.finish(slice::from_ref(&source))?;
    Ok((source.name()?, tally, changes, text))
}
