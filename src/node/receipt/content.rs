//! The content of a receipt: the payload of its JSON Web Signature (JWS).

use dancu_proto::registry::AttestedAnswer;
use serde::{Deserialize, Serialize};

use super::claim;

/// The signed payload, described in `receipt/mod.rs`. Unknown members are rejected, because they would be signed but
/// not understood.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Content {
    /// The format version.
    pub version: u32,
    /// The cluster id, repeated as the RFC 7519 issuer. Present since version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub iss: Option<String>,
    /// `time_ms` in whole seconds, as the RFC 7519 issue time. Present since version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub iat: Option<u64>,
    /// The cluster that served the request.
    pub cluster_id: String,
    /// The node that served the request.
    pub node_id: u64,
    /// The time of the response by that node's clock.
    pub time_ms: u64,
    /// The calling agency; empty without TLS.
    pub agency: String,
    /// The procedure code of the request.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub procedure: String,
    /// The revision of the read.
    pub revision: u64,
    /// The name of the read mode.
    pub consistency: String,
    /// An upper bound on the staleness of the read, in milliseconds.
    pub staleness_bound_ms: u32,
    /// Whether every verdict is a match.
    pub all_match: bool,
    /// One for each claim.
    pub verdicts: Vec<Disclosed>,
    /// The position of the response's audit record.
    pub audit: AuditPosition,
    /// The hashes of the disclosures that apply to the whole response, in ascending order.
    #[serde(rename = "_sd")]
    pub hashes: Vec<String>,
    /// The algorithm of the hashes.
    #[serde(rename = "_sd_alg")]
    pub hash: String,
}

impl Content {
    /// Returns `iss` and `iat`, which repeat other members for JOSE libraries. Version 1 has neither.
    pub(super) fn registered(version: u32, cluster_id: &str, time_ms: u64) -> (Option<String>, Option<u64>) {
        if version == 1 { (None, None) } else { (Some(cluster_id.to_owned()), Some(time_ms / 1000)) }
    }
}

/// The verdict on one claim, with enum values as strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disclosed {
    /// The attribute claimed.
    pub attribute: String,
    pub verdict: String,
    /// How closely the strings matched.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub strength: String,
    /// The precision at which dates were compared.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub precision: String,
    /// The hash of the claim's disclosure.
    #[serde(rename = "_sd")]
    pub hashes: [String; 1],
}

/// The position of a record in a node's audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuditPosition {
    pub node_id: u64,
    /// The position in its log.
    pub position: u64,
}

/// Converts the content of a receipt to its API message.
pub fn attested(content: &Content) -> AttestedAnswer {
    let verdict =
        |told: &Disclosed| claim::verdict([&told.attribute, &told.verdict, &told.strength, &told.precision]);
    AttestedAnswer {
        node_id: content.node_id,
        time_ms: content.time_ms,
        agency_id: content.agency.clone(),
        procedure_code: content.procedure.clone(),
        revision: content.revision,
        consistency: claim::consistency_of(&content.consistency).into(),
        staleness_bound_ms: content.staleness_bound_ms,
        all_match: content.all_match,
        verdicts: content.verdicts.iter().map(verdict).collect(),
        audit_node_id: content.audit.node_id,
        audit_position: content.audit.position,
    }
}
