//! Tests that a positive result means what its reader takes it for: it comes with the person's standing, and a policy can require
//! a living person. Also tests tokens after a mismatch and the default match strength.

mod cards;
mod customers;
mod keys;
mod outcome;
mod receipts;

use dancu_proto::registry::credentials_client::CredentialsClient;
use dancu_proto::registry::data_access_client::DataAccessClient;
use dancu_proto::registry::eid_account_client::EidAccountClient;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::verify_stream_response::Result as Answer;
use dancu_proto::registry::{
    AccessPolicy, Agency, CommitEventRequest, Credential, CredentialKey, CredentialType, CredentialVerdict,
    Death, EidLevel, Event, HouseholdRole, IdentifierLink, KeyResolution, Operation, PersonField,
    PersonStatus, ReadAttributeSetRequest, ReadCredentialsRequest, ReadEidRequest, ReadHouseholdRequest,
    ReadPersonAttributesRequest, ResolveIdentifierRequest, SetEidLevelRequest, SetPersonStatus,
    SetPersonStatusRequest, Standing, VerifyCredentialRequest, VerifyCredentialResponse,
    VerifyHouseholdRequest, VerifyIdentifierLinkRequest, VerifyIdentifierLinkResponse, VerifyPermission,
    VerifyResponse, VerifyStreamRequest,
};

use super::licensed::{Licensed, agency, narrow};
use super::*;

const NAME: &str = "Nguyễn Thị Thúy";
const WRONG_NAME: &str = "Trần Thị Mai";
const ISSUED: PartialDate = PartialDate { year: 2024, month: 8, day: 1 };
const CHECKED_ON: PartialDate = PartialDate { year: 2025, month: 6, day: 15 };
const GUESSES: u32 = 5;

/// The serial numbers of the people in [`Registry`], and their standings.
const PEOPLE: [(u32, Standing); 4] =
    [(1, Standing::Alive), (2, Standing::Deceased), (3, Standing::Missing), (4, Standing::Inactive)];

/// One person of each standing, and a bank. All four were added to one household, with a card and an electronic identity account.
struct Registry {
    server: Server,
    bank: Licensed,
}

impl Registry {
    async fn new(require_living: bool) -> Self {
        let server = Server::ready(LimitsConfig::default()).await;
        for (serial, _) in PEOPLE {
            let role = if serial == 1 { HouseholdRole::Head } else { HouseholdRole::Child };
            let person = Person {
                old_id_numbers: vec![old_id(serial)],
                credentials: vec![card(serial, CredentialType::IdentityCard, ISSUED)],
                residence_file_no: "H1".into(),
                household_role: role.into(),
                ..person(serial)
            };
            server.create(&format!("create-{serial}"), person).await.unwrap();
            let (context, level) = (Some(context(&format!("eid-{serial}"))), EidLevel::EidLevel1.into());
            let open = SetEidLevelRequest { context, key: by_id(serial), level, on: Some(CHECKED_ON) };
            EidAccountClient::new(server.channel.clone()).set_eid_level(open).await.unwrap();
        }
        for (serial, missing) in [(2, false), (3, true)] {
            let death =
                Death { person: by_id(serial), on: Some(PartialDate { month: 1, ..CHECKED_ON }), missing };
            let event = Some(Event { event: Some(Life::Death(death)), ..Event::default() });
            let context = Some(context(&format!("death-{serial}")));
            server.registry().commit_event(CommitEventRequest { context, event }).await.unwrap();
        }
        let set = Some(SetPersonStatus { key: by_id(4), status: PersonStatus::Inactive.into() });
        let deactivate = SetPersonStatusRequest { context: Some(context("deactivate")), set };
        server.registry().set_person_status(deactivate).await.unwrap();
        let registry = Self { bank: server.licensed().await, server };
        registry.permit(AccessPolicy { require_living, ..bank_policy() }).await;
        registry
    }

    async fn permit(&self, policy: AccessPolicy) {
        self.server.put(policy, Agency { guesses_per_person: GUESSES, ..agency() }).await;
    }

    fn verification(&self) -> VerificationClient<Channel> {
        VerificationClient::new(self.bank.channel.clone())
    }

    async fn verify(&self, subject: Subject) -> VerifyResponse {
        self.verification().verify(verify_request(subject)).await.unwrap().into_inner()
    }

