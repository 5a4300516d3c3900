//! Fuzz targets that decode arbitrary bytes as the log's stored values. See `dancu_node::testing::fuzz`.

use dancu_proto::store::{LogId, Vote};

use super::mark::Promise;
use super::table;
use crate::storage::codec;
use crate::storage::mark::Promised;
use crate::storage::sealing::Keyring;

/// Decodes a log row, both as given and with a valid checksum added, so that the fuzzer need not guess checksums.
pub fn entry(bytes: &[u8]) {
    const INDEX: u64 = 7;
    for sealed in [bytes.to_vec(), codec::seal(bytes)] {
        if let Ok(entry) = table::entry("entry 7", INDEX, &sealed, &Keyring::default()) {
            assert_eq!(entry.id.index, INDEX, "an entry at the wrong index");
            assert_eq!(codec::seal(&entry.bytes), sealed, "an entry changed in the round trip");
        }
    }
}

/// Decodes metadata rows.
pub fn meta(bytes: &[u8]) {
    if let Ok(vote) = codec::decode::<Vote>("vote", bytes) {
        assert_eq!(
            codec::decode::<Vote>("vote", &codec::encode(&vote)).expect("its own encoding decodes"),
            vote
        );
    }
    if let Ok(id) = codec::decode::<LogId>("id", bytes) {
        assert_eq!(codec::decode::<LogId>("id", &codec::encode(&id)).expect("its own encoding decodes"), id);
    }
}

/// Decodes a watermark slot, both as given and with a valid checksum added.
pub fn slot(bytes: &[u8]) {
    for sealed in [bytes.to_vec(), codec::seal(bytes)] {
        if let Ok((number, promise)) = Promise::parse("slot", &sealed) {
            let again = promise.slot(number).expect("a promise can be encoded");
            assert_eq!(again.len(), Promise::SLOT_LEN, "a slot is one sector");
            assert_eq!(Promise::parse("slot", &again).expect("its own encoding decodes"), (number, promise));
        }
    }
}

/// A valid input for each target.
pub fn seeds() -> [Vec<u8>; 3] {
    use prost::Message;
    let id = LogId { term: 3, leader_id: 2, index: 7 };
    let vote = Vote { term: 3, node_id: 2, committed: true };
    let entry = dancu_proto::store::Entry { log_id: Some(id), payload: None };
    let promise = Promise { writes: 9, vote: Some(vote), last: Some(id) };
    [codec::seal(&entry.encode_to_vec()), codec::encode(&vote), promise.slot(4).expect("it fits a slot")]
}
