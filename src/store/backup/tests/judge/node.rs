//! A simulated cluster, and a simulated node that archives its log. The node drives the real [`Archiver`] as a production node
//! does (see `tasks::archiving`), but its log is in memory.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_proto::store::{Applied, Lineage, LogId, SnapshotFile, SnapshotManifest};
use parking_lot::Mutex;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::time::Instant;

use super::InjectedBug;
use super::store::Store;
use crate::backup::archive::{Entries, Frozen};
use crate::backup::{Archive, Archiver, BackupError, Confirmed, Owner, Place};
use crate::storage::error::StorageError;
use crate::storage::log::LogEntry;

/// The cluster's clock starts in 2001, so any code that uses this machine's clock sees a backup that is decades old.
const BEGIN_MS: u64 = 1_000_000_000_000;

/// The number of entries that a log retains even if nothing needs them.
const RETAINED_ENTRIES: u64 = 60;

/// What the cluster has committed. Clones share it.
#[derive(Clone)]
pub struct Cluster {
    begun: Instant,
    /// The time of each entry, and its bytes.
    entries: Arc<Mutex<Vec<(u64, LogEntry)>>>,
}

impl Cluster {
    pub fn new() -> Self {
        let cluster = Self { begun: Instant::now(), entries: Arc::default() };
        cluster.commit(2);
        cluster
    }

    /// The true time.
    pub fn now_ms(&self) -> u64 {
        BEGIN_MS + u64::try_from(self.begun.elapsed().as_millis()).unwrap()
    }

    pub fn commit(&self, many: u64) {
        let (now_ms, mut entries) = (self.now_ms(), self.entries.lock());
        for _ in 0..many {
            let index = entries.len() as u64;
            let id = LogId { term: 1, leader_id: 1, index };
            let bytes = format!("entry {index}").into_bytes().into();
            entries.push((now_ms, LogEntry { id, bytes }));
        }
    }

    pub fn last(&self) -> u64 {
        self.entries.lock().len() as u64 - 1
    }

    pub fn entry(&self, index: u64) -> LogEntry {
        self.entries.lock()[usize::try_from(index).unwrap()].1.clone()
    }

    /// The index of the last entry at or before `at_ms`.
    pub fn at(&self, at_ms: u64) -> Option<u64> {
        (self.entries.lock().partition_point(|(time, _)| *time <= at_ms) as u64).checked_sub(1)
    }

    /// The state after an entry.
    pub fn applied(&self, index: u64) -> Applied {
        let (time_ms, entry) = self.entries.lock()[usize::try_from(index).unwrap()].clone();
        Applied { log_id: Some(entry.id), revision: index, time_ms, ..Applied::default() }
    }
}

/// A node's log.
#[derive(Clone)]
struct Log {
    cluster: Cluster,
    first: Arc<AtomicU64>,
}

impl Entries for Log {
    fn read(&self, from: u64, to: u64, _bytes: usize) -> Result<Vec<LogEntry>, StorageError> {
        let from = from.max(self.first.load(Ordering::Relaxed));
        Ok((from..to).take(50).map(|index| self.cluster.entry(index)).collect())
    }
}

/// A snapshot with small files.
#[derive(Clone)]
struct Snapshot {
    manifest: SnapshotManifest,
    folder: PathBuf,
}

impl Frozen for Snapshot {
    fn manifest(&self) -> SnapshotManifest {
        self.manifest.clone()
    }

    fn folder(&self) -> &Path {
        &self.folder
    }
}

/// An image of a node's disk.
#[derive(Clone, Copy)]
pub struct Image {
    applied: u64,
    first: u64,
    was_written: bool,
}

impl Image {
    pub fn was_written(self) -> bool {
        self.was_written
    }
}

/// A node with `[backup]` in its configuration.
pub struct Node {
    name: String,
    log: Log,
    folder: PathBuf,
    files: Vec<SnapshotFile>,
    snapshot: Option<Snapshot>,
    applied: u64,
    /// The last time at which the voters confirmed this node, if they have done so since it started.
    confirmed_ms: Option<u64>,
    was_written: bool,
    keeper: Option<Archiver>,
    rng: ChaCha8Rng,
    /// True if the node cannot reach any voter.
    pub is_cut_off: bool,
    /// True if the log exceeds its disk space limit.
    pub is_low_on_disk: bool,
}

impl Node {
    pub fn new(cluster: &Cluster, name: &str, folder: &Path, seed: u64) -> Self {
        Self {
            name: name.to_owned(),
            log: Log { cluster: cluster.clone(), first: Arc::new(AtomicU64::new(cluster.last())) },
            folder: folder.to_owned(),
            files: Vec::new(),
            snapshot: None,
            applied: cluster.last(),
            confirmed_ms: None,
            was_written: false,
            keeper: None,
            rng: ChaCha8Rng::seed_from_u64(seed),
            is_cut_off: false,
            is_low_on_disk: false,
        }
    }

