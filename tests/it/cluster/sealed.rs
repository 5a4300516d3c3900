//! Tests encryption at rest with real nodes. A stolen data directory must reveal no personal data and no private key. One cluster
//! can mix nodes that have different master keys and nodes that do not encrypt. A master key that is set later must end up covering
//! everything, and a rotation must complete.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu::cli::lab::fleet::master_key;
use dancu::config::{EncryptionConfig, NodeConfig, Role};
use dancu::proto::cluster::EncryptionState;
use dancu::proto::registry::{Address, Person, PersonName, UpdatePerson, UpdatePersonRequest};
use dancu::storage::sealing::{Keyring, MasterKey, Masters};
use dancu_harness::command::{dancu, json};
use dancu_harness::people::{citizen, residence};
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, eventually};

/// Strings that must not appear in any file.
const SECRETS: [&str; 4] = ["Quỳnh-Sương", "ngõ 77 phố Cầu Gỗ", "+84987650123", "số 9 Hàng Quạt"];

/// The beginning of an Ed25519 private key in PKCS #8.
const PRIVATE_KEY: &[u8] = b"\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// The last bytes of a RocksDB table file. Compression hides text from a search, but a thief can decode any file that has them.
const TABLE_MAGIC: [u8; 8] = 0x88e2_41b7_85f4_cff7_u64.to_le_bytes();

/// A part of the first record of every RocksDB MANIFEST, which lists row keys.
const MANIFEST: &[u8] = b"BytewiseComparator";

fn short_log(config: &mut NodeConfig) {
    config.raft.snapshot_every_entries = 50;
    config.raft.keep_entries = 10;
    config.raft.catch_up_mb = 0;
}

fn somebody(detail: &str) -> Person {
    let name = PersonName { given: SECRETS[0].to_owned(), ..citizen(1).birth_name.unwrap() };
    Person {
        birth_name: Some(name),
        permanent_residence: Some(Address { detail: detail.to_owned(), ..residence("") }),
        phone_numbers: vec![SECRETS[2].to_owned()],
        ..citizen(1)
    }
}

/// All files under a directory.
fn files(folder: &Path, into: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { files(&path, into) } else { into.push(path) }
    }
}

/// The files in the data directory of a node that is not running that contain these bytes.
fn found(data: &Path, bytes: &[u8]) -> Vec<PathBuf> {
    let mut all = Vec::new();
    files(data, &mut all);
    assert!(all.len() > 10, "{} is no data folder", data.display());
    all.retain(|file| std::fs::read(file).unwrap().windows(bytes.len()).any(|part| part == bytes));
    all
}

/// Searches a data directory as a thief without the master key would.
pub fn assert_reveals_nothing(data: &Path, secrets: &[&str]) {
    for bytes in secrets.iter().map(|text| text.as_bytes()).chain([PRIVATE_KEY, &TABLE_MAGIC, MANIFEST]) {
        assert_eq!(
            found(data, bytes),
            [] as [PathBuf; 0],
            "{:?} is readable",
            String::from_utf8_lossy(bytes)
        );
    }
}

/// Waits until a node reports that every file is encrypted and that its old data keys are deleted.
pub async fn is_encrypted(cluster: &Cluster, i: usize) {
    eventually("a node to encrypt its files", TIMEOUT, async || {
        let status = cluster.status(i).await.encryption?;
        assert_eq!(status.problem, "");
        (status.state() == EncryptionState::Encrypted).then_some(())
    })
    .await;
}

/// Stops a node and searches its data directory for the people of these tests, and for the audit records of their reads.
fn steal(cluster: &mut Cluster, i: usize) {
    cluster.node(i).kill().unwrap();
    let (id, caller) = (citizen(1).personal_id, format!("agency {AGENCY}"));
    assert_reveals_nothing(&cluster.node(i).config().data_dir, &[&SECRETS[..], &[&id, &caller]].concat());
}

/// Changes the encryption in a node's configuration, which takes effect at its next start.
fn configure(cluster: &mut Cluster, i: usize, change: impl FnOnce(&mut EncryptionConfig)) {
    let file = cluster.node(i).config_file().to_owned();
    let mut config = NodeConfig::load(&file).unwrap();
    change(&mut config.encryption);
    std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
}

fn keyring(data: &Path, master: &Path) -> Arc<Keyring> {
    Keyring::open_to_read(data, Masters { current: Some(MasterKey::read(master).unwrap()), previous: None })
        .unwrap()
}

/// Starts a node that must fail, and returns its message.
fn refused(cluster: &mut Cluster, i: usize) -> String {
    cluster.node(i).start().unwrap();
    let said = cluster.node(i).wait_serving(TIMEOUT).unwrap_err().to_string();
    // The process has already exited; this only updates the handle.
    cluster.node(i).kill().unwrap();
    said
}

async fn holds(cluster: &Cluster, i: usize) {
    let read = api::read(api::by_id(&citizen(1).personal_id), api::mode(Default::default()));
    let answer = api::registry(&cluster.fleet.nodes[i].client_address()).read_person(read).await.unwrap();
    let person = answer.into_inner().person.unwrap();
    assert_eq!(person.permanent_residence, somebody(SECRETS[3]).permanent_residence);
    assert_eq!(person.birth_name, somebody("").birth_name);
}

