//! Builds and signs a receipt. An [`Issuer`] exists before the read, an [`Unsigned`] receipt after it, and the signature comes
//! last, because it covers the position of the audit record.

use std::cell::RefCell;

use dancu_domain::level;
use dancu_proto::json::word;
use dancu_proto::registry::{Caveat, Receipt, ResponseMeta, VerificationOutcome};
use dancu_sha256::{Sha256, hex};
use serde_json::json;

use super::disclosure::{self, CLAIM, HASH, SUBJECT};
use super::statement::{Attestable, Statement};
use super::{AuditPosition, Content, Disclosed, MAX_BYTES, Signer, VERIFY, VERSION, claim};
use crate::storage::sealing::random;

/// The largest receipt that the releases before receipt version 3 verify.
const EARLIER_MAX_BYTES: usize = 64 << 10;

/// An upper bound on the size of a JWS without its payload: the header, the signature and the separators.
const ENVELOPE_BYTES: usize = 256;

/// Enough for the payload of a typical verification.
const PAYLOAD_BYTES: usize = 1280;

/// What the payload has in place of the audit record's position: the longest one, so that the size check holds for the real one.
const UNKNOWN_POSITION: &[u8] = b"18446744073709551615}";

/// Why a receipt cannot be issued.
#[derive(Debug, PartialEq, Eq)]
pub enum NotIssued {
    /// At this cluster version, some nodes could not verify a receipt for this method.
    ClusterVersion { current: u32 },
    /// The receipt would be too large to verify.
    TooLarge { max_bytes: usize },
    /// The system has no randomness for the salts.
    NoRandomness,
}

/// Returns the newest receipt version that all nodes of a cluster version can verify, apart from the one for outcomes.
///
/// # Errors
/// If that version cannot attest the method.
pub fn version_for(method: &str, cluster_version: u32) -> Result<u32, NotIssued> {
    match cluster_version {
        level::VERSION_4.. => Ok(3),
        current if method != VERIFY => Err(NotIssued::ClusterVersion { current }),
        0 => Ok(1),
        _ => Ok(2),
    }
}

/// A new salt from the system's generator. One system call provides many, because it costs far more than their bytes.
fn salt() -> Option<[u8; 16]> {
    thread_local! {
        static UNUSED: RefCell<Vec<[u8; 16]>> = const { RefCell::new(Vec::new()) };
    }
    UNUSED.with_borrow_mut(|unused| {
        if unused.is_empty() {
            unused.extend_from_slice(random::<2048>().ok()?.as_chunks().0);
        }
        unused.pop()
    })
}

/// The parts of a receipt that are known when the request arrives.
pub struct Issuer {
    signer: Signer,
    method: &'static str,
    agency: String,
    procedure: String,
    request_sha256: String,
}

/// A receipt that lacks only the position of its audit record and its signature.
pub struct Unsigned {
    signer: Signer,
    /// The JSON of its [`Content`].
    payload: Vec<u8>,
    disclosures: Vec<String>,
}

impl Issuer {
    /// Begins a receipt for a request whose `receipt` flag has been cleared. The receipt's time is that of `signer`.
    pub fn new<Q: Attestable>(signer: Signer, request: &Q, agency: &str) -> Self {
        Self {
            signer,
            method: Q::METHOD,
            agency: agency.to_owned(),
            procedure: request.context().map(|context| context.procedure_code.clone()).unwrap_or_default(),
            request_sha256: hex(&Sha256::digest(request.encode_to_vec())),
        }
    }

