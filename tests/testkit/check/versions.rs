//! Checks a history of calls on one record, using the revision numbers in the responses. A response can contain two revisions:
//! that of the record, and that of the whole registry. Below, "revision" alone means the record's.
//!
//! Each rule detects one class of anomaly:
//!
//! - `stale`: If call A ended before call B started, B never returns an older revision than A. A read at a deposed leader would
//!   violate this.
//! - `not-newer`: If call A ended before write B started, B creates a newer revision than the one that A returned. Losing an
//!   acknowledged write would violate this.
//! - `two-values`: Each revision has only one value. Two simultaneous leaders would violate this.
//! - `two-revisions`: Each value has only one revision, because clients never write the same value twice. Applying a retried
//!   write twice would violate this.
//! - `never-written`: A returned value comes from a write that had already started and was not rejected. A dirty read would
//!   violate this.
//! - `condition`: If a conditional write succeeds, the record had no other revision between the expected one and the new one. If
//!   the write gets a conflict, the reported revision differs from the expected one. A lost update would violate this.
//! - `verdict`: A verification compares a claimed value with the record. It reports a match if and only if the record had that
//!   value at the returned revision. A torn read would violate this.
//! - `gap`: A read at a given registry revision reflects every write to the record up to that registry revision. An incomplete
//!   snapshot would violate this.
//! - `bound`: The data in a stale read is no older than the response says, and that age is within the limit in the request.
//!   Mixing up clocks would violate this.
//! - `at-least`: If a read asks for a minimum registry revision, the registry revision in the response is at least that high. A
//!   follower that does not wait to catch up would violate this.
//! - `as-of`: Reads as of the same point in time agree, and a read as of a later time never returns an older revision. A
//!   backdated write would violate this.
//! - `once`: A retried write returns its original response, and a record is created only once. Losing the stored responses to
//!   earlier requests would violate this.
//!
//! Every rule is checked by sorting, in O(n log n).

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Bound;

use super::history::{Answer, Call, Micros, Operation};

/// A rule of the table above.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    Stale,
    NotNewer,
    TwoValues,
    TwoRevisions,
    NeverWritten,
    Condition,
    Verdict,
    Gap,
    Bound,
    AtLeast,
    AsOf,
    Once,
}

impl Rule {
    /// Its name in the table.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stale => "stale",
            Self::NotNewer => "not-newer",
            Self::TwoValues => "two-values",
            Self::TwoRevisions => "two-revisions",
            Self::NeverWritten => "never-written",
            Self::Condition => "condition",
            Self::Verdict => "verdict",
            Self::Gap => "gap",
            Self::Bound => "bound",
            Self::AtLeast => "at-least",
            Self::AsOf => "as-of",
            Self::Once => "once",
        }
    }
}

/// A violated rule, with the calls that prove it.
#[derive(Clone, Debug)]
pub struct Violation {
    pub rule: Rule,
    pub shown_by: Vec<Operation>,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.rule.name())?;
        self.shown_by.iter().try_for_each(|operation| write!(f, "\n    {operation}"))
    }
}

/// All violations in the history of one key.
pub fn check(operations: &[Operation]) -> Vec<Violation> {
    let mut checker = Checker { operations, known: BTreeMap::new(), violations: Vec::new() };
    checker.revisions();
    checker.order();
    checker.instants();
    checker.operations.iter().for_each(|operation| checker.one(operation));
    checker.violations
}

struct Checker<'a> {
    operations: &'a [Operation],
    /// The value of each returned revision, with a call that returned it.
    known: BTreeMap<u64, (u64, &'a Operation)>,
    violations: Vec<Violation>,
}

impl<'a> Checker<'a> {
    fn broken(&mut self, rule: Rule, shown_by: &[&Operation]) {
        let shown_by = shown_by.iter().map(|&operation| operation.clone()).collect();
        self.violations.push(Violation { rule, shown_by });
    }

