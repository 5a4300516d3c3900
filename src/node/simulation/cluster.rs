//! The hosts of a simulated cluster, each with one node.

use std::cell::{Cell, RefCell};
use std::fmt::Write as _;
use std::fs;
use std::rc::Rc;
use std::sync::{Arc, Weak};

use dancu_proto::store::LogId;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_runtime::metrics::Metrics;
use dancu_testkit::image;
use futures::future::LocalBoxFuture;
use prometheus_client::metrics::counter::Counter;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use turmoil::Sim;

use super::swarm::pick;
use crate::raft::Node;
use crate::service;
use dancu_store::storage::data_dir::DataDir;
use dancu_store::storage::state::{StateOptions, StateStore, Wrong, falsify};
use dancu_testkit::simulated;

const CLIENT_PORT: u16 = 7000;
pub const PEER_PORT: u16 = 7001;

/// The simulated hosts. Clones share them.
#[derive(Clone)]
pub struct Cluster {
    hosts: Rc<Vec<Host>>,
    _dir: Rc<tempfile::TempDir>,
}

/// A host, and the state of its node as seen from outside.
pub struct Host {
    pub name: String,
    pub role: Role,
    config: NodeConfig,
    /// The running node, if there is one.
    node: RefCell<Weak<Node>>,
    metrics: RefCell<Arc<Metrics>>,
    /// The metrics of the host's earlier processes.
    former_metrics: RefCell<Vec<Arc<Metrics>>>,
    /// The end of the log on disk at the last crash: this entry must still exist afterwards.
    durable: Cell<Option<LogId>>,
    starts: Cell<u64>,
    /// Whether its data directory is an outdated copy, in which case its node must stop serving.
    outdated: Cell<bool>,
    /// Whether its state was falsified or a table file was corrupted, in which case its node must stop serving.
    wrong: Cell<bool>,
    /// The number of entries that the running process decided differently before a snapshot replaced its falsified state.
    differed_while_wrong: Cell<u64>,
    /// Whether its node has stopped serving.
    left: Cell<bool>,
    /// What runs instead of the node after the next start.
    impostor: RefCell<Option<LocalBoxFuture<'static, ()>>>,
}

impl Cluster {
    /// Starts three or five central nodes and one or two provincial nodes, all waiting for a cluster.
    pub fn start(sim: &mut Sim<'_>, random: &mut ChaCha8Rng) -> Self {
        Self::start_with(sim, random, |_| ())
    }

    /// Like [`Cluster::start`], with adjusted settings.
    pub fn start_with(sim: &mut Sim<'_>, random: &mut ChaCha8Rng, adjust: impl Fn(&mut NodeConfig)) -> Self {
        let dir = match fs::exists("/dev/shm") {
            Ok(true) => tempfile::tempdir_in("/dev/shm"),
            _ => tempfile::tempdir(),
        };
        let dir = dir.expect("a temporary folder");
        let central = if random.random_ratio(1, 4) { 5 } else { 3 };
        let provincial = random.random_range(1..=2);
        let keep = random.random_range(2..20);
        let every = random.random_range(5..80);
        let catch_up_mb = if random.random() { 0 } else { 16 };
        // Do not always check every entry, because a checked entry is applied alone and batches would go untested.
        let check_every = random.random_range(1..4);
        let commands = pick(random, [1, 3, usize::MAX, usize::MAX]);
        let host = |number: usize| {
            let name = format!("node{number}");
            let role = if number <= central { Role::Central } else { Role::Provincial };
            let mut config = NodeConfig::loopback(&name, role, &dir.path().join(&name));
            config.client_advertise = Some(format!("{name}:{CLIENT_PORT}"));
            config.peer_advertise = Some(format!("{name}:{PEER_PORT}"));
            config.raft.snapshot_every_entries = every;
            config.raft.keep_entries = keep;
            config.raft.catch_up_mb = catch_up_mb;
            config.raft.check_every_entries = check_every;
            config.raft.max_commands_per_entry = config.raft.max_commands_per_entry.min(commands);
            config.storage.block_cache_mb = 1;
            config.storage.memtable_mb = 1;
            // The audit log uses a real thread and disk. It is tested in src/store/audit, src/node/service/tests, and with real
            // processes in tests/it.
            config.audit.enabled = false;
            adjust(&mut config);
            Host {
                name,
                role,
                config,
                node: RefCell::default(),
                metrics: RefCell::default(),
                former_metrics: RefCell::default(),
                durable: Cell::new(None),
                starts: Cell::new(0),
                outdated: Cell::new(false),
                wrong: Cell::new(false),
                differed_while_wrong: Cell::new(0),
                left: Cell::new(false),
                impostor: RefCell::default(),
            }
        };
        let hosts = (1..=central + provincial).map(host).collect();
        let cluster = Self { hosts: Rc::new(hosts), _dir: Rc::new(dir) };
        for number in 0..cluster.hosts.len() {
            let cluster = cluster.clone();
            let name = cluster.hosts[number].name.clone();
            sim.host(name, move || {
                let cluster = cluster.clone();
                async move { cluster.hosts[number].serve().await }
            });
        }
        cluster
    }

