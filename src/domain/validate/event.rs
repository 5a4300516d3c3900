//! Validates one life event, such as a birth or a move. It checks each field and the cross-field rules. Person records inside the
//! event are validated elsewhere. A rejection gives the path of the invalid field, starting with the kind of event, as in
//! `birth.mother` or `move.movers[1].person`.

use dancu_messages::{Text, api};
use dancu_proto::registry::event::Event as Kind;
use dancu_proto::registry::{
    Adoption, Birth, Correction, Death, Deregistration, Divorce, ErrorReason, Event, Gender, HouseholdRole,
    Marriage, Move, NationalityChange, Recognition, RelatedPerson, RelationKind, ResidenceKind,
};

use super::parts::{new_personal_id, new_record, optional_key, required_date};
use super::person::{nationalities, related_person_in};
use super::request::key_in;
use super::{
    Checked, NATIONALITIES, address, annulment, as_reason, at_most_chars, at_most_items, one_to, period,
    provenance, refuse,
};
use crate::date;
use crate::event_kind::{self, EventKind};
use crate::level::{FACTS, has_current_rules};
use crate::policy::outsiders::is_key_of;

/// The maximum number of people in one move.
pub const MOVERS: usize = 32;
/// The maximum length of a party's name.
const PARTY_NAME_CHARS: usize = 300;

/// Checks an event, except for the record of a child in it. `level` is the cluster version.
pub(super) fn event(event: &Event, level: u32) -> Checked {
    let kind = event.event.as_ref().map(EventKind::of);
    match &event.event {
        _ if !has_current_rules(level) && kind.is_some_and(|kind| kind.cluster_version >= FACTS) => {
            refuse(ErrorReason::FieldInvalid, "event", api::EVENT_REQUIRED)
        }
        None => refuse(ErrorReason::FieldInvalid, "event", api::EVENT_REQUIRED),
        Some(Kind::Birth(b)) => birth(b, level),
        Some(Kind::Death(d)) => death(d, level),
        Some(Kind::Marriage(m)) => marriage(m, level),
        Some(Kind::Divorce(d)) => divorce(d, level),
        Some(Kind::Move(m)) => moves(m, level),
        Some(Kind::Correction(c)) => correction(c, level),
        Some(Kind::Adoption(a)) => adoption(a, level),
        Some(Kind::AnnulDeath(a)) => annulment::death(a, level),
        Some(Kind::AnnulMarriage(a)) => annulment::marriage(a, level),
        Some(Kind::AnnulMerge(a)) => annulment::merge(a, level),
        Some(Kind::RevivePersonalId(r)) => annulment::revival(r),
        Some(Kind::AnnulFact(a)) => annulment::fact(a, level),
        Some(Kind::AnnulBirth(a)) => annulment::birth(a, level),
        Some(Kind::RenumberAct(r)) => annulment::number(r, level),
        Some(Kind::Recognition(r)) => recognition(r, level),
        Some(Kind::NationalityChange(n)) => nationality_change(n, level),
        Some(Kind::Deregistration(d)) => deregistration(d, level),
        Some(Kind::SpouseDeath(d)) => key_in(d.person.as_ref(), "spouse_death.person", level)
            .and(required_date(d.on.as_ref(), "spouse_death.on").map(drop)),
    }?;

    if event.corrects != 0 && !kind.is_some_and(|kind| kind.is_correctable) {
        return refuse(ErrorReason::FieldInvalid, "corrects", api::CORRECTS_UNSUPPORTED);
    }
    if has_current_rules(level) {
        parties(event)?;
    }
    event.source.as_ref().map_or(Ok(()), |source| provenance(source, "source"))
}

