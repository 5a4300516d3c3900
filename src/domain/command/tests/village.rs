//! An oracle. Each seed invents thirty years of a few lives, reports them badly, and compares the verdicts with the truth, which is
//! a list of dated values and uses none of the rules.
//!
//! There are few addresses, people and days, so people move back, marry each other again, and share dates. Reports arrive years
//! late, twice, misdated or false, true lists without dates arrive between them, and one person has two records. In the end, every
//! act is resent, and outdated and respelled lists arrive. The register books must have each act once.
//!
//! The same lives are also reported while their commune is renamed, merged and split. Each report then has any code that its address
//! has had so far.

use std::collections::{BTreeMap, BTreeSet};

use dancu_proto::registry::claim::Value;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AnnulFact, AnnulMerge, Attribute, CivilAct, Doubt, FactKind, Gender, MaritalStatus, Person,
    RelatedPerson, RelationKind, RequestContext, StatisticsGroup, UnitEdition, Verdict, Write, WriteKind,
};
use dancu_testkit::fixtures::context;
use dancu_testkit::seeds::{search, seeds};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::acts::moves;
use super::books::{entries, names};
use super::households::at;
use super::life_events::{event, key, merge, run_as};
use super::lists::list;
use super::marriages::{dies, marries};
use super::model::Register;
use super::places::{amend, lived_at, merger, split};
use super::timelines::{citizen, deregisters, divorces, documented, facts_of, lives_at, verdict};
use super::warnings::{date, register};
use super::{patch, random_events, record};
use crate::command::annul::tests::grounds;
use crate::command::view::View as _;
use crate::consistency::is_same_home;
use crate::date::end_in_viet_nam;
use crate::event_kind::EventKind;
use crate::feed::subscriptions::is_other_home;
use crate::statistics::{Figures, Grouping, Month, Population, Subject};
use crate::units::map_tests::amendment;

const SEEDS: u64 = 200;
/// The men have odd uids.
const PEOPLE: u64 = 4;
/// The second record of person 1.
const DUPLICATE: u64 = PEOPLE + 1;
const HOMES: [&str; 3] = ["Số 1", "Số 1, phòng A", "Số 2"];
const RENAMED: u32 = 1995;
const MERGED: u32 = 2001;
const SPLIT: u32 = 2010;
const YEARS: std::ops::Range<u32> = 1990..2020;

/// What is true of a person from the day of a year's events.
#[derive(Clone, Copy)]
struct State {
    home: Option<&'static str>,
    status: MaritalStatus,
    spouse: u64,
    is_dead: bool,
}

enum Report {
    /// It is retried until it is accepted. A misdated version may precede it.
    Act(Option<Box<Kind>>, Kind),
    /// A repeat or a row of a list, which is sent once, without confirming any warning.
    Optional(Kind),
    /// The annulment of a person's move with this document.
    Annulment(u64, String),
}

struct Village {
    random: ChaCha8Rng,
    now: BTreeMap<u64, State>,
    truth: BTreeMap<(u64, u32), State>,
    /// The reports, with the years in which they arrive.
    post: Vec<(u32, Report)>,
    /// The record under which the offices know person 1.
    alias: u64,
    /// The true events, each with its document and its day.
    acts: Vec<(Kind, String, String)>,
}

impl Village {
    fn invent(seed: u64) -> Self {
        let state =
            State { home: Some(HOMES[0]), status: MaritalStatus::NeverMarried, spouse: 0, is_dead: false };
        let now = (1..=PEOPLE).map(|uid| (uid, state)).collect();
        let mut village = Self {
            random: ChaCha8Rng::seed_from_u64(seed),
            now,
            truth: BTreeMap::new(),
            post: Vec::new(),
            alias: 1,
            acts: Vec::new(),
        };
        for (uid, spouse) in [(3, 4), (4, 3)] {
            village.now.insert(uid, State { status: MaritalStatus::Married, spouse, ..state });
        }
        for year in YEARS {
            let (before, alias) = (village.now.clone(), *[1, DUPLICATE].choose(&mut village.random).unwrap());
            if before[&1].spouse == 0 {
                village.alias = alias;
            }
            for uid in (1..=PEOPLE).filter(|uid| !before[uid].is_dead) {
                village.change_home(uid, year);
            }
            let one = village.random.random_range(1..=PEOPLE);
            village.change_family(one, year);
            for (uid, state) in village.now.clone() {
                village.truth.insert((uid, year), state);
                if let Some(home) = state.home.filter(|_| year % 4 == 0 && !state.is_dead && uid != 1) {
                    let row = Person {
                        permanent_residence: at("00070", home),
                        marital_status: state.status.into(),
                        ..Person::default()
                    };
                    let row = patch(Key::PersonUid(uid), &["permanent_residence", "marital_status"], row, 0);
                    village.post.push((year, Report::Optional(row.write.unwrap())));
                }
            }
        }
        village
    }

