//! Annuls a marriage from before there were facts, which only the history has.

use dancu_messages::api;
use dancu_proto::registry::{AnnulMarriage, AnnulledKind, ErrorReason, MaritalStatus, Person, RelationKind};

use super::annulment;
use crate::command::rules::couple::is_stated_spouse;
use crate::command::rules::household;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::links::{is_link, linked, relation, remove};
use crate::command::transaction::versions::{Change, Wedding, begins_married, change, wedding};
use crate::command::view::{Step, Stop, View};

const ONE: &str = "annul_marriage.one";
const OTHER: &str = "annul_marriage.other";

/// Records the annulment. The marriage may have ended since.
pub(crate) fn annul<V: View>(people: &mut Drafts<'_, V>, annul: &AnnulMarriage) -> Step<V> {
    let one = people.name(annul.one.as_ref(), ONE, ONE)?;
    let other = match &annul.other {
        // The spouse's record may be out of use.
        Some(key) => people.find(Some(key), OTHER, OTHER)?,
        None => 0,
    };
    if one == other {
        return Stop::rejected(ErrorReason::FieldInvalid, OTHER, api::PERSON_NAMED_TWICE);
    }
    let Some(mine) = recorded(people, one, other)? else {
        let detail = api::ANNUL_MARRIAGE_NOT_RECORDED;
        return Stop::rejected(ErrorReason::EventConflict, OTHER, detail);
    };
    if mine.annulled {
        return Ok(());
    }
    let theirs = if other == 0 { None } else { recorded(people, other, one)? };
    // Without the wedding in the spouse's history, the annulment would change only one of the two records.
    if theirs.is_none()
        && other != 0
        && people.has_current_rules()
        && begins_married(people.view, other, one)?
    {
        return Stop::rejected(ErrorReason::EventConflict, OTHER, api::ANNUL_MARRIAGE_NOT_RECORDED);
    }
    // If one spouse acquired the marriage through a merge, the two histories record it at different revisions. Use the later
    // revision, which is in both histories.
    let revision = theirs.as_ref().map_or(0, |theirs| theirs.revision).max(mine.revision);
    people.annuls = annulment(AnnulledKind::Marriage, revision, annul.grounds.as_ref());
    people.must_change(one);
    undo(people.edit(one), other, &mine);
    if let Some(theirs) = theirs {
        people.must_change(other);
        undo(people.edit(other), one, &theirs);
        let (first, second) = (people.get(one), people.get(other));
        if !is_stated_spouse(first, second) && !is_stated_spouse(second, first) {
            household::part(people, one, other);
        }
    }
    Ok(())
}

/// The last marriage of a drafted person with a spouse. Under the current rules, this includes a marriage event that replaced the
/// spouse stated in an imported record, unless that marriage has ended: its annulment would revive the imported one.
fn recorded<V: View>(people: &Drafts<'_, V>, uid: u64, spouse: u64) -> Step<V, Option<Wedding>> {
    let found = wedding(people.view, uid, spouse)?;
    if found.is_some() || !people.has_current_rules() {
        return Ok(found);
    }
    let is_linked = |person: &Person| linked(person, RelationKind::Spouse) == Some(spouse);
    let stated = |person: &Person| relation(person, RelationKind::Spouse).filter(|it| !is_link(it)).cloned();
    let began = change(people.view, uid, |before, after| stated(before).is_some() && is_linked(after))?;
    let Some(Change { before, revision, .. }) = began else { return Ok(None) };
    let annulled = !is_linked(people.get(uid));
    if annulled {
        let ended = change(people.view, uid, |before, after| is_linked(before) && !is_linked(after))?;
        if ended.is_none_or(|ended| ended.annuls != Some(AnnulledKind::Marriage)) {
            return Ok(None);
        }
    }
    let (stated, before) = (stated(&before), before.marital_status());
    Ok(Some(Wedding { before, stated, revision, followed: false, annulled }))
}

/// Restores the marital status and the stated spouse from before the marriage, unless the person married again.
fn undo(person: &mut Person, spouse: u64, wedding: &Wedding) {
    let is_left = match relation(person, RelationKind::Spouse) {
        Some(now) if now.person_uid == spouse => {
            remove(person, RelationKind::Spouse);
            true
        }
        Some(_) => false,
        None => !wedding.followed && person.marital_status() == MaritalStatus::DivorcedOrWidowed,
    };
    if is_left {
        person.set_marital_status(wedding.before);
        person.relations.extend(wedding.stated.clone());
    }
}
