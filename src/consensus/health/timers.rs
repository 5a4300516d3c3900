//! Triggers the leader's heartbeats and the voters' elections, with timeouts that adapt to the
//! round-trip times between nodes. openraft's own timers cannot do this, because their timeouts are
//! fixed at startup, before any round trip has been measured.
//!
//! - The leader sends a heartbeat every `heartbeat_interval_ms`.
//! - A follower that has not heard from the leader for an election timeout starts a pre-vote, and
//!   then an election. The timeout is random, between `election_timeout_min_ms` and
//!   `election_timeout_max_ms`. If the voters are far apart, these two bounds are raised to 8 and
//!   16 times the round-trip time to a quorum.
//! - The voters call the `Confirm` RPC on each other twice a second, to measure the round-trip
//!   times. These calls also keep open the connection that vote requests use (`peers::client`). The
//!   responses include the voters' clocks, which a new leader needs before it can timestamp its
//!   first write.
//!
//! openraft's *leader lease* does not adapt, and always lasts `election_timeout_min_ms`. It has
//! three effects:
//!
//! - After a message from the leader, a voter rejects other candidates for the duration of the
//!   lease.
//! - A leader that has not heard from a quorum for that duration accepts no writes.
//! - A heartbeat or a vote request times out after that duration.
//!
//! The lease must therefore exceed two round trips plus a heartbeat interval. The default lease is
//! long enough if a round trip takes at most 250 ms.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::peer::ConfirmRequest;
use dancu_runtime::background;
use dancu_runtime::config::RaftConfig;
use futures::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{AsyncRuntime, Instant as _, RaftTypeConfig, ServerState};
use parking_lot::Mutex;
use rand::RngExt as _;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::context::Context;
use crate::engine::types::TypeConfig;
use crate::health::stall::{self, Stalls};
use crate::peers::ROUND_TIMEOUT;

/// Minimum election timeout, in round trips. One heartbeat arrives per round trip, and some may be
/// late.
const ROUND_TRIPS: u32 = 8;

/// The interval at which voters call each other, independently of any reads.
const MEASURE_INTERVAL: Duration = Duration::from_millis(500);

/// A learner checks again after this time, unless its Raft state changes sooner.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

/// The tasks that trigger a node's heartbeats and elections. Dropping this value aborts them.
pub struct Timers {
    tasks: Mutex<JoinSet<()>>,
}

impl Timers {
    /// Starts the tasks.
    pub fn start(context: &Arc<Context>, stalls: &Stalls, config: &RaftConfig) -> Self {
        let timeouts = Timeouts::from_config(config);
        let mut tasks = JoinSet::new();
        tasks.spawn(measure_round_trips(context.clone(), timeouts));
        let stall_context = context.clone();
        tasks.spawn(stall::monitor(context.clone(), stalls.clone(), move || {
            timeouts.adapted_to(round_trip(&stall_context)).max
        }));
        tasks.spawn_on(stall::wake_workers(Handle::current()), &background::handle());
        tasks.spawn(Timer { context: context.clone(), stalls: stalls.clone(), timeouts }.run());
        Self { tasks: Mutex::new(tasks) }
    }

    /// Ends the tasks. Once this returns, neither heartbeats nor elections start. Call it before
    /// Raft stops, because Raft reports later requests as errors.
    pub async fn stop(&self) {
        let mut tasks = std::mem::take(&mut *self.tasks.lock());
        tasks.shutdown().await;
    }
}

/// The heartbeat interval, and the minimum and maximum election timeout.
#[derive(Clone, Copy, Debug)]
struct Timeouts {
    heartbeat: Duration,
    min: Duration,
    max: Duration,
}

impl Timeouts {
    fn from_config(config: &RaftConfig) -> Self {
        Self {
            heartbeat: Duration::from_millis(config.heartbeat_interval_ms),
            min: Duration::from_millis(config.election_timeout_min_ms),
            max: Duration::from_millis(config.election_timeout_max_ms),
        }
    }

    /// Adapts the timeouts to a round-trip time, as far as the configuration permits.
    fn adapted_to(self, round_trip: Duration) -> Self {
        let round_trip = round_trip.min(self.min / 2);
        let min = self.min.max(ROUND_TRIPS * round_trip);
        Self { min, max: self.max.max(2 * ROUND_TRIPS * round_trip), ..self }
    }

