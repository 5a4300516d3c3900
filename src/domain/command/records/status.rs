//! Deactivates or reactivates a record.

use dancu_proto::registry::{PersonStatus, SetPersonStatus};

use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, View};

/// Sets the status. A missing status means ACTIVE.
pub(crate) fn set<V: View>(people: &mut Drafts<'_, V>, set: &SetPersonStatus) -> Step<V> {
    let uid = people.find(set.key.as_ref(), "key", "person")?;
    let person = people.edit(uid);
    let active = person.person_status() != PersonStatus::Inactive;
    if active != (set.status() == PersonStatus::Active) {
        person.person_status = set.status;
    }
    Ok(())
}
