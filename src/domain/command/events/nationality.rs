//! Records a change of nationality. A patch of the nationalities, in contrast, corrects the present fact.

use dancu_messages::api;
use dancu_proto::registry::{Credential, CredentialStatus, ErrorReason, Fact, FactKind, NationalityChange};

use super::residence::note_earlier_fact;
use crate::command::rules::checks;
use crate::command::rules::chronology::precedes_death;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::credential::is_for_citizens;
use crate::date::surely_before;
use crate::facts;
use crate::matching::VIETNAMESE;

const PERSON: &str = "nationality_change.person";
const ON: &str = "nationality_change.on";

/// Records the change. The record may have been deactivated because of it.
pub(crate) fn change<V: View>(people: &mut Drafts<'_, V>, change: &NationalityChange) -> Step<V> {
    let uid = people.find(change.person.as_ref(), PERSON, "nationality_change")?;
    let (on, all) = (change.on.unwrap_or_default(), people.facts(uid));
    checks::move_date(people, people.get(uid), &on, ON)?;
    if !precedes_death(people.get(uid), &on) {
        return Stop::rejected(ErrorReason::PersonInactive, PERSON, api::PERSON_DECEASED);
    }
    let [previous, next] = facts::neighbors(&all, FactKind::Nationality, Some(&on));
    if next.is_some() {
        note_earlier_fact(people, uid, ON);
    }
    if previous.is_some_and(|it| all[it].since == change.on && all[it].nationalities == change.nationalities)
    {
        return Ok(());
    }
    let fact =
        Fact { nationalities: change.nationalities.clone(), ..facts::new(FactKind::Nationality, change.on) };
    people.change_facts(uid, |all, source| facts::record(all, fact, source));
    revoke_cards(people, uid);
    Ok(())
}

/// Revokes each identity card of a drafted person from the first loss of the nationality after its issue, so that regaining the
/// nationality does not revive it (law 26/2023/QH15 article 29). Restores the cards that an annulled loss had revoked.
pub(crate) fn revoke_cards<V: View>(people: &mut Drafts<'_, V>, uid: u64) {
    let mut cards = people.get(uid).credentials.clone();
    people.change_facts(uid, |all, _| {
        for loss in all.iter_mut() {
            for before in loss.undo.iter_mut().flat_map(|undo| std::mem::take(&mut undo.revoked)) {
                let is_same = |it: &&mut Credential| {
                    it.is(before.r#type, &before.number) && it.issued_on == before.issued_on
                };
                cards
                    .iter_mut()
                    .filter(is_same)
                    .for_each(|it| (it.status, it.status_since) = (before.status, before.status_since));
            }
        }
        let is_loss = |it: &&mut Fact| {
            it.kind() == FactKind::Nationality
                && facts::is_valid(it)
                && !it.nationalities.iter().any(|code| code == VIETNAMESE)
        };
        for loss in all.iter_mut().filter(is_loss) {
            let Some(lost) = loss.since else { continue };
            let is_held = |it: &&mut Credential| {
                is_for_citizens(it.r#type())
                    && it.status() != CredentialStatus::Revoked
                    && !it.issued_on.is_some_and(|issued| surely_before(&lost, &issued))
            };
            for card in cards.iter_mut().filter(is_held) {
                loss.undo.get_or_insert_default().revoked.push(card.clone());
                (card.status, card.status_since) = (CredentialStatus::Revoked.into(), Some(lost));
            }
        }
    });
    people.edit(uid).credentials = cards;
}
