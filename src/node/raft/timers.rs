//! Heartbeats of a leader and elections of voters. openraft has both, but with fixed timeouts, while the round trip between
//! nodes is known only after they have communicated. So this module triggers them.
//!
//! ```text
//! leader     a heartbeat each heartbeat_interval_ms
//! follower   no message from the leader for T -> pre-vote -> vote       T: random in election_timeout_min_ms..max_ms,
//! voters     call Confirm on each other twice a second                   but at least 8..16 round trips to a majority
//! ```
//!
//! The Confirm calls also keep the connection for votes open (`peer::client`), and give a new leader the voters' clocks before
//! its first write.
//!
//! openraft's lease stays fixed: for `election_timeout_min_ms` after a message from the leader, a voter refuses other
//! candidates, and a leader without responses from a majority for that long accepts no writes. It is also the time limit for a
//! heartbeat or a vote. It must be longer than two round trips and a heartbeat, which the default is up to round trips of 250
//! ms.

use std::collections::BTreeSet;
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

use crate::raft::context::{Context, Parts};
use crate::raft::read_index::ATTEMPT;
use crate::raft::types::{Raft, TypeConfig};
use crate::raft::{leader, stall};

/// Minimum timeout of a follower in round trips: one heartbeat arrives per round trip, and some may be late.
const ROUND_TRIPS: u32 = 8;

/// The interval at which voters call each other if nothing else does.
const MEASURED: Duration = Duration::from_millis(500);

/// A node that does not vote checks again after this time, unless its state changes sooner.
const IDLE: Duration = Duration::from_secs(1);

/// The tasks for a node's heartbeats and elections. They end with it.
pub struct Timers {
    tasks: Mutex<JoinSet<()>>,
}

impl Timers {
    /// Starts the tasks.
    pub fn start(context: &Context, config: &RaftConfig) -> Self {
        let limits = Limits::of(config);
        let mut tasks = JoinSet::new();
        tasks.spawn(measure(context.clone(), limits));
        let parts = context.clone();
        tasks.spawn(stall::monitor(context.clone(), move || limits.at(round_trip(&parts)).most));
        tasks.spawn_on(stall::wake_workers(Handle::current()), &background::handle());
        tasks.spawn(Timer { context: context.clone(), limits }.run());
        Self { tasks: Mutex::new(tasks) }
    }

    /// Ends the tasks. Once this returns, neither heartbeats nor elections start. Call it before Raft stops, because Raft
    /// reports later requests as errors.
    pub async fn stop(&self) {
        let mut tasks = std::mem::take(&mut *self.tasks.lock());
        tasks.shutdown().await;
    }
}

/// The configured limits.
#[derive(Clone, Copy, Debug)]
struct Limits {
    heartbeat: Duration,
    least: Duration,
    most: Duration,
}

impl Limits {
    fn of(config: &RaftConfig) -> Self {
        Self {
            heartbeat: Duration::from_millis(config.heartbeat_interval_ms),
            least: Duration::from_millis(config.election_timeout_min_ms),
            most: Duration::from_millis(config.election_timeout_max_ms),
        }
    }

    /// The limits adapted to a round trip, as far as the configuration permits.
    fn at(self, round_trip: Duration) -> Self {
        let round_trip = round_trip.min(self.least / 2);
        let least = self.least.max(ROUND_TRIPS * round_trip);
        Self { least, most: self.most.max(2 * ROUND_TRIPS * round_trip), ..self }
    }

    /// The timeout: `share` of the way from the minimum to the maximum. After an election without a leader, or while another
    /// candidate has this node's vote, it is half of that and then doubles with each try, because a slow disk may need the
    /// time.
    fn wait(self, share: f64, tries: Option<u32>) -> Duration {
        let whole = self.least + (self.most - self.least).mul_f64(share);
        match tries {
            None => whole,
            Some(0 | 1) => whole / 2,
            Some(2) => whole,
            Some(_) => 2 * whole,
        }
    }

    /// True if a leader must pause its heartbeats after no majority has answered for this long. It may still reach some voters
    /// and prevent them from electing a leader that has a majority (openraft #2080). Pauses and attempts alternate.
    fn is_silent(self, unanswered: Duration) -> bool {
        let beyond = unanswered.saturating_sub(self.most);
        !beyond.is_zero() && (beyond.as_millis() / (2 * self.most).as_millis().max(1)).is_multiple_of(2)
    }

    /// The reason why elections cannot work with this round trip and configuration.
    fn problem(self, round_trip: Duration) -> Option<String> {
        (2 * round_trip + self.heartbeat > self.least).then(|| {
            format!(
                "raft.election_timeout_min_ms is {}, and a round trip to another voter takes {} ms: votes and heartbeats \
                 come too late, and the cluster may stay without a leader. Set it to {} or more, on all central nodes",
                self.least.as_millis(),
                round_trip.as_millis(),
                4 * round_trip.as_millis()
            )
        })
    }
}

/// The last message that a voter received.
struct Heard {
    /// The time since then.
    quiet: Duration,
    /// True if it came from a leader and not from a candidate.
    of_leader: bool,
}

