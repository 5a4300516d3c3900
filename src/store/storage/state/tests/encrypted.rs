//! Tests of the state on encrypted files: restarts, snapshots between nodes with different keys, and the rewriting of stale files.
//! Also has the helpers of the `sealed` tests.

use dancu_runtime::background::Pace;

use super::*;
use crate::storage::encryption::{Rewrite, prepare};
use crate::storage::files;
use crate::storage::sealing::Keyring;
use crate::storage::state::{Incoming, Snapshot};
use crate::testing::keyrings::{rotated, sealed};

/// A store whose master key is made of this byte; unencrypted for 0.
pub(super) fn disk(byte: u8) -> Disk {
    let folder = tempfile::tempdir().unwrap();
    let store = start(folder.path(), keyring(folder.path(), byte));
    Disk { folder, store }
}

fn keyring(folder: &Path, byte: u8) -> Arc<Keyring> {
    if byte == 0 { Keyring::open(folder, Default::default(), 90, 0).unwrap() } else { sealed(folder, byte) }
}

fn start(folder: &Path, keyring: Arc<Keyring>) -> StateStore {
    let options = StateOptions {
        block_cache_bytes: 1 << 20,
        memtable_bytes: 64 << 10,
        keyring,
        ..StateOptions::default()
    };
    StateStore::open(folder, &options, Arc::new(())).unwrap()
}

/// Restarts a store with the master key `new` instead of `old`. It takes the same steps as a node.
pub(super) fn restarted(disk: Disk, old: u8, new: u8) -> Disk {
    let Disk { folder, store } = disk;
    drop(store);
    let data = folder.path();
    let keyring = if old == 0 || old == new { keyring(data, new) } else { rotated(data, old, new) };
    prepare(data, keyring.files()).unwrap();
    let store = start(data, keyring);
    Disk { folder, store }
}

/// The files of all generations, snapshots and transfers, without the snapshots' manifests.
fn database_files(data: &Path) -> Vec<PathBuf> {
    let below = |folder: PathBuf| {
        files::names(&folder).unwrap_or_default().into_iter().map(move |name| folder.join(name))
    };
    let all = ["state", "snapshots", "incoming"].into_iter().flat_map(|name| below(data.join(name)));
    all.flat_map(below).filter(|path| !path.ends_with("MANIFEST.dancu")).collect()
}

/// The files that are not under the active key. RocksDB may delete a file at any time.
pub(super) fn stale(disk: &Disk) -> Vec<PathBuf> {
    let mut all = database_files(disk.folder.path());
    all.retain(|path| disk.store.files().is_stale(path).unwrap_or_else(|_| path.exists()));
    all
}

fn shows_personal_ids(disk: &Disk) -> bool {
    let shows = |bytes: Vec<u8>| bytes.windows(9).any(|part| part == b"001090000");
    database_files(disk.folder.path()).iter().any(|path| fs::read(path).is_ok_and(shows))
}

pub(super) fn snapshot(disk: &Disk) -> Snapshot {
    disk.store.freeze().unwrap().finish().unwrap()
}

/// Takes one step as the node's task would. Waits for compactions instead of sleeping.
pub(super) fn step(store: &StateStore) -> Rewrite {
    let outcome = store.rewrite_stale(&mut Pace::urgent()).unwrap();
    match outcome {
        Rewrite::NeedsSnapshot => drop(store.freeze().unwrap().finish().unwrap()),
        Rewrite::Waiting => {
            store.live().generation.db().wait_for_compact(&WaitForCompactOptions::default()).unwrap();
        }
        Rewrite::Done | Rewrite::Progressed => {}
    }
    outcome
}

/// Takes steps until nothing is left. Returns whether that happened.
pub(super) fn finishes(store: &StateStore) -> bool {
    (0..1000).any(|_| step(store) == Rewrite::Done)
}

/// Sends the missing part of each file, up to `share` of its length.
pub(super) fn send_part(snapshot: &Snapshot, incoming: &mut Incoming, share: f64) {
    for (file, listed) in snapshot.manifest().files.iter().enumerate() {
        let content = snapshot.files().read(snapshot.folder().join(&listed.name)).unwrap();
        let (have, end) = (incoming.have()[file], (content.len() as f64 * share) as usize);
        incoming.write(file, have, &content[have as usize..end]).unwrap();
    }
}

/// Sends a snapshot in its wire format, and installs it.
pub(super) fn send(snapshot: &Snapshot, to: &Disk) {
    let mut incoming = to.store.receive(snapshot.offer()).unwrap();
    send_part(snapshot, &mut incoming, 1.0);
    to.store.install(&incoming.finish().unwrap()).unwrap();
}

pub(super) fn filled(byte: u8, entries: &[Entry]) -> Disk {
    let disk = disk(byte);
    for some in entries.chunks(25) {
        disk.store.apply(some).unwrap();
    }
    disk
}

#[test]
fn encrypted_state_equals_an_unencrypted_one_and_shows_no_personal_id() {
    let log = random_log(&mut seeded(), 200);
    let (hidden, clear) = (filled(1, &log.entries), filled(0, &log.entries));
    drop((snapshot(&hidden), snapshot(&clear)));
    assert!(shows_personal_ids(&clear) && !shows_personal_ids(&hidden));
    assert_eq!(stale(&hidden), [] as [PathBuf; 0]);
    assert_eq!(step(&hidden.store), Rewrite::Done);
    let hidden = restarted(hidden, 1, 1);
    assert_eq!(fingerprint(&hidden.store), fingerprint(&clear.store));
    assert!(hidden.store.snapshot().is_some());
}

