//! Tests mutual TLS between nodes and clients. A client without a certificate from the cluster's CAs gets no access, and a client
//! with one can act only as the certificate's subject.

use std::path::Path;
use std::sync::Arc;

use dancu::cli::lab::bootstrap;
use dancu::cli::lab::fleet::{Fleet, Issuer};
use dancu::client::{Certificates, Client, ClientError, ClientOptions};
use dancu::config::Role;
use dancu::proto::cluster::{AddNodeRequest, NodeState};
use dancu::proto::registry::population_registry_client::PopulationRegistryClient;
use dancu::proto::registry::{AccessRecord, CreatePerson, ErrorReason, QueryAccessesRequest, ReadOptions};
use dancu::tls::authority::Authority;
use dancu::tls::{Principal, Right, TrustDomain};
use dancu_harness::command::{dancu, ended, run};
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, eventually, options, people};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::Code;

fn certs(cluster: &Cluster, arguments: &[&str]) {
    let folder = ["--folder", cluster.certified.root().to_str().unwrap()];
    let (code, _, err) = run(["certs"].iter().chain(&arguments[..1]).chain(&folder).chain(&arguments[1..]));
    assert_eq!(code, 0, "{err}");
}

fn refused_handshakes(cluster: &Cluster, circle: TrustDomain, nodes: usize) -> f64 {
    let metric = format!("handshakes_refused_total{{listener=\"{}\"}}", circle.name());
    (0..nodes).map(|i| cluster.metric_or_zero(i, &metric)).sum()
}

