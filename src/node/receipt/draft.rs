//! Builds and signs a receipt from a verification request and its response.

use dancu_proto::registry::{Claim, Receipt, ResponseMeta, VerifyRequest, VerifyResponse};
use dancu_sha256::{Sha256, hex};
use prost::Message as _;
use serde_json::{Value, json};

use super::content::{AuditPosition, Content, Disclosed};
use super::disclosure::{self, CLAIM, Disclosure, HASH, SUBJECT};
use super::{Signer, VERSION, claim};

/// A receipt that has been prepared before its response exists.
pub struct Draft {
    signer: Signer,
    asked: VerifyRequest,
    agency: String,
}

/// The parts of a response that a receipt needs.
pub struct Answered<'a> {
    /// The response.
    pub response: &'a VerifyResponse,
    /// The position of the audit record in the node's log.
    pub position: u64,
    /// The [cluster version](dancu_domain::level) at the read. From cluster version 1, all members support receipt version 2.
    pub level: u32,
}

impl Draft {
    /// Prepares a receipt for a request by `agency`. The receipt's time is that of `signer`.
    pub fn of(signer: Signer, asked: &VerifyRequest, agency: &str) -> Self {
        // Clear the `receipt` flag, because it is not part of what the request asks.
        Self { signer, asked: VerifyRequest { receipt: false, ..asked.clone() }, agency: agency.to_owned() }
    }

    /// Signs the receipt for a response. Returns `None` if the system has no randomness.
    pub fn sign(self, answered: &Answered<'_>) -> Option<Receipt> {
        let Self { signer, asked, agency } = self;
        let absent = ResponseMeta::default();
        let meta = answered.response.meta.as_ref().unwrap_or(&absent);
        let subject = asked.subject.clone().unwrap_or_default();
        let whole = [
            disclosure::salted(SUBJECT, json!(subject.key))?,
            disclosure::salted("request_sha256", request_sha256(&asked))?,
            disclosure::salted("record_revision", Value::from(meta.record_revision))?,
        ];
        let salted = |claimed: &Claim| disclosure::salted(CLAIM, claim::claimed(claimed));
        let claims: Vec<Disclosure> = subject.claims.iter().map(salted).collect::<Option<_>>()?;

        let told = answered.response.verdicts.iter().zip(&claims).map(|(verdict, claimed)| {
            let [attribute, verdict, strength, precision] = claim::words(verdict);
            Disclosed { attribute, verdict, strength, precision, hashes: [claimed.hash.clone()] }
        });
        let mut hashes: Vec<String> = whole.iter().map(|disclosure| disclosure.hash.clone()).collect();
        // Sorted, so that their order reveals nothing.
        hashes.sort();
        let version = if answered.level == 0 { 1 } else { VERSION };
        let (iss, iat) = Content::registered(version, &signer.cluster_id, signer.time_ms);
        let content = Content {
            version,
            iss,
            iat,
            cluster_id: signer.cluster_id.clone(),
            node_id: signer.node_id,
            time_ms: signer.time_ms,
            agency,
            procedure: asked.context.map(|context| context.procedure_code).unwrap_or_default(),
            revision: meta.revision,
            consistency: claim::consistency(meta.consistency_served),
            staleness_bound_ms: meta.staleness_bound_ms,
            all_match: answered.response.all_match,
            verdicts: told.collect(),
            audit: AuditPosition { node_id: signer.node_id, position: answered.position },
            hashes,
            hash: HASH.to_owned(),
        };
        let disclosures = whole.into_iter().chain(claims).map(|disclosure| disclosure.text).collect();
        Some(Receipt { jws: signer.sign(&content), disclosures })
    }
}

/// Hashes the request as specified in `receipt/mod.rs`.
fn request_sha256(asked: &VerifyRequest) -> Value {
    Value::from(hex(&Sha256::digest(asked.encode_to_vec())))
}
