//! Tests the expiry and rotation of certificates and CAs while nodes are running.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use dancu::tls::TrustDomain;
use dancu::tls::authority::Authority;
use dancu_harness::command::run;
use dancu_harness::{Cluster, TIMEOUT, eventually, http_get};
use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, SanType};

/// A short certificate lifetime that is still long enough for a node to start.
const SHORT: Duration = Duration::from_secs(10);

/// Replaces the certificate in a directory with a short-lived one for the same node and address.
#[expect(clippy::disallowed_methods, reason = "certificates end by the wall clock")]
fn shorten(authority: &Path, folder: &Path, urn: &str, address: std::net::IpAddr) {
    let read = |name: &str| fs::read_to_string(authority.join(name)).unwrap();
    let issuer = KeyPair::from_pem(&read("authority.key")).unwrap();
    let issuer = Issuer::from_ca_cert_pem(&read("authority.pem"), issuer).unwrap();
    let mut params = CertificateParams::new(Vec::<String>::new()).unwrap();
    params.subject_alt_names = vec![SanType::URI(urn.try_into().unwrap()), SanType::IpAddress(address)];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.use_authority_key_identifier_extension = true;
    params.not_before = (SystemTime::now() - SHORT).into();
    params.not_after = (SystemTime::now() + SHORT).into();
    let key = KeyPair::generate().unwrap();
    fs::write(folder.join("holder.pem"), params.signed_by(&key, &issuer).unwrap().pem()).unwrap();
    fs::write(folder.join("holder.key"), key.serialize_pem()).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_certificates_expiry_is_announced_and_fixed_without_a_restart() {
    let mut cluster = Cluster::start(1, 0).await;
    let config = cluster.fleet.nodes[0].config().clone();
    let (folder, http) = (config.client_tls.unwrap(), config.http_listen.unwrap());
    let authority = cluster.certified.root().join("clients");
    cluster.node(0).kill().unwrap();
    shorten(&authority, &folder, "urn:dancu:node:central-1", config.client_listen.ip());
    cluster.restart(0).await;
    let logged = |level: &str, text: &str| {
        let log = fs::read_to_string(cluster.fleet.nodes[0].log_file()).unwrap();
        log.lines().any(|line| line.contains(level) && line.contains(text))
    };
    let warned = async || logged("WARN", "the certificate for clients expires on 20").then_some(());
    eventually("the warning is in the log", TIMEOUT, warned).await;
    assert!(http_get(http, "/status").contains("\"listener\":\"clients\""));

    let over = async || {
        http_get(http, "/readyz").contains("the certificate in client_tls has expired").then_some(())
    };
    eventually("the node is not ready", TIMEOUT, over).await;
    let told = async || logged("ERROR", "no client can connect").then_some(());
    eventually("the end is in the log", TIMEOUT, told).await;
    let endpoint = config.client_listen.to_string();
    let status = ["cluster", "status", "--endpoints", &endpoint];
    // The certificate is still valid in the second in which it expires.
    let refused = async || {
        let (code, _, error) = run(status);
        (code == 3 && error.contains("its certificate has expired")).then_some(())
    };
    eventually("clients learn that it has expired", TIMEOUT, refused).await;

    let root = cluster.certified.root().to_str().unwrap().to_owned();
    let (code, listed, _) = run(["certs", "list", "--folder", &root]);
    let ended = listed.lines().filter(|line| line.contains("expired")).collect::<Vec<_>>();
    assert!(code == 0 && ended.len() == 1 && ended[0].trim_start().starts_with("node central-1"), "{listed}");
    assert_eq!(run(["certs", "renew", "--folder", &root]).0, 0);
    let ready = async || (http_get(http, "/readyz") == "ready\n").then_some(());
    eventually("the new certificate is taken", TIMEOUT, ready).await;
    assert_eq!(run(status).0, 0);
}

/// Rotates the node CA and the client CA during writes. Each step waits for all nodes, as an operator would.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_certificates_ca_is_rotated_without_downtime() {
    let cluster = Cluster::start(3, 0).await;
    let root = cluster.certified.root().to_str().unwrap().to_owned();
    let load = cluster.load(2);
    assert!(load.advance(50, TIMEOUT).await);
    // This creates the certificate revocation list.
    let issue = ["certs", "issue", "--folder", &root, "operator", "gone"];
    assert_eq!(run(issue).0, 0);
    assert_eq!(run(["certs", "revoke", "--folder", &root, "operator", "gone"]).0, 0);
    for (step, believed) in [("announce", 2.0), ("switch", 2.0), ("finish", 1.0)] {
        let (code, _, error) = run(["certs", "replace-authority", "--folder", &root, step, "--days", "500"]);
        assert_eq!(code, 0, "{error}");
        let authority = |circle: TrustDomain| Authority::open(Path::new(&root), circle).unwrap();
        for circle in [TrustDomain::Peers, TrustDomain::Clients] {
            let metric = |name: &str| format!("{name}{{listener=\"{}\"}}", circle.name());
            let ends = authority(circle).ends() as f64;
            let taken = async || {
                let has = |i| {
                    cluster.metric(i, &metric("authorities")) == believed
                        && cluster.metric(i, &metric("authority_expires_seconds")) == ends
                };
                (0..3).all(has).then_some(())
            };
            eventually(&format!("{step} reaches all nodes"), TIMEOUT, taken).await;
        }
        assert!(load.advance(50, TIMEOUT).await, "writes stopped after {step}");
    }
    let acks = load.stop().await.unwrap();
    cluster.holds_acks(&acks).await;
}
