//! Sets up a single node with a large registry, using `dancu load`. The node holds the same data as each node of a three-node
//! cluster would, encrypts it at rest, and records every access in its audit log.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::{Fleet, Issuer};
use dancu::config::{BackupConfig, NodeConfig, Role, StorageConfig};
use dancu_harness::slow_reads::SlowReads;
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::sleep;

use super::comparison::note;
use super::dancu::{AGENCY, Dancu, POLL};
use super::machine;
use super::machine::program;

/// The timeout for every step.
pub const TIMEOUT: Duration = Duration::from_secs(3600);
/// An upper bound on the disk space per person in a node or a backup, in bytes.
const BYTES_PER_PERSON: u64 = 280;
/// The same while `dancu load` runs, which also keeps the sorted keys in temporary files.
const BYTES_PER_PERSON_IN_LOAD: u64 = 470;
/// At most one in this many people may be rejected. A large population has a few such people: person 95,903,585 has the
/// insurance number 0000000000, which is a placeholder.
const REJECTED_ONE_IN: u64 = 100_000;
/// How often the log is archived, in milliseconds.
const LOG_EVERY_MS: u64 = 1_000;
/// The marker file that a node checks for before it writes to a backup directory.
const MARKER: &str = "dancu-backup";

/// Fails early if the disk is too small for the load, or for this many copies of the data.
pub fn check_disk_space(folder: &Path, people: u64, copies: u64) -> Result<(), String> {
    let disk = dancu::machine::disk_space(folder).map_err(|e| format!("{}: {e}", folder.display()))?;
    let (free, needed) = (disk.free, people * BYTES_PER_PERSON_IN_LOAD.max(copies * BYTES_PER_PERSON));
    if free >= needed {
        return Ok(());
    }
    let (free, needed) = (free / 1_000_000_000, needed.div_ceil(1_000_000_000));
    let folder = folder.display();
    Err(format!(
        "{people} people may need {needed} GB here, and {folder} has {free} GB left: name a folder on a larger disk with --data, or \
         fewer people"
    ))
}

/// The cost of a bulk load.
pub struct Loaded {
    pub seconds: f64,
    /// Peak memory, in bytes.
    pub memory: f64,
    /// The command's JSON summary.
    pub summary: Value,
}

/// How a node differs from the default.
#[derive(Clone, Copy, Default)]
pub struct Setup {
    /// Whether it uses mutual TLS and checks permissions.
    pub tls: bool,
    /// The settings `storage.block_cache_mb` and `storage.projection_mb`.
    pub block_cache_mb: usize,
}

/// A node whose disk reads can be counted and delayed.
pub struct Observed {
    pub dancu: Dancu,
    pub disk: SlowReads,
}

/// Loads people from a file or, if there is none, from a generator that runs concurrently. Then starts the node.
pub async fn load(folder: &Path, people: u64, file: Option<&Path>) -> Result<(Dancu, Loaded), String> {
    load_on(|_| {}, folder, people, file, Setup::default()).await
}

/// Like [`load`] with a generator, and with all security features.
pub async fn load_guarded(folder: &Path, people: u64) -> Result<Dancu, String> {
    Ok(load_on(|_| {}, folder, people, None, Setup { tls: true, ..Setup::default() }).await?.0)
}

/// Like [`load`] with a generator, but without the security features, and with replies that expire after a minute.
pub async fn load_for_writes(folder: &Path, people: u64) -> Result<Dancu, String> {
    let change = |fleet: &mut Fleet| {
        (fleet.settings.audit.enabled, fleet.encrypted) = (false, false);
        fleet.settings.raft.request_window_ms = 60_000;
    };
    Ok(load_on(change, folder, people, None, Setup::default()).await?.0)
}

/// Like [`load`] with a generator, for a node whose disk reads are observed.
pub async fn load_observed(folder: &Path, people: u64, setup: Setup) -> Result<(Observed, Loaded), String> {
    std::fs::create_dir_all(folder).map_err(|e| e.to_string())?;
    let disk = SlowReads::new(folder);
    let (dancu, loaded) = load_on(
        |fleet| fleet.hosts.push_back(disk.host(folder.join("central-1"))),
        folder,
        people,
        None,
        setup,
    )
    .await?;
    Ok((Observed { dancu, disk }, loaded))
}

