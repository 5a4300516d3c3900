//! A randomized checker for sequences of restores. Clusters add people, authorize a shop to use tokens, and archive each state.
//! The backup is copied at random times, and any state in any copy is restored. Two invariants must hold after every step:
//!
//! 1. No revision, uid or token means two things. In every cluster, it identifies the person for whom it was issued, or nobody.
//! 2. Valid tokens stay valid, and ended tokens stay invalid. The latest event that the restored cluster or any later cluster in
//!    that copy of the backup knows about decides which tokens are valid.
//!
//! This checker restores real databases. The checker in `backup::tests::judge` covers faults of the object store.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command as Process;

use dancu_domain::level::HIGHEST;
use dancu_domain::policy::Permissions;
use dancu_proto::registry::{AccessPolicy, LegalBasis, Operation, PersonField, RequestContext};
use dancu_proto::store::{BeginCluster, ConfirmRecovery};
use dancu_runtime::machine::now_ms;
use dancu_testkit::seeds::seed;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use super::*;
use dancu_store::storage::state::{AsOf, AsOfError, ReadError};

const SHOP: &str = "SHOP01";

const DAY_MS: u64 = 86_400_000;

/// A step of a sequence. Positions wrap around.
#[derive(Clone, Copy, Debug)]
enum Step {
    AddPerson,
    /// Sets the shop's policies. Both `a` and `b` permit tokens.
    Authorize(&'static [&'static str]),
    /// Changes another agency.
    Unrelated,
    /// Copies the first backup location to a new one.
    Copy,
    /// Restores a state of a cluster in the location `from`. The new cluster archives to the location `to`.
    Restore {
        from: usize,
        cluster: usize,
        state: Option<usize>,
        to: usize,
    },
}

/// An injected bug that the checker must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InjectedBug {
    None,
    /// The new cluster adds fixed offsets to the restored counters.
    FixedOffsets,
    /// The restore ignores what happened to token keys later.
    IgnoresLaterKeys,
}

/// The times at which the shop's tokens began, each with the token of the first person, or ended.
type KeyEvents = BTreeSet<(u64, Option<String>)>;

/// What a backup location holds of one cluster.
#[derive(Clone)]
struct Archived {
    cluster_id: String,
    /// The log index of each archived state.
    states: Vec<u64>,
    end_ms: u64,
    events: KeyEvents,
}

/// The identifiers that a cluster issued for a person.
struct Issued {
    personal_id: String,
    revision: u64,
    uid: u64,
    token: Option<String>,
}

/// The cluster in service.
struct Cluster {
    id: String,
    lineage: Lineage,
    state: StateStore,
    location: usize,
    events: KeyEvents,
}

impl Cluster {
    fn token(&self, uid: u64) -> Option<String> {
        let policies = self.state.view().policies().clone();
        let (purpose, legal_basis) = ("sales".to_owned(), LegalBasis::Law.into());
        let context = RequestContext { agency_id: SHOP.to_owned(), purpose, legal_basis, ..context() };
        let permissions = policies.permissions(SHOP, &context, |_| None, 1).ok()?;
        Some(policies.token(uid, &permissions)).filter(|token| !token.is_empty())
    }

    /// Checks the first invariant for one person.
    fn check_identifiers(&self, issued: &Issued) -> Result<(), String> {
        let Issued { personal_id, revision, uid, token } = issued;
        let view = self.state.view();
        let holder = |uid| view.person(uid).unwrap().and_then(|row| row.person);
        let is_other = |uid| holder(uid).is_some_and(|person| person.personal_id != *personal_id);
        if is_other(*uid) {
            return Err(format!("uid {uid} means two things"));
        }
        let resolve = |token: &String| view.policies().uid_of(token, &Permissions::everything(), "key").ok();
        if token.as_ref().and_then(resolve).is_some_and(is_other) {
            return Err(format!("the token of uid {uid} means two things"));
        }
        let exists = match view.clone().at(AsOf::Revision(*revision)) {
            Ok(_) => true,
            Err(ReadError::AsOf(AsOfError::RevisionLost { .. } | AsOfError::RevisionFuture { .. })) => false,
            Err(other) => panic!("{other}"),
        };
        match holder(*uid).is_some_and(|person| person.record_revision == *revision) == exists {
            true => Ok(()),
            false => Err(format!("revision {revision} means two things")),
        }
    }

