//! Tests the audit records of writes.

use dancu_proto::registry::consent_client::ConsentClient;
use dancu_proto::registry::policy_client::PolicyClient;
use dancu_proto::registry::{
    Agency, ConsentRecord, ErrorReason, GrantConsentRequest, LiftGuessesRequest, PersonField,
    PutAgencyRequest,
};

use super::audit::{asked, key, lan};
use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn writes_without_a_history_are_recorded() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, _) = server.create("w-1", lan()).await.unwrap();
    // A change of permissions.
    let mut policy = PolicyClient::new(server.channel.clone());
    let agency = || Agency { agency_id: "BANK".to_owned(), name: "A bank".to_owned(), ..Agency::default() };
    for _again in 0..2 {
        policy.put_agency(PutAgencyRequest { agency: Some(agency()) }).await.unwrap();
    }
    let consent = ConsentRecord {
        consent_id: "c-1".to_owned(),
        agency_id: "BANK".to_owned(),
        fields: vec![PersonField::BirthName.into()],
        purposes: vec!["credit".to_owned()],
        from_ms: 1,
        until_ms: 2,
        ..ConsentRecord::default()
    };
    let grant = GrantConsentRequest { context: Some(asked("w-2")), key: key(uid), consent: Some(consent) };
    ConsentClient::new(server.channel.clone()).grant(grant).await.unwrap();
    // The rejection reveals to the caller that the person exists.
    assert_eq!(server.create("w-3", lan()).await.unwrap_err().code(), Code::AlreadyExists);
    let write = |person| Write {
        write: Some(write::Write::Create(
            CreatePerson { person: Some(person), accept_existing: false }.into(),
        )),
    };
    let batch = CommitBatchRequest {
        context: Some(asked("w-4")),
        atomicity: Atomicity::Each.into(),
        writes: vec![write(Person { personal_id: "001190000009".to_owned(), ..lan() }), write(lan())],
    };
    server.registry().commit_batch(batch).await.unwrap();
    let because = "typing errors".to_owned();
    let lift = LiftGuessesRequest { agency_id: "BANK".to_owned(), key: key(uid), because, period: None };
    assert!(!policy.lift_guesses(lift).await.unwrap().into_inner().changed, "nothing was guessed");

    let records = [server.administrative_changes(), server.accesses()].concat();
    let told: Vec<_> = records.iter().map(|it| (it.method.as_str(), it.reason(), it.persons.len())).collect();
    use ErrorReason::{IdentifierTaken, Unspecified};
    assert_eq!(
        told,
        [
            ("Policy/PutAgency", Unspecified, 0),
            ("Policy/PutAgency", Unspecified, 0),
            ("Consent/Grant", Unspecified, 1),
            ("Policy/LiftGuesses", Unspecified, 1),
            ("PopulationRegistry/CreatePerson", IdentifierTaken, 1),
            ("PopulationRegistry/CommitBatch", IdentifierTaken, 1),
        ]
    );
    assert!(records[3].result.contains("typing errors"), "{records:?}");
    assert_eq!(records[0].result, r#"agency {"agency_id":"BANK","name":"A bank"}"#);
    assert!(records[2].result.starts_with(r#"consent {"consent_id":"c-1","#), "{records:?}");
    assert_eq!(
        (&records[5].context, records[5].result.as_str()),
        (&Some(asked("w-4")), "1 of 2 writes were refused")
    );
    server.shutdown().await;
}
