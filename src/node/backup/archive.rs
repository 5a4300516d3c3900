//! Writes an archive: segments of the log, and bases. See `pruning` for what is taken away.
//!
//! ```text
//! segment   log/..  ->  newest                       the entries are durable before `newest` names them
//! base      refs/..  ->  files/.. that are missing  ->  base/..  ->  files/.. that another node deleted meanwhile
//! ```
//!
//! Killed between two steps, each leaves an archive from which everything can be restored that could be before.
//!
//! A node cannot decrypt what it archived, so it cannot verify an old file. A base therefore writes all its files, which also repairs
//! those that it shares with older bases. It keeps only files written since the last complete base, by an interrupted attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use dancu_proto::store::{Applied, BackupBase, BackupSegment, Lineage, SnapshotFile, SnapshotManifest};
use dancu_runtime::background::Pace;
use dancu_runtime::machine;
use dancu_sha256::{Sha256, hex};
use futures::{StreamExt, TryStreamExt, stream};
use prost::Message;
use serde::{Deserialize, Serialize};

use super::catalog::{Base, Catalog, Point, Segment};
use super::envelope::sealed_len;
use super::error::BackupError;
use super::keys::PublicKey;
use super::place::{Place, Upload};
use crate::storage::error::StorageError;
use crate::storage::log::{LogEntry, LogStore};
use crate::storage::state::Snapshot;
use crate::testing::failpoint::{Failpoint, reached};

/// Bytes that are read at once: entries of the log, or a part of a file.
const PIECE: usize = 1 << 20;

/// The object that says how far the log was archived.
const NEWEST: &str = "newest";

/// A part of a file that fails is sent again for so long: a slow line may take days for all.
const FILE: Duration = Duration::from_hours(24);

/// The same for a part of a segment. After that the node says that its backup fails.
const LOG: Duration = Duration::from_mins(4);

/// Lists of files that are read at the same time.
const LISTS: usize = 16;

/// By so much the time of the voters may differ between two nodes.
pub(super) const CLOCKS_MS: u64 = 60_000;

/// The log whose entries are archived.
pub trait Entries: Clone + Send + Sync + 'static {
    /// Some entries from `from` to before `to`, of about `bytes`.
    ///
    /// # Errors
    /// Faults of this machine's disk.
    fn read(&self, from: u64, to: u64, bytes: usize) -> Result<Vec<LogEntry>, StorageError>;
}

impl Entries for LogStore {
    fn read(&self, from: u64, to: u64, bytes: usize) -> Result<Vec<LogEntry>, StorageError> {
        Self::read(self, from, to, bytes)
    }
}

/// A snapshot that is archived as a base. Its files stay while it is there.
pub trait Frozen: Send + Sync + 'static {
    /// Its files, and the keys that open their values.
    fn manifest(&self) -> SnapshotManifest;

    /// Where they are.
    fn folder(&self) -> &Path;
}

impl Frozen for Snapshot {
    fn manifest(&self) -> SnapshotManifest {
        self.offer()
    }

    fn folder(&self) -> &Path {
        Self::folder(self)
    }
}

/// The same, as it is there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Newest {
    /// The last entry.
    pub index: u64,
    /// The revision after it.
    pub revision: u64,
    /// The last instant at which the voters confirmed that this was all there was, by their clocks, in milliseconds since
    /// 1970-01-01T00:00:00Z.
    pub at_ms: u64,
    pub node: String,
}

impl Newest {
    /// Whether another one that is there says as much. One of the future was written by a wrong clock.
    pub fn is_told_by(&self, there: &Self, now_ms: u64) -> bool {
        (self.at_ms..=now_ms.saturating_add(CLOCKS_MS)).contains(&there.at_ms)
    }
}

/// What an archive holds, the files of its bases included.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// What can be used.
    pub catalog: Catalog,
    /// Bases that lack files.
    pub incomplete: Vec<Base>,
}

/// How a segment is written.
pub(super) struct SegmentOptions {
    /// Urgent for new entries; merging old ones is optional work.
    pub pace: Pace,
    /// Whether a majority of the voters had the state at its end.
    pub is_confirmed: bool,
}

struct BaseFile {
    /// Its name in the archive.
    object: String,
    path: PathBuf,
    size: u64,
    crc32: u32,
}

impl BaseFile {
    fn is_among(&self, there: &BTreeMap<String, u64>) -> bool {
        there.get(&self.object) == Some(&sealed_len(self.size))
    }
}

/// The backup of one cluster for one key.
#[derive(Clone, Debug)]
pub struct Archive {
    /// The cluster that writes it.
    pub cluster_id: String,
    /// The id of the key.
    pub key_id: String,
    place: Place,
}

