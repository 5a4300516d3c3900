//! The keys of the secondary indexes.

use std::collections::BTreeSet;
use std::fmt;

use dancu_proto::registry::{Person, PersonField};

use crate::text;

/// A key in a secondary index, other than a personal id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Alias {
    /// A CMND number.
    OldId(String),
    Credential {
        /// The protobuf number of the credential type.
        kind: i32,
        number: String,
    },
    /// A residence file number. Its holders are the members of the household.
    Household(String),
    /// A name without case, spaces and diacritics, and the birth date: year, month and day, 0 where unknown.
    Name {
        /// See [`text::folded`].
        folded: String,
        /// The birth date.
        born: (u32, u32, u32),
    },
}

impl Alias {
    /// The fields of a record on which this kind of alias depends.
    pub fn fields(&self) -> &'static [PersonField] {
        match self {
            Self::OldId(_) => &[PersonField::OldIdNumbers],
            Self::Credential { .. } => &[PersonField::Credentials],
            Self::Household(_) => &[PersonField::ResidenceFileNo],
            Self::Name { .. } => &[PersonField::BirthName, PersonField::BirthDate],
        }
    }
}

/// Prints only the kind, because the value is personal data.
impl fmt::Debug for Alias {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OldId(_) => "OldId",
            Self::Credential { .. } => "Credential",
            Self::Household(_) => "Household",
            Self::Name { .. } => "Name",
        })
    }
}

/// All aliases of a record.
pub fn aliases_of(person: &Person) -> BTreeSet<Alias> {
    let mut aliases: BTreeSet<Alias> = person.old_id_numbers.iter().cloned().map(Alias::OldId).collect();
    let credentials = person.credentials.iter();
    aliases.extend(credentials.map(|c| Alias::Credential { kind: c.r#type, number: c.number.clone() }));
    if !person.residence_file_no.is_empty() {
        aliases.insert(Alias::Household(person.residence_file_no.clone()));
    }
    aliases.extend(name_of(person));
    aliases
}

/// Whether [`aliases_of`] this record contains the alias; cheaper than building the whole set.
pub fn leads_to(alias: &Alias, person: &Person) -> bool {
    match alias {
        Alias::OldId(held) => person.old_id_numbers.contains(held),
        Alias::Credential { kind, number } => person.credential(*kind, number).is_some(),
        Alias::Household(file) => !file.is_empty() && person.residence_file_no == *file,
        Alias::Name { .. } => name_of(person).as_ref() == Some(alias),
    }
}

/// The name alias of a record; none if the record was merged into another.
pub(crate) fn name_of(person: &Person) -> Option<Alias> {
    let (Some(_), Some(born), 0) = (&person.birth_name, person.birth_date, person.merged_into) else {
        return None;
    };
    let folded = text::folded(&person.full_name());
    Some(Alias::Name { folded, born: (born.year, born.month, born.day) })
}
