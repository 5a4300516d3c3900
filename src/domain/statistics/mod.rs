//! Statistics: counts of people and events by province, gender and age.
//!
//! ```text
//! records ──> Population: people by territory, gender and month of birth ──> a table for any month and grouping
//! changes ──> Population, moved to another revision; Events: births, deaths, marriages and moves of a month
//! ```
//!
//! A territory is a province from before the 2025 merger, or the merged province if only that is known. A [`Population`] takes a
//! few megabytes regardless of the number of people. It supports every grouping and both editions of the provinces. Applying the
//! changes between two revisions moves it from one to the other, in either direction.
//!
//! # Small counts
//!
//! A small count can reveal something about an individual. So can the difference between two large counts, such as the total
//! minus all other groups, one edition minus the other, or one month minus the next. A caller without permission for exact
//! counts therefore gets only sums of rounded *base cells*:
//!
//! ```text
//! population   territory, gender, five years of age     at the start of a month
//! events       kind, territory, gender                  for a whole month; moves by both territories, without gender
//!
//! people in the cell   0 ..= 9   10 ..= 14   15 ..= 24   25 ..= 34
//! counted as                 0          10          20          30
//! ```
//!
//! Every table, for any grouping, edition, month or total, is a function of these cells, so all tables together reveal no more
//! than the cells do. A small cell reveals only that it has fewer than ten people, and it is 0 on every date. Any other cell
//! reveals a range of at least five values. Nothing else is published, so differencing gains nothing, and all tables add up.
//!
//! The cost is that totals omit the small cells. A national registry has few of them, but in a small registry every cell may be
//! small.
//!
//! # Exact counts
//!
//! Exact counts are available to agencies that are permitted the `statistics` operation. An agency that may also read the counted
//! fields ([`FIELDS`], [`EVENT_FIELDS`]) learns nothing new from any count. For other agencies, these restrictions keep counts
//! from substituting for that read permission:
//!
//! | query that would reveal an individual's data | restriction |
//! |---|---|
//! | two consecutive revisions or points in time | Only starts of months and completed months can be queried. |
//! | the same population with ages as of two different days | Ages are always as of the day of the count. |
//! | a cell with one person, or a total minus all its other cells | A base cell with fewer than ten people is 0 in every table. |
//!
//! The base cells are those above, but with single years of age. The remaining risk is the difference between two months, in
//! which more than one person normally changes. `docs/access-control.md` documents this limit.
//!
//! | file | contents |
//! |---|---|
//! | `month.rs` | months, and their start times in Viet Nam |
//! | `population.rs` | counts people |
//! | `events.rs` | counts events in changes to records |
//! | `table.rs` | groups the counts, and rounds or suppresses them |
//!
//! # Deliberately absent
//!
//! * Random noise. All callers get the same counts, and repeated requests would average the noise out.
//! * Published counts for communes, single years of age or single days. Their cells would be too small.

mod events;
mod month;
mod population;
mod table;
#[cfg(test)]
mod tests;

pub use events::{EVENT_FIELDS, Events, table_of};
pub use month::Month;
pub use population::{FIELDS, Population};
pub use table::{Figures, Grouping, Subject};