    async fn link(&self, serial: u32, old_id_of: u32) -> VerifyIdentifierLinkResponse {
        self.verification()
            .verify_identifier_link(link_request(serial, old_id_of))
            .await
            .unwrap()
            .into_inner()
    }

    async fn credential(&self, request: VerifyCredentialRequest) -> VerifyCredentialResponse {
        self.verification().verify_credential(request).await.unwrap().into_inner()
    }

    /// The result in the latest audit record.
    fn audited_result(&self) -> String {
        self.server.accesses().pop().unwrap().result
    }
}

/// Permits neither reading nor verifying the physical status.
fn bank_policy() -> AccessPolicy {
    use Attribute::{BirthDate, FullName, HouseholdRole, OldIdNumber, ResidenceFileNo};
    let verify = [FullName, BirthDate, OldIdNumber, ResidenceFileNo, HouseholdRole].map(|attribute| {
        let weakest = if attribute == FullName { MatchStrength::Folded.into() } else { 0 };
        VerifyPermission { attribute: attribute.into(), weakest }
    });
    let operations = vec![Operation::VerifyCredential.into(), Operation::Token.into()];
    AccessPolicy { verify: verify.into(), read: vec![PersonField::BirthName.into()], operations, ..narrow() }
}

fn by_id(serial: u32) -> Option<PersonKey> {
    Some(key(id(serial)))
}

fn old_id(serial: u32) -> String {
    format!("012{serial:06}")
}