    /// The hosts: central ones first.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// The client addresses of the nodes.
    pub fn client_addresses(&self) -> Vec<String> {
        self.hosts.iter().map(|host| format!("{}:{CLIENT_PORT}", host.name)).collect()
    }

    /// Drops everything that runs on the host. Its data directory is left as it was at that moment: whatever RocksDB writes while
    /// it closes, such as flushed memtables, is reverted.
    pub fn crash(&self, sim: &mut Sim<'_>, host: usize) {
        let host = &self.hosts[host];
        if let Some(node) = host.node() {
            host.durable.set(node.replica().ok().and_then(|replica| *replica.log.durable().borrow()));
        }
        let (dir, image) = (&host.config.data_dir, host.config.data_dir.with_extension("image"));
        image::take(dir, &image);
        sim.crash(host.name.as_str());
        assert!(host.node().is_none(), "something of {} outlived its crash", host.name);
        fs::remove_dir_all(dir).expect("the folder goes");
        fs::rename(image, dir).expect("the image takes its place");
    }

    /// Saves an image of a stopped host's data directory.
    pub fn keep(&self, host: usize) {
        let dir = &self.hosts[host].config.data_dir;
        image::take(dir, &dir.with_extension("kept"));
    }

    /// Rolls the data directory back to the saved image, as when a machine is restored, and restarts the host.
    pub fn put_back(&self, sim: &mut Sim<'_>, host: usize) {
        self.crash(sim, host);
        self.wipe(host);
        let host = &self.hosts[host];
        let dir = &host.config.data_dir;
        fs::rename(dir.with_extension("kept"), dir).expect("the image takes its place");
        host.outdated.set(true);
        sim.bounce(host.name.as_str());
    }

    /// Falsifies the state of a node while it is stopped, and restarts it.
    pub fn falsify(&self, sim: &mut Sim<'_>, host: usize, wrong: Wrong) {
        self.crash(sim, host);
        let host = &self.hosts[host];
        let options = StateOptions { block_cache_bytes: 1 << 20, ..StateOptions::default() };
        let state =
            StateStore::open(&host.config.data_dir, &options, Arc::new(())).expect("the state is usable");
        falsify(&state, wrong).expect("the disk works");
        drop(state);
        host.wrong.set(true);
        sim.bounce(host.name.as_str());
    }

    /// Stops a node, flips a bit in its largest table file, and restarts it. `share` is the position as a fraction of the file's
    /// length. Returns false if the node has no table file.
    ///
    /// The state store is not opened for this, because outside a host RocksDB compacts on real threads and could delete the file.
    pub fn damage_table(&self, sim: &mut Sim<'_>, host: usize, share: f64) -> bool {
        // The cluster is mostly calm enough for this fault early in a run, before a snapshot has written any table file.
        if let Some(replica) = self.hosts[host].node().as_ref().and_then(|node| node.replica().ok()) {
            replica.state.flush().expect("the disk works");
        }
        self.crash(sim, host);
        let host = &self.hosts[host];
        let entries = |dir| fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
        let generations: Vec<_> =
            entries(host.config.data_dir.join("state")).filter(|path| path.is_dir()).collect();
        // During a snapshot installation there are two generations, and the next start deletes one of them.
        let files = generations.iter().filter(|_| generations.len() == 1).cloned().flat_map(entries);
        let tables = files.filter(|path| path.extension().is_some_and(|found| found == "sst"));
        let largest =
            tables.max_by_key(|path| (fs::metadata(path).map_or(0, |file| file.len()), path.clone()));
        if let Some(path) = &largest {
            let mut content = fs::read(path).expect("the disk works");
            let at = (content.len() as f64 * share) as usize;
            content[at] ^= 1;
            fs::write(path, content).expect("the disk works");
            host.wrong.set(true);
        }
        sim.bounce(host.name.as_str());
        largest.is_some()
    }

