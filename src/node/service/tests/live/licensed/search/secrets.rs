//! Searches for leaks of facts that are not current values of fields. Two registries differ in one [`Secret`], and an agency that
//! must not learn it sends the same reads and verifications to both. There are no exceptions: all responses must be equal.

use dancu_domain::policy::Permissions;
use dancu_proto::registry::{
    HouseholdRole, MergePersons, MergePersonsRequest, PersonStatus, SetPersonStatus, SetPersonStatusRequest,
    UpdatePerson, UpdatePersonRequest,
};

use super::super::questions::{Probe, probes};
use super::*;

/// The number of seeds in a default run.
const SEEDS: u64 = 60;

const NAME: &str = "Nguyễn Thị Thúy";

/// A name that nobody has now.
const FORMER_NAME: &str = "Nguyễn Thị Mai";

/// What the registries differ in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Secret {
    /// A replaced value. The agency may read and verify everything, but lacks the HISTORY operation.
    Past,
    /// Whether the person is alive and active. The agency makes only wrong claims.
    Standing,
    /// Which of two people holds a number. The agency is token-only, may have lost the TOKEN operation, and makes only wrong claims.
    Holder,
    /// Whether a customer's record has been merged into another. The agency is token-only, and its claims are right.
    Merge,
}

/// The two people of a seed, before they are added. They have the same name and birth date.
struct Pair {
    person: Person,
    other: Person,
    /// A CMND number that neither of them has.
    number: String,
}

impl Pair {
    fn of(seed: u64) -> Self {
        let serial = seed % 100_000 * 3;
        let number = |n: u64| (100_000_000 + serial + n).to_string();
        let [year, month, day] =
            [50 + seed % 50, 1 + seed / 50 % 12, 1 + seed / 600 % 28].map(|it| it as u32);
        let somebody = |n: u64| Person {
            personal_id: format!("0011{year}{:06}", serial + n),
            birth_date: Some(PartialDate { year: 1900 + year, month, day }),
            old_id_numbers: vec![number(n)],
            permanent_residence: address("01"),
            ..person(0)
        };
        Self { person: somebody(0), other: somebody(1), number: number(2) }
    }
}

fn address(province: &str) -> Option<Address> {
    Some(Address { unit_code: province.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() })
}

fn in_household(person: &Person, head: &Person, role: HouseholdRole) -> Person {
    Person { residence_file_no: head.personal_id.clone(), household_role: role.into(), ..person.clone() }
}

/// A former version of the person in each registry. The first has the values that the agency asks about.
fn former_versions(pair: &Pair, random: &mut ChaCha8Rng) -> [Person; 2] {
    let now = || pair.person.clone();
    let called = |given: &str| {
        let birth_name = now().birth_name.map(|name| PersonName { given: given.into(), ..name });
        Person { birth_name, ..now() }
    };
    match random.random_range(0..4) {
        0 => ["Mai", "Lan"].map(called),
        1 => [vec![pair.number.clone()], Vec::new()].map(|old_id_numbers| Person { old_id_numbers, ..now() }),
        2 => ["46", "79"].map(|province| Person { permanent_residence: address(province), ..now() }),
        _ => [
            in_household(&pair.person, &pair.other, HouseholdRole::Child),
            in_household(&pair.person, &pair.person, HouseholdRole::Head),
        ],
    }
}

/// Makes the person dead, missing or inactive.
async fn end_standing(server: &Server, uid: u64, random: &mut ChaCha8Rng) {
    if random.random_ratio(1, 3) {
        let set = Some(SetPersonStatus { key: by_uid(uid), status: PersonStatus::Inactive.into() });
        server
            .registry()
            .set_person_status(SetPersonStatusRequest { context: by_another(), set })
            .await
            .unwrap();
        return;
    }
    let death = Life::Death(Death { person: by_uid(uid), on: Some(TODAY), missing: random.random() });
    let event = Some(Event { event: Some(death), ..Event::default() });
    server.registry().commit_event(CommitEventRequest { context: by_another(), event }).await.unwrap();
}

