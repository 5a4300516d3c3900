//! Tokens are pseudonyms for people. Each token is valid for only one agency, and is the person's uid (internal record id)
//! encrypted with that agency's key. In this definition, `||` is concatenation:
//!
//! ```text
//! tag    = first 8 bytes of HMAC-SHA-256(key, 0x00 || uid)
//! hidden = uid XOR first 8 bytes of HMAC-SHA-256(key, 0x01 || tag)
//! token  = "person_" || base32(tag || hidden)      Crockford's base 32, which gives 26 letters and digits
//! ```
//!
//! This is deterministic authenticated encryption in the style of SIV (Rogaway and Shrimpton, 2006). Because it is deterministic,
//! an agency always gets the same token for a person. The registry stores only one key for each agency, and no tokens.
//!
//! A forged token is accepted with a probability of 2^-64 for each attempt. If two people have the same tag, their tokens reveal
//! the XOR of their uids. Among n people, the probability of such a pair is n² / 2^65, which is 3 % for a billion people.
//!
//! Tokens are case-insensitive. O is read as 0, and I and L are read as 1.
//!
//! # Key life cycle
//!
//! The leader generates the key when a policy first permits the agency to use tokens (the TOKEN operation). Later policy changes
//! keep the key, so that a mistake in a policy does not permanently invalidate the tokens that the agency has stored. While none
//! of the agency's policies permits TOKEN, its tokens are rejected, and they work again once the permission is restored. The key
//! is deleted by the change that removes the agency's last policy.
//!
//! # Token-only agencies
//!
//! An agency is *token-only* if it has a token key and none of its policies permits reading personal ids (the 12-digit national
//! numbers). It stays token-only when it loses the TOKEN operation, because removing a permission must never grant anything. These
//! restrictions apply to it:
//!
//! * Its requests must not contain uids, because uids are sequential and easy to guess.
//! * Responses to it omit uids and the revision numbers of records. These values are the same for all agencies, so two agencies
//!   could use them to find out which of their tokens refer to the same person.

use std::collections::BTreeSet;
use std::fmt;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::json::TOKEN_PREFIX;
use dancu_proto::registry::{Agency, ErrorReason, Operation, PersonField, Rejection};
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::{PolicyRow, TokenKeyRow};
use ring::hmac::{self, HMAC_SHA256};

use super::{Compiled, Permissions, Policies, PolicyKey};

/// The length in bytes of a key, and of the entropy from which a command derives keys.
pub const KEY_BYTES: usize = 32;

/// The number of base 32 digits after the prefix, enough for 128 bits.
const DIGITS: usize = 26;

const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

/// The first byte of the HMAC input, which separates the two uses of the key.
const TAG: u8 = 0;
const MASK: u8 = 1;

/// The key of an agency's tokens.
#[derive(Clone, PartialEq)]
pub(super) struct TokenKey([u8; KEY_BYTES]);

impl fmt::Debug for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenKey(redacted)")
    }
}

impl TokenKey {
    /// The key in a row; `None` once it was deleted.
    pub fn of(stored: &[u8]) -> Option<Self> {
        stored.try_into().ok().map(Self)
    }

    /// The token of a person.
    pub fn token(&self, uid: u64) -> String {
        let key = hmac::Key::new(HMAC_SHA256, &self.0);
        let tag = truncated_hmac(&key, TAG, uid);
        encode(u128::from(tag) << 64 | u128::from(uid ^ truncated_hmac(&key, MASK, tag)))
    }

    /// Decodes a token to a uid. Returns `None` if the token was not created with this key.
    pub fn uid(&self, token: &str) -> Option<u64> {
        let bits = read(token)?;
        let (tag, hidden) = ((bits >> 64) as u64, bits as u64);
        let key = hmac::Key::new(HMAC_SHA256, &self.0);
        let uid = hidden ^ truncated_hmac(&key, MASK, tag);
        // Comparing the tags as integers takes the same time regardless of where they differ.
        (truncated_hmac(&key, TAG, uid) == tag).then_some(uid)
    }
}

