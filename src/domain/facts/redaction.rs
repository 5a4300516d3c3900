//! Applies protections to facts. See [`crate::protection`].
//!
//! | protection | hidden |
//! |---|---|
//! | whereabouts | all residences |
//! | past | the facts that had left the record before the seal, and how the others were recorded, so that they look like opening facts |
//! | the past of a relative | the same, of the facts about that relative |
//! | any of the person's own | the agencies, documents and grounds of all facts |
//!
//! The visible facts are numbered again, because a gap would reveal a hidden one.

use dancu_proto::registry::{Fact, FactKind, FactSource};

use super::period::end_of;
use super::{Topic, merged_at, next_number, opening, project, revision};
use crate::protection::Redaction;

/// The facts of one version of a record that a caller without `SEE_PROTECTED` gets.
pub struct Visible {
    /// The facts.
    pub facts: Vec<Fact>,
    /// The position of each among the stored facts.
    positions: Vec<usize>,
}

impl Visible {
    /// Redacts all facts of a version that was written at the given time.
    ///
    /// `of_relative` returns the redaction of a relative, and is told whether the record shows the fact about them. `is_hidden_link`
    /// tells whether the version's link to a relative has been removed for the caller.
    ///
    /// # Errors
    /// Those of `of_relative`.
    pub fn of<E>(
        (stored, written_at_ms): (&[Fact], u64),
        own: Redaction,
        mut of_relative: impl FnMut(u64, bool) -> Result<Redaction, E>,
        is_hidden_link: impl Fn(u64) -> bool,
    ) -> Result<Self, E> {
        let mut visible = Self { facts: Vec::new(), positions: Vec::new() };
        for (position, fact) in stored.iter().enumerate() {
            let is_shown = project::is_shown(stored, fact);
            let theirs = if fact.other_uid == 0 {
                Redaction::default()
            } else {
                of_relative(fact.other_uid, is_shown)?
            };
            let seals = |revision| own.seals(revision) || theirs.seals(revision);
            let is_hidden = (own.hides_whereabouts()
                && matches!(Topic::of(fact), Topic::Home | Topic::Stays))
                || (!is_shown && seals(left_record_at(stored, fact)))
                || (fact.other_uid != 0 && is_hidden_link(fact.other_uid));
            if !is_hidden {
                visible.facts.push(stripped(fact.clone(), own, seals, written_at_ms));
                visible.positions.push(position);
            }
        }
        if visible.facts.len() < stored.len() {
            let numbers: Vec<_> = visible.facts.iter().map(|fact| (fact.kind, fact.number)).collect();
            for fact in &mut visible.facts {
                let earlier =
                    numbers.iter().filter(|(kind, number)| *kind == fact.kind && *number <= fact.number);
                fact.number = earlier.count() as u32;
            }
        }
        Ok(visible)
    }

    /// Applies what a writer has made of the visible facts to the stored ones. Under a protection of the whereabouts, the writer's
    /// residences are ignored, because `command::transaction::redacted` decides on the record which of them count.
    pub(crate) fn restore(&self, stored: &[Fact], written: &[Fact], own: Redaction) -> Vec<Fact> {
        let mut hidden: Vec<_> =
            (0..stored.len()).filter(|position| !self.positions.contains(position)).collect();
        let topics: Vec<_> = written.iter().map(Topic::of).collect();
        // A topic that the writer's row lacks was implied, and has not changed.
        hidden.extend(
            self.positions.iter().filter(|position| !topics.contains(&Topic::of(&stored[**position]))),
        );
        hidden.sort_unstable();
        let mut facts: Vec<_> = hidden.into_iter().map(|position| stored[position].clone()).collect();
        let is_ignored =
            |fact: &&Fact| own.hides_whereabouts() && matches!(Topic::of(fact), Topic::Home | Topic::Stays);
        for fact in written.iter().filter(|fact| !is_ignored(fact)) {
            let seen =
                self.facts.iter().position(|seen| (seen.kind, seen.number) == (fact.kind, fact.number));
            match seen.map(|seen| (&self.facts[seen], &stored[self.positions[seen]])) {
                Some((seen, original)) if seen == fact => facts.push(original.clone()),
                Some((seen, original)) => {
                    let since = if seen.since == fact.since { original.since } else { fact.since };
                    let (number, recorded) = (original.number, original.recorded.clone());
                    facts.push(Fact { number, since, recorded, ..fact.clone() });
                }
                // It only stood in for a hidden fact.
                None if revision(fact) == 0 && merged_at(fact) == 0 => {}
                None => {
                    let number = next_number(stored, fact.kind()).max(next_number(&facts, fact.kind()));
                    facts.push(Fact { number, ..fact.clone() });
                }
            }
        }
        facts
    }
}

/// The revision from which the record has not shown a fact.
fn left_record_at(facts: &[Fact], fact: &Fact) -> u64 {
    let ended = end_of(facts, fact).map(|end| end.revision);
    let left = ended.or(fact.annulled.as_ref().map(|source| source.revision)).unwrap_or(0);
    left.max(revision(fact))
}

/// A visible fact without its hidden parts.
fn stripped(mut fact: Fact, own: Redaction, seals: impl Fn(u64) -> bool, written_at_ms: u64) -> Fact {
    let is_sealed = |source: &FactSource| seals(source.revision);
    if fact.kind() == FactKind::Parentage && fact.recorded.as_ref().is_some_and(is_sealed) {
        fact.since = None;
    }
    fact.corrected.take_if(|source| is_sealed(source));
    fact.ends.retain(|end| !end.annulled.as_ref().is_some_and(is_sealed));
    let ends = fact.ends.iter_mut().flat_map(|end| [&mut end.recorded, &mut end.annulled]);
    for source in ends.chain([&mut fact.recorded, &mut fact.corrected, &mut fact.annulled]).flatten() {
        if is_sealed(source) {
            *source = opening(written_at_ms);
        } else if own.is_active() {
            *source =
                FactSource { agency_id: String::new(), document: String::new(), grounds: None, ..*source };
        }
    }
    fact
}