    /// Checks the second invariant, and records a new key.
    fn check_tokens(&mut self) -> Result<(), String> {
        let Some(token) = self.token(1) else { return Ok(()) };
        // Restores from separate copies can generate keys at the same registry time.
        let last_ms = self.events.last().map(|(at_ms, _)| *at_ms);
        let latest = self.events.iter().filter(|(at_ms, _)| Some(*at_ms) == last_ms);
        let valid: Vec<&String> = latest.filter_map(|(_, token)| token.as_ref()).collect();
        if valid.contains(&&token) {
            return Ok(());
        }
        if !valid.is_empty() {
            return Err("valid tokens were lost".to_owned());
        }
        if self.events.iter().any(|(_, earlier)| earlier.as_ref() == Some(&token)) {
            return Err("ended tokens are valid again".to_owned());
        }
        self.events.insert((self.state.applied().time_ms, Some(token)));
        Ok(())
    }
}

struct World {
    dir: tempfile::TempDir,
    key: String,
    bug: InjectedBug,
    /// The registry's time, which all clusters share. It identifies each write, too.
    time_ms: u64,
    cluster: Cluster,
    locations: Vec<Vec<Archived>>,
    issued: Vec<Issued>,
}

fn open(data: &Path) -> StateStore {
    fs::create_dir_all(data).unwrap();
    StateStore::open(data, &StateOptions::default(), Arc::new(())).unwrap()
}

fn put(item: Item) -> Op {
    Op::PutPolicy(PutPolicyItem { item: Some(item) })
}

fn agency(agency_id: &str, policies: &[&str]) -> Op {
    let policies = policies.iter().map(|name| (*name).to_owned()).collect();
    put(Item::Agency(Agency { agency_id: agency_id.to_owned(), policies, ..Agency::default() }))
}

