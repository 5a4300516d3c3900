//! Enforces protections for writes. See [`crate::protection`].
//!
//! Every command is decided on a [`Redacted`] view, in which a writer without `SEE_PROTECTED` finds only what it could read. Its
//! outcome, warnings and inherited values therefore cannot depend on a hidden value. [`Redacted::settle`] then puts the hidden values
//! back into the rows to write. Such a writer can add to hidden data, but never removes any that is in force:
//!
//! | the write leaves the field | result |
//! |---|---|
//! | empty | The hidden value stays. A death or a merge still ends the household membership. |
//! | with a single value | It replaces the hidden value, which stays in the history. A provincial writer, or one who asks for that, only fills empty fields. |
//! | with a list | It is appended to the hidden list. If that is too long, ended stays are dropped, and then the new entries. |
//!
//! A provincial writer's move is not lost: `requests::follow` refers it to the protecting agency.
//!
//! Such a writer cannot be warned that a merge drops hidden values, so the survivor takes them over where it has room. An annulment
//! takes them back.
//!
//! # Known limit
//!
//! Rules cannot consider hidden values either. For example, a household whose head is hidden can get a second head. A rejection
//! would reveal where the first one lives.

use std::cell::Cell;
use std::sync::Arc;

use dancu_proto::registry::{
    CivilAct, Fact, FactKind, FactSource, PartialDate, Person, ProtectionKind, RelationKind,
    TemporaryResidence, WriteKind,
};
use dancu_proto::store::{AuditLogRow, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow};

use super::context::{Applied, WriteContext};
use super::links::linked;
use crate::book::Index;
use crate::command::view::{Alias, Counters, Effect, View, revision_of, uid_of};
use crate::date::{day_in_viet_nam, surely_before};
use crate::facts;
use crate::facts::Visible;
use crate::level::has_current_rules;
use crate::policy::{Permissions, Policies, PolicyKey};
use crate::protection::{Redaction, inherit, unlifted};
use crate::validate::{CONTACTS, LIST_ITEMS, PROVENANCES};

/// The registry as one writer may see it.
pub(crate) struct Redacted<'a, V> {
    stored: &'a V,
    sees_through: bool,
    /// Whether the write replaces no hidden value. A writer who is limited to provinces has no access to such a person.
    fills_only: bool,
    is_limited_to_units: bool,
    time_ms: u64,
    /// Whether rows have facts in this cluster version.
    has_facts: bool,
    /// Whether any record that was read has a protection. If none has, there is nothing to settle.
    has_met_protection: Cell<bool>,
}

impl<'a, V: View> Redacted<'a, V> {
    pub(crate) fn new(stored: &'a V, permissions: &Permissions, counters: Counters) -> Self {
        Self {
            stored,
            sees_through: permissions.sees_protected(),
            fills_only: permissions.is_limited_to_units(),
            is_limited_to_units: permissions.is_limited_to_units(),
            time_ms: counters.time_ms,
            has_facts: has_current_rules(counters.level),
            has_met_protection: Cell::new(false),
        }
    }

    /// The view on which a write is decided.
    pub(crate) fn for_write(stored: &'a V, stamp: &WriteContext<'_>) -> Self {
        let view = Self::new(stored, stamp.origin.permissions, stamp.counters);
        let context = stamp.origin.context;
        Self { fills_only: view.fills_only || context.fills_only || context.from_list, ..view }
    }

    fn today(&self) -> PartialDate {
        day_in_viet_nam(self.time_ms)
    }

    fn stored_record(&self, uid: u64) -> Result<Person, V::Error> {
        Ok(self.stored.person(uid)?.and_then(|row| row.person.clone()).unwrap_or_default())
    }

    /// The stored record that a uid leads to, after any merges.
    fn surviving_record(&self, uid: u64) -> Result<Person, V::Error> {
        let mut survivor = self.stored_record(uid)?;
        while survivor.merged_into != 0 {
            survivor = self.stored_record(survivor.merged_into)?;
        }
        Ok(survivor)
    }

