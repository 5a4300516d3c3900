//! Changes the limits on nodes that do not vote. They are all in one row.

use dancu_messages::api;
use dancu_proto::cluster::{NodeAssignment, Restriction};
use dancu_proto::registry::ErrorReason;

use super::policy;
use crate::command::transaction::context::CommandContext;
use crate::command::view::{Decision, Step, Stop, View};
use crate::policy::check;
use crate::policy::keys::RestrictionKey;
use crate::rows::RowKey;

/// The maximum number of agencies that one assignment names.
const MAX_AGENCIES: usize = 200;

/// Turns the restriction on or off.
pub(crate) fn switch<V: View>(at: &CommandContext<'_, V>, enabled: bool) -> Step<V, Decision> {
    change(at, |restriction| restriction.enabled = enabled)
}

/// Replaces a node's assignment. An empty one is deleted.
pub(crate) fn assign<V: View>(at: &CommandContext<'_, V>, asked: &NodeAssignment) -> Step<V, Decision> {
    check::provinces(&asked.provinces, "provinces")?;
    if asked.agencies.len() > MAX_AGENCIES {
        return Stop::rejected(ErrorReason::TooLarge, "agencies", api::AtMost { max: MAX_AGENCIES });
    }
    let policies = at.view.policies();
    if let Some(i) = asked.agencies.iter().position(|id| policies.agency(id).is_none()) {
        return Stop::rejected(ErrorReason::FieldInvalid, &format!("agencies[{i}]"), api::AGENCY_NOT_FOUND);
    }
    let mut new = asked.clone();
    normalize(&mut new.provinces);
    normalize(&mut new.agencies);
    change(at, |Restriction { assignments, .. }| {
        assignments.retain(|old| old.node != new.node);
        if new.backup || !new.provinces.is_empty() || !new.agencies.is_empty() {
            assignments.insert(assignments.partition_point(|old| old.node < new.node), new);
        }
    })
}

/// Withdraws a node's receipt keys. They stay stored, so that no other node can register them.
pub(crate) fn withdraw_keys<V: View>(at: &CommandContext<'_, V>, node_id: u64) -> Step<V, Decision> {
    change(at, |restriction| {
        restriction.withdrawn_node_ids.push(node_id);
        normalize(&mut restriction.withdrawn_node_ids);
    })
}

fn change<V: View>(at: &CommandContext<'_, V>, edit: impl FnOnce(&mut Restriction)) -> Step<V, Decision> {
    let mut restriction = at.view.policies().restriction().clone();
    edit(&mut restriction);
    policy::replace(at, [RestrictionKey.entry(restriction)])
}

fn normalize<T: Ord>(set: &mut Vec<T>) {
    set.sort_unstable();
    set.dedup();
}
