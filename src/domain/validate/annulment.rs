//! Validates requests to annul a mistaken event: the people concerned, and the grounds for the annulment.

use dancu_messages::api;
use dancu_proto::registry::{
    AnnulBirth, AnnulDeath, AnnulFact, AnnulMarriage, AnnulMerge, ErrorReason, FactKind, Grounds,
    HouseholdReturn, HouseholdRole, RenumberAct, RevivePersonalId,
};

use super::parts::optional_key;
use super::person::credential_key_in;
use super::request::key_in;
use super::{
    CREDENTIALS, Checked, PLACE_CHARS, as_reason, at, at_most_chars, at_most_items, personal_id, refuse,
};
use crate::{book, text};

pub(super) fn death(annul: &AnnulDeath, level: u32) -> Checked {
    key_in(annul.person.as_ref(), "annul_death.person", level)?;
    grounds(annul.grounds.as_ref(), "annul_death")?;
    household(annul.household.as_ref(), "annul_death")?;
    at_most_items(annul.reinstate.len(), CREDENTIALS, "annul_death.reinstate")?;
    for (i, held) in annul.reinstate.iter().enumerate() {
        credential_key_in(held.r#type, &held.number, &format!("annul_death.reinstate[{i}]"), level)?;
    }
    Ok(())
}

pub(super) fn marriage(annul: &AnnulMarriage, level: u32) -> Checked {
    key_in(annul.one.as_ref(), "annul_marriage.one", level)?;
    optional_key(annul.other.as_ref(), "annul_marriage.other", level)?;
    grounds(annul.grounds.as_ref(), "annul_marriage")
}

pub(super) fn merge(annul: &AnnulMerge, level: u32) -> Checked {
    key_in(annul.duplicate.as_ref(), "annul_merge.duplicate", level)?;
    grounds(annul.grounds.as_ref(), "annul_merge")?;
    household(annul.household.as_ref(), "annul_merge")
}

pub(super) fn birth(annul: &AnnulBirth, level: u32) -> Checked {
    key_in(annul.person.as_ref(), "annul_birth.person", level)?;
    grounds(annul.grounds.as_ref(), "annul_birth")
}

pub(super) fn number(event: &RenumberAct, level: u32) -> Checked {
    key_in(event.person.as_ref(), "renumber_act.person", level)?;
    if book::KINDS.iter().all(|(kind, _)| *kind != event.kind()) {
        return refuse(ErrorReason::FieldInvalid, "renumber_act.kind", api::ENTRY_KIND_REQUIRED);
    }
    for (field, number) in [("number", event.number), ("new_number", event.new_number)] {
        if !(1..=book::MAX_NUMBER).contains(&number) {
            let detail = api::EntryNumberRange { max: book::MAX_NUMBER };
            return refuse(ErrorReason::FieldInvalid, &at("renumber_act", field), detail);
        }
    }
    grounds(event.grounds.as_ref(), "renumber_act")
}

pub(super) fn revival(revive: &RevivePersonalId) -> Checked {
    personal_id(&revive.personal_id, "revive_personal_id.personal_id")?;
    grounds(revive.grounds.as_ref(), "revive_personal_id")
}

pub(super) fn fact(annul: &AnnulFact, level: u32) -> Checked {
    key_in(annul.person.as_ref(), "annul_fact.person", level)?;
    optional_key(annul.relative.as_ref(), "annul_fact.relative", level)?;
    let invalid = |field, detail| refuse(ErrorReason::FieldInvalid, &at("annul_fact", field), detail);
    match annul.kind() {
        FactKind::Unspecified => return invalid("kind", api::ANNUL_FACT_KIND_REQUIRED),
        FactKind::Marriage => {}
        _ if annul.divorce => return invalid("divorce", api::ANNUL_FACT_DIVORCE_ONLY_MARRIAGE),
        FactKind::Parentage if annul.relative.is_none() && annul.number == 0 => {
            return invalid("relative", api::ANNUL_FACT_RELATIVE_REQUIRED);
        }
        FactKind::Parentage => {}
        _ if annul.relative.is_some() => return invalid("relative", api::ANNUL_FACT_NO_RELATIVE),
        _ => {}
    }
    grounds(annul.grounds.as_ref(), "annul_fact")?;
    household(annul.household.as_ref(), "annul_fact")
}

pub(super) fn grounds(given: Option<&Grounds>, event: &str) -> Checked {
    let field = at(event, "grounds");
    let Some(given) = given else {
        return refuse(ErrorReason::FieldInvalid, &field, api::ANNUL_GROUNDS_REQUIRED);
    };
    for (name, text) in [("reason", &given.reason), ("legal_basis", &given.legal_basis)] {
        if text.is_empty() {
            return refuse(ErrorReason::FieldInvalid, &at(&field, name), api::REQUIRED);
        }
        at_most_chars(text, PLACE_CHARS, || at(&field, name))?;
        as_reason(text::check_free(text), ErrorReason::NameCharset, || at(&field, name))?;
    }
    Ok(())
}

fn household(how: Option<&HouseholdReturn>, event: &str) -> Checked {
    let Some(how) = how else { return Ok(()) };
    let Ok(role) = HouseholdRole::try_from(how.role) else {
        return refuse(ErrorReason::FieldInvalid, &at(event, "household.role"), api::UNKNOWN_ROLE);
    };
    if how.stays_out && role != HouseholdRole::Unspecified {
        let detail = api::ANNUL_ROLE_WITH_STAYS_OUT;
        return refuse(ErrorReason::FieldInvalid, &at(event, "household.role"), detail);
    }
    Ok(())
}
