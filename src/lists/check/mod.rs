//! `dancu check`: compares a list of people with the registry. It writes a copy of the list with a *verdict* for each cell, which
//! says whether the cell matches the person's record.
//!
//! Before the first claim:
//!
//! * `list` opens the list, and `access` asks what the agency may compare.
//! * `account` says how each sheet and column is treated.
//! * `repeats` finds the rows that share a number, and the people who are listed twice.
//!
//! The rows then pass through these modules:
//!
//! * `claims` converts each person of a row to the numbers that identify the person, and the values to be compared.
//! * `case` decides what to ask about a person, and `namesakes` whom a search by name has found. `verifier` makes the calls.
//! * `conclusion` completes the result for a person, which is called a *finding*. A row has the worst outcome of its people.
//! * `subscriptions` subscribes to the people who were identified, if the user asks for that.
//! * `guard` stops the check if nearly every row mismatches.
//! * `journal` saves the findings in a file as they arrive.
//! * `copy` combines the list and the journal into the output file, `LIST.checked.xlsx` (or `.csv` or `.ndjson`).
//! * `summary` counts the findings, and selects the rows that most need attention.
//!
//! **A row with a number needs no read permission.** The check requests only verdicts for it. As with `dancu verify`, a wrong value
//! counts against the agency's guess budget: the number of failed verification attempts that it may make about one person.
//!
//! **The check reports the dead.** The registry discloses a person's standing with any matching claim, so the check finds people
//! who are dead or missing, and inactive records, without a permission or a further call.
//!
//! **The check is resumable.** The journal is kept next to the output file until that file is complete. After an interruption,
//! rerunning the command verifies only the remaining rows. The rerun must be on the same day, and must use the same list, agency
//! and stated purpose.

mod access;
mod account;
mod case;
mod claims;
mod conclusion;
mod copy;
mod finding;
mod guard;
mod journal;
mod list;
mod namesakes;
mod reason;
mod registry;
mod repeats;
mod section;
mod subscriptions;
mod summary;
#[cfg(test)]
mod tests;
mod verifier;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use prost::Message as _;

use self::access::Access;
use self::account::Account;
pub use self::account::{is_compared, is_compared_field};
pub use self::claims::{FIELDS, name};
pub use self::copy::Format;
pub use self::finding::{Cell, Finding, Outcome};
use self::guard::Guard;
use self::journal::Journal;
pub use self::list::List;
use self::namesakes::Searches;
pub use self::reason::Reason;
use self::registry::{Cluster, Registry};
use self::repeats::{Repeats, Survey};
pub use self::section::{Section, Use};
pub use self::subscriptions::Subscribe;
use self::subscriptions::Subscriber;
pub use self::summary::Summary;
use self::verifier::{MAX_SUBJECTS, Verifier};
use dancu_client::Client;
use dancu_domain::text::folded;
use dancu_proto::registry::ReadOptions;
use dancu_sha256::{Sha256, hex};
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::language::{Text, localize, tr};
use dancu_ui::output::{Output, grouped, yes_or_no};
use dancu_ui::{Failure, time};

use super::import::{Corrections, IGNORED, Purpose, Row, Source, answers, progress_bar, without_advice};
use crate::m;

/// Maximum number of batches in flight.
const CONCURRENT_BATCHES: usize = 4;

/// Part of a journal's name. Findings of another version may stand for other comparisons, so they are not reused.
const JOURNAL_VERSION: u32 = 3;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    #[arg(help = tr(m::HELP_CHECK_LIST))]
    list: PathBuf,
    #[arg(long, help = tr(m::HELP_CHECK_MAPPING))]
    mapping: Option<PathBuf>,
    #[arg(long, value_name = "FILE", help = tr(m::HELP_CHECK_OUTPUT))]
    output: Option<PathBuf>,
    #[arg(long, help = tr(m::HELP_CHECK_KEEP_GOING))]
    keep_going: bool,
    #[command(flatten)]
    subscribe: Subscribe,
    #[arg(long, value_name = "COLUMN", requires = "subscribe", help = tr(m::HELP_CHECK_REFERENCE))]
    reference: Option<String>,
    #[command(flatten)]
    freshness: Freshness,
    #[command(flatten)]
    connect: Connect,
}

