//! An in-memory registry for tests. It applies the changes that each command computes, and then checks the invariants.

use dancu_proto::registry::CivilAct;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;

use dancu_proto::registry::{Atomicity, Person, Write, WriteOutcome};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply as Answer;
use dancu_proto::store::{
    AuditLogRow, Command, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow, Reply, WriteSet,
};
use dancu_testkit::fixtures::context;

use crate::book::Index;
use crate::command::decide;
use crate::command::view::{Alias, Counters, Decision, Effect, View, aliases_of, revision_of, uid_of};
use crate::policy::{Policies, PolicyKey};

/// The tables and counters of a registry.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Register {
    pub(crate) persons: BTreeMap<u64, Arc<PersonRow>>,
    pub(crate) history: Vec<Arc<PersonRow>>,
    pub(crate) personal_ids: BTreeMap<String, PersonalIdRow>,
    pub(crate) holders: BTreeSet<(Alias, u64)>,
    pub(crate) nodes: BTreeMap<u64, NodeRow>,
    pub(crate) audit_logs: BTreeMap<u64, AuditLogRow>,
    pub(crate) policy_rows: BTreeMap<PolicyKey, PolicyRow>,
    pub(crate) receipt_keys: BTreeMap<u64, ReceiptKeysRow>,
    pub(crate) counters: Counters,
}

impl View for Register {
    type Error = Infallible;

    fn person(&self, uid: u64) -> Result<Option<Arc<PersonRow>>, Infallible> {
        Ok(self.persons.get(&uid).cloned())
    }

    fn version_before(&self, uid: u64, revision: u64) -> Result<Option<Arc<PersonRow>>, Infallible> {
        let earlier = |row: &&Arc<PersonRow>| uid_of(row) == uid && revision_of(row) < revision;
        Ok(self.history.iter().rev().find(earlier).cloned())
    }

    fn personal_id(&self, number: &str) -> Result<Option<PersonalIdRow>, Infallible> {
        Ok(self.personal_ids.get(number).cloned())
    }

    fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<u64>, Infallible> {
        let all = self.holders.range((alias.clone(), 0)..=(alias.clone(), u64::MAX));
        Ok(all.map(|(_, uid)| *uid).take(limit).collect())
    }

    fn former_holders(&self, alias: &Alias) -> Result<Vec<u64>, Infallible> {
        let versions = self.history.iter().filter_map(|row| row.person.as_ref());
        Ok(versions
            .filter(|version| aliases_of(version).contains(alias))
            .map(|version| version.uid)
            .collect())
    }

    fn node(&self, id: u64) -> Result<Option<NodeRow>, Infallible> {
        Ok(self.nodes.get(&id).cloned())
    }

    fn audit_log(&self, node_id: u64) -> Result<Option<AuditLogRow>, Infallible> {
        Ok(self.audit_logs.get(&node_id).cloned())
    }

    fn book_index(&self, index: Index<'_>, prefix: &str) -> Result<Vec<(String, CivilAct)>, Infallible> {
        let rows = index.rows_in(&self.policy_rows, prefix);
        Ok(rows.filter_map(|(position, act)| Some((position, act?))).collect())
    }

    fn policy_row(&self, key: &PolicyKey) -> Result<Option<PolicyRow>, Infallible> {
        Ok(self.policy_rows.get(key).cloned())
    }

    fn policies(&self) -> Arc<Policies> {
        let kept = self.policy_rows.iter().filter(|(key, _)| Policies::keep(key));
        Arc::new(kept.fold(Policies::default(), |all, (_, row)| all.with(row)))
    }

    fn receipt_keys(&self, node_id: u64) -> Result<Option<ReceiptKeysRow>, Infallible> {
        Ok(self.receipt_keys.get(&node_id).cloned())
    }

    fn live_node_named(&self, name: &str) -> Result<Option<u64>, Infallible> {
        Ok(self.nodes.iter().find(|(_, row)| !row.retired && row.name == name).map(|(id, _)| *id))
    }
}

impl Register {
    /// Decides and executes a command, then checks the invariants.
    pub(crate) fn run(&mut self, op: Op) -> Reply {
        self.run_as(Command { context: Some(context()), op: Some(op), ..Command::default() })
    }

    /// Like [`Self::run`], for a complete command.
    pub(crate) fn run_as(&mut self, command: Command) -> Reply {
        self.counters.time_ms += 1;
        let Ok(decision) = decide(self, self.counters, &command);
        let before = self.clone();
        self.execute(&decision);
        self.check(&before, &decision);
        decision.reply
    }

    /// Runs a single write.
    pub(crate) fn write(&mut self, write: Write) -> WriteOutcome {
        match self.run(Op::Write(write)).reply {
            Some(Answer::Write(outcome)) => outcome,
            other => panic!("a write was answered with {other:?}"),
        }
    }

