//! The exchange in which members compare their pasts, for `acquaintances`.

use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::peer::{IdentifyRequest, IdentifyResponse, Remembered};
use dancu_proto::store::{LogId, Vote};
use tokio::time::Instant;
use tonic::{Code, Status};

use super::acquaintances::Claimed;
use super::leader;
use super::read_index::ATTEMPT;
use super::replica::Replica;

/// The interval of comparisons: even an idle cluster detects an outdated node within seconds.
const PERIOD: Duration = Duration::from_secs(2);

/// The interval at which a running node generates a new incarnation, which lets other members detect older copies of its
/// folder.
const RENEWAL: Duration = Duration::from_secs(600);

/// How long a call waits until sender and receiver have compared their pasts. A snapshot on a slow line may delay the exchange.
/// The call ends earlier if its caller cancels it.
const ACQUAINTING: Duration = Duration::from_secs(5);

/// Pause before an unreachable address is asked again.
const PAUSE: Duration = Duration::from_millis(50);

/// Maximum length of a stored reason for leaving service.
const PROBLEM_BYTES: usize = 1000;

/// The reason for leaving service when the data folder is an old copy, or a copy that runs beside the original.
const OUTDATED: &str = "its data folder is an outdated copy: it was restored from an image, or copied while the original continued. \
    Writes and votes that this node acknowledged since may be missing there, so it takes no part. Nothing on the other nodes is \
    affected. If the original still runs, delete this copy. Otherwise remove this node from the cluster, empty its folder and \
    add it again.";

/// Starts the comparisons; they end with the replica.
pub fn start(replica: &Arc<Replica>) {
    let stopping = replica.stopping.clone();
    let comparing = compare_for_ever(Arc::downgrade(replica));
    tokio::spawn(async move { stopping.run_until_cancelled_owned(comparing).await });
}

