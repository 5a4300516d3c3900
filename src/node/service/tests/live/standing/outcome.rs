//! A property test of the outcome, over all methods of verification and random states of a person. The expected outcome comes from how
//! the state was made, not from the response.

use dancu_proto::json::word;
use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::change_requests_client::ChangeRequestsClient;
use dancu_proto::registry::subscriptions_client::SubscriptionsClient;
use dancu_proto::registry::{
    ChangeRequestAction, CredentialStatusRequest, DecideChangeRequestRequest, Feed, IssueCredentialRequest,
    MergePersons, MergePersonsRequest, PutFeedRequest, Receipt, SubmitChangeRequestRequest,
    VerificationOutcome,
};
use dancu_testkit::seeds::{repeat, seeds};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use super::super::licensed::questions::{fresh, subscription};
use super::cards::qr;
use super::*;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Card {
    Good,
    Revoked,
    Expired,
    Replaced,
    NeverIssued,
}

/// A customer, and how the agency asks.
#[derive(Debug)]
struct Case {
    serial: u32,
    standing: Standing,
    card: Card,
    is_duplicate: bool,
    shares_number: bool,
    disputed: Option<PersonField>,
    name: &'static str,
    /// The claimed birth date.
    born: &'static str,
    is_of_past: bool,
    may_check_cards: bool,
    require_living: bool,
}

impl Case {
    fn new(seed: u64) -> Self {
        fn pick<T: Copy>(random: &mut ChaCha8Rng, ordinary: T, others: &[T]) -> T {
            if random.random_ratio(1, 6) { *others.choose(random).unwrap() } else { ordinary }
        }
        use PersonField::{
            BirthDate, BirthName, Credentials, OldIdNumbers, PersonalId, PhoneNumbers, PhysicalStatus,
            ResidenceFileNo,
        };
        let disputed = [
            BirthName,
            BirthDate,
            Credentials,
            OldIdNumbers,
            PersonalId,
            PhoneNumbers,
            PhysicalStatus,
            ResidenceFileNo,
        ];
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let usual_name = *[NAME, "NGUYEN THI THUY", "nguyễn thị thuý"].choose(random).unwrap();
        Self {
            serial: 10 + 3 * (seed % 300_000) as u32,
            standing: pick(
                random,
                Standing::Alive,
                &[Standing::Deceased, Standing::Missing, Standing::Inactive],
            ),
            card: pick(
                random,
                Card::Good,
                &[Card::Revoked, Card::Expired, Card::Replaced, Card::NeverIssued],
            ),
            is_duplicate: random.random_ratio(1, 12),
            shares_number: random.random_ratio(1, 12),
            disputed: random.random_ratio(1, 3).then(|| *disputed.choose(random).unwrap()),
            name: pick(random, usual_name, &["Nguyễn Thị Thùy", WRONG_NAME]),
            born: pick(random, "1990-05-17", &["1990", "1990-05-18"]),
            is_of_past: random.random_ratio(1, 12),
            may_check_cards: random.random_ratio(5, 6),
            require_living: random.random(),
        }
    }

    /// Whether a careful officer would stop at the person, or at a dispute about one of these fields.
    fn stops(&self, fields: &[PersonField]) -> bool {
        let is_disputed =
            self.disputed.is_some_and(|it| it == PersonField::PhysicalStatus || fields.contains(&it));
        self.standing != Standing::Alive || self.is_of_past || is_disputed
    }

    /// Creates the customer, a second person in the household, and a duplicate. Returns the serial number of the ID that is presented.
    async fn create(&self, server: &Server) -> u32 {
        let (serial, channel) = (self.serial, || server.channel.clone());
        let expires_on = (self.card == Card::Expired).then_some(CHECKED_ON);
        let own = Credential { expires_on, ..card(serial, CredentialType::IdentityCard, ISSUED) };
        let member = |serial, role: HouseholdRole, number: bool| Person {
            residence_file_no: format!("H{}", self.serial),
            household_role: role.into(),
            old_id_numbers: Vec::from_iter(number.then(|| old_id(self.serial))),
            ..person(serial)
        };
        let credentials = Vec::from_iter((self.card != Card::NeverIssued).then_some(own));
        let customer = Person { credentials, ..member(serial, HouseholdRole::Child, true) };
        for person in
            [member(serial + 1, HouseholdRole::Head, self.shares_number), customer, person(serial + 2)]
        {
            server
                .registry()
                .create_person(CreatePersonRequest { context: fresh(), create: Some(create(person)) })
                .await
                .unwrap();
        }
        let merge = Some(MergePersons { survivor: by_id(serial), duplicate: by_id(serial + 2) });
        server.registry().merge_persons(MergePersonsRequest { context: fresh(), merge }).await.unwrap();
        if matches!(self.card, Card::Revoked | Card::Replaced) {
            let revoke = CredentialStatusRequest {
                context: fresh(),
                credential: card_key(serial),
                since: Some(CHECKED_ON),
                holder: None,
            };
            CredentialsClient::new(channel()).revoke_credential(revoke).await.unwrap();
        }
        if self.card == Card::Replaced {
            let credential =
                Some(card(serial, CredentialType::IdentityCard, PartialDate { month: 7, ..CHECKED_ON }));
            let issue = IssueCredentialRequest { context: fresh(), key: by_id(serial), credential };
            CredentialsClient::new(channel()).issue_credential(issue).await.unwrap();
        }
        self.change(server).await;
        if self.is_duplicate { serial + 2 } else { serial }
    }

