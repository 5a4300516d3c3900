//! Retention: deletes the objects of a backup archive that no restore needs any more.
//!
//! A base backup consists of a manifest in `base/`, a list of its files in `refs/`, and the files themselves in `files/`, which
//! base backups may share. Log segments are in `log/`. There are two operations:
//!
//! - *Pruning* deletes outdated manifests, then their file lists, and then outdated log segments. It measures age by the
//!   timestamps in the registry's log, never by this machine's clock.
//! - A *sweep* deletes files that no list refers to, and lists that have no manifest. It deletes an object only if the previous
//!   sweep also found it unused.
//!
//! While these operations run, another node may be writing a base backup. That node writes its file list before any file, so a
//! sweep that sees the list spares the files. At the end, the node also checks that all of its files are still there, and uploads
//! any missing ones again (see the `archive` module).

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::archive::{Archive, Survey, parse_file_list};
use super::catalog::{Base, Segment};
use super::error::BackupError;
use crate::testing::failpoint::{Failpoint, reached};

/// The number of objects deleted between two checks for new file lists from other nodes.
const DELETE_BATCH: usize = 200;

/// The objects that the last sweep found unreferenced.
#[derive(Debug, Default)]
pub struct Unused(BTreeSet<String>);

impl Survey {
    /// The base backups and segments that are not needed to restore any time from `since_ms` on. The oldest retained base backup
    /// is one that has all its files.
    fn outdated(&self, since_ms: u64) -> (Vec<Base>, Vec<Segment>) {
        let (mut bases, mut segments) = self.catalog.outdated(since_ms);
        let kept = self.catalog.bases.iter().find(|base| !bases.contains(base));
        if let Some(kept) = kept.filter(|kept| kept.point.at_ms <= since_ms) {
            bases.extend(self.incomplete.iter().filter(|base| *base < kept));
            segments.extend(self.truncated.iter().filter(|segment| segment.end.index <= kept.point.index));
            bases.sort_unstable();
        }
        (bases, segments)
    }
}

impl Archive {
    /// Deletes what is not needed to restore any time from `since_ms` on. Returns the numbers of deleted base backups and
    /// segments.
    ///
    /// # Errors
    /// `Store`. Some objects may have been deleted.
    pub async fn prune(&self, since_ms: u64) -> Result<(usize, usize), BackupError> {
        let (bases, segments) = self.survey().await?.outdated(since_ms);
        if let (Some(first), Some(last)) = (bases.first(), bases.last()) {
            tracing::info!(
                bases = bases.len(),
                from = time(first.point.at_ms),
                to = time(last.point.at_ms),
                "deleting base backups and the log after them: no restore to a time after {} needs them",
                time(since_ms)
            );
        }
        for base in &bases {
            self.place().delete(&[format!("base/{base}")]).await?;
            reached(Failpoint::BaseForgotten);
            self.place().delete(&[format!("refs/{base}")]).await?;
        }
        let names: Vec<String> = segments.iter().map(|segment| format!("log/{segment}")).collect();
        self.place().delete(&names).await?;
        Ok((bases.len(), segments.len()))
    }

    /// Prunes, and immediately deletes the files that only the pruned base backups referred to. Writes nothing, so it works on a
    /// full disk.
    ///
    /// # Errors
    /// `Store`. Some objects may have been deleted.
    pub(super) async fn free_space(&self, since_ms: u64) -> Result<(), BackupError> {
        // If the backup disk is not mounted, the archive would look empty.
        self.place().check_mounted().await?;
        let mut unused = Unused::default();
        for base in self.survey().await?.outdated(since_ms).0 {
            let list = self.place().get(&format!("refs/{base}")).await?.unwrap_or_default();
            unused.0.extend(
                parse_file_list(&list).into_iter().flatten().map(|(file, _)| format!("files/{file}")),
            );
        }
        self.prune(since_ms).await?;
        self.sweep(&mut unused).await.map(drop)
    }

    /// Deletes unreferenced files, and the file lists of base backups that were never completed, provided that the previous sweep
    /// also found them unused. Returns the number of deleted objects.
    ///
    /// # Errors
    /// `Store`. Some objects may have been deleted.
    pub async fn sweep(&self, unused: &mut Unused) -> Result<usize, BackupError> {
        let place = self.place();
        // List the files before the file lists, so that the files of a base backup that starts in between are not candidates.
        let mut found: BTreeSet<String> =
            place.list("files").await?.iter().map(|file| format!("files/{file}")).collect();
        let lists: BTreeSet<String> = place.list("refs").await?.into_iter().collect();
        let bases: BTreeSet<String> = place.list("base").await?.into_iter().collect();
        if !bases.is_subset(&lists) {
            // Some file lists are missing, so files that are needed would look unused.
            unused.0.clear();
            return Ok(0);
        }
        for list in &lists {
            let name = format!("refs/{list}");
            if !bases.contains(list) && unused.0.contains(&name) {
                found.insert(name);
                continue;
            }
            match parse_file_list(&place.get(&name).await?.unwrap_or_default()) {
                Some(files) => {
                    for (file, _) in files {
                        found.remove(&format!("files/{file}"));
                    }
                }
                None if bases.contains(list) => {
                    // The list is truncated, so files that are needed would look unused.
                    unused.0.clear();
                    return Ok(0);
                }
                None => {}
            }
            if !bases.contains(list) {
                found.insert(name);
            }
        }
        let doomed: Vec<String> = found.intersection(&unused.0).cloned().collect();
        unused.0 = found;
        for part in doomed.chunks(DELETE_BATCH) {
            // A base backup that has started since may refer to these files.
            if !place.list("refs").await?.iter().all(|list| lists.contains(list)) {
                return Ok(0);
            }
            place.delete(part).await?;
        }
        Ok(doomed.len())
    }
}

/// Formats a timestamp for the log.
fn time(at_ms: u64) -> String {
    let at = i64::try_from(at_ms).ok().and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok());
    at.map(|at| at.to_string()).unwrap_or_default()
}
