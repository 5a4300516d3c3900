//! Mutual TLS: certificates of both ends of a connection, and their verification.
//!
//! ```text
//! dancu certs issue -> folder {authority.pem, holder.pem, holder.key, revoked.pem} -> Tls -> accept  (listeners)
//!                                          reread when they change ---------------^    \-> connect (channels)
//! ```
//!
//! There are two circles, each with its own authority and listener: nodes among themselves ([`Circle::Peers`]), and agencies
//! and operators with the nodes as their servers ([`Circle::Clients`]). A certificate names its [`Principal`] by a URN, which
//! the accepting node compares with the claims in the calls. A node that connects to another one expects that node's
//! certificate, whatever its address. A client expects a certificate for the host that it connects to. Only TLS 1.3 is
//! supported.
//!
//! A listener rereads the files every few seconds, a client before each new connection. Unusable files are reported and change
//! nothing; the previous ones stay in use. A connection is closed when the certificate that opened it is revoked, expires, or
//! was signed by an authority that is no longer trusted.

pub mod authority;
mod connect;
mod error;
mod expiry;
mod files;
mod pending;
mod principal;
mod public;
mod reasons;
mod refusal;
mod secured;
mod signature;
#[cfg(test)]
mod tests;
mod verifier;

use parking_lot::{Mutex, RwLock};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::{Stream, StreamExt};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::UnixTime;
use tokio_rustls::rustls::server::danger::ClientCertVerifier as _;
use tokio_rustls::rustls::{ClientConfig, ServerConfig};
use tokio_util::sync::CancellationToken;

use crate::machine::{self, Connection};
use crate::metrics::{ListenerLabels, Metrics};

pub use error::TlsError;
use expiry::Reminder;
pub use expiry::{Ends, Expiring, Notice, left};
pub use files::date;
use pending::Pending;
pub use principal::{Circle, Principal, Right};
pub use public::PublicTls;
use reasons::Reasons;
pub use refusal::Refusal;
use secured::Accepted;
pub use secured::{Secured, Shown};
pub use signature::Signature;
use verifier::Verifier;

/// Time limit for a handshake.
const HANDSHAKE: Duration = Duration::from_secs(5);
/// Maximum number of concurrent handshakes; a new one replaces the oldest.
const HANDSHAKES: usize = 1024;
/// Maximum number of further connections that were replaced, or are complete but not accepted yet.
const ENDING: usize = 64;
/// The interval at which the files are checked.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Logs that a listener has no TLS, and the consequences. Not on loopback, which only this machine can reach.
pub fn warn_of_plaintext(who: &str, what: &str, key: &str, bound: SocketAddr) {
    if !bound.ip().is_loopback() {
        tracing::warn!(
            "{who} without TLS, because the configuration says plaintext = true: anyone who reaches {bound} can {what}, and anyone who \
             sees the network can read everything. Set {key}; `dancu certs` issues the certificates"
        );
    }
}

/// The certificate of one end for a circle, and the authorities that it trusts.
pub struct Tls {
    folder: PathBuf,
    holder: Principal,
    current: RwLock<Arc<Loaded>>,
    /// The files' content at the last reading, usable or not.
    seen: Mutex<files::Content>,
    /// The connections of a listener, and those to other nodes.
    open: Mutex<Vec<Weak<Accepted>>>,
}

/// The configuration from one reading of the files.
struct Loaded {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
    /// Verifies the certificates of connecting ends, as `server` does.
    verifier: Arc<Verifier>,
    holder: Principal,
    ends: Ends,
    /// Number of trusted authorities.
    authorities: u64,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tls")
            .field("folder", &self.folder)
            .field("holder", &self.holder)
            .finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads the files of `folder`. The certificate must name `wanted`, if given.
    ///
    /// # Errors
    /// The unusable file, the reason, and the remedy.
    pub fn load(folder: &Path, wanted: Option<&Principal>) -> Result<Self, TlsError> {
        let content = files::Content::read(folder)?;
        let loaded = content.load(folder, wanted)?;
        let holder = loaded.holder.clone();
        let current = RwLock::new(Arc::new(loaded));
        Ok(Self {
            folder: folder.to_owned(),
            holder,
            current,
            seen: Mutex::new(content),
            open: Mutex::default(),
        })
    }

    /// The principal in the certificate.
    pub fn holder(&self) -> &Principal {
        &self.holder
    }

    fn current(&self) -> Arc<Loaded> {
        self.current.read().clone()
    }

    /// The expiry of the certificate, in seconds since 1970-01-01T00:00:00Z.
    pub fn expires(&self) -> u64 {
        self.current().ends.certificate
    }