/// Writes a person, corrects the address, and lets the log be purged after snapshots.
async fn filled() -> Cluster {
    let cluster = Cluster::start_with(3, 0, short_log).await;
    let mut registry = api::registry(&cluster.fleet.nodes[0].client_address());
    registry.create_person(api::create("created", somebody(SECRETS[1]))).await.unwrap();
    let update = UpdatePerson {
        key: Some(api::by_id(&citizen(1).personal_id)),
        person: Some(somebody(SECRETS[3])),
        ..UpdatePerson::default()
    };
    let request = UpdatePersonRequest { context: api::context("moved"), update: Some(update) };
    registry.update_person(request).await.unwrap();
    let load = cluster.load(2);
    eventually("the log's beginning to be purged", TIMEOUT, async || {
        let leader = cluster.leader().await;
        (cluster.status(leader).await.purged_index > 20).then_some(())
    })
    .await;
    load.stop().await.unwrap();
    cluster
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_sealed_files_contain_no_personal_data() {
    let mut cluster = filled().await;
    let province = cluster.add("province-1", Role::Provincial).await;
    cluster.fleet.encrypted = false;
    let clear = cluster.add("province-2", Role::Provincial).await;
    for i in [province, clear] {
        assert!(cluster.metric(i, "snapshots_installed_total") >= 1.0, "it should have needed a snapshot");
    }
    // This person is in plaintext in the log of the node without a key, and encrypted in the logs of the others.
    let last = Person { permanent_residence: Some(residence(SECRETS[1])), ..citizen(2) };
    let mut registry = api::registry(&cluster.node(0).client_address());
    registry.create_person(api::create("last", last)).await.unwrap();
    for i in 0..5 {
        cluster.ready(i).await;
        holds(&cluster, i).await;
    }
    for i in 0..clear {
        is_encrypted(&cluster, i).await;
    }
    let address = cluster.node(0).client_address();
    let status = json(&mut dancu(["--json", "cluster", "status", "-e", &address]), 0);
    let nodes = status["nodes"].as_array().unwrap().iter();
    let mut states: Vec<_> = nodes.map(|node| node["encryption"]["state"].as_str().unwrap()).collect();
    states.sort_unstable();
    assert_eq!(states, ["encrypted", "encrypted", "encrypted", "encrypted", "off"]);
    for i in 0..clear {
        steal(&mut cluster, i);
    }
    cluster.node(clear).kill().unwrap();
    let (data, id) = (cluster.node(clear).config().data_dir.clone(), citizen(2).personal_id);
    let caller = format!("agency {AGENCY}");
    for bytes in
        [SECRETS[1].as_bytes(), id.as_bytes(), caller.as_bytes(), PRIVATE_KEY, &TABLE_MAGIC, MANIFEST]
    {
        assert!(!found(&data, bytes).is_empty(), "the search misses {bytes:?} even without a key");
    }
    for i in 0..5 {
        cluster.node(i).start().unwrap();
    }
    for i in 0..5 {
        cluster.node(i).wait_serving(TIMEOUT).unwrap();
        cluster.ready(i).await;
        holds(&cluster, i).await;
    }
    // Once the node has a master key, it also encrypts the files that it wrote before.
    cluster.node(clear).kill().unwrap();
    let key = master_key(&cluster.certified.root().join("late.key")).unwrap();
    configure(&mut cluster, clear, |encryption| encryption.key_file = Some(key));
    cluster.restart(clear).await;
    is_encrypted(&cluster, clear).await;
    holds(&cluster, clear).await;
    cluster.assert_no_errors();
    steal(&mut cluster, clear);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_sealed_master_key_is_required_and_can_be_replaced() {
    let mut cluster = filled().await;
    let i = 1;
    let old = cluster.node(i).config().encryption.key_file.clone().unwrap();
    let new = master_key(&cluster.certified.root().join("new.key")).unwrap();
    cluster.node(i).kill().unwrap();

    configure(&mut cluster, i, |encryption| encryption.key_file = None);
    let said = refused(&mut cluster, i);
    assert!(said.contains("none is configured") && said.contains("nothing is lost"), "{said}");
    configure(&mut cluster, i, |encryption| encryption.key_file = Some(new.clone()));
    let said = refused(&mut cluster, i);
    assert!(said.contains("another key than the configured one"), "{said}");

    let data = cluster.node(i).config().data_dir.clone();
    let before = keyring(&data, &old);
    configure(&mut cluster, i, |encryption| encryption.previous_key_file = Some(old.clone()));
    cluster.restart(i).await;
    is_encrypted(&cluster, i).await;
    holds(&cluster, i).await;
    steal(&mut cluster, i);
    // Someone who has the old master key and an old copy of the keyring can decrypt nothing.
    let mut all = Vec::new();
    files(&data, &mut all);
    all.retain(|file| before.files().key_of(file).unwrap().is_some());
    assert!(all.len() > 10 && all.iter().all(|file| before.files().read(file).is_err()), "{all:?}");
    assert_eq!(keyring(&data, &new).old_keys(), 0);
    configure(&mut cluster, i, |encryption| encryption.previous_key_file = None);
    cluster.restart(i).await;
    holds(&cluster, i).await;
    cluster.node(i).kill().unwrap();
    configure(&mut cluster, i, |encryption| encryption.key_file = Some(old));
    let said = refused(&mut cluster, i);
    assert!(said.contains("another key than the configured one"), "{said}");
    configure(&mut cluster, i, |encryption| encryption.key_file = Some(new));
    cluster.restart(i).await;
    holds(&cluster, i).await;
}
