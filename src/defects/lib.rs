//! Injected bugs, which prove that the tests can fail. They are compiled only into builds with debug assertions or the feature
//! `seeded-defects`, never into a production node. The environment variable `DANCU_DEFECT` activates one of them.
//! `scripts/defects` activates each bug in turn and runs the tests that must catch it. `docs/dev/evidence.md` names those tests.

/// The bugs that can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// Entries are reported as durable before they are synced.
    NoLogFsync,
    /// Votes are reported as durable before they are synced.
    NoVoteFsync,
    /// An entry counts as acknowledged by a follower as soon as it is sent.
    AckBeforeCommit,
    /// The leader serves linearizable reads without confirming its leadership with a quorum.
    LocalLeaderRead,
    /// The leader confirms its leadership at most every ten seconds.
    LeaseRead,
    /// The applied position is written with the next batch, not with its own.
    ApplyInTwoBatches,
    /// An installed snapshot lacks the request table.
    SnapshotWithoutRequests,
    /// A retried request is executed again.
    NoRequestTable,
    /// A damaged log is opened with its readable part.
    IgnoredChecksum,
    /// A new node gets the id of a removed one.
    ReusedNodeId,
    /// A leader decides on the applied state, without the entries in flight.
    DecidesOnApplied,
    /// A leader continues with decisions from an earlier leadership.
    DecisionsOutliveLeadership,
    /// A write gets its reply as soon as its entry is proposed.
    ReplyBeforeCommit,
    /// A follower or learner uses the leader's read index without the votes of a quorum.
    UnconfirmedReadIndex,
    /// A follower or learner counts votes in the membership that it knows, although the leader has a different one.
    FormerVoters,
    /// A read index does not cover entries that only other nodes have applied.
    AppliedReadIndex,
    /// Without a leader, responses from a quorum are sufficient for a read, regardless of where the voters' logs end.
    IgnoredLogEnd,
    /// In a joint configuration, a majority of the old voters is sufficient.
    OneVoterSet,
    /// The voters of a lost cluster count toward a quorum in the recovered cluster.
    IgnoredLineage,
    /// Nodes do not compare their states.
    UncomparedStates,
    /// A voter acknowledges entries of a leader whose state differs.
    AckAcrossStates,
    /// Every agency is told why a write was rejected.
    ReasonsForAll,
    /// Every agency with permission to read statistics gets exact counts for any point in time.
    FiguresOfAnyMoment,
    /// Every agency can read replaced values with AS_OF.
    HistoryForAll,
    /// A verification discloses the standing even if all claims fail.
    StandingForAll,
    /// A verification returns a token even if a claim fails.
    TokenOnMismatch,
    /// After a merge, the keys of both records yield the token of the surviving record.
    TokenOfSurvivor,
    /// A protection does not apply to the versions from before it.
    UnveiledPast,
    /// A household lists the members whose whereabouts are protected.
    UnveiledHousehold,
    /// A commune lists the residents whose whereabouts are protected.
    UnveiledResidents,
    /// An unconfirmed copy fences the cluster that it came from, whose voters give way although they have a quorum.
    FencesProduction,
    /// A node is removed without stopping its reads and copying its audit log.
    UndrainedRemoval,
    /// The leader passes every response of a learner to Raft.
    BelievedLearner,
    /// One update of the in-memory projection is skipped.
    StaleProjection,
    /// A leader sends its latest applied entry with a request, and the receiver raises the request's commit index to it.
    CommitFromMark,
    /// Like `CommitFromMark`, but the receiver drops the request if that entry is from a later leader.
    CommitFromEarlierMark,
    /// A node passes a read index to Raft as a heartbeat of the leader.
    SyntheticHeartbeat,
    /// A revision that a recovery has lost counts as reached.
    LostRevisionExists,
    /// A response does not wait until its audit record is durable.
    ReplyBeforeAudit,
    /// Every tenth write has no audit record.
    UnauditedWrite,
    /// Requests wait instead of being shed.
    QueuedOverload,
    /// A new fact comes last, whatever its date.
    FactsByArrival,
    /// An annulment leaves the fact of the other person in force.
    OneSidedAnnulment,
    /// Every certificate may call every method.
    AnyRole,
    /// Revocation lists are not applied.
    IgnoredRevocation,
    /// Every agency has every operation.
    AnyOperation,
    /// A node ignores the failed attempts that the cluster has counted.
    ForgottenGuesses,
    /// An agency's daily quota is not enforced.
    UnlimitedQuota,
    /// The log is archived only once an hour.
    LateBackup,
    /// A request can declare its own officer as proven.
    StatedOfficer,
    /// An officer's daily limit is not enforced.
    UnlimitedOfficer,
    /// An officer can approve their own proposal.
    OwnApproval,
    /// The signature of an ID token is not checked.
    UnsignedToken,
    /// The link of a local console admits any number of browsers.
    ReusableLink,
    /// A gateway can act as any agency.
    UnlistedGateway,
    /// A support bundle has the log lines as they are.
    UnredactedBundle,
    /// A provincial node may send whatever a voter may.
    TrustedProvince,
    /// Audit records are not compared with their signed checkpoint.
    UncomparedCheckpoint,
    /// The cipher of the files does nothing.
    PlaintextFiles,
    /// A backup's objects also have their plaintext.
    PlaintextBackup,
    /// A restore does not repeat later suspensions.
    RevivedAccess,
    /// A recovered cluster serves agencies before it is confirmed.
    UnconfirmedRecovery,
    /// The signature of a receipt is not checked.
    UnsignedReceipt,
    /// The leader uses its own clock, however far it is from those of the other voters.
    TrustedClock,
    /// The leader asks every provincial node for its clock before it proposes an entry.
    AwaitedProvince,
    /// Bulk work keeps waiting for a node that has fallen silent.
    AwaitedSilentNode,
}

impl Defect {
    /// Its name in `DANCU_DEFECT`, such as `no-log-fsync`.
    pub fn name(self) -> String {
        let mut name = String::new();
        for letter in format!("{self:?}").chars() {
            name.extend((letter.is_ascii_uppercase() && !name.is_empty()).then_some('-'));
            name.push(letter.to_ascii_lowercase());
        }
        name
    }
}

/// Fails a test that depends on a test hook in a build without hooks, where it would prove nothing.
pub fn require_hooks() {
    if !cfg!(debug_assertions) {
        panic!("this test needs debug assertions: use `--profile checked` instead of `--release`");
    }
}

/// Whether an injected bug is active.
#[inline]
pub fn has(defect: Defect) -> bool {
    cfg!(any(debug_assertions, feature = "seeded-defects")) && is_named(defect)
}

fn is_named(defect: Defect) -> bool {
    static NAMED: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    let named = NAMED.get_or_init(|| std::env::var("DANCU_DEFECT").unwrap_or_default());
    !named.is_empty() && *named == defect.name()
}

/// [`Defect::LeaseRead`]: whether the leader recently confirmed its leadership. If not, the caller must confirm it now.
pub fn trusts_lease() -> bool {
    use parking_lot::Mutex;
    use std::time::{Duration, Instant};
    static SINCE: Mutex<Option<Instant>> = Mutex::new(None);
    if !has(Defect::LeaseRead) {
        return false;
    }
    let mut since = SINCE.lock();
    let runs = since.is_some_and(|since| since.elapsed() < Duration::from_secs(10));
    if !runs {
        *since = Some(Instant::now());
    }
    runs
}
