//! dancu: real node processes under the load of `dancu bench`.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu::cli::fetch;
use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::{Fleet, Issuer};
use dancu::client::{Certificates, Client, ClientOptions};
use dancu::config::{Role, StorageConfig};
use serde_json::Value;
use tokio::process::Command;
use tokio::time::sleep;

use super::grpc::Loop;
use super::sample::{Sample, Work};

const TIMEOUT: Duration = Duration::from_secs(120);
/// Interval between checks of a node's state.
pub const POLL: Duration = Duration::from_millis(20);
/// The agency of the load.
pub const AGENCY: &str = "dancu-bench";
/// The metric of the bytes of snapshots that a node has received.
pub const RECEIVED: &str = "dancu_snapshot_received_bytes_total";
/// The metric of the bases of backups that a node has written since its start.
pub const BASES: &str = "dancu_backup_bases_total";

/// Nodes that form a cluster.
pub struct Dancu {
    /// Their processes.
    pub fleet: Fleet,
    /// The issuer of the client certificates.
    issuer: Option<Arc<Issuer>>,
    /// The number of people in the requests: the first ones of the population.
    pub people: u64,
}

impl Dancu {
    /// Starts three central nodes with the same guarantees as the other systems, and imports people. The nodes use no
    /// TLS, audit trail or encryption.
    pub async fn start(folder: &Path, people: u64) -> Result<Self, String> {
        let open = |fleet: &mut Fleet| {
            fleet.settings.audit.enabled = false;
            fleet.encrypted = false;
        };
        Self::start_with(folder, people, None, open).await
    }

    /// The same with all protections of a real cluster: mutual TLS, licences, the audit trail and encryption.
    pub async fn start_guarded(folder: &Path, people: u64) -> Result<Self, String> {
        let issuer = Issuer::of(&folder.join("certs"), AGENCY).map_err(|e| e.to_string())?;
        Self::start_with(folder, people, Some(Arc::new(issuer)), |_| {}).await
    }

    /// Starts three nodes, with TLS if there is an issuer, and with changed settings.
    pub async fn start_with(
        folder: &Path,
        people: u64,
        issuer: Option<Arc<Issuer>>,
        change: impl FnOnce(&mut Fleet),
    ) -> Result<Self, String> {
        std::fs::create_dir_all(folder).map_err(|e| e.to_string())?;
        let mut fleet = Fleet::new(Path::new(env!("CARGO_BIN_EXE_dancu")), folder);
        fleet.settings.storage = StorageConfig::default();
        issuer.iter().for_each(|issuer| fleet.secure(issuer.clone()));
        change(&mut fleet);
        for n in 1..=3 {
            fleet.spawn(&format!("central-{n}"), Role::Central).map_err(|e| e.to_string())?;
        }
        bootstrap::form(&mut fleet, TIMEOUT).await.map_err(|e| e.to_string())?;
        let dancu = Self { fleet, people, issuer };
        // A first, short load imports the people for the others.
        dancu.bench(&["verify", "--clients=1", "--seconds=0.1", "--warm-up=0.1"]).await?;
        Ok(dancu)
    }

    /// The nodes of a cluster that exists already, with the first `people` of the population. They use no TLS.
    pub fn existing(fleet: Fleet, people: u64) -> Self {
        Self { fleet, people, issuer: None }
    }

    /// Waits until a started node is ready.
    pub async fn ready(&self, place: usize, limit: Duration) -> Result<(), String> {
        let begun = Instant::now();
        while fetch::get(&self.http(place), "/readyz").await.is_err() {
            if begun.elapsed() > limit {
                return Err(format!("it is not ready:\n{}", self.fleet.nodes[place].log_tail(20)));
            }
            sleep(POLL).await;
        }
        Ok(())
    }

    /// The HTTP address of a node.
    fn http(&self, place: usize) -> String {
        let address = self.fleet.nodes[place].config().http_listen;
        address.map(|address| address.to_string()).unwrap_or_default()
    }

