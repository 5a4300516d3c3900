//! Detects a node that runs on an old copy of its data directory, or on a clone while the original
//! is still running. The goal is to catch such a node before it votes or acknowledges entries.
//!
//! An *incarnation* is a random id. A node generates one at each start (its *start incarnation*),
//! and further ones periodically while it runs. It keeps all of its own incarnations in its data
//! directory (`dancu_store::storage::incarnations`), so an old copy of that directory lacks the
//! newest ones. Each peer stores the newest incarnation that it has seen from the node.
//!
//! Every peer call carries two incarnations: the caller's start incarnation, and the receiver's
//! newest incarnation as far as the caller knows. In addition, nodes call the `Identify` RPC on
//! each other at startup and every two seconds. That call also carries the last log entry that each
//! of the two nodes has acknowledged to the other. The rules are:
//!
//! - **If the caller knows an incarnation of the receiver that the receiver itself lacks**, the
//!   receiver runs on an old copy. The same is true if the receiver has forgotten an entry that it
//!   acknowledged, or the leader to which it acknowledged that entry. That second check is needed
//!   because a disk image of a running node may contain the node's newest incarnation and still be
//!   outdated.
//! - **This node neither votes for a peer nor acknowledges its entries until the peer has durably
//!   stored this node's start incarnation.** If this node's data directory is later replaced by an
//!   old copy, that peer will notice.
//! - **If two processes have the same node id**, the real member is the one that listens at the
//!   member's address. When a call carries an unknown start incarnation, the receiver asks the
//!   process at that address for its start incarnation. It accepts the call only if the two are
//!   equal. If they differ, two processes are running at once, and the caller is the clone. A
//!   response that was obtained before the caller's first call does not count, because the member
//!   may have restarted since.
//!
//! Nodes that run earlier releases send no incarnations and are accepted without these checks.
//!
//! Only the evidence of a voter stops a node. The evidence of a learner raises an alert.
//!
//! **Limitation.** A rollback is not stopped if every voter that knows of the node's later entries
//! is down or unreachable. The node then looks as if it had merely restarted. Writes that only
//! those peers still have are lost, as if the node's disk had failed.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::peer::Remembered;
use dancu_proto::store::{KnownMember, LogId, Vote};
use dancu_runtime::machine;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use dancu_store::storage::error::StorageError;
use dancu_store::storage::incarnations::Incarnations;

/// The incarnations in the metadata of a call; 0 where unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Claimed {
    /// The incarnation that the caller's process generated when it started.
    pub caller: u64,
    /// The newest incarnation of the receiver that the caller knows.
    pub receiver: u64,
}

/// This node's incarnations, and what it knows about other members.
pub struct PeerIncarnations {
    own: Incarnations,
    contacts: Mutex<BTreeMap<u64, Contact>>,
    /// True once this node has asked the other voters what they remember of it, which it does after
    /// every start.
    compared: watch::Sender<bool>,
}

/// What this node has observed of a member since this node started.
#[derive(Default)]
struct Contact {
    /// The start incarnation of the process that responded at the member's address, and when the
    /// request was sent.
    verified: Option<(u64, Instant)>,
    /// The last unrecognized start incarnation seen in a call, and the time of the first call that
    /// carried it.
    claimed: Option<(u64, Instant)>,
    /// The highest entry that the member acknowledged to this node as its leader, and the leader's
    /// vote at that time.
    acknowledged: Option<(Vote, LogId)>,
    /// True once the member has stored this node's start incarnation.
    is_introduced: bool,
    /// Held while an incoming call is verified by a request to the member's address.
    verification_lock: Arc<tokio::sync::Mutex<()>>,
    /// Held while a response is recorded, so that an older one cannot overtake it on the way to the disk.
    recording_lock: Arc<tokio::sync::Mutex<()>>,
}

impl PeerIncarnations {
    /// Creates the tracker from the incarnations in this node's data directory.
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

    /// True if this node's data directory contains the incarnation `id` that `member` remembers. If
    /// the running process generated `id`, also records that the member has stored this start.
    pub fn has(&self, member: u64, id: u64) -> bool {
        if self.own.is_of_this_run(id) {
            self.contacts.lock().entry(member).or_default().is_introduced = true;
        }
        id == 0 || self.own.has(id)
    }

    /// True if the member has stored this node's start incarnation.
    pub fn is_introduced(&self, member: u64) -> bool {
        self.contacts.lock().get(&member).is_some_and(|contact| contact.is_introduced)
    }

    /// True if the running process generated the incarnation.
    pub fn is_of_this_run(&self, id: u64) -> bool {
        self.own.is_of_this_run(id)
    }

