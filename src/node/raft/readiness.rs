//! The readiness and liveness probes of a node, for load balancers and the gRPC health service.
//!
//! | HTTP path | gRPC health service name | the probe passes while the node |
//! |---|---|---|
//! | `/readyz` | `""`, or the name of a service | is ready, which means that it serves linearizable requests |
//! | `/readyz/stale` | `stale` | serves reads that allow stale data (`BOUNDED_STALE`), even if it is partitioned or far behind |
//! | `/readyz/writes` | `writes` | is ready, and can reach a leader that is committing entries |
//! | `/healthz` | none | has no disk operation that has been hanging for 20 s |
//!
//! **Grace period.** An election interrupts linearizable requests on all nodes at once. If they all became unready for that
//! moment, a load balancer would have no node left. A node that cannot reach a quorum for linearizable reads therefore stays
//! ready for a grace period, which is three times `raft.election_timeout_max_ms` but at least ten seconds. After that it is
//! unready until a ReadIndex round succeeds. Every other problem makes a node unready immediately. During the grace period, calls
//! that need a quorum wait for one. From its last second on, they are rejected at once, so that the client can try another node.

use std::time::Duration;

use dancu_proto::cluster::Stall;
use dancu_runtime::config::RaftConfig;
use dancu_runtime::machine::now_ms;
use tokio::time::Instant;

use crate::raft::error::Error;
use crate::raft::node::Node;
use crate::raft::read;
use crate::raft::replica::{Replica, not_applied, timeout_error};

/// The minimum grace period.
const MIN_GRACE: Duration = Duration::from_secs(10);

/// Calls stop waiting for a quorum this long before the grace period ends, so that their retries finish within it.
const RETRY_TIME: Duration = Duration::from_secs(1);

/// Once a disk operation has hung for this long, the node should be restarted or moved. CockroachDB exits after the same time.
const FATAL_STALL: Duration = Duration::from_secs(20);

/// The grace period without a leader.
pub(super) fn grace(config: &RaftConfig) -> Duration {
    MIN_GRACE.max(Duration::from_millis(config.election_timeout_max_ms) * 3)
}

impl Replica {
    /// Checks that this node has reached a quorum recently enough to accept a write. Its state may be old, because a node that lags
    /// can still forward.
    ///
    /// # Errors
    /// From [`RETRY_TIME`] before the end of the grace period.
    pub(super) fn reaches_a_leader(&self) -> Result<(), Error> {
        if self.barrier.cut_off_for() + RETRY_TIME < self.grace {
            return Ok(());
        }
        self.in_service()?;
        let divergence = self.agreement.unresolved_divergence(&self.raft);
        Err(divergence.map_or_else(|| timeout_error(None), |why| not_applied(&why)))
    }
}

impl Node {
    /// Checks that this node serves linearizable requests.
    ///
    /// # Errors
    /// The reason why it does not. The message stays the same as long as the reason does.
    pub fn readiness(&self) -> Result<(), String> {
        // Checked first: a node with an unresolved divergence completes no rounds, which would hide the real cause.
        let in_service = self.replica().ok().filter(|replica| replica.in_service().is_ok());
        if let Some(why) =
            in_service.and_then(|replica| replica.agreement.unresolved_divergence(&replica.raft))
        {
            return Err(why);
        }
        self.serves_stale()?;
        if let Some(stall) = self.disk_stall() {
            return Err(stall.detail);
        }
        let grace = grace(&self.config.raft);
        let age = self.replica().ok().and_then(|replica| replica.barrier.age());
        match age {
            Some(age) if age <= grace => Ok(()),
            _ => Err(format!(
                "no leader has confirmed this node for {} s: it serves only BOUNDED_STALE reads",
                grace.as_secs()
            )),
        }
    }

    /// Until when a read that needs a quorum may wait for one. Late in the grace period, that is no later than [`RETRY_TIME`]
    /// before its end.
    ///
    /// # Errors
    /// From then on, until a background round succeeds.
    pub(super) fn quorum_deadline(&self, replica: &Replica, deadline: Instant) -> Result<Instant, Error> {
        let grace = grace(&self.config.raft);
        match grace.checked_sub(replica.barrier.unconfirmed_for() + RETRY_TIME) {
            Some(left) if left > grace / 2 => Ok(deadline),
            Some(left) => Ok(deadline.min(Instant::now() + left)),
            None => replica.in_service().and(Err(read::unconfirmed())),
        }
    }

    /// Checks that writes sent to this node can succeed.
    ///
    /// # Errors
    /// As [`Node::readiness`].
    pub fn serves_writes(&self) -> Result<(), String> {
        self.readiness()?;
        if self.policies().is_ok_and(|policies| policies.awaits_confirmation()) {
            return Err("agencies are refused until `dancu recover confirm`".to_owned());
        }
        let stall = self.replica().ok().and_then(|replica| replica.stalls.current());
        stall.map_or(Ok(()), |stall| Err(stall.detail))
    }

    /// Checks that this node needs no restart.
    ///
    /// # Errors
    /// As [`Node::readiness`].
    pub fn liveness(&self) -> Result<(), String> {
        let is_hung = self.replica().is_ok_and(|replica| replica.stalls.hung_for() >= FATAL_STALL);
        self.disk_stall().filter(|_| is_hung).map_or(Ok(()), |stall| Err(stall.detail))
    }

    fn disk_stall(&self) -> Option<Stall> {
        self.replica().ok()?.stalls.of_disk()
    }

    /// Checks that this node serves stale reads.
    ///
    /// # Errors
    /// As [`Node::readiness`].
    pub fn serves_stale(&self) -> Result<(), String> {
        if self.stopping.get().is_some() {
            return Err("this node is stopping".to_owned());
        }
        let replica = self.replica().map_err(|error| match error {
            Error::NotReady(why) => why,
            other => other.to_string(),
        })?;
        replica
            .in_service()
            .and_then(|()| replica.check_not_draining())
            .map_err(|error| error.to_string())?;
        let certificates = [("client_tls", self.client_tls.get()), ("peer_tls", self.tls.as_ref())];
        for (key, tls) in certificates {
            tls.map_or(Ok(()), |tls| tls.check_expiry(key, now_ms() / 1000))?;
        }
        if self.metrics().audit_closed.get() != 0 {
            return Err(
                "this node cannot write its audit log, so it serves no reads: see the node's log".to_owned()
            );
        }
        if let Some(why) = replica.stalls.of_audit() {
            return Err(why);
        }
        let confirmed = replica.barrier.age().map(drop);
        confirmed.ok_or_else(|| "no leader has confirmed this node's state yet".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grace_period_is_longer_than_an_election() {
        let with = |election_timeout_max_ms| RaftConfig { election_timeout_max_ms, ..RaftConfig::default() };
        assert_eq!(grace(&with(1_200)), Duration::from_secs(10));
        assert_eq!(grace(&with(4_000)), Duration::from_secs(12));
    }
}
