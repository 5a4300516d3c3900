//! Checkers of histories: whether a single register could have given the answers that clients got for a record.
//!
//! ```text
//! history    calls and answers, and their text form: one call a line
//! versions   uses the revisions in the answers: O(n log n), names the violated rule
//! search     Wing and Gong's search with Lowe's memoization, without revisions: the cross-check
//! window     truncates checked histories, so that long runs need little memory
//! restored   divides the history of a register that was restored from a backup
//! growth     detects leaks
//! tests      both on the histories in fixtures/, good and bad
//! ```
//!
//! Each key is checked separately, because linearizability is local (Herlihy and Wing 1990, theorem 1). The two
//! checkers share only the history. `versions` uses more information, the revision in each answer, and covers every
//! kind of call. `search` only uses values, so that wrong revisions from dancu cannot mislead it.
//!
//! Deliberately absent: events that concern several people. Each history is about one record.

pub mod growth;
pub mod history;
pub mod restored;
pub mod search;
#[cfg(test)]
mod tests;
pub mod versions;
pub mod window;

use history::Operation;
use search::Finding;

/// The result of both checkers for the history of one record.
#[derive(Debug, Default)]
pub struct Judgement {
    /// The violation, if there is one.
    pub broken: Option<String>,
    /// The search was abandoned, so that only `versions` has checked the history.
    pub gave_up: bool,
}

/// Runs both checkers.
pub fn judge(operations: &[Operation]) -> Judgement {
    let broken = versions::check(operations).first().map(ToString::to_string);
    match search::search(operations) {
        Finding::Linearizable => Judgement { broken, gave_up: false },
        Finding::Stuck(at) => {
            let stuck = || format!("no order of the calls explains {at}");
            Judgement { broken: broken.or_else(|| Some(stuck())), gave_up: false }
        }
        Finding::GaveUp => Judgement { broken, gave_up: true },
    }
}
