//! A checkpoint is a node's signed statement of the size and Merkle root of its audit log.
//!
//! The node signs the following text with its Ed25519 key. Each line ends with a line feed, which is signed too.
//!
//! ```text
//! dancu.audit.checkpoint/1
//! <cluster id>
//! <node id>
//! <number of records>
//! <Merkle root, in hexadecimal>
//! <time, in milliseconds since 1970>
//! ```
//!
//! The node also signs the checkpoint in a second format (see [`note`]) for public *witnesses*: independent services that cosign
//! a checkpoint if it is consistent with the earlier ones.
//!
//! A node generates its private key when it first starts. The key is stored in the file `key` next to the log, encrypted if
//! the node has a master key, and never leaves the node. The cluster stores the node's public key together with its latest
//! checkpoint, and accepts no other key for that node. The node also appends its checkpoints to the file `checkpoints` next to
//! the log, so that the log can be verified without the cluster.

use std::collections::VecDeque;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use dancu_encryption::Files;
use dancu_proto::registry::Checkpoint;
use dancu_sha256::hex;
use ring::rand::SystemRandom;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};

use super::error::AuditError;
use super::log::Owner;
use super::log::frame::{self, Found, Frames};
use super::merkle::{Frontier, Hash};
use super::note;
use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::files::write_atomically;

/// The file of the signing key.
pub(super) const KEY: &str = "key";
pub(super) const FILE: &str = "checkpoints";

/// A node's signing key.
pub struct Key {
    pair: Ed25519KeyPair,
    /// The plaintext of its file.
    stored: Vec<u8>,
}

impl Key {
    /// Like [`Key::open_with`], without encryption.
    ///
    /// # Errors
    /// As [`Key::open_with`].
    pub fn open(folder: &Path, may_make: bool) -> Result<Self, AuditError> {
        Self::open_with(folder, may_make, &Files::default())
    }

    /// Reads the key from a log's directory. Generates a missing key only if `may_make` is set, because a log that has
    /// records has probably been signed with the missing key.
    ///
    /// # Errors
    /// When the key is missing or corrupt, and disk failures.
    pub fn open_with(folder: &Path, may_make: bool, files: &Files) -> Result<Self, AuditError> {
        let path = folder.join(KEY);
        let what = path.display().to_string();
        if !path.exists() {
            if !may_make {
                Err(StorageError::corrupt(&what, "it is missing although the log has records"))?;
            }
            let made = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
            let made =
                made.map_err(|_| AuditError::Closed("the system provides no random numbers".to_owned()))?;
            let stored = files.encode(&codec::seal(made.as_ref()));
            write_atomically(&path, &stored.map_err(StorageError::io("encrypt", &path))?)?;
        }
        let sealed = files.read(&path).map_err(StorageError::io("read", &path))?;
        let pair = Ed25519KeyPair::from_pkcs8(codec::unseal(&what, &sealed)?);
        let pair = pair.map_err(|_| StorageError::corrupt(what, "it is not an Ed25519 key"))?;
        Ok(Self { pair, stored: sealed })
    }

    /// Writes the key's file again if it is missing or damaged.
    pub(super) fn restore(&self, folder: &Path, files: &Files) -> Result<(), StorageError> {
        restore_key_file(&folder.join(KEY), &self.stored, files)
    }

    /// Signs a checkpoint of `owner`'s log, whose current state is `tree`.
    pub fn sign(&self, owner: &Owner, tree: &Frontier, time_ms: u64) -> Checkpoint {
        let mut checkpoint = Checkpoint {
            cluster_id: owner.cluster_id.clone(),
            node_id: owner.node_id,
            size: tree.size(),
            root: tree.root().to_vec().into(),
            time_ms,
            public_key: self.pair.public_key().as_ref().to_vec().into(),
            signature: bytes::Bytes::new(),
            note_signature: bytes::Bytes::new(),
            signer_node_id: 0,
        };
        let sign = |text: String| self.pair.sign(text.as_bytes()).as_ref().to_vec().into();
        checkpoint.signature = sign(text(&checkpoint));
        checkpoint.note_signature = sign(note::text(&checkpoint));
        checkpoint
    }
}

