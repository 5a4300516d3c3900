//! The `Identify` call, in which two members check what they remember of each other in order to
//! detect a data directory that was cloned or rolled back. `peers::incarnations` explains the rules
//! and stores what is remembered.

use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::peer::{IdentifyRequest, IdentifyResponse, Remembered};
use dancu_proto::store::{LogId, Vote};
use tokio::time::Instant;
use tonic::{Code, Status};

use super::{Peer, PeerVerifier, Standing};
use crate::peers::ROUND_TIMEOUT;
use crate::peers::incarnations::Claimed;

/// The interval between exchanges, short enough that even an idle cluster detects an outdated node
/// within seconds.
const EXCHANGE_INTERVAL: Duration = Duration::from_secs(2);

/// The interval at which a running node generates a new incarnation, which lets other members
/// detect older copies of its data directory.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(600);

/// How long an incoming call waits for the `Identify` exchange with its sender. A snapshot on a
/// slow link may delay the exchange. The wait ends earlier if the caller cancels the call.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(5);

/// Delay before a request to an unreachable address is retried.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Maximum length of the stored reason why a member stopped serving.
const MAX_PROBLEM_BYTES: usize = 1000;

/// The fault that is declared when the data directory is an old copy, or a clone whose original is
/// still running.
const OUTDATED: &str = "its data directory is an outdated copy: it was restored from an image, or copied while the original \
    continued. Writes and votes that this node acknowledged since may be missing there, so it does not participate. Nothing on \
    the other nodes is affected. If the original still runs, delete this copy. Otherwise remove this node from the cluster, \
    run `dancu audit salvage`, empty its data directory and add it again.";

/// Starts the periodic exchanges. They end with the handle.
pub fn start(verifier: &Arc<PeerVerifier>) {
    let stopping = verifier.context.stopping.clone();
    let exchanges = identify_periodically(Arc::downgrade(verifier));
    tokio::spawn(async move { stopping.run_until_cancelled_owned(exchanges).await });
}

async fn identify_periodically(verifier: Weak<PeerVerifier>) {
    let mut renewed = Instant::now();
    loop {
        let Some(verifier) = verifier.upgrade() else { return };
        if verifier.context.log.last().is_some() && verifier.context.members().is_empty() {
            // Raft has not provided the members yet.
            drop(verifier);
            tokio::time::sleep(RETRY_DELAY).await;
            continue;
        }

        let members = verifier.members_to_identify();
        let calls =
            members.iter().map(|member| tokio::time::timeout(ROUND_TIMEOUT, verifier.identify(member, true)));
        futures::future::join_all(calls).await;
        verifier.context.incarnations.set_compared();

        if renewed.elapsed() >= RENEWAL_INTERVAL {
            renewed = Instant::now();
            if let Err(error) = verifier.context.incarnations.renew().await {
                verifier.context.fault.declare(error.to_string());
            }
        }

        drop(verifier);
        tokio::time::sleep(EXCHANGE_INTERVAL).await;
    }
}

impl PeerVerifier {
    /// The other voters, and any other member in whose name an unknown process has called.
    fn members_to_identify(&self) -> Vec<Member> {
        let wanted = self.context.others().filter(|(member, votes)| {
            *votes || self.context.incarnations.has_unverified_caller(member.node_id)
        });
        wanted.map(|(member, _)| member).collect()
    }

    /// Asks the process at a member's address for its incarnation, and checks what the two nodes
    /// remember of each other. With `introduce`, the member also stores this node's start
    /// incarnation if it has not done so yet.
    async fn identify(&self, member: &Member, introduce: bool) -> Result<(), Status> {
        let id = member.node_id;
        let requested_at = Instant::now();
        let request = IdentifyRequest {
            remembered: Some(self.context.incarnations.remembered(id)),
            problem: String::new(),
            introduce: introduce && !self.context.incarnations.is_introduced(id),
            ..self.identify_template.clone()
        };
        let response = match self.context.calls.identify(member, request).await {
            // An earlier version without incarnations.
            Err(status) if status.code() == Code::Unimplemented => return Ok(()),
            response => response?,
        };

        let is_clone = response.other != 0 && !self.context.incarnations.is_of_this_run(response.other);
        if self.has_forgotten(id, response.remembered.unwrap_or_default()) || is_clone {
            let standing = if self.context.is_voter(id) { Standing::Voter } else { Standing::Learner };
            self.on_reported_outdated(&Peer::new(id, member.name.clone(), standing));
        }

        let ids = (response.start, response.incarnation);
        if let Err(error) = self.context.incarnations.record_response(id, ids, requested_at).await {
            self.context.fault.declare(error.to_string());
        }
        Ok(())
    }

    /// Handles an `Identify` request from another member.
    ///
    /// # Errors
    /// `UNAVAILABLE` once this node has stopped serving.
    pub async fn handle_identify(
        &self,
        peer: &Peer,
        claimed: Claimed,
        request: IdentifyRequest,
    ) -> Result<IdentifyResponse, Status> {
        let unavailable = |error: &dyn std::fmt::Display| Status::unavailable(error.to_string());
        let from = peer.id;
        let sender = self.context.find_member(peer.id);

        if !request.problem.is_empty() {
            if sender.is_none() {
                return Ok(IdentifyResponse::default());
            }
            let mut problem = request.problem;
            problem.truncate(problem.floor_char_boundary(MAX_PROBLEM_BYTES));
            tracing::warn!(node_id = from, problem, "a member goes out of service");
            self.context.incarnations.left(from, problem).await.map_err(|error| unavailable(&error))?;
            return Ok(IdentifyResponse::default());
        }

        let remembered =
            Remembered { incarnation: claimed.receiver, ..request.remembered.unwrap_or_default() };
        self.check_remembered(peer, remembered);
        self.context.in_service().map_err(|error| unavailable(&error))?;

        let is_known_process = self.context.incarnations.is_known_process(from, claimed.caller);
        if request.introduce
            && !is_known_process
            && let Some(member) = sender
        {
            // Without `introduce`, or the two nodes would call each other back forever. The
            // response below carries the result.
            drop(self.identify(&member, false).await);
        }

        Ok(IdentifyResponse {
            incarnation: self.context.incarnations.newest(),
            remembered: Some(self.context.incarnations.remembered(from)),
            other: self.context.incarnations.other_process(from, claimed.caller),
            start: self.context.incarnations.claim(from).caller,
        })
    }

