//! Decodes the disclosures that the holder of a receipt presents.

use base64::Engine as _;
use serde_json::Value;

use super::disclosure::CLAIM;
use super::{BASE64URL, Refused};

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
