//! Compares the states of nodes, and decides by majority which one is wrong.
//!
//! ```text
//! voter    --- Confirm ---> every voter, twice a second or more: "my state after entry i has the hash h"
//! leader   --- Append  ---> every node: the same of its own state. A voter whose state differs acknowledges no later entry
//! any node --- reads   ---> voters: the same, before they answer
//! ```
//!
//! Nodes that apply the same log have the same state, unless a bit flipped or dancu has a bug. A leader with a wrong state would
//! acknowledge writes that the others do not have. So a leader answers reads and writes only while a majority of the voters, itself
//! included, has its state.
//!
//! **Limit.** The hash covers what was written, not what is on disk. A wrong record is found when it is next changed: voters that
//! have another one do not acknowledge that entry. If the leader's is wrong, it commits nothing and is replaced (`stall`). Once the entry is
//! committed it takes effect only where the record matches, so the hashes part, and the majority decides.
//!
//! A difference alone does not show which node is wrong. A majority that agrees decides: the others leave service. Without one,
//! for example when one of three voters is down and the other two differ, the question is open. Then nothing is written or read
//! linearizably and no voter is added, until other voters answer.
//!
//! A node completes a snapshot only when a majority of the voters had the same state after its last entry. So any snapshot may be sent at any
//! time, and a node that received one is a witness like the others: what it applied since then, it applied by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_domain::level::STATE_MARKS;
use dancu_proto::peer::StateMark;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::fault::Fault;
use super::leader;
use super::types::Raft;
use crate::storage::state::{StateHash, StateStore};
use crate::testing::defect::{self, Defect};

/// The result of a comparison with another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The states agree.
    Alike,
    /// This node does not know the hash of its own state at that entry, or has seen a later one agree.
    Unknown,
    /// The other node differs from a majority.
    TheOther,
    /// The states differ, and no majority agrees with either yet.
    Open,
}

/// How long a question stays open before it is reported. Usually the other voters answer soon, and decide.
const TIMEOUT: Duration = Duration::from_secs(3);

/// What this node knows about the states of others. Cheap to clone.
#[derive(Clone)]
pub struct Agreement(Arc<Inner>);

struct Inner {
    me: u64,
    state: StateStore,
    fault: Fault,
    /// True once a difference was seen. Saves the lock as long as there was none.
    has_parted: AtomicBool,
    known: Mutex<Known>,
}

impl Agreement {
    /// For the node `me`, which has compared nothing yet. `fault` is declared when its own state is wrong.
    pub fn new(me: u64, state: StateStore, fault: Fault) -> Self {
        let (has_parted, known) = (AtomicBool::new(false), Mutex::default());
        Self(Arc::new(Inner { me, state, fault, has_parted, known }))
    }

    /// This node's state, for others to compare; `None` before the first entry.
    pub fn mark(&self) -> Option<StateMark> {
        let (applied, hash) = self.0.state.applied_state()?;
        Some(StateMark {
            applied: Some(applied),
            chain_hash: hash.chain.to_vec().into(),
            counters: hash.counters,
            agreed: 0,
        })
    }

    /// The same for the response to a node that had this state after the entry `alike`.
    pub fn mark_for(&self, raft: &Raft, alike: Option<u64>) -> Option<StateMark> {
        let backed = self.0.known.lock().backed(&leader::voters(raft), self.0.me);
        Some(StateMark { agreed: alike.min(backed).unwrap_or_default(), ..self.mark()? })
    }

    /// Notes that this node has installed a snapshot. Earlier comparisons were with its former state.
    pub fn installed(&self) {
        self.0.known.lock().nodes.clear();
    }