    /// Disputes a field, and sets the standing.
    async fn change(&self, server: &Server) {
        let (serial, channel) = (self.serial, || server.channel.clone());
        if let Some(field) = self.disputed {
            let (key, fields, evidence) = (by_id(serial), vec![field.into()], "a passport".into());
            let report =
                SubmitChangeRequestRequest { context: fresh(), key, fields, evidence, ..Default::default() };
            let id = ChangeRequestsClient::new(channel())
                .submit_change_request(report)
                .await
                .unwrap()
                .into_inner()
                .request
                .unwrap()
                .id;
            let context = fresh().map(|it| RequestContext { officer_id: "1".into(), ..it });
            let accept = DecideChangeRequestRequest {
                context,
                id,
                action: ChangeRequestAction::Accept.into(),
                ..Default::default()
            };
            ChangeRequestsClient::new(channel()).decide_change_request(accept).await.unwrap();
        }
        if self.standing == Standing::Inactive {
            let set = Some(SetPersonStatus { key: by_id(serial), status: PersonStatus::Inactive.into() });
            server
                .registry()
                .set_person_status(SetPersonStatusRequest { context: fresh(), set })
                .await
                .unwrap();
        } else if self.standing != Standing::Alive {
            let on = Some(PartialDate { month: 8, ..CHECKED_ON });
            let death = Death { person: by_id(serial), on, missing: self.standing == Standing::Missing };
            let event = Some(Event { event: Some(Life::Death(death)), ..Event::default() });
            server.registry().commit_event(CommitEventRequest { context: fresh(), event }).await.unwrap();
        }
    }
}

