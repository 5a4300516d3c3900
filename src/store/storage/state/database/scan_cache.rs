//! A cache of the last scans for changes, which change feeds share.

use std::collections::VecDeque;
use std::sync::Arc;

use dancu_domain::feed::PersonChange;
use dancu_domain::fields::Fields;
use parking_lot::Mutex;

/// Number of cached scans. Feeds that are up to date continue from the same revision, so one scan serves many of them.
const CACHED_SCANS: usize = 8;

/// The maximum number of changes in a cached scan. A longer scan belongs to a lone feed that is catching up.
const MAX_CACHED_CHANGES: usize = 200;

/// The size of a scan. It ends once either limit is reached, but never within a revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScanLimit {
    /// The maximum number of record versions.
    pub people: usize,
    /// Their maximum encoded size in bytes.
    pub bytes: usize,
}

/// Changes ordered by revision and uid.
#[derive(Clone, Debug, PartialEq)]
pub struct ChangeScan {
    pub changes: Vec<PersonChange>,
    /// The changes are complete up to and including this revision.
    pub through: u64,
}

/// Cache of the last short scans.
#[derive(Default)]
pub(crate) struct RecentScans(Mutex<VecDeque<(ScanKey, Arc<ChangeScan>)>>);

/// The parameters that determine a scan's result, apart from the revision at which it ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct ScanKey {
    pub after: u64,
    pub limit: ScanLimit,
    pub fields: Fields,
    pub level: u32,
}

impl RecentScans {
    /// The longest cached scan that does not go beyond `revision`.
    pub fn find(&self, key: ScanKey, revision: u64) -> Option<Arc<ChangeScan>> {
        let recent = self.0.lock();
        let shown = recent.iter().filter(|(of, scan)| *of == key && scan.through <= revision);
        shown.max_by_key(|(_, scan)| scan.through).map(|(_, scan)| scan.clone())
    }

    pub fn keep(&self, key: ScanKey, scan: &Arc<ChangeScan>) {
        if scan.through == key.after || scan.changes.len() > MAX_CACHED_CHANGES {
            return;
        }
        let mut recent = self.0.lock();
        recent.truncate(CACHED_SCANS - 1);
        recent.push_front((key, scan.clone()));
    }
}
