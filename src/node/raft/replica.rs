//! The parts of a node in a cluster: its stores, its Raft instance, and the path of a write and a read.

use std::ops::Deref;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::store::{Command, LogId, Reply, Vote};
use dancu_runtime::config::{NodeConfig, RaftConfig};
use dancu_runtime::machine;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::Tls;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{Config, SnapshotPolicy};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::audit::Audit;
use crate::raft::acquaintances::Acquaintances;
use crate::raft::agreement::Agreement;
use crate::raft::archiving::{self, Archiving};
use crate::raft::barrier::Barrier;
use crate::raft::catching_up::CatchingUp;
use crate::raft::contact::{self, Contact};
use crate::raft::context::{Context, Parts};
use crate::raft::error::{Error, ProposeError};
use crate::raft::fault::{self, Fault};
use crate::raft::fencing::{self, ContactTime};
use crate::raft::history::HeardCommit;
use crate::raft::leadership::AdvertisedCommit;
use crate::raft::levels::{self, Levels};
use crate::raft::log_storage::LogStorage;
use crate::raft::node::StartError;
use crate::raft::peer::channel::Me;
use crate::raft::peer::client::PeerCalls;
use crate::raft::peer::network::NetworkFactory;
use crate::raft::peer::progress::Receiving;
use crate::raft::peer::server::Installing;
use crate::raft::presence::Presence;
use crate::raft::proposer::Proposer;
use crate::raft::read_index::ATTEMPT;
use crate::raft::stall::Stalls;
use crate::raft::state_machine::StateMachine;
use crate::raft::timers::Timers;
use crate::raft::types::Raft;
use crate::raft::{
    age, audit_sync, identify, leader, receipts, retention, scrub, status, stores, trimming, voter_change,
};
use crate::receipt::Keyring;
use crate::storage::data_dir::Identity;
use crate::storage::error::StorageError;
use crate::storage::incarnations::Incarnations;
use crate::storage::lineage;

/// The interval at which a node confirms its age when no read does. Keeps the age of bounded-stale answers low.
const REFRESH: Duration = Duration::from_millis(500);

/// Pause before a write is retried, unless there is a new leader sooner.
const PAUSE: Duration = Duration::from_millis(50);

/// Time limit for Raft to stop.
const STOP: Duration = Duration::from_secs(5);

/// The retry delay that an overloaded node returns.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// Locks for operations that must not run twice at a time.
#[derive(Default)]
pub struct Turns {
    /// Adding a node, or changing its address.
    pub adding: tokio::sync::Mutex<()>,
    /// Fetching the other nodes' audit logs.
    pub fetching: tokio::sync::Mutex<()>,
    /// Having the cluster accept this node's receipt key.
    pub agreeing: tokio::sync::Mutex<()>,
    /// Proposing an entry for its time.
    pub moving_time: tokio::sync::Mutex<()>,
}

/// The running replica.
pub struct Replica {
    /// This node's identity.
    pub identity: Identity,
    /// Its description from the configuration.
    pub member: Member,
    context: Context,
    /// The read barrier.
    pub barrier: Barrier,
    /// The audit log; `None` when auditing is off.
    pub audit: Option<Arc<Audit>>,
    /// The keys for signing receipts; `None` without an audit log, which receipts refer to.
    pub receipts: Option<Arc<Keyring>>,
    /// The backup written by this node, if any.
    pub archiving: Option<Archiving>,
    /// The progress of a snapshot being received.
    pub receiving: Receiving,
    /// Locked while a snapshot is handed over to Raft.
    pub installing: Installing,
    /// The result of this node's contact with the voters.
    pub contact: Contact,
    /// How long leaders have confirmed this node.
    pub contact_time: ContactTime,
    /// Locks for operations that run one at a time.
    pub turns: Turns,
    /// Cancelled before Raft stops, so that callers stop waiting: openraft reports unanswered calls as errors.
    pub stopping: CancellationToken,
    /// The write queue, used while this node leads.
    pub proposer: Proposer,
    /// This node's settings and offers for raising the cluster's level.
    pub levels: Levels,
    /// Heartbeats and elections.
    pub timers: Timers,
    /// Set once agencies may be served: see `recovery::gate`.
    pub is_open: OnceLock<()>,
}

impl Deref for Replica {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}

