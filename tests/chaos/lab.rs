//! The cluster under test, and how each fault is injected and healed.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::{Advertise, Host};
use dancu::config::Role;
use dancu::proto::cluster::NodeState;
use dancu::proto::registry::ErrorReason;
use dancu::testing::{Wrong, falsify};
use dancu_harness::distance::{Distance, apart};
use dancu_harness::{Cluster, Place, TIMEOUT, command, damage, eventually};
use rand::RngExt as _;
use rand::seq::SliceRandom as _;
use rand_chacha::ChaCha8Rng;

use super::connections::{self, Rules};
use super::disks::{Disks, Frozen};
use super::fault::Fault;
use super::install::{self, Step};
use super::net::{self, Net, Rule};
use super::strace::Injector;
use super::watch::Watch;
use super::{backup, liveness, power_log};

/// The number of voters; the provincial nodes are learners.
pub const CENTRAL: usize = 3;
const PROVINCIAL: usize = 2;
/// All nodes.
pub const NODES: usize = CENTRAL + PROVINCIAL;

/// How long to wait for an fsync to fail, and then for the node to stop serving.
const FSYNC_TIMEOUT: Duration = Duration::from_secs(10);

/// The timeout for reading a node's status.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// Round-trip times to a city with a central node, and to a province, in milliseconds.
const CITIES_MS: std::ops::RangeInclusive<u64> = 10..=40;
const PROVINCES_MS: std::ops::RangeInclusive<u64> = 5..=80;

/// A directed link: from, to.
type Link = (usize, usize);

/// The cluster and its environment. Fields are dropped in this order.
pub struct Lab {
    /// The processes.
    pub cluster: Cluster,
    /// The latency of the link to each node; empty if no latency is simulated.
    pub lines: Vec<Distance>,
    net: Option<Net>,
    /// One disk for each node, and one for the standalone log test.
    disks: Option<Disks>,
    /// Holds the disks and the backup.
    pub folder: tempfile::TempDir,
    /// Nodes whose process is controlled by a fault. No other fault may touch them.
    held: BTreeSet<usize>,
}

/// An active fault.
pub struct ActiveFault {
    /// Its kind.
    pub fault: Fault,
    /// The affected nodes.
    pub nodes: Vec<usize>,
    /// Its start.
    pub since: Instant,
    rules: Rules,
    injector: Option<Injector>,
    frozen: Option<Frozen>,
    /// Details for the report.
    pub detail: String,
    made: bool,
}

/// Why a run cannot continue.
pub enum RunError {
    /// The cluster violated a guarantee.
    Broken(String),
    /// A fault could not be injected or healed, which says nothing about the cluster.
    Harness(String),
}

impl From<io::Error> for RunError {
    fn from(error: io::Error) -> Self {
        Self::Harness(error.to_string())
    }
}

impl Lab {
    /// Builds a five-node cluster, optionally with network latency, network namespaces and separate disks.
    pub async fn build(far: bool, net: bool, disks: bool, random: &mut ChaCha8Rng) -> io::Result<Self> {
        let folder = tempfile::tempdir()?;
        let net = if net { Some(Net::build(NODES)?) } else { None };
        let disks = if disks { Some(Disks::build(folder.path(), NODES + 1)?) } else { None };
        let host = |i: usize| Host {
            address: net::address(i),
            data_dir: disks
                .as_ref()
                .map_or_else(|| folder.path().join(format!("data-{i}")), |disks| disks.data(i)),
            enter: net::enter(i),
        };
        let hosts = if net.is_some() { (0..NODES).map(host).collect() } else { Vec::new() };
        let mut line = |node: usize| {
            let ms = random.random_range(if node < CENTRAL { CITIES_MS } else { PROVINCES_MS });
            Distance { round_trip: Duration::from_millis(ms), jitter: Duration::from_millis(ms / 4) }
        };
        let lines: Vec<Distance> = if far { (0..NODES).map(&mut line).collect() } else { Vec::new() };
        let reached = apart(lines.clone());
        let advertise: Advertise = match net {
            Some(_) => Box::new(move |node, address| net::inside(node, || reached(node, address))),
            None => reached,
        };
        let place = Place { hosts, advertise: far.then_some(advertise), ..Place::default() };
        let mut cluster = Cluster::start_at(place, CENTRAL, 0, |settings| {
            // Use the default timeouts but frequent snapshots, so that a node that was down needs a snapshot to catch up.
            let usual = dancu::config::RaftConfig::default();
            settings.raft.election_timeout_min_ms = usual.election_timeout_min_ms;
            settings.raft.election_timeout_max_ms = usual.election_timeout_max_ms;
            settings.raft.snapshot_every_entries = 1000;
            settings.raft.keep_entries = 100;
            settings.raft.catch_up_mb = 1;
            // Keep the data size steady, so that any growth indicates a leak.
            settings.raft.request_window_ms = 120_000;
            settings.history.retention_ms = 120_000;
            // Full within the warm-up. A larger cache gathers blocks for most of an hour, which looks like a leak.
            settings.storage.block_cache_mb = 2;
        })
        .await;
        cluster.fleet.settings.backup = backup::prepare(folder.path())?;
        for number in 1..=PROVINCIAL {
            cluster.add(&format!("province-{number}"), Role::Provincial).await;
        }
        Ok(Self { cluster, lines, net, disks, folder, held: BTreeSet::new() })
    }

