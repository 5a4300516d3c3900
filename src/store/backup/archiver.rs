//! The archiver ([`Archiver`]), which a node runs every few seconds to keep its backup archive up to date.
//!
//! - When it starts, it checks that the archive has this node's history, and otherwise takes a base backup. See `continuity`.
//! - It uploads the new Raft log entries as a small log segment.
//! - It merges every 360 small segments into one. It reads their entries from the node's own log, because the node cannot decrypt
//!   the archive. The small segments are not deleted until the next merge.
//! - It uploads a base backup (a snapshot of the database), by default every week. A base backup is due immediately if the newest
//!   entries cannot be restored from the archive, or if a test restore (a *drill*) has failed. See `catalog::Tail`.
//! - It deletes outdated objects. See `Catalog::outdated` and the `pruning` module.
//!
//! The archiver never reads this machine's wall clock, because a wrong clock would make it report a stale backup as fresh, or
//! delete a good one. Instead, it uses the last time, by the voters' clocks, at which this node had all committed entries. Once
//! those entries are uploaded, the archive counts as up to date as of that time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use dancu_proto::store::{Applied, Lineage};
use dancu_runtime::background::Pace;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::archive::{Archive, Entries, Frozen, MAX_CLOCK_SKEW_MS, Newest, SegmentOptions, point};
use super::catalog::{Point, Range, Segment, Tail};
use super::continuity::{Anchor, Continuity, Resumed};
use super::error::BackupError;
use super::keys::PublicKey;
use super::place::Place;
use super::pruning::Unused;
use super::truncation::SegmentSizes;

/// How often the archive is checked for missing or truncated objects and for a failed drill.
const SURVEY_INTERVAL: Duration = Duration::from_mins(2);

/// The initial and the maximum delay before a failed base backup is retried. The delay doubles with each failure.
const RETRY_BACKOFF: (Duration, Duration) = (Duration::from_secs(60), Duration::from_hours(1));

/// While uploads fail, outdated objects are deleted at this interval, measured in the registry's time.
const FREE_EVERY_MS: u64 = 60_000;

/// Small segments are merged once there are this many of them, or once they total this many bytes.
const MERGE_THRESHOLD: (usize, u64) = (360, 64 << 20);

/// Segments that total more bytes than this are not merged, because they are large enough already.
const MAX_MERGE_BYTES: u64 = 256 << 20;

/// The cluster and node that write an archive, and its backup settings.
#[derive(Clone, Debug)]
pub struct Owner {
    pub cluster_id: String,
    /// The name of the node.
    pub node: String,
    /// The public backup key, for which all objects are encrypted.
    pub key: PublicKey,
    /// The interval between base backups, in milliseconds.
    pub base_every_ms: u64,
    /// The retention period: how far back the registry can be restored, in milliseconds. 0 retains everything.
    pub keep_ms: u64,
}

/// Times confirmed by a quorum of voters, by their clocks, in milliseconds since 1970-01-01T00:00:00Z.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Confirmed {
    /// A time at which the node had all committed entries.
    pub at_ms: u64,
    /// The current time.
    pub now_ms: u64,
}

/// Consecutive small segments that wait to be merged.
#[derive(Debug, Default)]
struct SmallSegments {
    segments: Vec<Segment>,
    bytes: u64,
}

/// A task that merges small segments into one. It returns that segment, its size in bytes, and the object names of the small ones.
type MergeTask = AbortOnDropHandle<Result<(Segment, u64, Vec<String>), BackupError>>;

/// A base backup that is being uploaded.
struct BaseUpload {
    task: AbortOnDropHandle<(Result<Point, BackupError>, Unused)>,
    /// The bytes done and the total bytes.
    sent: Arc<[AtomicU64; 2]>,
}

/// Consecutive failures of base backups.
struct BaseFailures {
    times: u32,
    /// The error of the last attempt.
    error: String,
    /// When the next attempt may start.
    retry_at: Instant,
}

