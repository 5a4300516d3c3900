//! The audit record of a read in progress.

use std::collections::BTreeSet;
use std::sync::Arc;

use dancu_proto::registry::{AccessRecord, AccessedPerson, AttributeVerdict, Consistency, PersonField};
use dancu_runtime::machine::now_ms;
use parking_lot::{Mutex, MutexGuard};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The audit record of an access, completed step by step.
#[derive(Clone, Default)]
pub(super) struct AccessRecordBuilder(Arc<Mutex<AccessRecord>>);

impl AccessRecordBuilder {
    /// The record so far.
    pub fn record(&self) -> MutexGuard<'_, AccessRecord> {
        self.0.lock()
    }

    /// Records the revision and freshness of the view.
    pub fn set_view(&self, revision: u64, served: Consistency, staleness_bound_ms: u32) {
        let mut record = self.record();
        record.revision = revision;
        record.consistency = served.into();
        record.staleness_bound_ms = staleness_bound_ms;
    }

    /// Withholds the access from the person for this number of days.
    pub fn withhold(&self, days: u32) {
        if days > 0 {
            self.record().withheld_until_ms = now_ms() + u64::from(days) * DAY_MS;
        }
    }

    /// Adds a person. `merged_from` is the record that the key named before a merge, or 0.
    pub fn add_person(&self, uid: u64, merged_from: u64) {
        let mut record = self.record();
        let again = |last: &AccessedPerson| last.uid == uid && last.attributes.is_empty() && merged_from == 0;
        if !record.persons.last().is_some_and(again) {
            record.persons.push(AccessedPerson { uid, merged_from, ..AccessedPerson::default() });
        }
    }

    /// Adds people whom a refused write concerns.
    pub fn add_people(&self, uids: &BTreeSet<u64>) {
        let mut record = self.record();
        for uid in uids {
            if !record.persons.iter().any(|person| person.uid == *uid) {
                record.persons.push(AccessedPerson { uid: *uid, ..AccessedPerson::default() });
            }
        }
    }

    /// Adds the verdicts on claims about the last person added.
    pub fn set_verdicts(&self, uid: u64, verdicts: &[AttributeVerdict]) {
        let mut record = self.record();
        if let Some(person) = record.persons.iter_mut().rfind(|person| person.uid == uid) {
            person.attributes = verdicts.iter().map(|verdict| verdict.attribute).collect();
            person.verdicts = verdicts.iter().map(|verdict| verdict.verdict).collect();
            person.strengths = verdicts.iter().map(|verdict| verdict.strength).collect();
        }
    }

    /// Removes the verdicts on people whom the answer leaves out after all.
    pub fn withdraw_verdicts(&self, is_left_out: impl Fn(u64) -> bool) {
        let mut record = self.record();
        record.persons.iter_mut().filter(|person| is_left_out(person.uid)).for_each(clear_verdicts);
    }

    /// Records the fields to which the answer is limited.
    pub fn set_fields(&self, fields: &[PersonField]) {
        self.record().fields = fields.iter().map(|field| (*field).into()).collect();
    }

    /// Records the enum value in the answer.
    pub fn set_result(&self, result: &str) {
        result.clone_into(&mut self.record().result);
    }
}

/// Removes the verdicts on a person, and keeps what was claimed.
pub(super) fn clear_verdicts(person: &mut AccessedPerson) {
    person.verdicts.clear();
    person.strengths.clear();
}
