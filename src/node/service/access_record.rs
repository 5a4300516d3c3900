//! Builds the audit record of a read while the request is being served.

use std::collections::BTreeSet;
use std::sync::Arc;

use dancu_proto::registry::{AccessRecord, AccessedPerson, AttributeVerdict, Consistency, PersonField};
use dancu_runtime::machine::now_ms;
use parking_lot::{Mutex, MutexGuard};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The audit record of one access. Each step of the request adds to it, and clones share the same record.
#[derive(Clone, Default)]
pub(super) struct AccessRecordBuilder(Arc<Parts>);

#[derive(Default)]
struct Parts {
    record: Mutex<AccessRecord>,
    /// The people in the record whose existence the response hides from the caller.
    unseen: Mutex<BTreeSet<u64>>,
}

impl AccessRecordBuilder {
    /// Locks the record and returns it as built so far.
    pub fn record(&self) -> MutexGuard<'_, AccessRecord> {
        self.0.record.lock()
    }

    /// Notes that the caller may not see a person, although the record may list the attempt.
    pub fn mark_unseen(&self, uid: u64) {
        self.0.unseen.lock().insert(uid);
    }

    /// The distinct people in the record whom the caller may see, in ascending order.
    pub fn seen_people(&self) -> Vec<u64> {
        let mut people: Vec<u64> = self.record().persons.iter().map(|person| person.uid).collect();
        let unseen = self.0.unseen.lock();
        people.retain(|uid| !unseen.contains(uid));
        people.sort_unstable();
        people.dedup();
        people
    }

    /// Records the revision and freshness of the view.
    pub fn set_view(&self, revision: u64, served: Consistency, staleness_bound_ms: u32) {
        let mut record = self.record();
        record.revision = revision;
        record.consistency = served.into();
        record.staleness_bound_ms = staleness_bound_ms;
    }

    /// Hides the access from the data subject for this number of days.
    pub fn withhold(&self, days: u32) {
        if days > 0 {
            self.record().withheld_until_ms = now_ms() + u64::from(days) * DAY_MS;
        }
    }

    /// Adds a person. `merged_from` is the uid of the merged record that the request's key referred to, or 0.
    pub fn add_person(&self, uid: u64, merged_from: u64) {
        let mut record = self.record();
        let again = |last: &AccessedPerson| last.uid == uid && last.attributes.is_empty() && merged_from == 0;
        if !record.persons.last().is_some_and(again) {
            record.persons.push(AccessedPerson { uid, merged_from, ..AccessedPerson::default() });
        }
    }

    /// Adds the people that a rejected write refers to.
    pub fn add_people(&self, uids: &BTreeSet<u64>) {
        let mut record = self.record();
        for uid in uids {
            if !record.persons.iter().any(|person| person.uid == *uid) {
                record.persons.push(AccessedPerson { uid: *uid, ..AccessedPerson::default() });
            }
        }
    }

    /// Records the verdicts in the most recently added entry for the person `uid`.
    pub fn set_verdicts(&self, uid: u64, verdicts: &[AttributeVerdict]) {
        let mut record = self.record();
        if let Some(person) = record.persons.iter_mut().rfind(|person| person.uid == uid) {
            person.attributes = verdicts.iter().map(|verdict| verdict.attribute).collect();
            person.verdicts = verdicts.iter().map(|verdict| verdict.verdict).collect();
            person.strengths = verdicts.iter().map(|verdict| verdict.strength).collect();
        }
    }

    /// Removes the verdicts on people who end up being omitted from the response.
    pub fn withdraw_verdicts(&self, is_left_out: impl Fn(u64) -> bool) {
        let mut record = self.record();
        record.persons.iter_mut().filter(|person| is_left_out(person.uid)).for_each(clear_verdicts);
    }

    /// Records the fields to which the response is limited.
    pub fn set_fields(&self, fields: &[PersonField]) {
        self.record().fields = fields.iter().map(|field| (*field).into()).collect();
    }

    /// Records the result that the response reports, as the name of its enum value.
    pub fn set_result(&self, result: &str) {
        result.clone_into(&mut self.record().result);
    }
}

/// Removes the verdicts on a person, but keeps the list of attributes that were claimed.
pub(super) fn clear_verdicts(person: &mut AccessedPerson) {
    person.verdicts.clear();
    person.strengths.clear();
}
