//! The snapshots that this node supplies to others.
//!
//! Only a leader begins a transfer, when openraft asks it to. Once the receiver has accepted the
//! offer, the transfer belongs to this node and not to its leadership: it continues under later
//! leaders, and after a restart. The next leader has different files, so it would have to start
//! over. See `receiving` for the other side.
//!
//! A transfer ends without success if the receiver rejects it or has been silent for a day, or when
//! `trimming` gives it up. A transfer that this node begins later replaces it.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::store::Vote;
use dancu_runtime::{background, machine};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::state::{Delivery, Snapshot, StateStore};
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};
use tonic::Status;

use super::Replication;
use crate::context::Context;
use crate::peers::channel::{self, BULK_KEEP_ALIVE, To};
use crate::replication::snapshot::{Transfer, pace_for};

/// How long a node that has just started waits for Raft to report the members.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(5);

/// The transfers in progress, by receiver. Cheap to clone.
#[derive(Clone, Default)]
pub struct Supplier(Arc<Mutex<BTreeMap<u64, RunningTransfer>>>);

struct RunningTransfer {
    /// Expires when the transfer ends.
    snapshot: Weak<Snapshot>,
    /// Locked while a transfer to this receiver runs, so that its successor waits for its end.
    turn: Arc<tokio::sync::Mutex<()>>,
    _give_up_on_drop: DropGuard,
}

impl Supplier {
    /// The receivers of the transfers in progress, with their snapshots.
    pub fn deliveries(&self) -> Vec<(u64, Arc<Snapshot>)> {
        let transfers = self.0.lock();
        transfers.iter().filter_map(|(to, transfer)| Some((*to, transfer.snapshot.upgrade()?))).collect()
    }

    /// Registers a transfer, and gives up the previous one to the same receiver. Returns a token that
    /// is cancelled when this one is given up, and the receiver's [turn](RunningTransfer::turn).
    fn register(&self, transfer: &Transfer) -> (CancellationToken, Arc<tokio::sync::Mutex<()>>) {
        let mut transfers = self.0.lock();
        let turn = transfers.get(&transfer.to).map(|previous| previous.turn.clone()).unwrap_or_default();
        let given_up = CancellationToken::new();
        let running = RunningTransfer {
            snapshot: Arc::downgrade(&transfer.snapshot),
            turn: turn.clone(),
            _give_up_on_drop: given_up.clone().drop_guard(),
        };
        transfers.insert(transfer.to, running);
        (given_up, turn)
    }

    pub fn give_up(&self, to: u64) {
        self.0.lock().remove(&to);
    }
}

/// Sends a snapshot, and returns the receiver's vote once it is installed. Dropping the future does
/// not end the transfer.
pub async fn send(replication: &Replication, to: &Member, delivery: Delivery) -> Result<Vote, Status> {
    let sending = spawn(replication, to, delivery, Origin::New)?;
    sending.await.unwrap_or_else(|error| Err(Status::internal(error.to_string())))
}

/// Continues the transfers that were in progress when this node stopped.
pub async fn resume(context: &Context, replication: &Replication) {
    for delivery in context.state.deliveries() {
        // Raft reports the members shortly after its start.
        let wait = context.raft.wait(Some(MEMBERS_TIMEOUT));
        let reported =
            wait.metrics(|metrics| metrics.membership_config.log_id().is_some(), "the members").await;
        let member = reported
            .ok()
            .and_then(|reported| reported.membership_config.membership().get_node(&delivery.to).cloned());

        let sending = member.map(|member| spawn(replication, &member, delivery.clone(), Origin::Restart));
        if !matches!(sending, Some(Ok(_))) {
            update_record(&context.state, &delivery, StateStore::end_delivery).await;
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    New,
    Restart,
}

fn spawn(
    replication: &Replication,
    to: &Member,
    delivery: Delivery,
    origin: Origin,
) -> Result<JoinHandle<Result<Vote, Status>>, Status> {
    // A connection's tasks run on the runtime on which it is created.
    let runtime = background::handle();
    let _background = runtime.enter();
    let client = channel::client(replication.calls.me(), To::member(delivery.to, to), BULK_KEEP_ALIVE);
    let transfer = Transfer {
        to: delivery.to,
        client: client.map_err(|error| Status::unavailable(error.to_string()))?,
        vote: delivery.vote,
        snapshot: Arc::new(delivery.snapshot.clone()),
        fault: replication.fault.clone(),
        metrics: replication.metrics.clone(),
        pace: pace_for(delivery.to, &replication.state),
    };

    let (given_up, turn) = replication.supplier.register(&transfer);
    let state = replication.state.clone();
    let delivering = async move {
        let _turn = turn.lock().await;
        let result = deliver(&transfer, &delivery, origin, &state, &given_up).await;
        update_record(&state, &delivery, StateStore::end_delivery).await;
        result
    };

    // When this node stops, the record stays for its next start.
    let delivering = replication.stopping.clone().run_until_cancelled_owned(delivering);
    let stopped = || Err(Status::unavailable("this node is stopping"));
    Ok(runtime.spawn(async move { delivering.await.unwrap_or_else(stopped) }))
}

/// Runs a transfer until it ends or is given up.
async fn deliver(
    transfer: &Transfer,
    delivery: &Delivery,
    origin: Origin,
    state: &StateStore,
    given_up: &CancellationToken,
) -> Result<Vote, Status> {
    let cancelled = || Status::unavailable("the transfer was given up");
    let mut have = None;
    if origin == Origin::New {
        // No snapshot is kept for a node that is down. openraft retries, with the newest one.
        have = Some(given_up.run_until_cancelled(transfer.offer()).await.ok_or_else(cancelled)??);
        // Not cancelled, or the record could be written after its removal.
        update_record(state, delivery, StateStore::begin_delivery).await;
    }
    given_up.run_until_cancelled(transfer.run_from(have)).await.ok_or_else(cancelled)?
}

/// Updates the stored record of a transfer. After a failure, the transfer only starts over at the
/// next restart, or keeps its snapshot until then.
async fn update_record(
    state: &StateStore,
    delivery: &Delivery,
    update: fn(&StateStore, &Delivery) -> Result<(), StorageError>,
) {
    let state = state.clone();
    let delivery = delivery.clone();
    if let Ok(Err(error)) = machine::blocking(move || update(&state, &delivery)).await {
        tracing::warn!(%error, "the record of a snapshot transfer could not be updated");
    }
}
