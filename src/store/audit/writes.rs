//! The write log: the audit log of applied writes, which belongs to the whole cluster.
//!
//! A write's audit record is committed together with the write, as a row of the replicated state (see `storage::state`). Each
//! central node copies those rows, byte for byte, into a log in its [archive](super::archive), under the node id [`WRITE_LOG`].
//! The index, the proofs and the exports then treat it like the log of a node. A record has the same position on every central
//! node, and all copies have the same Merkle tree.
//!
//! The copy is derived from the state, so a write never waits for it. A node that was down, installed a snapshot or has just
//! joined simply continues at the end of its copy.
//!
//! Each central node signs checkpoints of its copy with the key of its own log, and commits them through Raft.

use dancu_proto::WRITE_LOG;
use dancu_proto::registry::{AccessRecord, Checkpoint};
use dancu_proto::store::{AuditExcerpt, WriteLogStart};
use dancu_runtime::machine::now_ms;

use super::log::frame;
use super::merkle::{self, Frontier};
use super::{Audit, AuditError, Owner, checkpoint, record};
use crate::storage::state::WriteRecords;

impl Audit {
    /// The number of records in this node's copy of the write log. Blocks.
    #[doc(hidden)]
    pub fn copied_writes(&self) -> Result<u64, AuditError> {
        Ok(self.archive.segments(WRITE_LOG)?.map_or(0, |segments| segments.size()))
    }

    /// Appends the records that continue the copy, and returns its size. Records that the copy already has are compared with it.
    /// Blocks.
    #[doc(hidden)]
    pub fn copy_writes(&self, WriteRecords { records, start }: &WriteRecords) -> Result<u64, AuditError> {
        if self.copied_writes()? < start.first {
            // The cluster has deleted the next record, so the whole copy is past the retention period.
            let _deleting = self.replacing.lock();
            if self.copied_writes()? < start.first {
                self.archive.discard(WRITE_LOG)?;
                self.archive.begin_after(WRITE_LOG, start.first, &start.frontier)?;
            }
        }
        let copy = self.archive.segments(WRITE_LOG)?;
        let held = copy.as_ref().map_or(0, |segments| segments.size());
        let (known, new) = records.split_at(records.partition_point(|(position, _)| *position < held));
        if let (Some(copy), Some((position, bytes))) = (&copy, known.last())
            && *position >= copy.tail_first()
            && copy.tree.subtree(0, *position)? != merkle::leaf(bytes)
        {
            return Err(differs(&format!("record {position} differs from the one in the registry")));
        }
        let Some((from, _)) = new.first() else { return Ok(held) };
        let mut frames = Vec::new();
        new.iter().for_each(|(_, bytes)| frame::put(&mut frames, |frames| frames.extend_from_slice(bytes)));
        self.archive.take(WRITE_LOG, *from, &frames, from + new.len() as u64, None)
    }

    /// Turns records from the state into an excerpt, from which a sealed segment of the copy can be built. Blocks.
    #[doc(hidden)]
    pub fn excerpt_of_writes(
        &self,
        WriteRecords { records, start }: &WriteRecords,
    ) -> Result<AuditExcerpt, AuditError> {
        let first = records.first().map_or(start.first, |(position, _)| *position);
        let mut frames = Vec::new();
        records
            .iter()
            .for_each(|(_, bytes)| frame::put(&mut frames, |frames| frames.extend_from_slice(bytes)));
        // Only the frontier at the start of a segment is used. The previous segment gives it, unless that has expired.
        let before = self.existing(WRITE_LOG)?.tree.frontier(first);
        let frontier =
            if first == start.first { start.frontier.clone() } else { before.unwrap_or_default().to_bytes() };
        Ok(AuditExcerpt {
            node_id: WRITE_LOG,
            first,
            frontier,
            frames: frames.into(),
            ..AuditExcerpt::default()
        })
    }

    /// Signs a checkpoint of the copy, unless `last` covers all of it. `last` is this node's checkpoint that the cluster has
    /// accepted. Blocks.
    #[doc(hidden)]
    pub fn sign_writes(&self, last: Option<&Checkpoint>) -> Result<Option<Checkpoint>, AuditError> {
        let Some(copy) = self.archive.segments(WRITE_LOG)? else { return Ok(None) };
        let size = copy.size();
        if let Some(last) = last.filter(|last| (copy.tail_first()..=size).contains(&last.size))
            && Some(copy.tree.frontier(last.size)?.root()) != checkpoint::root(last)
        {
            return Err(differs(&format!(
                "the first {} records differ from those that it signed",
                last.size
            )));
        }
        // A copy that is being rebuilt can be shorter than `last`.
        if size <= last.map_or(0, |last| last.size) {
            return Ok(None);
        }
        let owner = Owner { node_id: WRITE_LOG, ..self.owner.clone() };
        let signed = self.own()?.key.sign(&owner, &copy.tree.frontier(size)?, now_ms());
        let signed = Checkpoint { signer_node_id: self.owner.node_id, ..signed };
        self.archive.take(WRITE_LOG, size, &[], size, Some(&signed))?;
        Ok(Some(signed))
    }

    /// The revision before the oldest write in the copy; `None` if it has no record. Blocks.
    #[doc(hidden)]
    pub fn revision_before_writes(&self) -> Result<Option<u64>, AuditError> {
        let Some(copy) = self.archive.segments(WRITE_LOG)? else { return Ok(None) };
        let first = copy.held().next(0).map_or(u64::MAX, |held| held.start);
        let Some((position, bytes)) = copy.read(first, 0)?.pop() else { return Ok(None) };
        let oldest = decode(&bytes, position)?;
        let created =
            oldest.persons.iter().filter_map(|person| person.write.as_ref()?.revision.checked_sub(1));
        Ok(Some(created.min().unwrap_or(oldest.revision)))
    }
}