    /// Injects a fault. Returns `None` if it cannot be injected right now.
    pub async fn inject(
        &mut self,
        fault: Fault,
        watch: &Watch,
        others: bool,
        random: &mut ChaCha8Rng,
    ) -> Result<Option<ActiveFault>, RunError> {
        let Some(nodes) = self.choose(fault, watch.look().leader(), others, random) else { return Ok(None) };
        let (since, rules, injector, frozen) = (Instant::now(), Vec::new(), None, None);
        let mut active =
            ActiveFault { fault, nodes, since, rules, injector, frozen, detail: String::new(), made: true };
        match fault {
            Fault::HandOver | Fault::Snapshot => self.ask(&active).await,
            Fault::Replace => drop(self.replace(active.nodes[0], false).await?),
            Fault::CutInstall => self.cut_install(&mut active).await?,
            Fault::Damage => self.damage(active.nodes[0]).await?,
            Fault::DamageTable => self.spoil(active.nodes[0], None).await?,
            Fault::Falsify => {
                let wrong = if random.random() { Wrong::Hash } else { Wrong::Uid };
                active.detail = format!("{wrong:?}");
                self.spoil(active.nodes[0], Some(wrong)).await?;
            }
            Fault::Inbound | Fault::SlowDisk | Fault::HungDisk => {
                // A node may still be catching up after an earlier fault.
                for node in 0..NODES {
                    self.cluster.ready(node).await;
                }
                self.hit(&mut active)?;
                active.detail = liveness::judge(&self.cluster, fault, active.nodes[0]).await?;
            }
            Fault::PowerLog => {
                let encryption = &self.cluster.fleet.nodes[0].config().encryption;
                tokio::task::block_in_place(|| power_log::cut(self.disks(), NODES, encryption, random))?;
            }
            Fault::Isolate | Fault::Split | Fault::OneWay | Fault::Ring | Fault::Links | Fault::Flap => {
                let links = links(fault, &active.nodes, random);
                self.cut_all(&links, random, fault).await?;
                active.rules = links.into_iter().map(|(from, to)| (to, Rule::From(from))).collect();
            }
            Fault::Connections => {
                active.rules = connections::impair(self.net(), &self.peer_ports()?, random)?;
            }
            Fault::Sever => {
                active.rules = connections::sever(self.net(), &self.peer_ports()?, &active.nodes).await?;
            }
            _ => self.hit(&mut active)?,
        }
        Ok(Some(active))
    }

    /// Heals a fault, and waits until the nodes that it stopped serve again. Returns false if the fault had no effect.
    pub async fn heal(&mut self, mut active: ActiveFault, random: &mut ChaCha8Rng) -> Result<bool, RunError> {
        let (fault, mut made) = (active.fault, active.made);
        active.rules.shuffle(random);
        for (host, rule) in std::mem::take(&mut active.rules) {
            self.net().filter(host, &rule, false)?;
            if matches!(fault, Fault::Links | Fault::Connections | Fault::Sever) {
                pause(random, 20..200).await;
            }
        }
        if let Some(injector) = active.injector.take() {
            made = if fault == Fault::FsyncError {
                self.has_stopped_serving(active.nodes[0], injector).await?
            } else {
                injector.end()?
            };
        }
        active.frozen = None;
        self.restore(&active)?;
        if fault.holds() {
            self.held.retain(|node| !active.nodes.contains(node));
        }
        Ok(made)
    }

