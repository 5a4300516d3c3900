//! `dancu load`: an offline bulk load. It builds the first node of a new cluster from files of people, without a running cluster.
//!
//! * `plan` records the inputs, so that an interrupted load resumes only with the same files.
//! * `reading` converts the input rows to batches of records on disk, called *parts*, using all CPUs. The node's database is
//!   then built from the parts.
//! * `conflicts` applies the registry's rules, in input order, to rows that may conflict with each other.
//!
//! The load shares code with `dancu import`, which adds people to a running cluster. Both read files, validate people and report
//! rejected rows in the same way.
//!
//! Until the load has finished, its intermediate files are in the subdirectory `unfinished` of the data directory, and a node
//! refuses to start on that data directory. If the command is killed while it reads the input, the next run resumes after the
//! last complete part. If it is killed later, the next run rebuilds the database from the parts.

mod conflicts;
mod plan;
mod reading;
#[cfg(test)]
mod table_tests;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use dancu_lists::import::{Job, Reader, Reject, Source, Tally};
use dancu_node::raft::recovery::{self, Recovered};
use dancu_runtime::config::{NodeConfig, Role};
use dancu_runtime::machine::{self, now_ms};
use dancu_store::storage::data_dir::{DataDir, UNFINISHED};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::sealing::{Keyring, Masters};
use dancu_store::storage::state::StateOptions;
use dancu_store::storage::state::load::Loader;
use dancu_ui::Failure;
use dancu_ui::connect::DEFAULT_AGENCY;
use dancu_ui::json::joined;
use dancu_ui::language::{Language, localize, within};
use dancu_ui::output::{Output, grouped, paragraphs, yes_or_no};
use serde_json::json;

use self::conflicts::ConflictResolver;
use self::plan::Plan;
use super::recover::next_steps;

/// Options of the load.
#[derive(clap::Args)]
pub struct Args {
    /// Files of people in the formats of `dancu import`, read in this order
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Configuration of the new node: the first central node of a new cluster
    #[arg(long, short)]
    config: PathBuf,
    /// Data directory of the node: an empty one, or that of an interrupted load [default: the one in the configuration]
    #[arg(long, value_name = "DIR")]
    into: Option<PathBuf>,
    /// The files are tables; this TOML file maps their columns to fields: see `dancu import --help`
    #[arg(long)]
    mapping: Option<PathBuf>,
    /// File for rejected rows, as NDJSON [default: FILE.rejects.ndjson next to the first file]
    #[arg(long)]
    rejects: Option<PathBuf>,
    /// The agency that is recorded as having added the people
    #[arg(long, env = "DANCU_AGENCY", default_value = DEFAULT_AGENCY)]
    agency: String,
}

/// A prepared load.
struct Load {
    config: NodeConfig,
    files: Vec<PathBuf>,
    mapping: Option<PathBuf>,
    rejects: Option<PathBuf>,
    agency: String,
}

/// Loads the configuration of the first node of a new cluster. `folder` overrides its data directory.
///
/// # Errors
/// When it cannot be read, or the node is not central.
pub fn first_node(file: &Path, folder: Option<PathBuf>) -> Result<NodeConfig, Failure> {
    let config = NodeConfig::load(file).map_err(|error| Failure::Input(localize(error.message())))?;
    if config.role != Role::Central {
        let text = "a cluster starts with a central node: set role = \"central\" in the configuration, or specify another one";
        return Err(Failure::Input(text.to_owned()));
    }
    Ok(NodeConfig { data_dir: folder.unwrap_or(config.data_dir), ..config })
}

/// Loads the people; exit code 0 if all are in the registry, 1 if some were rejected or may have been passed over.
///
/// # Errors
/// See [`Failure`]. Rerunning the command resumes the load.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let Args { files, config, into, mapping, rejects, agency } = args;
    let config = first_node(&config, into)?;
    let load = Load { config, files, mapping, rejects, agency };
    let member = recovery::described(&load.config, 1);
    let (tally, node) = load.run().await?;
    let Recovered { identity, persons, .. } = &node;
    output.result(
        || {
            let (cluster, node, name) = (&identity.cluster_id, identity.node_id, &identity.name);
            let node = json!({ "cluster_id": cluster, "node_id": node, "name": name, "persons": persons });
            joined(tally.json(cluster), node)
        },
        || {
            let next = next_steps(&member);
            let (name, persons) = (&identity.name, grouped(*persons));
            let made = format!("{name} has {persons} people.\n{next}");
            // The rest of this report is not translated.
            within(Language::En, || {
                paragraphs(&[
                    tally.remarks(),
                    tally.text(),
                    tally.causes(),
                    tally.nationality_warning(),
                    made,
                ])
            })
        },
    )?;
    Ok(yes_or_no(tally.is_complete()))
}

