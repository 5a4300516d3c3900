//! Tests certificates that openssl has issued through an intermediate CA.

use std::os::unix::fs::symlink;

use super::openssl::{CA, DAY, EC_PKCS8, EC_SEC1, Pki, RSA_PKCS1, RSA_PKCS8, agency, node};
use super::*;

const YEAR: i64 = 365 * DAY;

/// Issues a certificate to the node `name`, and loads it for the peer listener from the directory `name`.
fn peer(pki: &Pki, name: &str, issuer: &str) -> Arc<Tls> {
    pki.issue(name, issuer, &node(name), YEAR);
    listener(&pki.directory(name, &[name, issuer], &["root"]), name)
}

fn listener(folder: &Path, name: &str) -> Arc<Tls> {
    Arc::new(Tls::load_listener(folder, name, TrustDomain::Peers).unwrap())
}

/// Opens a connection between peers, and returns the server's end and the client's end.
async fn connection(server: &Arc<Tls>, client: &Arc<Tls>) -> [Secured<TcpStream>; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let incoming = TcpIncoming::from(listener);
    let mut accepted =
        Box::pin(server.accept(TrustDomain::Peers, incoming, Arc::new(Metrics::new()), |_| ()));
    let both = async {
        tokio::join!(accepted.next(), client.secure(stream, TrustDomain::Peers, files::dns_name(None)))
    };
    let (accepted, opened) =
        timeout(4 * HANDSHAKE_TIMEOUT, both).await.expect("the server accepts the client");
    [accepted.unwrap().unwrap(), opened.unwrap()]
}

fn is_open(connection: &Secured<TcpStream>) -> bool {
    !connection.accepted().end.is_cancelled()
}

/// Why `client` cannot connect to `server`.
async fn refusal(server: Tls, client: &Tls, circle: TrustDomain, name: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let accepted =
        Arc::new(server).accept(circle, TcpIncoming::from(listener), Arc::new(Metrics::new()), |_| ());
    let accepting = tokio::spawn(accepted.for_each(async |_| ()));
    let error = client.secure(stream, circle, name.to_owned()).await.err().unwrap();
    accepting.abort();
    error.to_string()
}

#[tokio::test]
async fn every_key_format_works_through_an_intermediate() {
    for (new_key, header) in [
        (EC_PKCS8, "BEGIN PRIVATE KEY"),
        (EC_SEC1, "BEGIN EC PRIVATE KEY"),
        (RSA_PKCS1, "BEGIN RSA PRIVATE KEY"),
        (RSA_PKCS8, "BEGIN PRIVATE KEY"),
    ] {
        let pki = Pki::new(new_key);
        let a = peer(&pki, "a", "issuing");
        assert!(fs::read_to_string(pki.at("a/tls.key")).unwrap().contains(header), "{new_key}");
        assert_eq!(meet(&a, &a, Some("a")).await.unwrap(), Principal::node("a"));

        pki.issue("G01", "issuing", &agency("G01"), YEAR);
        let folder = pki.directory("G01", &["G01", "issuing"], &["root"]);
        for (from, to) in [("ca.crt", "authority.pem"), ("tls.crt", "holder.pem"), ("tls.key", "holder.key")]
        {
            fs::rename(folder.join(from), folder.join(to)).unwrap();
        }
        let client = Arc::new(Tls::load(&folder, None).unwrap());
        let server = Arc::new(Tls::load_listener(&pki.at("a"), "a", TrustDomain::Clients).unwrap());
        assert_eq!(
            meet_in(TrustDomain::Clients, &server, &client, "localhost").await.unwrap(),
            Principal::agency("G01")
        );
        let signer = client.sign(b"file").unwrap().signer(b"file", &pki.at("root.crt"), machine::now_ms());
        assert_eq!(signer, Ok(Principal::agency("G01")));
    }
}

