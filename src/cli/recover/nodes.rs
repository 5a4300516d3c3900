//! Reads the state of stopped nodes for `dancu recover`. A node on this machine is specified by its configuration file or data
//! directory. For a node on another machine, the operator runs `dancu recover look --json` there to print the node's state, and
//! copies the output to this machine. This module then reads that file.

use std::path::{Path, PathBuf};

use dancu_node::raft::recovery::{self, Found, Place, Survivor};
use dancu_runtime::config::{NodeConfig, Role};
use dancu_runtime::machine;
use dancu_store::audit;
use dancu_store::storage::data_dir::Identity;
use dancu_store::storage::state::Outlook;
use dancu_ui::failure::read_text;
use dancu_ui::language::localize;
use dancu_ui::output::{grouped, table};
use dancu_ui::{Failure, time};
use serde::{Deserialize, Serialize};

use super::refused;

/// What `look` reports about a node.
#[derive(Clone, Serialize, Deserialize)]
pub struct Report {
    #[serde(flatten)]
    pub node: Found,
    /// The state at the end of the log. Absent for a damaged node, and in reports of release 0.4.0 and earlier.
    pub log_end: Option<Outlook>,
    /// The id and the size of each audit log that the node has. Absent in reports of those releases too.
    pub audit_logs: Option<Vec<(u64, u64)>>,
}

/// Reads the state of a stopped node.
///
/// # Errors
/// If its data directory is in use or unusable.
pub async fn examine(config: NodeConfig) -> Result<(Survivor, Report), Failure> {
    let read = machine::blocking(move || {
        let survivor = recovery::look(&config)?;
        let log_end = survivor.damage.is_none().then(|| recovery::outlook(&config, &survivor)).transpose()?;
        let report =
            Report { node: survivor.found(), log_end, audit_logs: Some(audit::sizes(&config.data_dir)?) };
        Ok((survivor, report))
    });
    read.await.map_err(Failure::fault)?.map_err(|error| refused(&error))
}

/// Options that name the nodes.
#[derive(clap::Args)]
pub struct Nodes {
    /// Configurations or data directories of stopped nodes on this machine, and files written by `look --json` on other
    /// machines
    #[arg(value_name = "NODE")]
    places: Vec<PathBuf>,
    #[command(flatten)]
    folder: Folder,
}

/// One node.
#[derive(clap::Args)]
pub struct Folder {
    /// Data directory of the node [default: the one in the configuration]
    #[arg(long)]
    pub data_dir: Option<PathBuf>,
    /// Configuration of the node: required if its data is encrypted at rest, or if its role or address changes
    #[arg(long, short)]
    pub config: Option<PathBuf>,
}

impl Folder {
    /// Loads the node's configuration. If only a data directory is given, derives a minimal configuration from it.
    ///
    /// # Errors
    /// If neither is given, or one cannot be read.
    pub fn settings(&self) -> Result<NodeConfig, Failure> {
        let mut config = match (&self.config, &self.data_dir) {
            (Some(file), _) => {
                NodeConfig::load(file).map_err(|error| Failure::Input(localize(error.message())))?
            }
            (None, Some(folder)) => {
                let identity = Identity::read(folder).map_err(Failure::fault)?;
                let name = identity.map(|identity| identity.name).unwrap_or_default();
                NodeConfig::loopback(&name, Role::Central, folder)
            }
            (None, None) => return Err(Failure::Input("specify --data-dir or --config".to_owned())),
        };
        if let Some(folder) = &self.data_dir {
            config.data_dir.clone_from(folder);
        }
        Ok(config)
    }
}

/// A file written by `look --json`.
#[derive(Deserialize)]
#[serde(untagged)]
enum LookOutput {
    Several { nodes: Vec<Report> },
    One(Box<Report>),
}

impl Nodes {
    pub fn is_empty(&self) -> bool {
        self.places.is_empty() && self.folder.config.is_none() && self.folder.data_dir.is_none()
    }

