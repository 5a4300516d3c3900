//! `dancu check`: compares a list of people with the register, and writes the list again with a verdict for each cell.
//!
//! ```text
//! list           -> question    a row -> the person's key, and a claim for each cell
//!                -> asking      1,000 rows a call -> the finding of each row -> journal
//! journal, list  -> copy        LIST.checked.xlsx, .csv or .ndjson
//! finding        -> summary     counts, and the rows to look at first
//! ```
//!
//! **Only verdicts are asked for**, so an agency needs no licence to read. A wrong value counts against its allowance of wrong claims,
//! as with `dancu verify`.
//!
//! **Resumable.** The journal beside the copy keeps the findings until the copy is complete. The same command after an interruption
//! asks only for the rest, if on the same day the same agency asks for the same purpose about the same list.

mod asking;
mod copy;
mod finding;
mod journal;
mod list;
mod question;
mod summary;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use prost::Message as _;

use self::asking::Asking;
pub use self::copy::Format;
pub use self::finding::{Cell, Finding};
use self::journal::Journal;
pub use self::list::{List, TOKEN, person};
pub use self::question::FIELDS;
pub use self::summary::{Summary, name};
use dancu_client::Client;
use dancu_proto::registry::{ReadOptions, RequestContext};
use dancu_sha256::{Sha256, hex};
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::language::{fill, told};
use dancu_ui::output::{Output, grouped, yes_or_no};
use dancu_ui::{Failure, time};

use super::import::{Row, Source, progress_bar};

/// Rows in a call.
const ROWS: usize = 1_000;

/// Calls at the same time.
const CALLS: usize = 4;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    /// The list: a workbook, CSV, or JSON, as for `dancu import`
    list: PathBuf,
    /// Says what the columns of a table are, as for `dancu import` [default: their titles]
    #[arg(long)]
    mapping: Option<PathBuf>,
    /// The copy with the verdicts: .xlsx, .csv or .ndjson [default: LIST.checked in the format of the list]
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
    #[command(flatten)]
    freshness: Freshness,
    #[command(flatten)]
    connect: Connect,
}

/// Checks the list; 0 if the register agrees with every row, otherwise 1.
///
/// # Errors
/// See [`Failure`]. The same command continues after a failure.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let Args { list, mapping, output: copy, freshness, connect } = args;
    let opened = List::open(&list, mapping.as_deref())?;
    let copy = copy.unwrap_or_else(|| Format::of_list(&opened).beside(&list));
    let (reader, bar) = (opened.source.reader(), progress_bar(opened.source.length()));
    let mut asked = 0;
    let told = |progress: Progress| {
        bar.set_position(progress.position);
        bar.set_message(fill("{} people", &[&grouped(progress.rows)]));
        asked = progress.rows;
    };
    let compared = compare(opened, &copy, connect.client()?, freshness.options(), told).await;
    bar.finish_and_clear();
    let summary = compared.map_err(|failure| continued(failure, asked))?;
    output.result(|| summary.json(&copy), || summary.text(&copy, &reader))?;
    Ok(yes_or_no(summary.agrees()))
}

/// How far a list is compared.
#[derive(Clone, Copy, Default, Debug)]
pub struct Progress {
    /// The bytes of the list that were read.
    pub position: u64,
    /// The rows with a finding.
    pub rows: u64,
}

/// Compares a list with the register, and writes its copy.
///
/// # Errors
/// See [`Failure`]. The same call continues after a failure.
pub async fn compare(
    mut list: List,
    copy: &Path,
    client: Client,
    options: ReadOptions,
    told: impl FnMut(Progress),
) -> Result<Summary, Failure> {
    let format = Format::of_copy(copy)?;
    if is_same(copy, list.path()) {
        return Err(Failure::Input("--output names the list itself: name another file".to_owned()));
    }
    let asking = Asking { client, reader: list.source.reader(), options };
    let name = format!("{} {}", list.source.name()?, caller(&asking));
    let (mut journal, mut summary) = Journal::open(copy, &name)?;
    ask(&mut list.source, Arc::new(asking), &mut journal, &mut summary, told).await?;
    list.source.rewind()?;
    copy::write(format, copy, &mut list.source, &journal, &mut summary)?;
    journal.remove()?;
    summary.unread_columns = list.unread_columns();
    Ok(summary)
}

/// What the findings depend on besides the list: who asks, for what purpose, in which read mode, and the day.
fn caller(asking: &Asking) -> String {
    let context = RequestContext { request_id: String::new(), ..asking.client.context() };
    let day = time::today();
    let all = [context.encode_to_vec(), asking.options.encode_to_vec(), day.encode_to_vec()].concat();
    hex(&Sha256::digest(all))
}

/// Asks for the rows whose findings the journal lacks.
async fn ask(
    source: &mut Source,
    asking: Arc<Asking>,
    journal: &mut Journal,
    summary: &mut Summary,
    mut told: impl FnMut(Progress),
) -> Result<(), Failure> {
    for _ in 0..summary.rows() {
        source.next_row()?;
    }
    told(Progress { position: source.position(), rows: summary.rows() });
    let mut calls = FuturesOrdered::new();
    loop {
        while calls.len() < CALLS {
            let rows = next_rows(source)?;
            if rows.is_empty() {
                break;
            }
            let asking = asking.clone();
            calls.push_back(tokio::spawn(async move { asking.findings(rows).await }));
        }
        let Some(answer) = calls.next().await else { break };
        let findings = answer.map_err(|panic| Failure::Fault(panic.to_string()))??;
        journal.add(&findings)?;
        findings.iter().for_each(|finding| summary.add(finding));
        told(Progress { position: source.position(), rows: summary.rows() });
    }
    Ok(())
}

fn next_rows(source: &mut Source) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    while rows.len() < ROWS
        && let Some(row) = source.next_row()?
    {
        rows.push(row);
    }
    Ok(rows)
}

/// A failure after some rows, with what to do next.
fn continued(failure: Failure, rows: u64) -> Failure {
    if rows == 0 {
        return failure;
    }
    let next = fill("{} people are checked: the same command continues", &[&grouped(rows)]);
    failure.reworded(|text| format!("{}. {next}", told(&text)))
}

fn is_same(one: &Path, other: &Path) -> bool {
    let real = |path: &Path| std::fs::canonicalize(path).ok();
    real(one).is_some_and(|one| real(other) == Some(one))
}
