//! The author of a bulk load: the agency and the time that are recorded in every loaded record. This module also creates each
//! record, using the same rules as an ordinary write that adds a person.

use dancu_domain::command::{self, Counters, Effect, View};
use dancu_domain::level::HIGHEST;
use dancu_proto::registry::{Person, Rejection, RequestContext};

/// The agency that adds the people, and the time.
#[derive(Clone, Debug)]
pub struct Author {
    /// Recorded in each record; it must be valid for a write.
    pub context: RequestContext,
    /// The time of all records, in milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: u64,
}

impl Author {
    /// Decides on adding a person with this uid. There are no effects if the same person already exists.
    pub(super) fn add<V: View>(
        &self,
        view: &V,
        uid: u64,
        person: Person,
    ) -> Result<Result<Vec<Effect>, Rejection>, V::Error> {
        command::add(view, self.counters(uid - 1, 0), &self.context, person)
    }

    /// The registry's counters when `uid` was the last one assigned.
    pub(super) fn counters(&self, uid: u64, persons: u64) -> Counters {
        Counters {
            revision: uid,
            next_person_uid: uid + 1,
            next_node_id: 1,
            time_ms: self.time_ms,
            persons,
            level: HIGHEST,
        }
    }
}
