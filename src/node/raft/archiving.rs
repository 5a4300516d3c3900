//! Backup by this node: new log entries every few seconds, and a base from time to time. `backup::Keeper` decides what is due; this
//! file gives it the log, snapshots, and the instants at which the voters confirmed this node.
//!
//! ```text
//! log     ..purged] [........ archived ........][... next segment ...] applied
//!                    ^ `trimming` keeps entries that are not archived or merged, within the limit for lagging nodes
//! ```
//!
//! Beyond that limit the log is purged, and the archive has a gap: an error in the log, a metric, and a new base at once.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::BackupStatus;
use dancu_runtime::background;
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::{Moment, now_ms};
use dancu_runtime::metrics::Metrics;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::backup::{Archive, BackupError, Confirmed, Keeper, Owner, Place, PublicKey, try_place};
use crate::raft::replica::{Replica, after};
use crate::storage::data_dir::Identity;
use crate::storage::error::StorageError;
use crate::storage::files::write_atomically;
use crate::storage::state::Snapshot;

const DAY_MS: u64 = 86_400_000;

/// A backup without a new instant for this long is interrupted. The alert rules have the same limit.
const LATE: Duration = Duration::from_mins(1);

/// How long a segment waits for the voters to compare its last state, which they do twice a second.
const COMPARED_WITHIN: Duration = Duration::from_secs(2);

/// How often that is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The file of the data folder with the location that this node has written to: see `backup::Place::claimed`.
const WRITTEN_TO: &str = "backup";

/// The backup task's configuration and progress.
#[derive(Debug)]
pub struct Archiving {
    to: String,
    owner: Owner,
    log_every: Duration,
    written_to: PathBuf,
    /// The first entry not archived yet, and the first one that is needed to merge segments.
    needs: [AtomicU64; 2],
    progress: Mutex<Progress>,
}

#[derive(Debug)]
struct Progress {
    /// Why the backup does not go on, or lacks something; empty otherwise.
    problem: String,
    /// When the archive last had everything.
    fresh_at: Moment,
}

impl Archiving {
    /// From the configuration; `None` without a backup. Until the archive has been read, all entries in the log count as not
    /// archived.
    ///
    /// # Errors
    /// `Keys` when the key is invalid.
    pub fn new(
        config: &NodeConfig,
        identity: &Identity,
        first_in_log: u64,
    ) -> Result<Option<Self>, StorageError> {
        let backup = &config.backup;
        let (Some(to), Some(key)) = (&backup.to, &backup.key) else { return Ok(None) };
        let unusable = |error: BackupError| StorageError::Keys {
            what: "backup.key".to_owned(),
            detail: error.to_string(),
        };
        let owner = Owner {
            cluster_id: identity.cluster_id.clone(),
            node: identity.name.clone(),
            key: PublicKey::parse(key).map_err(unusable)?,
            base_every_ms: backup.base_every_days * DAY_MS,
            keep_ms: backup.keep_days * DAY_MS,
        };
        Ok(Some(Self {
            to: to.clone(),
            owner,
            log_every: Duration::from_millis(backup.log_every_ms),
            written_to: config.data_dir.join(WRITTEN_TO),
            needs: [first_in_log, first_in_log].map(AtomicU64::new),
            progress: Mutex::new(Progress { problem: String::new(), fresh_at: Moment::now() }),
        }))
    }

    /// The progress of the backup, for the status of this node.
    pub fn status(&self, metrics: &Metrics) -> BackupStatus {
        let progress = self.progress.lock();
        let age = progress.fresh_at.elapsed();
        let problem = if progress.problem.is_empty() && age > LATE.max(self.log_every * 3) {
            format!(
                "the backup lacks the last {} s: its location is slow or does not answer, or no majority of the voters confirms this node",
                age.as_secs()
            )
        } else {
            progress.problem.clone()
        };
        BackupStatus {
            location: self.to.clone(),
            newest_ms: metrics.backup_newest_seconds.get() * 1000,
            gaps: metrics.backup_gaps_total.get(),
            problem,
        }
    }

    /// The last entries that the log need not keep for the backup: it has archived them, and merged them.
    pub fn has(&self) -> [Option<u64>; 2] {
        self.needs.each_ref().map(|first| first.load(Ordering::Acquire).checked_sub(1))
    }

    fn note(&self, problem: String, is_fresh: bool) {
        let mut progress = self.progress.lock();
        progress.problem = problem;
        if is_fresh {
            progress.fresh_at = Moment::now();
        }
    }

    /// Opens the archive. The location is noted before anything is written to it.
    async fn open(&self, replica: &Replica) -> Result<Keeper, BackupError> {
        let was_written = std::fs::read(&self.written_to).is_ok_and(|to| to == self.to.as_bytes());
        let archive = Archive::name(&self.owner.cluster_id, &self.owner.key);
        let place = Place::open(&self.to)?.claimed(&archive, was_written).await?;
        if !was_written {
            write_atomically(&self.written_to, self.to.as_bytes())?;
        }
        Keeper::open(&place, self.owner.clone(), first_in_log(replica)).await
    }
}

