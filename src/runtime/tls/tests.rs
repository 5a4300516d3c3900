//! Tests TLS over loopback: accepted and rejected connections, the identity that each end sees, and reloading of changed files.

mod existing_pki;
mod openssl;
mod revocation_lists;
mod rollback;

use std::fs;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::HandshakeKind;
use tokio_rustls::rustls::pki_types::ServerName;
use tonic::transport::server::{Connected, TcpIncoming};

use super::authority::Authority;
use super::*;

/// Creates a peer CA in a temporary directory, and issues certificates for these nodes.
fn certified(nodes: &[&str]) -> (tempfile::TempDir, Authority) {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::init(folder.path(), TrustDomain::Peers, 1000).unwrap();
    for node in nodes {
        issue(&authority, node, 10);
    }
    (folder, authority)
}

fn issue(authority: &Authority, node: &str, days: u32) {
    authority.issue(&Principal::node(node), &[], days).unwrap();
}

pub(super) fn at(folder: &tempfile::TempDir, node: &str) -> PathBuf {
    folder.path().join(format!("peers/node-{node}"))
}

pub(super) fn load(folder: &tempfile::TempDir, node: &str) -> Arc<Tls> {
    Arc::new(Tls::load(&at(folder, node), Some(&Principal::node(node))).unwrap())
}

/// The principal that `server` sees for `client`, which expects the node `expected`. Waits until both ends have received data.
pub(super) async fn meet(
    server: &Arc<Tls>,
    client: &Arc<Tls>,
    expected: Option<&str>,
) -> Result<Principal, String> {
    meet_in(TrustDomain::Peers, server, client, &files::dns_name(expected)).await
}

pub(super) async fn meet_in(
    circle: TrustDomain,
    server: &Arc<Tls>,
    client: &Arc<Tls>,
    expected: &str,
) -> Result<Principal, String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let metrics = Arc::new(Metrics::new());
    let mut secured = Box::pin(server.accept(circle, TcpIncoming::from(listener), metrics.clone(), |_| ()));
    let accepted = tokio::spawn(async move {
        let mut stream = secured.next().await.unwrap().unwrap();
        stream.write_all(b"hello").await.unwrap();
        stream.flush().await.unwrap();
        stream.read_u8().await.unwrap();
        Connected::connect_info(&stream).holder
    });
    let said = async {
        let stream = TcpStream::connect(address).await?;
        let name = ServerName::try_from(expected.to_owned()).unwrap();
        let connector = TlsConnector::from(client.current().client.clone());
        let mut stream = connector.connect(name, stream).await?;
        let mut heard = [0; 5];
        // In TLS 1.3 the client learns that it was rejected only on its first read.
        stream.read_exact(&mut heard).await?;
        assert_eq!(&heard, b"hello");
        let handshake = stream.get_ref().1.handshake_kind();
        assert_eq!(handshake, Some(HandshakeKind::Full), "no certificate was presented");
        stream.write_u8(1).await?;
        stream.flush().await
    };
    let said: io::Result<()> = said.await;
    match said {
        Ok(()) => Ok(accepted.await.unwrap()),
        Err(error) => {
            // The server counts the failure whichever end rejects the handshake.
            let deadline = tokio::time::Instant::now() + HANDSHAKE_TIMEOUT;
            while refused(&metrics, circle) == 0 {
                assert!(tokio::time::Instant::now() < deadline, "the server does not count it: {error}");
                tokio::task::yield_now().await;
            }
            accepted.abort();
            Err(error.to_string())
        }
    }
}

fn refused(metrics: &Metrics, circle: TrustDomain) -> u64 {
    metrics.handshakes_refused_total.get_or_create(&ListenerLabels { listener: circle.name() }).get()
}

#[tokio::test]
async fn each_end_learns_the_other_principal() {
    let (folder, _) = certified(&["central-1", "province-7"]);
    let (one, two) = (load(&folder, "central-1"), load(&folder, "province-7"));
    assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("province-7"));
    assert_eq!(meet(&two, &one, Some("province-7")).await.unwrap(), Principal::node("central-1"));
    assert_eq!(
        meet(&one, &two, None).await.unwrap(),
        Principal::node("province-7"),
        "a node that is not known yet"
    );
    let wrong = meet(&one, &two, Some("central-2")).await.unwrap_err();
    assert!(wrong.contains("not valid for name"), "{wrong}");
}

