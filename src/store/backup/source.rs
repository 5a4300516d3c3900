//! Reads a backup archive for a restore. A `Source` holds the archive of one cluster, the private key that decrypts it, and a
//! list of the objects that turned out to be unusable.
//!
//! If an object cannot be read or decrypted, it is excluded, and the restore is planned again with the remaining objects. This
//! often succeeds, because one object can substitute for another. If a base backup is damaged, replaying the log on an older base
//! backup yields the same database. If a log segment is damaged, another node may have archived the same entries.
//!
//! An object that the store fails to deliver is not damaged. If nothing covers it, the restore fails with the error of the store.
//!
//! This module also finds related archives in the same backup location. A restore or a recovery from quorum loss creates a new
//! cluster. The new cluster writes its own archive, which continues the archive of the old cluster.

use std::sync::Arc;

use bytes::Bytes;
use dancu_proto::store::{BackupBase, Lineage};
use dancu_runtime::diagnostics::without_credentials;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use parking_lot::Mutex;
use prost::Message;
use tokio_util::task::AbortOnDropHandle;

use super::archive::Archive;
use super::catalog::{Base, Catalog, Plan, Point, Segment, Target};
use super::envelope::Opener;
use super::error::BackupError;
use super::keys::PrivateKey;
use super::overview::Overview;
use super::place::Place;

/// The number of segments downloaded concurrently. At 20 ms per request, a week of segments arrives in less than a minute.
const PREFETCH_SEGMENTS: usize = 32;

/// The bytes of an object, as they are downloaded.
type Pieces = BoxStream<'static, Result<Bytes, BackupError>>;

/// An archive, and the private key that decrypts it.
#[derive(Debug)]
pub struct Source {
    /// The backup location that contains this archive, and possibly others.
    place: Place,
    archive: Archive,
    key: Arc<PrivateKey>,
    /// The excluded objects, in the order in which they were found to be unusable.
    unusable: Mutex<Vec<Unusable>>,
}

/// An object that cannot be used.
#[derive(Clone, Debug)]
struct Unusable {
    name: String,
    why: String,
    /// False if the store failed to deliver it.
    is_damaged: bool,
}

impl Source {
    /// All archives in a backup location that this key decrypts. The result is never empty.
    ///
    /// # Errors
    /// `Input` when there is none; `Store`.
    pub async fn all(place: &Place, key: PrivateKey) -> Result<Vec<Self>, BackupError> {
        let (all, id, key) = (Archive::all(place).await?, key.public().id(), Arc::new(key));
        if all.is_empty() {
            return refused(format!("{} holds no backup", place.shown()));
        }
        let (opened, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|archive| archive.key_id == id);
        if opened.is_empty() {
            let keys: Vec<_> = others.iter().map(|archive| archive.key_id.as_str()).collect();
            return refused(format!(
                "the key {id} does not open the backup in {}, which is for {}. Specify the private key that belongs to it",
                place.shown(),
                keys.join(" and ")
            ));
        }
        Ok(opened.into_iter().map(|archive| Self::new(place, archive, &key)).collect())
    }

    fn new(place: &Place, archive: Archive, key: &Arc<PrivateKey>) -> Self {
        Self { place: place.clone(), archive, key: key.clone(), unusable: Mutex::default() }
    }

    /// Selects the archive of `cluster`, or the only archive if no cluster is specified.
    ///
    /// # Errors
    /// `Input` when there is none, or more than one.
    pub fn one(mut all: Vec<Self>, cluster: Option<&str>) -> Result<Self, BackupError> {
        let shown = all.first().map(|source| source.place.shown().to_owned()).unwrap_or_default();
        all.retain(|source| cluster.is_none_or(|cluster| cluster == source.archive.cluster_id));
        let clusters: Vec<_> = all.iter().map(|source| source.archive.cluster_id.clone()).collect();
        match all.pop() {
            Some(source) if all.is_empty() => Ok(source),
            None => refused(format!("{shown} holds no backup of that cluster")),
            Some(_) => refused(format!(
                "{shown} holds backups of several clusters: choose one with --cluster, {}. `dancu backup status` shows how far each goes",
                clusters.join(" or ")
            )),
        }
    }

    /// Finds the archive in a backup location that this key decrypts. If there are several, `cluster` selects one.
    ///
    /// # Errors
    /// As [`Source::all`] and [`Source::one`].
    pub async fn find(place: &Place, key: PrivateKey, cluster: Option<&str>) -> Result<Self, BackupError> {
        Self::one(Self::all(place, key).await?, cluster)
    }