    /// The election timeout, which lies the fraction `jitter` of the way from the minimum to the
    /// maximum. After an election that produced no leader, or while another candidate holds this
    /// node's vote, the timeout starts at half that value. It then doubles with further attempts,
    /// because a slow disk may need the time.
    fn election_timeout(self, jitter: f64, attempts: Option<u32>) -> Duration {
        let full = self.min + (self.max - self.min).mul_f64(jitter);
        match attempts {
            None => full,
            Some(0 | 1) => full / 2,
            Some(2) => full,
            Some(_) => 2 * full,
        }
    }

    /// True if a leader that has had no response from a quorum for this long must pause its
    /// heartbeats. It may still reach some voters and keep them from electing a leader that does
    /// have a quorum (openraft #2080). Pauses alternate with periods of heartbeats. openraft's
    /// `quorum_loss_probe_interval` is fixed, whereas a pause must outlast the adaptive election
    /// timeout.
    fn must_pause(self, unanswered: Duration) -> bool {
        let beyond = unanswered.saturating_sub(self.max);
        !beyond.is_zero() && (beyond.as_millis() / (2 * self.max).as_millis().max(1)).is_multiple_of(2)
    }

    /// A warning if elections cannot work with this round-trip time and configuration.
    fn problem(self, round_trip: Duration) -> Option<String> {
        (2 * round_trip + self.heartbeat > self.min).then(|| {
            format!(
                "raft.election_timeout_min_ms is {}, and a round trip to another voter takes {} ms: votes and heartbeats \
                 come too late, and the cluster may stay without a leader. Set it to {} or more, on all central nodes",
                self.min.as_millis(),
                round_trip.as_millis(),
                4 * round_trip.as_millis()
            )
        })
    }
}

/// The last message that a voter received.
struct LastMessage {
    /// The time since then.
    quiet: Duration,
    /// True if it came from a leader and not from a candidate.
    from_leader: bool,
}

struct Timer {
    context: Arc<Context>,
    stalls: Stalls,
    timeouts: Timeouts,
}

impl Timer {
    async fn run(self) {
        let mut server = self.context.raft.server_metrics();
        let mut campaign = Campaign::new();
        let mut leads_since = None;
        loop {
            let state = server.borrow_watched().state;
            let pause = match state {
                ServerState::Leader => {
                    let since = *leads_since.get_or_insert_with(Instant::now);
                    self.send_heartbeat(since).await;
                    self.timeouts.heartbeat
                }
                // A removed voter may have to lead until its removal is committed, because no other
                // node may have the last entries.
                ServerState::Learner if !self.may_lead().await => IDLE_INTERVAL,
                ServerState::Follower | ServerState::Candidate | ServerState::Learner => {
                    if leads_since.take().is_some() {
                        campaign = Campaign::new();
                    }
                    self.follow(&mut campaign).await
                }
                ServerState::Shutdown => IDLE_INTERVAL,
            };

            tokio::select! {
                biased;
                () = sleep(pause) => {}
                changed = server.changed() => {
                    if changed.is_err() {
                        return;
                    }
                }
            }
        }
    }

    /// Sends a heartbeat, unless this leader is pausing or yielding.
    async fn send_heartbeat(&self, leads_since: Instant) {
        if self.stalls.is_yielding() {
            return;
        }
        let timeouts = self.timeouts.adapted_to(round_trip(&self.context));
        let since_ack =
            self.context.raft.data_metrics().borrow_watched().last_quorum_acked.map(|at| at.elapsed());
        let unanswered = since_ack.unwrap_or_else(|| leads_since.elapsed());
        if self.context.voters().len() == 1 || !timeouts.must_pause(unanswered) {
            // Fails only when Raft has ended.
            let _sent = self.context.raft.trigger().heartbeat().await;
        }
    }

    /// Starts an election if it is due; returns the time until the next check.
    async fn follow(&self, campaign: &mut Campaign) -> Duration {
        // Before it knows the new cluster's membership, a node that is the only voter it knows of
        // would simply elect itself.
        if !self.context.has_begun() {
            return IDLE_INTERVAL;
        }

        let Some(last_message) = self.last_message(campaign.started).await else { return IDLE_INTERVAL };
        let is_sole_voter = self.context.voters() == BTreeSet::from([*self.context.raft.node_id()]);
        let timeouts = self.timeouts.adapted_to(round_trip(&self.context));
        let remaining = if is_sole_voter {
            campaign.sole_voter_time_left()
        } else {
            campaign.time_left(&last_message, timeouts)
        };
        if !remaining.is_zero() {
            return remaining;
        }

        tracing::info!(
            quiet_ms = last_message.quiet.as_millis(),
            "no message from a leader: starting an election"
        );
        campaign.record_election();
        // Fails only if Raft has stopped. Pre-vote ensures that nothing changes unless a quorum has
        // lost the leader too.
        let _triggered = self.context.raft.trigger().elect(true).await;
        self.timeouts.heartbeat
    }