/// Checks the list. The exit code is 0 if the registry agrees with every row and no column is undecided, and 1 otherwise.
///
/// # Errors
/// See [`Failure`]. After a failure, the same command resumes the check.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let Args { list, mapping, output: copy, keep_going, subscribe, reference, freshness, connect } = args;
    let opened = match &mapping {
        Some(mapping) => List::open(&list, Some(mapping))?,
        None => {
            let open = |answers: &Corrections| {
                let opened = List::corrected(&list, None, answers)?;
                // The user has said what the column of references is.
                let is_reference =
                    |column: &&String| reference.as_ref().is_some_and(|it| folded(it) == folded(column));
                let undecided =
                    opened.source.layout().undecided().into_iter().map(|it| &it.column).find(is_reference);
                let Some(column) = undecided.cloned() else { return Ok(opened) };
                List::corrected(
                    &list,
                    None,
                    &answers.clone().into_iter().chain([(column, IGNORED.to_owned())]).collect(),
                )
            };
            answers::resolve(Purpose::Check, !output.is_json(), open, |list| list.source.layout())?
        }
    };
    let format = Format::of_list(&opened);
    let copy = copy.unwrap_or_else(|| format.beside(&list));
    let (reader, length) = (opened.source.reader(), opened.source.length());
    let subscriber = subscribe.terms().zip(reference);
    let subscriber = subscriber.map(|((feed, until), column)| Subscriber {
        feed: feed.to_owned(),
        until,
        column,
        has_number_formats: subscriptions::has_number_formats(&list),
    });
    let registry = Arc::new(Cluster { client: connect.client()?, options: freshness.options() });
    let check = Check::against(registry, opened, &copy, subscriber).await?;
    let loss = check.format.loss(format);
    output.remark(format_args!("{}\n", section::text(check.describe(|why| why))))?;
    let (bar, mut asked) = (progress_bar(length), 0);
    let on_progress = |progress: Progress| {
        bar.set_position(progress.position);
        bar.set_message(localize(m::CheckProgress { people: grouped(progress.rows) }));
        asked = progress.rows;
    };
    let ending = check.run(keep_going, on_progress).await;
    bar.finish_and_clear();
    let summary = match ending.map_err(|failure| with_resume_hint(failure, asked))? {
        Ending::Done(summary) => summary,
        Ending::Stopped(why) => return Err(Failure::Input(format!("{why} {}", tr(m::CHECK_STOPPED_ADVICE)))),
    };
    output.result(|| summary.json(&copy), || summary.text(&copy, &reader, loss))?;
    if let Some(column) = reader.layout().undecided().first() {
        output.remark(localize(m::CheckUndecidedAdvice { column: format!("{:?}", column.column) }))?;
    }
    Ok(yes_or_no(summary.agrees()))
}

/// The progress of a check.
#[derive(Clone, Copy, Default, Debug)]
pub struct Progress {
    /// The bytes of the list that were read.
    pub position: u64,
    /// The rows with a finding.
    pub rows: u64,
}

/// How a check ended.
pub enum Ending {
    /// All rows are checked, and the copy is written.
    Done(Box<Summary>),
    /// Nearly every row mismatched. Holds an explanation in the user's language. The findings so far stay in the journal.
    Stopped(String),
}

/// A check that has not asked about any person yet.
pub struct Check {
    list: List,
    copy: PathBuf,
    format: Format,
    account: Account,
    verifier: Arc<Verifier>,
}

impl Check {
    /// Asks what the agency may compare, and reads the list once to find the rows that share a number.
    ///
    /// # Errors
    /// If the copy's name is unsuitable, the list cannot be read, or no node responds.
    pub async fn prepare(
        list: List,
        copy: &Path,
        client: Client,
        options: ReadOptions,
    ) -> Result<Self, Failure> {
        Self::against(Arc::new(Cluster { client, options }), list, copy, None).await
    }

    async fn against(
        registry: Arc<dyn Registry>,
        mut list: List,
        copy: &Path,
        subscriber: Option<Subscriber>,
    ) -> Result<Self, Failure> {
        let format = Format::of_copy(copy)?;
        if is_same_file(copy, list.path()) {
            return Err(Failure::Input(localize(m::CHECK_OUTPUT_IS_LIST)));
        }
        subscriber.as_ref().map_or(Ok(()), |it| it.check(&list.source.reader()))?;
        let access = Access::load(&*registry).await?;
        let account = Account::new(list.source.layout(), &access);
        let repeats = find_repeats(&mut list.source).await?;
        let verifier = Verifier {
            registry,
            reader: list.source.reader(),
            access,
            repeats,
            searches: Searches::default(),
            subscriber,
        };
        Ok(Self { list, copy: copy.to_path_buf(), format, account, verifier: Arc::new(verifier) })
    }

    /// How the list is read, and which of its rows are related.
    pub fn preview(&self) -> Vec<Section> {
        self.describe(without_advice)
    }

    fn describe(&self, reword: fn(Text) -> Text) -> Vec<Section> {
        let mut sections = self.account.sections(reword);
        sections.extend(self.verifier.repeats.section(&self.verifier.reader));
        sections
    }

