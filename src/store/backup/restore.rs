//! Point-in-time recovery: rebuilds the database from a backup archive, as of a chosen point (the *recovery target*).
//!
//! 1. A base backup is installed like a snapshot from another node (`StateStore::receive` and `install`).
//! 2. The log segments after the base backup are applied up to the target, as a node would apply them (`StateStore::apply`).
//!    After each segment, the running hash of the restored database is compared with the hash that is recorded in the segment.
//!
//! While one segment is applied, the next ones are downloaded. An interrupted restore can be rerun on the same `StateStore`, and
//! resumes where it stopped.

use bytes::{Buf, Bytes, BytesMut};
use dancu_proto::store::{BackupBase, BackupSegment, Entry, Lineage};
use futures::StreamExt;
use prost::Message;

use super::archive::point;
use super::catalog::{Base, Plan, Point, Segment, Target};
use super::error::BackupError;
use super::source::{Content, Source};
use crate::storage::state::{ReceiveError, StateStore};

/// The number of bytes of entries that are applied at once.
const APPLY_BATCH_BYTES: usize = 2 << 20;

/// The progress of a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The downloaded and the total bytes of the base backup.
    Base(u64, u64),
    /// The applied and the total number of log entries after the base backup. Afterwards, the same for audit records.
    Log(u64, u64),
}

/// What was restored.
#[derive(Clone, Debug)]
pub struct Restored {
    /// The cluster that wrote the backup.
    pub cluster_id: String,
    /// The predecessors of that cluster.
    pub lineage: Lineage,
    /// The point that the state store has reached.
    pub point: Point,
}

/// Restores the target into a state store, which must be empty or left over from an earlier attempt with the same archive.
///
/// A damaged or missing object is skipped if other objects can substitute for it. [`Source::left_out`] lists such objects
/// afterwards.
///
/// # Errors
/// `Input` if the target cannot be restored, `Damaged` if objects differ from what was written, `Store`, and `Storage` for the
/// local disk.
pub async fn restore(
    source: &Source,
    state: &StateStore,
    target: Target,
    mut progress: impl FnMut(Progress),
) -> Result<Restored, BackupError> {
    if state.last_applied().is_some() && target.excludes(point(&state.applied())) {
        return Err(BackupError::Input(
            "the directory holds a later state, from an interrupted attempt: empty it, and restore again"
                .to_owned(),
        ));
    }
    loop {
        let plan = source.plan(target).await?;
        match execute(source, &plan, state, target, &mut progress).await {
            Ok(PlanOutcome::Reached(base)) => {
                let lineage = base.lineage.unwrap_or_default();
                return Ok(Restored { cluster_id: base.cluster_id, lineage, point: point(&state.applied()) });
            }
            // The wrong state is already applied, so retrying with other objects cannot repair it.
            Ok(PlanOutcome::Diverged(segment)) => {
                return Err(BackupError::damaged(
                    &format!("log/{segment}"),
                    "the state after it is not the one that the cluster had: the backup was changed, or this version of dancu \
                     evaluates writes differently from the one that wrote it",
                ));
            }
            Err(error) => source.leave_out(error, plan.base)?,
        }
    }
}

/// The outcome of executing a restore plan.
enum PlanOutcome {
    /// The target was reached, starting from this base backup.
    Reached(Box<BackupBase>),
    /// After this segment, the state differs from the one that the cluster had.
    Diverged(Segment),
}

/// Executes a plan, resuming from the current position of the state.
async fn execute(
    source: &Source,
    plan: &Plan,
    state: &StateStore,
    target: Target,
    progress: &mut impl FnMut(Progress),
) -> Result<PlanOutcome, BackupError> {
    let base = source.base(plan.base).await?;
    if state.last_applied().is_none_or(|id| id.index < plan.base.point.index) {
        install(source, plan.base, &base, state, progress).await?;
    }
    let last_applied = state.last_applied().map_or(0, |id| id.index);
    let all = plan.end().index - plan.base.point.index;
    // Include the segment that ends at the current position, because its chain hash may not have been compared yet.
    let missing = plan.segments.iter().filter(|segment| segment.end.index >= last_applied).copied().collect();
    let mut arriving = source.prefetch(missing);
    while let Some((segment, pieces)) = arriving.next().await {
        let name = format!("log/{segment}");
        let frames = Frames { content: source.opened(&name, pieces?), rest: BytesMut::new(), name };
        let Some(head) = replay(frames, segment, state, target).await? else { break };
        let expected = head.end.unwrap_or_default().chain_hash;
        if state
            .applied_state()
            .is_some_and(|(id, hash)| id.index == segment.end.index && hash.chain[..] != expected)
        {
            if !head.unconfirmed {
                return Ok(PlanOutcome::Diverged(segment));
            }
            tracing::warn!(
                %segment,
                "the node that wrote this segment had a different state, which no majority had confirmed. Its entries are applied \
                 anyway; only a later segment can verify the result"
            );
        }
        progress(Progress::Log(segment.end.index.saturating_sub(plan.base.point.index), all));
    }
    Ok(PlanOutcome::Reached(base.into()))
}

