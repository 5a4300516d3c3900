//! Tests of rewriting whole data directories: from a release that sealed values, from a node without a master key, and after a
//! key rotation.

use std::fs;
use std::process::Command;

use dancu_runtime::config::{AuditConfig, Role};
use dancu_runtime::metrics::Metrics;

use super::*;
use crate::testing::cluster::Cluster;
use dancu_store::audit::{Audit, Owner};
use dancu_store::receipt;
use dancu_store::storage::data_dir::Identity;
use dancu_store::storage::files::write_atomically;
use dancu_store::storage::log::{LogEntry, LogOptions, LogStore};
use dancu_store::storage::sealing::Keyring;
use dancu_store::storage::state::{Digest, StateOptions, StateStore};
use dancu_store::testing::failpoint::{Failpoint, ends_before};
use dancu_store::testing::keyrings::{rotated, sealed};
use dancu_store::testing::small_steps;

/// The environment variable that specifies the data directory to rewrite.
const FOLDER: &str = "DANCU_REWRITE_FOLDER";

/// Fixtures that tests/it/data_format.rs describes.
const SEALED_VALUES: &str = "data_folder_sealed_values";
const PLAINTEXT: &str = "data_folder_level_4";

/// The bytes of which the master key of [`SEALED_VALUES`] and its successor consist.
const OLD: u8 = 0x17;
const NEW: u8 = 0x18;

/// Parts of an audit record, of a private signing key, and of every table file.
const TELLTALES: [&[u8]; 3] =
    [b"officer-4711", b"\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20", b"rocksdb.properties"];

const TIMEOUT: Duration = Duration::from_mins(1);

/// A directory in memory if possible, because a kill does not lose unsynced writes.
fn scratch() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap()
}

fn unpack(fixture: &str, data: &Path) {
    let root = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_else(|_| env!("CARGO_MANIFEST_DIR").to_owned());
    let packed = format!("{root}/../../tests/it/fixtures/{fixture}.tar.gz");
    fs::create_dir(data).unwrap();
    assert!(Command::new("tar").args(["-xzf", &packed, "-C"]).arg(data).status().unwrap().success());
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

/// True if a file at or below `path` contains these bytes. A running node may delete any file.
fn shows(path: &Path, bytes: &[u8]) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| shows(&entry.path(), bytes)),
        Err(_) => fs::read(path).is_ok_and(|content| content.windows(bytes.len()).any(|part| part == bytes)),
    }
}

/// The stores of a node without Raft, so that every run takes the same steps.
struct Stores {
    data: PathBuf,
    log: LogStore,
    state: StateStore,
    audit: Audit,
}

/// Everything that a rewrite must preserve: the state, the log entries and the audit records.
type Content = (Digest, Vec<LogEntry>, Vec<(u64, Vec<u8>)>);

impl Stores {
    fn open(data: &Path, keyring: Arc<Keyring>) -> Self {
        small_steps::enable();
        encryption::prepare(data, keyring.files()).unwrap();
        let Identity { cluster_id, node_id, .. } = Identity::read(data).unwrap().unwrap();
        let (owner, metrics) = (Owner { cluster_id, node_id }, Arc::new(Metrics::new()));
        let audit = Audit::open_with(data, owner, &AuditConfig::default(), &metrics, keyring.files());
        let log = LogOptions { keyring: keyring.clone(), ..LogOptions::default() };
        let state = StateOptions { keyring, ..StateOptions::default() };
        let (log, state) =
            (LogStore::open(data, &log, Arc::new(())), StateStore::open(data, &state, Arc::new(())));
        Self { data: data.to_owned(), log: log.unwrap(), state: state.unwrap(), audit }
    }

    fn step(&self) -> Result<Rewrite, StorageError> {
        let audit = |pace: &mut Pace| {
            receipt::Keyring::rewrite_unused(&self.data, self.state.files())?;
            self.audit.rewrite_stale(pace)
        };
        let result = encryption::step(&self.data, (&self.log, &self.state), audit, &mut Pace::urgent())?;
        if result == Rewrite::NeedsSnapshot {
            self.state.freeze()?.finish()?;
        }
        Ok(result)
    }

    /// Takes steps until the result is `expected`.
    fn step_until(&self, expected: Rewrite) {
        let deadline = std::time::Instant::now() + TIMEOUT;
        while self.step().unwrap() != expected {
            assert!(
                std::time::Instant::now() < deadline,
                "{:?}",
                Survey::take(&self.data, self.state.files())
            );
        }
    }

    fn content(&self) -> Content {
        let first = self.log.purged().map_or(0, |id| id.index + 1);
        let records = self.audit.log().unwrap().segments().read(0, usize::MAX).unwrap();
        (self.state.digest().unwrap(), self.log.read(first, u64::MAX, usize::MAX).unwrap(), records)
    }
}

/// Does nothing unless started by the test that kills it.
#[test]
fn rewrites_a_folder() {
    let Some(data) = std::env::var_os(FOLDER).map(PathBuf::from) else { return };
    Stores::open(&data, rotated(&data, OLD, NEW)).step_until(Rewrite::Done);
}