    /// An earlier version without its links to former relatives whose seal covers it.
    fn without_sealed_links(&self, mut row: Arc<PersonRow>) -> Result<Arc<PersonRow>, V::Error> {
        let Some(version) = row.person.as_ref().filter(|_| !self.sees_through) else { return Ok(row) };
        let (current, mut hidden) = (self.surviving_record(version.uid)?, Vec::new());
        let is_kept = |uid: u64| current.relations.iter().any(|kept| kept.person_uid == uid);
        for uid in version.relations.iter().map(|it| it.person_uid).filter(|uid| *uid != 0 && !is_kept(*uid))
        {
            let relative = self.surviving_record(uid)?;
            if !is_kept(relative.uid)
                && Redaction::of(&relative, &self.today()).seals(version.record_revision)
            {
                hidden.push(uid);
            }
        }
        if !hidden.is_empty()
            && let Some(version) = &mut Arc::make_mut(&mut row).person
        {
            version.relations.retain(|it| !hidden.contains(&it.person_uid));
        }
        Ok(row)
    }

    /// The redaction of a current row; `None` if the writer gets all versions of the record as they are.
    fn redaction(&self, current: &PersonRow) -> Result<Option<Redaction>, V::Error> {
        let Some(person) = &current.person else { return Ok(None) };
        let is_marked = !person.protections.is_empty();
        self.has_met_protection.set(self.has_met_protection.get() || is_marked);
        if self.sees_through {
            return Ok(None);
        }
        if person.merged_into == 0 {
            return Ok(is_marked.then(|| Redaction::of(person, &self.today())));
        }
        let survivor = self.surviving_record(person.merged_into)?;
        let is_marked = is_marked || !survivor.protections.is_empty();
        self.has_met_protection.set(self.has_met_protection.get() || is_marked);
        Ok(is_marked.then(|| Redaction::of(&survivor, &self.today())))
    }

    /// All facts of a current row and those that the writer gets, if the writer does not get the row's facts as they are.
    fn redacted_facts(
        &self,
        row: &PersonRow,
        redaction: Option<Redaction>,
    ) -> Result<Option<(Vec<Fact>, Visible)>, V::Error> {
        let may_be_sealed = |it: &Fact| it.other_uid != 0 && (it.annulled.is_some() || !it.ends.is_empty());
        if self.sees_through
            || !self.has_facts
            || (redaction.is_none() && !row.facts.iter().any(may_be_sealed))
        {
            return Ok(None);
        }
        // No rule tells the writer how a link that the record shows was recorded.
        let of_relative = |uid, is_shown| match is_shown {
            true => Ok(Redaction::default()),
            false => Ok(Redaction::of(&self.surviving_record(uid)?, &self.today())),
        };
        let all = facts::of_row(row);
        let visible =
            Visible::of((&all, row.written_at_ms), redaction.unwrap_or_default(), of_relative, |_| false)?;
        let is_redacted = redaction.is_some() || visible.facts != all;
        self.has_met_protection.set(self.has_met_protection.get() || is_redacted);
        Ok(is_redacted.then_some((all, visible)))
    }

    /// Puts the hidden facts back into a row whose record has been restored.
    fn restore_facts(
        &self,
        row: &mut PersonRow,
        stored: &PersonRow,
        source: &FactSource,
    ) -> Result<(), V::Error> {
        let redaction = self.redaction(stored)?;
        let (Some((all, visible)), Some(after), Some(before)) =
            (self.redacted_facts(stored, redaction)?, &row.person, &stored.person)
        else {
            return Ok(());
        };
        let restored = (before.merged_into == 0)
            .then(|| visible.restore(&all, &row.facts, redaction.unwrap_or_default()));
        row.facts = facts::to_store((stored, before), restored, after, source);
        // The annulment of a merge also takes back the facts that its writer could not see.
        let merge =
            row.annuls.as_ref().filter(|_| source.write() == WriteKind::AnnulMerge).map(|it| it.revision);
        if row.facts.iter().any(|it| Some(facts::merged_at(it)) == merge) {
            row.facts = facts::of_row(row);
            row.facts.retain(|it| Some(facts::merged_at(it)) != merge);
            row.person.iter_mut().for_each(|after| facts::project(&row.facts, after));
        }
        Ok(())
    }

