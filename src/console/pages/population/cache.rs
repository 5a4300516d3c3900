//! Asks the nodes for published figures in the background, and keeps them: those of a past moment never change.
//!
//! ```text
//! page ─ questions ─> all known? ─ yes ─> figures
//!                       └ no ─> a background task requests the others in turn; after 600 ms the page shows the known figures
//! ```
//!
//! A node counts a whole country in minutes, and says every second how far it is.
//!
//! The figures of now are for the month in which a register was loaded: published ones are of its first day, when nobody was there.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_domain::statistics::Month;
use dancu_proto::registry::{
    Consistency, CountEventsRequest, CountPopulationRequest, ReadOptions, StatisticsCount, StatisticsGroup,
    UnitEdition,
};
use dancu_ui::Failure;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::Console;
use crate::pages::problem::soon;

/// How long a page waits for figures.
const TIMEOUT: Duration = Duration::from_millis(600);

/// The most figures in memory, of some hundred bytes each. A page needs at most half of them.
const MOST: usize = 100_000;

/// What is counted, always by province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Subject {
    /// The population at the first moment of the month.
    People,
    /// The same, also by gender and age.
    Ages,
    /// Births, deaths, marriages and moves in the month.
    Events,
}

/// A question to the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Question {
    /// What is counted.
    pub subject: Subject,
    /// When.
    pub month: Month,
    /// The edition of the provinces.
    pub edition: UnitEdition,
}

/// The figures of an answer.
pub type Counts = Arc<[StatisticsCount]>;

/// The answers to some questions, and the progress of the others.
#[derive(Debug, Default)]
pub struct Found {
    pub answers: HashMap<Question, Counts>,
    /// The nodes are being asked for others; so many records of a long count are read.
    pub counting: Option<u64>,
    /// Why others are missing.
    pub problem: Option<ClientError>,
    /// The ages are exact and of today, because nothing is published of the chosen month.
    pub is_of_today: bool,
    /// The people in the register now, if the reader may know only their number.
    pub on_record: Option<u64>,
}

/// The known figures.
pub struct FigureCache(watch::Sender<State>);

#[derive(Default)]
struct State {
    /// Those used longest ago first.
    known: VecDeque<(Question, Counts)>,
    /// What the latest page lacks.
    wanted: VecDeque<Question>,
    /// Whether a task asks the nodes.
    is_asking: bool,
    records: u64,
    /// Questions that got no figures at the last attempt.
    failed: Vec<(Question, ClientError)>,
}

impl FigureCache {
    /// Without any figures.
    pub fn new() -> Arc<Self> {
        Arc::new(Self(watch::Sender::new(State::default())))
    }

    /// Returns the answers that are known within `TIMEOUT`. A background task requests the others, in this order.
    pub async fn find(self: &Arc<Self>, client: &Client, questions: &[Question]) -> Found {
        let mut begins = false;
        self.0.send_modify(|state| {
            let is_unknown = |question: &&Question| state.known.iter().all(|(known, _)| known != *question);
            state.wanted = questions.iter().filter(is_unknown).copied().collect();
            state.failed.retain(|(question, _)| state.wanted.contains(question));
            begins = !state.is_asking && !state.wanted.is_empty();
            state.is_asking |= begins;
        });
        if begins {
            tokio::spawn(self.clone().ask(client.clone()));
        }
        let mut changes = self.0.subscribe();
        // Without all figures after this time, the page shows those that are there.
        let _ = timeout(TIMEOUT, changes.wait_for(|state| !state.is_asking)).await;
        let mut found = Found::default();
        self.0.send_if_modified(|state| {
            found = state.find(questions);
            false
        });
        found
    }

    /// Asks until nothing is wanted.
    async fn ask(self: Arc<Self>, client: Client) {
        while let Some(question) = self.next() {
            let answer = question.ask(&client).await;
            self.0.send_modify(|state| state.note(question, answer));
        }
    }

    fn next(&self) -> Option<Question> {
        let mut next = None;
        self.0.send_modify(|state| {
            next = state.wanted.front().copied();
            state.is_asking = next.is_some();
        });
        next
    }
}

