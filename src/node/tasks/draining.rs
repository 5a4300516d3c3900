//! Drains a node before its removal, so that the audit trail keeps every read that the node has answered.
//!
//! 1. The leader calls `Peer.Drain`. The node pauses its audit log, and can therefore answer no more reads. It signs the log, and
//!    returns the final sizes of all logs that it has.
//! 2. The voters fetch records as they always do (see `audit_fetch`).
//! 3. The leader repeats the call until a majority of the remaining voters has everything, and then removes the node.
//!
//! If the calls stop, the node serves again, but only once a quorum has confirmed that it is still a member.
//!
//! Removing a node that cannot be drained needs force if it is known to have uncopied records, or may still be answering reads. It
//! answers none if its machine refuses the connection, or if it runs with an empty data directory. See `salvage` for its records.

#[cfg(test)]
mod tests;

use std::io::ErrorKind;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_proto::cluster::{Member, RemoveNodeRequest, RemoveNodeResponse};
use dancu_proto::peer::ListAuditLogsResponse;
use dancu_proto::store::AuditLogExtent;
use dancu_store::audit::Audit;
use dancu_store::storage::ranges::Ranges;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Status};

use crate::tasks::audit_calls;
use crate::tasks::audit_copies::{self, unavailable};
use crate::tasks::audit_listing::Listing;
use crate::tasks::audit_sync;
use crate::tasks::audit_trail::AuditTrail;
use dancu_consensus::Error;
use dancu_consensus::peers::channel::To;
use dancu_consensus::peers::client::adopt;

/// How long after the leader's last call a node considers its removal abandoned.
const ABANDONED_AFTER: Duration = Duration::from_secs(30);

/// Timeout for the node to respond, and how long a request with `poll` or `force` waits for the copies.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Timeout for a step that may fail without failing the removal.
const STEP_TIMEOUT: Duration = Duration::from_secs(1);

/// The pause between two comparisons of the copies.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Whether this node is being drained.
#[derive(Default)]
pub struct Draining {
    /// The time of the leader's last call. Locked while the node stops or resumes serving.
    requested: Mutex<Option<Instant>>,
    /// True while `requested` is set. Requests read this without the lock.
    is_active: AtomicBool,
}

impl Draining {
    pub(crate) fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Acquire)
    }
}

/// Handles `Peer.Drain`.
///
/// # Errors
/// `UNAVAILABLE` if this node's audit log cannot be read.
pub async fn stop_serving(trail: &AuditTrail) -> Result<Listing, Status> {
    let Some(audit) = &trail.audit else { return Ok(Listing::default()) };
    let log = audit.log().map_err(unavailable)?;
    let accepted = {
        let mut requested = trail.draining.requested.lock();
        if requested.replace(Instant::now()).is_none() {
            tracing::info!("this node stops serving, because it is about to be removed");
        }
        trail.draining.is_active.store(true, Ordering::Release);
        log.set_paused(true)
    };
    if let Some(durable) = log.durable(accepted) {
        // A record that cannot become durable belongs to a response that is never sent.
        drop(durable.await);
    }
    if let Err(error) = audit_sync::checkpoint(&trail.consensus, audit, Instant::now() + STEP_TIMEOUT).await {
        tracing::debug!(%error, "signing the last checkpoint failed; it will be retried");
    }
    audit_copies::list(trail).await
}

/// Serves again if this node's removal was abandoned.
pub(super) async fn resume_if_abandoned(trail: &AuditTrail, audit: &Audit) {
    let is_abandoned =
        |requested: Option<Instant>| requested.is_some_and(|at| at.elapsed() > ABANDONED_AFTER);
    let requested = *trail.draining.requested.lock();
    if !is_abandoned(requested) || trail.consensus.reader.pass(Instant::now() + STEP_TIMEOUT).await.is_err() {
        return;
    }
    let mut requested = trail.draining.requested.lock();
    if let (true, Ok(log)) = (is_abandoned(*requested), audit.log()) {
        tracing::info!("this node serves again, because its removal was abandoned");
        *requested = None;
        log.set_paused(false);
        trail.draining.is_active.store(false, Ordering::Release);
    }
}

/// The audit logs on each voter that remains. A voter that does not respond has none.
pub(super) struct Copies(Vec<Listing>);

impl Copies {
    pub(super) async fn list(trail: &AuditTrail, leaving: u64) -> Self {
        let voters = trail.consensus.others().filter(|(it, is_voter)| *is_voter && it.node_id != leaving);
        let listing = voters.map(|(voter, _)| async move {
            timeout(STEP_TIMEOUT, audit_calls::list(&trail.consensus.calls, &voter, STEP_TIMEOUT))
                .await
                .map(|it| it.map(Listing))
        });
        let (others, own) = tokio::join!(join_all(listing), timeout(STEP_TIMEOUT, audit_copies::list(trail)));
        Self(
            others
                .into_iter()
                .chain([own])
                .map(|logs| logs.ok().and_then(Result::ok).unwrap_or_default())
                .collect(),
        )
    }

    fn of_log(&self, node_id: u64) -> impl Iterator<Item = &AuditLogExtent> {
        self.0.iter().filter_map(move |listing| listing.log(node_id))
    }

    /// The number of records that a node is known to have written, from its committed checkpoint or from any voter.
    pub(super) fn known_size(&self, trail: &AuditTrail, node_id: u64) -> Result<u64, Error> {
        let signed = trail.consensus.state.audit_checkpoint(node_id)?.map_or(0, |checkpoint| checkpoint.size);
        Ok(self.of_log(node_id).map(|copy| copy.known).fold(signed, u64::max))
    }

    pub(super) fn majority(&self) -> usize {
        self.0.len() / 2 + 1
    }