/// The kubelet writes a new directory, renames a link to it over `..data`, and deletes the old directory.
#[tokio::test]
async fn kubernetes_secret_is_reloaded_after_its_link_is_swapped() {
    let pki = Pki::new(EC_PKCS8);
    let publish = |version: &str, days: i64| {
        let _ = fs::remove_file(pki.at("a.key"));
        pki.issue("a", "issuing", &node("a"), days * DAY);
        pki.directory(&format!("secret/{version}"), &["a", "issuing"], &["root"]);
        symlink(version, pki.at("secret/..data_tmp")).unwrap();
        fs::rename(pki.at("secret/..data_tmp"), pki.at("secret/..data")).unwrap();
    };
    publish("..1", 50);
    for name in ["ca.crt", "tls.crt", "tls.key"] {
        symlink(format!("..data/{name}"), pki.at("secret").join(name)).unwrap();
    }
    let (a, b) = (listener(&pki.at("secret"), "a"), peer(&pki, "b", "issuing"));
    let ends = connection(&a, &b).await;
    publish("..2", 90);
    fs::remove_dir_all(pki.at("secret/..1")).unwrap();
    a.reload_now().await;
    assert_eq!(a.expires(), pki.time(90 * DAY));
    assert!(ends.iter().all(is_open));
    meet(&a, &b, Some("a")).await.unwrap();
}

#[tokio::test]
async fn reload_closes_exactly_the_revoked_connections() {
    // An intermediate CA can be revoked even if it is in the trusted bundle.
    for trusted in [&["root"][..], &["root", "issuing", "other"]] {
        let pki = Pki::new(EC_PKCS8);
        pki.issue("other", "root", CA, YEAR);
        let [a, b, c] = ["a", "b", "c"].map(|name| peer(&pki, name, "issuing"));
        let d = peer(&pki, "d", "other");
        fs::write(pki.at("a/ca.crt"), pki.bundle(trusted)).unwrap();
        a.reload().unwrap();
        let ([from_b, _], [_, to_b]) = (connection(&a, &b).await, connection(&b, &a).await);
        let ([from_c, _], [_, to_d]) = (connection(&a, &c).await, connection(&d, &a).await);
        let mut lists = String::new();
        // Each new list is appended to the earlier ones, which must not hide it.
        let mut open_after_list_of = |issuer: &str| {
            lists += &pki.list(issuer, DAY);
            fs::write(pki.at("a/revoked.pem"), &lists).unwrap();
            assert!(a.reload().unwrap());
            [&from_b, &to_b, &from_c, &to_d].map(is_open)
        };
        assert_eq!(open_after_list_of("issuing"), [true; 4]);
        pki.revoke("c", "issuing");
        assert_eq!(open_after_list_of("issuing"), [true, true, false, true]);
        pki.revoke("other", "root");
        assert_eq!(open_after_list_of("root"), [true, true, false, false]);
        meet(&a, &d, Some("a")).await.unwrap_err();
        // The node applies the list although its own certificate is affected, but the check fails.
        pki.revoke("issuing", "root");
        assert_eq!(open_after_list_of("root"), [false; 4]);
        let error = Tls::load_listener(&pki.at("a"), "a", TrustDomain::Peers).unwrap_err().to_string();
        assert!(error.contains("is revoked in"), "{error}");
    }
}

#[tokio::test]
async fn connection_is_closed_when_any_certificate_in_its_chain_expires() {
    let pki = Pki::new(EC_PKCS8);
    pki.issue("short", "root", CA, DAY);
    let (a, b, c) = (peer(&pki, "a", "issuing"), peer(&pki, "b", "short"), peer(&pki, "c", "issuing"));
    let ([from_b, _], [from_c, _]) = (connection(&a, &b).await, connection(&a, &c).await);
    for (seconds, expected) in [(DAY, [true, true]), (DAY + 1, [false, true]), (YEAR + 1, [false, false])] {
        a.verify_connections(pki.time(seconds), pki.time(seconds));
        assert_eq!([&from_b, &from_c].map(is_open), expected, "after {seconds} s");
    }
}

