//! The IDENTITY file, which records the format of the data directory and the node that the directory belongs to.

use std::ops::RangeInclusive;
use std::path::Path;

use dancu_domain::level::CHANGES;
use serde::{Deserialize, Serialize};

use crate::storage::error::StorageError;
use crate::storage::files::{self, write_atomically};
use crate::storage::sealing;

/// The name of the file.
pub(super) const IDENTITY: &str = "IDENTITY";

/// The data directory formats that this release reads.
///
/// | format | written by |
/// |---|---|
/// | 1 | a version that was never released |
/// | 2 | all releases, while the cluster version is 0 or 1 |
/// | 3 | releases that support cluster version 2, once the cluster has reached it; earlier releases reject this format |
/// | 4 | releases that encrypt files, on a node with a master key, at any cluster version |
const FORMATS: RangeInclusive<u32> = 2..=WITH_ENCRYPTED_FILES;
const WITH_CHANGES: u32 = 3;
const WITH_ENCRYPTED_FILES: u32 = 4;
const CRC_LINE: &str = "crc32 = \"";

/// The identity of a node. Assigned by the cluster once and never changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The cluster's id; every message between nodes carries it.
    pub cluster_id: String,
    /// The node's id in the cluster, never used for another node.
    pub node_id: u64,
    /// The node's name, as in its configuration.
    pub name: String,
}

impl Identity {
    /// Reads the identity in a data directory; `None` if the node belongs to no cluster. Does not lock the directory.
    ///
    /// # Errors
    /// `Corrupt`, `Format` and `Io` for IDENTITY.
    pub fn read(data: &Path) -> Result<Option<Self>, StorageError> {
        Ok(read(&data.join(IDENTITY))?.map(|(_, identity)| identity))
    }
}

/// Writes the identity durably. An existing directory keeps its format. A new one gets the oldest format that its
/// content allows: an offline build writes encrypted files before the identity.
pub(super) fn write(data: &Path, identity: &Identity) -> Result<(), StorageError> {
    let path = data.join(IDENTITY);
    let oldest = if sealing::has_file_keys(data)? { WITH_ENCRYPTED_FILES } else { *FORMATS.start() };
    let format = read(&path)?.map_or(oldest, |(format, _)| format);
    write_atomically(&path, render(format, identity).as_bytes())
}

/// Durably raises the directory's format to the one that cluster version `level` requires. Must be called before any data of that
/// version is written. The format is never lowered. A directory without an identity is left alone: its format is raised later,
/// when its state is opened with an identity.
///
/// # Errors
/// As [`Identity::read`]; `Io` or `Full`.
pub(in crate::storage) fn reach_level(data: &Path, level: u32) -> Result<(), StorageError> {
    if level < CHANGES { Ok(()) } else { raise(data, WITH_CHANGES) }
}

/// As [`reach_level`], for the format that encrypted files require.
pub(in crate::storage) fn reach_encryption(data: &Path) -> Result<(), StorageError> {
    raise(data, WITH_ENCRYPTED_FILES)
}

fn raise(data: &Path, needed: u32) -> Result<(), StorageError> {
    let path = data.join(IDENTITY);
    match read(&path)? {
        Some((format, identity)) if format < needed => {
            write_atomically(&path, render(needed, &identity).as_bytes())
        }
        _ => Ok(()),
    }
}

/// The content of IDENTITY.
pub(in crate::storage) fn render(format: u32, identity: &Identity) -> String {
    let body = toml::to_string(identity).expect("three plain fields can be written as TOML");
    let text = format!("format = {format}\n{body}");
    format!("{text}{CRC_LINE}{:08x}\"\n", crc32fast::hash(text.as_bytes()))
}

/// The format and identity of the directory.
fn read(path: &Path) -> Result<Option<(u32, Identity)>, StorageError> {
    let Some(bytes) = files::read_if_there(path)? else { return Ok(None) };
    parse(&path.display().to_string(), &String::from_utf8_lossy(&bytes)).map(Some)
}

/// Parses IDENTITY. Checks the format before the checksum, because a newer version may compute the checksum differently.
pub(in crate::storage) fn parse(what: &str, text: &str) -> Result<(u32, Identity), StorageError> {
    #[derive(Deserialize)]
    struct Head {
        format: u32,
    }
    let damaged = |detail: &str| StorageError::corrupt(what, detail);
    let head: Head = toml::from_str(text).map_err(|_| damaged("it is not readable"))?;
    let (oldest, newest) = (*FORMATS.start(), *FORMATS.end());
    if head.format > newest {
        return Err(StorageError::Format { what: what.to_owned(), found: head.format, supported: newest });
    }
    if head.format < oldest {
        return Err(StorageError::OldFormat { what: what.to_owned(), found: head.format, supported: oldest });
    }
    let split = text.rfind(CRC_LINE).ok_or_else(|| damaged("its checksum is missing"))?;
    let (body, crc) = text.split_at(split);
    if crc != format!("{CRC_LINE}{:08x}\"\n", crc32fast::hash(body.as_bytes())) {
        return Err(damaged("its checksum differs"));
    }
    let identity = toml::from_str(body).map_err(|_| damaged("a field is missing"))?;
    Ok((head.format, identity))
}

#[cfg(test)]
mod tests {
    use super::super::DataDir;
    use super::*;
    use crate::storage::sealing::{Keyring, Masters};
    use crate::testing::keyrings::sealed;

    fn identity() -> Identity {
        Identity { cluster_id: "5f0c2f9e".to_owned(), node_id: 12, name: "a".to_owned() }
    }

    #[test]
    fn format_follows_the_level_of_the_cluster() {
        let tmp = tempfile::tempdir().unwrap();
        reach_level(tmp.path(), CHANGES).unwrap();
        let dir = DataDir::open(tmp.path(), "a").unwrap();
        dir.join(identity()).unwrap();
        let format = || read(&tmp.path().join(IDENTITY)).unwrap().unwrap().0;
        for (level, expected) in [(0, 2), (CHANGES - 1, 2), (CHANGES, 3), (0, 3)] {
            reach_level(tmp.path(), level).unwrap();
            assert_eq!(format(), expected, "level {level}");
        }
        dir.set_identity(identity()).unwrap();
        assert_eq!(format(), 3, "its content stays");
        drop(dir);
        assert_eq!(DataDir::open(tmp.path(), "a").unwrap().identity(), Some(identity()));
    }

    fn format_of(data: &Path) -> u32 {
        read(&data.join(IDENTITY)).unwrap().unwrap().0
    }

    #[test]
    fn older_formats_open_and_only_a_master_key_raises_them_to_4() {
        for older in [2, 3] {
            let tmp = tempfile::tempdir().unwrap();
            let data = tmp.path();
            std::fs::write(data.join(IDENTITY), render(older, &identity())).unwrap();
            Keyring::open(data, Masters::default(), 90, 0).unwrap();
            assert_eq!((format_of(data), Identity::read(data).unwrap()), (older, Some(identity())));
            sealed(data, 1);
            reach_level(data, CHANGES).unwrap();
            assert_eq!((format_of(data), Identity::read(data).unwrap()), (4, Some(identity())));
        }
    }

    #[test]
    fn directory_that_was_encrypted_before_it_had_an_identity_has_format_4() {
        let tmp = tempfile::tempdir().unwrap();
        sealed(tmp.path(), 1);
        DataDir::open(tmp.path(), "a").unwrap().join(identity()).unwrap();
        assert_eq!(format_of(tmp.path()), 4);
    }
}
