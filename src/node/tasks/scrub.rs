//! The scrubber, which slowly and repeatedly reads this node's RocksDB table files to find corruption in data that no request
//! reads.
//!
//! A node with a corrupt or missing file stops serving, so that operators replace it before a second node fails. Each pass begins
//! at a random file, so that a node that restarts often still covers all files. Reads bypass the page cache, where the file system
//! supports that.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_encryption::Files;
use dancu_runtime::background;
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::{self, now_ms};
use dancu_runtime::metrics::Metrics;
use rand::RngExt as _;
use tokio::time::{Instant, sleep_until};

use dancu_consensus::Consensus;
use dancu_consensus::upgrade_after;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::log::LogStore;
use dancu_store::storage::state::StateStore;
use dancu_store::storage::verify::{self, TableCheck};

/// The time from the start of a node to its first pass.
const FIRST: Duration = Duration::from_secs(5);

/// The shortest time from the start of a pass to that of the next one.
const INTERVAL: Duration = Duration::from_mins(1);

/// Starts the task, unless the rate is 0. It ends with its owner.
pub fn start(consensus: &Arc<Consensus>, config: &NodeConfig) {
    let (mb_per_second, data) = (config.storage.scrub_mb_per_second, config.data_dir.clone());
    if mb_per_second == 0 {
        return;
    }
    let per_mb = Duration::from_secs(1) / mb_per_second;
    let files = consensus.state.files().clone();
    let (stopping, weak) = (consensus.stopping.clone(), Arc::downgrade(consensus));
    tokio::spawn(stopping.run_until_cancelled_owned(async move {
        let mut pause = FIRST;
        while let Some(consensus) = upgrade_after(&weak, pause).await {
            let (begun, metrics, fault) =
                (Instant::now(), consensus.metrics.clone(), consensus.fault.clone());
            drop(consensus);
            if let Err(error) = pass(&files, &data, || live_files(&weak), per_mb, &metrics).await {
                return fault.declare(error.to_string());
            }
            pause = INTERVAL.saturating_sub(begun.elapsed());
        }
    }));
}

/// Fails if a file that was found to be corrupt before this start is still corrupt.
pub async fn check_known_damage(
    config: &NodeConfig,
    log: &LogStore,
    state: &StateStore,
) -> Result<(), StorageError> {
    let (data, log, state) = (config.data_dir.clone(), log.clone(), state.clone());
    machine::blocking(move || verify::check_remembered(state.files(), &data, &table_files(&log, &state)?))
        .await?
}

fn table_files(log: &LogStore, state: &StateStore) -> Result<Vec<PathBuf>, StorageError> {
    Ok([log.table_files()?, state.table_files()?].concat())
}

/// The replica's current table files; none once the replica is gone.
async fn live_files(consensus: &Weak<Consensus>) -> Result<Vec<PathBuf>, StorageError> {
    let stores = consensus.upgrade().map(|consensus| (consensus.log.clone(), consensus.state.clone()));
    let Some((log, state)) = stores else { return Ok(Vec::new()) };
    background::run(move || table_files(&log, &state)).await?
}

/// Verifies the files of a data directory that `list` returns, taking `per_mb` for each MiB.
async fn pass<F: Future<Output = Result<Vec<PathBuf>, StorageError>>>(
    files: &Files,
    data: &Path,
    list: impl Fn() -> F,
    per_mb: Duration,
    metrics: &Metrics,
) -> Result<(), StorageError> {
    let mut paths = list().await?;
    let first = dancu_consensus::random().random_range(0..=paths.len());
    paths.rotate_left(first);
    let mut is_complete = true;
    for path in paths {
        let verified = scrub(files.clone(), path.clone(), per_mb, metrics).await;
        let outcome = verified.inspect_err(|error| verify::remember(data, &path, error))?;
        // A compaction or a newer snapshot may have replaced the file, but then the file is no longer listed.
        if outcome == Outcome::Missing && list().await?.contains(&path) {
            let what = format!("the table file {}", path.display());
            return Err(StorageError::corrupt(what, "it is missing, although the database still uses it"));
        }
        is_complete &= outcome != Outcome::Skipped;
    }
    if is_complete {
        metrics.scrub_completed_seconds.set(now_ms() / 1000);
    }
    Ok(())
}

/// The result for a file in which no corruption was found.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Verified,
    Missing,
    /// The file could not be opened for another reason.
    Skipped,
}

/// Verifies one file.
async fn scrub(
    files: Files,
    path: PathBuf,
    per_mb: Duration,
    metrics: &Metrics,
) -> Result<Outcome, StorageError> {
    let opened = background::run(move || {
        verify::open_direct(&files, &path).map(|file| TableCheck::begin(file, &path))
    });
    let mut check = match opened.await? {
        Ok(check) => check?,
        Err(StorageError::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
            return Ok(Outcome::Missing);
        }
        Err(error @ StorageError::Corrupt { .. }) => return Err(error),
        // An error such as too many open files says nothing about the disk.
        Err(error) => {
            let error = std::error::Error::source(&error).map_or_else(String::new, ToString::to_string);
            tracing::warn!(error, "the scrub skips a table file that it cannot open");
            return Ok(Outcome::Skipped);
        }
    };
    loop {
        let begun = Instant::now();
        let verified;
        (verified, check) = background::run(move || (check.advance(), check)).await?;
        let Some(bytes) = verified? else { return Ok(Outcome::Verified) };
        metrics.scrubbed_bytes_total.inc_by(bytes);
        sleep_until(begun + per_mb * u32::try_from(bytes >> 10).unwrap_or(u32::MAX) / 1024).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::ready;

    use super::*;
    use dancu_store::testing::keyrings::sealed;

    #[tokio::test]
    async fn missing_file_is_damage_only_if_it_is_still_live() {
        let (dir, metrics) = (tempfile::tempdir().unwrap(), Metrics::new());
        let files = vec![dir.path().join("000007.sst")];
        let still_live = || ready(Ok(files.clone()));
        let error =
            pass(&Files::default(), dir.path(), still_live, Duration::ZERO, &metrics).await.unwrap_err();
        assert!(error.to_string().contains("000007.sst is damaged: it is missing"), "{error}");
        assert_eq!(metrics.scrub_completed_seconds.get(), 0);

        let listed_once = Cell::new(files);
        pass(&Files::default(), dir.path(), || ready(Ok(listed_once.take())), Duration::ZERO, &metrics)
            .await
            .unwrap();
        assert_ne!(metrics.scrub_completed_seconds.get(), 0);
    }

    #[tokio::test]
    async fn damaged_header_is_damage_and_not_skipped() {
        let (dir, metrics) = (tempfile::tempdir().unwrap(), Metrics::new());
        let (keyring, path) = (sealed(dir.path(), 1), dir.path().join("000007.sst"));
        let mut bytes = keyring.files().encode(&[7; 100]).unwrap();
        bytes[20] ^= 1;
        std::fs::write(&path, bytes).unwrap();
        let list = || ready(Ok(vec![path.clone()]));
        let error = pass(keyring.files(), dir.path(), list, Duration::ZERO, &metrics).await.unwrap_err();
        assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
    }
}