    /// Verifies the incarnations in an incoming call. The caller must be the process that responds
    /// at the member's address, must not remember an incarnation that this node lacks, and must
    /// have stored this node's start incarnation. The call also waits until this node has asked the
    /// other voters what they remember of it.
    ///
    /// # Errors
    /// `UNAVAILABLE` if the caller should retry, or is not the real member.
    pub async fn verify_incarnations(&self, peer: &Peer, claimed: Claimed) -> Result<(), Status> {
        let from = peer.id;
        if claimed == Claimed::default() {
            return Ok(());
        }

        self.check_remembered(peer, Remembered { incarnation: claimed.receiver, ..Remembered::default() });
        tokio::select! {
            () = self.context.incarnations.compared() => {}
            () = self.context.stopping.cancelled() => return Err(Status::unavailable("this node is stopping")),
        }
        self.context.in_service().map_err(|error| Status::unavailable(error.to_string()))?;

        // A new node does not know the members yet, but its leader was elected by nodes that do.
        let Some(member) = self.context.known_member(from) else { return Ok(()) };
        let know_each_other = || {
            self.context.incarnations.is_known_process(from, claimed.caller)
                && self.context.incarnations.is_introduced(from)
        };
        if know_each_other() {
            return Ok(());
        }

        let exchange = async {
            let _one_at_a_time = self.context.incarnations.asking(from).lock_owned().await;
            while !know_each_other() && self.context.incarnations.other_process(from, claimed.caller) == 0 {
                if self.identify(&member, true).await.is_err() || !know_each_other() {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            }
        };
        // The result is checked below.
        drop(tokio::time::timeout(VERIFY_TIMEOUT, exchange).await);
        if know_each_other() {
            return Ok(());
        }
        Err(Status::unavailable(format!(
            "the caller is not the process that responds at the address of node {from}, or cannot reach this node at its own address"
        )))
    }

    fn check_remembered(&self, by: &Peer, remembered: Remembered) {
        if self.has_forgotten(by.id, remembered) {
            self.on_reported_outdated(by);
        }
    }

    /// Only a voter's report stops this node. A learner's cannot be verified, and is left to an
    /// operator.
    fn on_reported_outdated(&self, by: &Peer) {
        if by.speaks_as_voter {
            self.context.fault.declare(OUTDATED);
        } else if by.standing == Standing::Learner {
            self.context.metrics.learner_rollback_reports_total.inc();
            (self.on_learner_report)(by);
        }
    }

    /// True if the node `by` remembers something about this node that this node has lost.
    fn has_forgotten(&self, by: u64, remembered: Remembered) -> bool {
        let Remembered { incarnation, vote, acknowledged } = remembered;
        let has_lost = vote.zip(acknowledged).is_some_and(|(vote, id)| self.has_lost(&vote, &id));
        has_lost || !self.context.incarnations.has(by, incarnation)
    }

    /// True if this node lacks an entry that it acknowledged to the leader with `vote`, or if its
    /// own vote is lower than that. After a later vote, the entry may have been overwritten
    /// legitimately.
    fn has_lost(&self, vote: &Vote, id: &LogId) -> bool {
        let found = self.context.log.read(id.index, id.index.saturating_add(1), 0);
        // An unreadable entry is a failure that the log itself reports.
        let is_in_log = found.map_or(true, |found| found.first().is_some_and(|entry| entry.id == *id));
        let covers = |end: Option<LogId>| end.is_some_and(|end| end.index >= id.index);
        let has_entry =
            is_in_log || covers(self.context.log.purged()) || covers(self.context.state.last_applied());

        // Read the vote last, because entries are truncated only after the vote for the leader that
        // truncates them is stored.
        let rank = |vote: Vote| (vote.term, vote.node_id);
        let own_vote = self.context.log.vote().map(rank);
        own_vote < Some(rank(*vote)) || (own_vote == Some(rank(*vote)) && !has_entry)
    }

    /// The last steps of a node that has stopped serving, before its process exits. Marks an
    /// outdated data directory on disk, because the nodes that can detect it may be down at the
    /// next start. Then reports the fault to the other members, so that `cluster status` can show
    /// it.
    pub async fn report_fault(&self) {
        let problem = self.context.fault.what().unwrap_or_default();
        if problem == OUTDATED
            && let Err(error) = self.context.incarnations.mark_outdated(OUTDATED.to_owned()).await
        {
            tracing::error!(%error, "the data directory could not be marked as outdated: do not start this node on it again");
        }

        let reports =
            self.context.others().map(|(member, _)| {
                let request = IdentifyRequest { problem: problem.clone(), ..IdentifyRequest::default() };
                async move {
                    tokio::time::timeout(ROUND_TIMEOUT, self.context.calls.identify(&member, request)).await
                }
            });
        // Members that cannot be reached will notice that this node no longer responds.
        drop(futures::future::join_all(reports).await);
    }
}