struct Timer {
    context: Context,
    limits: Limits,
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
                    self.beat(since).await;
                    self.limits.heartbeat
                }
                // Until the removal of a voter is committed, it may have to lead: perhaps no other node has the last entries.
                ServerState::Learner if !self.may_lead().await => IDLE,
                ServerState::Follower | ServerState::Candidate | ServerState::Learner => {
                    if leads_since.take().is_some() {
                        campaign = Campaign::new();
                    }
                    self.follow(&mut campaign).await
                }
                ServerState::Shutdown => IDLE,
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

    /// Sends a heartbeat, unless this leader pauses or yields.
    async fn beat(&self, leads_since: Instant) {
        if self.context.stalls.is_yielding() {
            return;
        }
        let limits = self.limits.at(round_trip(&self.context));
        let answered =
            self.context.raft.data_metrics().borrow_watched().last_quorum_acked.map(|at| at.elapsed());
        let unanswered = answered.unwrap_or_else(|| leads_since.elapsed());
        if leader::voters(&self.context.raft).len() == 1 || !limits.is_silent(unanswered) {
            // Fails only when Raft has ended.
            let _sent = self.context.raft.trigger().heartbeat().await;
        }
    }

    /// Starts an election if it is due; returns the time until the next check.
    async fn follow(&self, campaign: &mut Campaign) -> Duration {
        // The only known voter would elect itself without asking any other node.
        if !self.context.has_begun() {
            return IDLE;
        }
        let Some(heard) = self.heard(campaign.begun).await else { return IDLE };
        let alone = leader::voters(&self.context.raft) == BTreeSet::from([*self.context.raft.node_id()]);
        let limits = self.limits.at(round_trip(&self.context));
        let left = if alone { campaign.only_voter_left() } else { campaign.left(&heard, limits) };
        if !left.is_zero() {
            return left;
        }
        tracing::info!(quiet_ms = heard.quiet.as_millis(), "no message from a leader: starting an election");
        campaign.ask();
        // Fails only when Raft has ended. With a pre-vote, so nothing changes unless a majority misses the leader too.
        let _asked = self.context.raft.trigger().elect(true).await;
        self.limits.heartbeat
    }

    /// True for a voter of the committed membership, even if the newest one lacks it.
    async fn may_lead(&self) -> bool {
        let (tell, told) = oneshot::channel();
        let me = *self.context.raft.node_id();
        let asked = self.context.raft.external_request(move |state| {
            let committed = state.membership_state.committed().membership().clone();
            // This node may be stopping.
            let _ = tell.send(committed.voter_ids().any(|voter| voter == me));
        });
        asked.await.is_ok() && told.await.unwrap_or(false)
    }

    /// The last message that this node received as a voter; the time since `begun` if there was none.
    async fn heard(&self, begun: Instant) -> Option<Heard> {
        let (tell, told) = oneshot::channel();
        let asked = self.context.raft.external_request(move |state| {
            let quiet = state.vote_last_modified().map(|at| at.elapsed());
            // This node may be stopping.
            let _ = tell.send((quiet, state.vote_ref().committed));
        });
        asked.await.ok()?;
        let (quiet, of_leader) = told.await.ok()?;
        Some(Heard { quiet: quiet.unwrap_or_else(|| begun.elapsed()), of_leader })
    }
}

/// The elections that a node started since the last message from a leader.
struct Campaign {
    begun: Instant,
    /// The time of the last one.
    asked: Option<Instant>,
    tries: u32,
    /// The position of the timeout between minimum and maximum. Random each time, so that two nodes do not keep starting
    /// elections simultaneously.
    share: f64,
}

impl Campaign {
    fn new() -> Self {
        Self { begun: Instant::now(), asked: None, tries: 0, share: draw() }
    }

    fn ask(&mut self) {
        *self = Self { asked: Some(Instant::now()), tries: self.tries + 1, share: draw(), ..*self };
    }

    /// The time until the next election.
    fn left(&mut self, heard: &Heard, limits: Limits) -> Duration {
        let asked = self.asked.map(|asked| asked.elapsed());
        if heard.of_leader && asked.is_none_or(|asked| heard.quiet < asked) {
            (self.asked, self.tries) = (None, 0);
            return limits.wait(self.share, None).saturating_sub(heard.quiet);
        }
        let since = asked.map_or(heard.quiet, |asked| asked.min(heard.quiet));
        limits.wait(self.share, Some(self.tries)).saturating_sub(since)
    }

    /// The same for the only voter: at once, and soon again if it does not lead then.
    fn only_voter_left(&self) -> Duration {
        const AGAIN: Duration = Duration::from_millis(250);
        self.asked.map_or(Duration::ZERO, |asked| AGAIN.saturating_sub(asked.elapsed()))
    }
}

/// The time in which a majority of the voters answers this node.
fn round_trip(context: &Context) -> Duration {
    majority_answers_in(leader::voters(&context.raft).len(), &context.calls.round_trips())
}

