//! The endpoints of a client: one lazily connected channel for each node, the one that answered last, and the leader.
//!
//! Any node accepts a write, but one that does not lead forwards it, and its answer names the leader. Later writes go there at
//! once, if it is one of the endpoints, because to forward them takes processor time and a round trip. A leader that this client
//! cannot reach, unlike the nodes, is left alone until another node leads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use dancu_proto::LEADER_ADDRESS;
use dancu_runtime::machine;
use dancu_runtime::tls::Tls;
use parking_lot::RwLock;
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Endpoint};

use super::retry::Kind;
use super::{Certificates, ClientError};

/// Time limit for opening a TCP connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval of probes on an idle connection.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// The connection is closed if a probe is not answered within this time, so that a dead link is detected before the
/// next call.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(3);

/// The index of no node.
const NONE: usize = usize::MAX;

/// One node.
#[derive(Debug, Clone)]
pub(super) struct Target {
    /// `host:port`.
    pub address: String,
    /// Its connection for calls on people.
    pub channel: Channel,
    /// Its connection for calls on the cluster.
    pub operators: Channel,
    /// Its connection for calls on the audit trail.
    pub auditors: Channel,
    /// Its index in the list.
    index: usize,
}

/// All nodes, and the indexes of some.
#[derive(Debug)]
pub(super) struct Endpoints {
    targets: RwLock<Vec<Target>>,
    /// The one that answered last.
    current: AtomicUsize,
    /// The leader, if an answer named it.
    leader: AtomicUsize,
    /// A leader that did not answer.
    unreachable_leader: AtomicUsize,
    was_reached: AtomicBool,
    certificates: Certificates,
}

impl Endpoints {
    /// One target per address, in the given order.
    pub fn new(addresses: Vec<String>, certificates: Certificates) -> Result<Self, ClientError> {
        if addresses.is_empty() {
            return Err(ClientError::invalid(
                "endpoints",
                "give at least one address of a node, as host:port",
            ));
        }
        let endpoints = Self {
            targets: RwLock::default(),
            current: AtomicUsize::new(0),
            leader: AtomicUsize::new(NONE),
            unreachable_leader: AtomicUsize::new(NONE),
            was_reached: AtomicBool::new(false),
            certificates,
        };
        for address in addresses {
            endpoints.add(&address)?;
        }
        Ok(endpoints)
    }

    /// Adds a node unless it is known. True if it was new.
    pub fn add(&self, address: &str) -> Result<bool, ClientError> {
        let address = bare(address);
        let Certificates { agency, operator, auditor } = &self.certificates;
        let channel = self::channel(address, agency.as_ref().or(operator.as_ref()).or(auditor.as_ref()))?;
        let own = |certificate: &Option<Arc<Tls>>| match certificate {
            Some(tls) => self::channel(address, Some(tls)),
            None => Ok(channel.clone()),
        };
        let (operators, auditors) = (own(operator)?, own(auditor)?);
        let mut targets = self.targets.write();
        if targets.iter().any(|target| target.address == address) {
            return Ok(false);
        }
        let index = targets.len();
        targets.push(Target { address: address.to_owned(), channel, operators, auditors, index });
        Ok(true)
    }

    /// The node for a call: the leader for a write, if it is known, else the current one.
    pub fn choose(&self, kind: Kind) -> Target {
        let targets = self.targets.read();
        let leader = targets.get(self.leader.load(Ordering::Relaxed)).filter(|_| kind == Kind::Write);
        leader.unwrap_or_else(|| &targets[self.current.load(Ordering::Relaxed) % targets.len()]).clone()
    }

    /// Moves on to the next node after `failed` refused a call, or did not even answer, for all clones. Does nothing if another
    /// call has already moved on.
    pub fn leave(&self, failed: &Target, answered: bool) {
        let (failed, next) = (failed.index, (failed.index + 1) % self.len());
        let _ = self.current.compare_exchange(failed, next, Ordering::Relaxed, Ordering::Relaxed);
        let led = self.leader.compare_exchange(failed, NONE, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if led && !answered {
            self.unreachable_leader.store(failed, Ordering::Relaxed);
        }
    }

    /// Notes the leader that the answer to a write names. It names none if the answering node leads.
    pub fn learn_leader(&self, answer: &MetadataMap) {
        let leader = match answer.get(LEADER_ADDRESS).and_then(|address| address.to_str().ok()) {
            Some(address) => self.targets.read().iter().position(|known| known.address == address),
            None => return self.unreachable_leader.store(NONE, Ordering::Relaxed),
        };
        let leader = leader.unwrap_or(NONE);
        if leader != self.unreachable_leader.load(Ordering::Relaxed) {
            self.leader.store(leader, Ordering::Relaxed);
            self.unreachable_leader.store(NONE, Ordering::Relaxed);
        }
    }

    /// Notes that a node has answered.
    pub fn reached(&self) {
        // Written only once, because all calls would contend for the cache line otherwise.
        if !self.was_reached() {
            self.was_reached.store(true, Ordering::Relaxed);
        }
    }

    /// Whether any node has answered yet.
    pub fn was_reached(&self) -> bool {
        self.was_reached.load(Ordering::Relaxed)
    }

    /// The number of known nodes; at least one.
    pub fn len(&self) -> usize {
        self.targets.read().len()
    }

    /// Their addresses, starting with the current one.
    pub fn addresses(&self) -> Vec<String> {
        let targets = self.targets.read();
        let mut addresses: Vec<String> = targets.iter().map(|target| target.address.clone()).collect();
        addresses.rotate_left(self.current.load(Ordering::Relaxed) % targets.len());
        addresses
    }
}

/// An address as people write or copy it: ` https://host:port/`. Whether the connection has TLS depends on the certificates.
pub fn bare(address: &str) -> &str {
    let address = address.trim();
    let (scheme, rest) = address.split_once("://").unwrap_or(("", address));
    let is_web = ["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known));
    if is_web { rest.trim_end_matches('/') } else { address.trim_end_matches('/') }
}

/// A connection to a node at `host:port`, with TLS if `tls` is given, and with this client's settings. The first call
/// opens it. For callers that need single calls without retries.
///
/// # Errors
/// `FIELD_INVALID` when the address is not `host:port`.
pub fn channel(address: &str, tls: Option<&Arc<Tls>>) -> Result<Channel, ClientError> {
    let malformed = |_| {
        ClientError::invalid("endpoints", &format!("\"{address}\" is not an address of the form host:port"))
    };
    let has_port = address
        .rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port != 0));
    // Anything else would be taken for a host: "ftp://node:7001" for the host "ftp".
    if !has_port || address.contains(['/', '@', ' ']) {
        return Err(malformed(()));
    }
    let endpoint = Endpoint::from_shared(format!("http://{address}")).map_err(|_| malformed(()))?;
    let endpoint = endpoint
        .tcp_nodelay(true)
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(4 << 20);
    Ok(match tls {
        Some(tls) => tls.connect_to_host(&endpoint),
        None => machine::connect_lazy(&endpoint),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_understood_as_people_write_them() {
        for written in [
            "node:7001",
            " node:7001",
            "http://node:7001",
            "https://node:7001",
            "HTTPS://node:7001/",
            "node:7001/",
        ] {
            assert_eq!(bare(written), "node:7001", "{written}");
        }
        for bad in ["ftp://node:7001", "node:7001/path", "user@node:7001", "node"] {
            let refused = channel(bare(bad), None).unwrap_err();
            assert!(refused.to_string().contains("not an address of the form host:port"), "{refused}");
        }
    }
}
