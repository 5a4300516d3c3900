//! Benchmark operations on long-lived streams. They pipeline requests instead of waiting for each response.

use std::collections::VecDeque;
use std::future::{Future, ready};
use std::sync::Arc;
use std::time::Duration;

use dancu_lists::import::new_name;
use dancu_proto::error::reason_name;
use dancu_proto::registry::population_registry_client::PopulationRegistryClient;
use dancu_proto::registry::verification_client::VerificationClient;
use dancu_proto::registry::verify_stream_response::Result as Answer;
use dancu_proto::registry::{
    ImportRequest, ImportResponse, RequestContext, VerifyStreamRequest, VerifyStreamResponse,
};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::load::{Seat, Turn};
use super::operation::{BenchClient, Job, all_match, reason, rejected};
use super::people::Chunks;

/// Number of import chunks in flight. It equals the number that a server processes concurrently.
const CHUNKS_IN_FLIGHT: usize = 4;

/// An open stream.
struct OpenStream<Req, Res> {
    requests: mpsc::Sender<Req>,
    answers: Streaming<Res>,
}

/// How a stream ended.
enum End {
    /// The time was up, or there was nothing more to send.
    Done,
    Broken(Status),
}

/// Sends requests and receives responses until the time is up, with at most `window` requests in flight.
async fn exchange<Req, Res, Next>(
    seat: &Seat,
    (kind, window, response_timeout): (&'static str, usize, Duration),
    mut stream: OpenStream<Req, Res>,
    mut next: impl FnMut() -> Next,
    check: impl Fn(Res) -> Result<u64, String>,
) -> End
where
    Next: Future<Output = Option<Req>>,
{
    let mut unanswered: VecDeque<Turn> = VecDeque::new();
    let mut asking = true;
    let broken = loop {
        if unanswered.is_empty() && !asking {
            return End::Done;
        }
        tokio::select! {
            biased;
            turn = seat.next(), if asking && unanswered.len() < window => {
                let request = match turn { Some(_) => next().await, None => None };
                match (turn, request) {
                    (Some(turn), Some(request)) => {
                        unanswered.push_back(turn);
                        // The channel has capacity for a whole window, so this fails only if the stream broke, which the
                        // other branch detects.
                        let _ = stream.requests.try_send(request);
                    }
                    _ => asking = false,
                }
            }
            answer = timeout(response_timeout, stream.answers.message()), if !unanswered.is_empty() => match answer {
                Ok(Ok(Some(answer))) => {
                    let turn = unanswered.pop_front().expect("there is one, see above");
                    seat.note(kind, turn, check(answer));
                }
                Ok(Ok(None)) => break Status::unavailable("the node ended the stream"),
                Ok(Err(status)) => break status,
                Err(_) => break Status::deadline_exceeded("the node did not respond in time"),
            },
        }
    };
    for turn in unanswered {
        seat.note(kind, turn, Err(reason(&broken)));
    }
    End::Broken(broken)
}

/// Runs a client that verifies over a stream, and reopens the stream if it breaks.
pub async fn verify(job: Arc<Job>, number: usize, channel: Channel, seat: Seat) {
    let mut client = BenchClient::new(job.clone(), number, channel.clone());
    let mut sequence = 0;
    loop {
        let (requests, waiting) = mpsc::channel(job.batch);
        let mut stub = VerificationClient::new(channel.clone());
        let ended = match stub.verify_stream(ReceiverStream::new(waiting)).await {
            Ok(answers) => {
                let next = || {
                    sequence += 1;
                    ready(Some(VerifyStreamRequest { sequence, request: Some(client.verify_request()) }))
                };
                let stream = OpenStream { requests, answers: answers.into_inner() };
                exchange(&seat, ("read", job.batch, job.deadline), stream, next, verified).await
            }
            Err(status) => End::Broken(status),
        };
        if is_finished(&seat, "read", ended).await {
            return;
        }
    }
}

fn verified(answer: VerifyStreamResponse) -> Result<u64, String> {
    match answer.result {
        Some(Answer::Response(response)) => all_match(&response),
        Some(Answer::Error(error)) => Err(reason_name(error.reason()).to_owned()),
        None => Err("INCOMPLETE".to_owned()),
    }
}

/// Runs a client that imports over a stream. All clients take their chunks from the same queue.
pub async fn import(job: Arc<Job>, chunks: Chunks, channel: Channel, seat: Seat) {
    loop {
        let (requests, waiting) = mpsc::channel(CHUNKS_IN_FLIGHT);
        let mut stub = PopulationRegistryClient::new(channel.clone());
        let context = RequestContext { request_id: new_name(), ..job.read_context() };
        let ended = match stub.import(ReceiverStream::new(waiting)).await {
            Ok(answers) => {
                let mut chunk = 0;
                let next = || {
                    chunk += 1;
                    let (context, chunks) = (Some(context.clone()), chunks.clone());
                    async move { Some(ImportRequest { context, chunk, persons: chunks.next().await? }) }
                };
                let stream = OpenStream { requests, answers: answers.into_inner() };
                exchange(&seat, ("import", CHUNKS_IN_FLIGHT, job.deadline), stream, next, added).await
            }
            Err(status) => End::Broken(status),
        };
        if is_finished(&seat, "import", ended).await {
            return;
        }
    }
}

/// The number of people that a chunk added. Existing people do not count.
fn added(answer: ImportResponse) -> Result<u64, String> {
    match answer.rejects.first() {
        Some(reject) => Err(rejected(&reject.rejection.clone().unwrap_or_default())),
        None => Ok(u64::from(answer.created)),
    }
}

/// Whether the client is done. If the stream broke and there is time left, records the error and returns false.
async fn is_finished(seat: &Seat, kind: &'static str, ended: End) -> bool {
    let End::Broken(status) = ended else { return true };
    let Some(turn) = seat.next().await else { return true };
    seat.settle(kind, turn, Err(reason(&status))).await;
    false
}
