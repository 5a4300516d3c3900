//! Property tests of facts. Each seed invents the lives of a few people, and tells them to a registry in different ways.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{AnnulFact, Fact, FactKind, Gender, Person, Write};
use dancu_testkit::seeds::{search, seeds};
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::life_events::{event, key};
use super::marriages::{dies, marries};
use super::model::Register;
use super::random_events::check;
use super::record;
use super::timelines::{
    becomes, citizen, deregisters, divorces, facts_of, goes_missing, recognizes, settles, stays,
};
use super::warnings::register;
use crate::command::annul::tests::{grounds, run_confirmed};
use crate::facts;

const SEEDS: u64 = 1_000;

/// The men have odd uids. The child is the last.
const ADULTS: u64 = 6;
const CHILD: u64 = ADULTS + 1;

fn people() -> Register {
    let adults = ["An", "Ba", "Cao", "Dung", "Hai", "Lan"].into_iter().zip(0..).map(|(name, n)| {
        citizen(name, if n % 2 == 0 { Gender::Male } else { Gender::Female }, &format!("196{n}-01-02"))
    });
    register(adults.chain([citizen("Con", Gender::Female, "1995-01-02")]))
}

/// What is true so far.
#[derive(Clone, Default)]
struct Lives {
    /// Every couple, and whether they are still married.
    couples: Vec<(u64, u64, bool)>,
    dead: Vec<u64>,
    missing: Vec<u64>,
    homeless: Vec<u64>,
    parents: Vec<u64>,
}

/// An event, and the kind of the fact of `uid` that it records or ends.
#[derive(Clone)]
struct Told {
    write: Kind,
    uid: u64,
    kind: FactKind,
    is_divorce: bool,
}

impl Lives {
    /// A random event that is possible on a day, which also serves as a unique address. `None` if the attempt is not possible.
    fn attempt(&mut self, on: &str, random: &mut ChaCha8Rng) -> Option<Told> {
        let uid = Some(random.random_range(1..=ADULTS)).filter(|uid| !self.dead.contains(uid))?;
        let marriage = |uid: u64| self.couples.iter().position(|it| it.2 && [it.0, it.1].contains(&uid));
        let (own, other) = (marriage(uid), random.random_range(1..=ADULTS));
        let is_couple = |it: &(u64, u64, bool)| [(uid, other), (other, uid)].contains(&(it.0, it.1));
        let is_free =
            |uid| marriage(uid).is_none() && !self.dead.contains(&uid) && !self.missing.contains(&uid);
        let may_marry =
            uid % 2 != other % 2 && is_free(uid) && is_free(other) && !self.couples.iter().any(is_couple);
        let told = |write, kind| Some(Told { write, uid, kind, is_divorce: false });
        match (random.random_range(0..16), own) {
            (0..8, None) if may_marry => {
                self.couples.push((uid, other, true));
                told(marries(uid, other, on), FactKind::Marriage)
            }
            (0..4, Some(own)) => {
                let (one, other, is_married) = &mut self.couples[own];
                *is_married = false;
                told(divorces(*one, *other, on), FactKind::Marriage).map(|it| Told { is_divorce: true, ..it })
            }
            (8, _) => {
                self.dead.push(uid);
                own.into_iter().for_each(|own| self.couples[own].2 = false);
                told(dies(uid, on), FactKind::Death)
            }
            (9 | 10, _) => {
                self.homeless.retain(|it| *it != uid);
                told(settles(uid, on, on), FactKind::PermanentResidence)
            }
            (11, _) if !self.homeless.contains(&uid) => {
                self.homeless.push(uid);
                told(deregisters(uid, on), FactKind::PermanentResidence)
            }
            (12, _) => told(
                stays(uid, on, on, &format!("{}", on[..4].parse::<u32>().ok()? + 2)),
                FactKind::TemporaryResidence,
            ),
            (13, _) => told(becomes(uid, ["VN", "FR", "LA"].choose(random)?, on), FactKind::Nationality),
            (14, _) if self.parents.iter().all(|parent| parent % 2 != uid % 2) => {
                self.parents.push(uid);
                told(recognizes(CHILD, uid, uid % 2 == 1, on), FactKind::Parentage)
            }
            (15, _) if random.random_ratio(1, 3) && !self.missing.contains(&uid) => {
                self.missing.push(uid);
                told(goes_missing(uid, on), FactKind::Missing)
            }
            _ => None,
        }
    }

    /// Whether the event since `before` becomes true later. The true event then corrects it, and nothing is left to annul.
    fn anticipates(&self, before: &Self, last: &Self) -> bool {
        let is_married = |it: &(u64, u64, bool)| {
            last.couples
                .iter()
                .any(|(one, other, _)| [(*one, *other), (*other, *one)].contains(&(it.0, it.1)))
        };
        self.couples[before.couples.len()..].iter().any(is_married)
            || self.parents[before.parents.len()..].iter().any(|uid| last.parents.contains(uid))
            || self.missing[before.missing.len()..].iter().any(|uid| last.missing.contains(uid))
    }

    fn next(&mut self, on: &str, random: &mut ChaCha8Rng) -> Option<Told> {
        (0..20).find_map(|_| self.attempt(on, random))
    }
}

