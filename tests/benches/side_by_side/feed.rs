//! Benchmarks change feeds, which stream the registry's changes to agencies.
//!
//! - On a small registry, it runs 5,000 verifications and 200 writes per second, alternately with and without 100 feeds that
//!   each cover one province. This shows how feeds affect other calls.
//! - On the same registry, it runs 200 writes per second with one feed, and measures the time from the acknowledgement of a write
//!   until the consumer receives the change.
//! - On a large registry, it measures how fast a consumer receives the initial snapshot, and then how fast the consumer catches
//!   up with a backlog of changes.
//!
//! The nodes run with all the security features of a production cluster, because a feed requires an authorized agency.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::convert::Infallible;
use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu::cli::lab::bench::load::{Load, Plan};
use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::Process;
use dancu::client::Client;
use dancu::domain::population::Population;
use dancu::domain::units;
use dancu::proto::registry::person_key::Key;
use dancu::proto::registry::{
    Address, Feed, FeedCursor, LegalBasis, PatchPerson, Person, PersonField, PersonKey, PhysicalStatusKind,
    UnitEdition,
};
use futures::future::try_join_all;
use serde_json::json;

use super::comparison::{Pace, step};
use super::dancu::{AGENCY, Dancu, run};
use super::goals::{Bound, Measurement, Outcome, Row, Unit};
use super::machine;
use super::sample::{Results, System, Work, median};

/// The number of agencies with single-province feeds, and the number of feeds per agency.
const AGENCIES: usize = 10;
const FEEDS: usize = 10;
/// The write rate while delivery latency is measured, and the number of clients that write.
const WRITES_PER_S: f64 = 200.0;
const WRITERS: usize = 64;
/// The feed of all people.
const ALL: &str = "all";
/// The seed of the population that `dancu bench` uses.
const SEED: u64 = 1;

/// Runs all measurements: the first ones with `few` people, the others with `many`.
pub async fn measure(folder: &Path, few: u64, many: u64, pace: &Pace) -> Result<Outcome, String> {
    step(&format!("starting three nodes with all guards and {few} people"));
    let mut dancu = Dancu::start_guarded(&folder.join("feeds"), few).await?;
    let operator = dancu.client(AGENCY, 0)?;
    operator.raise_level().await.map_err(said)?;
    let mut outcome = Outcome::default();
    step(&format!("verifications with and without {} feeds", AGENCIES * FEEDS));
    outcome.add("verifications", verifications(&dancu, &operator, pace).await);
    put_feed(&operator, ALL, AGENCY, None).await?;
    step("the delay of a change");
    outcome.add("delay", delay(&dancu, pace).await);
    if many > few {
        step(&format!("importing {} more people", many - few));
        dancu.import(many - few).await?;
        dancu.people = many;
    }
    step("a snapshot");
    let consumer = dancu.client(AGENCY, 1)?;
    outcome.add("snapshot", snapshot(&consumer, many, pace).await);
    step("a consumer that catches up");
    outcome.add("catching up", catching_up(&dancu, &consumer, pace).await);
    Ok(outcome)
}

fn said(error: impl Display) -> String {
    error.to_string()
}

async fn put_feed(operator: &Client, name: &str, agency: &str, province: Option<&str>) -> Result<(), String> {
    use PersonField::{BirthDate, BirthName, CurrentResidence, PersonalId, PhysicalStatus};
    let fields = [BirthName, BirthDate, PersonalId, PhysicalStatus, CurrentResidence];
    let feed = Feed {
        name: name.to_owned(),
        agency_id: agency.to_owned(),
        purpose: "a copy".to_owned(),
        legal_basis: LegalBasis::Law.into(),
        fields: fields.map(i32::from).to_vec(),
        provinces: province.map(str::to_owned).into_iter().collect(),
        ..Feed::default()
    };
    operator.put_feed(feed).await.map(drop).map_err(said)
}

/// A feed consumer that does not store the data.
struct Consumer {
    client: Client,
    feed: String,
    cursor: Option<FeedCursor>,
    items: u64,
}

impl Consumer {
    fn new(client: &Client, feed: &str, cursor: Option<FeedCursor>) -> Self {
        Self { client: client.clone(), feed: feed.to_owned(), cursor, items: 0 }
    }

    /// Receives everything that is available.
    async fn catch_up(&mut self) -> Result<(), String> {
        let mut session = self.client.follow(&self.feed, self.cursor.clone());
        loop {
            let message = session.next().await.map_err(said)?;
            self.items += message.items.len() as u64;
            self.cursor = message.cursor;
            if message.complete_revision != 0 && message.behind == 0 {
                return Ok(());
            }
        }
    }

