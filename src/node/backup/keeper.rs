//! Keeps an archive up to date: what a node does every few seconds. It reads no clock of this machine, because a wrong one would call an
//! old backup fresh, or delete a good one.
//!
//! ```text
//! log    [..........................][.][.][.][.]  <- a segment every few seconds
//!         merged, from the node's log              -> one segment from 360 small ones; those go when the next ones are merged
//! base   due every week, and at once while the newest entries cannot be restored or after a failed drill
//! ```
//!
//! | question | answered by |
//! |---|---|
//! | is a base due? | `catalog::Tail` |
//! | what may be deleted? | `Catalog::outdated`, `pruning` |
//! | how fresh is the archive? | the last instant at which the voters confirmed the node |

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use dancu_proto::store::{Applied, Lineage};
use dancu_runtime::background::Pace;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::archive::{Archive, CLOCKS_MS, Entries, Frozen, Newest, SegmentOptions, point};
use super::catalog::{Point, Segment, Tail};
use super::error::BackupError;
use super::keys::PublicKey;
use super::place::Place;
use super::pruning::Unused;

/// How often the archive is checked for missing objects and for a failed drill.
const SURVEY: Duration = Duration::from_mins(2);

/// The pause after a failed base, which doubles up to the second one.
const AGAIN: (Duration, Duration) = (Duration::from_secs(60), Duration::from_hours(1));

/// While writes fail, outdated objects are deleted at this interval of the register's time.
const FREE_EVERY_MS: u64 = 60_000;

/// So many segments become one, or so many bytes.
const MERGED: (usize, u64) = (360, 64 << 20);

/// Larger ones are few enough as they are.
const LARGE: u64 = 256 << 20;

/// Whose archive it is, and how it is kept.
#[derive(Clone, Debug)]
pub struct Owner {
    pub cluster_id: String,
    /// The name of the node.
    pub node: String,
    /// Everything is encrypted for it.
    pub key: PublicKey,
    /// How often the whole state is archived, in milliseconds.
    pub base_every_ms: u64,
    /// How far back the register can be restored, in milliseconds; 0 keeps everything.
    pub keep_ms: u64,
}

/// What a majority of the voters confirmed, in milliseconds since 1970-01-01T00:00:00Z by their clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Confirmed {
    /// At this time the node had everything.
    pub at_ms: u64,
    /// The time now.
    pub now_ms: u64,
}

/// Small segments that follow each other.
#[derive(Debug, Default)]
struct Small {
    segments: Vec<Segment>,
    bytes: u64,
}

/// A merge of small segments, which returns their names.
type Merging = AbortOnDropHandle<Result<Vec<String>, BackupError>>;

/// A base on its way.
struct Writing {
    task: AbortOnDropHandle<(Result<Point, BackupError>, Unused)>,
    /// Bytes that are there, and all.
    sent: Arc<[AtomicU64; 2]>,
}

/// Bases that failed in a row.
struct Failed {
    times: u32,
    /// Why the last one did.
    error: String,
    /// When the next one may begin.
    again: Instant,
}

/// An archive as its writer knows it.
pub struct Keeper {
    archive: Archive,
    owner: Owner,
    tail: Tail,
    surveyed: Instant,
    /// The entry up to which the last drill restored, if it failed.
    failed_drill: Option<u64>,
    /// The first entry not archived yet.
    next: u64,
    gaps: u64,
    /// The instant up to which everything is archived, by the voters' clocks.
    newest_ms: u64,
    small: Small,
    /// The first of the entries that are being merged. The task returns the names of the small segments.
    merging: Option<(u64, Merging)>,
    /// Small segments that were merged the last time: a restore that began before may still read them.
    merged: Vec<String>,
    writing: Option<Writing>,
    failed: Failed,
    unused: Unused,
    /// The register's time at which space was last freed after a failure.
    freed_ms: u64,
}

impl Keeper {
    /// Opens the archive in a place, for a node whose log begins with the entry `first`.
    ///
    /// # Errors
    /// `Store`.
    pub async fn open(place: &Place, owner: Owner, first: u64) -> Result<Self, BackupError> {
        let archive = Archive::of(place, &owner.cluster_id, &owner.key);
        let catalog = archive.survey().await?.catalog;
        let (tail, now, failed_drill) = (catalog.tail(), Instant::now(), failed_drill(&archive).await?);
        Ok(Self {
            archive,
            owner,
            tail,
            surveyed: now,
            failed_drill,
            next: tail.next().unwrap_or(first),
            gaps: 0,
            newest_ms: catalog.newest.map_or(0, |(_, at_ms)| at_ms),
            small: Small::default(),
            merging: None,
            merged: Vec::new(),
            writing: None,
            failed: Failed { times: 0, error: String::new(), again: now },
            unused: Unused::default(),
            freed_ms: 0,
        })
    }

