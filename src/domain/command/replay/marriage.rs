//! Marriages and divorces, judged by the present state of the records.

use dancu_messages::api;
use dancu_proto::registry::{
    Divorce, ErrorReason, Gender, MaritalStatus, Marriage, PartialDate, Person, RelatedPerson, RelationKind,
};

use crate::command::rules::age::check_marriage_age;
use crate::command::rules::checks;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::{link, linked, relation, remove};
use crate::command::view::{Step, Stop, View};

/// Records a marriage. The second person need not be registered.
pub(crate) fn marriage<V: View>(people: &mut Drafts<'_, V>, marriage: &Marriage) -> Step<V> {
    people.not_in_future(marriage.on.as_ref(), "marriage.on")?;
    let on = marriage.on.unwrap_or_default();
    let one = people.name(marriage.one.as_ref(), "marriage.one", "marriage.one")?;
    if let Some(stated) = &marriage.unregistered {
        return unregistered(people, one, stated, &on);
    }
    let other = people.name(marriage.other.as_ref(), "marriage.other", "marriage.other")?;
    if one == other {
        return Stop::rejected(ErrorReason::FieldInvalid, "marriage.other", api::PERSON_NAMED_TWICE);
    }
    if linked(people.get(one), RelationKind::Spouse) == Some(other) {
        return Ok(());
    }
    may_marry(people, one, &on, "marriage.one")?;
    may_marry(people, other, &on, "marriage.other")?;
    let genders = [people.get(one).gender(), people.get(other).gender()];
    if matches!(genders, [Gender::Male, Gender::Male] | [Gender::Female, Gender::Female]) {
        return Stop::rejected(ErrorReason::EventConflict, "marriage.other", api::MARRIAGE_SAME_GENDER);
    }
    for (uid, spouse) in [(one, other), (other, one)] {
        let person = people.edit(uid);
        link(person, RelationKind::Spouse, spouse);
        person.set_marital_status(MaritalStatus::Married);
    }
    Ok(())
}

/// Records a marriage to somebody who is not registered.
fn unregistered<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    stated: &RelatedPerson,
    on: &PartialDate,
) -> Step<V> {
    let stated =
        RelatedPerson { kind: RelationKind::Spouse.into(), person_uid: 0, since: None, ..stated.clone() };
    if relation(people.get(uid), RelationKind::Spouse) == Some(&stated) {
        return Ok(());
    }
    may_marry(people, uid, on, "marriage.one")?;
    let person = people.edit(uid);
    person.relations.push(stated);
    person.set_marital_status(MaritalStatus::Married);
    Ok(())
}

/// Records a divorce. The request must identify the spouse if, and only if, the two are linked.
pub(crate) fn divorce<V: View>(people: &mut Drafts<'_, V>, divorce: &Divorce) -> Step<V> {
    people.not_in_future(divorce.on.as_ref(), "divorce.on")?;
    let one = people.name(divorce.one.as_ref(), "divorce.one", "divorce.one")?;
    let Some(spouse) = relation(people.get(one), RelationKind::Spouse).map(|it| it.person_uid) else {
        return Stop::rejected(ErrorReason::EventConflict, "divorce.one", api::DIVORCE_NOT_MARRIED);
    };
    let other = match &divorce.other {
        // A spouse whose record is out of use is still a spouse.
        Some(key) => people.find(Some(key), "divorce.other", "divorce.other")?,
        None => 0,
    };
    if other != spouse {
        return Stop::rejected(ErrorReason::EventConflict, "divorce.other", api::DIVORCE_NOT_SPOUSE);
    }
    end(people, one, "divorce.other")
}

/// Ends the marriage of a drafted person, if there is one, in both records.
pub(crate) fn end<V: View>(people: &mut Drafts<'_, V>, uid: u64, field: &str) -> Step<V> {
    let Some(spouse) = relation(people.get(uid), RelationKind::Spouse).map(|it| it.person_uid) else {
        return Ok(());
    };
    mark_marriage_ended(people.edit(uid));
    if spouse != 0 {
        mark_marriage_ended(people.take(spouse, field, field)?);
    }
    Ok(())
}

fn mark_marriage_ended(person: &mut Person) {
    remove(person, RelationKind::Spouse);
    person.set_marital_status(MaritalStatus::DivorcedOrWidowed);
}

/// Checks that a person is alive and unmarried, and was not certainly too young.
fn may_marry<V: View>(people: &Drafts<'_, V>, uid: u64, on: &PartialDate, field: &str) -> Step<V> {
    let person = people.get(uid);
    checks::alive(person, field)?;
    if relation(person, RelationKind::Spouse).is_some() {
        return Stop::rejected(ErrorReason::EventConflict, field, api::MARRIAGE_HAS_SPOUSE);
    }
    Ok(check_marriage_age(person, on, field, people.stamp.counters.level)?)
}
