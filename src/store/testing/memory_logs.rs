//! Audit logs in memory, for the tests of their copies and backups.

#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};

use dancu_proto::registry::{AccessRecord, AccessedPerson, Checkpoint};
use dancu_proto::store::AuditExcerpt;
use dancu_sha256::hex;

use crate::audit::Owner;
use crate::audit::checkpoint::Key;
use crate::audit::log::frame;
use crate::audit::merkle::{self, Frontier};
use crate::backup::BackupError;
use crate::backup::trail::{LogState, Logs, Manifest, TrailArchiver};
use crate::storage::codec;

/// A log in memory. Record `n` concerns the person with uid `n % 3 + 1`, and is made `n + 1` minutes after 1970.
pub struct MemoryLog {
    pub owner: Owner,
    key: Key,
    pub records: Vec<Vec<u8>>,
    pub checkpoints: Vec<Checkpoint>,
    /// The first record that has not been deleted.
    pub first: u64,
}

pub fn time_of(position: u64) -> u64 {
    (position + 1) * 60_000
}

impl MemoryLog {
    pub fn new(cluster_id: &str, node_id: u64) -> Self {
        let key = Key::open(tempfile::tempdir().unwrap().path(), true).unwrap();
        let owner = Owner { cluster_id: cluster_id.to_owned(), node_id };
        Self { owner, key, records: Vec::new(), checkpoints: Vec::new(), first: 0 }
    }

    pub fn size(&self) -> u64 {
        self.records.len() as u64
    }

    pub fn grow(&mut self, count: u64) -> &mut Self {
        for position in self.size()..self.size() + count {
            let persons = vec![AccessedPerson { uid: position % 3 + 1, ..AccessedPerson::default() }];
            let (node_id, time_ms) = (self.owner.node_id, time_of(position));
            let record = AccessRecord { node_id, position, time_ms, persons, ..AccessRecord::default() };
            self.records.push(codec::encode(&record));
        }
        self
    }

    pub fn sign(&mut self) -> &mut Self {
        let size = self.size();
        self.checkpoints.push(self.key.sign(&self.owner, &self.tree(size), time_of(size)));
        self
    }

    pub fn tree(&self, size: u64) -> Frontier {
        let mut tree = Frontier::default();
        self.records[..size as usize].iter().for_each(|bytes| tree.push(merkle::leaf(bytes), |_| ()));
        tree
    }

    pub fn excerpt(&self, first: u64, end: u64) -> AuditExcerpt {
        let among = self.checkpoints.iter().filter(|it| (first + 1..=end).contains(&it.size));
        AuditExcerpt {
            cluster_id: self.owner.cluster_id.clone(),
            node_id: self.owner.node_id,
            first,
            frontier: self.tree(first).to_bytes(),
            frames: frame::join(&self.records[first as usize..end as usize]).into(),
            checkpoints: among.cloned().collect(),
        }
    }
}

pub const ORIGIN: &str = "old";

/// The time of each listing, which is after all records.
pub const NOW_MS: u64 = 1_000_000_000;

/// The audit logs on the central nodes of a cluster.
#[derive(Default)]
pub struct Cluster {
    pub logs: BTreeMap<u64, MemoryLog>,
    pub former: BTreeSet<u64>,
}

impl Cluster {
    pub fn log(&mut self, node_id: u64) -> &mut MemoryLog {
        self.logs.entry(node_id).or_insert_with(|| MemoryLog::new(ORIGIN, node_id))
    }

    pub fn listing(&self) -> Manifest {
        let state = |(node_id, log): (&u64, &MemoryLog)| {
            let last = log.checkpoints.last().cloned().unwrap_or_default();
            let state = LogState {
                name: format!("node-{node_id}"),
                is_member: !self.former.contains(node_id),
                public_key: hex(&last.public_key),
                first: log.first,
                size: log.size(),
                signed: last.size,
                known: log.size(),
                known_at_ms: NOW_MS,
            };
            (*node_id, state)
        };
        Manifest { origin: ORIGIN.to_owned(), at_ms: NOW_MS, logs: self.logs.iter().map(state).collect() }
    }

    /// Runs rounds until the archive has everything.
    pub async fn archive(&self, archiver: &mut TrailArchiver) -> Result<(), BackupError> {
        for _ in 0..100 {
            if archiver.archive(self.listing(), self).await? {
                return Ok(());
            }
        }
        panic!("the archiver makes no progress");
    }
}

impl Logs for Cluster {
    async fn read(&self, node_id: u64, from: u64) -> Result<AuditExcerpt, String> {
        let log = &self.logs[&node_id];
        let first = from.max(log.first);
        Ok(log.excerpt(first, log.size().min(first + 25)))
    }
}