#[test]
fn expiry_of_an_intermediate_reaches_metrics_notices_and_readiness() {
    let pki = Pki::new(EC_PKCS8);
    pki.issue("short", "issuing", CA, 20 * DAY);
    pki.issue("a", "short", &node("a"), YEAR);
    for (chain, trusted) in [
        (&["a", "short", "issuing"][..], &["root"][..]),
        (&["a", "root", "issuing", "short"], &["root"]),
        (&["a"], &["short", "issuing", "root"]),
    ] {
        let (a, metrics) = (listener(&pki.directory("a", chain, trusted), "a"), Metrics::new());
        assert!(authority::list(&pki.at("a")).unwrap().iter().any(|one| one.ends == pki.time(20 * DAY)));
        a.remind(&mut Reminder::default(), TrustDomain::Peers, &metrics);
        let labels = ListenerLabels { listener: "peers" };
        assert_eq!(metrics.authority_expires_seconds.get_or_create(&labels).get(), pki.time(20 * DAY));
        assert_eq!(metrics.certificate_expires_seconds.get_or_create(&labels).get(), pki.time(YEAR));
        let [Notice::Soon(soon)] = &a.expiries().notices(TrustDomain::Peers, pki.time(0))[..] else {
            panic!("{:?}", a.expiries());
        };
        assert!(soon.contains("intermediate CA \"CN=short\"") && soon.contains("in 20 days"), "{soon}");
        a.check_expiry("peer_tls", pki.time(20 * DAY - 1)).unwrap();
        let expired = a.check_expiry("peer_tls", pki.time(20 * DAY)).unwrap_err();
        assert!(expired.contains("\"CN=short\" of the certificate in peer_tls has expired"), "{expired}");
        let all = a.expiries().notices(TrustDomain::Peers, pki.time(4000 * DAY));
        assert!(all.len() == 4 && !format!("{all:?}{expired}").contains("dancu certs"), "{all:?}");
    }
}

#[tokio::test]
async fn root_bundle_reports_the_root_that_is_in_use() {
    let pki = Pki::new(EC_PKCS8);
    pki.issue("old", "old", CA, 10 * DAY);
    pki.issue("a", "old", &node("a"), 5 * DAY);
    pki.issue("b", "issuing", &node("b"), YEAR);
    let a = listener(&pki.directory("a", &["a"], &["old", "root"]), "a");
    let b = listener(&pki.directory("b", &["b", "issuing"], &["old", "root"]), "b");
    assert_eq!([&a, &b].map(|tls| tls.ends().authority), [10 * DAY, 1000 * DAY].map(|end| pki.time(end)));
    assert_eq!(b.expiries().notices(TrustDomain::Peers, pki.time(0)), []);
    let [from_a, _] = connection(&b, &a).await;
    pki.directory("b", &["b", "issuing"], &["root"]);
    assert!(b.reload().unwrap() && !is_open(&from_a));

    // A root that was renewed with the same key has two certificates.
    let before = pki.bundle(&["old"]);
    pki.issue("old", "old", CA, 2000 * DAY);
    fs::write(pki.at("a/ca.crt"), before + &pki.bundle(&["old"])).unwrap();
    assert!(a.reload().unwrap());
    assert_eq!(a.ends().authority, pki.time(2000 * DAY));
}

#[tokio::test]
async fn outdated_revocation_list_is_reported_and_still_applied() {
    let pki = Pki::new(EC_PKCS8);
    let [a, b, c] = ["a", "b", "c"].map(|name| peer(&pki, name, "issuing"));
    pki.revoke("c", "issuing");
    let (outdated, metrics) = (pki.list("issuing", -DAY), Metrics::new());
    let report = |lists: &str| {
        fs::write(pki.at("a/revoked.pem"), lists).unwrap();
        assert!(a.reload().unwrap());
        a.remind(&mut Reminder::default(), TrustDomain::Peers, &metrics);
        let metric = metrics.revocation_list_expires_seconds.get(&ListenerLabels { listener: "peers" });
        (metric.map(|gauge| gauge.get()), a.expiries().notices(TrustDomain::Peers, pki.time(0)))
    };
    let (metric, notices) = report(&outdated);
    assert_eq!(metric, Some(pki.time(-DAY)));
    assert!(
        matches!(&notices[..], [Notice::Ended(text)] if text.contains("list of \"CN=issuing\"")),
        "{notices:?}"
    );
    a.check_expiry("peer_tls", pki.time(0)).unwrap();
    meet(&a, &b, Some("a")).await.unwrap();
    meet(&a, &c, Some("a")).await.unwrap_err();
    assert_eq!(report(&(outdated + &pki.list("issuing", DAY))), (Some(pki.time(DAY)), Vec::new()));
}