async fn compare_for_ever(replica: Weak<Replica>) {
    let mut renewed = Instant::now();
    loop {
        let Some(replica) = replica.upgrade() else { return };
        if replica.log.last().is_some() && leader::members(&replica.raft).is_empty() {
            // Raft has not provided the members yet.
            drop(replica);
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        let members = replica.to_compare_with();
        let asked =
            members.iter().map(|member| tokio::time::timeout(ATTEMPT, replica.identify(member, true)));
        futures::future::join_all(asked).await;
        replica.acquaintances.set_compared();
        if renewed.elapsed() >= RENEWAL {
            renewed = Instant::now();
            if let Err(error) = replica.acquaintances.renew().await {
                replica.fault.declare(error.to_string());
            }
        }
        drop(replica);
        tokio::time::sleep(PERIOD).await;
    }
}

/// A call for this node from a node of its cluster.
pub struct Admitted {
    /// This node.
    pub replica: Arc<Replica>,
    /// The caller's id.
    pub from: u64,
    /// The incarnations in the call.
    pub claimed: Claimed,
}

impl Admitted {
    /// The replica and the caller, after comparing their pasts.
    ///
    /// # Errors
    /// As [`Replica::recognise`].
    pub async fn recognised(self) -> Result<(Arc<Replica>, u64), Status> {
        self.replica.recognise(self.from, self.claimed).await?;
        Ok((self.replica, self.from))
    }
}

impl Replica {
    /// The voters, and other members whose calls seem to come from another address.
    fn to_compare_with(&self) -> Vec<Member> {
        let wanted = leader::others(&self.raft)
            .filter(|(member, votes)| *votes || self.acquaintances.is_doubtful(member.node_id));
        wanted.map(|(member, _)| member).collect()
    }

    /// Asks the process at a member's address for its identity, and compares what both know of each other. With `introduce` the
    /// member also stores this start, if it has not yet.
    ///
    /// # Errors
    /// The call's status, when it failed.
    async fn identify(&self, member: &Member, introduce: bool) -> Result<(), Status> {
        let id = member.node_id;
        let asked = Instant::now();
        let request = IdentifyRequest {
            remembered: Some(self.acquaintances.remembered(id)),
            problem: String::new(),
            introduce: introduce && !self.acquaintances.is_introduced(id),
        };
        let answer = match self.calls.identify(member, request).await {
            // An earlier version without incarnations.
            Err(status) if status.code() == Code::Unimplemented => return Ok(()),
            answer => answer?,
        };
        self.check_remembered(id, answer.remembered.unwrap_or_default());
        if answer.other != 0 && !self.acquaintances.is_of_this_run(answer.other) {
            self.fault.declare(OUTDATED);
        }
        let ids = (answer.start, answer.incarnation);
        if let Err(error) = self.acquaintances.meet(id, ids, asked).await {
            self.fault.declare(error.to_string());
        }
        Ok(())
    }

    /// Answers the same request of another member.
    ///
    /// # Errors
    /// `UNAVAILABLE` once this node is out of service.
    pub async fn answer_identify(
        &self,
        from: u64,
        claimed: Claimed,
        request: IdentifyRequest,
    ) -> Result<IdentifyResponse, Status> {
        let unavailable = |error: &dyn std::fmt::Display| Status::unavailable(error.to_string());
        let sender = leader::member(&self.raft, from);
        if !request.problem.is_empty() {
            if sender.is_none() {
                return Ok(IdentifyResponse::default());
            }
            let mut problem = request.problem;
            problem.truncate(problem.floor_char_boundary(PROBLEM_BYTES));
            tracing::warn!(node_id = from, problem, "a member goes out of service");
            self.acquaintances.left(from, problem).await.map_err(|error| unavailable(&error))?;
            return Ok(IdentifyResponse::default());
        }
        let remembered =
            Remembered { incarnation: claimed.receiver, ..request.remembered.unwrap_or_default() };
        self.check_remembered(from, remembered);
        self.in_service().map_err(|error| unavailable(&error))?;
        let is_known_process = self.acquaintances.is_known_process(from, claimed.caller);
        if request.introduce
            && !is_known_process
            && let Some(member) = sender
        {
            // Without introducing itself in return, which would never end. The result is in the response.
            drop(self.identify(&member, false).await);
        }
        Ok(IdentifyResponse {
            incarnation: self.acquaintances.newest(),
            remembered: Some(self.acquaintances.remembered(from)),
            other: self.acquaintances.other_process(from, claimed.caller),
            start: self.acquaintances.claim(from).caller,
        })
    }

    /// Admits a call by its incarnations. The caller must be the process that answers at the member's address, must not know of
    /// a past that this node lacks, and must have stored this start of it. Before that, this node must have asked the other
    /// voters about itself.
    ///
    /// # Errors
    /// `UNAVAILABLE`: the caller retries, or is not the real member.
    pub async fn recognise(&self, from: u64, claimed: Claimed) -> Result<(), Status> {
        if claimed == Claimed::default() {
            return Ok(());
        }
        self.check_remembered(from, Remembered { incarnation: claimed.receiver, ..Remembered::default() });
        tokio::select! {
            () = self.acquaintances.compared() => {}
            () = self.stopping.cancelled() => return Err(Status::unavailable("this node is stopping")),
        }
        self.in_service().map_err(|error| Status::unavailable(error.to_string()))?;
        // A new node does not know the members yet; its leader was elected by nodes that do.
        let Some(member) = self.known_member(from) else { return Ok(()) };
        let know_each_other = || {
            self.acquaintances.is_known_process(from, claimed.caller)
                && self.acquaintances.is_introduced(from)
        };
        if know_each_other() {
            return Ok(());
        }
        let asking = async {
            let _one_at_a_time = self.acquaintances.asking(from).lock_owned().await;
            while !know_each_other() && self.acquaintances.other_process(from, claimed.caller) == 0 {
                if self.identify(&member, true).await.is_err() || !know_each_other() {
                    tokio::time::sleep(PAUSE).await;
                }
            }
        };
        // The result is checked below.
        drop(tokio::time::timeout(ACQUAINTING, asking).await);
        if know_each_other() {
            return Ok(());
        }
        Err(Status::unavailable(format!(
            "the caller is not the process that answers at the address of node {from}, or cannot reach this node at its own address"
        )))
    }

    /// Compares this node with what the node `by` knows of it.
    fn check_remembered(&self, by: u64, remembered: Remembered) {
        let Remembered { incarnation, vote, acknowledged } = remembered;
        let forgot = vote.zip(acknowledged).is_some_and(|(vote, id)| self.forgot(&vote, &id));
        if forgot || !self.acquaintances.has(by, incarnation) {
            self.fault.declare(OUTDATED);
        }
    }

    /// True if this node lacks an entry that it acknowledged to the leader of `vote`, or has a lower vote than that. After a
    /// later vote the entry may have been replaced legitimately.
    fn forgot(&self, vote: &Vote, id: &LogId) -> bool {
        let found = self.log.read(id.index, id.index + 1, 0);
        // An unreadable entry is a failure that the log itself reports.
        let is_there = found.map_or(true, |found| found.first().is_some_and(|entry| entry.id == *id));
        let covers = |end: Option<LogId>| end.is_some_and(|end| end.index >= id.index);
        let holds = is_there || covers(self.log.purged()) || covers(self.state.last_applied());
        // Read last, because entries are removed only after the vote for the leader that removes them.
        let place = |vote: Vote| (vote.term, vote.node_id);
        let held = self.log.vote().map(place);
        held < Some(place(*vote)) || (held == Some(place(*vote)) && !holds)
    }

    /// The last steps of a node out of service before its process ends. Marks an outdated folder, because the nodes that know
    /// better may be down at the next start. Tells the other members the reason, for `cluster status`.
    pub async fn take_leave(&self) {
        let problem = self.fault.what().unwrap_or_default();
        if problem == OUTDATED
            && let Err(error) = self.acquaintances.mark_outdated(OUTDATED.to_owned()).await
        {
            tracing::error!(%error, "the data folder could not be marked as outdated: do not start this node on it again");
        }
        let told = leader::others(&self.raft).map(|(member, _)| {
            let request = IdentifyRequest { problem: problem.clone(), ..IdentifyRequest::default() };
            async move { tokio::time::timeout(ATTEMPT, self.calls.identify(&member, request)).await }
        });
        // Unreachable members notice that this node does not answer.
        drop(futures::future::join_all(told).await);
    }
}
