//! Searches for leaks about a person from another commune, whom a commune with every permission names in its residents' events.
//!
//! Only a field on which the right to marry or to be a parent depends may change a response. Unless the event was recorded, that
//! must cost a guess. The commune must never get access to the person.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Birth, CheckWriteRequest, CommitEventRequest, Divorce, Event, Marriage, Party, ReadPersonRequest,
    Recognition, Write,
};

use super::*;

const SEEDS: u64 = 100;
const COMMIT: &str = "PopulationRegistry/CommitEvent";
const COMMUNE: &str = "00070";
const IMPEDIMENTS: [PersonField; 6] = {
    use PersonField as F;
    [F::BirthName, F::BirthDate, F::Gender, F::PhysicalStatus, F::Relations, F::MaritalStatus]
};

/// A random event of a resident and an outsider. Some have a wrong name.
fn event(resident: &Person, outsider: &Person, random: &mut ChaCha8Rng) -> Event {
    let (one, other) = (by_uid(resident.uid), Some(Key::PersonalId(outsider.personal_id.clone()).into()));
    let [mother, father] =
        [Gender::Female, Gender::Male].map(|it| other.clone().filter(|_| outsider.gender() == it));
    let on = Some(PartialDate { year: random.random_range(2015..2026), month: 1, day: 2 });
    let life = match random.random_range(0..4) {
        0 => Life::Marriage(Marriage { one, other, unregistered: None, on }),
        1 => Life::Divorce(Divorce { one, other, on }),
        2 => Life::Recognition(Recognition { child: one, mother, father, on }),
        _ => Life::Birth(Birth {
            child: Some(Person { uid: 0, birth_date: on, ..resident.clone() }),
            mother,
            father,
            new_personal_id: None,
        }),
    };
    let name = if random.random_ratio(1, 5) { "Ai Đó".to_owned() } else { outsider.full_name() };
    let parties =
        vec![Party { personal_id: outsider.personal_id.clone(), name, birth_date: outsider.birth_date }];
    Event { event: Some(life), parties, ..Event::default() }
}

/// Limits the agency to its commune.
async fn license(registers: &Registers) {
    let operations: Vec<i32> =
        all_operations().into_iter().filter(|it| *it != Operation::Token).map(Into::into).collect();
    let policy =
        AccessPolicy { read: fields().map(Into::into).collect(), operations, sensitive: true, ..narrow() };
    for server in &registers.servers {
        server
            .put(
                policy.clone(),
                Agency { communes: vec![COMMUNE.into()], guesses_per_person: 1000, ..agency() },
            )
            .await;
    }
}

/// Returns how many events both registries accepted.
async fn search(registers: &Registers, seed: u64) -> usize {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let Some(Case { about, hidden, .. }) = registers.people(seed, random).await else { return 0 };
    license(registers).await;
    let read = ReadPersonRequest { key: by_uid(about.uid), context: fresh(), ..ReadPersonRequest::default() };
    let outsider =
        registers.servers[1].registry().read_person(read.clone()).await.unwrap().into_inner().person.unwrap();
    let is_hidden =
        async |n| registers.ask(n, "PopulationRegistry/ReadPerson", &read.encode_to_vec()).await.is_err();
    if outsider.personal_id.is_empty() || !is_hidden(0).await || !is_hidden(1).await {
        return 0;
    }
    let mut resident = of_crowd(seed, *CROWD.choose(random).unwrap());
    resident.permanent_residence.iter_mut().for_each(|home| home.unit_code = COMMUNE.into());
    add(&registers.servers[0], resident.clone()).await.unwrap();
    resident.uid = add(&registers.servers[1], resident.clone()).await.unwrap().0;
    let guesses = |n: usize| {
        registers.servers[n].node.replica().unwrap().state.view().guesses(AGENCY, about.uid).unwrap()
    };
    let (mut accepted, mut sent) = (0, BTreeSet::new());
    for _ in 0..QUESTIONS {
        let event = event(&resident, &outsider, random);
        let is_new = sent.insert(event.encode_to_vec());
        let (method, message) = if random.random() {
            (COMMIT, CommitEventRequest { context: fresh(), event: Some(event) }.encode_to_vec())
        } else {
            let write = Some(Write { write: Some(Kind::Event(event.into())) });
            (CHECK_WRITE, CheckWriteRequest { context: fresh(), write, preview: true }.encode_to_vec())
        };
        let mut answers = Vec::new();
        for n in 0..2 {
            let before = guesses(n);
            let answer = registers.ask(n, method, &message).await;
            assert!(
                (method == COMMIT && answer.is_ok()) || !is_new || guesses(n) != before,
                "seed {seed}: a free guess: {answer:?}"
            );
            assert!(is_hidden(n).await, "seed {seed}: {method} gives access");
            answers.push(answer);
        }
        if answers[0] != answers[1] {
            assert!(IMPEDIMENTS.contains(&hidden), "seed {seed}: {method} tells {hidden:?}: {answers:#?}");
            break;
        }
        accepted += usize::from(answers[0].is_ok());
    }
    accepted
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn licence_tells_only_the_impediments_of_an_outsider_and_counts_each_guess() {
    let mut registers = Registers::without_people().await;
    let (seeds, mut accepted) = (seeds(SEEDS), 0);
    for seed in seeds.clone() {
        accepted += search(&registers, seed).await;
        registers.level().await;
    }
    assert!(seeds.end - seeds.start < SEEDS || accepted > 20, "only {accepted} events were accepted");
    for server in registers.servers {
        server.shutdown().await;
    }
}