    /// Reads the state of all nodes. Changes nothing.
    ///
    /// # Errors
    /// The error of the first node that cannot be read.
    pub async fn read(&self) -> Result<Vec<Report>, Failure> {
        let mut found = Vec::new();
        if self.places.is_empty() || self.folder.config.is_some() || self.folder.data_dir.is_some() {
            found.push(examine(self.folder.settings()?).await?.1);
        }
        for place in &self.places {
            found.extend(read_path(place).await?);
        }
        Ok(found)
    }
}

async fn read_path(place: &Path) -> Result<Vec<Report>, Failure> {
    let (path, none) = (Some(place.to_owned()), None);
    if place.is_dir() {
        return Ok(vec![examine(Folder { data_dir: path, config: none }.settings()?).await?.1]);
    }
    let text = read_text(place)?;
    if !text.trim_start().starts_with('{') {
        return Ok(vec![examine(Folder { data_dir: none, config: path }.settings()?).await?.1]);
    }
    match serde_json::from_str(&text) {
        Ok(LookOutput::Several { nodes }) => Ok(nodes),
        Ok(LookOutput::One(node)) => Ok(vec![*node]),
        Err(_) => Err(Failure::Input(format!(
            "{} is not what `dancu recover look --json` writes. Specify a configuration, a data directory or such a file",
            place.display()
        ))),
    }
}

/// Formats a log position as its index and term.
pub fn place(place: Option<Place>) -> String {
    place.map_or("none".to_owned(), |place| format!("{} of term {}", grouped(place.index), place.term))
}

/// Formats the state of one node in detail.
pub fn one(Report { node, log_end, .. }: &Report) -> String {
    let uncertain = match node.uncertain_entries {
        0 => "all were committed".to_owned(),
        count => format!("{} after it may have been acknowledged or not", grouped(count)),
    };
    let row = |name: &str, value: String| vec![name.to_owned(), value];
    let (revision, persons) = (grouped(node.revision), grouped(node.persons));
    let later = if node.applied == node.last { "" } else { "; later writes are in the log" };
    let mut rows = vec![
        row("node", format!("{}, node {} of cluster {}", node.name, node.node_id, node.cluster_id)),
        row("last entry", place(node.last)),
        row("committed", format!("{}; {uncertain}", place(node.committed))),
        row(
            "tables",
            format!("revision {revision} with {persons} people, at entry {}{later}", place(node.applied)),
        ),
    ];
    if let Some(end) = log_end {
        rows.push(row(
            "last write",
            format!("{} (UTC+7), revision {}", time::local(end.last_write_ms), grouped(end.revision)),
        ));
        rows.extend(
            end.awaits_confirmation
                .then(|| row("UNCONFIRMED", "its cluster has never served agencies".to_owned())),
        );
    }
    rows.extend(node.damage.iter().map(|damage| row("DAMAGED", damage.clone())));
    for fork in &node.lineage {
        let revision = fork
            .revision
            .map_or("an unknown revision".to_owned(), |revision| format!("revision {}", grouped(revision)));
        rows.push(row("continues from", format!("cluster {} at {revision}", fork.cluster_id)));
    }
    for member in &node.members {
        let votes = if member.voter { "votes" } else { "does not vote" };
        let text = format!("{}, node {}, {}, {votes}", member.name, member.node_id, member.role);
        rows.push(row("member", text));
    }
    table(&["", ""], rows)
}

/// Formats several nodes as a table, with an extra column whose header is `last`. The number of people comes from the state on
/// disk, which may lag behind the log.
pub fn several<'a>(last: &str, nodes: impl Iterator<Item = (&'a Found, String)>) -> String {
    let row = |(node, text): (&Found, String)| {
        vec![
            if node.damage.is_some() { format!("{} (DAMAGED)", node.name) } else { node.name.clone() },
            place(node.last),
            place(node.committed),
            grouped(node.uncertain_entries),
            grouped(node.persons),
            text,
        ]
    };
    let header = ["node", "last entry", "committed", "uncertain", "people in tables", last];
    table(&header, nodes.map(row).collect())
}