    fn record_of(&self, uid: u64) -> u64 {
        if uid == 1 { self.alias } else { uid }
    }

    /// Reports an event, which `on` gives for a date.
    fn report(&mut self, year: u32, on: impl Fn(&str) -> Kind) {
        let document = format!("{}/{year}", self.post.len());
        let on = |day| documented(on(&format!("{year}-{day}")), &document);
        self.acts.push((on("03-04"), document.clone(), format!("{year}-03-04")));
        let arrives = year + self.random.random_range(0..12_u32).saturating_sub(6);
        let misdated = self.random.random_ratio(1, 8).then(|| on("03-14").into());
        self.post.push((arrives, Report::Act(misdated, on("03-04"))));
        if self.random.random_ratio(1, 4) {
            self.post
                .push(((arrives + self.random.random_range(0..8)).min(2025), Report::Optional(on("03-04"))));
        }
    }

    fn change_home(&mut self, uid: u64, year: u32) {
        let (to, home, record) =
            (*HOMES.choose(&mut self.random).unwrap(), self.now[&uid].home, self.record_of(uid));
        let home = match self.random.random_range(0..24) {
            0..7 if home != Some(to) => {
                self.report(year, |on| moves(record, to, on));
                Some(to)
            }
            7 if home.is_some() && uid != 1 => {
                self.report(year, |on| deregisters(record, on));
                None
            }
            8 => {
                let document = format!("false {year}");
                self.post.push((
                    year,
                    Report::Act(None, documented(moves(record, to, &format!("{year}-03-04")), &document)),
                ));
                self.post.push((year + self.random.random_range(0..4), Report::Annulment(record, document)));
                home
            }
            _ => home,
        };
        self.now.entry(uid).and_modify(|it| it.home = home);
    }

    fn change_family(&mut self, one: u64, year: u32) {
        let State { spouse, is_dead, .. } = self.now[&one];
        let other =
            if spouse == 0 { 1 + one % 2 + 2 * self.random.random_range(0..PEOPLE / 2) } else { spouse };
        let records = [one, other].map(|uid| self.record_of(uid));
        if is_dead || self.now[&other].is_dead || (spouse == 0 && self.now[&other].spouse != 0) {
            return;
        }
        if spouse == 0 {
            self.report(year, |on| marries(records[0], records[1], on));
        } else if one != 1 && self.random.random_ratio(1, 10) {
            self.report(year, |on| dies(one, on));
            self.now.entry(one).and_modify(|it| it.is_dead = true);
        } else {
            self.report(year, |on| divorces(records[0], records[1], on));
        }
        for (uid, partner) in [(one, other), (other, one)] {
            let new = if spouse == 0 {
                (partner, MaritalStatus::Married)
            } else {
                (0, MaritalStatus::DivorcedOrWidowed)
            };
            self.now.entry(uid).and_modify(|it| (it.spouse, it.status) = new);
        }
    }
}

/// An imported record. Those of 3 and 4 state each other as spouses, without a link.
fn founder(uid: u64) -> Person {
    let number = |uid: u64| format!("001{}6000000{uid}", 1 - uid % 2);
    let gender = if uid % 2 == 1 { Gender::Male } else { Gender::Female };
    let mut person = Person {
        personal_id: number(uid),
        permanent_residence: at("00070", HOMES[0]),
        ..citizen("An", gender, "1960-01-02")
    };
    if let 3 | 4 = uid {
        person.set_marital_status(MaritalStatus::Married);
        person.relations.push(RelatedPerson {
            kind: RelationKind::Spouse.into(),
            personal_id: number(7 - uid),
            name: person.full_name(),
            since: Some(date("1985")),
            ..RelatedPerson::default()
        });
    }
    person
}

