//! A node that belongs to a cluster: its stores, its Raft instance, its background tasks, and the write path.

use std::ops::Deref;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use dancu_messages::Message;
use dancu_proto::cluster::Member;
use dancu_proto::error::reject;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, LogId, Reply, Vote, reply};
use dancu_runtime::config::{NodeConfig, RaftConfig};
use dancu_runtime::machine;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::Tls;
use dancu_runtime::trace::{self, Stage};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{Config, SnapshotPolicy};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::raft::agreement::Agreement;
use crate::raft::barrier::Barrier;
use crate::raft::bulk::credit::Credit;
use crate::raft::bulk::followers::Followers;
use crate::raft::contact::{self, Contact};
use crate::raft::context::{Context, Parts};
use crate::raft::error::{Error, ProposeError};
use crate::raft::fault::{self, Fault};
use crate::raft::history::ReceivedCommit;
use crate::raft::leadership::AdvertisedCommit;
use crate::raft::levels::{self, Levels};
use crate::raft::log_storage::LogStorage;
use crate::raft::node::StartError;
use crate::raft::peer::channel::Me;
use crate::raft::peer::client::PeerCalls;
use crate::raft::peer::commit_piggyback::ReadIndexes;
use crate::raft::peer::compression::Compressor;
use crate::raft::peer::forward::Class;
use crate::raft::peer::network::NetworkFactory;
use crate::raft::peer::receiving::Receiving;
use crate::raft::peer::supplier::{self, Supplier};
use crate::raft::peer_incarnations::PeerIncarnations;
use crate::raft::presence::Presence;
use crate::raft::proposer::{Proposer, Submission};
use crate::raft::read_index::ROUND_TIMEOUT;
use crate::raft::stall::Stalls;
use crate::raft::state_machine::StateMachine;
use crate::raft::timers::Timers;
use crate::raft::trust::Trust;
use crate::raft::types::Raft;
use crate::raft::{age, identify, leader, readiness, status, stores, trimming, voter_change};
use crate::tasks::archiving::{self, Archiving};
use crate::tasks::audit_backlog::Backlogs;
use crate::tasks::audit_fetch::Transfers;
use crate::tasks::audit_health::Health;
use crate::tasks::audit_segments::{self, supply::Supplied};
use crate::tasks::draining::Draining;
use crate::tasks::fencing::{self, FormerVoters};
use crate::tasks::{audit_sync, encryption, expiry, memory, receipts, retention, scrub};
use dancu_store::audit::Audit;
use dancu_store::receipt::Keyring;
use dancu_store::storage::data_dir::Identity;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::incarnations::Incarnations;
use dancu_store::storage::lineage;

/// The interval at which an idle node runs a ReadIndex round, which keeps the staleness bound of its reads low.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);

/// Delay before a write is retried. A new leader ends the delay early.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Timeout for Raft to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The retry delay that an overloaded node returns.
pub(super) const RETRY_AFTER: Duration = Duration::from_millis(100);

