//! One descriptor for each kind of life event. The rules, the policies, the forms, the command line and the console all read it.
//!
//! [`EventKind`] holds what is true of every event of a kind, and `table.rs` has one for each kind. The functions here find an event's
//! kind, its people and its date. None of them has a default arm, so an event that is added to event.proto does not compile without
//! them. What an event does is in `command::events`, and which values are valid in `validate::event`.

mod table;

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Doubt, FactKind, Operation, PartialDate, PersonField, PersonKey, ResidenceKind, Write, WriteKind,
};

/// The properties of one kind of event.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventKind {
    /// Its kind in audit records, facts and register books.
    pub write: WriteKind,
    /// The operation that a policy must permit. `None` only for an event that validation rejects.
    pub operation: Option<Operation>,
    /// The lowest cluster version that has it.
    pub cluster_version: u32,
    /// Whether it undoes an earlier write, and so needs approval if annulments do.
    pub is_annulment: bool,
    /// Whether it can name the fact that it corrects.
    pub is_correctable: bool,
    /// Whether it is one act of several people, of whom only one needs to live in the writer's area.
    pub is_joint: bool,
    /// Whether the audit trail records it as being about everyone whom it changes, not only the first person.
    pub audits_all_as_subjects: bool,
    /// Whether it annuls an act that the writer may have registered for someone who lives elsewhere, named by a number alone.
    pub may_annul_for_outsider: bool,
    /// The kinds of entry that it can correct in the writer's own register book, wherever their people live now.
    pub corrects_entries: &'static [WriteKind],
    /// The fields on which a rejection can depend. A writer learns the reason only if it may read them all.
    pub rejection_fields: &'static [PersonField],
    /// The plausibility warnings that it can raise. Listing `AnnulledBefore` also turns on the check for an event that comes from an
    /// outdated list, which every dated event needs.
    pub warnings: &'static [Doubt],
}

impl EventKind {
    /// The kind of an event.
    pub fn of(event: &Life) -> &'static Self {
        match event {
            Life::Birth(_) => &Self::BIRTH,
            Life::Death(_) => &Self::DEATH,
            Life::Marriage(marriage) if marriage.unregistered.is_some() => &Self::MARRIAGE_TO_UNREGISTERED,
            Life::Marriage(_) => &Self::MARRIAGE,
            Life::Divorce(_) => &Self::DIVORCE,
            Life::SpouseDeath(_) => &Self::SPOUSE_DEATH,
            Life::Move(change) => match change.kind() {
                ResidenceKind::Permanent if change.since.is_some() => &Self::DATED_PERMANENT_MOVE,
                ResidenceKind::Current => &Self::CURRENT_MOVE,
                ResidenceKind::Permanent | ResidenceKind::Temporary | ResidenceKind::Unspecified => {
                    &Self::MOVE
                }
            },
            Life::Deregistration(_) => &Self::DEREGISTRATION,
            Life::Correction(_) => &Self::CORRECTION,
            Life::Adoption(_) => &Self::ADOPTION,
            Life::Recognition(_) => &Self::RECOGNITION,
            Life::NationalityChange(_) => &Self::NATIONALITY_CHANGE,
            Life::AnnulDeath(_) => &Self::ANNUL_DEATH,
            Life::AnnulMarriage(_) => &Self::ANNUL_MARRIAGE,
            Life::AnnulMerge(_) => &Self::ANNUL_MERGE,
            Life::AnnulBirth(_) => &Self::ANNUL_BIRTH,
            Life::RenumberAct(_) => &Self::RENUMBER_ACT,
            Life::RevivePersonalId(_) => &Self::REVIVE_PERSONAL_ID,
            Life::AnnulFact(annulment) => match annulment.kind() {
                FactKind::Marriage => &Self::ANNUL_MARRIAGE_FACT,
                FactKind::Parentage => &Self::ANNUL_PARENTAGE_FACT,
                FactKind::PermanentResidence | FactKind::TemporaryResidence => &Self::ANNUL_RESIDENCE_FACT,
                FactKind::Death | FactKind::Missing => &Self::ANNUL_DEATH_FACT,
                FactKind::Nationality | FactKind::MaritalStatus => &Self::ANNUL_ATTRIBUTE_FACT,
                FactKind::Unspecified => &Self::ANNUL_UNSPECIFIED_FACT,
            },
        }
    }

    /// The kind of the event in a write, if it is one.
    pub fn of_write(write: &Write) -> Option<&'static Self> {
        let Some(Kind::Event(event)) = &write.write else { return None };
        event.event.as_ref().map(Self::of)
    }

    /// Whether a writer can name someone who lives elsewhere by a number alone. See `policy::outsiders`.
    pub fn admits_outsider_by_number(&self) -> bool {
        self.may_annul_for_outsider || self.write == WriteKind::Move
    }
}