    /// Checks that each revision has one value, and that each value has one revision and a writer.
    fn revisions(&mut self) {
        let operations = self.operations;
        let writers: BTreeMap<u64, &Operation> =
            operations.iter().filter_map(|operation| Some((operation.writes()?, operation))).collect();
        let mut revisions: BTreeMap<u64, (u64, &Operation)> = BTreeMap::new();
        for operation in operations {
            let Some((revision, value)) = shown(operation) else { continue };
            let (known, by) = *self.known.entry(revision).or_insert((value, operation));
            if known != value {
                self.broken(Rule::TwoValues, &[by, operation]);
            }
            let (known, by) = *revisions.entry(value).or_insert((revision, operation));
            if known != revision {
                self.broken(Rule::TwoRevisions, &[by, operation]);
            }
            match writers.get(&value) {
                None => self.broken(Rule::NeverWritten, &[operation]),
                Some(writer) => {
                    let applied = matches!(writer.answer, Answer::Wrote { .. } | Answer::Unknown);
                    if !applied || operation.end < writer.start {
                        self.broken(Rule::NeverWritten, &[writer, operation]);
                    }
                }
            }
        }
    }

    /// Checks that later calls return no older revisions, and that later writes create newer ones.
    fn order(&mut self) {
        for (started, newest) in newest_before(self.operations, |operation| operation.start) {
            let Some(revision) = started.revision().filter(|_| started.is_linearizable()) else { continue };
            let Some(seen) = newest.revision() else { continue };
            let wrote = matches!(started.answer, Answer::Wrote { .. });
            if wrote && revision <= seen {
                self.broken(Rule::NotNewer, &[newest, started]);
            } else if revision < seen {
                self.broken(Rule::Stale, &[newest, started]);
            }
        }
        // A stale read may be as old as its reported bound, counted from the start of the call.
        let as_of = |operation: &Operation| operation.start.saturating_sub(within(operation) * 1000);
        for (started, newest) in newest_before(self.operations, as_of) {
            let is_stale = matches!(started.call, Call::Stale { .. });
            if is_stale && started.revision().is_some_and(|revision| Some(revision) < newest.revision()) {
                self.broken(Rule::Bound, &[newest, started]);
            }
        }
    }

