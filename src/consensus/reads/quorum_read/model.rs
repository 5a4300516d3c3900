//! A model of Raft without time, disks or messages. It tests the two proofs in [`super`] that
//! follower reads are linearizable.
//!
//! Each run (a *history*) is a random sequence of elections, replication, commits, changes of
//! voters and restarts. Random nodes read during the run, and the voters' responses to a read
//! arrive one by one at arbitrary moments. Every read must see everything that any node had applied
//! when the read began.

use std::collections::BTreeMap;
use std::rc::Rc;

use dancu_proto::peer::ConfirmResponse;
use dancu_proto::store::{Fork, Lineage, LogId, Membership, StoredMembership, Vote, VoterSet};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use super::{Answer, Answers, leader_must_count};
use crate::reads::leadership::AdvertisedCommit;

const NODES: u64 = 6;
const HISTORIES: u64 = 2000;
const READS: usize = 20;

/// The sets of voters. There are two in a joint configuration.
type Voters = Vec<Vec<u64>>;

/// An entry, the newest voters as of it, and the position of the entry that set them.
type Entry = (LogId, Rc<(usize, Voters)>);

/// A node. Positions are indexes of entries; all nodes start with the first entry applied.
struct Node {
    id: u64,
    /// Term and node.
    vote: (u64, u64),
    log: Vec<Entry>,
    committed: usize,
    applied: usize,
    leads: bool,
    advertised: AdvertisedCommit,
    /// As the leader: the last entry that each node has.
    matched: BTreeMap<u64, usize>,
}

impl Node {
    fn new(id: u64, first: Entry) -> Self {
        Self {
            id,
            vote: (0, 0),
            log: vec![first],
            committed: 0,
            applied: 0,
            leads: false,
            advertised: AdvertisedCommit::default(),
            matched: BTreeMap::new(),
        }
    }

    fn end(&self) -> usize {
        self.log.len() - 1
    }

    /// The sort key by which an election compares the last entries of two logs.
    fn rank(id: &LogId) -> (u64, u64, u64) {
        (id.term, id.leader_id, id.index)
    }

    fn append(&mut self, voters: Option<Voters>) {
        let (term, leader_id) = self.vote;
        let id = LogId { term, leader_id, index: self.log.len() as u64 };
        let voters = voters.map(|voters| Rc::new((self.log.len(), voters)));
        self.log.push((id, voters.unwrap_or_else(|| self.log[self.end()].1.clone())));
    }

    fn has_majority(&self, has: impl Fn(u64) -> bool) -> bool {
        let (_, sets) = &*self.log[self.end()].1;
        sets.iter().all(|set| set.iter().filter(|id| has(**id)).count() > set.len() / 2)
    }

    fn membership(&self, upto: usize) -> StoredMembership {
        let (at, sets) = &*self.log[upto].1;
        let voter_sets = sets.iter().map(|set| VoterSet { node_ids: set.clone() }).collect();
        StoredMembership {
            log_id: Some(self.log[*at].0),
            membership: Some(Membership { voter_sets, members: Vec::new() }),
        }
    }

    /// This node's response, marked as coming from a voter with the same state.
    fn counted(&self) -> Answer {
        Answer { response: self.answer(), is_alike: true }
    }

    fn answer(&self) -> ConfirmResponse {
        let (term, node_id) = self.vote;
        let applied = &self.log[self.applied].0;
        let leads = self.leads && (applied.term, applied.leader_id) == self.vote;
        let index = self.advertised.read_index(self.applied as u64);
        ConfirmResponse {
            vote: Some(Vote { term, node_id, committed: self.leads }),
            read_index: leads.then_some(LogId { term, leader_id: node_id, index }),
            membership: self.membership(self.end()).log_id.filter(|_| leads),
            log_end: Some(self.end() as u64),
            ..ConfirmResponse::default()
        }
    }
}

struct Model {
    random: ChaCha8Rng,
    nodes: Vec<Node>,
    /// All committed entries.
    committed: Vec<LogId>,
    /// The nodes on one side of a partition, as bits by position.
    side: usize,
}

impl Model {
    fn new(seed: u64) -> Self {
        let first = (LogId::default(), Rc::new((0, vec![vec![1, 2, 3]])));
        let nodes = (1..=NODES).map(|id| Node::new(id, first.clone())).collect();
        Self { random: ChaCha8Rng::seed_from_u64(seed), nodes, committed: vec![first.0], side: 0 }
    }

