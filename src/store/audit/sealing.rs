//! Applies the catalog to the logs on this node: proposes its next entry, installs segments, and drops what they have replaced.
//!
//! Every step leaves a valid log, and none is remembered. A log that an earlier release wrote is just a very long tail, so its
//! migration is the same work, and continues after any interruption. The tail keeps a record until a sealed segment on this node has it,
//! or the catalog says that it has expired.

use std::sync::Arc;

use dancu_proto::store::{AuditCatalogEntry, AuditCatalogHead, SealAuditSegment};

use super::log::segments::Segments;
use super::merkle::{self, Frontier};
use super::sealed::Builder;
use super::{Audit, AuditError, Owner, record};
use crate::storage::ranges::Ranges;

/// A segment covers at most this period, and is sealed at its end. Retention is therefore late by at most two of them.
const PERIOD_MS: u64 = 86_400_000;

/// A record that is further in the future says nothing about the time.
const CLOCK_TOLERANCE_MS: u64 = 3_600_000;

/// The bytes of records that are read at once.
const STEP_BYTES: usize = 1 << 20;

/// The records from which the next segment of a log may be made.
#[derive(Clone, Debug)]
pub struct Unsealed {
    pub records: std::ops::Range<u64>,
    /// True to seal them even if they are few and recent.
    pub is_urgent: bool,
    /// The time, by the voters' clocks.
    pub now_ms: u64,
}

impl Audit {
    pub(super) fn existing(&self, node_id: u64) -> Result<Arc<Segments>, AuditError> {
        self.segments_of(node_id)?
            .ok_or_else(|| AuditError::Closed(format!("there is no copy of log {node_id}")))
    }

    /// The next entry for the catalog, if one is due. Blocks.
    ///
    /// # Errors
    /// If the records are damaged, which the log then remembers.
    #[doc(hidden)]
    pub fn next_segment(
        &self,
        node_id: u64,
        head: &AuditCatalogHead,
        Unsealed { records, is_urgent, now_ms }: Unsealed,
    ) -> Result<Option<SealAuditSegment>, AuditError> {
        let log = self.existing(node_id)?;
        if records.is_empty() {
            return Ok(None);
        }
        let first_ms = self.time_of(node_id, records.start).filter(|it| *it <= now_ms + CLOCK_TOLERANCE_MS);
        let closes_ms = first_ms.unwrap_or(0).max(head.dated_ms) + PERIOD_MS;
        if !is_urgent && now_ms <= closes_ms && log.closed_bytes(&records) < self.segment_bytes {
            return Ok(None);
        }
        let before = log.tree.frontier(records.start)?;
        let mut entry =
            AuditCatalogEntry { node_id, first: records.start, from_ms: u64::MAX, ..Default::default() };
        let (mut tree, mut is_closed) = (before.clone(), false);
        while !is_closed && tree.size() < records.end {
            let from = tree.size();
            log.visit(from, STEP_BYTES, |position, bytes| {
                let time_ms = record::outline(bytes, node_id, position).map_or(now_ms, |it| it.time_ms);
                let is_later = first_ms.is_some() && time_ms.min(now_ms) > closes_ms;
                is_closed |= position >= records.end
                    || (entry.bytes > 0 && (is_later || entry.bytes >= self.segment_bytes));
                if !is_closed {
                    tree.push(merkle::leaf(bytes), |_| ());
                    entry.bytes += bytes.len() as u64;
                    (entry.from_ms, entry.until_ms) =
                        (entry.from_ms.min(time_ms), entry.until_ms.max(time_ms));
                }
            })?;
            is_closed |= tree.size() == from;
        }
        // The stored hashes have no checksum. An entry with a wrong root would match nobody's records.
        let continues = records.start != head.end || before.to_bytes() == head.frontier;
        if !continues || tree != log.tree.frontier(tree.size())? {
            log.mark_damaged(records.start..tree.size());
            return Err(AuditError::Closed(format!(
                "the records of log {node_id} do not match their hashes"
            )));
        }
        (entry.end, entry.root) = (tree.size(), tree.root().to_vec().into());
        Ok(Some(SealAuditSegment { entry: Some(entry), frontier: tree.to_bytes(), after: head.end }))
    }

    /// Starts to build a segment. If `public_key` is not empty, it is the only accepted signer of checkpoints. Blocks.
    ///
    /// # Errors
    /// If this node has no usable copy of the log, and disk failures.
    #[doc(hidden)]
    pub fn begin_segment(&self, entry: &AuditCatalogEntry, public_key: &[u8]) -> Result<Builder, AuditError> {
        let owner = Owner { node_id: entry.node_id, ..self.owner.clone() };
        Ok(Builder::new(self.existing(entry.node_id)?.sealed(), owner, entry, public_key)?)
    }

    /// Verifies a complete segment, and adds it to its log. Blocks.
    ///
    /// # Errors
    /// `Closed` if the records differ from the entry's, and disk failures.
    #[doc(hidden)]
    pub fn install_segment(&self, builder: Builder) -> Result<(), AuditError> {
        let (node_id, _replacing) = (builder.entry().node_id, self.replacing.lock());
        self.check_running()?;
        let last = builder.finish(self.existing(node_id)?.sealed())?;
        match last.filter(|_| node_id != self.owner.node_id) {
            Some(last) => self.archive.keep_checkpoint(node_id, &last),
            None => Ok(()),
        }
    }

    pub(super) fn check_running(&self) -> Result<(), AuditError> {
        if *self.ended.lock() { Err(AuditError::Closed("this node is stopping".to_owned())) } else { Ok(()) }
    }

    /// Creates the copy of a log if necessary, and returns its size. An empty copy starts at the end of the catalog. Blocks.
    ///
    /// # Errors
    /// When the copy cannot be opened.
    #[doc(hidden)]
    pub fn open_copy(&self, node_id: u64, head: &AuditCatalogHead) -> Result<u64, AuditError> {
        if head.end > 0 && self.archive.coverage(node_id)?.held == 0 {
            self.archive.begin_after(node_id, head.end, &head.frontier)?;
        }
        Ok(self.archive.coverage(node_id)?.held)
    }

    /// Deletes the segments before `expired`, and the parts of the tail that have expired or are sealed. If that is all of a copy's
    /// tail, it continues after the sealed segments. Blocks.
    ///
    /// # Errors
    /// If the log is unusable, and disk failures.
    #[doc(hidden)]
    pub fn tidy(&self, node_id: u64, head: &AuditCatalogHead, expired: u64) -> Result<(), AuditError> {
        let _replacing = self.replacing.lock();
        self.check_running()?;
        let log = self.existing(node_id)?;
        log.sealed().remove_obsolete(expired)?;
        let sealed = log.sealed().held();
        let redundant = sealed.clone().with(&Ranges::from(0..expired)).next_absent(log.tail_first());
        let is_own = node_id == self.owner.node_id;
        if !is_own && redundant >= log.size() && head.end.max(sealed.end()) > log.size() {
            let after = match sealed.end() {
                end if end > head.end => log.sealed().frontier(end),
                _ => Frontier::read(head.end, &head.frontier),
            };
            return after.map_or(Ok(()), |after| self.archive.restart_tail(node_id, log.size(), &after));
        }
        let redundant = redundant.min(log.size());
        if log.files().last().is_some_and(|last| last.first < redundant) {
            if is_own { self.log()?.roll() } else { self.archive.roll(node_id) }?;
        }
        if log.drop_tail_before(redundant)? {
            self.with_kept(node_id, |kept| kept.forget(log.tail_first()))??;
        }
        Ok(())
    }
}
