//! Receipts: signed verification results that can be shown to third parties and verified without dancu.
//!
//! ```text
//! Verify { receipt } ─> response ─> the position of its audit record ─> Signer::sign ─> JWS ───────┐
//!                                                                                                  ├─ Receipt
//! key, request, record_revision, claims ─ each with a salt ─> disclosures, hashed into the JWS ────┘
//! ```
//!
//! Like any response, one with a receipt is sent only after its audit record is durable.
//!
//! A receipt is an SD-JWT (RFC 9901): `JWS~DISCLOSURE~..~`. The JWS (compact, RFC 7515) has the header
//! `{"alg":"EdDSA","kid":"..","typ":"dancu-receipt+sd-jwt"}`. Its payload is a JSON object:
//!
//! | member | content |
//! |---|---|
//! | `version` | 2. Version 1 lacks `iss` and `iat`, and is issued while any member of the cluster supports only that. |
//! | `iss`, `iat` | the registered claims of RFC 7519, for JOSE libraries: `cluster_id`, and `time_ms` in whole seconds |
//! | `cluster_id`, `node_id`, `time_ms` | the serving node, and the time by its clock in milliseconds since 1970 |
//! | `agency`, `procedure` | the agency in the certificate; the procedure code, if the request has one |
//! | `revision`, `consistency`, `staleness_bound_ms` | the position and freshness of the read, as in `ResponseMeta` |
//! | `all_match`, `verdicts` | the codes, in the order of the claims: `attribute`, `verdict`, `strength`, `precision` |
//! | `audit` | the `node_id` and `position` of the response's audit record, for `dancu audit prove NODE/POSITION` |
//! | `_sd`, also in each of `verdicts` | hashes of disclosures; `_sd_alg` names SHA-256 |
//!
//! A **disclosure** is the base64url encoding of `["SALT", "NAME", VALUE]`. Its hash is the base64url encoding of the SHA-256
//! of exactly those characters, so no canonical form is needed. The salt has 16 random bytes. Without it, anyone who has the
//! JWS could recover a personal id by trying all 12-digit numbers. The receipt's holder passes on only the disclosures that a
//! third party may see. A receipt has these:
//!
//! * `subject`: the key by which the person was looked up.
//! * `request_sha256`: the hash of the `VerifyRequest` as the node understood it, encoded as protobuf. It covers context, subject
//!   and options, in that order, but not `receipt`. Each message has its fields in field number order and omits default values.
//! * `record_revision`, which is hidden because it would reveal that two receipts are about the same person.
//! * One `claim` for each verdict.
//!
//! RFC 9864 has a newer name for EdDSA with this curve, `Ed25519`, but most libraries support only the older one.
//!
//! **Keys.** Each node has its own Ed25519 key (`DATA/receipts/key`), and the private key never leaves the node. The cluster must
//! accept the public key before the node issues its first receipt, and it stores every key ever used with its validity period.
//! `kid` is the RFC 7638 thumbprint. Every node publishes all keys at [`KEYS_PATH`]. A receipt whose time is outside its key's
//! period is invalid. A receipt within the period stays valid forever, even after the key is rotated or the node is removed.
//!
//! | module | responsibility |
//! |---|---|
//! | `jws` | signs and strictly parses a JWS |
//! | `keys` | the set of public keys (JWKS) |
//! | `content` | the payload of a receipt |
//! | `disclosure` | salted values |
//! | `claim` | encodes claims as JSON and enum values as strings |
//! | `draft` | builds a receipt from a request and its response |
//! | `signer` | this node's signing key |
//! | `check` | verifies receipts |
//!
//! Deliberately absent: marking a key as compromised from a given time. An attacker with the key can backdate a receipt to
//! any time in the key's period, so a cutoff would not help. The defense is the audit record that each receipt refers to,
//! because a forged receipt has no such record.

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

/// The path at which each node publishes the keys, on both its client listener and its HTTP listener for operators.
pub const KEYS_PATH: &str = "/.well-known/jwks.json";

/// Maximum size of a receipt to verify, disclosures included, in bytes.
pub const MAX_BYTES: usize = 64 << 10;

/// The header's `typ`.
const TYPE: &str = "dancu-receipt+sd-jwt";

/// The receipt version that is issued once all members support it.
const VERSION: u32 = 2;

/// Strict base64url without padding: every value has exactly one encoding.
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64URL;