    /// Selects the nodes for a fault; `None` if none is suitable.
    fn choose(
        &self,
        fault: Fault,
        leader: Option<usize>,
        others: bool,
        random: &mut ChaCha8Rng,
    ) -> Option<Vec<usize>> {
        let free: Vec<usize> = (0..NODES).filter(|node| !self.held.contains(node)).collect();
        let any = |random: &mut ChaCha8Rng| {
            (!free.is_empty()).then(|| vec![free[random.random_range(0..free.len())]])
        };
        let leading = leader.filter(|node| !self.held.contains(node)).map(|node| vec![node]);
        match fault {
            Fault::KillLeader | Fault::Bounce | Fault::PauseLeader | Fault::Isolate | Fault::Hole => leading,
            // Liveness is checked while one of these is the only fault. Later faults may overlap with it.
            Fault::Inbound | Fault::SlowDisk | Fault::HungDisk if others => None,
            Fault::Inbound | Fault::SlowDisk | Fault::HungDisk => {
                leading.filter(|_| random.random_ratio(2, 3)).or_else(|| any(random))
            }
            Fault::PowerLog => Some(Vec::new()),
            Fault::KillAll | Fault::PowerAll => self.held.is_empty().then_some(free),
            Fault::Replace | Fault::Damage | Fault::CutInstall => {
                let alone = !others && self.held.is_empty();
                alone.then(|| vec![random.random_range(CENTRAL..NODES)])
            }
            // Half the time, pick the leader, which could acknowledge data that the others do not have.
            Fault::Falsify | Fault::DamageTable => {
                let node =
                    leader.filter(|_| random.random()).unwrap_or_else(|| random.random_range(0..NODES));
                (!others && self.held.is_empty()).then(|| vec![node])
            }
            // During another fault there may be no writes, and so no fsync.
            Fault::FsyncError => any(random).filter(|_| !others),
            Fault::Sever => Some(vec![leader?, random.random_range(CENTRAL..NODES)]),
            Fault::Split | Fault::Links | Fault::Connections => {
                let mut nodes: Vec<usize> = (0..NODES).collect();
                nodes.shuffle(random);
                Some(nodes)
            }
            Fault::Ring | Fault::OneWay | Fault::Flap | Fault::Slow | Fault::Loss => {
                // Half the time, pick the leader, where the fault does the most harm.
                let node =
                    leader.filter(|_| random.random()).unwrap_or_else(|| random.random_range(0..NODES));
                Some(vec![node])
            }
            _ => any(random),
        }
    }

    /// Applies the fault to the process or host of a node.
    fn hit(&mut self, active: &mut ActiveFault) -> io::Result<()> {
        let nodes = active.nodes.clone();
        if active.fault.holds() {
            self.held.extend(&nodes);
        }
        if matches!(active.fault, Fault::PowerOne | Fault::PowerAll) {
            self.disks().cut(&nodes)?;
        }
        for node in nodes {
            match active.fault {
                Fault::PauseLeader | Fault::PauseOne => self.cluster.node(node).pause()?,
                Fault::Slow => self.net().slow(node, true)?,
                Fault::Loss => self.net().filter(node, &Rule::Loss, true)?,
                Fault::Hole => self.net().filter(node, &Rule::Hole, true)?,
                Fault::Inbound => self.block_peer_port(node, true)?,
                Fault::HungDisk => active.frozen = Some(self.disks().freeze(node)?),
                Fault::DiskFull => self.disks().fill(node, true)?,
                Fault::FsyncError => active.injector = Some(self.on_fsync(node, Injector::FAIL)?),
                Fault::SlowDisk => active.injector = Some(self.on_fsync(node, Injector::DELAY)?),
                _ => self.cluster.node(node).kill()?,
            }
        }
        Ok(())
    }