    /// Whether [`Self::settle`] has anything to do, as far as the rows read until now show.
    pub(crate) fn has_met_protection(&self) -> bool {
        self.has_met_protection.get()
    }

    /// Turns the effects of a write that was decided on this view into effects on the stored rows. `source` is that of its facts.
    pub(crate) fn settle(&self, mut applied: Applied, source: &FactSource) -> Result<Applied, V::Error> {
        if !self.has_met_protection.get() {
            return Ok(applied);
        }
        let mut households = Vec::new();
        let (mut merge, mut annulment) = (None, None);
        for effect in &mut applied.effects {
            let Effect::PutPerson { row, previous } = effect else { continue };
            let Some(after) = &mut Arc::make_mut(row).person else { continue };
            *previous = self.stored.person(after.uid)?;
            let Some((stored, before)) = previous.as_deref().and_then(|it| Some((it, it.person.as_ref()?)))
            else {
                self.protect_newborn(after)?;
                continue;
            };
            let (mut earlier_home, redaction, file) =
                (None, self.redaction(stored)?, before.residence_file_no.clone());
            if let Some(redaction) = redaction {
                if source.write() == WriteKind::Merge {
                    // The writer cannot tell whether the duplicate's residences are later than the hidden ones.
                    redaction.hide_values(after);
                } else if self.fills_only && redaction.hides_whereabouts() {
                    discard_replacements(after, before);
                } else if redaction.hides_whereabouts() && is_outdated(after, &stored.facts, source) {
                    (after.permanent_residence, after.residence_file_no) = Default::default();
                } else if self.has_facts && redaction.hides_whereabouts() && source.write() == WriteKind::Move
                {
                    earlier_home = take_earlier_home(after, stored);
                }
                restore(after, before, redaction, &self.today());
            }
            if before.merged_into != 0 && after.merged_into == 0 {
                // Nothing tells which of the two people a protection of the merged record was meant for.
                inherit(after, &self.stored_record(before.merged_into)?.protections, &self.today());
                annulment = previous.clone().map(|merged| (merged, row.clone()));
            } else if before.merged_into == 0 && after.merged_into != 0 {
                merge = Some(row.clone());
            }
            if let Some(stored) = previous {
                self.restore_facts(Arc::make_mut(row), stored, source)?;
            }
            if let Some(home) = earlier_home {
                facts::add_earlier_home(Arc::make_mut(row), home, source);
            }
            if let Some(after) = row.person.as_ref().filter(|_| redaction.is_some()) {
                households.push((after.uid, file, after.residence_file_no.clone()));
            }
        }
        households.into_iter().for_each(|(uid, old, new)| reindex(&mut applied.effects, uid, old, new));
        if let Some(duplicate) = merge {
            self.protect_survivor(&mut applied, &duplicate)?;
        }
        if let Some((merged, revived)) = annulment {
            self.separate_survivor(&mut applied, &merged, &revived)?;
        }
        Ok(applied)
    }

    /// A newborn's address is that of the parents, and anybody can follow their link to the child.
    fn protect_newborn(&self, child: &mut Person) -> Result<(), V::Error> {
        for parent in
            [RelationKind::Mother, RelationKind::Father].map(|kind| linked(child, kind)).into_iter().flatten()
        {
            inherit(
                child,
                unlifted(&self.stored_record(parent)?, ProtectionKind::Whereabouts),
                &self.today(),
            );
        }
        Ok(())
    }

