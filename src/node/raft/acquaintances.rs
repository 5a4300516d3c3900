//! What a node knows about the other members' pasts, and they about its own. It detects a node that runs on an old copy of its
//! data folder, or on a copy beside the original, before that node votes or acknowledges entries.
//!
//! ```text
//! every call         the incarnation of the caller's start, and the newest one that the caller knows of the receiver
//! Identify           also the last entry that each acknowledged to the other as leader: at each start, and every two seconds
//! ```
//!
//! - **The receiver's folder lacks an id that the caller knows**: it is an old copy. The same holds if it lacks an entry or a
//!   vote that it acknowledged, because an image of a running node may be more recent than its newest id.
//! - **A node that has not yet stored this start durably** gets no vote and no acknowledgement. So if this folder is replaced
//!   by an old copy later, that node can tell.
//! - **Two processes with one identity**: the real member is the process that answers at the member's address. A call with
//!   another id is accepted only after that address has been asked and returned the same id. If another process answered there
//!   after the caller's first call, both are running, and the caller is the copy.
//!
//! Nodes of earlier versions send no incarnations and are accepted without these checks.
//!
//! **Limit**: if a folder is restored from an old copy while every node that knows of later entries is down or cut off, it
//! looks like a restarted node. Writes that only those nodes have are then lost, as if this node's disk had failed.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::peer::Remembered;
use dancu_proto::store::{KnownMember, LogId, Vote};
use dancu_runtime::machine;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::storage::error::StorageError;
use crate::storage::incarnations::Incarnations;

/// The incarnations in a call; 0 where unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Claimed {
    /// The id that the caller's process generated at its start.
    pub caller: u64,
    /// The newest id of the receiver known to the caller.
    pub receiver: u64,
}

/// This node's incarnations, and what it knows about other members.
pub struct Acquaintances {
    own: Incarnations,
    contacts: Mutex<BTreeMap<u64, Contact>>,
    /// True once the other voters have been asked about this node since its start.
    compared: watch::Sender<bool>,
}

/// A member as seen since this node started.
#[derive(Default)]
struct Contact {
    /// The start id of the process that answered at the member's address, and the time of the request.
    met: Option<(u64, Instant)>,
    /// The last different start id in a call, and the time of its first call.
    claimed: Option<(u64, Instant)>,
    /// The highest entry that it acknowledged to this node as its leader, and the leader's vote.
    acknowledged: Option<(Vote, LogId)>,
    /// True once it has stored this start of this node.
    is_introduced: bool,
    /// Held while its address is asked because of a call.
    asking: Arc<tokio::sync::Mutex<()>>,
}

impl Acquaintances {
    /// From the incarnations in this node's folder.
    pub fn new(own: Incarnations) -> Self {
        Self { own, contacts: Mutex::default(), compared: watch::Sender::new(false) }
    }

    /// The incarnations for a call to the node `to`.
    pub fn claim(&self, to: u64) -> Claimed {
        let receiver = self.own.known(to).map_or(0, |known| known.incarnation);
        Claimed { caller: self.own.start(), receiver }
    }

    /// This node's newest incarnation.
    pub fn newest(&self) -> u64 {
        self.own.newest()
    }

    /// True when this node's folder has the id that another member knows. Also notes whether that is the id of this start.
    pub fn has(&self, member: u64, id: u64) -> bool {
        if self.own.is_of_this_run(id) {
            self.contacts.lock().entry(member).or_default().is_introduced = true;
        }
        id == 0 || self.own.has(id)
    }

    /// True when a member has stored this start of this node.
    pub fn is_introduced(&self, member: u64) -> bool {
        self.contacts.lock().get(&member).is_some_and(|contact| contact.is_introduced)
    }

    /// True when this process generated the id.
    pub fn is_of_this_run(&self, id: u64) -> bool {
        self.own.is_of_this_run(id)
    }

    /// Notes a successful append response: the member has the entry on disk.
    pub fn acknowledged(&self, member: u64, vote: Vote, id: LogId) {
        let mut contacts = self.contacts.lock();
        let held = &mut contacts.entry(member).or_default().acknowledged;
        let order = |(vote, id): &(Vote, LogId)| (vote.term, vote.node_id, id.index);
        if held.as_ref().map(order) < Some(order(&(vote, id))) {
            *held = Some((vote, id));
        }
    }