    /// A metric of a node; 0 if it is missing.
    pub async fn metric(&self, place: usize, name: &str) -> Result<f64, String> {
        let text = fetch::get(&self.http(place), "/metrics").await.map_err(|e| format!("{name}: {e}"))?;
        Ok(text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap_or_default())
    }

    /// Adds a learner.
    pub async fn add_learner(&mut self, number: u32) -> Result<(), String> {
        let place = self.spawn_learner(number)?;
        self.join(place, TIMEOUT).await.map(drop)
    }

    /// Starts a node that will be a learner, and returns its index in the fleet.
    pub fn spawn_learner(&mut self, number: u32) -> Result<usize, String> {
        let spawned = self.fleet.spawn(&format!("province-{number}"), Role::Provincial);
        let place = spawned.map_err(|e| e.to_string())?;
        self.fleet.nodes[place].wait_serving(TIMEOUT).map_err(|e| e.to_string())?;
        Ok(place)
    }

    /// Adds a started node, and waits until it has caught up. Returns its id.
    pub async fn join(&self, place: usize, limit: Duration) -> Result<u64, String> {
        let client = |place: usize| {
            bootstrap::only(&self.fleet.nodes[place].client_address(), &self.fleet.certificates)
                .map_err(|e| e.to_string())
        };
        let (leader, learner) = (client(0)?, client(place)?);
        let peer = self.fleet.nodes[place].peer_address();
        let member = bootstrap::add(&leader, &peer, limit).await.map_err(|e| e.to_string())?;
        bootstrap::ready(&learner, limit).await.map_err(|e| e.to_string())?;
        self.ready(place, limit).await?;
        Ok(member.node_id)
    }

    /// Removes the node that was started last, which has this id, with its data.
    pub async fn remove_last(&mut self, node_id: u64) -> Result<(), String> {
        let mut node = self.fleet.nodes.pop().ok_or("there is no node")?;
        node.kill().and_then(|()| node.wipe()).map_err(|e| e.to_string())?;
        self.client(AGENCY, 0)?.remove_node(node_id).await.map_err(|e| e.to_string())
    }

    /// A client of all nodes with the certificate of an agency, which it issues if necessary, and those of the operators.
    /// It starts with the node at this index.
    pub fn client(&self, agency: &str, first: usize) -> Result<Client, String> {
        let mut certificates = self.fleet.certificates.clone();
        if let Some(issuer) = &self.issuer {
            let folder = issuer.agency(agency).map_err(|e| e.to_string())?;
            certificates.agency = Some(Certificates::load(&folder).map_err(|e| e.to_string())?);
        }
        let mut addresses = self.fleet.client_addresses();
        addresses.rotate_left(first % self.fleet.nodes.len());
        let options = ClientOptions {
            certificates,
            agency_id: agency.to_owned(),
            deadline: TIMEOUT,
            ..ClientOptions::default()
        };
        Client::connect(addresses, options).map_err(|e| e.to_string())
    }

    /// One run of `dancu bench`.
    pub async fn measure(&self, work: Work, plan: Loop) -> Result<Sample, String> {
        let run = self
            .bench(
                &[
                    &arguments(work)[..],
                    &[&format!("--seconds={}", plan.measure.as_secs_f64())],
                    &[&format!("--warm-up={}", plan.warm_up.as_secs_f64())],
                    &[&format!("--clients={}", plan.clients), "--existing"],
                ]
                .concat(),
            )
            .await?;
        sample(&run, work)
    }

    /// The latency of one client at one kind of node.
    pub async fn latency(&self, operation: &str, target: &str, plan: Loop) -> Result<Sample, String> {
        let (seconds, warm_up) = (plan.measure.as_secs_f64(), plan.warm_up.as_secs_f64());
        let (seconds, warm_up) = (format!("--seconds={seconds}"), format!("--warm-up={warm_up}"));
        let target = format!("--target={target}");
        let run = self.bench(&[operation, &target, "--clients=1", &seconds, &warm_up, "--existing"]).await?;
        sample(&run, Work::Read(1))
    }