impl Registers {
    /// Adds the pair, and then makes one more write in each registry. Returns the uids and the revision of the person's creation.
    async fn hide(&self, secret: Secret, pair: &Pair, random: &mut ChaCha8Rng) -> About {
        let numbered =
            |person: &Person| Person { old_id_numbers: vec![pair.number.clone()], ..person.clone() };
        let twice = |person: &Person| [person.clone(), person.clone()];
        let (others, people) = match secret {
            Secret::Past => (
                twice(&in_household(&pair.other, &pair.other, HouseholdRole::Head)),
                former_versions(pair, random),
            ),
            Secret::Holder => {
                ([pair.other.clone(), numbered(&pair.other)], [numbered(&pair.person), pair.person.clone()])
            }
            Secret::Standing | Secret::Merge => (twice(&pair.other), twice(&pair.person)),
        };
        let mut added = Vec::new();
        for (n, server) in self.servers.iter().enumerate() {
            let (other, _) = add(server, others[n].clone()).await.unwrap();
            let (uid, revision) = add(server, people[n].clone()).await.unwrap();
            added.push((uid, other, revision));
            match (secret, n) {
                (Secret::Past, _) => {
                    let person = Some(pair.person.clone());
                    let update = Some(UpdatePerson { key: by_uid(uid), person, expected_record_revision: 0 });
                    let request = UpdatePersonRequest { context: by_another(), update };
                    server.registry().update_person(request).await.unwrap();
                }
                (Secret::Standing, 0) => end_standing(server, uid, random).await,
                (Secret::Merge, 0) => {
                    let merge = Some(MergePersons { survivor: by_uid(other), duplicate: by_uid(uid) });
                    let request = MergePersonsRequest { context: by_another(), merge };
                    server.registry().merge_persons(request).await.unwrap();
                }
                _ => {
                    let phone = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
                    change(server, uid, phone, "phone_numbers").await.unwrap();
                }
            }
        }
        assert_eq!(added[0], added[1], "both registries have the same uids and revisions");
        let (uid, other, revision) = added[0];
        About { uid, other, like: pair.person.clone(), revision }
    }

    /// Gives the agency the widest permissions under which it must not learn the secret.
    async fn license_without(&self, secret: Secret, random: &mut ChaCha8Rng) {
        let attributes = (1..40).filter_map(|number| Attribute::try_from(number).ok());
        let verify = |attribute: Attribute| VerifyPermission { attribute: attribute.into(), weakest: 0 };
        let all = AccessPolicy { verify: attributes.map(verify).collect(), sensitive: true, ..narrow() };
        let names = AccessPolicy { verify: vec![verify(Attribute::FullName)], ..narrow() };
        let shop = AccessPolicy { operations: vec![Operation::Token.into()], ..names.clone() };
        let steps = match secret {
            Secret::Past => {
                let operations = all_operations().into_iter().filter(|it| *it != Operation::History);
                let (read, operations) =
                    (fields().map(Into::into).collect(), operations.map(Into::into).collect());
                vec![AccessPolicy { read, operations, ..all }]
            }
            Secret::Standing => vec![AccessPolicy { require_living: random.random(), ..all }],
            Secret::Holder if random.random() => vec![shop, names],
            Secret::Holder | Secret::Merge => vec![shop],
        };
        for server in &self.servers {
            // This deletes the token key of an earlier seed.
            server.put(narrow(), Agency { policies: Vec::new(), ..agency() }).await;
            for policy in &steps {
                server.put(policy.clone(), agency()).await;
            }
        }
    }