    pub fn archive(&self) -> &Archive {
        &self.archive
    }

    /// The backup location, which contains this archive and possibly others.
    pub(super) fn place(&self) -> &Place {
        &self.place
    }

    pub fn key(&self) -> &PrivateKey {
        &self.key
    }

    /// The damaged or missing objects that were excluded, each with the reason.
    pub fn left_out(&self) -> Vec<String> {
        self.excluded(true)
    }

    /// Like [`Source::left_out`], for the objects that the store failed to deliver.
    pub fn unreadable(&self) -> Vec<String> {
        self.excluded(false)
    }

    fn excluded(&self, is_damaged: bool) -> Vec<String> {
        let all = self.unusable.lock();
        all.iter()
            .filter(|it| it.is_damaged == is_damaged)
            .map(|it| format!("{} ({})", it.name, it.why))
            .collect()
    }

    fn read_error(&self, object: String, why: String) -> BackupError {
        let source = Box::new(object_store::Error::Generic { store: "backup", source: why.into() });
        BackupError::Store { action: "read", object, place: self.archive.place().shown().to_owned(), source }
    }

    /// Excludes the object that `error` refers to. If it is a snapshot file, also excludes `base`, which needs it.
    ///
    /// # Errors
    /// Returns `error` itself if it is not about an unreadable or damaged object.
    pub(super) fn leave_out(&self, error: BackupError, base: Base) -> Result<(), BackupError> {
        let (name, why, is_damaged) = match error {
            BackupError::Damaged { object, detail } => (object, detail, true),
            BackupError::Store { action: "read", object, source, .. } => {
                let is_missing = matches!(*source, object_store::Error::NotFound { .. });
                (object, without_credentials(&source.to_string()), is_missing)
            }
            error => return Err(error),
        };
        tracing::warn!(object = name, why, "the restore continues without an object of the backup");
        let mut unusable = self.unusable.lock();
        if name.starts_with("files/") {
            unusable.push(Unusable {
                name: format!("base/{base}"),
                why: format!("it needs {name}"),
                is_damaged,
            });
        }
        unusable.push(Unusable { name, why, is_damaged });
        Ok(())
    }

    fn without_unusable(&self, mut catalog: Catalog) -> Catalog {
        let unusable = self.unusable.lock();
        let is_usable = |name: String| unusable.iter().all(|unusable| unusable.name != name);
        catalog.bases.retain(|base| is_usable(format!("base/{base}")));
        catalog.segments.retain(|segment| is_usable(format!("log/{segment}")));
        catalog
    }

    /// Plans the restore of a target from the usable objects.
    ///
    /// # Errors
    /// `Input` if the target cannot be restored; `Damaged` or `Store` if the reason is an excluded object.
    pub async fn plan(&self, target: Target) -> Result<Plan, BackupError> {
        let whole = self.archive.catalog().await?;
        let usable = self.without_unusable(whole.clone());
        let planned = usable.plan(target);
        let unreadable = self.unusable.lock().iter().rfind(|it| !it.is_damaged).cloned();
        if let Some(Unusable { name, why, .. }) = unreadable {
            let end = whole.plan(target)?.end();
            if !planned.as_ref().is_ok_and(|plan| target != Target::Newest || plan.end() >= end) {
                return Err(self.read_error(name, why));
            }
        }
        if planned.is_ok() {
            return planned;
        }
        whole.plan(target)?;
        // The most recently excluded object is the one that made the restore impossible.
        let Some(Unusable { name, why, .. }) = self.unusable.lock().last().cloned() else { return planned };
        let before = usable.ranges().into_iter().rev().find(|range| !target.excludes(range.to));
        let before = before.map_or_else(String::new, |range| {
            format!(". `--revision {}` restores the last state before it", range.to.revision)
        });
        Err(BackupError::damaged(&name, format!("{why}, and nothing else covers it{before}")))
    }

