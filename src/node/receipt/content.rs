//! The content of a receipt: the payload of its JWS.

use dancu_proto::registry::AttestedAnswer;
use serde::{Deserialize, Serialize};

use super::claim;

/// See the table in the folder's `mod.rs`. Unknown members are refused, because they would be signed but not understood.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Content {
    /// The format version.
    pub version: u32,
    /// The cluster again, as the issuer defined in RFC 7519; since version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub iss: Option<String>,
    /// `time_ms` in whole seconds, as the time of issue defined in RFC 7519; since version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub iat: Option<u64>,
    /// The cluster that answered.
    pub cluster_id: String,
    /// The node that answered.
    pub node_id: u64,
    /// The time of the answer by that node's clock.
    pub time_ms: u64,
    /// The calling agency; empty without TLS.
    pub agency: String,
    /// The procedure code of the request.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub procedure: String,
    /// The revision of the read.
    pub revision: u64,
    /// The read mode, as a word.
    pub consistency: String,
    /// Upper bound of the answer's age in milliseconds.
    pub staleness_bound_ms: u32,
    /// Whether every verdict is a match.
    pub all_match: bool,
    /// One for each claim.
    pub verdicts: Vec<Disclosed>,
    /// The position of this answer's audit record.
    pub audit: AuditPosition,
    /// Hashes of the disclosures that concern the whole answer, in ascending order.
    #[serde(rename = "_sd")]
    pub hashes: Vec<String>,
    /// The algorithm of the hashes.
    #[serde(rename = "_sd_alg")]
    pub hash: String,
}

impl Content {
    /// The members that repeat others for JOSE libraries, as far as the version has them.
    pub(super) fn registered(version: u32, cluster_id: &str, time_ms: u64) -> (Option<String>, Option<u64>) {
        if version == 1 { (None, None) } else { (Some(cluster_id.to_owned()), Some(time_ms / 1000)) }
    }
}

/// The verdict on one claim, in words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disclosed {
    /// The attribute claimed.
    pub attribute: String,
    pub verdict: String,
    /// How closely texts agree.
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

/// The content of a receipt in the form of the API.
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
