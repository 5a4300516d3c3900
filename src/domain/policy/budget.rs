//! Two limits on an agency: its guess budget for each person, and its daily quota of calls.
//!
//! The *guess budget* is the number of failed verification attempts that an agency may make about one person within a time
//! window. It keeps the agency from discovering a stored value by guessing. Submitting the same wrong value again does not count,
//! because it reveals nothing new. Correct values do not count either. Each agency has its own budgets.
//!
//! Once an agency exceeds the budget, all of its verifications of that person fail until the time window ends or an operator
//! resets the budget. Verifications of correct values must fail too. Otherwise a successful response would reveal that the value
//! is correct.
//!
//! An operator can also lift all attempts of a period, for example after a check of a damaged list. That may concern millions of
//! people, so it rewrites none of their rows. The period is stored once, and [`without_lifted`] applies it whenever a row is read.

use dancu_proto::registry::{Agency, Claim, GuessBudget, HouseholdRole, LiftedPeriod};
use dancu_proto::store::{CallsRow, GuessRow};
use dancu_sha256::Sha256;
use prost::Message;

use crate::rows::{PolicyKey, RowKey, stored_as};

/// The default guess budget per person, for agencies that do not set one.
const DEFAULT_GUESSES: u32 = 10;

/// The window of the budget: 30 days.
pub const GUESS_WINDOW_MS: u64 = 30 * DAY_MS;

/// The uid under which an agency's lifted periods are stored. No person has it.
pub const EVERYONE: u64 = 0;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// An agency's failed verification attempts for one person, or its lifted periods for [`EVERYONE`].
#[doc(hidden)]
pub struct GuessesKey<'a> {
    pub agency: &'a str,
    pub uid: u64,
}

impl RowKey for GuessesKey<'_> {
    stored_as!(Guesses(GuessRow));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::Guesses(self.agency.to_owned(), self.uid)
    }
}

/// The calls that an agency has reserved, by the agency's ID.
#[doc(hidden)]
pub struct CallsKey<'a>(pub &'a str);

impl RowKey for CallsKey<'_> {
    stored_as!(Calls(CallsRow));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::Calls(self.0.to_owned())
    }
}

/// How much of a daily share a restricted node has used.
#[doc(hidden)]
pub struct ShareKey<'a> {
    pub node_id: u64,
    pub share: &'a str,
}

impl RowKey for ShareKey<'_> {
    stored_as!(Calls(CallsRow));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::Share(self.node_id, self.share.to_owned())
    }
}

/// The number of failed verification attempts that an agency may make for one person.
pub fn guesses_of(agency: &Agency) -> usize {
    let guesses = if agency.guesses_per_person == 0 { DEFAULT_GUESSES } else { agency.guesses_per_person };
    guesses as usize
}

/// The time at which the failed attempts in a row expire.
pub fn until_ms(row: &GuessRow) -> u64 {
    row.since_ms.saturating_add(GUESS_WINDOW_MS)
}

/// Returns the row unless it is empty or its failed attempts have expired.
pub fn live(row: Option<GuessRow>, now_ms: u64) -> Option<GuessRow> {
    row.filter(|row| now_ms < until_ms(row) && *row != GuessRow::default())
}

/// The remaining budget.
pub fn left(row: &GuessRow, budget: usize) -> GuessBudget {
    let left = if row.spent { 0 } else { budget.saturating_sub(row.claims.len()) };
    GuessBudget { left: u32::try_from(left).unwrap_or(u32::MAX), until_ms: until_ms(row) }
}

/// Charges the digests of wrong claims to a row. Returns the new row (`None` if unchanged) and whether the budget is exceeded.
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

/// The number of attempts in a row, including the one that exceeded the budget.
fn attempts(row: &GuessRow) -> usize {
    row.claims.len() + usize::from(row.spent)
}

/// The earliest time, from `now_ms` on, that follows all lifted periods. Commands can share a timestamp, and an attempt that follows
/// a lift must count.
fn after_lifts(lifted: &[LiftedPeriod], now_ms: u64) -> u64 {
    lifted.iter().map(|period| period.until_ms).fold(now_ms, u64::max)
}

