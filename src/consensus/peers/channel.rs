//! Connections to peers. Each kind of traffic, such as log entries or snapshots, has its own
//! connection. A connection is opened on demand, and is closed when the peer stops responding.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::peer::peer_client::PeerClient;
use dancu_proto::store::Lineage;
use dancu_runtime::machine;
use dancu_runtime::tls::Tls;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Endpoint;

use crate::peers::auth::Claim;
use crate::peers::incarnations::PeerIncarnations;
use crate::peers::route::{Addresses, Route};
use dancu_store::storage::data_dir::Identity;

pub type Client = PeerClient<InterceptedService<Route, Claim>>;

/// Maximum size of a message between peers: a replication request is about 1 MiB, a single entry
/// may be larger.
pub const MAX_MESSAGE_BYTES: usize = 64 << 20;

/// Timeout for establishing a connection, including its TLS handshake.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The interval of keepalive pings on an idle connection, and the timeout for the response. With
/// TCP alone, a paused or partitioned peer could hold a stream open for many minutes.
pub const KEEP_ALIVE: Duration = Duration::from_secs(2);

/// The keepalive timeout for a connection that may fill its link. On a slow link, a ping is queued
/// behind the data.
pub const BULK_KEEP_ALIVE: Duration = Duration::from_secs(20);

/// Bytes of entries in flight on one append stream before HTTP/2 flow control stops the sender.
const WINDOW_BYTES: u32 = 4 << 20;

/// This node as its peers see it.
#[derive(Clone)]
pub struct Me {
    /// The earlier clusters from which this node's cluster descends. Sent to nodes that join it.
    pub lineage: Arc<Lineage>,
    pub identity: Identity,
    /// Its certificate; `None` without TLS.
    pub tls: Option<Arc<Tls>>,
    /// The incarnations of this node and its peers; `None` until it belongs to a cluster.
    pub acquaintances: Option<Arc<PeerIncarnations>>,
    /// The peers' addresses.
    pub addresses: Addresses,
}

impl Me {
    /// Describes a node that does not know any other members yet.
    pub fn new(identity: Identity, tls: Option<Arc<Tls>>) -> Self {
        let addresses = Addresses::default();
        Self { identity, lineage: Arc::default(), tls, acquaintances: None, addresses }
    }
}

/// The receiver of a client's calls.
#[derive(Clone, Copy)]
pub struct To<'a> {
    /// The node's id; 0 before it has one.
    pub id: u64,
    /// The name that its certificate must have. `None` accepts the certificate of any node.
    pub name: Option<&'a str>,
    /// host:port.
    pub address: &'a str,
}

impl<'a> To<'a> {
    /// A node of which only the address is known.
    pub fn unknown(address: &'a str) -> Self {
        Self { id: 0, name: None, address }
    }

    /// The former name of [`Self::unknown`].
    #[deprecated = "use `To::unknown`"]
    pub fn stranger(address: &'a str) -> Self {
        Self::unknown(address)
    }

    /// A member of the cluster.
    pub fn member(id: u64, member: &'a Member) -> Self {
        Self { id, name: Some(&member.name), address: &member.peer_address }
    }
}

/// Creates a client for a node. The client connects at the first call, reconnects when necessary,
/// and follows the node to a new address. The connection is closed if a ping gets no response
/// within `ping_timeout`.
///
/// # Errors
/// When the address is invalid.
pub fn client(me: &Me, to: To<'_>, ping_timeout: Duration) -> Result<Client, tonic::transport::Error> {
    let tls = me.tls.clone();
    let name = to.name.map(str::to_owned);
    let connect = move |address: &str| {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(ping_timeout)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(2 * WINDOW_BYTES);
        Ok(match &tls {
            Some(tls) => tls.connect_to_peer(&endpoint, name.as_deref()),
            None => machine::connect_lazy(&endpoint),
        })
    };

    let route = Route::new(to.id, to.address, me.addresses.clone(), connect)?;
    let service = InterceptedService::new(route, Claim::new(&me.identity, to.id, me.acquaintances.clone()));
    Ok(PeerClient::new(service)
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES))
}
