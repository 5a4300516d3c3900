//! Plausibility warnings (`Doubt` in the code, `DOUBTFUL` on the wire). If a write is probably a mistake but may be correct, the
//! registry rejects it with a warning. The sender can then resend the write with a confirmation of that warning.
//!
//! Some warnings are milder and only mark a write as [unusual](is_unusual). Such writes are often correct, and clients of
//! dancu's first releases expect them to succeed. A mild warning therefore causes a rejection only if the request says that a
//! person is present to confirm it (`RequestContext.interactive`). Otherwise the write is applied, and the reply lists the
//! warning as a notice.
//!
//! | warning | raised for |
//! |---|---|
//! | `BIRTH_DATE`, `GENDER`, `NAME` | a merge of two records whose values for this field suggest different people |
//! | `RECORDED_ALREADY` | a new person who seems to be registered already (`duplicates.rs`) |
//! | `PROBABLE_DUPLICATE` | a new person who raises no `RECORDED_ALREADY`, but shares a CMND number or a mother with a namesake |
//! | `PARENT_AGE` | an implausible age of a parent; checked when parent and child are linked or a birth date changes |
//! | `BIRTH_INTERVAL` | siblings born implausibly close together; checked when a child is added or its birth date changes |
//! | `EVENT_DATE` | a date that contradicts another event; see that event's file, and `chronology.rs` for the dates of moves |
//! | `LATER_MARRIAGE`, `LATER_CHANGES`, `LATER_DEATH` | annulling an event, if the records have changed since then (`annul/`) |
//! | all others | one specific kind of event; see that event's file |
//!
//! Each [kind of event](crate::event_kind::EventKind) lists the warnings that it can raise.
//!
//! Warnings are checked after all other rules. Each must be confirmed individually: a confirmation suppresses only the warning
//! that it specifies.
//!
//! Cluster version 0 raises no warnings, and version 1 only the values of the `Doubt` enum up to `LATER_CHANGES`.
//!
//! Names are compared with the string matching rules in [`crate::matching`], so a change there also changes which writes raise a
//! warning.

use std::collections::BTreeSet;

use dancu_messages::{Message, api};
use dancu_proto::error::{doubt_name, reject};
use dancu_proto::registry::{
    Doubt, ErrorReason, MatchStrength, PartialDate, Person, Rejection, RelationKind,
};

use super::age::younger;
use super::identity::likeness;
use super::{chronology, duplicates};
use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::transaction::links::{has_link, is_link, linked};
use crate::command::view::{Step, View};
use crate::consistency::are_close_births;
use crate::date;
use crate::level::has_current_rules;

/// The minimum plausible age of a parent at a child's birth, in years.
const MIN_PARENT_AGE: u32 = 12;
/// The maximum plausible age of a mother.
const MAX_MOTHER_AGE: u32 = 55;
/// The maximum plausible age of a father.
const MAX_FATHER_AGE: u32 = 80;

/// The unconfirmed warnings of a write, and the request field of the first one.
#[derive(Default)]
struct Warnings {
    confirmed: Vec<Doubt>,
    interactive: bool,
    /// See `Drafts::blocking`.
    blocking: Vec<Doubt>,
    doubts: BTreeSet<Doubt>,
    /// The warnings that do not block the write.
    unusual: BTreeSet<Doubt>,
    field: String,
    /// The uid of the person who is already registered, or 0 if the writer may not learn it.
    person_uid: u64,
}

impl Warnings {
    fn raise(&mut self, doubt: Doubt, field: &str) {
        if self.confirmed.contains(&doubt) {
            return;
        }
        if is_unusual(doubt) && !self.interactive && !self.blocking.contains(&doubt) {
            self.unusual.insert(doubt);
            return;
        }
        if self.doubts.is_empty() {
            field.clone_into(&mut self.field);
        }
        self.doubts.insert(doubt);
    }

