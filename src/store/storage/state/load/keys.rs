//! The sorted lookup keys (personal ids, names and so on) of one *part* of a bulk load, that is, of one range of input rows. The
//! `merge` module combines the keys of all parts into the `alias` table, which maps lookup keys to records.
//!
//! Each key is stored in this layout, with big-endian numbers:
//!
//! ```text
//! [key length u16][flags u8][uid u64][key]
//! ```

use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use dancu_domain::command::{Alias, SharedKey, unpunctuated_plate};
use dancu_encryption::Files;
use dancu_proto::registry::Person;
use dancu_proto::store::{HolderRow, PersonalIdRow};

use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::state::apply::residents;
use crate::storage::state::tables::{RESIDENTS, holder_key, personal_id_key};

/// The first bytes of keys in the alias table, in their order. Residents of one unit do not conflict.
pub(super) const KINDS: [(u8, Option<SharedKey>); 6] = [
    (b'c', Some(SharedKey::OldId)),
    (b'd', Some(SharedKey::Credential)),
    (b'h', Some(SharedKey::Household)),
    (b'n', Some(SharedKey::Name)),
    (b'p', Some(SharedKey::PersonalId)),
    (RESIDENTS, None),
];

/// The personal id is canceled.
const CANCELLED: u8 = 1;
/// The person [claims](SharedKey::is_claimed_by) the key.
const CLAIMED: u8 = 2;

/// The key only serves to find conflicts, and is not stored.
const TRANSIENT: u8 = 4;

/// The size of an entry's header: length, flags and uid.
const HEAD: usize = 2 + 1 + 8;

/// Number of bytes read at once.
const BLOCK: u64 = 64 << 10;

/// The keys of a part's people.
#[derive(Default)]
pub(super) struct Keys {
    /// The encoded entries, in the order of the people.
    bytes: Vec<u8>,
    /// For each entry, the first 16 bytes of its key, which decide most comparisons, and its offset in `bytes`.
    places: Vec<(u128, u32)>,
}

impl Keys {
    /// Adds a person's personal id.
    pub fn add_personal_id(&mut self, number: &str, row: &PersonalIdRow) {
        let flags = CLAIMED | if row.cancelled { CANCELLED } else { 0 };
        self.add(&personal_id_key(number), row.person_uid, flags);
    }

    /// Adds another key of this person.
    pub fn add_alias(&mut self, alias: &Alias, person: &Person) {
        let flags = if SharedKey::of(alias).is_claimed_by(person) { CLAIMED } else { 0 };
        self.add(&holder_key(alias, person.uid), person.uid, flags);
        if let Some(plate) = unpunctuated_plate(alias).filter(|plate| plate != alias) {
            self.add(&holder_key(&plate, person.uid), person.uid, flags | TRANSIENT);
        }
    }

    /// Adds a person's rows of the index of residents.
    pub fn add_residences(&mut self, person: &Person) {
        residents::keys_of(person).iter().for_each(|key| self.add(key, person.uid, 0));
    }

    fn add(&mut self, key: &[u8], uid: u64, flags: u8) {
        let mut first = [0; 16];
        let common = key.len().min(first.len());
        first[..common].copy_from_slice(&key[..common]);
        let place = u32::try_from(self.bytes.len()).expect("the keys of a part take some megabytes");
        self.places.push((u128::from_be_bytes(first), place));
        let length = u16::try_from(key.len()).expect("a name in a key has at most some hundred letters");
        self.bytes.extend_from_slice(&length.to_be_bytes());
        self.bytes.push(flags);
        self.bytes.extend_from_slice(&uid.to_be_bytes());
        self.bytes.extend_from_slice(key);
    }

    /// Returns all entries, sorted by key and then by person, and the offset at which each kind starts, followed by the end
    /// offset.
    pub fn sorted(mut self) -> (Vec<u8>, [u64; KINDS.len() + 1]) {
        let bytes = &self.bytes;
        let head = |place: u32| place as usize + HEAD;
        let length =
            |place: u32| usize::from(u16::from_be_bytes([bytes[place as usize], bytes[place as usize + 1]]));
        let key = |place: u32| &bytes[head(place)..head(place) + length(place)];
        self.places.sort_unstable_by(|(first, place), (other_first, other)| {
            first.cmp(other_first).then_with(|| key(*place).cmp(key(*other))).then(place.cmp(other))
        });
        let (mut sorted, mut offsets) = (Vec::with_capacity(bytes.len()), [0; KINDS.len() + 1]);
        let mut places = self.places.iter().map(|(_, place)| *place).peekable();
        for (number, (kind, _)) in KINDS.iter().enumerate() {
            while let Some(place) = places.next_if(|place| bytes[head(*place)] == *kind) {
                sorted.extend_from_slice(&bytes[place as usize..head(place) + length(place)]);
            }
            offsets[number + 1] = sorted.len() as u64;
        }
        (sorted, offsets)
    }
}

