//! Tests that kill a restore at each step and then run it again, and tests of restoring into a directory that is in use.

mod sequences;
mod trail;

use std::fs;
use std::path::Path;

use dancu_proto::cluster::Member;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Agency, CreatePerson, PersonKey, PhysicalStatusKind, SuspendAgencyRequest, UpdatePerson, Write,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::entry::Payload;
use dancu_proto::store::put_policy_item::Item;
use dancu_proto::store::{
    Batch, Command, Entry, Fork, Lineage, LogId, Membership, NumberedMember, PutPolicyItem, VoterSet,
};
use dancu_runtime::config::Role;
use dancu_testkit::fixtures::{context, plain_person};
use prost::Message;

use super::*;
use dancu_store::backup::{Archive, Newest, Place, PrivateKey};
use dancu_store::storage::log::{LogEntry, LogOptions, LogStore};
use dancu_store::storage::state::{StateOptions, StateStore};
use dancu_store::testing::failpoint::{Failpoint, ends_before};

/// The environment variable that specifies the directory for the process to be killed.
const FOLDER: &str = "DANCU_RESTORE_FOLDER";

/// The failpoints between the steps of a restore.
const POINTS: [Failpoint; 6] = [
    Failpoint::FileWritten,
    Failpoint::ReceiveNamed,
    Failpoint::InstallSwapped,
    Failpoint::ApplyWritten,
    Failpoint::SnapshotNamed,
    Failpoint::LogDurable,
];

fn entry(index: u64, payload: Payload) -> Entry {
    Entry { log_id: Some(LogId { term: 7, leader_id: 1, index }), payload: Some(payload) }
}

fn creation(index: u64) -> Entry {
    let person = plain_person("An", &format!("001090{index:06}"));
    let create = CreatePerson { person: Some(person), accept_existing: false };
    let op = Some(Op::Write(Write { write: Some(Kind::Create(create.into())) }));
    let context = dancu_proto::registry::RequestContext { request_id: format!("r{index}"), ..context() };
    let command = Command { context: Some(context), op, ..Command::default() };
    let batch =
        Batch { proposed_at_ms: index, request_window_ms: 1000, commands: vec![command], ..Batch::default() };
    entry(index, Payload::Batch(batch.encode_to_vec().into()))
}

/// Three voters.
fn members() -> Payload {
    let member = |node_id| NumberedMember {
        node_id,
        member: Some(Member { node_id, name: format!("central-{node_id}"), ..Member::default() }),
    };
    Payload::Membership(Membership {
        voter_sets: vec![VoterSet { node_ids: vec![1, 2, 3] }],
        members: [1, 2, 3].map(member).into(),
    })
}

/// Creates, in a directory, the backup of a three-node cluster with five people, and the backup's key.
async fn create_backup(dir: &Path) {
    create_backup_of(dir, creation).await;
}

/// Like [`create_backup`], with this function for the entry that adds each person.
async fn create_backup_of(dir: &Path, creation: fn(u64) -> Entry) {
    let (data, to) = (dir.join("old"), dir.join("backup"));
    fs::create_dir(&data).unwrap();
    fs::create_dir(&to).unwrap();
    let log = LogStore::open(&data, &LogOptions::default(), Arc::new(())).unwrap();
    let state = StateStore::open(&data, &StateOptions::default(), Arc::new(())).unwrap();
    let text = PrivateKey::generate().unwrap();
    fs::write(dir.join("backup.key"), &text).unwrap();
    let key = PrivateKey::parse(&text).unwrap().public();
    let archive = Archive::of(&Place::open(to.to_str().unwrap()).unwrap(), "old", &key);
    for entry in std::iter::once(entry(0, members())).chain((1..=5).map(creation)) {
        let encoded = LogEntry { id: entry.log_id.unwrap(), bytes: entry.encode_to_vec().into() };
        log.append(vec![encoded], Box::new(|done| done.unwrap()));
        state.apply(&[entry]).unwrap();
        if state.applied().revision == 2 {
            let snapshot = state.freeze().unwrap().finish().unwrap();
            archive.write_base(&key, &Lineage::default(), &snapshot, |_, _| ()).await.unwrap();
        }
    }
    let end = state.applied();
    archive.write_segment(&key, &log, 0, &end).await.unwrap();
    let newest = Newest { index: 5, revision: 5, at_ms: end.time_ms, node: "central-1".to_owned() };
    archive.put_newest(&newest).await.unwrap();
}

