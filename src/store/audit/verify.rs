//! Verifies an audit log offline and reports the first bad record. The log is checked against its stored Merkle tree and its
//! *checkpoints*, in which the node has signed the log's size and Merkle root.
//!
//! - Each record must be intact, come from the node that owns the log, contain its own position, and match its hash in the tree.
//!   Otherwise that record is reported. A sealed segment has no such hashes, so its damage is reported by block.
//! - Each checkpoint must have a valid signature, and its root must match the records that it covers. Otherwise the first record
//!   after the last good checkpoint is reported.
//! - The log must have at least as many records as were acknowledged or signed. Otherwise the first missing record is reported.
//!
//! If an attacker edits a record and recomputes all later hashes, the next signed checkpoint does not match. An attacker who also
//! has the signing key can forge the local checkpoints, but not the last checkpoint that the cluster has stored.

use std::collections::VecDeque;
use std::path::Path;

use dancu_defects::{self as defect, Defect};
use dancu_encryption::Files;
use dancu_proto::registry::{AccessRecord, Checkpoint, ExportStart};

use super::error::AuditError;
use super::log::Owner;
use super::log::mark::Mark;
use super::log::segments::{self, Head, Segment};
use super::log::tree::Tree;
use super::merkle::{self, Frontier, Hash};
use super::sealed::{self, Block, SealedSegments};
use super::{checkpoint, record};
use crate::storage::error::StorageError;

/// The result for a valid log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The node and cluster of the log.
    pub owner: Owner,
    /// The first available record.
    pub first: u64,
    /// Number of records, including those before the first available one.
    pub size: u64,
    /// The root of the tree over all records.
    pub root: Hash,
    /// Number of valid checkpoints.
    pub checkpoints: usize,
    /// The number of records that the last checkpoint covers.
    pub covered: u64,
    /// The key that signed the checkpoints. Empty if there are none.
    pub public_key: Vec<u8>,
}

/// The first problem found.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("record {position}: {detail}")]
pub struct Bad {
    /// The position of the first bad record.
    pub position: u64,
    /// A description of the problem.
    pub detail: String,
}

impl Bad {
    /// A problem at a position.
    pub fn at(position: u64, detail: impl Into<String>) -> Self {
        Self { position, detail: detail.into() }
    }
}

/// A verification in progress.
pub struct Check {
    owner: Owner,
    first: u64,
    tree: Frontier,
    key: Option<Vec<u8>>,
    good: usize,
    covered: u64,
}

impl Check {
    /// Starts verifying `owner`'s log after the records summarized in `before`. If `key` is given, it is the only
    /// accepted signer.
    pub fn new(owner: Owner, before: Frontier, key: Option<Vec<u8>>) -> Self {
        Self { owner, first: before.size(), covered: before.size(), tree: before, key, good: 0 }
    }

    /// Starts verifying an exported log.
    ///
    /// # Errors
    /// When its first part is invalid.
    pub fn of_export(start: &ExportStart, key: Option<Vec<u8>>) -> Result<Self, Bad> {
        let before = Frontier::read(start.first, &start.frontier);
        let before = before.ok_or_else(|| Bad::at(start.first, "the hashes before it are invalid"))?;
        let owner = Owner { cluster_id: start.cluster_id.clone(), node_id: start.node_id };
        Ok(Self::new(owner, before, key))
    }

    /// The position of the next record.
    pub fn next(&self) -> u64 {
        self.tree.size()
    }

    /// The Merkle frontier after the records verified so far.
    pub(super) fn tree(&self) -> &Frontier {
        &self.tree
    }

    /// Verifies the next record.
    ///
    /// # Errors
    /// When the record is not valid at this position.
    pub fn record(&mut self, bytes: &[u8]) -> Result<AccessRecord, Bad> {
        let position = self.next();
        let found = record::decode(bytes, self.owner.node_id, position);
        let found = found.map_err(|detail| Bad::at(position, detail))?;
        self.tree.push(merkle::leaf(bytes), |_| ());
        Ok(found)
    }

