//! Enforces protections for writes. See [`crate::protection`].
//!
//! Every command is decided on a [`Veiled`] view, in which a writer without `SEE_PROTECTED` finds only what it could read. Its
//! outcome, warnings and inherited values therefore cannot depend on a hidden value. [`Veiled::settle`] then puts the hidden values
//! back into the rows to write. Such a writer can add to hidden data, but never removes any:
//!
//! | the write leaves the field | result |
//! |---|---|
//! | empty | The hidden value stays. A death or a merge still ends the household membership. |
//! | with a single value | It replaces the hidden value, which stays in the history. |
//! | with a list | It is appended to the hidden list. If that is too long, its oldest entries are dropped. |
//!
//! # Known limit
//!
//! Rules cannot consider hidden values either. For example, a household whose head is hidden can get a second head. A rejection
//! would reveal where the first one lives.

use std::cell::Cell;
use std::sync::Arc;

use dancu_proto::registry::{PartialDate, Person, ProtectionKind, RelationKind};
use dancu_proto::store::{AuditLogRow, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow};

use super::context::Applied;
use super::links::linked;
use super::{Alias, Counters, Effect, View, revision_of, uid_of};
use crate::date::day_in_viet_nam;
use crate::policy::{Licence, Policies, PolicyKey};
use crate::protection::{Veil, inherit, ordered};
use crate::validate::{CONTACTS, LIST_ITEMS, PROVENANCES};

/// The registry as one writer may see it.
pub(super) struct Veiled<'a, V> {
    stored: &'a V,
    sees_through: bool,
    time_ms: u64,
    /// Whether any record that was read has a protection. If none has, there is nothing to settle.
    has_met_protection: Cell<bool>,
}

impl<'a, V: View> Veiled<'a, V> {
    pub(super) fn new(stored: &'a V, licence: &Licence, counters: Counters) -> Self {
        let (sees_through, time_ms) = (licence.sees_protected(), counters.time_ms);
        Self { stored, sees_through, time_ms, has_met_protection: Cell::new(false) }
    }

    fn today(&self) -> PartialDate {
        day_in_viet_nam(self.time_ms)
    }

    fn stored_record(&self, uid: u64) -> Result<Person, V::Error> {
        Ok(self.stored.person(uid)?.and_then(|row| row.person.clone()).unwrap_or_default())
    }

    /// The veil over a current row; `None` if the writer gets all versions of the record as they are.
    fn veil(&self, current: &PersonRow) -> Result<Option<Veil>, V::Error> {
        let Some(person) = &current.person else { return Ok(None) };
        let is_marked = !person.protections.is_empty();
        self.has_met_protection.set(self.has_met_protection.get() || is_marked);
        if self.sees_through {
            return Ok(None);
        }
        if person.merged_into == 0 {
            return Ok(is_marked.then(|| Veil::of(person, &self.today())));
        }
        let mut survivor = self.stored_record(person.merged_into)?;
        while survivor.merged_into != 0 {
            survivor = self.stored_record(survivor.merged_into)?;
        }
        let is_marked = is_marked || !survivor.protections.is_empty();
        self.has_met_protection.set(self.has_met_protection.get() || is_marked);
        Ok(is_marked.then(|| Veil::of(&survivor, &self.today())))
    }

