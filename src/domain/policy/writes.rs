//! The permissions that a write needs.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::json::Words as _;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{ErrorReason, Event, FactKind, Operation, Person, PersonField, Rejection, Write};

use super::Permissions;
use super::refusal::named;
use crate::event_kind::EventKind;
use crate::fields::{self, Set};
use crate::patch::is_path;

/// The operation that a write needs permission for, or `None` for an empty write.
pub fn needs_of(write: &Write) -> Option<Operation> {
    Some(match write.write.as_ref()? {
        Kind::Create(_) => Operation::Create,
        Kind::Update(_) => Operation::Update,
        Kind::Patch(_) => Operation::Patch,
        Kind::SetStatus(_) => Operation::SetStatus,
        Kind::SetProtection(_) => Operation::Protect,
        Kind::Merge(_) => Operation::Merge,
        Kind::AssignPersonalId(_) | Kind::CancelPersonalId(_) => Operation::PersonalId,
        Kind::Credential(_) => Operation::Credential,
        Kind::Eid(_) => Operation::Eid,
        Kind::Event(_) => EventKind::of_write(write)?.operation?,
    })
}

/// The operations for which a policy can require approval.
pub(super) const APPROVABLE: [Operation; 16] = {
    use Operation as O;
    [
        O::Create,
        O::Update,
        O::Patch,
        O::Birth,
        O::Death,
        O::Marriage,
        O::Move,
        O::Correction,
        O::Adoption,
        O::SetStatus,
        O::Merge,
        O::PersonalId,
        O::Credential,
        O::Eid,
        O::Protect,
        O::Annulment,
    ]
};

/// The operations whose effect a change of this field can have.
fn imitated_by(field: PersonField) -> &'static [Operation] {
    use {Operation as O, PersonField as F};
    match field {
        F::PhysicalStatus => &[O::Death, O::Annulment],
        F::BirthName | F::BirthDate | F::Gender => &[O::Correction],
        F::PersonalId | F::CancelledPersonalIds => &[O::PersonalId],
        F::PermanentResidence
        | F::CurrentResidence
        | F::TemporaryResidences
        | F::ResidenceFileNo
        | F::HouseholdRole => &[O::Move],
        F::MaritalStatus => &[O::Marriage],
        F::Relations => &[O::Marriage, O::Adoption],
        F::Unspecified
        | F::OtherNames
        | F::BirthPlace
        | F::BirthRegistrationPlace
        | F::PlaceOfOrigin
        | F::OldIdNumbers
        | F::Nationalities
        | F::Ethnicity
        | F::EthnicityName
        | F::Religion
        | F::BloodType
        | F::Absence
        | F::PhoneNumbers
        | F::EmailAddresses
        | F::Extensions
        | F::Credentials
        | F::EidAccount => &[],
    }
}

impl Permissions {
    /// Whether a write must be proposed to a second officer. This depends only on the request, so it reveals nothing about a record.
    pub(crate) fn needs_approval(&self, write: &Write) -> bool {
        if self.approvals == Set::NONE {
            return false;
        }
        let imitates = |field| imitated_by(field).iter().any(|operation| self.approvals.has(*operation));
        let is_equivalent = match &write.write {
            Some(Kind::Update(_)) => {
                let mut all =
                    PersonField::NUMBERS.iter().filter_map(|number| PersonField::try_from(*number).ok());
                self.approvals.has(Operation::Patch) || all.any(imitates)
            }
            Some(Kind::Patch(patch)) => {
                let paths = patch.update_mask.iter().flat_map(|mask| &mask.paths);
                paths.filter_map(|path| fields::of_path(path)).any(imitates)
            }
            Some(Kind::Event(event)) if event.corrects != 0 => self.approvals.has(Operation::Annulment),
            Some(Kind::Event(event)) => match &event.event {
                Some(Life::Correction(it)) if it.new_personal_id.is_some() || !it.personal_id.is_empty() => {
                    imitates(PersonField::PersonalId)
                }
                Some(Life::Adoption(it)) if it.birth_name.is_some() => imitates(PersonField::BirthName),
                Some(event) => EventKind::of(event).is_annulment && self.approvals.has(Operation::Annulment),
                None => false,
            },
            _ => false,
        };
        is_equivalent || needs_of(write).is_some_and(|operation| self.approvals.has(operation))
    }

    /// Whether a write may have the effect of an annulment: either that needs no approval, or the write does too.
    pub(crate) fn may_undo(&self, write: &Write) -> bool {
        !self.approvals.has(Operation::Annulment) || self.needs_approval(write)
    }

    /// Like [`Permissions::may_do`], for a write that is to be applied at once.
    pub(crate) fn may_apply(&self, write: &Write, at: &str) -> Result<(), Rejection> {
        self.may_do(write, at)?;
        if self.needs_approval(write) {
            return Err(reject(ErrorReason::ApprovalRequired, at, api::WRITE_NEEDS_APPROVAL));
        }
        Ok(())
    }

