//! The node's data directory: creates it, locks it for one process, and records which node it belongs to.
//!
//! ```text
//! file       content                 notes
//! LOCK       none                    held with flock for the life of the process; the kernel releases it on any exit
//! IDENTITY   format = 2              the format version of the data directory; see the `identity` module
//!            cluster_id = "5f0c..."
//!            node_id = 3
//!            name = "hanoi-1"
//!            crc32 = "1a2b3c4d"      the checksum of all bytes before this line
//! ```
//!
//! A node without an IDENTITY file is *waiting* to be added to a cluster, and may not vote. It receives its identity once, when
//! a cluster is formed or when the node is added to one. If a node's directory is emptied, the node loses its identity and must
//! be added again under a new id. Voting under its former id would be unsafe, because the node no longer knows how it voted
//! before.

mod identity;
mod owner;

use parking_lot::Mutex;
use std::fs::{self, File, OpenOptions, Permissions, TryLockError};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::Access;

use self::identity::IDENTITY;
use super::error::StorageError;
use super::files::{create_dir, fsync_dir, remove};
use super::log;
use crate::testing::failpoint::{Failpoint, reached};

pub use self::identity::Identity;
pub(super) use self::identity::{parse, render};
pub(super) use self::identity::{reach_encryption, reach_level};
pub use self::owner::give_to_owner;

/// The working subdirectory in which a node's initial state is built offline. It exists until the node is complete.
pub const UNFINISHED: &str = "unfinished";
/// The files that an interrupted offline build leaves behind, apart from the keyring. The next attempt recreates them.
const LEFTOVER_FILES: [&str; 8] =
    [IDENTITY, "incarnations", "lineage", "raft", "raft.mark", "state", "snapshots", "incoming"];
/// The entries that an "empty" directory may contain: the lock, the keyring of an earlier attempt, and `lost+found`.
const IGNORED_FILES: [&str; 3] = ["LOCK", "keyring", "lost+found"];

/// A data directory locked by this process. No other process can open it until this value is dropped.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    node_name: String,
    identity: Mutex<Option<Identity>>,
    _lock: File,
}

impl DataDir {
    /// Opens the directory of the node `node_name`, creating it if necessary, and restricts access to its owner.
    ///
    /// # Errors
    /// `Locked` if another process has it open; `Folder` if its node is not complete; `Identity` if it belongs to a node of
    /// another name; `Corrupt` or `Format` if IDENTITY is damaged or from a newer version; `Io` if the directory cannot be
    /// created or written.
    pub fn open(path: &Path, node_name: &str) -> Result<Self, StorageError> {
        let lock = create_and_lock(path)?;
        if path.join(UNFINISHED).exists() {
            let detail = "a load into it was interrupted, so the node is not complete. Run the same `dancu load` again, or empty \
                          the directory";
            return Err(StorageError::Folder { path: path.to_owned(), detail: detail.to_owned() });
        }
        let identity = Identity::read(path)?;
        if let Some(found) = identity.as_ref().filter(|found| found.name != node_name) {
            return Err(StorageError::Identity {
                path: path.to_owned(),
                detail: format!(
                    "it belongs to node {} with the name {:?}, but the configuration names this node {node_name:?}. Nothing was \
                     changed. Correct the name, or give this node an empty data directory",
                    found.node_id, found.name
                ),
            });
        }
        Ok(Self {
            path: path.to_owned(),
            node_name: node_name.to_owned(),
            identity: Mutex::new(identity),
            _lock: lock,
        })
    }

    /// Opens a directory in which a node's initial state is to be built offline, and creates the working subdirectory
    /// [`UNFINISHED`]. No node can start on the directory until [`DataDir::complete`] is called. After an interrupted attempt,
    /// the working subdirectory is kept and the attempt's other files are deleted.
    ///
    /// # Errors
    /// `Folder` if the directory contains anything else, and as [`DataDir::open`].
    pub fn make(path: &Path, node_name: &str) -> Result<Self, StorageError> {
        let unfinished = path.join(UNFINISHED);
        let is_begun = unfinished.exists();
        // Checked first, because locking a directory also restricts access to it.
        if !is_begun && let Some(found) = unexpected_entry(path)? {
            let detail = format!(
                "the directory is not empty: it contains {found:?}. Nothing was changed. Use an empty directory"
            );
            return Err(StorageError::Folder { path: path.to_owned(), detail });
        }
        let lock = create_and_lock(path)?;
        if is_begun {
            LEFTOVER_FILES.iter().try_for_each(|name| remove(&path.join(name)))?;
        } else {
            create_dir(&unfinished)?;
        }
        let (path, node_name) = (path.to_owned(), node_name.to_owned());
        Ok(Self { path, node_name, identity: Mutex::default(), _lock: lock })
    }