#[test]
fn snapshots_pass_between_nodes_with_other_keys_or_none_and_carry_no_key() {
    let log = random_log(&mut seeded(), 120);
    let expected = fingerprint(&filled(0, &log.entries).store);
    for chain in [[1, 2, 3], [1, 0, 2], [0, 1, 0]] {
        let mut from = filled(chain[0], &log.entries[..80]);
        for (byte, entries) in chain[1..].iter().zip(log.entries[80..].chunks(20)) {
            let (sent, to) = (snapshot(&from), disk(*byte));
            assert!(sent.offer().keys.is_empty());
            send(&sent, &to);
            to.store.apply(entries).unwrap();
            assert!(stale(&to).is_empty() && shows_personal_ids(&to) == (*byte == 0), "{chain:?}");
            from = restarted(to, *byte, *byte);
        }
        assert_eq!(fingerprint(&from.store), expected, "{chain:?}");
    }
}

#[test]
fn transfer_resumes_only_files_that_are_under_the_active_key() {
    let from = filled(1, &random_log(&mut seeded(), 80).entries);
    let sent = snapshot(&from);
    for (old, new, resumes) in [(2, 2, true), (0, 2, false), (2, 3, false)] {
        let to = disk(old);
        send_part(&sent, &mut to.store.receive(sent.offer()).unwrap(), 0.5);
        let to = restarted(to, old, new);
        let have = to.store.receive(sent.offer()).unwrap().have().to_vec();
        for (file, have) in sent.manifest().files.iter().zip(have) {
            if file.name.ends_with(".sst") {
                assert_eq!(have, if resumes { file.size / 2 } else { 0 }, "{old} to {new}");
            }
        }
        send(&sent, &to);
        assert_eq!(stale(&to), [] as [PathBuf; 0]);
        assert_eq!(fingerprint(&to.store), fingerprint(&from.store));
    }
}

#[test]
fn file_that_is_received_again_gets_another_key_stream() {
    let from = filled(0, &random_log(&mut seeded(), 20).entries);
    let (sent, to) = (snapshot(&from), disk(1));
    let table = sent.manifest().files.iter().position(|file| file.name.ends_with(".sst")).unwrap();
    let listed = &sent.manifest().files[table];
    let path = to.folder.path().join("incoming").join(&sent.manifest().id).join(&listed.name);
    let mut incoming = to.store.receive(sent.offer()).unwrap();
    let mut ciphertexts = Vec::new();
    for _ in 0..2 {
        incoming.write(table, 0, &[0; 64]).unwrap();
        ciphertexts.push(*fs::read(&path).unwrap().last_chunk::<64>().unwrap());
        incoming.finish().unwrap_err();
    }
    assert_ne!(ciphertexts[0], ciphertexts[1]);

    // A damaged header makes the file start over too.
    incoming.write(table, 0, &[0; 64]).unwrap();
    let mut bytes = fs::read(&path).unwrap();
    bytes[20] ^= 1;
    fs::write(&path, bytes).unwrap();
    send(&sent, &to);
    assert_eq!(fingerprint(&to.store), fingerprint(&from.store));
}

#[test]
fn key_that_is_set_or_changed_later_covers_every_file() {
    let log = random_log(&mut seeded(), 300);
    let expected = fingerprint(&filled(0, &log.entries).store);
    for (old, new) in [(0, 1), (1, 2)] {
        let disk = filled(old, &log.entries[..290]);
        drop(snapshot(&disk));
        let mut disk = restarted(disk, old, new);
        assert!(!stale(&disk).is_empty());
        for entry in &log.entries[290..] {
            step(&disk.store);
            disk.store.apply(std::slice::from_ref(entry)).unwrap();
        }
        disk = restarted(disk, new, new);
        assert!(finishes(&disk.store));
        assert_eq!(stale(&disk), [] as [PathBuf; 0]);
        assert!(!shows_personal_ids(&disk));
        assert_eq!(fingerprint(&restarted(disk, new, new).store), expected);
    }
}

#[test]
fn rewriting_asks_for_a_snapshot_before_the_old_one_keeps_too_much() {
    let mut disk = filled(0, &random_log(&mut seeded(), 1500).entries);
    drop(snapshot(&disk));
    disk = restarted(disk, 0, 1);
    while step(&disk.store) != Rewrite::NeedsSnapshot {}
    assert!(stale(&disk).iter().any(|path| path.starts_with(disk.folder.path().join("state"))));
    assert!(finishes(&disk.store));
}

#[test]
fn rewriting_waits_for_a_stale_snapshot_in_use_and_deletes_an_abandoned_transfer() {
    let log = random_log(&mut seeded(), 40);
    let (from, disk) = (filled(0, &log.entries), filled(0, &log.entries[..30]));
    let sent = snapshot(&from);
    send_part(&sent, &mut disk.store.receive(sent.offer()).unwrap(), 0.5);
    drop(snapshot(&disk));
    let disk = restarted(disk, 0, 1);
    let being_sent = disk.store.snapshot();
    assert!(!finishes(&disk.store));
    // The state overtakes the transfer.
    disk.store.apply(&log.entries[30..]).unwrap();
    assert!(!finishes(&disk.store));
    assert!(files::names(&disk.folder.path().join("incoming")).unwrap().is_empty());
    drop(being_sent);
    assert!(finishes(&disk.store) && stale(&disk).is_empty());
}