    /// Follows the feed indefinitely.
    async fn follow(&mut self) -> Result<Infallible, String> {
        let mut session = self.client.follow(&self.feed, self.cursor.clone());
        loop {
            self.cursor = session.next().await.map_err(said)?.cursor;
        }
    }
}

/// Measures verifications with concurrent writes, with and without a hundred feeds.
async fn verifications(dancu: &Dancu, operator: &Client, pace: &Pace) -> Measurement {
    let provinces =
        units::all().iter().filter(|unit| unit.parent_code.is_empty() && unit.edition == UnitEdition::V34);
    let mut provinces = provinces.map(|unit| unit.code).cycle();
    let mut consumers = Vec::new();
    for number in 0..AGENCIES {
        let agency = format!("feeds-{number}");
        bootstrap::license(operator, &agency).await.map_err(said)?;
        let client = dancu.client(&agency, number)?;
        for feed in 0..FEEDS {
            let name = format!("{agency}-{feed}");
            put_feed(operator, &name, &agency, provinces.next()).await?;
            consumers.push(Consumer::new(&client, &name, None));
        }
    }
    let [mut with, mut without] = [Results::default(), Results::default()];
    let work = Work::ReadBesideWrites;
    for _ in 0..pace.rounds {
        without.add(System::Guarded, work, dancu.measure(work, pace.plan(256)).await);
        try_join_all(consumers.iter_mut().map(Consumer::catch_up)).await?;
        let found = tokio::select! {
            found = dancu.measure(work, pace.plan(256)) => found,
            ended = try_join_all(consumers.iter_mut().map(Consumer::follow)) => {
                Err(ended.err().unwrap_or_default())
            }
        };
        with.add(System::Guarded, work, found);
    }
    let p99 = |results: &Results| results.median(System::Guarded, work).and_then(|sample| sample.p99_us);
    let Some(both) = p99(&with).zip(p99(&without)) else {
        return Err([with.troubles, without.troubles].concat().join("; "));
    };
    let name = format!("5,000 verify/s beside {} feeds of a province each, p99", AGENCIES * FEEDS);
    let row = Row::compared(&name, both, Unit::Milliseconds, Bound::AtMost(1.5));
    Ok((vec![row], json!({ "with": with.json(), "without": without.json() })))
}

/// The time from the acknowledgement of a write until its change arrives, by revision.
async fn delay(dancu: &Dancu, pace: &Pace) -> Measurement {
    let mut consumer = Consumer::new(&dancu.client(AGENCY, 1)?, ALL, None);
    consumer.catch_up().await?;
    let (finished, last) = tokio::sync::watch::channel(None);
    let arriving = tokio::spawn(async move {
        let mut session = consumer.client.follow(ALL, consumer.cursor);
        let mut arrived = HashMap::new();
        loop {
            let message = session.next().await.map_err(said)?;
            let now = Instant::now();
            arrived.extend(message.items.iter().map(|item| (item.revision, now)));
            if last.borrow().is_some_and(|last: u64| message.complete_revision >= last) {
                return Ok::<_, String>(arrived);
            }
        }
    });
    let written = write(dancu, pace).await?;
    finished.send_replace(written.iter().map(|(revision, _)| *revision).max());
    let arrived = arriving.await.map_err(said)??;
    let delay = |(revision, at): &(u64, Instant)| Some(arrived.get(revision)?.saturating_duration_since(*at));
    let mut delays: Vec<Duration> = written.iter().filter_map(delay).collect();
    if delays.is_empty() || delays.len() < written.len() {
        return Err(format!("{} of {} changes arrived", delays.len(), written.len()));
    }
    delays.sort_unstable();
    let at = |percent: usize| delays[(delays.len() * percent).div_ceil(100) - 1].as_secs_f64() * 1e6;
    let row = |quantile: &str, us: f64, most: f64| {
        let name = format!("acknowledged write until it arrives, 200 writes/s, {quantile}");
        let beside = format!("of {} changes", delays.len());
        Row::bounded(&name, (us, Unit::Milliseconds), Bound::AtMost(most), beside)
    };
    let rows = vec![row("p50", at(50), 20_000.0), row("p99", at(99), 100_000.0)];
    Ok((rows, json!({ "changes": delays.len(), "p50_us": at(50), "p99_us": at(99), "worst_us": at(100) })))
}

