//! Connections over the simulated network, and the faults of single links and connections, which turmoil does not have.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};
use tonic::transport::server::Connected;
use tonic::transport::{Channel, Endpoint, Uri};
use turmoil::net::{TcpListener, TcpStream};

use super::{GrayFault, Stage, draw_delay, poll_without};

/// The connections of a link are spread over this many paths by their source port, as routers do.
pub const PATHS: u16 = 4;

/// The number of bytes that [`Effect::Trickle`] delivers at a time.
const TRICKLE_BYTES: usize = 512;

thread_local! {
    static FAULTS: RefCell<Vec<LinkFault>> = RefCell::default();
    /// The tasks to wake when the faults change, by the caller's address and the side of the connection.
    static WAITING: RefCell<BTreeMap<(SocketAddr, bool), Waker>> = RefCell::default();
}

/// A fault of the connections that one host opens to another. Those in the other direction are not affected.
#[derive(Clone, Copy, Debug)]
pub struct LinkFault {
    pub caller: IpAddr,
    pub callee: IpAddr,
    /// Limits the fault to one of the [`PATHS`].
    pub path: Option<u16>,
    pub effect: Effect,
}

/// What a [`LinkFault`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Open connections break, and new ones fail.
    Reset,
    /// New connections stay pending. Open ones work.
    StallSetup,
    /// Data to the callee is held back, and arrives when the fault ends.
    ClogRequests,
    /// The same for data to the caller.
    ClogResponses,
    /// Data arrives in small pieces, with this pause between them.
    Trickle(Duration),
}

/// Replaces the active link faults.
pub fn set_link_faults(faults: Vec<LinkFault>) {
    FAULTS.set(faults);
    WAITING.take().into_values().for_each(Waker::wake);
}

/// One side of a connection.
pub struct Stream {
    tcp: TcpStream,
    caller: SocketAddr,
    callee: IpAddr,
    is_caller: bool,
    /// The host whose [`GrayFault::Inbound`] affects it.
    peers_of: Option<String>,
    pause: Option<Pin<Box<Sleep>>>,
}

impl Stream {
    async fn connect(address: &str) -> io::Result<Self> {
        let tcp = TcpStream::connect(address).await?;
        let (caller, callee) = (tcp.local_addr()?, tcp.peer_addr()?.ip());
        let stream = Self { tcp, caller, callee, is_caller: true, peers_of: None, pause: None };
        if let Some(delay) = draw_delay(Stage::Connect) {
            sleep(delay).await;
        }
        poll_fn(|context| stream.poll_effects(Effect::StallSetup, context)).await?;
        Ok(stream)
    }

    /// The effects on this connection. Pending while they include `blocking`, and an error if they include a reset.
    fn poll_effects(&self, blocking: Effect, context: &Context<'_>) -> Poll<io::Result<Vec<Effect>>> {
        WAITING.with_borrow_mut(|waiting| {
            waiting.insert((self.caller, self.is_caller), context.waker().clone())
        });
        let applies = |fault: &&LinkFault| {
            (fault.caller, fault.callee) == (self.caller.ip(), self.callee)
                && fault.path.is_none_or(|path| path == self.caller.port() % PATHS)
        };
        let effects: Vec<_> =
            FAULTS.with_borrow(|faults| faults.iter().filter(applies).map(|fault| fault.effect).collect());
        if effects.contains(&Effect::Reset) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        if effects.contains(&blocking) { Poll::Pending } else { Poll::Ready(Ok(effects)) }
    }
}

/// The incoming connections at a port of this host. `peers_of` names the host if this is its peer port.
pub fn incoming(port: u16, peers_of: Option<String>) -> impl futures::Stream<Item = io::Result<Stream>> {
    futures::TryFutureExt::try_flatten_stream(async move {
        let listener = TcpListener::bind(("0.0.0.0", port)).await?;
        Ok(futures::stream::try_unfold((listener, peers_of), |(listener, peers_of)| async move {
            let (tcp, caller) = listener.accept().await?;
            let callee = tcp.local_addr()?.ip();
            let stream =
                Stream { tcp, caller, callee, is_caller: false, peers_of: peers_of.clone(), pause: None };
            Ok(Some((stream, (listener, peers_of))))
        }))
    })
}

/// Like [`Endpoint::connect_lazy`].
pub fn connect_lazy(endpoint: &Endpoint) -> Channel {
    let connect = |uri: Uri| async move {
        let address = uri.authority().map(ToString::to_string).unwrap_or_default();
        Stream::connect(&address).await.map(TokioIo::new)
    };
    endpoint.connect_with_connector_lazy(tower::service_fn(connect))
}

impl Connected for Stream {
    type ConnectInfo = ();

    fn connect_info(&self) {}
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(host) = &self.peers_of {
            ready!(poll_without(host, GrayFault::Inbound, context));
        }
        let clog = if self.is_caller { Effect::ClogResponses } else { Effect::ClogRequests };
        let effects = ready!(self.poll_effects(clog, context))?;
        let Some(Effect::Trickle(pause)) =
            effects.into_iter().find(|effect| matches!(effect, Effect::Trickle(_)))
        else {
            return Pin::new(&mut self.tcp).poll_read(context, buffer);
        };
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(context));
        }
        let mut piece = [0; TRICKLE_BYTES];
        let mut piece = ReadBuf::new(&mut piece[..TRICKLE_BYTES.min(buffer.remaining())]);
        ready!(Pin::new(&mut self.tcp).poll_read(context, &mut piece))?;
        buffer.put_slice(piece.filled());
        self.pause = Some(Box::pin(sleep(pause.mul_f64(piece.filled().len() as f64 / TRICKLE_BYTES as f64))));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(context)
    }
}
