//! File ownership in a data directory. An operator may fill the directory as root, for example to restore a backup that only
//! root can read. The node runs as another user, who must be able to read the resulting files.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;
use std::{fs, io};

use rustix::process::geteuid;

use crate::storage::error::StorageError;

/// Recursively changes the owner of a directory to the first non-root owner of the directory itself or of one of its ancestors.
/// Does nothing unless the process runs as root.
///
/// # Errors
/// `Io`. The call may be retried.
pub fn give_to_owner(path: &Path) -> Result<(), StorageError> {
    if !geteuid().is_root() {
        return Ok(());
    }
    let path = fs::canonicalize(path).map_err(StorageError::io("look at", path))?;
    let owners = path.ancestors().filter_map(|folder| fs::metadata(folder).ok());
    match owners.map(|folder| (folder.uid(), folder.gid())).find(|(user, _)| *user != 0) {
        Some(owner) => {
            chown_recursively(&path, owner).map_err(StorageError::io("change the owner of", &path))
        }
        None => Ok(()),
    }
}

fn chown_recursively(path: &Path, owner: (u32, u32)) -> io::Result<()> {
    if fs::symlink_metadata(path)?.is_dir() {
        for entry in fs::read_dir(path)? {
            chown_recursively(&entry?.path(), owner)?;
        }
    }
    lchown(path, Some(owner.0), Some(owner.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_made_by_root_belong_to_the_owner_of_the_folder_around_them() {
        if !geteuid().is_root() {
            return;
        }
        let folder = tempfile::tempdir().unwrap();
        let (data, file) = (folder.path().join("central-1"), folder.path().join("central-1/state/CURRENT"));
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, b"").unwrap();
        let owner = |path: &Path| fs::metadata(path).unwrap().uid();
        give_to_owner(&data).unwrap();
        assert_eq!(owner(&file), 0, "all folders around it are root's");
        lchown(folder.path(), Some(4711), Some(4711)).unwrap();
        give_to_owner(&data).unwrap();
        assert_eq!([&data, &file].map(|path| owner(path)), [4711, 4711]);
        // The directory's own owner takes precedence over its parent's.
        lchown(&data, Some(4712), Some(4712)).unwrap();
        give_to_owner(&data).unwrap();
        assert_eq!(owner(&file), 4712);
    }
}
