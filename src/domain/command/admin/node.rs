//! Allocates node ids from a replicated counter, so that no two nodes ever have the same id.
//!
//! When a node leaves, its row remains. Its id is never reused, but its name becomes available again.
//!
//! The cluster itself issues these commands, so their request context need not specify an agency and is not validated.

use dancu_messages::api;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{AllocateNode, Blank, NodeRow, RetireNode};

use crate::command::view::{Counters, Decision, Effect, Step, Stop, View, decision, next};
use crate::validate;

/// Assigns the next id to a node of this name.
pub(crate) fn allocate<V: View>(view: &V, counters: Counters, allocate: &AllocateNode) -> Step<V, Decision> {
    validate::node_name(&allocate.name)?;
    if let Some(id) = view.live_node_named(&allocate.name).map_err(Stop::View)? {
        let detail = api::NodeNameTaken { node_id: id };
        return Stop::rejected(ErrorReason::ClusterState, "name", detail);
    }
    let id = next(counters.next_node_id);
    let row = NodeRow { name: allocate.name.clone(), ..NodeRow::default() };
    let counters = Counters { next_node_id: id + 1, ..counters };
    Ok(decision(vec![Effect::PutNode { id, row }], Reply::NodeId(id), counters))
}

/// Retires a node id. Retiring it again changes nothing.
pub(crate) fn retire<V: View>(view: &V, counters: Counters, retire: &RetireNode) -> Step<V, Decision> {
    let id = retire.node_id;
    let effects = match view.node(id).map_err(Stop::View)? {
        None => return Stop::rejected(ErrorReason::ClusterState, "node_id", api::NODE_ID_NEVER_ASSIGNED),
        Some(row) if row.retired => Vec::new(),
        Some(row) => vec![Effect::PutNode { id, row: NodeRow { retired: true, ..row } }],
    };
    Ok(decision(effects, Reply::Retired(Blank {}), counters))
}
