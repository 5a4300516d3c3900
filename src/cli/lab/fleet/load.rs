//! A write workload for fault tests. Each writer creates one person after another, and retries a write with the same request id
//! until it is acknowledged. Acknowledged writes are recorded, so that they can be read back later.
//!
//! The workload tests deduplication by request id. It creates people without a personal id (national identification number), so
//! that the registry cannot recognize a retried write by that number instead.

use std::sync::Arc;
use std::time::Duration;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::person_result::Result as LookupResult;
use dancu_proto::registry::{
    CreatePerson, Doubt, Person, PersonKey, PersonResult, ReadOptions, RequestContext,
};
use dancu_ui::json::read_value;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// An acknowledged write.
#[derive(Clone, Copy, Debug)]
pub struct Ack {
    /// The index of the added person in the load.
    pub index: u64,
    /// The assigned uid.
    pub uid: u64,
    /// The revision of the write.
    pub revision: u64,
    /// When the write was first sent.
    pub begun: Instant,
    /// When it was acknowledged.
    pub done: Instant,
}

impl Ack {
    /// The record that the registry must have.
    pub fn expected(&self) -> (PersonKey, Person) {
        (Key::PersonUid(self.uid).into(), person(self.index))
    }
}

/// Running writers.
pub struct Load {
    stop: CancellationToken,
    writers: JoinSet<Result<(), ClientError>>,
    acks: Arc<Mutex<Vec<Ack>>>,
    count: watch::Receiver<usize>,
}

impl Load {
    /// Starts `writers` writers. `client` creates a writer's client from the writer's index.
    ///
    /// # Errors
    /// The error of `client`.
    pub fn start<E>(writers: u64, client: impl Fn(u64) -> Result<Client, E>) -> Result<Self, E> {
        let stop = CancellationToken::new();
        let acks = Arc::new(Mutex::new(Vec::new()));
        let (counted, count) = watch::channel(0);
        let counted = Arc::new(counted);
        let mut tasks = JoinSet::new();
        for number in 0..writers {
            let (client, stop, acks, counted) =
                (client(number)?, stop.clone(), acks.clone(), counted.clone());
            tasks.spawn(async move {
                let mut index = number;
                while !stop.is_cancelled() {
                    let ack = add(&client, index).await?;
                    acks.lock().push(ack);
                    counted.send_modify(|count| *count += 1);
                    index += writers;
                }
                Ok(())
            });
        }
        Ok(Self { stop, writers: tasks, acks, count })
    }

    /// The number of writes acknowledged so far.
    pub fn acknowledged(&self) -> usize {
        *self.count.borrow()
    }

    /// Waits until `more` additional writes are acknowledged; false if that takes longer than `limit`.
    pub async fn advance(&self, more: usize, limit: Duration) -> bool {
        let mut count = self.count.clone();
        let goal = *count.borrow() + more;
        tokio::time::timeout(limit, count.wait_for(|count| *count >= goal)).await.is_ok()
    }

    /// Waits for the first acknowledgment of a write that was sent after `instant`, and returns the time from `instant` to that
    /// acknowledgment. Returns `None` if the wait takes longer than `limit`.
    pub async fn next_after(&self, instant: Instant, limit: Duration) -> Option<Duration> {
        let mut count = self.count.clone();
        let deadline = Instant::now() + limit;
        loop {
            let first = self.acks.lock().iter().filter(|ack| ack.begun >= instant).map(|ack| ack.done).min();
            if let Some(done) = first {
                return Some(done - instant);
            }
            tokio::time::timeout_at(deadline, count.changed()).await.ok()?.ok()?;
        }
    }

    /// Lets each writer finish its last write and returns all that were acknowledged.
    ///
    /// # Errors
    /// If a write was rejected, which should never happen.
    pub async fn stop(mut self) -> Result<Vec<Ack>, ClientError> {
        self.stop.cancel();
        while let Some(ended) = self.writers.join_next().await {
            ended.expect("a writer does not panic and is not cancelled")?;
        }
        Ok(std::mem::take(&mut *self.acks.lock()))
    }
}

