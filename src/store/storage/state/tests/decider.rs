//! Tests the leader's pipelined evaluation of commands. The leader evaluates each command and replicates the resulting row
//! changes as a log entry, without waiting for earlier entries to be applied. The result must be the same as if every node had
//! evaluated and applied the commands one at a time.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use dancu_domain::level::HIGHEST;
use dancu_domain::other_rules::as_build;
use dancu_messages::api;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::{Event, Marriage, Rejection, RelatedPerson};
use dancu_proto::store::Changes;

use super::super::{Commands, Decided, Decider, Making, Outcome, Readiness, StateObserver};
use super::*;

const ALL: Making = Making { max_bytes: usize::MAX, with_account: false };

/// A leader: its state, and the entries that it has decided but not applied.
struct TestLeader {
    disk: Disk,
    decider: Option<Decider>,
    in_flight: VecDeque<(Entry, Vec<Reply>)>,
    /// All entries of its log.
    log: Vec<Entry>,
    replies: Vec<Vec<Reply>>,
}

impl TestLeader {
    fn new() -> Self {
        let (disk, in_flight) = (Disk::new(), VecDeque::new());
        Self { disk, decider: None, in_flight, log: Vec::new(), replies: Vec::new() }
    }

    /// Decides the commands of an entry. Any other kind of entry is applied unchanged.
    fn take(&mut self, entry: &Entry, making: Making) {
        let Some(Payload::Batch(batch)) = &entry.payload else {
            self.apply(usize::MAX);
            self.decider = None;
            self.in_flight.push_back((entry.clone(), Vec::new()));
            return self.apply(1);
        };
        let commands = Commands::of(Batch::decode(batch.clone()).unwrap());
        if self.decider.get_or_insert_with(|| Decider::new(&self.disk.store)).readiness(&commands)
            == Readiness::Waits
        {
            self.apply(usize::MAX);
        }
        let decided = self.decider.as_mut().unwrap().decide(&commands, making).unwrap().unwrap();
        assert_eq!(Some(decided.id), entry.log_id);
        self.in_flight.push_back((entry_of(&decided), decided.replies));
    }

    /// Applies the first entries in flight.
    fn apply(&mut self, many: usize) {
        for (entry, replies) in self.in_flight.drain(..many.min(self.in_flight.len())) {
            let outcomes = self.disk.store.apply(std::slice::from_ref(&entry)).unwrap();
            assert_eq!(outcomes, [Outcome { replies: Vec::new(), took_effect: true }]);
            self.log.push(entry);
            self.replies.push(replies);
        }
    }
}

fn entry_of(decided: &Decided) -> Entry {
    let changes = Payload::Changes(decided.changes.clone().into());
    Entry { log_id: Some(decided.id), payload: Some(changes) }
}

/// Rows, replies and chain hashes must equal those of nodes that decide each entry when they apply it, however many entries
/// were in flight, and also on nodes that write many entries at once.
#[test]
#[ignore = "slow"]
fn entries_decided_ahead_match_their_commands() {
    let mut rng = seeded();
    for with_compaction in [false, true] {
        let mut log = random_log(&mut rng, 150);
        if with_compaction {
            log = compacting(&mut rng, &log);
        }
        let (each, mut leader) = (Disk::new(), TestLeader::new());
        let mut expected = Vec::new();
        for entry in &log.entries {
            expected.push(each.store.apply(std::slice::from_ref(entry)).unwrap().remove(0).replies);
            leader.take(entry, Making { with_account: rng.random_ratio(1, 4), ..ALL });
            leader.apply(rng.random_range(0..4));
        }
        leader.apply(usize::MAX);
        assert!(leader.replies == expected, "replies differ");
        assert_eq!(fingerprint(&leader.disk.store), fingerprint(&each.store));
        assert_eq!(leader.disk.store.applied(), each.store.applied());

        let follower = Disk::new();
        for entries in leader.log.chunks(rng.random_range(2..40)) {
            follower.store.apply(entries).unwrap();
        }
        assert_eq!(fingerprint(&follower.store), fingerprint(&each.store));
        let reopened = follower.reopen();
        assert_eq!(reopened.store.applied(), each.store.applied());
    }
}

