//! A fake gRPC server that follows a script. Each step ([`Act`]) says how to handle one call, for example by failing or hanging.
//! After the last step, all calls succeed.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::LEADER_ADDRESS;
use dancu_proto::registry::population_registry_server::{PopulationRegistry, PopulationRegistryServer};
use dancu_proto::registry::verification_server::{Verification, VerificationServer};
use dancu_proto::registry::verify_stream_response::Result as Answer;
use dancu_proto::registry::*;
use futures::stream::BoxStream;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status, Streaming};

/// The response of the server to a call.
#[derive(Clone)]
pub(super) enum Act {
    /// Returns this status.
    Fail(Status),
    /// Responds like a follower that forwarded the write, and reports this leader address.
    Forward(String),
    /// Does not respond until the caller gives up.
    Hang,
    /// Streams: sends this many responses, then breaks the stream.
    BreakAfter(usize),
    /// Imports: responds to each chunk after this time.
    Slow(Duration),
    /// Streams of verifications: responds to the message at this index, from 0, with this error.
    ErrorAt(usize, StreamError),
}

/// A scripted server.
#[derive(Clone, Default)]
pub(super) struct Fake {
    script: Arc<Mutex<VecDeque<Act>>>,
    /// Request ids of calls and numbers of stream messages, in order of arrival.
    seen: Arc<Mutex<Vec<String>>>,
}

impl Fake {
    /// Serves on a free port; returns the address.
    pub async fn start(acts: impl IntoIterator<Item = Act>) -> (Self, String) {
        let fake = Self { script: Arc::new(Mutex::new(acts.into_iter().collect())), ..Self::default() };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let services = Server::builder()
            .add_service(PopulationRegistryServer::new(fake.clone()))
            .add_service(VerificationServer::new(fake.clone()));
        tokio::spawn(services.serve_with_incoming(TcpIncoming::from(listener)));
        (fake, address)
    }

    pub fn seen(&self) -> Vec<String> {
        self.seen.lock().clone()
    }

    fn next_act(&self) -> Option<Act> {
        self.script.lock().pop_front()
    }

    async fn act<T: Default>(&self, context: Option<RequestContext>) -> Result<Response<T>, Status> {
        self.seen.lock().push(context.unwrap_or_default().request_id);
        let mut answer = Response::new(T::default());
        match self.next_act() {
            Some(Act::Fail(status)) => return Err(status),
            Some(Act::Hang) => std::future::pending().await,
            Some(Act::Forward(leader)) => {
                answer.metadata_mut().insert(LEADER_ADDRESS, leader.parse().unwrap());
            }
            Some(Act::BreakAfter(_) | Act::Slow(_) | Act::ErrorAt(..)) | None => {}
        }
        Ok(answer)
    }
}

#[tonic::async_trait]
impl PopulationRegistry for Fake {
    async fn create_person(
        &self,
        request: Request<CreatePersonRequest>,
    ) -> Result<Response<WriteResponse>, Status> {
        self.act(request.into_inner().context).await
    }

    async fn read_person(
        &self,
        request: Request<ReadPersonRequest>,
    ) -> Result<Response<ReadPersonResponse>, Status> {
        self.act(request.into_inner().context).await
    }

    type WriteStreamStream = BoxStream<'static, Result<WriteStreamResponse, Status>>;

    /// Each message takes one step of the script.
    async fn write_stream(
        &self,
        request: Request<Streaming<WriteStreamRequest>>,
    ) -> Result<Response<Self::WriteStreamStream>, Status> {
        if self.script.lock().front().is_some_and(|act| matches!(act, Act::Fail(_)))
            && let Some(Act::Fail(status)) = self.next_act()
        {
            return Err(status);
        }
        let fake = self.clone();
        let answers = request.into_inner().map(move |message| {
            let (writes, mut answer) = (message?.writes, WriteStreamResponse::default());
            fake.seen.lock().extend(writes.iter().flat_map(|it| &it.context).map(|it| it.request_id.clone()));
            match fake.next_act() {
                Some(Act::BreakAfter(_)) => return Err(Status::invalid_argument("broken by the script")),
                Some(Act::Forward(leader)) => answer.leader_address = leader,
                _ => {}
            }
            let result = Some(streamed_write_result::Result::Response(WriteResponse::default()));
            let applied = StreamedWriteResult { result, ..StreamedWriteResult::default() };
            answer.results.extend(
                writes.iter().map(|it| StreamedWriteResult { sequence: it.sequence, ..applied.clone() }),
            );
            Ok(answer)
        });
        Ok(Response::new(answers.boxed()))
    }

    type ImportStream = BoxStream<'static, Result<ImportResponse, Status>>;

