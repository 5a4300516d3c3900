//! Stream adapters that end the leader's append stream to a follower if the follower stops
//! responding, or has fallen too far behind. openraft then opens a new stream or sends a snapshot.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::errors::{RPCError, Unreachable};
use tokio::sync::watch;

use crate::engine::types::TypeConfig;
use crate::replication::network::AppendResult;

/// How long a follower's response may be pending. A follower with a hung disk keeps its connection
/// open, and openraft would retain the whole log for it until the leader's disk is full.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Passes on the responses, and ends with an error if one is pending for too long. `sent` counts
/// the requests sent so far.
pub fn with_response_limit(
    responses: impl Stream<Item = AppendResult> + Send,
    sent: Arc<AtomicU64>,
) -> impl Stream<Item = AppendResult> + Send {
    let responses = Box::pin(responses);
    futures::stream::unfold(Some((responses, sent, 0)), |state| async move {
        let (mut responses, sent, received) = state?;
        loop {
            let is_outstanding = sent.load(Ordering::Relaxed) > received;
            match tokio::time::timeout(RESPONSE_TIMEOUT, responses.next()).await {
                Ok(response) => {
                    return response.map(|response| (response, Some((responses, sent, received + 1))));
                }
                Err(_) if is_outstanding => {
                    let why = "the follower accepts entries without responding: its disk may hang";
                    return Some((Err(RPCError::Unreachable(Unreachable::from_string(why))), None));
                }
                Err(_) => {}
            }
        }
    })
}

/// Passes on the responses, and ends with an error once an entry that the follower lacks is to be
/// purged. openraft would postpone the purge for as long as the stream is open. `matched` is the
/// entry before the first request.
pub fn until_purged(
    responses: impl Stream<Item = AppendResult> + Send,
    matched: Option<u64>,
    purge_upto: watch::Receiver<Option<u64>>,
) -> impl Stream<Item = AppendResult> + Send {
    futures::stream::unfold(Some((Box::pin(responses), matched, purge_upto)), |state| async move {
        let (mut responses, mut matched, mut purge_upto) = state?;
        let is_purged = async { purge_upto.wait_for(|upto| *upto > matched).await.is_ok() };
        let response = tokio::select! {
            biased;
            response = responses.next() => response?,
            true = is_purged => return Some((Err(too_far_behind()), None)),
        };

        if let Ok(Ok(acknowledged)) = &response {
            matched = matched.max(acknowledged.map(|id| id.index));
        }
        Some((response, Some((responses, matched, purge_upto))))
    })
}

fn too_far_behind() -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::from_string("the follower is too far behind and gets a snapshot"))
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::LogId;
    use futures::poll;

    use super::*;
    use crate::engine::convert;

    #[tokio::test]
    async fn stream_ends_when_an_entry_that_the_follower_lacks_is_purged() {
        let (sender, responses) = tokio::sync::mpsc::unbounded_channel();
        let responses = tokio_stream::wrappers::UnboundedReceiverStream::new(responses);
        let purge_upto = watch::Sender::new(Some(4));
        let mut responses = std::pin::pin!(until_purged(responses, Some(4), purge_upto.subscribe()));
        assert!(poll!(responses.next()).is_pending());

        sender.send(Ok(Ok(Some(convert::raft_log_id(&LogId { term: 1, leader_id: 1, index: 9 }))))).unwrap();
        assert!(matches!(responses.next().await, Some(Ok(Ok(_)))));
        purge_upto.send_replace(Some(9));
        assert!(poll!(responses.next()).is_pending());

        purge_upto.send_replace(Some(10));
        assert!(matches!(responses.next().await, Some(Err(RPCError::Unreachable(_)))));
        assert!(responses.next().await.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn stream_to_an_unresponsive_follower_ends() {
        let (sender, responses) = tokio::sync::mpsc::unbounded_channel();
        let sent = Arc::new(AtomicU64::new(0));
        let responses = tokio_stream::wrappers::UnboundedReceiverStream::new(responses);
        let mut responses = std::pin::pin!(with_response_limit(responses, sent.clone()));
        assert!(
            tokio::time::timeout(10 * RESPONSE_TIMEOUT, responses.next()).await.is_err(),
            "nothing was asked"
        );
        sent.store(1, Ordering::Relaxed);
        sender.send(Ok(Ok(None))).unwrap();
        assert!(matches!(responses.next().await, Some(Ok(Ok(None)))));
        sent.store(2, Ordering::Relaxed);
        let owed = tokio::time::timeout(3 * RESPONSE_TIMEOUT, responses.next()).await;
        assert!(matches!(owed, Ok(Some(Err(RPCError::Unreachable(_))))));
        assert!(responses.next().await.is_none());
    }
}
