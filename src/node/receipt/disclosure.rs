//! Disclosures (RFC 9901): values with salted hashes in the receipt, so that each can be shown separately.

use base64::Engine as _;
use dancu_sha256::Sha256;
use serde_json::Value;

use super::{BASE64URL, Refused};
use crate::storage::sealing::random;

/// Number of random bytes before each value.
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

/// Salts a value. `None` when the system provides no random numbers; nothing may be signed then.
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

/// A value shown by the receipt's holder.
#[derive(Clone, PartialEq, Eq)]
pub struct Opened {
    /// Its name: `subject`, `request_sha256`, `record_revision` or `claim`.
    pub name: String,
    pub value: Value,
    /// The position of the verdict to which it belongs, from 0; `None` when it concerns the whole answer.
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

/// Name and value of a disclosure.
///
/// # Errors
/// `WrongDisclosure` when it has another form. Its hash may still match, if the signer made it that way.
pub fn opened(text: &str, verdict: Option<usize>) -> Result<Opened, Refused> {
    let bytes = BASE64URL.decode(text).ok();
    let parts = bytes.and_then(|bytes| serde_json::from_slice::<(String, String, Value)>(&bytes).ok());
    let (_, name, value) = parts.ok_or(Refused::WrongDisclosure)?;
    Ok(Opened { name, value, verdict })
}
