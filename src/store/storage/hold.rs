//! The upgrade hold, with which an operator keeps the cluster version from being raised. The hold is a file in the data
//! directory, named `LEVEL_HELD` because identifiers call the cluster version the *level*.
//!
//! The cluster version determines what the Raft log may contain, and is raised only when all nodes support a newer version.
//! While the file exists, this node advertises no support for versions above the current one.
//!
//! `dancu cluster upgrade --hold` creates the file, and `dancu cluster upgrade --now` deletes it. The hold is a file instead of
//! a log entry because it must work even while some nodes run a release that does not support holds. The file survives restarts.
//! It also survives a downgrade to such a release, although that release ignores it.

use parking_lot::Mutex;
use std::path::{Path, PathBuf};

use super::error::StorageError;
use super::files::{fsync_dir, remove, write_atomically};

const NAME: &str = "LEVEL_HELD";

/// The content of the file, which explains it to an operator.
const TEXT: &[u8] = b"Made by `dancu cluster upgrade --hold`; `dancu cluster upgrade --now` removes it.\n";

/// Whether this node blocks an increase of the cluster version.
#[derive(Debug)]
pub struct Hold {
    data: PathBuf,
    held: Mutex<bool>,
}

impl Hold {
    /// Reads the hold of a data directory.
    pub fn of(data: &Path) -> Self {
        Self { data: data.to_owned(), held: Mutex::new(data.join(NAME).exists()) }
    }

    /// True if the hold is in place.
    pub fn is_held(&self) -> bool {
        *self.held.lock()
    }

    /// Places or releases the hold. Blocks until the change is durable.
    ///
    /// # Errors
    /// `Io` or `Full`: the hold is unchanged.
    pub fn set(&self, hold: bool) -> Result<(), StorageError> {
        let mut held = self.held.lock();
        let path = self.data.join(NAME);
        if hold && !*held {
            write_atomically(&path, TEXT)?;
        } else if !hold && *held {
            remove(&path)?;
            fsync_dir(&self.data)?;
        }
        *held = hold;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn hold_survives_a_restart_until_it_ends() {
        let folder = tempfile::tempdir().unwrap();
        let hold = Hold::of(folder.path());
        assert!(!hold.is_held());
        for held in [true, true, false, false] {
            hold.set(held).unwrap();
            assert_eq!((hold.is_held(), Hold::of(folder.path()).is_held()), (held, held));
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}