    /// Builds the receipt for a statement.
    ///
    /// # Errors
    /// See [`NotIssued`].
    pub fn attest(self, statement: Statement<'_>, cluster_version: u32) -> Result<Unsigned, NotIssued> {
        let Self { signer, method, agency, procedure, request_sha256 } = self;
        // The receipts of reads keep their version, which more programs can verify.
        let has_outcome =
            cluster_version >= level::VERSION_6 && statement.outcome != VerificationOutcome::Unspecified;
        let version = if has_outcome { VERSION } else { version_for(method, cluster_version)? };
        let absent = ResponseMeta::default();
        let meta = statement.meta.unwrap_or(&absent);
        let caveats = statement.caveats.iter().filter_map(|it| Caveat::try_from(*it).ok());
        let mut disclosures = Vec::with_capacity(8);
        let mut disclose = |name: &str, value| {
            let disclosure = disclosure::salted(salt().ok_or(NotIssued::NoRandomness)?, name, value);
            disclosures.push(disclosure.text);
            Ok::<_, NotIssued>(disclosure.hash)
        };
        let mut hashes = vec![
            disclose(SUBJECT, json!(statement.subject))?,
            disclose("request_sha256", request_sha256.into())?,
            disclose("record_revision", json!(meta.record_revision))?,
        ];
        let mut verdicts = Vec::new();
        for (verdict, claimed) in statement.verdicts.iter().zip(statement.claims) {
            let under_review = verdict.under_review;
            let [attribute, verdict, strength, precision] = claim::words(verdict);
            let hashes = [disclose(CLAIM, claim::claimed(claimed))?];
            verdicts.push(Disclosed { attribute, verdict, strength, precision, under_review, hashes });
        }
        let mut values = Vec::new();
        // Programs that verify the earlier versions of `Verify` expect no further values.
        for (name, value) in statement.values.into_iter().filter(|_| has_outcome || method != VERIFY) {
            hashes.push(disclose(&name, value)?);
            values.push(name);
        }
        // Sorted, so that their order reveals nothing.
        hashes.sort();
        let (iss, iat) = Content::registered(version, &signer.cluster_id, signer.time_ms);
        // Older nodes reject members that they do not know.
        let since_version_3 = |text: &str| if version >= 3 { text.to_owned() } else { String::new() };
        let content = Content {
            version,
            iss,
            iat,
            cluster_id: signer.cluster_id.clone(),
            node_id: signer.node_id,
            time_ms: signer.time_ms,
            agency,
            procedure,
            method: since_version_3(method),
            revision: meta.revision,
            consistency: claim::consistency(meta.consistency_served),
            staleness_bound_ms: meta.staleness_bound_ms,
            standing: since_version_3(word(statement.standing)),
            other_standing: word(statement.other_standing).to_owned(),
            result: statement.result.to_owned(),
            caveats: if version >= 3 { caveats.map(|it| word(it).to_owned()).collect() } else { Vec::new() },
            outcome: if has_outcome { word(statement.outcome).to_owned() } else { String::new() },
            all_match: statement.all_match,
            verdicts,
            values,
            audit: AuditPosition { node_id: signer.node_id, position: u64::MAX },
            hashes,
            hash: HASH.to_owned(),
        };
        Unsigned::new(signer, &content, disclosures)
    }
}

impl Unsigned {
    fn new(signer: Signer, content: &Content, disclosures: Vec<String>) -> Result<Self, NotIssued> {
        let max_bytes = if content.version >= 3 { MAX_BYTES } else { EARLIER_MAX_BYTES };
        let mut payload = Vec::with_capacity(PAYLOAD_BYTES);
        serde_json::to_writer(&mut payload, content).expect("texts and numbers are JSON");
        let disclosed: usize = disclosures.iter().map(|text| text.len() + 1).sum();
        if ENVELOPE_BYTES + (payload.len() * 4).div_ceil(3) + disclosed > max_bytes {
            return Err(NotIssued::TooLarge { max_bytes });
        }
        Ok(Self { signer, payload, disclosures })
    }

    /// Signs the receipt. `position` is the position of the audit record in the node's log.
    pub fn sign(self, position: u64) -> Receipt {
        let Self { signer, mut payload, disclosures } = self;
        // Only hashes follow the position, so no text of the caller can be taken for it.
        let at = payload.windows(UNKNOWN_POSITION.len()).rposition(|part| part == UNKNOWN_POSITION);
        let at = at.expect("every payload has a position");
        payload.splice(at..at + UNKNOWN_POSITION.len() - 1, position.to_string().into_bytes());
        Receipt { jws: signer.sign(&payload), disclosures }
    }
}