    /// Imports this many new people, however long it takes.
    pub async fn import(&self, count: u64) -> Result<Sample, String> {
        let count = format!("--import-count={count}");
        let run = self
            .bench(&["import", &count, "--batch=500", "--clients=2", "--target=leader", "--existing"])
            .await?;
        sample(&run, Work::Import)
    }

    /// Runs the tool and returns its single run. Dropping the future ends it.
    async fn bench(&self, arguments: &[&str]) -> Result<Value, String> {
        run(self.tool(arguments)).await
    }

    /// `dancu bench` on these nodes.
    pub fn tool(&self, arguments: &[&str]) -> Command {
        let endpoints = self.fleet.client_addresses().join(",");
        let mut tool = Command::new(env!("CARGO_BIN_EXE_dancu"));
        tool.args(["--json", "bench", "-e", &endpoints, &format!("--people={}", self.people)])
            .args(arguments)
            .env_remove("DANCU_ENDPOINTS")
            .kill_on_drop(true);
        if let Some(issuer) = &self.issuer {
            tool.env("DANCU_TLS", &issuer.agency_folder).env("DANCU_OPERATOR_TLS", &issuer.operator_folder);
        }
        tool
    }
}

/// Runs `dancu bench` to its end.
pub async fn run(mut tool: Command) -> Result<Value, String> {
    let output = tool.output().await.map_err(|e| format!("dancu bench cannot be started: {e}"))?;
    let mut answer: Value = serde_json::from_slice(&output.stdout)
        .map_err(|_| String::from_utf8_lossy(&output.stderr).into_owned())?;
    let run = answer["runs"][0].take();
    if output.status.success() { Ok(run) } else { Err(format!("calls failed: {}", run["errors"])) }
}

/// The arguments for a workload.
fn arguments(work: Work) -> Vec<&'static str> {
    match work {
        Work::Read(_) => vec!["verify"],
        // Where dancu's client sends its writes.
        Work::Write(_) => vec!["write", "--target=leader"],
        Work::BatchRead => vec!["batch-verify"],
        Work::StreamRead => vec!["stream-verify"],
        Work::ReadAtLeader => vec!["verify", "--target=leader"],
        Work::ReadAtLearner => vec!["verify", "--target=learner"],
        // 200 of 5,200.
        Work::ReadBesideWrites => vec!["mixed", "--rate=5200", "--write-share=3.846"],
        Work::BatchWrite(_) => vec!["batch-write", "--target=leader"],
        Work::Import => vec!["import"],
    }
}

fn sample(run: &Value, work: Work) -> Result<Sample, String> {
    let number = |path: &str| run.pointer(path).and_then(Value::as_f64);
    let needed = |path: &str| number(path).ok_or_else(|| format!("dancu bench tells no {path}"));
    // For a mixed load, the latency of its reads.
    let reads = run["kinds"].as_array().and_then(|kinds| kinds.iter().find(|kind| kind["kind"] == "read"));
    let latency = match (work, reads) {
        (Work::ReadBesideWrites, Some(reads)) => &reads["latency_us"],
        _ => &run["latency_us"],
    };
    let processes = run["server"]["processes"].as_array().map_or(&[][..], Vec::as_slice);
    let leader = processes.iter().find(|process| process["state"] == "leader");
    let resident = processes.iter().filter_map(|process| process["resident_bytes"].as_f64());
    Ok(Sample {
        per_s: needed("/operations_per_s")?,
        p50_us: latency["p50"].as_f64(),
        p99_us: latency["p99"].as_f64(),
        cpu_us: number("/server/cpu_us_per_operation"),
        leader_cpu_us: leader.and_then(|leader| leader["cpu_us_per_operation"].as_f64()),
        resident_bytes: resident.reduce(f64::max),
        operations: needed("/operations")?,
    })
}