    /// Compares the state of the node `with` at an entry with this node's own.
    pub fn compare(&self, raft: &Raft, with: u64, mark: &StateMark) -> Verdict {
        let (Some(applied), Ok(chain)) = (mark.applied, mark.chain_hash.as_ref().try_into()) else {
            return Verdict::Unknown;
        };
        let (index, theirs) = (applied.index, StateHash { chain, counters: mark.counters });
        if mark.agreed > 0 {
            let mut known = self.0.known.lock();
            known.agreed = known.agreed.max(Some(mark.agreed));
            // A node that lags can never compare the newest state of `with` itself.
            known.alike(with, mark.agreed);
        }
        let mine = self.0.state.hash_at(index).filter(|_| !defect::has(Defect::UncomparedStates));
        let Some(mine) = mine else { return Verdict::Unknown };
        let mut known = self.0.known.lock();
        if mine.is_alike(&theirs) {
            known.alike(with, index);
            return Verdict::Alike;
        }
        known.apart(with, index, theirs);
        known.nodes.entry(with).or_default().only_counters = mine.chain == theirs.chain;
        self.0.has_parted.store(true, Ordering::Release);
        let voters = leader::voters(raft);
        if known.is_alone(&voters) {
            let others =
                names(raft, known.nodes.iter().filter(|(_, it)| it.apart.is_some()).map(|(id, _)| *id));
            self.0.fault.declare(format!(
                "its state differs from that of a majority ({others}), so its answers cannot be trusted. Nothing on the other nodes is \
                 affected. Remove this node from the cluster, empty its folder and add it again."
            ));
        }
        known.verdict(with, &voters, self.0.me)
    }

    /// True if a majority of the voters had this node's state after the entry `index`, or if that cannot be known because a node of an
    /// earlier version may be among them.
    pub fn is_backed(&self, index: u64) -> bool {
        let applied = self.0.state.applied();
        let members = applied.membership.and_then(|stored| stored.membership).unwrap_or_default();
        let voters = leader::voters_of(&members);
        let is_known = applied.level >= STATE_MARKS && !defect::has(Defect::UncomparedStates);
        !is_known || self.0.known.lock().backed(&voters, self.0.me) >= Some(index)
    }

    /// Reports, once, that this node does not acknowledge the entry `index` because a record differs.
    pub fn refuses(&self, index: u64) {
        if self.0.known.lock().refused.replace(index) != Some(index) {
            tracing::error!(
                entry = index,
                "a record differs between the leader and this node, which does not acknowledge its change. A majority of the voters decides \
                 which one is wrong: start the voters that are down, and empty no folder before that"
            );
        }
    }

    /// True if the node `with`, which differs from a majority, may be told that it is wrong.
    pub fn is_proven_wrong(&self, raft: &Raft, with: u64) -> bool {
        self.0.known.lock().is_proven_wrong(with, &leader::voters(raft), self.0.me)
    }

    /// True if the node `with` had this state at the last comparison, which was after the entry `since`.
    pub fn is_alike(&self, with: u64, since: Option<u64>) -> bool {
        self.0.known.lock().nodes.get(&with).is_some_and(|node| node.is_alike() && node.alike >= since)
    }

    /// While it is open whether this node's state is right: the nodes that differ, and what to do. Logged once, if it stays so.
    pub fn doubt(&self, raft: &Raft) -> Option<String> {
        if !self.0.has_parted.load(Ordering::Acquire) {
            return None;
        }
        let mut known = self.0.known.lock();
        let voters = leader::voters(raft);
        let differing = known.in_question(&voters, self.0.me);
        if differing.is_empty() {
            if known.open_since.take().is_some() && std::mem::take(&mut known.is_reported) {
                tracing::info!("a majority of the voters has the state of this node");
            }
            return None;
        }
        let text = describe(raft, &known, &differing);
        let since = *known.open_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= TIMEOUT && !std::mem::replace(&mut known.is_reported, true) {
            tracing::error!("{text}");
        }
        Some(text)
    }
}

fn names(raft: &Raft, ids: impl Iterator<Item = u64>) -> String {
    let name = |id| leader::member(raft, id).map_or_else(|| format!("node {id}"), |member| member.name);
    ids.map(name).collect::<Vec<_>>().join(", ")
}

