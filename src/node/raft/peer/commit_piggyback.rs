//! Piggybacks the commit index on the next AppendEntries.
//!
//! openraft notifies each follower of a commit immediately, in a separate request if there are no entries to send. That doubles
//! the number of messages, and each message wakes a connection, openraft's main task and a disk queue on both sides.
//!
//! This adapter briefly holds such an empty request back. If a request with entries follows, the adapter drops the empty request,
//! because the new one carries the same or a higher commit index. Reads are not delayed, because a follower that serves a
//! linearizable read also learns the commit index from its ReadIndex round (see `raft::barrier`).
//!
//! openraft gets no response to a dropped request. That is safe, because openraft identifies a response by its log id and does
//! not count responses.

use std::time::Duration;

use futures::stream::{Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;

use crate::raft::types::TypeConfig;

/// How long a commit index may wait for entries. A follower that serves no reads lags by at most this long.
const MAX_DELAY: Duration = Duration::from_millis(10);

type Request = AppendEntriesRequest<TypeConfig>;

/// Drops each request that the next one makes redundant. The first request is sent immediately, because it may be a probe for the
/// end of the follower's log.
pub fn coalesce(requests: impl Stream<Item = Request> + Unpin) -> impl Stream<Item = Request> {
    futures::stream::unfold((requests.fuse(), false), |(mut requests, begun)| async move {
        let mut request = requests.next().await?;
        if begun && request.entries.is_empty() {
            let moment = tokio::time::sleep(MAX_DELAY);
            tokio::pin!(moment);
            while request.entries.is_empty() {
                tokio::select! {
                    biased;
                    later = requests.next() => match later {
                        Some(later) => request = later,
                        None => break,
                    },
                    () = &mut moment => break,
                }
            }
        }
        Some((request, (requests, true)))
    })
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use dancu_proto::store;
    use futures::poll;
    use openraft::EntryPayload;
    use tokio::sync::mpsc;
    use tokio::time::Instant;
    use tokio_stream::wrappers::UnboundedReceiverStream;

    use super::*;
    use crate::raft::convert;
    use crate::raft::types::{Entry, LogId};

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
        let mut riding = pin!(coalesce(UnboundedReceiverStream::new(requests)));
        let begun = Instant::now();
        send.send(request(None, 1)).unwrap();
        assert_eq!(seen(riding.next().await), Some((None, 1)), "the first goes at once");
        send.send(request(Some(2), 1)).unwrap();
        assert_eq!(seen(riding.next().await), Some((Some(2), 1)));

        send.send(request(None, 2)).unwrap();
        assert!(poll!(riding.next()).is_pending());
        send.send(request(Some(3), 2)).unwrap();
        assert_eq!(seen(riding.next().await), Some((Some(3), 2)), "both in one");
        assert_eq!(begun.elapsed(), Duration::ZERO);

        send.send(request(None, 3)).unwrap();
        assert_eq!(seen(riding.next().await), Some((None, 3)), "alone, when nothing else comes");
        assert!(begun.elapsed() >= MAX_DELAY);

        send.send(request(None, 4)).unwrap();
        drop(send);
        assert_eq!(seen(riding.next().await), Some((None, 4)), "the last one is not lost");
        assert_eq!(seen(riding.next().await), None);
    }
}
