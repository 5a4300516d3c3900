//! Verifies receipts. This needs only the receipt and the cluster's public keys. Malformed input never causes a panic.

use std::collections::BTreeMap;

use dancu_proto::registry::ReceiptVerdict;

use super::content::Content;
use super::disclosure::{self, CLAIM, HASH, SUBJECT};
use super::jws::Parts;
use super::keys::KeySet;
use super::opened::{self, Opened};
use super::{MAX_BYTES, VERSION};

/// The reason why a receipt is not valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// The text is not a receipt.
    #[error("this is not a receipt: {0}")]
    Malformed(String),
    /// The algorithm is "none", a shared-secret algorithm, or one for another key type.
    #[error("it is not signed with EdDSA, the only algorithm of receipts")]
    WrongAlgorithm,
    /// The key set does not have the key.
    #[error("no node of this cluster has, or had, the key named in it")]
    UnknownKey,
    /// The receipt was edited, or signed by someone else.
    #[error("the signature does not match the content and the named key")]
    WrongSignature,
    /// One node signed it on behalf of another.
    #[error("it names another node or cluster than the one that signed it")]
    WrongSigner,
    /// The receipt's time is outside of the period in which the key was in use.
    #[error("its time is outside of the period in which its key was in use")]
    OutsidePeriod,
    /// A disclosure does not belong to this receipt, or occurs twice.
    #[error("a disclosure does not belong to it, or occurs twice")]
    WrongDisclosure,
    /// The receipt was issued by a newer release.
    #[error("its version is unknown to this program")]
    UnknownVersion,
}

impl Refused {
    /// The verdict in the API.
    pub fn verdict(&self) -> ReceiptVerdict {
        match self {
            Self::Malformed(_) => ReceiptVerdict::Malformed,
            Self::WrongAlgorithm => ReceiptVerdict::WrongAlgorithm,
            Self::UnknownKey => ReceiptVerdict::UnknownKey,
            Self::WrongSignature => ReceiptVerdict::WrongSignature,
            Self::WrongSigner => ReceiptVerdict::WrongSigner,
            Self::OutsidePeriod => ReceiptVerdict::OutsidePeriod,
            Self::WrongDisclosure => ReceiptVerdict::WrongDisclosure,
            Self::UnknownVersion => ReceiptVerdict::UnknownVersion,
        }
    }
}

/// A valid receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checked {
    /// The key that signed it.
    pub kid: String,
    pub content: Content,
    /// The disclosures that were presented, decoded and in their original order.
    pub opened: Vec<Opened>,
}

impl Checked {
    /// Returns the parts that the receipt does not reveal because their disclosures were removed, such as `subject`, `claims[0]`
    /// and `birth_date`.
    pub fn missing(&self) -> Vec<String> {
        let is_open = |name: &str, verdict: Option<usize>| {
            self.opened.iter().any(|opened| opened.name == name && opened.verdict == verdict)
        };
        let subject = (!is_open(SUBJECT, None)).then(|| SUBJECT.to_owned());
        let claims = (0..self.content.verdicts.len()).filter(|place| !is_open(CLAIM, Some(*place)));
        let values = self.content.values.iter().filter(|name| !is_open(name, None)).cloned();
        subject.into_iter().chain(claims.map(|place| format!("claims[{place}]"))).chain(values).collect()
    }
}

/// Verifies a receipt, with or without disclosures, with the keys of its cluster.
///
/// # Errors
/// The reason why it is not valid.
pub fn check(receipt: &str, keys: &KeySet) -> Result<Checked, Refused> {
    if receipt.len() > MAX_BYTES {
        return Err(Refused::Malformed(format!("it is larger than {MAX_BYTES} bytes")));
    }
    let mut parts = receipt.trim().split('~');
    let jws = Parts::of(parts.next().unwrap_or_default())?;
    let kid = jws.kid.clone();
    let key = keys.named(&kid).ok_or(Refused::UnknownKey)?;
    let payload = jws.verified(&key.public_key)?;
    let content = parse_content(&payload)?;
    if content.cluster_id != keys.cluster_id || content.node_id != key.node_id {
        return Err(Refused::WrongSigner);
    }
    if !key.is_for(content.time_ms) {
        return Err(Refused::OutsidePeriod);
    }
    let disclosures: Vec<&str> = parts.collect();
    let disclosures = match disclosures.split_last() {
        Some((&"", before)) => before,
        // A bare JWS, without the first "~".
        None => &[],
        Some(_) => {
            let why = "every disclosure must end with \"~\", including the last one (RFC 9901): cut it after a \"~\"";
            return Err(Refused::Malformed(why.to_owned()));
        }
    };
    let opened = opened(&content, disclosures)?;
    Ok(Checked { kid, content, opened })
}

fn parse_content(payload: &[u8]) -> Result<Content, Refused> {
    /// The member that every version has.
    #[derive(serde::Deserialize)]
    struct Versioned {
        version: u32,
    }
    let malformed = |_| Refused::Malformed("its content is not that of a receipt".to_owned());
    let Versioned { version } = serde_json::from_slice(payload).map_err(malformed)?;
    if !(1..=VERSION).contains(&version) {
        return Err(Refused::UnknownVersion);
    }
    let content: Content = serde_json::from_slice(payload).map_err(malformed)?;
    let registered = Content::registered(version, &content.cluster_id, content.time_ms);
    if (&content.iss, &content.iat) != (&registered.0, &registered.1) {
        return Err(Refused::Malformed("its iss and iat differ from its cluster and its time".to_owned()));
    }
    if !content.fits_its_version() {
        return Err(Refused::Malformed("its members are not those of its version".to_owned()));
    }
    if content.hash == HASH { Ok(content) } else { Err(Refused::UnknownVersion) }
}

/// Matches each disclosure to a hash in the receipt, using each hash at most once.
fn opened(content: &Content, disclosures: &[&str]) -> Result<Vec<Opened>, Refused> {
    let whole = content.hashes.iter().map(|hash| (hash.clone(), None));
    let of_verdicts =
        content.verdicts.iter().enumerate().map(|(place, told)| (told.hashes[0].clone(), Some(place)));
    let mut closed: BTreeMap<String, Option<usize>> = whole.chain(of_verdicts).collect();
    let open = |text: &&str| {
        let verdict = closed.remove(&disclosure::hash(text)).ok_or(Refused::WrongDisclosure)?;
        opened::opened(text, verdict)
    };
    disclosures.iter().map(open).collect()
}
