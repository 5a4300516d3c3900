//! The position of the state machine in the log, and the values of the replicated counters at that position. Examples of these
//! counters are the revision and the next uid (internal person id).

use std::ops::Deref;
use std::sync::Arc;

use dancu_domain::command::Counters;
use dancu_domain::policy::Policies;
use dancu_proto::store::{self, Applied, LogId, StoredMembership};
use dancu_sha256::Sha256;

use super::chain::StateHash;
use super::{APPLIED_KEY, MEMBERSHIP_KEY, Row, Table};
use crate::storage::error::StorageError;

/// The start of the history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FirstRevision {
    /// The earliest revision that can be read with AS_OF; 0 before the first compaction.
    pub revision: u64,
    /// The earliest time that can be read, which is the time of that revision, in milliseconds since 1970-01-01T00:00:00Z.
    pub at_ms: u64,
}

/// The state machine's position and counters. Cheap to clone.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Position {
    /// The last entry applied.
    pub log_id: Option<LogId>,
    /// The last membership applied.
    pub membership: Option<Arc<StoredMembership>>,
    /// All agencies, procedures and policies.
    pub policies: Arc<Policies>,
    /// The counters for `decide`.
    pub counters: Counters,
    /// The start of the history.
    pub first: FirstRevision,
    /// SHA-256 chain over every applied entry and every row that it wrote; 32 zeros before the first entry.
    pub chain_hash: [u8; 32],
    /// The latest comparison point (see `chain`): a log index and the chain hash after it.
    pub point: Option<(u64, [u8; 32])>,
    /// The dancu release that raised the cluster version; empty if unknown.
    pub raised_by: Arc<str>,
    /// The number of records in the write log (see `writes`).
    pub recorded_writes: u64,
}

impl Position {
    /// The position before the first entry: node ids and uids start at 1.
    fn start() -> Applied {
        Applied { next_person_uid: 1, next_node_id: 1, chain_hash: vec![0; 32].into(), ..Applied::default() }
    }

    /// Reads the position, including the membership, from the meta table; `None` if there is none. `row` looks up a key in that
    /// table.
    pub fn read<V: Deref<Target = [u8]>>(
        row: impl Fn(&[u8]) -> Result<Option<V>, StorageError>,
    ) -> Result<Option<Applied>, StorageError> {
        let Some(applied) = row(APPLIED_KEY)? else { return Ok(None) };
        let applied = Applied::from_value(&applied)?;
        StorageError::check_level("the state of this node", applied.level, &applied.raised_by)?;
        let membership =
            row(MEMBERSHIP_KEY)?.map(|value| StoredMembership::from_value(&value)).transpose()?;
        Ok(Some(Applied { membership, ..applied }))
    }

    /// Builds the position from the content of the meta table and the policy table.
    pub fn new(applied: Option<Applied>, policies: Policies) -> Result<Self, StorageError> {
        let applied = applied.unwrap_or_else(Self::start);
        let chain_hash = applied.chain_hash.as_ref().try_into();
        Ok(Self {
            log_id: applied.log_id,
            membership: applied.membership.map(Arc::new),
            policies: Arc::new(policies),
            counters: Counters {
                revision: applied.revision,
                next_person_uid: applied.next_person_uid,
                next_node_id: applied.next_node_id,
                time_ms: applied.time_ms,
                persons: applied.persons,
                level: applied.level,
            },
            first: FirstRevision { revision: applied.first_revision, at_ms: applied.first_revision_at_ms },
            raised_by: applied.raised_by.into(),
            recorded_writes: applied.recorded_writes,
            point: applied.compared_hash.as_ref().try_into().ok().map(|hash| (applied.compared_index, hash)),
            chain_hash: chain_hash
                .map_err(|_| StorageError::corrupt(Table::Meta.row(), "the chain hash is not 32 bytes"))?,
        })
    }

