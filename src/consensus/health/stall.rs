//! Detects a node that is running but makes no progress, and replaces a leader in that condition.
//!
//! Heartbeats only show that the leader's process can send messages. So four times a second, each
//! node also checks what it is waiting for. A wait that has made no progress for longer than the
//! *stall limit* is a *stall*. The limit is two seconds or the maximum election timeout, whichever
//! is longer. A stall has one of these causes:
//!
//! - **Disk.** An operation on the Raft log, the database or the audit log does not complete. As in
//!   CockroachDB, an operation is timed while it is still in progress. If the other voters' disks
//!   are fast, consecutive slow log writes count as one long wait.
//! - **Commit.** The next entry in the leader's log is not being committed, or the leader keeps
//!   rejecting writes because a quorum responds too slowly to renew its lease. The leader reports
//!   this wait to the other nodes.
//! - **Inbound.** Calls from other nodes do not arrive. A leader expects calls from a quorum, and
//!   any other node expects calls from the leader.
//! - **Leader.** No leader responds to this node.
//!
//! **Yielding.** A leader with a disk, commit or inbound stall *yields*: for two election timeouts,
//! it sends no heartbeats and accepts no writes or reads. The other voters then elect a successor
//! as they would after a crash. Unlike a leadership transfer, this does not need a successor that
//! has the whole log, and the leader simply resumes if nobody wins. Yielding affects only timing,
//! never safety. If the leader cannot see that it should yield, a follower acts: see `withdrawal`.
//!
//! A hung read makes the leader yield only if it holds up a write. Otherwise the node reports the
//! stall and sends its clients elsewhere, but it still commits the writes that other nodes forward.
//!
//! Three rules keep the leadership from flapping:
//!
//! - A leader yields only if the other voters could do better: they form a quorum without it,
//!   respond to it, and are not stuck themselves. Nothing happens if all disks are slow, or if the
//!   cluster is overloaded but making progress.
//! - If no successor is elected, the leader waits before it yields again. This wait doubles with
//!   each such yield.
//! - Each yield for a commit stall doubles the stall limit for commits during the next ten minutes.
//!   The cause may be that all network links are slow, in which case another leader would do no
//!   better.
//!
//! Deliberately absent:
//! - Probing an idle disk. A stalled disk is detected at the next write.
//! - Any reaction to a disk whose writes take less than [`SLOW`].
//! - Exiting the process, as CockroachDB does after 20 s. Instead `/healthz` fails, and the
//!   supervisor can restart the node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::{Stall, StallCause};
use dancu_runtime::activity;
use dancu_runtime::metrics::StallLabels;
use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};

use crate::context::Context;
use crate::engine::types::Raft;
use crate::error::Error;
use crate::health::withdrawal::{Leadership, Observation, Withdrawal};
use crate::peers::client::LastResponse;

/// The interval between checks. Each check counts as exactly this long, so that a paused process
/// does not mistake the pause for a stall.
pub(super) const TICK: Duration = Duration::from_millis(250);

/// The minimum stall limit.
const MIN_LIMIT: Duration = Duration::from_secs(2);

/// A write counts as slow once the checks have seen it in progress for this long. A write that
/// takes 750 ms always does.
const SLOW: Duration = Duration::from_millis(500);

/// Expiries of the leader's lease count as one wait unless the lease is valid for this long in
/// between.
const LEASE_RECOVERY: Duration = Duration::from_secs(1);

/// Maximum number of times that a limit doubles.
const MAX_DOUBLINGS: u32 = 5;

/// How long a yield for a lack of commits raises the limit for that cause.
const COMMIT_BACKOFF_PERIOD: Duration = Duration::from_mins(10);

/// A cause with its metric label and its description.
type CauseDescription = (StallCause, &'static str, &'static str);