/// A client of the first node that presents this certificate and claims to be this agency.
fn client(cluster: &Cluster, holder: &Principal, agency: &str) -> Client {
    let clients = Authority::open(cluster.certified.root(), TrustDomain::Clients).unwrap();
    let tls = Certificates::load(&clients.ensure(holder, &[], 10).unwrap()).unwrap();
    let certificates = Certificates { agency: Some(tls), ..Certificates::default() };
    let options = ClientOptions { certificates, agency_id: agency.to_owned(), ..options() };
    Client::connect(vec![cluster.fleet.nodes[0].client_address()], options).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_tls_peers_need_a_certificate_of_the_cluster() {
    let cluster = Cluster::start(1, 0).await;
    let folder = tempfile::tempdir().unwrap();
    let fleet = |name: &str| {
        let folder = folder.path().join(name);
        std::fs::create_dir(&folder).unwrap();
        Fleet::new(Path::new(env!("CARGO_BIN_EXE_dancu")), &folder)
    };
    let (mut other, mut plain) = (fleet("other"), fleet("plain"));
    other.secure(Arc::new(Issuer::of(&folder.path().join("certs"), AGENCY).unwrap()));
    for (fleet, what) in [(&mut other, "another authority's"), (&mut plain, "none")] {
        fleet.spawn("province-1", Role::Provincial).unwrap();
        let stranger = &mut fleet.nodes[0];
        stranger.wait_serving(TIMEOUT).unwrap();
        let mut admin = api::admin(&cluster.fleet.nodes[0].client_address());
        let peer_address = stranger.peer_address();
        let refused = api::refusal(admin.add_node(AddNodeRequest { peer_address }).await);
        assert_eq!((refused.0, refused.1.as_str()), (Code::FailedPrecondition, "CLUSTER_STATE"), "{what}");
        let stranger = bootstrap::only(&stranger.client_address(), &fleet.certificates).unwrap();
        let status = stranger.status(true).await.unwrap().nodes.swap_remove(0);
        assert_eq!(status.state(), NodeState::Waiting, "{what}");
    }

    // A plaintext client at the peer listener.
    let mut stream = TcpStream::connect(cluster.fleet.nodes[0].peer_address()).await.unwrap();
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let mut heard = Vec::new();
    stream.read_to_end(&mut heard).await.unwrap();
    assert!(!heard.windows(2).any(|two| two == [0, 4]), "it answered with HTTP/2: {heard:?}");
    let counted = async || (refused_handshakes(&cluster, TrustDomain::Peers, 1) > 0.0).then_some(());
    eventually("the refusal is counted", TIMEOUT, counted).await;
    assert_eq!(cluster.status(0).await.state(), NodeState::Leader);
}

/// A certificate is revoked, and new ones are issued, during writes.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_tls_certificates_change_without_a_restart() {
    let mut cluster = Cluster::start(3, 0).await;
    // Use a unique node name, because the clusters of other tests share the certificates for the usual names.
    cluster.add("province-revoked", Role::Provincial).await;
    let load = cluster.load(2);
    assert!(load.advance(50, TIMEOUT).await);

    certs(&cluster, &["revoke", "node", "province-revoked"]);
    eventually("the register to go on without it, though it runs", TIMEOUT, async || {
        let before = cluster.metric(3, "applied_index");
        assert!(load.advance(20, TIMEOUT).await, "writes stopped");
        (cluster.metric(3, "applied_index") <= before).then_some(())
    })
    .await;
    cluster.node(3).kill().unwrap();
    // The node starts although its own list revokes it, as in earlier releases. Only the check fails.
    let checked = dancu::raft::Node::check_certificates_and_keys(cluster.node(3).config());
    let said = checked.unwrap_err().to_string();
    assert!(said.contains("is revoked in"), "{said}");
    // New connections are rejected only once the other nodes have reloaded the revocation list, so restart the node until that
    // happens.
    eventually("a node whose certificate was taken back is refused", TIMEOUT, async || {
        cluster.node(3).start().unwrap();
        cluster.node(3).wait_serving(TIMEOUT).unwrap();
        let refused = refused_handshakes(&cluster, TrustDomain::Peers, 3) > 0.0;
        cluster.node(3).kill().unwrap();
        refused.then_some(())
    })
    .await;
    // The node's clients have the revocation list too, and avoid the node until it has a new certificate.
    assert!(load.advance(50, TIMEOUT).await, "writes stopped");
    cluster.node(3).start().unwrap();
    cluster.node(3).wait_serving(TIMEOUT).unwrap();

    let expiry =
        |circle: TrustDomain| format!("certificate_expires_seconds{{listener=\"{}\"}}", circle.name());
    let expires = cluster.metric(0, &expiry(TrustDomain::Peers));
    certs(&cluster, &["renew", "--within", "400", "--days", "500"]);
    // A renewal skips the revoked node, which needs new certificates.
    let config = cluster.node(3).config().clone();
    let host = config.client_listen.ip().to_string();
    certs(&cluster, &["issue", "node", "province-revoked", "--host", &host, "--days", "500"]);
    // The command replaced the peer certificate in place. The harness keeps the client certificate in a directory of its own.
    let folder = config.client_tls.unwrap();
    let issued = folder.with_file_name("node-province-revoked");
    assert_ne!(issued, folder, "copying a file onto itself empties it");
    for name in ["holder.key", "holder.pem"] {
        std::fs::copy(issued.join(name), folder.join(name)).unwrap();
    }
    for (i, circle) in [
        (0, TrustDomain::Peers),
        (1, TrustDomain::Clients),
        (2, TrustDomain::Peers),
        (3, TrustDomain::Clients),
    ] {
        let taken = async || (cluster.metric(i, &expiry(circle)) > expires + 86_400.0).then_some(());
        eventually("the new certificate is taken", TIMEOUT, taken).await;
    }
    // The provincial node has loaded its new certificates, and is accepted again.
    cluster.ready(3).await;
    cluster.node(0).kill().unwrap();
    cluster.restart(0).await;
    assert!(load.advance(50, TIMEOUT).await, "writes stopped");
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
}

/// The denied accesses in the first node's audit trail.
async fn refused_accesses(cluster: &Cluster) -> Vec<AccessRecord> {
    let asked = QueryAccessesRequest { refused: true, limit: 100, ..QueryAccessesRequest::default() };
    cluster.only(0).query_accesses(asked).await.unwrap().accesses
}

