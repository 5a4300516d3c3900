//! Detects a backup directory that is not on a disk of its own, and would be lost together with the node.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// What a backup directory shares its disk with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SharedDisk {
    /// It is inside the data directory, so emptying that directory deletes the backup.
    DataDirectory,
    /// It is on the file system of the data directory or on the root file system, like a mount point without its disk.
    FileSystem,
}

impl SharedDisk {
    /// Examines the backup location `to`. Returns `None` for a separate file system, an object store, or a directory that cannot
    /// be examined. Blocks if the disk hangs.
    pub fn of(to: &str, data_dir: &Path) -> Option<Self> {
        let backup = Path::new(to).canonicalize().ok()?;
        if data_dir.canonicalize().is_ok_and(|data| backup.starts_with(data)) {
            return Some(Self::DataDirectory);
        }
        let device = |path: &Path| path.metadata().ok().map(|metadata| metadata.dev());
        let own = device(&backup)?;
        [device(data_dir), device(Path::new("/"))].contains(&Some(own)).then_some(Self::FileSystem)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_on_the_disk_of_the_node_is_detected() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        std::fs::create_dir_all(at("data/backups")).unwrap();
        std::fs::create_dir(at("data-backups")).unwrap();
        std::os::unix::fs::symlink(at("data/backups"), at("link")).unwrap();
        let found = |name: &str| SharedDisk::of(at(name).to_str().unwrap(), &at("data"));
        for inside in ["data", "data/backups", "link"] {
            assert_eq!(found(inside), Some(SharedDisk::DataDirectory), "{inside}");
        }
        for beside in ["data-backups", "data/../data-backups"] {
            assert_eq!(found(beside), Some(SharedDisk::FileSystem), "{beside}");
        }
        for elsewhere in ["s3://bucket/dancu", "/dev"] {
            assert_eq!(SharedDisk::of(elsewhere, &at("data")), None, "{elsewhere}");
        }
    }
}
