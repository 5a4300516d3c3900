//! Translates records written at an earlier [level](crate::level) to the current one.
//!
//! Each row names the level at which it was written. If a later edition represents a value differently, the row is
//! translated whenever it is read, for decisions and for replies; the row on disk stays until the record changes. All
//! nodes switch to an edition at the same log entry, so they read the same at every revision.
//!
//! | level | changed representation |
//! |---|---|
//! | 1 | ethnicities have the codes of the list of 2008 instead of 1979: the ethnicity stays, its code changes |

use dancu_proto::registry::Person;
use dancu_proto::store::PersonRow;

use crate::matching::ethnicity_of_1979;

/// The record in a row at this level, if that differs from the stored one.
pub fn reworded(row: &PersonRow, level: u32) -> Option<Person> {
    if row.level > 0 || level == 0 {
        return None;
    }
    let person = row.person.as_ref()?;
    let ethnicity = ethnicity_of_1979(&person.ethnicity).filter(|code| *code != person.ethnicity)?;
    Some(Person { ethnicity, ..person.clone() })
}
