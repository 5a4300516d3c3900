//! Stream adapters that end the leader's append stream to a follower if the follower stops responding, or has fallen too far
//! behind. openraft then opens a new stream or sends a snapshot.

use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::errors::{RPCError, Unreachable};
use tokio_util::sync::CancellationToken;

use crate::raft::peer::network::AppendResult;
use crate::raft::types::TypeConfig;

/// How long a follower's response may be pending. A follower with a hung disk keeps its connection open, and openraft would
/// retain the whole log for it until the leader's disk is full.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The error that ends a transfer to a node when the log that it needs is purged.
pub fn too_far_behind() -> Unreachable<TypeConfig> {
    Unreachable::from_string("the follower is too far behind and gets the newest snapshot")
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
    use super::*;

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
