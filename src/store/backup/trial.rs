//! Checks at startup that a node can write to its backup directory, so that a problem does not first show up as a missing backup.

use std::io::{Error, ErrorKind};

use super::place::Place;

/// Checks the backup location without leaving anything there. Sends no request to an object store, which may be temporarily
/// unavailable.
///
/// # Errors
/// A message that says what is wrong and how to fix it.
pub fn try_place(to: &str) -> Result<(), String> {
    Place::open(to).map_err(|error| error.to_string())?;
    if to.contains("://") {
        return Ok(());
    }
    tempfile::tempfile_in(to).map(drop).map_err(|error| unwritable(to, &error))
}

fn unwritable(to: &str, error: &Error) -> String {
    let what = match error.kind() {
        ErrorKind::ReadOnlyFilesystem => format!(
            "it is read-only for this node. If it is not for others, let systemd permit it: `systemctl edit dancu@NAME`, with \
             ReadWritePaths={to} below [Service]; then restart the node"
        ),
        ErrorKind::PermissionDenied => {
            format!("it belongs to another user. Give it to that of the node: `chown dancu {to}`")
        }
        _ => error.to_string(),
    };
    format!("the backup cannot be written to {to}: {what}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_leaves_nothing_behind_and_suggests_a_fix() {
        let folder = tempfile::tempdir().unwrap();
        let to = folder.path().to_str().unwrap();
        try_place(to).unwrap();
        assert_eq!(std::fs::read_dir(to).unwrap().count(), 0);
        let missing = try_place(&format!("{to}/missing")).unwrap_err();
        assert!(missing.contains("mount the disk"), "{missing}");
        for (kind, helps) in [
            (ErrorKind::ReadOnlyFilesystem, "ReadWritePaths=/mnt/backup"),
            (ErrorKind::PermissionDenied, "chown dancu /mnt/backup"),
            (ErrorKind::StorageFull, "no storage space"),
        ] {
            let text = unwritable("/mnt/backup", &kind.into());
            assert!(text.contains(helps), "{text}");
        }
    }
}
