//! The readiness and liveness probes of a node, for load balancers and the gRPC health service.
//!
//! | HTTP path | gRPC health service name | the probe passes while the node |
//! |---|---|---|
//! | `/readyz` | `""`, or the name of a service | is ready, which means that it serves linearizable requests |
//! | `/readyz/stale` | `stale` | serves reads that allow stale data (`BOUNDED_STALE`), even if it is partitioned or far behind |
//! | `/readyz/writes` | `writes` | is ready, and can reach a leader that is committing entries |
//! | `/healthz` | none | has no disk operation that has been hanging for 20 s |
//!
//! **Grace period.** An election interrupts linearizable requests on all nodes at once. If they all became unready for
//! that moment, a load balancer would have no node left. A node that cannot reach a quorum therefore stays ready for
//! the [grace period](dancu_consensus::Reader::grace). After that it is unready until a ReadIndex round succeeds.
//! Every other problem makes a node unready immediately.

use std::time::Duration;

use dancu_proto::cluster::Stall;
use dancu_runtime::machine::now_ms;

use crate::host::node::Node;
use dancu_consensus::Error;

/// Once a disk operation has hung for this long, the node should be restarted or moved. CockroachDB exits after the same time.
const FATAL_STALL: Duration = Duration::from_secs(20);

impl Node {
    /// Checks that this node serves linearizable requests.
    ///
    /// # Errors
    /// The reason why it does not. The message stays the same as long as the reason does.
    pub fn readiness(&self) -> Result<(), String> {
        // Checked first: a node with an unresolved divergence completes no rounds, which would hide the real cause.
        let in_service = self.replica().ok().filter(|replica| replica.in_service().is_ok());
        if let Some(why) = in_service.and_then(|replica| replica.unresolved_divergence()) {
            return Err(why);
        }
        self.serves_stale()?;
        if let Some(stall) = self.disk_stall() {
            return Err(stall.detail);
        }
        let reader = &self.replica().map_err(|error| error.to_string())?.reader;
        let grace = reader.grace();
        match reader.age() {
            Some(age) if age <= grace => Ok(()),
            _ => Err(format!(
                "no leader has confirmed this node for {} s: it serves only BOUNDED_STALE reads",
                grace.as_secs()
            )),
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
            .and_then(|()| replica.trail.check_not_draining())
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
        let confirmed = replica.reader.age().map(drop);
        confirmed.ok_or_else(|| "no leader has confirmed this node's state yet".to_owned())
    }
}
