//! Translates records written under an earlier [cluster version](crate::level) to the current representation.
//!
//! Each row stores the cluster version under which it was written. If a later version represents a value differently, the row is
//! translated on every read, whether the read evaluates a write or serves a client. The row on disk is not rewritten until the
//! record changes. All nodes switch versions at the same log entry, so they read the same values at every revision.
//!
//! | cluster version | change of representation |
//! |---|---|
//! | 1 | Ethnicity codes follow the 2008 list instead of the 1979 list. Only the code changes, not the ethnicity. |

use dancu_proto::registry::Person;
use dancu_proto::store::PersonRow;

use crate::matching::ethnicity_of_1979;

/// Returns the row's record as represented in cluster version `level`, or `None` if the stored record needs no translation.
pub fn reworded(row: &PersonRow, level: u32) -> Option<Person> {
    if row.level > 0 || level == 0 {
        return None;
    }
    let person = row.person.as_ref()?;
    let ethnicity = ethnicity_of_1979(&person.ethnicity).filter(|code| *code != person.ethnicity)?;
    Some(Person { ethnicity, ..person.clone() })
}
