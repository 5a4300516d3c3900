//! The file `lineage` in the data directory. It lists the predecessors of this node's cluster: the earlier clusters whose
//! registry this cluster continues.
//!
//! For example, cluster A loses its quorum at revision 100, and an operator recovers a new cluster B from one of its nodes. B has
//! a different cluster id, but continues the same registry with revision 101. A is then the predecessor of B.
//!
//! Only nodes with the same cluster id may communicate, so nodes of a predecessor are rejected. Signed data (verification
//! receipts and audit log checkpoints) must stay valid after a recovery, so it carries the id of the first cluster in the lineage
//! instead of the current id. All nodes of a cluster have the same lineage, because a node receives it when it joins. A cluster
//! without predecessors has no lineage file.

use std::path::Path;

use dancu_proto::LineageFileError;
use dancu_proto::store::Lineage;

use super::error::StorageError;
use super::files;

const NAME: &str = "lineage";

/// Reads the lineage of a data directory. It is empty if the file does not exist.
///
/// # Errors
/// `Corrupt`, `Format` and `Io` for the file.
pub fn read(data: &Path) -> Result<Lineage, StorageError> {
    Ok(files::read_message(&data.join(NAME))?.unwrap_or_default())
}

/// Writes the lineage to a data directory, durable on return.
///
/// # Errors
/// `Io` and `Full`: the directory then has its former lineage.
pub fn write(data: &Path, lineage: &Lineage) -> Result<(), StorageError> {
    files::write_message(&data.join(NAME), lineage)
}

impl From<LineageFileError> for StorageError {
    fn from(error: LineageFileError) -> Self {
        match error.source.kind() {
            std::io::ErrorKind::InvalidData => {
                Self::corrupt(error.path.display().to_string(), error.source.to_string())
            }
            _ => Self::io(error.action, &error.path)(error.source),
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::Fork;

    use super::*;

    #[test]
    fn lineage_survives_the_round_trip_and_its_first_cluster_signs() {
        let folder = tempfile::tempdir().unwrap();
        let none = read(folder.path()).unwrap();
        assert_eq!((none.forks.len(), none.origin("a")), (0, "a"));
        let fork = |id: &str| Fork { cluster_id: id.to_owned(), revision: Some(7), ..Fork::default() };
        let lineage = Lineage { forks: vec![fork("a"), fork("b")] };
        write(folder.path(), &lineage).unwrap();
        assert_eq!(read(folder.path()).unwrap(), lineage);
        assert_eq!(lineage.origin("c"), "a");
        let own = Fork { revision: Some(5), ..fork("b") };
        let lineage = Lineage { forks: vec![fork("a"), own] };
        let has = |cluster, revision| lineage.has("c", cluster, revision);
        assert!(has("c", 9) && has("b", 5) && has("a", 5));
        assert!(!has("b", 6) && !has("a", 6) && !has("a", 8) && !has("d", 1));
        std::fs::write(folder.path().join(NAME), b"\x01damaged").unwrap();
        assert!(matches!(read(folder.path()), Err(StorageError::Corrupt { .. })));
    }

    #[test]
    #[expect(deprecated, reason = "the released methods must keep working")]
    fn deprecated_methods_use_the_same_file() {
        let (old, new) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        assert_eq!(Lineage::read(old.path()).unwrap(), Lineage::default());
        let lineage = Lineage { forks: vec![Fork { revision: Some(7), ..Fork::default() }] };
        lineage.write(old.path()).unwrap();
        write(new.path(), &lineage).unwrap();
        assert_eq!((&read(old.path()).unwrap(), &Lineage::read(new.path()).unwrap()), (&lineage, &lineage));
        std::fs::write(old.path().join(NAME), b"\x01damaged").unwrap();
        let damaged = Lineage::read(old.path()).map_err(StorageError::from);
        assert!(matches!(damaged, Err(StorageError::Corrupt { .. })));
    }
}