/// Derives an agency's token key from the entropy of a command. One command may derive keys for several agencies.
///
/// # Errors
/// `FIELD_INVALID` for a command without entropy for keys.
pub(super) fn draw(entropy: &[u8], agency_id: &str) -> Result<Vec<u8>, Rejection> {
    if entropy.len() != KEY_BYTES {
        let detail = api::CommandEntropyRequired { count: KEY_BYTES };
        return Err(reject(ErrorReason::FieldInvalid, "entropy", detail));
    }
    let entropy = hmac::Key::new(HMAC_SHA256, entropy);
    Ok(hmac::sign(&entropy, agency_id.as_bytes()).as_ref().to_vec())
}

fn truncated_hmac(key: &hmac::Key, what: u8, number: u64) -> u64 {
    let [a, b, c, d, e, f, g, h] = number.to_be_bytes();
    let hash = hmac::sign(key, &[what, a, b, c, d, e, f, g, h]);
    hash.as_ref().first_chunk().map_or(0, |first| u64::from_be_bytes(*first))
}

fn encode(bits: u128) -> String {
    let digits = (0..DIGITS).rev().map(|place| ALPHABET[(bits >> (5 * place) & 31) as usize]);
    TOKEN_PREFIX.chars().chain(digits.map(char::from)).collect()
}

fn read(token: &str) -> Option<u128> {
    let (prefix, digits) = token.split_at_checked(TOKEN_PREFIX.len())?;
    if !prefix.eq_ignore_ascii_case(TOKEN_PREFIX) || digits.len() != DIGITS {
        return None;
    }
    digits.bytes().try_fold(0_u128, |bits, letter| {
        let letter = match letter.to_ascii_lowercase() {
            b'o' => b'0',
            b'i' | b'l' => b'1',
            letter => letter,
        };
        let digit = ALPHABET.iter().position(|known| *known == letter)?;
        // 26 digits can hold 130 bits, two more than a token, so check for overflow.
        Some(bits.checked_mul(32)? | digit as u128)
    })
}

impl Compiled {
    fn gives_tokens(&self) -> bool {
        self.permits.operations.has(Operation::Token)
    }
}

impl Policies {
    /// The rows that replace these keys with those of `newest`.
    #[deprecated(note = "a restore compares the stored rows, which also record deleted keys")]
    pub fn token_keys_as_in(&self, newest: &Self) -> Vec<(PolicyKey, PolicyRow)> {
        let agencies: BTreeSet<&String> = self.token_keys.keys().chain(newest.token_keys.keys()).collect();
        let differs = |agency: &&String| self.token_keys.get(*agency) != newest.token_keys.get(*agency);
        let row = |agency: &String| {
            let key = newest.token_keys.get(agency).map_or_else(Vec::new, |key| key.0.to_vec()).into();
            let row = Row::TokenKey(TokenKeyRow { agency_id: agency.clone(), key, changed_at_ms: 0 });
            (PolicyKey::TokenKey(agency.clone()), PolicyRow { row: Some(row) })
        };
        agencies.into_iter().filter(differs).map(row).collect()
    }

    fn policies_of<'a>(&'a self, agency: &'a Agency) -> impl Iterator<Item = &'a Compiled> {
        agency.policies.iter().filter_map(|name| self.policies.get(name)).map(AsRef::as_ref)
    }

    /// Whether a change of policies must give the agency a key.
    pub(super) fn lacks_token_key(&self, agency: &Agency) -> bool {
        !self.has_token_key(agency) && self.policies_of(agency).any(Compiled::gives_tokens)
    }

    /// Whether the agency has a key, in use or not.
    pub(super) fn has_token_key(&self, agency: &Agency) -> bool {
        self.token_keys.contains_key(&agency.agency_id)
    }

    /// The agency's token key, provided that one of its policies permits tokens.
    fn token_key(&self, agency: &Agency) -> Option<&TokenKey> {
        let key = self.token_keys.get(&agency.agency_id)?;
        self.policies_of(agency).any(Compiled::gives_tokens).then_some(key)
    }

