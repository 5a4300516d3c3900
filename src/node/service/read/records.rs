//! Enforces protections for reads. See [`dancu_domain::protection`].
//!
//! [`Records`] keeps the state private, and redacts every record that it returns. No other code in the service can reach a stored
//! record, so a new method cannot forget to redact one. Rows of the policy table, such as change requests, are returned as stored: read
//! an entry of a register book only through [`Records::book_entry`].
//!
//! A current record carries its own protections, so reading it takes no other row. An earlier version takes the current record too,
//! and the record of each relative to whom it has a relation that the current record lacks.

mod scans;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use dancu_defects::{self as defect, Defect};
use dancu_domain::book::Index;
use dancu_domain::command::{Alias, leads_to};
use dancu_domain::date::day_in_viet_nam;
use dancu_domain::facts::{self, Visible};
use dancu_domain::fields::Fields;
use dancu_domain::policy::{Permissions, Policies};
use dancu_domain::protection::Redaction;
use dancu_domain::units::Unit;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    CivilAct, ConsentRecord, Fact, KeyResolution, PartialDate, Person, PersonField, PersonKey, RelatedPerson,
    ResidenceKind,
};
use dancu_proto::store::{ChangeRequestRow, GuessRow, PersonRow};
use dancu_runtime::machine::now_ms;
use parking_lot::Mutex;

pub(in crate::service) use self::scans::Changes;
use crate::raft::{AsOf, NameCursor, PlaceFilter, ReadError, Resolved, StateView};

/// The state at one revision, without what protections hide from the caller. Its methods are those of [`StateView`].
#[derive(Clone)]
pub(super) struct Records {
    state: StateView,
    /// The newest state, if `state` has been moved from it.
    newest: Option<StateView>,
    sight: Sight,
    /// The day on which protections must be in force.
    today: PartialDate,
}

/// What the caller gets of a protected person.
#[derive(Clone)]
enum Sight {
    /// What the redaction leaves.
    Redacted,
    /// Everything. The set collects the people for whom that makes a difference, for the audit record.
    Through(Arc<Mutex<BTreeSet<u64>>>),
    /// Input for statistics, without the whereabouts.
    CountedRedacted,
    /// Input for statistics that are rounded, or whose caller sees through protections.
    CountedWhole,
}

/// What protections hide of one version.
#[derive(Default, PartialEq)]
struct Hidden {
    redaction: Redaction,
    /// The former relatives whose past is sealed.
    links: Vec<u64>,
    /// The personal ids by which the version states some of them.
    stated: Vec<String>,
}

impl Records {
    /// The newest state, for a caller with these permissions.
    pub fn new(state: StateView, permissions: &Permissions) -> Self {
        let sight =
            if permissions.sees_protected() { Sight::Through(Arc::default()) } else { Sight::Redacted };
        Self { state, newest: None, sight, today: day_in_viet_nam(now_ms()) }
    }

    /// The same state for statistics. Their results are cached, so they ignore the expiry of protections.
    pub fn for_counts(self, is_veiled: bool) -> Self {
        let sight = if is_veiled { Sight::CountedRedacted } else { Sight::CountedWhole };
        Self { sight, today: PartialDate::default(), ..self }
    }

    /// Whether these records are for statistics, and hide the whereabouts of protected people.
    pub fn redacts_counts(&self) -> bool {
        matches!(self.sight, Sight::CountedRedacted)
    }

    /// Whether a version of this person has been read that other callers would not have got.
    pub fn saw_through(&self, uid: u64) -> bool {
        matches!(&self.sight, Sight::Through(people) if people.lock().contains(&uid))
    }

    pub fn at(self, point: AsOf) -> Result<Self, ReadError> {
        let newest = Some(self.newest().clone());
        Ok(Self { state: self.state.at(point)?, newest, ..self })
    }

    /// Moves back to the newest state, with the same fields.
    pub fn at_newest(self) -> Self {
        Self { state: self.newest().clone().of_fields(self.state.fields()), newest: None, ..self }
    }

    pub fn of_fields(self, fields: Fields) -> Self {
        Self { state: self.state.of_fields(fields.union(Fields::IDENTITY)), ..self }
    }

    pub fn accepting_summaries(self) -> Self {
        Self { state: self.state.accepting_summaries(), ..self }
    }

    /// The revision of the newest state.
    pub fn newest_revision(&self) -> u64 {
        self.newest().revision()
    }

    fn newest(&self) -> &StateView {
        self.newest.as_ref().unwrap_or(&self.state)
    }

    fn is_newest(&self) -> bool {
        self.state.revision() == self.newest().revision()
    }

