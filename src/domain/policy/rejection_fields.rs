//! Lists the fields on which the rejection of each kind of write can depend. An agency learns the reason for a rejection only if it
//! may read all of them; see [`super::refusal`]. A rule that reads another field must add that field here, or apply only to agencies
//! that may read it. The fields of an event are in its [`EventKind`].

use std::sync::LazyLock;

use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{ChangeCredential, Person, PersonField as F, Write};

use crate::credential::carries_personal_id;
use crate::event_kind::EventKind;
use crate::fields;

/// The fields on which the rejection of a write can depend, unless its kind lists its own. A write that dates the permanent residence
/// also depends on that.
pub(crate) const DEFAULT_REJECTION_FIELDS: &[F] = &[
    F::BirthName,
    F::PersonalId,
    F::CancelledPersonalIds,
    F::BirthDate,
    F::Gender,
    F::OldIdNumbers,
    F::Nationalities,
    F::PhysicalStatus,
    F::Relations,
    F::TemporaryResidences,
    F::ResidenceFileNo,
    F::HouseholdRole,
    F::MaritalStatus,
    F::Credentials,
    F::EidAccount,
];

/// The same, for a write that also dates the permanent residence.
static FIELDS_READ_WITH_RESIDENCE: LazyLock<Vec<F>> =
    LazyLock::new(|| [DEFAULT_REJECTION_FIELDS, &[F::PermanentResidence]].concat());

/// The fields on which a personal id depends.
pub(crate) const PERSONAL_ID_FIELDS: &[F] =
    &[F::PersonalId, F::CancelledPersonalIds, F::BirthDate, F::Gender];

/// The fields on which a rejection of this write can depend, apart from whether a record is in use.
pub(super) fn rejection_fields(write: &Write) -> &'static [F] {
    let is_dated = |person: Option<&Person>| person.is_some_and(|it| it.permanent_residence_since.is_some());
    match &write.write {
        None | Some(Kind::SetStatus(_) | Kind::SetProtection(_)) => &[],
        Some(Kind::Patch(patch)) => {
            let paths = patch.update_mask.iter().flat_map(|mask| &mask.paths);
            let mut written = paths.map(|path| fields::of_path(path));
            let dates_residence = is_dated(patch.person.as_ref())
                && written.clone().any(|field| field == Some(F::PermanentResidence));
            let is_ruled =
                written.any(|field| field.is_none_or(|field| DEFAULT_REJECTION_FIELDS.contains(&field)));
            match (is_ruled, dates_residence) {
                (true, true) => FIELDS_READ_WITH_RESIDENCE.as_slice(),
                (true, false) => DEFAULT_REJECTION_FIELDS,
                (false, true) => &[F::BirthDate, F::PermanentResidence],
                (false, false) => &[],
            }
        }
        Some(Kind::AssignPersonalId(_) | Kind::CancelPersonalId(_)) => PERSONAL_ID_FIELDS,
        Some(Kind::Credential(change)) if issues_identity_card(change) => {
            &[F::PersonalId, F::BirthDate, F::Nationalities, F::PhysicalStatus, F::Credentials]
        }
        Some(Kind::Credential(_)) => &[F::BirthDate, F::PhysicalStatus, F::Credentials],
        // A card counts only if its number is the holder's active personal id.
        Some(Kind::Eid(_)) => &[
            F::PersonalId,
            F::CancelledPersonalIds,
            F::BirthDate,
            F::PhysicalStatus,
            F::Nationalities,
            F::Credentials,
            F::EidAccount,
        ],
        Some(Kind::Event(_)) => EventKind::of_write(write).map_or(&[], |kind| kind.rejection_fields),
        Some(Kind::Create(_)) => &[
            F::BirthName,
            F::PersonalId,
            F::BirthDate,
            F::Gender,
            F::OldIdNumbers,
            F::Relations,
            F::ResidenceFileNo,
            F::HouseholdRole,
        ],
        Some(Kind::Update(update)) if is_dated(update.person.as_ref()) => {
            FIELDS_READ_WITH_RESIDENCE.as_slice()
        }
        Some(Kind::Update(_) | Kind::Merge(_)) => DEFAULT_REJECTION_FIELDS,
    }
}

fn issues_identity_card(change: &ChangeCredential) -> bool {
    matches!(&change.change, Some(Change::Issue(card)) if carries_personal_id(card.r#type()))
}
