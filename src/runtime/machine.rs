//! Access to the machine's clocks, blocking threads and network. Tests can replace all of them with a deterministic simulation
//! (see [`Simulation`]).

use std::any::Any;
use std::error::Error;
use std::io;
use std::ops::Add;
use std::path::Path;
use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use dancu_messages::{Message, api};
use hyper_util::rt::TokioIo;
use rustix::time::{ClockId, clock_gettime};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpStream, lookup_host};
use tokio::task::JoinError;
use tokio::time::timeout;
use tonic::transport::server::Connected;
use tonic::transport::{Channel, Endpoint, Uri};

use crate::cork::Corked;
use crate::reads::free_to_wait;

/// The hooks through which a simulation replaces the machine. Only tests install them. Each hook applies to the calling thread.
#[derive(Clone, Copy)]
pub struct Simulation {
    /// Whether the caller runs on a simulated host.
    pub active: fn() -> bool,
    /// Whether blocking work runs inline.
    pub blocks: fn() -> bool,
    /// The simulated wall clock.
    pub since_epoch: fn() -> Option<Duration>,
    /// The simulated monotonic clock.
    pub elapsed: fn() -> Option<Duration>,
    /// A channel over the simulated network.
    pub connect_lazy: fn(&Endpoint) -> Channel,
}

static SIMULATION: OnceLock<Simulation> = OnceLock::new();

impl Simulation {
    /// Installs the hooks for the lifetime of the process. Only the first call has an effect.
    pub fn install(self) {
        SIMULATION.get_or_init(|| self);
    }
}

pub(crate) fn simulation() -> Option<&'static Simulation> {
    SIMULATION.get()
}

/// Runs `work` on a blocking thread and returns its result. A simulation runs it inline, because nothing in a simulation may
/// depend on thread scheduling.
///
/// # Errors
/// If `work` panicked, or the runtime shut down before it started.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, JoinError> {
    let result = blocking_erased(Box::new(|| Box::new(work()))).await?;
    Ok(*result.downcast().expect("the work returned this type"))
}

type Erased = Box<dyn Any + Send>;

/// Not generic, because tokio's task code would be compiled again for each of more than a hundred callers.
async fn blocking_erased(work: Box<dyn FnOnce() -> Erased + Send>) -> Result<Erased, JoinError> {
    if is_inline() {
        return Ok(free_to_wait(work));
    }
    tokio::task::spawn_blocking(|| free_to_wait(work)).await
}

/// Whether blocking work runs inline, as in a simulation.
pub(crate) fn is_inline() -> bool {
    simulation().is_some_and(|simulation| (simulation.blocks)())
}

/// This machine's wall clock, in milliseconds since 1970.
#[expect(
    clippy::disallowed_methods,
    reason = "what goes into Raft's log is the leader's; apply itself reads no clock"
)]
pub fn now_ms() -> u64 {
    if let Some(since) = simulation().and_then(|simulation| (simulation.since_epoch)()) {
        return u64::try_from(since.as_millis()).unwrap_or(u64::MAX);
    }
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// The disk space of a file system, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DiskSpace {
    /// The space available to an unprivileged user.
    pub free: u64,
    /// The total size.
    pub size: u64,
}

impl DiskSpace {
    /// Whether less than `percent` of the disk is free. False for a disk of size 0, which has not been measured.
    pub fn is_below(&self, percent: u32) -> bool {
        u128::from(self.free) * 100 < u128::from(self.size) * u128::from(percent)
    }
}

/// Returns the disk space of the file system that contains a directory.
///
/// # Errors
/// When `statvfs` fails.
pub fn disk_space(folder: &Path) -> io::Result<DiskSpace> {
    let found = rustix::fs::statvfs(folder)?;
    Ok(DiskSpace { free: found.f_bavail * found.f_frsize, size: found.f_blocks * found.f_frsize })
}

/// A reading of a monotonic clock that keeps running while this machine is suspended (`CLOCK_BOOTTIME`). Use it to measure the
/// age of messages from other nodes, which keep running during the suspension. `Instant` is unsuitable because its clock
/// (`CLOCK_MONOTONIC`) stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(Duration);

impl Moment {
    /// The current time.
    pub fn now() -> Self {
        if let Some(since) = simulation().and_then(|simulation| (simulation.elapsed)()) {
            return Self(since);
        }
        let since_boot = clock_gettime(ClockId::Boottime);
        Self(Duration::try_from(since_boot).unwrap_or_default())
    }

    /// The time elapsed since this moment.
    pub fn elapsed(self) -> Duration {
        Self::now().0.saturating_sub(self.0)
    }
}

impl Add<Duration> for Moment {
    type Output = Self;

    fn add(self, later: Duration) -> Self {
        Self(self.0 + later)
    }
}

