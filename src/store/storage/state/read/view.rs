//! Reads the state machine's database through a *view*, which shows the data as of one revision.
//!
//! The tables keep every version of a record, so a consistent view needs no RocksDB snapshot. A view is just a revision number,
//! and a read through it returns the newest version up to that revision. Later writes are invisible to it. A read of past data
//! simply uses a view at an earlier revision. If a read specifies a point in time, that time is first converted to a revision
//! (see the `instant` module).
//!
//! For example, suppose that a record was written at revisions 4, 9 and 12. A view at revision 12 reads the current version from
//! the `person` table. A view at revision 10 reads the version of revision 9 from the `history` table. A view at revision 3 finds
//! no record.
//!
//! The `alias` table is an index from identifiers, such as document numbers and names, to records. It is not versioned: it lists
//! everyone who ever had an identifier. A lookup therefore reads each listed person's record as of the view's revision, and
//! checks whether the person had the identifier at that revision.
//!
//! History compaction deletes old versions, including any that an existing view still needs. Every read therefore ends by
//! checking that the view's revision has not been compacted (`StateView::unless_compacted`). If it has, the read fails.

use std::fmt;
use std::sync::Arc;

use dancu_domain::command::{Alias, Counters, leads_to};
use dancu_domain::editions;
use dancu_domain::fields::Fields;
use dancu_domain::policy::budget::GuessesKey;
use dancu_domain::policy::keys::{ConsentKey, ConsentOfKey};
use dancu_domain::policy::officers::OfficerReadsKey;
use dancu_domain::policy::{Policies, PolicyKey};
use dancu_domain::rows::RowKey;
use dancu_proto::registry::ConsentRecord;
use dancu_proto::store::{GuessRow, HolderRow, OfficerReadsRow, PersonRow, policy_row};
use dancu_runtime::reads;

use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::tables::position::{FirstRevision, Position};
use crate::storage::state::tables::{
    Row, Table, checked_row, consents_of, decode_as, holder_prefix, id_key, id_of, partial, policy_key,
    record, version_of,
};

/// The position at which to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AsOf {
    /// After the change that made this revision, and before the next.
    Revision(u64),
    /// After the last write at or before this time, in milliseconds since 1970-01-01T00:00:00Z, according to the timestamps that
    /// leaders assigned. Writes that this view does not include yet may still get its [`StateView::time_ms`] or a later
    /// timestamp.
    Instant(u64),
}

/// The reason why a view cannot be moved to the requested position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AsOfError {
    /// The registry, as far as this view includes it, has not reached the revision.
    #[error("the registry is at revision {current} and has not reached the requested one")]
    RevisionFuture {
        /// Its current revision.
        current: u64,
    },
    /// The history at that position has been deleted.
    #[error(
        "the history before revision {} has been deleted: earlier revisions can no longer be read", first.revision
    )]
    RevisionCompacted {
        /// The start of the history.
        first: FirstRevision,
    },
    /// A predecessor of this cluster created the revision, and the change was lost with that cluster.
    #[error(
        "revision {revision} was lost with an earlier cluster: the last one taken over from it is {last}"
    )]
    RevisionLost {
        revision: u64,
        /// The last revision that was kept.
        last: u64,
    },
}

