//! The nemesis, which injects and heals faults on a schedule that the seed determines.

mod majority;

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt as _;
use rand::seq::SliceRandom as _;
use rand_chacha::ChaCha8Rng;
use turmoil::Sim;

use super::cluster::Cluster;
use super::distance::Distances;
use super::fault::Fault;
use super::links::Links;
use super::operator::Orders;
use super::swarm::{Swarm, pick};
use super::transitions::{Transition, Transitions};
use super::twin::Twin;
use dancu_consensus::hooks::hold_requests;
use dancu_store::storage::state::Wrong;
use dancu_testkit::simulated::{Effect, GrayFault, LinkFault, PATHS, set_delays, set_gray_fault};

/// Maximum number of concurrent faults.
const MAX_CONCURRENT: usize = 3;

/// How a fault is healed.
enum Undo {
    /// The fault ends in another way.
    Nothing,
    Restart(Vec<usize>),
    Links(Vec<(usize, usize)>),
    Latency(usize),
    /// The host, with the term and the node ID under which it led.
    ReleaseRequests(usize, (u64, u64)),
    EndGrayFault(usize, GrayFault),
    /// The operator replaces the node.
    Replaced(usize),
    /// The clone stops on its own.
    Twin,
}

/// The progress of a fault that tampers with a node's disk. Each variant starts with the index of the host.
#[derive(Clone, Copy)]
enum Image {
    /// An image was saved, and is to be restored at this time or later.
    Kept(usize, Duration),
    /// The image was restored, or the state was falsified. Contains the id of the node, which must stop serving.
    PutBack(usize, u64),
    /// A table file was corrupted. Contains the id of the node.
    Damaged(usize, u64),
}

/// An active fault, and when it ends.
struct Active {
    undo: Undo,
    until: Duration,
}

/// Injects faults.
pub struct Nemesis {
    cluster: Cluster,
    twin: Twin,
    distances: Distances,
    orders: Orders,
    random: ChaCha8Rng,
    swarm: Swarm,
    transitions: Transitions,
    links: Links,
    active: Vec<Active>,
    image: Option<Image>,
    /// The host whose node was last replaced. Its successor may not vote yet.
    last_replaced: Option<usize>,
    next: Duration,
    made: BTreeMap<Fault, u64>,
    /// A fault that was impossible and is tried again, and how many more such attempts the run may make.
    awaited: Option<Fault>,
    patience: u32,
}

impl Nemesis {
    /// Creates the nemesis for a cluster. `orders` are the instructions for its operator.
    pub fn new(
        cluster: Cluster,
        (distances, twin): (Distances, Twin),
        orders: Orders,
        swarm: Swarm,
        random: ChaCha8Rng,
    ) -> Self {
        let (active, next, made) = (Vec::new(), Duration::ZERO, BTreeMap::new());
        let (transitions, links) = Default::default();
        Self {
            cluster,
            twin,
            distances,
            orders,
            random,
            swarm,
            transitions,
            links,
            active,
            image: None,
            last_replaced: None,
            next,
            made,
            awaited: None,
            patience: 40,
        }
    }

    /// Whether the hosts are far apart.
    pub fn is_far(&self) -> bool {
        self.distances.are_far()
    }

    /// Ends expired faults, and injects the next one if it is due.
    pub fn step(&mut self, sim: &mut Sim<'_>, now: Duration) {
        self.heal(sim, now, |one| one.until <= now);
        self.links.heal(now);
        if self.put_back(sim, now) {
            return set_delays(BTreeMap::new());
        }
        set_delays(self.swarm.delays.clone());
        self.react(sim, now);
        if now < self.next || self.active.len() >= MAX_CONCURRENT {
            return;
        }
        self.next = now + self.swarm.interval(&mut self.random);
        let fault = self.awaited.take().unwrap_or_else(|| self.swarm.fault(&mut self.random));
        if let Some(undo) = self.make(sim, fault, now) {
            *self.made.entry(fault).or_default() += 1;
            tracing::info!(?fault, "injected");
            if !matches!(undo, Undo::Nothing) {
                self.active.push(Active { undo, until: now + self.swarm.duration(&mut self.random) });
            }
        } else if fault == Fault::DamageTable && self.patience > 0 && !self.made.contains_key(&fault) {
            // It needs a calm cluster, which other faults would hardly ever allow.
            (self.awaited, self.next) = (Some(fault), now + Duration::from_millis(200));
            self.patience -= 1;
        }
    }

