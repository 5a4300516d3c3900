//! Copies the end of a log from the directory of a node that no longer runs. It needs neither that node's state nor its Raft log.
//!
//! Only records that a voter has are ever sealed, so the uncopied ones are in the tail. Each excerpt is signed with the node's own
//! key. A voter therefore accepts nothing that the node could not have sent itself.

use std::path::{Path, PathBuf};

use dancu_encryption::Files;
use dancu_proto::registry::Checkpoint;
use dancu_proto::store::AuditExcerpt;
use dancu_runtime::machine::now_ms;

use super::checkpoint::{self, Key};
use super::excerpt::{self, Slices};
use super::log::mark::Mark;
use super::log::segments::{self, Head, Segment};
use super::log::{Owner, frame};
use super::merkle::{self, Frontier};
use super::{Audit, AuditError};
use crate::storage::error::StorageError;

/// The tail of a stopped node's own log, which is only read. All methods block.
pub struct Tail {
    folder: PathBuf,
    files: Files,
    owner: Owner,
    key: Key,
    /// The first position of each file.
    firsts: Vec<u64>,
    /// The frontier after the intact records of the last file.
    end: Frontier,
    size: u64,
    has_watermark: bool,
    /// The file that was read last.
    loaded: Option<Slices>,
}

impl Tail {
    /// Opens the log in a directory.
    ///
    /// # Errors
    /// If its key or its last file cannot be read.
    pub fn open(folder: &Path, files: &Files) -> Result<Self, AuditError> {
        let firsts = segments::list(folder)?;
        let last = read_file(folder, firsts.last().copied().unwrap_or(0), files)?;
        let mut end = Frontier::read(last.first, &last.frontier).unwrap_or_default();
        frame::split(&last.frames).for_each(|frame| end.push(merkle::leaf(frame.record()), |_| ()));
        let mark = match Mark::open(folder) {
            Err(StorageError::Corrupt { .. } | StorageError::Format { .. }) => None,
            opened => opened?,
        };
        let acknowledged = mark.as_ref().map_or(0, |mark| mark.promise().0);
        Ok(Self {
            folder: folder.to_owned(),
            files: files.clone(),
            owner: Owner { cluster_id: last.cluster_id, node_id: last.node_id },
            key: Key::open_with(folder, false, files)?,
            firsts,
            size: last.checkpoints.iter().map(|it| it.size).fold(acknowledged.max(end.size()), u64::max),
            end,
            has_watermark: mark.is_some(),
            loaded: None,
        })
    }

    /// The number of records that the node has written, including any that are damaged.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// False if the file `mark` is missing or damaged. A damaged record then looks like the end, so the size is only a lower bound.
    pub fn has_watermark(&self) -> bool {
        self.has_watermark
    }

    /// An excerpt without records, by which a voter compares its copy with this log.
    pub fn summary(&self) -> AuditExcerpt {
        empty(self.owner.clone(), &self.end)
    }

    /// About `max_bytes` of signed records from a position on; `None` if that record is absent or damaged.
    ///
    /// # Errors
    /// Disk failures.
    pub fn excerpt(&mut self, from: u64, max_bytes: usize) -> Result<Option<AuditExcerpt>, AuditError> {
        if !self.loaded.as_ref().is_some_and(|file| file.records().contains(&from)) {
            let first = self.firsts.iter().rfind(|first| **first <= from);
            let file = first.map(|first| read_file(&self.folder, *first, &self.files)).transpose()?;
            self.loaded = file.and_then(Slices::of);
        }
        Ok(self.loaded.as_mut().and_then(|file| {
            let mut excerpt = file.from(from, max_bytes)?;
            excerpt.checkpoints.push(self.key.sign(&self.owner, file.reached(), now_ms()));
            Some(excerpt)
        }))
    }
}

fn empty(Owner { cluster_id, node_id }: Owner, before: &Frontier) -> AuditExcerpt {
    AuditExcerpt {
        cluster_id,
        node_id,
        first: before.size(),
        frontier: before.to_bytes(),
        ..Default::default()
    }
}