/// Sends a write with all warnings confirmed, and returns whether it was accepted.
fn insist(r: &mut Register, write: Kind) -> bool {
    let confirmed = (1..64).filter(|it| Doubt::try_from(*it).is_ok()).collect();
    run_as(r, RequestContext { confirmed, ..context() }, write).rejection().is_none()
}

/// Returns false if the report must be sent again.
fn deliver(r: &mut Register, report: &mut Report) -> bool {
    match report {
        Report::Act(misdated, write) => {
            misdated.take().map(|it| insist(r, *it));
            insist(r, write.clone())
        }
        Report::Optional(write) => {
            run_as(r, context(), write.clone());
            true
        }
        Report::Annulment(uid, document) => {
            let fact = facts_of(r, *uid)
                .into_iter()
                .find(|it| it.recorded.as_ref().is_some_and(|it| it.document == *document));
            let annul = AnnulFact {
                person: key(*uid),
                kind: FactKind::PermanentResidence.into(),
                grounds: grounds(),
                ..AnnulFact::default()
            };
            fact.is_some_and(|it| insist(r, event(Life::AnnulFact(AnnulFact { number: it.number, ..annul }))))
        }
    }
}

/// Compares the verdicts on the first and the last day of each year's state, and the present records, with the truth.
fn examine(r: &Register, village: &Village) -> Result<(), String> {
    use MaritalStatus::{DivorcedOrWidowed, Married, NeverMarried};
    random_events::check(r);
    for (&(uid, year), state) in village.truth.iter().filter(|(_, state)| !state.is_dead) {
        let fail = |what: String| Err(format!("person {uid}: {what}\n{}", json!(facts_of(r, uid))));
        let statuses = [NeverMarried, Married, DivorcedOrWidowed]
            .map(|it| ((Attribute::MaritalStatus, Value::MaritalStatus(it.into())), it == state.status));
        for (claim, is_true) in
            HOMES.map(|it| (lives_at(it), Some(it) == state.home)).into_iter().chain(statuses)
        {
            for day in [format!("{year}-03-04"), format!("{}-03-03", year + 1)] {
                let found = verdict(r, uid, claim.clone(), &day);
                if found != if is_true { Verdict::Match } else { Verdict::NoMatch } {
                    return fail(format!(
                        "{found:?} for {:?} on {day}, where {:?} and {:?} are true",
                        claim.0, state.home, state.status
                    ));
                }
            }
        }
        let person = record(r, uid);
        if year + 1 == YEARS.end
            && (person.marital_status(), person.permanent_residence)
                != (state.status, state.home.and_then(|it| at("00070", it)))
        {
            return fail("the record is wrong".to_owned());
        }
    }
    Ok(())
}

/// Resends every act, and sends a list of each earlier year in two spellings. None of them may change a record.
fn send_again(r: &mut Register, village: &Village) -> Result<(), String> {
    let records = |r: &Register| -> Vec<_> {
        (1..=PEOPLE)
            .map(|uid| Person { record_revision: 0, provenance: Vec::new(), ..record(r, uid) })
            .collect()
    };
    let before = records(r);

    for (write, ..) in &village.acts {
        run_as(r, context(), write.clone());
    }
    for (&(uid, _), state) in village.truth.iter().filter(|(_, state)| !state.is_dead) {
        let Some(home) = state.home else { continue };
        let has_moved =
            village.truth.iter().any(|((other, _), then)| *other == uid && then.home != state.home);
        let respelled = has_moved.then(|| format!("{home} phố Hàng Gai"));
        for home in respelled.iter().map(String::as_str).chain([home]) {
            let held = record(r, uid);
            // More detail about the present home fills a gap.
            let new = at("00070", home);
            if !new
                .as_ref()
                .zip(held.permanent_residence.as_ref())
                .is_some_and(|(new, held)| is_same_home(new, held))
            {
                list(r, Person { permanent_residence: new, ..held.clone() });
            }
            list(r, Person { marital_status: state.status.into(), ..held });
        }
    }
    if records(r) == before {
        Ok(())
    } else {
        Err(format!("changed:\n{}\n{}", json!(before), json!(records(r))))
    }
}

