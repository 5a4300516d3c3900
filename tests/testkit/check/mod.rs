//! Linearizability checkers. They decide whether a single read/write register could have produced the responses that clients got
//! for a record.
//!
//! ```text
//! history    calls and responses, and their text form
//! versions   checks rules on the revisions in the responses, in O(n log n), and reports the violated rule
//! search     Wing and Gong's search with Lowe's memoization; ignores revisions and serves as a cross-check
//! window     truncates checked histories, so that long runs need little memory
//! restored   adapts a history to a restore from backup
//! growth     detects resource leaks
//! tests      runs both checkers on the good and bad histories in fixtures/
//! ```
//!
//! Each key is checked separately, because linearizability is a local property (Herlihy and Wing 1990, theorem 1). The two
//! checkers share only the history. `versions` also uses the revision in each response, and covers every kind of call. `search`
//! uses only values, so incorrect revisions from dancu cannot mislead it.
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
