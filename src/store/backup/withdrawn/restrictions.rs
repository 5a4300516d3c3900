//! Finds the restrictions on people, such as a death or a locked eID account, that a restore of an earlier state lifts.

use dancu_proto::registry::{EidAccountState, EidState, Person, PersonStatus, PhysicalStatusKind};
use serde::{Deserialize, Serialize};

/// A fact in a person's record that makes the registry answer no.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Restriction {
    /// The person is dead.
    Death,
    /// The person is missing.
    Missing,
    /// The record is inactive.
    Deactivation,
    /// The record was merged into another one.
    Merge,
    /// The eID account is locked.
    EidLock,
    /// A personal id was canceled or replaced.
    CanceledId,
}

impl Restriction {
    /// The restriction's name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Death => "death",
            Self::Missing => "declaration as missing",
            Self::Deactivation => "deactivation",
            Self::Merge => "merge",
            Self::EidLock => "eID lock",
            Self::CanceledId => "cancellation of the personal id",
        }
    }
}

/// The restrictions in one record of the newest state.
pub(super) struct Restricted {
    pub uid: u64,
    restrictions: Vec<Restriction>,
    canceled_ids: Vec<String>,
}

impl Restricted {
    /// Returns `None` if the record has no restrictions.
    pub fn of(person: Person) -> Option<Self> {
        let (physical, status) = (person.physical_status.unwrap_or_default().kind(), person.person_status());
        let all = [
            (Restriction::Death, physical == PhysicalStatusKind::Deceased),
            (Restriction::Missing, physical == PhysicalStatusKind::Missing),
            (Restriction::Deactivation, status == PersonStatus::Inactive),
            (Restriction::Merge, status == PersonStatus::Merged),
            (Restriction::EidLock, eid_state(&person) == EidState::Locked),
            (Restriction::CanceledId, !person.cancelled_personal_ids.is_empty()),
        ];
        let restrictions: Vec<_> = all.into_iter().filter_map(|(it, holds)| holds.then_some(it)).collect();
        let (uid, canceled_ids) = (person.uid, person.cancelled_personal_ids);
        (!restrictions.is_empty()).then_some(Self { uid, restrictions, canceled_ids })
    }

    /// The restrictions that do not hold in `earlier`, the restored version of the record.
    pub fn lifted_in(&self, earlier: &Person) -> impl Iterator<Item = Restriction> {
        let (physical, status) =
            (earlier.physical_status.unwrap_or_default().kind(), earlier.person_status());
        self.restrictions.iter().copied().filter(move |restriction| match restriction {
            Restriction::Death => physical != PhysicalStatusKind::Deceased,
            Restriction::Missing => {
                !matches!(physical, PhysicalStatusKind::Deceased | PhysicalStatusKind::Missing)
            }
            Restriction::Deactivation => !matches!(status, PersonStatus::Inactive | PersonStatus::Merged),
            Restriction::Merge => status != PersonStatus::Merged,
            Restriction::EidLock => eid_state(earlier) == EidState::Unlocked,
            Restriction::CanceledId => self.canceled_ids.contains(&earlier.personal_id),
        })
    }
}

fn eid_state(person: &Person) -> EidState {
    person.eid_account.as_ref().map_or(EidState::Unspecified, EidAccountState::state)
}