/// Compares the entries that count with the true marriages, divorces and deaths.
fn examine_books(r: &Register, village: &Village) -> Result<(), String> {
    for (kind, parties) in [(WriteKind::Marriage, 2), (WriteKind::Divorce, 2), (WriteKind::Death, 1)] {
        let is_of_kind = |write: &Kind| {
            EventKind::of_write(&Write { write: Some(write.clone()) }).is_some_and(|it| it.write == kind)
        };
        let acts = village.acts.iter().filter(|(write, ..)| is_of_kind(write));
        let truth: BTreeSet<_> =
            acts.map(|(_, document, day)| (document.clone(), day.clone(), parties)).collect();

        let counted: Vec<_> = entries(r, kind).into_iter().filter(|act| !act.annulled).collect();
        let described = |act: &CivilAct| {
            let named = names(act).into_iter().filter(|name| !name.is_empty()).count();
            (act.document.clone(), act.on.unwrap_or_default().to_string(), named)
        };
        let found: BTreeSet<_> = counted.iter().map(described).collect();
        if found != truth || counted.len() != truth.len() {
            return Err(format!(
                "the book of {kind:?} has {} entries {found:?}, not {truth:?}",
                counted.len()
            ));
        }
    }
    Ok(())
}

/// The codes that a home has had by a year, the oldest first.
fn codes(home: &str, year: u32) -> Vec<&'static str> {
    let part = if home.starts_with("Số 1") { "00072" } else { "00074" };
    let all = [(0, "00070"), (MERGED, "00071"), (SPLIT, part)];
    all.into_iter().filter(|(since, _)| *since <= year).map(|(_, code)| code).collect()
}

/// Gives the address in a report one of its codes.
fn recode(write: &mut Kind, year: u32, random: &mut ChaCha8Rng) {
    let address = match write {
        Kind::Patch(patch) => patch.person.as_mut().and_then(|it| it.permanent_residence.as_mut()),
        Kind::Event(event) => match &mut event.event {
            Some(Life::Move(change)) => change.to.as_mut(),
            _ => None,
        },
        _ => None,
    };
    if let Some(address) = address {
        (*codes(&address.detail, year).choose(random).unwrap()).clone_into(&mut address.unit_code);
    }
}

/// Registers the founders, and delivers all reports. `begin_year` may change the registry and the waiting reports.
fn live(
    village: &mut Village,
    begin_year: impl Fn(&mut Register, &mut Village, u32),
) -> Result<Register, String> {
    let mut r = register([]);
    r.counters.time_ms = end_in_viet_nam(&date("1989"));
    for uid in 1..=DUPLICATE {
        assert!(insist(&mut r, super::warnings::add(founder(uid))));
    }
    for year in YEARS.start..2026 {
        r.counters.time_ms = end_in_viet_nam(&date(&format!("{year}-11")));
        begin_year(&mut r, village, year);
        let mut waiting = usize::MAX;
        while std::mem::replace(&mut waiting, village.post.len()) > village.post.len() {
            village.post.retain_mut(|(arrives, report)| *arrives > year || !deliver(&mut r, report));
        }
    }
    if let Some((_, Report::Act(_, write))) = village.post.first() {
        let all: Vec<_> = (1..=DUPLICATE).map(|uid| facts_of(&r, uid)).collect();
        let write = Write { write: Some(write.clone()) };
        return Err(format!(
            "never accepted: {}\n{:?}\n{}",
            json!(write),
            r.write(write.clone()),
            json!(all)
        ));
    }
    Ok(r)
}

