//! Single writes that share one stream to each node, and are batched automatically.

use std::fmt;
use std::sync::Arc;

use dancu_proto::registry::population_registry_client::PopulationRegistryClient;
use dancu_proto::registry::streamed_write_result::Result as Answer;
use dancu_proto::registry::{
    ErrorReason, RequestContext, StreamedWrite, StreamedWriteResult, Write, WriteResponse,
    WriteStreamRequest, WriteStreamResponse,
};
use dancu_proto::{CLUSTER_ID, LEADER_ADDRESS, grpc_timeout};
use dancu_runtime::multiplex::{Broken, Multiplexer};
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;
use prost::Message;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};

use super::retry::Kind;
use super::{Client, ClientError};

/// More than a node's results for all the writes that it has accepted from one stream.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

type Header = MetadataValue<Ascii>;

/// Each result comes with the leader's address, if another node leads.
type Stream = Multiplexer<StreamedWrite, (StreamedWriteResult, Option<Header>)>;

impl Client {
    /// Applies one write of any kind, with the same guarantees, retries and errors as [`Client::patch`] and the other single writes.
    /// Concurrent calls, also those of this client's clones, share one stream and are batched automatically, which costs the client
    /// and the node less than separate calls. Their order is not defined.
    ///
    /// # Errors
    /// As the single write of the same kind. `UNIMPLEMENTED` from a node of release 0.4.0 or earlier.
    pub async fn stream_write(
        &self,
        context: RequestContext,
        write: Write,
    ) -> Result<WriteResponse, ClientError> {
        let request =
            StreamedWrite { context: Some(context), write: Some(write), ..StreamedWrite::default() };
        let send = |stream: WriteStream, request| async move { stream.send(request).await };
        self.call(|target| &target.writes, Kind::Write, request, send).await
    }
}

/// The write stream to one node, without retries. It opens on first use, and again after it broke. Clones share the stream.
#[derive(Clone)]
pub struct WriteStream(Arc<Node>);

struct Node {
    channel: Channel,
    /// The stream, and the cluster id that was sent when it was opened.
    open: Mutex<Option<(Arc<Stream>, Option<Header>)>>,
}

impl WriteStream {
    /// Uses this channel; see [`channel`](super::channel).
    pub fn new(channel: Channel) -> Self {
        Self(Arc::new(Node { channel, open: Mutex::default() }))
    }

    /// Sends a write as if it were a unary call. Its timeout is taken from the request, and the caller must enforce it too.
    ///
    /// # Errors
    /// The status of the write, or `UNAVAILABLE` if the stream broke.
    pub async fn send(&self, request: Request<StreamedWrite>) -> Result<Response<WriteResponse>, Status> {
        let (metadata, _, mut write) = request.into_parts();
        let timeout = metadata.get("grpc-timeout").and_then(|value| grpc_timeout(value.to_str().ok()?));
        write.timeout_ms = timeout.map_or(0, |it| u32::try_from(it.as_millis().max(1)).unwrap_or(u32::MAX));
        let (known, bytes) = (metadata.get(CLUSTER_ID), write.encoded_len());
        let (result, leader) = match self.shared(known).call(write.clone(), bytes).await {
            Ok(answered) => answered,
            // The node has rejected a message, and started no write since. Alone, this write shows whether it was the cause.
            Err(broken) if ClientError::from_status(&broken.status).reason() == ErrorReason::TooLarge => {
                self.open(known).call(write, bytes).await.map_err(|broken| broken.status)?
            }
            Err(Broken { status, was_open: false, .. }) => return Err(status),
            Err(Broken { status, .. }) => {
                return Err(Status::unavailable(format!("the write stream broke: {}", status.message())));
            }
        };
        let mut response = match result.result {
            Some(Answer::Response(response)) => Response::new(response),
            Some(Answer::Error(error)) => {
                return Err(Status::with_details(
                    Code::from_i32(error.code),
                    error.message,
                    result.status_details,
                ));
            }
            None => return Err(Status::internal("the node sent an empty result")),
        };
        let served_by = response.get_ref().meta.as_ref().map(|meta| meta.cluster_id.as_str());
        let cluster = served_by.filter(|id| known.is_none_or(|known| known != id)).and_then(header);
        for (name, value) in [(CLUSTER_ID, cluster), (LEADER_ADDRESS, leader)] {
            value.map(|value| response.metadata_mut().insert(name, value));
        }
        Ok(response)
    }

    /// A node checks the cluster id only when a stream opens, so a new id needs a new stream.
    fn shared(&self, cluster: Option<&Header>) -> Arc<Stream> {
        let mut open = self.0.open.lock();
        match &*open {
            Some((stream, id)) if id.as_ref() == cluster && stream.broken().is_none() => stream.clone(),
            _ => open.insert((Arc::new(self.open(cluster)), cluster.cloned())).0.clone(),
        }
    }

    fn open(&self, cluster: Option<&Header>) -> Stream {
        let mut stub = PopulationRegistryClient::new(self.0.channel.clone())
            .max_decoding_message_size(MAX_RESPONSE_BYTES);
        Multiplexer::open(|outgoing| {
            let mut request = Request::new(outgoing.map(message));
            cluster.map(|id| request.metadata_mut().insert(CLUSTER_ID, id.clone()));
            async move { Ok(stub.write_stream(request).await?.into_inner().map_ok(results)) }
        })
    }
}

fn message(writes: Vec<(u64, StreamedWrite)>) -> WriteStreamRequest {
    WriteStreamRequest {
        writes: writes.into_iter().map(|(sequence, write)| StreamedWrite { sequence, ..write }).collect(),
    }
}

fn results(message: WriteStreamResponse) -> Vec<(u64, (StreamedWriteResult, Option<Header>))> {
    let leader = header(&message.leader_address);
    message.results.into_iter().map(|result| (result.sequence, (result, leader.clone()))).collect()
}

fn header(value: &str) -> Option<Header> {
    value.parse().ok().filter(|_| !value.is_empty())
}

impl fmt::Debug for WriteStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WriteStream").finish_non_exhaustive()
    }
}
