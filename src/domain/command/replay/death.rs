//! Records a death, or a declaration that a person is missing.

use dancu_messages::api;
use dancu_proto::registry::{
    Death, EidState, ErrorReason, HouseholdRole, PhysicalStatus, PhysicalStatusKind,
};

use super::marriage;
use crate::command::events::death::LOCKED_BECAUSE;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::date::surely_before;

/// Records the event. A death ends the person's marriage and household membership, and locks the account.
pub(crate) fn death<V: View>(people: &mut Drafts<'_, V>, death: &Death) -> Step<V> {
    let uid = people.name(death.person.as_ref(), "death.person", "death.person")?;
    people.not_in_future(death.on.as_ref(), "death.on")?;
    let kind = if death.missing { PhysicalStatusKind::Missing } else { PhysicalStatusKind::Deceased };
    let status = PhysicalStatus { kind: kind.into(), since: death.on };

    let person = people.edit(uid);
    if person.physical_status == Some(status) {
        return Ok(());
    }
    if person.is_dead() {
        let detail = api::DEATH_ALREADY_RECORDED_V0;
        return Stop::rejected(ErrorReason::EventConflict, "death.person", detail);
    }
    if let (Some(on), Some(born)) = (&death.on, &person.birth_date)
        && surely_before(on, born)
    {
        return Stop::rejected(ErrorReason::EventConflict, "death.on", api::DATE_BEFORE_BIRTH);
    }
    person.physical_status = Some(status);
    if death.missing {
        return Ok(());
    }

    marriage::end(people, uid, "death.person")?;
    let person = people.edit(uid);
    person.residence_file_no.clear();
    person.set_household_role(HouseholdRole::Unspecified);
    if let Some(account) = &mut person.eid_account {
        account.set_state(EidState::Locked);
        LOCKED_BECAUSE.clone_into(&mut account.lock_reason);
    }
    Ok(())
}