impl Replica {
    /// Opens the stores and starts Raft. Must run on a tokio runtime.
    ///
    /// # Errors
    /// When a store cannot be opened, or openraft refuses its content.
    pub async fn open(
        config: &NodeConfig,
        identity: Identity,
        member: Member,
        metrics: Arc<Metrics>,
        tls: Option<Arc<Tls>>,
    ) -> Result<Arc<Self>, StartError> {
        let (folder, cluster_id) = (config.data_dir.clone(), identity.cluster_id.clone());
        let incarnations = machine::blocking(move || Incarnations::open(&folder, &cluster_id)).await;
        let acquaintances = Arc::new(Acquaintances::new(incarnations.map_err(StorageError::from)??));
        let (log, state) = stores::open(config, &metrics).await?;
        scrub::check_known_damage(config, &log, &state).await?;
        let archiving = Archiving::new(config, &identity, log.purged().map_or(0, |id| id.index + 1))?;
        let lineage = Arc::new(lineage::read(&config.data_dir)?);
        let signer = stores::signer(&identity, &lineage);
        let audit = stores::open_audit(config, &signer, &metrics).await?;
        let receipts = match audit {
            Some(_) => receipts::open(config, &signer).await,
            None => None,
        };
        let me = Me { lineage, acquaintances: Some(acquaintances.clone()), ..Me::new(identity.clone(), tls) };
        let fault = Fault::default();
        let parts = Parts {
            agreement: Agreement::new(identity.node_id, state.clone(), fault.clone()),
            log,
            state,
            calls: Arc::new(PeerCalls::new(me)),
            acquaintances,
            fault,
            heard: HeardCommit::default(),
            advertised: AdvertisedCommit::default(),
            catching_up: CatchingUp::default(),
            stalls: Stalls::default(),
            metrics,
        };
        let context = Context {
            raft: start_raft(&config.raft, &identity, &parts).await.map_err(StartError::Replica)?,
            parts,
        };
        let stopping = CancellationToken::new();
        let replica = Arc::new(Self {
            identity,
            member,
            timers: Timers::start(&context, &config.raft),
            barrier: Barrier::start(context.clone()),
            audit,
            receipts,
            archiving,
            receiving: Receiving::default(),
            installing: Installing::default(),
            contact: Contact::default(),
            contact_time: ContactTime::default(),
            turns: Turns::default(),
            levels: Levels::new(config),
            proposer: Proposer::start(&context, config.raft.clone(), stopping.clone()),
            stopping,
            is_open: OnceLock::new(),
            context,
        });
        replica.start_tasks(config);
        Ok(replica)
    }

    /// Starts the replica's background tasks; they end with the replica.
    fn start_tasks(self: &Arc<Self>, config: &NodeConfig) {
        tokio::spawn(supervise(Arc::downgrade(self), self.fault.clone()));
        identify::start(self);
        retention::start(self, config.history.retention_ms);
        trimming::start(self, config);
        archiving::start(self);
        scrub::start(self, config);
        voter_change::start(self);
        levels::start(self);
        audit_sync::start(self, &config.audit);
        receipts::start(self);
        contact::start(self, config.known_peers.as_deref());
        fencing::start(self);
    }

    /// Checks that this node may answer calls.
    ///
    /// # Errors
    /// [`Error::Fault`] after a fault was declared, [`Error::Removed`] after the other nodes reported the removal.
    pub fn in_service(&self) -> Result<(), Error> {
        match self.fault.what() {
            Some(what) => Err(Error::Fault(what)),
            None if self.contact.is_removed() => Err(Error::Removed),
            None => Ok(()),
        }
    }

    /// Checks that a client should wait for this node.
    ///
    /// # Errors
    /// [`Error::NotReady`] while its disk is stalled and other nodes can serve.
    pub(super) fn is_responsive(&self) -> Result<(), Error> {
        self.stalls.refusal().map_or(Ok(()), |why| Err(Error::NotReady(why)))
    }

    /// Flushes the state in memory to disk, so that a following snapshot blocks `apply` only briefly. A disk failure also shows
    /// in that snapshot.
    pub async fn flush(&self) {
        let state = self.state.clone();
        if let Ok(Err(error)) = machine::blocking(move || state.flush()).await {
            tracing::warn!(%error, "the state could not be written before a snapshot");
        }
    }

    /// The identity used in signatures: it has the id of the first cluster of the register.
    pub fn signs_as(&self) -> Identity {
        stores::signer(&self.identity, &self.calls.me().lineage)
    }

    /// True if this node considers itself the leader.
    pub fn leads(&self) -> bool {
        leader::current(&self.raft) == Some(self.identity.node_id)
    }

    /// The leader, if it is another node.
    pub fn other_leader(&self) -> Option<Member> {
        let id = leader::current(&self.raft).filter(|id| *id != self.identity.node_id)?;
        leader::member(&self.raft, id)
    }

    /// Proposes a command on this node. Leader only.
    ///
    /// # Errors
    /// See [`ProposeError`].
    pub async fn propose(&self, command: Command, deadline: Instant) -> Result<Reply, ProposeError> {
        if let Some(what) = self.fault.what() {
            return Err(ProposeError::Stopped(what));
        }
        if let Some(why) = self.agreement.doubt(&self.raft) {
            return Err(ProposeError::InDoubt(why));
        }
        self.proposer.submit(command, deadline).await
    }

