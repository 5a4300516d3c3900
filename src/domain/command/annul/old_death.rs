//! Annuls a death or a missing-person declaration from before there were facts, which only the history has.

use dancu_messages::api;
use dancu_proto::registry::{
    AnnulDeath, AnnulledKind, Doubt, EidState, ErrorReason, MaritalStatus, Person, PhysicalStatusKind,
    RelationKind,
};

use super::{annulment, household, reinstate};
use crate::command::events::death::LOCKED_BECAUSE;
use crate::command::rules::spouse;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::history::resolve_merges;
use crate::command::transaction::links::{date_marriage, is_link, link, relation};
use crate::command::transaction::{history, versions};
use crate::command::view::{Step, Stop, View};

const PERSON: &str = "annul_death.person";

/// Records the annulment.
pub(crate) fn annul<V: View>(people: &mut Drafts<'_, V>, annul: &AnnulDeath) -> Step<V> {
    let uid = people.name(annul.person.as_ref(), PERSON, PERSON)?;
    let mistaken = if annul.missing { PhysicalStatusKind::Missing } else { PhysicalStatusKind::Deceased };
    let now = status(people.get(uid));
    if now != mistaken {
        let came_back = |before: &Person, after: &Person| status(before) == mistaken && status(after) == now;
        if now != PhysicalStatusKind::Deceased
            && let Some(change) = versions::change(people.view, uid, came_back)?
        {
            if people.has_current_rules() && !annul.missing && change.annuls.is_none() {
                return Stop::rejected(
                    ErrorReason::EventConflict,
                    PERSON,
                    api::ANNUL_DEATH_ALREADY_CORRECTED,
                );
            }
            return Ok(());
        }
        let detail = match now {
            PhysicalStatusKind::Deceased => api::ANNUL_MISSING_BUT_DECEASED,
            PhysicalStatusKind::Missing => api::ANNUL_DEATH_BUT_MISSING,
            _ => api::ANNUL_DEATH_NOT_RECORDED,
        };
        return Stop::rejected(ErrorReason::EventConflict, PERSON, detail);
    }
    // Annulling an earlier death may have changed the status back to MISSING. Skip that change, because it is not the mistake.
    let mistake = versions::change(people.view, uid, |before, after| {
        status(after) == now && status(before) != now && !before.is_dead()
    })?;
    let Some(versions::Change { before, revision, .. }) = mistake else {
        let detail = api::ANNUL_DEATH_NO_HISTORY;
        return Stop::rejected(ErrorReason::EventConflict, PERSON, detail);
    };
    people.annuls = annulment(AnnulledKind::Death, revision, annul.grounds.as_ref());
    let person = people.edit(uid);
    person.physical_status = before.physical_status;
    reinstate(person, &before, &annul.reinstate)?;
    if annul.missing {
        return Ok(());
    }
    unlock(person, &before);
    resume_marriage(people, uid, (&before, revision))?;
    household::rejoin(people, uid, (&before, revision), annul.household.as_ref(), "annul_death")
}

/// The physical status. A record without one counts as ALIVE.
fn status(person: &Person) -> PhysicalStatusKind {
    match person.physical_status.map(|status| status.kind()) {
        Some(PhysicalStatusKind::Unspecified) | None => PhysicalStatusKind::Alive,
        Some(kind) => kind,
    }
}

/// Restores the account that the death locked. An account that was locked again for another reason stays locked.
fn unlock(person: &mut Person, before: &Person) {
    if let (Some(account), Some(then)) = (&mut person.eid_account, &before.eid_account)
        && account.state() == EidState::Locked
        && account.lock_reason == LOCKED_BECAUSE
    {
        account.state = then.state;
        account.lock_reason.clone_from(&then.lock_reason);
    }
}

/// Restores the links between spouses that the death ended.
fn resume_marriage<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    (before, revision): (&Person, u64),
) -> Step<V> {
    if relation(people.get(uid), RelationKind::Spouse).is_some() {
        return Ok(());
    }
    let linked = relation(before, RelationKind::Spouse).filter(|spouse| is_link(spouse));
    let Some(spouse) = linked else { return resume_stated_marriage(people, uid, (before, revision)) };
    let other = resolve_merges(people.view, spouse.person_uid)?;
    if versions::wedding(people.view, uid, other)?.is_some_and(|wedding| wedding.annulled) {
        return Ok(());
    }
    if other == uid {
        let detail = api::ANNUL_DEATH_SPOUSE_MERGED;
        return Stop::rejected(ErrorReason::EventConflict, PERSON, detail);
    }
    let widowed = people.take(other, PERSON, PERSON)?;
    if widowed.is_dead() {
        return Ok(());
    }
    let is_married = relation(widowed, RelationKind::Spouse).is_some();
    let theirs = versions::wedding(people.view, other, uid)?;
    if theirs.as_ref().is_some_and(|wedding| wedding.annulled) {
        return Ok(());
    }
    if is_married || theirs.is_some_and(|wedding| wedding.followed) {
        people.doubts.push((Doubt::LaterMarriage, PERSON));
        return Ok(());
    }
    for (one, of) in [(uid, other), (other, uid)] {
        let person = people.edit(one);
        link(person, RelationKind::Spouse, of);
        date_marriage(person, of, spouse.since);
        person.set_marital_status(MaritalStatus::Married);
    }
    Ok(())
}

/// Restores a marriage that was only stated by documents. Also updates the spouse's record if the spouse is registered.
fn resume_stated_marriage<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    (before, revision): (&Person, u64),
) -> Step<V> {
    let stated = relation(before, RelationKind::Spouse).cloned();
    let other = spouse::registered_in(people, before, |uid| history::before(people.view, uid, revision))?;
    let is_annulled = versions::wedding(people.view, uid, 0)?.is_some_and(|wedding| wedding.annulled);
    if stated.is_none() && other.is_none() || is_annulled {
        return Ok(());
    }
    if let Some(other) = other {
        let then = history::before(people.view, other, revision)?.unwrap_or_default();
        let has_followed = versions::wedding(people.view, other, 0)?.is_some_and(|wedding| wedding.followed);
        let widowed = people.take(other, PERSON, PERSON)?;
        if widowed.is_dead() {
            return Ok(());
        }
        if has_followed || relation(widowed, RelationKind::Spouse).is_some() {
            people.doubts.push((Doubt::LaterMarriage, PERSON));
            return Ok(());
        }
        widowed.relations.extend(relation(&then, RelationKind::Spouse).cloned());
        widowed.set_marital_status(MaritalStatus::Married);
    }
    let person = people.edit(uid);
    person.relations.extend(stated);
    person.set_marital_status(MaritalStatus::Married);
    Ok(())
}