    /// True if this node is a voter in the committed membership, even if the newest membership
    /// excludes it.
    async fn may_lead(&self) -> bool {
        let (sender, receiver) = oneshot::channel();
        let me = *self.context.raft.node_id();
        let requested = self.context.raft.external_request(move |state| {
            let committed = state.membership_state.committed().membership().clone();
            // This node may be stopping.
            let _ = sender.send(committed.voter_ids().any(|voter| voter == me));
        });
        requested.await.is_ok() && receiver.await.unwrap_or(false)
    }

    /// The last message that this node received as a voter. If there was none, the silence counts
    /// from `started`.
    async fn last_message(&self, started: Instant) -> Option<LastMessage> {
        let (sender, receiver) = oneshot::channel();
        let requested = self.context.raft.external_request(move |state| {
            let quiet = state.vote_last_modified().map(|at| at.elapsed());
            // This node may be stopping.
            let _ = sender.send((quiet, state.vote_ref().committed));
        });
        requested.await.ok()?;
        let (quiet, from_leader) = receiver.await.ok()?;
        Some(LastMessage { quiet: quiet.unwrap_or_else(|| started.elapsed()), from_leader })
    }
}

/// The elections that a node started since the last message from a leader.
struct Campaign {
    started: Instant,
    /// When the last election was started.
    last_election: Option<Instant>,
    attempts: u32,
    /// Where the timeout lies between the minimum and the maximum. It is drawn again for each
    /// election, so that two nodes do not keep starting elections simultaneously.
    jitter: f64,
}

impl Campaign {
    fn new() -> Self {
        Self { started: Instant::now(), last_election: None, attempts: 0, jitter: random_jitter() }
    }

    fn record_election(&mut self) {
        *self = Self {
            last_election: Some(Instant::now()),
            attempts: self.attempts + 1,
            jitter: random_jitter(),
            ..*self
        };
    }

    /// The time until the next election.
    fn time_left(&mut self, last_message: &LastMessage, timeouts: Timeouts) -> Duration {
        let since_election = self.last_election.map(|at| at.elapsed());
        if last_message.from_leader && since_election.is_none_or(|since| last_message.quiet < since) {
            self.last_election = None;
            self.attempts = 0;
            return timeouts.election_timeout(self.jitter, None).saturating_sub(last_message.quiet);
        }
        let since = since_election.map_or(last_message.quiet, |since| since.min(last_message.quiet));
        timeouts.election_timeout(self.jitter, Some(self.attempts)).saturating_sub(since)
    }

    /// The time until the next election on a sole voter: none at first, and a short delay if that
    /// election failed.
    fn sole_voter_time_left(&self) -> Duration {
        const RETRY_DELAY: Duration = Duration::from_millis(250);
        self.last_election.map_or(Duration::ZERO, |at| RETRY_DELAY.saturating_sub(at.elapsed()))
    }
}

/// The time that it takes for a quorum to respond to this node.
fn round_trip(context: &Context) -> Duration {
    quorum_round_trip(context.voters().len(), &context.calls.round_trips())
}

/// The time that it takes for a majority of `voters` to respond, given the round-trip times to the
/// other voters in ascending order. A single distant voter does not affect the result.
fn quorum_round_trip(voters: usize, round_trips: &[Duration]) -> Duration {
    round_trips.iter().copied().take(voters / 2).next_back().unwrap_or_default()
}

/// This thread's random number generator, which a simulation seeds.
pub fn random() -> impl rand::Rng {
    <TypeConfig as RaftTypeConfig>::AsyncRuntime::thread_rng()
}

/// A random number in `0.0..1.0`.
fn random_jitter() -> f64 {
    random().random_range(0.0..1.0)
}

