//! Piggybacks the commit index on the next AppendEntries.
//!
//! openraft notifies each follower of a commit immediately, in a separate request if there are no
//! entries to send. That doubles the number of messages, and each message wakes a connection,
//! openraft's main task and a disk queue on both sides.
//!
//! This adapter briefly holds such an empty request back. If a request with entries follows, the
//! adapter drops the empty request, because the new one carries the same or a higher commit index.
//! Reads are not delayed: when the leader gives a node a read index that it has not sent to that
//! node yet, it releases the request.
//!
//! openraft gets no response to a dropped request. That is safe, because openraft identifies a
//! response by its log id and does not count responses.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::engine::types::TypeConfig;

/// How long a commit index may wait for entries. A follower that serves no reads lags by at most
/// this long.
const MAX_DELAY: Duration = Duration::from_millis(10);

type Request = AppendEntriesRequest<TypeConfig>;

/// The highest read index that this node, as the leader, has given to each other node. Cheap to
/// clone.
#[derive(Clone, Default)]
pub struct ReadIndexes(Arc<Mutex<BTreeMap<u64, watch::Sender<u64>>>>);

impl ReadIndexes {
    /// Records that reads on a node wait for this index.
    pub fn record(&self, node: u64, index: u64) {
        self.0.lock().entry(node).or_default().send_if_modified(|highest| {
            let is_higher = index > *highest;
            *highest = index.max(*highest);
            is_higher
        });
    }

    pub fn watch(&self, node: u64) -> watch::Receiver<u64> {
        self.0.lock().entry(node).or_default().subscribe()
    }
}

/// Drops each request that the next one makes redundant. `read_index` is the receiver's entry in
/// [`ReadIndexes`].
pub fn coalesce(
    requests: impl Stream<Item = Request> + Unpin,
    read_index: watch::Receiver<u64>,
) -> impl Stream<Item = Request> {
    let coalescer = Coalescer { requests: requests.fuse(), read_index, sent_commit: None };
    futures::stream::unfold(coalescer, |mut coalescer| async move {
        let request = coalescer.next().await?;
        Some((request, coalescer))
    })
}

struct Coalescer<S> {
    requests: S,
    read_index: watch::Receiver<u64>,
    /// The commit index of the last request that was sent; `None` before the first request.
    sent_commit: Option<u64>,
}

impl<S: Stream<Item = Request> + Unpin> Coalescer<S> {
    async fn next(&mut self) -> Option<Request> {
        let mut request = self.requests.next().await?;
        // The first request is sent immediately, because it may be a probe for the end of the
        // follower's log.
        if let Some(sent_commit) = self.sent_commit
            && request.entries.is_empty()
        {
            request = self.hold(request, sent_commit).await;
        }
        self.sent_commit = Some(request.leader_commit.map_or(0, |id| id.index));
        Some(request)
    }

    /// Holds an empty request back, and returns the newest request when the delay ends.
    async fn hold(&mut self, mut request: Request, sent_commit: u64) -> Request {
        let mut delay = pin!(tokio::time::sleep(MAX_DELAY));
        let mut is_awaited = pin!(async {
            drop(self.read_index.wait_for(|index| *index > sent_commit).await);
        });
        while request.entries.is_empty() {
            tokio::select! {
                biased;
                later = self.requests.next() => match later {
                    Some(later) => request = later,
                    None => break,
                },
                () = &mut is_awaited => break,
                () = &mut delay => break,
            }
        }
        request
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store;
    use futures::poll;
    use openraft::EntryPayload;
    use tokio::sync::mpsc;
    use tokio::time::Instant;
    use tokio_stream::wrappers::UnboundedReceiverStream;

    use super::*;
    use crate::engine::convert;
    use crate::engine::types::{Entry, LogId};

    fn id(index: u64) -> LogId {
        convert::raft_log_id(&store::LogId { term: 1, leader_id: 1, index })
    }

    fn request(entry: Option<u64>, committed: u64) -> Request {
        let vote = convert::raft_vote(&store::Vote { term: 1, node_id: 1, committed: true });
        let entries = entry.map(|index| Entry { log_id: id(index), payload: EntryPayload::Blank });
        Request {
            vote,
            prev_log_id: entry.map(|index| id(index - 1)),
            entries: entries.into_iter().collect(),
            leader_commit: Some(id(committed)),
        }
    }

    /// Index of the entry, and the commit index.
    fn seen(request: Option<Request>) -> Option<(Option<u64>, u64)> {
        let request = request?;
        let committed = request.leader_commit.map_or(0, |id| id.index);
        Some((request.entries.first().map(|entry| entry.log_id.index), committed))
    }

    #[tokio::test(start_paused = true)]
    async fn commit_index_waits_briefly_for_entries() {
        let (send, requests) = mpsc::unbounded_channel();
        let read_indexes = ReadIndexes::default();
        let mut coalesced = pin!(coalesce(UnboundedReceiverStream::new(requests), read_indexes.watch(2)));
        let begun = Instant::now();
        send.send(request(None, 1)).unwrap();
        assert_eq!(seen(coalesced.next().await), Some((None, 1)), "the first goes at once");
        send.send(request(Some(2), 1)).unwrap();
        assert_eq!(seen(coalesced.next().await), Some((Some(2), 1)));

        send.send(request(None, 2)).unwrap();
        assert!(poll!(coalesced.next()).is_pending());
        send.send(request(Some(3), 2)).unwrap();
        assert_eq!(seen(coalesced.next().await), Some((Some(3), 2)), "both in one");
        assert_eq!(begun.elapsed(), Duration::ZERO);

        send.send(request(None, 3)).unwrap();
        assert_eq!(seen(coalesced.next().await), Some((None, 3)), "alone, when nothing else comes");
        assert!(begun.elapsed() >= MAX_DELAY);

        send.send(request(None, 4)).unwrap();
        drop(send);
        assert_eq!(seen(coalesced.next().await), Some((None, 4)), "the last one is not lost");
        assert_eq!(seen(coalesced.next().await), None);
    }

    #[tokio::test(start_paused = true)]
    async fn commit_index_does_not_wait_if_a_read_needs_it() {
        let (send, requests) = mpsc::unbounded_channel();
        let read_indexes = ReadIndexes::default();
        let mut sent = pin!(coalesce(UnboundedReceiverStream::new(requests), read_indexes.watch(2)));
        send.send(request(Some(2), 1)).unwrap();
        sent.next().await;

        send.send(request(None, 2)).unwrap();
        read_indexes.record(2, 1);
        read_indexes.record(3, 2);
        assert!(poll!(sent.next()).is_pending(), "no read on this node needs it");

        let begun = Instant::now();
        read_indexes.record(2, 2);
        assert_eq!(seen(sent.next().await), Some((None, 2)));
        assert_eq!(begun.elapsed(), Duration::ZERO);
    }
}
