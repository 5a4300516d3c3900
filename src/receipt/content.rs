//! The content of a receipt: the payload of its JSON Web Signature (JWS).

use dancu_proto::json::named;
use dancu_proto::registry::{AttestedAnswer, Standing, VerificationOutcome};
use serde::{Deserialize, Serialize};

use super::{VERIFY, claim};

/// The signed payload, described in `src/receipt/lib.rs`. Unknown members are rejected, because they would be
/// signed but not understood.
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
    /// The method whose response is attested. Present since version 3; earlier versions attest only `Verify`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub method: String,
    /// The revision of the read.
    pub revision: u64,
    /// The name of the read mode.
    pub consistency: String,
    /// An upper bound on the staleness of the read, in milliseconds.
    pub staleness_bound_ms: u32,
    /// The person's standing. Empty if the response did not disclose it, and always before version 3.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub standing: String,
    /// The other person's standing, for `VerifyHousehold`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub other_standing: String,
    /// The result of a method that has one besides its verdicts.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub result: String,
    /// `confirmed`, `needs_review` or `not_confirmed`. Present since version 4, which only verifications have.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub outcome: String,
    /// Limits of the result, such as [`ID_CANCELLED`](super::ID_CANCELLED). Present since version 3.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
    /// Whether the verification succeeded. False for reads.
    pub all_match: bool,
    /// One for each claim.
    pub verdicts: Vec<Disclosed>,
    /// The names of the method's other disclosures, such as the fields that were read. Present since version 3.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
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
    /// Whether the members that versions 3 and 4 added are as the version requires.
    pub(super) fn fits_its_version(&self) -> bool {
        if self.outcome.is_empty() == (self.version >= 4) {
            return false;
        }
        if self.version >= 3 {
            return !self.method.is_empty();
        }
        let added = [&self.method, &self.standing, &self.other_standing, &self.result];
        added.into_iter().all(String::is_empty) && self.values.is_empty() && self.caveats.is_empty()
    }

    /// Returns `iss` and `iat`, which repeat other members for JOSE libraries. Version 1 has neither.
    #[doc(hidden)]
    pub fn registered(version: u32, cluster_id: &str, time_ms: u64) -> (Option<String>, Option<u64>) {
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
    /// Whether the recorded value was under review.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub under_review: bool,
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
    let verdict = |told: &Disclosed| dancu_proto::registry::AttributeVerdict {
        under_review: told.under_review,
        ..claim::verdict([&told.attribute, &told.verdict, &told.strength, &told.precision])
    };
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
        method: if content.method.is_empty() { VERIFY.to_owned() } else { content.method.clone() },
        standing: named::<Standing>(&content.standing).unwrap_or_default().into(),
        other_standing: named::<Standing>(&content.other_standing).unwrap_or_default().into(),
        result: content.result.clone(),
        version: content.version,
        caveats: content.caveats.clone(),
        outcome: named::<VerificationOutcome>(&content.outcome).unwrap_or_default().into(),
    }
}