impl World {
    /// A cluster with one person and a shop without policies, whose first write is at `time_ms`.
    async fn new(time_ms: u64, bug: InjectedBug) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let state = open(&dir.path().join("first"));
        state.apply(&[entry(0, members())]).unwrap();
        let (id, lineage, events) = ("first".to_owned(), Lineage::default(), KeyEvents::new());
        let cluster = Cluster { id, lineage, state, location: 0, events };
        let key = PrivateKey::generate().unwrap();
        let mut world =
            Self { dir, key, bug, time_ms, cluster, locations: vec![Vec::new()], issued: Vec::new() };
        fs::create_dir(world.path(0)).unwrap();
        for name in ["a", "b"] {
            world.write(put(Item::Policy(AccessPolicy {
                name: name.to_owned(),
                law: "a law".to_owned(),
                purposes: vec!["sales".to_owned()],
                legal_bases: vec![LegalBasis::Law.into()],
                read: vec![PersonField::BirthName.into()],
                operations: vec![Operation::Token.into()],
                ..AccessPolicy::default()
            })));
        }
        world.write(agency(SHOP, &[]));
        world.step(Step::AddPerson).await.unwrap();
        world
    }

    fn path(&self, location: usize) -> PathBuf {
        self.dir.path().join(format!("backup-{location}"))
    }

    fn place(&self, location: usize) -> Place {
        Place::open(self.path(location).to_str().unwrap()).unwrap()
    }

    fn write(&mut self, op: Op) {
        self.time_ms += 10;
        let context = RequestContext { request_id: format!("r{}", self.time_ms), ..context() };
        let entropy = self.time_ms.to_be_bytes().repeat(4).into();
        let commands = vec![Command { context: Some(context), op: Some(op), entropy, ..Command::default() }];
        let raised_by = "0.4.0".to_owned();
        let batch =
            Batch { proposed_at_ms: self.time_ms, request_window_ms: 1, commands, level: HIGHEST, raised_by };
        let last = self.cluster.state.last_applied().unwrap();
        let log_id = Some(LogId { index: last.index + 1, ..last });
        let payload = Some(Payload::Batch(batch.encode_to_vec().into()));
        let outcomes = self.cluster.state.apply(&[Entry { log_id, payload }]).unwrap();
        for reply in outcomes.into_iter().flat_map(|outcome| outcome.replies) {
            assert!(!format!("{reply:?}").contains("Rejected("), "{reply:?}");
        }
    }

    async fn step(&mut self, step: Step) -> Result<(), String> {
        match step {
            Step::AddPerson => self.add_person(),
            Step::Authorize(policies) => {
                let ends = policies.is_empty() && self.cluster.token(1).is_some();
                self.write(agency(SHOP, policies));
                self.cluster.events.extend(ends.then_some((self.time_ms, None)));
                assert_eq!(self.cluster.token(1).is_none(), policies.is_empty());
            }
            Step::Unrelated => self.write(agency("TAX", &[])),
            Step::Copy => {
                let paths = [self.path(0), self.path(self.locations.len())];
                assert!(Process::new("cp").arg("-r").args(paths).status().unwrap().success());
                self.locations.push(self.locations[0].clone());
                return Ok(());
            }
            Step::Restore { from, cluster, state, to } => {
                let count = self.locations.len();
                self.restore(from % count, cluster, state, to % count).await;
                self.cluster.check_tokens()?;
                self.write(Op::ConfirmRecovery(ConfirmRecovery {}));
            }
        }
        self.cluster.check_tokens()?;
        self.issued.iter().try_for_each(|issued| self.cluster.check_identifiers(issued))?;
        self.archive().await;
        Ok(())
    }

    fn add_person(&mut self) {
        let personal_id = format!("001090{:06}", self.issued.len() + 1);
        // Different names avoid the warning about probable duplicates.
        let given = format!("A{}", "n".repeat(self.issued.len() + 1));
        let create =
            CreatePerson { person: Some(plain_person(&given, &personal_id)), accept_existing: false };
        self.write(Op::Write(Write { write: Some(Kind::Create(create.into())) }));
        let applied = self.cluster.state.applied();
        let (revision, uid) = (applied.revision, applied.next_person_uid - 1);
        self.issued.push(Issued { personal_id, revision, uid, token: self.cluster.token(uid) });
    }

    async fn archive(&mut self) {
        let Cluster { id, lineage, state, location, events } = &self.cluster;
        let key = PrivateKey::parse(&self.key).unwrap().public();
        let (archive, snapshot) =
            (Archive::of(&self.place(*location), id, &key), state.freeze().unwrap().finish().unwrap());
        let point = archive.write_base(&key, lineage, &snapshot, |_, _| ()).await.unwrap();
        // The cluster in service is the last one in its location.
        let all = &mut self.locations[*location];
        let mut states =
            all.pop_if(|last| last.cluster_id == *id).map(|last| last.states).unwrap_or_default();
        states.push(point.index);
        all.push(Archived { cluster_id: id.clone(), states, end_ms: point.at_ms, events: events.clone() });
    }

    async fn restore(&mut self, from: usize, cluster: usize, state: Option<usize>, location: usize) {
        let all = &self.locations[from];
        let own = &all[cluster % all.len()];
        let later = all.iter().filter(|it| it.end_ms > own.end_ms);
        let events = later.chain([own]).flat_map(|it| it.events.clone()).collect();
        let target =
            state.map_or(Target::Newest, |state| Target::Index(own.states[state % own.states.len()]));
        let key = PrivateKey::parse(&self.key).unwrap();
        let source = Source::find(&self.place(from), key, Some(&own.cluster_id)).await.unwrap();
        let data = self.dir.path().join(format!("data-{}", self.time_ms));
        if self.bug == InjectedBug::None {
            let config = NodeConfig::loopback("central-9", Role::Central, &data);
            let (recovered, noted) = restore(&config, &source, target, |_| ()).await.unwrap();
            assert_eq!(noted.withdrawn.unknown, "");
            assert_eq!(recovered.clock_distrusted, self.time_ms.abs_diff(now_ms()) > DAY_MS / 2);
            let (id, lineage) = (recovered.identity.cluster_id, lineage::read(&data).unwrap());
            self.cluster = Cluster { id, lineage, state: open(&data), location, events };
            return;
        }
        let state = open(&data);
        let mut lineage = backup::restore(&source, &state, target, |_| ()).await.unwrap().lineage;
        lineage.forks.push(Fork { cluster_id: own.cluster_id.clone(), ..Fork::default() });
        let resume_at = if self.bug == InjectedBug::FixedOffsets { 0 } else { self.time_ms * 1000 };
        let begin = BeginCluster { lineage: Some(lineage.clone()), resume_at, ..BeginCluster::default() };
        self.cluster = Cluster { id: format!("at-{}", self.time_ms), lineage, state, location, events };
        self.write(Op::BeginCluster(begin));
    }
}