#[tokio::test]
async fn another_authority_is_refused_by_both_ends() {
    let (ours, _) = certified(&["central-1", "central-2"]);
    let (theirs, _) = certified(&["central-2"]);
    let (one, two, stranger) =
        (load(&ours, "central-1"), load(&ours, "central-2"), load(&theirs, "central-2"));
    // The client does not know the server's CA, or the server does not know the client's.
    meet(&stranger, &one, Some("central-2")).await.unwrap_err();
    meet(&one, &stranger, Some("central-1")).await.unwrap_err();
    // This client trusts our CA but has no certificate signed by it.
    fs::copy(ours.path().join("peers/authority.pem"), at(&theirs, "central-2").join("authority.pem"))
        .unwrap();
    assert!(stranger.reload().unwrap());
    let refused = meet(&one, &stranger, Some("central-1")).await.unwrap_err();
    assert!(refused.contains("UnknownCA") || refused.contains("DecryptError"), "{refused}");
    assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("central-2"));
}

#[tokio::test]
async fn client_without_tls_is_refused_and_blocks_no_other() {
    let (folder, _) = certified(&["central-1", "central-2"]);
    let (one, two) = (load(&folder, "central-1"), load(&folder, "central-2"));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let metrics = Arc::new(Metrics::new());
    let mut secured =
        Box::pin(one.accept(TrustDomain::Peers, TcpIncoming::from(listener), metrics.clone(), |_| ()));
    // One client is silent, one speaks HTTP/2 without TLS; meanwhile a third one is accepted.
    let _silent = TcpStream::connect(address).await.unwrap();
    let mut plain = TcpStream::connect(address).await.unwrap();
    plain.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let stream = TcpStream::connect(address).await.unwrap();
    let connector = TlsConnector::from(two.current().client.clone());
    let name = ServerName::try_from(files::dns_name(Some("central-1"))).unwrap();
    let (third, accepted) = tokio::join!(connector.connect(name, stream), secured.next());
    third.unwrap();
    assert!(accepted.unwrap().is_ok());
    assert_eq!(refused(&metrics, TrustDomain::Peers), 1);
}

#[tokio::test]
async fn revoked_certificate_is_refused_once_the_list_is_read() {
    let (folder, authority) = certified(&["central-1", "central-2", "central-3"]);
    let [one, two, three] = ["central-1", "central-2", "central-3"].map(|node| load(&folder, node));
    assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("central-2"));
    assert!(!one.reload().unwrap(), "nothing has changed");
    authority.revoke(&Principal::node("central-2")).unwrap();
    assert!(one.reload().unwrap());
    meet(&one, &two, Some("central-1")).await.unwrap_err();
    meet(&two, &one, Some("central-2")).await.unwrap_err();
    assert_eq!(meet(&one, &three, Some("central-1")).await.unwrap(), Principal::node("central-3"));
    // A second revocation, and a new certificate for the first node: the list keeps its entries.
    authority.revoke(&Principal::node("central-3")).unwrap();
    assert!(one.reload().unwrap());
    meet(&one, &two, Some("central-1")).await.unwrap_err();
    meet(&one, &three, Some("central-1")).await.unwrap_err();
    issue(&authority, "central-2", 10);
    assert!(two.reload().unwrap());
    assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("central-2"));
}

/// A server that is sending a long response may not read from the connection until it has finished.
#[tokio::test]
async fn every_kind_of_write_fails_after_a_revocation() {
    let (folder, authority) = certified(&["central-1", "central-2"]);
    let (one, two) = (load(&folder, "central-1"), load(&folder, "central-2"));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let metrics = Arc::new(Metrics::new());
    let mut secured = Box::pin(one.accept(TrustDomain::Peers, TcpIncoming::from(listener), metrics, |_| ()));
    let connector = TlsConnector::from(two.current().client.clone());
    let name = ServerName::try_from(files::dns_name(Some("central-1"))).unwrap();
    let (client, server) = tokio::join!(connector.connect(name, stream), secured.next());
    let (_client, mut server) = (client.unwrap(), server.unwrap().unwrap());
    let slices = [io::IoSlice::new(b"hello")];
    assert_eq!(server.write_vectored(&slices).await.unwrap(), 5);

    authority.revoke(&Principal::node("central-2")).unwrap();
    assert!(one.reload().unwrap());
    for written in [server.write(b"hello").await, server.write_vectored(&slices).await] {
        assert_eq!(written.unwrap_err().kind(), io::ErrorKind::ConnectionAborted);
    }
}

