//! Obstacles between a client and a node, and when they end a call early.
//!
//! | obstacle | the call |
//! |---|---|
//! | permanent: a rejected certificate, a wrong port, an unknown host | ends once every endpoint has such an obstacle |
//! | connection refused | continues until its deadline, because nodes restart; only for [`TIMEOUT`] if the client has not reached any node yet |
//!
//! All other failures, such as a hanging node or a broken connection, are temporary, and are retried until the
//! deadline.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::time::Duration;

use dancu_runtime::machine::{self, Spoken, UnknownHost};
use dancu_runtime::tls::Refusal;
use tonic::Status;

use super::Client;
use super::endpoints::Target;

/// Time for a node to restart, if the client has never reached a node and so does not know whether one exists.
pub(super) const TIMEOUT: Duration = Duration::from_secs(3);

/// An obstacle between the client and one endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Obstacle {
    /// Whether it lasts until an operator changes something.
    pub lasts: bool,
    /// Its description, with the remedy.
    pub why: String,
}

impl Obstacle {
    /// The obstacle in a status that was created on this machine, if there is one. `reached` means that the client has
    /// reached a node before: then an unknown name may be that of a restarting node.
    fn behind(status: &Status, reached: bool) -> Option<Self> {
        if let Some(refusal) = cause::<Refusal>(status) {
            return Some(Self::lasting(refusal));
        }
        if let Some(unknown) = cause::<UnknownHost>(status) {
            return Some(Self { lasts: !reached, why: unknown.to_string() });
        }
        cause::<tonic::ConnectError>(status)?;
        let kind = cause::<io::Error>(status)?.kind();
        let absent = matches!(
            kind,
            io::ErrorKind::ConnectionRefused
                | io::ErrorKind::HostUnreachable
                | io::ErrorKind::NetworkUnreachable
        );
        let why =
            "nothing listens there: start the node, or name one that runs (DANCU_ENDPOINTS, --endpoints)";
        absent.then(|| Self { lasts: false, why: why.to_owned() })
    }

    fn lasting(refusal: &Refusal) -> Self {
        Self { lasts: true, why: refusal.to_string() }
    }
}

impl Client {
    /// The obstacle of an attempt; `None` if the node was reached, or may be reachable soon.
    pub(super) async fn obstacle(&self, target: &Target, status: &Status) -> Option<Obstacle> {
        let found = Obstacle::behind(status, self.endpoints.was_reached());
        // Without TLS, a listener that expects TLS looks like a broken connection.
        let broke = status.source().is_some() && cause::<tonic::ConnectError>(status).is_none();
        if found.is_some() || !broke || !self.options.certificates.is_empty() {
            return found;
        }
        let refusal = match machine::spoken_at(&target.address).await? {
            Spoken::Tls => Refusal::NoCertificate,
            Spoken::Http1 => Refusal::HttpListener,
        };
        Some(Obstacle::lasting(&refusal))
    }
}

/// The latest obstacle at each endpoint of a call.
#[derive(Debug, Default)]
pub(super) struct Obstacles(BTreeMap<String, Obstacle>);

impl Obstacles {
    /// Records the obstacle of an attempt at this address, or that there was none.
    pub fn note(&mut self, address: &str, obstacle: Option<Obstacle>) {
        match obstacle {
            Some(obstacle) => drop(self.0.insert(address.to_owned(), obstacle)),
            None => drop(self.0.remove(address)),
        }
    }

    /// Whether a call that has waited this long should end. A client that has `reached` a node before knows that the
    /// cluster exists, and waits.
    pub fn are_final(&self, endpoints: usize, waited: Duration, reached: bool) -> bool {
        let all = |lasting: fn(&Obstacle) -> bool| self.0.len() >= endpoints && self.0.values().all(lasting);
        all(|one| one.lasts) || (!reached && waited >= TIMEOUT && all(|_| true))
    }

    /// The error text of a call that ends because of these: each obstacle once, after its endpoints.
    pub fn told(&self) -> String {
        let mut by_text: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (address, obstacle) in &self.0 {
            by_text.entry(&obstacle.why).or_default().push(address);
        }
        let told = by_text.iter().map(|(why, addresses)| format!("{}: {why}", addresses.join(", ")));
        told.collect::<Vec<_>>().join(". ")
    }
}

/// The first cause of this type in a status that was created on this machine.
pub(super) fn cause<E: Error + 'static>(status: &Status) -> Option<&E> {
    let mut cause = status.source();
    while let Some(error) = cause {
        if let Some(found) = error.downcast_ref() {
            return Some(found);
        }
        cause = error.source();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn obstacle(lasts: bool) -> Option<Obstacle> {
        Some(Obstacle { lasts, why: format!("lasts: {lasts}") })
    }

    #[test]
    fn a_call_ends_when_no_endpoint_can_be_reached() {
        let mut met = Obstacles::default();
        let late = TIMEOUT;
        met.note("a", obstacle(true));
        assert!(!met.are_final(2, late, false), "the other endpoint was not asked yet");
        met.note("b", obstacle(true));
        assert!(met.are_final(2, Duration::ZERO, true), "it lasts at both");
        met.note("b", obstacle(false));
        assert!(!met.are_final(2, Duration::ZERO, false), "a node may be restarting");
        assert!(met.are_final(2, late, false));
        assert!(!met.are_final(2, late, true), "a client that knows the cluster waits for it");
        assert_eq!(met.told(), "b: lasts: false. a: lasts: true");
        met.note("b", None);
        assert!(!met.are_final(2, late, false), "it was reached");
    }
}
