//! Finds old entries in the log by their timestamps, which never decrease along it.

use dancu_proto::store::entry::Payload;
use dancu_proto::store::{Batch, Changes, Entry};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::log::{LogEntry, LogStore};
use prost::Message;

/// The last entry that was proposed before a time, if the log has one. Blocks.
pub fn last_before(log: &LogStore, cutoff_ms: u64) -> Result<Option<u64>, StorageError> {
    let mut low = log.purged().map_or(0, |id| id.index + 1);
    let mut high = log.last().map_or(0, |id| id.index + 1);
    let mut found = None;
    while low < high {
        let middle = low.midpoint(high);
        match first_timestamp(log, middle, high)? {
            Some((index, time_ms)) if time_ms < cutoff_ms => {
                found = Some(index);
                low = index + 1;
            }
            _ => high = middle,
        }
    }
    Ok(found)
}

/// The index and timestamp of the first entry in `from..to` that has a timestamp.
fn first_timestamp(log: &LogStore, from: u64, to: u64) -> Result<Option<(u64, u64)>, StorageError> {
    for index in from..to {
        if let Some(time_ms) = log.read(index, index + 1, 0)?.first().and_then(timestamp) {
            return Ok(Some((index, time_ms)));
        }
    }
    Ok(None)
}

fn timestamp(entry: &LogEntry) -> Option<u64> {
    match Entry::decode(entry.bytes.clone()).ok()?.payload? {
        Payload::Changes(changes) => Some(Changes::decode(changes).ok()?.counters?.time_ms),
        Payload::Batch(batch) => Some(Batch::decode(batch).ok()?.proposed_at_ms),
        Payload::Blank(_) | Payload::Membership(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use dancu_proto::store::{Blank, Counters, LogId};
    use dancu_store::storage::log::LogOptions;

    use super::*;

    /// An entry that was proposed at the time `10 * index`. Every third one has no timestamp.
    fn entry(index: u64) -> LogEntry {
        let counters = Some(Counters { time_ms: 10 * index, ..Counters::default() });
        let payload = match index % 3 {
            0 => Payload::Blank(Blank {}),
            1 => Payload::Batch(
                Batch { proposed_at_ms: 10 * index, ..Batch::default() }.encode_to_vec().into(),
            ),
            _ => Payload::Changes(Changes { counters, ..Changes::default() }.encode_to_vec().into()),
        };
        let id = LogId { term: 1, leader_id: 1, index };
        LogEntry { id, bytes: Entry { log_id: Some(id), payload: Some(payload) }.encode_to_vec().into() }
    }

    #[test]
    fn search_agrees_with_a_scan() {
        let dir = tempfile::tempdir().unwrap();
        let log = LogStore::open(dir.path(), &LogOptions::default(), Arc::new(())).unwrap();
        assert_eq!(last_before(&log, u64::MAX).unwrap(), None);

        log.append((0..=30).map(entry).collect(), Box::new(|result| result.unwrap()));
        log.purge(entry(4).id);
        for cutoff_ms in (0..320).step_by(5) {
            let expected = (5..=30).rfind(|index| index % 3 != 0 && 10 * index < cutoff_ms);
            assert_eq!(last_before(&log, cutoff_ms).unwrap(), expected, "{cutoff_ms}");
        }
    }
}
