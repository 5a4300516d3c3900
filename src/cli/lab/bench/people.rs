//! The people that benchmark requests refer to. They come from the synthetic population and are imported before the benchmark.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use dancu_client::Client;
use dancu_domain::matching::full_name;
use dancu_domain::population::{PEOPLE, Population};
use dancu_lists::import::new_name;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::person_result::Result as LookupResult;
use dancu_proto::registry::{
    Address, Attribute, ImportResponse, PartialDate, PatchPerson, Person, PersonKey, PhysicalStatusKind,
    ReadOptions, RequestContext, Subject, UnitEdition,
};
use dancu_ui::Failure;
use indicatif::ProgressBar;
use rand::{RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio::sync::{Mutex, mpsc};

use crate::lab::claim;

/// Maximum number of people whose attributes are kept in memory, at about 100 bytes each. From a larger population, only every
/// n-th person is used.
const MAX_CACHED: u64 = 1_000_000;
/// People per chunk of the import.
const CHUNK: usize = 500;

/// The people that benchmark requests refer to.
pub struct People {
    population: Population,
    count: u64,
    known: Vec<ClaimedAttributes>,
    /// If `known` is a random sample, how many people have been taken from it.
    taken: Option<AtomicUsize>,
}

/// The attributes of a person that verification requests claim.
struct ClaimedAttributes {
    personal_id: Box<str>,
    name: Box<str>,
    birth_date: PartialDate,
    gender: i32,
}

impl People {
    /// The first `count` people of a seed's population. Dead and missing people are imported but not used, because some
    /// operations reject them.
    pub fn new(seed: u64, count: u64) -> Self {
        let population = Population::new(seed);
        let step = usize::try_from(count.div_ceil(MAX_CACHED)).expect("at most 135");
        let known = (0..count).step_by(step.max(1)).filter_map(|index| known(population.person(index)));
        Self { population, count, known: known.collect(), taken: None }
    }

    /// Like [`People::new`], but uses `size` people, each drawn independently from all of them.
    pub fn sample(seed: u64, count: u64, size: u64, sample_seed: u64) -> Self {
        let (population, mut random) = (Population::new(seed), ChaCha8Rng::seed_from_u64(sample_seed));
        let known = (0..size).filter_map(|_| known(population.person(random.random_range(0..count))));
        Self { population, count, known: known.collect(), taken: Some(AtomicUsize::new(0)) }
    }

    /// The place of the next person of a sample, which starts over at its end; `None` if the people are no sample.
    pub fn next_of_sample(&self) -> Option<usize> {
        self.taken.as_ref()?.fetch_add(1, Ordering::Relaxed).checked_rem(self.len())
    }

    /// The number of people that can be used.
    pub fn len(&self) -> usize {
        self.known.len()
    }

    pub fn key(&self, place: usize) -> PersonKey {
        Key::PersonalId(self.known[place].personal_id.to_string()).into()
    }

    /// Returns a verification subject with three matching claims: name, birth date and gender.
    pub fn subject(&self, place: usize) -> Subject {
        let known = &self.known[place];
        let claims = vec![
            claim(Attribute::FullName, Value::Text(known.name.to_string())),
            claim(Attribute::BirthDate, Value::Date(known.birth_date)),
            claim(Attribute::Gender, Value::Gender(known.gender)),
        ];
        Subject { key: Some(self.key(place)), claims, ..Subject::default() }
    }

    /// Returns a patch that changes the person's current residence, which keeps all claims true.
    pub fn patch(&self, place: usize, detail: String) -> PatchPerson {
        let residence = Address {
            unit_code: "01".to_owned(),
            unit_edition: UnitEdition::V34.into(),
            detail,
            ..Address::default()
        };
        PatchPerson {
            key: Some(self.key(place)),
            person: Some(Person { current_residence: Some(residence), ..Person::default() }),
            update_mask: Some(prost_types::FieldMask { paths: vec!["current_residence".to_owned()] }),
            expected_record_revision: 0,
        }
    }

    /// Ensures that the people are registered: checks some of them, and imports all if one is missing.
    ///
    /// # Errors
    /// If people are missing although `existing` is set, or if the import fails.
    pub async fn prepare(
        &self,
        client: &Client,
        existing: bool,
        progress: &ProgressBar,
    ) -> Result<(), Failure> {
        if self.sample_is_registered(client).await? {
            return Ok(());
        }
        if existing {
            return Err(Failure::Input(format!(
                "the registry lacks some of the {} people to query: omit --existing to import them, or specify the existing ones \
                 with --people and --seed",
                self.count
            )));
        }
        progress.set_length(self.count);
        progress.set_message("importing people");
        let mut session = client.import(RequestContext { request_id: new_name(), ..client.context() });
        let chunks = Chunks::new(self.population, 0, self.count, CHUNK);
        while let Some(chunk) = chunks.next().await {
            for answer in session.send(chunk).await? {
                imported(&answer, progress)?;
            }
        }
        for answer in session.finish().await? {
            imported(&answer, progress)?;
        }
        Ok(())
    }

    /// Whether the first, the last and some other people are registered.
    async fn sample_is_registered(&self, client: &Client) -> Result<bool, Failure> {
        let places = (0..10).map(|tenth| (self.len() - 1) * tenth / 9);
        all_registered(client, places.map(|place| self.key(place)).collect()).await
    }

    /// Returns the next `count` unregistered people of the population, in chunks. People are imported in population order, so a
    /// binary search finds the first unregistered one.
    ///
    /// # Errors
    /// If the registry cannot be read.
    pub async fn unregistered(&self, client: &Client, count: u64, chunk: usize) -> Result<Chunks, Failure> {
        let (mut there, mut absent) = (self.count, PEOPLE);
        while there < absent {
            let middle = there + (absent - there) / 2;
            let key = Key::PersonalId(self.population.person(middle).personal_id);
            if all_registered(client, vec![key.into()]).await? {
                there = middle + 1;
            } else {
                absent = middle;
            }
        }
        Ok(Chunks::new(self.population, absent, count, chunk))
    }
}

/// Whether all of these people are registered.
async fn all_registered(client: &Client, keys: Vec<PersonKey>) -> Result<bool, Failure> {
    let results = client.batch_read(keys, ReadOptions::default()).await?.results;
    Ok(results.iter().all(|result| matches!(result.result, Some(LookupResult::Person(_)))))
}

fn known(person: Person) -> Option<ClaimedAttributes> {
    use PhysicalStatusKind::{Deceased, Missing};
    let gone = person.physical_status.is_some_and(|status| matches!(status.kind(), Deceased | Missing));
    if gone || person.personal_id.is_empty() {
        return None;
    }
    let name = full_name(&person.birth_name?);
    let (birth_date, gender) = (person.birth_date?, person.gender);
    Some(ClaimedAttributes { personal_id: person.personal_id.into(), name: name.into(), birth_date, gender })
}

fn imported(answer: &ImportResponse, progress: &ProgressBar) -> Result<(), Failure> {
    progress.inc(u64::from(answer.created + answer.existing));
    let Some(reject) = answer.rejects.first() else { return Ok(()) };
    let why = reject.rejection.clone().unwrap_or_default();
    Err(Failure::Negative(format!(
        "the registry rejects the people to query: {} {} ({}). It may hold people of another seed: give their seed, or use an \
         empty cluster",
        why.field,
        why.reason().as_str_name(),
        why.detail
    )))
}

/// A queue of chunks of people, which a separate thread fills slightly ahead of the consumers. Clones share the queue.
#[derive(Clone)]
pub struct Chunks(Arc<Mutex<mpsc::Receiver<Vec<Person>>>>);

impl Chunks {
    /// Generates `count` people, starting at index `first`. Stops early at the end of the population.
    fn new(population: Population, first: u64, count: u64, chunk: usize) -> Self {
        let (sender, receiver) = mpsc::channel(64);
        let end = first.saturating_add(count).min(PEOPLE);
        // The thread exits after the last chunk, or when all consumers are dropped.
        std::thread::spawn(move || {
            let mut index = first;
            while index < end {
                let next = (index + chunk as u64).min(end);
                let people = (index..next).map(|index| population.person(index)).collect();
                if sender.blocking_send(people).is_err() {
                    break;
                }
                index = next;
            }
        });
        Self(Arc::new(Mutex::new(receiver)))
    }

    /// The next chunk; `None` after the last.
    pub async fn next(&self) -> Option<Vec<Person>> {
        self.0.lock().await.recv().await
    }
}

#[cfg(test)]
mod tests {
    use dancu_domain::matching::verify;
    use dancu_domain::validate;
    use dancu_proto::registry::write::Write as Op;
    use dancu_proto::registry::{Verdict, Write};

    use super::*;

    #[test]
    fn claims_match_the_population() {
        let people = People::new(3, 500);
        assert!((450..500).contains(&people.len()), "{}", people.len());
        let population = Population::new(3);
        let mut seen = 0;
        for index in 0..500 {
            let person = population.person(index);
            let key = PersonKey { key: Some(Key::PersonalId(person.personal_id.clone())) };
            let Some(place) = (0..people.len()).find(|&place| people.key(place) == key) else { continue };
            let verdicts = verify(&person, &people.subject(place).claims);
            assert_eq!(verdicts.len(), 3);
            assert!(verdicts.iter().all(|verdict| verdict.verdict() == Verdict::Match), "{verdicts:?}");
            seen += 1;
        }
        assert_eq!(seen, people.len());
        let patch = Write { write: Some(Op::Patch(people.patch(0, "Số 1".to_owned()).into())) };
        assert!(validate::write(&patch).is_ok());
    }

    #[test]
    fn samples_with_different_seeds_ask_about_different_people() {
        let asked = |sample_seed| {
            let people = People::sample(1, PEOPLE, 120, sample_seed);
            let next = |_| people.known[people.next_of_sample().unwrap()].personal_id.clone();
            (0..100).map(next).collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!((asked(1), asked(1).len()), (asked(1), 100));
        assert!(asked(1).is_disjoint(&asked(2)));
        assert_eq!(People::new(1, 100).next_of_sample(), None);
    }

    #[tokio::test]
    async fn chunks_hold_each_person_once() {
        let chunks = Chunks::new(Population::new(1), 15, 25, 10);
        let mut found = Vec::new();
        while let Some(chunk) = chunks.next().await {
            found.push(chunk);
        }
        assert_eq!(found.iter().map(Vec::len).collect::<Vec<_>>(), [10, 10, 5]);
        let population = Population::new(1);
        let expected: Vec<_> = (15..40).map(|index| population.person(index)).collect();
        assert_eq!(found.concat(), expected);
    }
}
