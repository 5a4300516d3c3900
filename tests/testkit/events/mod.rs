//! Generates random life events and predicts their outcomes with a small model of the registry, for tests and load generation.
//!
//! - `Events` (mod.rs, choose.rs) generates the events, such as births and marriages. Most of them are valid.
//! - `World` (world.rs, rules.rs, drafts.rs) is the model, which predicts each outcome. It consists of a map of people and a
//!   short, independent implementation of every rule, which shares no code with `domain::command`.
//!
//! The model starts empty and sees only the generated events. A registry that also starts empty and applies the same events in
//! order must return the predicted outcomes, and must end up with the same people ([`World::compare`]).
//!
//! Events identify people by uid, the registry's internal record ID. The generator usually picks people who are eligible for the
//! event, but sometimes picks at random so that rejections are covered too. Dates are between 1930 and 2025, except for a few
//! that are deliberately in the distant future, so that they are future dates whenever the test runs.

mod choose;
mod drafts;
mod rules;
mod world;

pub use world::World;

use dancu_domain::population::SplitMix64;
use dancu_proto::registry::{Doubt, Write};

/// An event and its expected outcome.
#[derive(Clone, Debug)]
pub struct PredictedEvent {
    /// The write.
    pub write: Write,
    /// The expected outcome; `None` if it must be rejected.
    pub outcome: Option<Outcome>,
}

/// The outcome of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The person in the reply.
    pub person_uid: u64,
    /// All other people whose records change, in ascending order.
    pub others: Vec<u64>,
    /// False if the event changes nothing.
    pub changed: bool,
}

/// An endless sequence of events. The same seed gives the same sequence on every machine.
pub struct Events {
    random: SplitMix64,
    world: World,
    /// The number of personal ids supplied so far.
    given: u32,
    /// Residence files created so far.
    files: u32,
    /// Moves into crowded residence files.
    crowded: u32,
}

impl Events {
    /// The events of this seed.
    pub fn new(seed: u64) -> Self {
        Self { random: SplitMix64::new(seed), world: World::default(), given: 0, files: 0, crowded: 0 }
    }

    /// The plausibility warnings to confirm with each event. The model ignores plausibility, so this covers all that can block a
    /// write. The later ones are only notices, and earlier releases accept at most 16 confirmations.
    pub fn confirmed() -> Vec<i32> {
        (1..=Doubt::FormerUnit as i32).chain([Doubt::UnendedMarriage.into()]).collect()
    }

    /// The model after all events drawn so far.
    pub fn world(&self) -> &World {
        &self.world
    }
}

impl Iterator for Events {
    type Item = PredictedEvent;

    fn next(&mut self) -> Option<PredictedEvent> {
        let mut write = self.choose();
        while rules::depends_on_facts(&self.world, &write) {
            write = self.choose();
        }
        let outcome = self.world.apply(&write);
        Some(PredictedEvent { write, outcome })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// While few people exist, an event often finds nobody who is eligible and names an unknown uid.
    #[test]
    fn every_seed_generates_events_for_a_small_population() {
        crate::seeds::search(crate::seeds::seeds(500), |seed| {
            std::panic::catch_unwind(|| Events::new(seed).take(200).for_each(drop))
                .map_err(|_| "the generator panicked".to_owned())
        });
    }
}
