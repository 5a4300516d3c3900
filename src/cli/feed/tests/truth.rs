//! A randomized test that a deduplicating webhook receiver converges to the state of the registry, despite receiver failures,
//! changes of the feed definition, and restarts of `dancu feed post`. `scripts/trials/try-feed` runs it with more events.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use dancu_client::{Client, ClientOptions};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AccessPolicy, Address, Agency, Atomicity, Feed, LegalBasis, PatchPerson, Person, PersonField, PersonKey,
    RequestContext, UnitEdition, Write,
};
use dancu_runtime::config::{NodeConfig, Role};
use dancu_testkit::events::Events;
use dancu_testkit::seeds::seed;
use dancu_testkit::waiting;
use hyper::Uri;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use tempfile::TempDir;
use tokio::task::JoinHandle;

use super::endpoint::Certificates;
use super::inbox::Inbox;
use crate::feed::follow::lines;
use crate::feed::parked::Parked;
use crate::feed::post::send;
use crate::feed::receiver::redacted_url;
use crate::feed::state::State;
use crate::serving::Serving;

const FIELDS: [PersonField; 4] = [
    PersonField::BirthName,
    PersonField::BirthDate,
    PersonField::PermanentResidence,
    PersonField::PhysicalStatus,
];
/// The province to which the feed is sometimes restricted, and one other province.
const PROVINCES: [&str; 2] = ["79", "46"];
/// How long to wait for the receiver to converge.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for the receiver's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(200);

/// An in-process registry with a generator of random life events.
struct Registry {
    serving: Serving,
    operator: Client,
    agency: Client,
    events: Events,
    random: ChaCha8Rng,
    _folder: TempDir,
}

impl Registry {
    async fn start(random: &mut ChaCha8Rng) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let serving =
            Serving::start(NodeConfig::loopback("node1", Role::Central, folder.path())).await.unwrap();
        let member = serving.node().member();
        let client = |agency: &str| {
            let options =
                ClientOptions { agency_id: agency.to_owned(), deadline: TIMEOUT, ..ClientOptions::default() };
            Client::connect(vec![member.client_address.clone()], options).unwrap()
        };
        let (operator, agency) = (client("A1"), client("TAX"));
        operator.init(vec![member.peer_address.clone()]).await.unwrap();
        let policy = AccessPolicy {
            name: "tax".into(),
            law: "a law".into(),
            purposes: vec!["tax".into()],
            legal_bases: vec![LegalBasis::Law.into()],
            read: FIELDS.map(i32::from).to_vec(),
            ..AccessPolicy::default()
        };
        operator.put_policy(policy).await.unwrap();
        let tax = Agency { agency_id: "TAX".into(), policies: vec!["tax".into()], ..Agency::default() };
        operator.put_agency(tax).await.unwrap();
        let events = Events::new(random.random());
        let random = ChaCha8Rng::seed_from_u64(random.random());
        let mut registry = Self { serving, operator, agency, events, random, _folder: folder };
        registry.put_feed().await;
        registry
    }

    /// Redefines the feed with random fields and provinces.
    async fn put_feed(&mut self) {
        let mut fields = FIELDS.map(i32::from).to_vec();
        fields.truncate(self.random.random_range(1..=FIELDS.len()));
        let provinces = if self.random.random() { vec![PROVINCES[0].to_owned()] } else { Vec::new() };
        let feed = Feed {
            name: "tax".into(),
            agency_id: "TAX".into(),
            purpose: "tax".into(),
            legal_basis: LegalBasis::Law.into(),
            fields,
            provinces,
            ..Feed::default()
        };
        self.operator.put_feed(feed).await.unwrap();
    }

    async fn write(&mut self, count: usize) {
        for _ in 0..count.div_ceil(50) {
            let writes = (0..count.min(50)).map(|_| self.event()).collect();
            let context = RequestContext { confirmed: Events::confirmed(), ..self.operator.context() };
            self.operator.commit_batch(context, writes, Atomicity::Each).await.unwrap();
        }
    }

    /// Generates a life event or a move between the provinces. The registry rejects some of them.
    fn event(&mut self) -> Write {
        let people = self.events.world().people();
        if people == 0 || self.random.random_ratio(2, 3) {
            return self.events.next().unwrap().write;
        }
        let home = Address {
            unit_code: PROVINCES[self.random.random_range(0..2)].to_owned(),
            unit_edition: UnitEdition::V34.into(),
            detail: "a house".to_owned(),
            ..Address::default()
        };
        let patch = PatchPerson {
            key: Some(PersonKey { key: Some(Key::PersonUid(self.random.random_range(1..=people))) }),
            person: Some(Person { permanent_residence: Some(home), ..Person::default() }),
            update_mask: Some(prost_types::FieldMask { paths: vec!["permanent_residence".to_owned()] }),
            expected_record_revision: 0,
        };
        Write { write: Some(Kind::Patch(patch.into())) }
    }

    /// Returns the people that the receiver should have, by reading a separate snapshot of the feed.
    async fn truth(&self) -> BTreeMap<u64, Value> {
        let (mut session, mut people) = (self.agency.follow("tax", None), BTreeMap::new());
        loop {
            let message = session.next().await.unwrap();
            for line in lines(&message, &mut 0) {
                match (line["uid"].as_u64(), line.get("person")) {
                    (Some(uid), Some(person)) => drop(people.insert(uid, person.clone())),
                    (Some(uid), None) => drop(people.remove(&uid)),
                    _ => {}
                }
            }
            if message.complete_revision != 0 && message.behind == 0 {
                return without_revisions(people);
            }
        }
    }

    /// Runs `dancu feed post`.
    fn post(&self, folder: &Path, url: &Uri, certificates: &Certificates) -> JoinHandle<()> {
        let mut state = State::open(folder, "tax", &redacted_url(url)).unwrap();
        let mut receiver = certificates.receiver(url.clone(), &state);
        receiver.timeout = RESPONSE_TIMEOUT;
        let client = self.agency.clone();
        tokio::spawn(async move { send(&client, &mut state, &mut receiver).await.unwrap() })
    }
}