/// All causes, in the order in which they are reported.
const CAUSES: [CauseDescription; 6] = [
    (
        StallCause::LogDisk,
        "log_disk",
        "its disk is stalled: writes to the Raft log hang or are very slow. Check the disk of data_dir",
    ),
    (
        StallCause::StateDisk,
        "state_disk",
        "its disk is stalled or overloaded: a read or write of the tables does not complete. Check the disk of data_dir",
    ),
    (
        StallCause::AuditDisk,
        "audit_disk",
        "its disk is stalled: writes to the audit log hang or are very slow. Check the disk of data_dir",
    ),
    (
        StallCause::Commit,
        "commit",
        "the leader commits no writes. Check the disks and logs of the central nodes, and the network between them",
    ),
    (
        StallCause::Leader,
        "leader",
        "no leader responds to this node, so writes sent to it fail. Check the network to the central nodes",
    ),
    (
        StallCause::Inbound,
        "inbound",
        "other nodes cannot connect to its peer port. Check firewalls and peer_advertise",
    ),
];

/// This node's current stall, if any, and its contact with other nodes. Cheap to clone.
#[derive(Clone, Default)]
pub struct Stalls(Arc<Mutex<Shared>>);

#[derive(Default)]
struct Shared {
    /// The nodes that have called since the last check.
    callers: BTreeSet<u64>,
    stall: Option<Stall>,
    is_audit_stalled: bool,
    /// See `ConfirmResponse::waiting_ms`.
    waiting: Duration,
    /// The duration of the longest disk operation in progress.
    hung_for: Duration,
    yields_until: Option<Instant>,
    /// True if a voter has asked for a pre-vote since the last check.
    was_asked_for_pre_vote: bool,
    /// The last leader that this node has withdrawn from, and until when.
    withdrawn: Option<(Leadership, Instant)>,
    /// True while the other voters form a working quorum without this node.
    is_dispensable: bool,
    /// The numbers of the current [`WriteWait`]s, and of the last one.
    write_waits: BTreeSet<u64>,
    last_write_wait: u64,
}

/// A guard for a write that may be waiting for a disk read at the leader.
#[must_use]
pub struct WriteWait(Stalls, u64);

impl Drop for WriteWait {
    fn drop(&mut self) {
        self.0.0.lock().write_waits.remove(&self.1);
    }
}

impl Stalls {
    /// Records that a write waits for its rows, until the guard is dropped.
    pub fn write_waits(&self) -> WriteWait {
        let mut shared = self.0.lock();
        shared.last_write_wait += 1;
        let number = shared.last_write_wait;
        shared.write_waits.insert(number);
        WriteWait(self.clone(), number)
    }

    /// Records a call from another node.
    pub fn called_by(&self, node: u64) {
        self.0.lock().callers.insert(node);
    }

    /// Records a request for a pre-vote.
    pub(crate) fn asked_for_pre_vote(&self) {
        self.0.lock().was_asked_for_pre_vote = true;
    }

    /// True while this node drops the requests of this leader.
    pub(crate) fn has_withdrawn_from(&self, leadership: Leadership) -> bool {
        self.0.lock().withdrawn.is_some_and(|(from, until)| from == leadership && Instant::now() < until)
    }

    /// The stall at the last check, if any.
    pub fn current(&self) -> Option<Stall> {
        self.0.lock().stall.clone()
    }

    /// The current stall, if this node's disk is the cause.
    pub fn of_disk(&self) -> Option<Stall> {
        self.0.lock().stall.as_ref().filter(|stall| is_disk(stall.cause())).cloned()
    }

    /// The reason why no read can be served, if the audit log is stalled. Every read waits for the
    /// audit log.
    pub fn of_audit(&self) -> Option<String> {
        let shared = self.0.lock();
        shared.stall.as_ref().filter(|_| shared.is_audit_stalled).map(|stall| stall.detail.clone())
    }

    /// The reason for sending clients elsewhere immediately, if this node's disk is stalled and the
    /// others can serve without it.
    pub fn refusal(&self) -> Option<String> {
        self.of_disk().filter(|_| self.0.lock().is_dispensable).map(|stall| stall.detail)
    }

