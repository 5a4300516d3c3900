//! Finds the record of a person's spouse. A marriage event links the two spouses' records. An imported record has no such link,
//! and has at most a description of the spouse, taken from a document.
//!
//! Without a link, the spouse is looked up by the personal id or the former identity card (CMND) number in that description. If
//! it has neither number, the spouse is looked for in the person's household.
//!
//! Two people count as a couple if both records say MARRIED and each one's description of the spouse matches the other person.
//! One of the two records may lack a description, but not both.

use dancu_proto::registry::{FactKind, MaritalStatus, MatchStrength, Person, RelatedPerson, RelationKind};

use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::history::resolve_merges;
use crate::command::transaction::links::{is_link, relation};
use crate::command::view::{Alias, Step, Stop, View};
use crate::{facts, matching};

/// The maximum number of holders of a CMND number to compare.
const HOLDERS: usize = 10;

/// The uid of the registered spouse. In old logs, only a link counts.
pub(crate) fn registered<V: View>(people: &Drafts<'_, V>, person: &Person) -> Step<V, Option<u64>> {
    // A list may have reported the end of a marriage before its event arrives.
    let unlisted = |mut person: Person| -> Step<V, Person> {
        if person.marital_status() == MaritalStatus::DivorcedOrWidowed
            && relation(&person, RelationKind::Spouse).is_some()
        {
            let all = people.facts_of(person.uid)?;
            if facts::last(&all, FactKind::MaritalStatus).is_some_and(|it| facts::is_listed(&all[it])) {
                person.set_marital_status(MaritalStatus::Married);
            }
        }
        Ok(person)
    };
    registered_in(people, &unlisted(person.clone())?, |uid| people.record(uid)?.map(unlisted).transpose())
}

/// Like [`registered`], but reads other people's records with `read`, for example as of an earlier revision.
pub(crate) fn registered_in<V: View>(
    people: &Drafts<'_, V>,
    person: &Person,
    read: impl Fn(u64) -> Step<V, Option<Person>>,
) -> Step<V, Option<u64>> {
    let spouse = relation(person, RelationKind::Spouse);
    if let Some(link) = spouse.filter(|spouse| is_link(spouse)) {
        return Ok(Some(link.person_uid));
    }
    if !people.has_current_rules() || person.marital_status() != MaritalStatus::Married {
        return Ok(None);
    }
    for uid in candidates(people, person, spouse)? {
        let Some(other) = read(uid)? else { continue };
        if uid != person.uid
            && spouse.is_none_or(|spouse| names(spouse, &other))
            && confirms_marriage(&other, person)
        {
            return Ok(Some(uid));
        }
    }
    Ok(None)
}

/// Whether a spouse stated by a document is this person.
pub(crate) fn names(stated: &RelatedPerson, person: &Person) -> bool {
    use MatchStrength::{Canonical, Exact, Variant};
    if !stated.personal_id.is_empty() {
        return person.has_personal_id(&stated.personal_id);
    }
    if !stated.old_id_number.is_empty() {
        return person.old_id_numbers.contains(&stated.old_id_number);
    }
    matches!(matching::strength(&stated.name, &person.full_name()), Exact | Canonical | Variant)
}

/// The record that a link or a stated personal id leads to, after any merges.
pub(crate) fn record_of<V: View>(people: &Drafts<'_, V>, spouse: &RelatedPerson) -> Step<V, Option<Person>> {
    if is_link(spouse) {
        return people.record(resolve_merges(people.view, spouse.person_uid)?);
    }
    if spouse.personal_id.is_empty() {
        return Ok(None);
    }
    let holder = people.view.personal_id(&spouse.personal_id).map_err(Stop::View)?;
    holder.map_or(Ok(None), |holder| people.record(holder.person_uid))
}

/// Whether nothing contradicts a request that calls two drafted people a couple, although their records do not lead to each other.
pub(crate) fn may_be_couple<V: View>(people: &Drafts<'_, V>, one: u64, other: u64) -> Step<V, bool> {
    let (one, other) = (people.get(one), people.get(other));
    let allows = |person: &Person, spouse: &Person| {
        let stated = relation(person, RelationKind::Spouse);
        person.marital_status() == MaritalStatus::Married
            && !person.is_dead()
            && stated.is_none_or(|stated| !is_link(stated) && names(stated, spouse))
    };
    let fit = one.differs_in_gender(other) && allows(one, other) && allows(other, one);
    Ok(fit && registered(people, other)?.is_none_or(|spouse| spouse == one.uid))
}

/// The uids of the people who may be the spouse.
fn candidates<V: View>(
    people: &Drafts<'_, V>,
    person: &Person,
    stated: Option<&RelatedPerson>,
) -> Step<V, Vec<u64>> {
    let holders = |alias: Alias, most| people.view.holders(&alias, most);
    Ok(match stated {
        Some(stated) if !stated.personal_id.is_empty() => {
            let row = people.view.personal_id(&stated.personal_id).map_err(Stop::View)?;
            row.into_iter().map(|row| row.person_uid).collect()
        }
        Some(stated) if !stated.old_id_number.is_empty() => {
            holders(Alias::OldId(stated.old_id_number.clone()), HOLDERS).map_err(Stop::View)?
        }
        _ if person.residence_file_no.is_empty() => Vec::new(),
        _ => holders(Alias::Household(person.residence_file_no.clone()), usize::MAX).map_err(Stop::View)?,
    })
}

/// Whether the record of the candidate `other` is consistent with being married to `person`.
pub(crate) fn confirms_marriage(other: &Person, person: &Person) -> bool {
    if other.marital_status() != MaritalStatus::Married {
        return false;
    }
    match relation(other, RelationKind::Spouse) {
        Some(link) if is_link(link) => link.person_uid == person.uid,
        Some(stated) => names(stated, person),
        // If neither record states a spouse, there is no evidence that they are a couple.
        None => relation(person, RelationKind::Spouse).is_some(),
    }
}
