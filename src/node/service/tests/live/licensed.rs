//! Tests what agencies with narrow permissions can learn. The list of methods comes from the API descriptors, so a new method
//! fails these tests until it has a request in `licensed/questions.rs`.

mod answers;
mod check_write;
mod costs;
mod gateway;
mod messages;
mod officers;
mod past;
mod protection;
pub(super) mod questions;
mod search;
mod sign_in;
mod subscriptions;
mod tokens;
mod types;

use dancu_domain::statistics::Month;
use dancu_proto::registry::credentials_client::CredentialsClient;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::policy_client::PolicyClient;
use dancu_proto::registry::statistics_client::StatisticsClient;
use dancu_proto::registry::{
    AccessPolicy, Agency, ApplyPoliciesRequest, CommitEventRequest, CountEventsRequest,
    CountPopulationRequest, Credential, CredentialKey, CredentialType, Death, ErrorReason, Event,
    IssueCredentialRequest, LegalBasis, Marriage, Operation, PersonField, PutAgencyRequest,
    ReadCredentialsRequest, RelatedPerson, RelationKind, StatisticsGroup, VerifyCredentialRequest,
    VerifyPermission,
};
use dancu_runtime::machine::now_ms;
use dancu_runtime::tls::Principal;
use futures::StreamExt;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::TcpIncoming;

use self::questions::{TODAY, by_uid, fresh, named};
use dancu_testkit::raw;

use super::audit::methods;
use super::*;
use crate::service::caller::Caller;
use crate::service::dispatch::ConnectionContext;
use crate::service::{Shared, endpoints, transport};

const AGENCY: &str = "A1";

/// A connection of an agency with one policy, and the server behind it.
pub(super) struct Licensed {
    address: String,
    pub(super) channel: Channel,
    _stop: tokio_util::sync::DropGuard,
}

impl Server {
    /// Sets the agency's policy, for every purpose.
    async fn license(&self, operations: &[Operation], read: &[PersonField]) {
        let policy = AccessPolicy {
            read: read.iter().map(|field| (*field).into()).collect(),
            verify: vec![VerifyPermission { attribute: Attribute::FullName.into(), weakest: 0 }],
            write: [PersonField::PhoneNumbers, PersonField::BirthDate, PersonField::Gender]
                .map(Into::into)
                .into(),
            operations: operations.iter().map(|operation| (*operation).into()).collect(),
            ..narrow()
        };
        self.put(policy, agency()).await;
    }

    pub(super) async fn put(&self, policy: AccessPolicy, agency: Agency) {
        let asked =
            ApplyPoliciesRequest { policies: vec![policy], agencies: vec![agency], ..Default::default() };
        PolicyClient::new(self.channel.clone()).apply_policies(asked).await.unwrap();
    }

    /// Serves a connection on which the caller is treated as the authenticated agency.
    pub(super) async fn licensed(&self) -> Licensed {
        self.licensed_as(AGENCY).await
    }

    async fn licensed_as(&self, agency: &'static str) -> Licensed {
        self.licensed_with(Principal::agency(agency)).await
    }

    /// Serves a connection on which the caller is treated as the subject of this certificate.
    async fn licensed_with(&self, holder: Principal) -> Licensed {
        self.licensed_within(holder, &LimitsConfig::default()).await
    }

