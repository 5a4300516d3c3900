//! Tests the names, expiry and rotation of CAs. Also tests certificate signing requests, which let a node or client get a
//! certificate without sharing its private key.

use std::cell::Cell;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair, KeyUsagePurpose};

use super::*;
use crate::tls::tests::{at as node, load, meet, meet_in};
use crate::tls::{Right, Tls};

/// A CA as created by older releases, which gave all CAs the same name.
fn old_style(root: &Path) -> Authority {
    let mut params = CertificateParams::new(Vec::<String>::new()).unwrap();
    params.distinguished_name.push(DnType::CommonName, "dancu authority of peers");
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let key = KeyPair::generate().unwrap();
    let folder = root.join("peers");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(AUTHORITY_KEY), key.serialize_pem()).unwrap();
    fs::write(folder.join(AUTHORITY), params.self_signed(&key).unwrap().pem()).unwrap();
    Authority::open(root, TrustDomain::Peers).unwrap()
}

fn new_style(root: &Path) -> Authority {
    Authority::init(root, TrustDomain::Peers, 1000).unwrap()
}

/// Otherwise a power failure could undo a revocation that `dancu certs revoke` has reported.
#[test]
fn every_change_is_durable_on_return() {
    let root = tempfile::tempdir().unwrap();
    let durable = |what: &str, change: &dyn Fn()| {
        assert_eq!(dancu_files::testing::unsynced_by(root.path(), change), [].into(), "{what}");
    };
    let open = || Authority::open(root.path(), TrustDomain::Peers).unwrap();
    durable("init", &|| drop(new_style(root.path())));
    for name in ["kept", "revoked"] {
        durable("issue", &|| drop(open().issue(&Principal::node(name), &[], 10).unwrap()));
    }
    durable("renew", &|| drop(open().renew(100, 10).unwrap()));
    durable("revoke", &|| open().revoke(&Principal::node("revoked")).unwrap());
    durable("issue again", &|| drop(open().issue(&Principal::node("revoked"), &[], 10).unwrap()));
    for step in [Step::Announce, Step::Switch, Step::Finish] {
        durable("replace", &|| {
            drop(Authority::replace(root.path(), TrustDomain::Peers, step, (1000, 10)).unwrap());
        });
    }
}

/// One CA's revocation list must not affect the other's certificates, although both CAs have the same name.
#[tokio::test]
async fn authorities_with_the_same_name_have_separate_revocation_lists() {
    let [ours, theirs] = [(), ()].map(|()| tempfile::tempdir().unwrap());
    let (first, second) = (old_style(ours.path()), old_style(theirs.path()));
    for name in ["central-1", "revoked"] {
        first.issue(&Principal::node(name), &[], 10).unwrap();
    }
    second.issue(&Principal::node("central-2"), &[], 10).unwrap();
    first.revoke(&Principal::node("revoked")).unwrap();
    let both = first.trusted_bundle.clone() + &second.trusted_bundle;
    for folder in [node(&ours, "central-1"), node(&ours, "revoked"), node(&theirs, "central-2")] {
        fs::write(folder.join(AUTHORITY), &both).unwrap();
        fs::copy(ours.path().join("peers/revoked.pem"), folder.join("revoked.pem")).unwrap();
    }
    let (one, two) = (load(&ours, "central-1"), load(&theirs, "central-2"));
    assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("central-2"));
    assert_eq!(meet(&two, &one, Some("central-2")).await.unwrap(), Principal::node("central-1"));
    let revoked = load(&ours, "revoked");
    meet(&one, &revoked, Some("central-1")).await.unwrap_err();
    let refused = meet(&two, &revoked, Some("central-2")).await.unwrap_err();
    assert!(refused.contains("CertificateRevoked"), "{refused}");
}