    /// The row of the meta table: everything except the membership.
    pub fn to_row(&self) -> Applied {
        Applied {
            log_id: self.log_id,
            membership: None,
            revision: self.counters.revision,
            next_person_uid: self.counters.next_person_uid,
            next_node_id: self.counters.next_node_id,
            time_ms: self.counters.time_ms,
            chain_hash: self.chain_hash.to_vec().into(),
            persons: self.counters.persons,
            level: self.counters.level,
            first_revision: self.first.revision,
            first_revision_at_ms: self.first.at_ms,
            raised_by: self.raised_by.to_string(),
            recorded_writes: self.recorded_writes,
            compared_index: self.point.map_or(0, |(index, _)| index),
            compared_hash: self.point.map_or_else(Default::default, |(_, hash)| hash.to_vec().into()),
        }
    }

    /// The counters in the form that a log entry carries.
    pub fn to_counters(&self) -> store::Counters {
        let Counters { revision, next_person_uid, next_node_id, time_ms, persons, level } = self.counters;
        store::Counters {
            revision,
            next_person_uid,
            next_node_id,
            time_ms,
            persons,
            level,
            first_revision: self.first.revision,
            first_revision_at_ms: self.first.at_ms,
            raised_by: self.raised_by.to_string(),
            recorded_writes: self.recorded_writes,
        }
    }

    /// The hash of the state. It covers the counters too, because a leader with a wrong counter would assign a number twice.
    pub fn hash(&self) -> StateHash {
        let Counters { revision, next_person_uid, next_node_id, time_ms, persons, level } = self.counters;
        let FirstRevision { revision: first, at_ms } = self.first;
        let counters =
            [revision, next_person_uid, next_node_id, time_ms, persons, level.into(), first, at_ms];
        let digest = Sha256::digest(counters.map(u64::to_be_bytes).as_flattened());
        let counters = digest.first_chunk().map_or(1, |first| u64::from_be_bytes(*first).max(1));
        StateHash { chain: self.chain_hash, counters }
    }

    /// True if both positions have the same state.
    pub fn is_alike(&self, other: &Self) -> bool {
        let facts = |it: &Self| (it.chain_hash, it.to_counters());
        facts(self) == facts(other)
    }

    /// Sets the counters to those of a log entry. Fails, naming the counter, if one of them would decrease.
    pub fn set_counters(&mut self, new: &store::Counters) -> Result<(), &'static str> {
        let now = self.to_counters();
        for (decreases, why) in [
            (new.revision < now.revision, "the revision would go back"),
            (new.next_person_uid < now.next_person_uid, "a person's uid would be reused"),
            (new.next_node_id < now.next_node_id, "a node's id would be reused"),
            (new.time_ms < now.time_ms, "the time would go back"),
            (new.level < now.level, "the cluster version would decrease"),
            (new.first_revision < now.first_revision, "the history would begin earlier"),
            (new.recorded_writes < now.recorded_writes, "an audit record would be overwritten"),
        ] {
            if decreases {
                return Err(why);
            }
        }
        let store::Counters { revision, next_person_uid, next_node_id, time_ms, persons, level, .. } = *new;
        self.counters = Counters { revision, next_person_uid, next_node_id, time_ms, persons, level };
        self.first = FirstRevision { revision: new.first_revision, at_ms: new.first_revision_at_ms };
        self.recorded_writes = new.recorded_writes;
        if *new.raised_by != *self.raised_by {
            self.raised_by = new.raised_by.as_str().into();
        }
        Ok(())
    }

    /// Raises the cluster version to `level`, unless it is already that high.
    pub fn raise_level(&mut self, level: u32, raised_by: &str) {
        if level > self.counters.level {
            self.counters.level = level;
            self.raised_by = raised_by.into();
        }
    }

    /// The whole position.
    pub fn to_applied(&self) -> Applied {
        Applied { membership: self.membership.as_deref().cloned(), ..self.to_row() }
    }

    /// Index of the last entry applied.
    pub fn index(&self) -> Option<u64> {
        self.log_id.map(|id| id.index)
    }
}
