//! Receipts: signed answers to verifications, which can be shown to third parties and verified without dancu.
//!
//! ```text
//! Verify { receipt } ─> answer ─> its audit record is durable ─> position ─> Signer::sign ─> JWS ─┐
//!                                                                                              ├─ Receipt
//! key, request, record_revision, claims ─ each with a salt ─> disclosures ─> hashes in the JWS ┘
//! ```
//!
//! A receipt is an SD-JWT (RFC 9901): `JWS~DISCLOSURE~..~`. The JWS (compact, RFC 7515) has the header
//! `{"alg":"EdDSA","kid":"..","typ":"dancu-receipt+sd-jwt"}`. Its payload is a JSON object:
//!
//! | member | content |
//! |---|---|
//! | `version` | 2; version 1 lacks `iss` and `iat`, and is used while a member of the cluster supports no other |
//! | `iss`, `iat` | the registered claims of RFC 7519, for JOSE libraries: `cluster_id`, and `time_ms` in whole seconds |
//! | `cluster_id`, `node_id`, `time_ms` | the answering node, and the time by its clock, in milliseconds since 1970 |
//! | `agency`, `procedure` | the agency in the certificate; the procedure code, if the request has one |
//! | `revision`, `consistency`, `staleness_bound_ms` | the position and freshness of the read: as in `ResponseMeta` |
//! | `all_match`, `verdicts` | the codes, in the order of the claims: `attribute`, `verdict`, `strength`, `precision` |
//! | `audit` | `node_id` and `position` of this answer's audit record: `dancu audit prove NODE/POSITION` |
//! | `_sd`, also in each of `verdicts` | hashes of disclosures; `_sd_alg` names SHA-256 |
//!
//! A **disclosure** is base64url of `["SALT", "NAME", VALUE]`, and its hash is base64url of SHA-256 over exactly these
//! characters, so no canonical form is needed. The salt has 16 random bytes: without it, anyone with the JWS could find the
//! number by trying all 12-digit ones. There is one disclosure for `subject` (the key by which the person was requested), one
//! for `request_sha256`, one for `record_revision` (which would reveal that two receipts concern the same person), and one
//! `claim` for each verdict. The receipt's holder passes on those that a third party may see. `request_sha256` covers the
//! protobuf of the `VerifyRequest` as understood by the node: context, subject and options in this order, without `receipt`,
//! each message with its fields in the order of their numbers and without default values.
//!
//! RFC 9864 has a newer name for EdDSA with this curve, `Ed25519`, but most libraries support only the older one.
//!
//! **Keys.** Each node has its own key (Ed25519, `DATA/receipts/key`), which never leaves the node. The cluster must accept the
//! public half before the first receipt, and stores all keys ever used with their periods of use. `kid` is the thumbprint of
//! RFC 7638. Every node publishes all keys at [`KEYS_PATH`]. A receipt with a time outside of its key's period is
//! invalid. One within the period stays valid forever, even after the key was replaced or the node has left.
//!
//! | file | contents |
//! |---|---|
//! | `jws` | signing and strict parsing of a JWS |
//! | `keys` | the set of public keys: JWKS |
//! | `content` | the payload of a receipt |
//! | `disclosure` | salted values |
//! | `claim` | claims as JSON, words of enums |
//! | `draft` | making a receipt from a request and its answer |
//! | `signer` | this node's key |
//! | `check` | verification of receipts |
//!
//! Deliberately absent: marking a key as stolen from some time on. A thief can sign with any time in the key's period, so no
//! time would help. What does help is the audit record that each receipt names: for a forged receipt there is no such record.

mod check;
mod claim;
mod content;
mod disclosure;
mod draft;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod jws;
mod keys;
mod signer;
#[cfg(test)]
mod tests;

pub use check::{Checked, Refused, check};
pub use content::{AuditPosition, Content, Disclosed, attested};
pub use disclosure::Opened;
pub use draft::{Answered, Draft};
pub use keys::{Key, KeySet, thumbprint};
pub use signer::{Keyring, Signer};

/// The path at which each node publishes the keys, at its listener for clients and at the one for operators.
pub const KEYS_PATH: &str = "/.well-known/jwks.json";

/// Maximum size of a receipt to verify, disclosures included, in bytes.
pub const MAX_BYTES: usize = 64 << 10;

/// The header's `typ`.
const TYPE: &str = "dancu-receipt+sd-jwt";

/// The version in use once all members support it.
const VERSION: u32 = 2;

/// Strict base64url without padding: every value has exactly one encoding.
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64URL;
