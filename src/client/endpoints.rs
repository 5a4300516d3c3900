//! Endpoint selection. Holds lazily connected channels to each node, and remembers which node is the leader and which node
//! responded last.
//!
//! Any node accepts a write. A follower or learner forwards it to the leader and returns the leader's address with the response.
//! If that address is one of the endpoints, the client sends later writes there directly, because forwarding costs CPU time and a
//! round trip. If the client cannot reach the leader although the nodes can, it writes through the other nodes until the leader
//! changes.
//!
//! A node that may not serve a request *refers* it to the central nodes. They do not become endpoints, so that all other requests
//! stay in the province.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use dancu_messages::api;
use dancu_proto::LEADER_ADDRESS;
use dancu_runtime::machine;
use dancu_runtime::tls::Tls;
use parking_lot::RwLock;
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Endpoint};

use super::retry::Kind;
use super::{Certificates, ClientError, WriteStream};

/// Timeout for opening a TCP connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between keepalive pings on an idle connection.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// The connection is closed if a ping is not acknowledged within this time, so that a dead link is detected before the next call.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(3);

/// Sentinel index that means "no node".
const NONE: usize = usize::MAX;
/// The maximum number of central nodes to which connections are kept for referrals.
const MAX_REFERRED: usize = 16;

/// One endpoint and its channels, one for each client certificate.
#[derive(Debug, Clone)]
pub(super) struct Target {
    /// `host:port`.
    pub address: String,
    /// The channel for registry calls.
    pub channel: Channel,
    /// The write stream on that channel.
    pub writes: WriteStream,
    /// The channel for cluster administration calls.
    pub operators: Channel,
    /// The channel for audit trail calls.
    pub auditors: Channel,
    /// The position of this target in `Endpoints::targets`; `NONE` if it is only known from a referral.
    index: usize,
}

impl Target {
    pub fn is_endpoint(&self) -> bool {
        self.index != NONE
    }
}

/// All known endpoints, and the state that decides which one gets the next call.
#[derive(Debug)]
pub(super) struct Endpoints {
    targets: RwLock<Vec<Target>>,
    /// The nodes of the last referral.
    referred: RwLock<Vec<Target>>,
    /// Index of the endpoint that responded last.
    current: AtomicUsize,
    /// Index of the leader, if a response has reported it.
    leader: AtomicUsize,
    /// Index of a leader that did not respond to this client.
    unreachable_leader: AtomicUsize,
    was_reached: AtomicBool,
    certificates: Certificates,
}

impl Endpoints {
    /// Creates one target per address, in the given order.
    pub fn new(addresses: Vec<String>, certificates: Certificates) -> Result<Self, ClientError> {
        if addresses.is_empty() {
            return Err(ClientError::invalid("endpoints", api::CLIENT_NO_ENDPOINTS));
        }
        let endpoints = Self {
            targets: RwLock::default(),
            referred: RwLock::default(),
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

    /// Adds an endpoint unless it is already known. Returns whether it was new.
    pub fn add(&self, address: &str) -> Result<bool, ClientError> {
        let (new, mut targets) = (self.target(bare(address))?, self.targets.write());
        if targets.iter().any(|target| target.address == new.address) {
            return Ok(false);
        }
        let index = targets.len();
        targets.push(Target { index, ..new });
        Ok(true)
    }

    /// The targets for the valid addresses in a referral.
    pub fn referred<'a>(&self, addresses: impl Iterator<Item = &'a str>) -> Vec<Target> {
        let mut known = self.referred.write();
        let target = |address| {
            known
                .iter()
                .find(|target| target.address == address)
                .cloned()
                .or_else(|| self.target(address).ok())
        };
        *known = addresses.take(MAX_REFERRED).map(bare).filter_map(target).collect();
        known.clone()
    }

    fn target(&self, address: &str) -> Result<Target, ClientError> {
        let Certificates { agency, operator, auditor } = &self.certificates;
        let channel = self::channel(address, agency.as_ref().or(operator.as_ref()).or(auditor.as_ref()))?;
        let own = |certificate: &Option<Arc<Tls>>| match certificate {
            Some(tls) => self::channel(address, Some(tls)),
            None => Ok(channel.clone()),
        };
        let (operators, auditors) = (own(operator)?, own(auditor)?);
        let writes = WriteStream::new(channel.clone());
        Ok(Target { address: address.to_owned(), channel, writes, operators, auditors, index: NONE })
    }

    /// Picks the endpoint for a call: the leader for a write, if it is known, and otherwise the current endpoint.
    pub fn choose(&self, kind: Kind) -> Target {
        let targets = self.targets.read();
        let leader = targets.get(self.leader.load(Ordering::Relaxed)).filter(|_| kind == Kind::Write);
        leader.unwrap_or_else(|| &targets[self.current.load(Ordering::Relaxed) % targets.len()]).clone()
    }

    /// Fails over to the next endpoint after `failed` refused a call or did not respond. This affects all clones of the client.
    /// Does nothing if another call has already failed over.
    pub fn fail_over(&self, failed: &Target, answered: bool) {
        let (failed, next) = (failed.index, (failed.index + 1) % self.len());
        let _ = self.current.compare_exchange(failed, next, Ordering::Relaxed, Ordering::Relaxed);
        let led = self.leader.compare_exchange(failed, NONE, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if led && !answered {
            self.unreachable_leader.store(failed, Ordering::Relaxed);
        }
    }

    /// Records the leader address from the response to a write. The address is absent if the responding node is the leader.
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

    /// Records that a node has responded.
    pub fn mark_reached(&self) {
        // Write the flag only once; otherwise all calls would contend for its cache line.
        if !self.was_reached() {
            self.was_reached.store(true, Ordering::Relaxed);
        }
    }

    /// Whether any node has responded yet.
    pub fn was_reached(&self) -> bool {
        self.was_reached.load(Ordering::Relaxed)
    }

    /// The number of known nodes; at least one.
    pub fn len(&self) -> usize {
        self.targets.read().len()
    }

    /// The addresses of all endpoints, starting with the current one.
    pub fn addresses(&self) -> Vec<String> {
        let targets = self.targets.read();
        let mut addresses: Vec<String> = targets.iter().map(|target| target.address.clone()).collect();
        addresses.rotate_left(self.current.load(Ordering::Relaxed) % targets.len());
        addresses
    }
}

/// Reduces an address as users type or paste it, such as ` https://host:port/`, to `host:port`. The scheme is ignored: the
/// certificates decide whether the connection uses TLS.
pub fn bare(address: &str) -> &str {
    let address = address.trim();
    let (scheme, rest) = address.split_once("://").unwrap_or(("", address));
    let is_web = ["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known));
    if is_web { rest.trim_end_matches('/') } else { address.trim_end_matches('/') }
}

/// Creates a channel to the node at `host:port` with this client's transport settings, using TLS if `tls` is given. The channel
/// connects on first use. Intended for callers that need single calls without retries.
///
/// # Errors
/// `FIELD_INVALID` when the address is not `host:port`.
pub fn channel(address: &str, tls: Option<&Arc<Tls>>) -> Result<Channel, ClientError> {
    let malformed = |_| ClientError::invalid("endpoints", api::ClientEndpointInvalid { address });
    let has_port = address
        .rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port != 0));
    // Reject anything else, which would be parsed as a host name: "ftp://node:7001" would connect to the host "ftp".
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
    fn scheme_and_whitespace_are_stripped_from_addresses() {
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