    /// Sometimes starts or ends a fault in the middle of a node's transition.
    fn react(&mut self, sim: &mut Sim<'_>, now: Duration) {
        for transition in self.transitions.detect(&self.cluster, now) {
            match transition {
                Transition::Elected if self.random.random_bool(self.swarm.reactivity) => self.next = now,
                Transition::CatchingUp(host) if self.swarm.reactivity > 0.0 => {
                    self.links.heal_calls_of(sim.lookup(self.name(host)));
                    self.heal(
                        sim,
                        now,
                        |one| matches!(one.undo, Undo::ReleaseRequests(held, _) if held == host),
                    );
                }
                _ => {}
            }
        }
    }

    /// Ends all faults that can be ended.
    pub fn heal_all(&mut self, sim: &mut Sim<'_>, now: Duration) {
        self.heal(sim, now, |_| true);
        self.links.heal(Duration::MAX);
        set_delays(BTreeMap::new());
        self.put_back(sim, now);
    }

    fn heal(&mut self, sim: &mut Sim<'_>, now: Duration, is_due: impl Fn(&Active) -> bool) {
        for one in std::mem::take(&mut self.active) {
            if is_due(&one) {
                self.undo(sim, one.undo, now);
            } else {
                self.active.push(one);
            }
        }
    }

    /// Whether all faults are over.
    pub fn is_over(&self) -> bool {
        self.active.is_empty() && self.image.is_none()
    }

    /// The number of injected faults of each kind.
    pub fn made(&self) -> &BTreeMap<Fault, u64> {
        &self.made
    }

    fn any(&mut self) -> usize {
        self.random.random_range(0..self.cluster.hosts().len())
    }

    fn name(&self, host: usize) -> &str {
        &self.cluster.hosts()[host].name
    }

    /// Injects the fault; `None` if it is impossible now.
    fn make(&mut self, sim: &mut Sim<'_>, fault: Fault, now: Duration) -> Option<Undo> {
        let all: Vec<usize> = (0..self.cluster.hosts().len()).collect();
        match fault {
            Fault::Crash => {
                let host = self.any();
                self.crash(sim, vec![host])
            }
            Fault::CrashLeader => {
                let leader = self.cluster.leader()?;
                self.crash(sim, vec![leader])
            }
            Fault::CrashAll => self.crash(sim, all),
            Fault::IsolateLeader => {
                let leader = self.cluster.leader()?;
                let pairs = all.into_iter().filter(|other| *other != leader).map(|other| (leader, other));
                Some(self.cut(sim, pairs.collect()))
            }
            Fault::Split => {
                let mut hosts = all;
                hosts.shuffle(&mut self.random);
                let at = self.random.random_range(1..hosts.len());
                let (one, other) = hosts.split_at(at);
                Some(self.cut(sim, one.iter().flat_map(|a| other.iter().map(|b| (*a, *b))).collect()))
            }
            Fault::OneWay => {
                let (from, to) = self.two()?;
                sim.partition_oneway(self.name(from), self.name(to));
                Some(Undo::Links(vec![(from, to)]))
            }
            Fault::Pair => {
                let pair = self.two()?;
                Some(self.cut(sim, vec![pair]))
            }
            Fault::Hold => {
                let host = self.any();
                let pairs: Vec<_> =
                    all.into_iter().filter(|other| *other != host).map(|other| (host, other)).collect();
                for (a, b) in &pairs {
                    sim.hold(self.name(*a), self.name(*b));
                }
                Some(Undo::Links(pairs))
            }
            Fault::Slow => {
                let (host, least) = (self.any(), self.random.random_range(50..400));
                self.latency(sim, host, Duration::from_millis(least));
                Some(Undo::Latency(host))
            }
            Fault::Connection => {
                let path = self.random.random_range(0..PATHS);
                self.impair_link(sim, Some(path), now)
            }
            Fault::Links => all.iter().fold(None, |made, _| self.impair_link(sim, None, now).or(made)),
            Fault::SeverLeader => self.sever(sim, false, now),
            Fault::SeverTwo => self.sever(sim, true, now),
            Fault::HoldRequests => self.hold_requests(now),
            Fault::Replace => self.replace(sim),
            Fault::PutBack => self.keep(sim, now),
            Fault::Twin => self.copy(sim),
            Fault::Falsify => self.falsify(sim),
            Fault::HungDisk => self.inject_gray_fault(GrayFault::HungDisk),
            Fault::SlowDisk => {
                let delay = Duration::from_millis(self.random.random_range(50..1500));
                self.inject_gray_fault(GrayFault::SlowDisk(delay))
            }
            Fault::Inbound => self.inject_gray_fault(GrayFault::Inbound),
            Fault::DamageTable => self.damage_table(sim),
        }
    }

