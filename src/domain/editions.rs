//! Translates records written under an earlier [cluster version](crate::level) to the current representation.
//!
//! Each stored record carries the cluster version under which it was written. If a later version represents a value differently,
//! the record is translated every time it is read, both for clients and for evaluating writes. The copy on disk is not rewritten
//! until the record changes. All nodes switch versions at the same Raft log entry, so they all read the same values at any given
//! revision.
//!
//! | cluster version | change of representation |
//! |---|---|
//! | 1 | Ethnicity codes follow the official list of 2008 instead of that of 1979. A person keeps their ethnicity, but its code may change. |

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