impl Archive {
    /// That of a cluster, where its nodes write it.
    pub fn of(place: &Place, cluster_id: &str, key: &PublicKey) -> Self {
        let place = place.folder(&Self::name(cluster_id, key));
        Self { cluster_id: cluster_id.to_owned(), key_id: key.id(), place }
    }

    /// The name of its folder.
    pub fn name(cluster_id: &str, key: &PublicKey) -> String {
        format!("{cluster_id}.{}", key.id())
    }

    /// Those in a place.
    ///
    /// # Errors
    /// `Store`.
    pub async fn all(place: &Place) -> Result<Vec<Self>, BackupError> {
        let folders = place.folders().await?;
        let archive = |name: &String| {
            let (cluster_id, key_id) = name.rsplit_once('.')?;
            let (cluster_id, key_id) = (cluster_id.to_owned(), key_id.to_owned());
            Some(Self { cluster_id, key_id, place: place.folder(name) })
        };
        Ok(folders.iter().filter_map(archive).collect())
    }

    /// Where its objects are.
    pub fn place(&self) -> &Place {
        &self.place
    }

    /// What it holds, by the names of its bases and segments.
    ///
    /// # Errors
    /// `Store`.
    pub async fn catalog(&self) -> Result<Catalog, BackupError> {
        // Before the segments: what it names must be among them.
        let newest = self.readable_newest().await?.map(|newest| (newest.index, newest.at_ms));
        let bases = self.place.list("base").await?;
        // A crash of the store's machine may leave empty files.
        let segments = self.place.sizes("log").await?.into_iter().filter(|(_, size)| *size > 0);
        Ok(Catalog::new(&bases, &segments.map(|(name, _)| name).collect::<Vec<_>>(), newest))
    }

    /// What it holds, without the bases whose files have gone or were cut.
    ///
    /// # Errors
    /// `Store`.
    pub async fn survey(&self) -> Result<Survey, BackupError> {
        let mut catalog = self.catalog().await?;
        let there = &self.place.sizes("files").await?;
        let checked = stream::iter(catalog.bases.clone())
            .map(|base| async move { Ok::<_, BackupError>((base, self.has_files(base, there).await?)) });
        let checked: Vec<(Base, bool)> = checked.buffered(LISTS).try_collect().await?;
        let mut incomplete: Vec<Base> =
            checked.iter().filter(|(_, whole)| !whole).map(|(base, _)| *base).collect();
        if !incomplete.is_empty() {
            // Some may have been deleted meanwhile, with their files.
            let bases = self.place.list("base").await?;
            incomplete.retain(|base| bases.contains(&base.to_string()));
        }
        catalog.bases = checked.into_iter().filter(|(_, whole)| *whole).map(|(base, _)| base).collect();
        Ok(Survey { catalog, incomplete })
    }

    /// Whether the files of a base are there, whole. Earlier versions did not note their sizes.
    async fn has_files(&self, base: Base, there: &BTreeMap<String, u64>) -> Result<bool, BackupError> {
        let list = self.place.get(&format!("refs/{base}")).await?.unwrap_or_default();
        let is_there = |(object, size): &(String, Option<u64>)| {
            there.get(object).is_some_and(|there| size.is_none_or(|size| size == *there))
        };
        Ok(listed(&list).is_some_and(|files| files.iter().all(is_there)))
    }

    /// How far the log was archived.
    ///
    /// # Errors
    /// `Store`, and `Damaged`.
    pub async fn newest(&self) -> Result<Option<Newest>, BackupError> {
        let Some(text) = self.place.get(NEWEST).await? else { return Ok(None) };
        let newest = serde_json::from_slice(&text);
        newest.map(Some).map_err(|error| BackupError::damaged(NEWEST, error.to_string()))
    }

    /// The same, without one that was damaged: it is written again every few seconds.
    async fn readable_newest(&self) -> Result<Option<Newest>, BackupError> {
        match self.newest().await {
            Err(BackupError::Damaged { .. }) => Ok(None),
            newest => newest,
        }
    }

    /// Says at `now_ms` that the log was archived up to an entry, unless another node has said as much.
    ///
    /// # Errors
    /// `Store`.
    pub async fn advance_newest(&self, newest: &Newest, now_ms: u64) -> Result<(), BackupError> {
        match self.readable_newest().await? {
            Some(there) if newest.is_told_by(&there, now_ms) => Ok(()),
            _ => self.put_newest(newest).await,
        }
    }

    /// Says that the log was archived up to an entry.
    ///
    /// # Errors
    /// `Store`.
    pub async fn put_newest(&self, newest: &Newest) -> Result<(), BackupError> {
        let text = serde_json::to_vec(newest).expect("numbers and a name can be written as JSON");
        self.place.put(NEWEST, text).await
    }

