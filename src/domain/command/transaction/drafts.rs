//! Holds the drafts of one write. A draft is a working copy of a record that the write refers to or changes.
//!
//! A write looks up each person by key and gets a draft, which holds both the stored row and the record as it will be after the
//! write. The write's operation edits the drafts. `rules::finish` then checks the changed drafts and produces the rows to write.
//!
//! If a request refers to a record directly, that record must be *in use*: neither deactivated nor merged into another record.
//! This rule does not extend to the records of the person's relatives. A divorce, a death or a merge updates a relative's record
//! even if it is no longer in use, because a link between two relatives must be stored in both records or in neither.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Annulment, Doubt, ErrorReason, Fact, FactSource, Grounds, PartialDate, Person, PersonField, PersonKey,
    PersonStatus, Provenance, Rejection, WriteKind,
};
use dancu_proto::store::PersonRow;

use super::context::WriteContext;
use crate::command::view::{Alias, Effect, Step, Stop, View, next};
use crate::event_kind::EventKind;
use crate::fields::Fields;
use crate::level::has_current_rules;
use crate::{editions, facts, validate};

/// The records that a write examines or changes, by uid.
pub(crate) struct Drafts<'a, V: View> {
    /// The registry before the write.
    pub(crate) view: &'a V,
    /// The write's context, which supplies the metadata of the new versions.
    pub(crate) stamp: &'a WriteContext<'a>,
    /// Added to the provenance of each changed record.
    pub(crate) source: Option<&'a Provenance>,
    /// The kind of the write, for the sources of facts.
    pub(crate) kind: WriteKind,
    /// The kind of the event, if the write is one.
    pub(crate) event: Option<&'static EventKind>,
    /// The grounds of the write, if it has any, for the sources of facts.
    pub(crate) grounds: Option<&'a Grounds>,
    /// Whether lookups may also find people outside the writer's provinces.
    pub(crate) from_anywhere: bool,
    /// The people outside them whom lookups may find in any case. See `rules::parties`.
    pub(crate) outsiders: Vec<u64>,
    /// The number of the fact that the event corrects, or 0.
    pub(crate) corrects: u32,
    /// The revision of that fact, which identifies the act among the facts of its other parties.
    pub(crate) corrected_act: Option<u64>,
    /// Whether the write may correct or remove another agency's act.
    pub(crate) may_undo: bool,
    /// Whether the write is part of an import, which is not checked for probable duplicates.
    pub(crate) is_import: bool,
    /// Whether the writer may learn why this write is rejected, and can therefore confirm its plausibility warnings.
    pub(crate) sees_warnings: bool,
    /// The annulled event, if the write is an annulment: stored in each version that it creates.
    pub(crate) annuls: Option<Annulment>,
    /// The plausibility warnings that the operation itself raised, each with its request field. See `rules::doubt`.
    pub(crate) doubts: Vec<(Doubt, &'static str)>,
    /// Those among them that block this write, although they are merely unusual in other cases.
    pub(crate) blocking: Vec<Doubt>,
    /// People who get a new version even when their record does not change.
    pub(crate) force_version: BTreeSet<u64>,
    /// The rows of the register books that the write changes.
    pub(crate) rows: Vec<Effect>,
    /// The personal id that the write generated, for the reply.
    pub(crate) new_personal_id: String,
    /// All drafts. They are boxed because a B-tree node allocates space for eleven values, and a draft takes two kilobytes.
    pub(crate) drafts: BTreeMap<u64, Box<Draft>>,
    /// The uid of the first person drafted, which the reply returns.
    pub(crate) first: u64,
}

/// The working copy of one record.
pub(crate) struct Draft {
    /// The path of the record in rejections.
    pub(crate) path: String,
    /// The current row.
    pub(crate) row: Option<Arc<PersonRow>>,
    /// The row's record translated to the current cluster version, if it needs translation.
    reworded: Option<Box<Person>>,
    /// The record after the write.
    pub(crate) after: Person,
    /// All facts after the write, once it has changed any. `rules::finish` translates later edits of `after`.
    pub(crate) facts: Option<Vec<Fact>>,
    /// The fields of `after` that may differ from the stored record. `rules::finish` reduces them to those that do.
    pub(crate) changed: Fields,
}

impl Draft {
    /// The record before the write.
    pub(crate) fn before(&self) -> Option<&Person> {
        self.reworded.as_deref().or_else(|| self.row.as_ref()?.person.as_ref())
    }

