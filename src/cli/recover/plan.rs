//! Formats the plan for recovering from a permanent loss of quorum. The plan lists the node that starts the new cluster, the
//! nodes that join it, and the commands to run, in order.

use dancu_node::raft::recovery::{Fate, Found, Plan};
use dancu_ui::output::grouped;
use serde_json::{Value, json};

use super::nodes::several;

/// The path of a node's configuration in the packages.
const CONFIG: &str = "/etc/dancu/node.toml";

/// Prefix that runs a command as the node's system user, who must be able to read the files afterwards.
const AS_NODE: &str = "runuser -u dancu --";

/// A command, and the machine on which to run it.
struct Step {
    on: String,
    command: String,
    why: &'static str,
}

/// Describes what happens to a replica.
fn describe_fate(node: &Found, fate: Fate) -> String {
    match fate {
        Fate::Joins { lacks: 0, drops: 0 } => "joins with its data".to_owned(),
        Fate::Joins { lacks, drops: 0 } => {
            format!("joins with its data; missing entries: {}", grouped(lacks))
        }
        Fate::Joins { drops, .. } => {
            format!("joins with its data; uncommitted entries that it drops: {}", grouped(drops))
        }
        Fate::Filled if node.damage.is_some() => "joins with an empty data directory".to_owned(),
        Fate::Filled => "holds another past: is filled anew".to_owned(),
    }
}

/// Explains why a damaged node was not chosen, and whether that loses writes.
fn describe_damage(node: &Found, survivor: &Found) -> Option<String> {
    let mut text = format!("\n\n{} cannot be used: {}.", node.name, node.damage.as_ref()?);
    if node.is_ahead_of(survivor) {
        text.push_str(&format!(
            " It has later entries than {}, and the new cluster will lack those writes. Keep a copy of its data directory.",
            survivor.name
        ));
    }
    Some(text)
}

/// The node's addresses for peers and clients, from its own log.
fn addresses(node: &Found) -> (String, String) {
    let own = node.members.iter().find(|member| member.node_id == node.node_id);
    let address = |address: Option<&String>| address.filter(|it| !it.is_empty()).cloned();
    let peer = address(own.map(|own| &own.peer_address));
    let client = address(own.map(|own| &own.client_address));
    (peer.unwrap_or_else(|| "HOST:7002".to_owned()), client.unwrap_or_else(|| "HOST:7001".to_owned()))
}

fn is_central(node: &Found) -> bool {
    node.members.iter().any(|member| member.node_id == node.node_id && member.role == "central")
}

fn steps(plan: &Plan<'_>) -> Vec<Step> {
    let first = plan.survivor;
    let (peer, client) = addresses(first);
    let mut steps = Vec::new();
    let mut step = |on: &str, command: String, why| steps.push(Step { on: on.to_owned(), command, why });
    if !plan.has_begun {
        if !is_central(first) {
            let command = format!("sed -i 's/^role = .*/role = \"central\"/' {CONFIG}");
            step(&first.name, command, "a cluster begins with a central node");
        }
        step(
            &first.name,
            format!("{AS_NODE} dancu recover apply --config {CONFIG}"),
            "asks for the node's name",
        );
    }
    step(&first.name, "systemctl start dancu@node".to_owned(), "");
    for (node, fate) in &plan.others {
        step(&node.name, "systemctl stop dancu@node".to_owned(), "");
        match fate {
            Fate::Joins { .. } => {
                let command = format!("{AS_NODE} dancu recover join --config {CONFIG} {peer}");
                step(&node.name, command, "keeps its data");
            }
            Fate::Filled => step(&node.name, "mv DATA_FOLDER DATA_FOLDER.old".to_owned(), "is filled anew"),
        }
        step(&node.name, "systemctl start dancu@node".to_owned(), "");
    }
    for (node, _) in &plan.others {
        step("operator", format!("dancu cluster add -e {client} {}", addresses(node).0), "");
    }
    for (node, _) in plan.others.iter().filter(|(node, _)| is_central(node)) {
        step("operator", format!("dancu cluster promote -e {client} {}", node.name), "once it has caught up");
    }
    step("operator", format!("dancu recover confirm -e {client}"), "lets agencies in");
    steps
}

pub fn text(plan: &Plan<'_>) -> String {
    let first = plan.survivor;
    let begins = if plan.has_begun { "began the new cluster: start it" } else { "begins the new cluster" };
    let others = plan.others.iter().map(|(node, fate)| (*node, describe_fate(node, *fate)));
    let nodes = several("then", std::iter::once((first, begins.to_owned())).chain(others));
    let unseen: Vec<&str> = plan.unseen.iter().map(|member| member.name.as_str()).collect();
    let mut text = String::new();
    if !unseen.is_empty() && !plan.has_begun {
        text.push_str(&format!(
            "Not examined: {}. If their disks can be read, examine them too: they may have more writes.\n\n",
            unseen.join(", ")
        ));
    }
    text.push_str(&nodes);
    text.extend(plan.others.iter().filter_map(|(node, _)| describe_damage(node, first)));
    if !plan.has_begun {
        text.push_str(&match first.uncertain_entries {
            0 => format!("\n\n{} knows all of its entries to be committed.", first.name),
            count => format!(
                "\n\nLast entries of {} that may not have been acknowledged: {}. They are kept.",
                first.name,
                grouped(count)
            ),
        });
        text.push_str(" Writes that only the lost nodes had are gone.");
    }
    text.push_str("\n\nNothing was changed. In this order:\n");
    let steps = steps(plan);
    let width = steps.iter().map(|step| step.on.chars().count()).max().unwrap_or(0);
    for Step { on, command, why } in steps {
        let why = if why.is_empty() { String::new() } else { format!("   # {why}") };
        text.push_str(&format!("  {on:width$}  {command}{why}\n"));
    }
    text.truncate(text.trim_end().len());
    text
}

/// Formats the plan as JSON.
pub fn value(plan: &Plan<'_>) -> Value {
    let other = |(node, fate): &(&Found, Fate)| {
        let (lacks, drops) = match fate {
            Fate::Joins { lacks, drops } => (Some(lacks), Some(drops)),
            Fate::Filled => (None, None),
        };
        json!({
            "name": node.name,
            "node_id": node.node_id,
            "keeps_data": lacks.is_some(),
            "lacks_entries": lacks,
            "drops_entries": drops,
            "damage": node.damage,
        })
    };
    let steps = steps(plan).into_iter().map(|step| json!({ "on": step.on, "command": step.command }));
    json!({
        "survivor": plan.survivor,
        "has_begun": plan.has_begun,
        "others": plan.others.iter().map(other).collect::<Vec<_>>(),
        "not_looked_at": plan.unseen.iter().map(|member| &member.name).collect::<Vec<_>>(),
        "steps": steps.collect::<Vec<_>>(),
    })
}