    /// Gives the survivor of a merge the duplicate's protections, and the whereabouts that the writer could not see.
    fn protect_survivor(&self, applied: &mut Applied, row: &PersonRow) -> Result<(), V::Error> {
        let Some(duplicate) = &row.person else { return Ok(()) };
        let today = self.today();
        let is_hidden = !self.sees_through && Redaction::of(duplicate, &today).hides_whereabouts();
        self.edit_survivor(applied, duplicate.merged_into, row, is_hidden, |survivor| {
            inherit(survivor, &duplicate.protections, &today);
            if is_hidden {
                take_over(survivor, duplicate, &today);
            }
        })
    }

    /// Removes a protected duplicate's whereabouts from the survivor of an annulled merge. `merged` and `revived` are the
    /// duplicate's rows before and after the annulment.
    fn separate_survivor(
        &self,
        applied: &mut Applied,
        merged: &PersonRow,
        revived: &PersonRow,
    ) -> Result<(), V::Error> {
        let merged_on = day_in_viet_nam(merged.written_at_ms);
        let duplicate = merged.person.as_ref().filter(|it| Redaction::of(it, &merged_on).hides_whereabouts());
        let Some(duplicate) = duplicate else { return Ok(()) };
        let uid = duplicate.merged_into;
        let current = self.stored_record(uid)?;
        if current.record_revision < duplicate.record_revision {
            return Ok(());
        }
        let earlier = self.stored.version_before(uid, duplicate.record_revision)?;
        let Some(own) = earlier.as_ref().and_then(|row| row.person.as_ref()) else { return Ok(()) };
        let is_hidden = !self.sees_through && Redaction::of(&current, &self.today()).hides_whereabouts();
        self.edit_survivor(applied, uid, revived, is_hidden, |survivor| take_back(survivor, duplicate, own))
    }

    /// Edits the survivor of a merge. If the write has not created a version of it, adds one with the metadata of the duplicate's
    /// new row. An edit that `is_hidden` always gets a version, or the record's revision would tell whether it changed anything.
    fn edit_survivor(
        &self,
        applied: &mut Applied,
        uid: u64,
        duplicate: &PersonRow,
        is_hidden: bool,
        edit: impl Fn(&mut Person),
    ) -> Result<(), V::Error> {
        for effect in &mut applied.effects {
            if let Effect::PutPerson { row, .. } = effect
                && uid_of(row) == uid
            {
                Arc::make_mut(row).person.iter_mut().for_each(&edit);
                return Ok(());
            }
        }
        let Some(previous) = self.stored.person(uid)? else { return Ok(()) };
        let before =
            crate::editions::reworded(&previous, duplicate.level).or_else(|| previous.person.clone());
        let mut survivor = before.clone().unwrap_or_default();
        edit(&mut survivor);
        if is_hidden || before.as_ref() != Some(&survivor) {
            let revision = revision_of(duplicate);
            (survivor.record_revision, applied.written.record_revision) = (revision, revision);
            let row = Arc::new(PersonRow {
                person: Some(survivor),
                facts: previous.facts.clone(),
                opened_at_ms: facts::opened_at(&previous),
                ..duplicate.clone()
            });
            applied.effects.insert(0, Effect::PutPerson { row, previous: Some(previous) });
        }
        Ok(())
    }
}

/// Whether a written address repeats a move that has been corrected or annulled. A writer who could see that would get a warning.
fn is_outdated(after: &Person, stored: &[Fact], source: &FactSource) -> bool {
    let Some(address) = &after.permanent_residence else { return false };
    let is_undone = |it: &Fact| {
        let sent = facts::digest(&Fact {
            since: after.permanent_residence_since,
            address: Some(address.clone()),
            ..it.clone()
        });
        it.recorded.as_ref().is_some_and(|by| !by.document.is_empty() && by.document == source.document)
            && (it.undo.iter().any(|undo| undo.superseded.contains(&sent))
                || (it.annulled.is_some() && facts::digest(it) == sent))
    };
    stored.iter().any(is_undone)
}