async fn load_on(
    change: impl FnOnce(&mut Fleet),
    folder: &Path,
    people: u64,
    file: Option<&Path>,
    Setup { tls, block_cache_mb }: Setup,
) -> Result<(Dancu, Loaded), String> {
    std::fs::create_dir_all(folder).map_err(|e| e.to_string())?;
    let mut fleet = Fleet::new(&program(), folder);
    fleet.settings.storage =
        StorageConfig { block_cache_mb, projection_mb: block_cache_mb, ..StorageConfig::default() };
    change(&mut fleet);
    let issuer = tls.then(|| Issuer::of(&folder.join("certs"), AGENCY).map(Arc::new));
    let issuer = issuer.transpose().map_err(|e| e.to_string())?;
    issuer.iter().for_each(|issuer| fleet.secure(issuer.clone()));
    let first = empty_node(&mut fleet, "central-1")?;
    let (config, rejects) = (fleet.nodes[first].config_file(), folder.join("rejects.ndjson"));
    let mut load =
        tool(&["load", file.map_or("-", text), "--config", text(config), "--rejects", text(&rejects)]);
    let generate = || tool(&["generate", "--count", &people.to_string()]).spawn();
    let mut generator = file.is_none().then(generate).transpose().map_err(|e| e.to_string())?;
    if let Some(lines) = generator.as_mut().and_then(|generator| generator.stdout.take()) {
        load.stdin(lines.into_owned_fd().map_err(|e| e.to_string())?);
    }
    let begun = Instant::now();
    let loading = load.spawn().map_err(|e| e.to_string())?;
    let process = loading.id().ok_or("it ended at once")?;
    let mut ended = std::pin::pin!(loading.wait_with_output());
    let mut memory = 0.0_f64;
    let output = loop {
        tokio::select! {
            output = &mut ended => break output.map_err(|e| e.to_string())?,
            () = sleep(POLL) => memory = memory.max(machine::peak_bytes(process)),
        }
    };
    let seconds = begun.elapsed().as_secs_f64();
    // A load that rejects a row prints its summary too, but exits with 1.
    let summary = serde_json::from_slice::<Value>(&output.stdout).or_else(|_| answer(&output))?;
    let created = summary["created"].as_u64().unwrap_or_default();
    note(&format!("loaded {created} of {people} people in {seconds:.1} s"));
    if created < people - people / REJECTED_ONE_IN {
        return Err(format!("too few of {people} people were loaded: {summary}"));
    }
    let mut dancu = Dancu::existing(fleet, people, issuer);
    start(&mut dancu, first).await?;
    if tls {
        let client = dancu.client(AGENCY, 0)?;
        bootstrap::license(&client, AGENCY).await.map_err(|e| e.to_string())?;
        bootstrap::license_further(&client, AGENCY).await.map_err(|e| e.to_string())?;
    }
    Ok((dancu, Loaded { seconds, memory, summary }))
}

impl Loaded {
    pub fn json(&self) -> Value {
        json!({ "seconds": self.seconds, "peak_bytes": self.memory, "summary": self.summary })
    }
}

/// Starts a stopped node, and waits until it is ready.
pub async fn start(dancu: &mut Dancu, place: usize) -> Result<(), String> {
    let node = &mut dancu.fleet.nodes[place];
    // This wait ends at once if the process exits.
    node.start().and_then(|()| node.wait_serving(TIMEOUT)).map_err(|e| e.to_string())?;
    dancu.ready(place, TIMEOUT).await
}

/// Stops the first node, if it runs, and starts it again, with empty caches.
pub async fn restart(dancu: &mut Dancu) -> Result<(), String> {
    let node = &mut dancu.fleet.nodes[0];
    if node.started() {
        node.stop(TIMEOUT).map_err(|e| e.to_string())?;
    }
    start(dancu, 0).await
}

/// Adds a stopped central node with an empty data folder, and returns its index.
pub fn empty_node(fleet: &mut Fleet, name: &str) -> Result<usize, String> {
    let place = fleet.spawn(name, Role::Central).map_err(|e| e.to_string())?;
    let node = &mut fleet.nodes[place];
    node.wait_serving(TIMEOUT).and_then(|()| node.kill()).map_err(|e| e.to_string())?;
    node.wipe().map_err(|e| e.to_string())?;
    Ok(place)
}

/// A node's backup location and key.
pub struct Backup {
    pub place: PathBuf,
    /// The file of the private key.
    pub key: PathBuf,
    public: String,
}

impl Backup {
    /// Creates a backup location and key in this directory.
    pub async fn new(folder: &Path) -> Result<Self, String> {
        let key = folder.join("backup.key");
        let made = command(&["backup", "key", text(&key)]).await?;
        let public = made["public_key"].as_str().ok_or("the key has no public half")?.to_owned();
        Ok(Self { place: folder.join("backup"), key, public })
    }

    /// Restarts the node, either with a backup to an empty location or with no backup.
    pub async fn restart(&self, dancu: &mut Dancu, is_on: bool) -> Result<(), String> {
        let node = &mut dancu.fleet.nodes[0];
        node.stop(TIMEOUT).map_err(|e| e.to_string())?;
        let to = is_on.then(|| text(&self.place).to_owned());
        let key = is_on.then(|| self.public.clone());
        let backup = BackupConfig { to, key, log_every_ms: LOG_EVERY_MS, ..BackupConfig::default() };
        let config = NodeConfig { backup, ..node.config().clone() }.to_toml().map_err(|e| e.to_string())?;
        std::fs::write(node.config_file(), config).map_err(|e| e.to_string())?;
        if is_on {
            // The directory does not exist before the first turn.
            let _ = std::fs::remove_dir_all(&self.place);
            std::fs::create_dir(&self.place).map_err(|e| e.to_string())?;
            // The node has written here before, so without the marker it would mistake the empty directory for an unmounted disk.
            std::fs::write(self.place.join(MARKER), "").map_err(|e| e.to_string())?;
        }
        start(dancu, 0).await?;
        while is_on && std::fs::read_dir(&self.place).map_err(|e| e.to_string())?.nth(1).is_none() {
            sleep(POLL).await;
        }
        Ok(())
    }
}

/// A command that runs the `dancu` binary under test.
pub fn tool(arguments: &[&str]) -> Command {
    let mut tool = Command::new(program());
    tool.arg("--json").args(arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    tool
}

/// Runs a command and returns its JSON output.
pub async fn command(arguments: &[&str]) -> Result<Value, String> {
    answer(&tool(arguments).output().await.map_err(|e| e.to_string())?)
}

/// The JSON that a command printed.
pub fn answer(output: &std::process::Output) -> Result<Value, String> {
    if !output.status.success() {
        return Err(format!("{}: {}", output.status, String::from_utf8_lossy(&output.stderr)));
    }
    // A command without a result prints nothing.
    Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
}

/// A path as an argument.
pub fn text(path: &Path) -> &str {
    path.to_str().expect("the folder has a name in UTF-8")
}
