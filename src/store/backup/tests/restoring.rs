//! Tests of restores from archives with damaged or missing objects, and from slow stores.

use std::process::Command as Process;
use std::time::Duration;

use dancu_sha256::{Sha256, hex};
use object_store::throttle::{ThrottleConfig, ThrottledStore};

use super::*;

/// Ways to damage an object: flip one bit, truncate it by half, or delete it.
const FAULTS: [fn(&Path, &[u8]); 3] = [
    |path, whole| {
        fs::write(path, [&whole[..whole.len() - 1], &[whole[whole.len() - 1] ^ 1]].concat()).unwrap();
    },
    |path, whole| fs::write(path, &whole[..whole.len() / 2]).unwrap(),
    |path, _| fs::remove_file(path).unwrap(),
];

/// A backup of 120 entries with three bases. Two nodes archived the log, in different segments, except for the last entries.
async fn archived_by_two(
    seed: u64,
    place: &Place,
    key: &PublicKey,
) -> (TempDir, Vec<(Point, (Digest, Vec<u8>))>) {
    let folder = tempfile::tempdir().unwrap();
    let (mut register, archive) = (Register::open(folder.path(), seed), Archive::of(place, CLUSTER, key));
    let (mut states, mut next) = (Vec::new(), [0, 0]);
    for entry in 0..120 {
        register.grow();
        states.push((archive::point(&register.state.applied()), fingerprint(&register.state)));
        for (node, next) in next.iter_mut().enumerate() {
            let is_due = register.rng.random_ratio(1, 8) && (node == 0 || entry < 110);
            if is_due || (node == 0 && entry == 119) {
                register.archive_log(&archive, key, *next).await;
                *next = entry + 1;
            }
        }
        if [9, 50, 90].contains(&entry) {
            register.archive_base(&archive, key).await;
        }
    }
    (folder, states)
}

/// Whether a target can still be restored without an object.
async fn is_covered(source: &Source, name: &str, target: Target) -> bool {
    let mut catalog = source.archive().catalog().await.unwrap();
    let mut needing = Vec::new();
    for base in &catalog.bases {
        let objects = source.base(*base).await.unwrap().objects;
        if name == format!("base/{base}") || objects.iter().any(|object| name == format!("files/{object}")) {
            needing.push(*base);
        }
    }
    catalog.bases.retain(|base| !needing.contains(base));
    catalog.segments.retain(|segment| name != format!("log/{segment}"));
    catalog.plan(target).is_ok()
}

#[tokio::test]
#[ignore = "slow"]
async fn damaged_object_costs_nothing_if_others_can_replace_it() {
    let seed = seed();
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let (folder, text) = (tempfile::tempdir().unwrap(), PrivateKey::generate().unwrap());
    let key = || PrivateKey::parse(&text).unwrap();
    let place = Place::open(folder.path().to_str().unwrap()).unwrap();
    let (_register, states) = archived_by_two(seed, &place, &key().public()).await;
    let root = folder.path().join(format!("{CLUSTER}.{}", key().public().id()));
    let (first, last) = (states[9].0.at_ms, states[119].0.at_ms);
    let mut covered = 0;
    for round in 0..24 {
        let kind = ["base", "files", "log", "log"][round % 4];
        let mut names: Vec<_> =
            fs::read_dir(root.join(kind)).unwrap().map(|file| file.unwrap().file_name()).collect();
        names.sort();
        // RocksDB may leave an empty file. Damage to its object may do no harm.
        names.retain(|name| name.to_str() != Some(&hex(&Sha256::digest(b""))));
        let name = format!("{kind}/{}", names[rng.random_range(0..names.len())].to_str().unwrap());
        let target = match rng.random_ratio(1, 2) {
            true => Target::Newest,
            false => Target::Instant(rng.random_range(first..=last)),
        };
        let is_covered = is_covered(&Source::find(&place, key(), None).await.unwrap(), &name, target).await;
        let whole = fs::read(root.join(&name)).unwrap();
        FAULTS[rng.random_range(0..FAULTS.len())](&root.join(&name), &whole);

        let (source, scratch) =
            (Source::find(&place, key(), None).await.unwrap(), tempfile::tempdir().unwrap());
        let state = open_state(scratch.path());
        let restored = restore(&source, &state, target, |_| ()).await;
        let case =
            format!("round {round}: {name} for {target:?}: {restored:?}, without {:?}", source.left_out());
        assert_eq!(restored.is_ok(), is_covered, "{case}");
        if is_covered {
            covered += 1;
            let expected = states.iter().rfind(|(point, _)| !target.excludes(*point)).unwrap();
            assert_eq!(fingerprint(&state), expected.1, "{case}");
        }
        fs::write(root.join(&name), whole).unwrap();
    }
    assert!(covered > 5, "{covered} faults were covered by other objects");
}

