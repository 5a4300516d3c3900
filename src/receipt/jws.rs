//! Signs and parses a JSON Web Signature (JWS, RFC 7515) in compact serialization. Only a minimal subset of the standard is
//! supported: Ed25519 is the only algorithm, and the header may contain neither keys nor critical extensions.

use base64::Engine as _;
use dancu_defects::{self as defect, Defect};
use ring::signature::{ED25519, Ed25519KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};

use super::{BASE64URL, Refused, TYPE};

const ALGORITHM: &str = "EdDSA";

/// The protected header. Unknown members are rejected, because they could change the meaning of the rest.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    alg: String,
    kid: String,
    typ: String,
}

/// Only the algorithm, from a header that may have any other members.
#[derive(Deserialize)]
struct Named {
    alg: String,
}

pub fn sign(pair: &Ed25519KeyPair, kid: &str, payload: &[u8]) -> String {
    let header = Header { alg: ALGORITHM.to_owned(), kid: kid.to_owned(), typ: TYPE.to_owned() };
    let header = serde_json::to_vec(&header).expect("three texts are JSON");
    // Base64 adds a third, and a signature has 86 characters.
    let mut text = String::with_capacity((header.len() + payload.len()) * 4 / 3 + 96);
    BASE64URL.encode_string(header, &mut text);
    text.push('.');
    BASE64URL.encode_string(payload, &mut text);
    let signature = pair.sign(text.as_bytes());
    text.push('.');
    BASE64URL.encode_string(signature, &mut text);
    text
}

/// The parts of a JWS, not verified yet.
pub struct Parts<'a> {
    /// The key id.
    pub kid: String,
    signed: &'a str,
    payload: Vec<u8>,
    signature: Vec<u8>,
}

impl<'a> Parts<'a> {
    /// Splits a JWS into its parts.
    ///
    /// # Errors
    /// When the JWS is malformed or uses another algorithm.
    pub fn of(jws: &'a str) -> Result<Self, Refused> {
        let malformed = |what: &str| Refused::Malformed(what.to_owned());
        let mut parts = jws.split('.');
        let (Some(header), Some(payload), Some(signature), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(malformed("a JWS has three parts separated by dots"));
        };
        let decoded = |part: &str, what: &str| {
            BASE64URL.decode(part).map_err(|_| malformed(&format!("{what} is not base64url")))
        };
        let header_bytes = decoded(header, "its header")?;
        let named: Named =
            serde_json::from_slice(&header_bytes).map_err(|_| malformed("its header names no algorithm"))?;
        if named.alg != ALGORITHM {
            return Err(Refused::WrongAlgorithm);
        }
        let found: Header = serde_json::from_slice(&header_bytes)
            .map_err(|_| malformed("its header has other members than alg, kid and typ"))?;
        if found.typ != TYPE {
            return Err(malformed("it is a token of another type"));
        }
        let signed = &jws[..header.len() + 1 + payload.len()];
        let payload = decoded(payload, "its payload")?;
        Ok(Self { kid: found.kid, signed, payload, signature: decoded(signature, "its signature")? })
    }

    /// Verifies the signature with this key and returns the payload.
    ///
    /// # Errors
    /// `WrongSignature`.
    pub fn verified(self, public_key: &[u8]) -> Result<Vec<u8>, Refused> {
        let key = UnparsedPublicKey::new(&ED25519, public_key);
        let verified = if defect::has(Defect::UnsignedReceipt) {
            Ok(())
        } else {
            key.verify(self.signed.as_bytes(), &self.signature)
        };
        verified.map(|()| self.payload).map_err(|_| Refused::WrongSignature)
    }
}