/// The start of the write log after the deletion of its oldest records, which `read` must begin with. Only records before
/// the position `end` are deleted. Returns `None` if there are none.
pub fn start_after_retention(read: &WriteRecords, end: u64) -> Result<Option<WriteLogStart>, AuditError> {
    let tree = Frontier::read(read.start.first, &read.start.frontier);
    let mut tree =
        tree.ok_or_else(|| AuditError::Closed("the start of the write log is invalid".to_owned()))?;
    let mut after_revision = None;
    for (position, bytes) in &read.records {
        let oldest = decode(bytes, *position)?;
        if *position != tree.size() || *position >= end {
            break;
        }
        tree.push(merkle::leaf(bytes), |_| ());
        after_revision = Some(oldest.revision);
    }
    let start =
        |after_revision| WriteLogStart { first: tree.size(), frontier: tree.to_bytes(), after_revision };
    Ok(after_revision.map(start))
}

fn decode(bytes: &[u8], position: u64) -> Result<AccessRecord, AuditError> {
    record::decode(bytes, WRITE_LOG, position).map_err(|detail| {
        AuditError::Closed(format!("record {position} of the write log is invalid: {detail}"))
    })
}

fn differs(how: &str) -> AuditError {
    AuditError::Closed(format!(
        "this node's copy of the write log is wrong: {how}. Stop the node, move the directories audit/{WRITE_LOG} and audit/lookup \
         out of its data directory, and keep them as evidence. The node rebuilds both when it starts"
    ))
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use dancu_proto::registry::{AccessedPerson, AppliedWrite};
    use dancu_runtime::config::AuditConfig;
    use dancu_runtime::metrics::Metrics;

    use super::*;
    use crate::audit::verify;
    use crate::storage::codec;

    fn open(data: &Path, node_id: u64) -> Audit {
        let owner = Owner { cluster_id: "a-cluster".to_owned(), node_id };
        Audit::open(data, owner, &AuditConfig::default(), &Arc::new(Metrics::new()))
    }

    /// Records about the person `uid`. Record `n` has the time `n` and creates revision `n + 101`.
    fn rows(positions: std::ops::Range<u64>, uid: u64) -> WriteRecords {
        let row = |position| {
            let revision = position + 101;
            let write = Some(AppliedWrite { revision, ..AppliedWrite::default() });
            let persons = vec![AccessedPerson { uid, write, ..AccessedPerson::default() }];
            let record = AccessRecord {
                node_id: WRITE_LOG,
                position,
                time_ms: position,
                revision,
                persons,
                ..Default::default()
            };
            (position, codec::encode(&record).into())
        };
        WriteRecords { records: positions.map(row).collect(), start: WriteLogStart::default() }
    }

    #[test]
    fn copies_have_the_same_root_however_they_were_made() {
        let [whole, late, lagging] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let first = open(whole.path(), 1);
        assert_eq!((first.sign_writes(None).unwrap(), first.revision_before_writes().unwrap()), (None, None));
        for (positions, held) in [(0..7, 7), (3..5, 7), (9..12, 7), (6..20, 20)] {
            assert_eq!(first.copy_writes(&rows(positions, 1)).unwrap(), held);
        }
        let signed = first.sign_writes(None).unwrap().unwrap();
        assert_eq!((signed.node_id, signed.signer_node_id, signed.size), (WRITE_LOG, 1, 20));
        assert_eq!(first.sign_writes(Some(&signed)).unwrap(), None);
        assert_eq!(first.revision_before_writes().unwrap(), Some(100));
        assert!(first.archive().nodes().unwrap().is_empty());

        assert_eq!(start_after_retention(&rows(0..20, 1), 0).unwrap(), None);
        let start = start_after_retention(&rows(0..20, 1), 11).unwrap().unwrap();
        assert_eq!((start.first, start.after_revision), (11, 111));
        for (data, held) in [(late, 0), (lagging, 5)] {
            let audit = open(data.path(), 2);
            audit.copy_writes(&rows(0..held, 1)).unwrap();
            let rest = WriteRecords { start: start.clone(), ..rows(11..20, 1) };
            assert_eq!(audit.copy_writes(&rest).unwrap(), 20);
            assert_eq!(audit.sign_writes(None).unwrap().unwrap().root, signed.root);
            assert_eq!(audit.revision_before_writes().unwrap(), Some(111));
            audit.close();
            let report = verify::folder(&audit.folder_of(WRITE_LOG), None).unwrap().unwrap();
            assert_eq!((report.first, report.covered), (11, 20));
        }
    }

    #[test]
    fn copy_that_contradicts_the_cluster_is_neither_extended_nor_signed() {
        let [honest, altered] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let (honest, altered) = (open(honest.path(), 1), open(altered.path(), 1));
        honest.copy_writes(&rows(0..5, 1)).unwrap();
        let signed = honest.sign_writes(None).unwrap();
        altered.copy_writes(&rows(0..3, 2)).unwrap();
        assert_eq!(altered.sign_writes(signed.as_ref()).unwrap(), None, "it is still shorter");
        altered.copy_writes(&rows(3..6, 2)).unwrap();
        let error = altered.sign_writes(signed.as_ref()).unwrap_err().to_string();
        assert!(error.contains("first 5 records differ"), "{error}");
        let error = altered.copy_writes(&rows(5..9, 1)).unwrap_err().to_string();
        assert!(error.contains("record 5 differs"), "{error}");
        assert_eq!(altered.copied_writes().unwrap(), 6);
    }
}