/// A method, whether an officer would stop, and the response's outcome, caveats and receipt.
type Answered = (&'static str, bool, i32, Vec<i32>, Option<Receipt>);

impl Registry {
    /// Asks every method that takes a subject.
    async fn verify_each(
        &self,
        case: &Case,
        subjects: Vec<(Subject, bool)>,
        options: Option<ReadOptions>,
    ) -> Vec<Answered> {
        let (mut client, mut all) = (self.verification(), Vec::new());
        for (subject, stops) in subjects {
            let request = VerifyRequest { receipt: true, options, ..verify_request(subject.clone()) };
            let it = client.verify(request.clone()).await.unwrap().into_inner();
            all.push(("Verify", stops, it.outcome, it.caveats, it.receipt));
            let part = VerifyStreamRequest { sequence: 1, request: Some(request) };
            let mut parts = client.verify_stream(stream::iter([part])).await.unwrap().into_inner();
            let Some(Answer::Response(it)) = parts.message().await.unwrap().unwrap().result else {
                panic!("{case:?}")
            };
            all.push(("VerifyStream", stops, it.outcome, it.caveats, it.receipt));
            let batch = BatchVerifyRequest { context: None, subjects: vec![subject.clone()], options };
            let it = client.batch_verify(batch).await.unwrap().into_inner().results.remove(0);
            all.push(("BatchVerify", stops, it.outcome, it.caveats, None));
            if !case.is_of_past {
                let asked = subscription("customers", &case.serial.to_string(), subject);
                let result = SubscriptionsClient::new(self.bank.channel.clone()).subscribe(asked).await;
                let result = result.unwrap().into_inner().results.remove(0);
                let it = result.verification.unwrap();
                assert_eq!(result.subscribed, it.outcome() != VerificationOutcome::NotConfirmed, "{case:?}");
                all.push(("Subscribe", stops, it.outcome, it.caveats, None));
            }
        }
        all
    }

    async fn ask_everything(&self, case: &Case, presented: u32) -> Vec<Answered> {
        use PersonField::{BirthDate, BirthName, Credentials, OldIdNumbers, PersonalId, ResidenceFileNo};
        let revision = self.server.node.replica().unwrap().state.view().revision();
        let options = case.is_of_past.then(|| ReadOptions {
            consistency: Consistency::AsOf.into(),
            revision,
            ..Default::default()
        });
        let date = Some(claim::Value::Date(case.born.parse().unwrap()));
        let born = Claim { attribute: Attribute::BirthDate.into(), value: date, ..Claim::default() };
        let claims = vec![Claim { weakest_permitted: true, ..name_claim(case.name) }, born];
        let is_other = ["Nguyễn Thị Thùy", WRONG_NAME].contains(&case.name) || case.born != "1990-05-17";
        let is_bad_card = case.card != Card::Good || !case.may_check_cards;
        let by_key = |key| Subject { key, claims: claims.clone(), ..Subject::default() };
        let card_qr = qr(presented, NAME, "01082024").replace(&old_id(presented), "");
        let typed = (
            by_key(by_id(presented)),
            is_other || case.is_duplicate || case.stops(&[BirthName, BirthDate, PersonalId]),
        );
        let scanned = (
            Subject { card_qr: card_qr.clone(), ..by_key(None) },
            typed.1 || is_bad_card || case.stops(&[Credentials]),
        );
        let mut subjects = vec![typed, scanned.clone()];
        if case.card != Card::NeverIssued && case.may_check_cards {
            let stops =
                is_other || is_bad_card || case.stops(&[BirthName, BirthDate, Credentials, PersonalId]);
            subjects.push((by_key(card_key(case.serial).map(|it| key(Key::Credential(it)))), stops));
        }
        let (mut client, mut all) = (self.verification(), self.verify_each(case, subjects, options).await);
        if case.may_check_cards {
            let request = VerifyCredentialRequest {
                card_qr,
                holder_claims: claims,
                options,
                receipt: true,
                ..Default::default()
            };
            let it = self.credential(request).await;
            let stops = is_other
                || is_bad_card
                || case.is_duplicate
                || case.stops(&[BirthName, BirthDate, Credentials, PersonalId]);
            all.push(("VerifyCredential", stops, it.outcome, it.caveats, it.receipt));
        }
        let request =
            VerifyIdentifierLinkRequest { options, receipt: true, ..link_request(presented, case.serial) };
        let it = client.verify_identifier_link(request).await.unwrap().into_inner();
        let stops = case.is_duplicate || case.shares_number || case.stops(&[PersonalId, OldIdNumbers]);
        all.push(("VerifyIdentifierLink", stops, it.outcome, it.caveats, it.receipt));
        let request = VerifyHouseholdRequest {
            options,
            receipt: true,
            ..household_request(case.serial + 1, presented)
        };
        let it = client.verify_household(request).await.unwrap().into_inner();
        let stops = case.is_duplicate || case.stops(&[PersonalId, ResidenceFileNo]);
        all.push(("VerifyHousehold", stops, it.outcome, it.caveats, it.receipt));
        all
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn outcome_is_confirmed_exactly_if_nothing_would_stop_a_careful_officer() {
    let registry = Registry::signing().await;
    let permit = async |case: &Case| {
        let operations = [Operation::Subscribe, Operation::History].into_iter();
        let operations = operations
            .chain(case.may_check_cards.then_some(Operation::VerifyCredential))
            .map(Into::into)
            .collect();
        registry
            .server
            .put(AccessPolicy { operations, require_living: case.require_living, ..bank_policy() }, agency())
            .await;
    };
    // Without its token key, the agency may read the past.
    registry.server.put(narrow(), Agency { policies: Vec::new(), ..agency() }).await;
    permit(&Case::new(0)).await;
    let (name, agency_id, purpose) = ("customers".into(), agency().agency_id, "banking".into());
    let feed = Some(Feed { name, agency_id, purpose, max_subscriptions: u64::MAX, ..Feed::default() });
    ChangeFeedClient::new(registry.server.channel.clone()).put_feed(PutFeedRequest { feed }).await.unwrap();
    let keys = registry.server.node.receipt_keys().await.unwrap();
    let (seeds, mut counts) = (seeds(300), [0; 4]);
    for seed in seeds.clone() {
        let case = Case::new(seed);
        permit(&case).await;
        let presented = case.create(&registry.server).await;
        for (method, stops, number, caveats, receipt) in registry.ask_everything(&case, presented).await {
            let outcome = VerificationOutcome::try_from(number).unwrap();
            let is_confirmed = outcome == VerificationOutcome::Confirmed;
            assert!(
                is_confirmed != stops && is_confirmed == caveats.is_empty(),
                "{method}: {outcome:?} {caveats:?}: {case:?}\n{}",
                repeat(seed)
            );
            if let Some(receipt) = receipt {
                let content = dancu_store::receipt::check(&receipt.jws, &keys).unwrap().content;
                assert_eq!((content.outcome.as_str(), content.caveats.len()), (word(outcome), caveats.len()));
            }
            counts[number as usize] += 1;
        }
    }
    assert!(
        counts[0] == 0 && (seeds.count() < 300 || counts[1..].iter().all(|count| *count > 300)),
        "{counts:?}"
    );
    registry.server.shutdown().await;
}