    /// Marks the offline build as complete, so that a node may start on the directory, and deletes the working subdirectory.
    ///
    /// # Errors
    /// `Io`: the node may or may not be complete.
    pub fn complete(&self) -> Result<(), StorageError> {
        // A temporary name, which the next start deletes if this is interrupted.
        let doomed = self.path.join("incoming/.tmp-unfinished");
        fs::rename(self.path.join(UNFINISHED), &doomed).map_err(StorageError::io("rename to", &doomed))?;
        fsync_dir(&self.path)?;
        reached(Failpoint::FolderDoomed);
        remove(&doomed)
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The node's identity; `None` while it waits for a cluster.
    pub fn identity(&self) -> Option<Identity> {
        self.identity.lock().clone()
    }

    /// Stores the node's identity durably. Idempotent for the same identity. The log's durability watermark is created first, so
    /// a directory that has an identity but no watermark has certainly lost data.
    ///
    /// # Errors
    /// `Identity` if the node has another identity, or if the name differs from the configured one; `Io` or `Full` if it cannot
    /// be written.
    pub fn join(&self, identity: Identity) -> Result<(), StorageError> {
        let mut current = self.identity.lock();
        let refused = match current.as_ref() {
            Some(held) if *held == identity => return Ok(()),
            Some(held) => Some(format!(
                "it is node {} of cluster {} and cannot become node {} of cluster {}. To move it, remove it from its cluster and \
                 empty the directory",
                held.node_id, held.cluster_id, identity.node_id, identity.cluster_id
            )),
            None if identity.name != self.node_name => Some(format!(
                "the cluster's name for this node is {:?}, but its configuration says {:?}. Nothing was changed. Use the same name",
                identity.name, self.node_name
            )),
            None => None,
        };
        if let Some(detail) = refused {
            return Err(StorageError::Identity { path: self.path.clone(), detail });
        }
        log::prepare(&self.path)?;
        identity::write(&self.path, &identity)?;
        *current = Some(identity);
        Ok(())
    }

    /// Replaces the identity, so that the node continues with its data as a member of a new cluster. Durable on return. Only
    /// recovery uses this. The node keeps its name.
    ///
    /// # Errors
    /// `Io` or `Full`, in which case the identity is unchanged.
    pub fn set_identity(&self, identity: Identity) -> Result<(), StorageError> {
        let mut current = self.identity.lock();
        identity::write(&self.path, &identity)?;
        *current = Some(identity);
        Ok(())
    }

    /// The former name of [`Self::set_identity`].
    ///
    /// # Errors
    /// Those of that method.
    #[deprecated = "use `set_identity`"]
    pub fn go_on_as(&self, identity: Identity) -> Result<(), StorageError> {
        self.set_identity(identity)
    }
}

/// The name of some entry of the directory that is not in [`IGNORED_FILES`], if there is one.
fn unexpected_entry(path: &Path) -> Result<Option<String>, StorageError> {
    let listed = match fs::read_dir(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        listed => listed.map_err(StorageError::io("list", path))?,
    };
    let mut names = listed.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned());
    Ok(names.find(|name| !IGNORED_FILES.contains(&name.as_str())))
}

/// Creates a data directory if necessary, and locks it for this process.
fn create_and_lock(path: &Path) -> Result<File, StorageError> {
    create_dir(path)?;
    restrict_to_owner(path)?;
    rustix::fs::access(path, Access::WRITE_OK | Access::EXEC_OK)
        .map_err(|e| StorageError::io("write to the data directory", path)(e.into()))?;
    lock(path)
}

/// True if the directory has an identity.
pub(super) fn has_identity(data: &Path) -> bool {
    data.join(IDENTITY).exists()
}

