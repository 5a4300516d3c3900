//! The consequences of losing Vietnamese nationality.

use dancu_proto::registry::{Credential, CredentialStatus, Fact, FactKind};

use crate::command::transaction::drafts::Drafts;
use crate::command::view::View;
use crate::credential::is_for_citizens;
use crate::date::surely_before;
use crate::facts;
use crate::matching::VIETNAMESE;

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