    /// Reads and decodes the manifest of a base backup.
    ///
    /// # Errors
    /// `Damaged`, also if the base backup needs an excluded file, and `Store`.
    pub(super) async fn base(&self, base: Base) -> Result<BackupBase, BackupError> {
        let name = format!("base/{base}");
        let (mut content, mut bytes) = (self.content(&name).await?, Vec::new());
        while let Some(piece) = content.next().await? {
            bytes.extend_from_slice(&piece);
        }
        let base = BackupBase::decode(&bytes[..])
            .map_err(|error| BackupError::damaged(&name, format!("it cannot be decoded ({error})")))?;
        let unusable = self.unusable.lock();
        let needs = |file: &&Unusable| {
            let object = file.name.strip_prefix("files/");
            object.is_some_and(|object| base.objects.iter().any(|needed| needed == object))
        };
        match unusable.iter().find(needs) {
            Some(file) => {
                let why = format!("it needs {}, but {}", file.name, file.why);
                Err(if file.is_damaged {
                    BackupError::damaged(&name, why)
                } else {
                    self.read_error(name, why)
                })
            }
            None => Ok(base),
        }
    }

    /// Downloads an object and decrypts it as it arrives.
    pub(super) async fn content(&self, name: &str) -> Result<Content<'_>, BackupError> {
        Ok(self.opened(name, self.archive.place().read(name).await?.boxed()))
    }

    /// Decrypts an object whose download has already started.
    pub(super) fn opened(&self, name: &str, pieces: Pieces) -> Content<'_> {
        Content { pieces, opener: Some(Opener::new(&self.key, name)) }
    }

    /// Prefetches segments concurrently and yields them in order. Only the first range of each segment is buffered until the
    /// caller reads it.
    pub(super) fn prefetch(
        &self,
        segments: Vec<Segment>,
    ) -> BoxStream<'static, (Segment, Result<Pieces, BackupError>)> {
        let place = self.archive.place().clone();
        let fetch = move |segment: Segment| {
            let place = place.clone();
            let read = async move { place.read(&format!("log/{segment}")).await.map(StreamExt::boxed) };
            // A separate task keeps downloading while the caller applies entries.
            let reading = AbortOnDropHandle::new(tokio::spawn(read));
            async move { (segment, reading.await.unwrap_or_else(|error| Err(error.into()))) }
        };
        stream::iter(segments).map(fetch).buffered(PREFETCH_SEGMENTS).boxed()
    }

    /// The predecessors of the archive's cluster, according to its newest readable base backup; `None` if no base backup is
    /// readable.
    ///
    /// # Errors
    /// `Store` if the store does not respond.
    pub async fn lineage(&self) -> Result<Option<Lineage>, BackupError> {
        let catalog = self.archive.catalog().await?;
        for base in self.without_unusable(catalog).bases.into_iter().rev() {
            match self.base(base).await {
                Ok(content) => return Ok(Some(content.lineage.unwrap_or_default())),
                Err(error) => self.leave_out(error, base)?,
            }
        }
        Ok(None)
    }

    /// The last point that can be restored, as far as is known.
    ///
    /// # Errors
    /// `Store`.
    pub async fn end(&self) -> Result<Option<Point>, BackupError> {
        let catalog = self.without_unusable(self.archive.catalog().await?);
        Ok(catalog.ranges().last().map(|range| range.to))
    }

    /// The last archived point of each archive in the backup location, whether or not it can be restored or decrypted.
    ///
    /// # Errors
    /// `Store` if the location cannot be listed. An archive that cannot be listed is skipped, so that it does not block a restore.
    #[doc(hidden)]
    pub async fn ends_of_all(&self) -> Result<Vec<Point>, BackupError> {
        let mut ends = Vec::new();
        for archive in Archive::all(&self.place).await? {
            let Catalog { bases, segments, .. } = match archive.catalog().await {
                Ok(catalog) => catalog,
                Err(error) => {
                    tracing::warn!(cluster = archive.cluster_id, %error, "the backup of a cluster cannot be listed");
                    continue;
                }
            };
            let bases = bases.iter().map(|base| base.point);
            ends.extend(bases.chain(segments.iter().map(|segment| segment.end)).max());
        }
        Ok(ends)
    }

    /// The last of [`Source::later`]: the newest archive of the same registry, unless that is this archive.
    ///
    /// # Errors
    /// `Store`.
    pub async fn latest(&self) -> Result<(Option<Self>, Vec<String>), BackupError> {
        self.later().await.map(|(mut later, unknown)| (later.pop(), unknown))
    }

    /// Finds the archives of the same registry that end after this one, oldest first. Each belongs to a successor of this cluster,
    /// or to a cluster with the same origin. Also returns the reasons why other archives, which may be newer, could not be examined.
    ///
    /// # Errors
    /// `Store`.
    pub async fn later(&self) -> Result<(Vec<Self>, Vec<String>), BackupError> {
        let time = |end: Option<Point>| end.map_or(0, |end| end.at_ms);
        let own_lineage = self.lineage().await?.unwrap_or_default();
        let (own_end, mut later, mut unknown) = (time(self.end().await?), Vec::new(), Vec::new());
        let origin = own_lineage.origin(&self.archive.cluster_id);
        for archive in Archive::all(&self.place).await? {
            let (cluster_id, key_id) = (archive.cluster_id.clone(), archive.key_id.clone());
            if (&cluster_id, &key_id) == (&self.archive.cluster_id, &self.archive.key_id) {
                continue;
            }
            let other = Self::new(&self.place, archive, &self.key);
            let fork = own_lineage.forks.iter().find(|fork| fork.cluster_id == cluster_id && fork.at_ms > 0);
            match other.end_if_later(origin, own_end, fork.map(|fork| fork.at_ms)).await {
                Ok(Some(end)) => later.push((end, other)),
                Ok(None) => {}
                Err(why) => {
                    unknown.push(format!("the backup of cluster {cluster_id} was not searched: {why}"));
                }
            }
        }
        later.sort_by_key(|(end, _)| *end);
        Ok((later.into_iter().map(|(_, source)| source).collect(), unknown))
    }

    /// The time at which this archive ends, if it belongs to the registry `origin` and ends after `after_ms`. Fails if it may do so,
    /// but cannot be opened. Also fails for a predecessor that has writes from after `replaced_ms`, which cannot be ordered against
    /// those of its successor.
    async fn end_if_later(
        &self,
        origin: &str,
        after_ms: u64,
        replaced_ms: Option<u64>,
    ) -> Result<Option<u64>, BackupError> {
        let Overview { cluster_id, key_id, origin: stated, alive_ms, end, .. } =
            Overview::read(&self.archive).await?;
        if alive_ms <= after_ms
            && end.zip(replaced_ms).is_some_and(|(end, replaced_ms)| end.at_ms > replaced_ms)
        {
            return Err(BackupError::Input("that cluster accepted writes after it was replaced".to_owned()));
        }
        if alive_ms <= after_ms || stated.is_some_and(|stated| stated != origin) {
            return Ok(None);
        }
        if key_id != self.key.public().id() {
            return Err(BackupError::Input(format!("it is newer, and is for another key, {key_id}")));
        }
        let no_base = || BackupError::Input("it has no base backup that can be read".to_owned());
        let lineage = self.lineage().await?.ok_or_else(no_base)?;
        Ok((lineage.origin(&cluster_id) == origin).then_some(alive_ms))
    }
}

