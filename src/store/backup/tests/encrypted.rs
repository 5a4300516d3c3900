//! Tests of backups from and to nodes that are encrypted at rest.

use super::*;
use crate::testing::keyrings::sealed;

fn encrypted_state(folder: &Path, byte: u8) -> StateStore {
    let options = StateOptions { keyring: sealed(folder, byte), ..StateOptions::default() };
    StateStore::open(folder, &options, Arc::new(())).unwrap()
}

/// True if a file below this path has a personal id in plaintext.
fn shows_personal_ids(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| shows_personal_ids(&entry.unwrap().path())),
        Err(_) => fs::read(path).unwrap_or_default().windows(9).any(|part| part == b"001090000"),
    }
}

/// Archives an encrypted node, or one of an earlier release with sealed values.
async fn backup(has_sealed_values: bool) -> (Source, Digest) {
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (place, key) = (in_memory(), key());
    let (mut register, archive) =
        (Register::open(folder.path(), 5), Archive::of(&place, CLUSTER, &key.public()));
    if !has_sealed_values {
        register.state = encrypted_state(other.path(), 1);
    }
    (0..30).for_each(|_| register.grow());
    if has_sealed_values {
        register.state.seal_as_before();
        // The first assignment closes the store, so that the second can reopen it.
        register.state = open_state(other.path());
        register.state = open_state(folder.path());
    }
    register.archive_base(&archive, &key.public()).await;
    (0..10).for_each(|_| register.grow());
    register.archive_log(&archive, &key.public(), 0).await;
    (Source::find(&place, key, None).await.unwrap(), register.state.digest().unwrap())
}

#[tokio::test]
async fn backup_is_restored_with_another_master_key_or_none() {
    for has_sealed_values in [false, true] {
        let (source, digest) = backup(has_sealed_values).await;
        for encrypts in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let state = if encrypts { encrypted_state(folder.path(), 2) } else { open_state(folder.path()) };
            restore(&source, &state, Target::Newest, |_| ()).await.unwrap();
            assert_eq!(state.digest().unwrap(), digest);
            // Keys come with a backup only for sealed values.
            assert_eq!(state.if_unsealed(|| ()).unwrap().is_none(), has_sealed_values);
            drop(state);
            assert_eq!(shows_personal_ids(folder.path()), !encrypts);
        }
    }
}

#[tokio::test]
async fn drill_leaves_no_personal_id_on_disk() {
    for has_sealed_values in [false, true] {
        let ((source, digest), scratch) = (backup(has_sealed_values).await, tempfile::tempdir().unwrap());
        let result = drill_against(&source, scratch.path(), &response(&digest), |_| ()).await.unwrap();
        assert!(result.passed, "{}", result.detail);
        assert!(scratch.path().join("state").exists() && !shows_personal_ids(scratch.path()));
    }
}
