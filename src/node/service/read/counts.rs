//! Reads for statistics. Their responses contain no individual people, so these methods add nobody to the audit record.

use std::sync::Arc;

use dancu_proto::store::PersonRow;

use super::AuthorizedView;
use crate::raft::{AsOf, ChangeScan, ReadError, ScanLimit};

/// The most versions of one record that a count reads. It bounds memory, and is far more than a life produces.
const MAX_VERSIONS: usize = 10_000;

impl AuthorizedView {
    /// The view for counts. Exact counts of single revisions would reveal a protected person's province, so they place the person
    /// nowhere unless the caller sees through protections. Rounded and suppressed counts include everybody, because a cell that
    /// changed with a protection would reveal more than one that stays the same.
    pub fn for_counts(self, is_exact: bool) -> Self {
        let is_veiled = is_exact && !self.permissions.sees_protected();
        let (state, now) = (self.state.for_counts(is_veiled), self.now.map(|now| now.for_counts(is_veiled)));
        Self { state, now, ..self }
    }

    /// Whether counts in this view leave out the whereabouts of protected people.
    pub fn redacts_counts(&self) -> bool {
        self.state.redacts_counts()
    }

    /// The revision, after `after`, up to which no protection has changed; `None` if one has.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn same_redactions_until(&self, after: u64, limit: ScanLimit) -> Result<Option<u64>, ReadError> {
        self.state.same_redactions_until(after, limit)
    }

    /// The current revision, which may be later than the one that this view reads at.
    pub fn newest_revision(&self) -> u64 {
        self.state.newest_revision()
    }

    /// Returns the changes after revision `after`, up to `until`. The registry must have reached `until` when this view
    /// was created.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn changes_between(
        &self,
        after: u64,
        until: u64,
        limit: ScanLimit,
    ) -> Result<Arc<ChangeScan>, ReadError> {
        Ok(self.state.clone().at_newest().at(AsOf::Revision(until))?.changes_after(after, limit)?.scan)
    }

    /// Returns the versions of a record before a revision, newest first, as far as they have not been compacted.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn versions_before(&self, uid: u64, revision: u64) -> Result<Vec<PersonRow>, ReadError> {
        Ok(self.state.history(uid, revision, MAX_VERSIONS, usize::MAX)?.0)
    }

    /// Returns the last revision at a point in time, which must not be later than this view.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn revision_at(&self, instant_ms: u64) -> Result<u64, ReadError> {
        Ok(self.state.clone().at(AsOf::Instant(instant_ms))?.revision())
    }
}
