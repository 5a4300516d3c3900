//! The life events of cluster versions 0 and 1, which apply an event to the record. Do not change them: every node replays those
//! logs with them.

mod death;
mod marriage;

use dancu_proto::registry::{Move, Person, ResidenceKind, TemporaryResidence};

pub(crate) use self::death::death;
pub(crate) use self::marriage::{divorce, marriage};
use crate::command::events::residence;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, View};

/// Records a move.
pub(crate) fn change_residence<V: View>(people: &mut Drafts<'_, V>, change: &Move) -> Step<V> {
    for (uid, role) in residence::movers(people, change)? {
        move_person(people.edit(uid), change, role);
    }
    Ok(())
}

fn move_person(person: &mut Person, change: &Move, role: i32) {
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
