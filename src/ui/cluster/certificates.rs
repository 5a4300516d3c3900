//! Reads the expiry times of a node's certificates from its status.

use dancu_proto::cluster::{CertificateStatus, NodeStatus};
use dancu_runtime::machine::now_ms;
use dancu_runtime::tls::{Ends, Expiring, Notice, TrustDomain, date};
use serde_json::{Value, json};

/// The certificates of a node, as JSON.
pub fn status_json(node: &NodeStatus) -> Value {
    let one = |one: &CertificateStatus| {
        json!({
            "listener": one.listener,
            "ends": date(one.ends_ms / 1000),
            "authority_ends": date(one.authority_ends_ms / 1000),
        })
    };
    node.certificates.iter().map(one).collect()
}

/// Notices about certificates that expire soon or have expired.
pub fn notices(node: &NodeStatus) -> Vec<Notice> {
    let now = now_ms() / 1000;
    ends(node).flat_map(|(circle, ends)| ends.notices(circle, now)).collect()
}

/// Like [`notices`], but returns structured data: the listener, what expires, and when, in milliseconds since the Unix epoch.
pub fn due(node: &NodeStatus, now_ms: u64) -> impl Iterator<Item = (TrustDomain, Expiring, u64)> {
    let due = move |(circle, ends): (TrustDomain, Ends)| {
        ends.due(now_ms / 1000).map(move |(what, ends)| (circle, what, ends * 1000))
    };
    ends(node).flat_map(due)
}

pub fn ends(node: &NodeStatus) -> impl Iterator<Item = (TrustDomain, Ends)> {
    node.certificates.iter().map(|one| {
        let ends = Ends { certificate: one.ends_ms / 1000, authority: one.authority_ends_ms / 1000 };
        let circle =
            if one.listener == TrustDomain::Peers.name() { TrustDomain::Peers } else { TrustDomain::Clients };
        (circle, ends)
    })
}