/// Downloads the snapshot of a base backup and installs it in the state store.
async fn install(
    source: &Source,
    at: Base,
    base: &BackupBase,
    state: &StateStore,
    progress: &mut impl FnMut(Progress),
) -> Result<(), BackupError> {
    let manifest = base.snapshot.clone().unwrap_or_default();
    let sizes: Vec<u64> = manifest.files.iter().map(|file| file.size).collect();
    let all = sizes.iter().sum();
    let mut incoming = state.receive(manifest)?;
    for (number, (object, size)) in base.objects.iter().zip(sizes).enumerate() {
        let have = incoming.have().get(number).copied().unwrap_or(0);
        if have == size {
            continue;
        }
        let mut content = source.content(&format!("files/{object}")).await?;
        let mut offset = 0;
        while let Some(piece) = content.next().await? {
            // Skip the bytes that arrived before the last attempt was interrupted.
            let skip = usize::try_from(have.saturating_sub(offset)).unwrap_or(usize::MAX).min(piece.len());
            offset += piece.len() as u64;
            if skip < piece.len() {
                incoming.write(number, offset - (piece.len() - skip) as u64, &piece[skip..])?;
            }
            progress(Progress::Base(incoming.have().iter().sum(), all));
        }
    }
    let snapshot = incoming.finish().map_err(|error| match error {
        ReceiveError::Damaged(files) => {
            let detail = format!("its files are not what it lists: {}", files.join(", "));
            BackupError::damaged(&format!("base/{at}"), detail)
        }
        error => error.into(),
    })?;
    Ok(state.install(&snapshot)?)
}

/// Applies the entries of a segment that the state lacks, up to the target. Returns the segment's header, which has the chain
/// hash at its end, or `None` if the target was reached before the end.
async fn replay(
    mut frames: Frames<'_>,
    segment: Segment,
    state: &StateStore,
    target: Target,
) -> Result<Option<BackupSegment>, BackupError> {
    let name = frames.name.clone();
    let damaged = |detail: &str| BackupError::damaged(&name, detail);
    let head = frames.next().await?.ok_or_else(|| damaged("it is empty"))?;
    let head = BackupSegment::decode(head).map_err(|_| damaged("its head cannot be decoded"))?;
    let last_applied = state.last_applied().map(|id| id.index);
    let ends_within = target.excludes(segment.end);
    let (mut entries, mut bytes) = (Vec::new(), 0);
    while let Some(frame) = frames.next().await? {
        let length = frame.len();
        let entry = Entry::decode(frame).map_err(|_| damaged("an entry cannot be decoded"))?;
        let index = entry.log_id.map(|id| id.index);
        if index <= last_applied {
            continue;
        }
        if ends_within {
            let (revision, at_ms) = state.preview(&entry)?;
            if target.excludes(Point { index: index.unwrap_or(0), revision, at_ms }) {
                return Ok(None);
            }
            state.apply(&[entry])?;
            continue;
        }
        entries.push(entry);
        bytes += length;
        if bytes >= APPLY_BATCH_BYTES {
            state.apply(&std::mem::take(&mut entries))?;
            bytes = 0;
        }
    }
    state.apply(&entries)?;
    if state.last_applied().is_none_or(|id| id.index < segment.end.index) {
        return Err(damaged("entries are missing from it"));
    }
    Ok(Some(head))
}

/// Splits a segment into its length-prefixed messages.
struct Frames<'k> {
    content: Content<'k>,
    rest: BytesMut,
    name: String,
}

impl Frames<'_> {
    async fn next(&mut self) -> Result<Option<Bytes>, BackupError> {
        loop {
            let length = self.rest.first_chunk().map(|length| u32::from_be_bytes(*length) as usize);
            if let Some(length) = length.filter(|length| self.rest.len() >= 4 + length) {
                self.rest.advance(4);
                return Ok(Some(self.rest.split_to(length).freeze()));
            }
            match self.content.next().await? {
                Some(piece) => self.rest.extend_from_slice(&piece),
                None if self.rest.is_empty() => return Ok(None),
                None => return Err(BackupError::damaged(&self.name, "it ends within an entry")),
            }
        }
    }
}
