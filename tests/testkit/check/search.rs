//! Searches for a linearization: an order of the calls in which each takes effect between its start and its end, and in which a
//! single register gives the observed responses. This is the algorithm of Wing and Gong (1993) with Lowe's memoization (2017),
//! which avoids exploring the same combination of linearized calls and register value twice.
//!
//! ```text
//! Scan the call and return events in time order:
//!   a call that is consistent with the register   -> linearize it: remove it and its return, and restart the scan
//!   a call that is not                            -> continue with the next event
//!   a return                                      -> its call should have been linearized by now: backtrack
//! ```
//!
//! A write with an unknown outcome has no return event: it may take effect at any time after its start, or never. The search
//! ignores calls that need not be linearizable, such as stale reads. It also ignores revisions, which the `versions` module
//! checks.

use std::collections::HashSet;

use super::history::{Answer, Call, NEVER, Operation};

/// The search of a key is abandoned beyond this many memoized states, which take a few hundred megabytes.
const MAX_STATES: usize = 400_000;

/// The result for one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A linearization exists.
    Linearizable,
    /// No linearization exists: this call cannot follow any order of the calls before it.
    Stuck(Operation),
    /// Unknown: there are too many concurrent calls.
    GaveUp,
}

/// Searches for a linearization of the calls on one key.
pub fn search(operations: &[Operation]) -> Finding {
    let calls: Vec<&Operation> = operations.iter().filter(|operation| matters(operation)).collect();
    Search::new(&calls).run()
}

/// Whether a call is relevant. A read that got no response provides no information and has no effect.
fn matters(operation: &Operation) -> bool {
    operation.is_linearizable() && (operation.writes().is_some() || operation.answer != Answer::Unknown)
}

/// The register's value after the call, or `None` if the response is inconsistent with the previous `value`. The value 0 means
/// that there is no record.
fn next(operation: &Operation, value: u64) -> Option<u64> {
    let kept = |holds: bool| holds.then_some(value);
    match (operation.call, operation.answer) {
        (Call::Create { value: new }, Answer::Wrote { .. } | Answer::Unknown) => (value == 0).then_some(new),
        (Call::Create { .. }, Answer::Taken) => kept(value != 0),
        (Call::Patch { value: new }, Answer::Wrote { .. } | Answer::Unknown) => (value != 0).then_some(new),
        (Call::PatchIf { value: new, found, .. }, Answer::Wrote { .. } | Answer::Unknown) => {
            (value == found).then_some(new)
        }
        (Call::PatchIf { found, .. }, Answer::Conflict { .. }) => kept(value != found && value != 0),
        (_, Answer::Absent { .. }) => kept(value == 0),
        (Call::Read, Answer::Saw { value: seen, .. }) => kept(value == seen),
        (Call::Verify { value: asked }, Answer::Verdict { matches, .. }) => {
            kept(value != 0 && (value == asked) == matches)
        }
        // All other combinations are impossible.
        _ => None,
    }
}

/// A call or return event in the linked list of remaining events.
#[derive(Clone, Copy)]
struct Entry {
    operation: usize,
    is_return: bool,
    before: usize,
    after: usize,
}

/// The list is circular: this entry is both its start and its end.
const END: usize = 0;

struct Search<'a> {
    calls: &'a [&'a Operation],
    list: Vec<Entry>,
    /// For each call, the list entries of its call and return events; `END` if it has no return.
    places: Vec<(usize, usize)>,
    /// The number of completed calls that are not linearized yet.
    waiting: usize,
    done: Vec<u64>,
    value: u64,
    /// The linearized calls, each with the value that preceded it.
    taken: Vec<(usize, u64)>,
    seen: HashSet<(Box<[u64]>, u64)>,
}

impl<'a> Search<'a> {
    fn new(calls: &'a [&'a Operation]) -> Self {
        let mut events: Vec<(u64, bool, usize)> = Vec::new();
        for (place, call) in calls.iter().enumerate() {
            events.push((call.start, false, place));
            if call.end != NEVER && call.answer != Answer::Unknown {
                events.push((call.end, true, place));
            }
        }
        // At equal times, calls sort before returns, so that the operations count as overlapping.
        events.sort_unstable();
        let waiting = events.iter().filter(|event| event.1).count();
        let mut list = vec![Entry { operation: 0, is_return: false, before: events.len(), after: END }];
        let mut places = vec![(END, END); calls.len()];
        for (_, is_return, operation) in events {
            let place = list.len();
            list[place - 1].after = place;
            list.push(Entry { operation, is_return, before: place - 1, after: END });
            let of_call = &mut places[operation];
            *(if is_return { &mut of_call.1 } else { &mut of_call.0 }) = place;
        }
        let done = vec![0; calls.len().div_ceil(64)];
        Self { calls, list, places, waiting, done, value: 0, taken: Vec::new(), seen: HashSet::new() }
    }

    fn run(mut self) -> Finding {
        let mut at = self.list[END].after;
        let mut furthest = (0, None);
        while self.waiting > 0 {
            if self.seen.len() > MAX_STATES {
                return Finding::GaveUp;
            }
            let entry = self.list[at];
            if !entry.is_return {
                at = match next(self.calls[entry.operation], self.value) {
                    Some(value) if self.take(entry.operation, value) => self.list[END].after,
                    _ => entry.after,
                };
                continue;
            }
            if furthest.1.is_none() || self.taken.len() > furthest.0 {
                furthest = (self.taken.len(), Some(entry.operation));
            }
            match self.backtrack() {
                Some(call) => at = self.list[call].after,
                None => {
                    let stuck = furthest.1.unwrap_or(entry.operation);
                    return Finding::Stuck(self.calls[stuck].clone());
                }
            }
        }
        Finding::Linearizable
    }

    /// Linearizes a call next, unless the resulting state has been visited before.
    fn take(&mut self, operation: usize, value: u64) -> bool {
        let (word, bit) = (operation / 64, 1 << (operation % 64));
        self.done[word] |= bit;
        if !self.seen.insert((self.done.clone().into(), value)) {
            self.done[word] &= !bit;
            return false;
        }
        let (call, end) = self.places[operation];
        self.unlink(call);
        if end != END {
            self.unlink(end);
            self.waiting -= 1;
        }
        self.taken.push((operation, self.value));
        self.value = value;
        true
    }

    /// Backtracks the last call and returns its entry.
    fn backtrack(&mut self) -> Option<usize> {
        let (operation, value) = self.taken.pop()?;
        self.value = value;
        self.done[operation / 64] &= !(1 << (operation % 64));
        let (call, end) = self.places[operation];
        if end != END {
            self.link(end);
            self.waiting += 1;
        }
        self.link(call);
        Some(call)
    }

    fn unlink(&mut self, place: usize) {
        let Entry { before, after, .. } = self.list[place];
        self.list[before].after = after;
        self.list[after].before = before;
    }

    /// Undoes `unlink`. Entries must be relinked in the reverse order of their removal.
    fn link(&mut self, place: usize) {
        let Entry { before, after, .. } = self.list[place];
        self.list[before].after = place;
        self.list[after].before = place;
    }
}
