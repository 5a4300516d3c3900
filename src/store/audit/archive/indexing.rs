//! Keeps the index (see `storage::audit_index`) equal to the logs on this node. The index can always be rebuilt from them, so one that
//! is damaged or in an older format is deleted.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use dancu_encryption::Files;
use dancu_runtime::machine::now_ms;

use super::Archive;
use crate::audit::record::{self, Outline};
use crate::audit::{AuditError, Segments};
use crate::storage::audit_index::{AuditIndex, RecordPosition, Rows};
use crate::storage::error::StorageError;
use crate::storage::files::remove;

/// The directory of the index.
pub(super) const INDEX: &str = "lookup";
/// Index directories of older releases, which used other formats.
const LEGACY_INDEXES: [&str; 3] = ["index", "places", "seen"];

/// The number of bytes of records to index in one step.
const STEP_BYTES: usize = 1 << 20;

impl Archive {
    /// Drops index entries older than `retention`, if there is an index.
    ///
    /// # Errors
    /// Disk failures.
    pub fn forget_places(&self, retention: Duration) -> Result<(), StorageError> {
        let retention_ms = u64::try_from(retention.as_millis()).unwrap_or(u64::MAX);
        if has_index(&self.data) {
            self.index()?.forget((now_ms() + 1).saturating_sub(retention_ms))
        } else {
            Ok(())
        }
    }

    /// Returns the index, opening it on first use.
    ///
    /// # Errors
    /// Disk failures.
    pub fn index(&self) -> Result<Arc<AuditIndex>, StorageError> {
        let mut index = self.index.lock();
        if self.ended.load(Ordering::Acquire) {
            return Err(StorageError::stopped("this node is stopping"));
        }
        if let Some(damaged) = index.take_if(|index| index.is_damaged() && Arc::strong_count(index) == 1) {
            drop(damaged);
            discard_index(&self.data)?;
        }
        if let Some(index) = &*index {
            return Ok(index.clone());
        }
        let opened = Arc::new(open_index(&self.data, &self.files)?);
        *index = Some(opened.clone());
        Ok(opened)
    }

    /// The memory of the index's buffer; `None` if the index is closed or busy.
    #[doc(hidden)]
    pub fn index_buffer_bytes(&self) -> Option<u64> {
        self.index.try_lock()?.as_ref()?.buffer_bytes()
    }

    /// Indexes the new records of a log. Blocks.
    ///
    /// # Errors
    /// `Damaged` for a damaged record; disk failures.
    pub fn index_new_records(&self, node_id: u64, segments: &Segments) -> Result<(), AuditError> {
        self.index_some_records(node_id, segments, usize::MAX)
    }

    /// Indexes about `max_bytes` of the records that the index lacks. The newest ones come first, so that a long backlog of old
    /// segments does not hide them.
    pub(in crate::audit) fn index_some_records(
        &self,
        node_id: u64,
        segments: &Segments,
        max_bytes: usize,
    ) -> Result<(), AuditError> {
        let (index, size) = (self.index()?, segments.size());
        for _ in 0..max_bytes.div_ceil(STEP_BYTES) {
            let mut lacking = segments.held().without(&index.indexed(node_id)?);
            lacking.remove(size..u64::MAX);
            let Some(lacking) = lacking.iter().next_back() else { break };
            let tail = segments.tail_first();
            let from = if lacking.contains(&tail) { tail } else { lacking.start };
            let (mut rows, mut next) = (Rows::default(), from);
            let visited = segments.visit(from, STEP_BYTES, |position, bytes| {
                if position < lacking.end {
                    if let Ok(outline) = record::outline(bytes, node_id, position) {
                        add(&mut rows, &outline, node_id, position);
                    }
                    next = position + 1;
                }
            });
            index.add_range(node_id, &rows, from..next)?;
            visited?;
            if next == from {
                break;
            }
        }
        Ok(())
    }
}

/// True if the data directory contains an index, in the current format or an older one.
pub(in crate::audit) fn has_index(data: &Path) -> bool {
    LEGACY_INDEXES.iter().chain([&INDEX]).any(|name| data.join("audit").join(name).exists())
}

/// Opens or creates the index, and deletes those in older formats.
pub(in crate::audit) fn open_index(data: &Path, files: &Files) -> Result<AuditIndex, StorageError> {
    let audit = data.join("audit");
    for earlier in LEGACY_INDEXES {
        // An old index may be in plaintext, so it must not stay behind unnoticed.
        remove(&audit.join(earlier))?;
    }
    match AuditIndex::open_with(&audit.join(INDEX), files) {
        Err(StorageError::Corrupt { .. } | StorageError::Rocks { .. }) => {
            discard_index(data)?;
            AuditIndex::open_with(&audit.join(INDEX), files)
        }
        opened => opened,
    }
}

fn discard_index(data: &Path) -> Result<(), StorageError> {
    tracing::warn!("the index of the audit trail is damaged: it is rebuilt from the logs");
    remove(&data.join("audit").join(INDEX))
}

/// Adds the index rows of a record.
pub(super) fn add(rows: &mut Rows, outline: &Outline, node_id: u64, position: u64) {
    rows.add_tagged(
        RecordPosition { time_ms: outline.time_ms, node_id, position },
        outline.uids(),
        outline.tags(),
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::Owner;

    #[test]
    fn index_of_an_earlier_version_is_replaced() {
        let data = tempfile::tempdir().unwrap();
        let audit = data.path().join("audit");
        LEGACY_INDEXES.iter().for_each(|earlier| std::fs::create_dir_all(audit.join(earlier)).unwrap());
        let owner = Owner { cluster_id: "a-cluster".to_owned(), node_id: 1 };
        Archive::new(data.path().to_owned(), owner, 1_000).index().unwrap();
        let left: Vec<_> =
            std::fs::read_dir(&audit).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert_eq!(left, [INDEX]);
    }

    #[test]
    fn failure_to_delete_an_old_index_is_reported() {
        // The names are tried in order, so only one that is longer than those before it can be the first to fail.
        for earlier in &LEGACY_INDEXES[..2] {
            // Permissions cannot stop the root user, so the path is made too long for the system instead.
            let root = tempfile::tempdir().unwrap();
            let mut data = root.path().to_owned();
            let length = 4_096 - "/audit/".len() - earlier.len();
            while data.as_os_str().len() < length {
                let left = length - data.as_os_str().len();
                data.push("d".repeat(if left > 250 { 200 } else { left - 1 }));
            }
            std::fs::create_dir_all(data.join("audit")).unwrap();
            let error = open_index(&data, &Files::default()).err().unwrap().to_string();
            assert!(error.contains(&format!("audit/{earlier}")), "{error}");
        }
    }

    #[test]
    fn old_index_is_deleted_even_if_it_is_a_file() {
        let data = tempfile::tempdir().unwrap();
        let old = data.path().join("audit").join(LEGACY_INDEXES[0]);
        std::fs::create_dir_all(data.path().join("audit")).unwrap();
        std::fs::write(&old, "plaintext").unwrap();
        open_index(data.path(), &Files::default()).unwrap();
        assert!(!old.exists());
    }
}
