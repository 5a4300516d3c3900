//! Opens a replica's stores: the Raft log, the state machine's database and the audit log.

mod observer;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_encryption::Files;
use dancu_proto::store::Lineage;
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine::{self, now_ms};
use dancu_runtime::metrics::Metrics;
use rustix::process::{Resource, getrlimit};

use self::observer::Observer;
use dancu_consensus::Context;
use dancu_store::audit::{Audit, Owner};
use dancu_store::storage::data_dir::Identity;
use dancu_store::storage::encryption;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::log::{LogOptions, LogStore};
use dancu_store::storage::sealing::{Keyring, Masters};
use dancu_store::storage::state::{StateOptions, StateStore};

/// Maximum number of files that the state keeps open: a terabyte of data at 64 MiB per file.
const MAX_OPEN_FILES: i32 = 16_384;

/// The identity used in the audit log and in receipts. It carries the id of the first cluster in the lineage.
pub fn signer(identity: &Identity, lineage: &Lineage) -> Identity {
    Identity { cluster_id: lineage.origin(&identity.cluster_id).to_owned(), ..identity.clone() }
}

/// Like [`signer`], for a running member.
pub fn signer_of(context: &Context) -> Identity {
    signer(&context.identity, &context.calls.me().lineage)
}

/// Opens the log and the state, and checks that they are consistent with each other.
///
/// # Errors
/// If either cannot be opened, or a part of the data directory is missing.
pub async fn open(
    config: &NodeConfig,
    metrics: &Arc<Metrics>,
) -> Result<(LogStore, StateStore), StorageError> {
    let opening = StoreOpener::new(config, metrics).await?;
    let opening = machine::blocking(move || {
        let (log, state) = (opening.log()?, opening.state()?);
        check_consistent(&opening.dir, &log, &state)?;
        Ok((log, state))
    });
    opening.await?
}

/// How many files the state keeps open: a quarter of the descriptors that client connections leave over, because two states are
/// open while a snapshot is installed. A whole country's data takes thousands of files, and a lookup in a closed file must first
/// read its footer, index and dictionary.
fn open_files(connections: usize) -> i32 {
    let descriptors = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let quarter = i32::try_from(descriptors.saturating_sub(connections as u64) / 4).unwrap_or(i32::MAX);
    quarter.clamp(StateOptions::default().max_open_files, MAX_OPEN_FILES)
}

/// Everything needed to open the stores of a data directory, including its encryption keys.
pub struct StoreOpener {
    dir: PathBuf,
    log: LogOptions,
    state: StateOptions,
    observer: Arc<Observer>,
}

impl StoreOpener {
    /// Derives the options from the configuration and opens the keyring.
    ///
    /// # Errors
    /// When the keys cannot be used.
    pub async fn new(config: &NodeConfig, metrics: &Arc<Metrics>) -> Result<Self, StorageError> {
        let keyring = open_keyring(config).await?;
        let log = LogOptions {
            cache_bytes: config.storage.log_cache_mb << 20,
            keyring: keyring.clone(),
            ..LogOptions::default()
        };
        let state = StateOptions {
            block_cache_bytes: config.storage.block_cache_bytes(),
            projection_bytes: config.storage.projection_bytes(),
            memtable_bytes: config.storage.memtable_mb << 20,
            max_open_files: open_files(config.limits.max_connections),
            keyring,
            ..StateOptions::default()
        };
        Ok(Self { dir: config.data_dir.clone(), log, state, observer: Arc::new(Observer(metrics.clone())) })
    }

    /// Opens the log. Blocks.
    ///
    /// # Errors
    /// See [`LogStore::open`].
    pub fn log(&self) -> Result<LogStore, StorageError> {
        LogStore::open(&self.dir, &self.log, self.observer.clone())
    }

    /// Opens the state. Blocks.
    ///
    /// # Errors
    /// See [`StateStore::open`].
    pub fn state(&self) -> Result<StateStore, StorageError> {
        StateStore::open(&self.dir, &self.state, self.observer.clone())
    }
}

