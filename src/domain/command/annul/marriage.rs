//! Annuls a marriage (law 52/2014/QH13 articles 10 to 12).

use dancu_messages::api;
use dancu_proto::registry::{AnnulMarriage, AnnulledKind, ErrorReason, MaritalStatus, Person, RelationKind};

use super::super::drafts::Drafts;
use super::super::links::{relation, remove};
use super::super::{Step, Stop, View, household};
use super::annulment;
use super::history::{Wedding, wedding};

const ONE: &str = "annul_marriage.one";
const OTHER: &str = "annul_marriage.other";

/// Records the annulment. The marriage may have ended since.
pub(in super::super) fn annul<V: View>(people: &mut Drafts<'_, V>, annul: &AnnulMarriage) -> Step<V> {
    let one = people.name(annul.one.as_ref(), ONE, ONE)?;
    let other = match &annul.other {
        // The spouse's record may be out of use.
        Some(key) => people.find(Some(key), OTHER, OTHER)?,
        None => 0,
    };
    if one == other {
        return Stop::rejected(ErrorReason::FieldInvalid, OTHER, api::PERSON_NAMED_TWICE);
    }
    let Some(mine) = wedding(people.view, one, other)? else {
        let detail = api::ANNUL_MARRIAGE_NOT_RECORDED;
        return Stop::rejected(ErrorReason::EventConflict, OTHER, detail);
    };
    if mine.annulled {
        return Ok(());
    }
    let theirs = if other == 0 { None } else { wedding(people.view, other, one)? };
    // If one spouse acquired the marriage through a merge, the two histories record it at different revisions. Use the later
    // revision, which is in both histories.
    let revision = theirs.as_ref().map_or(0, |theirs| theirs.revision).max(mine.revision);
    people.annuls = annulment(AnnulledKind::Marriage, revision, annul.grounds.as_ref());
    people.must_change(one);
    undo(people.edit(one), other, &mine);
    if let Some(theirs) = theirs {
        people.must_change(other);
        undo(people.edit(other), one, &theirs);
        household::part(people, one, other);
    }
    Ok(())
}

/// Restores the marital status from before the marriage, unless the person married again.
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
    }
}