#[tokio::test]
async fn unrecoverable_damage_is_reported_with_the_last_restorable_revision() {
    let (folder, text) = (tempfile::tempdir().unwrap(), PrivateKey::generate().unwrap());
    let key = || PrivateKey::parse(&text).unwrap();
    let place = Place::open(folder.path().to_str().unwrap()).unwrap();
    let (_register, states) = archived_by_two(7, &place, &key().public()).await;
    let source = Source::find(&place, key(), None).await.unwrap();
    let segments = source.archive().catalog().await.unwrap().segments;
    let segment = segments.into_iter().max_by_key(|segment| segment.end.index).unwrap();
    let path = folder.path().join(format!("{CLUSTER}.{}/log/{segment}", key().public().id()));
    FAULTS[0](&path, &fs::read(&path).unwrap());
    let scratch = tempfile::tempdir().unwrap();
    let error =
        restore(&source, &open_state(scratch.path()), Target::Newest, |_| ()).await.unwrap_err().to_string();
    assert!(error.contains(&format!("log/{segment} is damaged")), "{error}");
    let (_, rest) = error.split_once("`--revision ").unwrap();
    let revision = rest.split_once('`').unwrap().0.parse().unwrap();
    assert!((states[90].0.revision..=states[119].0.revision).contains(&revision), "{error}");
    let scratch = tempfile::tempdir().unwrap();
    let restored = restore(&source, &open_state(scratch.path()), Target::Revision(revision), |_| ()).await;
    assert_eq!(restored.unwrap().point.revision, revision);
}

#[tokio::test]
async fn object_that_the_store_fails_to_deliver_is_never_called_damaged() {
    let (place, text) = (in_memory(), PrivateKey::generate().unwrap());
    let key = || PrivateKey::parse(&text).unwrap();
    archived_by_two(7, &place, &key().public()).await;
    for kind in ["log", "base", "files"] {
        let source = Source::find(&place, key(), None).await.unwrap();
        let base = source.plan(Target::Newest).await.unwrap().base;
        for name in source.archive().place().list(kind).await.unwrap() {
            let cause = Box::new(object_store::Error::Generic { store: "S3", source: "SlowDown".into() });
            let (object, place) = (format!("{kind}/{name}"), String::new());
            source
                .leave_out(BackupError::Store { action: "read", object, place, source: cause }, base)
                .unwrap();
        }
        let scratch = tempfile::tempdir().unwrap();
        let error = restore(&source, &open_state(scratch.path()), Target::Newest, |_| ()).await.unwrap_err();
        assert!(
            matches!(error, BackupError::Store { .. }) && error.to_string().contains("SlowDown"),
            "{error}"
        );
        assert_eq!(source.left_out(), [""; 0]);
    }
}

#[tokio::test]
async fn later_archive_for_another_key_is_named_unless_it_belongs_to_another_registry() {
    let (folder, place, own, other) = (tempfile::tempdir().unwrap(), in_memory(), key(), key().public());
    let mut register = Register::open(folder.path(), 5);
    for (cluster_id, key) in
        [("earlier", other), (CLUSTER, own.public()), ("later", other), ("foreign", other)]
    {
        (0..10).for_each(|_| register.grow());
        register.archive_base(&Archive::of(&place, cluster_id, &key), &key).await;
    }
    Archive::of(&place, "foreign", &other).put_lineage(&Lineage::default(), 0).await.unwrap();
    let (_, unknown) = Source::find(&place, own, None).await.unwrap().later().await.unwrap();
    assert!(
        matches!(&unknown[..], [it] if it.contains("cluster later") && it.contains(&other.id())),
        "{unknown:?}"
    );
}

#[tokio::test]
async fn predecessor_that_wrote_after_its_replacement_is_named() {
    for (at_ms, warnings) in [(1, 1), (u64::MAX, 0)] {
        let (folder, place, key) = (tempfile::tempdir().unwrap(), in_memory(), key());
        let (mut register, public) = (Register::open(folder.path(), 5), key.public());
        (0..10).for_each(|_| register.grow());
        register.archive_base(&Archive::of(&place, "old", &public), &public).await;
        (0..10).for_each(|_| register.grow());
        let forks =
            vec![dancu_proto::store::Fork { cluster_id: "old".to_owned(), at_ms, ..Default::default() }];
        let snapshot = register.state.freeze().unwrap().finish().unwrap();
        Archive::of(&place, CLUSTER, &public)
            .write_base(&public, &Lineage { forks }, &snapshot, |_, _| ())
            .await
            .unwrap();
        let (_, unknown) = Source::find(&place, key, Some(CLUSTER)).await.unwrap().later().await.unwrap();
        assert_eq!(unknown.len(), warnings, "{unknown:?}");
    }
}

