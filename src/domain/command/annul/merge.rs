//! Annuls the merge of a duplicate record into a surviving record, so that there are two separate records again.
//!
//! The duplicate gets back everything that the merge moved to the survivor, except for family relations that have changed since
//! the merge. For those, the relatives' current records take precedence, because a person has only one mother, one father and
//! one spouse. For example, a child who was adopted after the merge keeps the new parents, and a marriage that ended after the
//! merge is not restored.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AnnulMerge, AnnulledKind, Doubt, EndCause, ErrorReason, Fact, FactEnd, FactKind, MaritalStatus, Person,
    PersonKey, Rejection, RelationKind, Standing,
};

use super::{annulment, household};
use crate::command::rules::household::part;
use crate::command::rules::{citizenship, couple};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::{
    date_marriage, has_link, is_link, is_single, link, relation, relink, unlink,
};
use crate::command::transaction::{history, versions};
use crate::command::view::{Alias, Step, Stop, View, leads_to, uid_of};
use crate::facts;

const DUPLICATE: &str = "annul_merge.duplicate";

/// The two records of the merge.
struct MergedPair<'a> {
    /// The uid of the duplicate, which comes back into use.
    duplicate: u64,
    /// The duplicate's record just before the merge.
    then: &'a Person,
    /// The uid of the survivor.
    survivor: u64,
    /// The survivor's record just before the merge.
    stayed: &'a Person,
}

/// Records the annulment.
pub(crate) fn annul<V: View>(people: &mut Drafts<'_, V>, annul: &AnnulMerge) -> Step<V> {
    let duplicate = find_duplicate(people, annul.duplicate.as_ref())?;
    let (survivor, merged_at) = (people.get(duplicate).merged_into, people.get(duplicate).record_revision);
    if survivor == 0 {
        let came_back = |before: &Person, after: &Person| before.merged_into != 0 && after.merged_into == 0;
        if versions::change(people.view, duplicate, came_back)?.is_some() {
            return Ok(());
        }
        let detail = api::ANNUL_MERGE_NOT_RECORDED;
        return Stop::rejected(ErrorReason::EventConflict, DUPLICATE, detail);
    }
    people.find_unmerged(Some(&Key::PersonUid(survivor).into()), DUPLICATE)?;
    if people.get(survivor).merged_into != 0 {
        let detail = api::ANNUL_MERGE_SURVIVOR_MERGED;
        return Stop::rejected(ErrorReason::EventConflict, DUPLICATE, detail);
    }
    let then = history::before(people.view, duplicate, merged_at)?;
    let stayed = history::before(people.view, survivor, merged_at)?;
    let (Some(then), Some(stayed)) = (then, stayed) else {
        let detail = api::ANNUL_MERGE_NO_HISTORY;
        return Stop::rejected(ErrorReason::EventConflict, DUPLICATE, detail);
    };
    if people.get(survivor).record_revision > merged_at {
        people.doubts.push((Doubt::LaterChanges, DUPLICATE));
    }
    let standing = people.get(survivor).standing();
    if matches!(standing, Standing::Deceased | Standing::Missing)
        && standing != stayed.standing()
        && people.may_warn(&[])
    {
        people.doubts.push((Doubt::LaterDeath, DUPLICATE));
    }
    people.annuls = annulment(AnnulledKind::Merge, merged_at, annul.grounds.as_ref());
    let two = MergedPair { duplicate, then: &then, survivor, stayed: &stayed };
    let person = people.edit(duplicate);
    person.person_status = then.person_status;
    person.merged_into = 0;
    person.eid_account.clone_from(&then.eid_account);
    numbers(people, &two)?;
    let spouses = if people.has_current_rules() { separate(people, &two, merged_at)? } else { Vec::new() };
    links(people, &two, &spouses)?;
    if spouses.is_empty() {
        marital_status(people, &two)?;
    }
    household::rejoin(people, duplicate, (&then, merged_at), annul.household.as_ref(), "annul_merge")?;
    if people.has_current_rules() {
        for uid in [duplicate, survivor] {
            couple::settle(people, uid, DUPLICATE)?;
        }
    }
    Ok(())
}