    /// Checks that point-in-time reads are consistent and monotonic.
    fn instants(&mut self) {
        let instant = |operation: &'a Operation| match operation.call {
            Call::AsOf { instant_ms } => Some((instant_ms, operation.registry()?, operation)),
            _ => None,
        };
        let mut asked: Vec<_> = self.operations.iter().filter_map(instant).collect();
        asked.sort_by_key(|(instant_ms, at, _)| (*instant_ms, *at));
        for pair in asked.windows(2) {
            let [(first_ms, first_at, first), (second_ms, second_at, second)] = pair else { continue };
            if first_at > second_at || (first_ms == second_ms && first_at < second_at) {
                self.broken(Rule::AsOf, &[first, second]);
            }
        }
    }

    /// Checks one response against the known revisions.
    fn one(&mut self, operation: &'a Operation) {
        match (operation.call, operation.answer) {
            (Call::PatchIf { revision: base, .. }, Answer::Wrote { revision }) => {
                let between = base.saturating_add(1)..revision.max(base.saturating_add(1));
                let between = self.known.range(between).next().map(|(_, (_, by))| *by);
                if let Some(by) = between {
                    self.broken(Rule::Condition, &[by, operation]);
                } else if revision <= base {
                    self.broken(Rule::Condition, &[operation]);
                }
            }
            (Call::PatchIf { revision: base, .. }, Answer::Conflict { revision }) if base == revision => {
                self.broken(Rule::Condition, &[operation]);
            }
            (Call::Verify { value }, Answer::Verdict { revision, matches: false, .. }) => {
                if let Some(&(known, by)) = self.known.get(&revision).filter(|(known, _)| *known == value) {
                    debug_assert_eq!(known, value);
                    self.broken(Rule::Verdict, &[by, operation]);
                }
            }
            (Call::Stale { bound_ms }, _) if within(operation) > bound_ms => {
                self.broken(Rule::Bound, &[operation]);
            }
            (Call::AtLeast { revision }, _) if operation.registry().is_some_and(|at| at < revision) => {
                self.broken(Rule::AtLeast, &[operation]);
            }
            (Call::Again { revision: first, .. }, answer) => {
                let same = matches!(answer, Answer::Wrote { revision } if revision == first);
                if !same && answer != Answer::Unknown {
                    self.broken(Rule::Once, &[operation]);
                }
            }
            (Call::Create { .. }, Answer::Taken | Answer::Wrote { .. }) => self.created(operation),
            _ => {}
        }
        self.gap(operation);
    }

    /// Checks that a record is created only once, and that for every `Taken` another call could have created it.
    fn created(&mut self, operation: &Operation) {
        let mut others = self.operations.iter().filter(|other| {
            matches!(other.call, Call::Create { .. })
                && (other.process, other.start) != (operation.process, operation.start)
        });
        let is_taken = operation.answer == Answer::Taken;
        let possible = |answer| matches!(answer, Answer::Wrote { .. } | Answer::Unknown);
        if is_taken && !others.clone().any(|other| possible(other.answer)) {
            self.broken(Rule::Once, &[operation]);
        }
        let twice = others.find(|other| matches!(other.answer, Answer::Wrote { .. }));
        if let Some(other) = twice.filter(|_| !is_taken) {
            self.broken(Rule::Once, &[other, operation]);
        }
    }

    /// Checks that no known revision of the record lies between the record revision and the registry revision of the response.
    fn gap(&mut self, operation: &Operation) {
        let (Some(revision), Some(at)) = (operation.revision(), operation.registry()) else { return };
        if at < revision {
            self.broken(Rule::Gap, &[operation]);
            return;
        }
        if let Some((_, (_, by))) = self.known.range((Bound::Excluded(revision), Bound::Included(at))).next()
        {
            let by = *by;
            self.broken(Rule::Gap, &[by, operation]);
        }
    }
}

/// The revision and its value, if the response reveals both.
pub fn shown(operation: &Operation) -> Option<(u64, u64)> {
    match (operation.call, operation.answer) {
        (_, Answer::Saw { revision, value, .. }) => Some((revision, value)),
        (Call::Verify { value }, Answer::Verdict { revision, matches: true, .. }) => Some((revision, value)),
        (_, Answer::Wrote { revision }) => Some((revision, operation.writes()?)),
        _ => None,
    }
}

/// The staleness bound in a response, in milliseconds.
fn within(operation: &Operation) -> u64 {
    match operation.answer {
        Answer::Saw { within_ms, .. } | Answer::Absent { within_ms, .. } => within_ms,
        _ => 0,
    }
}

/// Pairs each call with the call that has the newest revision among those that ended before the time given by `from`.
fn newest_before(
    operations: &[Operation],
    from: impl Fn(&Operation) -> Micros,
) -> Vec<(&Operation, &Operation)> {
    let mut ended: Vec<&Operation> = operations.iter().filter(|o| o.revision().is_some()).collect();
    ended.sort_by_key(|operation| operation.end);
    let mut started: Vec<&Operation> = operations.iter().collect();
    started.sort_by_key(|operation| from(operation));
    let mut ended = ended.into_iter().peekable();
    let mut newest: Option<&Operation> = None;
    let mut pairs = Vec::new();
    for operation in started {
        while let Some(earlier) = ended.next_if(|earlier| earlier.end < from(operation)) {
            if newest.is_none_or(|newest| newest.revision() < earlier.revision()) {
                newest = Some(earlier);
            }
        }
        pairs.extend(newest.map(|newest| (operation, newest)));
    }
    pairs
}
