//! Selective disclosure (RFC 9901). A receipt contains only salted hashes of personal values, so that its holder can reveal each
//! value separately.

use base64::Engine as _;
use dancu_sha256::Sha256;
use serde_json::Value;

use super::BASE64URL;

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

/// Creates a disclosure. The salt must be random.
pub fn salted(salt: [u8; SALT], name: &str, value: Value) -> Disclosure {
    let parts = serde_json::to_vec(&(BASE64URL.encode(salt), name, value)).expect("a value is JSON");
    let text = BASE64URL.encode(parts);
    Disclosure { hash: hash(&text), text }
}

/// The hash of a disclosure's text.
pub fn hash(text: &str) -> String {
    BASE64URL.encode(Sha256::digest(text))
}
