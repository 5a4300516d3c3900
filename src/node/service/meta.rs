//! Metadata of responses.

use dancu_domain::matching::PROFILE;
use dancu_proto::registry::{Consistency, ResponseMeta};

use super::call::Call;
use super::read::LicensedView;

impl Call {
    /// For a write that made, or found, `revision`. `record_revision` is 0 when the write does not concern a single person.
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

    /// For a read of `view`. `record_revision` is 0 when the read does not concern a single person.
    pub(super) fn meta_of_read(&self, view: &LicensedView, record_revision: u64) -> ResponseMeta {
        ResponseMeta {
            consistency_served: view.served.into(),
            staleness_bound_ms: view.staleness_bound_ms,
            ..self.meta_of_write(view.revision(), view.licence().known(record_revision))
        }
    }
}