/// Starts the task, if this node archives. It ends with the replica.
pub fn start(replica: &Arc<Replica>) {
    if let Some(archiving) = &replica.archiving {
        replica.metrics.backup_newest_seconds.set(now_ms() / 1000);
        let to = archiving.to.clone();
        // Not waited for: a folder on another machine may never answer.
        drop(background::run(move || {
            if let Err(why) = try_place(&to) {
                tracing::error!(why, "NOTHING IS BACKED UP");
            }
        }));
        background::handle().spawn(keep_archived(Arc::downgrade(replica), archiving.log_every));
    }
}

async fn keep_archived(replica: Weak<Replica>, every: Duration) {
    let (mut keeper, mut failing) = (None, false);
    // The interval counts from the start of a step, so that a slow disk does not lengthen it.
    let mut begun = Instant::now();
    while let Some(replica) = after(&replica, every.saturating_sub(begun.elapsed())).await {
        begun = Instant::now();
        let Some(archiving) = replica.archiving.as_ref().filter(|_| !replica.stopping.is_cancelled()) else {
            return;
        };
        // The state of a node that left service may differ from that of the others.
        if replica.in_service().is_err() {
            let text = if replica.contact.is_removed() {
                "this node was removed from the cluster and writes no backup any more: set [backup] on another node"
            } else {
                "this node is out of service and writes no backup until it is repaired"
            };
            tracing::warn!("{text}");
            archiving.note(text.to_owned(), false);
            replica.metrics.set_background("backup", None);
            return;
        }
        let before = keeper.as_ref().map(Keeper::newest_ms);
        let done = step(&replica, archiving, &mut keeper).await;
        replica.metrics.set_background("backup", keeper.as_ref().and_then(Keeper::writing));
        match done {
            Ok(problem) => {
                if std::mem::take(&mut failing) {
                    tracing::info!("the backup works again");
                }
                let is_fresh = before.is_some() && before != keeper.as_ref().map(Keeper::newest_ms);
                archiving.note(problem, is_fresh);
            }
            Err(error) => {
                replica.metrics.backup_failures_total.inc();
                if !std::mem::replace(&mut failing, true) {
                    tracing::warn!(%error, "archiving the log failed; it will be retried, and the log is kept meanwhile");
                }
                archiving.note(error.to_string(), false);
            }
        }
    }
}

/// Archives what is new, and starts a base when one is due. Returns what the backup lacks, in words.
async fn step(
    replica: &Arc<Replica>,
    archiving: &Archiving,
    keeper: &mut Option<Keeper>,
) -> Result<String, BackupError> {
    let keeper = match keeper {
        Some(keeper) => keeper,
        None => keeper.insert(archiving.open(replica).await?),
    };
    // Before the state is read: it has everything that the voters confirmed.
    let confirmed = confirmed(replica);
    let end = replica.state.applied();
    let is_backed = is_backed(replica, end.log_id.map_or(0, |id| id.index)).await;
    let confirmed = confirmed.filter(|_| is_backed);
    let archived = keeper.archive_log(&replica.log, first_in_log(replica), &end, confirmed).await;
    let (metrics, needs) = (&replica.metrics, keeper.needs());
    metrics.backup_gaps_total.inc_by(keeper.take_gaps());
    archiving.needs[0].store(needs.0, Ordering::Release);
    archiving.needs[1].store(needs.1, Ordering::Release);
    archived?;
    if keeper.newest_ms() > 0 {
        metrics.backup_newest_seconds.set(keeper.newest_ms() / 1000);
    }
    if keeper.has_new_base().await {
        metrics.backup_bases_total.inc();
    }
    if keeper.is_base_due(&end) {
        let newer = |snapshot: &Snapshot| snapshot.index().is_some_and(|index| keeper.lacks(index));
        match replica.state.snapshot().filter(newer) {
            Some(snapshot) => keeper.write_base((*replica.calls.me().lineage).clone(), snapshot),
            None => {
                replica.flush().await;
                // It fails only when Raft has stopped, which is handled elsewhere.
                drop(replica.raft.trigger().snapshot().await);
            }
        }
    }
    metrics.backup_incomplete.set(u64::from(!keeper.is_complete()));
    metrics.backup_drill_failed.set(u64::from(keeper.has_failed_drill()));
    Ok(keeper.problem())
}

/// True once a majority of the voters is known to have had this node's state after an entry; false if that takes too long. A node that is
/// cut off archives its entries regardless: it may have the last copy of them.
async fn is_backed(replica: &Replica, index: u64) -> bool {
    let backed = async {
        while !replica.agreement.is_backed(index) {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(COMPARED_WITHIN, backed).await.is_ok()
}

/// The first entry that the log still has.
fn first_in_log(replica: &Replica) -> u64 {
    replica.log.purged().map_or(0, |id| id.index + 1)
}

/// The last instant at which the voters confirmed that this node had everything. `None` when a majority has not answered for seconds.
fn confirmed(replica: &Replica) -> Option<Confirmed> {
    let age = u64::try_from(replica.barrier.age()?.as_millis()).unwrap_or(u64::MAX);
    let now_ms = replica.calls.clocks.agreed(&replica.raft)?;
    Some(Confirmed { at_ms: now_ms.saturating_sub(age), now_ms })
}