    /// The configuration of a node, for a copy of it.
    pub fn config(&self, host: usize) -> &NodeConfig {
        &self.hosts[host].config
    }

    /// Restarts the host.
    pub fn restart(&self, sim: &mut Sim<'_>, host: usize) {
        sim.bounce(self.hosts[host].name.as_str());
    }

    /// Replaces a host's node with a program that never ends.
    pub fn take_over(&self, sim: &mut Sim<'_>, host: usize, program: LocalBoxFuture<'static, ()>) {
        self.hosts[host].impostor.replace(Some(program));
        self.restart(sim, host);
    }

    /// Empties the data directory of a stopped host.
    pub fn wipe(&self, host: usize) {
        let host = &self.hosts[host];
        assert!(host.node().is_none());
        fs::remove_dir_all(&host.config.data_dir).expect("the folder goes");
        host.durable.set(None);
        host.outdated.set(false);
        host.wrong.set(false);
        host.left.set(false);
    }

    /// The index of the leader with the highest term, if there is one.
    pub fn leader(&self) -> Option<usize> {
        let leads = |(position, host): (usize, &Host)| {
            let node = host.node()?;
            let replica = node.replica().ok()?;
            let leads = replica.leads();
            leads.then(|| (node.about().term, position))
        };
        self.hosts.iter().enumerate().filter_map(leads).max().map(|(_, position)| position)
    }

    /// Whether every node runs, serves, and has caught up with the others.
    pub fn is_healthy(&self) -> bool {
        let applied: Option<Vec<_>> = self
            .hosts
            .iter()
            .map(|host| {
                let node = host.node()?;
                node.readiness().ok()?;
                node.replica().ok().map(|replica| replica.state.applied().revision)
            })
            .collect();
        // Clients are still writing, so a small difference is accepted until the end.
        let spread =
            |all: &Vec<u64>| all.iter().max().zip(all.iter().min()).map(|(most, least)| most - least);
        applied.as_ref().and_then(spread).is_some_and(|spread| spread < 20) && self.leader().is_some()
    }

    /// Whether all nodes have applied the same entries.
    pub fn has_converged(&self) -> bool {
        let applied = |host: &Host| Some(host.node()?.replica().ok()?.state.last_applied());
        let first = applied(&self.hosts[0]);
        first.is_some() && self.hosts.iter().all(|host| applied(host) == first)
    }

    /// Whether a change of voters is in progress. Until it completes, a majority of the old voters is needed, so none of them may
    /// be lost.
    pub fn changes_voters(&self) -> bool {
        let changes = |host: &Host| host.node().is_some_and(|node| node.status().voter_change.is_some());
        self.hosts.iter().any(changes)
    }

    /// Checks that all nodes have the same state, once they have converged.
    pub fn check_same_state(&self) -> Result<(), String> {
        let digests: Vec<_> = self
            .hosts
            .iter()
            .map(|host| {
                let node = host.node().ok_or(format!("{} is down", host.name))?;
                let replica = node.replica().map_err(|error| error.to_string())?;
                let digest = replica.state.digest().map_err(|error| error.to_string())?;
                Ok::<_, String>((digest, host.name.as_str()))
            })
            .collect::<Result<_, _>>()?;
        for pair in digests.windows(2) {
            let [(first, one), (second, other)] = pair else { continue };
            if first != second {
                return Err(format!("{one} and {other} differ at revision {}", first.revision));
            }
        }
        Ok(())
    }

    /// Fails if a node has decided a log entry differently from its leader.
    pub fn check_same_decisions(&self) -> Result<(), String> {
        let differs = |host: &&Host| !host.is_wrong() && host.differed() > host.differed_while_wrong.get();
        match self.hosts.iter().find(differs) {
            Some(host) => {
                Err(format!("same decisions: {} decides an entry otherwise than its leader", host.name))
            }
            None => Ok(()),
        }
    }

    /// The number of restarts of all hosts.
    pub fn restarts(&self) -> u64 {
        self.hosts.iter().map(|host| host.starts.get().saturating_sub(1)).sum()
    }

    /// The sum of a counter over all nodes since the beginning.
    pub fn total(&self, counter: impl Fn(&Metrics) -> &Counter) -> u64 {
        let of = |host: &Host| {
            let former = host.former_metrics.borrow();
            former.iter().map(|metrics| counter(metrics).get()).sum::<u64>()
                + counter(&host.metrics.borrow()).get()
        };
        self.hosts.iter().map(of).sum()
    }