fn parties(event: &Event) -> Checked {
    at_most_items(event.parties.len(), MOVERS, "parties")?;
    for (i, party) in event.parties.iter().enumerate() {
        let field = |name| format!("parties[{i}].{name}");
        let named = event.event.as_ref().map(event_kind::people).unwrap_or_default();
        if !named.iter().any(|(_, key)| is_key_of(key, party)) {
            return refuse(ErrorReason::FieldInvalid, &field("personal_id"), api::PARTY_NOT_NAMED);
        }
        if party.name.trim().is_empty() {
            return refuse(ErrorReason::FieldInvalid, &field("name"), api::REQUIRED);
        }
        at_most_chars(&party.name, PARTY_NAME_CHARS, || field("name"))?;
        required_date(party.birth_date.as_ref(), &field("birth_date"))?;
    }
    Ok(())
}

fn birth(birth: &Birth, level: u32) -> Checked {
    let child = new_record(birth.child.as_ref(), "birth.child")?;
    if let Some(new) = &birth.new_personal_id {
        new_personal_id(new, "birth.new_personal_id")?;
        if !child.personal_id.is_empty() {
            let detail = api::BIRTH_PERSONAL_ID_GIVEN_AND_GENERATED;
            return refuse(ErrorReason::FieldInvalid, "birth.new_personal_id", detail);
        }
    }
    let parents = [
        (&birth.mother, RelationKind::Mother, "birth.mother"),
        (&birth.father, RelationKind::Father, "birth.father"),
    ];
    for (parent, kind, field) in parents {
        optional_key(parent.as_ref(), field, level)?;
        let stated = child.relations.iter().position(|relation| relation.kind() == kind);
        if let (Some(_), Some(i)) = (parent, stated) {
            let field = format!("birth.child.relations[{i}]");
            return refuse(ErrorReason::FieldInvalid, &field, api::BIRTH_PARENT_LINKED_AND_STATED);
        }
    }
    Ok(())
}

fn death(death: &Death, level: u32) -> Checked {
    key_in(death.person.as_ref(), "death.person", level)?;
    required_date(death.on.as_ref(), "death.on").map(drop)
}

fn marriage(marriage: &Marriage, level: u32) -> Checked {
    key_in(marriage.one.as_ref(), "marriage.one", level)?;
    required_date(marriage.on.as_ref(), "marriage.on")?;
    match (&marriage.other, &marriage.unregistered) {
        (Some(_), None) => key_in(marriage.other.as_ref(), "marriage.other", level),
        (None, Some(stated)) if stated.name.is_empty() => {
            refuse(ErrorReason::FieldInvalid, "marriage.unregistered.name", api::REQUIRED)
        }
        (None, Some(stated)) => {
            let kind = RelationKind::Spouse.into();
            let stated = RelatedPerson { kind, person_uid: 0, ..stated.clone() };
            related_person_in(&stated, "marriage.unregistered", level)
        }
        _ => refuse(ErrorReason::FieldInvalid, "marriage.other", api::MARRIAGE_SPOUSE_REQUIRED),
    }
}

fn divorce(divorce: &Divorce, level: u32) -> Checked {
    key_in(divorce.one.as_ref(), "divorce.one", level)?;
    optional_key(divorce.other.as_ref(), "divorce.other", level)?;
    required_date(divorce.on.as_ref(), "divorce.on").map(drop)
}