async fn open_keyring(config: &NodeConfig) -> Result<Arc<Keyring>, StorageError> {
    let (dir, settings) = (config.data_dir.clone(), config.encryption.clone());
    let opening = machine::blocking(move || {
        let keyring = Keyring::open(&dir, Masters::of(&settings)?, settings.data_key_days, now_ms())?;
        encryption::prepare(&dir, keyring.files()).map(|()| keyring)
    });
    let keyring = opening.await??;
    if !keyring.seals() {
        tracing::warn!(
            "FILES ARE WRITTEN TO DISK UNENCRYPTED: anyone with the disk of this node, or a copy of it, can read them. Set \
             encryption.key_file"
        );
    }
    Ok(keyring)
}

/// Opens the audit log; `None` if auditing is off.
///
/// # Errors
/// When the thread that opens it panics. An unusable log reports its error itself.
pub async fn open_audit(
    config: &NodeConfig,
    identity: &Identity,
    metrics: &Arc<Metrics>,
    files: &Files,
) -> Result<Option<Arc<Audit>>, StorageError> {
    if !config.audit.enabled {
        tracing::warn!(
            "ACCESSES ARE NOT RECORDED: audit.enabled is false. There is no audit trail of reads; keep real people's \
             data out"
        );
        return Ok(None);
    }
    let owner = Owner { cluster_id: identity.cluster_id.clone(), node_id: identity.node_id };
    let (data, settings, metrics) = (config.data_dir.clone(), config.audit.clone(), metrics.clone());
    let files = files.clone();
    let audit =
        machine::blocking(move || Audit::open_with(&data, owner, &settings, &metrics, &files)).await?;
    Ok(Some(Arc::new(audit)))
}

/// Checks that the state reaches back to the start of the log and is not ahead of its end.
fn check_consistent(dir: &Path, log: &LogStore, state: &StateStore) -> Result<(), StorageError> {
    let applied = state.applied().log_id.map(|id| id.index);
    let (purged, last) = (log.purged().map(|id| id.index), log.last().map(|id| id.index));
    // After a crash between the installation of a snapshot and the purge of the log, openraft completes the purge.
    let installed = state.snapshot().and_then(|snapshot| snapshot.index());
    let detail = if purged > applied {
        format!("the state ends at entry {applied:?}, but the log begins after {purged:?}")
    } else if applied > last.max(purged) && applied > installed {
        format!("the state is at entry {applied:?}, ahead of the log's last, {last:?}")
    } else {
        return Ok(());
    };
    let what = format!("the data directory {}", dir.display());
    Err(StorageError::corrupt(what, format!("parts of it are missing: {detail}")))
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::{Blank, Entry, LogId, entry};

    use super::*;

    fn stores() -> (tempfile::TempDir, LogStore, StateStore) {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let log = LogStore::open(dir.path(), &LogOptions::default(), Arc::new(())).expect("a new log");
        let state =
            StateStore::open(dir.path(), &StateOptions::default(), Arc::new(())).expect("a new state");
        (dir, log, state)
    }

    fn id(index: u64) -> LogId {
        LogId { term: 1, leader_id: 1, index }
    }

    fn apply(state: &StateStore, index: u64) {
        let payload = Some(entry::Payload::Blank(Blank {}));
        state.apply(&[Entry { log_id: Some(id(index)), payload }]).expect("applies");
    }

    #[test]
    fn folder_with_missing_parts_is_refused() {
        let (dir, log, state) = stores();
        let dir = dir.path();
        check_consistent(dir, &log, &state).expect("both are empty");
        apply(&state, 0);
        check_consistent(dir, &log, &state).expect_err("the state is ahead of the log");
        log.purge(id(0));
        check_consistent(dir, &log, &state).expect("the log begins where the state ends");
        log.purge(id(7));
        check_consistent(dir, &log, &state).expect_err("entries between the state and the log are missing");
    }

    #[test]
    fn crash_between_snapshot_installation_and_purge_is_tolerated() {
        let (dir, log, state) = stores();
        let dir = dir.path();
        (0..=5).for_each(|index| apply(&state, index));
        check_consistent(dir, &log, &state).expect_err("the state has no source for entry 5");
        state.freeze().expect("freezes").finish().expect("a snapshot");
        check_consistent(dir, &log, &state).expect("the snapshot includes it");
    }
}