/// Takes the duplicate's facts from the survivor, and returns them to the duplicate as they are now. The result has the uids of the
/// spouses in those facts, whose links are then complete.
fn separate<V: View>(people: &mut Drafts<'_, V>, two: &MergedPair<'_>, merged_at: u64) -> Step<V, Vec<u64>> {
    let (row, mut spouses) = (people.row(two.duplicate).unwrap_or_default(), Vec::new());
    let mut theirs = facts::of(&row.facts, two.then, facts::opened_at(&row));
    // Before cluster version 6, a merge recorded the duplicate's marriage as a new fact.
    let is_moved = |it: &Fact| it.kind() == FactKind::Marriage && facts::revision(it) == merged_at;
    let is_theirs = |it: &Fact| facts::merged_at(it) == merged_at || is_moved(it);
    for fact in
        people.facts(two.survivor).into_iter().filter(|it| is_theirs(it) && it.kind() != FactKind::Parentage)
    {
        let mut originals = Vec::new();
        for (position, it) in theirs.iter().enumerate().filter(|(_, it)| it.kind == fact.kind) {
            let is_same_act = if is_moved(&fact) {
                facts::is_shown(&theirs, it)
            } else {
                facts::revision(it) == facts::revision(&fact)
            };
            if is_same_act && people.survivor(it.other_uid)? == people.survivor(fact.other_uid)? {
                originals.push(position);
            }
        }
        let [position] = originals[..] else { continue };
        if let Some((spouse, at)) =
            couple::counterpart(people, two.survivor, &fact)?.filter(|_| facts::is_valid(&fact))
            && people.facts_of(spouse)?[at].since == fact.since
        {
            people.take(spouse, DUPLICATE, DUPLICATE)?;
            people.change_facts(spouse, |all, _| couple::point_to(&mut all[at], two.duplicate));
            part(people, two.survivor, spouse);
        }
        return_annulled(people, two, &fact)?;
        let Fact { number, recorded, undo, other_uid, .. } = theirs[position].clone();
        spouses.extend((other_uid != 0).then_some(other_uid));
        theirs[position] = Fact { number, recorded, undo, ..fact };
    }
    // A loss of nationality must give back the cards that it has revoked before it leaves.
    people.change_facts(two.survivor, |all, source| {
        all.iter_mut().filter(|it| is_theirs(it)).for_each(|it| it.annulled = Some(source.clone()));
        let is_by_merge = |end: &FactEnd| {
            end.cause() == EndCause::Replaced
                && end.recorded.as_ref().is_some_and(|it| it.revision == merged_at)
        };
        if !spouses.is_empty()
            && facts::valid(all, FactKind::Marriage).all(|(_, it)| facts::revision(it) < merged_at)
        {
            all.iter_mut()
                .filter(|it| it.kind() == FactKind::Marriage)
                .for_each(|it| it.ends.retain(|end| !is_by_merge(end)));
        }
    });
    citizenship::revoke_cards(people, two.survivor);
    people.change_facts(two.survivor, |all, _| all.retain(|it| facts::merged_at(it) != merged_at));
    people.must_change(two.survivor);
    people.set_facts(two.duplicate, theirs);
    let person = people.edit(two.duplicate);
    person.relations.retain(|it| !spouses.is_empty() && is_link(it) && is_marriage(it.kind()));
    (person.residence_file_no, person.household_role) = Default::default();
    Ok(spouses)
}

/// Points the spouse's fact to the duplicate again, if their marriage was annulled during the merge.
fn return_annulled<V: View>(people: &mut Drafts<'_, V>, two: &MergedPair<'_>, fact: &Fact) -> Step<V> {
    if fact.annulled.is_none() || fact.other_uid == 0 {
        return Ok(());
    }
    let spouse = people.survivor(fact.other_uid)?;
    let is_same =
        |it: &Fact| it.kind == fact.kind && it.annulled == fact.annulled && it.other_uid == two.survivor;
    if let Some(position) = people.facts_of(spouse)?.iter().position(is_same) {
        people.take(spouse, DUPLICATE, DUPLICATE)?;
        people.change_facts(spouse, |all, _| couple::point_to(&mut all[position], two.duplicate));
    }
    Ok(())
}

fn is_marriage(kind: RelationKind) -> bool {
    matches!(kind, RelationKind::Spouse | RelationKind::SpouseUntilDeath)
}

/// Drafts the duplicate that `key` identifies. After a merge, all of the duplicate's identifiers resolve to the survivor. A
/// personal id therefore selects the merged record from which the survivor most recently took over that id.
fn find_duplicate<V: View>(people: &mut Drafts<'_, V>, key: Option<&PersonKey>) -> Step<V, u64> {
    if let Some(Key::PersonalId(number)) = key.and_then(|key| key.key.as_ref())
        && let Some(row) = people.view.personal_id(number).map_err(Stop::View)?
    {
        for &uid in row.earlier_uids.iter().rev() {
            let there = people.view.person(uid).map_err(Stop::View)?;
            if there.is_some_and(|row| row.person.as_ref().is_some_and(|person| person.merged_into != 0)) {
                return people.find_unmerged(Some(&Key::PersonUid(uid).into()), DUPLICATE);
            }
        }
    }
    people.find_unmerged(key, DUPLICATE)
}

