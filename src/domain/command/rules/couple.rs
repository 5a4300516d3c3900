//! Keeps a marriage the same in the facts of both spouses. Each record is computed from its own facts alone, so the death or the
//! next marriage of one spouse is stored as an end in the facts of the other. [`settle`] computes those ends again after every change.

use dancu_proto::registry::{
    Doubt, EndCause, Fact, FactEnd, FactKind, FactSource, MaritalStatus, Person, RelationKind, WriteKind,
};

use super::spouse::{confirms_marriage, names};
use crate::command::transaction::drafts::Drafts;

use crate::command::transaction::links::{is_link, relation};
use crate::command::view::{Step, View};
use crate::facts;
use crate::facts::End;

/// Whether `other` is the spouse whom the record of `person` states, and the record of `other` confirms the marriage.
pub fn is_stated_spouse(person: &Person, other: &Person) -> bool {
    person.marital_status() == MaritalStatus::Married
        && other.uid != person.uid
        && relation(person, RelationKind::Spouse).is_some_and(|stated| names(stated, other))
        && confirms_marriage(other, person)
}

/// Notes in the present marriages of a drafted person and of `spouse` that they are each other's, although no link says so.
pub(crate) fn pair<V: View>(people: &mut Drafts<'_, V>, uid: u64, spouse: u64, field: &str) -> Step<V> {
    people.take(spouse, field, field)?;
    for (one, other) in [(uid, spouse), (spouse, uid)] {
        people.change_facts(one, |all, _| {
            if let Some(marriage) = facts::last(all, FactKind::Marriage).filter(|it| all[*it].other_uid == 0)
            {
                all[marriage].other_uid = other;
            }
        });
    }
    Ok(())
}

/// The uid of the other person in a fact of `uid`, and the position of the same fact among theirs.
pub(crate) fn counterpart<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    fact: &Fact,
) -> Step<V, Option<(u64, usize)>> {
    let other = if fact.other_uid == 0 { uid } else { people.survivor(fact.other_uid)? };
    if other == uid {
        return Ok(None);
    }
    let (theirs, mut candidates) = (people.facts_of(other)?, Vec::new());
    for (position, it) in facts::valid(&theirs, fact.kind()).filter(|(_, it)| it.other_uid != 0) {
        if people.survivor(it.other_uid)? == uid {
            candidates
                .push(((facts::revision(it) == facts::revision(fact), it.since == fact.since), position));
        }
    }
    Ok(candidates.into_iter().max().map(|(_, position)| (other, position)))
}

/// Gives both spouses the same end for each marriage of a drafted person. Drafts a former spouse only if that changes their facts.
pub(crate) fn settle<V: View>(people: &mut Drafts<'_, V>, uid: u64, field: &str) -> Step<V> {
    let marriages: Vec<_> =
        facts::valid(&people.facts(uid), FactKind::Marriage).map(|(position, _)| position).collect();
    for position in marriages {
        let mine = people.facts(uid);
        let Some((other, their_position)) = counterpart(people, uid, &mine[position])? else { continue };
        let theirs = people.facts_of(other)?;
        let (my_end, their_end) =
            (facts::own_end(&mine, &mine[position]), facts::own_end(&theirs, &theirs[their_position]));
        people.change_facts(uid, |all, source| {
            mirror(all, position, their_end, source);
            follow_merge(all, position, other);
        });
        let mut settled = theirs.clone();
        mirror(&mut settled, their_position, my_end, &people.fact_source());
        follow_merge(&mut settled, their_position, uid);
        if settled != theirs {
            people.take(other, field, field)?;
            people.change_facts(other, |all, _| *all = settled);
        }
    }
    Ok(())
}

/// Like [`settle`], after a death has been dated. Warns if it no longer precedes the spouse's next marriage.
pub(crate) fn settle_death<V: View>(people: &mut Drafts<'_, V>, uid: u64, field: &'static str) -> Step<V> {
    let cause =
        |all: Vec<Fact>| Some(facts::end_of(&all, &all[facts::last(&all, FactKind::Marriage)?])?.cause);
    let before = cause(people.facts(uid));
    settle(people, uid, field)?;
    if (before, cause(people.facts(uid))) == (Some(EndCause::Death), Some(EndCause::Remarriage))
        && people.may_warn(&[])
    {
        people.doubts.push((Doubt::EventDate, field));
    }
    Ok(())
}

/// Points a marriage that the record shows to the record into which the spouse has been merged.
fn follow_merge(all: &mut [Fact], position: usize, spouse: u64) {
    if all[position].other_uid != 0 && facts::is_shown(all, &all[position]) {
        point_to(&mut all[position], spouse);
    }
}

/// Points a fact about a registered relative to another record of that relative.
pub(crate) fn point_to(fact: &mut Fact, uid: u64) {
    fact.other_uid = uid;
    fact.relative.iter_mut().filter(|it| is_link(it)).for_each(|it| it.person_uid = uid);
}

/// Whether an end of a marriage is an act of its own: a divorce, or the death of a spouse who has no record.
pub(crate) fn is_dissolution(end: &FactEnd) -> bool {
    end.cause() == EndCause::Divorce
        || end.recorded.as_ref().is_some_and(|it| it.write() == WriteKind::SpouseDeath)
}

/// Stores the end that the spouse's own facts put to a marriage, if nothing ends it earlier.
fn mirror(all: &mut [Fact], position: usize, spouse_end: Option<End>, source: &FactSource) {
    let is_mirrored = |end: &FactEnd| matches!(end.cause(), EndCause::SpouseDeath | EndCause::Remarriage);
    let held: Vec<_> = all[position].ends.extract_if(.., |end| is_mirrored(end)).collect();
    if let Some(End { cause, on, .. }) = spouse_end {
        let cause = if cause == EndCause::Death { EndCause::SpouseDeath } else { cause };
        let without = facts::end_of(all, &all[position]);
        match held.into_iter().find(|end| end.cause() == cause && end.on == on) {
            Some(known) => all[position].ends.push(known),
            None => facts::end(&mut all[position], cause, on, source),
        }
        let period = |end: Option<End>| end.map(|end| (end.cause, end.on));
        if period(facts::end_of(all, &all[position])) == period(without) {
            all[position].ends.pop();
        }
    }
    // A marriage without a link is paired only while it is over, because an update may change either side of it.
    if facts::end_of(all, &all[position]).is_none() && !all[position].relative.as_ref().is_some_and(is_link) {
        all[position].other_uid = 0;
    }
}