    /// Verifies a checkpoint that covers all records verified so far.
    ///
    /// # Errors
    /// When the checkpoint does not match. The error has the position of the first record that no good checkpoint covers.
    pub fn checkpoint(&mut self, given: &Checkpoint) -> Result<(), Bad> {
        let size = given.size;
        let bad = |detail: String| Err(Bad::at(self.covered, detail));
        if given.node_id != self.owner.node_id || given.cluster_id != self.owner.cluster_id {
            return bad(format!("the checkpoint of {size} records belongs to another log"));
        }
        if self.key.as_ref().is_some_and(|key| *key != given.public_key) {
            return bad(format!("the checkpoint of {size} records is signed with another key"));
        }
        if !checkpoint::is_signed(given) {
            return bad(format!("the signature of the checkpoint of {size} records is invalid"));
        }
        if checkpoint::root(given) != Some(self.tree.root()) && !defect::has(Defect::UncomparedCheckpoint) {
            return bad(format!(
                "records {} to {} differ from those that were signed",
                self.covered,
                size - 1
            ));
        }
        self.key = Some(given.public_key.to_vec());
        self.covered = size;
        self.good += 1;
        Ok(())
    }

    /// The result.
    pub fn report(self) -> Report {
        Report {
            owner: self.owner,
            first: self.first,
            size: self.tree.size(),
            root: self.tree.root(),
            checkpoints: self.good,
            covered: self.covered,
            public_key: if self.good > 0 { self.key.unwrap_or_default() } else { Vec::new() },
        }
    }
}

/// Like [`folder_with`], for a plaintext log.
///
/// # Errors
/// As [`folder_with`].
pub fn folder(folder: &Path, key: Option<Vec<u8>>) -> Result<Result<Report, Bad>, AuditError> {
    folder_with(folder, key, &Files::default())
}