/// The value of the metric about unusable files.
fn unusable_metric(tls: &Tls) -> u64 {
    let metrics = Metrics::new();
    tls.remind(&mut Reminder::default(), TrustDomain::Peers, &metrics);
    metrics.certificate_files_unusable.get_or_create(&ListenerLabels { listener: "peers" }).get()
}

#[tokio::test]
async fn reload_never_loses_the_list_of_a_trusted_ca() {
    let pki = Pki::new(EC_PKCS8);
    let [a, c] = ["a", "c"].map(|name| peer(&pki, name, "issuing"));
    pki.revoke("c", "issuing");
    let (root, issuing, file) = (pki.list("root", DAY), pki.list("issuing", DAY), pki.at("a/revoked.pem"));
    pki.openssl("crl -in list -outform DER -out list.der");
    fs::write(&file, format!("A comment\r\n{root}{issuing}")).unwrap();
    assert!(a.reload().unwrap());
    for (content, words) in [
        (Vec::new(), "it is empty"),
        (b" \n".to_vec(), "it is empty"),
        ([root.clone().into_bytes(), fs::read(pki.at("list.der")).unwrap()].concat(), "binary data"),
        (format!("{}{issuing}", root.trim_end()).into_bytes(), "a line of its own"),
    ] {
        fs::write(&file, content).unwrap();
        let error = a.reload().unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
        assert_refused(&pki, TrustDomain::Peers, &[words]);
    }
    fs::write(&file, root).unwrap();
    assert!(a.reload().unwrap_err().to_string().contains("list of \"CN=issuing\" is missing"));
    fs::remove_file(&file).unwrap();
    assert!(a.reload().unwrap_err().to_string().contains("is missing"));
    symlink("nowhere", &file).unwrap();
    assert!(a.reload().unwrap_err().to_string().contains("a link to a missing file"));
    assert_refused(&pki, TrustDomain::Peers, &["a link to a missing file"]);
    meet(&a, &c, Some("a")).await.unwrap_err();
}

#[test]
fn list_of_a_replaced_ca_is_dropped_only_with_that_ca() {
    let (folder, issuer) = certified(&["a", "b"]);
    issuer.revoke(&Principal::node("b")).unwrap();
    let (a, file) = (listener(&at(&folder, "a"), "a"), at(&folder, "a").join("authority.pem"));
    let run = |step| Authority::replace(folder.path(), TrustDomain::Peers, step, (1000, 10)).unwrap();
    for step in [authority::Step::Announce, authority::Step::Switch] {
        run(step);
        assert!(a.reload().unwrap());
    }
    let both = fs::read(&file).unwrap();
    run(authority::Step::Finish);
    let new = fs::read(&file).unwrap();
    fs::write(&file, both).unwrap();
    assert!(a.reload().unwrap_err().to_string().contains("is missing"));
    fs::write(&file, new).unwrap();
    assert!(a.reload().unwrap());
}

#[test]
fn rejected_files_are_reported_once_they_outlast_a_copy() {
    let (pki, grace) = (Pki::new(EC_PKCS8), rejection::GRACE_SECONDS);
    let a = peer(&pki, "a", "issuing");
    for (name, content) in [("ca.crt", Some("nothing")), ("tls.crt", Some("")), ("tls.key", None)] {
        let file = pki.at("a").join(name);
        let good = fs::read(&file).unwrap();
        content.map_or_else(|| fs::remove_file(&file), |content| fs::write(&file, content)).unwrap();
        for (now, expected) in [(0, false), (grace - 1, false), (grace, true), (grace + 1, true)] {
            let _ = a.reload_at(now);
            assert_eq!(a.rejected_files().map(|why| why.contains(name)), expected.then_some(true), "{name}");
            assert_eq!(unusable_metric(&a), u64::from(expected), "{name}");
        }
        fs::write(&file, good).unwrap();
        a.reload().unwrap();
        assert_eq!((a.rejected_files(), unusable_metric(&a)), (None, 0));
    }
}