    /// Reverts `hit`.
    fn restore(&mut self, active: &ActiveFault) -> Result<(), RunError> {
        for node in active.nodes.iter().copied() {
            match active.fault {
                Fault::PauseLeader | Fault::PauseOne => self.cluster.node(node).resume()?,
                Fault::Slow => self.net().slow(node, false)?,
                Fault::Loss => self.net().filter(node, &Rule::Loss, false)?,
                Fault::Hole => self.net().filter(node, &Rule::Hole, false)?,
                Fault::Inbound => self.block_peer_port(node, false)?,
                Fault::PowerOne | Fault::PowerAll => self.disks().restore(node)?,
                Fault::DiskFull => {
                    self.disks().fill(node, false)?;
                    self.cluster.node(node).kill()?;
                }
                _ => {}
            }
        }
        // If another fault controls a node, that fault will restart it.
        let stopped = |node: &usize| active.fault.holds() && !self.cluster.fleet.nodes[*node].started();
        let stopped: Vec<usize> = active.nodes.iter().copied().filter(stopped).collect();
        for node in &stopped {
            self.cluster.node(*node).start()?;
        }
        for node in stopped {
            self.serves_again(node, active.fault)?;
        }
        Ok(())
    }

    fn block_peer_port(&self, node: usize, blocked: bool) -> io::Result<()> {
        self.net().filter(node, &Rule::Port(self.peer_ports()?[node]), blocked)
    }

    fn peer_ports(&self) -> io::Result<Vec<u16>> {
        let addresses = self.cluster.fleet.nodes.iter().map(|node| node.peer_address().parse::<SocketAddr>());
        addresses.map(|address| Ok(address.map_err(io::Error::other)?.port())).collect()
    }

    /// Waits until a started node serves.
    fn serves_again(&mut self, node: usize, fault: Fault) -> Result<(), RunError> {
        let serving = tokio::task::block_in_place(|| self.cluster.node(node).wait_serving(TIMEOUT));
        serving.map_err(|error| RunError::Broken(format!("after {fault}: {error}")))
    }

    async fn cut_all(&mut self, links: &[Link], random: &mut ChaCha8Rng, fault: Fault) -> io::Result<()> {
        // A flapping link ends in the cut state, like other cut links.
        for round in 0..if fault == Fault::Flap { 9 } else { 1 } {
            for (from, to) in links {
                self.net().filter(*to, &Rule::From(*from), round % 2 == 0)?;
                if fault == Fault::Links {
                    pause(random, 20..200).await;
                }
            }
            if fault == Fault::Flap {
                pause(random, 100..400).await;
            }
        }
        Ok(())
    }

    /// Sends a request to a node, which may reject it.
    async fn ask(&self, active: &ActiveFault) {
        let client = self.cluster.only(active.nodes[0]);
        let asked = async {
            if active.fault == Fault::Snapshot {
                client.trigger_snapshot().await.map(drop)
            } else {
                client.transfer_leadership(0).await.map(drop)
            }
        };
        let _ = tokio::time::timeout(Duration::from_secs(2), asked).await;
    }

    /// Replaces a provincial node, and kills it repeatedly while it receives and installs its snapshot.
    async fn cut_install(&mut self, active: &mut ActiveFault) -> Result<(), RunError> {
        let cuts = self.replace(active.nodes[0], true).await?;
        active.made = cuts.iter().any(|step| *step < Step::Swapped);
        let names: Vec<&str> = cuts.into_iter().map(Step::name).collect();
        active.detail = format!("killed while it was {}", names.join(", "));
        Ok(())
    }

