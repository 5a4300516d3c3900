//! Statistics: counts of people and events by province, gender and age.
//!
//! A [`Population`] counts the living people by territory, gender and month of birth. `Events` counts the births, deaths,
//! marriages and moves of a month from that month's changes to records. All tables that callers receive are computed from these
//! counts.
//!
//! In 2025, Viet Nam merged 63 provinces into 34, so the list of provinces has two *editions*. A *territory* is one of the 63
//! former provinces, or one of the 34 merged provinces if an address is known no more precisely. Counts by territory can
//! therefore be summed for either edition.
//!
//! A `Population` takes a few megabytes regardless of the number of people, and supports every grouping. It describes the
//! registry at one revision. Applying the changes between that revision and another moves it forward or backward to the other
//! revision.
//!
//! # Small counts
//!
//! A small count can reveal something about an individual. So can the difference between two large counts, such as the total
//! minus all other groups, a province in one edition minus its parts in the other, or one month minus the next. A caller without
//! permission for exact counts therefore gets only sums of rounded *base cells*. A base cell is the finest unit of counting:
//!
//! * For the population, it counts the people of one territory, gender and five-year age group at the start of a month.
//! * For events, it counts the events of one kind, territory and gender in a whole month. Moves are counted by the territories
//!   of origin and destination instead, without gender.
//!
//! A base cell with fewer than ten people counts as 0. Any other is rounded to the nearest multiple of ten: 10 to 14 people
//! count as 10, 15 to 24 as 20, and so on.
//!
//! Every table, for any grouping, edition, month or total, is computed from these rounded cells, so all tables together reveal
//! no more than the cells do. A small cell reveals only that it has fewer than ten people, and it stays 0 however its count
//! changes below ten. Any other cell reveals only a range of at least five values. Subtracting one table from another therefore
//! reveals nothing further, and all tables add up.
//!
//! The cost is that totals omit the small cells. A national registry has few of them, but in a small registry every cell may be
//! small.
//!
//! # Exact counts
//!
//! Exact counts are available to agencies whose policies permit the `statistics` operation. An agency that may also read the
//! counted fields ([`FIELDS`], [`EVENT_FIELDS`]) learns nothing new from any count. Other agencies must not be able to infer
//! those fields from counts, so three restrictions apply to them:
//!
//! * The population can be counted only at the start of a month, and events only for completed months. Otherwise, the difference
//!   between the counts at two consecutive revisions would reveal one person's change.
//! * Ages are always computed for the day of the count. Otherwise, counting the same population with ages as of two different
//!   days would reveal birth dates.
//! * A base cell with fewer than ten people counts as 0 in every table. Otherwise, a cell with one person could be read
//!   directly, or computed from a total and all its other cells. For exact counts, a base cell covers one year of age instead of
//!   five.
//!
//! One risk remains. If only one record changed between two monthly counts, their difference reveals the change. Normally, more
//! than one record changes in a month. `docs/access-control.md` documents this limit.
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
//! * Rounded counts for communes, single years of age or single days. Their cells would be too small.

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