/// Creates a person. Retries indefinitely with the same request id while the outcome is unknown or the cluster is unavailable.
async fn add(client: &Client, index: u64) -> Result<Ack, ClientError> {
    // All people of the workload have the same name, so confirm the plausibility warning.
    let confirmed = vec![Doubt::RecordedAlready.into()];
    let context = RequestContext { confirmed, ..client.context() };
    let begun = Instant::now();
    loop {
        let create = CreatePerson { person: Some(person(index)), accept_existing: false };
        match client.create(context.clone(), create).await {
            Ok(answer) => {
                let written = answer.written.unwrap_or_default();
                let (uid, revision) = (written.person_uid, written.record_revision);
                return Ok(Ack { index, uid, revision, begun, done: Instant::now() });
            }
            Err(error) if error.is_unknown() || error.code() == tonic::Code::Unavailable => {}
            Err(error) => return Err(error),
        }
    }
}

/// Returns the person with this index. The index is stored in the address, which makes each record unique.
fn person(index: u64) -> Person {
    let person = json!({
        "birth_name": { "family": "Nguyễn", "middle": "Thị", "given": "Thúy" },
        "birth_date": "1990-05-17",
        "gender": "female",
        "permanent_residence": { "unit_code": "01", "unit_edition": "v34", "detail": format!("load {index}") },
    });
    read_value(&person).expect("the person is well-formed")
}

/// People per request.
const BATCH: usize = 500;
/// Requests in flight.
const IN_FLIGHT: usize = 2;

/// The result of reading the acknowledged writes back from one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadBack {
    /// People whose creation was acknowledged.
    pub acknowledged: u64,
    /// Acknowledged people that the node returns as they were written.
    pub found: u64,
    /// All people in the node's registry.
    pub persons: u64,
    /// The revision of the read.
    pub revision: u64,
    /// Digest of the node's state.
    pub sha256: String,
}

impl ReadBack {
    /// Acknowledged people that are missing or incorrect.
    pub fn lost(&self) -> u64 {
        self.acknowledged - self.found
    }

    /// People in excess of the acknowledged writes, which indicates writes that were applied twice.
    pub fn doubled(&self) -> u64 {
        self.persons.saturating_sub(self.acknowledged)
    }
}

/// Reads all `expected` people at one node, linearizably, and computes the digest of its state. No write may be in
/// progress.
///
/// # Errors
/// If the node does not respond.
pub async fn read_back(
    node: &Client,
    expected: impl Iterator<Item = (PersonKey, Person)>,
) -> Result<ReadBack, ClientError> {
    let batches = stream::iter(expected).chunks(BATCH);
    let counts = batches.map(|batch| check(node, batch)).buffer_unordered(IN_FLIGHT);
    let sum = |(all, good, last): (u64, u64, u64), (n, found, revision): (u64, u64, u64)| async move {
        Ok((all + n, good + found, last.max(revision)))
    };
    let (acknowledged, found, revision) = counts.try_fold((0, 0, 0), sum).await?;
    let digest = node.digest(revision).await?;
    Ok(ReadBack {
        acknowledged,
        found,
        persons: digest.persons,
        revision: digest.revision,
        sha256: digest.sha256,
    })
}

/// Reads one batch. Returns the number of people requested, the number that are correct, and the revision.
async fn check(node: &Client, batch: Vec<(PersonKey, Person)>) -> Result<(u64, u64, u64), ClientError> {
    let (keys, wanted): (Vec<PersonKey>, Vec<Person>) = batch.into_iter().unzip();
    let answer = node.batch_read(keys, ReadOptions::default()).await?;
    let good =
        wanted.iter().zip(&answer.results).filter(|(wanted, result)| matches_written(wanted, result)).count();
    let revision = answer.meta.unwrap_or_default().revision;
    Ok((wanted.len() as u64, good as u64, revision))
}

/// Whether the record is as written, ignoring fields that the registry fills in.
fn matches_written(wanted: &Person, result: &PersonResult) -> bool {
    let Some(LookupResult::Person(found)) = &result.result else { return false };
    let core = |p: &Person| {
        let ids = (p.personal_id.clone(), p.old_id_numbers.clone());
        (p.birth_name.clone(), ids, p.birth_date, p.gender, p.permanent_residence.clone())
    };
    core(wanted) == core(found)
}
