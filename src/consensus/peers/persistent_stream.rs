//! Request-response calls over a stream that stays open, which saves the headers and tasks of separate gRPC calls.
//!
//! One request is in flight at a time. An exchange takes ownership of the stream and returns it together with the response. If
//! the exchange is canceled, the stream is dropped, so that a later request cannot receive the canceled request's response.

use std::future::Future;

use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Response, Status, Streaming};

/// An open stream without a pending request.
pub struct PersistentStream<Req, Res> {
    requests: mpsc::Sender<Req>,
    answers: Streaming<Res>,
}

impl<Req, Res> PersistentStream<Req, Res> {
    /// Opens a stream with the call `start` and sends the first request along with it, which saves a round trip.
    ///
    /// # Errors
    /// The error of the call, or as for [`PersistentStream::exchange`].
    pub async fn open<F>(
        start: impl FnOnce(ReceiverStream<Req>) -> F,
        first: Req,
    ) -> Result<(Res, Self), Status>
    where
        F: Future<Output = Result<Response<Streaming<Res>>, Status>>,
    {
        let (requests, outgoing) = mpsc::channel(1);
        requests.try_send(first).map_err(|_| gone())?;
        let answers = start(ReceiverStream::new(outgoing)).await?.into_inner();
        Self { requests, answers }.answer().await
    }

    /// Sends a request and waits for the response.
    ///
    /// # Errors
    /// The status with which the peer closed the stream.
    pub async fn exchange(self, request: Req) -> Result<(Res, Self), Status> {
        self.requests.send(request).await.map_err(|_| gone())?;
        self.answer().await
    }

    async fn answer(mut self) -> Result<(Res, Self), Status> {
        let answer = self.answers.message().await?.ok_or_else(gone)?;
        Ok((answer, self))
    }
}

fn gone() -> Status {
    Status::aborted("the peer closed the stream")
}