/// The people whom an event names, each with the path of the field.
pub(crate) fn people(event: &Life) -> Vec<(String, PersonKey)> {
    match event {
        Life::Birth(it) => given([("birth.mother", &it.mother), ("birth.father", &it.father)]),
        Life::Death(it) => given([("death.person", &it.person)]),
        Life::Marriage(it) => given([("marriage.one", &it.one), ("marriage.other", &it.other)]),
        Life::Divorce(it) => given([("divorce.one", &it.one), ("divorce.other", &it.other)]),
        Life::SpouseDeath(it) => given([("spouse_death.person", &it.person)]),
        Life::Move(it) => {
            let movers = it.movers.iter().enumerate();
            movers
                .filter_map(|(i, mover)| Some((format!("move.movers[{i}].person"), mover.person.clone()?)))
                .collect()
        }
        Life::Deregistration(it) => given([("deregistration.person", &it.person)]),
        Life::Correction(it) => given([("correction.person", &it.person)]),
        Life::Adoption(it) => given([
            ("adoption.child", &it.child),
            ("adoption.mother", &it.mother),
            ("adoption.father", &it.father),
        ]),
        Life::Recognition(it) => given([
            ("recognition.child", &it.child),
            ("recognition.mother", &it.mother),
            ("recognition.father", &it.father),
        ]),
        Life::NationalityChange(it) => given([("nationality_change.person", &it.person)]),
        Life::AnnulDeath(it) => given([("annul_death.person", &it.person)]),
        Life::AnnulMarriage(it) => {
            given([("annul_marriage.one", &it.one), ("annul_marriage.other", &it.other)])
        }
        Life::AnnulMerge(it) => given([("annul_merge.duplicate", &it.duplicate)]),
        Life::AnnulBirth(it) => given([("annul_birth.person", &it.person)]),
        Life::RenumberAct(it) => given([("renumber_act.person", &it.person)]),
        Life::RevivePersonalId(it) => {
            let key = Key::PersonalId(it.personal_id.clone()).into();
            vec![("revive_personal_id.personal_id".to_owned(), key)]
        }
        Life::AnnulFact(it) => {
            given([("annul_fact.person", &it.person), ("annul_fact.relative", &it.relative)])
        }
    }
}

fn given<const N: usize>(fields: [(&str, &Option<PersonKey>); N]) -> Vec<(String, PersonKey)> {
    fields.into_iter().filter_map(|(field, key)| key.clone().map(|key| (field.to_owned(), key))).collect()
}

/// The date in an event that must not be in the future, with the path of the field.
pub(crate) fn date(event: &Life) -> Option<(&'static str, &PartialDate)> {
    let (field, date) = match event {
        Life::Birth(it) => ("birth.child.birth_date", &it.child.as_ref()?.birth_date),
        Life::Death(it) => ("death.on", &it.on),
        Life::Marriage(it) => ("marriage.on", &it.on),
        Life::Divorce(it) => ("divorce.on", &it.on),
        Life::SpouseDeath(it) => ("spouse_death.on", &it.on),
        Life::Move(it) if it.kind() == ResidenceKind::Permanent => ("move.since", &it.since),
        Life::Deregistration(it) => ("deregistration.on", &it.on),
        Life::Correction(it) => ("correction.birth_date", &it.birth_date),
        Life::Adoption(it) => ("adoption.on", &it.on),
        Life::Recognition(it) => ("recognition.on", &it.on),
        Life::NationalityChange(it) => ("nationality_change.on", &it.on),
        Life::Move(_)
        | Life::AnnulDeath(_)
        | Life::AnnulMarriage(_)
        | Life::AnnulMerge(_)
        | Life::AnnulBirth(_)
        | Life::RenumberAct(_)
        | Life::RevivePersonalId(_)
        | Life::AnnulFact(_) => return None,
    };
    Some((field, date.as_ref()?))
}