    /// Restores the order of the relations if only their order changed. Removing and re-adding a link must not count as a
    /// change. This happens, for example, when a parent adopts their own child after a gender correction.
    pub(crate) fn keep_order_of_relations(&mut self) {
        let Some(before) = self.before().map(|before| &before.relations) else { return };
        let after = &self.after.relations;
        let is_reordered = before != after
            && before.len() == after.len()
            && before.iter().all(|relation| after.contains(relation))
            && after.iter().all(|relation| before.contains(relation));
        if is_reordered {
            self.after.relations = before.clone();
        }
    }
}

impl<'a, V: View> Drafts<'a, V> {
    /// Starts without drafts.
    pub(crate) fn new(view: &'a V, stamp: &'a WriteContext<'a>) -> Self {
        let new_personal_id = String::new();
        Self {
            view,
            stamp,
            source: None,
            kind: WriteKind::Create,
            event: None,
            grounds: None,
            from_anywhere: false,
            outsiders: Vec::new(),
            corrects: 0,
            corrected_act: None,
            may_undo: false,
            is_import: false,
            sees_warnings: false,
            annuls: None,
            doubts: Vec::new(),
            blocking: Vec::new(),
            force_version: BTreeSet::new(),
            rows: Vec::new(),
            new_personal_id,
            drafts: BTreeMap::new(),
            first: 0,
        }
    }

    /// Drafts a new person and returns the assigned uid.
    pub(crate) fn add(&mut self, mut person: Person, path: &str) -> u64 {
        let uid = next(self.stamp.counters.next_person_uid);
        (person.uid, person.record_revision) = (uid, 0);
        // An imported record carries the revisions of another registry.
        for protection in &mut person.protections {
            (protection.since_revision, protection.restored_into_revision) = (0, 0);
        }
        self.insert(
            uid,
            Draft {
                path: path.to_owned(),
                row: None,
                reworded: None,
                after: person,
                facts: None,
                changed: Fields::ALL,
            },
        );
        uid
    }

    /// Drafts the person that `key` identifies, in use or not, and returns the uid. Follows merges. In rejections, `field`
    /// is the path of the key and `path` is the path of the record.
    pub(crate) fn find(&mut self, key: Option<&PersonKey>, field: &str, path: &str) -> Step<V, u64> {
        let mut row = self.find_row(key, field)?;
        // The loop terminates because a record can only be merged into one that is in use, so merges form no cycle.
        while let Some(into) = row.person.as_ref().map(|person| person.merged_into).filter(|&uid| uid != 0) {
            row = self.person_row(into, field)?;
        }
        self.may_touch(&row, field)?;
        self.draft(row, field, path)
    }

    /// Checks that the writer may refer to this person. Relatives that a write reaches through links are exempt.
    fn may_touch(&self, row: &PersonRow, field: &str) -> Result<(), Rejection> {
        match &row.person {
            Some(person) if !self.from_anywhere && !self.outsiders.contains(&person.uid) => {
                self.stamp.origin.permissions.may_touch(person, field)
            }
            _ => Ok(()),
        }
    }

    /// Like [`Self::find`], but rejects a record that is out of use.
    pub(crate) fn name(&mut self, key: Option<&PersonKey>, field: &str, path: &str) -> Step<V, u64> {
        let uid = self.find(key, field, path)?;
        in_use(self.get(uid), field)?;
        Ok(uid)
    }

    /// Like [`Self::find`], but does not follow merges.
    pub(crate) fn find_unmerged(&mut self, key: Option<&PersonKey>, field: &str) -> Step<V, u64> {
        let row = self.find_row(key, field)?;
        self.may_touch(&row, field)?;
        self.draft(row, field, field)
    }

    /// Like [`Self::take`], but for a person that the writer refers to. Returns `None` if the writer may not access that person.
    pub(crate) fn take_within_reach(
        &mut self,
        uid: u64,
        field: &str,
        path: &str,
    ) -> Step<V, Option<&mut Person>> {
        let row = self.person_row(uid, field)?;
        if self.may_touch(&row, field).is_err() {
            return Ok(None);
        }
        self.take(uid, field, path).map(Some)
    }

    /// Drafts a relative or holder, in use or not, whose uid comes from the registry. `field` is the field of the
    /// request that leads to them, and `path` the record's path in rejections.
    pub(crate) fn take(&mut self, uid: u64, field: &str, path: &str) -> Step<V, &mut Person> {
        if !self.drafts.contains_key(&uid) {
            let row = self.person_row(uid, field)?;
            self.draft(row, field, path)?;
        }
        Ok(self.edit(uid))
    }