    /// Its last snapshot.
    pub fn snapshot(&self) -> impl Frozen + use<> {
        self.snapshot.clone().expect("it has written a base")
    }

    /// Describes what is wrong with the archive.
    pub fn problem(&self) -> String {
        self.keeper.as_ref().map(Archiver::problem).unwrap_or_default()
    }

    /// Kills the node, aborting any upload, and restarts it.
    pub fn restart(&mut self) {
        (self.keeper, self.confirmed_ms) = (None, None);
    }

    pub fn image(&self) -> Image {
        let first = self.log.first.load(Ordering::Relaxed);
        Image { applied: self.applied, first, was_written: self.was_written }
    }

    /// Rolls the node's disk back to an old image. The other nodes then send it what it lacks.
    pub fn restore(&mut self, image: Image) {
        self.restart();
        (self.applied, self.was_written, self.snapshot) = (image.applied, image.was_written, None);
        self.log.first.store(image.first, Ordering::Relaxed);
    }

    /// One round of the backup task, and of trimming the log.
    pub async fn step(&mut self, store: &Store, owner: Owner, bug: InjectedBug) {
        let cluster = self.log.cluster.clone();
        if !self.is_cut_off {
            (self.applied, self.confirmed_ms) = (cluster.last(), Some(cluster.now_ms()));
        }
        if bug == InjectedBug::TrustsItself {
            self.confirmed_ms = Some(cluster.now_ms());
        }
        // The next step retries whatever fails.
        let _ = self.archive(store, owner, bug).await;
        self.trim();
    }

    async fn archive(&mut self, store: &Store, owner: Owner, bug: InjectedBug) -> Result<(), BackupError> {
        let first = self.log.first.load(Ordering::Relaxed);
        if self.keeper.is_none() {
            let place = Place::new_folder(Arc::new(store.clone()), "judged");
            let name = Archive::name(&owner.cluster_id, &owner.key);
            let place = match bug {
                InjectedBug::IgnoresMarker => place,
                _ => place.claimed(&name, self.was_written).await?,
            };
            self.was_written = true;
            let owner = Owner { node: self.name.clone(), ..owner.clone() };
            self.keeper = Some(Archiver::open(&place, owner, first).await?);
        }
        let Some(keeper) = &mut self.keeper else { return Ok(()) };
        let end = self.log.cluster.applied(self.applied);
        let now_ms = self.log.cluster.now_ms();
        let confirmed = self.confirmed_ms.filter(|_| !self.is_cut_off || bug == InjectedBug::TrustsItself);
        let confirmed = confirmed.map(|at_ms| Confirmed { at_ms, now_ms });
        keeper.archive_log(&self.log, first, &end, confirmed).await?;
        if keeper.has_new_base().await && bug == InjectedBug::TrustsItsClock {
            // A clock that is 59 days ahead.
            let now_ms = self.log.cluster.now_ms() + 59 * super::DAY_MS;
            let place = Place::new(store.disk.clone(), "judged");
            Archive::of(&place, &owner.cluster_id, &owner.key).prune(now_ms - super::KEEP_MS).await?;
        }
        if keeper.is_base_due(&end) {
            let newer = |snapshot: &&Snapshot| {
                keeper.lacks(snapshot.manifest.applied.as_ref().unwrap().log_id.unwrap().index)
            };
            match self.snapshot.as_ref().filter(newer).cloned() {
                Some(snapshot) => keeper.write_base(Lineage::default(), snapshot),
                None => self.freeze(),
            }
        }
        Ok(())
    }

    /// Takes a snapshot that has a few new files and shares the rest with the previous one.
    fn freeze(&mut self) {
        if self.files.len() > 4 {
            let gone = self.rng.random_range(0..self.files.len());
            self.files.remove(gone);
        }
        for _ in 0..self.rng.random_range(1..3) {
            let content = format!("{} {}", self.name, self.rng.random::<u64>());
            let name = format!("{}.sst", self.rng.random::<u64>());
            fs::write(self.folder.join(&name), &content).unwrap();
            let crc32 = crc32fast::hash(content.as_bytes());
            self.files.push(SnapshotFile { name, size: content.len() as u64, crc32 });
        }
        let applied = Some(self.log.cluster.applied(self.applied));
        let manifest = SnapshotManifest { applied, files: self.files.clone(), ..SnapshotManifest::default() };
        self.snapshot = Some(Snapshot { manifest, folder: self.folder.clone() });
    }

    /// Purges the entries that are no longer needed. See `raft::trimming`.
    fn trim(&mut self) {
        let needed = self.keeper.as_ref().map_or(0, |keeper| keeper.needs().0.min(keeper.needs().1));
        let spare = self.applied.saturating_sub(RETAINED_ENTRIES);
        let upto = if self.is_low_on_disk { spare } else { spare.min(needed) };
        self.log.first.fetch_max(upto, Ordering::Relaxed);
    }
}
