//! Tracks the progress of a snapshot transfer. Both nodes log it, and the receiver also shows it in
//! its status.

use std::time::Duration;

use dancu_proto::store::SnapshotManifest;
use tokio::time::Instant;

/// Minimum time between two log lines about a transfer.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// The progress of a transfer.
#[derive(Clone, Debug)]
pub struct Progress {
    /// Index of the last log entry in the snapshot.
    pub index: u64,
    /// Bytes of the snapshot.
    pub total: u64,
    /// Bytes that the receiver has.
    pub have: u64,
    /// The id of the snapshot.
    pub(crate) id: String,
    logged_at: Instant,
}

impl Progress {
    /// The progress of a transfer that starts or resumes. `have` is the number of bytes of each
    /// file that the receiver has.
    pub fn new(manifest: &SnapshotManifest, have: &[u64]) -> Self {
        let index = manifest.applied.as_ref().and_then(|applied| applied.log_id).map_or(0, |id| id.index);
        let total = manifest.files.iter().map(|file| file.size).sum();
        let have = manifest.files.iter().zip(have).map(|(file, have)| file.size.min(*have)).sum();
        Self { index, total, have, id: manifest.id.clone(), logged_at: Instant::now() }
    }

    /// Adds received bytes. True when a log line is due.
    pub fn add(&mut self, bytes: usize) -> bool {
        self.have += bytes as u64;
        let due = self.logged_at.elapsed() >= LOG_INTERVAL;
        if due {
            self.logged_at = Instant::now();
        }
        due
    }

    /// Formats the progress for a log line, such as `35 % of 10240 MiB`.
    pub fn said(&self) -> String {
        let percent = u128::from(self.have) * 100 / u128::from(self.total.max(1));
        format!("{percent} % of {} MiB", self.total.div_ceil(1 << 20))
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::SnapshotFile;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn log_lines_are_rate_limited() {
        let file = |size| SnapshotFile { size, ..SnapshotFile::default() };
        let manifest = SnapshotManifest { files: vec![file(300), file(100)], ..SnapshotManifest::default() };
        let mut progress = Progress::new(&manifest, &[100, 0]);
        assert_eq!(progress.said(), "25 % of 1 MiB");
        assert!(!progress.add(99));
        tokio::time::advance(LOG_INTERVAL).await;
        assert!(progress.add(1));
        assert!(!progress.add(0));
        assert_eq!(progress.said(), "50 % of 1 MiB");
    }
}
