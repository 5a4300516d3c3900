//! Takes a crash image: a copy of a directory as it would be left if the process were killed at that moment.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Copies a directory to which RocksDB's threads may be writing. Finished table files never change, so they are hard-linked; all
/// other files are copied. The copy is retried if a file was created, deleted or extended in the meantime.
pub fn take(dir: &Path, image: &Path) {
    loop {
        let before = sizes(dir);
        let _there_may_be_none = fs::remove_dir_all(image);
        let copied = before.keys().all(|path| copy(path, dir, image).is_some());
        if copied && sizes(dir) == before {
            return;
        }
    }
}

fn copy(path: &Path, dir: &Path, image: &Path) -> Option<()> {
    let target = image.join(path.strip_prefix(dir).ok()?);
    if path.is_dir() {
        return fs::create_dir_all(target).ok();
    }
    fs::create_dir_all(target.parent()?).ok()?;
    if path.extension().is_some_and(|extension| extension == "sst") {
        return fs::hard_link(path, target).ok();
    }
    fs::copy(path, target).ok().map(drop)
}

/// All files and subdirectories in a directory, with their sizes.
fn sizes(dir: &Path) -> BTreeMap<PathBuf, u64> {
    let mut found = BTreeMap::new();
    let mut open = vec![dir.to_owned()];
    while let Some(dir) = open.pop() {
        for entry in fs::read_dir(&dir).into_iter().flatten().flatten() {
            let Ok(about) = entry.metadata() else { continue };
            if about.is_dir() {
                open.push(entry.path());
                found.insert(entry.path(), 0);
            } else {
                found.insert(entry.path(), about.len());
            }
        }
    }
    found
}