/// Makes a file have a key that is in memory, so that its loss does not stay hidden until the next start.
pub(super) fn restore_key_file(path: &Path, content: &[u8], files: &Files) -> Result<(), StorageError> {
    if files.read(path).is_ok_and(|found| found == content) {
        return Ok(());
    }
    tracing::warn!(file = %path.display(), "a key of the audit trail is missing or damaged: it is written again");
    write_atomically(path, &files.encode(content).map_err(StorageError::io("encrypt", path))?)
}

/// The signed text.
fn text(checkpoint: &Checkpoint) -> String {
    let Checkpoint { cluster_id, node_id, size, root, time_ms, .. } = checkpoint;
    format!("dancu.audit.checkpoint/1\n{cluster_id}\n{node_id}\n{size}\n{}\n{time_ms}\n", hex(root))
}

/// True if the checkpoint's signature is valid for the key that it contains. The signature for witnesses, if any, must
/// be valid too.
pub fn is_signed(checkpoint: &Checkpoint) -> bool {
    let Checkpoint { public_key, signature, note_signature, .. } = checkpoint;
    let key = UnparsedPublicKey::new(&ED25519, public_key);
    key.verify(text(checkpoint).as_bytes(), signature).is_ok()
        && (note_signature.is_empty()
            || key.verify(note::text(checkpoint).as_bytes(), note_signature).is_ok())
}

pub fn root(checkpoint: &Checkpoint) -> Option<Hash> {
    Hash::try_from(&checkpoint.root[..]).ok()
}

/// The file size above which every second checkpoint is deleted. The next remaining checkpoint still covers its records.
const THIN_OUT_BYTES: u64 = 16 << 20;

/// The number of checkpoints that stay in memory, so that a reader of a log's newest records need not read the whole file.
const RECENT: usize = 64;

/// The writer of the checkpoint file next to a log.
pub struct Kept {
    path: PathBuf,
    /// The newest checkpoints, in order.
    recent: VecDeque<Checkpoint>,
}

impl Kept {
    /// Opens a log's checkpoint file. Truncates a checkpoint that was torn by a crash, because it would hide all later ones.
    ///
    /// # Errors
    /// Disk failures, or a format that this release does not know.
    pub fn open(folder: &Path) -> Result<Self, StorageError> {
        let path = folder.join(FILE);
        let (all, length) = read(&path)?;
        if path.exists() {
            let file = OpenOptions::new().write(true).open(&path);
            file.and_then(|file| file.set_len(length)).map_err(StorageError::io("cut", &path))?;
        }
        let older = all.len().saturating_sub(RECENT);
        Ok(Self { path, recent: all.into_iter().skip(older).collect() })
    }

    /// The number of records that the last checkpoint covers.
    pub fn covered(&self) -> u64 {
        self.last().map_or(0, |last| last.size)
    }

    /// The last checkpoint.
    pub(super) fn last(&self) -> Option<&Checkpoint> {
        self.recent.back()
    }

    /// The newest checkpoints, if they include all those of more than `size` records.
    pub(super) fn recent_after(&self, size: u64) -> Option<Vec<Checkpoint>> {
        let has_all = self.recent.len() < RECENT || self.recent.front().is_some_and(|it| it.size <= size);
        has_all.then(|| self.recent.iter().cloned().collect())
    }

    /// Appends a checkpoint. It is not synced, because the cluster stores it too.
    ///
    /// # Errors
    /// Disk failures.
    pub fn add(&mut self, checkpoint: &Checkpoint) -> Result<(), StorageError> {
        let mut bytes = Vec::new();
        put(&mut bytes, checkpoint);
        let opened = OpenOptions::new().create(true).append(true).mode(0o600).open(&self.path);
        let added = opened.and_then(|mut file| {
            file.write_all(&bytes)?;
            file.metadata()
        });
        let length = added.map_err(StorageError::io("write", &self.path))?.len();
        if self.recent.len() == RECENT {
            self.recent.pop_front();
        }
        self.recent.push_back(checkpoint.clone());
        if length > THIN_OUT_BYTES { self.thin_out() } else { Ok(()) }
    }

    /// Deletes every second checkpoint, but not the last.
    fn thin_out(&self) -> Result<(), StorageError> {
        self.replace(read(&self.path)?.0.iter().rev().step_by(2).rev())
    }

    /// Deletes the checkpoints of at most `size` records, which sealed segments have, but not the last.
    pub(super) fn forget(&self, size: u64) -> Result<(), StorageError> {
        let (all, _) = read(&self.path)?;
        match all.iter().take_while(|it| it.size <= size).count().min(all.len().saturating_sub(1)) {
            0 => Ok(()),
            sealed => self.replace(all[sealed..].iter()),
        }
    }

