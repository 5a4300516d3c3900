//! Decides on people in the files who may conflict: possible duplicates, and people who share a number or a household.
//!
//! They are decided as an import decides them: in the order of their rows, each against the register at that point. An
//! import asks a node for existing records; here they are read from the state under construction.

use dancu_domain::command::{Alias, aliases_of};
use dancu_lists::import::{Held, Origin, Reject, Source, Tally, Unnumbered, compared, is_known};
use dancu_node::storage::error::StorageError;
use dancu_node::storage::state::load::{Building, Decided, Done, Loader};
use dancu_proto::registry::{Person, Rejection};
use dancu_ui::Failure;

use super::{LoadedFile, failure};

/// The most namesakes (same name and birth date) that are compared.
const NAMESAKES: usize = 200;

/// Decides on people who share a key.
pub struct Contest<'a> {
    building: Building,
    loader: &'a Loader,
    parts: &'a [Done],
    files: &'a [LoadedFile],
    unnumbered: Unnumbered,
    existing: u64,
    /// The input of the last rejected person, read again up to their row.
    again: Option<(usize, Source)>,
}

impl<'a> Contest<'a> {
    /// Starts before the first decision.
    pub fn new(building: Building, loader: &'a Loader, parts: &'a [Done], files: &'a [LoadedFile]) -> Self {
        let unnumbered = Unnumbered::default();
        Self { building, loader, parts, files, unnumbered, existing: 0, again: None }
    }

    /// Decides on all people, lists the rejects, and completes the state.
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
                    (None, Decided::Refused(why)) => self.refused(person, why, tally)?,
                }
            }
        }
        let applied = self.building.finish().map_err(failure)?;
        tally.answered(applied.persons, self.existing, applied.revision);
        Ok(())
    }

    /// Lists a rejected person, unless the row equals the existing record.
    fn refused(&mut self, person: &Person, why: Rejection, tally: &mut Tally) -> Result<(), Failure> {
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

    /// The existing record of a person.
    fn held(&self, person: &Person) -> Result<Held, StorageError> {
        match self.building.by_personal_id(&person.personal_id)? {
            Some((_, true)) => return Ok(Held::cancelled()),
            Some((held, false)) => return Ok(Held::Record(held.into())),
            None => {}
        }
        let name = aliases_of(person).into_iter().find(|alias| matches!(alias, Alias::Name { .. }));
        let held = name.map(|name| self.building.holders(&name, NAMESAKES)).transpose()?;
        Ok(Held::among(held.unwrap_or_default(), person))
    }

    /// Lists a person by the row in the file, with the row of the conflicting person.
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

    /// The position of a row, with its cells if the input is a table. People are rejected in the order of their rows, so that an
    /// input is read again only once.
    fn origin(&mut self, input: usize, line: u64) -> Result<Origin, Failure> {
        let Some(job) = &self.files[input].table else { return Ok(Origin::of_line(line)) };
        let source = match &mut self.again {
            Some((known, source)) if *known == input => source,
            another => &mut another.insert((input, job.source()?)).1,
        };
        source.origin(line)
    }
}