/// Otherwise a stolen copy of the earlier certificate would remain usable until it expires.
#[tokio::test]
async fn revocation_covers_earlier_certificates_too() {
    let (folder, authority) = certified(&["central-1", "central-2"]);
    let (one, first) = (load(&folder, "central-1"), load(&folder, "central-2"));
    issue(&authority, "central-2", 10);
    let second = load(&folder, "central-2");
    assert_eq!(authority.renew(20, 30).unwrap().holders.len(), 2);
    let third = load(&folder, "central-2");
    for tls in [&first, &second, &third] {
        assert_eq!(meet(&one, tls, Some("central-1")).await.unwrap(), Principal::node("central-2"));
    }
    authority.revoke(&Principal::node("central-2")).unwrap();
    assert!(one.reload().unwrap());
    for tls in [&first, &second, &third] {
        meet(&one, tls, Some("central-1")).await.unwrap_err();
    }
}

#[tokio::test]
async fn changed_files_are_reloaded_and_unusable_ones_ignored() {
    let (folder, authority) = certified(&["central-1", "central-2"]);
    let (one, two) = (load(&folder, "central-1"), load(&folder, "central-2"));
    let ended = one.expires();
    issue(&authority, "central-1", 20);
    assert!(one.reload().unwrap());
    assert_eq!((one.expires() - ended) / 86_400, 10);
    assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("central-2"));

    let key = at(&folder, "central-1").join("holder.key");
    fs::copy(at(&folder, "central-2").join("holder.key"), &key).unwrap();
    let error = one.reload().unwrap_err().to_string();
    assert!(error.contains("holder.key") && error.contains("is not the key of"), "{error}");
    assert!(!one.reload().unwrap(), "it is reported only once");
    let met = meet(&one, &two, Some("central-1")).await.unwrap();
    assert_eq!(met, Principal::node("central-2"), "the previous certificates stay in use");
    fs::remove_file(&key).unwrap();
    assert!(one.reload().unwrap_err().to_string().contains("cannot read"));
}

#[test]
fn error_names_the_unusable_file_and_the_reason() {
    let (folder, authority) = certified(&["central-1"]);
    let at = |node: &str| at(&folder, node);
    let text =
        |node: &str, name: &str| Tls::load(&at(node), Some(&Principal::node(name))).unwrap_err().to_string();
    let other = text("central-1", "central-2");
    assert!(other.contains("certificate of node central-1, this is node central-2"), "{other}");
    assert!(text("central-9", "central-9").contains("cannot read"), "no folder");
    let unnameable = authority.issue(&Principal::node("a-.b"), &[], 10).unwrap_err().to_string();
    assert!(unnameable.contains("is not allowed in a certificate"), "{unnameable}");
    issue(&authority, "old", 0);
    let ended = text("old", "old");
    assert!(ended.contains("expired on 20") && ended.contains("dancu certs renew"), "{ended}");
    fs::write(at("central-1").join("authority.pem"), "nothing").unwrap();
    let empty = text("central-1", "central-1");
    assert!(empty.contains("authority.pem") && empty.contains("no certificate"), "{empty}");
    fs::copy(folder.path().join("peers/authority.pem"), at("central-1").join("holder.pem")).unwrap();
    assert!(text("central-1", "central-1").contains("names no principal"), "an authority is not a principal");
}

#[test]
fn authority_is_created_once_with_a_private_key_file() {
    use std::os::unix::fs::PermissionsExt as _;
    let (folder, authority) = certified(&["central-1"]);
    let again = Authority::init(folder.path(), TrustDomain::Peers, 1000).err().unwrap().to_string();
    assert!(again.contains("already exists"), "{again}");
    for key in [folder.path().join("peers/authority.key"), at(&folder, "central-1").join("holder.key")] {
        let mode = fs::metadata(&key).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{}", key.display());
    }
    let none = Authority::open(folder.path(), TrustDomain::Clients).err().unwrap().to_string();
    assert!(none.contains("dancu certs init"), "{none}");
    let unknown = authority.revoke(&Principal::node("nobody")).unwrap_err().to_string();
    assert!(unknown.contains("nothing was revoked"), "{unknown}");
}

/// Creates a client CA, and certificates for a node that serves at 127.0.0.1, an agency and an operator.
fn clients() -> (tempfile::TempDir, Authority, [Arc<Tls>; 3]) {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::init(folder.path(), TrustDomain::Clients, 1000).unwrap();
    let holders = [
        (Principal::node("central-1"), vec!["127.0.0.1".to_owned(), "localhost".to_owned()]),
        (Principal::agency("G12"), Vec::new()),
        (Principal::operator("hoa", Right::Observe), Vec::new()),
    ];
    let load = |(holder, hosts): (Principal, Vec<String>)| {
        Arc::new(Tls::load(&authority.issue(&holder, &hosts, 10).unwrap(), Some(&holder)).unwrap())
    };
    let loaded = holders.map(load);
    (folder, authority, loaded)
}

