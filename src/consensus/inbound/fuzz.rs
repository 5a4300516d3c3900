//! Fuzz checks for decoding arbitrary bytes from peers and from the node's own log. See
//! `dancu_node::testing::fuzz`.

use bytes::Bytes;
use dancu_proto::store::{Entry, Membership, SnapshotManifest};
use prost::Message;

use crate::engine::convert;
use crate::inbound::append;

/// A log entry.
pub fn entry(bytes: &[u8]) {
    if let Ok(entry) = convert::decode_entry(Bytes::copy_from_slice(bytes)) {
        let encoded = Bytes::from(convert::entry(&entry).encode_to_vec());
        assert!(
            convert::decode_entry(encoded).expect("its own encoding decodes") == entry,
            "an entry changed in the round trip"
        );
    }
    if let Ok(Entry { log_id: Some(id), .. }) = Entry::decode(bytes) {
        assert_eq!(convert::log_id(&convert::raft_log_id(&id)), id);
    }
}

/// An append request of a leader.
pub fn append(request: &dancu_proto::peer::AppendRequest) {
    match append::decode(request) {
        Ok(decoded) => assert_eq!(decoded.entries.len(), request.entries.len(), "entries were lost"),
        Err(malformed) => drop(append::Refused::of(request, &malformed).to_string()),
    }
}

pub fn manifest(manifest: &SnapshotManifest) {
    if let Ok(meta) = convert::snapshot_meta(manifest) {
        let applied = manifest.applied.as_ref().expect("the metadata comes from it");
        assert_eq!(meta.last_log_id.as_ref().map(convert::log_id), applied.log_id);
    }
}

pub fn membership(stored: &Membership) {
    if let Ok(decoded) = convert::raft_membership(stored) {
        let round_tripped =
            convert::raft_membership(&convert::membership(&decoded)).expect("its own encoding decodes");
        assert!(round_tripped == decoded, "a membership changed in the round trip");
    }
}
