//! The owner of a data folder. Root may make the state of a node, for example from a backup that only root can read, but the node
//! runs as another user, who must be able to read it.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;
use std::{fs, io};

use rustix::process::geteuid;

use crate::storage::error::StorageError;

/// Gives a folder and everything in it to the user to whom it belongs, or the folder around it, if that is not root. Does nothing unless
/// root runs this process.
///
/// # Errors
/// `Io`; may be repeated.
pub fn give_to_owner(path: &Path) -> Result<(), StorageError> {
    if !geteuid().is_root() {
        return Ok(());
    }
    let path = fs::canonicalize(path).map_err(StorageError::io("look at", path))?;
    let owners = path.ancestors().filter_map(|folder| fs::metadata(folder).ok());
    match owners.map(|folder| (folder.uid(), folder.gid())).find(|(user, _)| *user != 0) {
        Some(owner) => give(&path, owner).map_err(StorageError::io("give to its owner", &path)),
        None => Ok(()),
    }
}

fn give(path: &Path, owner: (u32, u32)) -> io::Result<()> {
    if fs::symlink_metadata(path)?.is_dir() {
        for entry in fs::read_dir(path)? {
            give(&entry?.path(), owner)?;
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
        // The folder's own user comes first.
        lchown(&data, Some(4712), Some(4712)).unwrap();
        give_to_owner(&data).unwrap();
        assert_eq!(owner(&file), 4712);
    }
}
