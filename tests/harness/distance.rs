//! Simulates network latency between nodes on one machine. A TCP proxy in front of a node delays all data in both directions. The
//! node advertises the proxy's address, so its peers connect through it.
//!
//! The proxy uses threads instead of async tasks for two reasons: the async runtime's timers fire a millisecond late, and tests
//! sometimes block their runtime. The threads run until the program exits.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use dancu_cli::lab::fleet::Advertise;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

/// How many chunks may be in flight in one direction before the sender blocks.
const MAX_IN_FLIGHT: usize = 4096;

/// The latency of the link to a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Distance {
    /// The minimum round-trip time.
    pub round_trip: Duration,
    /// The maximum additional delay of a message.
    pub jitter: Duration,
}

/// Puts the nodes behind links with these latencies. Nodes beyond the end of the list have no added latency.
pub fn apart(lines: Vec<Distance>) -> Advertise {
    Box::new(move |position, node| {
        let line = lines.get(position).copied().unwrap_or_default();
        line.open(node).map(|far| far.to_string())
    })
}

impl Distance {
    /// Starts a proxy. Connections to the returned address are forwarded to `node` with this latency.
    ///
    /// # Errors
    /// When no port is free.
    pub fn open(self, node: SocketAddr) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind((node.ip(), 0))?;
        let address = listener.local_addr()?;
        thread::spawn(move || {
            for (number, near) in (0..).zip(listener.incoming().flatten()) {
                // If the node is down, the caller's connection is closed.
                thread::spawn(move || drop(self.connect(near, node, number)));
            }
        });
        Ok(address)
    }

    fn connect(self, near: TcpStream, node: SocketAddr, number: u64) -> io::Result<()> {
        // The TCP handshake.
        thread::sleep(self.round_trip);
        let far = TcpStream::connect(node)?;
        near.set_nodelay(true)?;
        far.set_nodelay(true)?;
        let (back_from, back_to) = (far.try_clone()?, near.try_clone()?);
        thread::spawn(move || self.carry(back_from, back_to, 2 * number));
        self.carry(near, far, 2 * number + 1);
        Ok(())
    }

    /// Forwards all data from one end to the other, in order, until either is closed.
    fn carry(self, mut from: TcpStream, to: TcpStream, seed: u64) {
        let (late, due) = sync_channel(MAX_IN_FLIGHT);
        thread::spawn(move || deliver(due, to));
        self.delay(&mut from, &late, seed);
    }

    fn delay(self, from: &mut TcpStream, late: &SyncSender<(Instant, Vec<u8>)>, seed: u64) {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let (mut buffer, mut last) = (vec![0; 64 << 10], Instant::now());
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            let takes = self.round_trip / 2 + self.jitter.mul_f64(random.random_range(0.0..1.0));
            last = last.max(Instant::now() + takes);
            if late.send((last, buffer[..count].to_vec())).is_err() {
                return;
            }
        }
    }
}

fn deliver(due: Receiver<(Instant, Vec<u8>)>, mut to: TcpStream) {
    for (at, bytes) in due {
        thread::sleep(at.saturating_duration_since(Instant::now()));
        if to.write_all(&bytes).is_err() {
            break;
        }
    }
    // The other end may already be closed.
    let _ = to.shutdown(Shutdown::Both);
}

#[test]
fn delayed_connection_keeps_the_order() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let line = Distance { round_trip: Duration::from_millis(40), jitter: Duration::from_millis(5) };
    let address = line.open(listener.local_addr().unwrap()).unwrap();
    let echo = thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        io::copy(&mut stream.try_clone().unwrap(), &mut stream).unwrap()
    });
    let begun = Instant::now();
    let mut stream = TcpStream::connect(address).unwrap();
    for number in 0..=255_u8 {
        stream.write_all(&[number; 100]).unwrap();
    }
    let mut back = vec![0; 256 * 100];
    stream.read_exact(&mut back).unwrap();
    assert!(begun.elapsed() >= 2 * line.round_trip, "a handshake and a message");
    assert!((0..=255_u8).flat_map(|number| [number; 100]).eq(back));
    stream.shutdown(Shutdown::Both).unwrap();
    assert_eq!(echo.join().unwrap(), 256 * 100);
}