    /// Records a successful response to an append request or a snapshot, which means that the
    /// member has the entry on disk.
    pub fn acknowledged(&self, member: u64, vote: Vote, id: LogId) {
        let mut contacts = self.contacts.lock();
        let highest = &mut contacts.entry(member).or_default().acknowledged;
        let order = |(vote, id): &(Vote, LogId)| (vote.term, vote.node_id, id.index);
        if highest.as_ref().map(order) < Some(order(&(vote, id))) {
            *highest = Some((vote, id));
        }
    }

    /// What this node knows about a member.
    pub fn remembered(&self, member: u64) -> Remembered {
        let acknowledged = self.contacts.lock().get(&member).and_then(|contact| contact.acknowledged);
        let (vote, acknowledged) = acknowledged.unzip();
        Remembered { incarnation: self.claim(member).receiver, vote, acknowledged }
    }

    /// True if the caller is the process that responds at the member's address. An unknown caller
    /// is recorded.
    pub fn is_known_process(&self, member: u64, id: u64) -> bool {
        let mut contacts = self.contacts.lock();
        let contact = contacts.entry(member).or_default();
        if contact.verified.is_some_and(|(verified, _)| verified == id) {
            return true;
        }

        if contact.claimed.is_none_or(|(claimed, _)| claimed != id) {
            contact.claimed = Some((id, Instant::now()));
        }
        false
    }

    /// True if an unknown process has called as this member, so that the member's address must be
    /// checked.
    pub fn has_unverified_caller(&self, member: u64) -> bool {
        let contacts = self.contacts.lock();
        let id = |seen: Option<(u64, Instant)>| seen.map(|(id, _)| id);
        contacts
            .get(&member)
            .is_some_and(|contact| contact.claimed.is_some() && id(contact.claimed) != id(contact.verified))
    }

    /// The start incarnation of a different process that responded at the member's address after
    /// the first call from the process `id`; 0 if there is none.
    pub fn other_process(&self, member: u64, id: u64) -> u64 {
        let contacts = self.contacts.lock();
        let seen = contacts.get(&member).and_then(|contact| contact.verified.zip(contact.claimed));
        match seen {
            Some(((verified, sent_at), (claimed, first_call)))
                if claimed == id && verified != id && sent_at >= first_call =>
            {
                verified
            }
            _ => 0,
        }
    }

    /// The lock that limits requests to a member's address to one at a time.
    pub fn asking(&self, member: u64) -> Arc<tokio::sync::Mutex<()>> {
        self.contacts.lock().entry(member).or_default().verification_lock.clone()
    }

    /// Records that the process `start` responded at the member's address to a request sent at
    /// `sent_at`. Its newest incarnation is stored durably before its calls are accepted.
    ///
    /// # Errors
    /// If writing to this node's disk fails.
    pub async fn record_response(
        self: &Arc<Self>,
        member: u64,
        (start, newest): (u64, u64),
        sent_at: Instant,
    ) -> Result<(), StorageError> {
        let recording_lock = self.contacts.lock().entry(member).or_default().recording_lock.clone();
        let _recording = recording_lock.lock().await;

        let verified = self.contacts.lock().get(&member).and_then(|contact| contact.verified);
        let has_newer_response = verified.is_some_and(|(_, verified_at)| verified_at > sent_at);
        if start == 0 || has_newer_response {
            return Ok(());
        }

        self.remember(KnownMember { node_id: member, incarnation: newest, problem: String::new() }).await?;
        self.contacts.lock().entry(member).or_default().verified = Some((start, sent_at));
        Ok(())
    }

    /// Stores the reason why a member stopped serving.
    ///
    /// # Errors
    /// If writing to this node's disk fails.
    pub async fn left(self: &Arc<Self>, member: u64, problem: String) -> Result<(), StorageError> {
        let incarnation = self.claim(member).receiver;
        self.remember(KnownMember { node_id: member, incarnation, problem }).await
    }

    /// The reason why a member stopped serving, if it reported one.
    pub fn problem(&self, member: u64) -> Option<String> {
        self.own.known(member).map(|known| known.problem).filter(|problem| !problem.is_empty())
    }