/// The reason why a read failed.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// Versions that the view needs were deleted while it was in use.
    #[error(transparent)]
    AsOf(#[from] AsOfError),
    /// A disk failure.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// The state at one revision. A view is owned and cheap to create and clone, and it blocks neither writes nor compaction. It
/// keeps the files of its generation on disk, so hold it only for the duration of a request.
#[derive(Clone)]
pub struct StateView {
    pub(crate) generation: Arc<Generation>,
    revision: u64,
    log_index: u64,
    time_ms: u64,
    level: u32,
    /// The fields to decode of a current record.
    pub(crate) fields: Fields,
    /// True if the summary of a record may stand in for it.
    accepts_summaries: bool,
    policies: Arc<Policies>,
}

impl StateView {
    pub(crate) fn new(generation: Arc<Generation>, position: &Position) -> Self {
        let Counters { revision, time_ms, level, .. } = position.counters;
        let policies = position.policies.clone();
        let log_index = position.index().unwrap_or(0);
        Self {
            generation,
            revision,
            log_index,
            time_ms,
            level,
            fields: Fields::ALL,
            accepts_summaries: false,
            policies,
        }
    }

    /// All agencies, procedures and policies at the creation of the view. Always the current ones, even for a view of the past.
    pub fn policies(&self) -> &Arc<Policies> {
        &self.policies
    }

    /// The current value of a key of the policy table.
    #[doc(hidden)]
    pub fn row<K: RowKey>(&self, key: &K) -> Result<Option<K::Value>, StorageError> {
        key.read_with(|key| self.policy_row(key))
    }

    /// Like [`StateView::row`], for an untyped key.
    #[doc(hidden)]
    pub fn policy_row(&self, key: &PolicyKey) -> Result<Option<policy_row::Row>, StorageError> {
        self.generation.row(&policy_key(key))?.map(|stored| checked_row(key, stored)).transpose()
    }

    /// The current state of a consent, even for a view of the past, so that a withdrawal always counts.
    ///
    /// # Errors
    /// Disk failures.
    pub fn consent(&self, id: &str) -> Result<Option<ConsentRecord>, StorageError> {
        self.row(&ConsentKey(id))
    }

    /// The current state of a person's consents, by id; like [`StateView::consent`].
    ///
    /// # Errors
    /// Disk failures.
    pub fn consents_of(&self, uid: u64) -> Result<Vec<ConsentRecord>, StorageError> {
        reads::cache_first(|| {
            let mut consents = Vec::new();
            for row in self.generation.rows_with(Table::Policy, &consents_of(uid)) {
                consents.push(decode_as::<ConsentOfKey>(&row?.1)?);
            }
            Ok(consents)
        })
    }

    /// The agency's failed verification attempts for a person.
    ///
    /// # Errors
    /// Disk failures.
    pub fn guesses(&self, agency: &str, uid: u64) -> Result<Option<GuessRow>, StorageError> {
        self.row(&GuessesKey { agency, uid })
    }

    /// The people whom an officer has read under a policy.
    ///
    /// # Errors
    /// Disk failures.
    pub fn officer_reads(&self, key: &PolicyKey) -> Result<Option<OfficerReadsRow>, StorageError> {
        Ok(self.policy_row(key)?.and_then(OfficerReadsKey::from_row))
    }

    /// False if the agency has certainly not exhausted its guess budget for this person. Reads no row.
    pub fn may_have_spent(&self, agency: &str, uid: u64) -> bool {
        self.generation.may_have_spent(agency, uid)
    }

    /// The registry's revision of this view.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Index of the last applied log entry at the creation of the view.
    pub fn log_index(&self) -> u64 {
        self.log_index
    }

    /// The time of the last applied batch at the creation of the view, in milliseconds since 1970-01-01T00:00:00Z.
    pub fn time_ms(&self) -> u64 {
        self.time_ms
    }

    /// The [cluster version](dancu_domain::level) when the view was created. It determines the codes in all records, including
    /// past versions.
    pub fn level(&self) -> u32 {
        self.level
    }

    /// Decodes a current or historical row, and converts its record to this view's cluster version.
    pub(crate) fn decoded(&self, value: &[u8]) -> Result<PersonRow, StorageError> {
        partial::decode(value, self.fields).map(|row| self.converted(row))
    }

    fn converted(&self, row: PersonRow) -> PersonRow {
        editions::translated(row, self.level, self.fields)
    }

    /// The same view at an earlier position.
    ///
    /// # Errors
    /// `RevisionFuture` for a revision above its own, `RevisionCompacted` for a position whose history has been deleted,
    /// `RevisionLost`; disk failures.
    pub fn at(self, point: AsOf) -> Result<Self, ReadError> {
        let moved = match point {
            AsOf::Revision(revision) if revision > self.revision => {
                return Err(AsOfError::RevisionFuture { current: self.revision }.into());
            }
            AsOf::Revision(revision) => {
                self.exists(revision)?;
                Self { revision, ..self }
            }
            // The view includes nothing written later.
            AsOf::Instant(instant_ms) if instant_ms >= self.time_ms => self,
            AsOf::Instant(instant_ms) => {
                let revision = reads::cache_first(|| self.generation.revision_at(instant_ms))?;
                let first = self.generation.first();
                if instant_ms < first.at_ms {
                    return Err(AsOfError::RevisionCompacted { first }.into());
                }
                Self { revision: revision.min(self.revision), ..self }
            }
        };
        moved.check_not_compacted()?;
        Ok(moved)
    }

    /// Checks that a revision was not lost with an earlier cluster.
    ///
    /// # Errors
    /// `RevisionLost`.
    pub fn exists(&self, revision: u64) -> Result<(), AsOfError> {
        let last = self.policies.last_before_lost(revision);
        last.map_or(Ok(()), |last| Err(AsOfError::RevisionLost { revision, last }))
    }

    /// The same view with only these fields and those that identify a record. Other fields may be missing in its records.
    pub fn of_fields(self, fields: Fields) -> Self {
        Self { fields, ..self }
    }

    /// The same view for a reader that needs neither the house and street of an address, nor the date of the last move, nor the
    /// metadata of a row. It is served from the projection if that has the view's fields.
    #[doc(hidden)]
    #[must_use]
    pub fn accepting_summaries(self) -> Self {
        Self { accepts_summaries: true, ..self }
    }

    /// The fields that this view decodes.
    #[doc(hidden)]
    pub fn fields(&self) -> Fields {
        self.fields
    }

    /// Returns the result of a read, unless compaction may have deleted something that this view needs.
    pub(crate) fn unless_compacted<T>(&self, found: T) -> Result<T, ReadError> {
        self.check_not_compacted()?;
        Ok(found)
    }

    fn check_not_compacted(&self) -> Result<(), AsOfError> {
        let first = self.generation.first();
        if self.revision < first.revision {
            return Err(AsOfError::RevisionCompacted { first });
        }
        Ok(())
    }

    /// The people with an alias at this view, by uid: at most `limit`.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<PersonRow>, ReadError> {
        let view = self.clone().of_fields(alias.fields().iter().fold(self.fields, |all, it| all.with(*it)));
        reads::cache_first(|| {
            let mut holders = Vec::new();
            for holder in self.all_holders(alias) {
                if holders.len() == limit {
                    break;
                }
                if let Some(row) = view.person(holder?.0)?
                    && leads_to(alias, record(&row)?)
                {
                    holders.push(row);
                }
            }
            self.unless_compacted(holders)
        })
    }

    /// All past and present holders of an alias, by uid.
    pub(crate) fn holder_rows(&self, alias: &Alias) -> Result<Vec<(u64, HolderRow)>, StorageError> {
        reads::cache_first(|| self.all_holders(alias).collect())
    }

    fn all_holders(&self, alias: &Alias) -> impl Iterator<Item = Result<(u64, HolderRow), StorageError>> {
        let prefix = holder_prefix(alias);
        self.generation.holders(alias).filter_map(move |row| {
            let (key, value) = match row {
                Ok(row) => row,
                Err(error) => return Some(Err(error)),
            };
            // A different length means a different, longer number.
            let uid = id_of(Table::Alias, &key[prefix.len()..]).ok()?;
            Some(HolderRow::from_value(&value).map(|row| (uid, row)))
        })
    }

    /// A person's version at this view; `None` if there was none. Does not follow merges.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn person(&self, uid: u64) -> Result<Option<PersonRow>, ReadError> {
        Ok(self.boxed_person(uid)?.map(|row| *row))
    }

    /// Like [`StateView::person`]. A row has more than a kilobyte, which every move would otherwise copy.
    pub(crate) fn boxed_person(&self, uid: u64) -> Result<Option<Box<PersonRow>>, ReadError> {
        if self.accepts_summaries
            && let Some(mut row) = self.generation.projection.person(uid, self.fields)
            && version_of(&row)?.1 <= self.revision
        {
            if self.fields.has(dancu_proto::registry::PersonField::Nationalities) {
                *row = self.converted(*row);
            }
            return self.unless_compacted(Some(row));
        }
        let value = self.generation.value(Table::Person, &id_key(uid))?;
        let version = match value.map(|value| partial::decode(&value, self.fields)).transpose()? {
            Some(row) if version_of(&row)?.1 <= self.revision => Some(row),
            Some(_) => reads::cache_first(|| self.earlier(uid, self.revision, 1, usize::MAX))?.0.pop(),
            None => None,
        };
        self.unless_compacted(version.map(|row| Box::new(self.converted(row))))
    }

    /// The versions of a record, newest first, and whether there are older ones. Returns at most `limit` versions, and stops
    /// once they reach `max_bytes`. Only versions before revision `before_revision`, unless it is 0. Deleted versions are not
    /// included.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn history(
        &self,
        uid: u64,
        before_revision: u64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<(Vec<PersonRow>, bool), ReadError> {
        let newest =
            if before_revision == 0 { self.revision } else { self.revision.min(before_revision - 1) };
        let Some(current) = self.generation.row::<PersonRow>(&id_key(uid))? else {
            return Ok((Vec::new(), false));
        };
        let current_revision = version_of(&current)?.1;
        let mut versions = Vec::new();
        // The current row may have moved to the history since it was read, so only older versions are read there.
        let older = newest.min(current_revision.saturating_sub(1));
        if current_revision <= newest {
            versions.push(current);
        }
        let rest = (limit + 1).saturating_sub(versions.len());
        let (earlier, cut) = self.earlier(uid, older, rest, max_bytes)?;
        versions.extend(earlier);
        let more = cut || versions.len() > limit;
        versions.truncate(limit);
        self.unless_compacted((versions.into_iter().map(|row| self.converted(row)).collect(), more))
    }

    /// Reads versions from the history table, starting at revision `newest` and going back. Also returns whether `max_bytes` cut
    /// the list short.
    fn earlier(
        &self,
        uid: u64,
        newest: u64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<(Vec<PersonRow>, bool), StorageError> {
        let (mut versions, mut bytes) = (Vec::new(), 0);
        for row in self.generation.versions(uid, newest) {
            if versions.len() == limit {
                break;
            }
            let value = row?.1;
            if bytes >= max_bytes {
                return Ok((versions, true));
            }
            bytes += value.len();
            versions.push(PersonRow::from_value(&value)?);
        }
        Ok((versions, false))
    }
}

impl fmt::Debug for StateView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateView").field("revision", &self.revision).finish_non_exhaustive()
    }
}