    fn random_node(&mut self) -> usize {
        self.random.random_range(0..self.nodes.len())
    }

    fn are_connected(&self, one: usize, other: usize) -> bool {
        (self.side >> one) & 1 == (self.side >> other) & 1
    }

    fn step(&mut self) {
        let node = self.random_node();
        match self.random.random_range(0..1000) {
            0..7 => self.elect(node),
            7..8 => {
                // A restarted node is not the leader, and has to relearn the commit index.
                let node = &mut self.nodes[node];
                node.leads = false;
                node.committed = node.applied;
                node.advertised = AdvertisedCommit::default();
            }
            8..16 => self.side = self.random.random_range(0..1_usize << NODES),
            16..200 => {
                let applied = self.nodes[node].applied;
                let committed = self.nodes[node].committed;
                self.nodes[node].applied = self.random.random_range(applied..=committed);
            }
            action => {
                let leaders: Vec<usize> = (0..self.nodes.len()).filter(|at| self.nodes[*at].leads).collect();
                let Some(leader) = leaders.get(node % leaders.len().max(1)).copied() else { return };
                match action {
                    200..300 => self.nodes[leader].append(None),
                    300..330 => self.change_voters(leader),
                    330..450 => self.commit(leader),
                    _ => self.replicate(leader, node),
                }
            }
        }
    }

    fn elect(&mut self, node: usize) {
        let candidate = &self.nodes[node];
        if !candidate.log[candidate.end()].1.1.iter().flatten().any(|id| *id == candidate.id) {
            return;
        }

        let vote = (candidate.vote.0 + 1, candidate.id);
        let last = candidate.log[candidate.end()].0;
        let mut granted = Vec::new();
        let connected: Vec<bool> =
            (0..self.nodes.len()).map(|voter| self.are_connected(node, voter)).collect();
        for (voter, _) in self.nodes.iter_mut().zip(connected).filter(|(_, connected)| *connected) {
            let agrees = voter.vote < vote && Node::rank(&voter.log[voter.end()].0) <= Node::rank(&last);
            if agrees {
                voter.vote = vote;
                voter.leads = false;
                granted.push(voter.id);
            }
        }

        let candidate = &mut self.nodes[node];
        if candidate.has_majority(|id| granted.contains(&id)) {
            candidate.leads = true;
            candidate.matched.clear();
            candidate.append(None);
        }
    }

    /// The leader sends entries up to a random one, and its commit index.
    fn replicate(&mut self, leader: usize, to: usize) {
        if leader == to || !self.are_connected(leader, to) {
            return;
        }
        let vote = self.nodes[leader].vote;
        let committed = self.nodes[leader].committed;
        let end = self.nodes[leader].end();
        if self.nodes[to].vote > vote {
            return;
        }

        let upto = self.random.random_range(committed..=end);
        let log = std::mem::take(&mut self.nodes[leader].log);
        let follower = &mut self.nodes[to];
        follower.vote = vote;
        follower.leads = false;

        let known = follower.committed.min(committed);
        let pairs = follower.log.iter().zip(&log).skip(known);
        let common = known + pairs.take_while(|(one, other)| one.0 == other.0).count();
        if upto >= common {
            follower.log.truncate(common);
            follower.log.extend_from_slice(&log[common..=upto]);
        }
        follower.committed = follower.committed.max(committed);

        let id = follower.id;
        self.nodes[leader].log = log;
        self.nodes[leader].advertised.record(Some(committed as u64));
        let matched = self.nodes[leader].matched.entry(id).or_default();
        *matched = upto.max(*matched);
    }

    fn commit(&mut self, node: usize) {
        let leader = &mut self.nodes[node];
        let is_on_quorum = |at: usize| {
            leader.has_majority(|id| id == leader.id || leader.matched.get(&id).is_some_and(|end| *end >= at))
        };
        let is_own = |at: &usize| (leader.log[*at].0.term, leader.log[*at].0.leader_id) == leader.vote;
        let newest =
            (leader.committed + 1..leader.log.len()).rev().filter(is_own).find(|at| is_on_quorum(*at));
        let Some(newest) = newest else { return };

        let before = std::mem::replace(&mut leader.committed, newest);
        for (at, (id, _)) in leader.log.iter().enumerate().take(newest + 1).skip(before) {
            match self.committed.get(at) {
                Some(known) => assert_eq!(known, id, "the model is not Raft"),
                None => self.committed.push(*id),
            }
        }
    }

