//! Searches people by name. Results are in the order of the name index: by birth date, and then by uid (internal id).

use std::fmt;

use dancu_domain::command::{Alias, leads_to};
use dancu_domain::fields::Fields;
use dancu_proto::registry::{PartialDate, Person, PersonField};
use dancu_proto::store::PersonRow;
use dancu_runtime::reads;
use rocksdb::ReadOptions;

use super::view::{ReadError, StateView};
use crate::storage::error::StorageError;
use crate::storage::state::tables::{Table, name_prefix, record};

/// The maximum number of index rows that one call reads. It bounds the cost of searching for a common name.
const MAX_ROWS: usize = 2_000;

/// Whether a person lives where a search looks. It gets only the residences, without their houses and streets.
#[doc(hidden)]
pub type PlaceFilter<'a> = &'a dyn Fn(&Person) -> bool;

/// A position in the index of a name: the last key read. It contains a birth date, which `Debug` omits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct NameCursor {
    /// Birth date: year, month and day, 0 where unknown.
    pub born: (u32, u32, u32),
    /// The person.
    pub uid: u64,
}

impl fmt::Debug for NameCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NameCursor({})", self.uid)
    }
}

impl StateView {
    /// Finds the people with a folded name (see `domain::text::folded`), optionally born on or within the date `born`, starting
    /// after the cursor `after`. Returns at most `limit` people and the cursor to continue from. A page may be short although
    /// more people match, because a call reads a bounded number of index rows.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn named(
        &self,
        folded: &str,
        born: Option<PartialDate>,
        after: Option<NameCursor>,
        limit: usize,
    ) -> Result<(Vec<PersonRow>, Option<NameCursor>), ReadError> {
        self.named_in(folded, born, None, after, limit)
    }

    /// Like [`StateView::named`], but does not read the records of people who are known to live elsewhere. The results may still
    /// include such people.
    ///
    /// # Errors
    /// See [`ReadError`].
    #[doc(hidden)]
    pub fn named_in(
        &self,
        folded: &str,
        born: Option<PartialDate>,
        place: Option<PlaceFilter<'_>>,
        after: Option<NameCursor>,
        limit: usize,
    ) -> Result<(Vec<PersonRow>, Option<NameCursor>), ReadError> {
        let name = name_prefix(folded);
        let prefix = [&name[..], &date_prefix(born)].concat();
        let mut start = prefix.clone();
        if let Some(NameCursor { born: (year, month, day), uid }) = after {
            // The zero byte leads to the first key after the last one read.
            let date = [&year.to_be_bytes()[..], &month.to_be_bytes()[3..], &day.to_be_bytes()[3..]].concat();
            start = [&name[..], &date, &uid.to_be_bytes(), b"\0"].concat();
        }
        let mut options = ReadOptions::default();
        options.set_iterate_range(rocksdb::PrefixRange(prefix));
        let mut rows = self.generation.rows_from(Table::Alias, &start, options).take(MAX_ROWS);
        let (mut found, mut looked_at) = (Vec::new(), 0);
        loop {
            // Read as many records at once as the page still has room for.
            let room = limit.saturating_sub(found.len()).clamp(1, reads::THREADS / 2);
            let (mut cursors, mut last) = (Vec::new(), None);
            while cursors.len() < room
                && let Some(row) = rows.next()
            {
                let cursor = *last.insert(parse_cursor(&row?.0[name.len()..])?);
                looked_at += 1;
                if !place.is_some_and(|place| self.lives_elsewhere(cursor.uid, place)) {
                    cursors.push(cursor);
                }
            }
            let Some(last) = last else { return self.unless_compacted((found, None)) };
            let people = self.read_each(cursors.iter(), |view, cursor| view.person(cursor.uid));
            for (cursor, row) in cursors.iter().zip(people) {
                if let Some(row) = row?
                    && leads_to(&alias(folded, *cursor), record(&row)?)
                {
                    found.push(row);
                }
            }
            if found.len() >= limit || looked_at >= MAX_ROWS {
                return self.unless_compacted((found, Some(last)));
            }
        }
    }

    /// Whether the projection shows that a person lives elsewhere, both at this view and now. It never does for a person who may be
    /// protected, so that not even the duration of a search depends on a hidden address.
    pub(crate) fn lives_elsewhere(&self, uid: u64, place: PlaceFilter<'_>) -> bool {
        use PersonField::{CurrentResidence, PermanentResidence, TemporaryResidences};
        let fields =
            Fields::IDENTITY.with(PermanentResidence).with(CurrentResidence).with(TemporaryResidences);
        let summary = self.generation.projection.person(uid, fields);
        summary.as_ref().and_then(|row| row.person.as_ref()).is_some_and(|person| {
            let is_plain = person.protections.is_empty() && person.merged_into == 0;
            is_plain && person.record_revision <= self.revision() && !place(person)
        })
    }
}

/// The prefix of index keys for a date: the bytes of its known parts.
fn date_prefix(born: Option<PartialDate>) -> Vec<u8> {
    let Some(PartialDate { year, month, day }) = born else { return Vec::new() };
    let parts = [month, day].into_iter().take_while(|part| *part != 0);
    year.to_be_bytes().into_iter().chain(parts.map(|part| part.to_be_bytes()[3])).collect()
}

fn alias(folded: &str, cursor: NameCursor) -> Alias {
    Alias::Name { folded: folded.to_owned(), born: cursor.born }
}

/// Parses the part of an index key that follows the name.
fn parse_cursor(key: &[u8]) -> Result<NameCursor, StorageError> {
    let short = || StorageError::corrupt(Table::Alias.row(), "the key of a name is truncated");
    let (year, rest) = key.split_first_chunk::<4>().ok_or_else(short)?;
    let ([month, day], rest) = rest.split_first_chunk::<2>().ok_or_else(short)?;
    let uid = u64::from_be_bytes(rest.try_into().map_err(|_| short())?);
    Ok(NameCursor { born: (u32::from_be_bytes(*year), u32::from(*month), u32::from(*day)), uid })
}