/// At every step the two nodes get their new files one after the other. A third node is revoked meanwhile.
async fn replaced_without_downtime(make: fn(&Path) -> Authority) {
    let folder = tempfile::tempdir().unwrap();
    let authority = make(folder.path());
    for name in ["central-1", "central-2", "revoked", "later"] {
        authority.issue(&Principal::node(name), &[], 10).unwrap();
    }
    authority.revoke(&Principal::node("revoked")).unwrap();
    let [one, two, revoked, later] =
        ["central-1", "central-2", "revoked", "later"].map(|name| load(&folder, name));
    let know_each_other = async || {
        assert_eq!(meet(&one, &two, Some("central-1")).await.unwrap(), Principal::node("central-2"));
        assert_eq!(meet(&two, &one, Some("central-2")).await.unwrap(), Principal::node("central-1"));
        meet(&one, &revoked, Some("central-1")).await.unwrap_err();
    };
    know_each_other().await;
    for (number, step) in [Step::Announce, Step::Switch, Step::Finish].into_iter().enumerate() {
        // Twice, as after an interrupted step.
        for _again in 0..2 {
            Authority::replace(folder.path(), TrustDomain::Peers, step, (1000, 10)).unwrap();
        }
        if step == Step::Switch {
            // The certificate in use was signed by the old CA, and the one in the directory by the new CA.
            Authority::open(folder.path(), TrustDomain::Peers)
                .unwrap()
                .revoke(&Principal::node("later"))
                .unwrap();
        }
        let nodes = if number % 2 == 0 { [&one, &two] } else { [&two, &one] };
        for node in nodes {
            assert!(node.reload().unwrap(), "{step:?} changes what a node has");
            know_each_other().await;
        }
        assert_eq!(meet(&one, &later, Some("central-1")).await.is_ok(), step == Step::Announce, "{step:?}");
    }
    assert_eq!(one.current().authorities, 1);
    meet(&one, &revoked, Some("central-1")).await.unwrap_err();
}

#[tokio::test]
async fn authority_is_replaced_without_downtime() {
    replaced_without_downtime(new_style).await;
}

#[tokio::test]
async fn authority_of_an_earlier_version_is_replaced_without_downtime() {
    replaced_without_downtime(old_style).await;
}

thread_local! {
    /// The number of file operations that succeed before this thread is interrupted.
    static OPERATIONS_LEFT: Cell<usize> = const { Cell::new(usize::MAX) };
}

/// Called before each change of a file. Once it fails, no file changes any more, as if the process had been killed.
pub(super) fn interruption(path: &Path) -> Result<()> {
    let left = OPERATIONS_LEFT.get().checked_sub(1);
    OPERATIONS_LEFT.set(left.ok_or_else(|| unusable(path)("the test interrupts here"))?);
    Ok(())
}

/// Rotates a CA, and interrupts one step after this many file operations. Returns false if the step needs no more than those.
async fn rotates_despite_interruption(interrupted: Step, operations: usize) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let (authority, names) = (new_style(folder.path()), ["central-1", "central-2", "revoked"]);
    for name in names {
        authority.issue(&Principal::node(name), &[], 10).unwrap();
    }
    authority.revoke(&Principal::node("revoked")).unwrap();
    let [one, two, revoked] = names.map(|name| load(&folder, name));
    let open = || Authority::open(folder.path(), TrustDomain::Peers).unwrap();
    for step in [Step::Announce, Step::Switch, Step::Finish] {
        let run = || Authority::replace(folder.path(), TrustDomain::Peers, step, (1000, 10));
        if step == interrupted {
            OPERATIONS_LEFT.set(operations);
            let result = run();
            OPERATIONS_LEFT.set(usize::MAX);
            let Err(error) = result else { return false };
            assert!(error.to_string().contains("the test interrupts here"), "{error}");
        }
        assert!(run().unwrap().is_some(), "{interrupted:?} after {operations}");
        assert_eq!(open().revoked_holders().unwrap().len(), 1, "{interrupted:?} after {operations}");
        for node in [&one, &two] {
            assert!(node.reload().unwrap(), "{interrupted:?} after {operations}");
            meet(&one, &two, Some("central-1")).await.unwrap();
        }
    }
    meet(&one, &revoked, Some("central-1")).await.unwrap_err();
    assert!([one, two].iter().all(|node| node.current().authorities == 1));
    assert_ne!(open().signer.pem, authority.signer.pem);
    assert_eq!(open().trusted_bundle, open().signer.pem);
    assert_eq!(replace::previous_key(&authority.folder).unwrap(), None);
    true
}

#[tokio::test]
async fn each_step_can_be_repeated_after_an_interruption_at_any_file_operation() {
    for step in [Step::Announce, Step::Switch, Step::Finish] {
        let mut operations = 0;
        while rotates_despite_interruption(step, operations).await {
            operations += 1;
        }
        assert!(operations >= 5, "{step:?} was interrupted only {operations} times");
    }
}