    /// The parts of a person's current record that determine what is hidden.
    fn current_record(&self, uid: u64) -> Result<Person, ReadError> {
        let newest = self.newest().clone().of_fields(Fields::IDENTITY.with(PersonField::Relations));
        Ok(newest.person(uid)?.and_then(|row| row.person).unwrap_or_default())
    }

    /// The redaction of a person, whether or not the caller sees through it.
    pub fn redaction(&self, uid: u64) -> Result<Redaction, ReadError> {
        self.redaction_of(&self.current_record(uid)?)
    }

    fn redaction_of(&self, current: &Person) -> Result<Redaction, ReadError> {
        match current.merged_into {
            0 => Ok(Redaction::of(current, &self.today)),
            survivor => self.redaction(survivor),
        }
    }

    fn hidden(&self, version: &Person, current: &Person) -> Result<Hidden, ReadError> {
        let mut hidden = Hidden { redaction: self.redaction_of(current)?, ..Hidden::default() };
        if version.record_revision == current.record_revision || self.redacts_counts() {
            return Ok(hidden);
        }
        if defect::has(Defect::UnveiledPast) {
            return Ok(Hidden { redaction: self.redaction_of(version)?, ..hidden });
        }
        for relation in &version.relations {
            let number = &relation.personal_id;
            if !number.is_empty() && current.relations.iter().any(|kept| kept.personal_id == *number) {
                continue;
            }
            if let Some(relative) = self.relative(relation)?
                && current.relations.iter().all(|kept| kept.person_uid != relative)
                && self.redaction(relative)?.seals(version.record_revision)
            {
                hidden.links.push(relative);
                hidden.stated.extend((!number.is_empty()).then(|| number.clone()));
            }
        }
        Ok(hidden)
    }

    /// The uid of the person whom a relation links, or states by personal id.
    fn relative(&self, relation: &RelatedPerson) -> Result<Option<u64>, ReadError> {
        if relation.person_uid != 0 || relation.personal_id.is_empty() {
            return Ok(Some(relation.person_uid).filter(|uid| *uid != 0));
        }
        let key = PersonKey { key: Some(Key::PersonalId(relation.personal_id.clone())) };
        Ok(match self.newest().clone().of_fields(Fields::IDENTITY).resolve(&key)? {
            Resolved::Found { row, .. } => row.person.map(|person| person.uid),
            Resolved::NotFound | Resolved::Ambiguous => None,
        })
    }

    /// Removes what is hidden from a version, or notes that the caller sees it.
    fn without(&self, hidden: &Hidden, mut row: PersonRow) -> Option<PersonRow> {
        match &self.sight {
            Sight::Redacted => {
                row.person.as_mut()?.relations.retain(|it| {
                    !hidden.links.contains(&it.person_uid) && !hidden.stated.contains(&it.personal_id)
                });
                hidden.redaction.redact(row)
            }
            Sight::Through(people) => {
                if *hidden != Hidden::default() {
                    people.lock().extend(row.person.as_ref().map(|person| person.uid));
                }
                Some(row)
            }
            Sight::CountedRedacted => Some(hidden.redaction.redact_for_statistics(row)),
            Sight::CountedWhole => Some(row),
        }
    }

    /// The version at this revision as the caller gets it; `None` if it is sealed. It carries the current protections.
    fn shown(&self, mut row: PersonRow) -> Result<Option<PersonRow>, ReadError> {
        let Some(version) = &mut row.person else { return Ok(Some(row)) };
        let current = if self.is_newest() {
            Cow::Borrowed(&*version)
        } else {
            Cow::Owned(self.current_record(version.uid)?)
        };
        let hidden = self.hidden(version, &current)?;
        if let Cow::Owned(current) = current {
            version.protections = current.protections;
        }
        Ok(self.without(&hidden, row))
    }

    fn all_shown(&self, rows: Vec<PersonRow>) -> Result<Vec<PersonRow>, ReadError> {
        rows.into_iter().filter_map(|row| self.shown(row).transpose()).collect()
    }

    pub fn person(&self, uid: u64) -> Result<Option<PersonRow>, ReadError> {
        self.state.person(uid)?.map_or(Ok(None), |row| self.shown(row))
    }

    pub fn resolve(&self, key: &PersonKey) -> Result<Resolved, ReadError> {
        self.resolved(key, self.state.resolve(key)?)
    }