/// Removes the written addresses, household and absence that would replace hidden ones.
fn discard_replacements(after: &mut Person, stored: &Person) {
    if stored.permanent_residence.is_some() || !stored.residence_file_no.is_empty() {
        after.permanent_residence = None;
        after.residence_file_no.clear();
    }
    if stored.current_residence.is_some() {
        after.current_residence = None;
    }
    if stored.absence.is_some() {
        after.absence = None;
    }
}

/// Puts the values that `redaction` hid of `stored` back into a record that was written without them.
fn restore(after: &mut Person, stored: &Person, redaction: Redaction, today: &PartialDate) {
    after.protections.clone_from(&stored.protections);
    if redaction.is_active() {
        after.provenance = joined(&stored.provenance, &after.provenance, PROVENANCES, |_| true);
    }
    if !redaction.hides_whereabouts() {
        return;
    }
    if after.residence_file_no.is_empty() && !after.is_dead() && after.merged_into == 0 {
        after.residence_file_no.clone_from(&stored.residence_file_no);
        after.household_role = stored.household_role;
    }
    fill(after, stored);
    if after.permanent_residence.is_none() {
        after.registering_unit.clone_from(&stored.registering_unit);
    }
    let written = after.clone();
    join_lists(after, stored, &written, today);
}

/// Removes a permanent residence from a record and returns it as a fact, if it precedes the hidden one or only repeats it.
fn take_earlier_home(after: &mut Person, stored: &PersonRow) -> Option<Fact> {
    let home = Fact {
        address: Some(after.permanent_residence.clone()?),
        residence_file_no: after.residence_file_no.clone(),
        household_role: after.household_role,
        ..facts::new(FactKind::PermanentResidence, after.permanent_residence_since)
    };
    let all = facts::of_row(stored);
    let [previous, next] = facts::neighbors(&all, &home);
    let is_present = facts::homes::at_present_address(&all)
        .any(|it| [previous, next].contains(&Some(it)) && facts::homes::share_address(&all[it], &home));
    if !is_present {
        next?;
        (after.residence_file_no, after.household_role) = Default::default();
    }
    after.permanent_residence = None;
    Some(home)
}

/// Gives a survivor the duplicate's whereabouts, except for the household and ended stays. Its own values take precedence.
fn take_over(survivor: &mut Person, duplicate: &Person, today: &PartialDate) {
    let (own, mut added) = (survivor.clone(), duplicate.clone());
    added.temporary_residences.retain(|stay| !has_ended(stay, today));
    fill(survivor, &added);
    join_lists(survivor, &own, &added, today);
}

/// Removes the whereabouts that a survivor shares with the duplicate, unless its `own` record had them before the merge.
fn take_back(survivor: &mut Person, duplicate: &Person, own: &Person) {
    fn value<T: PartialEq>(held: &mut Option<T>, theirs: Option<&T>, own: Option<&T>) -> bool {
        held.take_if(|held| own.is_none() && theirs == Some(&*held)).is_some()
    }
    fn items<T: PartialEq>(held: &mut Vec<T>, theirs: &[T], own: &[T]) {
        held.retain(|item| own.contains(item) || !theirs.contains(item));
    }
    let (s, d) = (survivor, duplicate);
    if value(&mut s.permanent_residence, d.permanent_residence.as_ref(), own.permanent_residence.as_ref()) {
        s.permanent_residence_since = None;
    }
    value(&mut s.current_residence, d.current_residence.as_ref(), own.current_residence.as_ref());
    value(&mut s.absence, d.absence.as_ref(), own.absence.as_ref());
    items(&mut s.temporary_residences, &d.temporary_residences, &own.temporary_residences);
    items(&mut s.phone_numbers, &d.phone_numbers, &own.phone_numbers);
    items(&mut s.email_addresses, &d.email_addresses, &own.email_addresses);
    // Removing a province would confirm a stay that it has recorded since the merge.
    if s.current_residence.is_none() && s.temporary_residences.is_empty() {
        items(&mut s.unconfirmed_provinces, &d.unconfirmed_provinces, &own.unconfirmed_provinces);
    }
}

