//! Fetches the *published* statistics in the background and caches them. These are the rounded population counts that any client
//! may read. Statistics for a past point in time never change, so cached results stay valid.
//!
//! A node takes minutes to count the population of a whole country, so a page must not wait for all of its results. If all of
//! the page's queries are cached, the page gets the results at once. Otherwise, a background task fetches the missing results
//! one by one. The page waits for at most 600 ms, and then shows the results that are available. While a node is counting, it
//! reports its progress every second.
//!
//! Published statistics describe the registry as it was on the first day of a month. They are therefore empty during the month
//! in which the registry first receives data. In that case, [`add_current_counts`] fetches today's counts instead.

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
use crate::pages::problem::with_timeout;
use crate::pages::register::Context;

/// How long a page waits for results.
const TIMEOUT: Duration = Duration::from_millis(600);

/// Maximum number of cached counts, which take a few hundred bytes each. One page needs at most half as many.
const MAX_COUNTS: usize = 100_000;

/// What is counted, always by province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Subject {
    /// The population at the first moment of the month.
    People,
    /// Like `People`, but also by gender and age.
    Ages,
    /// Like `People`, but by commune.
    Communes,
    /// Births, deaths, marriages and moves in the month, as registered before the start of `as_of`.
    Events { as_of: Month },
}

/// A statistics query, which is also the cache key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct CountQuery {
    /// What is counted.
    pub subject: Subject,
    /// The month that is counted.
    pub month: Month,
    /// The edition of the provinces.
    pub edition: UnitEdition,
}

/// The result of a query.
pub type Counts = Arc<[StatisticsCount]>;

/// The results that are available for a page, and the state of its remaining queries.
#[derive(Debug, Default)]
pub struct Fetched {
    pub answers: HashMap<CountQuery, Counts>,
    /// Set while other queries are running: the number of records that a long count has read so far.
    pub counting: Option<u64>,
    /// Why other results are missing.
    pub problem: Option<ClientError>,
    /// Whether the ages are today's exact counts, because nothing is published for the chosen month.
    pub is_of_today: bool,
    /// The current number of people in the registry, for a user who may see only that total.
    pub on_record: Option<u64>,
    /// The user's own commune, and its exact population today.
    pub commune: Option<(String, u64)>,
}

/// An LRU cache of query results.
pub struct FigureCache(watch::Sender<State>);

#[derive(Default)]
struct State {
    /// Cached results, least recently used first.
    known: VecDeque<(CountQuery, Counts)>,
    /// Queries of the most recent page that are not cached yet.
    pending: VecDeque<CountQuery>,
    /// Whether the background task is running.
    is_fetching: bool,
    records: u64,
    /// Queries whose last attempt failed.
    failed: Vec<(CountQuery, ClientError)>,
}

impl FigureCache {
    /// Creates an empty cache.
    pub fn new() -> Arc<Self> {
        Arc::new(Self(watch::Sender::new(State::default())))
    }

    /// Returns the results that are available within `TIMEOUT`. A background task fetches the rest, in the given order.
    pub async fn find(self: &Arc<Self>, client: &Client, queries: &[CountQuery]) -> Fetched {
        let mut begins = false;
        self.0.send_modify(|state| {
            let is_unknown = |query: &&CountQuery| state.known.iter().all(|(known, _)| known != *query);
            state.pending = queries.iter().filter(is_unknown).copied().collect();
            state.failed.retain(|(query, _)| state.pending.contains(query));
            begins = !state.is_fetching && !state.pending.is_empty();
            state.is_fetching |= begins;
        });
        if begins {
            tokio::spawn(self.clone().fetch(client.clone()));
        }
        let mut changes = self.0.subscribe();
        // If some results are still missing after the timeout, the page shows the others.
        let _ = timeout(TIMEOUT, changes.wait_for(|state| !state.is_fetching)).await;
        let mut found = Fetched::default();
        self.0.send_if_modified(|state| {
            found = state.find(queries);
            false
        });
        found
    }

    /// The background task: runs queries until none is pending.
    async fn fetch(self: Arc<Self>, client: Client) {
        while let Some(query) = self.next() {
            let answer = query.fetch(&client).await;
            self.0.send_modify(|state| state.store(query, answer));
        }
    }

    fn next(&self) -> Option<CountQuery> {
        let mut next = None;
        self.0.send_modify(|state| {
            next = state.pending.front().copied();
            state.is_fetching = next.is_some();
        });
        next
    }
}

impl State {
    fn find(&mut self, queries: &[CountQuery]) -> Fetched {
        let (used, others) = self.known.drain(..).partition(|(known, _)| queries.contains(known));
        self.known = others;
        self.known.extend(used);
        let answers = self.known.iter().filter(|(known, _)| queries.contains(known)).cloned();
        let problem = self.failed.iter().find(|(query, _)| queries.contains(query));
        Fetched {
            answers: answers.collect(),
            counting: self.is_fetching.then_some(self.records),
            problem: problem.map(|(_, error)| error.clone()),
            ..Fetched::default()
        }
    }