fn describe(raft: &Raft, known: &Known, differing: &BTreeSet<u64>) -> String {
    let (me, voters) = (*raft.node_id(), leader::voters(raft));
    let alike = || known.nodes.iter().filter(|(_, it)| it.is_alike()).map(|(id, _)| *id);
    let silent = voters.iter().copied().filter(|id| *id != me && !known.nodes.contains_key(id));
    let with_it = match alike().next() {
        Some(_) => format!(" ({} agree with this node)", names(raft, alike())),
        None => String::new(),
    };
    let others = match names(raft, silent) {
        others if others.is_empty() => "the other voters".to_owned(),
        others => others,
    };
    format!(
        "the state of this node differs from that of {}, and no majority shows which one is right{with_it}. Until then nothing is written, \
         and only BOUNDED_STALE reads are answered; nothing acknowledged is lost. Start {others}: a majority decides by itself. Empty no \
         folder before that. If no other voter can return, see `Two nodes differ` in the operators' manual",
        names(raft, differing.iter().copied())
    )
}

/// The comparisons with each node.
#[derive(Default)]
struct Known {
    nodes: BTreeMap<u64, Compared>,
    /// The last entry after which another node found that a majority of the voters had the state of this one.
    agreed: Option<u64>,
    /// Since when it is open which state is right.
    open_since: Option<Instant>,
    is_reported: bool,
    /// The last entry that this node did not acknowledge.
    refused: Option<u64>,
}

/// Chain hashes that differ once never agree again, unless the other node gets a snapshot. Counters may: the next entry sets
/// them on all nodes. So agreement at an entry ends a difference before it.
#[derive(Clone, Copy, Default)]
struct Compared {
    /// The last entry after which the states agreed.
    alike: Option<u64>,
    apart: Option<Apart>,
    /// True if the chain hashes agreed at the last difference.
    only_counters: bool,
}

impl Compared {
    /// True if the states agreed at the last comparison.
    fn is_alike(&self) -> bool {
        self.alike.is_some() && self.apart.is_none()
    }
}

#[derive(Clone, Copy)]
struct Apart {
    /// The first entry after which a difference was seen. The states may have parted earlier.
    first: u64,
    /// The other node's state at the last comparison.
    last: (u64, StateHash),
}

impl Known {
    fn alike(&mut self, with: u64, index: u64) {
        let node = self.nodes.entry(with).or_default();
        node.alike = node.alike.max(Some(index));
        node.apart = node.apart.filter(|apart| apart.first > index);
    }

    fn apart(&mut self, with: u64, index: u64, theirs: StateHash) {
        let node = self.nodes.entry(with).or_default();
        if node.alike.is_some_and(|alike| alike >= index) {
            return;
        }
        let first = node.apart.map_or(index, |apart| apart.first.min(index));
        node.apart = Some(Apart { first, last: (index, theirs) });
    }

    /// The last entry after which a majority of the voters is known to have had the state of `me`.
    fn backed(&self, voters: &BTreeSet<u64>, me: u64) -> Option<u64> {
        let until = |id: &u64| if *id == me { Some(u64::MAX) } else { self.nodes.get(id)?.alike };
        let mut all: Vec<_> = voters.iter().map(until).collect();
        all.sort_unstable();
        // The lowest of the best majority.
        let compared = all.get(voters.len().saturating_sub(1) / 2).copied().flatten();
        compared.max(self.agreed)
    }

    /// The verdict on a node that differs from `me`.
    fn verdict(&self, on: u64, voters: &BTreeSet<u64>, me: u64) -> Verdict {
        let Some(Compared { apart: Some(apart), .. }) = self.nodes.get(&on) else {
            return Verdict::Unknown;
        };
        let agrees =
            |id: &u64| self.nodes.get(id).is_some_and(|it| it.is_alike() && it.alike >= Some(apart.first));
        let witnesses = voters.iter().filter(|id| **id == me || (**id != on && agrees(id))).count();
        if witnesses > voters.len() / 2 { Verdict::TheOther } else { Verdict::Open }
    }

