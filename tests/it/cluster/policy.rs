//! Tests changes to what agencies may do: their permissions, people's consents, and the budgets that limit their requests. A
//! change must apply at every node as soon as it is acknowledged, and must survive restarts and snapshots.

use std::time::Duration;

use dancu::client::{Client, ClientError, ClientOptions};
use dancu::config::Role;
use dancu::proto::registry::verification_client::VerificationClient;
use dancu::proto::registry::{
    AccessPolicy, AccessRecord, Agency, Attribute, ConsentRecord, CreatePerson, ErrorReason, ExplainRequest,
    LegalBasis, LiftGuessesRequest, MatchStrength, Person, PersonField, QueryAccessesRequest, ReadOptions,
    RequestContext, Subject, SuspendAgencyRequest, VerifyHouseholdRequest, VerifyPermission, VerifyRequest,
};
use dancu_harness::command::run;
use dancu_harness::people::{citizen, personal_id};
use dancu_harness::{AGENCY, Cluster, TIMEOUT, api, eventually, options};
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

use crate::cluster::permissions::{certificate, claim, client, policy, verifies};

/// The reason of an error; UNSPECIFIED if there was none.
pub fn refused<T>(answer: Result<T, ClientError>) -> ErrorReason {
    answer.err().map_or(ErrorReason::Unspecified, |error| error.reason())
}

pub async fn create(cluster: &Cluster, person: Person) -> u64 {
    let registrar = cluster.only(0);
    let create = CreatePerson { person: Some(person), accept_existing: false };
    registrar.create(registrar.context(), create).await.unwrap().written.unwrap().person_uid
}

async fn bank(cluster: &Cluster, agency: Agency) {
    let operator = cluster.only(0);
    let verify = verifies(&[
        (Attribute::FullName, MatchStrength::Canonical),
        (Attribute::PersonalId, MatchStrength::Canonical),
    ]);
    let kyc = AccessPolicy { verify, read: vec![PersonField::BirthName.into()], ..policy("kyc", "kyc") };
    operator.put_policy(kyc).await.unwrap();
    let agency = Agency { agency_id: "BANK".into(), policies: vec!["kyc".into()], ..agency };
    operator.put_agency(agency).await.unwrap();
}

pub async fn says(client: &Client, uid: u64, name: &str) -> Result<bool, ClientError> {
    client.verify(named(uid, name), ReadOptions::default()).await.map(|answer| answer.all_match)
}

fn named(uid: u64, name: &str) -> Subject {
    Subject {
        key: Some(api::by_uid(uid)),
        claims: vec![claim(Attribute::FullName, name)],
        ..Subject::default()
    }
}