    fn damage_table(&mut self, sim: &mut Sim<'_>) -> Option<Undo> {
        let (host, id) = self.victim()?;
        self.cluster.damage_table(sim, host, self.random.random()).then_some(())?;
        self.image = Some(Image::Damaged(host, id));
        Some(Undo::Nothing)
    }

    /// The fault lasts three times as long as others, so that it can span several elections.
    fn hold_requests(&mut self, now: Duration) -> Option<Undo> {
        let leader = self.cluster.leader()?;
        let node = self.cluster.hosts()[leader].node()?;
        let term = node.about().term;
        let node_id = node.replica().ok()?.identity.node_id;
        if !hold_requests(term, node_id, true) {
            return None;
        }
        let until = now + 3 * self.swarm.duration(&mut self.random);
        self.active.push(Active { undo: Undo::ReleaseRequests(leader, (term, node_id)), until });
        Some(Undo::Nothing)
    }

    fn link_fault(&self, sim: &Sim<'_>, (caller, callee): (usize, usize), effect: Effect) -> LinkFault {
        LinkFault {
            caller: sim.lookup(self.name(caller)),
            callee: sim.lookup(self.name(callee)),
            path: None,
            effect,
        }
    }

    /// Gives a random link, or one of its paths, a random fault.
    fn impair_link(&mut self, sim: &Sim<'_>, path: Option<u16>, now: Duration) -> Option<Undo> {
        let link = Some((self.leader_or_any()?, self.any())).filter(|(caller, callee)| caller != callee)?;
        let trickle = Effect::Trickle(Duration::from_millis(self.random.random_range(5..200)));
        let effect = pick(
            &mut self.random,
            [Effect::Reset, Effect::StallSetup, Effect::ClogRequests, Effect::ClogResponses, trickle],
        );
        let fault = LinkFault { path, ..self.link_fault(sim, link, effect) };
        self.links.add(fault, now + self.swarm.duration(&mut self.random));
        Some(Undo::Nothing)
    }

    /// Severs every link of the leader, and optionally of another host.
    fn sever(&mut self, sim: &Sim<'_>, with_another: bool, now: Duration) -> Option<Undo> {
        let hosts = [Some(self.cluster.leader()?), with_another.then(|| self.any())];
        let (all, healing) = (0..self.cluster.hosts().len(), now + self.swarm.duration(&mut self.random) / 2);
        let links = all.clone().flat_map(|caller| all.clone().map(move |callee| (caller, callee)));
        for link in links.filter(|(a, b)| a != b && (hosts.contains(&Some(*a)) || hosts.contains(&Some(*b))))
        {
            let fault = self.link_fault(sim, link, Effect::StallSetup);
            self.links.sever(fault, now, healing + self.swarm.duration(&mut self.random));
        }
        Some(Undo::Nothing)
    }