    /// Agreement after a later entry proves an earlier chain hash, but not earlier counters: the next entry may have corrected those
    /// of `me`. So counters count against a node only if a majority agrees at the very same entry.
    fn is_proven_wrong(&self, on: u64, voters: &BTreeSet<u64>, me: u64) -> bool {
        let Some(Compared { apart: Some(apart), only_counters, .. }) = self.nodes.get(&on) else {
            return false;
        };
        let agrees =
            |id: &u64| self.nodes.get(id).is_some_and(|it| it.is_alike() && it.alike == Some(apart.last.0));
        !only_counters || voters.iter().filter(|id| **id == me || agrees(id)).count() > voters.len() / 2
    }

    /// The voters of which it is open whether they or `me` are wrong.
    fn in_question(&self, voters: &BTreeSet<u64>, me: u64) -> BTreeSet<u64> {
        let is_open = |id: &&u64| self.verdict(**id, voters, me) == Verdict::Open;
        voters.iter().filter(|id| **id != me).filter(is_open).copied().collect()
    }

    /// True if a majority of the voters has another state than this node, and nothing shows that they differ among themselves.
    fn is_alone(&self, voters: &BTreeSet<u64>) -> bool {
        let others: Vec<_> = voters.iter().filter_map(|id| Some(self.nodes.get(id)?.apart?.last)).collect();
        let differ =
            |one: &(u64, StateHash), other: &(u64, StateHash)| one.0 == other.0 && !one.1.is_alike(&other.1);
        let is_one = others.iter().all(|one| !others.iter().any(|other| differ(one, other)));
        others.len() > voters.len() / 2 && is_one
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use dancu_proto::cluster::Member;
    use dancu_proto::store::entry::Payload;
    use dancu_proto::store::{Batch, Entry, LogId, Membership, NumberedMember, VoterSet};
    use openraft::storage::{RaftSnapshotBuilder as _, RaftStateMachine as _};
    use prost::Message as _;
    use tokio::sync::watch;
    use tokio::time::timeout;

    use super::*;
    use crate::raft::state_machine::StateMachine;
    use crate::storage::state::StateOptions;

    const HASH: StateHash = StateHash { chain: [7; 32], counters: 1 };

    fn voters() -> BTreeSet<u64> {
        BTreeSet::from([1, 2, 3])
    }

    #[test]
    fn diverged_node_is_found_once_a_majority_agrees() {
        let mut known = Known::default();
        known.apart(2, 64, HASH);
        assert_eq!(known.verdict(2, &voters(), 1), Verdict::Open);
        assert_eq!(known.in_question(&voters(), 1), BTreeSet::from([2]));
        // Agreement before the difference proves nothing.
        known.alike(3, 63);
        assert_eq!(known.verdict(2, &voters(), 1), Verdict::Open);
        known.alike(3, 64);
        known.apart(2, 128, HASH);
        assert_eq!(known.verdict(2, &voters(), 1), Verdict::TheOther);
        assert!(known.in_question(&voters(), 1).is_empty() && !known.is_alone(&voters()));
        // A learner is judged too, and is no witness.
        known.apart(9, 64, HASH);
        assert_eq!(known.verdict(9, &voters(), 1), Verdict::TheOther);
        let mut known = Known::default();
        known.apart(2, 64, HASH);
        known.alike(9, 64);
        assert_eq!(known.verdict(2, &voters(), 1), Verdict::Open);
    }

    #[test]
    fn node_that_differs_from_a_majority_is_wrong() {
        let mut known = Known::default();
        // Earlier agreement says nothing about later entries.
        [2, 3, 9].into_iter().for_each(|node| known.alike(node, 64));
        known.apart(9, 128, HASH);
        known.apart(2, 128, HASH);
        assert!(!known.is_alone(&voters()));
        known.apart(3, 192, HASH);
        assert!(known.is_alone(&voters()));
        // Three states: no one can tell which is right.
        known.apart(2, 192, StateHash { counters: 2, ..HASH });
        assert!(!known.is_alone(&voters()));
        assert_eq!(known.in_question(&voters(), 1), BTreeSet::from([2, 3]));
    }

    #[test]
    fn state_is_backed_once_a_majority_had_it() {
        let mut known = Known::default();
        known.alike(9, 100);
        known.alike(2, 99);
        assert_eq!(known.backed(&voters(), 1), Some(99), "a learner does not count");
        known.alike(2, 101);
        known.apart(2, 102, HASH);
        assert_eq!(known.backed(&voters(), 1), Some(101), "they parted later");
        assert_eq!(known.backed(&voters(), 8), None, "one of three, seen by a learner");
        let five = (1..=5).collect();
        assert_eq!(known.backed(&five, 1), None, "two of five");
        known.alike(5, 7);
        known.alike(4, 50);
        assert_eq!(known.backed(&five, 1), Some(50));
        assert_eq!(known.backed(&(1..=4).collect(), 1), Some(50), "three of four");
        known.agreed = Some(60);
        assert_eq!(known.backed(&five, 1), Some(60));
        assert_eq!(Known::default().backed(&BTreeSet::from([1]), 1), Some(u64::MAX), "a single voter");
    }

    #[tokio::test(start_paused = true)]
    async fn snapshot_waits_until_a_majority_had_its_state() {
        let folder = tempfile::tempdir().unwrap();
        let state = StateStore::open(folder.path(), &StateOptions::default(), Arc::new(())).unwrap();
        let node_ids = voters().into_iter().collect();
        let numbered = |node_id| NumberedMember { node_id, member: Some(Member::default()) };
        let members = voters().into_iter().map(numbered).collect();
        let members = Membership { voter_sets: vec![VoterSet { node_ids }], members };
        let raised_by = "0.2.0".to_owned();
        let batch = Batch { level: STATE_MARKS, raised_by, ..Batch::default() };
        let payloads = [Payload::Membership(members), Payload::Batch(batch.encode_to_vec().into())];
        let entries = (0..).zip(payloads).map(|(index, payload)| Entry {
            log_id: Some(LogId { term: 1, leader_id: 1, index }),
            payload: Some(payload),
        });
        state.apply(&entries.collect::<Vec<_>>()).unwrap();

        let agreement = Agreement::new(1, state.clone(), Fault::default());
        let (log, durable) = watch::channel(None);
        let mut machine = StateMachine::new(state.clone(), durable, agreement.clone(), Arc::default());
        let mut builder = machine.get_snapshot_builder().await;
        let second = Duration::from_secs(1);
        let mut building = pin!(builder.build_snapshot());
        timeout(second, building.as_mut()).await.expect_err("only this node had its state");
        agreement.0.known.lock().alike(2, 1);
        let built = timeout(second, building).await.expect("in time").unwrap();
        assert_eq!(built.meta.last_log_id.map(|id| id.index), Some(1));

        agreement.installed();
        let mut builder = machine.get_snapshot_builder().await;
        drop(log);
        timeout(second, builder.build_snapshot()).await.expect("in time").expect_err("the node stops");
    }

    #[test]
    fn later_agreement_ends_a_difference() {
        let mut known = Known::default();
        known.apart(2, 64, HASH);
        known.alike(2, 63);
        assert_eq!(known.in_question(&voters(), 1), BTreeSet::from([2]));
        known.alike(2, 65);
        // A late answer.
        known.apart(2, 64, HASH);
        assert!(known.in_question(&voters(), 1).is_empty());
    }

    #[test]
    fn later_agreement_does_not_prove_earlier_counters() {
        for (witness_at, only_counters, is_proven) in [(64, true, true), (65, true, false), (65, false, true)]
        {
            let mut known = Known::default();
            known.alike(2, witness_at);
            known.apart(9, 64, HASH);
            known.nodes.entry(9).or_default().only_counters = only_counters;
            assert_eq!(known.is_proven_wrong(9, &voters(), 1), is_proven, "{witness_at} {only_counters}");
        }
    }
}
