//! Generates the script of a crash test from a seed. A script has two parts: the log entries that the cluster commits
//! (`history`), and a random sequence of actions by one node, such as appending those entries, applying them, or restarting.

use bytes::Bytes;
use dancu_proto::store::entry::Payload;
use dancu_proto::store::{Blank, Entry, LogId, Vote};
use prost::Message;
use rand::{RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::storage::log::LogEntry;
use crate::storage::state::tests::{compacting, random_log};

/// An action. Each one changes the log at most once.
#[derive(Clone, Debug)]
pub(super) enum Action {
    /// Append entries and wait until they are acknowledged.
    Append(Vec<LogEntry>),
    /// Remove the entries after this one.
    Truncate(Option<LogId>),
    /// Save a vote for a term and wait until it is acknowledged.
    Vote(u64),
    /// Save the commit position.
    Committed(LogId),
    /// Apply the entries up to and including this index.
    Apply(u64),
    /// Build a snapshot of the state at this entry, and purge the log up to it.
    Snapshot(LogId),
    /// Receive the other node's snapshot at this entry, install it and purge the log up to it.
    Install(LogId),
    /// Close both stores and reopen them.
    Restart,
}

/// The history that the cluster has committed, and the actions of one node.
pub(super) struct Script {
    pub(super) history: Vec<Entry>,
    pub(super) acts: Vec<Action>,
}

/// The expected content of the log.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct LogModel {
    pub(super) entries: Vec<LogEntry>,
    pub(super) purged: Option<LogId>,
    pub(super) vote: Option<Vote>,
}

impl LogModel {
    /// Updates the model with the next action.
    fn act(&mut self, act: &Action) {
        match act {
            Action::Append(entries) => self.entries.extend(entries.iter().cloned()),
            Action::Truncate(last) => {
                let keep = last.map(|id| id.index);
                self.entries.retain(|entry| Some(entry.id.index) <= keep);
            }
            Action::Vote(term) => self.vote = Some(vote(*term)),
            Action::Snapshot(id) | Action::Install(id) => {
                self.entries.retain(|entry| entry.id.index > id.index);
                self.purged = Some(*id);
            }
            Action::Committed(_) | Action::Apply(_) | Action::Restart => {}
        }
    }
}

pub(super) fn vote(term: u64) -> Vote {
    Vote { term, node_id: 1, committed: false }
}

/// An entry in the form stored in the log.
pub(super) fn log_entry(entry: &Entry) -> LogEntry {
    LogEntry { id: entry.log_id.unwrap(), bytes: Bytes::from(entry.encode_to_vec()) }
}

impl Script {
    pub(super) fn new(seed: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let log = random_log(&mut rng, 120);
        let history = compacting(&mut rng, &log).entries;
        let mut writer = Writer { rng, history, acts: Vec::new(), next: 0, applied: None, term: 0 };
        for _round in 0..2 {
            writer.some();
            writer.apply();
            writer.snapshot();
            writer.some();
            writer.acts.push(Action::Restart);
            writer.some();
            writer.install();
        }
        writer.some();
        // Leave some entries for the continuation after the restart.
        assert!(writer.next + 10 < writer.history.len(), "the history is too short");
        Self { history: writer.history, acts: writer.acts }
    }

    /// The log after the first `acts` actions.
    pub(super) fn log_after(&self, acts: u64) -> LogModel {
        let mut model = LogModel::default();
        for act in self.acts.iter().take(usize::try_from(acts).unwrap()) {
            model.act(act);
        }
        model
    }

    /// The snapshots of the other node that the script installs.
    pub(super) fn installed(&self) -> impl Iterator<Item = LogId> {
        self.acts.iter().filter_map(|act| if let Action::Install(id) = act { Some(*id) } else { None })
    }
}

struct Writer {
    rng: ChaCha8Rng,
    history: Vec<Entry>,
    acts: Vec<Action>,
    /// Index of the next entry to append.
    next: usize,
    /// Index of the last entry applied.
    applied: Option<usize>,
    term: u64,
}

impl Writer {
    fn id(&self, index: usize) -> LogId {
        self.history[index].log_id.unwrap()
    }

    /// Adds a few actions, including at least one append, one vote and one truncation.
    fn some(&mut self) {
        self.append();
        self.vote();
        self.junk();
        for _ in 0..self.rng.random_range(1..4) {
            match self.rng.random_range(0..6) {
                0..3 => self.append(),
                3 => self.apply(),
                4 => self.junk(),
                _ => {
                    let committed = self.id(self.next - 1);
                    self.acts.push(Action::Committed(committed));
                }
            }
        }
    }

    fn append(&mut self) {
        let count = self.rng.random_range(1..4);
        let entries = self.history[self.next..].iter().take(count).map(log_entry).collect();
        self.next += count;
        self.acts.push(Action::Append(entries));
    }

    fn vote(&mut self) {
        self.term += 1;
        self.acts.push(Action::Vote(self.term));
    }

    /// Appends entries from a leader that then loses its term. They are acknowledged, and truncated later.
    fn junk(&mut self) {
        let id = |index: usize| LogId { term: 0, leader_id: 9, index: index as u64 };
        let entry = |index| Entry { log_id: Some(id(index)), payload: Some(Payload::Blank(Blank {})) };
        let entries =
            (self.next..self.next + self.rng.random_range(1..4)).map(|index| log_entry(&entry(index)));
        self.acts.push(Action::Append(entries.collect()));
        if self.rng.random() {
            self.vote();
        }
        let keep = self.next.checked_sub(1).map(|last| self.id(last));
        self.acts.push(Action::Truncate(keep));
    }

    fn apply(&mut self) {
        let first = self.applied.map_or(0, |applied| applied + 1);
        if first < self.next {
            let upto = self.rng.random_range(first..self.next);
            self.applied = Some(upto);
            self.acts.push(Action::Apply(upto as u64));
        }
    }

    fn snapshot(&mut self) {
        if let Some(applied) = self.applied {
            let id = self.id(applied);
            self.acts.push(Action::Snapshot(id));
        }
    }

    fn install(&mut self) {
        let index = self.next + self.rng.random_range(0..8);
        (self.next, self.applied) = (index + 1, Some(index));
        let id = self.id(index);
        self.acts.push(Action::Install(id));
    }
}