    /// Turns the effects of a write that was decided on this view into effects on the stored rows.
    pub(super) fn settle(&self, mut applied: Applied) -> Result<Applied, V::Error> {
        if !self.has_met_protection.get() {
            return Ok(applied);
        }
        let mut households = Vec::new();
        let mut merge = None;
        for effect in &mut applied.effects {
            let Effect::PutPerson { row, previous } = effect else { continue };
            let Some(after) = &mut Arc::make_mut(row).person else { continue };
            *previous = self.stored.person(after.uid)?;
            let Some((stored, before)) = previous.as_deref().and_then(|it| Some((it, it.person.as_ref()?)))
            else {
                self.protect_newborn(after)?;
                continue;
            };
            if let Some(veil) = self.veil(stored)? {
                restore(after, before, veil);
                households.push((
                    after.uid,
                    before.residence_file_no.clone(),
                    after.residence_file_no.clone(),
                ));
            }
            if before.merged_into != 0 && after.merged_into == 0 {
                // Nothing tells which of the two people a protection of the merged record was meant for.
                inherit(after, &self.stored_record(before.merged_into)?.protections, &self.today());
            } else if before.merged_into == 0 && after.merged_into != 0 {
                merge = Some(row.clone());
            }
        }
        households.into_iter().for_each(|(uid, old, new)| reindex(&mut applied.effects, uid, old, new));
        if let Some(duplicate) = merge {
            self.protect_survivor(&mut applied, &duplicate)?;
        }
        Ok(applied)
    }

    /// A newborn's address is that of the parents, and anybody can follow their link to the child.
    fn protect_newborn(&self, child: &mut Person) -> Result<(), V::Error> {
        for parent in
            [RelationKind::Mother, RelationKind::Father].map(|kind| linked(child, kind)).into_iter().flatten()
        {
            inherit(child, ordered(&self.stored_record(parent)?, ProtectionKind::Whereabouts), &self.today());
        }
        Ok(())
    }

    /// Gives the survivor of a merge the duplicate's protections, in a new version if the merge has not created one.
    fn protect_survivor(&self, applied: &mut Applied, duplicate: &PersonRow) -> Result<(), V::Error> {
        let Some(Person { merged_into: uid, record_revision, protections, .. }) = &duplicate.person else {
            return Ok(());
        };
        for effect in &mut applied.effects {
            if let Effect::PutPerson { row, .. } = effect
                && uid_of(row) == *uid
            {
                let survivor = Arc::make_mut(row).person.iter_mut();
                survivor.for_each(|survivor| inherit(survivor, protections, &self.today()));
                return Ok(());
            }
        }
        let Some(previous) = self.stored.person(*uid)? else { return Ok(()) };
        let before =
            crate::editions::reworded(&previous, duplicate.level).or_else(|| previous.person.clone());
        let mut survivor = before.clone().unwrap_or_default();
        inherit(&mut survivor, protections, &self.today());
        if before.as_ref() != Some(&survivor) {
            (survivor.record_revision, applied.written.record_revision) =
                (*record_revision, *record_revision);
            let row = Arc::new(PersonRow { person: Some(survivor), ..duplicate.clone() });
            applied.effects.insert(0, Effect::PutPerson { row, previous: Some(previous) });
        }
        Ok(())
    }
}

/// Puts the values that `veil` hid of `stored` back into a record that was written without them.
fn restore(after: &mut Person, stored: &Person, veil: Veil) {
    after.protections.clone_from(&stored.protections);
    if veil.is_drawn() {
        prepend(&mut after.provenance, &stored.provenance, PROVENANCES);
    }
    if !veil.hides_whereabouts() {
        return;
    }
    if after.permanent_residence.is_none() {
        after.permanent_residence.clone_from(&stored.permanent_residence);
        after.permanent_residence_since = stored.permanent_residence_since;
    }
    if after.residence_file_no.is_empty() && !after.is_dead() && after.merged_into == 0 {
        after.residence_file_no.clone_from(&stored.residence_file_no);
        after.household_role = stored.household_role;
    }
    after.current_residence = after.current_residence.take().or_else(|| stored.current_residence.clone());
    after.absence = after.absence.or(stored.absence);
    prepend(&mut after.temporary_residences, &stored.temporary_residences, LIST_ITEMS);
    prepend(&mut after.phone_numbers, &stored.phone_numbers, CONTACTS);
    prepend(&mut after.email_addresses, &stored.email_addresses, CONTACTS);
    prepend(&mut after.unconfirmed_provinces, &stored.unconfirmed_provinces, usize::MAX);
}

