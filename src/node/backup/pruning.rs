//! Takes away from an archive what no restore needs any more.
//!
//! ```text
//! prune    base/..  ->  refs/..  ->  log/..          by the register's own time: no clock of a machine decides
//! sweep    files/.. that no list names, and refs/.. without a base, when two sweeps in a row found them so
//! ```
//!
//! Another node may write a base at the same time. It names its files before it writes any, and looks for them again in the end: see
//! `archive`. So what it needs is spared, or comes back.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::archive::{Archive, Survey, listed};
use super::catalog::{Base, Segment};
use super::error::BackupError;
use crate::testing::failpoint::{Failpoint, reached};

/// Objects that are deleted between two looks at the lists of other nodes.
const PART: usize = 200;

/// What the last sweep found unused.
#[derive(Debug, Default)]
pub struct Unused(BTreeSet<String>);

impl Survey {
    /// What no restore of an instant from `since_ms` on needs. The first base that is kept has all its files.
    fn outdated(&self, since_ms: u64) -> (Vec<Base>, Vec<Segment>) {
        let (mut bases, segments) = self.catalog.outdated(since_ms);
        let kept = self.catalog.bases.iter().find(|base| !bases.contains(base));
        if kept.is_some_and(|kept| kept.point.at_ms <= since_ms) {
            bases.extend(self.incomplete.iter().filter(|base| Some(*base) < kept));
            bases.sort_unstable();
        }
        (bases, segments)
    }
}

impl Archive {
    /// Removes what no restore of an instant from `since_ms` on needs. Returns how many bases and segments went.
    ///
    /// # Errors
    /// `Store`: some may have gone.
    pub async fn prune(&self, since_ms: u64) -> Result<(usize, usize), BackupError> {
        let (bases, segments) = self.survey().await?.outdated(since_ms);
        if let (Some(first), Some(last)) = (bases.first(), bases.last()) {
            tracing::info!(
                bases = bases.len(),
                from = time(first.point.at_ms),
                to = time(last.point.at_ms),
                "deleting bases of the backup and the log behind them: no restore of an instant after {} needs them",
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

    /// Prunes, and at once removes the files that only the pruned bases named. It writes nothing, so it works on a full disk.
    ///
    /// # Errors
    /// `Store`: some may have gone.
    pub(super) async fn free_space(&self, since_ms: u64) -> Result<(), BackupError> {
        // Without its disk the archive would look empty.
        self.place().check_mounted().await?;
        let mut unused = Unused::default();
        for base in self.survey().await?.outdated(since_ms).0 {
            let list = self.place().get(&format!("refs/{base}")).await?.unwrap_or_default();
            unused.0.extend(listed(&list).into_iter().flatten().map(|(file, _)| format!("files/{file}")));
        }
        self.prune(since_ms).await?;
        self.sweep(&mut unused).await.map(drop)
    }

    /// Removes the files that no base names, and the lists of bases that were never completed, if the last sweep found them unused
    /// too. Returns how many objects went.
    ///
    /// # Errors
    /// `Store`: some may have gone.
    pub async fn sweep(&self, unused: &mut Unused) -> Result<usize, BackupError> {
        let place = self.place();
        // Before the lists: a file that comes with a new base is not among these.
        let mut found: BTreeSet<String> =
            place.list("files").await?.iter().map(|file| format!("files/{file}")).collect();
        let lists: BTreeSet<String> = place.list("refs").await?.into_iter().collect();
        let bases: BTreeSet<String> = place.list("base").await?.into_iter().collect();
        if !bases.is_subset(&lists) {
            // Some lists have gone, so that needed files look unused.
            unused.0.clear();
            return Ok(0);
        }
        for list in &lists {
            let name = format!("refs/{list}");
            if !bases.contains(list) && unused.0.contains(&name) {
                found.insert(name);
                continue;
            }
            match listed(&place.get(&name).await?.unwrap_or_default()) {
                Some(files) => {
                    for (file, _) in files {
                        found.remove(&format!("files/{file}"));
                    }
                }
                None if bases.contains(list) => {
                    // It was cut: the same.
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
        for part in doomed.chunks(PART) {
            // A base that has come since may name them.
            if !place.list("refs").await?.iter().all(|list| lists.contains(list)) {
                return Ok(0);
            }
            place.delete(part).await?;
        }
        Ok(doomed.len())
    }
}

/// An instant as text.
fn time(at_ms: u64) -> String {
    let at = i64::try_from(at_ms).ok().and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok());
    at.map(|at| at.to_string()).unwrap_or_default()
}