/// The name that all people in these tests have.
pub const NAME: &str = "Nguyễn Quỳnh Thúy";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_failed_verifications_count_at_every_node() {
    let cluster = Cluster::start(3, 1).await;
    let (uid, other) = (create(&cluster, citizen(1)).await, create(&cluster, citizen(2)).await);
    bank(&cluster, Agency { guesses_per_person: 4, ..Agency::default() }).await;
    let banks: Vec<Client> = (0..4).map(|node| client(&cluster, node, "BANK", "kyc")).collect();
    for (node, bank) in banks.iter().enumerate() {
        assert!(says(bank, uid, NAME).await.unwrap(), "what is right costs nothing");
        assert!(!says(bank, uid, &format!("Nguyễn Văn {}", ["An", "Ba", "Tư", "Sáu"][node])).await.unwrap());
        assert!(!says(bank, uid, "Nguyễn Văn An").await.unwrap(), "what is known costs nothing");
    }
    // The fifth failed attempt, at any node, exhausts the budget. Every node then immediately denies correct claims too, because
    // a verdict would reveal that the claim is correct.
    assert_eq!(refused(says(&banks[3], uid, "Nguyễn Văn Bảy").await), ErrorReason::GuessBudget);
    for bank in &banks {
        assert_eq!(refused(says(bank, uid, NAME).await), ErrorReason::GuessBudget);
        let subject = Subject {
            key: Some(api::by_uid(uid)),
            claims: vec![claim(Attribute::FullName, NAME)],
            ..Subject::default()
        };
        let other = Subject { key: Some(api::by_uid(other)), ..subject.clone() };
        let batch = bank.batch_verify(vec![subject, other], ReadOptions::default()).await.unwrap();
        let missing = batch.results[0].missing.as_ref().unwrap();
        assert_eq!((missing.reason(), missing.field.as_str()), (ErrorReason::GuessBudget, "subjects[0]"));
        assert!(batch.results[0].verdicts.is_empty() && batch.results[1].all_match, "others are not touched");
    }
    let registrar = cluster.only(2);
    assert!(says(&registrar, uid, NAME).await.unwrap(), "another agency is not touched");
    // An operator resets the budget, which applies at every node. Each response reports the remaining budget.
    let spent = banks[0].verify(named(uid, NAME), ReadOptions::default()).await.unwrap_err();
    let lift = LiftGuessesRequest {
        agency_id: "BANK".into(),
        key: Some(api::by_uid(uid)),
        because: "typing errors".into(),
        period: None,
    };
    let operator = cluster.only(1);
    assert!(operator.lift_guesses(lift.clone()).await.unwrap().changed);
    assert!(!operator.lift_guesses(lift).await.unwrap().changed);
    for (node, bank) in banks.iter().enumerate() {
        assert!(says(bank, uid, NAME).await.unwrap());
        let name = format!("Nguyễn Văn {}", ["An", "An", "Ba", "Tư"][node]);
        let answer = bank.verify(named(uid, &name), ReadOptions::default()).await.unwrap();
        let guesses = answer.guesses.expect("a wrong claim says what is left");
        assert_eq!(guesses.left, [3, 3, 2, 1][node]);
        assert!(guesses.until_ms > spent.until_ms().expect("a refusal says when it ends"));
    }
    // Failed attempts within one batch count the same as those in separate batches or single calls.
    let wrong = |name: &str| Subject {
        key: Some(api::by_uid(other)),
        claims: vec![claim(Attribute::FullName, name)],
        ..Subject::default()
    };
    let batch = ["a a", "b b", "c c", "d d", "e e"].map(wrong).to_vec();
    let answer = banks[1].batch_verify(batch, ReadOptions::default()).await.unwrap();
    assert!(
        answer.results.iter().all(|result| result.missing.is_some()),
        "five guesses at once are one too many"
    );
    assert_eq!(refused(says(&banks[0], other, NAME).await), ErrorReason::GuessBudget);
    let refusals = query(&cluster, "BANK").await;
    let spent = refusals.iter().filter(|record| record.reason() == ErrorReason::GuessBudget).count();
    assert!(spent >= 5, "each refusal is in the trail, not {spent}");
}

/// A disconnected node cannot replicate failed verification attempts, but that must not allow more of them.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_a_province_that_is_cut_off_is_no_oracle() {
    let mut cluster = Cluster::start(3, 1).await;
    let uid = create(&cluster, citizen(1)).await;
    bank(&cluster, Agency { guesses_per_person: 3, ..Agency::default() }).await;
    let bank = client(&cluster, 3, "BANK", "kyc");
    assert!(says(&bank, uid, NAME).await.unwrap(), "the province has it all");
    for central in 0..3 {
        cluster.node(central).kill().unwrap();
    }
    // Make single calls without retries, because the client library would retry a claim that got no response.
    let mut province = one_call(&cluster, &bank);
    let mut stale = async |name: &str, limit: Duration| {
        let answer = province.verify(api::within(limit, stale_claim(&bank, uid, name))).await;
        answer.map(|answer| answer.into_inner().all_match)
    };
    assert!(stale(NAME, TIMEOUT).await.unwrap(), "what is right is answered, with its age");
    for name in ["a a", "b b", "c c", "d d"] {
        let (code, reason, _) = api::refusal(stale(name, Duration::from_secs(1)).await);
        let in_vain = matches!(code, Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled);
        assert!(in_vain, "{name}: {code:?} {reason}");
    }
    assert_eq!(api::refusal(stale(NAME, TIMEOUT).await).1, "GUESS_BUDGET", "a fourth guess was made known");
    // When the central nodes are back, the pending failed attempts are counted together with the next one.
    for central in 0..3 {
        cluster.node(central).start().unwrap();
    }
    for central in 0..3 {
        cluster.node(central).wait_serving(TIMEOUT).unwrap();
    }
    for node in 0..4 {
        cluster.ready(node).await;
    }
    assert_eq!(api::refusal(stale(NAME, TIMEOUT).await).1, "GUESS_BUDGET");
}