/// The archiver: writes one archive and tracks its state.
pub struct Archiver {
    archive: Archive,
    owner: Owner,
    tail: Tail,
    /// The archive as it was opened, until it has been compared with this node's log.
    resumed: Option<Resumed>,
    /// The end of the archive counts as this node's history once it has a base backup at this entry or a later one.
    base_from: Option<u64>,
    /// The entry at which this process last wrote the anchor.
    anchored: Option<u64>,
    /// The ranges that were restorable at the last survey.
    restorable: Vec<Range>,
    surveyed: Instant,
    /// The entry up to which the last drill restored, if it failed.
    failed_drill: Option<u64>,
    /// The first entry not archived yet.
    next: u64,
    gaps: u64,
    /// The time up to which everything is archived, by the voters' clocks.
    newest_ms: u64,
    sizes: SegmentSizes,
    small: SmallSegments,
    /// The merge in progress, with the index of its first entry.
    merging: Option<(u64, MergeTask)>,
    /// The small segments that the last merge replaced. They are kept until the next merge, because a restore that started
    /// earlier may still read them.
    merged: Vec<String>,
    writing: Option<BaseUpload>,
    failed: BaseFailures,
    unused: Unused,
    /// The registry's time at which space was last freed after a failure.
    freed_ms: u64,
}

impl Archiver {
    /// Opens the archive in a backup location, for a node whose log begins at index `first`.
    ///
    /// # Errors
    /// `Store`.
    pub async fn open(place: &Place, owner: Owner, first: u64) -> Result<Self, BackupError> {
        let archive = Archive::of(place, &owner.cluster_id, &owner.key);
        let catalog = archive.survey().await?.catalog;
        let (tail, now, failed_drill) = (catalog.tail(), Instant::now(), failed_drill(&archive).await?);
        Ok(Self {
            resumed: Some(Resumed::read(archive.place(), catalog.clone()).await?),
            base_from: None,
            anchored: None,
            archive,
            owner,
            tail,
            restorable: catalog.ranges(),
            surveyed: now,
            failed_drill,
            next: tail.next().unwrap_or(first),
            gaps: 0,
            newest_ms: catalog.newest.map_or(0, |(_, at_ms)| at_ms),
            sizes: SegmentSizes::default(),
            small: SmallSegments::default(),
            merging: None,
            merged: Vec::new(),
            writing: None,
            failed: BaseFailures { times: 0, error: String::new(), retry_at: now },
            unused: Unused::default(),
            freed_ms: 0,
        })
    }

    /// The first entry that is not archived yet, and the first one that is still needed to merge segments.
    pub fn needs(&self) -> (u64, u64) {
        let small = self.small.segments.first().map_or(self.next, |segment| segment.first);
        (self.next, self.merging.as_ref().map_or(small, |(first, _)| *first))
    }

    /// The number of gaps since the last call. A gap consists of entries that were purged before they were archived, or that the
    /// backup location has lost.
    pub fn take_gaps(&mut self) -> u64 {
        std::mem::take(&mut self.gaps)
    }

    /// The time up to which everything is archived, by the voters' clocks; 0 while that is unknown.
    pub fn newest_ms(&self) -> u64 {
        self.newest_ms
    }

    /// Archives the entries up to the applied state `end`. `first` is the index of the first entry in the log. `confirmed` is
    /// `None` unless a quorum of voters has confirmed that state since the archive was opened. If this call or the last base
    /// backup failed, also deletes outdated objects, because the backup disk may be full.
    ///
    /// # Errors
    /// `Store`, or `Storage` for the local disk. The next call continues where this one stopped.
    pub async fn archive_log(
        &mut self,
        log: &impl Entries,
        first: u64,
        end: &Applied,
        confirmed: Option<Confirmed>,
    ) -> Result<(), BackupError> {
        let archived = self.archive_new_entries(log, first, end, confirmed).await;
        if archived.is_err() || self.failed.times > 0 {
            self.free_space(end.time_ms).await;
        }
        archived
    }

    /// Deletes what is outdated at the registry's time `now_ms`, at most once a minute.
    async fn free_space(&mut self, now_ms: u64) {
        if self.owner.keep_ms == 0 || now_ms < self.freed_ms.saturating_add(FREE_EVERY_MS) {
            return;
        }
        match self.archive.free_space(now_ms.saturating_sub(self.owner.keep_ms)).await {
            Ok(()) => self.freed_ms = now_ms,
            Err(error) => tracing::debug!(%error, "outdated parts of the backup cannot be deleted"),
        }
    }

