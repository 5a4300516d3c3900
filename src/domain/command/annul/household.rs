//! Restores a person's household membership after a mistaken event removed it.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, Fact, FactKind, FactUndo, HouseholdReturn, HouseholdRole, Person};

use crate::command::rules::household::{PreviousHead, members, update_roles};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::history;
use crate::command::view::{Step, Stop, View};
use crate::consistency::Facts;
use crate::{consistency, facts};

/// Returns a drafted person to the household from which the mistaken event at `revision` removed them. `before` is the record
/// just before that revision, and `event` is the annulment's field name in the request.
pub(crate) fn rejoin<V: View>(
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
    let members = members(people, file)?;
    // The survivor of an annulled merge has kept the duplicate's place.
    let hands_over =
        |uid: &u64| people.drafts().get(uid).is_some_and(|draft| draft.after.residence_file_no != *file);
    // An empty residence file still belongs to its last household.
    let (mut head, mut known) = (None, members.is_empty() || members.iter().any(hands_over));
    for member in members {
        let now = people.record(member)?.unwrap_or_default();
        let is_head = now.household_role() == HouseholdRole::Head && now.residence_file_no == *file;
        if known && !is_head {
            continue;
        }
        let then = role_before(people, member, file, revision)?;
        known |= then.is_some();
        if is_head {
            head = Some((member, then == Some(HouseholdRole::Head)));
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
    if role == HouseholdRole::Head && people.has_current_rules() {
        update_roles(people, uid, PreviousHead::Same(revision), &BTreeSet::new(), event)?;
    }
    Ok(())
}

/// The role that a person had just before a revision, if they were a member of this household.
fn role_before<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    file: &str,
    revision: u64,
) -> Step<V, Option<HouseholdRole>> {
    if let Some(then) = history::before(people.view, uid, revision)? {
        return Ok((then.residence_file_no == file).then(|| then.household_role()));
    }
    if !people.has_current_rules() {
        return Ok(None);
    }
    // The version has been compacted, or the person was added later.
    let all = people.facts_of(uid)?;
    let home =
        facts::valid(&all, FactKind::PermanentResidence).rfind(|(_, it)| facts::revision(it) < revision);
    Ok(home.map(|(_, it)| it).filter(|it| it.residence_file_no == file).map(|home| {
        let is_corrected = home.corrected.as_ref().is_some_and(|it| it.revision >= revision);
        home.undo.as_ref().filter(|_| is_corrected).map_or(home.household_role(), FactUndo::former_role)
    }))
}

/// Restores the roles in a household that the write at `revision` changed, unless they have changed again.
pub(crate) fn restore_roles<V: View>(
    people: &mut Drafts<'_, V>,
    file: &str,
    revision: u64,
    field: &str,
) -> Step<V> {
    for uid in members(people, file)? {
        if role_changed_at(&people.facts_of(uid)?, revision).is_some() {
            people.take(uid, field, field)?;
            restore_role(people, uid, revision);
        }
    }
    Ok(())
}

/// [`restore_roles`] for one drafted person, who may have died.
pub(crate) fn restore_role<V: View>(people: &mut Drafts<'_, V>, uid: u64, revision: u64) {
    people.change_facts(uid, |all, source| {
        if let Some((home, role)) = role_changed_at(all, revision) {
            facts::correct(&mut all[home], source, |home| home.household_role = role);
        }
    });
}

/// The position of the present residence and its former role, if the write at `revision` was the last to correct it.
fn role_changed_at(all: &[Fact], revision: u64) -> Option<(usize, i32)> {
    let home = facts::last(all, FactKind::PermanentResidence)?;
    all[home].corrected.as_ref().filter(|it| it.revision == revision)?;
    Some((home, all[home].undo.as_ref()?.former_role))
}

/// The person's role relative to the head, if links determine it. Old logs recognize only a spouse, a
/// child or a parent.
fn kin<V: View>(people: &Drafts<'_, V>, uid: u64, head: u64) -> Step<V, Option<HouseholdRole>> {
    use HouseholdRole::{Child, Parent, Spouse};
    let head = people.record(head)?.unwrap_or_default();
    let role = consistency::kin(&Facts::of(people.get(uid)), &Facts::of(&head));
    let is_known =
        |role: &HouseholdRole| people.has_current_rules() || matches!(role, Spouse | Child | Parent);
    Ok(role.filter(is_known))
}