/// One event a year, in the order in which they happened, each with the state before it. Also returns the final state.
fn story(random: &mut ChaCha8Rng) -> (Vec<(Lives, Kind)>, Lives) {
    let mut lives = Lives::default();
    let event = |year| Some((lives.clone(), lives.next(&format!("{year}-03-04"), random)?.write));
    ((2000..2016).map_while(event).collect(), lives)
}

/// Sends the events, and those that were rejected again until no more are accepted. Returns the rest.
fn tell(register: &mut Register, mut events: Vec<Kind>) -> Vec<Kind> {
    loop {
        let before = events.len();
        events.retain(|write| {
            matches!(run_confirmed(register, write.clone()).outcome, Some(Outcome::Rejected(_)))
        });
        if events.len() == before {
            return events;
        }
    }
}

fn shown(write: &Kind) -> serde_json::Value {
    json!(Write { write: Some(write.clone()) })
}

/// A record and its valid facts, without what tells how and when they were recorded.
fn truth(register: &Register, uid: u64) -> (Person, Vec<Fact>) {
    let mut person = Person { record_revision: 0, ..record(register, uid) };
    person.relations.sort_by_key(|it| (it.kind, it.person_uid));
    let valid = facts_of(register, uid).into_iter().filter(facts::is_valid);
    let bare = |fact| Fact { number: 0, recorded: None, corrected: None, ends: Vec::new(), ..fact };
    let mut all: Vec<_> = valid.map(bare).collect();
    all.sort_by_key(|fact| (fact.kind, (fact.kind() == FactKind::Parentage).then_some(fact.other_uid)));
    (person, all)
}

/// Checks that a registry accepts the events, and then equals one that was told `story` in its true order.
fn agrees(mut register: Register, events: Vec<Kind>, story: &[(Lives, Kind)]) -> Result<(), String> {
    let (mut expected, in_order) = (people(), story.iter().map(|(_, write)| write.clone()).collect());
    let rejected = [tell(&mut expected, in_order), tell(&mut register, events)].concat();
    if let Some(write) = rejected.first() {
        return Err(format!(
            "never accepted: {}\n{:?}",
            shown(write),
            run_confirmed(&mut register, write.clone())
        ));
    }
    check(&register);
    match (1..=CHILD)
        .map(|uid| (truth(&register, uid), truth(&expected, uid)))
        .find(|(one, other)| one != other)
    {
        Some((found, expected)) => Err(format!("found    {}\nexpected {}", json!(found), json!(expected))),
        None => Ok(()),
    }
}

#[test]
#[ignore = "slow"]
fn every_order_of_consistent_events_gives_the_same_records() {
    search(seeds(SEEDS), |seed| {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let (story, _) = story(random);
        // Some events arrive twice.
        let repeated: Vec<_> = story.sample(random, 4).collect();
        let mut events: Vec<_> = story.iter().chain(repeated).map(|(_, write)| write.clone()).collect();
        events.shuffle(random);
        agrees(people(), events, &story)
    });
}

#[test]
#[ignore = "slow"]
fn annulled_event_leaves_the_same_records_as_no_event() {
    search(seeds(SEEDS), |seed| {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let (story, last) = story(random);
        let mut events: Vec<_> = story.iter().map(|(_, write)| write.clone()).collect();
        // The mistake is possible when it is made. Some true events arrive before its annulment, and are retried afterward.
        let (made, mistake) = loop {
            let made = random.random_range(0..story.len());
            let mut mistaken = story[made].0.clone();
            if let Some(mistake) = mistaken.next(&format!("{}-01-05", 2000 + made), random)
                && !mistaken.anticipates(&story[made].0, &last)
            {
                break (made, mistake);
            }
        };
        let mut register = people();
        let mut pending = tell(&mut register, events.drain(..made).collect());
        let Some(Outcome::Written(written)) = run_confirmed(&mut register, mistake.write.clone()).outcome
        else {
            return Err(format!("not accepted: {}", shown(&mistake.write)));
        };
        let is_of_mistake = |fact: &Fact| {
            let mut sources = fact
                .ends
                .iter()
                .filter(|_| mistake.is_divorce)
                .map(|end| &end.recorded)
                .chain([&fact.recorded]);
            fact.kind() == mistake.kind
                && sources.any(|it| it.as_ref().is_some_and(|it| it.revision == written.record_revision))
        };
        let fact =
            facts_of(&register, mistake.uid).into_iter().find(is_of_mistake).ok_or("it records no fact")?;
        pending.extend(events.drain(..random.random_range(0..=events.len())));
        let pending = tell(&mut register, pending);
        let annul = AnnulFact {
            person: key(mistake.uid),
            kind: fact.kind,
            number: fact.number,
            divorce: mistake.is_divorce,
            grounds: grounds(),
            ..AnnulFact::default()
        };
        if !tell(&mut register, vec![event(Life::AnnulFact(annul))]).is_empty() {
            return Err(format!("cannot be annulled: {}", shown(&mistake.write)));
        }
        agrees(register, [pending, events].concat(), &story)
            .map_err(|why| format!("{}\n{why}", shown(&mistake.write)))
    });
}