/// Locks that serialize operations which must not run concurrently.
#[derive(Default)]
pub struct Locks {
    /// Adding or removing a node, or changing its address.
    pub adding: tokio::sync::Mutex<()>,
    /// Registering this node's receipt key with the cluster.
    pub agreeing: tokio::sync::Mutex<()>,
    /// Proposing a no-op entry to advance the log's time.
    pub advancing_time: tokio::sync::Mutex<()>,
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
    /// For how long this node stays ready without a quorum.
    pub(super) grace: Duration,
    /// The audit log; `None` when auditing is off.
    pub audit: Option<Arc<Audit>>,
    /// The transfers of other nodes' audit logs to this node.
    pub(crate) transfers: Transfers,
    /// How far the copying of audit logs is behind.
    pub(crate) backlogs: Backlogs,
    /// The problems of the audit logs on this node.
    pub(crate) audit_health: Health,
    /// The segment of the audit trail that an operator is sending.
    pub(crate) supplied: Supplied,
    /// Whether this node is about to be removed.
    pub(crate) draining: Draining,
    /// The keys for signing receipts; `None` without an audit log, which receipts refer to.
    pub receipts: Option<Arc<Keyring>>,
    /// The backup written by this node, if any.
    pub archiving: Option<Archiving>,
    /// The progress of a snapshot being received.
    pub receiving: Receiving,
    /// The result of this node's contact with the voters.
    pub contact: Contact,
    /// The voters of the replaced cluster that are still running.
    pub(crate) former_voters: FormerVoters,
    /// Locks for operations that run one at a time.
    pub locks: Locks,
    /// The write queue, used while this node is the leader.
    pub proposer: Proposer,
    /// This node's settings for raising the cluster version.
    pub levels: Levels,
    /// Heartbeats and elections.
    pub timers: Timers,
    /// How much of the data directory is encrypted.
    pub encryption: encryption::Progress,
    /// Set once agencies may be served: see `recovery::gate`.
    pub is_open: OnceLock<()>,
    /// The state of the checks on other nodes.
    pub(crate) trust: Trust,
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
    /// If a store cannot be opened, or openraft rejects its content.
    pub async fn open(
        config: &NodeConfig,
        identity: Identity,
        member: Member,
        metrics: Arc<Metrics>,
        tls: Option<Arc<Tls>>,
    ) -> Result<Arc<Self>, StartError> {
        let (dir, cluster_id) = (config.data_dir.clone(), identity.cluster_id.clone());
        let incarnations = machine::blocking(move || Incarnations::open(&dir, &cluster_id)).await;
        let incarnations = Arc::new(PeerIncarnations::new(incarnations.map_err(StorageError::from)??));
        let (log, state) = stores::open(config, &metrics).await?;
        scrub::check_known_damage(config, &log, &state).await?;
        let archiving = Archiving::new(config, &identity, log.purged().map_or(0, |id| id.index + 1))?;
        let lineage = Arc::new(lineage::read(&config.data_dir)?);
        let signer = stores::signer(&identity, &lineage);
        let audit = stores::open_audit(config, &signer, &metrics, state.files()).await?;
        let receipts =
            if audit.is_some() { receipts::open(config, &signer, state.files()).await } else { None };
        let me = Me { lineage, acquaintances: Some(incarnations.clone()), ..Me::new(identity.clone(), tls) };
        let receiving = Receiving::open(&state).await?;
        let fault = Fault::default();
        let parts = Parts {
            agreement: Agreement::new(identity.node_id, state.clone(), fault.clone()),
            log,
            state,
            calls: Arc::new(PeerCalls::new(me)),
            incarnations,
            fault,
            heard: ReceivedCommit::default(),
            advertised: AdvertisedCommit::default(),
            read_indexes: ReadIndexes::default(),
            supplier: Supplier::default(),
            purge_upto: watch::Sender::default(),
            credit: Credit::default(),
            followers: Followers::new(config.raft.min_bulk_kb_per_second << 10),
            compressor: Compressor::default(),
            stalls: Stalls::default(),
            stopping: CancellationToken::new(),
            metrics,
        };
        let context = Context {
            raft: start_raft(&config.raft, &identity, &parts).await.map_err(StartError::Replica)?,
            parts,
        };
        supplier::resume(&context).await;
        let replica = Arc::new(Self {
            identity,
            member,
            timers: Timers::start(&context, &config.raft),
            barrier: Barrier::start(context.clone()),
            grace: readiness::grace(&config.raft),
            audit,
            transfers: Transfers::default(),
            backlogs: Backlogs::default(),
            audit_health: Health::default(),
            supplied: Supplied::default(),
            draining: Draining::default(),
            receipts,
            archiving,
            receiving,
            contact: Contact::default(),
            former_voters: FormerVoters::default(),
            locks: Locks::default(),
            levels: Levels::new(config),
            proposer: Proposer::start(&context, config.raft.clone(), context.stopping.clone()),
            encryption: encryption::Progress::default(),
            is_open: OnceLock::new(),
            trust: Trust::new(config),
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
        crate::tasks::indexes::start(self);
        trimming::start(self, config);
        archiving::start(self);
        scrub::start(self, config);
        memory::start(self);
        encryption::start(self, config);
        voter_change::start(self);
        levels::start(self);
        audit_sync::start(self, &config.audit);
        audit_segments::start(self, config);
        expiry::start(self, config.storage.closed_retention_days);
        receipts::start(self);
        contact::start(self, config.known_peers.as_deref());
        fencing::start(self);
    }

    /// Checks that this node may serve requests.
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

    /// Checks that this node is responsive enough for a client to wait for it.
    ///
    /// # Errors
    /// [`Error::NotReady`] while its disk is stalled and other nodes can serve.
    pub(super) fn is_responsive(&self) -> Result<(), Error> {
        self.stalls.refusal().map_or(Ok(()), |why| Err(Error::NotReady(why)))
    }

    /// Flushes the state's memtables to disk, so that a subsequent snapshot blocks `apply` only briefly. A disk failure is only
    /// logged here, because that snapshot will report it too.
    pub async fn flush(&self) {
        let state = self.state.clone();
        if let Ok(Err(error)) = machine::blocking(move || state.flush()).await {
            tracing::warn!(%error, "the state could not be written before a snapshot");
        }
    }

    /// The identity used in signatures, which carries the id of the first cluster in the lineage.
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
        self.propose_encoded(command.into(), deadline).await
    }

    /// Like [`Replica::propose`], for a command that is already encoded.
    pub(super) async fn propose_encoded(
        &self,
        mut command: Submission,
        deadline: Instant,
    ) -> Result<Reply, ProposeError> {
        if let Some(what) = self.fault.what() {
            return Err(ProposeError::Stopped(what));
        }
        if let Some(why) = self.agreement.unresolved_divergence(&self.raft) {
            return Err(ProposeError::InDoubt(why));
        }
        if dancu_domain::level::is_read_only(self.state.level())
            && !command.command().writes().is_empty()
            && let Some(blocked) = Box::pin(self.raise_for_write(deadline)).await?
        {
            return Ok(blocked);
        }
        self.proposer.submit_encoded(command, deadline).await
    }

    /// Submits a command to the leader, which may be this node, and returns the state machine's reply.
    ///
    /// Retries with the same request id until `deadline`. An attempt with an unknown outcome may have been applied; the request
    /// table then returns its reply to the next attempt.
    ///
    /// # Errors
    /// [`Error::NoQuorum`] if the deadline passes, or at once if this node has long been cut off; the message says whether the write may still take effect.
    /// [`Error::ClusterState`] while the cluster has a node of an earlier version that does not support such a write.
    pub async fn write(&self, command: Command, deadline: Instant) -> Result<Reply, Error> {
        self.submit(&mut command.into(), deadline).await
    }

    /// Like [`Replica::write`], for a caller that still needs the command afterwards.
    pub(crate) async fn submit(&self, command: &mut Submission, deadline: Instant) -> Result<Reply, Error> {
        // Rejected writes are recorded in this node's own audit log.
        if !matches!(command.command().op, Some(Op::AuditCheckpoint(_))) {
            self.check_not_draining()?;
        }
        self.reaches_a_leader()?;
        self.level_allows(command.command(), deadline).await?;
        let (mut unknown, mut divergence) = (None, None);
        loop {
            if let Err(fault) = self.in_service().and_then(|()| self.is_responsive()) {
                return Err(if unknown.is_some() { timeout_error(unknown) } else { fault });
            }
            match self.attempt(command, deadline).await {
                Ok(reply) => return Ok(reply),
                Err(ProposeError::Overloaded) if unknown.is_none() && command.may_shed => {
                    return Err(Error::Overloaded { retry_after: RETRY_AFTER });
                }
                // Only final if no earlier attempt has an unknown outcome, because a former leader may have appended the command.
                Err(ProposeError::TooNew) if unknown.is_none() => return Err(too_new()),
                Err(ProposeError::Stopped(why)) if unknown.is_none() => return Err(Error::NotReady(why)),
                Err(ProposeError::Denied(why)) if unknown.is_none() => return Ok(denied(why)),
                Err(ProposeError::Stopped(_) | ProposeError::Denied(_)) => {
                    return Err(timeout_error(unknown));
                }
                Err(ProposeError::Unknown(why)) => unknown = Some(why),
                // A quorum may resolve the divergence soon.
                Err(ProposeError::InDoubt(why)) => divergence = Some(why),
                Err(ProposeError::NotLeader(_) | ProposeError::Overloaded | ProposeError::TooNew) => {}
            }
            // A write that has been sent keeps its deadline, because giving up would leave its outcome unknown.
            let is_hopeless = unknown.is_none() && self.reaches_a_leader().is_err();
            if is_hopeless || Instant::now() + RETRY_DELAY >= deadline {
                return Err(match (unknown, divergence) {
                    (None, Some(why)) => not_applied(&why),
                    (unknown, divergence) => timeout_error(divergence.or(unknown)),
                });
            }
            let _stage = trace::enter(Stage::LeaderWait);
            leader::changed(&self.raft, RETRY_DELAY).await;
        }
    }

    /// Forwards a command to the leader. A leader of release 0.3.0 rejects the sender as an unknown field. It keeps no audit
    /// records of writes, so it gets the command again without the sender.
    async fn forward(
        &self,
        leader: &Member,
        command: &mut Submission,
        deadline: Instant,
    ) -> Result<Reply, ProposeError> {
        let left = || deadline.saturating_duration_since(Instant::now());
        let class = if command.credit.is_some() { Class::Bulk } else { Class::Interactive };
        match self.calls.forward_encoded(leader, class, command.encoded().clone(), left()).await {
            Err(ProposeError::TooNew) if command.command().sender.is_some() => {
                let without = Command { sender: None, ..command.command().clone() };
                self.calls.forward(leader, &without, left()).await
            }
            result => result,
        }
    }

    async fn attempt(&self, command: &mut Submission, deadline: Instant) -> Result<Reply, ProposeError> {
        let Some(id) = leader::current(&self.raft) else { return Err(ProposeError::NotLeader(None)) };
        let done = async {
            if id == self.identity.node_id {
                return self.propose_encoded(command.for_attempt(), deadline).await;
            }
            let member = leader::member(&self.raft, id).ok_or(ProposeError::NotLeader(None))?;
            self.metrics.forwards_total.inc();
            let _stage = trace::enter(Stage::Forwarding);
            // The call's own timeout fires slightly after `deadline`, too late to tell the client what it means for the write.
            let forwarded = self.forward(&member, command, deadline);
            let late = || ProposeError::Unknown("the leader did not respond in time".to_owned());
            tokio::time::timeout_at(deadline, forwarded).await.unwrap_or_else(|_| Err(late()))
        };
        // A deposed leader may never respond, so give up and retry with its successor.
        tokio::select! {
            biased;
            result = done => result,
            () = leader::lost(&self.raft, id) => Err(ProposeError::Unknown("the leader changed".to_owned())),
        }
    }

    /// Returns the committed entry that a read on the node `from`, which holds `vote`, must wait for. `None` unless this node is
    /// the leader and a quorum confirms that in time.
    pub async fn read_index(&self, from: u64, vote: Option<&Vote>) -> Option<LogId> {
        self.in_service().ok()?;
        let claim = self.leader_claim()?;
        let me = self.identity.node_id;
        let two = |voter: &u64| *voter == me || *voter == from;
        if claim.is_confirmed_by(vote) && leader::is_majority(&self.raft, two) {
            return Some(claim.read_id());
        }
        self.metrics.read_index_served_total.inc();
        let passed = self.barrier.pass(Instant::now() + ROUND_TIMEOUT).await;
        if passed { self.state.last_applied() } else { None }
    }

    /// An upper bound on the age of the local state in milliseconds; `u32::MAX` before the first ReadIndex round.
    pub fn staleness_bound_ms(&self) -> u32 {
        self.barrier.age().map_or(u32::MAX, age::in_ms)
    }

    /// Stops Raft and the log. Everything acknowledged is on disk.
    pub async fn stop(&self) {
        self.stopping.cancel();
        self.timers.stop().await;
        self.barrier.stop().await;
        match tokio::time::timeout(STOP_TIMEOUT, self.raft.try_shutdown()).await {
            Ok(Ok(())) => {}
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

/// The reply to a command that this node may not forward. Like the one for an exhausted share, it becomes a referral.
fn denied(why: String) -> Reply {
    let rejection = reject(ErrorReason::NotReady, "", Message::verbatim(why));
    Reply { reply: Some(reply::Reply::Rejected(rejection)), revision: 0 }
}

fn too_new() -> Error {
    Error::ClusterState(
        "the leader runs an earlier version, which does not support all of this write. Nothing was changed. Upgrade that node, or move \
         the leader with `dancu cluster transfer`"
            .to_owned(),
    )
}

pub(super) fn not_applied(why: &str) -> Error {
    Error::NoQuorum(format!("{why}. Nothing of this write was applied"))
}

/// The error of a write that was given up. `unknown` says why it may still take effect, if it may.
pub(super) fn timeout_error(unknown: Option<String>) -> Error {
    Error::NoQuorum(match unknown {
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
    // `election_timeout_max`, and as the timeouts of votes and heartbeats. Those are set as high as its validation allows.
    let lease = config.election_timeout_min_ms;
    Config {
        cluster_name: identity.cluster_id.clone(),
        enable_tick: false,
        enable_elect: false,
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
        backoff: Some("50ms 100ms 200ms ..1s".to_owned()),
        enable_pre_vote: Some(true),
        // By default a restarted leader would start an election without a pre-vote, and so depose its successor.
        enable_leader_restore: Some(false),
        ..Config::default()
    }
    .validate()
}

/// Sleeps, then returns the replica. `None` means that the replica has been dropped and the calling task should end.
pub async fn upgrade_after(replica: &Weak<Replica>, pause: Duration) -> Option<Arc<Replica>> {
    tokio::time::sleep(pause).await;
    replica.upgrade()
}

/// Runs as long as the replica exists. Refreshes its staleness bound, updates its metrics, and declares a fault if Raft has
/// stopped.
async fn supervise(replica: Weak<Replica>, fault: Fault) {
    let mut tick = tokio::time::interval(REFRESH_INTERVAL);
    tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let (mut known, mut presence, mut declared) = (None, Presence::default(), Weak::new());
    loop {
        tokio::select! {
            _ = tick.tick() => {}
            _ = fault.declared() => {}
        }
        let Some(replica) = replica.upgrade() else { return };
        if replica.fault.is_declared() {
            replica.metrics.storage_failed.set(1);
            replica.metrics.set_raft(leader::term(&replica.raft), false, &[]);
            // The node must not vote either, because its acknowledgments cannot be trusted.
            replica.stop().await;
            return;
        }
        if let Err(fatal) = &replica.raft.metrics().borrow_watched().running_state {
            if replica.stopping.is_cancelled() {
                return;
            }
            // Prefer the log store's error, which is the root cause. openraft may only have seen a consequence of it.
            replica.fault.declare(replica.log.failed().unwrap_or_else(|| fault::reason(fatal)));
            continue;
        }
        status::publish(&replica);
        let policies = replica.state.view().policies().clone();
        if !std::mem::replace(&mut declared, Arc::downgrade(&policies)).ptr_eq(&declared) {
            status::declare_agencies(&replica.metrics, &policies);
        }
        // Called for its side effect: it logs a divergence that stays unresolved.
        let _open = replica.agreement.unresolved_divergence(&replica.raft);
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
        // This shares the ReadIndex rounds of reads, so it adds two rounds a second on an idle node and none on a busy one.
        tokio::select! {
            _ = barrier.pass(Instant::now() + REFRESH_INTERVAL) => {}
            _ = fault.declared() => {}
        }
    }
}
