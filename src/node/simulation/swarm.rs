//! The conditions of one run. Each seed enables only a few kinds of fault, at its own rates (Groce et al., Swarm Testing, ISSTA
//! 2012). With all kinds enabled, one fault would keep destroying the state that another has built up: a crash, for example, ends
//! every pending connection.

use std::collections::BTreeMap;
use std::time::Duration;

use dancu_consensus::hooks;
use dancu_testkit::simulated::{self, Stage};
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use rand_chacha::ChaCha8Rng;

use super::fault::{FAULTS, Fault, LEADER_FAULTS, LINK_FAULTS};

const STAGES: [Stage; 5] = [Stage::Connect, Stage::Send, Stage::Receive, Stage::Acknowledge, Stage::Apply];

#[derive(Debug)]
pub struct Swarm {
    /// The enabled kinds of fault, with their weights.
    faults: Vec<(Fault, u32)>,
    /// The longest time between two faults, and the longest duration of one, in milliseconds.
    interval_ms: u64,
    duration_ms: u64,
    /// How likely an election is to be followed by a fault at once. Unless this is 0, the requests that a node has in flight are
    /// also released when it starts to catch up. See `transitions`.
    pub reactivity: f64,
    /// How likely each stage is to be delayed, and for how long at most.
    pub delays: BTreeMap<Stage, (f64, Duration)>,
    /// The most entries that are sent or applied at once.
    pub batch_limit: usize,
    /// The most bytes of log that a central node keeps for lagging nodes.
    pub log_budget: u64,
}

impl Swarm {
    pub fn draw(random: &mut ChaCha8Rng) -> Self {
        let (kinds, most) =
            pick(random, [(&FAULTS[..], 6), (&FAULTS, 6), (&LINK_FAULTS, 2), (&LEADER_FAULTS, 2)]);
        let count = random.random_range(most / 2..=most);
        let kinds: Vec<Fault> = kinds.sample(random, count).copied().collect();
        let faults = kinds.into_iter().map(|kind| (kind, random.random_range(1..=8))).collect();
        let mut delays = BTreeMap::new();
        for stage in STAGES {
            // Either frequent and short, or rare and longer than an election.
            let (chance, longest_ms) =
                pick(random, [(0.0, 0), (1.0, 10), (0.5, 40), (0.05, 300), (0.005, 3000)]);
            delays.insert(stage, (chance, Duration::from_millis(longest_ms)));
        }
        Self {
            faults,
            interval_ms: pick(random, [1000, 2500, 5000]),
            duration_ms: pick(random, [2000, 5000, 5000]),
            reactivity: pick(random, [0.0, 0.5, 0.5, 0.7]),
            delays,
            batch_limit: pick(random, [1, 1, 4, usize::MAX]),
            log_budget: pick(random, [32 << 10, 128 << 10, u64::MAX]),
        }
    }

    pub fn fault(&self, random: &mut ChaCha8Rng) -> Fault {
        self.faults.choose_weighted(random, |(_, weight)| *weight).expect("at least one kind is enabled").0
    }

    /// The time until the next fault.
    pub fn interval(&self, random: &mut ChaCha8Rng) -> Duration {
        Duration::from_millis(random.random_range(50..self.interval_ms))
    }

    /// The duration of a fault: sometimes shorter and sometimes longer than an election.
    pub fn duration(&self, random: &mut ChaCha8Rng) -> Duration {
        Duration::from_millis(random.random_range(20..self.duration_ms))
    }
}

/// Draws the delay of a stage in consensus.
pub fn draw_delay(stage: hooks::Stage) -> Option<Duration> {
    simulated::draw_delay(match stage {
        hooks::Stage::Send => Stage::Send,
        hooks::Stage::Receive => Stage::Receive,
        hooks::Stage::Acknowledge => Stage::Acknowledge,
        hooks::Stage::Apply => Stage::Apply,
    })
}

pub fn pick<T: Copy, const N: usize>(random: &mut ChaCha8Rng, choices: [T; N]) -> T {
    choices[random.random_range(0..N)]
}
