//! Tests that a running node does not go back to an older revocation list.

use super::openssl::{DAY, EC_PKCS8, Pki, node};
use super::*;

fn listener(folder: &Path) -> Arc<Tls> {
    Arc::new(Tls::load_listener(folder, "a", TrustDomain::Peers).unwrap())
}

fn reload(tls: &Tls, lists: &str) -> Result<bool, TlsError> {
    fs::write(tls.folder.join(files::REVOKED), lists).unwrap();
    tls.reload_at(0)
}

fn assert_rejected(tls: &Tls, lists: &str) {
    let error = reload(tls, lists).unwrap_err().to_string();
    assert!(error.contains("revoked.pem") && error.contains("not newer than the one in use"), "{error}");
}

#[tokio::test]
async fn only_a_newer_list_readmits_a_certificate() {
    let pki = Pki::new(EC_PKCS8);
    let [a, b] = ["a", "b"].map(|name| {
        pki.issue(name, "issuing", &node(name), DAY);
        pki.directory(name, &[name, "issuing"], &["root"])
    });
    let (a, b) = (listener(&a), Arc::new(Tls::load(&b, None).unwrap()));
    let (older, unrevoked) = (pki.list("issuing", DAY), fs::read(pki.at("issuing.index")).unwrap());
    pki.revoke("b", "issuing");
    let newer = pki.list("issuing", DAY);
    assert!(reload(&a, &(pki.list("root", DAY) + &newer)).unwrap());

    // A newer list of another CA does not make up for it.
    let root = pki.list("root", DAY);
    assert_rejected(&a, &format!("{root}{older}"));
    assert!(!a.reload_at(rejection::GRACE_SECONDS).unwrap());
    assert!(a.rejected_files().unwrap().contains("CN=issuing"));
    meet(&a, &b, Some("a")).await.unwrap_err();
    assert!(reload(&a, &format!("{root}{older}{newer}")).unwrap());
    assert_eq!(a.rejected_files(), None);
    meet(&a, &b, Some("a")).await.unwrap_err();

    fs::write(pki.at("issuing.index"), unrevoked).unwrap();
    assert!(reload(&a, &(root + &pki.list("issuing", DAY))).unwrap());
    meet(&a, &b, Some("a")).await.unwrap();
}

#[tokio::test]
async fn lists_with_the_same_number_and_time_are_ordered_by_their_entries() {
    let pki = Pki::new(EC_PKCS8);
    let [a, b] = ["a", "b"].map(|name| {
        pki.issue(name, "issuing", &node(name), DAY);
        pki.directory(name, &[name, "issuing"], &["root"])
    });
    let (a, b) = (listener(&a), Arc::new(Tls::load(&b, None).unwrap()));
    let older = pki.list("issuing", DAY);
    pki.revoke("b", "issuing");
    fs::write(pki.at("issuing.number"), "01\n").unwrap();
    let newer = pki.list("issuing", DAY);
    assert!(reload(&a, &older).unwrap() && reload(&a, &newer).unwrap());
    assert_rejected(&a, &older);
    assert!(reload(&a, &(older + &newer)).unwrap());
    meet(&a, &b, Some("a")).await.unwrap_err();
}

#[test]
fn older_list_is_rejected_during_a_rotation() {
    let (folder, _) = certified(&["a", "b", "c", "d"]);
    let a = listener(&at(&folder, "a"));
    let revoke = |name: &str| {
        Authority::open(folder.path(), TrustDomain::Peers).unwrap().revoke(&Principal::node(name)).unwrap();
        assert!(a.reload().unwrap());
        fs::read_to_string(a.folder.join(files::REVOKED)).unwrap()
    };
    let run = |step| Authority::replace(folder.path(), TrustDomain::Peers, step, (1000, 10)).unwrap();
    revoke("b");
    run(authority::Step::Announce);
    run(authority::Step::Switch);
    let older = revoke("c");
    revoke("d");
    assert_rejected(&a, &older);
    run(authority::Step::Finish);
    assert!(a.reload().unwrap());
    assert_rejected(&a, &older);
}

#[test]
fn list_of_the_other_listener_is_a_flaw() {
    let (folder, _) = certified(&["a"]);
    let (clients, running) =
        (Authority::init(folder.path(), TrustDomain::Clients, 1000).unwrap(), listener(&at(&folder, "a")));
    clients.issue(&Principal::agency("A"), &[], 10).unwrap();
    clients.revoke(&Principal::agency("A")).unwrap();
    let wrong = fs::read_to_string(folder.path().join("clients/revoked.pem")).unwrap();
    let error = reload(&running, &wrong).unwrap_err().to_string();
    assert!(error.contains("revokes nothing here"), "{error}");
}

#[test]
fn each_list_has_a_later_next_update() {
    let (_folder, authority) = certified(&["a", "b", "c"]);
    let updates = ["a", "b", "c"].map(|name| {
        authority.revoke(&Principal::node(name)).unwrap();
        authority.revocation_lists().unwrap()[0].ends
    });
    assert!(updates.is_sorted_by(|one, next| one < next), "{updates:?}");
}
