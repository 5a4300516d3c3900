//! The typed client: one object for any number of nodes, every call retried safely until its deadline.
//!
//! This crate owns failover and retries. It must not know the rules of the register or a node's internals, so that a service can
//! use it without RocksDB.
//!
//! ```text
//! Client ─ call ─> attempt at the endpoint that answered last
//!                    │ answer, or a rejection ───────────────> the caller
//!                    │ refused, hung, no quorum, node fault
//!                    └> next endpoint, same request id ─> ...  until the deadline, or until no endpoint can be reached for good
//! ```
//!
//! * **Any node accepts any call.** The client stays with the endpoint that answered last, and moves on if that one fails. Nodes
//!   forward writes to the leader, and name it: then the client sends its writes there.
//! * **Retries are safe.** A write has a request id. The registry applies each (agency, request id) at most once, and
//!   answers repetitions with the first reply. Reads have no effect. So both are repeated with the same id if an answer
//!   is lost. Changes of the cluster's members ([`Client::init`], [`Client::add_node`], ...) have no such id, and are
//!   repeated only if they certainly never left this machine.
//! * **A write has three outcomes:** applied; not applied; and *unknown*, if the deadline passed after the write may
//!   have reached a node ([`ClientError::is_unknown`]). To resolve an unknown outcome, repeat the write with the same
//!   context: because of its request id, it returns the answer of the first attempt.
//! * **A hanging node costs one attempt.** An attempt has the time limit [`ClientOptions::attempt_timeout`] instead of
//!   the whole deadline, and sends it to the server.
//!
//! * **Authentication.** Nodes require the certificates in [`ClientOptions::certificates`]: an agency's for calls on
//!   people, an operator's for the cluster, an auditor's for the audit trail. A node must present a certificate for the
//!   host of its endpoint.
//!
//! * **Cluster identity.** Calls name the cluster that answered last. A node of an abandoned cluster refuses such a
//!   call, and the client moves on. A revision that was lost with an abandoned cluster is rejected as `REVISION_LOST`.
//!
//! Deliberately absent: hedged requests, and a cache of answers.

// Other programs use it. The code behind it documents what its names do not say.
#![warn(missing_docs)]

/// Creates the future of one attempt: a stub for the channel, and its method.
macro_rules! send {
    ($self:ident, $($stub:ident)::+ . $method:ident) => {{
        let limit = $self.options.max_message_bytes;
        move |channel, request| async move {
            let stub = $($stub)::+::new(channel);
            let mut stub = stub.max_decoding_message_size(limit).max_encoding_message_size(limit);
            stub.$method(request).await
        }
    }};
}