    /// Runs several writes.
    pub(crate) fn writes(&mut self, writes: &[Write], atomicity: Atomicity) -> Vec<WriteOutcome> {
        let set = WriteSet { writes: writes.to_vec(), atomicity: atomicity.into() };
        match self.run(Op::WriteSet(set)).reply {
            Some(Answer::WriteSet(reply)) => reply.outcomes,
            other => panic!("a write set was answered with {other:?}"),
        }
    }

    /// Writes the rows, as storage does.
    pub(crate) fn execute(&mut self, decision: &Decision) {
        for effect in decision.effects.iter().cloned() {
            match effect {
                Effect::PutPerson { row, previous } => {
                    assert_eq!(
                        self.persons.get(&uid_of(&row)),
                        previous.as_ref(),
                        "previous is what was there"
                    );
                    self.history.extend(previous);
                    self.persons.insert(uid_of(&row), row);
                }
                Effect::PutPersonalId { number, row } => {
                    self.personal_ids.insert(number, row);
                }
                Effect::AddHolder { alias, uid } => assert!(self.holders.insert((alias, uid))),
                Effect::RemoveHolder { alias, uid } => assert!(self.holders.remove(&(alias, uid))),
                Effect::PutNode { id, row } => {
                    self.nodes.insert(id, row);
                }
                Effect::PutAuditLog { id, row } => {
                    self.audit_logs.insert(id, row);
                }
                Effect::PutPolicy { key, row } => {
                    self.policy_rows.insert(key, row);
                }

                Effect::PutReceiptKeys { id, row } => {
                    self.receipt_keys.insert(id, row);
                }
            }
        }
        self.counters = decision.counters;
    }

    fn check(&self, before: &Self, decision: &Decision) {
        assert_eq!(decision.reply.revision, self.counters.revision);
        if decision.effects.is_empty() {
            assert_eq!(self.counters, before.counters, "nothing was written, so nothing is counted");
        }
        self.check_aliases(before);
        self.check_revisions(before);
        assert_eq!(self.counters.persons, self.persons.len() as u64);
        let assigned = self.counters.next_person_uid.max(1) - before.counters.next_person_uid.max(1);
        let begins =
            before.policy_rows.get(&PolicyKey::Recovery) != self.policy_rows.get(&PolicyKey::Recovery);
        assert!(
            assigned == self.counters.persons - before.counters.persons || begins,
            "only a new cluster skips uids"
        );
    }

    /// Checks that the indexes contain exactly the identifiers in the records, that a personal id never changes its holder, and
    /// that a cancelled id never becomes active again.
    fn check_aliases(&self, before: &Self) {
        let mut personal_ids = BTreeMap::new();
        let mut holders = BTreeSet::new();
        for (&person_uid, row) in &self.persons {
            let person = row.person.as_ref().expect("a row has a person");
            assert_eq!(person.uid, person_uid);
            let active = Some(&person.personal_id).filter(|number| !number.is_empty());
            let all = active.map(|number| (number, false)).into_iter();
            for (number, cancelled) in all.chain(person.cancelled_personal_ids.iter().map(|n| (n, true))) {
                let row = PersonalIdRow { person_uid, cancelled, ..PersonalIdRow::default() };
                assert_eq!(personal_ids.insert(number.clone(), row), None, "one holder");
            }
            holders.extend(aliases_of(person).into_iter().map(|alias| (alias, person_uid)));
        }
        assert_eq!(personal_ids, self.personal_ids);
        assert_eq!(holders, self.holders);
        for (number, was) in &before.personal_ids {
            let is = &self.personal_ids[number];
            assert_eq!(is.person_uid, was.person_uid);
            assert!(is.cancelled || !was.cancelled);
        }
    }

    /// Checks that a record's revision increases with each version, matches the counter, and changes only with the record or its facts.
    fn check_revisions(&self, before: &Self) {
        let mut newest = before.counters.revision;
        for (uid, row) in &self.persons {
            let old = before.persons.get(uid);
            if old != Some(row) {
                let content = |row: &PersonRow| {
                    (row.person.clone().map(|p| Person { record_revision: 0, ..p }), row.facts.clone())
                };
                // Several writes of one set may change a record and change it back.
                let several = self.counters.revision > before.counters.revision + 1;
                assert!(
                    several || old.is_none_or(|old| content(old) != content(row)),
                    "a version is a change"
                );
                assert!(revision_of(row) > before.counters.revision, "a version has a revision of its own");
                assert_eq!(row.written_at_ms, before.counters.time_ms);
                assert_eq!(row.written_by, Some(context()));
                newest = newest.max(revision_of(row));
            }
        }
        // A cluster that continues the registry of an earlier one starts at a higher revision.
        let begins =
            before.policy_rows.get(&PolicyKey::Recovery) != self.policy_rows.get(&PolicyKey::Recovery);
        assert!(newest == self.counters.revision || begins, "the counter is the newest record's revision");
    }
}