    fn replace<'a>(&self, kept: impl Iterator<Item = &'a Checkpoint>) -> Result<(), StorageError> {
        let mut bytes = Vec::new();
        kept.for_each(|checkpoint| put(&mut bytes, checkpoint));
        write_atomically(&self.path, &bytes)
    }
}

fn put(bytes: &mut Vec<u8>, checkpoint: &Checkpoint) {
    frame::put(bytes, |bytes| codec::encode_onto(bytes, checkpoint));
}

/// Reads the checkpoints stored in a log's directory, in order.
///
/// # Errors
/// As [`Kept::open`].
pub fn kept(folder: &Path) -> Result<Vec<Checkpoint>, StorageError> {
    read(&folder.join(FILE)).map(|(all, _)| all)
}

/// All intact checkpoints, and the offset after them.
fn read(path: &Path) -> Result<(Vec<Checkpoint>, u64), StorageError> {
    let failed = || StorageError::io("read", path);
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok((Vec::new(), 0)),
        Err(error) => return Err(failed()(error)),
    };
    let mut frames = Frames::from(&file, 0);
    let mut all = Vec::new();
    while let Found::Record(bytes) = frames.advance().map_err(failed())? {
        all.push(codec::decode(&path.display().to_string(), bytes)?);
    }
    Ok((all, frames.offset))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::merkle;

    #[test]
    fn signature_covers_every_field_and_the_key_is_reused() {
        let folder = tempfile::tempdir().unwrap();
        assert!(Key::open(folder.path(), false).is_err(), "records without a key");
        let owner = Owner { cluster_id: "a-cluster".to_owned(), node_id: 3 };
        let mut tree = Frontier::default();
        tree.push(merkle::leaf(b"a record"), |_| ());
        let signed = Key::open(folder.path(), true).unwrap().sign(&owner, &tree, 17);
        let again = Key::open(folder.path(), false).unwrap().sign(&owner, &tree, 17);
        assert_eq!(signed, again);
        assert!(is_signed(&signed));
        assert_eq!(root(&signed), Some(tree.root()));
        for edited in [
            Checkpoint { cluster_id: "another".to_owned(), ..signed.clone() },
            Checkpoint { node_id: 4, ..signed.clone() },
            Checkpoint { size: 2, ..signed.clone() },
            Checkpoint { root: vec![0; 32].into(), ..signed.clone() },
            Checkpoint { time_ms: 18, ..signed.clone() },
            Checkpoint { public_key: vec![7; 32].into(), ..signed.clone() },
            Checkpoint { signature: vec![0; 64].into(), ..signed.clone() },
        ] {
            assert!(!is_signed(&edited), "{edited:?}");
        }
    }

    fn of_size(size: u64) -> Checkpoint {
        Checkpoint { size, signature: vec![7; 64].into(), ..Checkpoint::default() }
    }

    #[test]
    fn torn_checkpoint_does_not_hide_later_ones() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(kept(folder.path()).unwrap(), []);
        let file = folder.path().join(FILE);
        // What a power failure can leave of the second checkpoint: its first bytes, or zeros.
        for torn in [&[0, 0, 0, 99, 1, 2][..], &[0; 80]] {
            let _ = std::fs::remove_file(&file);
            let mut open = Kept::open(folder.path()).unwrap();
            open.add(&of_size(1)).unwrap();
            let whole = std::fs::read(&file).unwrap();
            std::fs::write(&file, [&whole, torn].concat()).unwrap();
            let mut open = Kept::open(folder.path()).unwrap();
            assert_eq!(open.covered(), 1);
            open.add(&of_size(3)).unwrap();
            assert_eq!(kept(folder.path()).unwrap(), [of_size(1), of_size(3)]);
        }
    }

    #[test]
    fn old_checkpoints_are_thinned_out_and_the_last_stays() {
        let folder = tempfile::tempdir().unwrap();
        let mut open = Kept::open(folder.path()).unwrap();
        (1..=6).for_each(|size| open.add(&of_size(size)).unwrap());
        open.thin_out().unwrap();
        open.add(&of_size(7)).unwrap();
        assert_eq!(kept(folder.path()).unwrap(), [2, 4, 6, 7].map(of_size));
    }
}