#[test]
fn replacement_steps_must_be_in_order() {
    let folder = tempfile::tempdir().unwrap();
    new_style(folder.path()).issue(&Principal::node("central-1"), &[], 10).unwrap();
    let step = |step| Authority::replace(folder.path(), TrustDomain::Peers, step, (1000, 10));
    assert!(step(Step::Switch).unwrap_err().to_string().contains("the first step is announce"));
    assert_eq!(step(Step::Finish).unwrap(), None);
    step(Step::Announce).unwrap();
    assert!(step(Step::Finish).unwrap_err().to_string().contains("the next step is switch"));
    assert_eq!(step(Step::Switch).unwrap().unwrap(), [Principal::node("central-1")]);
    assert!(step(Step::Announce).unwrap_err().to_string().contains("the next step is finish"));
    assert_eq!(step(Step::Finish).unwrap(), Some(Vec::new()));
}

#[test]
fn certificate_never_outlives_its_authority() {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::init(folder.path(), TrustDomain::Peers, 100).unwrap();
    let holder = Principal::node("central-1");
    let issued = authority.issue(&holder, &[], 397).unwrap();
    let ends = Tls::load(&issued, None).unwrap().ends();
    assert_eq!((ends.certificate, ends.authority), (authority.ends(), authority.ends()));
    let renewed = authority.renew(200, 397).unwrap();
    assert_eq!((renewed.holders, renewed.bound), (Vec::new(), vec![holder.clone()]));

    let folder = tempfile::tempdir().unwrap();
    let ended = Authority::init(folder.path(), TrustDomain::Peers, 0).unwrap();
    let refused = ended.issue(&holder, &[], 10).unwrap_err().to_string();
    assert!(refused.contains("expired on 20") && refused.contains("replace-authority"), "{refused}");
}

#[test]
fn each_authority_has_a_unique_name() {
    let names = [(), ()].map(|()| {
        let folder = tempfile::tempdir().unwrap();
        let authority = new_style(folder.path());
        let (_, parsed) = parse_x509_certificate(&authority.signer.certificate).unwrap();
        parsed.subject().to_string()
    });
    assert!(names[0].starts_with("CN=dancu authority of peers ") && names[0] != names[1], "{names:?}");
}

#[test]
fn certificates_are_listed_with_their_expiry() {
    let folder = tempfile::tempdir().unwrap();
    let authority = new_style(folder.path());
    let issued =
        ["central-1", "central-2"].map(|name| authority.issue(&Principal::node(name), &[], 10).unwrap());
    authority.revoke(&Principal::node("central-2")).unwrap();
    Authority::init(folder.path(), TrustDomain::Clients, 10).unwrap();
    let all = list(folder.path()).unwrap();
    let shown: Vec<_> = all.iter().map(|one| (one.holder.clone(), one.revoked)).collect();
    let [first, second] = ["central-1", "central-2"].map(|name| Some(Principal::node(name)));
    assert_eq!(shown, [(None, false), (first.clone(), false), (second, true), (None, false)]);
    assert_eq!(all[0].ends, authority.ends());
    let own = list(&issued[0]).unwrap();
    assert_eq!(own.iter().map(|one| one.holder.clone()).collect::<Vec<_>>(), [None, first]);
    assert!(list(&folder.path().join("nowhere")).unwrap_err().to_string().contains("cannot use"));
}

