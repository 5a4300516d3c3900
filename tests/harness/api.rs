//! Raw gRPC clients for a single node. They bypass the client library's retries, so a test sees every error that the node
//! returns.

use std::sync::Arc;

use dancu_proto::cluster::cluster_admin_client::ClusterAdminClient;
use dancu_proto::registry::audit_client::AuditClient;
use dancu_proto::registry::population_registry_client::PopulationRegistryClient;
use dancu_proto::registry::verification_client::VerificationClient;
use dancu_runtime::tls::Tls;
use tonic::transport::Channel;

use super::shown;

pub use dancu_testkit::requests::*;

fn channel(address: &str, tls: &Option<Arc<Tls>>) -> Channel {
    dancu_client::channel(address, tls.as_ref()).unwrap()
}

/// The service for records.
pub fn registry(address: &str) -> PopulationRegistryClient<Channel> {
    PopulationRegistryClient::new(channel(address, &shown().agency))
}

/// The service for verifications.
pub fn verification(address: &str) -> VerificationClient<Channel> {
    VerificationClient::new(channel(address, &shown().agency))
}

/// The service for the audit trail.
pub fn audit(address: &str) -> AuditClient<Channel> {
    AuditClient::new(channel(address, &shown().auditor))
}

/// The service for operators.
pub fn admin(address: &str) -> ClusterAdminClient<Channel> {
    ClusterAdminClient::new(channel(address, &shown().operator))
}
