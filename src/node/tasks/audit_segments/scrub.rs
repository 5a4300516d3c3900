//! Slowly and repeatedly reads the files of the audit logs. A log remembers what it could not read, and the loop then builds that again.
//!
//! A pass begins with the tails, and continues at a random sealed segment, so that a node that restarts often still covers all of them.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use dancu_store::audit::Audit;
use rand::RngExt as _;
use tokio::time::Instant;

use super::Task;
use dancu_consensus::Consensus;
use dancu_consensus::Error;

/// The shortest time from the start of a pass to that of the next one.
const INTERVAL: Duration = Duration::from_mins(1);

/// How often the files of the keys are compared with the keys in memory.
const KEY_INTERVAL: Duration = Duration::from_secs(10);

/// Each file counts as at least this large, because opening it also takes time.
const MIN_FILE_BYTES: u64 = 64 << 10;

/// A file of a log.
enum File {
    /// Its first position.
    Tail(u64),
    Sealed(Range<u64>),
}

/// The progress of the scrub.
pub(super) struct Scrub {
    mb_per_second: u32,
    /// The files that remain in this pass, each with its log. The last one is next.
    files: Vec<(u64, File)>,
    next_pass: Instant,
    next_keys: Instant,
    /// When the files so far will have been paid for.
    due: Instant,
}

impl Scrub {
    pub fn new(mb_per_second: u32) -> Self {
        let now = Instant::now();
        Self { mb_per_second, files: Vec::new(), next_pass: now, next_keys: now, due: now }
    }
}

impl Task {
    /// Reads as many files as the rate allows since the last call.
    pub(super) async fn scrub_some(
        &mut self,
        consensus: &Consensus,
        logs: &BTreeSet<u64>,
    ) -> Result<(), Error> {
        let now = Instant::now();
        if now >= self.scrub.next_keys {
            self.scrub.next_keys = now + KEY_INTERVAL;
            let logs = logs.clone();
            self.step(move |audit| logs.into_iter().try_for_each(|log| audit.restore_keys(log))).await?;
        }
        if self.scrub.mb_per_second == 0 {
            return Ok(());
        }
        if self.scrub.files.is_empty() && now >= self.scrub.next_pass {
            let logs = logs.clone();
            let [mut sealed, tails] = self.step(move |audit| Ok(list(audit, &logs))).await?;
            let first = dancu_consensus::random().random_range(0..=sealed.len());
            sealed.rotate_left(first);
            sealed.extend(tails);
            (self.scrub.files, self.scrub.next_pass) = (sealed, now + INTERVAL);
        }
        self.scrub.due = self.scrub.due.max(now.checked_sub(super::INTERVAL).unwrap_or(now));
        while self.scrub.due <= now
            && let Some((node_id, file)) = self.scrub.files.pop()
        {
            let entry = match &file {
                File::Sealed(records) => consensus.state.audit_entry(node_id, records.end - 1)?,
                File::Tail(_) => None,
            };
            let check = move |audit: &Audit| {
                let Ok(Some(log)) = audit.segments_of(node_id) else { return Ok(0) };
                Ok(match file {
                    File::Tail(first) => log.check_tail(first),
                    File::Sealed(records) => {
                        let root = entry.filter(|entry| entry.end == records.end).map(|entry| entry.root);
                        let lengths =
                            log.sealed().check(records, root.as_deref()).unwrap_or_default().lengths;
                        lengths.into_iter().map(u64::from).sum()
                    }
                })
            };
            let megabytes = self.step(check).await?.max(MIN_FILE_BYTES) as f64 / f64::from(1 << 20);
            self.scrub.due += Duration::from_secs_f64(megabytes / f64::from(self.scrub.mb_per_second));
        }
        Ok(())
    }
}

/// The sealed segments and the files of the tails. Blocks.
fn list(audit: &Audit, logs: &BTreeSet<u64>) -> [Vec<(u64, File)>; 2] {
    let (mut sealed, mut tails) = (Vec::new(), Vec::new());
    for (node_id, log) in
        logs.iter().filter_map(|node_id| Some((*node_id, audit.segments_of(*node_id).ok()??)))
    {
        sealed.extend(log.sealed().files().into_iter().map(|records| (node_id, File::Sealed(records))));
        tails.extend(log.files().iter().map(|file| (node_id, File::Tail(file.first))));
    }
    [sealed, tails]
}