/// A key and its person.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry {
    /// As in the alias table.
    pub key: Vec<u8>,
    /// The person's uid.
    pub uid: u64,
    flags: u8,
}

impl Entry {
    /// True if the person claims the key.
    pub fn is_claim(&self) -> bool {
        self.flags & CLAIMED != 0
    }

    /// True if the alias table gets a row for the key.
    pub fn is_stored(&self) -> bool {
        self.flags & TRANSIENT == 0
    }

    /// Replaces the content of a buffer by the row's value.
    pub fn write_value(&self, value: &mut Vec<u8>) {
        value.clear();
        if self.key.first() == Some(&b'p') {
            let cancelled = self.flags & CANCELLED != 0;
            let row = PersonalIdRow { person_uid: self.uid, cancelled, ..PersonalIdRow::default() };
            codec::encode_onto(value, &row);
        } else {
            codec::encode_onto(value, &HolderRow::default());
        }
    }

    /// Reads the first entry in these bytes, if it is complete, and returns its length.
    fn read(&mut self, bytes: &[u8]) -> Option<usize> {
        let (length, rest) = bytes.split_first_chunk::<2>()?;
        let (&flags, rest) = rest.split_first()?;
        let (uid, rest) = rest.split_first_chunk::<8>()?;
        let length = usize::from(u16::from_be_bytes(*length));
        let key = rest.get(..length)?;
        self.key.clear();
        self.key.extend_from_slice(key);
        (self.uid, self.flags) = (u64::from_be_bytes(*uid), flags);
        Some(HEAD + length)
    }
}

/// A sorted run: the entries of one kind in a part's file, read block by block. The file is open only during a read, because
/// there may be thousands of runs.
pub(super) struct Run {
    files: Files,
    path: PathBuf,
    at: u64,
    end: u64,
    block: Vec<u8>,
    taken: usize,
}

impl Run {
    /// The entries between two offsets of a file.
    pub fn new(files: &Files, path: PathBuf, at: u64, end: u64) -> Self {
        Self { files: files.clone(), path, at, end, block: Vec::new(), taken: 0 }
    }

    /// Reads the next entry into this one; false at the end.
    pub fn next(&mut self, entry: &mut Entry) -> Result<bool, StorageError> {
        loop {
            if let Some(length) = entry.read(&self.block[self.taken..]) {
                self.taken += length;
                return Ok(true);
            }
            if self.at == self.end {
                return if self.taken == self.block.len() { Ok(false) } else { Err(self.cut()) };
            }
            self.refill()?;
        }
    }

    fn refill(&mut self) -> Result<(), StorageError> {
        self.block.drain(..self.taken);
        self.taken = 0;
        let (begin, more) = (self.block.len(), BLOCK.min(self.end - self.at));
        self.block.resize(begin + usize::try_from(more).expect("a block is small"), 0);
        let read = self
            .files
            .open(&self.path)
            .and_then(|file| file.read_exact_at(&mut self.block[begin..], self.at));
        read.map_err(StorageError::io("read", &self.path))?;
        self.at += more;
        Ok(())
    }

    fn cut(&self) -> StorageError {
        StorageError::corrupt(self.path.display().to_string(), "an entry is truncated")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::keyrings::sealed;

    fn read(run: &mut Run) -> Result<Vec<(Vec<u8>, u64)>, StorageError> {
        let (mut entry, mut found) = (Entry::default(), Vec::new());
        while run.next(&mut entry)? {
            found.push((entry.key.clone(), entry.uid));
        }
        Ok(found)
    }

    #[test]
    fn keys_are_sorted_by_kind_key_and_person() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("keys");
        let mut keys = Keys::default();
        // Together, these keys exceed a block, and many of them begin with the same 16 bytes.
        let long = |uid: u64| format!("c{}{}", "1".repeat(3000), uid % 7).into_bytes();
        for uid in 0..100 {
            keys.add(&long(uid), uid, 0);
            keys.add(b"p", uid, CLAIMED);
            keys.add(b"p1", uid, CLAIMED);
        }
        let (bytes, offsets) = keys.sorted();
        let files = sealed(folder.path(), 1).files().clone();
        std::fs::write(&path, files.encode(&bytes).unwrap()).unwrap();
        let all = |kind: usize| {
            read(&mut Run::new(&files, path.clone(), offsets[kind], offsets[kind + 1])).unwrap()
        };
        let mut expected: Vec<_> = (0..100).map(|uid| (long(uid), uid)).collect();
        expected.sort();
        assert_eq!(all(0), expected);
        assert!(all(1).is_empty() && all(2).is_empty() && all(3).is_empty());
        let ids = [&b"p"[..], b"p1"].into_iter().flat_map(|key| (0..100).map(|uid| (key.to_vec(), uid)));
        assert_eq!(all(4), ids.collect::<Vec<_>>());
        assert_eq!(offsets[5], bytes.len() as u64);
        let cut = read(&mut Run::new(&files, path, 0, offsets[1] - 1));
        assert!(cut.is_err_and(|error| error.to_string().contains("truncated")));
    }
}