#[test]
fn own_certificate_that_others_reject_is_reported_until_it_is_replaced() {
    let pki = Pki::new(EC_PKCS8);
    let a = peer(&pki, "a", "issuing");
    let problem = || {
        assert!(a.reload().unwrap());
        assert_eq!(unusable_metric(&a), u64::from(a.problem().is_some()));
        a.problem()
    };
    pki.issue("other", "other", CA, YEAR);
    pki.directory("a", &["a", "issuing"], &["other"]);
    assert!(problem().unwrap().contains("its chain lacks"));
    pki.directory("a", &["a", "issuing"], &["root"]);
    pki.revoke("a", "issuing");
    fs::write(pki.at("a/revoked.pem"), pki.list("issuing", DAY)).unwrap();
    assert!(problem().unwrap().contains("is revoked in"));
    peer(&pki, "a", "issuing");
    assert_eq!(problem(), None);
}

#[tokio::test]
async fn node_starts_and_renews_with_a_flawed_list_that_the_check_refuses() {
    let pki = Pki::new(EC_PKCS8);
    let (b, file) = (peer(&pki, "b", "issuing"), pki.at("a/revoked.pem"));
    for (content, words) in [
        (Some(""), "it is empty"),
        (Some("# none"), "no revocation list"),
        (Some("\u{1}"), "binary"),
        (None, "link"),
    ] {
        peer(&pki, "a", "issuing");
        content.map_or_else(|| symlink("missing", &file), |content| fs::write(&file, content)).unwrap();
        assert_refused(&pki, TrustDomain::Peers, &[words]);
        Tls::load(&pki.at("a"), None).unwrap();
        let a = Arc::new(Tls::start_listener(&pki.at("a"), "a", TrustDomain::Peers).unwrap());
        meet(&a, &b, Some("a")).await.unwrap();

        pki.issue("a", "issuing", &node("a"), 2 * YEAR);
        let renewed = pki.directory("renewed", &["a", "issuing"], &["root"]);
        for name in ["tls.crt", "tls.key"] {
            fs::copy(renewed.join(name), pki.at("a").join(name)).unwrap();
        }
        assert_eq!((a.reload().unwrap(), a.expires()), (true, pki.time(2 * YEAR)), "{words}");
        fs::remove_file(&file).unwrap();
    }
}

#[test]
fn node_starts_with_a_flawed_certificate_unless_it_has_expired() {
    let (pki, good) = (Pki::new(EC_PKCS8), node("a"));
    let start = || Tls::start_listener(&pki.at("a"), "a", TrustDomain::Clients);
    let assert_only_reported = |words: &str| {
        assert_refused(&pki, TrustDomain::Clients, &[words]);
        assert!(start().unwrap().problem().unwrap().contains(words), "{words}");
    };
    pki.issue("a", "issuing", &good.replace("digitalSignature", "keyAgreement"), YEAR);
    pki.directory("a", &["a", "issuing"], &["root"]);
    assert_only_reported("digitalSignature");
    pki.issue("a", "issuing", &good, YEAR);
    pki.directory("a", &["a"], &["root"]);
    assert_only_reported("its chain lacks");
    pki.directory("a", &["a", "issuing"], &["root"]);
    pki.revoke("a", "issuing");
    fs::write(pki.at("a/revoked.pem"), pki.list("issuing", DAY)).unwrap();
    assert_only_reported("is revoked in");
    pki.issue("a", "root", &good, -DAY);
    pki.directory("a", &["a"], &["root"]);
    assert!(start().unwrap_err().to_string().contains("expired on"));
}

