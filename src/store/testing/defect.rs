//! Injected bugs, which prove that the tests can fail. They are compiled only into unit tests and into builds with the feature
//! `seeded-defects`, never into a production node. The environment variable `DANCU_DEFECT` activates one of them.
//! `scripts/defects` activates each bug in turn and runs the tests that must catch it. `docs/dev/injected-bugs.md` lists the bugs.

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
}

#[cfg(any(test, feature = "test-util", feature = "seeded-defects"))]
impl Defect {
    /// Its name in `DANCU_DEFECT`.
    pub fn name(self) -> &'static str {
        match self {
            Self::NoLogFsync => "no-log-fsync",
            Self::NoVoteFsync => "no-vote-fsync",
            Self::AckBeforeCommit => "ack-before-commit",
            Self::LocalLeaderRead => "local-leader-read",
            Self::LeaseRead => "lease-read",
            Self::ApplyInTwoBatches => "apply-in-two-batches",
            Self::SnapshotWithoutRequests => "snapshot-without-requests",
            Self::NoRequestTable => "no-request-table",
            Self::IgnoredChecksum => "ignored-checksum",
            Self::ReusedNodeId => "reused-node-id",
            Self::DecidesOnApplied => "decides-on-applied",
            Self::DecisionsOutliveLeadership => "decisions-outlive-leadership",
            Self::ReplyBeforeCommit => "reply-before-commit",
            Self::UnconfirmedReadIndex => "unconfirmed-read-index",
            Self::FormerVoters => "former-voters",
            Self::AppliedReadIndex => "applied-read-index",
            Self::IgnoredLogEnd => "ignored-log-end",
            Self::OneVoterSet => "one-voter-set",
            Self::IgnoredLineage => "ignored-lineage",
            Self::UncomparedStates => "uncompared-states",
            Self::AckAcrossStates => "ack-across-states",
            Self::ReasonsForAll => "reasons-for-all",
            Self::FiguresOfAnyMoment => "figures-of-any-moment",
            Self::HistoryForAll => "history-for-all",
            Self::StandingForAll => "standing-for-all",
            Self::TokenOnMismatch => "token-on-mismatch",
            Self::TokenOfSurvivor => "token-of-survivor",
            Self::UnveiledPast => "unveiled-past",
            Self::UnveiledHousehold => "unveiled-household",
            Self::UnveiledResidents => "unveiled-residents",
            Self::FencesProduction => "fences-production",
            Self::UndrainedRemoval => "undrained-removal",
            Self::BelievedLearner => "believed-learner",
            Self::StaleProjection => "stale-projection",
            Self::CommitFromMark => "commit-from-mark",
            Self::CommitFromEarlierMark => "commit-from-earlier-mark",
        }
    }
}

/// Whether an injected bug is active, which it never is without the feature.
#[cfg(not(any(test, feature = "test-util", feature = "seeded-defects")))]
#[inline]
pub fn has(_: Defect) -> bool {
    false
}

/// Whether an injected bug is active.
#[cfg(any(test, feature = "test-util", feature = "seeded-defects"))]
pub fn has(defect: Defect) -> bool {
    static NAMED: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    let named = NAMED.get_or_init(|| std::env::var("DANCU_DEFECT").unwrap_or_default());
    named == defect.name()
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