    async fn licensed_within(&self, holder: Principal, limits: &LimitsConfig) -> Licensed {
        let stopping = CancellationToken::new();
        let shared = Shared::new(self.node.clone(), limits, self.metrics.clone(), &stopping);
        let calls = Arc::new(endpoints::all(&shared).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let incoming = TcpIncoming::from(listener).with_nodelay(Some(true)).map(move |io| {
            let caller = Caller::Known(holder.clone());
            (io.unwrap(), ConnectionContext::new(caller, Arc::default()))
        });
        tokio::spawn(transport::serve(incoming, calls, stopping.clone()));
        let channel = Channel::from_shared(address.clone()).unwrap().connect().await.unwrap();
        Licensed { address, channel, _stop: stopping.drop_guard() }
    }
}

/// A policy for every purpose that permits nothing.
pub(super) fn narrow() -> AccessPolicy {
    AccessPolicy {
        name: "narrow".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        ..AccessPolicy::default()
    }
}

/// The agency with this policy.
pub(super) fn agency() -> Agency {
    let policies = vec!["narrow".into()];
    Agency { agency_id: AGENCY.into(), policies, guesses_per_person: 1000, ..Agency::default() }
}

fn all_operations() -> Vec<Operation> {
    let all = (1..40).filter_map(|number| Operation::try_from(number).ok());
    all.filter(|operation| *operation != Operation::Annulment).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_write_counts_as_a_guess_and_is_recorded() {
    let server = Server::ready(LimitsConfig::default()).await;
    let girl = Person { birth_date: Some(PartialDate { year: 2012, ..TODAY }), ..named() };
    let (girl, _) = server.create("w-1", girl).await.unwrap();
    let (man, _) = server.create("w-2", Person { gender: Gender::Male.into(), ..named() }).await.unwrap();
    let (woman, _) = server.create("w-3", person(3)).await.unwrap();
    let marry = |year| {
        let on = Some(PartialDate { year, ..TODAY });
        let marriage = Marriage { one: by_uid(girl), other: by_uid(man), unregistered: None, on };
        let event = Some(Event { event: Some(Life::Marriage(marriage)), ..Event::default() });
        CommitEventRequest { context: fresh(), event }
    };
    server.license(&[Operation::Marriage], &[]).await;
    let agency = server.licensed().await;
    let mut registry = PopulationRegistryClient::new(agency.channel.clone());
    let refused = registry.commit_event(marry(2025)).await.unwrap_err();
    assert_eq!(reported_as(&refused), ("EVENT_CONFLICT".into(), String::new(), Code::FailedPrecondition));
    assert!(
        !refused.message().contains("from 20") && refused.message().contains("birth_date"),
        "{refused:?}"
    );
    let record = server.accesses().pop().unwrap();
    let people: Vec<u64> = record.persons.iter().map(|person| person.uid).collect();
    assert_eq!((record.method.as_str(), people), ("PopulationRegistry/CommitEvent", vec![girl, man]));

    let policies = vec!["narrow".into()];
    let fewer = Agency { agency_id: AGENCY.into(), policies, guesses_per_person: 3, ..Agency::default() };
    let put = PutAgencyRequest { agency: Some(fewer) };
    PolicyClient::new(server.channel.clone()).put_agency(put).await.unwrap();
    let mut reasons = Vec::new();
    for year in 2018..=2024 {
        reasons.push(reported_as(&registry.commit_event(marry(year)).await.unwrap_err()).0);
    }
    assert_eq!(reasons[..2], ["EVENT_CONFLICT"; 2]);
    assert!(reasons[2..].iter().all(|reason| reason == "GUESS_BUDGET"), "{reasons:?}");
    // A write that would succeed is rejected too, because its success would reveal information.
    let possible = Marriage { one: by_uid(woman), other: by_uid(man), unregistered: None, on: Some(TODAY) };
    let event = Some(Event { event: Some(Life::Marriage(possible)), ..Event::default() });
    let refused = registry.commit_event(CommitEventRequest { context: fresh(), event }).await.unwrap_err();
    assert_eq!(
        reported_as(&refused),
        ("GUESS_BUDGET".into(), "marriage.other".into(), Code::ResourceExhausted)
    );

    // An agency that may read the fields gets the reason, and is not charged for a guess.
    use PersonField::{BirthDate, BirthName, Gender as Sex, PhysicalStatus as Status, Relations};
    server.license(&[Operation::Marriage], &[BirthName, BirthDate, Sex, Status, Relations]).await;
    let refused = registry.commit_event(marry(2017)).await.unwrap_err();
    assert!(refused.message().contains("a man marries from 20, a woman from 18"), "{refused:?}");
    server.shutdown().await;
}

/// A response that is withheld because the guess budget is exhausted revealed nothing, so its audit record must have no verdicts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn withheld_verdicts_are_not_recorded() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.license(&[], &[]).await;
    let policies = vec!["narrow".into()];
    let one_guess = Agency { agency_id: AGENCY.into(), policies, guesses_per_person: 1, ..Agency::default() };
    let put = PutAgencyRequest { agency: Some(one_guess) };
    PolicyClient::new(server.channel.clone()).put_agency(put).await.unwrap();
    let agency = server.licensed().await;
    let mut verification = VerificationClient::new(agency.channel.clone());
    for (n, is_batch) in [(1, false), (2, true)] {
        let (uid, _) = server.create(&format!("w-{n}"), person(n)).await.unwrap();
        let mut recorded = Vec::new();
        for name in ["Trần Thị Mai", "Trần Thị Lan"] {
            let value = Some(claim::Value::Text(name.into()));
            let claim = Claim { attribute: Attribute::FullName.into(), value, ..Claim::default() };
            let subject = Subject { key: by_uid(uid), claims: vec![claim], ..Subject::default() };
            if is_batch {
                let request = BatchVerifyRequest { subjects: vec![subject], ..Default::default() };
                verification.batch_verify(request).await.unwrap();
            } else {
                let request = VerifyRequest { subject: Some(subject), ..Default::default() };
                let answer = verification.verify(request).await;
                assert_eq!(answer.is_ok(), recorded.is_empty(), "{answer:?}");
            }
            let person = server.accesses().pop().unwrap().persons.pop().unwrap();
            assert_eq!((person.uid, person.attributes.len()), (uid, 1), "{person:?}");
            recorded.push((person.verdicts, person.strengths.len()));
        }
        assert_eq!(recorded, [(vec![Verdict::NoMatch.into()], 1), (vec![], 0)], "batch: {is_batch}");
    }
    server.shutdown().await;
}

/// Covers the dates of documents and marriages, and the phone numbers, of people whose records the agency may not read.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_reveal_no_fields_outside_the_permissions() {
    let server = Server::ready(LimitsConfig::default()).await;
    let issued_on = Some(PartialDate { year: 2020, month: 1, day: 1 });
    let card = Credential {
        r#type: CredentialType::Passport.into(),
        number: "1".into(),
        issued_on,
        ..Default::default()
    };
    let (uid, seen_revision) =
        server.create("w-1", Person { credentials: vec![card], ..person(1) }).await.unwrap();
    let call = |registry: &PopulationRegistryClient<Channel>, phone: &str, seen_revision| {
        let update_mask = Some(prost_types::FieldMask { paths: vec!["phone_numbers".into()] });
        let person = Some(Person { phone_numbers: vec![phone.into()], ..Person::default() });
        let patch = PatchPerson { key: by_uid(uid), person, update_mask, expected_record_revision: 0 };
        let context = fresh().map(|it| RequestContext { seen_revision, ..it });
        let (mut registry, patch) = (registry.clone(), Some(patch));
        async move { registry.patch_person(PatchPersonRequest { context, patch }).await }
    };
    call(&server.registry(), "0901111111", 0).await.unwrap();

