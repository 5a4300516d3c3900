//! A slow, unreliable link to a node. It limits bandwidth, and drops all connections after a set number of bytes. It then stays
//! down until the test calls [`Line::mend`].

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{OnceCell, watch};
use tokio::time::{interval, sleep};

/// The number of bytes that are buffered and forwarded at a time. Heartbeats wait in the same queue.
const CHUNK_BYTES: usize = 64 << 10;

/// A link to one node. Its tasks end with the test's runtime.
pub struct Line {
    address: SocketAddr,
    shared: Arc<Shared>,
}

struct Shared {
    target: OnceCell<SocketAddr>,
    /// The time it takes to forward one chunk.
    pace: Duration,
    /// Bytes between two cuts.
    span: u64,
    /// Bytes sent to the node since the link was last restored.
    sent: AtomicU64,
    /// False once the link should no longer be cut.
    breaks: AtomicBool,
    /// True if the bandwidth also applies to what the node sends.
    is_symmetric: AtomicBool,
    is_cut: watch::Sender<bool>,
}

impl Line {
    /// A link with this bandwidth toward its node, which is cut after every `span` bytes.
    pub async fn new(bytes_per_second: u64, span: u64) -> io::Result<Self> {
        let socket = TcpSocket::new_v4()?;
        socket.set_recv_buffer_size(u32::try_from(CHUNK_BYTES).unwrap())?;
        socket.bind(SocketAddr::from(([127, 0, 0, 1], 0)))?;
        let listener = socket.listen(64)?;
        let pace = Duration::from_secs(1).mul_f64(CHUNK_BYTES as f64 / bytes_per_second as f64);
        let (target, sent, is_cut) = (OnceCell::new(), AtomicU64::new(0), watch::Sender::new(false));
        let breaks = AtomicBool::new(true);
        let shared =
            Arc::new(Shared { target, pace, span, sent, breaks, is_symmetric: false.into(), is_cut });
        let address = listener.local_addr()?;
        tokio::spawn(shared.clone().serve(listener));
        Ok(Self { address, shared })
    }

    /// The address for other nodes.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Sets the node that the link forwards to.
    pub fn leads_to(&self, node: SocketAddr) {
        self.shared.target.set(node).expect("it leads to one node");
    }

    /// Cuts the link. After [`Line::mend`], it is slow in both directions.
    pub fn degrade(&self) {
        self.shared.is_symmetric.store(true, Ordering::Relaxed);
        self.shared.is_cut.send_replace(true);
    }

    /// Waits until the link is cut.
    pub async fn is_cut(&self) {
        self.shared.until_cut().await;
    }

    /// Accepts connections again.
    pub fn mend(&self) {
        self.shared.sent.store(0, Ordering::Relaxed);
        self.shared.is_cut.send_replace(false);
    }

    /// Disables further cuts. After the next [`Line::mend`], the link stays up.
    pub fn stops_breaking(&self) {
        self.shared.breaks.store(false, Ordering::Relaxed);
    }
}

impl Shared {
    async fn serve(self: Arc<Self>, listener: TcpListener) {
        while let Ok((near, _)) = listener.accept().await {
            let line = self.clone();
            tokio::spawn(async move {
                // Nodes must handle connections that end or are refused.
                let carried = async { drop(line.carry(near).await) };
                tokio::select! { () = carried => {} () = line.until_cut() => {} }
            });
        }
    }

    async fn until_cut(&self) {
        let mut is_cut = self.is_cut.subscribe();
        is_cut.wait_for(|is_cut| *is_cut).await.expect("the sender is here");
    }

    async fn carry(&self, near: TcpStream) -> io::Result<()> {
        let target = *self.target.get().ok_or(io::ErrorKind::NotConnected)?;
        let far = TcpStream::connect(target).await?;
        far.set_nodelay(true)?;
        near.set_nodelay(true)?;
        let ((mut near_in, mut near_out), (mut far_in, mut far_out)) = (near.into_split(), far.into_split());
        let there = async {
            let mut pace = interval(self.pace);
            let mut piece = vec![0; CHUNK_BYTES];
            loop {
                let read = near_in.read(&mut piece).await?;
                if read == 0 {
                    return far_out.shutdown().await;
                }
                let sent = self.sent.fetch_add(read as u64, Ordering::Relaxed) + read as u64;
                if sent > self.span && self.breaks.load(Ordering::Relaxed) {
                    self.is_cut.send_replace(true);
                }
                far_out.write_all(&piece[..read]).await?;
                if read > CHUNK_BYTES / 2 {
                    pace.tick().await;
                }
            }
        };
        let back = async {
            let mut piece = vec![0; CHUNK_BYTES / 8];
            loop {
                let read = far_in.read(&mut piece).await?;
                if read == 0 {
                    return Ok(());
                }
                if self.is_symmetric.load(Ordering::Relaxed) {
                    sleep(self.pace.mul_f64(read as f64 / CHUNK_BYTES as f64)).await;
                }
                near_out.write_all(&piece[..read]).await?;
            }
        };
        tokio::try_join!(there, back).map(drop)
    }
}