/// The error that a client with these certificates gets at this address. The client may retry for a minute, but must fail sooner.
async fn unreachable(certificates: &Certificates, address: &str) -> ClientError {
    let options = ClientOptions { certificates: certificates.clone(), ..options() };
    let stranger = Client::connect(vec![address.to_owned()], options).unwrap();
    let error = stranger.read(api::by_uid(1), ReadOptions::default()).await.unwrap_err();
    assert_eq!((error.reason(), error.is_unknown()), (ErrorReason::Unspecified, false), "{error}");
    assert!(error.message().starts_with(&format!("{address}: ")), "{error}");
    error
}

/// Connects without a certificate, with one from another cluster, with one meant for the other listener, and to the wrong port.
async fn strangers_hear_why(cluster: &Cluster) {
    let node = &cluster.fleet.nodes[0];
    let http = node.config().http_listen.unwrap().to_string();
    let (clients, peers) = (node.client_address(), node.peer_address());
    let folder = tempfile::tempdir().unwrap();
    let other = Issuer::of(folder.path(), AGENCY).unwrap().certificates;
    let (server, peer) = cluster.certified.issuer.node("central-1", "127.0.0.1".parse().unwrap()).unwrap();
    let shown = |folder: &Path| Certificates {
        agency: Some(Certificates::load(folder).unwrap()),
        ..Certificates::default()
    };
    let (none, own) = (Certificates::default(), options().certificates);
    for (certificates, address, expected) in [
        (&none, &clients, "set DANCU_TLS or --tls"),
        (&other, &clients, "authority.pem"),
        (&shown(&server), &clients, "use that of an agency or an operator"),
        (&shown(&peer), &clients, "use that of an agency or an operator"),
        (&own, &peers, "peer_listen"),
        (&own, &http, "HTTP listener"),
        (&none, &http, "HTTP listener"),
    ] {
        let error = unreachable(certificates, address).await;
        assert!(error.message().contains(expected), "{expected}: {error}");
    }
    assert!(refused_handshakes(cluster, TrustDomain::Clients, 1) >= 2.0);
}

