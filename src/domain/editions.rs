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
//! | 4 | An empty list of nationalities means that none is recorded. It used to mean VN, so an earlier record with an empty list gets VN. |

use std::sync::Arc;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    ErrorReason, FactKind, Person, PersonField, Rejection, RelatedPerson, ResidenceKind, Write, WriteKind,
};
use dancu_proto::store::PersonRow;

use crate::facts::{self, stays};
use crate::fields::{Fields, RESIDENCE_SINCE};
use crate::level::{VERSION_4, VERSION_6};
use crate::matching::{VIETNAMESE, ethnicity_of_1979, is_without_country};

/// The values that the translation of one record replaces.
struct Translation {
    ethnicity: Option<String>,
    is_vietnamese: bool,
}

impl Translation {
    /// `None` if the row needs no translation. `fields` are those that were decoded.
    fn of(row: &PersonRow, level: u32, fields: Fields) -> Option<Self> {
        let person = row.person.as_ref()?;
        let predates = |version| row.level < version && version <= level;
        let ethnicity = predates(1).then(|| ethnicity_of_1979(&person.ethnicity)).flatten();
        let ethnicity = ethnicity.filter(|code| *code != person.ethnicity);
        let is_vietnamese =
            predates(VERSION_4) && fields.has(PersonField::Nationalities) && person.nationalities.is_empty();
        (ethnicity.is_some() || is_vietnamese).then_some(Self { ethnicity, is_vietnamese })
    }

    fn apply(self, mut person: Person) -> Person {
        if let Some(code) = self.ethnicity {
            person.ethnicity = code;
        }
        if self.is_vietnamese {
            person.nationalities.push(VIETNAMESE.to_owned());
        }
        person
    }
}

/// Returns the row's record as represented in cluster version `level`, or `None` if the stored record needs no translation.
pub fn reworded(row: &PersonRow, level: u32) -> Option<Person> {
    Some(Translation::of(row, level, Fields::ALL)?.apply(row.person.clone()?))
}

/// Like [`reworded`], but without copying the record. Only `fields` were decoded, so other fields may be empty in the row although
/// they have a value on disk.
pub fn translated(mut row: PersonRow, level: u32, fields: Fields) -> PersonRow {
    if let Some(translation) = Translation::of(&row, level, fields) {
        row.person = row.person.map(|person| translation.apply(person));
    }
    row
}

/// Whether the rows of a cluster version can tell which facts a merge has brought, as its annulment must.
pub(crate) fn stores_merges(level: u32) -> bool {
    level >= VERSION_6
}

/// Removes from a new row what its cluster version cannot store. The rules are the same without it, but know less.
///
/// # Errors
/// `CLUSTER_STATE` if a stay has left the record to make room, because release 0.5.0 would take it for removed.
pub(crate) fn fit(row: &mut Arc<PersonRow>) -> Result<(), Rejection> {
    if row.level >= VERSION_6 {
        return Ok(());
    }
    let row = Arc::make_mut(row);
    let Some(person) = row.person.as_mut() else { return Ok(()) };
    let is_archived = |it| {
        stays::is_archived(&row.facts, it)
            && stays::period(&row.facts, it).is_some_and(|it| !person.temporary_residences.contains(&it))
    };
    if facts::valid(&row.facts, FactKind::TemporaryResidence).any(|(_, it)| is_archived(it)) {
        return Err(reject(ErrorReason::ClusterState, "", api::STAYS_NEED_CLUSTER_VERSION));
    }
    // That release would copy any other date to the last fact.
    let home = facts::last(&row.facts, FactKind::PermanentResidence).map(|it| &row.facts[it]);
    if let Some(home) = home.filter(|it| it.address.is_some() && it.address == person.permanent_residence) {
        person.permanent_residence_since = home.since;
    }
    row.opened_at_ms = 0;
    for fact in &mut row.facts {
        let Some(undo) = &mut fact.undo else { continue };
        undo.superseded.clear();
        // In version 5, a merge records the links that it moves as new facts.
        if let (revision @ 1.., Some(source)) = (std::mem::take(&mut undo.merged_at), &mut fact.recorded) {
            (source.revision, source.write) = (revision, WriteKind::Merge.into());
        }
    }
    Ok(())
}

/// Whether a write contains a value that cluster version 4 introduced: the date of a permanent move, a nationality code that
/// stands for no country, a protection, or an unconfirmed province.
pub fn needs_version_4(write: &Write) -> bool {
    let in_relative = |relative: &RelatedPerson| is_without_country(&relative.nationality);
    let in_person = |person: &Person| {
        person.permanent_residence_since.is_some()
            || !person.protections.is_empty()
            || !person.unconfirmed_provinces.is_empty()
            || person.nationalities.iter().any(|code| is_without_country(code))
            || person.relations.iter().any(in_relative)
    };
    match &write.write {
        Some(Kind::Create(create)) => create.person.as_ref().is_some_and(in_person),
        Some(Kind::Update(update)) => update.person.as_ref().is_some_and(in_person),
        Some(Kind::SetProtection(_)) => true,
        Some(Kind::Patch(patch)) => {
            let mut paths = patch.update_mask.iter().flat_map(|mask| &mask.paths);
            paths.any(|path| path == RESIDENCE_SINCE) || patch.person.as_ref().is_some_and(in_person)
        }
        Some(Kind::Event(event)) => match &event.event {
            Some(Life::Birth(birth)) => birth.child.as_ref().is_some_and(in_person),
            Some(Life::Marriage(marriage)) => marriage.unregistered.as_ref().is_some_and(in_relative),
            Some(Life::Move(change)) => change.kind() == ResidenceKind::Permanent && change.since.is_some(),
            _ => false,
        },
        _ => false,
    }
}
