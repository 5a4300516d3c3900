//! `dancu recover plan`: chooses between the surviving nodes and the backups, and lists the commands to run, in order.

use std::process::ExitCode;

use dancu_node::raft::recovery::{self, Fate, Found, NoPlan, Plan};
use dancu_store::backup::{Archive, Overview, Place};
use dancu_ui::Failure;
use dancu_ui::json::joined;
use dancu_ui::output::{Output, grouped, shell_word};
use serde_json::{Value, json};

use super::nodes::{Nodes, Report, several};
use super::sources::{self, Source, UNCONFIRMED};
use crate::backup::failure;

const SET_ASIDE: &str = "AN UNCONFIRMED NODE IS NOT USED, because it may be a test. If it belongs to a real recovery or restore, it may have \
    the newest data: keep its data directory, and run this again with --include-unconfirmed.\n\n";

const NO_BACKUP: &str = "NO BACKUP WAS EXAMINED. It may have later writes than these nodes: if there is one, run this again with --backup LOCATION.\n\n";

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

/// Prints the plan.
///
/// # Errors
/// If a source cannot be read or none is usable, and if no recovery is needed.
pub async fn run(
    nodes: &Nodes,
    locations: &[String],
    include_unconfirmed: bool,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let reports = if nodes.is_empty() && !locations.is_empty() { Vec::new() } else { nodes.read().await? };
    let mut all: Vec<Source> = reports.iter().map(|it| Source::node(it, include_unconfirmed)).collect();
    let backup = add_backups(&mut all, locations).await?;
    let found = candidates(&reports, &mut all);
    let set_aside = if all.iter().any(|it| it.excluded == Some(UNCONFIRMED)) { SET_ASIDE } else { "" };
    let print = |chosen: &Source, value: Value, text: String| {
        let sources: Vec<_> = all.iter().map(|it| it.json(&all)).collect();
        let choice =
            json!({ "recommended": chosen.json(&all), "sources": sources, "backups_examined": locations });
        let (table, warning) = (sources::text(&all), if locations.is_empty() { NO_BACKUP } else { "" });
        output.result(
            || joined(value, choice),
            || format!("{table}\n\n{set_aside}{warning}Recommended: {}.\n\n{text}", chosen.label()),
        )
    };
    let restore = |(backup, key_id): &(Source, String)| {
        let steps = restore_steps(backup, &found);
        let text = format!(
            "Writes and audit records after its last upload are gone. Restore it with the private key for {key_id}, on a central \
             machine with an empty data directory.{}",
            steps_text(&steps)
        );
        print(backup, json!({ "steps": steps_json(&steps) }), text)
    };
    match (recovery::plan(&found), &backup) {
        (Ok(plan), _) => {
            let report = reports.iter().position(|it| it.node == *plan.survivor);
            let survivor = &all[report.expect("the survivor is one of the reported nodes")];
            match backup.as_ref().filter(|(backup, _)| backup.is_better_than(survivor, &all)) {
                Some(backup) => restore(backup),
                None => print(survivor, value(&plan), text(&plan)),
            }
        }
        (Err(NoPlan::Nothing | NoPlan::Damaged { .. }), Some(backup)) => restore(backup),
        // These voters belong to a cluster that was replaced, or are old copies.
        (Err(NoPlan::MajorityIsHere { .. }), Some(backup))
            if all[..reports.len()]
                .iter()
                .all(|node| node.excluded.is_some() || backup.0.is_newer_than(node)) =>
        {
            restore(backup)
        }
        (Err(refused @ NoPlan::MajorityIsHere { .. }), _) => Err(Failure::Negative(refused.to_string())),
        (Err(NoPlan::Nothing), None) => Err(Failure::Negative(format!(
            "no source can be recommended. Examine other nodes and backups. Nothing was changed\n\n{set_aside}{}",
            sources::text(&all)
        ))),
        (Err(refused), _) => Err(Failure::input(refused)),
    }
}

/// Adds the archives of the nodes' registry to the sources. Returns the current one, and the id of its key.
async fn add_backups(
    sources: &mut Vec<Source>,
    locations: &[String],
) -> Result<Option<(Source, String)>, Failure> {
    let (mut archives, mut trails) = (Vec::new(), Vec::new());
    for location in locations {
        let before = archives.len();
        for archive in Archive::all(&Place::open(location).map_err(failure)?).await.map_err(failure)? {
            let overview = Overview::read(&archive).await.map_err(failure)?;
            let is_related = |node: &Source| {
                overview.registry() == node.registry || overview.cluster_id == node.cluster_id
            };
            if sources.is_empty() || sources.iter().any(is_related) {
                archives.push(overview);
                trails.push((location, archive.trail().await.map_err(failure)?));
            }
        }
        if archives.len() == before {
            return Err(Failure::Input(format!(
                "{location} holds no backup of this registry. Is its disk mounted?"
            )));
        }
    }
    let (current, mut chosen) = (Overview::current(&archives, |_| true), None);
    for (archive, (location, trail)) in archives.iter().zip(trails) {
        let source = Source::backup(location, archive, &trail, &archives);
        if current.is_some_and(|current| std::ptr::eq(current, archive)) {
            chosen = Some((source.clone(), archive.key_id.clone()));
        }
        sources.push(source);
    }
    Ok(chosen)
}