/// Whether `key` leads to the drafted `survivor` only through a merge, so that an annulment would give it to the duplicate again.
pub(crate) fn is_key_of_duplicate<V: View>(
    people: &Drafts<'_, V>,
    key: &PersonKey,
    survivor: u64,
) -> Step<V, bool> {
    let view = people.view;
    let alias = match &key.key {
        Some(Key::OldIdNumber(number)) => Alias::OldId(number.clone()),
        Some(Key::Credential(key)) => Alias::Credential { kind: key.r#type, number: key.number.clone() },
        Some(Key::PersonalId(number)) if *number != people.get(survivor).personal_id => {
            let row = view.personal_id(number).map_err(Stop::View)?;
            return Ok(
                row.is_some_and(|row| row.earlier_uids.first().is_some_and(|first| *first != survivor))
            );
        }
        _ => return Ok(uid_of(&*people.find_row(Some(key), "key")?) != survivor),
    };
    for uid in view.former_holders(&alias).map_err(Stop::View)? {
        if uid != survivor && history::resolve_merges(view, uid)? == survivor {
            let merged_at = people.record(uid)?.map_or(0, |duplicate| duplicate.record_revision);
            if history::before(view, uid, merged_at)?.is_some_and(|then| leads_to(&alias, &then)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Moves the duplicate's identifiers back to it. Credentials keep their current state.
fn numbers<V: View>(people: &mut Drafts<'_, V>, two: &MergedPair<'_>) -> Result<(), Rejection> {
    let MergedPair { then, stayed, .. } = *two;
    let survivor = people.edit(two.survivor);
    let is_theirs = |id: &String| then.has_personal_id(id);
    if !survivor.personal_id.is_empty() && is_theirs(&survivor.personal_id) {
        let detail = api::ANNUL_MERGE_PERSONAL_ID_IN_USE;
        return Err(reject(ErrorReason::EventConflict, DUPLICATE, detail));
    }
    survivor.cancelled_personal_ids.retain(|id| !is_theirs(id));
    survivor
        .old_id_numbers
        .retain(|id| stayed.old_id_numbers.contains(id) || !then.old_id_numbers.contains(id));
    let papers = std::mem::take(&mut survivor.credentials).into_iter();
    let (theirs, own) = papers.partition(|paper| then.credential(paper.r#type, &paper.number).is_some());
    survivor.credentials = own;
    let person = people.edit(two.duplicate);
    person.credentials = theirs;
    person.personal_id.clone_from(&then.personal_id);
    person.cancelled_personal_ids.clone_from(&then.cancelled_personal_ids);
    person.old_id_numbers.clone_from(&then.old_id_numbers);
    Ok(())
}

/// Restores the duplicate's stated relations, and its links in the records at both ends.
fn links<V: View>(people: &mut Drafts<'_, V>, two: &MergedPair<'_>, spouses: &[u64]) -> Step<V> {
    let MergedPair { duplicate, survivor, .. } = *two;
    for had in
        two.then.relations.iter().filter(|it| !is_marriage(it.kind()) || !spouses.contains(&it.person_uid))
    {
        if !is_link(had) {
            people.edit(duplicate).relations.push(had.clone());
            continue;
        }
        let relative = history::resolve_merges(people.view, had.person_uid)?;
        let other = people.take(relative, DUPLICATE, DUPLICATE)?;
        let has_died = had.kind() == RelationKind::Spouse && other.is_dead();
        let is_widowed = has_died && has_link(other, RelationKind::SpouseUntilDeath, survivor);
        let kind = if is_widowed { RelationKind::SpouseUntilDeath } else { had.kind() };
        let back: Vec<RelationKind> =
            kind.backward().iter().copied().filter(|&back| has_link(other, back, survivor)).collect();
        let is_shared = has_link(two.stayed, had.kind(), had.person_uid);
        if matches!(kind, RelationKind::Father | RelationKind::Mother) {
            link(other, RelationKind::Child, duplicate);
            if !is_shared {
                unlink(other, RelationKind::Child, survivor);
                unlink(people.edit(survivor), kind, relative);
            }
        } else if back.is_empty() {
            continue;
        } else {
            for back in back {
                if is_shared {
                    link(other, back, duplicate);
                } else {
                    relink(other, back, survivor, duplicate);
                }
            }
            if !is_shared {
                unlink(people.edit(survivor), kind, relative);
                part(people, survivor, relative);
            }
        }
        link(people.edit(duplicate), kind, relative);
        date_marriage(people.edit(duplicate), relative, had.since);
    }
    // The merge replaced a stated relation by a link.
    for stated in two.stayed.relations.iter().filter(|stated| !is_link(stated)) {
        let made_way = two.then.relations.iter().any(|had| is_link(had) && had.kind == stated.kind);
        let person = people.edit(survivor);
        if made_way && is_single(stated.kind()) && relation(person, stated.kind()).is_none() {
            person.relations.push(stated.clone());
        }
    }
    Ok(())
}

/// If the marriage that the duplicate contributed has ended since, it has ended for the duplicate; the survivor gets
/// back the marital status from before the merge.
fn marital_status<V: View>(people: &mut Drafts<'_, V>, two: &MergedPair<'_>) -> Step<V> {
    let Some(spouse) = relation(two.then, RelationKind::Spouse).filter(|spouse| is_link(spouse)) else {
        return Ok(());
    };
    let spouse = history::resolve_merges(people.view, spouse.person_uid)?;
    if relation(people.get(two.duplicate), RelationKind::Spouse).is_none() {
        people.edit(two.duplicate).set_marital_status(MaritalStatus::DivorcedOrWidowed);
    }
    let has_married = versions::wedding(people.view, two.survivor, spouse)?.is_some_and(|it| it.followed);
    let survivor = people.edit(two.survivor);
    let is_married = relation(survivor, RelationKind::Spouse).is_some_and(is_link);
    if !is_married && !has_married {
        survivor.marital_status = two.stayed.marital_status;
    }
    Ok(())
}
