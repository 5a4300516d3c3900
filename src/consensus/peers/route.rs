//! The addresses of the other nodes, and connections that follow address changes.
//!
//! The members' addresses are part of the replicated membership. If a majority moves at once, the
//! cluster cannot commit the new addresses until the nodes can reach each other. A node therefore
//! also uses addresses that it discovers outside the membership, for example when a peer announces
//! that it has moved. It uses such an address until the membership has a new one for that peer.
//!
//! openraft does not recreate its client for a member whose address changes, so each connection
//! looks up the current address itself.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use tonic::body::Body;
use tonic::codegen::http::Request;
use tonic::transport::{Channel, Error};
use tower::Service;

/// The addresses of the other nodes, by id. Cheap to clone.
#[derive(Clone, Default)]
pub struct Addresses(Arc<AddressTable>);

#[derive(Default)]
struct AddressTable {
    /// Incremented at every change.
    version: AtomicU64,
    known: Mutex<BTreeMap<u64, NodeAddress>>,
}

struct NodeAddress {
    /// The address in the membership.
    agreed: String,
    /// The address in use.
    current: String,
}

impl Addresses {
    /// Sets the address from the membership. Has no effect if that address is unchanged.
    pub fn agree(&self, id: u64, address: &str) {
        let mut known = self.0.known.lock();
        if known.get(&id).is_none_or(|known| known.agreed != address) {
            known.insert(id, NodeAddress { agreed: address.to_owned(), current: address.to_owned() });
            self.0.version.fetch_add(1, Ordering::Release);
        }
    }

    /// Sets an address at which the node was discovered. Returns true if a different address was in
    /// use before.
    pub fn find(&self, id: u64, address: &str) -> bool {
        let mut known = self.0.known.lock();
        let Some(known) = known.get_mut(&id).filter(|known| known.current != address) else { return false };
        address.clone_into(&mut known.current);
        self.0.version.fetch_add(1, Ordering::Release);
        true
    }

    /// The address in use, if the node is known.
    pub fn of(&self, id: u64) -> Option<String> {
        self.0.known.lock().get(&id).map(|known| known.current.clone())
    }

    fn version(&self) -> u64 {
        self.0.version.load(Ordering::Acquire)
    }
}

/// Creates a channel to an address.
type Connect = dyn Fn(&str) -> Result<Channel, Error> + Send + Sync;

/// A channel to a node that is replaced when the node's address changes. Clones share it.
#[derive(Clone)]
pub struct Route {
    target: Arc<Target>,
    /// The version of the address table when `channel` was chosen.
    version: u64,
    channel: Channel,
}

struct Target {
    id: u64,
    addresses: Addresses,
    connect: Box<Connect>,
    /// The address of the newest channel, and that channel.
    newest: Mutex<(String, Channel)>,
}

impl Route {
    /// Creates a route to the node `id`, which uses `address` until a different one is known.
    ///
    /// # Errors
    /// When the address is invalid.
    pub fn new(
        id: u64,
        address: &str,
        addresses: Addresses,
        connect: impl Fn(&str) -> Result<Channel, Error> + Send + Sync + 'static,
    ) -> Result<Self, Error> {
        let version = addresses.version();
        let address = addresses.of(id).unwrap_or_else(|| address.to_owned());
        let channel = connect(&address)?;
        let newest = Mutex::new((address, channel.clone()));
        let target = Arc::new(Target { id, addresses, connect: Box::new(connect), newest });
        Ok(Self { target, version, channel })
    }

    fn follow_address(&mut self) {
        let version = self.target.addresses.version();
        if version == self.version {
            return;
        }

        self.version = version;
        let address = self.target.addresses.of(self.target.id);
        let mut newest = self.target.newest.lock();
        if let Some(address) = address.filter(|address| *address != newest.0)
            && let Ok(channel) = (self.target.connect)(&address)
        {
            *newest = (address, channel);
        }
        self.channel = newest.1.clone();
    }
}

impl Service<Request<Body>> for Route {
    type Response = <Channel as Service<Request<Body>>>::Response;
    type Error = Error;
    type Future = <Channel as Service<Request<Body>>>::Future;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.follow_address();
        self.channel.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        self.channel.call(request)
    }
}

#[cfg(test)]
mod tests {
    use tonic::transport::Endpoint;

    use super::*;

    #[test]
    fn found_address_is_used_until_the_cluster_agrees_on_another() {
        let addresses = Addresses::default();
        assert!(addresses.of(2).is_none() && !addresses.find(2, "b:1"), "no member has this id");
        addresses.agree(2, "a:1");
        assert!(addresses.find(2, "b:1") && !addresses.find(2, "b:1"));

        let version = addresses.version();
        addresses.agree(2, "a:1");
        assert_eq!((addresses.of(2).as_deref(), addresses.version()), (Some("b:1"), version));

        addresses.agree(2, "c:1");
        assert_eq!(addresses.of(2).as_deref(), Some("c:1"));
    }

    #[tokio::test]
    async fn connection_follows_its_node() {
        let addresses = Addresses::default();
        addresses.agree(2, "127.0.0.1:1");
        let connected = Arc::new(Mutex::new(Vec::new()));
        let connect = {
            let connected = connected.clone();
            move |address: &str| {
                connected.lock().push(address.to_owned());
                Ok(Endpoint::from_shared(format!("http://{address}"))?.connect_lazy())
            }
        };
        let route = Route::new(2, "127.0.0.1:9", addresses.clone(), connect).unwrap();
        // Like real callers, which make each call with a clone.
        let poll_route = async || {
            let mut route = route.clone();
            std::future::poll_fn(|context| route.poll_ready(context)).await.unwrap();
        };

        poll_route().await;
        addresses.agree(3, "127.0.0.1:3");
        poll_route().await;
        addresses.find(2, "127.0.0.1:2");
        poll_route().await;
        poll_route().await;
        assert_eq!(*connected.lock(), ["127.0.0.1:1", "127.0.0.1:2"]);
    }
}