    /// Whether the agency has a token key and none of its policies permits reading personal ids. Such an agency never sees uids.
    pub fn knows_by_tokens_alone(&self, agency: &Agency) -> bool {
        let reads_numbers = |policy: &Compiled| policy.permits.read.has(PersonField::PersonalId);
        self.has_token_key(agency) && !self.policies_of(agency).any(reads_numbers)
    }

    /// The calling agency's token for a person. Empty if the call's permissions do not include tokens.
    pub fn token(&self, uid: u64, permissions: &Permissions) -> String {
        let agency = permissions.agency().filter(|_| permissions.does(Operation::Token));
        agency.and_then(|agency| self.token_key(agency)).map(|key| key.token(uid)).unwrap_or_default()
    }

    /// Resolves a token to a uid. Callers that are not agencies, such as auditors, may use the tokens of any agency.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND` if the token is not one of the caller's. The message is the same whatever is wrong with the token.
    pub fn uid_of(&self, token: &str, permissions: &Permissions, at: &str) -> Result<u64, Rejection> {
        let uid = match permissions.agency() {
            Some(agency) => self.token_key(agency).and_then(|key| key.uid(token)),
            None => {
                self.agencies().filter_map(|agency| self.token_key(agency)).find_map(|key| key.uid(token))
            }
        };
        let detail = api::TOKEN_NOT_FOUND;
        uid.ok_or_else(|| reject(ErrorReason::PersonNotFound, at, detail))
    }
}

#[cfg(test)]
mod tests {
    use dancu_testkit::seeds::random_cases;
    use proptest::prelude::*;

    use super::*;

    fn key(seed: &str) -> TokenKey {
        TokenKey::of(&draw(&[7; KEY_BYTES], seed).unwrap()).unwrap()
    }

    proptest! {
        #![proptest_config(random_cases())]

        #[test]
        fn token_leads_to_its_person_for_its_agency_alone(uid: u64, other: u64) {
            let (shop, bank) = (key("SHOP01"), key("BANK01"));
            let token = shop.token(uid);
            prop_assert_eq!(shop.uid(&token), Some(uid));
            prop_assert_eq!(shop.uid(&token.to_uppercase()), Some(uid));
            prop_assert_eq!(bank.uid(&token), None);
            prop_assert_ne!(bank.token(uid), token.clone());
            prop_assert_eq!(shop.token(other) == token, other == uid);
        }

        #[test]
        fn each_wrong_letter_makes_a_token_invalid(uid: u64, letter in "[ -~]") {
            let (shop, letter) = (key("SHOP01"), letter.as_bytes()[0]);
            let token = shop.token(uid);
            for place in 0..token.len() {
                let mut changed = token.clone().into_bytes();
                changed[place] = letter;
                let changed = String::from_utf8(changed).unwrap();
                let is_same = read(&changed) == read(&token);
                prop_assert_eq!(shop.uid(&changed), is_same.then_some(uid), "{}", changed);
            }
        }

        #[test]
        fn any_text_can_be_tried(text: String) {
            prop_assert_eq!(key("SHOP01").uid(&text), None);
            prop_assert_eq!(key("SHOP01").uid(&format!("{TOKEN_PREFIX}{text}")), None);
        }
    }

    /// Agencies store tokens, so later releases must generate the same ones.
    #[test]
    fn token_format_is_stable() {
        let key = TokenKey([1; KEY_BYTES]);
        assert_eq!(
            [1, u64::MAX].map(|uid| key.token(uid)),
            ["person_1z5y25amdvxtwdq8r1dd1w3g96", "person_0apfkzfqh85k6f3wh9nthcmaps"]
        );
        assert_eq!(encode(0), "person_00000000000000000000000000");
        assert_eq!(encode(u128::MAX), "person_7zzzzzzzzzzzzzzzzzzzzzzzzz");
        assert_eq!(read("PERSON_0000000000000000000000000L"), Some(1));
        for wrong in ["", "person_", "person_8zzzzzzzzzzzzzzzzzzzzzzzzz", "person_0000000000000000000000000u"]
        {
            assert_eq!(read(wrong), None, "{wrong}");
        }
        assert_eq!(format!("{key:?}"), "TokenKey(redacted)");
    }
}