/// The last case is the dangerous one: the entry has the predicted id and follows an entry with the predicted id.
#[test]
#[ignore = "slow"]
fn entry_decided_on_another_state_has_no_effect() {
    let mut log = Log::default();
    let formed = log.members(&[1, 2, 3]);
    let [first, second] = [(1, "An"), (2, "Bình")].map(|(n, name)| log.one(create(person(n, name))));
    let mut leader = TestLeader::new();
    leader.take(&formed, ALL);
    leader.take(&first, ALL);
    leader.take(&second, ALL);
    let [first, second] = [0, 1].map(|n| leader.in_flight[n].0.clone());
    let at = |index, entry: &Entry| Entry {
        log_id: Some(LogId { index, ..entry.log_id.unwrap() }),
        ..entry.clone()
    };
    let members = |index| at(index, &Log::default().members(&[1, 2, 3, 4]));
    let blank = |index| at(index, &Log::default().blank());
    for (case, entries, effects) in [
        ("as foreseen", vec![first.clone(), second.clone()], [true, true]),
        ("a membership entry before both", vec![members(1), at(2, &first), at(3, &second)], [false, false]),
        ("a membership entry between", vec![first.clone(), members(2), at(3, &second)], [true, false]),
        ("the first one is refused", vec![blank(1), second.clone()], [true, false]),
        ("a membership entry in the place of the first", vec![members(1), second.clone()], [true, false]),
    ] {
        let disk = Disk::new();
        disk.store.apply(std::slice::from_ref(&formed)).unwrap();
        let outcomes = disk.store.apply(&entries).unwrap();
        let last: Vec<_> = outcomes[outcomes.len() - 2..].iter().map(|outcome| outcome.took_effect).collect();
        assert_eq!(last, effects, "{case}");
        let with_effect = outcomes.iter().zip(&entries).filter(|(outcome, entry)| {
            outcome.took_effect && matches!(entry.payload, Some(Payload::Changes(_)))
        });
        assert_eq!(disk.store.applied().persons, with_effect.count() as u64, "{case}");
    }
    // The leader notices it and decides nothing more on that basis.
    leader.in_flight = [(members(1), Vec::new())].into();
    leader.apply(1);
    let commands = Commands::of(Batch::default());
    let decider = leader.decider.as_mut().unwrap();
    assert_eq!(decider.readiness(&commands), Readiness::Astray);
    assert!(decider.decide(&commands, ALL).unwrap().is_none());
}

/// An entry has only as many commands as fit, but at least one.
#[test]
#[ignore = "slow"]
fn commands_that_do_not_fit_are_left_for_the_next_entry() {
    let mut log = Log::default();
    let commands = (1..=5).map(|n| log.command(create(person(n, "An")))).collect();
    let commands = Commands::of(Batch { commands, request_window_ms: WINDOW_MS, ..Batch::default() });
    let disk = Disk::new();
    disk.store.apply(&[log.members(&[1])]).unwrap();
    let mut decider = Decider::new(&disk.store);
    for many in 1..=3 {
        let decided =
            decider.decide(&commands, Making { max_bytes: 0, with_account: true }).unwrap().unwrap();
        assert_eq!(decided.replies.len(), many, "repeated commands write nothing, so one more fits");
        assert!(disk.store.apply(&[entry_of(&decided)]).unwrap()[0].took_effect);
    }
    assert_eq!(disk.store.applied().persons, 3);
}

#[derive(Default)]
struct Differences(AtomicU64);

impl StateObserver for Differences {
    fn applied(&self, _entries: usize, _took: Duration) {}
    fn compacted(&self, _versions: u32) {}
    fn decided_otherwise(&self, index: u64) {
        self.0.store(index, Ordering::Relaxed);
    }
}

/// A wrong decision affects all nodes alike. Deciding the entry's commands again reveals it, unless another build decided them.
#[test]
#[ignore = "slow"]
fn decision_that_cannot_be_repeated_is_reported() {
    let mut log = Log::default();
    let (formed, asked) = (log.members(&[1]), log.one(create(person(1, "An"))));
    let mut leader = TestLeader::new();
    leader.take(&formed, ALL);
    leader.take(&asked, Making { with_account: true, ..ALL });
    let (entry, _) = leader.in_flight.pop_back().unwrap();
    let Some(Payload::Changes(bytes)) = &entry.payload else { panic!("it has changes") };
    for (other_build, wrong, reported) in [(false, false, 0), (false, true, 1), (true, true, 0)] {
        let mut changes = Changes::decode(bytes.clone()).unwrap();
        if wrong {
            changes.counters.as_mut().unwrap().persons += 1;
        }
        if other_build {
            changes.account.as_mut().unwrap().rules_digest.push('x');
        }
        let (folder, noted) = (tempfile::tempdir().unwrap(), Arc::new(Differences::default()));
        let store = StateStore::open(folder.path(), &StateOptions::default(), noted.clone()).unwrap();
        let payload = Some(Payload::Changes(changes.encode_to_vec().into()));
        store.apply(&[formed.clone(), Entry { payload, ..entry.clone() }]).unwrap();
        assert_eq!(noted.0.load(Ordering::Relaxed), reported);
    }
}

