//! The *projection*: what a verification needs to know about every person, in memory. It has two parts, which share one budget:
//!
//! - `ids` maps each personal id to its uid. Every lookup by personal id uses it.
//! - `pages` maps each uid to the `summary` of its record. It has as many as fit beside the ids.
//!
//! The projection is exact, but may be incomplete: whatever it lacks is read from the tables. It lacks an entry that the
//! background load has not reached (see `warm_up`), that is unusually large, or for which there was no room. Once all ids are
//! loaded, and until one is refused, the projection also knows that an id is unassigned.
//!
//! # Consistency
//! The writer updates the projection after RocksDB, and before it publishes the new revision. Like a row, an entry may therefore be
//! newer than a reader's view, but never older. A projection belongs to one generation, so a snapshot starts with an empty one.
//!
//! The load reads rows that a concurrent write may replace. The writer therefore records every key that it writes, if only as
//! "look it up", and the load never changes an existing entry. Once a part has refused a key for lack of room, it refuses all new
//! keys, because the load might otherwise add an outdated row for the refused one.
//!
//! `recheck` keeps comparing the projection with the tables, and disables it at the first difference.

mod ids;
mod pages;
mod recheck;
mod summary;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use dancu_defects::{self as defect, Defect};
use dancu_domain::fields::Fields;
use dancu_proto::store::{PersonRow, PersonalIdRow};

use self::ids::IdIndex;
use self::pages::Pages;
use crate::storage::state::tables::{PERSONAL_IDS, Table, id_of};

/// The memory that is set aside for a person's id and summary, in bytes.
pub(crate) const BYTES_PER_PERSON: u64 = 100;

/// The projection of one generation.
pub(crate) struct Projection {
    ids: IdIndex,
    summaries: Pages,
    budget: Budget,
    is_disabled: AtomicBool,
    /// True while the background load runs.
    pub is_loading: AtomicBool,
    /// The uid at which the next recheck starts.
    next_recheck: AtomicU64,
}

/// Where an entry comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// The writer, whose entries replace any other.
    Write,
    /// The background load, whose entries may be outdated.
    Load,
}

/// The memory of a projection, in bytes.
struct Budget {
    limit: usize,
    used: AtomicUsize,
}

impl Budget {
    fn new(limit: usize) -> Self {
        Self { limit, used: AtomicUsize::new(0) }
    }

    /// Accounts for an allocation that changes its size. Returns false if there is no room for that.
    fn resize(&self, old: usize, new: usize) -> bool {
        let resized = |used: usize| Some(used - old + new).filter(|used| *used <= self.limit);
        self.used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, resized).is_ok()
    }
}

impl Projection {
    /// An empty projection that takes at most about this much memory.
    pub fn new(bytes: usize) -> Self {
        Self {
            ids: IdIndex::default(),
            summaries: Pages::new(),
            budget: Budget::new(bytes),
            is_disabled: AtomicBool::new(false),
            is_loading: AtomicBool::new(false),
            next_recheck: AtomicU64::new(0),
        }
    }

    /// Records that the load has read all personal ids.
    pub fn mark_ids_loaded(&self) {
        self.ids.mark_loaded();
    }

    /// The row of a personal id, or `Some(None)` if there is certainly none. `None` means that it must be looked up.
    pub fn personal_id(&self, number: &str) -> Option<Option<PersonalIdRow>> {
        self.ids.get(number.as_bytes()).filter(|_| !self.is_disabled())
    }

    /// These fields of a person's newest version, if the projection has them all. See [`summary`] for what is omitted.
    pub fn person(&self, uid: u64, fields: Fields) -> Option<Box<PersonRow>> {
        if self.is_disabled() || !summary::has(fields) {
            return None;
        }
        self.summaries.read(uid, |encoded| summary::decode(uid, encoded, fields))?
    }

    /// Records a row of any table, or its deletion.
    pub fn put(&self, table: Table, key: &[u8], value: Option<&[u8]>, source: Source) {
        if table == Table::Alias
            && let Some(number) = key.strip_prefix(PERSONAL_IDS)
        {
            self.ids.put(number, value, source, &self.budget);
        } else if table == Table::Person
            && let Ok(uid) = id_of(table, key)
        {
            let summary = value.and_then(summary::of);
            if !self.skips_update(uid, source) {
                self.summaries.put(uid, summary.as_deref(), source, &self.budget);
            }
        }
    }

    /// [`Defect::StaleProjection`]: true for the tenth update of a summary in this process.
    fn skips_update(&self, uid: u64, source: Source) -> bool {
        static UPDATES: AtomicU64 = AtomicU64::new(1);
        defect::has(Defect::StaleProjection)
            && source == Source::Write
            && self.summaries.read(uid, |_| ()).is_some()
            && UPDATES.fetch_add(1, Ordering::Relaxed) == 10
    }

    /// True if no further rows of a table are accepted.
    pub fn is_full(&self, table: Table) -> bool {
        if table == Table::Person { self.summaries.is_closed() } else { self.ids.is_full() }
    }

    /// True once a recheck has found a difference.
    pub fn is_disabled(&self) -> bool {
        self.is_disabled.load(Ordering::Relaxed)
    }

    /// The number of people who can be verified from memory.
    pub fn people(&self) -> u64 {
        if self.is_disabled() { 0 } else { self.summaries.len() }
    }

    /// The memory in use.
    pub fn bytes(&self) -> u64 {
        self.budget.used.load(Ordering::Relaxed) as u64
    }
}
