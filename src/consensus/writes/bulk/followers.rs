//! Makes bulk work on the leader wait for the other nodes, so that it never runs far ahead of a
//! provincial node on a slow link.
//!
//! Two rules keep any node from blocking bulk work. Bulk work always proceeds at the *minimum
//! rate*, `raft.min_bulk_kb_per_second`. And a node that cannot take even that rate is ignored,
//! because waiting would not help it. A node that is down or is receiving a snapshot is also
//! ignored.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// A node that acknowledges within this time keeps up, however little it is sent.
const PROMPT_ACK: Duration = Duration::from_millis(500);

/// How many seconds a node can save by being faster than the minimum rate, and how many it must
/// make up after being slower.
const MAX_SAVED: f64 = 1.0;
const MAX_OWED: f64 = 10.0;

/// How soon a node that has fallen silent is noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The leader's append streams. Cheap to clone.
#[derive(Clone)]
pub struct Followers(Arc<Shared>);

struct Shared {
    bytes_per_second: f64,
    streams: Mutex<Vec<Weak<Stream>>>,
    acknowledged: Notify,
    /// Held for the oldest entry, so that the minimum rate applies to all entries together.
    turn: tokio::sync::Mutex<()>,
}

/// One append stream. It counts until it is dropped.
pub struct Stream {
    shared: Arc<Shared>,
    pace: Mutex<Pace>,
}

#[derive(Default)]
struct Pace {
    /// When each unanswered request was sent, and how many seconds it takes at the minimum rate.
    unanswered: VecDeque<(Instant, f64)>,
    /// The last acknowledged entry, and when.
    matched: Option<(u64, Instant)>,
    /// By how many seconds the node is ahead of the minimum rate.
    saved: f64,
}

impl Followers {
    pub fn new(min_bytes_per_second: u64) -> Self {
        Self(Arc::new(Shared {
            bytes_per_second: min_bytes_per_second as f64,
            streams: Mutex::default(),
            acknowledged: Notify::new(),
            turn: tokio::sync::Mutex::default(),
        }))
    }

    /// Registers a new append stream.
    pub fn open(&self) -> Arc<Stream> {
        let stream = Arc::new(Stream { shared: self.0.clone(), pace: Mutex::default() });
        let mut streams = self.0.streams.lock();
        streams.retain(|stream| stream.strong_count() > 0);
        streams.push(Arc::downgrade(&stream));
        stream
    }

    /// Waits until the nodes that keep up have a committed entry of this size, but no longer than
    /// it takes at the minimum rate.
    pub async fn receive(&self, index: u64, bytes: usize) {
        let _turn = self.0.turn.lock().await;
        let received = async {
            loop {
                let acknowledged = pin!(self.0.acknowledged.notified());
                let is_awaited = |stream: Arc<Stream>| stream.pace.lock().is_awaited(index);
                if !self.0.streams.lock().iter().filter_map(Weak::upgrade).any(is_awaited) {
                    return;
                }
                drop(timeout(POLL_INTERVAL, acknowledged).await);
            }
        };
        drop(timeout(Duration::from_secs_f64(bytes as f64 / self.0.bytes_per_second), received).await);
    }
}

impl Stream {
    /// Records a request with this many bytes of uncompressed entries.
    pub fn sent(&self, bytes: usize) {
        self.pace.lock().unanswered.push_back((Instant::now(), bytes as f64 / self.shared.bytes_per_second));
    }

    /// Records the response to the oldest request.
    pub fn acknowledged(&self, index: u64) {
        let mut pace = self.pace.lock();
        let is_prompt = pace.unanswered.front().is_some_and(|(sent, _)| sent.elapsed() < PROMPT_ACK);
        pace.saved = if is_prompt { MAX_SAVED } else { pace.balance().clamp(-MAX_OWED, MAX_SAVED) };
        pace.unanswered.pop_front();
        pace.matched = Some((index, Instant::now()));
        self.shared.acknowledged.notify_waiters();
    }
}

impl Pace {
    /// What `saved` would be if the oldest request were acknowledged now.
    fn balance(&self) -> f64 {
        let Some((sent, budget)) = self.unanswered.front() else { return self.saved };
        let since = self.matched.map_or(*sent, |(_, at)| at.max(*sent));
        self.saved + budget - since.elapsed().as_secs_f64()
    }

    fn is_awaited(&self, index: u64) -> bool {
        self.matched.is_some_and(|(matched, _)| matched < index)
            && (self.balance() > 0.0 || defect::has(Defect::AwaitedSilentNode))
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio::time::sleep;

    use super::*;

    const MINIMUM: u64 = 100_000;
    const ENTRY: usize = 10_000;

    /// The bytes per second of bulk work beside a node with this link, which is `backlog` entries
    /// behind. Without waiting, it is 10 MB/s.
    async fn rate_beside(link: f64, backlog: u64) -> f64 {
        let followers = Followers::new(MINIMUM);
        let (entries, mut queue) = mpsc::unbounded_channel();
        let stream = followers.open();
        let receiver = followers.open();
        drop(stream);
        receiver.sent(0);
        receiver.acknowledged(0);

        let send = |index| {
            receiver.sent(ENTRY);
            entries.send(index).unwrap();
        };
        (1..=backlog).for_each(send);

        let receiving = async {
            while let Some(index) = queue.recv().await {
                sleep(Duration::from_secs_f64(ENTRY as f64 / link)).await;
                receiver.acknowledged(index);
            }
        };
        let started = Instant::now();
        let mut index = backlog;
        let working = async {
            while started.elapsed().as_secs() < 20 {
                index += 1;
                send(index);
                tokio::join!(sleep(Duration::from_millis(1)), followers.receive(index, ENTRY));
            }
        };
        tokio::select! {
            () = receiving => {}
            () = working => {}
        }

        (index - backlog) as f64 * ENTRY as f64 / 20.0
    }

    #[tokio::test(start_paused = true)]
    async fn work_goes_at_the_pace_of_a_node_that_keeps_up() {
        for link in [2e5, 1e6] {
            let rate = rate_beside(link, 0).await;
            assert!((0.85 * link..1.01 * link).contains(&rate), "{link}: {rate}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn work_goes_at_the_minimum_rate_while_a_node_catches_up() {
        let rate = rate_beside(2e5, 1000).await;
        assert!((0.95..1.01).contains(&(rate / MINIMUM as f64)), "{rate}");
    }

    #[tokio::test(start_paused = true)]
    async fn silent_or_hopelessly_slow_node_is_ignored() {
        for link in [1.0, 1e4, 5e4] {
            let rate = rate_beside(link, 0).await;
            assert!(rate > 5e6, "{link}: {rate}");
        }
    }
}
