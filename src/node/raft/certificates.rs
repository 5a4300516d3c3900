//! Reports when the certificates of a node's listeners expire.

use std::sync::Arc;

use dancu_proto::cluster::CertificateStatus;
use dancu_runtime::tls::{Tls, TrustDomain};

use crate::raft::node::Node;

impl Node {
    /// The expiry time of each certificate and of its CA.
    pub(super) fn certificates(&self) -> Vec<CertificateStatus> {
        let shown = [(TrustDomain::Clients, self.client_tls.get()), (TrustDomain::Peers, self.tls.as_ref())];
        let status = |(circle, tls): (TrustDomain, Option<&Arc<Tls>>)| {
            let ends = tls?.ends();
            Some(CertificateStatus {
                listener: circle.name().to_owned(),
                ends_ms: ends.certificate.saturating_mul(1000),
                authority_ends_ms: ends.authority.saturating_mul(1000),
            })
        };
        shown.into_iter().filter_map(status).collect()
    }
}
