//! Selective disclosure (RFC 9901). A receipt contains only salted hashes of personal values, so that its holder can reveal each
//! value separately.

use base64::Engine as _;
use dancu_sha256::Sha256;
use serde_json::Value;

use super::{BASE64URL, Refused};
use crate::storage::sealing::random;

/// The length of a salt, in bytes.
const SALT: usize = 16;

/// The name of the disclosure of the person's key.
pub const SUBJECT: &str = "subject";

/// The name of the disclosure of a claim.
pub const CLAIM: &str = "claim";

/// `_sd_alg`.
pub const HASH: &str = "sha-256";

/// A value prepared for disclosure.
pub struct Disclosure {
    /// The disclosure for the holder.
    pub text: String,
    /// Its hash for the receipt.
    pub hash: String,
}

/// Creates a disclosure with a random salt. Returns `None` if the system has no randomness, in which case nothing may be signed.
pub fn salted(name: &str, value: Value) -> Option<Disclosure> {
    let salt = random::<SALT>().ok()?;
    let parts = Value::from(vec![Value::from(BASE64URL.encode(salt)), Value::from(name), value]);
    let text = BASE64URL.encode(parts.to_string());
    Some(Disclosure { hash: hash(&text), text })
}

/// The hash of a disclosure's text.
pub fn hash(text: &str) -> String {
    BASE64URL.encode(Sha256::digest(text))
}

/// A value that the receipt's holder has disclosed.
#[derive(Clone, PartialEq, Eq)]
pub struct Opened {
    /// Its name: `subject`, `request_sha256`, `record_revision`, `claim`, or one of [`Content::values`](super::Content).
    pub name: String,
    pub value: Value,
    /// The zero-based index of the verdict that it belongs to, or `None` if it applies to the whole response.
    pub verdict: Option<usize>,
}

impl std::fmt::Debug for Opened {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The value is personal data.
        f.debug_struct("Opened")
            .field("name", &self.name)
            .field("verdict", &self.verdict)
            .finish_non_exhaustive()
    }
}

/// Decodes the disclosures of a receipt, except for its claims. This verifies nothing: use it only on a receipt that a node has
/// found valid.
pub fn disclosed_values(receipt: &str) -> Vec<Opened> {
    let decoded = receipt.trim().split('~').skip(1).filter_map(|text| opened(text, None).ok());
    decoded.filter(|opened| opened.name != CLAIM).collect()
}

/// Decodes the name and value of a disclosure.
///
/// # Errors
/// `WrongDisclosure` when it is malformed. This can happen even though its hash matches, if the signer created it that way.
pub fn opened(text: &str, verdict: Option<usize>) -> Result<Opened, Refused> {
    let bytes = BASE64URL.decode(text).ok();
    let parts = bytes.and_then(|bytes| serde_json::from_slice::<(String, String, Value)>(&bytes).ok());
    let (_, name, value) = parts.ok_or(Refused::WrongDisclosure)?;
    Ok(Opened { name, value, verdict })
}