async fn source(dir: &Path) -> Source {
    let key = PrivateKey::parse(&fs::read_to_string(dir.join("backup.key")).unwrap()).unwrap();
    Source::find(&Place::open(dir.join("backup").to_str().unwrap()).unwrap(), key, None).await.unwrap()
}

fn config(dir: &Path) -> NodeConfig {
    NodeConfig::loopback("central-9", Role::Central, &dir.join("new"))
}

async fn restored(dir: &Path, target: Target) -> Result<Recovered, BackupError> {
    restore(&config(dir), &source(dir).await, target, |_| ()).await.map(|(recovered, _)| recovered)
}

/// Does nothing unless started by the test that kills it.
#[tokio::test]
async fn restores_a_folder() {
    if let Ok(dir) = std::env::var(FOLDER) {
        restored(Path::new(&dir), Target::Newest).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn restore_killed_at_any_point_succeeds_when_repeated() {
    let dir = tempfile::tempdir().unwrap();
    create_backup(dir.path()).await;
    let mut kills = 0;
    for point in POINTS {
        for doublings in 0.. {
            let pass = 1 << doublings;
            let at = format!("{point:?}:{pass}");
            let test = "tasks::restoration::tests::restores_a_folder";
            let whole = ends_before(test, (FOLDER, dir.path()), point, pass);
            if !whole {
                kills += 1;
                let again = restored(dir.path(), Target::Newest).await;
                let recovered = again.unwrap_or_else(|error| panic!("{at}: {error}"));
                assert_eq!((recovered.revision, recovered.persons), (5, 5), "{at}");
            }
            let found = recovery::look(&config(dir.path())).unwrap();
            assert_ne!(found.identity.cluster_id, "old", "{at}");
            assert_eq!((found.identity.node_id, found.applied.persons), (4, 5), "{at}");
            assert_eq!(found.lineage.forks.last().unwrap().revision, Some(5), "{at}");
            fs::remove_dir_all(dir.path().join("new")).unwrap();
            if whole {
                break;
            }
        }
    }
    assert!(kills > 7, "killed {kills} times only");
}

#[tokio::test]
async fn folder_in_use_is_refused_and_not_touched() {
    let dir = tempfile::tempdir().unwrap();
    create_backup(dir.path()).await;
    let new = dir.path().join("new");
    fs::create_dir(&new).unwrap();
    fs::write(new.join("notes.txt"), b"mine").unwrap();
    let error = restored(dir.path(), Target::Newest).await.unwrap_err().to_string();
    assert!(error.contains("is in use: notes.txt") && error.contains("Nothing was changed"), "{error}");
    assert_eq!(fs::read_dir(&new).unwrap().count(), 1);
    fs::remove_file(new.join("notes.txt")).unwrap();
    let recovered = restored(dir.path(), Target::Revision(3)).await.unwrap();
    assert_eq!((recovered.revision, recovered.persons), (3, 3));
    let error = restored(dir.path(), Target::Newest).await.unwrap_err().to_string();
    assert!(error.contains("is in use: "), "{error}");
}

#[tokio::test]
async fn restore_with_a_master_key_is_encrypted_and_can_be_examined() {
    let dir = tempfile::tempdir().unwrap();
    create_backup(dir.path()).await;
    let (mut config, key_file) = (config(dir.path()), dir.path().join("master.key"));
    write_atomically(&key_file, "17".repeat(32).as_bytes()).unwrap();
    config.encryption.key_file = Some(key_file);
    restore(&config, &source(dir.path()).await, Target::Revision(3), |_| ()).await.unwrap();
    let found = recovery::look(&config).unwrap();
    assert_eq!((found.applied.persons, found.damage), (3, None));

    let entries = |folder: std::path::PathBuf| fs::read_dir(folder).unwrap().map(|it| it.unwrap().path());
    let mut tables: Vec<_> = entries(config.data_dir.join("snapshots")).flat_map(entries).collect();
    tables.retain(|path| path.extension().is_some_and(|it| it == "sst"));
    let keyring = recovery::keyring_to_read(&config).unwrap();
    assert!(tables.iter().all(|path| keyring.files().key_of(path).unwrap().is_some()));
    // Damage to a header, and to the first block. Replacing the hard link keeps the state intact.
    let intact = fs::read(&tables[0]).unwrap();
    for at in [20, 4100] {
        let mut bytes = intact.clone();
        bytes[at] ^= 1;
        write_atomically(&tables[0], &bytes).unwrap();
        assert!(recovery::look(&config).unwrap().damage.is_some(), "byte {at}");
    }
}

/// Creates the backup of a cluster with the given lineage. The cluster registers an agency and applies `changes`, and takes a
/// base backup after each step.
async fn create_cluster_backup(dir: &Path, cluster_id: &str, forks: Vec<Fork>, changes: Vec<Op>) {
    let data = dir.join(cluster_id);
    fs::create_dir_all(&data).unwrap();
    fs::create_dir_all(dir.join("backup")).unwrap();
    let state = StateStore::open(&data, &StateOptions::default(), Arc::new(())).unwrap();
    let agency = Agency { agency_id: "BANK".to_owned(), ..Agency::default() };
    let agency = Op::PutPolicy(PutPolicyItem { item: Some(Item::Agency(agency)) });
    let key = PrivateKey::parse(&fs::read_to_string(dir.join("backup.key")).unwrap()).unwrap().public();
    let archive = Archive::of(&Place::open(dir.join("backup").to_str().unwrap()).unwrap(), cluster_id, &key);
    let lineage = Lineage { forks };
    state.apply(&[entry(0, members())]).unwrap();
    for (index, op) in (1..).zip(std::iter::once(agency).chain(changes)) {
        let command = Command { op: Some(op), ..Command::default() };
        let batch = Batch { proposed_at_ms: index, commands: vec![command], ..Batch::default() };
        state.apply(&[entry(index, Payload::Batch(batch.encode_to_vec().into()))]).unwrap();
        let snapshot = state.freeze().unwrap().finish().unwrap();
        archive.write_base(&key, &lineage, &snapshot, |_, _| ()).await.unwrap();
    }
}

#[tokio::test]
async fn withdrawals_come_from_the_newest_state_of_the_register_whatever_is_restored() {
    let dir = tempfile::tempdir().unwrap();
    let text = PrivateKey::generate().unwrap();
    fs::write(dir.path().join("backup.key"), &text).unwrap();
    let suspend = |because: &str| {
        let (agency_id, because) = ("BANK".to_owned(), because.to_owned());
        Op::SuspendAgency(SuspendAgencyRequest { agency_id, suspended: true, because })
    };
    let fork = |cluster: &str| Fork { cluster_id: cluster.to_owned(), revision: Some(0), ..Fork::default() };
    create_cluster_backup(dir.path(), "first", Vec::new(), Vec::new()).await;
    create_cluster_backup(dir.path(), "second", vec![fork("first")], vec![suspend("misuse")]).await;
    create_cluster_backup(dir.path(), "stranger", Vec::new(), vec![suspend("a"), suspend("b"), suspend("c")])
        .await;
    let place = Place::open(dir.path().join("backup").to_str().unwrap()).unwrap();
    // The suspension is carried over from the successor cluster, is already in the newest state, and is carried over from later
    // in the same cluster, respectively.
    for (cluster, target, suspended) in [
        ("first", Target::Newest, vec!["BANK".to_owned()]),
        ("second", Target::Newest, Vec::new()),
        ("second", Target::Index(1), vec!["BANK".to_owned()]),
    ] {
        let source = Source::find(&place, PrivateKey::parse(&text).unwrap(), Some(cluster)).await.unwrap();
        let (_, noted) = restore(&config(dir.path()), &source, target, |_| ()).await.unwrap();
        assert_eq!((noted.withdrawn.suspended_agencies, noted.withdrawn.unknown), (suspended, String::new()));
        let state =
            StateStore::open(&dir.path().join("new"), &StateOptions::default(), Arc::new(())).unwrap();
        assert!(state.view().policies().agency("BANK").unwrap().suspended, "{cluster} {target:?}");
        drop(state);
        fs::remove_dir_all(dir.path().join("new")).unwrap();
    }
}

/// Creates the backup of a cluster that descends from `first` and ends at `end_ms`. Of three people, the one with this uid dies.
async fn create_sibling_backup(dir: &Path, cluster_id: &str, dies: Option<u64>, end_ms: u64) {
    let state = StateStore::open(&dir.join(cluster_id), &StateOptions::default(), Arc::new(())).unwrap();
    state.apply(&[entry(0, members()), creation(1), creation(2), creation(3)]).unwrap();
    let death = |uid: u64| {
        let mut person = state.view().person(uid).unwrap().unwrap().person.unwrap();
        person.physical_status.get_or_insert_default().set_kind(PhysicalStatusKind::Deceased);
        let key = Some(PersonKey { key: Some(Key::PersonUid(uid)) });
        let update = UpdatePerson { key, person: Some(person), expected_record_revision: 0 };
        let op = Some(Op::Write(Write { write: Some(Kind::Update(update.into())) }));
        Command { context: Some(context()), op, ..Command::default() }
    };
    let commands = dies.map(death).into_iter().collect();
    let batch = Batch { proposed_at_ms: end_ms, request_window_ms: 1000, commands, ..Batch::default() };
    let outcomes = state.apply(&[entry(4, Payload::Batch(batch.encode_to_vec().into()))]).unwrap();
    assert_eq!(state.applied().revision, 3 + u64::from(dies.is_some()), "{:?}", outcomes[0].replies);
    let key = PrivateKey::parse(&fs::read_to_string(dir.join("backup.key")).unwrap()).unwrap().public();
    let archive = Archive::of(&Place::open(dir.join("backup").to_str().unwrap()).unwrap(), cluster_id, &key);
    let fork = Fork { cluster_id: "first".to_owned(), revision: Some(3), ..Fork::default() };
    let lineage = Lineage { forks: (cluster_id != "first").then_some(fork).into_iter().collect() };
    archive.write_base(&key, &lineage, &state.freeze().unwrap().finish().unwrap(), |_, _| ()).await.unwrap();
}

#[tokio::test]
async fn restore_lists_the_deaths_of_every_later_sibling() {
    let (dir, text) = (tempfile::tempdir().unwrap(), PrivateKey::generate().unwrap());
    fs::write(dir.path().join("backup.key"), &text).unwrap();
    fs::create_dir(dir.path().join("backup")).unwrap();
    let clusters = [("first", None, 10), ("z", Some(1), 20), ("x", Some(2), 30), ("y", None, 40)];
    for (cluster_id, dies, end_ms) in clusters {
        create_sibling_backup(dir.path(), cluster_id, dies, end_ms).await;
    }
    let place = Place::open(dir.path().join("backup").to_str().unwrap()).unwrap();
    let source = Source::find(&place, PrivateKey::parse(&text).unwrap(), Some("first")).await.unwrap();
    let name = |source: &Source| source.archive().cluster_id.clone();
    assert_eq!(source.later().await.unwrap().0.iter().map(name).collect::<Vec<_>>(), ["z", "x", "y"]);
    assert_eq!(source.latest().await.unwrap().0.as_ref().map(name).unwrap(), "y");
    let (_, noted) = restore(&config(dir.path()), &source, Target::Newest, |_| ()).await.unwrap();
    assert_eq!(noted.withdrawn.lifted_restrictions, [(backup::Restriction::Death, [1, 2].into())].into());
}

#[test]
fn report_of_a_restore_that_goes_back_far_is_bounded_and_counts_the_rest() {
    use dancu_store::backup::Restriction;
    let lifted_restrictions =
        [(Restriction::Death, (1..=5000).collect()), (Restriction::EidLock, [7].into())].into();
    let withdrawn = Withdrawn { lifted_restrictions, lost_revisions: 9000, ..Withdrawn::default() };
    let rows: Vec<String> =
        lost_changes(&withdrawn).iter().map(|it| format!("{} {}", it.kind, it.id)).collect();
    assert_eq!(
        rows[Withdrawn::MOST_LISTED - 1..],
        [
            "death of person 100",
            "death 4900 more",
            "eID lock of person 7",
            "changes to records at least 9000"
        ]
    );
    // The report is kept as JSON while the restore runs.
    let json = serde_json::to_vec(&withdrawn).unwrap();
    assert_eq!(serde_json::from_slice::<Withdrawn>(&json).unwrap(), withdrawn);
}

#[test]
fn lost_protections_come_first_among_the_lost_changes() {
    let withdrawn = Withdrawn { protected_again: vec![1], lost_protections: vec![5], ..Withdrawn::default() };
    let rows = lost_changes(&withdrawn);
    assert_eq!(rows.iter().map(|it| it.id.as_str()).collect::<Vec<_>>(), ["of person 5", "of person 1"]);
    assert!(rows[0].what.contains("order it again") && rows[0].what.contains("--uid 5"), "{rows:?}");
}
