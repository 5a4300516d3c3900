//! A workload for the linearizability checkers in `tests/testkit/check`. Clients write, read and verify a few records through all
//! nodes, and keep a history of their calls.
//!
//! * Clients run in groups of 8, and each group shares 8 records. After 450 calls on a record, the group replaces that record
//!   with a new one, because the checker that searches for a linearization (`search`) cannot handle a longer history.
//! * The replaced record's history is checked immediately, and then truncated to the calls that a later response could
//!   contradict.
//! * Each client makes one call at a time, to a random node. The client library gets only that node's address, so it cannot fail
//!   over.
//! * A write that gets no response may still take effect later, so the history records no end time for it. As in Jepsen, the
//!   client then continues under a new process number, so that the checkers see it as a new client.
//!
//! The checkers treat each record as a register that holds a number. The number is encoded as a personal name, and is stored in
//! the record's field for other names (aliases), because clients can write, read and verify that field.

mod call;
mod name;
mod records;
mod tally;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use dancu_client::{Certificates, Client, ClientOptions};
use dancu_proto::registry::{PatchPerson, PersonKey, RequestContext};
use parking_lot::{Mutex, MutexGuard};
use rand::{RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;
use records::History;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::check::history::{Answer, Call, NEVER, Operation};
use crate::requests::AGENCY;
pub use records::{Judged, Wrong};
pub use tally::{Pace, Tally};

const CLIENTS_A_GROUP: u32 = 8;
const RECORDS_PER_GROUP: usize = 8;
/// The most calls on one record that the search can handle.
const MAX_CALLS_PER_RECORD: usize = 450;
/// The timeout for a call.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum age of a stale read.
const BOUND_MS: u64 = 10_000;
/// How many records a client remembers the last state of: the current records and some earlier ones.
const SEEN: usize = 4 * RECORDS_PER_GROUP;
/// How long after its acknowledgment a write may be retried. The nodes keep replies at least this long.
const RETRY_WINDOW: Duration = Duration::from_secs(50);
/// How long a client keeps rereading the same point in time. The nodes keep history at least this long.
const SAME_INSTANT_MS: u64 = 60_000;
/// How long a client pauses after a call that got no response.
const PAUSE: Duration = Duration::from_millis(20);

/// Running clients.
pub struct Workload {
    shared: Arc<Shared>,
    clients: JoinSet<()>,
}

/// The shared state of the clients.
struct Shared {
    begun: Instant,
    nodes: Vec<Client>,
    /// The slots for the current records, by group. An empty slot is being refilled by one of the clients.
    places: Mutex<Vec<Option<Record>>>,
    /// The histories, by record number.
    history: Mutex<Vec<History>>,
    judged: Mutex<Judged>,
    /// Receives records that were replaced; `None` at the end of the run.
    closed: UnboundedSender<Option<Record>>,
    /// The records, by number. Some may not exist, because their creation failed.
    people: Mutex<Vec<PersonKey>>,
    strange: Mutex<Vec<String>>,
    tally: Arc<Tally>,
    values: AtomicU64,
    processes: AtomicU32,
    over: AtomicBool,
    /// Whether the cluster was restored from a backup.
    restored: AtomicBool,
    /// Whether to keep histories untruncated until the end of the run.
    whole: AtomicBool,
    /// Whether all nodes have the write stream.
    streams: AtomicBool,
}

/// The recorded results of a run.
pub struct WorkloadResult {
    /// For each record, the calls not yet checked and those retained after a check.
    pub history: Vec<Vec<Operation>>,
    /// The results of checks during the run.
    pub judged: Judged,
    /// The calls over time.
    pub pace: Pace,
    /// Unexpected responses that no fault explains.
    pub strange: Vec<String>,
}

#[derive(Clone)]
struct Record {
    key: u32,
    person: PersonKey,
}

/// A client for a single node, with a short timeout.
fn client(address: &str, certificates: &Certificates) -> Client {
    let options = ClientOptions {
        certificates: certificates.clone(),
        deadline: CALL_TIMEOUT,
        attempt_timeout: CALL_TIMEOUT / 2,
        agency_id: AGENCY.to_owned(),
        ..ClientOptions::default()
    };
    Client::connect(vec![address.to_owned()], options).unwrap()
}

impl Workload {
    /// Starts groups of clients for the nodes at these addresses.
    pub fn start(addresses: &[String], certificates: &Certificates, groups: u32, seed: u64) -> Self {
        let (closed, records) = unbounded_channel();
        let shared = Arc::new(Shared {
            begun: Instant::now(),
            nodes: addresses.iter().map(|address| client(address, certificates)).collect(),
            places: Mutex::new(vec![None; groups as usize * RECORDS_PER_GROUP]),
            history: Mutex::default(),
            judged: Mutex::default(),
            closed,
            people: Mutex::default(),
            strange: Mutex::default(),
            tally: Arc::default(),
            values: AtomicU64::new(1),
            processes: AtomicU32::new(1),
            over: AtomicBool::new(false),
            restored: AtomicBool::new(false),
            whole: AtomicBool::new(false),
            streams: AtomicBool::new(false),
        });
        let mut clients = JoinSet::new();
        clients.spawn(records::close(shared.clone(), records));
        for number in 0..groups * CLIENTS_A_GROUP {
            let random = ChaCha8Rng::seed_from_u64(seed.wrapping_add(number.into()));
            let group = (number / CLIENTS_A_GROUP) as usize;
            let mine = (number % CLIENTS_A_GROUP) as usize;
            clients.spawn(WorkloadClient::new(shared.clone(), group, random).work(mine));
        }
        Self { shared, clients }
    }

    /// The start of the run, from which times in the history are counted.
    pub fn begun(&self) -> std::time::Instant {
        self.shared.begun.into_std()
    }

    /// The counters so far.
    pub fn tally(&self) -> Arc<Tally> {
        self.shared.tally.clone()
    }

    /// From now on, also writes through the write stream, which release 0.4.0 does not have.
    #[must_use]
    pub fn with_streams(self) -> Self {
        self.shared.streams.store(true, Ordering::Relaxed);
        self
    }

    /// From now on, no history is checked or truncated before the end.
    pub fn keep_whole(&self) {
        self.shared.whole.store(true, Ordering::Relaxed);
    }

    /// From now on, treats the rejections of a restored cluster as expected. Returns the time since the start, in microseconds.
    pub fn expect_restore(&self) -> u64 {
        self.shared.restored.store(true, Ordering::Relaxed);
        self.shared.now()
    }

    /// Lets each client finish its call, then reads every record at every node, if all nodes are running.
    pub async fn stop(mut self, all_there: bool) -> WorkloadResult {
        self.shared.over.store(true, Ordering::Relaxed);
        let _ = self.shared.closed.send(None);
        while let Some(ended) = self.clients.join_next().await {
            ended.unwrap();
        }
        let mut readers = JoinSet::new();
        for node in (0..self.shared.nodes.len()).filter(|_| all_there) {
            readers.spawn(last_reads(self.shared.clone(), node));
        }
        while let Some(ended) = readers.join_next().await {
            ended.unwrap();
        }
        let history = std::mem::take(&mut *lock(&self.shared.history));
        WorkloadResult {
            history: history.into_iter().map(|record| record.operations).collect(),
            judged: std::mem::take(&mut *lock(&self.shared.judged)),
            pace: lock(&self.shared.tally.pace).clone(),
            strange: std::mem::take(&mut *lock(&self.shared.strange)),
        }
    }
}

/// Reads all records at one node.
async fn last_reads(shared: Arc<Shared>, node: usize) {
    let people = lock(&shared.people).clone();
    let random = ChaCha8Rng::seed_from_u64(0);
    let mut asker = WorkloadClient::new(shared, 0, random);
    for (key, person) in (0..).zip(people) {
        if person.key.is_some() {
            asker.ask(node, &Record { key, person }, Call::Read).await;
        }
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock()
}

impl Shared {
    fn now(&self) -> u64 {
        u64::try_from(self.begun.elapsed().as_micros()).unwrap()
    }

    fn value(&self) -> u64 {
        self.values.fetch_add(1, Ordering::Relaxed)
    }

    fn process(&self) -> u32 {
        self.processes.fetch_add(1, Ordering::Relaxed)
    }

    fn add(&self, operation: Operation) {
        self.tally.count(&operation);
        lock(&self.history)[operation.key as usize].operations.push(operation);
    }

    fn is_full(&self, key: u32) -> bool {
        lock(&self.history)[key as usize].operations.len() >= MAX_CALLS_PER_RECORD
    }
}

/// An acknowledged write that can be retried.
struct AckedWrite {
    record: Record,
    context: RequestContext,
    patch: PatchPerson,
    value: u64,
    revision: u64,
    since: Instant,
}

/// One client.
struct WorkloadClient {
    shared: Arc<Shared>,
    group: usize,
    random: ChaCha8Rng,
    process: u32,
    /// The last revision and value that this client saw for each record.
    seen: BTreeMap<u32, (u64, u64)>,
    /// The newest registry revision that this client has seen.
    newest: u64,
    done: Option<AckedWrite>,
    /// For each record, the last point in time at which this client read it.
    instants: BTreeMap<u32, u64>,
}

impl WorkloadClient {
    fn new(shared: Arc<Shared>, group: usize, random: ChaCha8Rng) -> Self {
        let process = shared.process();
        Self {
            shared,
            group,
            random,
            process,
            seen: BTreeMap::new(),
            newest: 1,
            done: None,
            instants: BTreeMap::new(),
        }
    }

    /// Creates this client's own record, then makes calls on all the records of its group.
    async fn work(mut self, mine: usize) {
        let first = self.group * RECORDS_PER_GROUP;
        self.fill(first + mine).await;
        while !self.shared.over.load(Ordering::Relaxed) {
            let place = first + self.random.random_range(0..RECORDS_PER_GROUP);
            let Some(record) = self.take_if_full(place).await else { continue };
            let node = self.random.random_range(0..self.shared.nodes.len());
            let call = self.choose(record.key);
            let answered = match call {
                None => self.ask_again(node).await,
                Some(call) => self.ask(node, &record, call).await,
            };
            self.shared.asking(record.key, false);
            if !answered {
                tokio::time::sleep(PAUSE).await;
            }
        }
    }

    /// The record in a slot, for a new call. A record that has reached its call limit is replaced first.
    async fn take_if_full(&mut self, place: usize) -> Option<Record> {
        let shared = self.shared.clone();
        let record = {
            let mut places = lock(&shared.places);
            let record = places[place].clone();
            if record.as_ref().is_some_and(|record| shared.is_full(record.key)) {
                places[place] = None;
            } else if let Some(record) = record {
                shared.asking(record.key, true);
                return Some(record);
            }
            record
        };
        match record {
            Some(record) => {
                // At the end of the run the channel is closed, and open records are checked as a whole.
                let _ = shared.closed.send(Some(record));
                self.fill(place).await;
            }
            // Another client is replacing it.
            None => tokio::time::sleep(PAUSE).await,
        }
        None
    }

    /// Puts a new record into a slot, retrying for as long as it takes.
    async fn fill(&mut self, place: usize) {
        while !self.shared.over.load(Ordering::Relaxed) {
            let key = self.shared.new_key();
            let node = self.random.random_range(0..self.shared.nodes.len());
            if let Some(person) = self.create(node, key).await {
                lock(&self.shared.places)[place] = Some(Record { key, person });
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Chooses the next call; `None` means to retry the last acknowledged write.
    fn choose(&mut self, key: u32) -> Option<Call> {
        let (revision, found) = self.seen.get(&key).copied().unwrap_or_default();
        Some(match self.random.random_range(0..14) {
            0..3 => Call::Patch { value: self.shared.value() },
            3 if revision > 0 => Call::PatchIf { value: self.shared.value(), revision, found },
            4 => Call::Stale { bound_ms: BOUND_MS },
            5 => Call::AtLeast { revision: self.newest },
            6 | 7 if found > 0 => Call::Verify { value: found },
            8 | 9 => Call::AsOf { instant_ms: self.instant(key) },
            10 if self.done.as_ref().is_some_and(|done| done.since.elapsed() < RETRY_WINDOW) => return None,
            _ => Call::Read,
        })
    }

    /// The time for an AS_OF read: either now, or a time that was read before, for which the result must not have changed.
    fn instant(&mut self, key: u32) -> u64 {
        let now_ms = dancu_runtime::machine::now_ms();
        match self.instants.get(&key) {
            Some(asked)
                if now_ms.saturating_sub(*asked) < SAME_INSTANT_MS && self.random.random_ratio(2, 3) =>
            {
                *asked
            }
            _ => {
                self.instants.insert(key, now_ms);
                now_ms
            }
        }
    }

    /// Records a call and its result in the history.
    fn note(&mut self, key: u32, start: u64, call: Call, answer: Answer) {
        let end = if answer == Answer::Unknown { NEVER } else { self.shared.now() };
        self.shared.add(Operation { key, process: self.process, start, end, call, answer });
        match (call, answer) {
            (
                Call::Create { value } | Call::Patch { value } | Call::PatchIf { value, .. },
                Answer::Wrote { revision },
            ) => {
                self.seen.insert(key, (revision, value));
                self.newest = self.newest.max(revision);
            }
            (_, Answer::Saw { revision, value, at, .. }) => {
                self.seen.insert(key, (revision, value));
                self.newest = self.newest.max(at);
            }
            (_, Answer::Unknown) => self.process = self.shared.process(),
            _ => {}
        }
        while self.seen.len() > SEEN {
            self.seen.pop_first();
        }
        while self.instants.len() > SEEN {
            self.instants.pop_first();
        }
    }
}
