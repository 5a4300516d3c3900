//! Tests recovery on random executions of a small Raft cluster that loses its quorum. The recovery plan must choose the right
//! node to start the new cluster. Another node must be able to join with its data if and only if its committed entries are a
//! prefix of the chosen node's log.

use dancu_proto::store::LogId;
use proptest::prelude::*;

use crate::tasks::recovery::joining::is_part_of;
use crate::tasks::recovery::plan::{Fate, Found, KnownMember, Place, plan};
use dancu_consensus::contradicts;

/// Nodes 1 to 3 vote, the others do not.
const VOTERS: usize = 3;
const NODES: usize = 5;

/// An entry: its term and the leader that proposed it. Two entries at one position are equal when these are.
type Entry = (u64, u64);

#[derive(Clone, Debug, Default)]
struct Node {
    log: Vec<Entry>,
    /// Number of entries known to be committed.
    committed: usize,
    /// The highest term seen.
    term: u64,
}

#[derive(Clone, Debug, Default)]
struct Cluster {
    nodes: [Node; NODES],
    leader: Option<usize>,
}

/// The next event: its kind, and two numbers that select the nodes.
type Step = (u8, usize, usize);

impl Cluster {
    /// Executes an event among the running nodes.
    fn step(&mut self, (kind, one, other): Step, up: &[usize]) {
        let (one, other) = (up[one % up.len()], up[other % up.len()]);
        match kind % 8 {
            0 => self.elect(one, up),
            1 | 2 => self.append(up),
            3 => self.commit(up),
            _ => self.replicate(other, up),
        }
    }

    fn elect(&mut self, candidate: usize, up: &[usize]) {
        if candidate >= VOTERS {
            return;
        }
        let last = |node: &Node| (node.log.last().copied(), node.log.len());
        let grants =
            |voter: &&usize| **voter < VOTERS && last(&self.nodes[**voter]) <= last(&self.nodes[candidate]);
        let granted: Vec<usize> = up.iter().filter(grants).copied().collect();
        if 2 * granted.len() <= VOTERS {
            return;
        }
        let term = granted.iter().map(|voter| self.nodes[*voter].term).max().unwrap_or(0) + 1;
        granted.iter().for_each(|voter| self.nodes[*voter].term = term);
        self.leader = Some(candidate);
        self.append(up);
    }

    /// The leader, unless it is down or has been replaced.
    fn leader(&self, up: &[usize]) -> Option<usize> {
        self.leader.filter(|leader| up.contains(leader))
    }

    fn append(&mut self, up: &[usize]) {
        let Some(leader) = self.leader(up) else { return };
        let term = self.nodes[leader].term;
        self.nodes[leader].log.push((term, leader as u64 + 1));
    }

    fn replicate(&mut self, to: usize, up: &[usize]) {
        let Some(leader) = self.leader(up).filter(|leader| *leader != to) else { return };
        let from = self.nodes[leader].clone();
        let node = &mut self.nodes[to];
        if node.term > from.term {
            return;
        }
        node.term = from.term;
        let same = node.log.iter().zip(&from.log).take_while(|(one, other)| one == other).count();
        // One entry at a time, so that replicas end at different positions.
        if same < from.log.len() {
            node.log.truncate(same);
            node.log.push(from.log[same]);
        }
        node.committed = node.committed.max(from.committed.min(same));
    }

    fn commit(&mut self, up: &[usize]) {
        let Some(leader) = self.leader(up) else { return };
        let Node { log, term, .. } = self.nodes[leader].clone();
        let holds = |voter: &&usize, length: usize| {
            let node = &self.nodes[**voter];
            **voter < VOTERS && node.term == term && node.log.get(length - 1) == log.get(length - 1)
        };
        let is_held = |length: &usize| {
            log[length - 1].0 == term && 2 * up.iter().filter(|voter| holds(voter, *length)).count() > VOTERS
        };
        if let Some(length) = (1..=log.len()).rev().find(is_held) {
            self.nodes[leader].committed = length;
        }
    }

    /// The result of `look` for a node's data directory.
    fn found(&self, node: usize) -> Found {
        let Node { log, committed, term } = &self.nodes[node];
        let place = |length: usize| {
            let (term, leader_id) = *log.get(length.checked_sub(1)?)?;
            Some(Place { term, leader_id, index: length as u64 - 1 })
        };
        let member = |node: usize| KnownMember {
            node_id: node as u64 + 1,
            name: format!("node-{}", node + 1),
            role: String::new(),
            voter: node < VOTERS,
            peer_address: String::new(),
            client_address: String::new(),
        };
        Found {
            cluster_id: "a".to_owned(),
            node_id: node as u64 + 1,
            name: member(node).name,
            term: Some(*term),
            last: place(log.len()),
            committed: place(*committed),
            uncertain_entries: 0,
            applied: None,
            revision: 0,
            persons: 0,
            members: (0..NODES).map(member).collect(),
            voter_sets: Vec::new(),
            lineage: Vec::new(),
            damage: None,
        }
    }
}

fn steps(most: usize) -> impl Strategy<Value = Vec<Step>> {
    proptest::collection::vec((any::<u8>(), 0..NODES, 0..NODES), 1..most)
}

proptest! {
    #![proptest_config(dancu_testkit::seeds::random_cases())]

    #[test]
    fn survivor_has_all_known_entries_and_no_other_history_joins(
        before in steps(150),
        after in steps(60),
        left_voter in 0..VOTERS,
        left_province in VOTERS..NODES,
    ) {
        let mut cluster = Cluster::default();
        let all: Vec<usize> = (0..NODES).collect();
        before.into_iter().for_each(|step| cluster.step(step, &all));
        let (left, lost): (Vec<usize>, Vec<usize>) =
            all.into_iter().partition(|node| [left_voter, left_province].contains(node));
        let found: Vec<Found> = left.iter().map(|node| cluster.found(*node)).collect();
        let planned = plan(&found).unwrap();
        let survivor = cluster.nodes[usize::try_from(planned.survivor.node_id).unwrap() - 1].clone();
        for node in &left {
            let Node { log, committed, .. } = &cluster.nodes[*node];
            prop_assert!(survivor.log.starts_with(&log[..*committed]), "{planned:?}");
        }
        // A log without entries cannot be continued.
        let Some(end) = planned.survivor.last.map(LogId::from) else { return Ok(()) };
        prop_assert!(planned.others.iter().all(|(_, fate)| *fate != Fate::Filled), "{planned:?}");

        // The other nodes were not lost and continued as a majority.
        after.into_iter().for_each(|step| cluster.step(step, &lost));
        let entries = survivor.log.iter().zip(0..);
        let entries: Vec<LogId> =
            entries.map(|((term, leader_id), index)| LogId { term: *term, leader_id: *leader_id, index }).collect();
        for node in lost {
            let Node { log, committed, .. } = &cluster.nodes[node];
            let is_part = survivor.log.starts_with(&log[..*committed]);
            let known = cluster.found(node).committed.map(LogId::from);
            let may_join = is_part_of(end, known);
            prop_assert!(may_join || !is_part, "{known:?} is a part of the log up to {end:?}");
            // The new leader sends its log from the last common entry. A replica that contradicts it stops serving.
            let is_found = known.is_some_and(|known| entries.iter().any(|entry| contradicts(&known, entry)));
            prop_assert_eq!(may_join && !is_found, is_part, "{:?} {:?}", end, known);
        }
    }
}