/// Removes the permissions of group and others.
fn restrict_to_owner(path: &Path) -> Result<(), StorageError> {
    let mode = fs::metadata(path).map_err(StorageError::io("look at", path))?.permissions().mode();
    if mode & 0o077 == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(0o700))
        .map_err(StorageError::io("restrict the permissions of the directory", path))
}

fn lock(data: &Path) -> Result<File, StorageError> {
    let path = data.join("LOCK");
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false).mode(0o600);
    let file = options.open(&path).map_err(StorageError::io("open", &path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(StorageError::Locked { path: data.to_owned() }),
        Err(TryLockError::Error(error)) => Err(StorageError::io("lock", &path)(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(node_id: u64, name: &str) -> Identity {
        Identity { cluster_id: "5f0c2f9e".to_owned(), node_id, name: name.to_owned() }
    }

    #[test]
    fn new_directory_has_no_identity_and_keeps_its_first_one() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("deep/data");
        let dir = DataDir::open(&path, "hanoi-1").unwrap();
        assert_eq!(dir.identity(), None);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o700);

        dir.join(identity(3, "hanoi-1")).unwrap();
        dir.join(identity(3, "hanoi-1")).unwrap();
        let error = dir.join(identity(4, "hanoi-1")).unwrap_err();
        assert!(matches!(error, StorageError::Identity { .. }), "{error}");
        drop(dir);

        let mode = fs::metadata(path.join("IDENTITY")).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert_eq!(DataDir::open(&path, "hanoi-1").unwrap().identity(), Some(identity(3, "hanoi-1")));
    }

    #[test]
    fn folder_of_a_node_with_another_name_is_refused() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = DataDir::open(tmp.path(), "hue-1").unwrap();
        assert!(matches!(dir.join(identity(3, "hanoi-1")), Err(StorageError::Identity { .. })));
        dir.join(identity(3, "hue-1")).unwrap();
        drop(dir);
        let error = DataDir::open(tmp.path(), "hanoi-1").unwrap_err();
        assert!(matches!(error, StorageError::Identity { .. }), "{error}");
        assert!(error.to_string().contains("hue-1") && error.to_string().contains("hanoi-1"), "{error}");
    }

    #[test]
    fn folder_can_be_opened_only_once() {
        let tmp = tempfile::tempdir().unwrap();
        let first = DataDir::open(tmp.path(), "a").unwrap();
        assert!(matches!(DataDir::open(tmp.path(), "a"), Err(StorageError::Locked { .. })));
        drop(first);
        DataDir::open(tmp.path(), "a").unwrap();
    }

    #[test]
    fn damaged_identity_or_unknown_format_is_refused() {
        let tmp = tempfile::tempdir().unwrap();
        DataDir::open(tmp.path(), "a").unwrap().join(identity(12, "a")).unwrap();
        let path = tmp.path().join("IDENTITY");
        let good = fs::read_to_string(&path).unwrap();

        fs::write(&path, good.replace("node_id = 12", "node_id = 13")).unwrap();
        assert!(matches!(DataDir::open(tmp.path(), "a"), Err(StorageError::Corrupt { .. })));
        fs::write(&path, &good[..good.len() / 2]).unwrap();
        assert!(matches!(DataDir::open(tmp.path(), "a"), Err(StorageError::Corrupt { .. })));
        fs::write(&path, good.replace("format = 2", "format = 5")).unwrap();
        let error = DataDir::open(tmp.path(), "a").unwrap_err();
        assert!(matches!(error, StorageError::Format { found: 5, supported: 4, .. }), "{error}");
        fs::write(&path, good.replace("format = 2", "format = 1")).unwrap();
        let error = DataDir::open(tmp.path(), "a").unwrap_err();
        assert!(matches!(error, StorageError::OldFormat { found: 1, supported: 2, .. }), "{error}");
        assert!(error.to_string().contains("an empty directory"), "{error}");
        fs::write(&path, good).unwrap();
        DataDir::open(tmp.path(), "a").unwrap();
    }

    #[test]
    fn error_names_the_folder_that_cannot_be_created() {
        let tmp = tempfile::tempdir().unwrap();
        let file = tmp.path().join("file");
        fs::write(&file, b"").unwrap();
        let error = DataDir::open(&file.join("deep/data"), "a").unwrap_err();
        assert!(error.to_string().contains(&format!("create the directory {}:", file.display())), "{error}");
    }
}
