//! Opens, locks and unlocks an electronic identity account, and changes its assurance level (1 or 2).
//!
//! Decree 69/2024/ND-CP article 7 grants an account to citizens with a valid identity card, and to foreigners with a permanent
//! or temporary residence card. Level 1 is available at any age, and level 2 from the age of six. If the record does not show
//! whether a card is valid on the day of the change, the card counts as valid.

use dancu_messages::{Text, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ChangeEid, CredentialType, CredentialVerdict, EidAccountState, EidLevel, EidState, ErrorReason,
    PartialDate, Person, Rejection,
};

use crate::command::rules::age::younger;
use crate::command::rules::checks;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, View};
use crate::credential::{may_be_citizen, verdict, verdict_for};
use crate::level::has_current_rules;

/// The minimum age for a level 2 account.
const LEVEL_2_MIN_AGE: u32 = 6;

/// Changes an account: first its state, then its level.
pub(crate) fn change<V: View>(people: &mut Drafts<'_, V>, change: &ChangeEid) -> Step<V> {
    people.not_in_future(change.on.as_ref(), "on")?;
    let rules = people.stamp.counters.level;
    let uid = people.name(change.key.as_ref(), "key", "person")?;
    let person = people.edit(uid);
    if change.level() != EidLevel::Unspecified && person.eid_account.is_none() {
        let account = EidAccountState { state: EidState::Unlocked.into(), ..EidAccountState::default() };
        checks::alive(person, "key")?;
        person.eid_account = Some(account);
    }
    set_state(person, change)?;
    if change.level() != EidLevel::Unspecified {
        set_level(person, change.level(), &change.on.unwrap_or_default(), rules)?;
    }
    Ok(())
}

fn set_state(person: &mut Person, change: &ChangeEid) -> Result<(), Rejection> {
    if change.state() == EidState::Unlocked {
        checks::alive(person, "key")?;
    }
    let Some(account) = &mut person.eid_account else {
        let detail = api::EID_NO_ACCOUNT;
        return Err(reject(ErrorReason::CredentialNotFound, "key", detail));
    };
    if change.state() != EidState::Unspecified {
        account.state = change.state;
        account.lock_reason.clone_from(&change.lock_reason);
    }
    Ok(())
}

fn set_level(person: &mut Person, level: EidLevel, on: &PartialDate, rules: u32) -> Result<(), Rejection> {
    checks::alive(person, "key")?;
    let conflict = |detail: Text| Err(reject(ErrorReason::EventConflict, "level", detail));
    if level == EidLevel::EidLevel2 && younger(person, LEVEL_2_MIN_AGE, on) {
        return conflict(api::EID_UNDER_AGE);
    }
    if rules == 0 {
        let had_card =
            person.credentials.iter().any(|credential| is_card_in_first_version(credential.r#type()));
        if level == EidLevel::EidLevel2 && !had_card {
            return conflict(api::EID_CARD_REQUIRED_V0);
        }
    } else if !has_card(person, on, rules) {
        return conflict(api::EID_CARD_REQUIRED);
    }
    match &mut person.eid_account {
        Some(account) if account.state() == EidState::Locked => {
            Err(reject(ErrorReason::EidLocked, "level", api::EID_ACCOUNT_LOCKED))
        }
        account => {
            account.get_or_insert_default().set_level(level);
            Ok(())
        }
    }
}

/// Whether cluster version 0 accepts this card: those of the 2023 and 2014 laws, and the earlier 12-digit card.
fn is_card_in_first_version(kind: CredentialType) -> bool {
    use CredentialType::{CitizenIdCard, Cmnd12, IdentityCard};
    matches!(kind, IdentityCard | CitizenIdCard | Cmnd12)
}

fn has_card(person: &Person, on: &PartialDate, rules: u32) -> bool {
    use CredentialType::{CitizenIdCard, IdentityCard, ResidenceCard};
    let citizen = may_be_citizen(person);
    let cards: &[CredentialType] = if citizen { &[IdentityCard, CitizenIdCard] } else { &[ResidenceCard] };
    let counts = |verdict| matches!(verdict, CredentialVerdict::InForce | CredentialVerdict::Undetermined);
    let mut held = person.credentials.iter().filter(|credential| cards.contains(&credential.r#type()));
    // Earlier cluster versions accept a card with any number.
    held.any(|card| {
        counts(if !has_current_rules(rules) { verdict(card, on) } else { verdict_for(person, card, on) })
    })
}