/// The records of a file up to the first damaged one, with all checkpoints of the tail.
fn read_file(folder: &Path, first: u64, files: &Files) -> Result<AuditExcerpt, AuditError> {
    let (file, mut frames) = (Segment::new_with(folder, first, files), Vec::new());
    let Head { owner, before } = file.head()?;
    let visited = file.visit(first, u64::MAX, |_, record| {
        frame::put(&mut frames, |frames| frames.extend_from_slice(record));
        true
    });
    match visited {
        // The end of the file is reported as damage too.
        Ok(()) | Err(AuditError::Damaged { .. }) => {}
        Err(error) => return Err(error),
    }
    Ok(AuditExcerpt {
        frames: frames.into(),
        checkpoints: checkpoint::kept(folder)?,
        ..empty(owner, &before)
    })
}

impl Audit {
    /// Adds an excerpt of a [`Tail`] to this node's copy, unless it starts after the copy's end. `committed` is the cluster's last
    /// checkpoint of that log. Returns the size of the copy. Blocks.
    ///
    /// # Errors
    /// `Closed` if the excerpt is rejected, which leaves the copy usable. Disk failures.
    #[doc(hidden)]
    pub fn salvage(
        &self,
        mut excerpt: AuditExcerpt,
        committed: Option<Checkpoint>,
    ) -> Result<u64, AuditError> {
        let rejected = |why: &str| Err(AuditError::Closed(why.to_owned()));
        let (node_id, end) = (excerpt.node_id, excerpt::end(&excerpt));
        let (owner, (_, held)) = (Owner { node_id, ..self.owner.clone() }, self.archive.held(node_id)?);
        let key = committed.as_ref().map(|it| it.public_key.clone()).unwrap_or_default();
        excerpt.checkpoints.extend(committed.filter(|it| excerpt.first < it.size && it.size <= end));
        excerpt.checkpoints.sort_by_key(|it| it.size);
        let verified = excerpt::verify(&excerpt, &owner, &key, &held)
            .map_err(|bad| AuditError::Closed(bad.to_string()))?;
        if end < held.size() && self.existing(node_id)?.frontier(end)? != verified.tree {
            return rejected("they differ from the records that the voters have");
        }
        if !(excerpt.first..end).contains(&held.size()) {
            return Ok(held.size());
        }
        if key.is_empty() {
            return rejected("the node never committed a checkpoint, so the cluster does not know its key");
        }
        if verified.signed < end {
            return rejected("they are not all signed");
        }
        self.archive.store(&excerpt, end).map(|()| end)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use dancu_proto::registry::AccessRecord;
    use dancu_runtime::config::AuditConfig;
    use tempfile::TempDir;

    use super::*;
    use crate::audit::log::disk::Disk;
    use crate::storage::codec;

    fn owner(node_id: u64) -> Owner {
        Owner { cluster_id: "a-cluster".to_owned(), node_id }
    }

    /// Writes a log of node 2 in several files. The records from `fork` on differ from those of a log without a fork.
    fn write(size: u64, fork: u64, key_of: Option<&TempDir>) -> TempDir {
        let folder = tempfile::tempdir().unwrap();
        let mut disk = Disk::open_with(folder.path(), &owner(2), 300, &Files::default()).unwrap();
        for position in 0..size {
            let time_ms = 5 + u64::from(position >= fork);
            let record = AccessRecord { node_id: 2, position, time_ms, ..AccessRecord::default() };
            disk.append(&frame::join(&[codec::encode(&record)])).unwrap();
        }
        if let Some(other) = key_of {
            std::fs::copy(other.path().join(checkpoint::KEY), folder.path().join(checkpoint::KEY)).unwrap();
        }
        Key::open(folder.path(), true).unwrap();
        folder
    }

    fn open(folder: &TempDir) -> Tail {
        Tail::open(folder.path(), &Files::default()).unwrap()
    }

    fn record(folder: &TempDir, position: u64) -> AuditExcerpt {
        open(folder).excerpt(position, 0).unwrap().unwrap()
    }

    fn voter() -> (TempDir, Audit) {
        let data = tempfile::tempdir().unwrap();
        let audit = Audit::open(data.path(), owner(1), &AuditConfig::default(), &Arc::default());
        (data, audit)
    }

    /// Returns the size of the copy once the tail has nothing more.
    fn copy(tail: &mut Tail, to: &Audit, committed: Option<&Checkpoint>, max_bytes: usize) -> u64 {
        let mut size = to.salvage(tail.summary(), committed.cloned()).unwrap();
        while let Some(excerpt) = tail.excerpt(size, max_bytes).unwrap() {
            size = to.salvage(excerpt, committed.cloned()).unwrap();
        }
        size
    }

    #[test]
    fn copy_gets_every_record_and_a_last_checkpoint() {
        let log = write(60, 60, None);
        let committed = record(&log, 9).checkpoints.pop();
        for max_bytes in [0, 70, usize::MAX] {
            let ((_data, voter), mut tail) = (voter(), open(&log));
            assert!(tail.firsts.len() > 2);
            for _again in 0..2 {
                assert_eq!((copy(&mut tail, &voter, committed.as_ref(), max_bytes), tail.size()), (60, 60));
                assert_eq!(checkpoint::root(&voter.last_checkpoint(2).unwrap()), Some(tail.end.root()));
            }
        }
    }

    #[test]
    fn records_before_any_damage_are_copied_and_the_others_still_count() {
        for file in 0..open(&write(60, 60, None)).firsts.len() {
            let ((_data, voter), log) = (voter(), write(60, 60, None));
            let (committed, first) = (record(&log, 0).checkpoints.pop(), open(&log).firsts[file]);
            let Some(records) = open(&log).excerpt(first, usize::MAX).unwrap() else { continue };
            let path = log.path().join(segments::name(first));
            let mut bytes = std::fs::read(&path).unwrap();
            *bytes.iter_mut().rfind(|byte| **byte != 0).unwrap() ^= 1;
            std::fs::write(path, bytes).unwrap();
            let mut tail = open(&log);
            assert_eq!(copy(&mut tail, &voter, committed.as_ref(), 70), excerpt::end(&records) - 1);
            assert_eq!(tail.size(), 60);
        }
    }

    #[test]
    fn log_without_an_intact_watermark_is_copied_but_its_size_is_unknown() {
        let damages: [fn(PathBuf) -> std::io::Result<()>; 3] = [
            std::fs::remove_file,
            |path| std::fs::write(path, []),
            |path| std::fs::write(path, [0xff; 8192]),
        ];
        for damage in damages {
            let ((_data, voter), log) = (voter(), write(60, 60, None));
            assert!(open(&log).has_watermark());
            damage(log.path().join("mark")).unwrap();
            assert_eq!(copy(&mut open(&log), &voter, record(&log, 0).checkpoints.last(), 70), 60);
            assert!(!open(&log).has_watermark());
        }
    }

    #[test]
    fn records_that_the_node_did_not_write_are_rejected() {
        let ((_data, voter), log) = (voter(), write(9, 9, None));
        let [earlier, next] = [2, 5].map(|position| record(&log, position).checkpoints.pop());
        let forked = |size, fork| write(size, fork, Some(&log));
        assert_eq!(copy(&mut open(&forked(5, 5)), &voter, earlier.as_ref(), 0), 5);
        for (excerpt, committed, problem) in [
            (record(&write(9, 9, None), 5), &earlier, "another key"),
            (record(&log, 5), &None, "does not know its key"),
            (AuditExcerpt { checkpoints: Vec::new(), ..record(&log, 5) }, &earlier, "not all signed"),
            (AuditExcerpt { cluster_id: "b".to_owned(), ..open(&log).summary() }, &earlier, "another log"),
            (record(&forked(9, 5), 5), &next, "that were signed"),
            (record(&forked(9, 4), 5), &earlier, "that are stored"),
            (open(&forked(5, 4)).summary(), &earlier, "that are stored"),
            (open(&forked(4, 3)).summary(), &earlier, "that the voters have"),
        ] {
            let error = voter.salvage(excerpt, committed.clone()).unwrap_err().to_string();
            assert!(error.contains(problem), "{error}");
        }
        assert_eq!(voter.salvage(record(&log, 6), next.clone()).unwrap(), 5);
        assert_eq!(copy(&mut open(&log), &voter, next.as_ref(), 0), 9);
    }
}