/// Kills the rewrite of a copy of `origin` at every pass of each point, and finishes it. Returns the number of kills.
fn kill_at_every_step(origin: &Path, points: &[Failpoint]) -> u32 {
    let data = origin.with_extension("copy");
    copy(origin, &data);
    let expected = Stores::open(&data, sealed(&data, OLD)).content();
    assert!(expected.0.persons > 0 && !expected.1.is_empty());
    let mut kills = 0;
    for point in points {
        for pass in 1.. {
            fs::remove_dir_all(&data).unwrap();
            copy(origin, &data);
            if ends_before("tasks::encryption::tests::rewrites_a_folder", (FOLDER, &data), *point, pass) {
                assert!(pass > 1, "{point:?} is never reached");
                break;
            }
            kills += 1;
            let stores = Stores::open(&data, rotated(&data, OLD, NEW));
            assert!(stores.content() == expected, "after {point:?}:{pass}");
            stores.step_until(Rewrite::Done);
            drop(stores);
            let stores = Stores::open(&data, sealed(&data, NEW));
            assert_eq!(stores.state.keyring().old_keys(), 0, "after {point:?}:{pass}");
            assert!(stores.content() == expected, "with only the new key, after {point:?}:{pass}");
            assert!(!TELLTALES.iter().any(|bytes| shows(&data, bytes)), "after {point:?}:{pass}");
        }
    }
    kills
}

#[test]
#[ignore = "slow"]
fn upgrade_killed_at_any_step_loses_nothing() {
    let folder = scratch();
    let origin = folder.path().join("origin");
    unpack(SEALED_VALUES, &origin);
    assert!(TELLTALES.iter().all(|bytes| shows(&origin, bytes)), "the search is blind");
    let points = [
        Failpoint::RewriteStep,
        Failpoint::RewriteFinished,
        Failpoint::FileWritten,
        Failpoint::FileNamed,
        Failpoint::SnapshotFrozen,
        Failpoint::SnapshotNamed,
        Failpoint::FolderDoomed,
    ];
    assert!(kill_at_every_step(&origin, &points) > 20);
}

#[test]
#[ignore = "slow"]
fn late_master_key_killed_at_any_step_loses_nothing() {
    let folder = scratch();
    let origin = folder.path().join("origin");
    unpack(PLAINTEXT, &origin);
    assert!(kill_at_every_step(&origin, &[Failpoint::RewriteStep]) > 5);
}

#[test]
#[ignore = "slow"]
fn rotation_killed_at_any_step_loses_nothing() {
    let folder = scratch();
    let origin = folder.path().join("origin");
    unpack(SEALED_VALUES, &origin);
    Stores::open(&origin, sealed(&origin, OLD)).step_until(Rewrite::Done);
    assert!(kill_at_every_step(&origin, &[Failpoint::RewriteStep, Failpoint::RewriteFinished]) > 5);
}

#[test]
fn old_key_stays_while_any_file_needs_it_or_is_unreadable() {
    let folder = scratch();
    let data = folder.path().join("data");
    unpack(PLAINTEXT, &data);
    let mut stray = sealed(&data, OLD).files().encode(b"no store knows this file").unwrap();
    fs::write(data.join("raft/stray"), &stray).unwrap();
    let stores = Stores::open(&data, rotated(&data, OLD, NEW));
    while Survey::take(&data, stores.state.files()).unwrap().stale != [Path::new("raft/stray")] {
        assert_ne!(stores.step().unwrap(), Rewrite::Done);
    }
    stores.step_until(Rewrite::Waiting);
    stray[30] ^= 1;
    fs::write(data.join("raft/stray"), &stray).unwrap();
    assert!(matches!(stores.step(), Err(StorageError::Corrupt { .. })));
    assert_eq!(stores.state.keyring().old_keys(), 1);
    fs::remove_file(data.join("raft/stray")).unwrap();
    stores.step_until(Rewrite::Done);
    assert_eq!(stores.state.keyring().old_keys(), 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn running_node_encrypts_the_directory_of_an_earlier_release_and_reports_it() {
    small_steps::enable();
    for has_audit in [true, false] {
        let folder = scratch();
        let (data, key) = (folder.path().join("data"), folder.path().join("master.key"));
        unpack(SEALED_VALUES, &data);
        write_atomically(&key, format!("{OLD:02x}").repeat(32).as_bytes()).unwrap();
        let mut cluster = Cluster::empty();
        let adjust = |config: &mut NodeConfig| {
            (config.data_dir, config.encryption.key_file) = (data.clone(), Some(key));
            config.audit.enabled = has_audit;
        };
        cluster.start_with("central-1", Role::Central, adjust).await;
        let node = &cluster.nodes[0];
        let (deadline, status) = (Instant::now() + TIMEOUT, || node.status().encryption.unwrap());
        while status().state() != EncryptionState::Encrypted {
            assert!(Instant::now() < deadline && status().problem.is_empty(), "{:?}", status());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert!(!TELLTALES.iter().any(|bytes| shows(&data, bytes)));
        assert!(status().total_bytes > 0 && status().old_keys == 0);
        assert_eq!(node.digest(40, deadline).await.unwrap().persons, 40);
        node.shutdown().await;
    }
}

#[test]
fn node_is_encrypted_only_after_a_clean_survey_and_without_old_keys() {
    let clean = Survey { total_bytes: 9, ..Survey::default() };
    let old_key = Survey { stale: vec!["raft/000007.sst".into()], stale_bytes: 4, ..clean.clone() };
    let plaintext = Survey { has_plaintext: true, ..old_key.clone() };
    for (has_master_key, old_keys, survey, expected) in [
        (false, 0, None, EncryptionState::Off),
        (false, 1, None, EncryptionState::Off),
        (true, 0, None, EncryptionState::Unspecified),
        (true, 0, Some(&plaintext), EncryptionState::Encrypting),
        (true, 1, Some(&plaintext), EncryptionState::Encrypting),
        (true, 1, Some(&old_key), EncryptionState::Rotating),
        (true, 0, Some(&old_key), EncryptionState::Rotating),
        (true, 1, Some(&clean), EncryptionState::Rotating),
        (true, 0, Some(&clean), EncryptionState::Encrypted),
    ] {
        let findings = Findings { survey: survey.cloned(), ..Findings::default() };
        assert_eq!(describe(has_master_key, old_keys, &findings).state(), expected, "{old_keys} {survey:?}");
    }
}
