//! Restores a person's household membership after a mistaken event removed it.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, HouseholdReturn, HouseholdRole, Person};

use super::super::drafts::Drafts;
use super::super::household::{PreviousHead, members, update_roles};
use super::super::{Step, Stop, View};
use super::history;
use crate::consistency::{self, Facts};
use crate::level::CHANGES;

/// Returns a drafted person to the household from which the mistaken event at `revision` removed them. `before` is the record
/// just before that revision, and `event` is the annulment's field name in the request.
pub(super) fn rejoin<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    (before, revision): (&Person, u64),
    how: Option<&HouseholdReturn>,
    event: &str,
) -> Step<V> {
    let file = &before.residence_file_no;
    let stays_out = how.is_some_and(|how| how.stays_out) || !people.get(uid).residence_file_no.is_empty();
    if file.is_empty() || stays_out {
        return Ok(());
    }
    let lives_there = |person: &Person| person.residence_file_no == *file;
    let members = members(people, file)?;
    // An empty residence file still belongs to its last household.
    let (mut head, mut known) = (None, members.is_empty());
    for member in members {
        let now = people.record(member)?.unwrap_or_default();
        let is_head = now.household_role() == HouseholdRole::Head && lives_there(&now);
        if known && !is_head {
            continue;
        }
        let then = history::before(people.view, member, revision)?.filter(lives_there);
        known |= then.is_some();
        if is_head {
            let was_head = then.is_some_and(|then| then.household_role() == HouseholdRole::Head);
            head = Some((member, was_head));
        }
    }
    if !known {
        let detail = api::ANNUL_HOUSEHOLD_REASSIGNED;
        return Stop::rejected(ErrorReason::EventConflict, &format!("{event}.household"), detail);
    }
    let role = match (how.map(HouseholdReturn::role), head) {
        (Some(stated), _) if stated != HouseholdRole::Unspecified => stated,
        (_, Some((head, false))) => match kin(people, uid, head)? {
            Some(role) => role,
            None => {
                let detail = api::ANNUL_HOUSEHOLD_NEW_HEAD;
                return Stop::rejected(ErrorReason::EventConflict, &format!("{event}.household"), detail);
            }
        },
        _ => before.household_role(),
    };
    let person = people.edit(uid);
    person.residence_file_no.clone_from(file);
    person.set_household_role(role);
    if role == HouseholdRole::Head && people.stamp.counters.level >= CHANGES {
        update_roles(people, uid, PreviousHead::Same(revision), &BTreeSet::new(), event)?;
    }
    Ok(())
}

/// The person's role relative to the head, if links determine it. Cluster versions before [`CHANGES`] recognize only a spouse, a
/// child or a parent.
fn kin<V: View>(people: &Drafts<'_, V>, uid: u64, head: u64) -> Step<V, Option<HouseholdRole>> {
    use HouseholdRole::{Child, Parent, Spouse};
    let head = people.record(head)?.unwrap_or_default();
    let role = consistency::kin(&Facts::of(people.get(uid)), &Facts::of(&head));
    let is_known = |role: &HouseholdRole| {
        people.stamp.counters.level >= CHANGES || matches!(role, Spouse | Child | Parent)
    };
    Ok(role.filter(is_known))
}