    /// Looks up the row for a key. For a CMND number, only holders that the writer may access are considered.
    pub(crate) fn find_row(&self, key: Option<&PersonKey>, field: &str) -> Step<V, Arc<PersonRow>> {
        let view = self.view;
        let missing = || Stop::rejected(ErrorReason::PersonNotFound, field, api::PERSON_NOT_FOUND);
        let uid = match key.and_then(|key| key.key.as_ref()) {
            None => None,
            Some(Key::PersonUid(uid)) => Some(*uid),
            Some(Key::PersonalId(number)) => {
                view.personal_id(number).map_err(Stop::View)?.map(|row| row.person_uid)
            }
            Some(Key::OldIdNumber(number)) => {
                let holders = view.holders(&Alias::OldId(number.clone()), usize::MAX).map_err(Stop::View)?;
                let mut near = Vec::new();
                for uid in holders {
                    let row = self.person_row(uid, field)?;
                    if self.may_touch(&row, field).is_ok() {
                        near.push(row);
                    }
                }
                return match near.len() {
                    0 | 1 => near.pop().map_or_else(missing, Ok),
                    _ => {
                        let detail = api::PERSON_OLD_ID_AMBIGUOUS;
                        let field = format!("{field}.old_id_number");
                        Stop::rejected(ErrorReason::AmbiguousKey, &field, detail)
                    }
                };
            }
            Some(Key::Credential(key)) => {
                let alias = Alias::Credential { kind: key.r#type, number: key.number.clone() };
                let holders = view.holders(&alias, 2).map_err(Stop::View)?;
                if holders.len() > 1 {
                    return Stop::rejected(ErrorReason::AmbiguousKey, field, api::CREDENTIAL_SEVERAL_HOLDERS);
                }
                holders.first().copied()
            }
            Some(Key::Token(token)) => {
                Some(view.policies().uid_of(token, self.stamp.origin.permissions, field)?)
            }
        };
        uid.map_or_else(missing, |uid| self.person_row(uid, field))
    }

    fn person_row(&self, uid: u64, field: &str) -> Step<V, Arc<PersonRow>> {
        let row = self.view.person(uid).map_err(Stop::View)?.filter(|row| row.person.is_some());
        row.map_or_else(|| Stop::rejected(ErrorReason::PersonNotFound, field, api::PERSON_NOT_FOUND), Ok)
    }

    /// The row's record translated to the current cluster version, or `None` if it needs no translation.
    pub(crate) fn reworded(&self, row: &PersonRow) -> Option<Person> {
        editions::reworded(row, self.stamp.counters.level)
    }

    /// A drafted record in its current state.
    pub(crate) fn get(&self, uid: u64) -> &Person {
        &self.drafts[&uid].after
    }

    /// The row of a drafted record before the write.
    pub(crate) fn row(&self, uid: u64) -> Option<Arc<PersonRow>> {
        self.drafts[&uid].row.clone()
    }

    /// A drafted record, for editing.
    pub(crate) fn edit(&mut self, uid: u64) -> &mut Person {
        &mut self.drafts.get_mut(&uid).expect("an operation edits whom it drafted").after
    }

    /// The source of the facts that this write records or changes.
    pub(crate) fn fact_source(&self) -> FactSource {
        FactSource {
            revision: self.stamp.revision,
            written_at_ms: self.stamp.counters.time_ms,
            write: self.kind.into(),
            agency_id: self.stamp.origin.context.agency_id.clone(),
            document: self.source.map(|source| source.document.clone()).unwrap_or_default(),
            grounds: self.grounds.cloned(),
        }
    }

    /// The facts of a drafted person in their current state.
    pub(crate) fn facts(&self, uid: u64) -> Vec<Fact> {
        let draft = &self.drafts[&uid];
        let stored = || {
            let (row, before) = draft.row.as_ref().zip(draft.before())?;
            Some(facts::of(&row.facts, before, facts::opened_at(row)))
        };
        let mut all = draft.facts.clone().or_else(stored).unwrap_or_default();
        facts::translate(&mut all, &draft.after, &self.fact_source());
        all
    }

    /// The cluster's administrative units.
    pub(crate) fn map(&self) -> &'static crate::units::Map {
        self.stamp.origin.permissions.map()
    }

    /// The facts of anybody, drafted or not.
    pub(crate) fn facts_of(&self, uid: u64) -> Step<V, Vec<Fact>> {
        if self.drafts.contains_key(&uid) {
            return Ok(self.facts(uid));
        }
        Ok(self.view.person(uid).map_err(Stop::View)?.map(|row| facts::of_row(&row)).unwrap_or_default())
    }