    /// The first entry that is not archived yet, and the first one that is still needed to merge segments.
    pub fn needs(&self) -> (u64, u64) {
        let small = self.small.segments.first().map_or(self.next, |segment| segment.first);
        (self.next, self.merging.as_ref().map_or(small, |(first, _)| *first))
    }

    /// The gaps since the last call: entries that were purged before they were archived.
    pub fn take_gaps(&mut self) -> u64 {
        std::mem::take(&mut self.gaps)
    }

    /// The instant up to which everything is archived, by the voters' clocks; 0 while that is unknown.
    pub fn newest_ms(&self) -> u64 {
        self.newest_ms
    }

    /// Archives the entries up to `end`, the applied state. `first` is the first one in the log. `confirmed` is `None` unless a
    /// majority of the voters had that state. After a failure, and after one of a base, outdated objects are deleted: the disk may be full.
    ///
    /// # Errors
    /// `Store`, and `Storage` for this machine's disk: the next call goes on.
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

    /// Deletes what is outdated at the register's time `now_ms`, once a minute at most.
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
        if self.surveyed.elapsed() >= SURVEY {
            self.survey().await?;
        }
        if self.next < first {
            self.skip_to(first).await?;
        }
        if self.next <= last {
            let options = SegmentOptions { pace: Pace::urgent(), is_confirmed: confirmed.is_some() };
            let written =
                self.archive.write_segment_as(&self.owner.key, log, self.next, end, options).await?;
            self.tail.add_segment(written.0);
            self.small.segments.push(written.0);
            self.small.bytes += written.1;
            self.next = last + 1;
        }
        self.merge(log, first, end, confirmed.is_some()).await;
        let is_newer = |confirmed: &Confirmed| {
            confirmed.at_ms > self.newest_ms || self.newest_ms > confirmed.now_ms.saturating_add(CLOCKS_MS)
        };
        if let Some(Confirmed { at_ms, now_ms }) = confirmed.filter(is_newer) {
            let node = self.owner.node.clone();
            let newest = Newest { index: last, revision: end.revision, at_ms, node };
            self.archive.advance_newest(&newest, now_ms).await?;
            self.newest_ms = at_ms;
        }
        Ok(())
    }

    async fn survey(&mut self) -> Result<(), BackupError> {
        // Without its disk the archive would look empty.
        self.archive.place().check_mounted().await?;
        self.tail = self.archive.survey().await?.catalog.tail();
        self.failed_drill = failed_drill(&self.archive).await?;
        self.surveyed = Instant::now();
        Ok(())
    }

    /// The entries before `first` are gone from the log.
    async fn skip_to(&mut self, first: u64) -> Result<(), BackupError> {
        // Another node may have archived them.
        self.survey().await?;
        self.next = self.next.max(self.tail.next().unwrap_or(0));
        if self.next >= first {
            return Ok(());
        }
        if !self.tail.is_empty() {
            tracing::error!(
                first = self.next,
                last = first - 1,
                "THE BACKUP HAS A GAP: these log entries were purged before they were archived. No instant among them can be restored. \
                 A new base is written now"
            );
            self.gaps += 1;
        }
        self.next = first;
        Ok(())
    }

    /// Makes one segment of many small ones, from the node's log: the node cannot read what it archived.
    async fn merge(&mut self, log: &impl Entries, first: u64, end: &Applied, is_confirmed: bool) {
        if let Some((_, task)) = self.merging.take_if(|(_, task)| task.is_finished()) {
            match task.await.unwrap_or_else(|error| Err(error.into())) {
                Ok(merged) => self.merged = merged,
                Err(error) => {
                    tracing::info!(%error, "small segments of the backup were not merged: they stay");
                }
            }
        }
        let (many, bytes) = MERGED;
        if self.merging.is_some() || (self.small.segments.len() < many && self.small.bytes < bytes) {
            return;
        }
        let small = std::mem::take(&mut self.small);
        let begin = small.segments.first().map_or(0, |segment| segment.first);
        if small.segments.len() == 1 || small.bytes > LARGE || begin < first {
            return;
        }
        let (archive, owner, log, end) = (self.archive.clone(), self.owner.clone(), log.clone(), end.clone());
        let passed = std::mem::take(&mut self.merged);
        let task = tokio::spawn(async move {
            let options = SegmentOptions { pace: Pace::default(), is_confirmed };
            archive.write_segment_as(&owner.key, &log, begin, &end, options).await?;
            if let Err(error) = archive.place().delete(&passed).await {
                tracing::info!(%error, "merged segments of the backup cannot be deleted: they stay");
            }
            Ok(small.segments.iter().map(|segment| format!("log/{segment}")).collect())
        });
        self.merging = Some((begin, AbortOnDropHandle::new(task)));
    }

    /// Whether a base is due that has the state `end`, or a later one.
    pub fn is_base_due(&self, end: &Applied) -> bool {
        let may_begin = self.writing.is_none() && Instant::now() >= self.failed.again;
        // A drill that failed on the newest base makes the next one due at once.
        let is_suspect = self.failed_drill >= self.tail.base().map(|base| base.index);
        may_begin && self.tail.is_base_due(point(end), if is_suspect { 0 } else { self.owner.base_every_ms })
    }

    /// Whether a snapshot after this entry would be a new base.
    pub fn lacks(&self, index: u64) -> bool {
        self.tail.base().is_none_or(|base| index > base.index)
    }

    /// Begins to write a base, and to delete what it makes superfluous.
    pub fn write_base(&mut self, lineage: Lineage, snapshot: impl Frozen) {
        let (archive, owner) = (self.archive.clone(), self.owner.clone());
        let (mut unused, sent) = (std::mem::take(&mut self.unused), Arc::<[AtomicU64; 2]>::default());
        let noted = sent.clone();
        let task = tokio::spawn(async move {
            let note = |done, all| {
                noted[0].store(done, Ordering::Relaxed);
                noted[1].store(all, Ordering::Relaxed);
            };
            let base = archive.write_base(&owner.key, &lineage, &snapshot, note).await;
            if let Ok(base) = &base {
                tracing::info!(index = base.index, revision = base.revision, "the backup has a new base");
                clean(&archive, owner.keep_ms, *base, &mut unused).await;
            }
            (base, unused)
        });
        self.writing = Some(Writing { task: AbortOnDropHandle::new(task), sent });
    }

    /// Bytes of the base being written that are there, and all; `None` while no base is written.
    pub fn writing(&self) -> Option<(u64, u64)> {
        let [done, all] = self.writing.as_ref()?.sent.each_ref().map(|bytes| bytes.load(Ordering::Relaxed));
        Some((done, all))
    }

    /// Whether a new base has been completed since the last call.
    pub async fn has_new_base(&mut self) -> bool {
        let Some(writing) = self.writing.take_if(|writing| writing.task.is_finished()) else { return false };
        let (base, unused) =
            writing.task.await.unwrap_or_else(|error| (Err(error.into()), Unused::default()));
        self.unused = unused;
        match base {
            Ok(base) => {
                self.tail.add_base(base);
                self.failed = Failed { times: 0, error: String::new(), again: Instant::now() };
                true
            }
            Err(error) => {
                tracing::warn!(%error, "writing the base of the backup failed; it will be retried");
                let (first, longest) = AGAIN;
                let pause = longest.min(first * 2_u32.saturating_pow(self.failed.times.min(8)));
                let times = self.failed.times + 1;
                self.failed = Failed { times, error: error.to_string(), again: Instant::now() + pause };
                false
            }
        }
    }

    /// Whether the newest entries can be restored.
    pub fn is_complete(&self) -> bool {
        self.tail.is_covered()
    }

    /// Whether the last drill failed.
    pub fn has_failed_drill(&self) -> bool {
        self.failed_drill.is_some()
    }

    /// What the archive lacks, in words; empty when there is nothing.
    pub fn problem(&self) -> String {
        let Failed { times, error, .. } = &self.failed;
        if *times > 0 {
            return format!(
                "the whole state could not be written to the backup, {times} times in a row: {error}"
            );
        }
        if self.has_failed_drill() {
            return "its last drill failed: `dancu backup status` says why. Run the drill again once it shows a newer base".to_owned();
        }
        if self.is_complete() {
            return String::new();
        }
        let written = self.writing().and_then(|(done, all)| (done * 100).checked_div(all)).unwrap_or(0);
        format!(
            "the newest changes cannot be restored before the whole state is in the backup: {written} % are there"
        )
    }
}

async fn failed_drill(archive: &Archive) -> Result<Option<u64>, BackupError> {
    Ok(archive.last_drill().await?.filter(|drill| !drill.passed).map(|drill| drill.index))
}

/// Deletes what nobody needs after a new base. A key that may not delete is a usual guard: the base is complete all the same.
async fn clean(archive: &Archive, keep_ms: u64, base: Point, unused: &mut Unused) {
    // The time in the base is the register's.
    let since_ms = if keep_ms == 0 { 0 } else { base.at_ms.saturating_sub(keep_ms) };
    let cleaned = async {
        archive.prune(since_ms).await?;
        archive.sweep(unused).await
    };
    if let Err(error) = cleaned.await {
        tracing::warn!(%error, "outdated parts of the backup cannot be deleted: they stay");
    }
}