impl Archive {
    /// The ID of another key for which this cluster has a backup in `place` that can be restored to a later point, as it has after
    /// `backup.key` was changed. If there are several, the one that reaches furthest.
    ///
    /// # Errors
    /// `Store`.
    pub async fn newer_key(&self, place: &Place) -> Result<Option<String>, BackupError> {
        let mut ends = Vec::new();
        for archive in Self::all(place).await?.into_iter().filter(|it| it.cluster_id == self.cluster_id) {
            let end = archive.catalog().await?.ranges().last().map(|range| range.to);
            // In a tie, this archive wins.
            ends.push((end, archive.key_id == self.key_id, archive.key_id));
        }
        Ok(ends.into_iter().max().filter(|(_, is_own, _)| !is_own).map(|(.., key_id)| key_id))
    }
}

fn refused<T>(detail: String) -> Result<T, BackupError> {
    Err(BackupError::Input(format!("{detail}. Nothing was changed")))
}

/// The decrypted content of an object, as a stream.
pub(super) struct Content<'k> {
    pieces: Pieces,
    /// `None` once the end has been read.
    opener: Option<Opener<'k>>,
}

impl Content<'_> {
    pub(super) async fn next(&mut self) -> Result<Option<Vec<u8>>, BackupError> {
        let Some(mut opener) = self.opener.take() else { return Ok(None) };
        let mut content = Vec::new();
        while content.is_empty() {
            let Some(piece) = self.pieces.next().await.transpose()? else {
                opener.finish(&mut content)?;
                return Ok(Some(content));
            };
            opener.push(&piece, &mut content)?;
        }
        self.opener = Some(opener);
        Ok(Some(content))
    }
}
