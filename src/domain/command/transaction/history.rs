//! Looks up single versions of a record, and the survivor of a merged one.

use dancu_proto::registry::Person;

use crate::command::view::{Step, Stop, View, revision_of};

/// The record just before a revision.
pub(crate) fn before<V: View>(view: &V, uid: u64, revision: u64) -> Step<V, Option<Person>> {
    let row = match view.person(uid).map_err(Stop::View)? {
        Some(row) if revision_of(&row) >= revision => {
            view.version_before(uid, revision).map_err(Stop::View)?
        }
        current => current,
    };
    Ok(row.and_then(|row| row.person.clone()))
}

/// Follows merges from `uid` and returns the uid of the final survivor, or `uid` itself if the record is not merged.
pub(crate) fn resolve_merges<V: View>(view: &V, mut uid: u64) -> Step<V, u64> {
    loop {
        let row = view.person(uid).map_err(Stop::View)?;
        match row.and_then(|row| row.person.as_ref().map(|person| person.merged_into)) {
            None | Some(0) => return Ok(uid),
            Some(into) => uid = into,
        }
    }
}