/// The nodes to plan with. An unconfirmed one counts only if it continues an interrupted recovery: it was a member of the other
/// nodes' cluster, they have no quorum, and it lacks nothing that another source has. `sources` begin with the nodes.
fn candidates(reports: &[Report], sources: &mut [Source]) -> Vec<Found> {
    let included = |sources: &[Source]| -> Vec<Found> {
        let included = reports.iter().zip(sources).filter(|(_, it)| it.excluded != Some(UNCONFIRMED));
        included.map(|(report, _)| report.node.clone()).collect()
    };
    let confirmed = included(sources);
    let Ok(Plan { survivor, .. }) = recovery::plan(&confirmed) else { return confirmed };
    for (at, Report { node, .. }) in reports.iter().enumerate() {
        let was_member =
            survivor.members.iter().any(|it| (it.node_id, &it.name) == (node.node_id, &node.name));
        let fork = node.lineage.last().and_then(|fork| fork.last);
        let has_all = fork.map(|it| it.index) >= survivor.committed.map(|it| it.index)
            && sources[at].discarded_changes(sources) == 0;
        if sources[at].excluded == Some(UNCONFIRMED) && was_member && has_all {
            sources[at].excluded = None;
        }
    }
    included(sources)
}

fn restore_steps(backup: &Source, survivors: &[Found]) -> Vec<Step> {
    let step = |on: &str, command: &str, why| Step { on: on.to_owned(), command: command.to_owned(), why };
    let (from, cluster_id) = (shell_word(&backup.name), shell_word(&backup.cluster_id));
    let target = backup.beyond_gap.map(|_| format!(" --revision {}", backup.revision)).unwrap_or_default();
    let mut steps = vec![
        step(
            "new node",
            &format!(
                "dancu restore {from} --key backup.key --config {CONFIG} --cluster {cluster_id}{target}"
            ),
            "",
        ),
        step("new node", "systemctl start dancu@node", ""),
    ];
    for node in survivors {
        steps.extend([
            step(
                &node.name,
                "mv DATA_DIR DATA_DIR.old",
                "keep it: it may hold audit records that the backup lacks",
            ),
            step(&node.name, "systemctl start dancu@node", ""),
            step("operator", &format!("dancu cluster add -e NEW_NODE:7001 {}", addresses(node).0), ""),
        ]);
        let promote = format!("dancu cluster promote -e NEW_NODE:7001 {}", node.name);
        steps.extend(is_central(node).then(|| step("operator", &promote, "once it has caught up")));
    }
    steps.push(step("operator", "dancu recover confirm -e NEW_NODE:7001", "lets agencies in"));
    steps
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
        Fate::Filled => "has a diverged history: copies all data again".to_owned(),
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
            step(&first.name, command, "a cluster starts with a central node");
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
            Fate::Filled => step(&node.name, "mv DATA_DIR DATA_DIR.old".to_owned(), "copies all data again"),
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

fn text(plan: &Plan<'_>) -> String {
    let first = plan.survivor;
    let begins = if plan.has_begun { "started the new cluster: start it" } else { "starts the new cluster" };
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
    text + &steps_text(&steps(plan))
}

fn steps_json(steps: &[Step]) -> Value {
    steps.iter().map(|step| json!({ "on": step.on, "command": step.command })).collect()
}

fn steps_text(steps: &[Step]) -> String {
    let mut text = "\n\nNothing was changed. In this order:\n".to_owned();
    let width = steps.iter().map(|step| step.on.chars().count()).max().unwrap_or(0);
    for Step { on, command, why } in steps {
        let why = if why.is_empty() { String::new() } else { format!("   # {why}") };
        text.push_str(&format!("  {on:width$}  {command}{why}\n"));
    }
    text.truncate(text.trim_end().len());
    text
}

/// Formats the plan as JSON.
fn value(plan: &Plan<'_>) -> Value {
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
    json!({
        "survivor": plan.survivor,
        "has_begun": plan.has_begun,
        "others": plan.others.iter().map(other).collect::<Vec<_>>(),
        "not_looked_at": plan.unseen.iter().map(|member| &member.name).collect::<Vec<_>>(),
        "steps": steps_json(&steps(plan)),
    })
}