fn card(serial: u32, kind: CredentialType, issued_on: PartialDate) -> Credential {
    let number = person(serial).personal_id;
    Credential { r#type: kind.into(), number, issued_on: Some(issued_on), ..Credential::default() }
}

fn card_key(serial: u32) -> Option<CredentialKey> {
    Some(CredentialKey { r#type: CredentialType::IdentityCard.into(), number: person(serial).personal_id })
}

fn name_claim(name: &str) -> Claim {
    Claim {
        attribute: Attribute::FullName.into(),
        value: Some(claim::Value::Text(name.into())),
        ..Claim::default()
    }
}

fn subject(serial: u32, names: &[&str]) -> Subject {
    Subject {
        key: by_id(serial),
        claims: names.iter().copied().map(name_claim).collect(),
        ..Subject::default()
    }
}

fn verify_request(subject: Subject) -> VerifyRequest {
    VerifyRequest { subject: Some(subject), ..VerifyRequest::default() }
}

fn link_request(serial: u32, old_id_of: u32) -> VerifyIdentifierLinkRequest {
    let (personal_id, old_id_number) = (person(serial).personal_id, old_id(old_id_of));
    VerifyIdentifierLinkRequest { personal_id, old_id_number, ..Default::default() }
}

fn credential_request(serial: u32, name: &str) -> VerifyCredentialRequest {
    let holder_claims = vec![name_claim(name)];
    VerifyCredentialRequest {
        credential: card_key(serial),
        on: Some(CHECKED_ON),
        holder_claims,
        ..Default::default()
    }
}

fn household_request(serial: u32, other: u32) -> VerifyHouseholdRequest {
    VerifyHouseholdRequest { person: by_id(serial), other: by_id(other), ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn matching_claims_come_with_the_standing_and_a_policy_can_require_a_living_person() {
    for require_living in [false, true] {
        let registry = Registry::new(require_living).await;
        for (serial, standing) in PEOPLE {
            let passes = standing == Standing::Alive || !require_living;
            let expected = (passes, standing, require_living, None);
            let it = registry.verify(subject(serial, &[NAME])).await;
            assert_eq!((it.all_match, it.standing(), it.living_required, it.guesses), expected);
            assert_eq!(it.verdicts[0].verdict(), Verdict::Match);
            assert_eq!(registry.audited_result(), if passes { "" } else { "NOT_LIVING" });

            let batch = BatchVerifyRequest { subjects: vec![subject(serial, &[NAME])], ..Default::default() };
            let batch = registry.verification().batch_verify(batch).await.unwrap().into_inner();
            let it = &batch.results[0];
            assert_eq!((it.all_match, it.standing(), batch.living_required, it.guesses), expected);

            let part =
                VerifyStreamRequest { sequence: 1, request: Some(verify_request(subject(serial, &[NAME]))) };
            let mut parts =
                registry.verification().verify_stream(stream::iter([part])).await.unwrap().into_inner();
            let Some(Answer::Response(it)) = parts.message().await.unwrap().unwrap().result else { panic!() };
            assert_eq!((it.all_match, it.standing(), it.living_required, it.guesses), expected);

            let it = registry.link(serial, serial).await;
            let link = if passes { IdentifierLink::Linked } else { IdentifierLink::NotLiving };
            assert_eq!((it.link(), it.standing()), (link, standing));

            let it = registry.credential(credential_request(serial, NAME)).await;
            let is_dead = standing == Standing::Deceased;
            let verdict =
                if is_dead { CredentialVerdict::HolderDeceased } else { CredentialVerdict::InForce };
            assert_eq!((it.verdict(), it.all_match), (verdict, passes && !is_dead));
            assert_eq!((it.standing(), it.living_required), (standing, require_living));

            let first_failure = registry.verify(subject(serial, &[WRONG_NAME])).await;
            assert_eq!(first_failure.guesses.unwrap().left, GUESSES - 1, "the calls above cost no guess");
        }
        let it =
            registry.verification().verify_household(household_request(1, 3)).await.unwrap().into_inner();
        assert_eq!((it.same_household(), it.all_match, it.guesses), (Verdict::Match, !require_living, None));
        assert_eq!((it.standing(), it.other_standing()), (Standing::Alive, Standing::Missing));
        assert_eq!(registry.audited_result(), if require_living { "NOT_LIVING" } else { "VERDICT_MATCH" });
        registry.server.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn caller_whose_claims_all_fail_does_not_learn_the_standing() {
    let registry = Registry::new(true).await;
    let stranger =
        Person { residence_file_no: "H2".into(), household_role: HouseholdRole::Head.into(), ..person(5) };
    registry.server.create("stranger", stranger).await.unwrap();
    for (serial, standing) in PEOPLE {
        assert_eq!(registry.verify(subject(serial, &[WRONG_NAME])).await.standing(), Standing::Unspecified);
        assert_eq!(registry.audited_result(), "");
        assert_eq!(registry.verify(subject(serial, &[WRONG_NAME, NAME])).await.standing(), standing);
        let it = registry.link(serial, 9).await;
        assert_eq!((it.link(), it.standing()), (IdentifierLink::NotLinked, Standing::Unspecified));
        let it = registry
            .verification()
            .verify_household(household_request(serial, 5))
            .await
            .unwrap()
            .into_inner();
        assert_eq!([it.standing(), it.other_standing()], [Standing::Unspecified; 2]);
    }
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_come_with_the_standing() {
    let registry = Registry::new(false).await;
    let channel = || registry.server.channel.clone();
    let procedure_code = dancu_domain::access::procedures().next().unwrap().procedure_code;
    for (serial, standing) in PEOPLE {
        let (key, fields) = (|| by_id(serial), vec![PersonField::BirthName.into()]);
        let request = ReadPersonAttributesRequest { key: key(), fields, ..Default::default() };
        let attributes =
            DataAccessClient::new(registry.bank.channel.clone()).read_person_attributes(request).await;
        let context = Some(RequestContext { procedure_code: procedure_code.clone(), ..Default::default() });
        let request = ReadAttributeSetRequest { context, key: key(), ..Default::default() };
        let set = DataAccessClient::new(channel()).read_attribute_set(request).await;
        let request = ReadHouseholdRequest { key: key(), ..Default::default() };
        let household = DataAccessClient::new(channel()).read_household(request).await.unwrap().into_inner();
        let request =
            ResolveIdentifierRequest { personal_id: person(serial).personal_id, ..Default::default() };
        let resolved = VerificationClient::new(channel()).resolve_identifier(request).await;
        let request = ReadCredentialsRequest { key: key(), ..Default::default() };
        let documents =
            CredentialsClient::new(channel()).read_credentials(request).await.unwrap().into_inner();
        let request = ReadEidRequest { key: key(), ..Default::default() };
        let account = EidAccountClient::new(channel()).read_eid(request.clone()).await;
        let standings = [
            attributes.unwrap().into_inner().standing(),
            set.unwrap().into_inner().standing(),
            household.standing(),
            resolved.unwrap().into_inner().standing(),
            documents.standing(),
            account.unwrap().into_inner().standing(),
        ];
        assert_eq!(standings, [standing; 6]);
        let member = household.members.iter().find(|member| member.personal_id == person(serial).personal_id);
        assert_eq!(
            member.map(|member| member.standing),
            (standing != Standing::Deceased).then_some(standing.into())
        );
        let is_in_force = documents.verdicts == [i32::from(CredentialVerdict::InForce)];
        assert_eq!(is_in_force, standing != Standing::Deceased, "{standing:?}");

        let used = EidAccountClient::new(channel())
            .use_eid(request)
            .await
            .map(drop)
            .map_err(|it| reported_as(&it).0);
        let expected = match standing {
            Standing::Alive => Ok(()),
            Standing::Deceased => Err("EID_LOCKED".to_owned()),
            _ => Err("PERSON_INACTIVE".to_owned()),
        };
        assert_eq!(used, expected, "{standing:?}");
    }
    // At revision 4, the second person was still alive.
    let options =
        Some(ReadOptions { consistency: Consistency::AsOf.into(), revision: 4, ..Default::default() });
    let request = ReadCredentialsRequest { key: by_id(2), options, ..Default::default() };
    let past = CredentialsClient::new(channel()).read_credentials(request).await.unwrap().into_inner();
    assert_eq!(
        (past.standing(), past.verdicts().next()),
        (Standing::Deceased, Some(CredentialVerdict::Undetermined))
    );
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_is_returned_only_if_the_verification_succeeds() {
    let registry = Registry::new(true).await;
    let token = |resolution: Option<KeyResolution>| resolution.unwrap().token;
    let own = token(registry.verify(subject(1, &[NAME])).await.resolution);
    assert!(own.starts_with("person_"));
    for (serial, name, old_id_of, expected) in
        [(1, NAME, 1, own.as_str()), (1, WRONG_NAME, 9, ""), (3, NAME, 3, "")]
    {
        let batch = BatchVerifyRequest { subjects: vec![subject(serial, &[name])], ..Default::default() };
        let mut batch = registry.verification().batch_verify(batch).await.unwrap().into_inner();
        let resolutions = [
            registry.verify(subject(serial, &[NAME, name])).await.resolution,
            batch.results.remove(0).resolution,
            registry.link(serial, old_id_of).await.resolution,
            registry.credential(credential_request(serial, name)).await.resolution,
        ];
        assert_eq!(resolutions.map(token), [expected; 4], "person {serial}, {name}");
    }
    let by_token = Subject { key: Some(key(Key::Token(own.clone()))), ..subject(1, &[WRONG_NAME]) };
    let it = registry.verify(by_token).await;
    assert_eq!((it.all_match, it.standing(), token(it.resolution)), (false, Standing::Alive, own));
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn claim_can_accept_the_weakest_match_that_the_policy_permits() {
    let registry = Registry::new(false).await;
    let verify = async |name: &str, weakest_permitted, required: MatchStrength| {
        let claim = Claim { weakest_permitted, required_strength: required.into(), ..name_claim(name) };
        let it = registry.verify(Subject { claims: vec![claim], ..subject(1, &[]) }).await;
        (it.verdicts[0].verdict(), it.guesses.map(|budget| budget.left))
    };
    let (folded, unset) = ("NGUYEN THI THUY", MatchStrength::Unspecified);
    assert_eq!(verify(folded, true, unset).await, (Verdict::Match, None));
    let one_failure = (Verdict::NoMatch, Some(GUESSES - 1));
    assert_eq!(
        verify(folded, false, unset).await,
        (Verdict::NoMatch, None),
        "a permitted strength costs no guess"
    );
    assert_eq!(verify(folded, false, MatchStrength::Canonical).await, one_failure);
    assert_eq!(verify(folded, true, MatchStrength::Exact).await, one_failure, "the flag makes no new claim");
    let verify_name = vec![VerifyPermission { attribute: Attribute::FullName.into(), weakest: 0 }];
    registry.permit(AccessPolicy { verify: verify_name, ..bank_policy() }).await;
    assert_eq!(verify(folded, true, unset).await, one_failure, "the flag permits nothing");
    registry.server.shutdown().await;
}