/// A request generated by `openssl req -newkey rsa:2048`.
const RSA_REQUEST: &str = "\
-----BEGIN CERTIFICATE REQUEST-----
MIICVDCCATwCAQAwDzENMAsGA1UEAwwEYmFuazCCASIwDQYJKoZIhvcNAQEBBQAD
ggEPADCCAQoCggEBAPIKkYDrZUZXYTT0QLgHf+4VSIvgxcYDOZqq2QHTEXc3i5bS
fRcanLFmVV3ZPB9VSFIq0BzFyTMyweCXjCbM44TNybhsTzIs4ztBjqN1OefrYAfh
6slg9mX3RwgVHSaxIYTeA5VVbjb43Z+nklxs9fgjWT3c5jx53ethaTo3Xkzx/PR/
Vg/3UgWRi7nXwF5DMo0qAfn/ydr+z/jcpDNEwOsAS6ck9FL26OjkjJcklsbfJPXV
NlWlXnZXIjjO4n3FvhPWaYRdG504ybLky2aWrQfQzBW5DT7tsBJXBY5BiRcIbDJk
wcVxRBVu/q8/F/ObZ8+lf5+C93zYb8tdzkhJVO8CAwEAAaAAMA0GCSqGSIb3DQEB
CwUAA4IBAQCT6572wTyfTUqKJ9srcovXR6lWJC/jheATs1qWQx9KZjjiewnU1kX0
tuR3qXjbMFshMMiKxnz5DQ1Yq5HDmiU1AVSZbazN2RwdT9lT4jCPUbJSKQKAyAWS
QJQA16jRmvCpgHORwkf8R8PDg0OxHSscis12P0kj9bXKcx++g0bZIhelLqu8mhBP
zEy7qbutAB7I8Emd1VyP/kM4voNlFY0eg+KCEbBts7gjm6uW2bM1jWw+m7f5HVTf
3LzxWdXneUWmfrEPHSSDzDlqZ/OZcs0VcnJZgaT+OYQIj9m1hR8XrztsKqgrj6uv
irtFpNdiJ5sdgfe9sm7P2TxJOwu3Pe8z
-----END CERTIFICATE REQUEST-----
";

/// A request with a key of 1024 bits.
const WEAK_REQUEST: &str = "\
-----BEGIN CERTIFICATE REQUEST-----
MIIBTjCBuAIBADAPMQ0wCwYDVQQDDARiYW5rMIGfMA0GCSqGSIb3DQEBAQUAA4GN
ADCBiQKBgQDJt6DvSJCnf7/rE/eEukCNu0QWYpupwzBiNyHTUXydLQvaUVOiTGtF
AFdDULVWMdR/3gjix/Gwt6vMglFNREMMoV5CXyE89ij//JonUX9YVVnNPd3FFiML
48dzy6MiByy/2J1pJ1vim4n//id1p0gAFR0lkUsik+s2+TZdoSCtGwIDAQABoAAw
DQYJKoZIhvcNAQELBQADgYEAhPGoLoc3cJOgZ2CCDh4aVJA0OzZLzEgDmT4eZn0Q
Vy/nXHUhUml8wBlVL7/HGjomaLWsc684gr4tFRFaoFljSyN71Ln4q36RTKud3I+j
BNXOkEKYhcm7+48oJKQh0ePGw5o2kf8981I53s2qmBiJAz8goNTkGYNw8vhQrSpT
8uk=
-----END CERTIFICATE REQUEST-----
";

#[tokio::test]
async fn agency_keeps_the_key_of_its_request() {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::init(folder.path(), TrustDomain::Clients, 1000).unwrap();
    let (bank, request) = (Principal::agency("bank"), folder.path().join("bank.csr"));
    let key = KeyPair::generate().unwrap();
    let mut asked = CertificateParams::new(vec!["anything.example".to_owned()]).unwrap();
    asked.distinguished_name.push(DnType::CommonName, "urn:dancu:operator:admin:eve");
    fs::write(&request, asked.serialize_request(&key).unwrap().pem().unwrap()).unwrap();
    // The subject's earlier key, generated here, must be deleted.
    authority.issue(&bank, &[], 10).unwrap();
    let issued = authority.sign_request(&bank, &request, 10).unwrap();
    assert!(!issued.join(KEY).exists());
    fs::write(folder.path().join("bank.key"), key.serialize_pem()).unwrap();

    let central = Principal::node("central-1");
    let hosts = ["localhost".to_owned()];
    let server = authority.issue(&central, &hosts, 100).unwrap();
    let server = std::sync::Arc::new(Tls::load(&server, Some(&central)).unwrap());
    for _ in 0..2 {
        // The bank's files are the issued directory plus its own key.
        let own = tempfile::tempdir().unwrap();
        for name in [AUTHORITY, CERTIFICATE] {
            fs::copy(issued.join(name), own.path().join(name)).unwrap();
        }
        fs::copy(folder.path().join("bank.key"), own.path().join(KEY)).unwrap();
        let client = std::sync::Arc::new(Tls::load(own.path(), None).unwrap());
        assert_eq!(meet_in(TrustDomain::Clients, &server, &client, "localhost").await.unwrap(), bank);
        // The renewed certificate uses the same key.
        assert_eq!(authority.renew(40, 30).unwrap().holders.len(), 1);
    }
}

