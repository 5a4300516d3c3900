//! Replaces the tail of a copy that is damaged or cannot be opened. Its records are then fetched again, like new ones.

use super::Archive;
use crate::audit::log::mark::{Mark, Records};
use crate::audit::log::{segments, tree};
use crate::audit::sealed::SealedSegments;
use crate::audit::{AuditError, ClosedReason, checkpoint, folder};
use crate::storage::error::StorageError;
use crate::storage::files::{fsync_dir, remove};
use crate::storage::mark::Promised as _;
use crate::storage::ranges::Ranges;

impl Archive {
    /// Why a copy cannot be opened or accepts no records; `None` if it is usable. Blocks.
    #[doc(hidden)]
    pub fn failure(&self, node_id: u64) -> Option<String> {
        match self.copy(node_id) {
            Ok(copy) => copy.lock().bad.as_ref().map(|bad| bad.reason.clone()),
            Err(error) => Some(error.to_string()),
        }
    }

    /// True if a copy cannot be opened, although there is disk space. Blocks.
    #[doc(hidden)]
    pub fn is_broken(&self, node_id: u64) -> bool {
        self.copy(node_id).is_err() && !self.awaits_disk_space(node_id)
    }

    /// The records that a copy may have in its tail and nowhere else. The copy need not be usable. Blocks.
    ///
    /// # Errors
    /// If its directory cannot be read.
    #[doc(hidden)]
    pub fn only_in_tail(&self, node_id: u64) -> Result<Ranges, StorageError> {
        if let Ok(Some(log)) = self.segments(node_id) {
            return Ok(log.held().without(&log.sealed().held()));
        }
        let folder = folder(&self.data, node_id);
        let firsts = segments::list(&folder)?;
        let (Some(first), Some(last)) = (firsts.first(), firsts.last()) else { return Ok(Ranges::default()) };
        let size = Mark::open(&folder).ok().flatten().map_or(last + 1, |mark| mark.promise().0);
        Ok(Ranges::from(*first..size).without(&SealedSegments::open(&folder, &self.files)?.held()))
    }

    /// Deletes the tail of a copy, and keeps its sealed segments. Blocks.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn reset_tail(&self, node_id: u64) -> Result<(), AuditError> {
        let mut copies = self.copies.lock();
        if let Some(Ok(copy)) = copies.remove(&node_id) {
            copy.lock().bad =
                Some(ClosedReason { reason: "it has been replaced".to_owned(), is_full: false });
        }
        // After a crash between these steps, the copy cannot be opened, and is reset again.
        let folder = folder(&self.data, node_id);
        let tail = segments::list(&folder)?.into_iter().rev().map(segments::name);
        for name in tail.chain([checkpoint::FILE, tree::FILE, Records::FILE].map(str::to_owned)) {
            remove(&folder.join(name))?;
        }
        Ok(fsync_dir(&folder)?)
    }
}