    /// What this node knows about a member.
    pub fn remembered(&self, member: u64) -> Remembered {
        let acknowledged = self.contacts.lock().get(&member).and_then(|contact| contact.acknowledged);
        let (vote, acknowledged) = acknowledged.unzip();
        Remembered { incarnation: self.claim(member).receiver, vote, acknowledged }
    }

    /// True when the caller is the process that answers at the member's address. An unknown caller is noted.
    pub fn is_known_process(&self, member: u64, id: u64) -> bool {
        let mut contacts = self.contacts.lock();
        let contact = contacts.entry(member).or_default();
        if contact.met.is_some_and(|(met, _)| met == id) {
            return true;
        }
        if contact.claimed.is_none_or(|(claimed, _)| claimed != id) {
            contact.claimed = Some((id, Instant::now()));
        }
        false
    }

    /// True when a call makes it necessary to ask the member's address.
    pub fn is_doubtful(&self, member: u64) -> bool {
        let contacts = self.contacts.lock();
        let id = |seen: Option<(u64, Instant)>| seen.map(|(id, _)| id);
        contacts
            .get(&member)
            .is_some_and(|contact| contact.claimed.is_some() && id(contact.claimed) != id(contact.met))
    }

    /// The process that answered at the member's address after the first call of the process `id`; 0 when there is none.
    pub fn other_process(&self, member: u64, id: u64) -> u64 {
        let contacts = self.contacts.lock();
        let seen = contacts.get(&member).and_then(|contact| contact.met.zip(contact.claimed));
        match seen {
            Some(((met, asked), (claimed, first))) if claimed == id && met != id && asked >= first => met,
            _ => 0,
        }
    }

    /// The lock that limits requests to a member's address to one at a time.
    pub fn asking(&self, member: u64) -> Arc<tokio::sync::Mutex<()>> {
        self.contacts.lock().entry(member).or_default().asking.clone()
    }

    /// Notes that the process `start` answered at the member's address to a request sent at `asked`. Its newest id is stored
    /// durably before its calls are accepted.
    ///
    /// # Errors
    /// Faults of this node's disk.
    pub async fn meet(
        self: &Arc<Self>,
        member: u64,
        (start, newest): (u64, u64),
        asked: Instant,
    ) -> Result<(), StorageError> {
        if start == 0
            || self
                .contacts
                .lock()
                .get(&member)
                .and_then(|contact| contact.met)
                .is_some_and(|met| met.1 > asked)
        {
            return Ok(());
        }
        self.remember(KnownMember { node_id: member, incarnation: newest, problem: String::new() }).await?;
        self.contacts.lock().entry(member).or_default().met = Some((start, asked));
        Ok(())
    }

    /// Stores the reason with which a member left service.
    ///
    /// # Errors
    /// Faults of this node's disk.
    pub async fn left(self: &Arc<Self>, member: u64, problem: String) -> Result<(), StorageError> {
        let incarnation = self.claim(member).receiver;
        self.remember(KnownMember { node_id: member, incarnation, problem }).await
    }

    /// The reason with which a member left service.
    pub fn problem(&self, member: u64) -> Option<String> {
        self.own.known(member).map(|known| known.problem).filter(|problem| !problem.is_empty())
    }

    async fn remember(self: &Arc<Self>, member: KnownMember) -> Result<(), StorageError> {
        if self.own.known(member.node_id).as_ref() == Some(&member) {
            return Ok(());
        }
        self.write(move |own| own.remember(member)).await
    }

    /// Adds an incarnation of this node.
    ///
    /// # Errors
    /// Faults of this node's disk.
    pub async fn renew(self: &Arc<Self>) -> Result<(), StorageError> {
        self.write(Incarnations::renew).await
    }

