//! Budgets of an agency: wrong claims about a person, and calls a day.
//!
//! Each distinct wrong claim of an agency about a person counts once; repeating it reveals nothing new. After one wrong
//! claim more than the budget allows, all verifications of that person fail for this agency, right or wrong, until the
//! window ends or an operator resets the budget. If only wrong claims failed, an answer would reveal that the claim is
//! right. Correct claims do not count, and agencies do not affect each other.

use dancu_proto::registry::{Agency, Claim, GuessBudget, HouseholdRole};
use dancu_proto::store::{CallsRow, GuessRow};
use dancu_sha256::Sha256;
use prost::Message;

/// Default number of wrong claims about one person, for licences that do not set one.
const GUESSES: u32 = 10;

/// The window of the budget: 30 days.
pub const GUESS_WINDOW_MS: u64 = 30 * DAY_MS;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The number of wrong claims about one person that an agency may make.
pub fn guesses_of(agency: &Agency) -> usize {
    let guesses = if agency.guesses_per_person == 0 { GUESSES } else { agency.guesses_per_person };
    guesses as usize
}

/// When the wrong claims in a row expire.
pub fn until_ms(row: &GuessRow) -> u64 {
    row.since_ms.saturating_add(GUESS_WINDOW_MS)
}

/// The row, unless its wrong claims have expired.
pub fn live(row: Option<GuessRow>, now_ms: u64) -> Option<GuessRow> {
    row.filter(|row| now_ms < until_ms(row) && *row != GuessRow::default())
}

/// The remaining budget.
pub fn left(row: &GuessRow, budget: usize) -> GuessBudget {
    let left = if row.spent { 0 } else { budget.saturating_sub(row.claims.len()) };
    GuessBudget { left: u32::try_from(left).unwrap_or(u32::MAX), until_ms: until_ms(row) }
}

/// The row after these wrong claims, and whether they exceed the budget. `None`: the row does not change.
pub fn charge(row: Option<GuessRow>, claims: &[u64], budget: usize, now_ms: u64) -> (Option<GuessRow>, bool) {
    let before = live(row, now_ms).unwrap_or(GuessRow { since_ms: now_ms, ..GuessRow::default() });
    let mut row = before.clone();
    for claim in claims {
        if !row.claims.contains(claim) {
            if row.claims.len() >= budget {
                row.spent = true;
                break;
            }
            row.claims.push(*claim);
        }
    }
    let spent = row.spent;
    ((row != before).then_some(row), spent)
}

/// A digest of a wrong claim about a person. It does not depend on the required strength.
pub fn digest_of(uid: u64, claim: &Claim) -> u64 {
    first_of(uid, &Claim { required_strength: 0, ..claim.clone() }.encode_to_vec())
}

/// A digest of the wrong claim that two people live together in these roles.
pub fn digest_of_household(uid: u64, other: u64, roles: [HouseholdRole; 2]) -> u64 {
    let roles = roles.map(|role| role as u8);
    first_of(uid, &[b"household", &other.to_be_bytes()[..], &roles].concat())
}

/// A digest of a refused write that concerns a person: see [`super::refusal::Attempt::claim`].
pub fn digest_of_write(uid: u64, claim: &[u8]) -> u64 {
    first_of(uid, &[b"write", claim].concat())
}

fn first_of(uid: u64, text: &[u8]) -> u64 {
    let mut hash = Sha256::new();
    hash.update(uid.to_be_bytes());
    hash.update(text);
    let bytes: [u8; 32] = hash.finalize();
    bytes.first_chunk().map_or(0, |first| u64::from_be_bytes(*first))
}

/// The row after this many more calls, how many of them are granted, and until when the grant is valid.
pub fn reserve(row: Option<CallsRow>, calls: u64, quota: u64, now_ms: u64) -> (CallsRow, u64, u64) {
    let day = now_ms / DAY_MS;
    let before = row.filter(|row| row.day == day).map_or(0, |row| row.calls);
    let granted = calls.min(quota.saturating_sub(before));
    (CallsRow { day, calls: before + granted }, granted, (day + 1) * DAY_MS)
}
