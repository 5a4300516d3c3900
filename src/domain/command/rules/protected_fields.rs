//! When a caller replaces a record, this module protects the fields that the registry maintains, such as the record's status and
//! its links to relatives.
//!
//! Only a dedicated operation can change such a field. An update or a patch must either omit the field or repeat its current
//! value.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ErrorReason, Person, PersonField, PersonStatus, PhysicalStatusKind, Rejection, RelatedPerson,
};

use crate::command::transaction::links::is_link;

/// Whether a path in an update mask may lead to a protected field.
pub(crate) fn may_be_at(path: &str) -> bool {
    use PersonField::{Credentials, EidAccount, Relations};
    matches!(crate::fields::of_path(path), None | Some(Credentials | EidAccount | Relations))
}

/// Copies the protected fields from `before` into `after`, the record that the caller sent.
pub(crate) fn keep(before: &Person, after: &mut Person) -> Result<(), Rejection> {
    after.uid = before.uid;
    after.record_revision = before.record_revision;
    let stated = after.person_status != 0;
    if stated && in_use(after.person_status()) != in_use(before.person_status()) {
        return refuse("person_status");
    }
    after.person_status = before.person_status;
    if after.merged_into != 0 && after.merged_into != before.merged_into {
        return refuse("merged_into");
    }
    after.merged_into = before.merged_into;
    if after.credentials.is_empty() {
        after.credentials.clone_from(&before.credentials);
    }
    if after.credentials != before.credentials {
        return refuse("credentials");
    }
    if after.eid_account.is_none() {
        after.eid_account.clone_from(&before.eid_account);
    }
    if after.eid_account != before.eid_account {
        return refuse("eid_account");
    }
    if !after.protections.is_empty() && after.protections != before.protections {
        return refuse("protections");
    }
    after.protections.clone_from(&before.protections);
    after.unconfirmed_provinces.clone_from(&before.unconfirmed_provinces);
    after.registering_unit.clone_from(&before.registering_unit);
    keep_links(before, after)?;
    default_physical_status(Some(before), after)
}

fn keep_links(before: &Person, after: &mut Person) -> Result<(), Rejection> {
    if before.relations == after.relations {
        return Ok(());
    }
    let links = |person: &Person| -> Vec<RelatedPerson> {
        person.relations.iter().filter(|relation| is_link(relation)).cloned().collect()
    };
    let words = |person: &Person| -> Vec<RelatedPerson> {
        person.relations.iter().filter(|relation| !is_link(relation)).cloned().collect()
    };
    let (held, stated) = (links(before), links(after));
    // The registry also maintains the marriage date, which older clients do not send back.
    let ends = |links: &[RelatedPerson]| -> Vec<RelatedPerson> {
        links.iter().map(|link| RelatedPerson { since: None, ..link.clone() }).collect()
    };
    if stated.is_empty() && words(before) == words(after) {
        after.relations.clone_from(&before.relations);
    } else if stated.is_empty() {
        after.relations.splice(0..0, held);
    } else if ends(&stated) != ends(&held) {
        return refuse("relations");
    } else {
        let links = after.relations.iter_mut().filter(|relation| is_link(relation));
        links.zip(held).for_each(|(link, held)| *link = held);
    }
    Ok(())
}

fn refuse(field: &str) -> Result<(), Rejection> {
    let detail = api::RECORD_FIELD_PROTECTED;
    Err(reject(ErrorReason::FieldInvalid, format!("person.{field}"), detail))
}

/// A missing status means ACTIVE.
fn in_use(status: PersonStatus) -> PersonStatus {
    if status == PersonStatus::Unspecified { PersonStatus::Active } else { status }
}

/// The caller-supplied content of a record, without the protected fields. It is equal for two imports of the same person.
pub(crate) fn stated(person: &Person) -> Person {
    Person {
        uid: 0,
        record_revision: 0,
        person_status: 0,
        merged_into: 0,
        relations: person.relations.iter().filter(|relation| !is_link(relation)).cloned().collect(),
        credentials: Vec::new(),
        eid_account: None,
        protections: Vec::new(),
        unconfirmed_provinces: Vec::new(),
        registering_unit: String::new(),
        ..person.clone()
    }
}

/// Fills in the physical status if the request omits it. The default is ALIVE, but an omission must never bring a person back to
/// life: if the record says DECEASED or MISSING, the request must specify the status.
pub(crate) fn default_physical_status(before: Option<&Person>, after: &mut Person) -> Result<(), Rejection> {
    use PhysicalStatusKind::{Alive, Unspecified};
    let status = after.physical_status.get_or_insert_default();
    if status.kind != Unspecified as i32 {
        return Ok(());
    }
    let alive = before.and_then(|p| p.physical_status).is_none_or(|status| status.kind() == Alive);
    if !alive {
        let detail = api::RECORD_PHYSICAL_STATUS_REQUIRED;
        return Err(reject(ErrorReason::FieldInvalid, "person.physical_status.kind", detail));
    }
    status.set_kind(Alive);
    Ok(())
}