    /// Like [`Registers::ask`], but also lists the records for which the response has tokens.
    async fn ask_with_tokens(&self, n: usize, method: &str, message: Vec<u8>) -> Result<String, String> {
        let path = format!("/dancu.registry.v1.{method}");
        let answer = raw::call(&self.agencies[n].channel, &path, message.into()).await;
        let words =
            self.types.answer(method, answer.as_ref().ok().and_then(Option::as_deref).unwrap_or_default());
        let state = self.servers[n].node.replica().unwrap().state.view();
        let uid = |(_, token): (&str, &str)| {
            state.policies().uid_of(token, &Permissions::everything(), "").unwrap()
        };
        let uids: Vec<u64> =
            words.lines().filter_map(|line| line.split_once("/resolution/token=")).map(uid).collect();
        normalized(&self.types, method, answer).map(|text| format!("{text}\ntokens of {uids:?}"))
    }

    /// Sends the requests of one seed to both registries. Returns how many of them were served, or the description of a leak.
    async fn search_for(&self, secret: Secret, seed: u64) -> Result<u64, String> {
        let (mut random, pair) = (ChaCha8Rng::seed_from_u64(seed), Pair::of(seed));
        let about = self.hide(secret, &pair, &mut random).await;
        self.license_without(secret, &mut random).await;
        let (uid, own_number) =
            (Key::PersonUid(about.uid), Key::OldIdNumber(pair.person.old_id_numbers[0].clone()));
        let (personal_id, number) =
            (Key::PersonalId(pair.person.personal_id.clone()), Key::OldIdNumber(pair.number.clone()));
        let keys = match secret {
            Secret::Past => vec![uid, personal_id, number, Key::PersonUid(about.other)],
            Secret::Standing => vec![uid, personal_id, own_number],
            Secret::Holder => vec![number],
            Secret::Merge => vec![uid, own_number],
        };
        let name = if secret == Secret::Merge { NAME } else { FORMER_NAME };
        let as_of = |revision| {
            Some(ReadOptions { consistency: Consistency::AsOf.into(), revision, ..Default::default() })
        };
        let modes = match secret {
            Secret::Past => vec![as_of(about.revision), as_of(about.revision + 1)],
            _ => vec![None, as_of(about.revision + 1)],
        };
        let mut served = 0;
        for (whose, options) in
            keys.iter().flat_map(|whose| modes.iter().map(move |options| (whose, *options)))
        {
            let probe = Probe { key: key(whose.clone()), name, number: &pair.number, options };
            for (method, message) in probes(&about, &probe) {
                let named = |n| {
                    if secret == Secret::Merge { self.by_token(n, method, &message) } else { message.clone() }
                };
                let (one, other) = tokio::join!(
                    self.ask_with_tokens(0, method, named(0)),
                    self.ask_with_tokens(1, method, named(1))
                );
                if one != other {
                    let request = self.types.request(method, &message);
                    let [one, other] = [lines_only_in(&one, &other), lines_only_in(&other, &one)];
                    return Err(format!(
                        "seed {seed}: {method} tells it: {secret:?}\n{request}\n--- one\n{one}\n--- other\n{other}"
                    ));
                }
                served += u64::from(one.is_ok() && method == "Verification/Verify");
            }
        }
        Ok(served)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn licence_tells_no_past_standing_or_token_that_it_does_not_cover() {
    const SECRETS: [Secret; 4] = [Secret::Past, Secret::Standing, Secret::Holder, Secret::Merge];
    let registers = Registers::ready().await;
    let mut served = BTreeMap::<_, u64>::new();
    for seed in seeds(SEEDS) {
        let secret = SECRETS[seed as usize % SECRETS.len()];
        match registers.search_for(secret, seed).await {
            Ok(count) => *served.entry(secret).or_default() += count,
            Err(leak) => panic!("{leak}\n{}", repeat(seed)),
        }
    }
    assert!(served.values().all(|count| *count > 0), "some secrets were not tested: {served:?}");
    for server in registers.servers {
        server.shutdown().await;
    }
}
