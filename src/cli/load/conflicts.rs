//! Resolves conflicts between rows of an offline bulk load (`dancu load`). Rows may conflict if they could be the same person, or
//! if they share an identification number or a household.
//!
//! The result is the same as if the rows were sent to a running cluster with `dancu import`: each row is accepted or rejected in
//! input order, depending on the rows that were accepted before it. An import fetches existing records from a node, whereas this
//! module reads them from the database that the load is building.

use dancu_domain::command::{Alias, aliases_of};
use dancu_lists::import::{Held, Origin, Reject, Source, Tally, Unnumbered, compared, is_known};
use dancu_proto::registry::{Person, Rejection};
use dancu_store::storage::error::StorageError;
use dancu_store::storage::state::load::{Building, Decided, Done, Loader};
use dancu_ui::Failure;

use super::{LoadedFile, failure};

/// Maximum number of people with the same name and birth date that a row is compared with.
const MAX_NAMESAKES: usize = 200;

/// Accepts or rejects the people who share an index key with another row.
pub struct ConflictResolver<'a> {
    building: Building,
    loader: &'a Loader,
    parts: &'a [Done],
    files: &'a [LoadedFile],
    unnumbered: Unnumbered,
    existing: u64,
    /// The index of the input with the last rejected row, and a reader that has re-read the input up to that row.
    reread: Option<(usize, Source)>,
}

impl<'a> ConflictResolver<'a> {
    /// Creates a resolver that has decided no row yet.
    pub fn new(building: Building, loader: &'a Loader, parts: &'a [Done], files: &'a [LoadedFile]) -> Self {
        let unnumbered = Unnumbered::default();
        Self { building, loader, parts, files, unnumbered, existing: 0, reread: None }
    }

    /// Decides all conflicting rows, reports the rejected ones, and finishes building the state.
    pub fn decide(mut self, tally: &mut Tally) -> Result<(), Failure> {
        loop {
            let people = self.building.contested().map_err(failure)?;
            if people.is_empty() {
                break;
            }
            let repeated: Vec<_> =
                people.iter().map(|person| self.unnumbered.add(person, person.uid).err()).collect();
            let is_new = repeated.iter().map(Option::is_none);
            let wanted: Vec<_> = people.into_iter().zip(is_new).collect();
            let decided = self.building.decide(&wanted).map_err(failure)?;
            for (((person, _), decided), repeated) in wanted.iter().zip(decided).zip(repeated) {
                match (repeated, decided) {
                    (Some((why, earlier)), _) => self.reject(person, why, earlier, tally)?,
                    (None, Decided::Added) => {}
                    (None, Decided::There) => self.existing += 1,
                    (None, Decided::Refused(why)) => self.reject_unless_identical(person, why, tally)?,
                }
            }
        }
        let applied = self.building.finish().map_err(failure)?;
        tally.answered(applied.persons, self.existing, applied.revision);
        Ok(())
    }

    /// Reports a row that the rules rejected, unless it equals the existing record.
    fn reject_unless_identical(
        &mut self,
        person: &Person,
        why: Rejection,
        tally: &mut Tally,
    ) -> Result<(), Failure> {
        if !is_known(&why) {
            return self.reject(person, why, None, tally);
        }
        let held = self.held(person).map_err(failure)?;
        let earlier = match &held {
            Held::Record(held) => Some(held.uid),
            _ => None,
        };
        match compared(Some(held), person, why) {
            Some(why) => self.reject(person, why, earlier, tally),
            None => {
                self.existing += 1;
                Ok(())
            }
        }
    }

    /// Looks up the existing record of a person.
    fn held(&self, person: &Person) -> Result<Held, StorageError> {
        match self.building.by_personal_id(&person.personal_id)? {
            Some((_, true)) => return Ok(Held::cancelled()),
            Some((held, false)) => return Ok(Held::Record(held.into())),
            None => {}
        }
        let name = aliases_of(person).into_iter().find(|alias| matches!(alias, Alias::Name { .. }));
        let held = name.map(|name| self.building.holders(&name, MAX_NAMESAKES)).transpose()?;
        Ok(Held::among(held.unwrap_or_default(), person))
    }

    /// Reports a rejected row with its position in the file, and with the position of the row that it conflicts with.
    fn reject(
        &mut self,
        person: &Person,
        why: Rejection,
        earlier: Option<u64>,
        tally: &mut Tally,
    ) -> Result<(), Failure> {
        let (loader, parts) = (self.loader, self.parts);
        let place = |uid| loader.place(parts, uid).map_err(failure);
        let (part, line) = place(person.uid)?;
        let input = part.note.input;
        let origin = self.origin(input, line)?;
        let LoadedFile { name, reader, .. } = &self.files[input];
        let mut reject = Reject { file: name.clone(), ..reader.reject(&origin, why) };
        if let Some((part, line)) = earlier.map(place).transpose()? {
            let LoadedFile { name, reader, .. } = &self.files[part.note.input];
            let (sheet, line) = reader.place(line);
            (reject.earlier_sheet, reject.earlier_line) = (sheet, Some(line));
            reject.earlier_file.clone_from(name);
        }
        tally.reject(&reject)
    }

    /// Returns the position of a row, with its cells if the input is a table. Rows are rejected in input order, so each input is
    /// re-read at most once.
    fn origin(&mut self, input: usize, line: u64) -> Result<Origin, Failure> {
        let Some(job) = &self.files[input].table else { return Ok(Origin::of_line(line)) };
        let source = match &mut self.reread {
            Some((known, source)) if *known == input => source,
            another => &mut another.insert((input, job.source()?)).1,
        };
        source.origin(line)
    }
}