#[tokio::test]
async fn clients_are_admitted_by_their_principal() {
    let (_folder, _, [node, agency, operator]) = clients();
    let meet = async |client, host: &str| meet_in(TrustDomain::Clients, &node, client, host).await;
    assert_eq!(meet(&agency, "127.0.0.1").await.unwrap(), Principal::agency("G12"));
    assert_eq!(meet(&operator, "localhost").await.unwrap(), Principal::operator("hoa", Right::Observe));
    let elsewhere = meet(&agency, "127.0.0.2").await.unwrap_err();
    assert!(elsewhere.contains("not valid for name"), "a server is one for its hosts: {elsewhere}");
    // A server certificate for clients is not a client certificate, not even that of another node.
    meet(&node, "127.0.0.1").await.unwrap_err();
    // A client certificate is not accepted by the listener for peers.
    let (peers, _) = certified(&["central-1"]);
    meet_in(TrustDomain::Peers, &load(&peers, "central-1"), &agency, "central-1.peers.dancu")
        .await
        .unwrap_err();
}

#[tokio::test]
async fn expiring_certificates_are_renewed_with_all_their_names() {
    let (_folder, authority, [node, agency, operator]) = clients();
    authority.issue(&Principal::agency("later"), &[], 300).unwrap();
    assert_eq!(authority.renew(5, 30).unwrap().holders, []);
    let renewed = authority.renew(20, 30).unwrap().holders;
    assert_eq!(renewed, [agency.holder(), node.holder(), operator.holder()].map(Clone::clone));
    for tls in [&node, &agency, &operator] {
        let ended = tls.expires();
        assert!(tls.reload().unwrap());
        assert_eq!((tls.expires() - ended) / 86_400, 20);
    }
    let met = meet_in(TrustDomain::Clients, &node, &operator, "localhost").await.unwrap();
    assert_eq!(&met, operator.holder());
    assert_eq!(
        meet_in(TrustDomain::Clients, &node, &agency, "127.0.0.1").await.unwrap(),
        Principal::agency("G12")
    );
    // The name that all nodes have in common.
    meet_in(TrustDomain::Clients, &node, &agency, "nodes.dancu").await.unwrap();
    let path = authority.issue(node.holder(), &["nodes.dancu".to_owned()], 30).unwrap().join("holder.pem");
    let der = super::files::certificates(&fs::read(path).unwrap()).unwrap();
    assert_eq!(super::principal::hosts(&der[0]), ["nodes.dancu"], "it is there once");
    assert_eq!(authority.renew(20, 30).unwrap().holders, []);
}

/// An editor may add a byte order mark when someone saves files that were received by email.
#[test]
fn files_with_a_byte_order_mark_are_read() {
    let (folder, authority) = certified(&["a"]);
    authority.revoke(&Principal::node("a")).unwrap();
    issue(&authority, "a", 10);
    let files = [folder.path().join("peers"), at(&folder, "a")].map(|folder| fs::read_dir(folder).unwrap());
    for path in files.into_iter().flatten().map(|entry| entry.unwrap().path()).filter(|path| path.is_file()) {
        fs::write(&path, ["\u{FEFF}".as_bytes(), &fs::read(&path).unwrap()].concat()).unwrap();
    }
    assert_eq!(load(&folder, "a").holder(), &Principal::node("a"));
    let authority = Authority::open(folder.path(), TrustDomain::Peers).unwrap();
    issue(&authority, "b", 10);
    load(&folder, "b");
}

#[tokio::test]
async fn tls_1_2_is_admitted_only_on_request() {
    let (folder, _) = certified(&["central-1", "central-2"]);
    let own = load(&folder, "central-2").current();
    let provider = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&tokio_rustls::rustls::version::TLS12])
        .unwrap()
        .dangerous()
        .with_custom_certificate_verifier(own.verifier.clone())
        .with_client_cert_resolver(own.client.client_auth_cert_resolver.clone());
    let (old_client, mut loaded) = (load(&folder, "central-2"), Arc::into_inner(own).unwrap());
    loaded.client = Arc::new(config);
    *old_client.current.write() = Arc::new(loaded);
    for admits in [false, true] {
        let server = Arc::new(Tls::load(&at(&folder, "central-1"), None).unwrap().admitting_tls_1_2(admits));
        let met = meet(&server, &old_client, Some("central-1")).await;
        assert_eq!(met.ok(), admits.then(|| Principal::node("central-2")));
    }
}