/// A log at this cluster version whose last entry is rejected, and a later retry of that entry's command.
fn log_with_rejection(level: u32) -> (Vec<Entry>, Entry) {
    let mut log = Log { level, ..Log::default() };
    let taken = request("a", create(person(1, "Bình")));
    let entries = vec![log.members(&[1]), log.one(create(person(1, "An"))), log.batch(vec![taken.clone()])];
    (entries, log.batch(vec![taken]))
}

/// Nodes of earlier releases decide the same entries, and all nodes compare their chain hashes.
#[test]
#[ignore = "slow"]
fn rejection_that_every_node_decides_is_stored_as_released() {
    let released = Rejection {
        reason: ErrorReason::IdentifierTaken.into(),
        field: "person.personal_id".to_owned(),
        detail: "this personal id belongs to another person".to_owned(),
        ..Rejection::default()
    };
    for level in [0, 1, HIGHEST] {
        let ((entries, retry), disk) = (log_with_rejection(level), Disk::new());
        let first = replies(disk.store.apply(&entries).unwrap()).concat().pop().unwrap();
        assert_eq!(first.outcomes()[0].rejection(), Some(&released), "cluster version {level}");
        assert_eq!(apply_one(&disk.store, retry), first, "the stored reply");
    }
}

#[test]
#[ignore = "slow"]
fn rejection_that_the_leader_decides_is_stored_with_its_message_id() {
    let ((entries, retry), mut leader) = (log_with_rejection(HIGHEST), TestLeader::new());
    for entry in entries.iter().chain([&retry]) {
        leader.take(entry, Making { with_account: true, ..ALL });
        leader.apply(usize::MAX);
    }
    let [.., first, stored] = &leader.replies[..] else { panic!("each entry has replies") };
    let rejection = stored[0].outcomes()[0].rejection().unwrap();
    assert_eq!(rejection.localizable.as_ref().unwrap().id, api::PERSONAL_ID_TAKEN.id());
    assert_eq!(first, stored);

    // A follower that checks the decision arrives at the same rows.
    let (folder, noted) = (tempfile::tempdir().unwrap(), Arc::new(Differences::default()));
    let follower = StateStore::open(folder.path(), &StateOptions::default(), noted.clone()).unwrap();
    follower.apply(&leader.log).unwrap();
    assert_eq!(noted.0.load(Ordering::Relaxed), 0);
    assert_eq!(fingerprint(&follower), fingerprint(&leader.disk.store));
}

/// A man of 20 years marries.
fn marries(uid: u64) -> Op {
    let wife = RelatedPerson { name: "Lê Thị Lan".to_owned(), ..RelatedPerson::default() };
    let on = Some(PartialDate { year: 2010, month: 6, day: 1 });
    let marriage = Marriage { one: Some(by_uid(uid)), unregistered: Some(wife), on, ..Marriage::default() };
    let event = Event { event: Some(Life::Marriage(marriage)), ..Event::default() };
    Op::Write(Write { write: Some(write::Write::Event(event.into())) })
}

/// From cluster version 2 on, all nodes store what the leader decided, whichever build the leader runs.
#[test]
#[ignore = "slow"]
fn builds_with_different_rules_have_equal_states() {
    let mut last_replies = Vec::new();
    for other_leads in [false, true] {
        let mut log = Log { level: HIGHEST, time_ms: 1_700_000_000_000, ..Log::default() };
        let entries = [log.members(&[1, 2]), log.one(create(person(1, "An"))), log.one(marries(1))];
        let (mut leader, follower) = (TestLeader::new(), Disk::new());
        as_build(other_leads, || {
            entries.iter().for_each(|entry| leader.take(entry, ALL));
            leader.apply(usize::MAX);
        });
        as_build(!other_leads, || follower.store.apply(&leader.log).unwrap());
        assert_eq!(fingerprint(&follower.store), fingerprint(&leader.disk.store));
        assert_eq!(follower.store.applied(), leader.disk.store.applied());
        last_replies.extend(leader.replies.pop());
    }
    assert_ne!(last_replies[0], last_replies[1], "the builds decide differently");
}

/// Until a leader has applied the entry that raises the cluster version, it proposes commands, which all builds decide.
#[test]
#[ignore = "slow"]
fn commands_after_a_version_increase_have_the_same_result_in_all_builds() {
    let mut log = Log { time_ms: 1_700_000_000_000, ..Log::default() };
    let mut entries = vec![log.members(&[1]), log.one(create(person(1, "An")))];
    log.level = HIGHEST;
    entries.push(log.batch(vec![Command::default()]));
    log.level = 0;
    entries.push(log.one(marries(1)));
    let found = [false, true].map(|other| {
        let disk = Disk::new();
        as_build(other, || disk.store.apply(&entries).unwrap());
        assert_eq!(disk.store.level(), HIGHEST);
        fingerprint(&disk.store)
    });
    assert_eq!(found[0], found[1]);
}
