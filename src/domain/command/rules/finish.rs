//! The last stage of a write: checks the changed drafts (working copies of records) and turns them into the rows to write.
//!
//! The steps are, in order:
//!
//! 1. Validate each record on its own (`validate::person`).
//! 2. Reject the write if it would overwrite a change that the sender has not seen (`lost_update.rs`).
//! 3. Check consistency with the rest of the registry (`checks.rs`).
//! 4. Raise plausibility warnings if the write looks like a mistake (`doubt.rs`).
//! 5. Produce the rows to write: the changed records with their facts, and their changed index entries (`aliases.rs`).

use std::collections::BTreeSet;

use dancu_proto::registry::{Fact, FactSource, PersonField, Provenance, RequestContext, WriteKind, Written};
use dancu_proto::store::PersonRow;

use super::{aliases, checks, doubt, lost_update};
use crate::command::transaction::context::Applied;
use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::view::{Effect, Step, View};
use crate::date::day_in_viet_nam;
use crate::fields::{Fields, PROVENANCE_NUMBER};
use crate::{facts, validate};

/// Checks the changed drafts and turns them into effects.
pub(crate) fn finish<V: View>(mut people: Drafts<'_, V>) -> Step<V, Applied> {
    let drafted: BTreeSet<u64> = people.drafts.keys().copied().collect();
    let kept = people.get(people.first).record_revision;
    retain_changed(&mut people);
    for draft in people.drafts.values_mut() {
        if let Some(source) = people.source {
            add_source(draft, source);
        }
        validate::person_after(draft.changed, &draft.after, &draft.path, people.stamp.counters.level)?;
    }
    lost_update::check(&people)?;
    checks::all(&people)?;
    let (changed, revision) = (!people.drafts.is_empty(), people.stamp.revision);
    let record_revision = if people.drafts.contains_key(&people.first) { revision } else { kept };
    let mut effects = Vec::new();
    let mut numbers = Vec::new();
    for draft in people.drafts.values() {
        numbers.extend(aliases::effects(&people, draft)?);
    }
    let unusual = doubt::check(&people)?.into_iter().map(i32::from).collect();
    let permissions = &people.stamp.origin.permissions;
    let is_near =
        |draft: &Draft| draft.before().into_iter().chain([&draft.after]).any(|it| permissions.covers(it));
    let others = people.drafts.iter().filter(|(uid, draft)| **uid != people.first && is_near(draft));
    let others = others.map(|(uid, _)| *uid).collect();
    let created = people.drafts.values().any(|draft| draft.row.is_none());
    let source =
        (people.has_current_rules() && people.kind != WriteKind::Create).then(|| people.fact_source());
    for mut draft in std::mem::take(&mut people.drafts).into_values() {
        let facts = source.as_ref().map(|source| facts_to_store(&mut draft, source)).unwrap_or_default();
        let Draft { row: previous, mut after, .. } = *draft;
        after.record_revision = revision;
        // These fields describe the request, not the new version, so they are not stored.
        let context = people.stamp.origin.context.clone();
        let written_by = RequestContext {
            seen_revision: 0,
            interactive: false,
            fills_only: false,
            from_list: false,
            ..context
        };
        let is_earlier = |ms: &u64| day_in_viet_nam(*ms) != day_in_viet_nam(people.stamp.counters.time_ms);
        let row = PersonRow {
            opened_at_ms: previous.as_deref().map(facts::opened_at).filter(is_earlier).unwrap_or_default(),
            person: Some(after),
            written_at_ms: people.stamp.counters.time_ms,
            written_by: Some(written_by),
            level: people.stamp.counters.level,
            annuls: people.annuls.clone(),
            facts,
        };
        effects.push(Effect::PutPerson { row: row.into(), previous });
    }
    effects.extend(numbers);
    let written = Written {
        person_uid: people.first,
        record_revision,
        changed,
        new_personal_id: people.new_personal_id,
        others,
        unusual,
        entry: None,
    };
    Ok(Applied { written, created, effects, drafted })
}

/// Drops the drafts that need no new version, and notes the changed fields of the others.
fn retain_changed<V: View>(people: &mut Drafts<'_, V>) {
    let (force_version, has_current_rules) = (&people.force_version, people.has_current_rules());
    people.drafts.retain(|uid, draft| {
        if draft.after.permanent_residence.is_some() {
            draft.after.registering_unit.clear();
        }
        draft.changed = Fields::changed(draft.before(), &draft.after);
        if has_current_rules && draft.changed.has(PersonField::Relations) {
            draft.keep_order_of_relations();
            draft.changed = Fields::changed(draft.before(), &draft.after);
        }
        force_version.contains(uid) || draft.facts.is_some() || draft.changed != Fields::NONE
    });
}

fn add_source(draft: &mut Draft, source: &Provenance) {
    let sources = &mut draft.after.provenance;
    if !sources.contains(source) {
        // Drop the oldest source, which the history still has. This limit must not prevent recording a death.
        if sources.len() >= validate::PROVENANCES {
            sources.remove(0);
        }
        sources.push(source.clone());
        draft.changed = draft.changed.union(Fields::of_numbers(&[PROVENANCE_NUMBER]));
    }
}

fn facts_to_store(draft: &mut Draft, source: &FactSource) -> Vec<Fact> {
    let edited = draft.facts.take();
    if let Some(previous) = draft.row.as_deref().zip(draft.before()) {
        return facts::to_store(previous, edited, &draft.after, source);
    }
    let mut all = edited.unwrap_or_default();
    facts::translate(&mut all, &draft.after, source);
    all
}
