//! Tests that a backup survives gray failures: a corrupt file, an archiving node whose database has diverged, and a full disk.

use super::*;

pub(super) fn owner(key: &PrivateKey, keep_ms: u64) -> Owner {
    let (cluster_id, node) = (CLUSTER.to_owned(), "central-1".to_owned());
    Owner { cluster_id, node, key: key.public(), base_every_ms: u64::MAX, keep_ms }
}

pub(super) async fn restored(source: &Source) -> Result<(Digest, Vec<u8>), BackupError> {
    let folder = tempfile::tempdir().unwrap();
    let state = open_state(folder.path());
    restore(source, &state, Target::Newest, |_| ()).await?;
    Ok(fingerprint(&state))
}

#[tokio::test]
async fn new_base_does_not_depend_on_old_files() {
    let (folder, place, key) = (tempfile::tempdir().unwrap(), in_memory(), key());
    let (mut register, archive) =
        (Register::open(folder.path(), 3), Archive::of(&place, CLUSTER, &key.public()));
    (0..20).for_each(|_| register.grow());
    register.archive_base(&archive, &key.public()).await;
    // Written back in the same order, because bit rot does not change a file's time.
    for folder in ["files", "base"] {
        for name in archive.place().list(folder).await.unwrap() {
            let name = format!("{folder}/{name}");
            let mut content = archive.place().get(&name).await.unwrap().unwrap().to_vec();
            *content.last_mut().unwrap() ^= u8::from(folder == "files");
            archive.place().put(&name, content).await.unwrap();
        }
    }
    register.grow();
    register.archive_base(&archive, &key.public()).await;
    let source = Source::find(&place, key, None).await.unwrap();
    assert_eq!(restored(&source).await.unwrap(), fingerprint(&register.state));
    assert_eq!(source.left_out(), [""; 0]);
}

#[tokio::test]
async fn wrong_hash_stops_a_restore_only_if_a_majority_confirmed_it() {
    for confirmed in [None, Some(Confirmed { at_ms: 2000, now_ms: 2000 })] {
        let (folder, place, key) = (tempfile::tempdir().unwrap(), in_memory(), key());
        let mut register = Register::open(folder.path(), 5);
        register.grow();
        register.archive_base(&Archive::of(&place, CLUSTER, &key.public()), &key.public()).await;
        (0..10).for_each(|_| register.grow());
        let wrong = Applied { chain_hash: vec![7; 32].into(), ..register.state.applied() };
        let mut keeper = Archiver::open(&place, owner(&key, 0), 0).await.unwrap();
        keeper.archive_log(&register.log, 0, &wrong, confirmed).await.unwrap();
        let restored = restored(&Source::find(&place, key, None).await.unwrap()).await;
        assert_eq!(restored.ok(), confirmed.is_none().then(|| fingerprint(&register.state)));
    }
}

/// A log whose segments cannot be written, as on a full disk.
#[derive(Clone)]
struct Unwritable;

impl archive::Entries for Unwritable {
    fn read(&self, _: u64, _: u64, _: usize) -> Result<Vec<LogEntry>, crate::storage::error::StorageError> {
        Ok(Vec::new())
    }
}

#[tokio::test]
async fn failing_backup_deletes_what_is_outdated() {
    let (place, key) = (in_memory(), key());
    let (_folder, states) = archived(11, &place, &key.public()).await;
    let archive = Archive::of(&place, CLUSTER, &key.public());
    let files = archive.place().list("files").await.unwrap().len();
    let mut keeper = Archiver::open(&place, owner(&key, 1000), 0).await.unwrap();
    let end = Applied {
        log_id: Some(LogId { index: 200, ..LogId::default() }),
        time_ms: 1 << 30,
        ..Applied::default()
    };
    keeper.archive_log(&Unwritable, 0, &end, None).await.unwrap_err();
    assert_eq!(archive.catalog().await.unwrap().bases.len(), 1);
    assert!(archive.place().list("files").await.unwrap().len() < files);
    assert_eq!(restored(&Source::find(&place, key, None).await.unwrap()).await.unwrap(), states[199].1);
}

#[tokio::test]
async fn failed_drill_is_reported_and_makes_a_base_due() {
    let (place, key) = (in_memory(), key());
    let (_folder, states) = archived(13, &place, &key.public()).await;
    let owner = owner(&key, 0);
    let source = Source::find(&place, key, None).await.unwrap();
    let end = Applied {
        log_id: Some(LogId { index: 200, ..LogId::default() }),
        time_ms: 1 << 30,
        ..Applied::default()
    };
    let seen = async || {
        let keeper = Archiver::open(&place, owner.clone(), 0).await.unwrap();
        (keeper.problem().contains("drill failed"), keeper.is_base_due(&end))
    };
    assert_eq!(seen().await, (false, false));
    let other = DigestResponse { index: states[170].0.index, ..DigestResponse::default() };
    drill_against(&source, tempfile::tempdir().unwrap().path(), &other, |_| ()).await.unwrap();
    assert_eq!(seen().await, (true, true));
}

#[tokio::test]
async fn empty_segment_counts_as_missing() {
    let (place, key) = (in_memory(), key());
    let _archived = archived(13, &place, &key.public()).await;
    let archive = Archive::of(&place, CLUSTER, &key.public());
    let last = archive.place().list("log").await.unwrap().pop().unwrap();
    archive.place().put(&format!("log/{last}"), Vec::new()).await.unwrap();
    let complaints = archive.survey().await.unwrap().complaints(0, u64::MAX);
    assert!(matches!(complaints[..], [Complaint::EndMissing(_)]), "{complaints:?}");
}

#[tokio::test]
async fn lost_objects_count_as_one_gap() {
    // The oldest base backup, a segment between two base backups, the newest segment, and all files.
    for (folder, lost) in [("base", Some(0)), ("log", Some(100)), ("log", Some(199)), ("files", None)] {
        let (place, key) = (in_memory(), key());
        let (_folder, states) = archived(11, &place, &key.public()).await;
        let (archive, now_ms) = (Archive::of(&place, CLUSTER, &key.public()), states[199].0.at_ms);
        let mut keeper = Archiver::open(&place, owner(&key, 0), 0).await.unwrap();
        let mut names = archive.place().list(folder).await.unwrap();
        if let Some(index) = lost {
            let reaches =
                |name: &String| catalog::Segment::parse(name).is_none_or(|it| it.end.index >= index);
            names = names.into_iter().find(reaches).into_iter().collect();
        }
        let names: Vec<String> = names.iter().map(|name| format!("{folder}/{name}")).collect();
        archive.place().delete(&names).await.unwrap();
        for gaps in [1, 0] {
            keeper.survey(now_ms).await.unwrap();
            assert_eq!(keeper.take_gaps(), gaps, "{folder}, {lost:?}");
        }
    }
}

#[tokio::test]
async fn pruning_is_no_gap() {
    let (place, key) = (in_memory(), key());
    let (_folder, states) = archived(11, &place, &key.public()).await;
    let (since_ms, keep_ms) = (states[150].0.at_ms, 1000);
    let mut keeper = Archiver::open(&place, owner(&key, keep_ms), 0).await.unwrap();
    assert!(Archive::of(&place, CLUSTER, &key.public()).prune(since_ms).await.unwrap().0 > 0);
    keeper.survey(since_ms + keep_ms).await.unwrap();
    assert_eq!(keeper.take_gaps(), 0);
}
