//! Keeps a client from returning to a cluster that has been replaced.
//!
//! A recovery from the loss of a quorum starts a new cluster with a new id. If a majority of the old cluster's nodes come back
//! afterwards, they still act as a working cluster. The client therefore remembers the id of the cluster that responded last,
//! and sends it with every call:
//!
//! * The old cluster refuses a call that carries the new id (`OTHER_CLUSTER`). The client then tries its next endpoint.
//! * The new cluster serves a call that carries the old id. The client then remembers the new id.

use dancu_proto::CLUSTER_ID;
use parking_lot::RwLock;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

/// The last cluster id that a client has seen. Clones of the client share it.
#[derive(Debug, Default)]
pub(super) struct KnownCluster(RwLock<Option<MetadataValue<Ascii>>>);

impl KnownCluster {
    /// Adds the cluster id to a request's metadata.
    pub fn attach(&self, call: &mut MetadataMap) {
        if let Some(id) = &*self.0.read() {
            call.insert(CLUSTER_ID, id.clone());
        }
    }

    /// Records the cluster id from a response. Nodes of earlier releases do not send one.
    pub fn learn(&self, answer: &MetadataMap) {
        let Some(id) = answer.get(CLUSTER_ID) else { return };
        // Take the write lock only when the id changes; otherwise all calls would serialize on it.
        if self.0.read().as_ref() != Some(id) {
            *self.0.write() = Some(id.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_carry_the_last_cluster_id() {
        let known = KnownCluster::default();
        let named = || {
            let mut call = MetadataMap::new();
            known.attach(&mut call);
            call.get(CLUSTER_ID).map(|id| id.to_str().unwrap().to_owned())
        };
        assert_eq!(named(), None);
        for id in ["a", "b"] {
            let mut answer = MetadataMap::new();
            answer.insert(CLUSTER_ID, id.parse().unwrap());
            known.learn(&answer);
            known.learn(&MetadataMap::new());
            assert_eq!(named().as_deref(), Some(id));
        }
    }
}