/// Creates a channel that connects on its first call and reconnects after the connection is lost.
pub fn connect_lazy(endpoint: &Endpoint) -> Channel {
    if let Some(simulation) = simulation().filter(|simulation| (simulation.active)()) {
        return (simulation.connect_lazy)(endpoint);
    }
    let connect = |uri: Uri| async move {
        let stream = dial(&uri).await?;
        Result::<_, DialError>::Ok(TokioIo::new(Corked::new(stream)))
    };
    endpoint.connect_with_connector_lazy(tower::service_fn(connect))
}

/// The name of the host cannot be resolved.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.message().english())]
pub struct UnknownHost(String);

impl UnknownHost {
    /// The error as a localizable message.
    pub fn message(&self) -> Message {
        api::ClientHostUnknown { host: &self.0 }.into()
    }
}

/// An [`UnknownHost`] or an I/O error.
pub type DialError = Box<dyn Error + Send + Sync>;

/// Opens a TCP connection to the host and port of a URI.
///
/// # Errors
/// See [`DialError`].
pub async fn dial(uri: &Uri) -> Result<TcpStream, DialError> {
    let address = uri.authority().map(ToString::to_string).unwrap_or_default();
    let found: Vec<_> = match lookup_host(&address).await {
        Ok(found) => found.collect(),
        // Match on the resolver's message, because the standard library has no error kind for it.
        Err(error) if error.to_string().contains("Temporary failure") => {
            return Err(io::Error::new(io::ErrorKind::HostUnreachable, error).into());
        }
        Err(_) => return Err(UnknownHost(uri.host().unwrap_or_default().to_owned()).into()),
    };
    let stream = TcpStream::connect(&found[..]).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// The protocol of a listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Tls,
    /// HTTP/1 without TLS.
    Http1,
}

/// Deprecated: use [`Protocol`].
pub use Protocol as Spoken;
/// Deprecated: use [`probe_protocol`].
pub use probe_protocol as spoken_at;

/// The timeout for detecting a listener's protocol.
const PROBE: Duration = Duration::from_millis(500);

/// Detects the protocol of a listener that closed a plaintext HTTP/2 connection. Sends an HTTP/1 request, which gets either an
/// HTTP response or a TLS alert. Returns `None` for any other protocol, or if there is no response.
pub async fn probe_protocol(address: &str) -> Option<Protocol> {
    if simulation().is_some_and(|simulation| (simulation.active)()) {
        return None;
    }
    let ask = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(b"HEAD / HTTP/1.0\r\n\r\n").await?;
        let mut begin = [0; 5];
        stream.read_exact(&mut begin).await?;
        io::Result::Ok(begin)
    };
    match timeout(PROBE, ask).await.ok()?.ok()? {
        // A TLS alert, of any version.
        [0x15, 0x03, ..] => Some(Protocol::Tls),
        begin if begin == *b"HTTP/" => Some(Protocol::Http1),
        _ => None,
    }
}

/// A server-side connection, over TCP or a simulated network.
pub trait Connection: AsyncRead + AsyncWrite + Connected + Unpin + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Connected + Unpin + Send + 'static> Connection for T {}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Passes a time from before the simulated suspension to the child process, in milliseconds.
    const BEFORE: &str = "DANCU_BEFORE_SUSPENSION_MS";

    /// A time namespace simulates the suspension: it advances the boot clock but not the monotonic clock. Requires Linux with
    /// user namespaces.
    #[test]
    #[ignore = "slow"]
    fn moments_age_while_the_machine_is_suspended() {
        let ms = |clock| Duration::try_from(clock_gettime(clock)).unwrap().as_millis();
        if let Ok(before) = std::env::var(BEFORE) {
            let before = Duration::from_millis(before.parse().unwrap());
            println!("age {} monotonic {}", Moment(before).elapsed().as_secs(), ms(ClockId::Monotonic));
            return;
        }
        let (before, monotonic) = (Moment::now().0.as_millis(), ms(ClockId::Monotonic));
        let mut later = Command::new("unshare");
        later.args(["--user", "--map-root-user", "--time", "--boottime", "3600", "--fork"]);
        later.arg(std::env::current_exe().unwrap()).env(BEFORE, before.to_string());
        later.args([
            "--exact",
            "--include-ignored",
            "machine::tests::moments_age_while_the_machine_is_suspended",
            "--nocapture",
        ]);
        let output = later.output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        let number = |name: &str| -> u128 {
            let found = text.split_whitespace().skip_while(|word| *word != name).nth(1);
            found.and_then(|number| number.parse().ok()).unwrap_or_else(|| panic!("{output:?}"))
        };
        assert!((3600..3660).contains(&number("age")), "{text}");
        assert!(number("monotonic") - monotonic < 60_000, "this clock would not have noticed: {text}");
    }
}
