//! Tests calls through a gateway: whose permissions and budgets apply, and what the audit trail records.

use dancu_proto::registry::{SuspendAgencyRequest, VerifyStreamRequest};
use hyper::Version;
use serde_json::json;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::*;
use crate::service::status::reason_of;
use crate::service::tests::connect::{ask, post};

const GATEWAY: &str = "NDXP";

impl Server {
    /// Lets the agency verify given names, with one failed attempt, through these gateways.
    async fn list(&self, gateways: &[&str]) {
        let verify = vec![VerifyPermission { attribute: Attribute::GivenName.into(), weakest: 0 }];
        let gateways = gateways.iter().map(|id| (*id).to_owned()).collect();
        self.put(AccessPolicy { verify, ..narrow() }, Agency { gateways, guesses_per_person: 1, ..agency() })
            .await;
    }
}

fn question(given: &str) -> VerifyRequest {
    let claims = json!([{ "attribute": "given_name", "text": given }]);
    let subject = json!({ "key": person(1).personal_id, "claims": claims });
    serde_json::from_value(json!({ "context": { "purpose": "x" }, "subject": subject })).unwrap()
}

fn on_behalf_of<T>(agencies: &[&str], message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    for agency in agencies {
        request.metadata_mut().append("dancu-agency", agency.parse().unwrap());
    }
    request
}

async fn verify(caller: &Licensed, agencies: &[&str], given: &str) -> Result<bool, Status> {
    let mut client = VerificationClient::new(caller.channel.clone());
    Ok(client.verify(on_behalf_of(agencies, question(given))).await?.into_inner().all_match)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_acts_only_for_the_agency_that_lists_it_and_that_it_names() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("r1", person(1)).await.unwrap();
    server.list(&[GATEWAY]).await;
    let (gateway, other) = (server.licensed_as(GATEWAY).await, server.licensed_as("OTHER").await);
    assert!(verify(&gateway, &[AGENCY], "Thúy").await.unwrap());
    let record = server.accesses().pop().unwrap();
    assert_eq!(record.context.unwrap().agency_id, AGENCY);
    assert_eq!(record.caller, "agency A1 via gateway NDXP");
    assert!(verify(&server.licensed().await, &[AGENCY], "Thúy").await.unwrap(), "an agency may name itself");

    // The same connection does not keep the agency's rights.
    assert_eq!(verify(&gateway, &[], "Thúy").await.unwrap_err().code(), tonic::Code::PermissionDenied);
    for (caller, agencies, reason) in [
        (&gateway, &["A2"][..], ErrorReason::AgencyMismatch),
        (&gateway, &[AGENCY, "A2"], ErrorReason::FieldInvalid),
        (&gateway, &["A1, A2"], ErrorReason::FieldInvalid),
        (&other, &[AGENCY], ErrorReason::AgencyMismatch),
    ] {
        assert_eq!(
            reason_of(&verify(caller, agencies, "Thúy").await.unwrap_err()),
            Some(reason),
            "{agencies:?}"
        );
    }
    let read =
        ReadPersonRequest { context: question("").context, key: by_uid(1), ..ReadPersonRequest::default() };
    let mut registry = PopulationRegistryClient::new(gateway.channel.clone());
    let denied = registry.read_person(on_behalf_of(&[AGENCY], read)).await.unwrap_err();
    assert_eq!(denied.code(), tonic::Code::PermissionDenied);

    server.put(narrow(), Agency { agency_id: GATEWAY.into(), ..agency() }).await;
    server.list(&[GATEWAY]).await;
    let suspend =
        SuspendAgencyRequest { agency_id: GATEWAY.into(), suspended: true, because: "a leak".into() };
    PolicyClient::new(server.channel.clone()).suspend_agency(suspend).await.unwrap();
    assert_eq!(
        reason_of(&verify(&gateway, &[AGENCY], "Thúy").await.unwrap_err()),
        Some(ErrorReason::AgencyMismatch)
    );
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_attempt_through_a_gateway_counts_against_the_agency() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("r1", person(1)).await.unwrap();
    server.list(&[GATEWAY]).await;
    assert!(!verify(&server.licensed_as(GATEWAY).await, &[AGENCY], "Lan").await.unwrap());
    let direct = server.licensed().await;
    let body = json!(question("Hoa")).to_string();
    let request =
        post("/dancu.registry.v1.Verification/Verify", &[("content-type", "application/json")], body);
    let response =
        ask(direct.address.trim_start_matches("http://").parse().unwrap(), Version::HTTP_11, request).await;
    let seconds: u64 = response.headers()["retry-after"].to_str().unwrap().parse().unwrap();
    assert_eq!((response.status().as_u16(), seconds.div_ceil(86_400).min(30)), (429, 30));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_and_denied_calls_name_both_the_agency_and_the_gateway() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("r1", person(1)).await.unwrap();
    let write = vec![PersonField::PhoneNumbers.into()];
    let operations =
        all_operations().into_iter().filter(|it| *it != Operation::Token).map(Into::into).collect();
    let policy = AccessPolicy { write, operations, sensitive: true, ..narrow() };
    server.put(policy, Agency { gateways: vec![GATEWAY.into()], ..agency() }).await;
    let gateway = server.licensed_as(GATEWAY).await;
    let patch = json!({ "key": "uid=1", "person": { "phone_numbers": ["+84901234567"] }, "update_mask": ["phone_numbers"] });
    let context = json!({ "request_id": "via", "agency_id": AGENCY, "purpose": "x" });
    let request = serde_json::from_value(json!({ "context": context, "patch": patch })).unwrap();
    let mut registry = PopulationRegistryClient::new(gateway.channel.clone());
    registry.patch_person(on_behalf_of(&[AGENCY], request)).await.unwrap();
    let [record] = &server.with_request_id("via").await[..] else { panic!("a write has one record") };
    assert_eq!(record.caller, "agency A1 via gateway NDXP");
    assert!(record.persons[0].write.is_some());

    verify(&gateway, &["A2"], "Thúy").await.unwrap_err();
    let record = server.accesses().pop().unwrap();
    assert_eq!(
        (record.reason(), record.caller.as_str()),
        (ErrorReason::AgencyMismatch, "agency A2 via gateway NDXP")
    );
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_stream_loses_its_rights_when_the_gateway_is_removed() {
    use dancu_proto::registry::verify_stream_response::Result as Outcome;
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("r1", person(1)).await.unwrap();
    server.list(&[GATEWAY]).await;
    let (gateway, (send, requests)) = (server.licensed_as(GATEWAY).await, tokio::sync::mpsc::channel(1));
    let mut client = VerificationClient::new(gateway.channel.clone());
    let responses = client.verify_stream(on_behalf_of(&[AGENCY], ReceiverStream::new(requests))).await;
    let mut responses = responses.unwrap().into_inner();
    for is_listed in [true, false] {
        send.send(VerifyStreamRequest { sequence: 1, request: Some(question("Thúy")) }).await.unwrap();
        let outcome = responses.message().await.unwrap().unwrap().result;
        assert_eq!(matches!(outcome, Some(Outcome::Response(_))), is_listed);
        server.list(&[]).await;
    }
    drop((send, responses));
    server.shutdown().await;
}