    /// A description of all nodes.
    pub fn describe(&self) -> String {
        let mut text = String::new();
        for host in self.hosts.iter() {
            let state = match host.node() {
                Some(node) => match node.replica() {
                    Ok(replica) => format!(
                        "term {} leads {} applied {:?} revision {} ready {:?}",
                        node.about().term,
                        replica.leads(),
                        replica.state.last_applied().map(|id| id.index),
                        replica.state.applied().revision,
                        node.readiness(),
                    ),
                    Err(error) => error.to_string(),
                },
                None => "down".to_owned(),
            };
            write!(text, "\n  {}: {state}", host.name).expect("a string takes it");
        }
        text
    }
}

/// Starts a node on the calling host.
pub async fn start(
    config: NodeConfig,
    metrics: Arc<Metrics>,
) -> Result<Arc<Node>, Box<dyn std::error::Error>> {
    let dir = DataDir::open(&config.data_dir, &config.name)?;
    let address = ([0, 0, 0, 0], PEER_PORT).into();
    let peers = simulated::incoming(PEER_PORT, Some(config.name.clone()));
    Ok(Node::start_on(config, metrics, dir, address, peers, None).await?)
}

impl Host {
    /// The node, if it runs.
    pub fn node(&self) -> Option<Arc<Node>> {
        self.node.borrow().upgrade()
    }

    /// Its address for peers.
    pub fn peer_address(&self) -> String {
        format!("{}:{PEER_PORT}", self.name)
    }

    /// The number of starts.
    pub fn starts(&self) -> u64 {
        self.starts.get()
    }

    /// Whether its state is falsified.
    pub fn is_wrong(&self) -> bool {
        self.wrong.get()
    }

    /// Whether a snapshot has replaced its falsified state. If so, the host no longer counts as falsified.
    pub fn take_repaired(&self) -> bool {
        let is_replaced = self.metrics.borrow().snapshots_installed_total.get() > 0;
        let is_repaired = is_replaced && self.wrong.replace(false);
        if is_repaired {
            self.differed_while_wrong.set(self.differed());
        }
        is_repaired
    }

    /// The number of entries that the running process has decided differently from its leader.
    fn differed(&self) -> u64 {
        self.metrics.borrow().decisions_differ_total.get()
    }

    /// Whether its node has stopped serving, as it must on an outdated copy or a falsified state.
    pub fn has_stopped_serving(&self) -> bool {
        self.left.get()
    }

    /// Whether this stopped host has log entries on disk.
    pub fn has_log(&self) -> bool {
        self.durable.get().is_some()
    }

    /// Runs the node like `dancu node`.
    async fn serve(&self) -> turmoil::Result {
        if let Some(impostor) = self.impostor.take() {
            impostor.await;
        }
        self.starts.set(self.starts.get() + 1);
        let metrics = Arc::new(Metrics::new());
        self.former_metrics.borrow_mut().push(self.metrics.replace(metrics.clone()));
        self.differed_while_wrong.set(0);
        let limits = self.config.limits.clone();
        let node = match start(self.config.clone(), metrics.clone()).await {
            Ok(node) => node,
            Err(error) => return self.leave(error.to_string()).await,
        };
        *self.node.borrow_mut() = Arc::downgrade(&node);
        self.nothing_durable_is_lost(&node)?;
        let clients = simulated::incoming(CLIENT_PORT, None);
        let served = service::serve_on(node.clone(), clients, None, &limits, metrics, std::future::pending());
        tokio::select! {
            biased;
            why = node.out_of_service() => self.leave(why).await,
            served = served => Ok(served?),
        }
    }

    /// Fails the simulation, unless this node was expected to stop serving.
    async fn leave(&self, why: String) -> turmoil::Result {
        if self.outdated.get() || self.wrong.get() {
            self.left.set(true);
            // Only a crash may end the host. If it returned, its tasks would keep running unnoticed.
            std::future::pending::<()>().await;
        }
        Err(why.into())
    }

    /// Checks, before any peer is contacted, that all entries synced before the crash still exist.
    fn nothing_durable_is_lost(&self, node: &Node) -> Result<(), String> {
        let Some(durable) = self.durable.take() else { return Ok(()) };
        let last = node.replica().ok().and_then(|replica| replica.log.last());
        if last.map(|id| id.index) < Some(durable.index) {
            return Err(format!("{}: {durable:?} was synced, the log ends at {last:?}", self.name));
        }
        Ok(())
    }
}