    async fn import(
        &self,
        request: Request<Streaming<ImportRequest>>,
    ) -> Result<Response<Self::ImportStream>, Status> {
        let (left, pause) = match self.next_act() {
            Some(Act::Fail(status)) => return Err(status),
            Some(Act::Hang) => std::future::pending().await,
            Some(Act::BreakAfter(chunks)) => (chunks, Duration::ZERO),
            Some(Act::Slow(pause)) => (usize::MAX, pause),
            Some(Act::ErrorAt(..) | Act::Forward(_)) | None => (usize::MAX, Duration::ZERO),
        };
        let state = (request.into_inner(), self.clone(), left);
        let answers = stream::unfold(state, move |(mut chunks, fake, left)| async move {
            let chunk = chunks.message().await.ok()??;
            tokio::time::sleep(pause).await;
            fake.seen.lock().push(format!("{}/{}", chunk.context?.request_id, chunk.chunk));
            if left == 0 {
                return Some((Err(Status::unavailable("broken by the script")), (chunks, fake, 0)));
            }
            let created = u32::try_from(chunk.persons.len()).unwrap();
            let answer = ImportResponse { chunk: chunk.chunk, created, ..ImportResponse::default() };
            Some((Ok(answer), (chunks, fake, left - 1)))
        });
        Ok(Response::new(answers.boxed()))
    }

    async fn update_person(
        &self,
        _: Request<UpdatePersonRequest>,
    ) -> Result<Response<WriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn patch_person(&self, _: Request<PatchPersonRequest>) -> Result<Response<WriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn commit_batch(
        &self,
        _: Request<CommitBatchRequest>,
    ) -> Result<Response<CommitBatchResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn batch_read_persons(
        &self,
        _: Request<BatchReadPersonsRequest>,
    ) -> Result<Response<BatchReadPersonsResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn read_person_history(
        &self,
        _: Request<ReadPersonHistoryRequest>,
    ) -> Result<Response<ReadPersonHistoryResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn commit_event(&self, _: Request<CommitEventRequest>) -> Result<Response<WriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn set_person_status(
        &self,
        _: Request<SetPersonStatusRequest>,
    ) -> Result<Response<WriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn set_protection(
        &self,
        _: Request<dancu_proto::registry::SetProtectionRequest>,
    ) -> Result<Response<WriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn merge_persons(
        &self,
        _: Request<MergePersonsRequest>,
    ) -> Result<Response<WriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn check_write(
        &self,
        _: Request<CheckWriteRequest>,
    ) -> Result<Response<CheckWriteResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn find_persons(
        &self,
        _: Request<FindPersonsRequest>,
    ) -> Result<Response<FindPersonsResponse>, Status> {
        Err(Status::unimplemented(""))
    }
}

#[tonic::async_trait]
impl Verification for Fake {
    type VerifyStreamStream = BoxStream<'static, Result<VerifyStreamResponse, Status>>;

    async fn verify_stream(
        &self,
        request: Request<Streaming<VerifyStreamRequest>>,
    ) -> Result<Response<Self::VerifyStreamStream>, Status> {
        let (left, mut error) = match self.next_act() {
            Some(Act::Fail(status)) => return Err(status),
            Some(Act::Hang) => std::future::pending().await,
            Some(Act::BreakAfter(messages)) => (messages, None),
            Some(Act::ErrorAt(position, error)) => (usize::MAX, Some((position, error))),
            Some(Act::Slow(_) | Act::Forward(_)) | None => (usize::MAX, None),
        };
        let (fake, mut position) = (self.clone(), 0);
        let answers = request.into_inner().map(move |message| {
            let sequence = message?.sequence;
            fake.seen.lock().push(sequence.to_string());
            if position == left {
                return Err(Status::unavailable("broken by the script"));
            }
            let error = error.take_if(|(at, _)| *at == position).map(|(_, error)| error);
            position += 1;
            let result = error.map_or(Answer::Response(VerifyResponse::default()), Answer::Error);
            Ok(VerifyStreamResponse { sequence, result: Some(result) })
        });
        Ok(Response::new(answers.boxed()))
    }

    async fn verify(&self, _: Request<VerifyRequest>) -> Result<Response<VerifyResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn batch_verify(
        &self,
        _: Request<BatchVerifyRequest>,
    ) -> Result<Response<BatchVerifyResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn verify_identifier_link(
        &self,
        request: Request<VerifyIdentifierLinkRequest>,
    ) -> Result<Response<VerifyIdentifierLinkResponse>, Status> {
        self.act(request.into_inner().context).await
    }

    async fn resolve_identifier(
        &self,
        _: Request<ResolveIdentifierRequest>,
    ) -> Result<Response<ResolveIdentifierResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    /// Responds like release 0.3.0, which ignores the issue date and the receipt flag.
    async fn verify_credential(
        &self,
        _: Request<VerifyCredentialRequest>,
    ) -> Result<Response<VerifyCredentialResponse>, Status> {
        let verdict = CredentialVerdict::InForce.into();
        Ok(Response::new(VerifyCredentialResponse { verdict, all_match: true, ..Default::default() }))
    }

    async fn verify_receipt(
        &self,
        _: Request<VerifyReceiptRequest>,
    ) -> Result<Response<VerifyReceiptResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn verify_household(
        &self,
        request: Request<VerifyHouseholdRequest>,
    ) -> Result<Response<VerifyHouseholdResponse>, Status> {
        self.act(request.into_inner().context).await
    }
}