impl Load {
    async fn run(self) -> Result<(Tally, Recovered), Failure> {
        let config = self.config.clone();
        let building = machine::blocking(move || self.build()).await;
        let (tally, folder) = building.map_err(Failure::fault)??;
        let incomplete =
            |why: StorageError| format!("{why}\nThe load is not complete. Fix that, and {RESUME_HINT}");
        let node = recovery::found(&config, folder).await.map_err(|why| Failure::Fault(incomplete(why)))?;
        Ok((tally, node))
    }

    /// Builds the state of the node from the files.
    fn build(self) -> Result<(Tally, DataDir), Failure> {
        let data = &self.config.data_dir;
        let first = self.files.first().cloned().unwrap_or_default();
        let job = |file: &PathBuf| Job {
            file: file.clone(),
            mapping: self.mapping.clone(),
            chunk: 1,
            name: None,
            rejects: self.rejects.clone(),
        };
        let jobs: Vec<Job> = self.files.iter().map(job).collect();
        let mut sources = jobs.iter().map(Job::source).collect::<Result<Vec<_>, _>>()?;
        let folder = DataDir::make(data, &self.config.name).map_err(failure)?;
        let unfinished = data.join(UNFINISHED);
        let author = Plan::of(&self.files, self.mapping.as_deref(), &self.agency)?.author(&unfinished)?;
        let length = sources.iter().map(Source::length).sum();
        let mut tally = Tally::new(&first, self.rejects.clone(), length);
        tally.sends(true);
        let is_only = jobs.len() == 1;
        let loaded =
            jobs.into_iter().zip(&sources).map(|(job, source)| LoadedFile::new(job, source, is_only));
        let files: Vec<LoadedFile> = loaded.collect();
        for (LoadedFile { name, .. }, source) in files.iter().zip(&sources) {
            source.remarks(|remark| tally.remark(&Reject { file: name.clone(), ..remark.clone() }))?;
        }
        let loader = Loader::new(&unfinished, author, self.options().map_err(failure)?);
        let parts = reading::read(&loader, &mut sources, &tally)?;
        reading::list_rejects(&loader, &parts, &files, &mut tally)?;
        tally.does("sorting the indexes of numbers, households and names");
        let merged = loader.merge(&parts).map_err(failure)?;
        tally.does("building the database");
        let building = loader.build(data, &parts, merged).map_err(failure)?;
        ConflictResolver::new(building, &loader, &parts, &files).decide(&mut tally)?;
        tally.finish(&sources)?;
        Ok((tally, folder))
    }

    fn options(&self) -> Result<StateOptions, StorageError> {
        let settings = &self.config.encryption;
        let masters = Masters::of(settings)?;
        let keyring = Keyring::open(&self.config.data_dir, masters, settings.data_key_days, now_ms())?;
        Ok(StateOptions { keyring, ..StateOptions::default() })
    }
}

/// The hint that is shown after a disk error.
const RESUME_HINT: &str = "run the same command again to continue";

/// Converts a storage error to a failure. For disk errors, the message explains how to resume.
fn failure(error: StorageError) -> Failure {
    match error {
        StorageError::Folder { .. } | StorageError::Keys { .. } => Failure::Input(error.to_string()),
        StorageError::Full { action, path } => Failure::Fault(format!(
            "the disk is full: cannot {action} {}. Free some disk space, and {RESUME_HINT}",
            path.display()
        )),
        StorageError::Io { action, path, source } => Failure::Fault(format!(
            "cannot {action} {}: {source}. Fix that, and {RESUME_HINT}",
            path.display()
        )),
        StorageError::Rocks { action, path, source } => Failure::Fault(format!(
            "RocksDB cannot {action} {}: {source}. Check the disk, and {RESUME_HINT}",
            path.display()
        )),
        error => Failure::Fault(error.to_string()),
    }
}

/// What is needed to report the rejected rows of an input file.
struct LoadedFile {
    /// The file name; empty if there is only one input.
    name: String,
    /// The converter for its rows.
    reader: Arc<Reader>,
    /// The job with which to re-read the file; `None` unless the file is a table that can be read twice.
    table: Option<Job>,
}

impl LoadedFile {
    fn new(job: Job, source: &Source, is_only: bool) -> Self {
        let name = if is_only { String::new() } else { job.file.display().to_string() };
        let reader = source.reader();
        let can_reread = reader.mapping().is_some() && source.length().is_some();
        Self { name, reader, table: can_reread.then_some(job) }
    }
}