    fn rejection(self) -> Rejection {
        let names: Vec<&str> = self.doubts.iter().map(|doubt| doubt_name(*doubt)).collect();
        let (doubts, option_value) = (names.join(", "), names.join(",").to_lowercase());
        let detail: Message = match self.person_uid {
            0 => api::DoubtsUnconfirmed { doubts, option_value }.into(),
            person_uid => api::DoubtsUnconfirmedWithPerson { doubts, option_value, person_uid }.into(),
        };
        Rejection {
            doubts: self.doubts.into_iter().map(i32::from).collect(),
            person_uid: self.person_uid,
            ..reject(ErrorReason::Doubtful, self.field, detail)
        }
    }
}

/// Whether a write with this warning can leave all records correct. The other warnings indicate records that contradict each
/// other or are clearly wrong.
fn is_unusual(doubt: Doubt) -> bool {
    use Doubt::{AdopterAge, FormerUnit, HeadLeaves, HouseholdAddress, OtherFather, TemporaryTerm};
    matches!(doubt, AdopterAge | FormerUnit | HeadLeaves | HouseholdAddress | OtherFather | TemporaryTerm)
        || matches!(doubt, Doubt::MarriedAlready | Doubt::EarlierMarriage | Doubt::MarriageRecorded)
        || matches!(doubt, Doubt::MotherReplaced | Doubt::FatherReplaced | Doubt::AdoptersNotMarried)
        || matches!(doubt, Doubt::LeavesHousehold | Doubt::NoHead | Doubt::NumberUsed)
        || matches!(
            doubt,
            Doubt::EarlierFact
                | Doubt::OlderThanRecord
                | Doubt::ActCorrected
                | Doubt::SimilarAct
                | Doubt::CitizenUnregistered
        )
        || matches!(doubt, Doubt::MaritalStatusDropped | Doubt::NationalityDropped)
        || matches!(
            doubt,
            Doubt::NoNationality | Doubt::NoResidence | Doubt::ProbableDuplicate | Doubt::ValuesDropped
        )
}

/// Rejects a write that raises warnings which its context does not confirm. Otherwise returns the non-blocking warnings.
pub(crate) fn check<V: View>(people: &Drafts<'_, V>) -> Step<V, Vec<Doubt>> {
    let (context, level) = (people.stamp.origin.context, people.stamp.counters.level);
    if level == 0 || people.drafts().is_empty() {
        return Ok(Vec::new());
    }
    let (confirmed, interactive) = (context.confirmed().collect(), context.interactive);
    let mut raised =
        Warnings { confirmed, interactive, blocking: people.blocking.clone(), ..Warnings::default() };
    people.doubts.iter().for_each(|(doubt, field)| raised.raise(*doubt, field));
    // An annulment restores links that existed before.
    let drafts = people.drafts().values().filter(|_| people.annuls.is_none());
    for draft in drafts {
        match draft.before() {
            None if raised.confirmed.contains(&Doubt::RecordedAlready) => {}
            None => {
                if let Some(uid) = duplicates::find(people, &draft.after)? {
                    raised.raise(Doubt::RecordedAlready, &draft.path);
                    raised.person_uid = uid;
                } else if let Some(uid) = duplicates::find_probable(people, &draft.after)? {
                    raised.raise(Doubt::ProbableDuplicate, &draft.path);
                    if raised.doubts.contains(&Doubt::ProbableDuplicate) {
                        raised.person_uid = uid;
                    }
                }
            }
            Some(before) if before.merged_into == 0 && draft.after.merged_into != 0 => {
                let survivor = people.record(draft.after.merged_into)?.unwrap_or_default();
                differences(before, &survivor).for_each(|doubt| raised.raise(doubt, &draft.path));
            }
            Some(_) => {}
        }
        if chronology::is_broken(people, draft)? {
            raised.raise(Doubt::EventDate, &draft.path);
        }
        let stale =
            chronology::stale_event(people, draft).or_else(|| chronology::stale_update(people, draft));
        stale.into_iter().for_each(|doubt| raised.raise(doubt, &draft.path));
        if has_unlikely_parent(people, draft)? {
            raised.raise(Doubt::ParentAge, &draft.path);
        }
        if has_close_sibling(people, draft)? {
            raised.raise(Doubt::BirthInterval, &draft.path);
        }
    }

    #[cfg(test)]
    if let Some(kind) = people.event {
        for warning in raised.doubts.union(&raised.unusual) {
            assert!(kind.warnings.contains(warning), "the EventKind of {:?} lacks {warning:?}", kind.write);
        }
    }
    if !raised.doubts.is_empty() {
        return Err(raised.rejection().into());
    }
    // Older builds would drop the warnings from the stored reply.
    let unusual = raised.unusual.into_iter().filter(|_| has_current_rules(level));
    Ok(unusual.collect())
}