    /// Picks the leader half of the time, because a fault does the most harm there, and otherwise a random host.
    fn leader_or_any(&mut self) -> Option<usize> {
        if self.random.random() { self.cluster.leader() } else { Some(self.any()) }
    }

    fn inject_gray_fault(&mut self, gray_fault: GrayFault) -> Option<Undo> {
        let host = self.leader_or_any()?;
        set_gray_fault(self.name(host), gray_fault, true);
        Some(Undo::EndGrayFault(host, gray_fault))
    }

    /// Picks a host whose node may be lost, and returns it with the node's id; `None` unless the whole cluster is healthy.
    fn victim(&mut self) -> Option<(usize, u64)> {
        let is_calm = self.active.is_empty()
            && self.links.are_healthy()
            && self.orders.is_empty()
            && self.image.is_none();
        if !is_calm || self.twin.is_there() || !self.cluster.is_healthy() || self.cluster.changes_voters() {
            return None;
        }
        let host = self.leader_or_any()?;
        Some((host, self.cluster.hosts()[host].node()?.replica().ok()?.identity.node_id))
    }

    fn two(&mut self) -> Option<(usize, usize)> {
        let (a, b) = (self.any(), self.any());
        (a != b).then_some((a, b))
    }

    fn crash(&mut self, sim: &mut Sim<'_>, hosts: Vec<usize>) -> Option<Undo> {
        let up: Vec<usize> =
            hosts.into_iter().filter(|host| self.cluster.hosts()[*host].node().is_some()).collect();
        for host in &up {
            self.cluster.crash(sim, *host);
        }
        (!up.is_empty()).then_some(Undo::Restart(up))
    }

    fn cut(&self, sim: &mut Sim<'_>, pairs: Vec<(usize, usize)>) -> Undo {
        for (a, b) in &pairs {
            sim.partition(self.name(*a), self.name(*b));
        }
        Undo::Links(pairs)
    }

    fn latency(&self, sim: &mut Sim<'_>, host: usize, least: Duration) {
        for other in (0..self.cluster.hosts().len()).filter(|other| *other != host) {
            sim.set_link_latency(self.name(host), self.name(other), least);
        }
    }

    /// Replaces one node at a time, because wiping a majority would lose data.
    fn replace(&mut self, sim: &mut Sim<'_>) -> Option<Undo> {
        let host = self.any();
        let old = self.cluster.hosts()[host].node()?.replica().ok()?.identity.node_id;
        // Nor while a clone is running, because the cloned node must stay a member.
        if !self.orders.is_empty() || self.twin.is_there() || self.cluster.changes_voters() {
            return None;
        }
        self.image.take_if(|image| matches!(image, Image::Kept(kept, _) if *kept == host));
        Some(self.wipe_and_replace(sim, host, old))
    }

    fn wipe_and_replace(&mut self, sim: &mut Sim<'_>, host: usize, old: u64) -> Undo {
        self.last_replaced = Some(host);
        self.cluster.crash(sim, host);
        self.cluster.wipe(host);
        self.cluster.restart(sim, host);
        self.orders.replace(host, old);
        Undo::Replaced(host)
    }

    /// Takes an image of a node that is briefly stopped.
    fn keep(&mut self, sim: &mut Sim<'_>, now: Duration) -> Option<Undo> {
        let host = self.any();
        if self.image.is_some() || self.cluster.hosts()[host].node()?.replica().is_err() {
            return None;
        }
        self.cluster.crash(sim, host);
        self.cluster.keep(host);
        let from = now + Duration::from_millis(self.random.random_range(500..4000));
        self.image = Some(Image::Kept(host, from));
        Some(Undo::Restart(vec![host]))
    }