    /// Removes a provincial node, wipes its data directory and adds it again under a new id. With `cut`, interrupts the
    /// installation of its first snapshot, and returns the steps at which it did so.
    async fn replace(&mut self, node: usize, cut: bool) -> Result<Vec<Step>, RunError> {
        let others = self.cluster.client((node + 1) % NODES);
        let name = self.cluster.fleet.nodes[node].name().to_owned();
        let broken = |error: &dyn std::fmt::Debug| RunError::Broken(format!("replace: {error:?}"));
        let known = others.status(false).await.map_err(|error| broken(&error))?;
        let mut members = known.nodes.into_iter().filter_map(|node| node.member);
        let old = members.find(|member| member.name == name).unwrap_or_default().node_id;
        // The outcome of the first attempt may be unknown, in which case the retry reports that the node does not exist.
        let is_drained = eventually("the removal of a node", TIMEOUT, async || {
            let removed = others
                .remove_node_with(dancu::proto::cluster::RemoveNodeRequest {
                    node_id: old,
                    force: true,
                    poll: false,
                })
                .await;
            let status = others.status(false).await.ok()?;
            let ids =
                status.nodes.iter().filter_map(|node| node.member.as_ref()).map(|member| member.node_id);
            (!ids.into_iter().any(|id| id == old)).then_some(removed.is_ok_and(|it| it.drained))
        })
        .await;
        self.cluster.node(node).kill()?;
        if !is_drained {
            self.salvage(node, old).await?;
        }
        let process = self.cluster.node(node);
        process.wipe()?;
        process.start()?;
        self.serves_again(node, Fault::Replace)?;
        let peer = self.cluster.node(node).peer_address();
        // The response may be late on a busy machine, and the node may be killed while it is being added. Retrying covers both
        // cases.
        let added = eventually("the addition of a node", TIMEOUT, async || {
            bootstrap::add(&others, &peer, TIMEOUT).await.ok()
        });
        let mut cuts = Vec::new();
        if cut {
            // After the snapshot the leader purges log entries that a new node would need.
            let _ = tokio::time::timeout(TIMEOUT, others.trigger_snapshot()).await;
            let (_, cut) = tokio::join!(added, install::cut(self.cluster.node(node)));
            cuts = cut?;
            self.serves_again(node, Fault::CutInstall)?;
        } else {
            added.await;
        }
        self.cluster.ready(node).await;
        let new = self.cluster.status(node).await.member.unwrap_or_default();
        if new.node_id == old {
            return Err(RunError::Broken(format!("replace: the new node has the id {old} of the old one")));
        }
        Ok(cuts)
    }

