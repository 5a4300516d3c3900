//! Determines the verdict of a run from three inputs: whether both linearizability checkers accept the recorded client calls,
//! whether the nodes have identical data, and whether the run did enough work to be conclusive.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;

use dancu_testkit::check;
use dancu_testkit::workload::{Judged, Tally, WorkloadResult, Wrong};
use serde::Serialize;

use super::fault::Fault;
use super::nemesis::PastFault;
use super::resources::Resource;

/// The minimum number of completed calls per second for a conclusive run.
const MIN_RATE: f64 = 10.0;
/// The maximum fraction of records whose search may be abandoned.
const MAX_ABANDONED_SHARE: f64 = 0.5;

/// The three verdicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// All guarantees held.
    Ok,
    /// A guarantee was violated.
    Broken,
    /// The run was inconclusive, or the harness failed.
    Rejected,
}

/// The verdict and its basis.
#[derive(Debug, Serialize)]
pub struct Outcome {
    /// See [`Verdict`].
    pub verdict: Verdict,
    /// The violations, or the reasons why the run was inconclusive.
    pub reasons: Vec<String>,
    /// Checked records.
    pub records: usize,
    /// Calls that got a response.
    pub operations: u64,
    /// Writes that got a response.
    pub writes: u64,
    /// Writes with an unknown outcome.
    pub unknown: u64,
    /// Records whose search was abandoned. The other checker covered all records.
    pub given_up: usize,
    /// Faults by kind.
    pub faults: BTreeMap<String, usize>,
    /// Changes of the leader.
    pub leader_changes: usize,
    /// The longest time without an acknowledged write, in milliseconds.
    pub longest_write_gap_ms: u64,
    /// The ReadIndex rounds of followers and learners that were confirmed by votes, and by logs.
    pub read_rounds: [u64; 2],
    /// The revision at which the restored backup was identical to the cluster; `None` if it was not, or was not restored.
    pub restored_revision: Option<u64>,
    /// Resource usage of the nodes.
    pub resources: Vec<Resource>,
}

/// What happened during a run.
pub struct RunActivity<'a> {
    /// The injected faults.
    pub past: &'a [PastFault],
    /// The planned faults.
    pub wanted: &'a [Fault],
    /// Changes of the leader.
    pub leader_changes: usize,
    /// The duration of the run.
    pub seconds: f64,
}

/// Determines the verdict. The last argument has the violations and shortcomings found during the run.
pub fn judge(
    told: &mut WorkloadResult,
    tally: &Tally,
    &RunActivity { past, wanted, leader_changes, seconds }: &RunActivity<'_>,
    (mut broken, mut lacking): (Vec<String>, Vec<String>),
) -> Outcome {
    broken.extend(told.strange.iter().take(3).cloned());
    judge_histories(told);
    broken.extend(told.judged.wrong.iter().take(10).map(|wrong| wrong.what.clone()));

    let count = |count: &AtomicU64| count.load(Ordering::Relaxed);
    let (writes, unknown) = (count(&tally.writes), count(&tally.unknown));
    let operations = writes + count(&tally.reads);
    let given_up = told.judged.given_up;
    let mut faults = BTreeMap::new();
    for one in past {
        *faults.entry(one.fault.to_string()).or_default() += 1;
    }

    #[expect(clippy::cast_precision_loss, reason = "a rate")]
    let rate = operations as f64 / seconds;
    if rate < MIN_RATE {
        lacking.push(format!("{rate:.1} answered calls a second; a conclusive run needs {MIN_RATE}"));
    }
    if unknown > operations / 2 {
        lacking.push(format!("{unknown} writes without an answer beside {operations} calls with one"));
    }
    #[expect(clippy::cast_precision_loss, reason = "a part")]
    if given_up as f64 > told.history.len() as f64 * MAX_ABANDONED_SHARE {
        lacking.push(format!("the search of {given_up} of {} records was given up", told.history.len()));
    }
    let missed: Vec<String> = wanted
        .iter()
        .filter(|fault| !past.iter().any(|one| one.fault == **fault))
        .map(Fault::to_string)
        .collect();
    if !missed.is_empty() {
        lacking.push(format!("never made: {}; give it more --seconds", missed.join(", ")));
    }
    if wanted.iter().any(|fault| fault.hits_leader()) && leader_changes == 0 {
        lacking.push("the leader never changed".to_owned());
    }

    let (verdict, reasons) = match (broken.is_empty(), lacking.is_empty()) {
        (false, _) => (Verdict::Broken, broken),
        (true, false) => (Verdict::Rejected, lacking),
        (true, true) => (Verdict::Ok, Vec::new()),
    };
    Outcome {
        verdict,
        reasons,
        records: told.history.len(),
        operations,
        writes,
        unknown,
        given_up,
        faults,
        leader_changes,
        longest_write_gap_ms: told.pace.longest_gap / 1000,
        read_rounds: [0; 2],
        restored_revision: None,
        resources: Vec::new(),
    }
}

/// Runs both checkers on every record that was not checked during the run, on all processors.
fn judge_histories(told: &mut WorkloadResult) {
    let (history, next) = (&told.history, AtomicUsize::new(0));
    let work = || {
        let mut found = Judged::default();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(operations) = history.get(at) else { return found };
            let judgement = check::judge(operations);
            found.given_up += usize::from(judgement.gave_up);
            if let Some(what) = judgement.broken {
                let key = u32::try_from(at).unwrap();
                found.note(Wrong { key, what, operations: operations.clone() });
            }
        }
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let found: Vec<Judged> = thread::scope(|scope| {
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    for one in found {
        told.judged.given_up += one.given_up;
        one.wrong.into_iter().for_each(|wrong| told.judged.note(wrong));
    }
}