    /// Falsifies a node's state while the others are healthy. Sometimes one other node is crashed as well, which may leave only
    /// two voters, so that no quorum can determine which of them has diverged.
    fn falsify(&mut self, sim: &mut Sim<'_>) -> Option<Undo> {
        let (host, id) = self.victim()?;
        let down = if self.random.random() { self.any() } else { host };
        let wrong = if self.random.random() { Wrong::Hash } else { Wrong::Uid };
        self.cluster.falsify(sim, host, wrong);
        self.image = Some(Image::PutBack(host, id));
        if down == host { Some(Undo::Nothing) } else { self.crash(sim, vec![down]) }
    }

    /// Advances the fault that tampers with a disk, and returns true if other faults must wait for it. An image is restored only
    /// while all other nodes are up, because the outdated node could not be detected otherwise.
    fn put_back(&mut self, sim: &mut Sim<'_>, now: Duration) -> bool {
        match self.image {
            Some(Image::Kept(host, from)) if from <= now => {
                let is_calm = self.active.is_empty() && self.links.are_healthy() && self.orders.is_empty();
                if is_calm && self.cluster.is_healthy() && !self.cluster.changes_voters() {
                    let node = self.cluster.hosts()[host].node().expect("the cluster is whole");
                    let id = node.replica().expect("a member").identity.node_id;
                    drop(node);
                    self.cluster.put_back(sim, host);
                    self.image = Some(Image::PutBack(host, id));
                }
                true
            }
            Some(image @ (Image::PutBack(host, id) | Image::Damaged(host, id))) => {
                // A check of the damaged file may outlive the snapshot that replaces it.
                let may_leave =
                    || matches!(image, Image::Damaged(..)) && self.cluster.hosts()[host].take_repaired();
                if self.cluster.hosts()[host].has_stopped_serving() || may_leave() {
                    self.image = None;
                    let undo = self.wipe_and_replace(sim, host, id);
                    self.active.push(Active { undo, until: now });
                } else if self.cluster.hosts()[host].take_repaired() {
                    self.image = None;
                }
                true
            }
            _ => false,
        }
    }

    fn copy(&mut self, sim: &mut Sim<'_>) -> Option<Undo> {
        let host = self.any();
        if self.twin.is_there() || self.cluster.hosts()[host].node()?.replica().is_err() {
            return None;
        }
        self.cluster.crash(sim, host);
        // A clone taken before the first log entry knows no members, so it cannot contact any and stays passive.
        let has_log = self.cluster.hosts()[host].has_log();
        if has_log {
            self.twin.copy(sim, &self.cluster, host);
        }
        self.cluster.restart(sim, host);
        has_log.then_some(Undo::Twin)
    }

    fn undo(&mut self, sim: &mut Sim<'_>, undo: Undo, now: Duration) {
        match undo {
            Undo::Restart(hosts) => {
                for host in hosts {
                    self.cluster.restart(sim, host);
                }
            }
            Undo::Links(pairs) => {
                for (a, b) in pairs {
                    sim.release(self.name(a), self.name(b));
                }
            }
            Undo::ReleaseRequests(_, (term, node_id)) => _ = hold_requests(term, node_id, false),
            Undo::Latency(host) => self.distances.restore(sim, &self.cluster, host),
            Undo::EndGrayFault(host, gray_fault) => set_gray_fault(self.name(host), gray_fault, false),
            Undo::Twin => {
                if !self.twin.has_gone(sim) {
                    self.active.push(Active { undo: Undo::Twin, until: now + Duration::from_millis(100) });
                }
            }
            Undo::Replaced(host) if self.orders.is_open(host) => {
                let until = now + Duration::from_millis(100);
                self.active.push(Active { undo: Undo::Replaced(host), until });
            }
            Undo::Nothing | Undo::Replaced(_) => {}
        }
    }
}