/// True if a directory contains an encrypted segment, which only the keys of its node can read.
///
/// # Errors
/// Disk failures; `Corrupt` if the header of a segment is damaged.
pub fn is_encrypted(folder: &Path) -> Result<bool, StorageError> {
    for first in segments::list(folder)? {
        let path = folder.join(segments::name(first));
        if Files::default().key_of(&path).map_err(StorageError::io("read", &path))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Verifies the log in a directory, which no node may be writing to. If `key` is given, it is the only accepted signer.
///
/// # Errors
/// The inner error identifies the first bad record. The outer error means that the directory cannot be verified at all.
pub fn folder_with(
    folder: &Path,
    key: Option<Vec<u8>>,
    files: &Files,
) -> Result<Result<Report, Bad>, AuditError> {
    let firsts = segments::list(folder)?;
    let Some(mark) = Mark::open(folder)? else {
        return Err(AuditError::Closed(format!(
            "there is no log in {}: it has no file `mark`",
            folder.display()
        )));
    };
    let Some(first) = firsts.first() else { return Ok(Err(Bad::at(0, "all files of records are missing"))) };
    let Head { owner, mut before } = match Segment::new_with(folder, *first, files).head() {
        Ok(head) => head,
        Err(error) => return bad(error),
    };
    let sealed = SealedSegments::open(folder, files)?;
    let first = sealed.first().map_or(*first, |sealed| sealed.min(*first));
    match sealed.block(first) {
        Ok(block) => before = block.map_or(before, |block| block.before),
        Err(error) => return Ok(Err(unreadable(first, &error))),
    }
    let kept = checkpoint::kept(folder)?;
    let kept: VecDeque<_> = kept.into_iter().filter(|kept| kept.size > first).collect();
    let check = Check::new(owner, before, key);
    let mut walk =
        Walk { folder, files, tree: Tree::read_only(folder)?, kept, acknowledged: mark.promise().0, check };
    if let Err(bad) = walk.sealed(&sealed, firsts[0]) {
        return Ok(Err(bad));
    }
    let pending = firsts.partition_point(|first| *first <= walk.check.next()).saturating_sub(1);
    for (number, file) in firsts.iter().enumerate().skip(pending) {
        match walk.file(*file, firsts.get(number + 1).copied()) {
            Ok(Ok(())) => {}
            Ok(Err(bad)) => return Ok(Err(bad)),
            Err(error) => return bad(error),
        }
    }
    let (found, acknowledged) = (walk.check.next(), mark.promise().0);
    if found < acknowledged {
        let detail = format!("the log ends before it, but {acknowledged} were acknowledged");
        return Ok(Err(Bad::at(found, detail)));
    }
    if let Some(signed) = walk.kept.front() {
        let detail = format!("the log ends before it, but {} were signed", signed.size);
        return Ok(Err(Bad::at(found, detail)));
    }
    Ok(Ok(walk.check.report()))
}

fn missing(position: u64, next: u64) -> Bad {
    Bad::at(position, format!("the next file starts with record {next}"))
}

fn unreadable(position: u64, error: &StorageError) -> Bad {
    Bad::at(position, format!("its sealed segment is unreadable: {}", sealed::cause(error)))
}

/// Distinguishes a bad record from a disk failure.
fn bad<T>(error: AuditError) -> Result<Result<T, Bad>, AuditError> {
    match error {
        AuditError::Damaged { position, file, offset, detail } => {
            let name = file.file_name().unwrap_or_default().display().to_string();
            Ok(Err(Bad::at(position, format!("{detail} (in {name} at byte {offset})"))))
        }
        other => Err(other),
    }
}

/// Verifies the segments of a directory in order.
struct Walk<'a> {
    folder: &'a Path,
    files: &'a Files,
    tree: Tree,
    /// The remaining checkpoints.
    kept: VecDeque<Checkpoint>,
    /// Number of acknowledged records.
    acknowledged: u64,
    check: Check,
}

impl Walk<'_> {
    /// Verifies the sealed segments, as far as they continue the records so far. The tail begins at `tail`.
    fn sealed(&mut self, sealed: &SealedSegments, tail: u64) -> Result<(), Bad> {
        loop {
            let position = self.check.next();
            let Some(block) = sealed.block(position).map_err(|error| unreadable(position, &error))? else {
                let next =
                    sealed.files().into_iter().map(|file| file.start).filter(|first| *first > position).min();
                return next.filter(|next| *next < tail).map_or(Ok(()), |next| Err(missing(position, next)));
            };
            self.block(&block)?;
        }
    }

    fn block(&mut self, block: &Block) -> Result<(), Bad> {
        let from = self.check.next();
        if block.frontier(from) != self.check.tree {
            return Err(Bad::at(
                self.check.covered,
                format!("record {from} does not follow from the records before it"),
            ));
        }
        for checkpoint in block.checkpoints.iter().filter(|checkpoint| checkpoint.size > from) {
            if let Err(at) = self.kept.binary_search_by_key(&checkpoint.size, |kept| kept.size) {
                self.kept.insert(at, checkpoint.clone());
            }
        }
        for (_, record) in block.numbered().skip_while(|(position, _)| *position < from) {
            self.check.record(record)?;
            self.checkpoints()?;
        }
        Ok(())
    }

    /// Verifies a file of the tail, from the first record that has not been verified yet.
    fn file(&mut self, first: u64, next: Option<u64>) -> Result<Result<(), Bad>, AuditError> {
        let position = self.check.next();
        if first > position {
            return Ok(Err(missing(position, first)));
        }
        let segment = Segment::new_with(self.folder, first, self.files);
        let Head { owner, before } = segment.head()?;
        if (first == position && before != self.check.tree) || owner != self.check.owner {
            return Ok(Err(Bad::at(
                self.check.covered,
                format!(
                    "the head of the file of record {first} does not \
                                                               follow from the records before it"
                ),
            )));
        }
        let end = next.unwrap_or(u64::MAX);
        let mut outcome = Ok(());
        let visited = segment.visit(position, end, |_, bytes| {
            outcome = self.record(bytes);
            outcome.is_ok()
        });
        if outcome.is_err() {
            return Ok(outcome);
        }
        match visited {
            // Records beyond the durability watermark were never acknowledged. The next start truncates them if they are torn.
            Err(AuditError::Damaged { position, .. }) if next.is_none() && position >= self.acknowledged => {
                Ok(Ok(()))
            }
            other => other.map(Ok),
        }
    }

    fn record(&mut self, bytes: &[u8]) -> Result<(), Bad> {
        let position = self.check.next();
        self.check.record(bytes)?;
        let kept = self.tree.subtree(0, position).ok();
        if position < self.acknowledged && kept != Some(merkle::leaf(bytes)) {
            return Err(Bad::at(position, "its hash differs from the one stored when it was written"));
        }
        self.checkpoints()
    }

    /// Verifies the checkpoints of the records so far.
    fn checkpoints(&mut self) -> Result<(), Bad> {
        while let Some(next) = self.kept.front().filter(|next| next.size <= self.check.next()) {
            self.check.checkpoint(next)?;
            self.kept.pop_front();
        }
        Ok(())
    }
}
