//! Schedules the faults of a run. At most two are active at a time, and each kind is injected equally often.

use std::time::{Duration, Instant};

use dancu::proto::cluster::NodeState;
use dancu_harness::TIMEOUT;
use rand::RngExt as _;
use rand::seq::SliceRandom as _;
use rand_chacha::ChaCha8Rng;

use super::fault::Fault;
use super::lab::{ActiveFault, Lab, RunError};
use super::watch::Watch;

/// The maximum number of concurrent faults.
const MAX_CONCURRENT: usize = 2;
/// How long a run that is past its end may continue without covering another kind of fault.
const GRACE: Duration = Duration::from_secs(90);
/// Pause between two steps in milliseconds: sometimes long enough for an election, sometimes not.
const STEP_MS: std::ops::Range<u64> = 200..2500;

/// A completed fault.
#[derive(Clone, Debug)]
pub struct PastFault {
    /// Its kind.
    pub fault: Fault,
    /// The affected nodes.
    pub nodes: Vec<usize>,
    /// Its start and end, in seconds since the beginning.
    pub from: f64,
    /// See `from`.
    pub to: f64,
    /// Details for the report.
    pub detail: String,
}

/// The schedule.
pub struct Nemesis {
    faults: Vec<Fault>,
    /// The faults left to inject before any kind is repeated.
    bag: Vec<Fault>,
    /// The time after which no fault terminates a process.
    calm: Option<Instant>,
    /// Whether the run is past its end and injects only the kinds that are still missing.
    ending: bool,
    active: Vec<ActiveFault>,
    /// All completed faults.
    pub past: Vec<PastFault>,
    begun: Instant,
    watch: Watch,
    random: ChaCha8Rng,
}

impl Nemesis {
    /// A schedule of these faults. Those that terminate a process are injected only before `calm`.
    pub fn new(
        faults: Vec<Fault>,
        begun: Instant,
        calm: Option<Instant>,
        watch: Watch,
        random: ChaCha8Rng,
    ) -> Self {
        let (bag, active, past) = (Vec::new(), Vec::new(), Vec::new());
        Self { faults, bag, calm, ending: false, active, past, begun, watch, random }
    }

    /// Injects faults until `end`, each kind at least once, and reports the active ones to `show`. Heals them all before it
    /// returns.
    ///
    /// # Errors
    /// If the cluster fails.
    pub async fn run(
        &mut self,
        lab: &mut Lab,
        end: Instant,
        show: impl Fn(&[ActiveFault]),
    ) -> Result<(), RunError> {
        while Instant::now() < end || self.has_missing_kinds(end) {
            let step = Duration::from_millis(self.random.random_range(STEP_MS));
            tokio::time::sleep(step).await;
            let full = self.active.len() == MAX_CONCURRENT;
            if full || (!self.active.is_empty() && self.random.random()) {
                self.heal_one(lab).await?;
            } else {
                self.inject_next(lab).await?;
            }
            show(&self.active);
            self.check_no_unexpected_exit(lab)?;
        }
        while !self.active.is_empty() {
            self.heal_one(lab).await?;
            show(&self.active);
        }
        let healed = async {
            for node in 0..lab.cluster.fleet.nodes.len() {
                lab.cluster.ready(node).await;
            }
        };
        let late = format!("{} s after the last fault some node still serves nothing", TIMEOUT.as_secs());
        tokio::time::timeout(TIMEOUT, healed).await.map_err(|_| RunError::Broken(late))
    }

    /// Whether the run is past its end with some kinds still missing. From then on, only those kinds are injected.
    fn has_missing_kinds(&mut self, end: Instant) -> bool {
        let made = |fault: &Fault| self.past.iter().any(|one| one.fault == *fault);
        self.bag = self.faults.iter().copied().filter(|fault| !made(fault)).collect();
        self.ending = true;
        let last_covered = self.past.last().map_or(end, |one| self.begun + Duration::from_secs_f64(one.to));
        !self.bag.is_empty() && Instant::now() < end.max(last_covered) + GRACE
    }

    async fn inject_next(&mut self, lab: &mut Lab) -> Result<(), RunError> {
        if self.calm.is_some_and(|calm| calm < Instant::now()) {
            self.calm = None;
            self.faults.retain(|fault| !fault.ends_process());
            self.bag.clear();
        }
        if self.bag.is_empty() && !self.ending {
            self.bag.clone_from(&self.faults);
            self.bag.shuffle(&mut self.random);
        }
        // A fault that cannot be injected now stays in the bag for later.
        for place in (0..self.bag.len()).rev() {
            let (fault, others) = (self.bag[place], !self.active.is_empty());
            if self.active.iter().any(|one| one.fault == fault) {
                continue;
            }
            if let Some(active) = lab.inject(fault, &self.watch, others, &mut self.random).await? {
                self.bag.remove(place);
                self.active.push(active);
                if fault.is_brief() {
                    let last = self.active.len() - 1;
                    return self.heal_at(lab, last).await;
                }
                return Ok(());
            }
        }
        Ok(())
    }

    async fn heal_one(&mut self, lab: &mut Lab) -> Result<(), RunError> {
        let place = self.random.random_range(0..self.active.len());
        self.heal_at(lab, place).await
    }

    async fn heal_at(&mut self, lab: &mut Lab, place: usize) -> Result<(), RunError> {
        let active = self.active.swap_remove(place);
        let (fault, nodes, detail) = (active.fault, active.nodes.clone(), active.detail.clone());
        let from = (active.since - self.begun).as_secs_f64();
        if lab.heal(active, &mut self.random).await? {
            self.past.push(PastFault { fault, nodes, from, to: self.begun.elapsed().as_secs_f64(), detail });
        }
        Ok(())
    }

    /// Reports nodes that exited without a fault to explain it, unless their disk was damaged.
    fn check_no_unexpected_exit(&self, lab: &mut Lab) -> Result<(), RunError> {
        let hurt = |i: usize| self.active.iter().any(|one| one.fault.is_reported() && one.nodes.contains(&i));
        // A status that was read before a fault ended may still report that fault.
        let healed = |i: usize| {
            let faults = self.past.iter().filter(|one| one.nodes.contains(&i));
            faults.map(|one| one.to).fold(0.0, f64::max)
        };
        let seen = self.watch.look();
        for (i, status) in seen.nodes.iter().enumerate() {
            if let Some(status) = status
                && status.state() == NodeState::OutOfService
                && !hurt(i)
                && seen.asked[i] > healed(i)
            {
                let problem = format!("node {i} left service by itself: {}", status.problem);
                return Err(RunError::Broken(problem));
            }
        }
        drop(seen);
        for (i, node) in lab.cluster.fleet.nodes.iter_mut().enumerate() {
            if let Some(status) = node.ended()?
                && !hurt(i)
            {
                let tail = node.log_tail(20);
                return Err(RunError::Broken(format!("{} ended with {status}:\n{tail}", node.name())));
            }
        }
        Ok(())
    }
}