/// Runs a sequence whose writes began an hour ago.
async fn run(steps: &[Step], bug: InjectedBug) -> Result<(), String> {
    run_from(now_ms() - 3_600_000, steps, bug).await
}

async fn run_from(time_ms: u64, steps: &[Step], bug: InjectedBug) -> Result<(), String> {
    let mut world = World::new(time_ms, bug).await;
    for (number, step) in steps.iter().enumerate() {
        world.step(*step).await.map_err(|why| format!("{why}, after {:?}", &steps[..=number]))?;
    }
    Ok(())
}

/// Restores a state of the first cluster, and archives to the same location.
const fn back_to(state: usize, location: usize) -> Step {
    Step::Restore { from: location, cluster: 0, state: Some(state), to: location }
}

const A: Step = Step::Authorize(&["a"]);
const B: Step = Step::Authorize(&["b"]);
const END: Step = Step::Authorize(&[]);
const ADD: Step = Step::AddPerson;

/// The same state is restored twice from one location.
const TWICE: &[Step] = &[A, back_to(1, 0), ADD, back_to(1, 0), ADD];

/// The same state is restored from two copies that know nothing of each other.
const FROM_COPIES: &[Step] = &[A, Step::Copy, back_to(1, 0), ADD, back_to(1, 1), ADD];

#[tokio::test]
#[ignore = "slow"]
async fn second_restore_reuses_no_identifier() {
    let of_the_restored = Step::Restore { from: 0, cluster: 1, state: Some(0), to: 0 };
    for steps in [TWICE, FROM_COPIES, &[A, back_to(1, 0), ADD, of_the_restored, ADD, back_to(1, 0), ADD]] {
        run(steps, InjectedBug::None).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn restores_with_a_wrong_clock_reuse_no_identifier() {
    // This machine's clock is a day behind the registry's time, and then two decades ahead of it.
    for time_ms in [now_ms() + DAY_MS, now_ms() - 7300 * DAY_MS] {
        run_from(time_ms, FROM_COPIES, InjectedBug::None).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn agency_that_a_restore_left_without_policies_keeps_its_tokens() {
    for steps in [
        &[A, B, back_to(1, 0), Step::Unrelated, B][..],
        // A policy file that lists the agency as it is now.
        &[A, B, back_to(1, 0), END, B],
        &[A, back_to(0, 0), Step::Unrelated, back_to(1, 0), A],
    ] {
        run(steps, InjectedBug::None).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn cluster_from_an_outdated_copy_neither_loses_nor_revives_tokens() {
    let outdated = Step::Restore { from: 1, cluster: 0, state: None, to: 0 };
    let complete = Step::Restore { from: 0, cluster: 0, state: None, to: 0 };
    for steps in [
        &[Step::Copy, A, outdated, complete, A][..],
        &[A, Step::Copy, END, outdated, back_to(1, 0), A],
        &[A, END, Step::Copy, A, outdated, back_to(1, 0), A],
    ] {
        run(steps, InjectedBug::None).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn random_sequence_of_restores_keeps_identifiers_and_tokens() {
    let mut rng = ChaCha8Rng::seed_from_u64(seed());
    let step = |_| {
        let [from, cluster, state, to] = [(); 4].map(|()| rng.random_range(0..60));
        let restore = Step::Restore { from, cluster, state: rng.random_ratio(3, 4).then_some(state), to };
        [ADD, ADD, ADD, A, B, END, Step::Unrelated, Step::Copy, restore, restore][rng.random_range(0..10)]
    };
    let steps: Vec<Step> = (0..25).map(step).collect();
    run(&steps, InjectedBug::None).await.unwrap();
}

#[tokio::test]
#[ignore = "slow"]
async fn sequence_checker_finds_injected_bugs() {
    for (bug, steps, says) in [
        (InjectedBug::FixedOffsets, TWICE, "means two things"),
        (InjectedBug::FixedOffsets, FROM_COPIES, "means two things"),
        (InjectedBug::IgnoresLaterKeys, &[A, back_to(0, 0), A], "valid tokens were lost"),
        (InjectedBug::IgnoresLaterKeys, &[A, END, back_to(1, 0)], "ended tokens are valid again"),
    ] {
        let found = run(steps, bug).await.unwrap_err();
        assert!(found.contains(says), "{bug:?}: {found}");
    }
}