/// Writes in an open loop, and returns the revision of each and the time of its acknowledgement.
async fn write(dancu: &Dancu, pace: &Pace) -> Result<Vec<(u64, Instant)>, String> {
    let measure = pace.measure * u32::try_from(pace.rounds).unwrap_or(u32::MAX);
    let plan = Plan { clients: WRITERS, rate: Some(WRITES_PER_S), warm_up: Duration::ZERO, measure };
    let (writer, people) = (dancu.client(AGENCY, 0)?, Arc::new(living(0..dancu.people)));
    let written = Arc::new(Mutex::new(Vec::new()));
    let load = Load::start(&plan, |number, seat| {
        let (writer, people, written) = (writer.clone(), people.clone(), written.clone());
        async move {
            let mut count = number;
            while let Some(turn) = seat.next().await {
                let patch = moves(&people[count % people.len()], count);
                count += WRITERS;
                let answer = writer.patch(writer.context(), patch).await;
                if let Ok(answer) = &answer {
                    let revision = answer.meta.as_ref().map_or(0, |meta| meta.revision);
                    let mut written = written.lock();
                    written.push((revision, Instant::now()));
                }
                seat.settle("write", turn, answer.map(|_| 1).map_err(said)).await;
            }
        }
    });
    match load.finish(&|_| {}).await.errors().into_iter().next() {
        Some((why, count)) => Err(format!("{count} writes failed: {why}")),
        None => Ok(std::mem::take(&mut *written.lock())),
    }
}

/// The personal ids of those among the given people who are able to move.
pub fn living(people: impl Iterator<Item = u64>) -> Vec<String> {
    use PhysicalStatusKind::{Deceased, Missing};
    let all = people.map(|index| Population::new(SEED).person(index));
    let is_gone = |person: &Person| {
        person.physical_status.is_some_and(|status| matches!(status.kind(), Deceased | Missing))
    };
    let living = all.filter(|person| !is_gone(person) && !person.personal_id.is_empty());
    living.map(|person| person.personal_id).collect()
}

/// A move to the house with this number.
pub fn moves(personal_id: &str, number: usize) -> PatchPerson {
    let residence = Address {
        unit_code: "01".to_owned(),
        unit_edition: UnitEdition::V34.into(),
        detail: format!("house {number}"),
        ..Address::default()
    };
    PatchPerson {
        key: Some(PersonKey { key: Some(Key::PersonalId(personal_id.to_owned())) }),
        person: Some(Person { current_residence: Some(residence), ..Person::default() }),
        update_mask: Some(prost_types::FieldMask { paths: vec!["current_residence".to_owned()] }),
        expected_record_revision: 0,
    }
}

/// The rate at which a consumer receives the items after a cursor (the median of several runs), and the number of items.
async fn rate(client: &Client, cursor: Option<&FeedCursor>, pace: &Pace) -> Result<(f64, u64), String> {
    let (mut rates, mut items) = (Vec::new(), 0);
    for _ in 0..pace.rounds {
        let mut consumer = Consumer::new(client, ALL, cursor.cloned());
        let begun = Instant::now();
        consumer.catch_up().await?;
        items = consumer.items;
        rates.push(items as f64 / begun.elapsed().as_secs_f64());
    }
    Ok((median(rates).unwrap_or_default(), items))
}

async fn snapshot(consumer: &Client, people: u64, pace: &Pace) -> Measurement {
    let (per_s, items) = rate(consumer, None, pace).await?;
    let (name, beside) = (format!("snapshot of {people} people"), format!("{items} received"));
    let row = Row::bounded(&name, (per_s, Unit::PerSecond), Bound::AtLeast(50_000.0), beside);
    Ok((vec![row], json!({ "people": items, "per_s": per_s })))
}

async fn catching_up(dancu: &Dancu, client: &Client, pace: &Pace) -> Measurement {
    let mut consumer = Consumer::new(client, ALL, None);
    consumer.catch_up().await?;
    let seconds = format!("--seconds={}", pace.measure.as_secs_f64() * pace.rounds as f64);
    run(dancu.tool(&["batch-write", "--clients=4", "--target=leader", "--existing", &seconds])).await?;
    for process in dancu.fleet.nodes.iter().filter_map(Process::pid) {
        machine::calm(process).await;
    }
    let (per_s, items) = rate(client, consumer.cursor.as_ref(), pace).await?;
    let beside = format!("{items} changes");
    let name = "catching up, one feed of all people";
    let row = Row::bounded(name, (per_s, Unit::PerSecond), Bound::AtLeast(30_000.0), beside);
    Ok((vec![row], json!({ "changes": items, "per_s": per_s })))
}
