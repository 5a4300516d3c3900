//! A cache of recently read rows: person records, and the index rows that map personal ids to them. The same people are often
//! read several times in quick succession, and a read from RocksDB takes many times as long as a read from this cache.
//!
//! The cache must stay consistent with concurrent writes, so readers and the writer follow this protocol:
//!
//! - On a cache miss, a reader reserves a cache slot for the row and reads the row from RocksDB. It caches the row only if the
//!   slot is still reserved.
//! - The writer first writes to RocksDB. It then replaces the cached row, or cancels any reader's reservation for that row. Only
//!   then does it publish the new applied position (the last log entry that it has applied) to readers.
//!
//! This protocol ensures that a row read from RocksDB before a write is never cached after that write. A reader that sees an
//! applied position therefore never gets a row older than that position. Like a row in RocksDB, a cached row may be newer than
//! the revision being read.
//!
//! Rows are cached in encoded but decrypted form, and are evicted by frequency (S3-FIFO). When a snapshot replaces the database,
//! the cache is dropped with the old database.

use std::sync::Arc;
use std::time::Duration;

use quick_cache::sync::{Cache, DefaultLifecycle, GuardResult, PlaceholderGuard};
use quick_cache::{DefaultHashBuilder, Weighter};

use crate::storage::state::tables::Table;

/// The table number, the key length, and the key itself, which has at most 14 bytes.
type CacheKey = [u8; 16];

/// Approximate memory of a row besides its value.
const OVERHEAD: usize = 100;
/// The approximate average memory of a row. A person takes two rows: the record and the personal id.
const AVERAGE_ROW_BYTES: usize = 400;

/// The cache, bounded by the total size of its rows.
pub(crate) struct RowCache(Cache<CacheKey, Arc<[u8]>, Bytes>);

#[derive(Clone)]
struct Bytes;

impl Weighter<CacheKey, Arc<[u8]>> for Bytes {
    fn weight(&self, _: &CacheKey, value: &Arc<[u8]>) -> u64 {
        (OVERHEAD + value.len()) as u64
    }
}

/// A row that is not cached, and may be added after reading it.
pub(crate) struct Missing<'a>(Option<Reservation<'a>>);

/// A reserved slot for a row that is being read.
type Reservation<'a> = PlaceholderGuard<
    'a,
    CacheKey,
    Arc<[u8]>,
    Bytes,
    DefaultHashBuilder,
    DefaultLifecycle<CacheKey, Arc<[u8]>>,
>;

impl Missing<'_> {
    /// Caches the value, unless the row was written meanwhile.
    pub fn fill(self, value: &[u8]) {
        if let Some(place) = self.0 {
            // Fails when the reservation was canceled.
            let _ = place.insert(value.into());
        }
    }
}

impl RowCache {
    /// A cache of about this size in bytes.
    pub fn new(bytes: usize) -> Self {
        Self(Cache::with_weighter(bytes / AVERAGE_ROW_BYTES, bytes as u64, Bytes))
    }

    /// The memory in use.
    pub fn bytes(&self) -> u64 {
        self.0.weight()
    }

    /// The value of a row, or a reservation for it.
    pub fn get(&self, table: Table, key: &[u8]) -> Result<Arc<[u8]>, Missing<'_>> {
        let Some(place) = cache_key(table, key) else { return Err(Missing(None)) };
        match self.0.get_value_or_guard(&place, Some(Duration::ZERO)) {
            GuardResult::Value(value) => Ok(value),
            GuardResult::Guard(reservation) => Err(Missing(Some(reservation))),
            // Another reader is reading the row.
            GuardResult::Timeout => Err(Missing(None)),
        }
    }

    /// Updates the cache after a row was written or deleted. The writer calls it after RocksDB has the row and before readers
    /// may see it.
    pub fn update(&self, table: Table, key: &[u8], value: Option<&[u8]>) {
        let Some(place) = cache_key(table, key) else { return };
        let replaced = match value {
            Some(value) if self.0.contains_key(&place) => self.0.replace(place, value.into(), true).is_ok(),
            _ => false,
        };
        if !replaced {
            // Also cancels a reservation.
            self.0.remove(&place);
        }
    }
}