/// Makes functions of [`Client`] from a table of a service's methods, whose requests are messages of its package. The kind of a
/// function says who calls, and whether the call is repeated after a lost answer:
///
/// | kind | connection | context of the request | repeated |
/// |---|---|---|---|
/// | `read` | an agency's | the client's | yes |
/// | `write` | an agency's | the function's first argument, `context` | yes, with its request id |
/// | `ask` | an agency's | none | yes |
/// | `audit` | an auditor's | the client's | yes |
/// | `inspect` | an operator's | none | yes |
/// | `put` | an operator's | none | yes, which changes nothing |
/// | `operate` | an operator's | none | no |
macro_rules! calls {
    (
        $(#[$about:meta])*
        $package:ident::$module:ident::$stub:ident;
        $(
            $(#[$doc:meta])*
            $kind:ident $name:ident($($argument:ident: $type:ty),*) -> $answer:ty =
                $method:ident($request:ident { $($field:tt)* }) $(.map($part:expr))?;
        )*
    ) => {
        $(#[$about])*
        impl Client {$(
            function! {
                $kind $(#[$doc])* $name($($argument: $type),*) -> $answer =
                    dancu_proto::$package::$module::$stub.$method,
                    dancu_proto::$package::$request { $($field)* } $(.map($part))?
            }
        )*}
    };
}

/// One function: see [`calls!`]. Each kind is its context, given or made, the connection, and the effect of repeating it.
macro_rules! function {
    (read $($rest:tt)*) => { function! { [] [context] channel Read; $($rest)* } };
    (write $($rest:tt)*) => { function! { [context] [] channel Write; $($rest)* } };
    (ask $($rest:tt)*) => { function! { [] [] channel Read; $($rest)* } };
    (audit $($rest:tt)*) => { function! { [] [auditor] auditors Read; $($rest)* } };
    (inspect $($rest:tt)*) => { function! { [] [] operators Read; $($rest)* } };
    (put $($rest:tt)*) => { function! { [] [] operators Write; $($rest)* } };
    (operate $($rest:tt)*) => { function! { [] [] operators Once; $($rest)* } };
    (
        [$($given:ident)?] [$($made:ident)?] $connection:ident $kind:ident;
        $(#[$doc:meta])* $name:ident($($argument:ident: $type:ty),*) -> $answer:ty =
            $($stub:ident)::+ . $method:ident, $($request:ident)::+ { $($field:tt)* } $(.map($part:expr))?
    ) => {
        $(#[$doc])*
        pub async fn $name(
            &self,
            $($given: dancu_proto::registry::RequestContext,)?
            $($argument: $type),*
        ) -> Result<$answer, ClientError> {
            let request = $($request)::+ {
                $(context: Some($given),)?
                $(context: Some(self.$made()),)?
                $($field)*
            };
            let send = send!(self, $($stub)::+ . $method);
            self.call(|target| &target.$connection, Kind::$kind, request, send).await$(.map($part))?
        }
    };
}

mod access;
mod audit;
mod cluster;
mod consent;
mod credentials;
mod endpoints;
mod error;
mod feed;
mod import;
mod lineage;
mod obstacle;
mod persons;
mod policy;
mod retry;
mod session;
mod statistics;
#[cfg(test)]
mod tests;
mod uin;
mod units;
mod verification;
mod verify_stream;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

pub use endpoints::{bare, channel};
pub use error::{ClientError, Outcome};
pub use feed::FeedSession;
pub use import::ImportSession;
pub use verify_stream::VerifySession;

use dancu_proto::registry::{LegalBasis, RequestContext};
use dancu_runtime::tls::{Principal, Tls, TlsError};
use endpoints::Endpoints;
use lineage::KnownCluster;

/// The client certificates. Without any, the client uses plaintext, which only test nodes on the same machine accept.
#[derive(Debug, Clone, Default)]
pub struct Certificates {
    /// For calls on people.
    pub agency: Option<Arc<Tls>>,
    /// For calls on the cluster.
    pub operator: Option<Arc<Tls>>,
    /// For calls on the audit trail.
    pub auditor: Option<Arc<Tls>>,
}

impl Certificates {
    /// The certificate of an agency or an operator, from a folder made by `dancu certs issue`. New connections use
    /// changed files.
    ///
    /// # Errors
    /// The unusable file, with the reason and the remedy.
    pub fn load(folder: &Path) -> Result<Arc<Tls>, TlsError> {
        Tls::load(folder, None).map(Arc::new)
    }

    /// True if there is no certificate.
    pub fn is_empty(&self) -> bool {
        self.agency.is_none() && self.operator.is_none() && self.auditor.is_none()
    }

    /// The agency in the certificate.
    pub fn agency_id(&self) -> Option<&str> {
        match self.agency.as_ref()?.holder() {
            Principal::Agency(id) => Some(id),
            _ => None,
        }
    }
}

/// The options of a client.
#[derive(Debug, Clone)]
pub struct ClientOptions {
    /// Time limit of a call, including retries. Default: 10 s.
    pub deadline: Duration,
    /// Time limit of one attempt, after which the next endpoint is tried. Default: 2 s.
    pub attempt_timeout: Duration,
    /// The largest answer that is read, in bytes. Default: 16 MiB.
    pub max_message_bytes: usize,
    /// The most chunks of an import without an answer. Default: 4, the number that a server processes at once.
    pub import_window: usize,
    /// The most requests of a verification stream without an answer. Default: 64, the number that a server processes at
    /// once.
    pub verify_window: usize,
    /// The client certificates. Default: none.
    pub certificates: Certificates,
    /// The calling agency, which must be that of the certificate. Required for writes. Default: empty.
    pub agency_id: String,
    /// The officer on whose behalf the calls are made. Default: empty.
    pub officer_id: String,
    /// The purpose of the calls. Default: not stated.
    pub purpose: String,
    /// The legal basis. Default: not stated.
    pub legal_basis: LegalBasis,
    /// The consent on which the calls rely, for the legal basis CONSENT. Default: empty.
    pub consent_id: String,
    /// The administrative procedure. Default: empty.
    pub procedure_code: String,
}

impl Default for ClientOptions {
    fn default() -> Self {
        Self {
            deadline: Duration::from_secs(10),
            attempt_timeout: Duration::from_secs(2),
            max_message_bytes: 16 << 20,
            import_window: 4,
            verify_window: 64,
            certificates: Certificates::default(),
            agency_id: String::new(),
            officer_id: String::new(),
            purpose: String::new(),
            legal_basis: LegalBasis::Unspecified,
            consent_id: String::new(),
            procedure_code: String::new(),
        }
    }
}

/// A client of a cluster. Cheap to clone; all clones share their connections.
#[derive(Debug, Clone)]
pub struct Client {
    endpoints: Arc<Endpoints>,
    options: Arc<ClientOptions>,
    cluster: Arc<KnownCluster>,
}

impl Client {
    /// A client of the nodes at these client addresses (`host:port`). The first call connects, so this succeeds even if
    /// no node runs. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// `FIELD_INVALID` when there is no endpoint or one is not `host:port`.
    pub fn connect(endpoints: Vec<String>, options: ClientOptions) -> Result<Self, ClientError> {
        let endpoints = Endpoints::new(endpoints, options.certificates.clone())?;
        Ok(Self { endpoints: Arc::new(endpoints), options: Arc::new(options), cluster: Arc::default() })
    }

    /// This client for calls with other options: another purpose, officer or time limit. Endpoints, certificates and connections are
    /// shared, so those of `options` have no effect.
    pub fn with_options(&self, options: ClientOptions) -> Self {
        Self { options: Arc::new(options), ..self.clone() }
    }

    /// The options of this client.
    pub fn options(&self) -> &ClientOptions {
        &self.options
    }

    /// The endpoints of this client, the one that answered last first.
    pub fn endpoints(&self) -> Vec<String> {
        self.endpoints.addresses()
    }

    /// The context of a new request: from the options, with a fresh request id. Keep it to repeat a write with an
    /// unknown outcome.
    pub fn context(&self) -> RequestContext {
        RequestContext {
            request_id: request_id(),
            agency_id: self.options.agency_id.clone(),
            officer_id: self.options.officer_id.clone(),
            purpose: self.options.purpose.clone(),
            legal_basis: self.options.legal_basis.into(),
            consent_id: self.options.consent_id.clone(),
            procedure_code: self.options.procedure_code.clone(),
            ..RequestContext::default()
        }
    }
}

/// A new, unique request id: 32 hexadecimal digits.
#[expect(
    clippy::disallowed_methods,
    reason = "the id comes with the command: it is made here, once, by the caller"
)]
pub fn request_id() -> String {
    uuid::Uuid::new_v4().simple().to_string()
}
