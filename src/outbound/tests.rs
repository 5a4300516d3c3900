//! Tests the client against servers and proxies on loopback.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use dancu_runtime::tls::PublicTls;
use http_body_util::BodyExt as _;
use hyper::{Request, StatusCode};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ServerConfig, SupportedProtocolVersion};

use crate::progress::{PIECE_BYTES, Progress};
use crate::{Client, Error, Proxies, Timeouts};

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello";

/// A host that only the tests' proxy can reach.
const FAR: &str = "store.invalid";

fn client(tls: Option<PublicTls>, variables: &[(&str, &str)]) -> Client {
    Client { tls, proxies: proxies(variables).unwrap(), timeouts: Timeouts::each(Duration::from_secs(60)) }
}

fn proxies(variables: &[(&str, &str)]) -> std::io::Result<Proxies> {
    Proxies::from_variables(|name| {
        variables.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
    })
}

async fn get(client: &Client, url: &str) -> Result<hyper::Response<Bytes>, Error> {
    client.send(Request::get(url).body(Bytes::new()).unwrap()).await?.read(5).await
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

async fn read_head(stream: &mut (impl AsyncRead + Unpin)) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap().into());
    }
    head
}

/// Responds to one request, and returns its head.
async fn respond(mut stream: impl AsyncRead + AsyncWrite + Unpin, response: &str) -> String {
    let head = read_head(&mut stream).await;
    stream.write_all(response.as_bytes()).await.unwrap();
    stream.shutdown().await.unwrap();
    head
}

async fn http_server(response: &'static str) -> (SocketAddr, JoinHandle<String>) {
    let (listener, address) = listen().await;
    (address, tokio::spawn(async move { respond(listener.accept().await.unwrap().0, response).await }))
}

/// Starts a server with one TLS version and a private CA. Also returns a configuration that trusts that CA.
async fn https_server(version: &'static SupportedProtocolVersion) -> (SocketAddr, PublicTls) {
    let issued = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned(), FAR.to_owned()]).unwrap();
    let ca_file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&ca_file, issued.cert.pem()).unwrap();
    let trusted = PublicTls::for_servers_of(Some(ca_file.path()), None).unwrap();

    let key = PrivatePkcs8KeyDer::from(issued.signing_key.serialize_der());
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_protocol_versions(&[version])
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![issued.cert.der().clone()], key.into())
        .unwrap();
    let (listener, address) = listen().await;
    tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        if let Ok(stream) = TlsAcceptor::from(Arc::new(config)).accept(stream).await {
            respond(stream, OK).await;
        }
    });
    (address, trusted)
}

#[tokio::test]
async fn server_with_a_private_ca_is_reached_with_either_tls_version() {
    for version in [&TLS12, &TLS13] {
        let (address, trusted) = https_server(version).await;
        let response = get(&client(Some(trusted), &[]), &format!("https://{address}/")).await;
        assert_eq!(response.unwrap().body(), "hello", "{version:?}");
    }
}

#[tokio::test]
async fn untrusted_server_gets_no_request() {
    let (_, other_ca) = https_server(&TLS13).await;
    for (tls, expected) in [(Some(other_ca), "a CA that is unknown here"), (None, "UnknownIssuer")] {
        let (address, _) = https_server(&TLS13).await;
        let error = get(&client(tls, &[]), &format!("https://{address}/?token=secret")).await.unwrap_err();

        assert!(matches!(error, Error::Connect(_)), "{error:?}");
        assert!(error.to_string().contains(expected), "{error}");
        assert!(!format!("{error:?}").contains("secret"), "{error:?}");
    }
}

#[tokio::test]
async fn https_goes_through_a_tunnel_with_the_credentials_of_the_proxy() {
    let (server, trusted) = https_server(&TLS13).await;
    let (listener, proxy) = listen().await;
    let tunnel = tokio::spawn(async move {
        let (mut near, _) = listener.accept().await.unwrap();
        let head = read_head(&mut near).await;
        near.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        let mut far = TcpStream::connect(server).await.unwrap();
        tokio::spawn(async move { copy_bidirectional(&mut near, &mut far).await });
        head
    });

    let client = client(Some(trusted), &[("https_proxy", &format!("http://user:p%40ss@{proxy}"))]);
    assert_eq!(get(&client, &format!("https://{FAR}/")).await.unwrap().body(), "hello");

    let head = tunnel.await.unwrap();
    assert!(head.starts_with("CONNECT store.invalid:443 "), "{head}");
    assert!(head.contains("Basic dXNlcjpwQHNz"), "{head}");
}