    /// Gives the voters the audit records of a removed node, as the manual requires before its data directory is wiped.
    async fn salvage(&self, node: usize, node_id: u64) -> Result<(), RunError> {
        // Another fault may have cut off a voter, or cost the cluster its quorum.
        let (nodes, deadline, mut voter) = (&self.cluster.fleet.nodes, Instant::now() + 3 * TIMEOUT, node);
        loop {
            voter = (voter + 1) % CENTRAL;
            if voter == node {
                continue;
            }
            let mut salvage =
                command::dancu(["audit", "salvage", "-e", &nodes[voter].client_address(), "--config"]);
            let output = tokio::task::block_in_place(|| salvage.arg(nodes[node].config_file()).output())?;
            let (code, printed, error) = command::ended(output);
            if code == 0 {
                return Ok(());
            }
            // The manual states this limit: without a checkpoint, the cluster does not know the key that proves the records.
            if printed.contains("before its first checkpoint")
                && let Err(missing) = self.cluster.only(voter).checkpoint(node_id).await
                && missing.reason() == ErrorReason::AccessUnknown
            {
                return Ok(());
            }
            if Instant::now() >= deadline {
                return Err(RunError::Broken(format!("salvaging an audit log failed: {printed}{error}")));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Flips a bit in the log of a stopped node. The node must refuse to start, and is replaced.
    async fn damage(&mut self, node: usize) -> Result<(), RunError> {
        let process = self.cluster.node(node);
        let config = process.config().clone();
        eventually("a write to damage", TIMEOUT, async || damage::is_possible(&config).then_some(())).await;
        process.kill()?;
        damage::flip(&config.data_dir);
        process.start()?;
        let ended = eventually("a node with a damaged log to start or to end", TIMEOUT, async || {
            let ended = process.ended().unwrap();
            (ended.is_some() || process.wait_serving(Duration::ZERO).is_ok()).then_some(ended)
        })
        .await;
        match ended {
            None => Err(RunError::Broken(format!("{} started on a damaged log", process.name()))),
            Some(status) if status.code().is_none() => {
                Err(RunError::Broken(format!("{} ended by {status}", process.name())))
            }
            Some(_) => self.replace(node, false).await.map(drop),
        }
    }

    /// Tampers with the state of a stopped node or, if `wrong` is `None`, corrupts a table file. After the restart the node must
    /// stop serving, and is then replaced.
    async fn spoil(&mut self, node: usize, wrong: Option<Wrong>) -> Result<(), RunError> {
        let process = self.cluster.node(node);
        // After a clean stop the whole state is on disk, so it is not replayed from the log.
        process.stop(TIMEOUT)?;
        if let Some(wrong) = wrong {
            falsify(&process.config().clone(), wrong).await.map_err(RunError::Harness)?;
        }
        let damaged = wrong.is_none().then(|| damage::flip_table(&process.config().data_dir));
        process.start()?;
        let deadline = Instant::now() + TIMEOUT;
        while process.ended()?.is_none() {
            // A snapshot from the leader has replaced the damaged file.
            if damaged.as_ref().is_some_and(|file| !file.exists()) {
                break;
            }
            if Instant::now() >= deadline {
                let what = wrong.map_or("a damaged table file".to_owned(), |wrong| {
                    format!("a falsified state: {wrong:?}")
                });
                return Err(RunError::Broken(format!("a node serves with {what}")));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        self.replace(node, false).await?;
        if node >= CENTRAL {
            return Ok(());
        }
        let node_id = self.cluster.status(node).await.member.unwrap_or_default().node_id;
        let others = self.cluster.client((node + 1) % NODES);
        // Another fault may have cost the cluster its quorum in the meantime.
        let deadline = Instant::now() + 3 * TIMEOUT;
        while let Err(refusal) = others.promote(node_id).await {
            if Instant::now() >= deadline {
                return Err(RunError::Broken(format!("the new node may not vote: {refusal}")));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    }

    /// Injects a failure or delay into each of the node's subsequent fsyncs.
    fn on_fsync(&self, node: usize, how: &str) -> io::Result<Injector> {
        let pid = self.cluster.fleet.nodes[node].pid().unwrap_or_default();
        Injector::start(pid, how, &self.folder.path().join(format!("fsync-{node}.txt")))
    }

    /// Checks that a node has stopped serving or has exited after a failed fsync, even if the disk works again. If the fsync was
    /// for the audit log, the node must not serve lookups. Returns false if no fsync failed.
    async fn has_stopped_serving(&mut self, node: usize, injector: Injector) -> Result<bool, RunError> {
        let deadline = Instant::now() + FSYNC_TIMEOUT;
        while !injector.has_injected() && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let made = injector.end()?;
        let (mut left, deadline) = (!made, Instant::now() + FSYNC_TIMEOUT);
        let client = self.cluster.only(node);
        while !left && Instant::now() < deadline {
            // A node that exits during the request never responds.
            let asked = tokio::time::timeout(STATUS_TIMEOUT, bootstrap::local_status(&client)).await;
            let out = asked.ok().and_then(Result::ok).is_some_and(|status| {
                status.state() == NodeState::OutOfService
                    || status.not_ready.contains("cannot write its audit log")
            });
            left = out || self.cluster.node(node).ended()?.is_some();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let process = self.cluster.node(node);
        process.kill()?;
        let overlooked =
            || RunError::Broken(format!("{} went on after its fsync had failed", process.name()));
        if left { Ok(made) } else { Err(overlooked()) }
    }

    fn net(&self) -> &Net {
        self.net.as_ref().expect("the fault was asked for with --netns")
    }

    fn disks(&self) -> &Disks {
        self.disks.as_ref().expect("the fault was asked for with --disks")
    }
}

async fn pause(random: &mut ChaCha8Rng, ms: std::ops::Range<u64>) {
    tokio::time::sleep(Duration::from_millis(random.random_range(ms))).await;
}

/// The links that a fault cuts.
fn links(fault: Fault, nodes: &[usize], random: &mut ChaCha8Rng) -> Vec<Link> {
    let all = || connections::links(NODES);
    let part: Vec<usize> = nodes[..random.random_range(1..=nodes.len().max(2) - 1)].to_vec();
    let first = nodes[0];
    let hears_nobody: bool = random.random();
    let across = |(from, to): &Link| match fault {
        Fault::Isolate | Fault::Flap => *from == first || *to == first,
        Fault::OneWay => first == if hears_nobody { *to } else { *from },
        Fault::Ring => *from != first && *to != first,
        _ => part.contains(from) != part.contains(to),
    };
    let mut links: Vec<Link> = if fault == Fault::Links {
        all().filter(|_| random.random_bool(0.4)).collect()
    } else {
        all().filter(across).collect()
    };
    links.shuffle(random);
    links
}