    /// Applies a command through this node or another leader, and returns the state machine's reply.
    ///
    /// Retries with the same request id until `deadline`. An attempt with an unknown outcome may have been applied; the request
    /// table then returns its reply to the next attempt.
    ///
    /// # Errors
    /// [`Error::NoQuorum`] when the deadline passes; its text says whether the write may still take effect.
    /// [`Error::ClusterState`] while the cluster has a node of an earlier version that does not support such a write.
    pub async fn write(&self, command: Command, deadline: Instant) -> Result<Reply, Error> {
        self.level_allows(&command, deadline).await?;
        let (mut doubt, mut in_question) = (None, None);
        loop {
            if let Err(fault) = self.in_service().and_then(|()| self.is_responsive()) {
                return Err(if doubt.is_some() { out_of_time(doubt) } else { fault });
            }
            match self.attempt(&command, deadline).await {
                Ok(reply) => return Ok(reply),
                Err(ProposeError::Overloaded) if doubt.is_none() => {
                    return Err(Error::Overloaded { retry_after: RETRY_AFTER });
                }
                // A former leader may have appended it.
                Err(ProposeError::TooNew) if doubt.is_none() => return Err(too_new()),
                Err(ProposeError::Stopped(why)) if doubt.is_none() => return Err(Error::NotReady(why)),
                Err(ProposeError::Stopped(_)) => return Err(out_of_time(doubt)),
                Err(ProposeError::Unknown(why)) => doubt = Some(why),
                // A majority may decide soon which state is right.
                Err(ProposeError::InDoubt(why)) => in_question = Some(why),
                Err(ProposeError::NotLeader(_) | ProposeError::Overloaded | ProposeError::TooNew) => {}
            }
            if Instant::now() + PAUSE >= deadline {
                return Err(match (doubt, in_question) {
                    (None, Some(why)) => Error::NoQuorum(format!("{why}. Nothing of this write was applied")),
                    (doubt, in_question) => out_of_time(in_question.or(doubt)),
                });
            }
            leader::changed(&self.raft, PAUSE).await;
        }
    }

    async fn attempt(&self, command: &Command, deadline: Instant) -> Result<Reply, ProposeError> {
        let Some(id) = leader::current(&self.raft) else { return Err(ProposeError::NotLeader(None)) };
        let done = async {
            if id == self.identity.node_id {
                return self.propose(command.clone(), deadline).await;
            }
            let member = leader::member(&self.raft, id).ok_or(ProposeError::NotLeader(None))?;
            self.metrics.forwards_total.inc();
            let left = deadline.saturating_duration_since(Instant::now());
            // The call's own timeout is slightly later than `deadline`, too late to report what it means for the write.
            let forwarded = self.calls.forward(&member, command.clone(), left);
            let late = || ProposeError::Unknown("the leader did not answer in time".to_owned());
            tokio::time::timeout_at(deadline, forwarded).await.unwrap_or_else(|_| Err(late()))
        };
        // A replaced leader may never answer; its successor will.
        tokio::select! {
            biased;
            result = done => result,
            () = leader::lost(&self.raft, id) => Err(ProposeError::Unknown("the leader changed".to_owned())),
        }
    }

    /// The entry that a read of the node `from`, which has the vote `vote`, must wait for, if this node leads and a majority
    /// confirms it in time. The entry is committed.
    pub async fn read_index(&self, from: u64, vote: Option<&Vote>) -> Option<LogId> {
        self.in_service().ok()?;
        let standing = self.standing()?;
        let me = self.identity.node_id;
        let two = |voter: &u64| *voter == me || *voter == from;
        if standing.is_confirmed_by(vote) && leader::is_majority(&self.raft, two) {
            return Some(standing.read_id());
        }
        self.metrics.read_index_served_total.inc();
        let passed = self.barrier.pass(Instant::now() + ATTEMPT).await;
        if passed { self.state.last_applied() } else { None }
    }

    /// Milliseconds since the leader last confirmed this node; `u32::MAX` when never.
    pub fn staleness_bound_ms(&self) -> u32 {
        self.barrier.age().map_or(u32::MAX, age::in_ms)
    }

    /// Stops Raft and the log. Everything acknowledged is on disk.
    pub async fn stop(&self) {
        self.stopping.cancel();
        self.timers.stop().await;
        self.barrier.stop().await;
        // In its own task: if openraft's wait is cancelled, its next check whether it is running panics.
        let raft = self.raft.clone();
        let stopping = tokio::spawn(async move { raft.shutdown().await });
        match tokio::time::timeout(STOP, stopping).await {
            Ok(Ok(Ok(()))) => {}
            Ok(Ok(Err(error))) => tracing::warn!(%error, "Raft did not stop cleanly"),
            Ok(Err(error)) => tracing::warn!(%error, "Raft did not stop cleanly"),
            Err(_) => tracing::warn!("Raft did not stop in time: its disk may hang"),
        }
        let (log, audit) = (self.log.clone(), self.audit.clone());
        let close = move || {
            log.close();
            audit.inspect(|audit| audit.close());
        };
        drop(machine::blocking(close).await);
    }
}