    /// Archives the entries from `first` to the last one applied, after which the state is `end`. Returns their bytes too.
    ///
    /// # Errors
    /// `Store`, and `Storage` when the log no longer holds them: the segment is not there then.
    pub async fn write_segment(
        &self,
        key: &PublicKey,
        log: &impl Entries,
        first: u64,
        end: &Applied,
    ) -> Result<(Segment, u64), BackupError> {
        self.write_segment_as(
            key,
            log,
            first,
            end,
            SegmentOptions { pace: Pace::urgent(), is_confirmed: true },
        )
        .await
    }

    /// The same with options.
    pub(super) async fn write_segment_as(
        &self,
        key: &PublicKey,
        log: &impl Entries,
        first: u64,
        end: &Applied,
        options: SegmentOptions,
    ) -> Result<(Segment, u64), BackupError> {
        let segment = Segment { first, end: point(end) };
        let head = BackupSegment {
            cluster_id: self.cluster_id.clone(),
            first,
            end: Some(Applied { membership: None, ..end.clone() }),
            unconfirmed: !options.is_confirmed,
        };
        let mut upload = self.place.upload(key, &format!("log/{segment}"))?.patient(LOG).paced(options.pace);
        let written = write_entries(&mut upload, &head, log, segment).await;
        let bytes = upload.end(written).await?;
        reached(Failpoint::SegmentArchived);
        Ok((segment, bytes))
    }

    /// Archives a snapshot as a base. `sent` is told of the bytes that were written or found there, and of all.
    ///
    /// # Errors
    /// `Store`, and `Storage` when a file of the snapshot is damaged: the base is not there then.
    pub async fn write_base(
        &self,
        key: &PublicKey,
        lineage: &Lineage,
        snapshot: &impl Frozen,
        mut sent: impl FnMut(u64, u64),
    ) -> Result<Point, BackupError> {
        let manifest = snapshot.manifest();
        let mut files = Vec::with_capacity(manifest.files.len());
        for listed in &manifest.files {
            let (path, listed) = (snapshot.folder().join(&listed.name), listed.clone());
            let (size, crc32, read) = (listed.size, listed.crc32, path.clone());
            let object = machine::blocking(move || digest(read, &listed)).await??;
            files.push(BaseFile { object, path, size, crc32 });
        }
        let base = base(manifest.applied.as_ref().map(point).unwrap_or_default(), &files);
        // First of all: retention spares what is named here.
        self.put_list(base, &files).await?;
        reached(Failpoint::BaseListed);
        let recent = self.place.sizes_since("files", "base").await?;
        self.write_missing(key, &files, &recent, &mut sent).await?;
        let objects = files.iter().map(|file| file.object.clone()).collect();
        let manifest = BackupBase {
            cluster_id: self.cluster_id.clone(),
            lineage: Some(lineage.clone()),
            snapshot: Some(manifest),
            objects,
        };
        let mut upload = self.place.upload(key, &format!("base/{base}"))?;
        let written = upload.write(&manifest.encode_to_vec()).await;
        upload.end(written).await?;
        reached(Failpoint::BaseArchived);
        // Another node may have deleted files that it took for unused before it saw the list, or a list that is weeks old.
        self.write_missing(key, &files, &self.place.sizes("files").await?, &mut sent).await?;
        if !self.place.list("refs").await?.contains(&base.to_string()) {
            self.put_list(base, &files).await?;
        }
        Ok(base.point)
    }

    /// Names the files of a base: see [`listed`].
    async fn put_list(&self, base: Base, files: &[BaseFile]) -> Result<(), BackupError> {
        let line = |file: &BaseFile| format!("{0}\n{0}={1}\n", file.object, sealed_len(file.size));
        let list = format!("={}\n", files.len()) + &files.iter().map(line).collect::<String>();
        self.place.put(&format!("refs/{base}"), list.into()).await
    }

    /// Writes the files that `there` does not list with their full size.
    async fn write_missing(
        &self,
        key: &PublicKey,
        files: &[BaseFile],
        there: &BTreeMap<String, u64>,
        sent: &mut impl FnMut(u64, u64),
    ) -> Result<(), BackupError> {
        let all = files.iter().map(|file| file.size).sum();
        let mut done = 0;
        // Two files may be the same one.
        let mut written = BTreeSet::new();
        for file in files {
            if !file.is_among(there) && written.insert(&file.object) {
                let mut upload = self.place.upload(key, &format!("files/{}", file.object))?.patient(FILE);
                let written = write_file(&mut upload, file).await;
                upload.end(written).await?;
                reached(Failpoint::BaseFileArchived);
            }
            done += file.size;
            sent(done, all);
        }
        Ok(())
    }
}

