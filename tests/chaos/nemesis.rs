//! The schedule of faults: at most two at a time, and each kind equally often.

use std::time::{Duration, Instant};

use dancu::proto::cluster::NodeState;
use dancu_harness::TIMEOUT;
use rand::RngExt as _;
use rand::seq::SliceRandom as _;
use rand_chacha::ChaCha8Rng;

use super::fault::Fault;
use super::lab::{Active, Lab, Trouble};
use super::watch::Watch;

/// The most concurrent faults.
const AT_ONCE: usize = 2;
/// How long a run may be extended for faults that were not injected yet.
const GRACE: Duration = Duration::from_secs(90);
/// Pause between two steps in milliseconds: sometimes long enough for an election, sometimes not.
const STEP_MS: std::ops::Range<u64> = 200..2500;

/// A completed fault.
#[derive(Clone, Debug)]
pub struct Past {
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
    /// Faults to inject before each kind is repeated.
    bag: Vec<Fault>,
    /// The time after which no fault ends a process.
    calm: Option<Instant>,
    /// Whether only missing kinds are still injected.
    ending: bool,
    active: Vec<Active>,
    /// All completed faults.
    pub past: Vec<Past>,
    begun: Instant,
    watch: Watch,
    random: ChaCha8Rng,
}

impl Nemesis {
    /// A schedule of these faults. Those that end a process are only injected before `calm`.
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

    /// Injects faults until `end`, each kind at least once, and reports the active ones to `show`. Finally heals all of
    /// them.
    ///
    /// # Errors
    /// The failure of the cluster.
    pub async fn run(
        &mut self,
        lab: &mut Lab,
        end: Instant,
        show: impl Fn(&[Active]),
    ) -> Result<(), Trouble> {
        while Instant::now() < end || self.lacks_some(end) {
            let step = Duration::from_millis(self.random.random_range(STEP_MS));
            tokio::time::sleep(step).await;
            let full = self.active.len() == AT_ONCE;
            if full || (!self.active.is_empty() && self.random.random()) {
                self.heal_one(lab).await?;
            } else {
                self.inject_next(lab).await?;
            }
            show(&self.active);
            self.nobody_ended(lab)?;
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
        tokio::time::timeout(TIMEOUT, healed).await.map_err(|_| Trouble::Broken(late))
    }

    /// Whether kinds are missing after the end. Then no others are injected.
    fn lacks_some(&mut self, end: Instant) -> bool {
        let made = |fault: &Fault| self.past.iter().any(|one| one.fault == *fault);
        self.bag = self.faults.iter().copied().filter(|fault| !made(fault)).collect();
        self.ending = true;
        !self.bag.is_empty() && Instant::now() < end + GRACE
    }

    async fn inject_next(&mut self, lab: &mut Lab) -> Result<(), Trouble> {
        if self.calm.is_some_and(|calm| calm < Instant::now()) {
            self.calm = None;
            self.faults.retain(|fault| !fault.ends_process());
            self.bag.clear();
        }
        if self.bag.is_empty() && !self.ending {
            self.bag.clone_from(&self.faults);
            self.bag.shuffle(&mut self.random);
        }
        // An impossible fault stays in the bag for later.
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

    async fn heal_one(&mut self, lab: &mut Lab) -> Result<(), Trouble> {
        let place = self.random.random_range(0..self.active.len());
        self.heal_at(lab, place).await
    }

    async fn heal_at(&mut self, lab: &mut Lab, place: usize) -> Result<(), Trouble> {
        let active = self.active.swap_remove(place);
        let (fault, nodes, detail) = (active.fault, active.nodes.clone(), active.detail.clone());
        let from = (active.since - self.begun).as_secs_f64();
        if lab.heal(active, &mut self.random).await? {
            self.past.push(Past { fault, nodes, from, to: self.begun.elapsed().as_secs_f64(), detail });
        }
        Ok(())
    }

    /// Reports nodes that ended without a fault, unless their disk was damaged.
    fn nobody_ended(&self, lab: &mut Lab) -> Result<(), Trouble> {
        let hurt = |i: usize| self.active.iter().any(|one| one.fault.is_reported() && one.nodes.contains(&i));
        // A status from before the end of a fault may still tell of it.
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
                return Err(Trouble::Broken(problem));
            }
        }
        drop(seen);
        for (i, node) in lab.cluster.fleet.nodes.iter_mut().enumerate() {
            if let Some(status) = node.ended()?
                && !hurt(i)
            {
                let tail = node.log_tail(20);
                return Err(Trouble::Broken(format!("{} ended with {status}:\n{tail}", node.name())));
            }
        }
        Ok(())
    }
}