    use PersonField::{BirthDate, PhysicalStatus as Status};
    server.license(&[Operation::Death, Operation::Patch], &[BirthDate, Status]).await;
    let agency = server.licensed().await;
    let mut registry = PopulationRegistryClient::new(agency.channel.clone());
    let on = Some(PartialDate { year: 2018, month: 6, day: 1 });
    let death = Life::Death(Death { person: by_uid(uid), on, missing: false });
    let event = Some(Event { event: Some(death), ..Event::default() });
    let context = Some(context("w-2"));
    let refused = registry.commit_event(CommitEventRequest { context, event }).await.unwrap_err();
    assert!(refused.message().contains("counts as a failed verification attempt"), "{refused:?}");
    // The real reason was a plausibility warning. The audit record must not show it, because agencies that disclose
    // accesses see it.
    let recorded = server.accesses().pop().unwrap();
    assert_eq!(recorded.reason(), ErrorReason::EventConflict, "{recorded:?}");

    // A phone number that differs from the current one is a failed guess.
    let refused = call(&registry, "0902222222", seen_revision).await.unwrap_err();
    assert!(refused.message().contains("counts as a failed verification attempt"), "{refused:?}");
    let known = call(&registry, "0901111111", seen_revision).await.unwrap().into_inner();
    assert!(!known.written.unwrap().changed);
    let record = server.accesses().pop().unwrap();
    assert_eq!(record.persons.first().map(|person| person.uid), Some(uid), "a right guess is recorded");
    server.shutdown().await;
}