/// Copies the addresses and the absence that a record lacks.
fn fill(person: &mut Person, from: &Person) {
    if person.permanent_residence.is_none() {
        person.permanent_residence.clone_from(&from.permanent_residence);
        person.permanent_residence_since = from.permanent_residence_since;
    }
    person.current_residence = person.current_residence.take().or_else(|| from.current_residence.clone());
    person.absence = person.absence.or(from.absence);
}

/// Sets the lists among a record's whereabouts to those of `held`, followed by those of `added`.
fn join_lists(person: &mut Person, held: &Person, added: &Person, today: &PartialDate) {
    let is_over = |stay: &TemporaryResidence| has_ended(stay, today);
    person.temporary_residences =
        joined(&held.temporary_residences, &added.temporary_residences, LIST_ITEMS, is_over);
    person.phone_numbers = joined(&held.phone_numbers, &added.phone_numbers, CONTACTS, |_| false);
    person.email_addresses = joined(&held.email_addresses, &added.email_addresses, CONTACTS, |_| false);
    person.unconfirmed_provinces =
        joined(&held.unconfirmed_provinces, &added.unconfirmed_provinces, usize::MAX, |_| false);
}

fn has_ended(stay: &TemporaryResidence, today: &PartialDate) -> bool {
    stay.until.is_some_and(|last| surely_before(&last, today))
}

/// The held items, followed by the added ones. While there are more than `most`, drops the first item that `is_over`, or else the
/// last item.
fn joined<T: Clone + PartialEq>(
    held: &[T],
    added: &[T],
    most: usize,
    is_over: impl Fn(&T) -> bool,
) -> Vec<T> {
    let mut all: Vec<T> =
        held.iter().chain(added.iter().filter(|item| !held.contains(item))).cloned().collect();
    while all.len() > most {
        let dropped = all.iter().position(&is_over).unwrap_or(all.len() - 1);
        all.remove(dropped);
    }
    all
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
fn without_hidden(mut row: Arc<PersonRow>, redaction: Redaction) -> Arc<PersonRow> {
    Arc::make_mut(&mut row).person.iter_mut().for_each(|person| redaction.hide_values(person));
    row
}

impl<V: View> View for Redacted<'_, V> {
    type Error = V::Error;

    fn person(&self, uid: u64) -> Result<Option<Arc<PersonRow>>, V::Error> {
        let Some(row) = self.stored.person(uid)? else { return Ok(None) };
        let (redaction, mut row) = (self.redaction(&row)?, row);
        if let Some((_, visible)) = self.redacted_facts(&row, redaction)? {
            Arc::make_mut(&mut row).facts = visible.facts;
        }
        Ok(Some(match redaction {
            Some(redaction) => without_hidden(row, redaction),
            None => row,
        }))
    }

    fn version_before(&self, uid: u64, revision: u64) -> Result<Option<Arc<PersonRow>>, V::Error> {
        let Some(row) = self.stored.version_before(uid, revision)? else { return Ok(None) };
        let row = self.without_sealed_links(row)?;
        let current = self.stored.person(uid)?.unwrap_or_default();
        Ok(match self.redaction(&current)? {
            Some(redaction) => (!redaction.seals(revision_of(&row))).then(|| without_hidden(row, redaction)),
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
            if visible.len() < limit && !self.redaction(&row)?.is_some_and(Redaction::hides_whereabouts) {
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

    fn book_index(&self, index: Index<'_>, prefix: &str) -> Result<Vec<(String, CivilAct)>, V::Error> {
        let mut rows = self.stored.book_index(index, prefix)?;
        if let Index::Person(uid) = index
            && let Some(row) = self.stored.person(uid)?
            && let Some(redaction) = self.redaction(&row)?
        {
            // An office's own entry would give it access to a person whose whereabouts it must not know.
            let is_out_of_reach = self.is_limited_to_units && redaction.hides_whereabouts();
            rows.retain(|(_, act)| !is_out_of_reach && !redaction.seals(act.revision));
        }
        Ok(rows)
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
