//! Linearizability checkers. They determine whether a single read/write register could have produced the responses that clients
//! got for a record. A *history* is the list of all calls on one record, with their responses. There are two checkers, `versions`
//! and `search`.
//!
//! | Module | Purpose |
//! |---|---|
//! | `history` | Defines calls and responses, and their text form. |
//! | `versions` | Checks rules about the revision numbers in the responses, in O(n log n), and reports the violated rule. |
//! | `search` | Searches for a valid order of the calls (Wing and Gong's algorithm with Lowe's memoization), as a cross-check. |
//! | `window` | Truncates histories that have been checked, so that long runs need little memory. |
//! | `restored` | Adjusts a history for the writes that were lost in a restore from backup. |
//! | `growth` | Detects resource leaks. |
//! | `tests` | Runs both checkers on the good and bad histories in fixtures/. |
//!
//! Each record is checked separately, because a system is linearizable if each of its objects is linearizable (Herlihy and Wing
//! 1990, theorem 1). The two checkers have nothing in common except their input. `versions` uses both the values and the
//! revisions in the responses, and covers every kind of call. `search` uses only the values, so incorrect revisions cannot
//! mislead it.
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
    /// True if the search was abandoned, so that only `versions` has checked the history.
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
