//! The cluster that answered last. Each call names it, so that a node of another history refuses instead of answering.
//!
//! An old majority that returns after a recovery still acts as the cluster. A client that knows the new cluster is refused there
//! (`OTHER_CLUSTER`) and asks the next endpoint. A client of the old cluster is served by the new one, and remembers that one.

use dancu_proto::CLUSTER_ID;
use parking_lot::RwLock;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

/// What a client knows of it; clones of the client share it.
#[derive(Debug, Default)]
pub(super) struct KnownCluster(RwLock<Option<MetadataValue<Ascii>>>);

impl KnownCluster {
    /// Names the cluster in a call.
    pub fn name(&self, call: &mut MetadataMap) {
        if let Some(id) = &*self.0.read() {
            call.insert(CLUSTER_ID, id.clone());
        }
    }

    /// Notes the cluster of an answer. Earlier versions do not name theirs.
    pub fn learn(&self, answer: &MetadataMap) {
        let Some(id) = answer.get(CLUSTER_ID) else { return };
        // Written once for each cluster: all calls would wait for each other otherwise.
        if self.0.read().as_ref() != Some(id) {
            *self.0.write() = Some(id.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_cluster_is_named_in_calls() {
        let known = KnownCluster::default();
        let named = || {
            let mut call = MetadataMap::new();
            known.name(&mut call);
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