/// Removes `record_revision`, which also changes when a field outside the feed changes.
fn without_revisions(mut people: BTreeMap<u64, Value>) -> BTreeMap<u64, Value> {
    for person in people.values_mut().filter_map(Value::as_object_mut) {
        person.remove("record_revision");
    }
    people
}

async fn kill(posting: JoinHandle<()>) {
    posting.abort();
    assert!(posting.await.unwrap_err().is_cancelled(), "the command ended by itself");
}

async fn eventually(what: &str, condition: impl Fn() -> bool) {
    waiting::eventually(what, TIMEOUT, async || condition().then_some(())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn receiver_that_skips_known_ids_has_the_truth_in_the_end() {
    let seed = seed();
    let events = std::env::var("DANCU_EVENTS").map_or(600, |text| text.parse().expect("a number"));
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let (mut registry, certificates) = (Registry::start(random).await, Certificates::new());
    let folder = tempfile::tempdir().unwrap();
    let parked = Parked::open(folder.path()).unwrap();
    let open = async |inbox: &Inbox| {
        let inbox = inbox.clone();
        certificates.listen(move |sent| inbox.clone().answer(sent)).await
    };
    let mut inbox = Inbox::new(random);
    let mut url = open(&inbox).await;
    let rounds = 8;
    for round in 0..rounds {
        registry.write(events / rounds).await;
        let happens = match round % 4 {
            0 => "nothing",
            1 => {
                registry.put_feed().await;
                "the feed has other fields or provinces"
            }
            2 => {
                // Apply the documented repair: delete the state file.
                inbox.lose_data();
                std::fs::remove_file(folder.path().join("state.json")).unwrap();
                "the receiver has lost its data"
            }
            _ => {
                inbox = Inbox::new(random);
                url = open(&inbox).await;
                "the receiver has moved to an empty machine"
            }
        };
        let truth = registry.truth().await;
        let is_true = || inbox.people().map(without_revisions).as_ref() == Some(&truth);
        // One person stays parked until the command has been killed.
        let waiting = truth.keys().nth(random.random_range(0..truth.len().max(1))).copied();
        waiting.iter().for_each(|uid| parked.park(*uid).unwrap());
        let posting = registry.post(folder.path(), &url, &certificates);
        let requests = inbox.requests() + random.random_range(1..12);
        let idle = Instant::now() + Duration::from_millis(200);
        eventually("requests", || inbox.requests() >= requests || Instant::now() > idle).await;
        kill(posting).await;
        waiting.iter().for_each(|uid| assert!(parked.release(*uid).unwrap()));
        let posting = registry.post(folder.path(), &url, &certificates);
        eventually(&format!("the truth in round {round}: {happens}"), is_true).await;
        kill(posting).await;
        println!("round {round}: {} people, as in the register, although {happens}", truth.len());
    }
    registry.serving.stop_without_transfer().await;
}
