//! The keys that encrypt a log's sealed segments.
//!
//! Each *segment key* is a small file in the log's directory, which is encrypted with the node's data key like any other. Rotating the
//! data key therefore rewrites these files, and no segment. Segments that are sealed after a rotation get a new segment key.
//!
//! ```text
//! key-<id, in hexadecimal>    [format u8][CRC-32][the id of the data key that was active at its creation, u64 BE][the key]
//! ```

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use dancu_encryption::{File, Files, KEY_LEN, KeyId};
use parking_lot::Mutex;
use ring::rand::{SecureRandom, SystemRandom};

use crate::audit::checkpoint::restore_key_file;
use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::files::write_atomically;

const PREFIX: &str = "key-";

fn id_in(name: &str) -> Option<KeyId> {
    KeyId::from_str_radix(name.strip_prefix(PREFIX)?, 16).ok()
}

/// True for the name of a segment key's file.
pub(in crate::audit) fn is_key_file(name: &str) -> bool {
    id_in(name).is_some()
}

/// The segment keys of a log.
#[derive(Default)]
pub(super) struct Keys {
    folder: PathBuf,
    /// The node's data keys.
    files: Files,
    /// The segment keys when they were last read.
    loaded: Mutex<Files>,
    /// The plaintext of each file that has been read, by its name.
    known: Mutex<BTreeMap<String, Vec<u8>>>,
}

struct Stored {
    key: (KeyId, [u8; KEY_LEN]),
    made_under: KeyId,
}

impl Keys {
    pub fn new(folder: &Path, files: &Files) -> Self {
        Self { folder: folder.to_owned(), files: files.clone(), ..Self::default() }
    }

    /// Reads the keys. One that is damaged is left out, so its segments count as damaged, and are built again.
    fn stored(&self) -> Result<Vec<Stored>, StorageError> {
        let read = |name: &str| {
            let (id, content) = (id_in(name)?, self.files.read(self.folder.join(name)).ok()?);
            let (made_under, key) = codec::unseal(name, &content).ok()?.split_first_chunk()?;
            let stored =
                Stored { key: (id, key.try_into().ok()?), made_under: KeyId::from_be_bytes(*made_under) };
            self.known.lock().insert(name.to_owned(), content);
            Some(stored)
        };
        let mut all = Vec::new();
        for entry in std::fs::read_dir(&self.folder).map_err(StorageError::io("list", &self.folder))? {
            let name = entry.map_err(StorageError::io("list", &self.folder))?.file_name();
            all.extend(name.to_str().filter(|name| is_key_file(name)).and_then(read));
        }
        Ok(all)
    }

    /// Writes the files of the known keys again if they are missing or damaged.
    pub fn restore(&self) -> Result<(), StorageError> {
        let known = self.known.lock().clone();
        known
            .iter()
            .try_for_each(|(name, content)| restore_key_file(&self.folder.join(name), content, &self.files))
    }

    /// Opens a segment for reading.
    pub fn open(&self, path: &Path) -> Result<File, StorageError> {
        let loaded = self.loaded.lock().clone();
        if let Ok(file) = loaded.open(path) {
            return Ok(file);
        }
        let mut keys = self.stored()?.into_iter().map(|stored| stored.key);
        let loaded = keys.next().map_or_else(Files::default, |any| Files::new(any, keys));
        self.loaded.lock().clone_from(&loaded);
        loaded.open(path).map_err(StorageError::io("open", path))
    }

    /// The key for new segments, which is created if necessary. Without a data key, they are plaintext.
    pub fn for_writing(&self) -> Result<Files, StorageError> {
        let Some(active) = self.files.active_key() else { return Ok(Files::default()) };
        if let Some(current) = self.stored()?.into_iter().find(|stored| stored.made_under == active) {
            return Ok(Files::new(current.key, []));
        }
        let (mut id, mut key, random) = ([0; 8], [0; KEY_LEN], SystemRandom::new());
        let filled = random.fill(&mut id).and_then(|()| random.fill(&mut key));
        filled.map_err(|_| StorageError::stopped("the system provides no random numbers"))?;
        let id = KeyId::from_be_bytes(id);
        let (name, content) =
            (format!("{PREFIX}{id:016x}"), codec::seal(&[&active.to_be_bytes()[..], &key].concat()));
        let path = self.folder.join(&name);
        write_atomically(&path, &self.files.encode(&content).map_err(StorageError::io("encrypt", &path))?)?;
        self.known.lock().insert(name, content);
        Ok(Files::new((id, key), []))
    }
}