/// A client without a certificate, or with a certificate for another name, gets an explanation but no data.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_tls_clients_are_who_their_certificates_say() {
    let cluster = Cluster::start(1, 0).await;
    let address = cluster.fleet.nodes[0].client_address();
    let create = |n| CreatePerson { person: Some(people::citizen(n)), accept_existing: false };

    // Call as the certificate's own agency, and then as another agency.
    let agency = client(&cluster, &Principal::agency("G12"), "G12");
    bootstrap::license(&cluster.only(0), "G12").await.unwrap();
    agency.create(agency.context(), create(1)).await.unwrap();
    let liar = client(&cluster, &Principal::agency("G12"), "G13");
    let refused = liar.create(liar.context(), create(2)).await.unwrap_err();
    assert_eq!((refused.code(), refused.reason()), (Code::PermissionDenied, ErrorReason::AgencyMismatch));
    assert!(refused.message().contains("agency G12"), "{refused}");
    let refused = liar.read(api::by_uid(1), ReadOptions::default()).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::AgencyMismatch);

    // Operators cannot read records, agencies cannot administer the cluster, and observers cannot change anything.
    for (holder, right) in [("hoa", Right::Administer), ("an", Right::Observe)] {
        let operator = client(&cluster, &Principal::operator(holder, right), "");
        operator.status(false).await.unwrap();
        let refused = operator.read(api::by_uid(1), ReadOptions::default()).await.unwrap_err();
        assert_eq!(refused.reason(), ErrorReason::MethodNotPermitted, "{refused}");
        let snapshot = operator.trigger_snapshot().await.err().map(|error| error.reason());
        let denied = Some(ErrorReason::MethodNotPermitted).filter(|_| right == Right::Observe);
        assert_eq!(snapshot, denied);
    }
    let refused = agency.status(true).await.unwrap_err();
    assert_eq!(refused.reason(), ErrorReason::MethodNotPermitted, "{refused}");

    // Denied calls are recorded in the audit trail under the certificate's subject, not the claimed name.
    let refused = refused_accesses(&cluster).await;
    for (caller, method) in [
        ("agency G12", "PopulationRegistry/ReadPerson"),
        ("operator hoa (admin)", "PopulationRegistry/ReadPerson"),
        ("operator an (observer)", "ClusterAdmin/TriggerSnapshot"),
        ("agency G12", "ClusterAdmin/Status"),
    ] {
        let recorded = |access: &&AccessRecord| access.caller == caller && access.method == method;
        let count = refused.iter().filter(recorded).count();
        assert_eq!(count, 1, "{caller} {method}: {refused:#?}");
    }

    strangers_hear_why(&cluster).await;
    assert_eq!(agency.read(api::by_uid(1), ReadOptions::default()).await.unwrap().person.unwrap().uid, 1);

    // When the certificate is revoked, its connection is closed and new ones are rejected. Other clients are unaffected.
    let folder = cluster.certified.root().join("clients/agency-G12");
    let tls = Certificates::load(&folder).unwrap();
    let mut open = PopulationRegistryClient::new(dancu::client::channel(&address, Some(&tls)).unwrap());
    let read = || api::read(api::by_uid(1), ReadOptions::default());
    open.read_person(read()).await.unwrap();
    certs(&cluster, &["revoke", "agency", "G12"]);
    let refused = async || open.read_person(read()).await.err().map(drop);
    eventually("an agency whose certificate was taken back is refused", TIMEOUT, refused).await;
    let before = refused_handshakes(&cluster, TrustDomain::Clients, 1);
    let refused = unreachable(&agency.options().certificates, &address).await;
    assert!(
        refused.message().contains("it refused the certificate of agency G12: it was revoked"),
        "{refused}"
    );
    assert!(refused_handshakes(&cluster, TrustDomain::Clients, 1) > before);
    let told =
        async || refused_accesses(&cluster).await.into_iter().find(|access| access.method == "handshake");
    let knocked = eventually("the refusal is on record", TIMEOUT, told).await;
    assert_eq!((knocked.code, knocked.caller.as_str()), (Code::Unauthenticated as u32, ""));
    assert!(knocked.result.contains("agency G12"), "{}", knocked.result);
    cluster.client(0).read(api::by_uid(1), ReadOptions::default()).await.unwrap();

    // An empty variable counts as unset, so the tool uses the agency's certificate.
    let mut command = dancu(["cluster", "status", "--endpoints", &address]);
    let (code, _, error) = ended(command.env("DANCU_OPERATOR_TLS", "").output().unwrap());
    assert!(code == 2 && error.contains("this method is for operators"), "{code}: {error}");
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_tls_command_works_through_a_tunnel_with_a_server_name() {
    let cluster = Cluster::start(1, 0).await;
    // The node's certificate is not valid for this address.
    let tunnel = tokio::net::TcpListener::bind("127.0.0.2:0").await.unwrap();
    let (entry, node) = (tunnel.local_addr().unwrap().to_string(), cluster.fleet.nodes[0].client_address());
    tokio::spawn(async move {
        loop {
            let (mut near, mut far) =
                (tunnel.accept().await.unwrap().0, TcpStream::connect(&node).await.unwrap());
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
        }
    });
    let show = |options: &[&str]| run([&["policy", "show", "-e", &entry], options].concat());
    let (code, _, err) = show(&["--server-name", "nodes.dancu"]);
    assert_eq!(code, 0, "{err}");
    for options in [&[][..], &["--server-name", "other.example"]] {
        let (code, _, err) = show(options);
        assert!(code != 0 && err.contains("--server-name"), "{options:?}: {err}");
    }
}