    /// Rereads the files. True if they had changed.
    ///
    /// # Errors
    /// As [`Tls::load`]; the previous content stays in use. Each content is reported only once.
    pub fn reload(&self) -> Result<bool, TlsError> {
        let content = files::Content::read(&self.folder)?;
        {
            let mut seen = self.seen.lock();
            if *seen == content {
                return Ok(false);
            }
            *seen = content.clone();
        }
        let loaded = Arc::new(content.load(&self.folder, Some(&self.holder))?);
        *self.current.write() = loaded;
        Ok(true)
    }

    /// Rereads the files, and keeps the previous configuration if they are unusable.
    async fn refresh(self: &Arc<Self>) {
        let tls = self.clone();
        match machine::blocking(move || tls.reload()).await.unwrap_or(Ok(false)) {
            Ok(true) => {
                let ends = date(self.expires());
                tracing::info!(ends, holder = %self.holder, "using the changed certificates");
                self.end_revoked_connections();
            }
            Ok(false) => {}
            Err(error) => {
                tracing::warn!(%error, "the changed certificates are unusable: the previous ones stay in use");
            }
        }
    }

    /// Closes the connections with certificates that would no longer be accepted.
    fn end_revoked_connections(&self) {
        let verifier = self.current().verifier.clone();
        let now = UnixTime::since_unix_epoch(Duration::from_secs(files::now()));
        self.end_connections(|accepted| {
            let judged = verifier.verify_client_cert(&accepted.certificate, &[], now);
            judged.err().map(|error| error.to_string())
        });
    }

    /// Closes the connections with expired certificates.
    fn end_expired(&self) {
        let now = files::now();
        self.end_connections(|accepted| {
            (accepted.expires <= now).then(|| "the certificate has expired".to_owned())
        });
    }

    /// Registers a connection, to close it when the other end's certificate becomes invalid.
    fn keep<I>(&self, secured: &Secured<I>) {
        self.open.lock().push(secured.accepted());
    }

    fn end_connections(&self, why: impl Fn(&Accepted) -> Option<String>) {
        let mut all = self.open.lock();
        all.retain(|accepted| {
            let Some(accepted) = accepted.upgrade() else { return false };
            let Some(why) = why(&accepted) else { return true };
            tracing::info!(holder = %accepted.holder, why, "closed a connection");
            accepted.end.cancel();
            false
        });
    }

    /// Rereads a listener's files whenever they change, and logs reminders of their expiry, until `end`.
    pub fn watch(self: &Arc<Self>, circle: Circle, metrics: Arc<Metrics>, end: CancellationToken) {
        let (tls, mut reminder) = (self.clone(), Reminder::default());
        tokio::spawn(end.run_until_cancelled_owned(async move {
            loop {
                tls.remind(&mut reminder, circle, &metrics);
                // At the latest when the certificate expires.
                let left = Duration::from_secs(tls.expires().saturating_sub(files::now()).max(1));
                tokio::time::sleep(POLL_INTERVAL.min(left)).await;
                tls.refresh().await;
                tls.end_expired();
            }
        }));
    }

    /// Performs the TLS handshakes of a listener. Connections with a failed handshake, or with a principal of the other circle,
    /// are dropped, counted, and reported to `refused`.
    pub fn accept<I, S, F>(
        self: &Arc<Self>,
        circle: Circle,
        incoming: S,
        metrics: Arc<Metrics>,
        refused: F,
    ) -> impl Stream<Item = io::Result<Secured<I>>> + Send + use<I, S, F>
    where
        I: Connection,
        S: Stream<Item = io::Result<I>> + Send + 'static,
        F: Fn(&io::Error) + Send + 'static,
    {
        let (tls, pending) = (self.clone(), Pending::new(HANDSHAKES));
        let handshake = move |accepted: io::Result<I>| {
            let (tls, place) = (tls.clone(), pending.begin());
            async move {
                let before = tls.current();
                let acceptor = TlsAcceptor::from(before.server.clone());
                let shaking = async { timeout(HANDSHAKE, acceptor.accept(accepted?)).await? };
                let stream = verifier::naming(place.hold(shaking)).await?;
                let secured = Secured::of(stream, circle)?;
                tls.keep(&secured);
                // The handshake did not use a revocation that was read meanwhile.
                if !Arc::ptr_eq(&before, &tls.current()) {
                    tls.end_revoked_connections();
                }
                io::Result::Ok(secured)
            }
        };
        let mut reasons = Reasons::default();
        incoming.map(handshake).buffer_unordered(HANDSHAKES + ENDING).filter_map(move |secured| {
            if let Err(error) = &secured {
                let listener = circle.name();
                metrics.handshakes_refused_total.get_or_create(&ListenerLabels { listener }).inc();
                if reasons.is_new(error.to_string()) {
                    tracing::info!(%error, listener, "refused a connection: the same reason is logged once a minute");
                }
                refused(error);
            }
            std::future::ready(secured.ok().map(Ok))
        })
    }
}