/// The record gives the wife's name but no id, so whether a marriage is consistent with the record reveals that name.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_marriage_that_reveals_a_name_counts_as_a_guess() {
    let server = Server::ready(LimitsConfig::default()).await;
    let name = "Trần Thị Mai".to_owned();
    let wife = RelatedPerson { kind: RelationKind::Spouse.into(), name, ..RelatedPerson::default() };
    let man = Person { gender: Gender::Male.into(), relations: vec![wife], ..named() };
    let (man, _) = server.create("w-1", man).await.unwrap();
    let (woman, _) = server.create("w-2", person(2)).await.unwrap();
    let marry = || {
        let on = Some(PartialDate { year: 2020, ..TODAY });
        let marriage = Marriage { one: by_uid(man), other: by_uid(woman), unregistered: None, on };
        let event = Some(Event { event: Some(Life::Marriage(marriage)), ..Event::default() });
        CommitEventRequest { context: fresh(), event }
    };
    use PersonField::{BirthDate, BirthName, Gender as Sex, PhysicalStatus as Status, Relations};
    let known = [BirthDate, Sex, Status, Relations];
    let agency = server.licensed().await;
    let mut registry = PopulationRegistryClient::new(agency.channel.clone());
    for (read, told) in [
        (&known[..], "counts as a failed verification attempt"),
        (&[&known[..], &[BirthName]].concat(), "has a spouse"),
    ] {
        server.license(&[Operation::Marriage], read).await;
        let refused = registry.commit_event(marry()).await.unwrap_err();
        assert!(refused.message().contains(told), "{refused:?}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exact_statistics_of_a_moment_need_permission_to_read_what_they_count() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (_, revision) = server.create("w-1", person(1)).await.unwrap();
    server.license(&[Operation::Statistics], &[]).await;
    let agency = server.licensed().await;
    let ask = async |options: Option<ReadOptions>, ages_on: Option<PartialDate>| {
        let by = vec![StatisticsGroup::Province.into(), StatisticsGroup::YearOfAge.into()];
        let request = CountPopulationRequest { context: fresh(), options, by, exact: true, ages_on };
        let mut client = StatisticsClient::new(agency.channel.clone());
        loop {
            match client.count_population(request.clone()).await.map(tonic::Response::into_inner) {
                Ok(counting) if counting.still_counting > 0 => {}
                answer => return answer,
            }
        }
    };
    let as_of = |revision, as_of_ms| {
        Some(ReadOptions {
            consistency: Consistency::AsOf.into(),
            revision,
            as_of_ms,
            ..ReadOptions::default()
        })
    };
    let present = Month::of_instant(now_ms());
    let month = Some(present.date());
    for (what, options, ages_on, field) in [
        ("a revision", as_of(revision, 0), None, "options"),
        ("an instant", as_of(0, present.start_ms() + 60_000), None, "options"),
        (
            "the present",
            Some(ReadOptions { consistency: Consistency::Linearizable.into(), ..Default::default() }),
            None,
            "options",
        ),
        ("other ages", None, Some(PartialDate { year: 1999, month: 1, day: 0 }), "options"),
    ] {
        let refused = ask(options, ages_on).await.unwrap_err();
        let expected = ("ATTRIBUTE_NOT_PERMITTED".to_owned(), field.to_owned(), Code::PermissionDenied);
        assert_eq!(reported_as(&refused), expected, "{what}");
    }
    let start = ask(None, month).await.unwrap();
    assert_eq!(
        (start.meta.unwrap().revision, start.counts),
        (0, vec![]),
        "nobody was there when the month began"
    );
    let start = ask(as_of(0, present.start_ms()), None).await.unwrap();
    assert_eq!(start.ages_on, Some(PartialDate { day: 1, ..present.date() }));

    let events = CountEventsRequest { context: fresh(), exact: true, from: month, ..Default::default() };
    let refused = StatisticsClient::new(agency.channel.clone()).count_events(events).await.unwrap_err();
    assert_eq!(reported_as(&refused).0, "ATTRIBUTE_NOT_PERMITTED", "this month is not over");

    use PersonField::{BirthDate, Gender as Sex, PermanentResidence, PhysicalStatus as Status};
    server.license(&[Operation::Statistics], &[PermanentResidence, Sex, BirthDate, Status]).await;
    let now = ask(as_of(revision, 0), month);
    assert_eq!(now.await.unwrap().counts.iter().map(|count| count.people).sum::<u64>(), 1);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn licence_for_driving_licences_shows_no_health_certificates() {
    let server = Server::ready(LimitsConfig::default()).await;
    use CredentialType::{DrivingLicence, HealthCertificate};
    let paper = |kind: CredentialType| Credential {
        r#type: kind.into(),
        number: "1".into(),
        issued_on: Some(PartialDate { year: 2020, month: 1, day: 1 }),
        ..Credential::default()
    };
    let papers = vec![paper(DrivingLicence), paper(HealthCertificate)];
    let (uid, _) = server.create("w-1", Person { credentials: papers, ..person(1) }).await.unwrap();
    server.license(&[Operation::VerifyCredential, Operation::Credential], &[PersonField::Credentials]).await;
    let agency = server.licensed().await;
    let mut credentials = CredentialsClient::new(agency.channel.clone());
    let read = ReadCredentialsRequest { context: fresh(), key: by_uid(uid), options: None };
    let read = credentials.read_credentials(read).await.unwrap().into_inner();
    let shown: Vec<_> = read.credentials.iter().map(Credential::r#type).collect();
    assert_eq!(shown, [DrivingLicence]);
    let by_paper = |kind: CredentialType| CredentialKey { r#type: kind.into(), number: "1".into() };
    let mut reasons = Vec::new();
    for kind in [DrivingLicence, HealthCertificate] {
        let credential = Some(by_paper(kind));
        let check =
            VerifyCredentialRequest { context: fresh(), credential, on: Some(TODAY), ..Default::default() };
        let checked = VerificationClient::new(agency.channel.clone()).verify_credential(check).await;
        let key = Some(key(Key::Credential(by_paper(kind))));
        let read = ReadCredentialsRequest { context: fresh(), key, options: None };
        let found = credentials.read_credentials(read).await;
        let number = "2".to_owned();
        let credential = Some(Credential { number, ..paper(kind) });
        let issue = IssueCredentialRequest { context: fresh(), key: by_uid(uid), credential };
        let issued = credentials.issue_credential(issue).await;
        let reason = |error: Option<Status>| error.map_or(String::new(), |error| reported_as(&error).0);
        reasons.extend([reason(checked.err()), reason(found.err()), reason(issued.err())]);
    }
    assert_eq!(reasons, [&[""; 3][..], &["ATTRIBUTE_NOT_PERMITTED"; 3]].concat());
    server.shutdown().await;
}