    /// Resolves several keys, with many disk reads in flight. Blocks.
    pub fn resolve_each<'k>(
        &self,
        keys: impl Iterator<Item = &'k PersonKey> + Clone,
    ) -> Vec<Result<Resolved, ReadError>> {
        let stored = self.state.read_each(keys.clone(), StateView::resolve);
        keys.zip(stored).map(|(key, stored)| self.resolved(key, stored?)).collect()
    }

    fn resolved(&self, key: &PersonKey, stored: Resolved) -> Result<Resolved, ReadError> {
        let (row, resolution) = match (stored, &key.key) {
            (Resolved::Found { row, resolution }, _) if self.is_plain(&row) => {
                return Ok(Resolved::Found { row, resolution });
            }
            (Resolved::Found { row, resolution }, _) => (self.shown(*row)?, resolution),
            // Some of the holders may be sealed.
            (Resolved::Ambiguous, Some(Key::OldIdNumber(number))) if !self.is_newest() => {
                let alias = Alias::OldId(number.clone());
                let mut holders = self.holders(&alias, 2)?;
                if holders.len() > 1 {
                    return Ok(Resolved::Ambiguous);
                }
                let holder = holders.first().and_then(|row| row.person.as_ref()).map_or(0, |it| it.uid);
                (
                    holders.pop(),
                    KeyResolution { merged_from: self.handed_on(&alias, holder)?, ..Default::default() },
                )
            }
            (other, _) => return Ok(other),
        };
        Ok(row.map_or(Resolved::NotFound, |row| Resolved::Found { row: Box::new(row), resolution }))
    }

    /// Whether a row is current and has nothing to hide, as in nearly all lookups.
    fn is_plain(&self, row: &PersonRow) -> bool {
        self.is_newest()
            && row.person.as_ref().is_some_and(|it| it.protections.is_empty() && it.merged_into == 0)
    }

    pub fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<PersonRow>, ReadError> {
        let may_hide = !self.is_newest() || matches!(alias, Alias::Household(_));
        let mut rows =
            self.all_shown(self.state.holders(alias, if may_hide { usize::MAX } else { limit })?)?;
        let is_found = |person: &Person| leads_to(alias, person) || defect::has(Defect::UnveiledHousehold);
        rows.retain(|row| row.person.as_ref().is_some_and(is_found));
        rows.truncate(limit);
        Ok(rows)
    }

    pub fn named(
        &self,
        folded: &str,
        born: Option<PartialDate>,
        place: Option<PlaceFilter<'_>>,
        mut after: Option<NameCursor>,
        limit: usize,
    ) -> Result<(Vec<PersonRow>, Option<NameCursor>), ReadError> {
        let mut found = Vec::new();
        // The cursor ends up in a page token, so a page must not stop at a sealed version.
        loop {
            let (rows, next) =
                self.state.named_in(folded, born, place, after, limit.saturating_sub(found.len()))?;
            let expected = found.len() + rows.len();
            found.extend(self.all_shown(rows)?);
            if found.len() == expected || next.is_none() {
                return Ok((found, next));
            }
            after = next;
        }
    }

    /// The records of the next `limit` people in a commune's index, and the uid after which to continue. Blocks.
    pub fn residents(
        &self,
        commune: &'static Unit,
        kind: ResidenceKind,
        after: u64,
        limit: usize,
    ) -> Result<(Vec<Person>, Option<u64>), ReadError> {
        let uids = self.state.residents(commune, kind, after, limit)?;
        let mut people = Vec::with_capacity(uids.len());
        for row in self.state.read_each(uids.iter(), |view, uid| view.person(*uid)) {
            let shown = match row? {
                Some(row) if !defect::has(Defect::UnveiledResidents) => self.shown(row)?,
                row => row,
            };
            people.extend(shown.and_then(|row| row.person));
        }
        Ok((people, uids.last().copied().filter(|_| uids.len() == limit)))
    }

    /// The only method whose rows have facts that the caller may get.
    pub fn history(
        &self,
        uid: u64,
        before_revision: u64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<(Vec<PersonRow>, bool), ReadError> {
        let (stored, mut more) = self.state.history(uid, before_revision, limit, max_bytes)?;
        if matches!(self.sight, Sight::CountedWhole) {
            return Ok((stored, more));
        }
        let (current, mut versions) = (self.current_record(uid)?, Vec::new());
        for row in stored {
            let Some(version) = &row.person else { continue };
            let hidden = self.hidden(version, &current)?;
            if matches!(self.sight, Sight::Redacted)
                && hidden.redaction.seals(version.record_revision.saturating_sub(1))
            {
                more = false;
            }
            let facts = self.facts(&row, &hidden)?;
            versions.extend(self.without(&hidden, row).map(|row| PersonRow { facts, ..row }));
        }
        Ok((versions, more))
    }

    /// The facts of a version as the caller gets them, including the opening facts. Statistics count only the stored ones.
    fn facts(&self, row: &PersonRow, hidden: &Hidden) -> Result<Vec<Fact>, ReadError> {
        if self.redacts_counts() {
            return Ok(hidden.redaction.redact_for_statistics(row.clone()).facts);
        }
        let all = facts::of_row(row);
        let is_hidden_link = |uid| hidden.links.contains(&uid);
        let mut visible = Visible::of(
            (&all, row.written_at_ms),
            hidden.redaction,
            |uid, _| self.redaction(uid),
            is_hidden_link,
        )?
        .facts;
        visible
            .retain(|fact| !fact.relative.as_ref().is_some_and(|it| hidden.stated.contains(&it.personal_id)));
        let Sight::Through(people) = &self.sight else { return Ok(visible) };
        if visible != all {
            people.lock().extend(row.person.as_ref().map(|person| person.uid));
        }
        Ok(all)
    }
}