    /// Stores a response: either the counts, or the number of records read so far.
    fn store(&mut self, query: CountQuery, answer: Result<Result<Counts, u64>, ClientError>) {
        self.failed.retain(|(failed, _)| *failed != query);
        self.records = 0;
        match answer {
            Ok(Err(records)) => {
                self.records = records;
                return;
            }
            Ok(Ok(counts)) => self.known.push_back((query, counts)),
            Err(error) => {
                // A rejection concerns only this query. If no node responds, however, the other queries would only time out too.
                if is_retryable(&error) {
                    self.pending.clear();
                }
                self.failed.push((query, error));
            }
        }
        self.pending.retain(|pending| *pending != query);
        while self.known.iter().map(|(_, counts)| counts.len()).sum::<usize>() > MAX_COUNTS {
            self.known.pop_front();
        }
    }
}

/// The counts of a response or, if the node is still counting, the number of records read so far.
fn counted(still_counting: u64, counts: Vec<StatisticsCount>) -> Result<Counts, u64> {
    if still_counting == 0 { Ok(counts.into()) } else { Err(still_counting) }
}

/// Whether the call failed because no node could serve it, so that a retry may help.
pub fn is_retryable(error: &ClientError) -> bool {
    matches!(Failure::from(error.clone()), Failure::Unavailable(_) | Failure::Fault(_))
}

impl CountQuery {
    /// Like [`CountQuery::fetch`], but fetches today's exact counts.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED` without permission to read statistics.
    pub async fn fetch_today(self, client: &Client) -> Result<Result<Counts, u64>, ClientError> {
        self.count_people(client, ReadOptions::default(), true).await
    }

    /// Runs the query. A node responds within a second, with the counts or the number of records read so far.
    async fn fetch(self, client: &Client) -> Result<Result<Counts, u64>, ClientError> {
        let Subject::Events { as_of } = self.subject else {
            let (consistency, as_of_ms) = (Consistency::AsOf.into(), self.month.start_ms());
            let options = ReadOptions { consistency, as_of_ms, ..ReadOptions::default() };
            return self.count_people(client, options, false).await;
        };
        let (from, by) = (Some(self.month.date()), vec![StatisticsGroup::Province.into()]);
        let (unit_edition, as_of) = (self.edition.into(), Some(as_of.date()));
        let request = CountEventsRequest { from, by, as_of, unit_edition, ..CountEventsRequest::default() };
        let answer = client.count_events(request).await?;
        Ok(counted(answer.still_counting, answer.counts))
    }

    async fn count_people(
        self,
        client: &Client,
        options: ReadOptions,
        exact: bool,
    ) -> Result<Result<Counts, u64>, ClientError> {
        use StatisticsGroup::{Age, Commune, Gender, Province};
        let options = Some(ReadOptions { unit_edition: self.edition.into(), ..options });
        let by: &[_] = match self.subject {
            Subject::Ages => &[Province, Gender, Age],
            Subject::Communes => &[Commune],
            _ => &[Province],
        };
        let by = by.iter().map(|group| (*group).into()).collect();
        let request = CountPopulationRequest { options, by, exact, ..CountPopulationRequest::default() };
        let answer = client.count_population(request).await?;
        Ok(counted(answer.still_counting, answer.counts))
    }
}

/// If nothing is published for the month, adds whatever the user may see of today's data: the exact counts for an agency that may
/// read statistics, and the total number of people for an operator. A commune always gets its own count instead.
pub async fn add_current_counts(
    console: &Console,
    context: &Context,
    month: Month,
    edition: UnitEdition,
    found: &mut Fetched,
) {
    let query = CountQuery { subject: Subject::Ages, month, edition };
    let (client, commune) = (context.client(&console.client), context.commune());
    if !commune.is_empty() {
        match with_timeout(CountQuery { subject: Subject::Communes, ..query }.fetch_today(&client)).await {
            Ok(Ok(counts)) => found.commune = Some((commune, counts.iter().map(|count| count.people).sum())),
            Ok(Err(records)) => found.counting = Some(records),
            Err(_) => {}
        }
        return;
    }
    if found.answers.get(&query).is_none_or(|counts| !counts.is_empty()) {
        return;
    }
    if console.roles.operator {
        found.on_record = console.watch.view().nodes.iter().map(|node| node.persons).max();
    }
    if !console.roles.agency {
        return;
    }
    for query in [query, CountQuery { subject: Subject::Communes, ..query }] {
        if !found.answers.contains_key(&query) {
            continue;
        }
        match with_timeout(query.fetch_today(&client)).await {
            Ok(Ok(counts)) if !counts.is_empty() => {
                found.answers.insert(query, counts);
                found.is_of_today = true;
            }
            Ok(Err(records)) => found.counting = Some(records),
            // Without that permission, the page shows what everyone may see.
            Ok(Ok(_)) | Err(_) => {}
        }
    }
}