/// Asserts that the node `a` refuses its directory with an error that has all these words.
fn assert_refused(pki: &Pki, listener: TrustDomain, words: &[&str]) {
    let error = Tls::load_listener(&pki.at("a"), "a", listener).unwrap_err().to_string();
    assert!(words.iter().all(|word| error.contains(word)), "{words:?}: {error}");
    assert!(!error.contains("dancu certs"), "{error}");
}

#[test]
fn error_names_everything_that_a_certificate_lacks() {
    use TrustDomain::{Clients, Peers};
    let (pki, good) = (Pki::new(EC_PKCS8), node("a"));
    let urn_only = "subjectAltName=URI:urn:dancu:node:a";
    for (extensions, listener, words) in [
        (urn_only, Peers, &["name peers.dancu", "name a.peers.dancu"][..]),
        (urn_only, Clients, &["a DNS name or IP address"]),
        (&good.replace(",DNS:localhost", ""), Clients, &["a DNS name or IP address"]),
        ("subjectAltName=DNS:a.example", Peers, &["URI urn:dancu:node:a", "a.peers.dancu"]),
        (&good.replace("URI:", "URI:urn:dancu:agency:G01,URI:"), Peers, &["a single URI"]),
        (&node("b"), Peers, &["certificate of node b", "urn:dancu:node:a"]),
        (&good.replace(",clientAuth", ""), Peers, &["clientAuth in extendedKeyUsage"]),
        (&good.replace("serverAuth,", ""), Clients, &["serverAuth in extendedKeyUsage"]),
        (&good.replace("digitalSignature", "keyAgreement"), Peers, &["digitalSignature in keyUsage"]),
        (&format!("{good}\nbasicConstraints=CA:TRUE"), Peers, &["is a CA"]),
    ] {
        pki.issue("a", "issuing", extensions, YEAR);
        pki.directory("a", &["a", "issuing"], &["root"]);
        assert_refused(&pki, listener, words);
    }
    pki.issue("a", "issuing", &good.replace("a.peers", "*.peers"), YEAR);
    listener(&pki.directory("a", &["a", "issuing"], &["root"]), "a");
    pki.issue("G01", "issuing", &agency("G01").replace("clientAuth", "serverAuth"), YEAR);
    let error = Tls::load(&pki.directory("G01", &["G01"], &["root"]), None).unwrap_err().to_string();
    assert!(error.contains("lacks clientAuth"), "{error}");
}

#[test]
fn error_names_what_is_wrong_with_a_chain() {
    use TrustDomain::{Clients, Peers};
    let pki = Pki::new(RSA_PKCS8);
    pki.issue("other", "other", CA, YEAR);
    pki.issue("a", "issuing", &node("a"), YEAR);
    for (chain, trusted, listener, words) in [
        (&["a"][..], "root", Peers, "lacks the certificate of the CA \"CN=issuing\""),
        (&["a"], "root", Clients, "lacks the certificate of the CA \"CN=issuing\""),
        (&["a", "issuing"], "other", Clients, "lacks the certificate of the CA \"CN=root\""),
        (&["a", "issuing", "root"], "other", Peers, "ends at the root CA \"CN=root\""),
        (&["issuing", "a"], "root", Peers, "must start with"),
    ] {
        pki.directory("a", chain, &[trusted]);
        assert_refused(&pki, listener, &["tls.crt", words]);
    }
    // Clients may trust another root than the one that issues their own certificates.
    Tls::load_listener(&pki.directory("a", &["a", "issuing", "root"], &["other"]), "a", Clients).unwrap();
    let year = pki.period(-DAY, YEAR);
    for (extensions, options, words) in [
        (CA, &pki.period(-2 * DAY, -DAY), "the CA \"CN=issuing\" in its chain expired on"),
        (CA, &pki.period(DAY, YEAR), "is not valid before"),
        (CA, &format!("{year} -md sha1"), "SHA-1"),
        ("keyUsage=keyCertSign", &year, "lacks CA:TRUE"),
        (&format!("{CA}\nextendedKeyUsage=serverAuth"), &year, "does not allow client authentication"),
    ] {
        pki.issue_with("issuing", "root", extensions, options);
        pki.directory("a", &["a", "issuing"], &["root"]);
        assert_refused(&pki, Peers, &[words]);
    }
    pki.issue("a", "root", &node("a"), -DAY);
    pki.directory("a", &["a"], &["root"]);
    assert_refused(&pki, Peers, &["the certificate expired on", "your CA"]);
}