    /// Like [`Copies::lacking`], for the first `size` records of one log.
    pub(super) fn lacking_of_log(&self, node_id: u64, size: u64, holders: usize) -> u64 {
        let logs = vec![AuditLogExtent { node_id, size, ..AuditLogExtent::default() }];
        self.lacking(&Listing(ListAuditLogsResponse { logs, missing: Vec::new() }), holders)
    }

    /// The number of the listed records that fewer than `holders` voters have. Those that a voter has deleted as expired count as held.
    fn lacking(&self, listing: &Listing, holders: usize) -> u64 {
        let lacking = |node_id: u64| {
            // The records that at least none, one, two and so on of the voters have.
            let mut held_by = vec![Ranges::default(); holders + 1];
            held_by[0] = (0..u64::MAX).into();
            for voter in &self.0 {
                let held = Ranges::from(0..voter.log(node_id).map_or(0, |copy| copy.size))
                    .without(&voter.missing(node_id));
                for count in (1..=holders).rev() {
                    held_by[count] = held_by[count - 1].clone().within(&held).with(&held_by[count]);
                }
            }
            listing.held(node_id).without(&held_by[holders]).count()
        };
        listing.0.logs.iter().map(|log| lacking(log.node_id)).fold(0, u64::saturating_add)
    }
}

impl AuditTrail {
    /// Checks that this node is not being drained.
    ///
    /// # Errors
    /// [`Error::NotReady`], or [`Error::Removed`] once the removal is complete.
    pub(crate) fn check_not_draining(&self) -> Result<(), Error> {
        if !self.draining.is_active() {
            return Ok(());
        }
        self.consensus.in_service()?;
        Err(Error::NotReady("it is being drained by `dancu cluster remove`".to_owned()))
    }

    /// Drains a member, as the leader. The member may be removed unless the result has pending records.
    ///
    /// # Errors
    /// [`Error::ClusterState`] if the removal needs force.
    pub(crate) async fn drain(
        &self,
        member: &Member,
        request: RemoveNodeRequest,
    ) -> Result<RemoveNodeResponse, Error> {
        let drained = RemoveNodeResponse { drained: true, ..RemoveNodeResponse::default() };
        if defect::has(Defect::UndrainedRemoval) {
            return Ok(drained);
        }
        if self.audit.is_none() {
            return Ok(RemoveNodeResponse::default());
        }
        let begun = Instant::now();
        loop {
            let logs = match timeout(TIMEOUT, audit_calls::drain(&self.consensus.calls, member)).await {
                Ok(Ok(listed)) if !listed.logs.is_empty() => Listing(listed),
                outcome => {
                    return self
                        .without_draining(member, request.force, outcome.ok().map(|it| it.map(drop)))
                        .await;
                }
            };
            let copies = Copies::list(self, member.node_id).await;
            let pending_audit_records = copies.lacking(&logs, copies.majority());
            let is_late = begun.elapsed() >= TIMEOUT;
            // The last checkpoint travels with the next fetch. Without it, the backup could not prove the last records.
            let signed = self
                .consensus
                .state
                .audit_checkpoint(member.node_id)?
                .map_or(0, |checkpoint| checkpoint.size);
            let is_signed =
                copies.of_log(member.node_id).map(|copy| copy.signed).max().unwrap_or(0) >= signed;
            if pending_audit_records == 0 && (is_signed || is_late) {
                return Ok(drained);
            }
            if is_late && request.force {
                let lost_audit_records = copies.lacking(&logs, 1);
                return Ok(RemoveNodeResponse {
                    lost_audit_records,
                    drained: lost_audit_records == 0,
                    ..drained
                });
            }
            if is_late && request.poll {
                return Ok(RemoveNodeResponse { pending_audit_records, ..RemoveNodeResponse::default() });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Decides on the removal of a member that could not be drained. `response` is `None` after a timeout, and `Ok` if the
    /// member has auditing turned off. It may still have a log from before.
    async fn without_draining(
        &self,
        member: &Member,
        force: bool,
        response: Option<Result<(), Status>>,
    ) -> Result<RemoveNodeResponse, Error> {
        let (Member { node_id, name, peer_address, .. }, me) = (member, self.consensus.calls.me());
        let address = me.addresses.of(*node_id).unwrap_or_else(|| peer_address.clone());
        let (copies, described, connected) = tokio::join!(
            Copies::list(self, *node_id),
            timeout(STEP_TIMEOUT, adopt(me, To { id: 0, name: Some(name), address: &address }, "")),
            timeout(STEP_TIMEOUT, TcpStream::connect(&address)),
        );
        let is_empty = matches!(described, Ok(Ok(it)) if it.cluster_id.is_empty());
        let is_down = matches!(connected, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused);
        let lost = copies.lacking_of_log(*node_id, copies.known_size(self, *node_id)?, 1);
        if force || ((is_down || is_empty || matches!(response, Some(Ok(())))) && lost == 0) {
            return Ok(RemoveNodeResponse { lost_audit_records: lost, ..RemoveNodeResponse::default() });
        }
        let why = match response {
            _ if is_empty => "its data directory is empty; is its disk mounted?".to_owned(),
            _ if is_down => "it is not running".to_owned(),
            Some(Ok(())) => "its setting `audit.enabled` is false".to_owned(),
            Some(Err(status)) if status.code() == Code::Unimplemented => {
                "it runs an earlier release".to_owned()
            }
            Some(Err(status)) => status.message().to_owned(),
            None => "it does not respond".to_owned(),
        };
        Err(Error::ClusterState(format!(
            "{name} was not removed, because its audit log cannot be drained ({why}). The audit trail would lose {lost} known \
             records, and those of all reads that it has served since the voters last reached it. Bring it back and retry, or \
             use --force. If its disk is readable, `dancu audit salvage` then recovers the records"
        )))
    }
}