    /// Fails while there is a [refusal](Stalls::refusal), so that no client waits for this node.
    pub fn check_responsive(&self) -> Result<(), Error> {
        self.refusal().map_or(Ok(()), |why| Err(Error::NotReady(why)))
    }

    /// The duration of the longest disk operation in progress.
    pub fn hung_for(&self) -> Duration {
        self.0.lock().hung_for
    }

    /// For `ConfirmResponse::waiting_ms`.
    pub fn waiting_ms(&self) -> u64 {
        millis(self.0.lock().waiting)
    }

    /// True while this leader is yielding, so that the other voters can elect a successor.
    pub fn is_yielding(&self) -> bool {
        self.0.lock().yields_until.is_some_and(|until| Instant::now() < until)
    }
}

fn is_disk(cause: StallCause) -> bool {
    matches!(cause, StallCause::LogDisk | StallCause::StateDisk | StallCause::AuditDisk)
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Measures how long a node has been waiting for the same thing.
#[derive(Clone, Copy, Default)]
pub(super) struct Wait {
    awaited: Option<(u64, u64)>,
    lasted: Duration,
}

impl Wait {
    /// Records what the node is waiting for at this check, identified by numbers that change with
    /// any progress. Returns how long the wait has lasted.
    pub(super) fn check(&mut self, awaited: Option<(u64, u64)>) -> Duration {
        self.lasted =
            if awaited.is_some() && awaited == self.awaited { self.lasted + TICK } else { Duration::ZERO };
        self.awaited = awaited;
        self.lasted
    }
}

/// The wait for a log, whose writes are sequential. Consecutive slow writes count as one wait.
#[derive(Clone, Copy, Default)]
struct LogWait {
    write: Wait,
    lasted: Duration,
}

impl LogWait {
    fn check(&mut self, write: Option<u64>) -> Duration {
        let follows_slow_write =
            self.write.lasted >= SLOW && write == self.write.awaited.map(|(before, _)| before + 1);
        let continues = !self.write.check(write.map(|write| (write, 0))).is_zero() || follows_slow_write;
        self.lasted = if continues { self.lasted + TICK } else { Duration::ZERO };
        self.lasted
    }
}

/// The wait of a leader whose lease keeps expiring. openraft rejects writes while the lease is
/// expired. Behind a slow link, each response renews it for a moment, so some writes succeed and no
/// entry waits for its commit.
#[derive(Clone, Copy, Default)]
struct LeaseWait {
    /// The time from the first expiry to the latest one; `None` once the lease has recovered.
    lasted: Option<Duration>,
    since_expiry: Duration,
}

impl LeaseWait {
    fn check(&mut self, is_expired: bool) -> Duration {
        self.since_expiry += TICK;
        if is_expired {
            self.lasted = Some(self.lasted.map_or(Duration::ZERO, |lasted| lasted + self.since_expiry));
            self.since_expiry = Duration::ZERO;
        } else if self.since_expiry >= LEASE_RECOVERY {
            self.lasted = None;
        }
        self.lasted.unwrap_or_default()
    }
}

/// True if openraft would reject a write at this leader, because no quorum has responded to a
/// recent request.
fn is_lease_expired(raft: &Raft) -> bool {
    let lease = Duration::from_millis(raft.config().election_timeout_max);
    let acknowledged = raft.data_metrics().borrow_watched().last_quorum_acked;
    acknowledged.is_none_or(|sent| sent.elapsed() >= lease)
}

/// The waits for the state's database.
#[derive(Default)]
struct StateWait {
    apply: Wait,
    /// How long each read in progress has lasted.
    reads: BTreeMap<(usize, u64), Duration>,
    /// How long each [`WriteWait`] has lasted.
    writes: BTreeMap<u64, Duration>,
    /// The longest wait that holds up writes.
    for_writes: Duration,
}

impl StateWait {
    /// Records the operations in progress, and returns the longest wait.
    fn check(&mut self, apply: Option<(u64, u64)>, reads: Vec<(usize, u64)>, stalls: &Stalls) -> Duration {
        let applying = self.apply.check(apply);
        let reading = longest(&mut self.reads, reads);
        let writing = longest(&mut self.writes, stalls.0.lock().write_waits.clone());
        // A write that makes many reads, none of which hangs, is making progress.
        self.for_writes = applying.max(reading.min(writing));
        applying.max(reading)
    }
}

/// Updates the durations of concurrent operations at a check, and returns the longest.
fn longest<K: Ord>(lasted: &mut BTreeMap<K, Duration>, current: impl IntoIterator<Item = K>) -> Duration {
    let advance = |operation| {
        let so_far = lasted.get(&operation).map_or(Duration::ZERO, |before| *before + TICK);
        (operation, so_far)
    };
    *lasted = current.into_iter().map(advance).collect();
    lasted.values().copied().max().unwrap_or_default()
}

/// The past yields of this node, which raise the limit for the next one.
#[derive(Default)]
pub(super) struct Backoff {
    /// The term of the last yield, the number of yields in that term, and when the last yield ends.
    last: Option<(u64, u32, Instant)>,
    /// The times of the yields caused by a lack of commits.
    for_commits: Vec<Instant>,
}

impl Backoff {
    fn in_term(&self, term: u64) -> Option<(u32, Instant)> {
        self.last.filter(|(yield_term, ..)| *yield_term == term).map(|(_, times, ended)| (times, ended))
    }

    /// True if a leader that has been waiting for `waited` must yield now.
    pub(super) fn is_due(&self, term: u64, cause: StallCause, waited: Duration, limit: Duration) -> bool {
        let doubled = |times: u32| limit * (1 << times.min(MAX_DOUBLINGS));
        let recent = self
            .for_commits
            .iter()
            .filter(|at| cause == StallCause::Commit && at.elapsed() < COMMIT_BACKOFF_PERIOD);
        let may_repeat =
            self.in_term(term).is_none_or(|(times, ended)| Instant::now() >= ended + doubled(times));
        may_repeat && waited >= doubled(u32::try_from(recent.count()).unwrap_or(MAX_DOUBLINGS))
    }

    pub(super) fn record(&mut self, term: u64, cause: StallCause, until: Instant) {
        self.last = Some((term, self.in_term(term).map_or(1, |(times, _)| times.saturating_add(1)), until));
        self.for_commits.retain(|at| at.elapsed() < COMMIT_BACKOFF_PERIOD);
        if cause == StallCause::Commit {
            self.for_commits.push(Instant::now());
        }
    }
}

/// The state that a node's stall checks keep between ticks.
#[derive(Default)]
struct Monitor {
    stalls: Stalls,
    log: LogWait,
    state: StateWait,
    audit: LogWait,
    commit: Wait,
    lease: LeaseWait,
    leader: Wait,
    inbound: Wait,
    /// How long the other voters have formed a working quorum.
    others_work: Wait,
    /// How long they have formed a fast quorum.
    others_are_fast: Wait,
    /// The nodes that have called during the current inbound wait.
    callers: BTreeSet<u64>,
    /// The time of the leader's last response, as of the previous check.
    leader_responded_at: Option<Instant>,
    backoff: Backoff,
    withdrawal: Withdrawal,
}

/// Checks this node until the task is aborted. `election_timeout` returns the maximum timeout for
/// the current round-trip times.
pub async fn monitor(context: Arc<Context>, stalls: Stalls, election_timeout: impl Fn() -> Duration) {
    let mut monitor = Monitor { stalls, ..Monitor::default() };
    loop {
        sleep(TICK).await;
        monitor.check(&context, election_timeout());
    }
}

/// Periodically wakes a worker of `runtime`. Must run on a different runtime.
///
/// The audit log is synced on a worker thread. If that worker was the one polling the sockets and
/// timers, no other worker takes over until a task arrives, and the node could not report its
/// stalled disk.
pub async fn wake_workers(runtime: Handle) {
    loop {
        sleep(TICK).await;
        runtime.spawn(async {});
    }
}

impl Monitor {
    fn check(&mut self, context: &Context, election_timeout: Duration) {
        let me = *context.raft.node_id();
        let limit = MIN_LIMIT.max(election_timeout);
        let leads = context.leader() == Some(me);
        let responses = context.calls.last_responses();

        // Voters are queried twice a second.
        let recent =
            |voter: &u64| responses.get(voter).filter(|response| response.at.elapsed() < limit / 2 + TICK);
        let wait_less_than = |bound| {
            context.is_majority(|voter| recent(voter).is_some_and(|response| response.waiting < bound))
        };
        let is_dispensable = wait_less_than(limit / 2);
        // Voters that have only just recovered may not have caught up yet.
        let others_work = self.others_work.check(is_dispensable.then_some((0, 0))) >= limit / 2;
        let others_are_fast = self.others_are_fast.check(wait_less_than(TICK).then_some((0, 0))) >= limit;
        self.callers.append(&mut self.stalls.0.lock().callers);

        let [log, state, audit] = self.disk_waits(context, others_are_fast);
        let [commit, leader, inbound] = if leads {
            self.leader_waits(context, is_dispensable)
        } else {
            self.follower_waits(context, &responses)
        };
        let is_working = |voter: &u64| {
            let waiting =
                if *voter == me { Some(log.max(state)) } else { recent(voter).map(|it| it.waiting) };
            waiting.is_some_and(|waiting| waiting < limit / 2)
        };
        self.check_withdrawal(context, !leader.is_zero(), commit, is_working, election_timeout);

        // The lease also expires if the other voters' disks are slow, or while this leader yields
        // for another cause.
        let is_excused = !others_are_fast || (self.stalls.is_yielding() && self.lease.lasted.is_none());
        let lease = self.lease.check(leads && !is_excused && is_lease_expired(&context.raft));
        let commit = if leads { commit.max(lease) } else { commit };
        // The lease does not grow with the round-trip time, so neither does the limit for its
        // expiry.
        let limit_of =
            |cause| if cause == StallCause::Commit && lease >= MIN_LIMIT { MIN_LIMIT } else { limit };

        let waits = CAUSES.into_iter().zip([log, state, audit, commit, leader, inbound]);
        let stall = report(context, waits, limit_of);
        log_change(self.stalls.current().as_ref(), stall.as_ref());

        let term = context.term();
        let for_writes = self.state.for_writes;
        let mut blocking = CAUSES.into_iter().zip([log, for_writes, audit, commit, leader, inbound]);
        let due = blocking
            .find(|((cause, ..), waited)| self.backoff.is_due(term, *cause, *waited, limit_of(*cause)));
        if let Some(((cause, _, detail), _)) = due.filter(|_| leads && others_work) {
            tracing::warn!("this leader lets the other voters elect another one: {detail}");
            context.metrics.leadership_yields_total.inc();
            self.backoff.record(term, cause, Instant::now() + 2 * election_timeout);
        }

        let mut shared = self.stalls.0.lock();
        shared.stall = stall;
        shared.is_audit_stalled = audit >= limit;
        shared.is_dispensable = is_dispensable;
        shared.waiting = log.max(if leads { for_writes.max(commit) } else { state });
        shared.hung_for = self.log.write.lasted.max(self.audit.write.lasted).max(state);
        shared.yields_until = self.backoff.in_term(term).filter(|_| leads).map(|(_, until)| until);
    }

    fn check_withdrawal(
        &mut self,
        context: &Context,
        is_leader_silent: bool,
        reported_wait: Duration,
        is_working: impl Fn(&u64) -> bool,
        election_timeout: Duration,
    ) {
        let me = *context.raft.node_id();
        let leader = context.leader().filter(|leader| *leader != me && context.is_voter(me));
        let observed = Observation {
            leader: leader.map(|leader| (context.term(), leader)),
            is_leader_silent,
            reported_wait,
            was_asked_for_pre_vote: std::mem::take(&mut self.stalls.0.lock().was_asked_for_pre_vote),
            has_working_quorum: context.is_majority(|voter| Some(*voter) != leader && is_working(voter)),
        };

        let limit = MIN_LIMIT.max(election_timeout);
        if let Some(withdrawn) = self.withdrawal.check(observed, limit, election_timeout) {
            tracing::info!(
                "the leader does not respond or does not commit: ignoring it, so that another can be elected"
            );
            self.stalls.0.lock().withdrawn = Some(withdrawn);
        }
    }

    /// The waits for the log, the state and the audit log.
    fn disk_waits(&mut self, context: &Context, others_are_fast: bool) -> [Duration; 3] {
        let disk = &context.metrics.disk;
        let applied = context.applied().unwrap_or_default();
        // One call may apply many entries.
        let applying = disk.apply.current().map(|operation| (operation, applied));
        let state = self.state.check(applying, activity::reads(), &self.stalls);

        // If all disks are slow, requests are slow everywhere, and excluding this node would not
        // help.
        let waited = |wait: &mut LogWait, write| {
            let in_a_row = wait.check(write);
            if others_are_fast { in_a_row } else { wait.write.lasted }
        };
        [waited(&mut self.log, disk.log.current()), state, waited(&mut self.audit, disk.audit.current())]
    }

    /// The commit, leader and inbound waits of a leader. The second is always zero.
    fn leader_waits(&mut self, context: &Context, is_dispensable: bool) -> [Duration; 3] {
        let me = *context.raft.node_id();
        let term = context.term();
        let last = context.log.last().map_or(0, |id| id.index);
        let committed = context.log.committed().map_or(0, |id| id.index);

        // Voters that neither call nor respond are down or partitioned, which says nothing about
        // this node's port.
        let is_reached =
            !is_dispensable || context.is_majority(|voter| *voter == me || self.callers.contains(voter));
        [
            self.commit.check((last > committed).then_some((term, committed))),
            self.leader.check(None),
            self.inbound_wait(is_reached, me),
        ]
    }

    /// The commit, leader and inbound waits of a follower or learner.
    fn follower_waits(
        &mut self,
        context: &Context,
        responses: &BTreeMap<u64, LastResponse>,
    ) -> [Duration; 3] {
        let leader = context.leader();
        let response =
            leader.and_then(|leader| responses.get(&leader)).filter(|response| response.voted_for == leader);
        let responded_at = response.map(|response| response.at);
        let has_responded = std::mem::replace(&mut self.leader_responded_at, responded_at) != responded_at
            && responded_at.is_some();

        // A new member knows no addresses until it has the leader's membership.
        let can_call = context.is_member(*context.raft.node_id());
        let unanswered = self.leader.check((can_call && !has_responded).then_some((0, 0)));

        let response = response.filter(|_| unanswered < MIN_LIMIT);
        self.commit.check(None);
        let is_reached = response.is_none() || leader.is_some_and(|leader| self.callers.contains(&leader));
        let commit = response.map_or(Duration::ZERO, |response| response.waiting);
        [commit, unanswered, self.inbound_wait(is_reached, leader.unwrap_or_default())]
    }

    fn inbound_wait(&mut self, is_reached: bool, leader: u64) -> Duration {
        if is_reached {
            self.callers.clear();
        }
        self.inbound.check((!is_reached).then_some((leader, 0)))
    }
}

/// Sets the metric of each cause, and returns the first stall.
fn report(
    context: &Context,
    waits: impl Iterator<Item = (CauseDescription, Duration)>,
    limit_of: impl Fn(StallCause) -> Duration,
) -> Option<Stall> {
    let mut first = None;
    for ((cause, label, detail), waited) in waits {
        let is_stalled = waited >= limit_of(cause);
        let seconds = if is_stalled { waited.as_secs_f64() } else { 0.0 };
        context.metrics.stalled_seconds.get_or_create(&StallLabels { cause: label }).set(seconds);

        if is_stalled && first.is_none() {
            first =
                Some(Stall { cause: cause.into(), duration_ms: millis(waited), detail: detail.to_owned() });
        }
    }
    first
}

fn log_change(before: Option<&Stall>, now: Option<&Stall>) {
    match (before, now) {
        (before, Some(now)) if before.is_none_or(|before| before.cause != now.cause) => {
            tracing::warn!(waited_ms = now.duration_ms, "this node is stalled: {}", now.detail);
        }
        (Some(before), None) => {
            tracing::info!(waited_ms = before.duration_ms, "this node is no longer stalled");
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[test]
    fn any_progress_restarts_a_wait() {
        let mut wait = Wait::default();
        let checks = [None, None, Some(1), Some(1), Some(1), Some(3), Some(3), None];
        let waited = checks.map(|operation| wait.check(operation.map(|operation| (operation, 0))));
        assert_eq!(waited, [0, 0, 0, 1, 2, 0, 1, 0].map(|ticks| ticks * TICK));
    }

    #[test]
    fn hung_read_counts_against_the_leader_only_if_it_holds_up_a_write() {
        // Returns the longest wait and the one that holds up writes, in ticks.
        let waited = |apply, read: fn(u64) -> u64, has_write: bool| {
            let mut wait = StateWait::default();
            let stalls = Stalls::default();
            let _write = has_write.then(|| stalls.write_waits());
            let check = |tick| {
                // Other writes come and go.
                let _quick = stalls.write_waits();
                wait.check(apply, vec![(1, read(tick))], &stalls)
            };
            let longest = (0..=9).map(check).max().unwrap();
            [longest, wait.for_writes].map(|waited| waited.as_millis() / TICK.as_millis())
        };
        assert_eq!(waited(None, |_| 1, false), [9, 0]);
        assert_eq!(waited(None, |_| 1, true), [9, 9]);
        assert_eq!(waited(None, |tick| tick, true), [0, 0]);
        assert_eq!(waited(Some((1, 1)), |tick| tick, false), [9, 9]);
    }

    #[tokio::test(start_paused = true)]
    async fn yields_without_an_election_become_rarer() {
        let mut backoff = Backoff::default();
        let is_due =
            |backoff: &Backoff, term| backoff.is_due(term, StallCause::LogDisk, MIN_LIMIT, MIN_LIMIT);
        for pause in [2, 4, 8] {
            assert!(is_due(&backoff, 1));
            backoff.record(1, StallCause::LogDisk, Instant::now());
            advance(pause * MIN_LIMIT - TICK).await;
            assert!(!is_due(&backoff, 1) && is_due(&backoff, 2));
            advance(TICK).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn limit_for_commits_doubles_across_terms_and_recovers() {
        let mut backoff = Backoff::default();
        backoff.record(1, StallCause::Commit, Instant::now());
        assert!(!backoff.is_due(3, StallCause::Commit, MIN_LIMIT, MIN_LIMIT));
        assert!(backoff.is_due(3, StallCause::Commit, 2 * MIN_LIMIT, MIN_LIMIT));
        assert!(backoff.is_due(3, StallCause::LogDisk, MIN_LIMIT, MIN_LIMIT));
        advance(COMMIT_BACKOFF_PERIOD).await;
        assert!(backoff.is_due(3, StallCause::Commit, MIN_LIMIT, MIN_LIMIT));
    }

    #[test]
    fn repeated_expiries_of_the_lease_are_one_wait() {
        // The longest wait if the lease is expired at one check in `period`.
        let waited = |period: u32| {
            let mut wait = LeaseWait::default();
            (0..=12).map(|check| wait.check(check % period == 0)).max()
        };
        assert_eq!([1, 2, 4, 5].map(waited), [12, 12, 12, 0].map(|ticks| Some(ticks * TICK)));
    }

    #[test]
    fn slow_writes_in_a_row_are_one_wait() {
        let waited = |checks_per_write: u64| {
            let mut wait = LogWait::default();
            (0..20).map(|check| wait.check(Some(check / checks_per_write))).max()
        };
        assert_eq!([1, 2, 3].map(waited), [0, 1, 19].map(|ticks| Some(ticks * TICK)));
    }
}
