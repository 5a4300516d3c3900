//! Tests of backup and restore, with a registry whose log is archived as it grows. Restoring to any point in time must yield the
//! data that the registry had at that time, even if the process that wrote the archive was killed.

mod encrypted;
mod gray;
mod judge;
mod restoring;
mod resuming;
mod slow_line;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dancu_proto::cluster::DigestResponse;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{CreatePerson, PersonKey, RequestContext, UpdatePerson, Write};
use dancu_proto::store::command::Op;
use dancu_proto::store::entry::Payload;
use dancu_proto::store::{Applied, Batch, Blank, Command, Entry, Lineage, LogId};
use dancu_sha256::hex;
use dancu_testkit::fixtures::plain_person;
use dancu_testkit::s3 as store;
use dancu_testkit::seeds::seed;
use object_store::memory::InMemory;
use prost::Message;
use rand::{RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tempfile::TempDir;

use super::*;
use crate::storage::log::{LogEntry, LogOptions, LogStore};
use crate::storage::sealing::{Keyring, Masters};
use crate::storage::state::tests::digest::StoredRow;
use crate::storage::state::{Digest, StateOptions, StateStore};
use crate::testing::failpoint::{Failpoint, ends_before};

/// The environment variable that passes the directory to the child process that gets killed.
const FOLDER: &str = "DANCU_BACKUP_FOLDER";

const CLUSTER: &str = "5f0c2f9e";

fn open_state(folder: &Path) -> StateStore {
    let keyring = Keyring::open(folder, Masters::default(), 90, 0).unwrap();
    let options = StateOptions {
        block_cache_bytes: 1 << 20,
        memtable_bytes: 64 << 10,
        keyring,
        ..StateOptions::default()
    };
    StateStore::open(folder, &options, Arc::new(())).unwrap()
}

/// A node's log and state stores, with a generator of random entries.
struct Register {
    folder: PathBuf,
    log: LogStore,
    state: StateStore,
    rng: ChaCha8Rng,
    entries: u64,
    people: u64,
    requests: u64,
    time_ms: u64,
}

impl Register {
    fn open(folder: &Path, seed: u64) -> Self {
        let log = LogStore::open(folder, &LogOptions::default(), Arc::new(())).unwrap();
        Self {
            folder: folder.to_owned(),
            log,
            state: open_state(folder),
            rng: ChaCha8Rng::seed_from_u64(seed),
            entries: 0,
            people: 0,
            requests: 0,
            time_ms: 1000,
        }
    }

    fn command(&mut self) -> Command {
        let uid = self.rng.random_range(0..=self.people);
        let given = ["An", "Bình", "Chi"][self.rng.random_range(0..3)];
        let person = |uid: u64| Some(plain_person(given, &format!("001090{uid:06}")));
        let kind = if uid == 0 {
            self.people += 1;
            Kind::Create(CreatePerson { person: person(self.people), accept_existing: false }.into())
        } else {
            let key = Some(PersonKey { key: Some(Key::PersonUid(uid)) });
            Kind::Update(UpdatePerson { key, person: person(uid), expected_record_revision: 0 }.into())
        };
        self.requests += 1;
        let request_id = format!("r{}", self.requests);
        let context = RequestContext { request_id, agency_id: "G01".to_owned(), ..RequestContext::default() };
        Command {
            context: Some(context),
            op: Some(Op::Write(Write { write: Some(kind) })),
            ..Command::default()
        }
    }

    /// Adds an entry and applies it.
    fn grow(&mut self) {
        let payload = if self.rng.random_ratio(1, 10) {
            Payload::Blank(Blank {})
        } else {
            self.time_ms += self.rng.random_range(0..3);
            let commands = (0..self.rng.random_range(1..4)).map(|_| self.command()).collect();
            let batch =
                Batch { proposed_at_ms: self.time_ms, request_window_ms: 20, commands, ..Batch::default() };
            Payload::Batch(batch.encode_to_vec().into())
        };
        let id = LogId { term: 1, leader_id: 1, index: self.entries };
        let entry = Entry { log_id: Some(id), payload: Some(payload) };
        self.log.append(
            vec![LogEntry { id, bytes: entry.encode_to_vec().into() }],
            Box::new(|done| done.unwrap()),
        );
        self.state.apply(&[entry]).unwrap();
        self.entries += 1;
    }

    async fn archive_log(&self, archive: &Archive, key: &PublicKey, first: u64) {
        let end = self.state.applied();
        archive.write_segment(key, &self.log, first, &end).await.unwrap();
        archive.put_newest(&newest(&end)).await.unwrap();
    }

    async fn archive_base(&self, archive: &Archive, key: &PublicKey) {
        let snapshot = self.state.freeze().unwrap().finish().unwrap();
        archive.write_base(key, &Lineage::default(), &snapshot, |_, _| ()).await.unwrap();
    }
}

fn newest(end: &Applied) -> Newest {
    let index = end.log_id.unwrap().index;
    Newest { index, revision: end.revision, at_ms: end.time_ms, node: "central-1".to_owned() }
}

fn key() -> PrivateKey {
    PrivateKey::parse(&PrivateKey::generate().unwrap()).unwrap()
}

fn fingerprint(state: &StateStore) -> (Digest, Vec<u8>) {
    (state.digest().unwrap(), state.applied().chain_hash.to_vec())
}

/// The digest as a node reports it.
fn response(digest: &Digest) -> DigestResponse {
    DigestResponse {
        revision: digest.revision,
        persons: digest.persons,
        sha256: hex(&digest.sha256),
        index: digest.index.unwrap(),
        chain_hash: hex(&digest.chain_hash),
        state_sha256: hex(&digest.state_sha256),
    }
}

/// Archives 200 entries with three base backups, and returns the state after each entry.
async fn archived(seed: u64, place: &Place, key: &PublicKey) -> (TempDir, Vec<(Point, (Digest, Vec<u8>))>) {
    let folder = tempfile::tempdir().unwrap();
    let mut register = Register::open(folder.path(), seed);
    let archive = Archive::of(place, CLUSTER, key);
    let (mut states, mut next) = (Vec::new(), 0);
    for entry in 0..200 {
        register.grow();
        states.push((archive::point(&register.state.applied()), fingerprint(&register.state)));
        if register.rng.random_ratio(1, 8) || entry == 199 {
            register.archive_log(&archive, key, next).await;
            next = entry + 1;
        }
        if [9, 80, 140].contains(&entry) {
            register.archive_base(&archive, key).await;
        }
    }
    (folder, states)
}

fn in_memory() -> Place {
    Place::new(Arc::new(InMemory::new()), "memory")
}

#[tokio::test]
#[ignore = "slow"]
async fn any_instant_restores_to_the_digest_recorded_at_that_time() {
    let seed = seed();
    let (place, key, mut rng) = (in_memory(), key(), ChaCha8Rng::seed_from_u64(seed));
    let (_folder, states) = archived(seed, &place, &key.public()).await;
    let source = Source::find(&place, key, None).await.unwrap();
    let (first, last) = (states[9].0, states[199].0);
    // Ten restores, each of which then continues to nine later points in time.
    for _ in 0..10 {
        let folder = tempfile::tempdir().unwrap();
        let state = open_state(folder.path());
        let mut targets: Vec<Target> =
            (0..10).map(|_| Target::Instant(rng.random_range(first.at_ms..=last.at_ms))).collect();
        targets.sort_by_key(|target| if let Target::Instant(at_ms) = target { *at_ms } else { 0 });
        targets.push(Target::Revision(last.revision));
        for target in targets {
            let restored = restore(&source, &state, target, |_| ()).await.unwrap();
            let expected = states.iter().rfind(|(point, _)| !target.excludes(*point)).unwrap();
            assert_eq!(restored.point, expected.0, "{target:?}");
            assert_eq!(fingerprint(&state), expected.1, "{target:?}");
        }
    }
}

#[tokio::test]
async fn clusters_that_share_a_place_do_not_mix() {
    let (place, text) = (in_memory(), PrivateKey::generate().unwrap());
    let key = || PrivateKey::parse(&text).unwrap();
    let end = Applied { log_id: Some(LogId::default()), ..Applied::default() };
    for cluster in ["first", "second"] {
        Archive::of(&place, cluster, &key().public()).put_newest(&newest(&end)).await.unwrap();
    }
    let error = Source::find(&place, key(), None).await.unwrap_err().to_string();
    assert!(error.contains("first or second") && error.contains("--cluster"), "{error}");
    Source::find(&place, key(), Some("second")).await.unwrap();
    let error = Source::find(&place, key(), Some("third")).await.unwrap_err().to_string();
    assert!(error.contains("no backup of that cluster"), "{error}");
}

#[tokio::test]
async fn retention_keeps_what_later_instants_need() {
    let (place, key) = (in_memory(), key());
    let (_folder, states) = archived(11, &place, &key.public()).await;
    let source = Source::find(&place, key, None).await.unwrap();
    let since = states[150].0;
    let (bases, segments) = source.archive().prune(since.at_ms).await.unwrap();
    assert!(bases >= 1 && segments >= 1, "{bases} bases and {segments} segments went");
    let catalog = source.archive().catalog().await.unwrap();
    assert_eq!(catalog.bases.len(), 3 - bases);
    for target in [Target::Instant(since.at_ms), Target::Newest] {
        let folder = tempfile::tempdir().unwrap();
        let state = open_state(folder.path());
        restore(&source, &state, target, |_| ()).await.unwrap();
        let expected = states.iter().rfind(|(point, _)| !target.excludes(*point)).unwrap();
        assert_eq!(fingerprint(&state), expected.1);
    }
    assert_eq!(source.archive().prune(since.at_ms).await.unwrap(), (0, 0));
}

#[tokio::test]
async fn drill_detects_whether_the_backup_matches_the_cluster() {
    let (place, key) = (in_memory(), key());
    let (_folder, states) = archived(13, &place, &key.public()).await;
    let source = Source::find(&place, key, None).await.unwrap();
    let (point, (digest, _)) = &states[170];
    let mut folders = Vec::new();
    let mut expected = response(digest);
    assert_eq!(source.archive().last_drill().await.unwrap(), None);
    for passed in [true, false] {
        let folder = tempfile::tempdir().unwrap();
        let result = drill_against(&source, folder.path(), &expected, |_| ()).await.unwrap();
        folders.push(folder);
        assert_eq!((result.passed, result.revision), (passed, point.revision), "{}", result.detail);
        assert_eq!(source.archive().last_drill().await.unwrap(), Some(result));
        expected.chain_hash = hex(&[7; 32]);
    }
    // Access to the store alone is not enough to forge a result.
    source.archive().place().put("drills/999999999999999", b"{}".to_vec()).await.unwrap();
    assert!(!source.archive().last_drill().await.unwrap().unwrap().passed);
}

#[tokio::test]
#[ignore = "slow"]
async fn drill_notices_a_changed_row_of_each_kind() {
    let place = in_memory();
    let key = key();
    let folder = tempfile::tempdir().unwrap();
    let mut register = Register::open(folder.path(), 13);
    let archive = Archive::of(&place, CLUSTER, &key.public());
    (0..5).for_each(|_| register.grow());
    register.archive_log(&archive, &key.public(), 0).await;
    register.archive_base(&archive, &key.public()).await;

    let source = Source::find(&place, key, None).await.unwrap();
    let run_drill = async |expected: DigestResponse| {
        let scratch = tempfile::tempdir().unwrap();
        drill_against(&source, scratch.path(), &expected, |_| ()).await.unwrap()
    };
    let digest = || response(&register.state.digest().unwrap());

    for row in StoredRow::of_each_kind() {
        let result = run_drill(row.while_changed(&register.state, 1, digest)).await;
        assert!(!result.passed && result.detail.contains("differs"), "{row:?}: {}", result.detail);
    }
    assert!(run_drill(digest()).await.passed);

    let of_earlier_release = DigestResponse { state_sha256: String::new(), ..digest() };
    assert!(run_drill(of_earlier_release).await.passed);
}

/// Writes 30 entries in a directory and archives them, as a node does after it starts.
async fn archive_all(folder: &Path) {
    let key = PublicKey::parse(&fs::read_to_string(folder.join("key.pub")).unwrap()).unwrap();
    let place = Place::open(folder.join("backup").to_str().unwrap()).unwrap();
    let archive = Archive::of(&place, CLUSTER, &key);
    let mut register = Register::open(&folder.join("data"), 17);
    while register.entries < 30 {
        register.grow();
        if register.entries.is_multiple_of(10) {
            register.archive_log(&archive, &key, register.entries - 10).await;
            register.archive_base(&archive, &key).await;
        }
    }
    archive.prune(register.time_ms).await.unwrap();
    fs::write(register.folder.join("done"), b"").unwrap();
}

/// The body of the child process. Does nothing unless it was started by the test that kills it.
#[tokio::test]
async fn archives_a_folder() {
    if let Ok(folder) = std::env::var(FOLDER) {
        archive_all(Path::new(&folder)).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_killed_at_any_step_resumes_and_can_be_restored() {
    let points = [
        Failpoint::SegmentArchived,
        Failpoint::BaseListed,
        Failpoint::BaseFileArchived,
        Failpoint::BaseArchived,
        Failpoint::BaseForgotten,
    ];
    for point in points {
        let folder = tempfile::tempdir().unwrap();
        let (data, key) = (folder.path().join("data"), key());
        for made in ["data", "backup"] {
            fs::create_dir(folder.path().join(made)).unwrap();
        }
        fs::write(folder.path().join("key.pub"), key.public().to_string()).unwrap();
        let whole = ends_before("backup::tests::archives_a_folder", (FOLDER, folder.path()), point, 2);
        assert!(!whole, "{point:?} was not passed twice");
        // Run the same node again, with the same log.
        fs::remove_dir_all(&data).unwrap();
        fs::create_dir(&data).unwrap();
        archive_all(folder.path()).await;
        let place = Place::open(folder.path().join("backup").to_str().unwrap()).unwrap();
        let source = Source::find(&place, key, None).await.unwrap();
        let scratch = tempfile::tempdir().unwrap();
        let state = open_state(scratch.path());
        restore(&source, &state, Target::Newest, |_| ()).await.unwrap();
        assert_eq!(fingerprint(&state), fingerprint(&open_state(&data)), "{point:?}");
    }
}