/// The time in which a majority of this many voters answers, from the round trips to the others, the shortest first. A single
/// distant voter does not delay the answer.
fn majority_answers_in(voters: usize, round_trips: &[Duration]) -> Duration {
    round_trips.iter().copied().take(voters / 2).next_back().unwrap_or_default()
}

/// The random numbers of this thread; a simulation seeds them.
pub(super) fn random() -> impl rand::Rng {
    <TypeConfig as RaftTypeConfig>::AsyncRuntime::thread_rng()
}

/// A random number from 0 to below 1.
fn draw() -> f64 {
    random().random_range(0.0..1.0)
}

/// Calls the other voters repeatedly. A leader does so too, because it runs no read rounds while it is stalled.
async fn measure(context: Context, limits: Limits) {
    let Context { raft, parts } = context;
    let mut reported = false;
    loop {
        let me = *raft.node_id();
        let others = leader::voters(&raft);
        let voters = others.len();
        if others.contains(&me) {
            let others = others.into_iter().filter(|voter| *voter != me);
            join_all(others.map(|voter| ask(&raft, &parts, voter))).await;
        }
        let problem = limits.problem(majority_answers_in(voters, &parts.calls.round_trips()));
        if let Some(problem) = problem.as_ref().filter(|_| !reported) {
            tracing::warn!("{problem}");
        }
        reported = problem.is_some();
        sleep(MEASURED).await;
    }
}

async fn ask(raft: &Raft, parts: &Parts, voter: u64) {
    if let Some(member) = leader::member(raft, voter)
        && let Ok(Ok(answer)) =
            timeout(ATTEMPT, parts.calls.confirm(&member, ConfirmRequest::default())).await
        && let Some(mark) = &answer.state
    {
        parts.agreement.compare(raft, voter, mark);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn usual() -> Limits {
        Limits::of(&RaftConfig::default())
    }

    #[test]
    fn timeouts_grow_with_the_round_trip_time_and_never_shrink() {
        let cases = [(0, 600, 1200), (75, 600, 1200), (100, 800, 1600), (200, 1600, 3200), (900, 2400, 4800)];
        for (round_trip, least, most) in cases {
            let limits = usual().at(ms(round_trip));
            assert_eq!((limits.least, limits.most), (ms(least), ms(most)), "{round_trip} ms");
        }
        let slow = RaftConfig { election_timeout_min_ms: 2000, ..RaftConfig::default() };
        assert_eq!(Limits::of(&slow).at(ms(40)).least, ms(2000));
    }

    #[test]
    fn one_distant_voter_does_not_delay_elections() {
        let far = [1, 2, 150, 200].map(ms);
        assert_eq!(majority_answers_in(3, &far[1..3]), ms(2), "of three, one other is enough");
        assert_eq!(majority_answers_in(3, &far[2..]), ms(150), "the one that is far away waits longer");
        assert_eq!(majority_answers_in(5, &far), ms(2));
        assert_eq!(majority_answers_in(5, &far[3..]), ms(200), "what is known");
        assert_eq!(majority_answers_in(1, &[]), Duration::ZERO);
    }

    #[test]
    fn failed_election_is_repeated_soon_and_then_later() {
        let waits = [None, Some(0), Some(1), Some(2), Some(3), Some(9)].map(|tries| usual().wait(0.5, tries));
        assert_eq!(waits, [900, 450, 450, 900, 1800, 1800].map(ms));
    }

    #[test]
    fn leader_without_a_majority_pauses_its_heartbeats() {
        let silent =
            [0, 1200, 1300, 3500, 3700, 5900, 6100].map(|unanswered| usual().is_silent(ms(unanswered)));
        assert_eq!(silent, [false, false, true, true, false, false, true]);
    }

    #[test]
    fn unusable_settings_are_reported_with_the_reason() {
        for round_trip in [0, 1, 50, 200, 250] {
            assert_eq!(usual().problem(ms(round_trip)), None, "{round_trip} ms");
        }
        let problem = usual().problem(ms(300)).expect("an answer comes after the lease of a leader");
        for part in ["raft.election_timeout_min_ms is 600", "300 ms", "Set it to 1200 or more"] {
            assert!(problem.contains(part), "`{part}` is missing in: {problem}");
        }
        let short =
            RaftConfig { heartbeat_interval_ms: 50, election_timeout_min_ms: 150, ..RaftConfig::default() };
        assert!(Limits::of(&short).problem(ms(60)).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn follower_counts_from_the_last_message_of_its_leader() {
        let heard = |quiet| Heard { quiet: ms(quiet), of_leader: true };
        let mut campaign = Campaign { share: 0.0, ..Campaign::new() };
        assert_eq!(campaign.left(&heard(100), usual()), ms(500));
        campaign.ask();
        campaign.share = 0.0;
        tokio::time::advance(ms(200)).await;
        assert_eq!(campaign.left(&heard(800), usual()), ms(100), "asked again when nobody won");
        assert_eq!(campaign.left(&heard(50), usual()), ms(550), "the leader is there after all");
        assert_eq!(campaign.tries, 0);
    }
}