#[test]
fn invalid_request_is_refused_with_the_reason() {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::init(folder.path(), TrustDomain::Clients, 1000).unwrap();
    let request = folder.path().join("request");
    let holder = Principal::operator("hoa", Right::Observe);
    let sign = |text: &str| {
        fs::write(&request, text).unwrap();
        authority.sign_request(&holder, &request, 10).map_err(|error| error.to_string())
    };
    sign(RSA_REQUEST).unwrap();
    for (text, why) in [
        ("", "no signing request in PEM"),
        (authority.trusted_bundle.as_str(), "not a signing request (PKCS #10)"),
        (WEAK_REQUEST, "fewer than 2048 bits"),
        // One flipped bit in the name.
        (
            RSA_REQUEST.replacen("AwwEYmFuazCC", "AwwEdGFuazCC", 1).as_str(),
            "its signature does not match its key",
        ),
    ] {
        let refused = sign(text).unwrap_err();
        assert!(refused.contains(why), "{refused}");
    }
}

#[test]
fn officer_is_renewed_and_revoked_alone() {
    let root = tempfile::tempdir().unwrap();
    let authority = Authority::init(root.path(), TrustDomain::Clients, 100).unwrap();
    let officer = Principal::officer;
    let revoked = officer("G1", "HĐ/7", "Trần Thị Bình");
    let others =
        [Principal::agency("G1"), officer("G1", "HĐ/70", "Trần Thị Bình"), officer("G2", "HĐ/7", "")];
    for holder in others.iter().chain([&revoked]) {
        authority.issue(holder, &[], 1).unwrap();
    }
    let renewed = authority.renew(2, 30).unwrap().holders;
    assert!(renewed.len() == 4 && renewed.contains(&revoked), "{renewed:?}");
    authority.revoke(&officer("G1", "HĐ/7", "")).unwrap();
    let listed = list(root.path()).unwrap();
    assert_eq!(listed.len(), 5);
    let listed: Vec<_> = listed.into_iter().filter(|it| it.revoked).map(|it| it.holder).collect();
    assert_eq!(listed, [Some(revoked)]);
}

#[test]
fn revoked_holders_survive_renewals_and_rotations_until_they_are_issued_anew() {
    let root = tempfile::tempdir().unwrap();
    let authority = Authority::init(root.path(), TrustDomain::Clients, 1000).unwrap();
    let open = || Authority::open(root.path(), TrustDomain::Clients).unwrap();
    let (valid, request) = (Principal::agency("G1"), root.path().join("request"));
    let revoked = [
        Principal::agency("bank"),
        Principal::node("central-1"),
        Principal::officer("G1", "7", "Bình"),
        Principal::operator("hoa", Right::Administer),
    ];
    for holder in revoked.iter().chain([&valid]) {
        authority.issue(holder, &[], 10).unwrap();
    }
    fs::write(&request, RSA_REQUEST).unwrap();
    authority.sign_request(&revoked[0], &request, 10).unwrap();
    for holder in &revoked {
        authority.revoke(holder).unwrap();
    }
    let listed = || list(root.path()).unwrap().into_iter().filter(|one| one.revoked).collect::<Vec<_>>();
    let before = listed();
    assert_eq!(before.iter().filter_map(|one| one.holder.clone()).collect::<Vec<_>>(), revoked);
    for step in [Step::Announce, Step::Switch, Step::Finish].repeat(2) {
        let reissued = Authority::replace(root.path(), TrustDomain::Clients, step, (1000, 20)).unwrap();
        assert_eq!(reissued.unwrap().len(), usize::from(step == Step::Switch), "{step:?}");
        assert_eq!(open().renew(500, 30).unwrap().holders, std::slice::from_ref(&valid), "{step:?}");
        assert_eq!(listed(), before, "{step:?}");
        assert_eq!(open().revoked_holders().unwrap(), before, "{step:?}");
    }
    open().issue(&revoked[3], &[], 10).unwrap();
    assert_eq!(listed(), before[..3]);
    assert_eq!(open().renew(500, 30).unwrap().holders, [valid, revoked[3].clone()]);
}
