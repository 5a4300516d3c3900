//! Tests the HTTP/2 transport with non-gRPC requests and with mass cancellation.

use hyper::{Request, StatusCode};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::body::Body;
use tonic_reflection::pb::v1alpha;
use tower::ServiceExt as _;

use super::*;

pub(super) const DATA: u8 = 0;
pub(super) const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
pub(super) const SETTINGS: u8 = 4;
const PING: u8 = 6;
pub(super) const GOAWAY: u8 = 7;
pub(super) const ACK: u8 = 1;
pub(super) const END_STREAM: u8 = 1;
pub(super) const END_HEADERS: u8 = 4;

/// The start of a client connection: the preface and its settings.
pub(super) fn hello() -> Vec<u8> {
    [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(), frame(SETTINGS, 0, 0, &[])].concat()
}

/// Reads the server's next frame: its kind, flags and payload.
pub(super) async fn next_frame(stream: &mut TcpStream) -> (u8, u8, Vec<u8>) {
    let mut head = [0; 9];
    stream.read_exact(&mut head).await.unwrap();
    let mut payload = vec![0; usize::from(head[1]) << 8 | usize::from(head[2])];
    stream.read_exact(&mut payload).await.unwrap();
    (head[3], head[4], payload)
}

pub(super) fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags][..], &stream.to_be_bytes()[..], payload].concat()
}

/// The headers of a POST to a method, in HPACK with names from its static table.
pub(super) fn request(path: &str) -> Vec<u8> {
    let text = |value: &str| [&[u8::try_from(value.len()).unwrap()][..], value.as_bytes()].concat();
    let path = [vec![0x04], text(path)].concat();
    let content_type = [vec![0x0f, 0x10], text("application/grpc")].concat();
    [vec![0x83, 0x86], path, [vec![0x01], text("node")].concat(), content_type].concat()
}

/// This happens when a node stalls briefly and many calls on one connection time out.
#[tokio::test]
async fn many_cancellations_at_once_keep_the_connection_open() {
    let (_, health) = tonic_health::server::health_reporter();
    let address = listen(dispatch::Dispatcher::new(&Arc::default(), 64, Arc::new(Open)).with(health)).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    let mut bytes = hello();
    for id in (1..2000).step_by(2) {
        bytes.extend(frame(HEADERS, END_HEADERS, id, &request("/grpc.health.v1.Health/Check")));
        bytes.extend(frame(RST_STREAM, 0, id, &8_u32.to_be_bytes()));
    }
    bytes.extend(frame(PING, 0, 0, &[7; 8]));
    stream.write_all(&bytes).await.unwrap();
    loop {
        let (kind, _, payload) = next_frame(&mut stream).await;
        assert_ne!(kind, GOAWAY, "{}", String::from_utf8_lossy(&payload));
        if kind == PING {
            assert_eq!(payload, [7; 8]);
            return;
        }
    }
}

#[tokio::test]
async fn request_that_is_not_grpc_gets_unsupported_media_type() {
    let (_, health) = tonic_health::server::health_reporter();
    let channel = serve(dispatch::Dispatcher::new(&Arc::default(), 64, Arc::new(Open)).with(health)).await;
    for (content_type, status) in [
        (None, StatusCode::UNSUPPORTED_MEDIA_TYPE),
        (Some("text/plain"), StatusCode::UNSUPPORTED_MEDIA_TYPE),
        (Some("application/grpc"), StatusCode::OK),
        (Some("application/grpc+proto"), StatusCode::OK),
    ] {
        let mut request = Request::post("http://node/grpc.health.v1.Health/Check");
        if let Some(content_type) = content_type {
            request = request.header("content-type", content_type);
        }
        let answer = channel.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
        assert_eq!(answer.status(), status, "{content_type:?}");
    }
}

#[tokio::test]
async fn earlier_reflection_version_describes_its_services() {
    use v1alpha::server_reflection_client::ServerReflectionClient;
    use v1alpha::server_reflection_request::MessageRequest;
    use v1alpha::server_reflection_response::MessageResponse;
    let own = "grpc.reflection.v1alpha.ServerReflection";
    let calls = dispatch::Dispatcher::new(&Arc::default(), usize::MAX, Arc::new(Open));
    let channel = serve(calls.with(reflection(own).build_v1alpha().unwrap())).await;
    let ask = async |message| {
        let request =
            v1alpha::ServerReflectionRequest { host: String::new(), message_request: Some(message) };
        let mut client = ServerReflectionClient::new(channel.clone());
        let answers = client.server_reflection_info(stream::iter([request])).await.unwrap();
        answers.into_inner().next().await.unwrap().unwrap().message_response.unwrap()
    };
    let MessageResponse::ListServicesResponse(list) = ask(MessageRequest::ListServices(String::new())).await
    else {
        panic!("no list of services")
    };
    let names: Vec<_> = list.service.into_iter().map(|service| service.name).collect();
    assert!(names.iter().any(|name| name == own) && names.len() == 19, "{names:?}");
    for name in names {
        let answer = ask(MessageRequest::FileContainingSymbol(name.clone())).await;
        assert!(matches!(answer, MessageResponse::FileDescriptorResponse(_)), "{name}: {answer:?}");
    }
}