    /// Checks the permissions of a write that do not depend on a record. `at` is its path in a batch.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `ATTRIBUTE_NOT_PERMITTED`. An empty write passes, because validation rejects it.
    pub fn may_do(&self, write: &Write, at: &str) -> Result<(), Rejection> {
        let Some(operation) = needs_of(write) else { return Ok(()) };
        self.may(operation, at)?;
        if operation == Operation::Protect {
            // Otherwise the writer would replace or lift a protection that it cannot see.
            self.may(Operation::SeeProtected, at)?;
        }
        if let Some((person, field)) = added(write) {
            // Credentials, an account and protections in a new record need the same permissions as adding them later.
            let papers = [
                (!person.credentials.is_empty(), Operation::Credential, "credentials"),
                (person.eid_account.is_some(), Operation::Eid, "eid_account"),
                (!person.protections.is_empty(), Operation::Protect, "protections"),
            ];
            for (_, operation, part) in papers.into_iter().filter(|(is_given, ..)| *is_given) {
                located(|at| self.may(operation, at), || joined(at, &format!("{field}.{part}")))?;
            }
            for paper in &person.credentials {
                located(
                    |at| self.may_change(paper.r#type, at),
                    || joined(at, &format!("{field}.credentials")),
                )?;
            }
        }
        for (field, key) in named(write) {
            located(|at| self.may_name(&key, at), || joined(at, &field))?;
        }
        if let Some(Kind::Credential(change)) = &write.write {
            let (kind, field) = match &change.change {
                Some(Change::Issue(paper)) => (paper.r#type, "issue.type"),
                Some(Change::Update(paper)) => (paper.r#type, "update.type"),
                Some(Change::Status(status)) => {
                    (status.credential.as_ref().map_or(0, |paper| paper.r#type), "status.credential")
                }
                None => return Ok(()),
            };
            self.may_change(kind, &joined(at, field))?;
        }
        if let Some(Kind::Event(event)) = &write.write
            && let Some(Life::AnnulDeath(annul)) = &event.event
            && !annul.reinstate.is_empty()
        {
            self.may(Operation::Credential, &joined(at, "annul_death.reinstate"))?;
            for paper in &annul.reinstate {
                self.may_change(paper.r#type, &joined(at, "annul_death.reinstate"))?;
            }
        }
        if let Some(Kind::Event(event)) = &write.write {
            self.may_change_facts(event, at)?;
        }
        if let Some(Kind::Patch(patch)) = &write.write {
            for path in patch.update_mask.iter().flat_map(|mask| &mask.paths) {
                located(|at| self.may_patch(path, at), || joined(at, "patch.update_mask"))?;
            }
        }
        Ok(())
    }

    /// Checks what an event needs besides its operation: the field that a patch would write, and the history to number a fact.
    fn may_change_facts(&self, event: &Event, at: &str) -> Result<(), Rejection> {
        if event.corrects != 0 {
            self.may(Operation::History, &joined(at, "corrects"))?;
        }
        let kind = match &event.event {
            Some(Life::NationalityChange(_)) => FactKind::Nationality,
            Some(Life::AnnulFact(annul)) => {
                if annul.number != 0 {
                    self.may(Operation::History, &joined(at, "annul_fact.number"))?;
                }
                annul.kind()
            }
            // Each of these has an operation of its own, which permits all that it writes.
            Some(
                Life::Birth(_)
                | Life::Death(_)
                | Life::Marriage(_)
                | Life::Divorce(_)
                | Life::SpouseDeath(_)
                | Life::Move(_)
                | Life::Deregistration(_)
                | Life::Correction(_)
                | Life::Adoption(_)
                | Life::Recognition(_)
                | Life::AnnulDeath(_)
                | Life::AnnulMarriage(_)
                | Life::AnnulMerge(_)
                | Life::AnnulBirth(_)
                | Life::RenumberAct(_)
                | Life::RevivePersonalId(_),
            )
            | None => return Ok(()),
        };
        match kind {
            FactKind::Nationality => self.may_write(&[PersonField::Nationalities], at),
            FactKind::MaritalStatus => self.may_write(&[PersonField::MaritalStatus], at),
            _ => Ok(()),
        }
    }

    /// Checks that the field of a path in an update mask may be written.
    fn may_patch(&self, path: &str, at: &str) -> Result<(), Rejection> {
        match fields::of_path(path) {
            Some(field) => self.may_write(&[field], at),
            // Metadata of the record, such as its sources, needs the permission to replace whole records.
            None if is_path(path) => self.may(Operation::Update, at),
            // Validation rejects an unknown path.
            None => Ok(()),
        }
    }

    /// Checks that the writer may change this person's record, based on where the person lives.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND`, as for a person who does not exist, so that the error does not reveal them.
    pub fn may_touch(&self, person: &Person, at: &str) -> Result<(), Rejection> {
        self.check_consent_subject(person.uid, at)?;
        if self.covers(person) {
            return Ok(());
        }
        Err(reject(ErrorReason::PersonNotFound, at, api::PERSON_NOT_FOUND))
    }
}

/// The record that a write adds, and its field.
pub(super) fn added(write: &Write) -> Option<(&Person, &'static str)> {
    match write.write.as_ref()? {
        Kind::Create(create) => Some((create.person.as_ref()?, "person")),
        Kind::Event(event) => match event.event.as_ref()? {
            Life::Birth(birth) => Some((birth.child.as_ref()?, "birth.child")),
            _ => None,
        },
        _ => None,
    }
}

/// Runs a check that takes the path of a field, and builds that path only if the check fails.
pub(crate) fn located(
    check: impl Fn(&str) -> Result<(), Rejection>,
    path: impl FnOnce() -> String,
) -> Result<(), Rejection> {
    check("").or_else(|_| check(&path()))
}

fn joined(at: &str, field: &str) -> String {
    if at.is_empty() { field.to_owned() } else { format!("{at}.{field}") }
}