    async fn archive_new_entries(
        &mut self,
        log: &impl Entries,
        first: u64,
        end: &Applied,
        confirmed: Option<Confirmed>,
    ) -> Result<(), BackupError> {
        let Some(last) = end.log_id.map(|id| id.index) else { return Ok(()) };
        if !self.resume(log, first, point(end), confirmed.is_some()).await? {
            return Ok(());
        }
        if self.surveyed.elapsed() >= SURVEY_INTERVAL {
            self.survey(end.time_ms).await?;
        }
        if self.next < first {
            self.skip_to(first, end.time_ms).await?;
        }
        if self.is_own_history()
            && self.anchored != Some(last)
            && let Some(anchor) = Anchor::at(log, last).await?
        {
            anchor.put(self.archive.place(), &self.owner.node).await?;
            self.anchored = Some(last);
        }
        if self.next <= last {
            let options = SegmentOptions { pace: Pace::urgent(), is_confirmed: confirmed.is_some() };
            let written =
                self.archive.write_segment_as(&self.owner.key, log, self.next, end, options).await?;
            self.tail.add_segment(written.0);
            self.sizes.remember(written.0, written.1);
            self.small.segments.push(written.0);
            self.small.bytes += written.1;
            self.next = last + 1;
        }
        self.merge(log, first, end, confirmed.is_some()).await;
        let is_newer = |confirmed: &Confirmed| {
            confirmed.at_ms > self.newest_ms
                || self.newest_ms > confirmed.now_ms.saturating_add(MAX_CLOCK_SKEW_MS)
        };
        if let Some(Confirmed { at_ms, now_ms }) = confirmed.filter(is_newer) {
            let node = self.owner.node.clone();
            let newest = Newest { index: last, revision: end.revision, at_ms, node };
            self.archive.advance_newest(&newest, now_ms).await?;
            self.newest_ms = at_ms;
        }
        Ok(())
    }

    /// Decides where this node continues the archive. Returns false if it must first catch up with a quorum, or get a log
    /// entry after its snapshot.
    async fn resume(
        &mut self,
        log: &impl Entries,
        first: u64,
        end: Point,
        is_confirmed: bool,
    ) -> Result<bool, BackupError> {
        let Some(resumed) = &self.resumed else { return Ok(true) };
        // No base backup may be added before this is decided.
        self.base_from = Some(u64::MAX);
        let continuity = resumed.compare(log, end).await?;
        match continuity {
            Continuity::Same => {}
            Continuity::Unknown => {
                tracing::info!(
                    "this node cannot check that the backup has its history, so it writes a base backup"
                );
                // A restore prefers the segment that reaches furthest, so this one replaces the unconfirmed ones.
                if let Some(unconfirmed) = resumed.first_unconfirmed() {
                    self.next = self.next.min(unconfirmed.max(first));
                }
            }
            Continuity::Different if !is_confirmed || first > end.index => return Ok(false),
            Continuity::Different => {
                resumed.set_aside(&self.archive, Segment { first: end.index, end }).await?;
                let catalog = self.archive.survey().await?.catalog;
                (self.tail, self.restorable) = (catalog.tail(), catalog.ranges());
                self.next = end.index;
                self.gaps += 1;
                tracing::error!(
                    "THE BACKUP HAS A GAP: it ends with entries that this cluster does not have. They are kept, but are not \
                     restored. A new base backup is being written"
                );
            }
        }
        (self.resumed, self.base_from) = (None, (continuity != Continuity::Same).then_some(end.index));
        Ok(true)
    }

    fn is_own_history(&self) -> bool {
        self.tail.base().map(|base| base.index) >= self.base_from
    }

    /// Lists the archive at the registry's time `now_ms`. Reports a gap if the archive has lost something.
    pub(super) async fn survey(&mut self, now_ms: u64) -> Result<(), BackupError> {
        // If the backup disk is not mounted, the archive would look empty.
        self.archive.place().check_mounted().await?;
        self.sizes.check(self.archive.place()).await?;
        let catalog = self.archive.survey().await?.catalog;
        let before = std::mem::replace(&mut self.restorable, catalog.ranges());
        if !before.into_iter().chain(self.newest_range()).all(|range| self.retains(range, now_ms)) {
            tracing::error!(
                "THE BACKUP HAS A GAP: objects were deleted or truncated at the backup location. `dancu backup status` shows what \
                 can still be restored"
            );
            self.gaps += 1;
        }
        self.tail = catalog.tail();
        self.failed_drill = failed_drill(&self.archive).await?;
        self.surveyed = Instant::now();
        Ok(())
    }

