//! Compares records over time: which reported fields a step corrects, and whether a write is outdated.

use dancu_messages::api;
use dancu_proto::json::Words as _;
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{
    ChangeRequestKind as Kind, ErrorReason, Person, PersonField, ResidenceKind, Write,
};
use dancu_proto::store::{PersonRow, ProposedChange};

use super::files::Filed;
use super::follow::move_of;
use super::{Desk, people_of};
use crate::command::events::stay;
use crate::command::transaction::context::Applied;
use crate::command::transaction::redacted::Redacted;
use crate::command::view::{Effect, Step, Stop, View, revision_of, uid_of};
use crate::level::VERSION_7;
use crate::protection::{Redaction, WHEREABOUTS};
use crate::{access, date, facts, requests};

impl<V: View> Desk<'_, '_, V> {
    /// The reported fields that a write changes, as the caller sees the record. A merge answers a whole report.
    pub(super) fn changed_by(
        &self,
        filed: &Filed,
        write: &Write,
        applied: &Applied,
    ) -> Step<V, Vec<PersonField>> {
        let before = self.files.person(filed.request.person_uid)?;
        let after = applied.effects.iter().find_map(|effect| match effect {
            Effect::PutPerson { row, .. } if uid_of(row) == before.uid => Some(row),
            _ => None,
        });
        let past = after.map(|row| self.past_changes(row, revision_of(row))).unwrap_or_default();
        let after = after.and_then(|row| row.person.clone()).unwrap_or_else(|| before.clone());
        let [after, before] = [after, before].map(|it| self.seen(it).0);
        let is_merge = matches!(write.write, Some(Op::Merge(_)));
        corrected::<V>(filed, |field| {
            is_merge || past.contains(&field) || access::differs(field, &before, &after)
        })
    }

    /// The fields that a proposed write would change. Every verifier sees these marks, so they omit what a protection may hide.
    pub(super) fn proposed_changes(&self, applied: &Applied) -> Vec<ProposedChange> {
        let today = date::day_in_viet_nam(self.at.counters.time_ms);
        let change = |effect: &Effect| {
            let Effect::PutPerson { row, previous: Some(previous) } = effect else { return None };
            let (before, after) = previous.person.as_ref().zip(row.person.as_ref())?;
            let is_protected = [before, after].iter().any(|it| Redaction::of(it, &today).is_active());
            let is_marked = |field: &PersonField| match field {
                PersonField::PhysicalStatus => {
                    before.standing() != after.standing() || before.merged_into != after.merged_into
                }
                field => {
                    !(is_protected && WHEREABOUTS.contains(field)) && access::differs(*field, before, after)
                }
            };
            let all = PersonField::NUMBERS.iter().filter_map(|number| PersonField::try_from(*number).ok());
            let fields: Vec<_> = all.filter(is_marked).map(i32::from).collect();
            (!fields.is_empty()).then_some(ProposedChange { person_uid: before.uid, fields })
        };
        applied.effects.iter().filter(|_| self.at.counters.level >= VERSION_7).filter_map(change).collect()
    }

    /// The fields whose past has changed from a revision on, unless a protection hides something from the caller.
    fn past_changes(&self, row: &PersonRow, since: u64) -> Vec<PersonField> {
        let is_veiled = self.seen(row.person.clone().unwrap_or_default()).1.is_veiled;
        facts::fields_changed_since(&row.facts, since).filter(|_| !is_veiled).collect()
    }

    /// The reported fields that differ from what they were when the report was made, as far as the history shows.
    pub(super) fn changed_since_report(&self, filed: &Filed) -> Step<V, Vec<PersonField>> {
        let view = Redacted::new(self.at.view, self.at.origin.permissions, self.at.counters);
        let differs = differences(&view, filed.request.person_uid, filed.row.submitted_at_revision)?;
        let row = self.at.view.person(filed.request.person_uid).map_err(Stop::View)?.unwrap_or_default();
        let past = self.past_changes(&row, filed.row.submitted_at_revision + 1);
        corrected::<V>(filed, |field| past.contains(&field) || differs(field))
    }

    /// Whether a write would now meet other records than those that its proposer saw. A move that the registry referred is outdated
    /// only by a later residence of its kind, unless their dates order the two. A stay is outdated if nothing is left to confirm.
    pub(super) fn is_outdated(
        &self,
        filed: &Filed,
        write: &Write,
        applied: Option<&Applied>,
    ) -> Step<V, bool> {
        let since = filed.row.proposed_at_revision;
        if let Some((_, change)) = move_of(write)
            && (filed.request.kind(), change.kind()) == (Kind::Stay, ResidenceKind::Temporary)
        {
            let row = self.at.view.person(filed.request.person_uid).map_err(Stop::View)?.unwrap_or_default();
            return Ok(
                applied.is_some_and(|it| !it.written.changed) && !stay::is_recorded(&row.facts, change)
            );
        }
        if matches!(filed.request.kind(), Kind::ProtectedMove | Kind::Stay) {
            let dates = move_of(write)
                .and_then(|(_, change)| change.since)
                .zip(self.files.person(filed.request.person_uid)?.permanent_residence_since);
            let is_ordered = dates.is_some_and(|(moved, held)| date::compare(&moved, &held).0.is_ne());
            let replaced = match move_of(write).map(|(_, change)| change.kind()) {
                Some(ResidenceKind::Permanent) if !is_ordered => PersonField::PermanentResidence,
                Some(ResidenceKind::Current) => PersonField::CurrentResidence,
                _ => return Ok(false),
            };
            return Ok(differences(self.at.view, filed.request.person_uid, since)?(replaced));
        }
        let replaces_newer = |effect: &Effect| matches!(effect, Effect::PutPerson { previous: Some(row), .. } if revision_of(row) > since);
        let named = people_of(self.at.view, &self.at.write_context(0), write)?;
        Ok(named.iter().any(|uid| !filed.row.people.contains(uid))
            || self.people(filed)?.iter().any(|person| person.record_revision > since)
            || applied.is_some_and(|applied| applied.effects.iter().any(replaces_newer)))
    }
}

/// The uncorrected fields of a request that have changed. A step that answers a report must change at least one.
fn corrected<V: View>(filed: &Filed, has_changed: impl Fn(PersonField) -> bool) -> Step<V, Vec<PersonField>> {
    let fields: Vec<_> = requests::uncorrected(&filed.request).filter(|field| has_changed(*field)).collect();
    if fields.is_empty() && filed.request.kind() == Kind::Report {
        return Stop::rejected(
            ErrorReason::ChangeRequestState,
            "write",
            api::CHANGE_REQUEST_NOTHING_CORRECTED,
        );
    }
    Ok(fields)
}

/// Returns a test of whether a field differs from what it was at a revision. If that version has been deleted, all fields do.
fn differences<V: View>(view: &V, uid: u64, since: u64) -> Step<V, impl Fn(PersonField) -> bool + use<V>> {
    let now: Person =
        view.person(uid).map_err(Stop::View)?.and_then(|row| row.person.clone()).unwrap_or_default();
    let then = view.version_before(uid, since + 1).map_err(Stop::View)?.and_then(|row| row.person.clone());
    Ok(move |field| {
        now.record_revision > since && then.as_ref().is_none_or(|then| access::differs(field, then, &now))
    })
}
