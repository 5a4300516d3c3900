//! Classifies failures to connect to a node, and determines when a call gives up before its deadline.
//!
//! * A rejected certificate and a wrong port are permanent failures. So is an unknown host name, unless the client has reached a
//!   node before. The call gives up as soon as every endpoint has failed permanently.
//! * A refused connection is retried until the deadline, because the node may be restarting. If the client has never reached any
//!   node, it retries only for the period [`FIRST_CONNECT_GRACE`].
//!
//! All other failures, such as a hung node or a broken connection, are transient and are retried until the deadline.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::time::Duration;

use dancu_messages::{Message, api};
use dancu_runtime::machine::{self, Protocol, UnknownHost};
use dancu_runtime::tls::Refusal;
use tonic::Status;

use super::Client;
use super::endpoints::Target;

/// How long to wait for a node to restart if the client has never reached one, and so does not know whether the cluster exists.
pub(super) const FIRST_CONNECT_GRACE: Duration = Duration::from_secs(3);

/// A failure to connect to one endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConnectFailure {
    /// Whether the failure persists until an operator changes something.
    pub lasts: bool,
    /// A description of the failure, with the remedy.
    pub why: Message,
}

impl ConnectFailure {
    /// Extracts the connect failure, if any, from a locally created status. `reached` means that the client has reached a node
    /// before; an unknown host name is then not permanent, because it may belong to a node that is restarting.
    fn from_status(status: &Status, reached: bool) -> Option<Self> {
        if let Some(refusal) = cause::<Refusal>(status) {
            return Some(Self::lasting(refusal));
        }
        if let Some(unknown) = cause::<UnknownHost>(status) {
            return Some(Self { lasts: !reached, why: unknown.message() });
        }
        cause::<tonic::ConnectError>(status)?;
        let kind = cause::<io::Error>(status)?.kind();
        let absent = matches!(
            kind,
            io::ErrorKind::ConnectionRefused
                | io::ErrorKind::HostUnreachable
                | io::ErrorKind::NetworkUnreachable
        );
        absent.then(|| Self { lasts: false, why: api::CLIENT_CONNECTION_REFUSED.into() })
    }

    fn lasting(refusal: &Refusal) -> Self {
        Self { lasts: true, why: refusal.message() }
    }
}

impl Client {
    /// The connect failure of an attempt; `None` if the node was reached or may be reachable soon.
    pub(super) async fn obstacle(&self, target: &Target, status: &Status) -> Option<ConnectFailure> {
        let found = ConnectFailure::from_status(status, self.endpoints.was_reached());
        // To a plaintext client, a listener that expects TLS looks like a broken connection.
        let broke = status.source().is_some() && cause::<tonic::ConnectError>(status).is_none();
        if found.is_some() || !broke || !self.options.certificates.is_empty() {
            return found;
        }
        let refusal = match machine::probe_protocol(&target.address).await? {
            Protocol::Tls => Refusal::NoCertificate,
            Protocol::Http1 => Refusal::HttpListener,
        };
        Some(ConnectFailure::lasting(&refusal))
    }
}

/// The latest connect failure at each endpoint, for one call.
#[derive(Debug, Default)]
pub(super) struct ConnectFailures(BTreeMap<String, ConnectFailure>);

impl ConnectFailures {
    /// Records the connect failure of an attempt at this address, or clears it if the attempt had none.
    pub fn record(&mut self, address: &str, obstacle: Option<ConnectFailure>) {
        match obstacle {
            Some(obstacle) => drop(self.0.insert(address.to_owned(), obstacle)),
            None => drop(self.0.remove(address)),
        }
    }

    /// Whether a call that has waited this long should give up. A client that has `reached` a node before knows that the cluster
    /// exists, and gives up only on permanent failures.
    pub fn should_give_up(&self, endpoints: usize, waited: Duration, reached: bool) -> bool {
        let all =
            |lasting: fn(&ConnectFailure) -> bool| self.0.len() >= endpoints && self.0.values().all(lasting);
        all(|one| one.lasts) || (!reached && waited >= FIRST_CONNECT_GRACE && all(|_| true))
    }

    /// The error message of a call that gives up: each distinct failure once, preceded by the endpoints that had it.
    pub fn message(&self) -> Message {
        let mut by_text: BTreeMap<String, (&Message, Vec<&str>)> = BTreeMap::new();
        for (address, ConnectFailure { why, .. }) in &self.0 {
            by_text.entry(why.english()).or_insert_with(|| (why, Vec::new())).1.push(address);
        }
        by_text
            .into_values()
            .map(|(cause, addresses)| {
                Message::from(api::ClientEndpointsFailed { addresses: addresses.join(", "), cause })
            })
            .reduce(|earlier, cause| api::ClientSeveralFailures { earlier, cause }.into())
            .unwrap_or_else(|| api::CLIENT_NO_ENDPOINTS.into())
    }
}

/// The first error of type `E` in the source chain of a locally created status.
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

    fn obstacle(lasts: bool) -> Option<ConnectFailure> {
        Some(ConnectFailure { lasts, why: Message::verbatim(format!("lasts: {lasts}")) })
    }

    #[test]
    fn a_call_ends_when_no_endpoint_can_be_reached() {
        let mut failures = ConnectFailures::default();
        let late = FIRST_CONNECT_GRACE;
        failures.record("a", obstacle(true));
        assert!(!failures.should_give_up(2, late, false), "the other endpoint was not asked yet");
        failures.record("b", obstacle(true));
        assert!(failures.should_give_up(2, Duration::ZERO, true), "it lasts at both");
        failures.record("b", obstacle(false));
        assert!(!failures.should_give_up(2, Duration::ZERO, false), "a node may be restarting");
        assert!(failures.should_give_up(2, late, false));
        assert!(!failures.should_give_up(2, late, true), "a client that knows the cluster waits for it");
        assert_eq!(failures.message().english(), "b: lasts: false. a: lasts: true");
        failures.record("b", None);
        assert!(!failures.should_give_up(2, late, false), "it was reached");
    }
}