    /// Marks this node's folder as unusable.
    ///
    /// # Errors
    /// Faults of this node's disk.
    pub async fn mark_outdated(self: &Arc<Self>, reason: String) -> Result<(), StorageError> {
        self.write(move |own| own.mark_outdated(&reason)).await
    }

    async fn write(
        self: &Arc<Self>,
        write: impl FnOnce(&Incarnations) -> Result<(), StorageError> + Send + 'static,
    ) -> Result<(), StorageError> {
        let acquaintances = self.clone();
        machine::blocking(move || write(&acquaintances.own)).await?
    }

    /// Notes that the reachable voters have been asked about this node.
    pub fn set_compared(&self) {
        self.compared.send_replace(true);
    }

    /// Returns once the other voters have been asked about this node.
    pub async fn compared(&self) {
        // `self` holds the sender, so the channel stays open.
        let _ = self.compared.subscribe().wait_for(|compared| *compared).await;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn acquaintances() -> (tempfile::TempDir, Arc<Acquaintances>) {
        let folder = tempfile::tempdir().unwrap();
        let own = Incarnations::open(folder.path(), "5f0c2f9e").unwrap();
        (folder, Arc::new(Acquaintances::new(own)))
    }

    #[tokio::test(start_paused = true)]
    async fn member_is_the_process_that_answers_at_its_address() {
        const MOMENT: Duration = Duration::from_millis(1);
        let (_folder, acquaintances) = acquaintances();
        assert!(!acquaintances.is_known_process(2, 7) && acquaintances.is_doubtful(2));
        acquaintances.meet(2, (7, 70), Instant::now()).await.unwrap();
        assert!(acquaintances.is_known_process(2, 7) && !acquaintances.is_doubtful(2));

        // The member restarts; an older response that arrives late changes nothing.
        let before = Instant::now();
        tokio::time::advance(MOMENT).await;
        assert!(!acquaintances.is_known_process(2, 8));
        assert_eq!(
            acquaintances.other_process(2, 8),
            0,
            "the old process answered before the new one called"
        );
        acquaintances.meet(2, (8, 80), Instant::now()).await.unwrap();
        acquaintances.meet(2, (7, 70), before).await.unwrap();
        assert!(acquaintances.is_known_process(2, 8));
        assert_eq!(acquaintances.claim(2).receiver, 80);

        // A copy calls while the original still answers.
        tokio::time::advance(MOMENT).await;
        assert!(!acquaintances.is_known_process(2, 9));
        tokio::time::advance(MOMENT).await;
        acquaintances.meet(2, (8, 81), Instant::now()).await.unwrap();
        assert_eq!((acquaintances.other_process(2, 9), acquaintances.other_process(2, 8)), (8, 0));
        assert!(acquaintances.is_known_process(2, 8));
    }

    #[test]
    fn newest_acknowledgement_is_remembered() {
        let (_folder, acquaintances) = acquaintances();
        let vote = |term| Vote { term, node_id: 1, committed: true };
        let id = |index| LogId { term: 3, leader_id: 1, index };
        assert_eq!(acquaintances.remembered(2), Remembered::default());
        for (term, index) in [(3, 9), (3, 8), (4, 7), (3, 10)] {
            acquaintances.acknowledged(2, vote(term), id(index));
        }
        let remembered = acquaintances.remembered(2);
        assert_eq!((remembered.vote, remembered.acknowledged), (Some(vote(4)), Some(id(7))));
    }

    #[tokio::test]
    async fn reason_of_a_member_that_left_is_kept_until_it_answers() {
        let (folder, acquaintances) = acquaintances();
        acquaintances.meet(2, (7, 70), Instant::now()).await.unwrap();
        acquaintances.left(2, "its disk is full".to_owned()).await.unwrap();
        drop(acquaintances);
        let acquaintances =
            Arc::new(Acquaintances::new(Incarnations::open(folder.path(), "5f0c2f9e").unwrap()));
        assert_eq!(acquaintances.problem(2).as_deref(), Some("its disk is full"));
        assert_eq!(acquaintances.claim(2).receiver, 70);
        acquaintances.meet(2, (8, 80), Instant::now()).await.unwrap();
        assert_eq!(acquaintances.problem(2), None);
    }
}