/// Periodically calls `Confirm` on the other voters. The leader does so too, because it runs no
/// ReadIndex rounds while stalled.
async fn measure_round_trips(context: Arc<Context>, timeouts: Timeouts) {
    let mut reported = false;
    loop {
        let me = context.identity.node_id;
        let voters = context.voters();
        let voter_count = voters.len();
        if voters.contains(&me) {
            let others = voters.into_iter().filter(|voter| *voter != me);
            join_all(others.map(|voter| probe_voter(&context, voter))).await;
        }

        let problem = timeouts.problem(quorum_round_trip(voter_count, &context.calls.round_trips()));
        if let Some(problem) = problem.as_ref().filter(|_| !reported) {
            tracing::warn!("{problem}");
        }
        reported = problem.is_some();

        sleep(MEASURE_INTERVAL).await;
    }
}

async fn probe_voter(context: &Context, voter: u64) {
    if let Some(member) = context.find_member(voter)
        && let Ok(Ok(response)) =
            timeout(ROUND_TIMEOUT, context.calls.confirm(&member, ConfirmRequest::default())).await
        && let Some(mark) = &response.state
    {
        context.agreement.compare(&context.raft, voter, mark);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn defaults() -> Timeouts {
        Timeouts::from_config(&RaftConfig::default())
    }

    #[test]
    fn timeouts_grow_with_the_round_trip_time_and_never_shrink() {
        let cases = [(0, 600, 1200), (75, 600, 1200), (100, 800, 1600), (200, 1600, 3200), (900, 2400, 4800)];
        for (round_trip, min, max) in cases {
            let timeouts = defaults().adapted_to(ms(round_trip));
            assert_eq!((timeouts.min, timeouts.max), (ms(min), ms(max)), "{round_trip} ms");
        }
        let slow = RaftConfig { election_timeout_min_ms: 2000, ..RaftConfig::default() };
        assert_eq!(Timeouts::from_config(&slow).adapted_to(ms(40)).min, ms(2000));
    }

    #[test]
    fn one_distant_voter_does_not_delay_elections() {
        let far = [1, 2, 150, 200].map(ms);
        assert_eq!(quorum_round_trip(3, &far[1..3]), ms(2), "of three, one other is enough");
        assert_eq!(quorum_round_trip(3, &far[2..]), ms(150), "the one that is far away waits longer");
        assert_eq!(quorum_round_trip(5, &far), ms(2));
        assert_eq!(quorum_round_trip(5, &far[3..]), ms(200), "what is known");
        assert_eq!(quorum_round_trip(1, &[]), Duration::ZERO);
    }

    #[test]
    fn failed_election_is_repeated_soon_and_then_later() {
        let waits = [None, Some(0), Some(1), Some(2), Some(3), Some(9)]
            .map(|attempts| defaults().election_timeout(0.5, attempts));
        assert_eq!(waits, [900, 450, 450, 900, 1800, 1800].map(ms));
    }

    #[test]
    fn leader_without_a_majority_pauses_its_heartbeats() {
        let silent =
            [0, 1200, 1300, 3500, 3700, 5900, 6100].map(|unanswered| defaults().must_pause(ms(unanswered)));
        assert_eq!(silent, [false, false, true, true, false, false, true]);
    }

    #[test]
    fn unusable_settings_are_reported_with_the_reason() {
        for round_trip in [0, 1, 50, 200, 250] {
            assert_eq!(defaults().problem(ms(round_trip)), None, "{round_trip} ms");
        }
        let problem = defaults().problem(ms(300)).expect("an answer comes after the lease of a leader");
        for part in ["raft.election_timeout_min_ms is 600", "300 ms", "Set it to 1200 or more"] {
            assert!(problem.contains(part), "`{part}` is missing in: {problem}");
        }
        let short =
            RaftConfig { heartbeat_interval_ms: 50, election_timeout_min_ms: 150, ..RaftConfig::default() };
        assert!(Timeouts::from_config(&short).problem(ms(60)).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn follower_counts_from_the_last_message_of_its_leader() {
        let heard = |quiet| LastMessage { quiet: ms(quiet), from_leader: true };
        let mut campaign = Campaign { jitter: 0.0, ..Campaign::new() };
        assert_eq!(campaign.time_left(&heard(100), defaults()), ms(500));
        campaign.record_election();
        campaign.jitter = 0.0;
        tokio::time::advance(ms(200)).await;
        assert_eq!(campaign.time_left(&heard(800), defaults()), ms(100), "asked again when nobody won");
        assert_eq!(campaign.time_left(&heard(50), defaults()), ms(550), "the leader is there after all");
        assert_eq!(campaign.attempts, 0);
    }
}