    /// The range from the newest base backup to the last archived entry, if it is restorable. Its end has only a valid index.
    fn newest_range(&self) -> Option<Range> {
        let from = self.tail.base().filter(|_| self.tail.is_covered())?;
        let index = self.tail.next().map_or(from.index, |next| from.index.max(next - 1));
        Some(Range { from, to: Point { index, ..from } })
    }

    /// Whether a range that was restorable still is, except for the part that the retention period no longer covers.
    fn retains(&self, old: Range, now_ms: u64) -> bool {
        let is_expired =
            |at_ms: u64| self.owner.keep_ms > 0 && at_ms <= now_ms.saturating_sub(self.owner.keep_ms);
        let covers = |new: &Range| {
            new.to.index >= old.to.index && (new.from.index <= old.from.index || is_expired(new.from.at_ms))
        };
        self.restorable.iter().any(covers)
    }

    /// Continues at `first` because earlier entries were purged from the log. Reports a gap if they are not in the archive.
    async fn skip_to(&mut self, first: u64, now_ms: u64) -> Result<(), BackupError> {
        // Another node may have archived them.
        self.survey(now_ms).await?;
        self.next = self.next.max(self.tail.next().unwrap_or(0));
        if self.next >= first {
            return Ok(());
        }
        if !self.tail.is_empty() {
            tracing::error!(
                first = self.next,
                last = first - 1,
                "THE BACKUP HAS A GAP: these log entries were purged before they were archived. No point in time among them can \
                 be restored. A new base backup is being written"
            );
            self.gaps += 1;
        }
        self.next = first;
        Ok(())
    }

    /// Replaces many small segments with one. Reads the entries from the node's log, because the node cannot decrypt what it has
    /// archived.
    async fn merge(&mut self, log: &impl Entries, first: u64, end: &Applied, is_confirmed: bool) {
        if let Some((_, task)) = self.merging.take_if(|(_, task)| task.is_finished()) {
            match task.await.unwrap_or_else(|error| Err(error.into())) {
                Ok((segment, bytes, merged)) => {
                    self.sizes.remember(segment, bytes);
                    self.merged = merged;
                }
                Err(error) => {
                    tracing::info!(%error, "small segments of the backup were not merged: they stay");
                }
            }
        }
        let (count, bytes) = MERGE_THRESHOLD;
        if self.merging.is_some() || (self.small.segments.len() < count && self.small.bytes < bytes) {
            return;
        }
        let small = std::mem::take(&mut self.small);
        let begin = small.segments.first().map_or(0, |segment| segment.first);
        if small.segments.len() == 1 || small.bytes > MAX_MERGE_BYTES || begin < first {
            return;
        }
        let (archive, owner, log, end) = (self.archive.clone(), self.owner.clone(), log.clone(), end.clone());
        let replaced = std::mem::take(&mut self.merged);
        let task = tokio::spawn(async move {
            let options = SegmentOptions { pace: Pace::default(), is_confirmed };
            let (segment, bytes) = archive.write_segment_as(&owner.key, &log, begin, &end, options).await?;
            if let Err(error) = archive.place().delete(&replaced).await {
                tracing::info!(%error, "merged segments of the backup cannot be deleted: they stay");
            }
            Ok((segment, bytes, small.segments.iter().map(|segment| format!("log/{segment}")).collect()))
        });
        self.merging = Some((begin, AbortOnDropHandle::new(task)));
    }

    /// Whether a base backup of the state `end`, or of a later state, is due.
    pub fn is_base_due(&self, end: &Applied) -> bool {
        let may_begin = self.writing.is_none() && Instant::now() >= self.failed.retry_at;
        // If a drill failed on the newest base backup, the next one is due immediately.
        let is_suspect = self.failed_drill >= self.tail.base().map(|base| base.index);
        let every_ms = if is_suspect || !self.is_own_history() { 0 } else { self.owner.base_every_ms };
        may_begin && self.lacks(point(end).index) && self.tail.is_base_due(point(end), every_ms)
    }

    /// Whether a snapshot at this log index would be newer than the newest base backup, and than any entry of unknown
    /// origin.
    pub fn lacks(&self, index: u64) -> bool {
        self.tail.base().is_none_or(|base| index > base.index) && Some(index) >= self.base_from
    }