    /// The file of incarnations, in which the node also stores what else it learns about its peers.
    pub fn stored(&self) -> &Incarnations {
        &self.own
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
    /// If writing to this node's disk fails.
    pub async fn renew(self: &Arc<Self>) -> Result<(), StorageError> {
        self.write(Incarnations::renew).await
    }

    /// Marks this node's data directory as outdated, and therefore unusable.
    ///
    /// # Errors
    /// If writing to this node's disk fails.
    pub async fn mark_outdated(self: &Arc<Self>, reason: String) -> Result<(), StorageError> {
        self.write(move |own| own.mark_outdated(&reason)).await
    }

    /// Updates the file of incarnations on a blocking thread.
    pub async fn write(
        self: &Arc<Self>,
        write: impl FnOnce(&Incarnations) -> Result<(), StorageError> + Send + 'static,
    ) -> Result<(), StorageError> {
        let incarnations = self.clone();
        machine::blocking(move || write(&incarnations.own)).await?
    }

    /// Records that this node has asked the reachable voters what they remember of it.
    pub fn set_compared(&self) {
        self.compared.send_replace(true);
    }

    /// Waits until this node has asked the other voters what they remember of it.
    pub async fn compared(&self) {
        // `self` holds the sender, so the channel stays open.
        let _ = self.compared.subscribe().wait_for(|compared| *compared).await;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn incarnations() -> (tempfile::TempDir, Arc<PeerIncarnations>) {
        let dir = tempfile::tempdir().unwrap();
        let own = Incarnations::open(dir.path(), "5f0c2f9e").unwrap();
        (dir, Arc::new(PeerIncarnations::new(own)))
    }

    #[tokio::test(start_paused = true)]
    async fn member_is_the_process_that_answers_at_its_address() {
        const MOMENT: Duration = Duration::from_millis(1);
        let (_dir, incarnations) = incarnations();
        assert!(!incarnations.is_known_process(2, 7) && incarnations.has_unverified_caller(2));
        incarnations.record_response(2, (7, 70), Instant::now()).await.unwrap();
        assert!(incarnations.is_known_process(2, 7) && !incarnations.has_unverified_caller(2));

        // The member restarts; an older response that arrives late changes nothing.
        let before = Instant::now();
        tokio::time::advance(MOMENT).await;
        assert!(!incarnations.is_known_process(2, 8));
        assert_eq!(incarnations.other_process(2, 8), 0, "the old process answered before the new one called");
        incarnations.record_response(2, (8, 80), Instant::now()).await.unwrap();
        incarnations.record_response(2, (7, 70), before).await.unwrap();
        assert!(incarnations.is_known_process(2, 8));
        assert_eq!(incarnations.claim(2).receiver, 80);

        // A clone calls while the original still responds.
        tokio::time::advance(MOMENT).await;
        assert!(!incarnations.is_known_process(2, 9));
        tokio::time::advance(MOMENT).await;
        incarnations.record_response(2, (8, 81), Instant::now()).await.unwrap();
        assert_eq!((incarnations.other_process(2, 9), incarnations.other_process(2, 8)), (8, 0));
        assert!(incarnations.is_known_process(2, 8));
    }

    #[tokio::test]
    async fn older_response_does_not_replace_one_that_is_being_stored() {
        let (_dir, incarnations) = incarnations();
        let earlier = Instant::now();
        let later = earlier + Duration::from_secs(1);

        for member in 2..20 {
            let newer = incarnations.record_response(member, (8, 80), later);
            let older = incarnations.record_response(member, (7, 70), earlier);
            tokio::try_join!(biased; newer, older).unwrap();

            assert!(incarnations.is_known_process(member, 8));
            assert_eq!(incarnations.claim(member).receiver, 80);
        }
    }

    #[test]
    fn newest_acknowledgement_is_remembered() {
        let (_dir, incarnations) = incarnations();
        let vote = |term| Vote { term, node_id: 1, committed: true };
        let id = |index| LogId { term: 3, leader_id: 1, index };
        assert_eq!(incarnations.remembered(2), Remembered::default());
        for (term, index) in [(3, 9), (3, 8), (4, 7), (3, 10)] {
            incarnations.acknowledged(2, vote(term), id(index));
        }
        let remembered = incarnations.remembered(2);
        assert_eq!((remembered.vote, remembered.acknowledged), (Some(vote(4)), Some(id(7))));
    }

    #[tokio::test]
    async fn reason_of_a_member_that_left_is_kept_until_it_answers() {
        let (dir, incarnations) = incarnations();
        incarnations.record_response(2, (7, 70), Instant::now()).await.unwrap();
        incarnations.left(2, "its disk is full".to_owned()).await.unwrap();
        drop(incarnations);
        let incarnations =
            Arc::new(PeerIncarnations::new(Incarnations::open(dir.path(), "5f0c2f9e").unwrap()));
        assert_eq!(incarnations.problem(2).as_deref(), Some("its disk is full"));
        assert_eq!(incarnations.claim(2).receiver, 70);
        incarnations.record_response(2, (8, 80), Instant::now()).await.unwrap();
        assert_eq!(incarnations.problem(2), None);
    }
}