impl State {
    fn find(&mut self, questions: &[Question]) -> Found {
        let (used, others) = self.known.drain(..).partition(|(known, _)| questions.contains(known));
        self.known = others;
        self.known.extend(used);
        let answers = self.known.iter().filter(|(known, _)| questions.contains(known)).cloned();
        let problem = self.failed.iter().find(|(question, _)| questions.contains(question));
        Found {
            answers: answers.collect(),
            counting: self.is_asking.then_some(self.records),
            problem: problem.map(|(_, error)| error.clone()),
            ..Found::default()
        }
    }

    /// Keeps an answer: figures, or the number of records read so far.
    fn note(&mut self, question: Question, answer: Result<Result<Counts, u64>, ClientError>) {
        self.failed.retain(|(failed, _)| *failed != question);
        self.records = 0;
        match answer {
            Ok(Err(records)) => {
                self.records = records;
                return;
            }
            Ok(Ok(counts)) => self.known.push_back((question, counts)),
            Err(error) => {
                // A refusal is about this question alone. Without a node that answers, the others would only take as long.
                if is_unanswered(&error) {
                    self.wanted.clear();
                }
                self.failed.push((question, error));
            }
        }
        self.wanted.retain(|wanted| *wanted != question);
        while self.known.iter().map(|(_, counts)| counts.len()).sum::<usize>() > MOST {
            self.known.pop_front();
        }
    }
}

/// The figures of an answer, or the number of records read so far.
fn counted(still_counting: u64, counts: Vec<StatisticsCount>) -> Result<Counts, u64> {
    if still_counting == 0 { Ok(counts.into()) } else { Err(still_counting) }
}

/// Whether no node gave an answer, so that it helps to ask again.
pub fn is_unanswered(error: &ClientError) -> bool {
    matches!(Failure::from(error.clone()), Failure::Unavailable(_) | Failure::Fault(_))
}

impl Question {
    /// Asks for the exact figures of now by province, gender and age, as [`Question::ask`] does.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED` without a licence for statistics.
    pub async fn ask_of_today(self, client: &Client) -> Result<Result<Counts, u64>, ClientError> {
        self.count_people(client, ReadOptions::default(), true).await
    }

    /// Asks a node, which answers after a second at the latest: with figures, or the number of records read so far.
    async fn ask(self, client: &Client) -> Result<Result<Counts, u64>, ClientError> {
        if self.subject != Subject::Events {
            let (consistency, as_of_ms) = (Consistency::AsOf.into(), self.month.start_ms());
            let options = ReadOptions { consistency, as_of_ms, ..ReadOptions::default() };
            return self.count_people(client, options, false).await;
        }
        let (from, by) = (Some(self.month.date()), vec![StatisticsGroup::Province.into()]);
        let unit_edition = self.edition.into();
        let request = CountEventsRequest { from, by, unit_edition, ..CountEventsRequest::default() };
        let answer = client.count_events(request).await?;
        Ok(counted(answer.still_counting, answer.counts))
    }

    async fn count_people(
        self,
        client: &Client,
        options: ReadOptions,
        exact: bool,
    ) -> Result<Result<Counts, u64>, ClientError> {
        use StatisticsGroup::{Age, Gender, Province};
        let options = Some(ReadOptions { unit_edition: self.edition.into(), ..options });
        let by: &[_] = if self.subject == Subject::Ages { &[Province, Gender, Age] } else { &[Province] };
        let by = by.iter().map(|group| (*group).into()).collect();
        let request = CountPopulationRequest { options, by, exact, ..CountPopulationRequest::default() };
        let answer = client.count_population(request).await?;
        Ok(counted(answer.still_counting, answer.counts))
    }
}

/// Adds what the reader may see of today if nothing is published of a month: to an agency with a licence for statistics the
/// exact figures, to an operator the number of people.
pub async fn add(console: &Console, month: Month, edition: UnitEdition, found: &mut Found) {
    let question = Question { subject: Subject::Ages, month, edition };
    if found.answers.get(&question).is_none_or(|counts| !counts.is_empty()) {
        return;
    }
    if console.roles.operator {
        found.on_record = console.watch.view().nodes.iter().map(|node| node.persons).max();
    }
    if !console.roles.agency {
        return;
    }
    match soon(question.ask_of_today(&console.client)).await {
        Ok(Ok(counts)) if !counts.is_empty() => {
            found.answers.insert(question, counts);
            found.is_of_today = true;
        }
        Ok(Err(records)) => found.counting = Some(records),
        // Without a licence the page shows what everybody may see.
        Ok(Ok(_)) | Err(_) => {}
    }
}