    /// Changes the facts of a drafted person, and computes the record from them. Positions from [`Self::facts`] are valid.
    pub(crate) fn change_facts<T>(
        &mut self,
        uid: u64,
        change: impl FnOnce(&mut Vec<Fact>, &FactSource) -> T,
    ) -> T {
        let before = self.facts(uid);
        let mut all = before.clone();
        let result = change(&mut all, &self.fact_source());
        if all != before {
            self.set_facts(uid, all);
        }
        result
    }

    /// Replaces the facts of a drafted person, and computes the record from them.
    pub(crate) fn set_facts(&mut self, uid: u64, mut all: Vec<Fact>) {
        facts::stays::settle(&mut all, &self.fact_source());
        let draft = self.drafts.get_mut(&uid).expect("an operation edits whom it drafted");
        facts::project(&all, &mut draft.after);
        draft.facts = Some(all);
    }

    /// The uid that a uid leads to after all merges, including what this write has done to them.
    pub(crate) fn survivor(&self, mut uid: u64) -> Step<V, u64> {
        loop {
            let into = match self.drafts.get(&uid) {
                Some(draft) => Some(draft.after.merged_into),
                None => self
                    .view
                    .person(uid)
                    .map_err(Stop::View)?
                    .and_then(|row| Some(row.person.as_ref()?.merged_into)),
            };
            let Some(into @ 1..) = into else { return Ok(uid) };
            uid = into;
        }
    }

    /// Whether the writer had access to a drafted person before the write.
    pub(crate) fn had_access(&self, uid: u64) -> bool {
        self.drafts[&uid]
            .before()
            .is_none_or(|before| self.stamp.origin.permissions.may_touch(before, "").is_ok())
    }

    /// Gives a drafted person a new version, even if the record does not change.
    pub(crate) fn must_change(&mut self, uid: u64) {
        self.force_version.insert(uid);
    }

    /// Any record as it will be after the write: its draft if there is one, otherwise the stored record.
    pub(crate) fn record(&self, uid: u64) -> Step<V, Option<Person>> {
        match self.drafts.get(&uid) {
            Some(draft) => Ok(Some(draft.after.clone())),
            None => {
                let row = self.view.person(uid).map_err(Stop::View)?;
                Ok(row.and_then(|row| self.reworded(&row).or_else(|| row.person.clone())))
            }
        }
    }

    /// All drafts. During `finish`, only the changed ones remain.
    pub(crate) fn drafts(&self) -> &BTreeMap<u64, Box<Draft>> {
        &self.drafts
    }

    /// False while a log of cluster version 0 or 1 is replayed.
    pub(crate) fn has_current_rules(&self) -> bool {
        has_current_rules(self.stamp.counters.level)
    }

    /// Whether to raise a warning of the current rules that depends on these fields, in addition to those that any rejection of the
    /// write depends on. A writer who may not see the warning could not confirm it.
    pub(crate) fn may_warn(&self, fields: &[PersonField]) -> bool {
        self.has_current_rules()
            && self.sees_warnings
            && self.stamp.origin.permissions.may_read(fields, "").is_ok()
    }

    pub(crate) fn not_in_future(&self, day: Option<&PartialDate>, field: &str) -> Result<(), Rejection> {
        let checked = validate::not_in_future(day, self.stamp.counters.time_ms, self.stamp.counters.level);
        checked.map_err(|rejection| Rejection { field: field.to_owned(), ..rejection })
    }

    fn draft(&mut self, row: Arc<PersonRow>, field: &str, path: &str) -> Step<V, u64> {
        let reworded = self.reworded(&row).map(Box::new);
        let after = reworded.as_deref().or(row.person.as_ref()).cloned().unwrap_or_default();
        let uid = after.uid;
        self.stamp.check_not_in_batch(uid, field)?;
        self.insert(
            uid,
            Draft {
                path: path.to_owned(),
                row: Some(row),
                reworded,
                after,
                facts: None,
                changed: Fields::ALL,
            },
        );
        Ok(uid)
    }

    fn insert(&mut self, uid: u64, draft: Draft) {
        if self.drafts.is_empty() {
            self.first = uid;
        }
        // If a write refers to a person twice, keep the first draft and its changes.
        self.drafts.entry(uid).or_insert_with(|| Box::new(draft));
    }
}

/// Rejects a record that is out of use.
pub(crate) fn in_use(person: &Person, field: &str) -> Result<(), Rejection> {
    match person.person_status() {
        PersonStatus::Active | PersonStatus::Unspecified => Ok(()),
        PersonStatus::Inactive => {
            let detail = api::PERSON_INACTIVE;
            Err(reject(ErrorReason::PersonInactive, field, detail))
        }
        PersonStatus::Merged => {
            let detail = api::PERSON_MERGED;
            Err(reject(ErrorReason::PersonInactive, field, detail))
        }
    }
}
