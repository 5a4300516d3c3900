//! Fuzz targets for receipts and for the sets of public keys that verify them. See `dancu_node::testing::fuzz`.

use super::{Key, KeySet, Refused, check, thumbprint};

/// A set with one key that has signed nothing.
pub fn keys() -> KeySet {
    let public_key = vec![7; 32];
    let key = Key { kid: thumbprint(&public_key), public_key, node_id: 1, since_ms: 0, until_ms: None };
    KeySet { cluster_id: "a-cluster".to_owned(), keys: vec![key] }
}

/// Checks that arbitrary input is never accepted as a receipt, even if it has the id of a known key.
pub fn receipt(text: &str) {
    match check(text, &keys()) {
        Err(
            Refused::WrongSignature | Refused::UnknownKey | Refused::Malformed(_) | Refused::WrongAlgorithm,
        ) => {}
        other => panic!("a receipt that nobody signed: {other:?}"),
    }
}

/// Checks that any key set that parses survives a round trip.
pub fn key_set(text: &[u8]) {
    if let Ok(set) = KeySet::parse(text) {
        let again = KeySet::parse(set.to_json().to_string().as_bytes());
        assert_eq!(again.expect("its own encoding decodes"), set);
    }
}

/// Well-formed seed inputs for both targets.
pub fn seeds() -> Vec<(u8, Vec<u8>)> {
    let keys = keys();
    let header = format!(r#"{{"alg":"EdDSA","kid":"{}","typ":"{}"}}"#, keys.keys[0].kid, super::TYPE);
    let encoded = |text: &str| base64::Engine::encode(&base64::prelude::BASE64_URL_SAFE_NO_PAD, text);
    let receipt = format!("{}.{}.{}~WyJzIl0~", encoded(&header), encoded("{}"), encoded(&"s".repeat(64)));
    vec![(0, receipt.into_bytes()), (1, keys.to_json().to_string().into_bytes())]
}