#[tokio::test]
async fn http_goes_to_the_proxy_with_its_whole_url() {
    let (proxy, head) = http_server(OK).await;
    let client = client(None, &[("HTTP_PROXY", &proxy.to_string())]);
    get(&client, &format!("http://{FAR}/bucket")).await.unwrap();
    assert!(head.await.unwrap().starts_with("GET http://store.invalid/bucket "));
}

#[tokio::test]
async fn refusing_proxy_is_named_without_its_password() {
    let (proxy, _) = http_server("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n").await;
    let client = client(None, &[("HTTPS_PROXY", &format!("http://user:secret@{proxy}"))]);
    let error = get(&client, &format!("https://{FAR}/")).await.unwrap_err();
    assert_eq!(
        error.to_string(),
        format!("through the proxy {proxy}: tunnel error: proxy authorization required")
    );
}

#[test]
fn loopback_and_exempt_hosts_use_no_proxy() {
    let proxies =
        proxies(&[("HTTPS_PROXY", "proxy.invalid:3128"), ("no_proxy", ".near.invalid, 10.0.0.0/8")]);
    let proxies = proxies.unwrap();
    for (url, is_proxied) in [
        ("https://store.invalid", true),
        ("https://localhost.invalid", true),
        ("http://store.invalid", false),
        ("https://s3.near.invalid", false),
        ("https://10.1.2.3", false),
        ("https://localhost:9000", false),
        ("https://127.0.0.2", false),
        ("https://[::1]", false),
    ] {
        assert_eq!(proxies.for_url(&url.parse().unwrap()).is_some(), is_proxied, "{url}");
    }
}

#[test]
fn unusable_proxy_is_an_error() {
    for url in ["socks5://user:secret@proxy.invalid", "ftp://proxy.invalid", "http://two words"] {
        let error = proxies(&[("HTTPS_PROXY", url)]).unwrap_err();
        assert_eq!(error.to_string(), "HTTPS_PROXY must be a URL such as http://proxy.example:3128");
    }
}

#[tokio::test]
async fn redirect_is_not_followed() {
    let (address, _) = http_server("HTTP/1.1 307 Moved\r\nlocation: /new\r\ncontent-length: 0\r\n\r\n").await;
    let response = get(&client(None, &[]), &format!("http://{address}/")).await.unwrap();
    assert_eq!(response.status(), StatusCode::TEMPORARY_REDIRECT);
}

#[tokio::test]
async fn response_is_complete_and_within_the_limit() {
    let (address, _) = http_server("HTTP/1.1 200 OK\r\n\r\nhello!").await;
    let response = get(&client(None, &[]), &format!("http://{address}/")).await;
    assert!(matches!(response, Err(Error::TooLarge(5))), "{response:?}");

    let (address, _) = http_server("HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhel").await;
    let response = get(&client(None, &[]), &format!("http://{address}/")).await;
    assert!(matches!(response, Err(Error::Interrupted(_))), "{response:?}");
}

#[tokio::test]
async fn silent_server_times_out() {
    let (_listener, address) = listen().await;
    let short = Duration::from_millis(10);
    let long = Duration::from_secs(60);
    let with = |timeouts| Client { timeouts, ..client(None, &[]) };

    let error = get(&with(Timeouts { connect: long, idle: short }), &format!("http://{address}/")).await;
    assert_eq!(error.unwrap_err().to_string(), "it did not respond within 0.01 s");

    let error = get(&with(Timeouts { connect: short, idle: long }), &format!("https://{address}/")).await;
    assert_eq!(error.unwrap_err().to_string(), "no connection within 0.01 s");
}

#[tokio::test(start_paused = true)]
async fn slow_upload_does_not_count_as_stalled() {
    let idle = Duration::from_secs(90);
    let pause = idle - Duration::from_secs(1);
    let progress = Progress::new();
    let stalled = progress.stalled(idle);
    let mut upload = progress.upload(vec![0; 20 * PIECE_BYTES].into());
    let started = Instant::now();

    tokio::spawn(async move {
        while upload.frame().await.is_some() {
            sleep(pause).await;
        }
    });
    stalled.await;

    assert_eq!(started.elapsed().as_secs(), (pause * 19 + idle).as_secs());
}
