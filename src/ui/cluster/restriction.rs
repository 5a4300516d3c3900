//! Describes the limits on provincial nodes.

use std::collections::BTreeMap;

use dancu_proto::cluster::{NodeRole, NodeStatus, Restriction};

use super::{Diagnosis, Finding, name};
use crate::language::{localize, tr};
use crate::output::{grouped, table};
use crate::{m, time};

/// The status lists this many kinds of refused message for each member. Its JSON has all of them.
const MOST_LISTED: usize = 5;
/// A refusal needs attention for this long, as in the alerting rule.
const RECENT_MS: u64 = 15 * 60_000;

/// The restriction according to the most up-to-date node that reports one. Without a quorum, it is unknown.
pub fn current(nodes: &[NodeStatus]) -> Option<&Restriction> {
    if Diagnosis::of_service(nodes).finding == Finding::NoWrites {
        return None;
    }
    let reported = nodes.iter().filter_map(|node| Some((node, node.restriction.as_ref()?)));
    reported.max_by_key(|(node, _)| (node.voter, node.applied_index)).map(|(_, restriction)| restriction)
}

/// One sentence that says whether the restriction is on.
pub fn summary(restriction: &Restriction) -> &'static str {
    tr(if restriction.enabled { m::RESTRICTION_ON } else { m::RESTRICTION_OFF })
}

/// A table of the assignments, which includes the provincial nodes that have none. `None` if it would be empty.
pub fn assignments(restriction: &Restriction, nodes: &[NodeStatus]) -> Option<String> {
    let list = |items: &[String]| if items.is_empty() { "-".to_owned() } else { items.join(", ") };
    let mut rows: BTreeMap<_, _> =
        provincial(nodes).map(|node| (name(node), [(); 3].map(|()| list(&[])))).collect();
    for it in &restriction.assignments {
        let backup = if it.backup { "yes" } else { "-" };
        rows.insert(it.node.clone(), [list(&it.provinces), list(&it.agencies), backup.to_owned()]);
    }
    let rows: Vec<Vec<String>> =
        rows.into_iter().map(|(node, cells)| [node].into_iter().chain(cells).collect()).collect();
    (!rows.is_empty()).then(|| table(&["node", "provinces", "agencies", "backup"], rows))
}

/// The lines for the status: whether the restriction is on, and what the nodes have refused or would refuse.
pub(super) fn remarks(nodes: &[NodeStatus]) -> Vec<String> {
    let restriction = current(nodes).filter(|_| provincial(nodes).next().is_some());
    let refusals = nodes.iter().flat_map(|node| refusals_of(&name(node), nodes));
    restriction.map(|it| summary(it).to_owned()).into_iter().chain(refusals).collect()
}

fn refusals_of(node: &str, nodes: &[NodeStatus]) -> Vec<String> {
    let mut totals = BTreeMap::<_, (u64, u64)>::new();
    for it in nodes.iter().flat_map(|by| &by.refusals).filter(|it| it.node == node) {
        let (count, last_ms) = totals.entry((!it.enforced, it.what.as_str())).or_default();
        (*count, *last_ms) = (count.saturating_add(it.count), it.last_ms.max(*last_ms));
    }
    let more = (totals.len() > MOST_LISTED)
        .then(|| localize(m::RestrictionMore { count: totals.len() - MOST_LISTED }));
    let lines = totals.into_iter().take(MOST_LISTED).map(|((was_accepted, what), (count, last_ms))| {
        let (count, time) = (grouped(count), time::local(last_ms));
        match was_accepted {
            true => localize(m::RestrictionWouldRefuse { node, what, count, time }),
            false => localize(m::RestrictionRefused { node, what, count, time }),
        }
    });
    lines.chain(more).collect()
}

/// The members from which a node has recently refused a message.
pub(super) fn suspects(nodes: &[NodeStatus], now_ms: u64) -> impl Iterator<Item = &NodeStatus> {
    let recent = nodes
        .iter()
        .flat_map(|by| &by.refusals)
        .filter(move |it| it.enforced && now_ms.saturating_sub(it.last_ms) < RECENT_MS);
    nodes.iter().filter(move |node| recent.clone().any(|it| it.node == name(node)))
}

fn provincial(nodes: &[NodeStatus]) -> impl Iterator<Item = &NodeStatus> {
    nodes.iter().filter(|node| node.member.as_ref().is_some_and(|it| it.role() == NodeRole::Provincial))
}
