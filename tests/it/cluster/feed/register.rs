//! Writes random life events to the registry. For each revision, it computes what an agency that follows the change feed must
//! have in its copy of the records.

use std::collections::{BTreeMap, BTreeSet};

use dancu::client::Client;
use dancu::proto::registry::person_result::Result as Found;
use dancu::proto::registry::write::Write as Kind;
use dancu::proto::registry::write_outcome::Outcome;
use dancu::proto::registry::{
    Address, Atomicity, Consistency, PatchPerson, Person, ReadOptions, RequestContext, Write,
};
use dancu_harness::api;
use dancu_harness::people::residence;
use dancu_testkit::events::Events;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::copy::{Fields, Kept, fields};

/// The province of the random events, which the feed covers, and another one.
pub const PROVINCES: [&str; 2] = ["79", "46"];

/// The number of writes per call: many while the registry is being filled, and few while the feed is running.
const MANY: usize = 500;
const FEW: usize = 20;

/// The last revision that a call created, and the people that it may have changed.
type Changed = (u64, Vec<u64>);

/// Writes random events.
pub struct Writer {
    client: Client,
    random: ChaCha8Rng,
    events: Events,
    changed: UnboundedSender<Changed>,
}

impl Writer {
    /// A writer for an empty register, and its record of changes.
    pub fn new(client: Client, random: &mut ChaCha8Rng) -> (Self, Register) {
        let (changed, changes) = unbounded_channel();
        let (events, random) = (Events::new(random.random()), ChaCha8Rng::seed_from_u64(random.random()));
        let register = Register { client: client.clone(), changes, known: BTreeMap::new(), people: 0 };
        (Self { client, random, events, changed }, register)
    }

    /// Writes until the registry has about this many people.
    pub async fn fill(&mut self, people: u64) {
        while self.events.world().people() < people {
            self.commit(MANY).await;
        }
    }

    /// Writes this many events, and returns the last revision.
    pub async fn write(&mut self, count: usize) -> u64 {
        let mut last = 0;
        for _ in 0..count.div_ceil(FEW) {
            last = self.commit(FEW).await;
        }
        last
    }

    async fn commit(&mut self, count: usize) -> u64 {
        let writes = (0..count).map(|_| self.event()).collect();
        let context = RequestContext { confirmed: Events::confirmed(), ..self.client.context() };
        let answer = self.client.commit_batch(context, writes, Atomicity::Each).await.unwrap();
        let mut people = Vec::new();
        for outcome in answer.outcomes {
            if let Some(Outcome::Written(written)) = outcome.outcome {
                people.push(written.person_uid);
                people.extend(written.others);
            }
        }
        let revision = answer.meta.unwrap().revision;
        self.changed.send((revision, people)).unwrap();
        revision
    }

    /// A life event or a move between the provinces. Some are rejected.
    fn event(&mut self) -> Write {
        let people = self.events.world().people();
        if people == 0 || self.random.random_ratio(4, 5) {
            return self.events.next().unwrap().write;
        }
        let province = PROVINCES[self.random.random_range(0..2)];
        let home = Address { unit_code: province.to_owned(), ..residence("a house") };
        let patch = PatchPerson {
            key: Some(api::by_uid(self.random.random_range(1..=people))),
            person: Some(Person { permanent_residence: Some(home), ..Person::default() }),
            update_mask: Some(prost_types::FieldMask { paths: vec!["permanent_residence".to_owned()] }),
            expected_record_revision: 0,
        };
        Write { write: Some(Kind::Patch(patch.into())) }
    }
}

/// The source of truth: the registry itself, read as of a revision.
pub struct Register {
    client: Client,
    changes: UnboundedReceiver<Changed>,
    /// Changes that were not compared yet, by the last revision of their call.
    known: BTreeMap<u64, Vec<u64>>,
    /// The highest uid so far.
    people: u64,
}

impl Register {
    /// Compares a copy that is complete at some revision with the registry. Only people who may have changed since the last
    /// comparison are compared.
    pub async fn compare(&mut self, copy: &mut Kept) {
        let revision = copy.complete_revision();
        // The feed may be faster than the acknowledgement of a write.
        while self.known.last_key_value().is_none_or(|(last, _)| *last < revision) {
            let (last, people) = self.changes.recv().await.expect("all changes are by the writer");
            self.people = people.iter().copied().chain([self.people]).max().unwrap_or_default();
            self.known.entry(last).or_default().extend(people);
        }
        let later = self.known.split_off(&revision);
        let mut uids: BTreeSet<u64> = std::mem::take(&mut self.known).into_values().flatten().collect();
        // The revision may lie within this call.
        uids.extend(later.first_key_value().into_iter().flat_map(|(_, people)| people));
        self.known = later;
        let (held, mut expected) = (copy.people(&uids), self.expected(&uids, revision).await);
        let missing: Vec<u64> = expected.keys().filter(|uid| !held.contains_key(uid)).copied().collect();
        for uid in missing {
            assert!(self.left_after(uid, revision).await, "person {uid} is missing at revision {revision}");
            expected.remove(&uid);
        }
        for (uid, fields) in &held {
            assert_eq!(Some(fields), expected.get(uid), "person {uid} at revision {revision}");
        }
    }

    /// Compares everyone. Nothing may have changed since the copy's revision.
    pub async fn compare_all(&self, copy: &mut Kept) -> usize {
        let (held, revision) = (copy.all(), copy.complete_revision());
        let expected = self.expected(&(1..=self.people).collect(), revision).await;
        let differs = |uid: &&u64| held.get(uid) != expected.get(uid);
        let wrong: Vec<_> = held.keys().chain(expected.keys()).filter(differs).collect();
        assert!(wrong.is_empty(), "at revision {revision} the copy is wrong about {wrong:?}");
        held.len()
    }

    /// Those of the given people whom the agency may see as of a revision.
    async fn expected(&self, uids: &BTreeSet<u64>, revision: u64) -> BTreeMap<u64, Fields> {
        let uids: Vec<u64> = uids.iter().copied().collect();
        let mut expected = BTreeMap::new();
        for part in uids.chunks(1000) {
            let keys = part.iter().map(|uid| api::by_uid(*uid)).collect();
            let read = self.client.batch_read(keys, api::at(Consistency::AsOf, revision)).await.unwrap();
            for (uid, result) in part.iter().zip(read.results) {
                // The key of a merged record resolves to a different record.
                if let Some(Found::Person(person)) = result.result
                    && person.uid == *uid
                    && lives_here(&person)
                {
                    expected.insert(*uid, fields(&person));
                }
            }
        }
        expected
    }

    /// Whether a person left the province after a revision, in which case the feed does not send their earlier changes either.
    async fn left_after(&self, uid: u64, revision: u64) -> bool {
        let history = self.client.history(api::by_uid(uid), ReadOptions::default(), 1000, 0).await.unwrap();
        let versions = history.versions.into_iter().filter_map(|version| version.person);
        versions.take_while(|person| person.record_revision > revision).any(|person| !lives_here(&person))
    }
}

pub fn lives_here(person: &Person) -> bool {
    // The events give a stay no last day, so one that has it has ended.
    let temporary = person
        .temporary_residences
        .iter()
        .filter(|it| it.until.is_none())
        .filter_map(|residence| residence.address.as_ref());
    let mut homes = person.permanent_residence.iter().chain(&person.current_residence).chain(temporary);
    homes.any(|home| home.unit_code == PROVINCES[0])
}
