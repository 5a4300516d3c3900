//! Annuls a death, or the declaration that a person is missing.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AnnulDeath, AnnulledKind, CredentialKey, CredentialStatus, Doubt, EidState, EndCause, ErrorReason, Fact,
    FactKind, HouseholdReturn, Person, Rejection,
};

use super::{annulment, fact, old_death};
use crate::command::events::death::LOCKED_BECAUSE;
use crate::command::rules::couple;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::{history, versions};
use crate::command::view::{Step, View};
use crate::facts;

const PERSON: &str = "annul_death.person";

/// Records the annulment.
pub(crate) fn annul<'a, V: View>(people: &mut Drafts<'a, V>, annul: &'a AnnulDeath) -> Step<V> {
    let uid = people.find(annul.person.as_ref(), PERSON, PERSON)?;
    let (all, kind) = (people.facts(uid), if annul.missing { FactKind::Missing } else { FactKind::Death });
    people.grounds = annul.grounds.as_ref();
    let Some(position) = facts::last(&all, kind).filter(|it| facts::end_of(&all, &all[*it]).is_none()) else {
        let is_annulled =
            |it: &Fact| it.kind() == kind && it.annulled.as_ref().is_some_and(|by| by.grounds.is_some());
        let is_repeated = !people.get(uid).is_dead() && all.iter().any(is_annulled);
        // The history may still have an annulment from before there were facts. Otherwise this words the rejection.
        return if is_repeated { Ok(()) } else { old_death::annul(people, annul) };
    };
    let revision = facts::revision(&all[position]);
    if precedes_facts(people, uid, &all, position)? {
        return old_death::annul(people, annul);
    }
    if !annul.reinstate.is_empty() {
        let before = history::before(people.view, uid, revision)?.unwrap_or_default();
        reinstate(people.edit(uid), &before, &annul.reinstate)?;
    }
    void(people, (uid, position), annul.household.as_ref(), "annul_death")
}

/// Whether a death was recorded before there were facts, so that only the history knows what it ended.
fn precedes_facts<V: View>(people: &Drafts<'_, V>, uid: u64, all: &[Fact], position: usize) -> Step<V, bool> {
    Ok(all[position].kind() == FactKind::Death
        && facts::revision(&all[position]) == 0
        && facts::last(all, FactKind::Marriage).is_none()
        && versions::has_death_in_history(people.view, uid)?)
}

/// Annuls a death or a missing-person declaration of a drafted person. `event` is the annulment's field in the request.
pub(crate) fn void<V: View>(
    people: &mut Drafts<'_, V>,
    (uid, position): (u64, usize),
    household: Option<&HouseholdReturn>,
    event: &str,
) -> Step<V> {
    let all = people.facts(uid);
    if precedes_facts(people, uid, &all, position)? {
        let person = Some(Key::PersonUid(uid).into());
        let annul = AnnulDeath {
            person,
            grounds: people.grounds.cloned(),
            household: household.copied(),
            ..AnnulDeath::default()
        };
        return old_death::annul(people, &annul);
    }
    let revision = facts::revision(&all[position]);
    people.annuls = annulment(AnnulledKind::Death, revision, people.grounds);
    fact::mark(people, uid, position);
    if all[position].kind() == FactKind::Missing {
        return Ok(());
    }
    if let Some(account) = people.edit(uid).eid_account.as_mut().filter(|it| it.lock_reason == LOCKED_BECAUSE)
    {
        account.set_state(EidState::Unlocked);
        account.lock_reason.clear();
    }
    couple::settle(people, uid, PERSON)?;
    let cause =
        |all: &[Fact]| facts::end_of(all, &all[facts::last(all, FactKind::Marriage)?]).map(|end| end.cause);
    if cause(&all) == Some(EndCause::Death) && cause(&people.facts(uid)) == Some(EndCause::Remarriage) {
        people.doubts.push((Doubt::LaterMarriage, PERSON));
    }
    fact::enter_household(people, uid, revision, household, event)
}

/// Restores the status that credentials had before the death.
pub(crate) fn reinstate(
    person: &mut Person,
    before: &Person,
    keys: &[CredentialKey],
) -> Result<(), Rejection> {
    for (i, key) in keys.iter().enumerate() {
        let field = || format!("annul_death.reinstate[{i}]");
        let Some(held) = person.credentials.iter_mut().find(|it| it.is(key.r#type, &key.number)) else {
            let detail = api::ANNUL_DEATH_CREDENTIAL_NOT_FOUND;
            return Err(reject(ErrorReason::CredentialNotFound, field(), detail));
        };
        let then = before.credential(key.r#type, &key.number);
        let Some(then) = then.filter(|then| then.status() != CredentialStatus::Revoked) else {
            let detail = api::ANNUL_DEATH_CREDENTIAL_NOT_IN_USE;
            return Err(reject(ErrorReason::EventConflict, field(), detail));
        };
        (held.status, held.status_since) = (then.status, then.status_since);
    }
    Ok(())
}
