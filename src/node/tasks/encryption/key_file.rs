//! Checks that the master key file of a running node still decrypts its keyring. The node needs the file only when it starts, so a
//! replaced or deleted file would otherwise stay unnoticed until no node can start.
//!
//! A key command is not run again, because it may be slow or billed.

use std::path::Path;
use std::sync::Weak;
use std::time::Duration;

use dancu_runtime::background;
use dancu_runtime::config::NodeConfig;

use crate::raft::replica::{Replica, upgrade_after};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::sealing::{Keyring, MasterKey, Masters};

/// The time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Checks the key file until the replica ends, and logs each change of the outcome.
pub(super) async fn watch(replica: Weak<Replica>, config: NodeConfig) {
    let Some(current) = config.encryption.key_file else { return };
    let paths = (config.data_dir, current, config.encryption.previous_key_file);
    while let Some(findings) = upgrade_after(&replica, CHECK_INTERVAL).await.map(|it| it.encryption.0.clone())
    {
        let (data, current, previous) = paths.clone();
        let checked = background::run(move || key_problem(&data, &current, previous.as_deref()));
        let Ok(problem) = checked.await else { return };
        let before = std::mem::replace(&mut findings.lock().key_problem, problem.clone());
        if problem.is_empty() && !before.is_empty() {
            tracing::info!("the master key file is usable again");
        } else if problem != before {
            tracing::error!(problem, "THE MASTER KEY FILE IS UNUSABLE");
        }
    }
}

/// Why the node could not start with these key files; empty if it could. The previous key may be missing, because a rotation ends
/// with its destruction.
fn key_problem(data: &Path, current: &Path, previous: Option<&Path>) -> String {
    let previous = previous.and_then(|path| MasterKey::read(path).ok());
    let opened = MasterKey::read(current)
        .map(|key| Keyring::open_to_read(data, Masters { current: Some(key), previous }));
    let cause = match opened {
        Err(_) => "is missing, unreadable, malformed or open to other users",
        Ok(Err(StorageError::Keys { .. })) => "holds another key than the one that this node started with",
        Ok(_) => return String::new(),
    };
    format!(
        "the master key file {} {cause}. Do not restart the node until `dancu node --check` passes: restore the file, or set the \
         old key as encryption.previous_key_file",
        current.display()
    )
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn key_file_that_would_prevent_a_start_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        for (name, digit, mode) in
            [("own", "1", 0o600), ("new", "2", 0o600), ("bad", "x", 0o600), ("open", "1", 0o644)]
        {
            fs::write(at(name), digit.repeat(64)).unwrap();
            fs::set_permissions(at(name), fs::Permissions::from_mode(mode)).unwrap();
        }
        fs::create_dir(at("data")).unwrap();
        let masters = Masters { current: Some(MasterKey::read(&at("own")).unwrap()), previous: None };
        Keyring::open(&at("data"), masters, 90, 0).unwrap();
        let found = |current: &str, previous: Option<&str>| {
            key_problem(&at("data"), &at(current), previous.map(at).as_deref())
        };
        for (current, previous) in [("own", None), ("own", Some("destroyed")), ("new", Some("own"))] {
            assert_eq!(found(current, previous), "", "{current}, {previous:?}");
        }
        for (current, cause) in
            [("new", "another key"), ("deleted", "missing"), ("bad", "malformed"), ("open", "other users")]
        {
            assert!(found(current, None).contains(cause), "{current}");
        }
    }
}