/// A client without retries for one node.
fn one_call(cluster: &Cluster, agency: &Client) -> VerificationClient<Channel> {
    let shown = certificate(cluster, &agency.options().agency_id).agency.unwrap();
    let endpoint = Endpoint::from_shared(format!("https://{}", agency.endpoints()[0])).unwrap();
    VerificationClient::new(shown.connect_to_host(&endpoint))
}

/// A claim about a person's name that the node may verify from its local state.
fn stale_claim(agency: &Client, uid: u64, name: &str) -> VerifyRequest {
    let subject = Subject {
        key: Some(api::by_uid(uid)),
        claims: vec![claim(Attribute::FullName, name)],
        ..Subject::default()
    };
    VerifyRequest {
        context: Some(agency.context()),
        subject: Some(subject),
        options: Some(api::stale(86_400_000)),
        ..VerifyRequest::default()
    }
}

async fn query(cluster: &Cluster, agency: &str) -> Vec<AccessRecord> {
    let request =
        QueryAccessesRequest { agency_id: agency.to_owned(), limit: 500, ..QueryAccessesRequest::default() };
    cluster.only(0).query_accesses(request).await.unwrap().accesses
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_daily_quota_counts_calls_at_every_node() {
    let cluster = Cluster::start(3, 1).await;
    let uid = create(&cluster, citizen(1)).await;
    bank(&cluster, Agency { calls_per_day: 40, ..Agency::default() }).await;
    let banks: Vec<Client> = (0..4).map(|node| client(&cluster, node, "BANK", "kyc")).collect();
    let mut passed = 0;
    for turn in 0..60 {
        match says(&banks[turn % 4], uid, NAME).await {
            Ok(_) => passed += 1,
            Err(error) => assert_eq!(error.reason(), ErrorReason::Quota),
        }
    }
    // A node reserves at least one call and 1 % of the quota at a time. At most three nodes have unused reserved calls.
    assert!((37..=40).contains(&passed), "{passed} of 40");
    let subjects = vec![
        Subject {
            key: Some(api::by_uid(uid)),
            claims: vec![claim(Attribute::FullName, NAME)],
            ..Subject::default()
        };
        50
    ];
    assert_eq!(refused(banks[0].batch_verify(subjects, ReadOptions::default()).await), ErrorReason::Quota);
    // An operator raises the quota.
    bank(&cluster, Agency { calls_per_day: 4000, ..Agency::default() }).await;
    eventually("the node to have applied the new quota", TIMEOUT, async || {
        says(&banks[3], uid, NAME).await.ok()
    })
    .await;
}

pub fn consent(uid_fields: &[PersonField]) -> ConsentRecord {
    ConsentRecord {
        consent_id: "c-1".into(),
        agency_id: "BANK".into(),
        fields: uid_fields.iter().map(|field| (*field).into()).collect(),
        purposes: vec!["credit".into()],
        from_ms: 1_700_000_000_000,
        until_ms: 1_700_000_000_000 + 3650 * 86_400_000,
        ..ConsentRecord::default()
    }
}

/// The bank's client for one node, relying on the consent "c-1".
pub fn relying(cluster: &Cluster, node: usize) -> Client {
    let options = ClientOptions {
        certificates: certificate(cluster, "BANK"),
        agency_id: "BANK".into(),
        purpose: "credit".into(),
        legal_basis: LegalBasis::Consent,
        consent_id: "c-1".into(),
        ..options()
    };
    Client::connect(vec![cluster.fleet.nodes[node].client_address()], options).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_withdrawn_consent_ends_at_every_node_at_once() {
    let cluster = Cluster::start(3, 1).await;
    let (uid, other) = (create(&cluster, citizen(1)).await, create(&cluster, citizen(2)).await);
    bank(&cluster, Agency::default()).await;
    let operator = cluster.only(0);
    let credit = AccessPolicy {
        legal_bases: vec![LegalBasis::Consent.into()],
        read: vec![PersonField::BirthName.into(), PersonField::BirthDate.into()],
        ..policy("credit", "credit")
    };
    operator.put_policy(credit).await.unwrap();
    let agency = Agency { agency_id: "BANK".into(), policies: vec!["credit".into()], ..Agency::default() };
    operator.put_agency(agency).await.unwrap();

    let registrar = cluster.only(1);
    let granted = consent(&[PersonField::BirthName]);
    let grant =
        registrar.grant_consent(registrar.context(), api::by_id(&personal_id(1)), granted).await.unwrap();
    assert!(grant.in_force && grant.consent.unwrap().person_uid == uid);
    let read = async |node: usize, uid: u64, field: PersonField, options: ReadOptions| {
        refused(relying(&cluster, node).read_attributes(api::by_uid(uid), &[field], options).await)
    };
    use PersonField::{BirthDate, BirthName};
    for node in [3, 0] {
        assert_eq!(read(node, uid, BirthName, ReadOptions::default()).await, ErrorReason::Unspecified);
        assert_eq!(
            read(node, uid, BirthDate, ReadOptions::default()).await,
            ErrorReason::AttributeNotPermitted
        );
        assert_eq!(read(node, other, BirthName, ReadOptions::default()).await, ErrorReason::ConsentMissing);
    }
    assert_eq!(registrar.list_consents(api::by_uid(uid)).await.unwrap().len(), 1);
    let withdrawn = registrar.withdraw_consent(registrar.context(), "c-1".into()).await.unwrap();
    assert!(!withdrawn.in_force);
    for node in [3, 0, 1, 2] {
        for options in [ReadOptions::default(), api::stale(60_000)] {
            assert_eq!(read(node, uid, BirthName, options).await, ErrorReason::ConsentMissing, "node {node}");
        }
    }
    let checked = registrar.check_consent("c-1".into()).await.unwrap();
    assert!(!checked.in_force);
    assert_eq!(refused(registrar.check_consent("c-2".into()).await), ErrorReason::ConsentUnknown);
}

/// Otherwise an agency could test every other person as a housemate of one person, with a fresh budget for each.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_a_guess_about_two_people_counts_for_both() {
    let cluster = Cluster::start(1, 0).await;
    let target = create(&cluster, Person { residence_file_no: "H0".into(), ..citizen(100) }).await;
    bank(&cluster, Agency { guesses_per_person: 3, ..Agency::default() }).await;
    let mut kyc = policy("kyc", "kyc");
    kyc.verify = verifies(&[(Attribute::ResidenceFileNo, MatchStrength::Canonical)]);
    cluster.only(0).put_policy(kyc).await.unwrap();
    let bank = client(&cluster, 0, "BANK", "kyc");
    let mut answers = Vec::new();
    for n in 1..=5 {
        let known = create(&cluster, Person { residence_file_no: format!("H{n}"), ..citizen(n) }).await;
        let request = VerifyHouseholdRequest {
            person: Some(api::by_uid(known)),
            other: Some(api::by_uid(target)),
            ..VerifyHouseholdRequest::default()
        };
        answers.push(refused(bank.verify_household(request).await));
    }
    use ErrorReason::{GuessBudget, Unspecified};
    assert_eq!(answers, [Unspecified, Unspecified, Unspecified, GuessBudget, GuessBudget]);
}

/// If correct claims get an immediate response, the lack of one reveals that a claim is incorrect.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_guesses_count_even_if_the_caller_does_not_wait() {
    let cluster = Cluster::start(3, 0).await;
    let uid = create(&cluster, citizen(1)).await;
    bank(&cluster, Agency { guesses_per_person: 3, ..Agency::default() }).await;
    let (hasty, patient) = (client(&cluster, 0, "BANK", "kyc"), client(&cluster, 1, "BANK", "kyc"));
    assert!(says(&hasty, uid, NAME).await.unwrap());
    let mut hasty = one_call(&cluster, &hasty);
    // Opens the connection for the following calls.
    assert!(hasty.verify(stale_claim(&patient, uid, NAME)).await.unwrap().into_inner().all_match);
    let mut guesses = ('a'..='z').cycle();
    eventually("the guesses to be counted", TIMEOUT, async || {
        let guess = guesses.next().unwrap();
        let guess = stale_claim(&patient, uid, &format!("{guess} {guess}"));
        let _ = hasty.verify(api::within(Duration::from_millis(1), guess)).await;
        (refused(says(&patient, uid, NAME).await) == ErrorReason::GuessBudget).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_survives_restarts_and_reaches_new_nodes() {
    let mut cluster = Cluster::start_with(1, 0, super::snapshot::short_log).await;
    let uid = create(&cluster, citizen(1)).await;
    bank(&cluster, Agency::default()).await;
    cluster.node(0).kill().unwrap();
    cluster.restart(0).await;
    assert!(says(&client(&cluster, 0, "BANK", "kyc"), uid, NAME).await.unwrap());
    let operator = cluster.only(0);
    let suspend =
        |suspended| SuspendAgencyRequest { agency_id: "BANK".into(), suspended, because: "a test".into() };
    operator.suspend_agency(suspend(true)).await.unwrap();
    // Enough writes that a new node gets a snapshot.
    for n in 2..60 {
        create(&cluster, citizen(n)).await;
    }
    operator.trigger_snapshot().await.unwrap();
    let new = cluster.add("province-1", Role::Provincial).await;
    let bank = client(&cluster, new, "BANK", "kyc");
    assert_eq!(refused(says(&bank, uid, NAME).await), ErrorReason::AgencySuspended);
    operator.suspend_agency(suspend(false)).await.unwrap();
    assert!(says(&bank, uid, NAME).await.unwrap(), "a linearizable call sees the change at once");
    let all = operator.read_policies().await.unwrap();
    let names: Vec<&str> = all.agencies.iter().map(|agency| agency.agency_id.as_str()).collect();
    assert_eq!(names, ["BANK", AGENCY]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_explains_decisions_and_records_refusals() {
    let cluster = Cluster::start(1, 0).await;
    let uid = create(&cluster, citizen(1)).await;
    bank(&cluster, Agency::default()).await;
    let ask = |purpose: &str, agency: &str| ExplainRequest {
        context: Some(RequestContext {
            agency_id: agency.into(),
            purpose: purpose.into(),
            legal_basis: LegalBasis::Law.into(),
            ..RequestContext::default()
        }),
        verify: vec![VerifyPermission { attribute: Attribute::FullName.into(), weakest: 0 }],
        ..ExplainRequest::default()
    };
    let bank = client(&cluster, 0, "BANK", "marketing");
    assert!(bank.explain(ask("kyc", "")).await.unwrap().permitted);
    let told = bank.explain(ask("marketing", "BANK")).await.unwrap();
    assert_eq!((told.permitted, told.reason()), (false, ErrorReason::PurposeNotLicensed));
    assert!(told.steps.iter().any(|step| step.what == "policy kyc" && !step.passes), "{:?}", told.steps);
    assert_eq!(refused(bank.explain(ask("kyc", "G01")).await), ErrorReason::AgencyMismatch);
    let operator = cluster.only(0);
    assert!(operator.explain_of(ask("kyc", "BANK")).await.unwrap().permitted);
    assert_eq!(operator.explain_of(ask("kyc", "G01")).await.unwrap().reason(), ErrorReason::AgencyUnknown);

    // The real call is denied for the reason that Explain gave, and so is a write. Both are in the audit trail.
    assert_eq!(refused(says(&bank, uid, NAME).await), told.reason());
    let create = CreatePerson { person: Some(citizen(2)), accept_existing: false };
    assert_eq!(refused(bank.create(bank.context(), create).await), told.reason());
    let recorded = eventually("both refusals in the trail", Duration::from_secs(20), async || {
        let holder = "agency BANK";
        let all =
            cluster.only(0).query_accesses(QueryAccessesRequest { limit: 500, ..Default::default() }).await;
        let all = all.unwrap().accesses.into_iter();
        let mut methods: Vec<String> = all
            .filter(|record| record.caller == holder && record.reason() == told.reason())
            .map(|record| record.method)
            .collect();
        methods.sort();
        (methods.len() >= 2).then_some(methods)
    })
    .await;
    assert_eq!(recorded, ["PopulationRegistry/CreatePerson", "Verification/Verify"]);

    // The trail also records a reused request id, and a receipt with an unknown signature.
    let context = operator.context();
    let create = |n| CreatePerson { person: Some(citizen(n)), accept_existing: false };
    operator.create(context.clone(), create(3)).await.unwrap();
    assert_eq!(refused(operator.create(context, create(4)).await), ErrorReason::RequestIdReused);
    bank.verify_receipt("e30.e30.AA".to_owned()).await.unwrap();
    let all = QueryAccessesRequest { limit: 500, ..Default::default() };
    let all = cluster.only(0).query_accesses(all).await.unwrap().accesses;
    assert!(all.iter().any(|record| record.reason() == ErrorReason::RequestIdReused));
    let judged = |record: &&AccessRecord| record.method == "Verification/VerifyReceipt";
    assert_eq!(
        all.iter().find(judged).map(|record| record.result.as_str()),
        Some("RECEIPT_VERDICT_MALFORMED")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_files_are_applied_atomically() {
    let cluster = Cluster::start(1, 0).await;
    let endpoint = cluster.fleet.nodes[0].client_address();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("policy.toml");
    let path = file.to_str().unwrap();
    let policy =
        |arguments: &[&str]| run([&["policy", arguments[0], "-e", &endpoint], &arguments[1..]].concat());
    let shown = || policy(&["show"]).1;
    let before = shown();
    let sample = std::fs::read_to_string("cluster/policy.toml").unwrap();
    std::fs::write(
        &file,
        sample.clone() + "[[agency]]\nid = \"BANK02\"\npolicies = [\"know-my-customer\"]\n",
    )
    .unwrap();
    let (code, _, err) = policy(&["apply", path]);
    assert!(code == 2 && err.contains("agency BANK02: there is no policy of this name"), "{err}");
    assert_eq!(shown(), before, "nothing of the file was put");

    std::fs::write(&file, sample).unwrap();
    let (code, out, err) = policy(&["apply", "--check", path]);
    assert!(code == 0 && out.contains("know-your-customer") && shown() == before, "{out}{err}");
    assert_eq!(policy(&["apply", path]).0, 0);
    assert_ne!(shown(), before);
    let (code, out, _) = policy(&["apply", path]);
    assert!(code == 0 && out.contains(": 0 new or changed"), "{out}");
    let (code, _, err) = policy(&["delete", "know-your-customer"]);
    assert!(code == 2 && err.contains("has the policy know-your-customer"), "{err}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_policy_lowered_quota_voids_the_reserved_calls() {
    let cluster = Cluster::start(1, 0).await;
    let uid = create(&cluster, citizen(1)).await;
    bank(&cluster, Agency { calls_per_day: 200_000, ..Agency::default() }).await;
    let caller = client(&cluster, 0, "BANK", "kyc");
    assert!(says(&caller, uid, NAME).await.unwrap());
    bank(&cluster, Agency { calls_per_day: 1, ..Agency::default() }).await;
    assert_eq!(says(&caller, uid, NAME).await.unwrap_err().reason(), ErrorReason::Quota);
}