fn moves(change: &Move, level: u32) -> Checked {
    let invalid = |field: &str, detail: Text| refuse(ErrorReason::FieldInvalid, field, detail);
    one_to(change.movers.len(), MOVERS, "move.movers")?;
    for (i, mover) in change.movers.iter().enumerate() {
        key_in(mover.person.as_ref(), &format!("move.movers[{i}].person"), level)?;
        let Ok(role) = HouseholdRole::try_from(mover.household_role) else {
            return invalid(&format!("move.movers[{i}].household_role"), api::UNKNOWN_ROLE);
        };
        if change.residence_file_no.is_empty() != (role == HouseholdRole::Unspecified) {
            let detail = api::MOVE_ROLE_NEEDS_FILE;
            return invalid(&format!("move.movers[{i}].household_role"), detail);
        }
    }
    let Some(to) = &change.to else { return invalid("move.to", api::REQUIRED) };
    address(to, "move.to")?;
    if change.kind() == ResidenceKind::Unspecified {
        return invalid("move.kind", api::MOVE_KIND_VALUES);
    }
    if change.kind() != ResidenceKind::Permanent && !change.residence_file_no.is_empty() {
        return invalid("move.residence_file_no", api::MOVE_FILE_ONLY_PERMANENT);
    }
    let is_dated = change.kind() == ResidenceKind::Permanent && has_current_rules(level);
    if is_dated && change.until.is_some() {
        return invalid("move.until", api::MOVE_UNTIL_ONLY_TEMPORARY);
    }
    let has_period = change.since.is_some() || change.until.is_some();
    if has_period && !is_dated && change.kind() != ResidenceKind::Temporary {
        return invalid("move.since", api::MOVE_PERIOD_ONLY_TEMPORARY);
    }
    period(change.since.as_ref(), change.until.as_ref(), "move")
}

fn correction(correction: &Correction, level: u32) -> Checked {
    let c = correction;
    key_in(c.person.as_ref(), "correction.person", level)?;
    if c.birth_name.is_none() && c.gender == 0 && c.birth_date.is_none() {
        return refuse(ErrorReason::FieldInvalid, "correction", api::CORRECTION_EMPTY);
    }
    if Gender::try_from(c.gender).is_err() {
        return refuse(ErrorReason::FieldInvalid, "correction.gender", api::RECORD_GENDER_VALUES);
    }
    if let Some(born) = &c.birth_date {
        as_reason(date::check(born), ErrorReason::DateInvalid, || "correction.birth_date".to_owned())?;
    }
    match &c.new_personal_id {
        Some(_) if !c.personal_id.is_empty() => refuse(
            ErrorReason::FieldInvalid,
            "correction.new_personal_id",
            api::CORRECTION_PERSONAL_ID_GIVEN_AND_GENERATED,
        ),
        Some(new) => new_personal_id(new, "correction.new_personal_id"),
        None => Ok(()),
    }
}

fn adoption(adoption: &Adoption, level: u32) -> Checked {
    key_in(adoption.child.as_ref(), "adoption.child", level)?;
    optional_key(adoption.mother.as_ref(), "adoption.mother", level)?;
    optional_key(adoption.father.as_ref(), "adoption.father", level)?;
    if adoption.mother.is_none() && adoption.father.is_none() {
        return refuse(ErrorReason::FieldInvalid, "adoption.mother", api::ADOPTION_PARENT_REQUIRED);
    }
    adoption.on.iter().try_for_each(|on| required_date(Some(on), "adoption.on").map(drop))
}

fn recognition(recognition: &Recognition, level: u32) -> Checked {
    key_in(recognition.child.as_ref(), "recognition.child", level)?;
    optional_key(recognition.mother.as_ref(), "recognition.mother", level)?;
    optional_key(recognition.father.as_ref(), "recognition.father", level)?;
    if recognition.mother.is_none() && recognition.father.is_none() {
        return refuse(ErrorReason::FieldInvalid, "recognition.father", api::RECOGNITION_PARENT_REQUIRED);
    }
    required_date(recognition.on.as_ref(), "recognition.on").map(drop)
}

fn nationality_change(change: &NationalityChange, level: u32) -> Checked {
    const LIST: &str = "nationality_change.nationalities";
    key_in(change.person.as_ref(), "nationality_change.person", level)?;
    one_to(change.nationalities.len(), NATIONALITIES, LIST)?;
    nationalities(&change.nationalities, LIST, level)?;
    required_date(change.on.as_ref(), "nationality_change.on").map(drop)
}

fn deregistration(event: &Deregistration, level: u32) -> Checked {
    key_in(event.person.as_ref(), "deregistration.person", level)?;
    required_date(event.on.as_ref(), "deregistration.on")?;
    annulment::grounds(event.grounds.as_ref(), "deregistration")
}
