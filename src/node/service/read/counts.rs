//! Reads for statistics. Their responses contain no individual people, so these methods add nobody to the audit record.

use std::sync::Arc;

use super::LicensedView;
use crate::raft::{AsOf, ChangeScan, ReadError, ScanLimit};

impl LicensedView {
    /// The current revision, which may be later than the one that this view reads at.
    pub fn newest_revision(&self) -> u64 {
        self.now.as_ref().unwrap_or(&self.state).revision()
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
        let newest = self.now.as_ref().unwrap_or(&self.state);
        newest.clone().at(AsOf::Revision(until))?.changes_after(after, limit)
    }

    /// Returns the last revision at a point in time, which must not be later than this view.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn revision_at(&self, instant_ms: u64) -> Result<u64, ReadError> {
        Ok(self.state.clone().at(AsOf::Instant(instant_ms))?.revision())
    }
}