/// Compares the verdicts on each home under each code with the truth. Only the merged commune contains all others, so only its
/// claims must be decided.
fn examine_places(r: &Register, village: &Village) -> Result<(), String> {
    for (&(uid, year), state) in village.truth.iter().filter(|(_, state)| !state.is_dead) {
        for (home, code) in HOMES
            .into_iter()
            .flat_map(|home| ["00070", "00071", "00072", "00074", "00082"].map(|code| (home, code)))
        {
            let is_true = Some(home) == state.home && codes(home, SPLIT).contains(&code);
            let found = lived_at(r, uid, at(code, home), &format!("{year}-03-04"));
            let expected = if is_true { Verdict::Match } else { Verdict::NoMatch };
            if found != expected && (found != Verdict::NotAvailable || code == "00071") {
                return Err(format!(
                    "person {uid}: {found:?} for {home} in {code} in {year}\n{}",
                    json!(facts_of(r, uid))
                ));
            }
        }
    }
    Ok(())
}

/// Lists everybody under today's commune. That must be no move, and the communes' counts must then add up.
fn settle_communes(r: &mut Register) -> Result<(), String> {
    let (map, mut population, mut truth) = (r.policies().map(), Population::default(), BTreeMap::new());
    for uid in 1..=PEOPLE {
        let before = record(r, uid);
        let Some(home) = before.permanent_residence.as_ref().filter(|_| !before.is_dead()) else { continue };
        let code = codes(&home.detail, SPLIT)[2];
        list(r, Person { permanent_residence: at(code, &home.detail), ..before.clone() });
        if is_other_home(map, &before, &record(r, uid), &r.persons[&uid]) {
            return Err(format!("person {uid} has moved\n{}", json!(facts_of(r, uid))));
        }
        population.add(&record(r, uid));
        *truth.entry(code.to_owned()).or_insert(0) += 1;
    }

    let figures = Figures::Exact(Vec::new());
    let by =
        Grouping::new(&[StatisticsGroup::Commune.into()], UnitEdition::V34, Subject::Population, &figures)
            .unwrap();
    let table = population.table(Month::of(&date("2026-01")), &by.on_map(map), &figures);
    let counted: BTreeMap<_, _> =
        table.into_iter().map(|it| (it.commune.unwrap_or_default().code, it.people)).collect();
    if counted == truth { Ok(()) } else { Err(format!("counted {counted:?}, not {truth:?}")) }
}

#[test]
#[ignore = "slow"]
fn verdicts_are_true_however_the_commune_changes() {
    search(seeds(SEEDS / 2), |seed| {
        let mut village = Village::invent(seed);
        let mut r = live(&mut village, |r, village, year| {
            match year {
                RENAMED => amend(r, amendment(year, &[("00070", "Phường Tháp Rùa", &[])])),
                MERGED => amend(r, merger(year)),
                SPLIT => amend(r, split(year)),
                _ => {}
            }
            for (_, report) in &mut village.post {
                if let Report::Act(_, write) | Report::Optional(write) = report {
                    recode(write, year, &mut village.random);
                }
            }
        })?;
        assert!(insist(&mut r, merge(1, DUPLICATE)));
        examine_places(&r, &village)?;
        settle_communes(&mut r)?;
        examine_places(&r, &village)
    });
}

#[test]
#[ignore = "slow"]
fn verdicts_are_true_however_the_events_are_reported() {
    search(seeds(SEEDS), |seed| {
        let mut village = Village::invent(seed);
        let mut r = live(&mut village, |_, _, _| {})?;
        let all = |r: &Register| (1..=DUPLICATE).map(|uid| facts_of(r, uid)).collect::<Vec<_>>();
        let apart = all(&r);
        assert!(village.post.is_empty() && insist(&mut r, merge(1, DUPLICATE)));
        examine(&r, &village)?;
        examine_books(&r, &village)?;
        let mut again = r.clone();
        send_again(&mut again, &village)?;
        examine_books(&again, &village)?;
        assert!(insist(
            &mut r,
            event(Life::AnnulMerge(AnnulMerge {
                duplicate: key(DUPLICATE),
                grounds: grounds(),
                household: None
            }))
        ));
        random_events::check(&r);
        if all(&r) == apart {
            Ok(())
        } else {
            Err(format!("not separated:\n{}\n{}", json!(apart), json!(all(&r))))
        }
    });
}