fn too_new() -> Error {
    Error::ClusterState(
        "the leader runs an earlier version, which does not support all of this write. Nothing was changed. Upgrade that node, or move \
         the leader with `dancu cluster transfer`"
            .to_owned(),
    )
}

fn out_of_time(doubt: Option<String>) -> Error {
    Error::NoQuorum(match doubt {
        Some(why) => {
            format!(
                "{why}; the write may still take effect: retry it with the same request_id to learn its outcome"
            )
        }
        None => "no leader could be reached; nothing was applied, a retry is safe".to_owned(),
    })
}

async fn start_raft(config: &RaftConfig, identity: &Identity, parts: &Parts) -> Result<Raft, String> {
    let config = openraft_config(config, identity).map_err(|e| e.to_string())?;
    let Parts { log, state, agreement, metrics, .. } = parts;
    let machine = StateMachine::new(state.clone(), log.durable(), agreement.clone(), metrics.clone());
    let network = NetworkFactory(parts.clone());
    Raft::new(identity.node_id, Arc::new(config), network, LogStorage::new(log.clone()), machine)
        .await
        .map_err(|fatal| format!("Raft did not start: {fatal}"))
}

fn openraft_config(config: &RaftConfig, identity: &Identity) -> Result<Config, openraft::ConfigError> {
    // `timers` sends heartbeats and starts elections. openraft uses these values only for the leader lease, which is its
    // `election_timeout_max`, and for the time limits of votes and heartbeats: the longest that it accepts.
    let lease = config.election_timeout_min_ms;
    Config {
        cluster_name: identity.cluster_id.clone(),
        enable_tick: false,
        heartbeat_interval: lease - 2,
        election_timeout_min: lease - 1,
        election_timeout_max: lease,
        max_payload_entries: 1024,
        max_append_entries: Some(4096),
        replication_lag_threshold: config.keep_entries.max(1000),
        // `trimming` decides both.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        api_channel_size: Some(8192),
        backoff: "50ms 100ms 200ms ..1s".to_owned(),
        enable_pre_vote: Some(true),
        // By default a restarted leader would serve reads that lack entries which it acknowledged (openraft #1511).
        enable_leader_restore: Some(false),
        ..Config::default()
    }
    .validate()
}

/// The replica after a pause; `None` once it has ended, and with it the task that asks.
pub async fn after(replica: &Weak<Replica>, pause: Duration) -> Option<Arc<Replica>> {
    tokio::time::sleep(pause).await;
    replica.upgrade()
}

/// While the replica exists: confirms its age, updates its metrics, and declares a fault when Raft has ended.
async fn supervise(replica: Weak<Replica>, fault: Fault) {
    let mut tick = tokio::time::interval(REFRESH);
    tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let (mut known, mut presence) = (None, Presence::default());
    loop {
        tokio::select! {
            _ = tick.tick() => {}
            _ = fault.declared() => {}
        }
        let Some(replica) = replica.upgrade() else { return };
        if replica.fault.is_declared() {
            replica.metrics.storage_failed.set(1);
            replica.metrics.set_raft(leader::term(&replica.raft), false, &[]);
            // It must not vote either, because its acknowledgements cannot be trusted.
            replica.stop().await;
            return;
        }
        if let Err(fatal) = &replica.raft.metrics().borrow_watched().running_state {
            if replica.stopping.is_cancelled() {
                return;
            }
            // The log has the first error; openraft may have received a consequence of it.
            replica.fault.declare(replica.log.failed().unwrap_or_else(|| fault::reason(fatal)));
            continue;
        }
        status::publish(&replica);
        // Also reports it.
        let _open = replica.agreement.doubt(&replica.raft);
        let leads = leader::current(&replica.raft);
        if leads.is_some() && leads != known {
            replica.metrics.leader_changes_total.inc();
            let name = leads.and_then(|id| leader::member(&replica.raft, id)).map(|member| member.name);
            tracing::info!(node_id = leads, name, term = leader::term(&replica.raft), "a new leader");
            known = leads;
        }
        presence.look(&replica);
        let barrier = replica.barrier.clone();
        drop(replica);
        // Joins the read rounds: an idle node causes two a second, a busy one none.
        tokio::select! {
            _ = barrier.pass(Instant::now() + REFRESH) => {}
            _ = fault.declared() => {}
        }
    }
}
