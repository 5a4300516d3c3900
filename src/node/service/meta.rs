//! Builds the `ResponseMeta` of a response. It identifies the cluster and the node that served the request, and states the
//! revision and the consistency level of the response.

use dancu_domain::matching::PROFILE;
use dancu_proto::registry::{Consistency, ResponseMeta};

use super::call::Call;
use super::read::AuthorizedView;

impl Call {
    /// The metadata for a write that left the registry at `revision`. `record_revision` is 0 unless the write is about
    /// one person.
    pub(super) fn meta_of_write(&self, revision: u64, record_revision: u64) -> ResponseMeta {
        let about = self.shared.node.about();
        ResponseMeta {
            cluster_id: about.cluster_id,
            revision,
            record_revision,
            consistency_served: Consistency::Unspecified.into(),
            staleness_bound_ms: 0,
            served_by: about.name,
            raft_term: about.term,
            normalization_profile: PROFILE.to_owned(),
        }
    }

    /// The metadata for a read from `view`. `record_revision` is 0 unless the read is about one person.
    pub(super) fn meta_of_read(&self, view: &AuthorizedView, record_revision: u64) -> ResponseMeta {
        ResponseMeta {
            consistency_served: view.served.into(),
            staleness_bound_ms: view.staleness_bound_ms,
            ..self.meta_of_write(view.revision(), view.permissions().known(record_revision))
        }
    }
}