    /// Starts a change to a random set of voters, or completes the change in progress.
    fn change_voters(&mut self, node: usize) {
        let count = self.random.random_range(1..=3_u64);
        let first = self.random.random_range(0..NODES);
        let leader = &mut self.nodes[node];
        let (at, sets) = &*leader.log[leader.end()].1;
        if *at > leader.committed {
            return;
        }

        let next = match &sets[..] {
            [_, after] => vec![after.clone()],
            _ => vec![sets[0].clone(), (first..first + count).map(|id| id % NODES + 1).collect()],
        };
        leader.append(Some(next));
    }

    /// Reads on a random node, using only the proof by votes or only the proof by logs. Returns
    /// true if the proof succeeded.
    fn read(&mut self, by_votes: bool) -> bool {
        let reader = self.random_node();
        let needed = self.nodes.iter().map(|node| node.applied).max().unwrap_or_default();
        let mut answers = Answers(BTreeMap::from([(self.nodes[reader].id, self.nodes[reader].counted())]));

        for _ in 0..12 {
            (0..self.random.random_range(0..16)).for_each(|_| self.step());
            let responder = self.random_node();
            let node = &self.nodes[responder];
            answers.0.entry(node.id).or_insert_with(|| node.counted());

            let node = &self.nodes[reader];
            let applied = node.log[node.applied].0;
            let membership = node.membership(node.applied);
            let seen = match by_votes {
                true => answers.read_index(&membership).map(|id| id.index),
                false => {
                    let is_complete = answers.all_end_by(&applied, &membership, &Lineage::default());
                    is_complete.then_some(applied.index)
                }
            };
            if let Some(seen) = seen {
                assert!(seen >= needed as u64, "by votes: {by_votes}: {seen} instead of {needed}");
                return true;
            }
        }
        false
    }
}

#[test]
#[ignore = "slow"]
fn reads_see_everything_that_any_node_had_applied() {
    let mut proven = [0; 2];
    for seed in 0..HISTORIES {
        let mut model = Model::new(seed);
        for _ in 0..READS {
            (0..10).for_each(|_| model.step());
            let by_votes = model.random.random_ratio(1, 2);
            proven[usize::from(by_votes)] += u64::from(model.read(by_votes));
        }
    }

    let [by_logs, by_votes] = proven;
    assert!(by_votes > HISTORIES / 5 && by_logs > HISTORIES, "{by_votes} by votes, {by_logs} by logs");
}

/// Two replicas of a lost cluster have joined the recovered one, and know neither its voters nor
/// its entries yet.
#[test]
#[ignore = "slow"]
fn former_voters_are_no_quorum_of_the_recovered_cluster() {
    let mut replica = Node::new(1, (LogId::default(), Rc::new((0, vec![vec![1, 2, 3]]))));
    replica.append(None);
    let end = replica.log[1].0;
    let answers = Answers(BTreeMap::from([(1, replica.counted()), (3, replica.counted())]));
    let lineage = Lineage { forks: vec![Fork { last: Some(end), ..Fork::default() }] };

    assert!(!answers.all_end_by(&end, &replica.membership(1), &lineage));
    assert!(answers.all_end_by(&end, &replica.membership(1), &Lineage::default()), "in the former cluster");
}

#[test]
#[ignore = "slow"]
fn leader_of_an_earlier_version_or_with_other_voters_counts_the_votes() {
    let mut leader = Node::new(1, (LogId::default(), Rc::new((0, vec![vec![1, 2, 3]]))));
    leader.vote = (1, 1);
    leader.leads = true;
    leader.append(None);
    leader.applied = 1;

    let answer = leader.answer();
    assert!(!leader_must_count(&answer, Some(LogId::default())));
    assert!(leader_must_count(&answer, Some(LogId { index: 7, ..LogId::default() })), "another membership");

    let earlier = ConfirmResponse { vote: answer.vote, clock_ms: 1, ..ConfirmResponse::default() };
    assert!(leader_must_count(&earlier, Some(LogId::default())));

    leader.leads = false;
    assert!(!leader_must_count(&leader.answer(), None), "without a leader the others decide");
}