#[tokio::test]
async fn key_of_another_backup_and_a_missing_folder_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (place, key) = (Place::open(folder.path().to_str().unwrap()).unwrap(), key());
    archived(7, &place, &key.public()).await;
    let error = Source::find(&place, super::key(), None).await.unwrap_err().to_string();
    assert!(error.contains("does not open the backup") && error.contains(&key.public().id()), "{error}");
    let missing = Place::open(folder.path().join("nowhere").to_str().unwrap()).unwrap_err();
    assert!(missing.to_string().contains("there is no such directory"), "{missing}");
}

/// `backup_format_1.tar.gz` contains a backup written by release 0.2.0, and its key: a base backup with 20 people, and 10 more in
/// the log. It was created on a single node with the policies of cluster/policy.toml:
///
/// ```text
/// dancu generate --seed 7 --count 20, then 30; dancu import of the first; a restart with [backup]; dancu import of the second;
/// dancu cluster digest; kill -9
/// ```
#[tokio::test]
async fn backup_of_an_earlier_version_is_restored() {
    let folder = tempfile::tempdir().unwrap();
    let root = std::env::var("CARGO_MANIFEST_DIR").unwrap();
    let packed = Path::new(&root).join("../../tests/it/fixtures/backup_format_1.tar.gz");
    let tar = Process::new("tar").arg("-xzf").arg(packed).arg("-C").arg(folder.path()).status().unwrap();
    assert!(tar.success(), "tar: {tar}");
    let place = Place::open(folder.path().join("backup").to_str().unwrap()).unwrap();
    let key = PrivateKey::parse(&fs::read_to_string(folder.path().join("backup.key")).unwrap()).unwrap();
    let source = Source::find(&place, key, None).await.unwrap();
    let state = open_state(&folder.path().join("state"));
    let mut found = Vec::new();
    for target in [Target::Revision(20), Target::Newest] {
        restore(&source, &state, target, |_| ()).await.unwrap();
        let digest = state.digest().unwrap();
        found.push((digest.revision, digest.persons, dancu_sha256::hex(&digest.sha256)));
    }
    let sha256 = "09541e31f5bea2ea065373585b0265b2b70b74369ce992c9cc0741dbc3b07cc8";
    assert_eq!((found[0].0, found[0].1), (20, 20));
    assert_eq!(found[1], (30, 30, sha256.to_owned()));
    assert!(source.archive().last_drill().await.unwrap().unwrap().passed);
}

/// Runs in simulated time, so the clock advances only while everything waits for the store.
#[tokio::test(start_paused = true)]
async fn slow_store_is_asked_for_many_segments_at_once() {
    let wait = Duration::from_secs(1);
    let slow = ThrottleConfig { wait_get_per_call: wait, ..ThrottleConfig::default() };
    let (place, key) = (Place::new(Arc::new(ThrottledStore::new(InMemory::new(), slow)), "memory"), key());
    let folder = tempfile::tempdir().unwrap();
    let (mut register, archive) =
        (Register::open(folder.path(), 5), Archive::of(&place, CLUSTER, &key.public()));
    for entry in 0..200 {
        register.grow();
        register.archive_log(&archive, &key.public(), entry).await;
        if entry == 0 {
            register.archive_base(&archive, &key.public()).await;
        }
    }
    let (source, scratch) = (Source::find(&place, key, None).await.unwrap(), tempfile::tempdir().unwrap());
    let state = open_state(scratch.path());
    restore(&source, &state, Target::Index(0), |_| ()).await.unwrap();
    let begun = tokio::time::Instant::now();
    restore(&source, &state, Target::Newest, |_| ()).await.unwrap();
    assert_eq!(fingerprint(&state), fingerprint(&register.state));
    let rounds = begun.elapsed().as_secs();
    assert!(rounds <= 200 / 16, "200 segments took as long as {rounds} requests one after the other");
}

#[tokio::test]
async fn only_a_restorable_later_archive_of_the_same_cluster_has_a_newer_key() {
    let (folder, place) = (tempfile::tempdir().unwrap(), in_memory());
    let mut register = Register::open(folder.path(), 5);
    let (old_key, new_key) = (key().public(), key().public());
    let (old, new) = (Archive::of(&place, CLUSTER, &old_key), Archive::of(&place, CLUSTER, &new_key));
    (0..10).for_each(|_| register.grow());
    register.archive_base(&old, &old_key).await;
    register.archive_log(&old, &old_key, 0).await;
    (0..10).for_each(|_| register.grow());
    let foreign = Archive::of(&place, "other", &new_key);
    register.archive_base(&foreign, &new_key).await;
    register.archive_log(&foreign, &new_key, 0).await;
    register.archive_log(&new, &new_key, 0).await;
    assert_eq!(old.newer_key(&place).await.unwrap(), None, "the new archive has no base yet");
    (0..10).for_each(|_| register.grow());
    register.archive_base(&new, &new_key).await;
    register.archive_log(&new, &new_key, 20).await;
    assert_eq!(old.newer_key(&place).await.unwrap(), Some(new_key.id()));
    assert_eq!(new.newer_key(&place).await.unwrap(), None);
}