    /// Compares the list with the registry, and writes the copy with the results. With `keep_going`, the check does not stop when
    /// nearly every row mismatches.
    ///
    /// # Errors
    /// See [`Failure`]. After a failure, a new check of the same list resumes this one.
    pub async fn run(
        mut self,
        keep_going: bool,
        mut on_progress: impl FnMut(Progress),
    ) -> Result<Ending, Failure> {
        let (mut summary, mut guard) = (Summary::default(), Guard::default());
        let mut journal = Journal::open(&self.copy, &self.journal_name()?, |finding| {
            summary.add(finding);
            guard.add(finding);
        })?;
        let source = &mut self.list.source;
        let mut sent = summary.rows();
        for _ in 0..sent {
            source.next_row()?;
        }
        let people = source.layout().sheets.iter().map(|sheet| sheet.people().len()).fold(1, usize::max);
        let (mut batches, most) =
            (FuturesOrdered::new(), (MAX_SUBJECTS / people).max(guard::MIN_ROWS) as u64);
        loop {
            on_progress(Progress { position: source.position(), rows: summary.rows() });
            // The first batches are small and follow each other, so that a damaged list is noticed after a few rows.
            let is_starting = sent < MAX_SUBJECTS as u64;
            let alarm = guard.alarm().filter(|_| !keep_going);
            while alarm.is_none() && batches.len() < if is_starting { 1 } else { CONCURRENT_BATCHES } {
                let rows = next_rows(source, sent.clamp(guard::MIN_ROWS as u64, most) as usize)?;
                if rows.is_empty() {
                    break;
                }
                sent += rows.len() as u64;
                let is_careful = is_starting && !guard.has_evidence() || guard.alarm().is_some();
                let verifier = self.verifier.clone();
                batches.push_back(tokio::spawn(async move { verifier.findings(rows, is_careful).await }));
            }
            match (batches.next().await, alarm) {
                (Some(batch), _) => {
                    let findings = batch.map_err(Failure::fault)??;
                    journal.add(&findings)?;
                    for finding in &findings {
                        summary.add(finding);
                        guard.add(finding);
                    }
                }
                (None, Some((mismatches, rows))) if source.next_row()?.is_some() => {
                    return Ok(Ending::Stopped(localize(m::CheckStopped {
                        mismatches,
                        rows,
                        checked: grouped(sent),
                    })));
                }
                (None, _) => break,
            }
        }
        source.rewind()?;
        summary.set_account(self.account);
        copy::write(self.format, &self.copy, &mut self.list, &journal, &mut summary)?;
        journal.remove()?;
        Ok(Ending::Done(Box::new(summary)))
    }

    /// Names everything that the findings depend on: the list, the caller, the purpose, the read mode, the day and the subscriptions.
    fn journal_name(&self) -> Result<String, Failure> {
        let subscriber =
            self.verifier.subscriber.iter().flat_map(|it| format!("{it:?}").into_bytes()).collect();
        let caller = [self.verifier.registry.caller(), time::today().encode_to_vec(), subscriber].concat();
        Ok(format!("{JOURNAL_VERSION} {} {}", self.list.source.name()?, hex(&Sha256::digest(caller))))
    }
}

/// Reads the whole list, and rewinds it. Other threads parse the rows.
async fn find_repeats(source: &mut Source) -> Result<Repeats, Failure> {
    let (mut survey, mut batches) = (Survey::default(), FuturesOrdered::new());
    loop {
        while batches.len() < CONCURRENT_BATCHES {
            let (reader, rows) = (source.reader(), next_rows(source, MAX_SUBJECTS)?);
            if rows.is_empty() {
                break;
            }
            batches.push_back(tokio::task::spawn_blocking(move || Survey::of(&reader, &rows)));
        }
        let Some(batch) = batches.next().await else { break };
        survey.append(batch.map_err(Failure::fault)?);
    }
    source.rewind()?;
    Ok(survey.finish())
}

fn next_rows(source: &mut Source, count: usize) -> Result<Vec<Row>, Failure> {
    std::iter::from_fn(|| source.next_row().transpose()).take(count).collect()
}

/// Adds a hint that the check can be resumed to a failure, if some rows are already done.
fn with_resume_hint(failure: Failure, rows: u64) -> Failure {
    if rows == 0 {
        return failure;
    }
    let next = localize(m::CheckResumable { people: grouped(rows) });
    failure.reworded(|text| format!("{text}. {next}"))
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let real = |path: &Path| std::fs::canonicalize(path).ok();
    real(one).is_some_and(|one| real(other) == Some(one))
}
