//! Stream adapters that end the leader's append stream to a follower if the follower stops responding, or needs entries that have
//! been purged. openraft then opens a new stream or sends a snapshot.

use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::errors::{RPCError, Unreachable};
use openraft::raft::AppendEntriesRequest;
use tokio_util::sync::CancellationToken;

use crate::raft::peer::network::AppendResult;
use crate::raft::types::TypeConfig;

/// How long a follower's response may be pending. A follower with a hung disk keeps its connection open, and openraft would
/// retain the whole log for it until the leader's disk is full.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The error that ends a transfer to a node when the log that it needs is purged.
pub fn too_far_behind() -> Unreachable<TypeConfig> {
    Unreachable::from_string("the follower is too far behind and gets the newest snapshot")
}

/// Ends the stream at the first request that is empty because the entries that it should carry have been purged.
///
/// This happens when `trimming` has given up on a follower. openraft then sends a snapshot. But it may also resume the old stream
/// and continue with it forever, even after the follower has the snapshot and needs the entries after it. When the stream ends,
/// openraft looks for something newer to send, and pauses if there is nothing.
pub fn until_purged(
    requests: impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin,
    purged: impl Fn() -> Option<u64>,
) -> impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin {
    requests.take_while(move |request| {
        let lacks_entries = request.entries.is_empty() && request.prev_log_id.map(|id| id.index) < purged();
        ready(!lacks_entries)
    })
}

/// Passes on the responses, and ends with an error if one is pending for too long. `sent` counts the requests sent so far.
pub fn with_response_limit(
    answers: impl Stream<Item = AppendResult> + Send,
    sent: Arc<AtomicU64>,
) -> impl Stream<Item = AppendResult> + Send {
    let answers = Box::pin(answers);
    futures::stream::unfold(Some((answers, sent, 0)), |state| async move {
        let (mut answers, sent, answered) = state?;
        loop {
            let is_owed = sent.load(Ordering::Relaxed) > answered;
            match tokio::time::timeout(RESPONSE_TIMEOUT, answers.next()).await {
                Ok(answer) => return answer.map(|answer| (answer, Some((answers, sent, answered + 1)))),
                Err(_) if is_owed => {
                    let why = "the follower accepts entries without responding: its disk may hang";
                    return Some((Err(RPCError::Unreachable(Unreachable::from_string(why))), None));
                }
                Err(_) => {}
            }
        }
    })
}

/// Passes on the responses, and ends with an error when the leader gives up on the follower. This is necessary because openraft
/// retains the log for a stream as long as the stream is open.
pub fn until_aborted(
    answers: impl Stream<Item = AppendResult> + Send,
    aborted: CancellationToken,
) -> impl Stream<Item = AppendResult> + Send {
    let end = aborted.clone();
    let last = async move { end.is_cancelled().then(|| Err(RPCError::Unreachable(too_far_behind()))) };
    answers.take_until(aborted.cancelled_owned()).chain(futures::stream::once(last).filter_map(ready))
}

#[cfg(test)]
mod tests {
    use dancu_proto::store;
    use openraft::EntryPayload;

    use super::*;
    use crate::raft::convert;
    use crate::raft::types::{Entry, Vote};

    #[tokio::test]
    async fn stream_ends_at_a_request_whose_entries_are_purged() {
        let id = |index| convert::raft_log_id(&store::LogId { term: 3, leader_id: 1, index });
        let request = |prev: Option<u64>, entries| AppendEntriesRequest::<TypeConfig> {
            vote: Vote::new_committed(3, 1),
            prev_log_id: prev.map(id),
            entries,
            leader_commit: None,
        };
        let blank = |index| Entry { log_id: id(index), payload: EntryPayload::Blank };
        for (purged, sent) in [(None, 4), (Some(4), 3), (Some(5), 3), (Some(6), 1)] {
            // The entry of the first one was read before the purge.
            let requests = [(Some(5), vec![blank(6)]), (Some(5), vec![]), (Some(6), vec![]), (None, vec![])];
            let requests = futures::stream::iter(requests.map(|(prev, entries)| request(prev, entries)));
            assert_eq!(until_purged(requests, || purged).count().await, sent, "purged: {purged:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn stream_to_an_unresponsive_follower_ends() {
        let (answer, answers) = tokio::sync::mpsc::unbounded_channel();
        let sent = Arc::new(AtomicU64::new(0));
        let answers = tokio_stream::wrappers::UnboundedReceiverStream::new(answers);
        let mut answers = std::pin::pin!(with_response_limit(answers, sent.clone()));
        assert!(
            tokio::time::timeout(10 * RESPONSE_TIMEOUT, answers.next()).await.is_err(),
            "nothing was asked"
        );
        sent.store(1, Ordering::Relaxed);
        answer.send(Ok(Ok(None))).unwrap();
        assert!(matches!(answers.next().await, Some(Ok(Ok(None)))));
        sent.store(2, Ordering::Relaxed);
        let owed = tokio::time::timeout(3 * RESPONSE_TIMEOUT, answers.next()).await;
        assert!(matches!(owed, Ok(Some(Err(RPCError::Unreachable(_))))));
        assert!(answers.next().await.is_none());
    }
}
