//! Detects duplicates among the people in a file who have no personal id. Such people are identified by name, birth date, gender
//! and parents. If two rows agree on all of these, the import cannot tell whether they describe one person or two, so it rejects
//! the second row.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use dancu_domain::text;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Person, Rejection, RelationKind};

use crate::m;

/// Maximum number of people without a personal id in one file. This many take about 30 MB.
const MAX_PEOPLE: usize = 1_000_000;

/// The people without a personal id so far.
#[derive(Default)]
pub struct Unnumbered {
    /// The line of each person, by a hash of the identifying fields.
    lines: HashMap<u64, u64>,
}

impl Unnumbered {
    /// Adds a person without a personal id.
    ///
    /// # Errors
    /// If an earlier line has an identical person, in which case the error includes that line's number; or if there are too many.
    #[expect(
        clippy::result_large_err,
        reason = "one call per row, and the caller consumes the error at once"
    )]
    pub fn add(&mut self, person: &Person, line: u64) -> Result<(), (Rejection, Option<u64>)> {
        if !person.personal_id.is_empty() {
            return Ok(());
        }
        if self.lines.len() == MAX_PEOPLE {
            let detail = m::RowTooManyUnnumbered { max: MAX_PEOPLE };
            return Err((reject(ErrorReason::TooLarge, "person.personal_id", detail), None));
        }
        let name = person.full_name().to_lowercase();
        let born = person.birth_date.map(|date| (date.year, date.month, date.day));
        let parents = [RelationKind::Father, RelationKind::Mother].map(|kind| {
            person.relations.iter().find(|relation| relation.kind() == kind).map(|it| text::folded(&it.name))
        });
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        match self.lines.entry(hasher.hash_one((name, born, person.gender, parents))) {
            Entry::Vacant(place) => {
                place.insert(line);
                Ok(())
            }
            Entry::Occupied(first) => {
                let detail = m::ROW_DUPLICATE_UNNUMBERED;
                let why = reject(ErrorReason::IdentifierTaken, "person.personal_id", detail);
                Err((why, Some(*first.get())))
            }
        }
    }
}
