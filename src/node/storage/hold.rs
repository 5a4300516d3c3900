//! `DATA/LEVEL_HELD`: while this file exists, the node offers its cluster only the present level.
//!
//! `dancu cluster upgrade --hold` creates it and `--now` deletes it. A hold is not a log entry, because it must work while the
//! cluster has nodes that do not support it. The file survives restarts and a return to an earlier version, which ignores it.

use parking_lot::Mutex;
use std::path::{Path, PathBuf};

use super::error::StorageError;
use super::files::{fsync_dir, remove, write_atomically};

const NAME: &str = "LEVEL_HELD";

/// The content of the file, as an explanation.
const TEXT: &[u8] = b"Made by `dancu cluster upgrade --hold`; `dancu cluster upgrade --now` removes it.\n";

/// Whether this node holds the cluster's level.
#[derive(Debug)]
pub struct Hold {
    data: PathBuf,
    held: Mutex<bool>,
}

impl Hold {
    /// The hold in a data folder.
    pub fn of(data: &Path) -> Self {
        Self { data: data.to_owned(), held: Mutex::new(data.join(NAME).exists()) }
    }

    /// True if the level is held.
    pub fn is_held(&self) -> bool {
        *self.held.lock()
    }

    /// Sets or ends the hold; durable on return. Blocks.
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
