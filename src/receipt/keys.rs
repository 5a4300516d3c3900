//! The public keys that verify each node's receipts, with their validity periods. They are published as a JSON Web Key Set
//! (RFC 7517, RFC 8037):
//!
//! ```text
//! {"cluster_id": "..", "keys": [{"kty": "OKP", "crv": "Ed25519", "x": "..", "kid": "..", "use": "sig", "alg": "EdDSA",
//!                                "node_id": 4, "since_ms": 1764310000123, "until_ms": 1764400000456}, ..]}
//! ```
//!
//! `since_ms` and `until_ms` delimit the validity period, and `until_ms` is absent while the key is in use.
//!
//! The fields `since_ms`, `until_ms`, `cluster_id` and `node_id` are dancu's extensions. Adding them is safe because RFC 7517
//! requires readers to ignore unknown fields. A general-purpose JWT library therefore does not check the validity period. A
//! verifier that uses such a library must itself check that the receipt's time is within that period.

use base64::Engine as _;
use dancu_proto::store::ReceiptKeysRow;
use dancu_sha256::Sha256;
use serde::{Deserialize, Serialize};

use super::BASE64URL;

/// A node's public key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Key {
    /// Its id: the thumbprint.
    pub kid: String,
    /// Ed25519, 32 bytes.
    pub public_key: Vec<u8>,
    pub node_id: u64,
    /// The start of its validity period, inclusive.
    pub since_ms: u64,
    /// The end of its validity period, exclusive. `None` while the key is in use.
    pub until_ms: Option<u64>,
}

impl Key {
    /// True if this time is within the key's validity period.
    pub fn is_for(&self, time_ms: u64) -> bool {
        self.since_ms <= time_ms && self.until_ms.is_none_or(|until| time_ms < until)
    }
}

/// The keys of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySet {
    pub cluster_id: String,
    /// Ordered by node and time.
    pub keys: Vec<Key>,
}

/// A key as JSON.
#[derive(Serialize, Deserialize)]
struct Jwk {
    kty: String,
    crv: String,
    x: String,
    kid: String,
    #[serde(rename = "use")]
    usage: String,
    alg: String,
    node_id: u64,
    since_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    until_ms: Option<u64>,
}

#[derive(Serialize, Deserialize)]
struct Jwks {
    cluster_id: String,
    keys: Vec<Jwk>,
}

/// The thumbprint of an Ed25519 key (RFC 7638, RFC 8037): SHA-256 over its required members in their order, base64url.
pub fn thumbprint(public_key: &[u8]) -> String {
    let x = BASE64URL.encode(public_key);
    BASE64URL.encode(Sha256::digest(format!(r#"{{"crv":"Ed25519","kty":"OKP","x":"{x}"}}"#)))
}

impl KeySet {
    /// Builds the key set from the replicated rows.
    #[doc(hidden)]
    pub fn of(cluster_id: String, rows: Vec<(u64, ReceiptKeysRow)>) -> Self {
        let of_node = |(node_id, row): (u64, ReceiptKeysRow)| {
            row.keys.into_iter().map(move |key| Key {
                kid: thumbprint(&key.public_key),
                public_key: key.public_key.to_vec(),
                node_id,
                since_ms: key.since_ms,
                until_ms: Some(key.until_ms).filter(|until| *until != 0),
            })
        };
        Self { cluster_id, keys: rows.into_iter().flat_map(of_node).collect() }
    }

    /// The key with this id.
    pub fn named(&self, kid: &str) -> Option<&Key> {
        self.keys.iter().find(|key| key.kid == kid)
    }

    pub fn to_json(&self) -> serde_json::Value {
        let jwk = |key: &Key| Jwk {
            kty: "OKP".to_owned(),
            crv: "Ed25519".to_owned(),
            x: BASE64URL.encode(&key.public_key),
            kid: key.kid.clone(),
            usage: "sig".to_owned(),
            alg: "EdDSA".to_owned(),
            node_id: key.node_id,
            since_ms: key.since_ms,
            until_ms: key.until_ms,
        };
        let set = Jwks { cluster_id: self.cluster_id.clone(), keys: self.keys.iter().map(jwk).collect() };
        serde_json::to_value(set).expect("texts and numbers are JSON")
    }

    /// Parses the output of [`KeySet::to_json`].
    ///
    /// # Errors
    /// A description of the problem. Keys of another type, or whose id is not their thumbprint, are rejected.
    pub fn parse(text: &[u8]) -> Result<Self, String> {
        let set: Jwks = serde_json::from_slice(text).map_err(|error| error.to_string())?;
        let key = |jwk: Jwk| {
            let what = format!("the key {}", jwk.kid);
            if (jwk.kty.as_str(), jwk.crv.as_str()) != ("OKP", "Ed25519") {
                return Err(format!("{what} is not an Ed25519 key"));
            }
            let public_key = BASE64URL.decode(&jwk.x).map_err(|_| format!("{what}: x is not base64url"))?;
            if public_key.len() != 32 || thumbprint(&public_key) != jwk.kid {
                return Err(format!("{what}: its id is not its thumbprint"));
            }
            let Jwk { kid, node_id, since_ms, until_ms, .. } = jwk;
            Ok(Key { kid, public_key, node_id, since_ms, until_ms })
        };
        let keys = set.keys.into_iter().map(key).collect::<Result<_, _>>()?;
        Ok(Self { cluster_id: set.cluster_id, keys })
    }
}
