//! The rules for life events in cluster versions before [`FACTS`](crate::level::FACTS). They apply an event to the record, and find
//! earlier events by comparing versions (`history.rs`). Do not change them: every node replays logs of versions 0 and 1 with them.
//!
//! They are also used in a cluster that has not been raised yet, and to annul a death or a marriage that was recorded before it
//! was. Merges and personal ids are not facts, so their annulments search the history in every version.

pub(super) mod annul_death;
pub(super) mod annul_marriage;

mod death;
pub(super) mod history;
mod marriage;

use dancu_proto::registry::{Move, Person, ResidenceKind, TemporaryResidence};

pub(super) use self::death::death;
pub(super) use self::marriage::{divorce, marriage};

/// Applies a move under the rules of cluster versions before [`CHANGES`](crate::level::CHANGES).
pub(super) fn move_person(person: &mut Person, change: &Move, role: i32) {
    match change.kind() {
        ResidenceKind::Permanent => {
            person.permanent_residence.clone_from(&change.to);
            person.residence_file_no.clone_from(&change.residence_file_no);
            person.household_role = role;
        }
        ResidenceKind::Temporary => {
            let Move { to: address, since, until, .. } = change.clone();
            let residence = TemporaryResidence { address, since, until };
            if !person.temporary_residences.contains(&residence) {
                person.temporary_residences.push(residence);
            }
        }
        ResidenceKind::Current => person.current_residence.clone_from(&change.to),
        ResidenceKind::Unspecified => {}
    }
}
