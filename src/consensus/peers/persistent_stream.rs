//! Request-response calls over a stream that stays open, which saves the headers and tasks of
//! separate gRPC calls.
//!
//! One request is in flight at a time. An exchange takes ownership of the stream and returns it
//! together with the response. If the exchange is canceled, the stream is dropped, so that a later
//! request cannot receive the canceled request's response.

use std::future::Future;

use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Response, Status, Streaming};

/// An open stream without a pending request.
pub struct PersistentStream<Req, Res> {
    requests: mpsc::Sender<Req>,
    responses: Streaming<Res>,
}

impl<Req, Res> PersistentStream<Req, Res> {
    /// Opens a stream with the call `start` and sends the first request along with it, which saves
    /// a round trip.
    pub async fn open<F>(
        start: impl FnOnce(ReceiverStream<Req>) -> F,
        first: Req,
    ) -> Result<(Res, Self), Status>
    where
        F: Future<Output = Result<Response<Streaming<Res>>, Status>>,
    {
        let (requests, outgoing) = mpsc::channel(1);
        requests.try_send(first).map_err(|_| stream_closed())?;
        let responses = start(ReceiverStream::new(outgoing)).await?.into_inner();
        Self { requests, responses }.receive().await
    }

    /// Sends a request and waits for the response.
    ///
    /// # Errors
    /// The status with which the peer closed the stream.
    pub async fn exchange(self, request: Req) -> Result<(Res, Self), Status> {
        self.requests.send(request).await.map_err(|_| stream_closed())?;
        self.receive().await
    }

    async fn receive(mut self) -> Result<(Res, Self), Status> {
        let response = self.responses.message().await?.ok_or_else(stream_closed)?;
        Ok((response, self))
    }
}

fn stream_closed() -> Status {
    Status::aborted("the peer closed the stream")
}
