//! Compares records over time: which reported fields a step corrects, and whether a write is outdated.

use dancu_messages::api;
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{
    ChangeRequestKind as Kind, ErrorReason, Person, PersonField, ResidenceKind, Write,
};

use super::files::Filed;
use super::follow::move_of;
use super::{Desk, people_of};
use crate::command::transaction::context::Applied;
use crate::command::transaction::veiled::Veiled;
use crate::command::view::{Effect, Step, Stop, View, revision_of, uid_of};
use crate::{access, requests};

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
            Effect::PutPerson { row, .. } if uid_of(row) == before.uid => row.person.clone(),
            _ => None,
        });
        let [after, before] = [after.unwrap_or_else(|| before.clone()), before].map(|it| self.seen(it).0);
        let is_merge = matches!(write.write, Some(Op::Merge(_)));
        corrected::<V>(filed, |field| is_merge || access::differs(field, &before, &after))
    }

    /// The reported fields that differ from what they were when the report was made, as far as the history shows.
    pub(super) fn changed_since_report(&self, filed: &Filed) -> Step<V, Vec<PersonField>> {
        let view = Veiled::new(self.at.view, self.at.origin.licence, self.at.counters);
        let differs = differences(&view, filed.request.person_uid, filed.row.submitted_at_revision)?;
        corrected::<V>(filed, differs)
    }

    /// Whether a write would now meet other records than those that its proposer saw. A move that the registry referred is outdated
    /// only by a later residence of its kind.
    pub(super) fn is_outdated(
        &self,
        filed: &Filed,
        write: &Write,
        applied: Option<&Applied>,
    ) -> Step<V, bool> {
        let since = filed.row.proposed_at_revision;
        if matches!(filed.request.kind(), Kind::ProtectedMove | Kind::Stay) {
            let replaced = match move_of(write).map(|(_, change)| change.kind()) {
                Some(ResidenceKind::Permanent) => PersonField::PermanentResidence,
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