/// The key of a row in the cache, if its table is cached.
fn cache_key(table: Table, key: &[u8]) -> Option<CacheKey> {
    let is_cached = table == Table::Person || (table == Table::Alias && key.first() == Some(&b'p'));
    let mut place = [0; 16];
    place[..2].copy_from_slice(&[table as u8, u8::try_from(key.len()).ok()?]);
    place[2..].get_mut(..key.len()).filter(|_| is_cached)?.copy_from_slice(key);
    Some(place)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROW_OF_7: (Table, &[u8]) = (Table::Person, &[0, 0, 0, 0, 0, 0, 0, 7]);

    fn read(row_cache: &RowCache, value: &[u8]) -> Option<Arc<[u8]>> {
        let (table, key) = ROW_OF_7;
        row_cache.get(table, key).map_err(|missing| missing.fill(value)).ok()
    }

    #[test]
    fn rows_are_cached_and_replaced_by_writes() {
        let (row_cache, (table, key)) = (RowCache::new(1 << 20), ROW_OF_7);
        assert_eq!(read(&row_cache, b"one"), None);
        assert_eq!(read(&row_cache, b"never").as_deref(), Some(&b"one"[..]));
        row_cache.update(table, key, Some(b"two"));
        assert_eq!(read(&row_cache, b"never").as_deref(), Some(&b"two"[..]));
        row_cache.update(table, key, None);
        assert_eq!(read(&row_cache, b"three"), None);
        assert_eq!(read(&row_cache, b"never").as_deref(), Some(&b"three"[..]));
    }

    #[test]
    fn row_read_before_a_write_is_not_cached_after_it() {
        let (table, key) = ROW_OF_7;
        for value in [Some(&b"new"[..]), None] {
            let row_cache = RowCache::new(1 << 20);
            let Err(reading) = row_cache.get(table, key) else { panic!("nothing was kept yet") };
            row_cache.update(table, key, value);
            // The next reader may finish before the first one.
            assert_eq!(read(&row_cache, b"new"), None);
            reading.fill(b"old");
            assert_eq!(read(&row_cache, b"never").as_deref(), Some(&b"new"[..]));
        }
    }

    #[test]
    fn concurrent_readers_do_not_wait() {
        let (row_cache, (table, key)) = (RowCache::new(1 << 20), ROW_OF_7);
        let Err(reading) = row_cache.get(table, key) else { panic!("nothing was kept yet") };
        assert_eq!(read(&row_cache, b"one"), None);
        reading.fill(b"one");
        assert_eq!(read(&row_cache, b"never").as_deref(), Some(&b"one"[..]));
    }

    #[test]
    fn other_rows_and_long_keys_are_not_kept() {
        let row_cache = RowCache::new(1 << 20);
        for (table, key) in [
            (Table::History, &[7; 8][..]),
            (Table::Alias, b"c271450001"),
            (Table::Alias, b"p0123456789012345"),
        ] {
            for _again in 0..2 {
                row_cache.get(table, key).map_err(|missing| missing.fill(b"x")).expect_err("it is not kept");
            }
            row_cache.update(table, key, Some(b"y"));
        }
    }

    #[test]
    fn cache_size_is_bounded() {
        let row_cache = RowCache::new(1 << 20);
        for uid in 0_u64..10_000 {
            let key = uid.to_be_bytes();
            let _ = row_cache.get(Table::Person, &key).map_err(|missing| missing.fill(&[1; 600]));
        }
        assert!((500_000..=1 << 20).contains(&row_cache.0.weight()), "{} bytes", row_cache.0.weight());
    }
}