/// Reads that return no record.
impl Records {
    pub fn revision(&self) -> u64 {
        self.state.revision()
    }

    pub fn level(&self) -> u32 {
        self.state.level()
    }

    /// Index and time of the last log entry.
    pub fn log_position(&self) -> (u64, u64) {
        (self.state.log_index(), self.state.time_ms())
    }

    pub fn keeps_versions_before(&self, revision: u64) -> bool {
        self.state.keeps_versions_before(revision)
    }

    pub fn policies(&self) -> &Arc<Policies> {
        self.state.policies()
    }

    pub fn merged_into(&self, person: &Person) -> Result<Vec<u64>, ReadError> {
        self.state.merged_into(person)
    }

    pub fn merge_target(&self, uid: u64) -> Result<Option<u64>, ReadError> {
        let person = self.state.person(uid)?.and_then(|row| row.person);
        Ok(person.map(|person| person.merged_into).filter(|target| *target != 0))
    }

    pub fn handed_on(&self, alias: &Alias, holder: u64) -> Result<u64, ReadError> {
        self.state.handed_on(alias, holder)
    }

    pub fn consent(&self, id: &str) -> Result<Option<ConsentRecord>, ReadError> {
        Ok(self.state.consent(id)?)
    }

    pub fn consents_of(&self, uid: u64) -> Result<Vec<ConsentRecord>, ReadError> {
        Ok(self.state.consents_of(uid)?)
    }

    pub fn guesses(&self, agency: &str, uid: u64) -> Result<Option<GuessRow>, ReadError> {
        Ok(self.state.guesses(agency, uid)?)
    }

    pub fn has_resident_index(&self) -> Result<bool, ReadError> {
        Ok(self.state.has_resident_index()?)
    }

    pub fn under_review(&self, uid: u64) -> Result<Fields, ReadError> {
        Ok(self.state.under_review(uid)?)
    }

    pub fn queued(&self, queues: &[String], after: &str, limit: usize) -> Result<Vec<String>, ReadError> {
        Ok(self.state.queued(queues, after, limit)?)
    }

    /// The caller must decide whom the entries may name.
    pub fn acts(
        &self,
        index: Index<'_>,
        after: &str,
        limit: usize,
    ) -> Result<Vec<(String, CivilAct)>, ReadError> {
        Ok(self.state.acts(index, after, limit)?)
    }

    /// The entry to which a row of an index leads. If it concerns a protected person, it has only what the row has, and whether it is
    /// annulled: any other party, or a later note, could lead to that person.
    pub fn book_entry(&self, row: &CivilAct) -> Result<CivilAct, ReadError> {
        let entry = self.state.book_entry(row)?;
        for party in entry.parties.iter().filter(|party| party.person_uid != 0) {
            if self.redaction(party.person_uid)?.is_active() && !matches!(self.sight, Sight::Through(_)) {
                let CivilAct { number, duplicate, annulled, registered_on, on, .. } = entry;
                return Ok(CivilAct {
                    number,
                    duplicate,
                    annulled,
                    registered_on,
                    on,
                    person_uids: Vec::new(),
                    ..row.clone()
                });
            }
        }
        Ok(entry)
    }

    /// The caller must decide who may see it: see `dancu_domain::requests::role`.
    pub fn change_request(&self, id: &str) -> Result<Option<ChangeRequestRow>, ReadError> {
        Ok(self.state.change_request(id)?)
    }

    pub fn may_have_spent(&self, agency: &str, uid: u64) -> bool {
        self.state.may_have_spent(agency, uid)
    }
}
