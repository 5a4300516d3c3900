//! The workload's records, each with the history of the calls on it. When a record reaches the maximum number of calls, clients
//! start no new calls on it. Once the calls in flight have ended, its history is checked for linearizability, and then truncated
//! to the calls that a later response could contradict (see `check::window`).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use dancu_proto::registry::PersonKey;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::sync::mpsc::UnboundedReceiver;

use super::super::check::history::{Call, Operation};
use super::super::check::{judge, window};
use super::{PAUSE, Record, Shared, WorkloadClient, lock};

/// A history that failed the check.
pub struct Wrong {
    /// The record.
    pub key: u32,
    /// The violation.
    pub what: String,
    /// All checked calls.
    pub operations: Vec<Operation>,
}

/// The results of the checks so far.
#[derive(Default)]
pub struct Judged {
    /// The violations, with the histories of the first few.
    pub wrong: Vec<Wrong>,
    /// Records whose search was abandoned.
    pub given_up: usize,
    /// Records whose histories were truncated.
    pub cut: usize,
}

/// The maximum number of failing histories to keep.
const SHOWN: usize = 20;

/// The state of one record's history.
#[derive(Default)]
pub(super) struct History {
    pub(super) operations: Vec<Operation>,
    /// The number of calls in flight.
    asking: u32,
}

impl Shared {
    pub(super) fn new_key(&self) -> u32 {
        lock(&self.people).push(PersonKey::default());
        let mut history = lock(&self.history);
        history.push(History::default());
        u32::try_from(history.len() - 1).unwrap()
    }

    /// Counts the start or the end of a call on a record.
    pub(super) fn asking(&self, key: u32, begins: bool) {
        let asking = &mut lock(&self.history)[key as usize].asking;
        *asking = if begins { *asking + 1 } else { *asking - 1 };
    }

    fn is_quiet(&self, key: u32) -> bool {
        lock(&self.history)[key as usize].asking == 0
    }

    /// Checks a closed record, and truncates its history.
    fn cut(&self, key: u32) {
        let mut operations = std::mem::take(&mut lock(&self.history)[key as usize].operations);
        let found = judge(&operations);
        let mut judged = lock(&self.judged);
        judged.given_up += usize::from(found.gave_up);
        // A failing history is not truncated, and is checked again at the end.
        if found.broken.is_none()
            && let Some(kept) = window::keep(&operations)
        {
            judged.cut += 1;
            operations = kept;
        }
        if let Some(what) = found.broken {
            judged.note(Wrong { key, what, operations: operations.clone() });
        }
        // Acknowledged writes may have been retried in the meantime.
        let history = &mut lock(&self.history)[key as usize].operations;
        operations.append(history);
        *history = operations;
    }
}

impl Judged {
    /// Adds a violation.
    pub fn note(&mut self, wrong: Wrong) {
        if self.wrong.len() < SHOWN && self.wrong.iter().all(|known| known.key != wrong.key) {
            self.wrong.push(wrong);
        }
    }
}

/// Closes replaced records until the run ends. Records that are still open at the end are checked in full.
pub(super) async fn close(shared: Arc<Shared>, mut closed: UnboundedReceiver<Option<Record>>) {
    let mut asker = WorkloadClient::new(shared.clone(), 0, ChaCha8Rng::seed_from_u64(0));
    while let Some(Some(record)) = closed.recv().await {
        loop {
            if shared.over.load(Ordering::Relaxed) {
                return;
            }
            let node = asker.random.random_range(0..shared.nodes.len());
            if shared.is_quiet(record.key) && asker.ask(node, &record, Call::Read).await {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
        if shared.whole.load(Ordering::Relaxed) {
            continue;
        }
        let (shared, key) = (shared.clone(), record.key);
        tokio::task::spawn_blocking(move || shared.cut(key)).await.unwrap();
    }
}