    /// Starts to upload a base backup in the background. Afterwards, the task deletes the objects that have become outdated.
    pub fn write_base(&mut self, lineage: Lineage, snapshot: impl Frozen) {
        let (archive, owner) = (self.archive.clone(), self.owner.clone());
        let (mut unused, sent) = (std::mem::take(&mut self.unused), Arc::<[AtomicU64; 2]>::default());
        let shared = sent.clone();
        let task = tokio::spawn(async move {
            let report_progress = |done, all| {
                shared[0].store(done, Ordering::Relaxed);
                shared[1].store(all, Ordering::Relaxed);
            };
            let base = archive.write_base(&owner.key, &lineage, &snapshot, report_progress).await;
            if let Ok(base) = &base {
                tracing::info!(index = base.index, revision = base.revision, "a new base backup is complete");
                clean(&archive, owner.keep_ms, *base, &mut unused).await;
            }
            (base, unused)
        });
        self.writing = Some(BaseUpload { task: AbortOnDropHandle::new(task), sent });
    }

    /// The progress of the base backup being uploaded, as (bytes done, total bytes); `None` if there is none.
    pub fn writing(&self) -> Option<(u64, u64)> {
        let [done, all] = self.writing.as_ref()?.sent.each_ref().map(|bytes| bytes.load(Ordering::Relaxed));
        Some((done, all))
    }

    /// Whether a new base backup has been completed since the last call.
    pub async fn has_new_base(&mut self) -> bool {
        let Some(writing) = self.writing.take_if(|writing| writing.task.is_finished()) else { return false };
        let (base, unused) =
            writing.task.await.unwrap_or_else(|error| (Err(error.into()), Unused::default()));
        self.unused = unused;
        match base {
            Ok(base) => {
                self.tail.add_base(base);
                self.failed = BaseFailures { times: 0, error: String::new(), retry_at: Instant::now() };
                true
            }
            Err(error) => {
                tracing::warn!(%error, "writing the base backup failed; it will be retried");
                let (first, longest) = RETRY_BACKOFF;
                let pause = longest.min(first * 2_u32.saturating_pow(self.failed.times.min(8)));
                let times = self.failed.times + 1;
                self.failed =
                    BaseFailures { times, error: error.to_string(), retry_at: Instant::now() + pause };
                false
            }
        }
    }

    /// Whether the newest entries are known to be restorable.
    pub fn is_complete(&self) -> bool {
        self.tail.is_covered() && self.is_own_history()
    }

    /// Whether the last drill failed.
    pub fn has_failed_drill(&self) -> bool {
        self.failed_drill.is_some()
    }

    /// Describes what is wrong with the archive; empty if nothing is.
    pub fn problem(&self) -> String {
        let BaseFailures { times, error, .. } = &self.failed;
        if *times > 0 {
            return format!(
                "the whole state could not be written to the backup, {times} times in a row: {error}"
            );
        }
        if self.has_failed_drill() {
            return "its last drill failed: `dancu backup status` says why. Run the drill again once it shows a newer base backup".to_owned();
        }
        if self.is_complete() {
            return String::new();
        }
        if self.resumed.is_some() && self.base_from.is_some() {
            return "the backup has entries that this node lacks, so it archives nothing until it has caught up".to_owned();
        }
        let written = self.writing().and_then(|(done, all)| (done * 100).checked_div(all)).unwrap_or(0);
        if self.tail.is_covered() {
            return format!(
                "this node cannot check what was archived before it started, and writes a base backup: {written} % done"
            );
        }
        format!(
            "the newest changes cannot be restored before the whole state is in the backup: {written} % are there"
        )
    }
}

async fn failed_drill(archive: &Archive) -> Result<Option<u64>, BackupError> {
    Ok(archive.last_drill().await?.filter(|drill| !drill.passed).map(|drill| drill.index))
}

/// Deletes the objects that a new base backup has made outdated. Credentials without permission to delete are a common safeguard,
/// so a failure here does not fail the base backup.
async fn clean(archive: &Archive, keep_ms: u64, base: Point, unused: &mut Unused) {
    // The base backup's timestamp is in the registry's time.
    let since_ms = if keep_ms == 0 { 0 } else { base.at_ms.saturating_sub(keep_ms) };
    let cleaned = async {
        archive.prune(since_ms).await?;
        archive.sweep(unused).await
    };
    if let Err(error) = cleaned.await {
        tracing::warn!(%error, "outdated parts of the backup cannot be deleted: they stay");
    }
}