/// Returns a warning for each field whose values suggest that two records belong to different people.
fn differences(one: &Person, other: &Person) -> impl Iterator<Item = Doubt> {
    let dates = one.birth_date.zip(other.birth_date);
    let differ = [
        (Doubt::BirthDate, dates.is_some_and(|(one, other)| date::compare(&one, &other).0.is_ne())),
        (Doubt::Gender, one.differs_in_gender(other)),
        (Doubt::Name, likeness(one, other) == MatchStrength::Unspecified),
    ];
    differ.into_iter().filter(|(_, differ)| *differ).map(|(doubt, _)| doubt)
}

/// Whether a parent's age at a child's birth is implausible. Checks the record's new links, or all of its links if its birth
/// date changed.
fn has_unlikely_parent<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V, bool> {
    let person = &draft.after;
    let held: &[_] = draft.before().map_or(&[], |before| &before.relations);
    let birth_date_changed = draft.before().is_some_and(|before| before.birth_date != person.birth_date);
    for link in person.relations.iter().filter(|link| is_link(link)) {
        let is_child = link.kind() == RelationKind::Child;
        let is_kin = is_child || matches!(link.kind(), RelationKind::Father | RelationKind::Mother);
        if !is_kin || !birth_date_changed && held.contains(link) {
            continue;
        }
        let other = people.record(link.person_uid)?.unwrap_or_default();
        let (parent, child) = if is_child { (person, &other) } else { (&other, person) };
        let born = child.birth_date.unwrap_or_default();
        let is_birth = people.drafts().get(&child.uid).is_some_and(|child| child.row.is_none());
        if younger(parent, MIN_PARENT_AGE, &born) || (is_birth && is_too_old(parent, child, &born)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether this child was born less than a pregnancy apart from another child of the same mother. Checked only if the child is
/// new or its birth date changed.
fn has_close_sibling<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V, bool> {
    let child = &draft.after;
    let is_born = draft.before().is_none_or(|before| before.birth_date != child.birth_date);
    let mother = linked(child, RelationKind::Mother).filter(|_| is_born);
    let Some(mother) = mother.filter(|_| people.has_current_rules()) else { return Ok(false) };
    let (mother, born) = (people.record(mother)?.unwrap_or_default(), child.birth_date.unwrap_or_default());
    for link in mother.relations.iter().filter(|it| is_link(it) && it.kind() == RelationKind::Child) {
        let other = people.record(link.person_uid)?.unwrap_or_default();
        let is_theirs = other.uid != child.uid && has_link(&other, RelationKind::Mother, mother.uid);
        if is_theirs && other.birth_date.is_some_and(|other| are_close_births(&other, &born)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a parent was certainly older than the limit when the child was born.
fn is_too_old(parent: &Person, child: &Person, born: &PartialDate) -> bool {
    let is_mother = has_link(child, RelationKind::Mother, parent.uid);
    let oldest = if is_mother { MAX_MOTHER_AGE } else { MAX_FATHER_AGE };
    let last = parent.birth_date.map(|day| PartialDate { year: day.year + oldest + 1, ..day });
    last.is_some_and(|last| date::surely_before(&last, born))
}