/// The files that the list of a base names, and their sizes in the archive; `None` when the list was cut.
///
/// ```text
/// =2            the number of files
/// 5f0c..        a file by itself, as earlier versions list it: they delete what no line names
/// 5f0c..=4136   and with its size
/// ```
pub(super) fn listed(list: &[u8]) -> Option<Vec<(String, Option<u64>)>> {
    let list = std::str::from_utf8(list).ok()?;
    let (many, lines) = match list.strip_prefix('=') {
        Some(list) => {
            list.split_once('\n').and_then(|(many, lines)| Some((many.parse::<usize>().ok()?, lines)))?
        }
        None => (0, list),
    };
    let file = |line: &str| match line.split_once('=') {
        Some((object, size)) => Some((object.to_owned(), Some(size.parse::<u64>().ok()?))),
        None => Some((line.to_owned(), None)),
    };
    let files: Vec<_> = lines.lines().map(file).collect::<Option<_>>()?;
    let sizes = files.iter().filter(|(_, size)| size.is_some()).count();
    (sizes == many && !files.is_empty()).then_some(files)
}

/// The base of a state in these files.
fn base(point: Point, files: &[BaseFile]) -> Base {
    let mut hash = Sha256::new();
    files.iter().for_each(|file| hash.update(&file.object));
    let files = hash.finalize().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte));
    Base { point, files: files.max(1) }
}

/// The point at which a state is.
pub(super) fn point(applied: &Applied) -> Point {
    let index = applied.log_id.map_or(0, |id| id.index);
    Point { index, revision: applied.revision, at_ms: applied.time_ms }
}

async fn write_entries(
    upload: &mut Upload,
    head: &BackupSegment,
    log: &impl Entries,
    segment: Segment,
) -> Result<(), BackupError> {
    let mut frames = Vec::new();
    frame(&head.encode_to_vec(), &mut frames);
    upload.write(&frames).await?;
    let mut next = segment.first;
    while next <= segment.end.index {
        let log = log.clone();
        let entries = machine::blocking(move || log.read(next, segment.end.index + 1, PIECE)).await??;
        if entries.first().is_none_or(|entry| entry.id.index != next) {
            let detail = "it was purged before it was archived";
            return Err(StorageError::stopped(format!("entry {next} of the log is gone: {detail}")).into());
        }
        frames.clear();
        for LogEntry { id, bytes } in &entries {
            frame(bytes, &mut frames);
            next = id.index + 1;
        }
        upload.write(&frames).await?;
    }
    Ok(())
}

/// Copies a file, and checks it again: hours may have passed since its [`digest`].
async fn write_file(upload: &mut Upload, listed: &BaseFile) -> Result<(), BackupError> {
    let mut file = File::open(&listed.path).map_err(StorageError::io("open", &listed.path))?;
    let mut crc = crc32fast::Hasher::new();
    loop {
        let path = listed.path.clone();
        let read = machine::blocking(move || {
            let mut piece = Vec::with_capacity(PIECE);
            let read = file.by_ref().take(PIECE as u64).read_to_end(&mut piece);
            read.map(|_| (file, piece)).map_err(StorageError::io("read", &path))
        });
        let (back, piece) = read.await??;
        if piece.is_empty() {
            return if crc.finalize() == listed.crc32 { Ok(()) } else { Err(changed(&listed.path).into()) };
        }
        file = back;
        crc.update(&piece);
        upload.write(&piece).await?;
    }
}

/// A message behind its length.
fn frame(message: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(
        &u32::try_from(message.len()).expect("a message is smaller than 4 GiB").to_be_bytes(),
    );
    out.extend_from_slice(message);
}

/// The SHA-256 of a file, which must be what the manifest says: no damaged byte is archived.
///
/// RocksDB puts random ids into its files, so that the hash tells nothing of their content.
fn digest(path: PathBuf, listed: &SnapshotFile) -> Result<String, StorageError> {
    let (mut hash, mut crc, mut size) = (Sha256::new(), crc32fast::Hasher::new(), 0);
    let mut file = File::open(&path).map_err(StorageError::io("open", &path))?;
    let (mut piece, mut pace) = (vec![0; PIECE], Pace::default());
    loop {
        pace.rest_blocking();
        let read = pace.piece(|| {
            file.read(&mut piece).inspect(|read| {
                hash.update(&piece[..*read]);
                crc.update(&piece[..*read]);
            })
        });
        let read = read.map_err(StorageError::io("read", &path))?;
        if read == 0 {
            break;
        }
        size += read as u64;
    }
    if (size, crc.finalize()) != (listed.size, listed.crc32) {
        return Err(changed(&path));
    }
    Ok(hex(&hash.finalize()))
}

fn changed(path: &Path) -> StorageError {
    StorageError::corrupt(path.display().to_string(), "it is not what the snapshot lists")
}