#[test]
fn error_names_what_is_wrong_with_a_key_or_a_revocation_list() {
    let (pki, namesake) = (Pki::new(EC_PKCS8), Pki::new(EC_PKCS8));
    peer(&pki, "a", "issuing");
    fs::write(pki.at("foreign.crl"), namesake.list("issuing", DAY)).unwrap();
    fs::write(pki.at("v1.cnf"), "[ca]\ndefault_ca=this\n[this]\ndatabase=root.index\ndefault_md=sha256\n")
        .unwrap();
    for (command, file, words) in [
        ("pkey -in root.key", "tls.key", "is not the key of the first certificate"),
        ("pkey -in a.key -aes128 -passout pass:secret", "tls.key", "passphrase"),
        ("pkey -in a.key -traditional -aes128 -passout pass:secret", "tls.key", "passphrase"),
        ("pkey -in a.key -outform DER", "tls.key", "no private key in PEM"),
        ("ecparam -genkey -name secp521r1", "tls.key", "must be ECDSA P-256"),
        ("crl -in foreign.crl -outform DER", "revoked.pem", "Convert a DER file"),
        ("crl -in foreign.crl", "revoked.pem", "did not sign it"),
        ("ca -config v1.cnf -cert root.crt -keyfile root.key -gencrl -crldays 1", "revoked.pem", "version 1"),
    ] {
        pki.directory("a", &["a", "issuing"], &["root"]);
        pki.openssl(&format!("{command} -out a/{file}"));
        assert_refused(&pki, TrustDomain::Peers, &[&format!("{file} cannot be used"), words]);
    }
    fs::remove_file(pki.at("a/ca.crt")).unwrap();
    assert_refused(&pki, TrustDomain::Peers, &["a/ca.crt cannot be used"]);
}

#[tokio::test]
async fn renewed_certificate_without_its_intermediate_does_not_replace_a_working_one() {
    let pki = Pki::new(EC_PKCS8);
    let a = peer(&pki, "a", "issuing");
    pki.issue("a", "issuing", &node("a"), 2 * YEAR);
    pki.directory("a", &["a"], &["root"]);
    assert!(a.reload().unwrap_err().to_string().contains("append its certificate"));
    assert_eq!((a.reload().unwrap(), a.expires()), (false, pki.time(YEAR)));
    meet(&a, &a, Some("a")).await.unwrap();
    pki.directory("a", &["a", "issuing"], &["root"]);
    assert_eq!((a.reload().unwrap(), a.expires()), (true, pki.time(2 * YEAR)));
}

#[tokio::test]
async fn refused_connection_is_explained_without_blaming_the_port() {
    use TrustDomain::{Clients, Peers};
    let pki = Pki::new(EC_PKCS8);
    let a = peer(&pki, "a", "issuing");
    pki.issue("b", "issuing", "subjectAltName=URI:urn:dancu:node:b", YEAR);
    pki.issue("G01", "issuing", &agency("G01"), YEAR);
    // Earlier releases started with such certificates.
    let unchecked = |chain: &[&str]| Tls::load(&pki.directory("unchecked", chain, &["root"]), None).unwrap();
    let (whole, alone) = (unchecked(&["G01", "issuing"]), unchecked(&["G01"]));
    for (chain, client, circle, name, words) in [
        (&["b", "issuing"][..], &*a, Peers, "peers.dancu", "lacks the DNS name peers.dancu"),
        (&["a", "issuing"], &whole, Clients, "a.example", "its certificate is for localhost:"),
        (&["a"], &whole, Clients, "localhost", "does not present its intermediate CA"),
        (&["a", "issuing"], &alone, Clients, "localhost", "append that CA's certificate"),
    ] {
        let told = refusal(unchecked(chain), client, circle, name).await;
        assert!(told.contains(words) && !told.contains("dancu certs"), "{told}");
    }
}
