//! Merges the lookup keys from all parts (ranges of input rows) of a bulk load into the `alias` table, which maps those keys to
//! records. Also finds the *contested* people, who share a key that only one person may have, such as a personal id.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;

use dancu_domain::command::SharedKey;
use dancu_domain::level::HIGHEST;

use super::Loader;
use super::keys::{Entry, KINDS, Run};
use super::part::{Done, KEYS};
use super::table_file::TableFile;
use crate::storage::error::StorageError;
use crate::storage::state::tables::shared_part;

/// A table file is completed when its rows reach this size.
const FILE_BYTES: usize = 64 << 20;

/// The alias table of all parts.
pub struct Merged {
    /// Its files, in any order.
    pub(super) files: Vec<PathBuf>,
    /// The contested people, whom the rules must decide one at a time.
    pub(super) contested: Uids,
}

impl Merged {
    /// Number of people who share a key that only one may have.
    pub fn contested(&self) -> u64 {
        self.contested.0.iter().map(|word| u64::from(word.load(Ordering::Relaxed).count_ones())).sum()
    }
}

/// A set of uids, one bit each.
pub(super) struct Uids(Vec<AtomicU64>);

impl Uids {
    fn up_to(last: u64) -> Self {
        let words = usize::try_from(last / 64 + 1).expect("a bit for each person fits into memory");
        Self(std::iter::repeat_with(AtomicU64::default).take(words).collect())
    }

    fn add(&self, uid: u64) {
        let word = usize::try_from(uid / 64).expect("it is within the set");
        self.0[word].fetch_or(1 << (uid % 64), Ordering::Relaxed);
    }

    /// All uids in ascending order, from `first` on.
    pub fn starting_at(&self, first: u64) -> impl Iterator<Item = u64> {
        let begin = usize::try_from(first / 64).unwrap_or(usize::MAX);
        let words = (0_u64..).zip(&self.0).skip(begin);
        let all = words.flat_map(|(number, word)| {
            let word = word.load(Ordering::Relaxed);
            (0..64_u64).filter(move |bit| word & (1_u64 << *bit) != 0).map(move |bit| number * 64 + bit)
        });
        all.skip_while(move |uid| *uid < first)
    }
}

impl Loader {
    /// Merges the keys of all parts. Each kind has its own thread, up to the number of processors.
    ///
    /// # Errors
    /// Disk failures.
    pub fn merge(&self, parts: &[Done]) -> Result<Merged, StorageError> {
        let last = parts.last().map_or(0, |part| part.first + part.rows);
        let contested = Uids::up_to(last);
        // Start with the kinds that have the longest keys, so that the threads finish at about the same time.
        let (next, order) = (AtomicUsize::new(0), [3, 1, 4, 5, 2, 0]);
        let work = || {
            let mut files = Vec::new();
            while let Some(&kind) = order.get(next.fetch_add(1, Ordering::Relaxed)) {
                files.extend(self.merge_kind(kind, parts, &contested)?);
            }
            Ok::<_, StorageError>(files)
        };
        let processors = thread::available_parallelism().map_or(1, usize::from).min(KINDS.len());
        let files = thread::scope(|scope| {
            let threads: Vec<_> = (0..processors).map(|_| scope.spawn(work)).collect();
            let ended = threads.into_iter().map(|thread| {
                thread
                    .join()
                    .unwrap_or_else(|_| Err(StorageError::stopped("a thread that merged keys panicked")))
            });
            ended.collect::<Result<Vec<_>, _>>()
        })?;
        Ok(Merged { files: files.concat(), contested })
    }

    fn merge_kind(
        &self,
        kind: usize,
        parts: &[Done],
        contested: &Uids,
    ) -> Result<Vec<PathBuf>, StorageError> {
        let (letter, shared) = KINDS[kind];
        let run = |part: &Done| {
            Run::new(self.files(), self.file(part.number, KEYS), part.keys[kind], part.keys[kind + 1])
        };
        let mut runs: Vec<Run> = parts.iter().map(run).collect();
        let mut heads = BinaryHeap::new();
        for (place, run) in runs.iter_mut().enumerate() {
            let mut entry = Entry::default();
            if run.next(&mut entry)? {
                heads.push(Reverse((entry, place)));
            }
        }
        let mut holders = shared.map(|shared| Holders::new(shared, contested));
        let (mut files, mut value) = (Vec::new(), Vec::new());
        let mut file: Option<TableFile<'_>> = None;
        while let Some(mut head) = heads.peek_mut() {
            let Reverse((entry, place)) = &mut *head;
            // A personal id has a single row. Contested people have no keys until they are decided on, so the first row is
            // enough.
            let is_first = holders.as_mut().is_none_or(|holders| holders.add(entry));
            if entry.is_stored() && (is_first || shared != Some(SharedKey::PersonalId)) {
                if let Some(full) = file.take_if(|file| file.bytes() > FILE_BYTES) {
                    files.push(full.finish()?);
                }
                let open = match &mut file {
                    Some(file) => file,
                    none => {
                        let name = format!("{}-{:06}.table", char::from(letter), files.len());
                        none.insert(TableFile::create(&self.keys, self.folder.join(name))?)
                    }
                };
                entry.write_value(&mut value);
                open.put(&entry.key, &value)?;
            }
            if !runs[*place].next(entry)? {
                PeekMut::pop(head);
            }
        }
        holders.iter_mut().for_each(Holders::close);
        files.extend(file.map(TableFile::finish).transpose()?);
        Ok(files)
    }
}

/// The people who hold the key that the merge is currently at.
struct Holders<'a> {
    shared: SharedKey,
    contested: &'a Uids,
    key: Vec<u8>,
    uids: Vec<u64>,
    claims: usize,
}

impl<'a> Holders<'a> {
    fn new(shared: SharedKey, contested: &'a Uids) -> Self {
        Self { shared, contested, key: Vec::new(), uids: Vec::new(), claims: 0 }
    }

    /// Adds the next entry. True if it is the first one of its key.
    fn add(&mut self, entry: &Entry) -> bool {
        let key = shared_part(&entry.key);
        let is_first = key != self.key;
        if is_first {
            self.close();
            self.key.clear();
            self.key.extend_from_slice(key);
        }
        self.uids.push(entry.uid);
        self.claims += usize::from(entry.is_claim());
        is_first
    }

    /// Finishes the current key, and marks its holders if they conflict.
    fn close(&mut self) {
        if self.shared.is_contested(self.uids.len(), self.claims, HIGHEST) {
            self.uids.iter().for_each(|uid| self.contested.add(*uid));
        }
        self.uids.clear();
        self.claims = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn set_of_uids_iterates_in_order() {
        let set = Uids::up_to(200);
        for uid in [200, 3, 64, 63, 3, 128] {
            set.add(uid);
        }
        assert_eq!(set.starting_at(0).collect::<Vec<_>>(), [3, 63, 64, 128, 200]);
        assert_eq!(set.starting_at(64).collect::<Vec<_>>(), [64, 128, 200]);
        assert_eq!(set.starting_at(201).count(), 0);
    }
}
