//! Counts the ReadIndex rounds of followers and learners, using the nodes' metrics. In such a round, a node queries the voters to
//! confirm that it can serve a linearizable read.
//!
//! The two kinds of confirmation are counted separately. A round is confirmed *by votes* if a quorum still supports the leader.
//! It is confirmed *by logs* if a quorum has no log entry beyond those that the reading node has applied. See
//! `src/consensus/reads/quorum_read.rs`.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use dancu_harness::Cluster;
use parking_lot::Mutex;
use tokio::task::JoinSet;

const EVERY: Duration = Duration::from_millis(500);
/// The timeout for connecting and for the response. A paused node never responds.
const LIMIT: Duration = Duration::from_millis(300);
/// The metrics, in the order of the counts.
const METRICS: [&str; 2] = ["dancu_read_rounds_by_votes_total ", "dancu_read_rounds_by_logs_total "];

/// The numbers of rounds confirmed by votes and by logs. Rounds shortly before a node was killed are missed. Cheap to clone.
#[derive(Clone, Default)]
pub struct ReadRounds(Arc<Mutex<[u64; 2]>>);

impl ReadRounds {
    /// Counts until the set of tasks is dropped.
    pub fn start(cluster: &Cluster, tasks: &mut JoinSet<()>) -> Self {
        let rounds = Self::default();
        for address in cluster.fleet.nodes.iter().filter_map(|node| node.config().http_listen) {
            let rounds = rounds.clone();
            tasks.spawn(async move {
                let mut before = [0; 2];
                loop {
                    let found =
                        tokio::task::spawn_blocking(move || scrape(address, METRICS).ok()).await.unwrap();
                    if let Some(now) = found {
                        rounds.add(before, now);
                        before = now;
                    }
                    tokio::time::sleep(EVERY).await;
                }
            });
        }
        rounds
    }

    /// The counts so far.
    pub fn counts(&self) -> [u64; 2] {
        *self.0.lock()
    }

    fn add(&self, before: [u64; 2], now: [u64; 2]) {
        // A restarted node counts from zero.
        let before = if now.iter().zip(before).any(|(now, before)| *now < before) { [0; 2] } else { before };
        let mut counts = self.0.lock();
        for (count, (now, before)) in counts.iter_mut().zip(now.into_iter().zip(before)) {
            *count += now - before;
        }
    }
}

/// Scrapes some of a node's metrics. Each name ends with a space.
pub fn scrape<const N: usize>(address: SocketAddr, metrics: [&str; N]) -> std::io::Result<[u64; N]> {
    let mut stream = TcpStream::connect_timeout(&address, LIMIT)?;
    stream.set_read_timeout(Some(LIMIT))?;
    write!(stream, "GET /metrics HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let value = |metric| answer.lines().find_map(|line| line.strip_prefix(metric)?.trim().parse().ok());
    let values: Vec<u64> = metrics.into_iter().filter_map(value).collect();
    values.try_into().map_err(|_| std::io::Error::other("no such metrics"))
}
