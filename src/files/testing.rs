//! Finds the changes of directories that a power failure could undo.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::DirEntryExt;
use std::path::{Path, PathBuf};

/// The paths and inodes in a directory.
type Entries = BTreeSet<(PathBuf, u64)>;

thread_local! {
    /// While [`unsynced_by`] runs: the entries of each directory at its last sync.
    static DURABLE: RefCell<Option<BTreeMap<PathBuf, Entries>>> = const { RefCell::new(None) };
}

/// Runs `work`, and returns the paths below `root` that it created, replaced or removed without syncing their directory afterward.
/// Sees only the syncs of the calling thread, and only in a build with debug assertions.
pub fn unsynced_by(root: &Path, work: impl FnOnce()) -> BTreeSet<PathBuf> {
    DURABLE.set(Some(tree(root)));
    work();
    let mut durable = DURABLE.take().unwrap_or_default();
    let mut unsynced = BTreeSet::new();
    for (directory, now) in tree(root) {
        let synced = durable.remove(&directory).unwrap_or_default();
        unsynced.extend(now.symmetric_difference(&synced).map(|(path, _)| path.clone()));
    }
    unsynced
}

pub(crate) fn record_sync(directory: &Path) {
    DURABLE.with_borrow_mut(|durable| {
        if let Some(durable) = durable {
            durable.insert(directory.to_owned(), entries(directory));
        }
    });
}

fn entries(directory: &Path) -> Entries {
    let entries = fs::read_dir(directory).expect("the directory exists");
    entries.map(|entry| entry.expect("the directory is readable")).map(|it| (it.path(), it.ino())).collect()
}

fn tree(root: &Path) -> BTreeMap<PathBuf, Entries> {
    let entries = entries(root);
    let below = entries.iter().filter(|(path, _)| path.is_dir()).flat_map(|(path, _)| tree(path));
    below.chain([(root.to_owned(), entries.clone())]).collect()
}