/// Puts the hidden items before the written ones, and keeps the last `most`.
fn prepend<T: Clone + PartialEq>(written: &mut Vec<T>, hidden: &[T], most: usize) {
    written.retain(|item| !hidden.contains(item));
    written.splice(..0, hidden.iter().cloned());
    written.drain(..written.len().saturating_sub(most));
}

/// Recomputes the effects on the index of households for a person whose stored residence file changes from `old` to `new`.
fn reindex(effects: &mut Vec<Effect>, person: u64, old: String, new: String) {
    effects.retain(|effect| match effect {
        Effect::AddHolder { alias: Alias::Household(_), uid }
        | Effect::RemoveHolder { alias: Alias::Household(_), uid } => *uid != person,
        _ => true,
    });
    if old != new {
        let alias = |file: String| (!file.is_empty()).then_some(Alias::Household(file));
        effects.extend(alias(old).map(|alias| Effect::RemoveHolder { alias, uid: person }));
        effects.extend(alias(new).map(|alias| Effect::AddHolder { alias, uid: person }));
    }
}

/// A row without its hidden values. Its author stays, because rules only compare it with the writer.
fn without_hidden(mut row: Arc<PersonRow>, veil: Veil) -> Arc<PersonRow> {
    Arc::make_mut(&mut row).person.iter_mut().for_each(|person| veil.hide_values(person));
    row
}

impl<V: View> View for Veiled<'_, V> {
    type Error = V::Error;

    fn person(&self, uid: u64) -> Result<Option<Arc<PersonRow>>, V::Error> {
        let Some(row) = self.stored.person(uid)? else { return Ok(None) };
        Ok(Some(match self.veil(&row)? {
            Some(veil) => without_hidden(row, veil),
            None => row,
        }))
    }

    fn version_before(&self, uid: u64, revision: u64) -> Result<Option<Arc<PersonRow>>, V::Error> {
        let Some(row) = self.stored.version_before(uid, revision)? else { return Ok(None) };
        let current = self.stored.person(uid)?.unwrap_or_default();
        Ok(match self.veil(&current)? {
            Some(veil) => (!veil.seals(revision_of(&row))).then(|| without_hidden(row, veil)),
            None => Some(row),
        })
    }

    fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<u64>, V::Error> {
        if self.sees_through || !matches!(alias, Alias::Household(_)) {
            return self.stored.holders(alias, limit);
        }
        let mut visible = Vec::new();
        for uid in self.stored.holders(alias, usize::MAX)? {
            let row = self.stored.person(uid)?.unwrap_or_default();
            if visible.len() < limit && !self.veil(&row)?.is_some_and(Veil::hides_whereabouts) {
                visible.push(uid);
            }
        }
        Ok(visible)
    }

    fn all_members(&self, file: &str) -> Result<Vec<u64>, V::Error> {
        self.stored.all_members(file)
    }

    fn personal_id(&self, number: &str) -> Result<Option<PersonalIdRow>, V::Error> {
        self.stored.personal_id(number)
    }

    fn former_holders(&self, alias: &Alias) -> Result<Vec<u64>, V::Error> {
        self.stored.former_holders(alias)
    }

    fn node(&self, id: u64) -> Result<Option<NodeRow>, V::Error> {
        self.stored.node(id)
    }

    fn live_node_named(&self, name: &str) -> Result<Option<u64>, V::Error> {
        self.stored.live_node_named(name)
    }

    fn audit_log(&self, node_id: u64) -> Result<Option<AuditLogRow>, V::Error> {
        self.stored.audit_log(node_id)
    }

    fn policy_row(&self, key: &PolicyKey) -> Result<Option<PolicyRow>, V::Error> {
        self.stored.policy_row(key)
    }

    fn policies(&self) -> Arc<Policies> {
        self.stored.policies()
    }

    fn receipt_keys(&self, node_id: u64) -> Result<Option<ReceiptKeysRow>, V::Error> {
        self.stored.receipt_keys(node_id)
    }
}