/// Records the time of the attempts that [`charge`] added to the row `before`.
pub fn date_attempts(row: &mut GuessRow, before: Option<GuessRow>, lifted: &[LiftedPeriod], now_ms: u64) {
    row.times_ms.resize(live(before, now_ms).as_ref().map_or(0, attempts), row.since_ms);
    row.times_ms.resize(attempts(row), after_lifts(lifted, now_ms));
}

/// Removes the attempts that were made in a lifted period. If there is one, the budget is no longer exceeded.
pub fn without_lifted(row: GuessRow, lifted: &[LiftedPeriod]) -> Option<GuessRow> {
    let time = |attempt: usize| row.times_ms.get(attempt).copied().unwrap_or(row.since_ms);
    let counts = |attempt: &usize| {
        !lifted.iter().any(|period| (period.from_ms..period.until_ms).contains(&time(*attempt)))
    };
    if (0..attempts(&row)).all(|attempt| counts(&attempt)) {
        return Some(row);
    }
    let kept = (0..row.claims.len()).filter(counts).map(|attempt| (row.claims[attempt], time(attempt)));
    let (claims, times_ms): (Vec<_>, Vec<_>) = kept.unzip();
    (!claims.is_empty()).then(|| GuessRow { since_ms: row.since_ms, claims, times_ms, ..GuessRow::default() })
}

/// Adds a period, which ends now at the latest, and drops the periods that no longer matter. Returns `None` if the period is empty.
pub fn lift(lifted: &[LiftedPeriod], asked: LiftedPeriod, now_ms: u64) -> Option<Vec<LiftedPeriod>> {
    let latest = after_lifts(lifted, now_ms).saturating_add(1);
    let until_ms = if asked.until_ms == 0 { latest } else { asked.until_ms.min(latest) };
    let new = LiftedPeriod { until_ms, ..asked };
    let covers = |outer: &LiftedPeriod, inner: &LiftedPeriod| {
        outer.from_ms <= inner.from_ms && inner.until_ms <= outer.until_ms
    };
    if new.from_ms >= until_ms {
        return None;
    }
    if lifted.iter().any(|old| covers(old, &new)) {
        return Some(lifted.to_vec());
    }
    let matters =
        |old: &LiftedPeriod| now_ms < old.until_ms.saturating_add(GUESS_WINDOW_MS) && !covers(&new, old);
    Some(lifted.iter().copied().filter(matters).chain([new]).collect())
}

/// A digest of a wrong claim about a person. It does not depend on the required strength.
pub fn digest_of(uid: u64, claim: &Claim) -> u64 {
    truncated_hash(
        uid,
        &Claim { required_strength: 0, weakest_permitted: false, ..claim.clone() }.encode_to_vec(),
    )
}

/// A digest of the wrong claim that two people live together in these roles.
pub fn digest_of_household(uid: u64, other: u64, roles: [HouseholdRole; 2]) -> u64 {
    let roles = roles.map(|role| role as u8);
    truncated_hash(uid, &[b"household", &other.to_be_bytes()[..], &roles].concat())
}

/// A digest of a rejected write that concerns a person. See [`super::refusal::Attempt::claim`].
pub fn digest_of_write(uid: u64, claim: &[u8]) -> u64 {
    truncated_hash(uid, &[b"write", claim].concat())
}

fn truncated_hash(uid: u64, text: &[u8]) -> u64 {
    let mut hash = Sha256::new();
    hash.update(uid.to_be_bytes());
    hash.update(text);
    let bytes: [u8; 32] = hash.finalize();
    bytes.first_chunk().map_or(0, |first| u64::from_be_bytes(*first))
}

/// Reserves calls from the daily quota. Returns the new row, the number of calls granted, and the time at which they expire.
pub fn reserve(row: Option<CallsRow>, calls: u64, quota: u64, now_ms: u64) -> (CallsRow, u64, u64) {
    let day = now_ms / DAY_MS;
    let before = row.filter(|row| row.day == day).map_or(0, |row| row.calls);
    let granted = calls.min(quota.saturating_sub(before));
    (CallsRow { day, calls: before + granted }, granted, (day + 1) * DAY_MS)
}
