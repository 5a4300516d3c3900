//! Consistency rules between a changed record and the rest of the registry. They apply to every kind of write.
//!
//! * A household has at most one head and at most 1,000 members. This check reads the other members' records only when a person
//!   joins the household or becomes its head.
//! * If two relatives are both registered, the link between them must be stored in both records. A parent must be born before
//!   the child.
//! * When a parent is linked to a child, a mother must not be male and a father must not be female. Correcting the parent's
//!   gender later does not remove the link.
//! * Recording a death event ends the person's marriage and locks their electronic identity account. Other writes do not have
//!   these effects, so they may mark a person as DECEASED only if the person has no spouse and no unlocked account. Likewise, a
//!   person who is added as already dead must not have an unlocked account. Only an annulment reverses these effects, so no other
//!   write may undo a recorded death.
//! * Births and deaths must not be in the future, and documents must be issued between the birth date and today.
//!   A permanent move must take effect in that period too.
//! * A nationality that is added must not be one of the codes that ISO 3166-1 leaves to its users. Removing all nationalities
//!   must not put a card back into force.
//! * A new record of a non-citizen must not have a citizen's card that is still in use, and no new record may have a vehicle that
//!   is registered under another spelling (`plates.rs`).
//!
//! `aliases.rs` ensures that each personal id and each document belongs to only one person.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dancu_messages::{Text, api};
use dancu_proto::error::{reject, text_of};
use dancu_proto::registry::{
    Credential, CredentialType, EidState, ErrorReason, FactKind, Gender, HouseholdRole, PartialDate, Person,
    PhysicalStatusKind, Rejection, RelationKind,
};
use dancu_proto::store::PersonRow;

use super::plates;
use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::transaction::links::{has_link, is_link, linked};
use crate::command::transaction::versions::has_death_in_history;
use crate::command::view::{Step, Stop, View};
use crate::credential::{has_ended, is_for_citizens, is_ruled_out, issued_after, may_be_citizen};
use crate::fields::RESIDENCE_SINCE;
use crate::policy::located;
use crate::{date, facts};

/// The maximum size of a household in a cluster version. It is large because the tenants of a boarding house share one
/// residence file.
pub(crate) fn household_limit(level: u32) -> usize {
    if level == 0 { 64 } else { 1_000 }
}

/// Checks every draft.
pub(crate) fn all<V: View>(people: &Drafts<'_, V>) -> Step<V> {
    for draft in people.drafts().values() {
        let born = draft.after.birth_date;
        if draft.before().is_none_or(|before| before.birth_date != born) {
            located(|field| people.not_in_future(born.as_ref(), field), || at(draft, "birth_date"))?;
        }
        let since = |person: &Person| person.physical_status.and_then(|status| status.since);
        if draft.before().is_none_or(|before| since(before) != since(&draft.after)) {
            let since = since(&draft.after);
            located(
                |field| people.not_in_future(since.as_ref(), field),
                || at(draft, "physical_status.since"),
            )?;
        }
        if let Some(moved) = &draft.after.permanent_residence_since
            && draft.before().is_none_or(|before| before.permanent_residence_since != Some(*moved))
        {
            move_date(people, &draft.after, moved, &at(draft, RESIDENCE_SINCE))?;
        }
        if people.has_current_rules() {
            nationalities(draft)?;
            removed_nationality(people, draft)?;
            revival(people, draft)?;
            first_documents(people, draft)?;
        }
        super::places::check_codes(people, draft)?;
        check_issue_dates(people, draft)?;
        death(draft)?;
        links(people, draft)?;
    }
    households(people)
}

/// Checks that a move took effect between the person's birth and today.
pub(crate) fn move_date<V: View>(
    people: &Drafts<'_, V>,
    person: &Person,
    since: &PartialDate,
    field: &str,
) -> Result<(), Rejection> {
    people.not_in_future(Some(since), field)?;
    if person.birth_date.is_some_and(|born| date::surely_before(since, &born)) {
        return Err(reject(ErrorReason::DateInvalid, field, api::DATE_BEFORE_BIRTH));
    }
    Ok(())
}

/// Rejects a new nationality whose code is user-assigned in ISO 3166-1, except XK, which is in common use for Kosovo. A record may
/// keep such a code from an earlier cluster version.
fn nationalities(draft: &Draft) -> Result<(), Rejection> {
    let is_meaningless = |code: &String| {
        let is_user_assigned = matches!(code.as_bytes(), b"AA" | b"ZZ" | [b'Q', b'M'..=b'Z'] | [b'X', _]);
        is_user_assigned && code != "XK" && draft.before().is_none_or(|it| !it.nationalities.contains(code))
    };
    let Some(i) = draft.after.nationalities.iter().position(is_meaningless) else { return Ok(()) };
    let field = at(draft, &format!("nationalities[{i}]"));
    Err(reject(ErrorReason::FieldInvalid, field, api::NATIONALITY_NO_COUNTRY))
}

/// Rejects a write that removes the nationalities on account of which a card counts as revoked.
fn removed_nationality<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V> {
    let Some(before) = draft.before().filter(|_| draft.after.nationalities.is_empty()) else { return Ok(()) };
    let today = date::day_in_viet_nam(people.stamp.counters.time_ms);
    if draft.after.credentials.iter().any(|it| is_ruled_out(it.r#type(), before) && !has_ended(it, &today)) {
        let detail = api::CREDENTIAL_NATIONALITY_REMOVED;
        return Stop::rejected(ErrorReason::EventConflict, &at(draft, "nationalities"), detail);
    }
    Ok(())
}

/// Checks the issue dates of new documents, or of all documents if the birth date changed.
fn check_issue_dates<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Result<(), Rejection> {
    let person = &draft.after;
    if !people.has_current_rules() {
        return Ok(());
    }
    let held = draft.before().filter(|before| before.birth_date == person.birth_date);
    let is_held = |paper: &Credential| {
        let held = held.and_then(|held| held.credential(paper.r#type, &paper.number));
        held.is_some_and(|held| held.issued_on == paper.issued_on)
    };
    for (i, paper) in person.credentials.iter().enumerate().filter(|(_, paper)| !is_held(paper)) {
        let born = issued_after(paper, person.birth_date.as_ref());
        let born = born.map_err(|detail| reject(ErrorReason::DateInvalid, "", text_of(detail)));
        let checked = people.not_in_future(paper.issued_on.as_ref(), "").and(born);
        checked
            .map_err(|why| Rejection { field: at(draft, &format!("credentials[{i}].issued_on")), ..why })?;
    }
    Ok(())
}

fn death(draft: &Draft) -> Result<(), Rejection> {
    if !draft.after.is_dead() || draft.before().is_some_and(Person::is_dead) {
        return Ok(());
    }
    let account = draft.after.eid_account.as_ref().is_some_and(|account| account.state() != EidState::Locked);
    if draft.before().is_none() {
        let detail = api::RECORD_DECEASED_ACCOUNT_UNLOCKED;
        let refused = || reject(ErrorReason::FieldInvalid, at(draft, "eid_account.state"), detail);
        return if account { Err(refused()) } else { Ok(()) };
    }
    if account || linked(&draft.after, RelationKind::Spouse).is_some() {
        let detail = api::RECORD_DEATH_NEEDS_EVENT;
        return Err(reject(ErrorReason::EventConflict, at(draft, "physical_status"), detail));
    }
    Ok(())
}

/// Rejects a write that undoes a death although the death can be annulled.
fn revival<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V> {
    let revives = draft.before().is_some_and(Person::is_dead) && !draft.after.is_dead();
    let has_consequences = |row: &Arc<PersonRow>| {
        facts::valid(&row.facts, FactKind::Death).any(|(_, death)| facts::revision(death) > 0)
            || linked(&draft.after, RelationKind::SpouseUntilDeath).is_some()
    };
    if revives
        && people.annuls.is_none()
        && (draft.row.as_ref().is_some_and(has_consequences)
            || has_death_in_history(people.view, draft.after.uid)?)
    {
        let detail = api::RECORD_REVIVAL_NEEDS_ANNULMENT;
        return Stop::rejected(ErrorReason::EventConflict, &at(draft, "physical_status"), detail);
    }
    Ok(())
}

/// Checks the documents of a new record.
fn first_documents<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V> {
    if draft.before().is_some() {
        return Ok(());
    }
    let today = date::day_in_viet_nam(people.stamp.counters.time_ms);
    for (i, document) in draft.after.credentials.iter().enumerate() {
        let field = |part| at(draft, &format!("credentials[{i}].{part}"));
        if is_for_citizens(document.r#type()) && !may_be_citizen(&draft.after) && !has_ended(document, &today)
        {
            return Stop::rejected(
                ErrorReason::EventConflict,
                &field("type"),
                api::CREDENTIAL_CARD_OF_NON_CITIZEN,
            );
        }
        if document.r#type() == CredentialType::VehicleRegistration {
            plates::check(people, document, &field("number"))?;
        }
    }
    Ok(())
}

/// Checks new links, or all links if the birth date changed.
fn links<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V> {
    let person = &draft.after;
    let known: &[_] = draft.before().map_or(&[], |before| &before.relations);
    let birth_date_changed = draft.before().is_none_or(|before| before.birth_date != person.birth_date);
    for relation in person.relations.iter().filter(|relation| is_link(relation)) {
        let is_new = !known.contains(relation);
        if !is_new && !birth_date_changed {
            continue;
        }
        // A link that an annulment restores was already checked when it was first created.
        let is_made = is_new && people.annuls.is_none();
        let other = people.record(relation.person_uid)?.unwrap_or_default();
        let back = relation.kind().backward().iter().find(|&&kind| has_link(&other, kind, person.uid));
        match (relation.kind(), back) {
            (_, None) => {
                let detail = api::RECORD_LINK_ONE_SIDED;
                return Stop::rejected(ErrorReason::EventConflict, &at(draft, "relations"), detail);
            }
            (RelationKind::Child, Some(&kind)) if is_made => parent(kind, person, &other, &draft.path)?,
            (RelationKind::Child, _) => older(person, &other, &draft.path)?,
            (kind @ (RelationKind::Father | RelationKind::Mother), _) if is_made => {
                parent(kind, &other, person, &draft.path)?;
            }
            (RelationKind::Father | RelationKind::Mother, _) => older(&other, person, &draft.path)?,
            _ => {}
        }
    }
    Ok(())
}

/// Checks that a person can be the father or mother of a child.
pub(crate) fn parent(
    kind: RelationKind,
    parent: &Person,
    child: &Person,
    field: &str,
) -> Result<(), Rejection> {
    let conflict = |detail: Text| Err(reject(ErrorReason::EventConflict, field, detail));
    match (kind, parent.gender()) {
        (RelationKind::Mother, Gender::Male) => return conflict(api::PARENT_MOTHER_GENDER),
        (RelationKind::Father, Gender::Female) => return conflict(api::PARENT_FATHER_GENDER),
        _ => {}
    }
    older(parent, child, field)
}

fn older(parent: &Person, child: &Person, field: &str) -> Result<(), Rejection> {
    match (&parent.birth_date, &child.birth_date) {
        (Some(parent), Some(child)) if date::surely_before(parent, child) => Ok(()),
        _ => {
            let detail = api::PARENT_NOT_OLDER;
            Err(reject(ErrorReason::EventConflict, field, detail))
        }
    }
}

/// Rejects a person who is dead or missing.
pub(crate) fn alive(person: &Person, field: &str) -> Result<(), Rejection> {
    use PhysicalStatusKind::{Deceased, Missing};
    match person.physical_status.map(|status| status.kind()) {
        Some(Deceased | Missing) => {
            Err(reject(ErrorReason::PersonInactive, field, api::PERSON_DECEASED_OR_MISSING))
        }
        _ => Ok(()),
    }
}

fn households<V: View>(people: &Drafts<'_, V>) -> Step<V> {
    let mut files: BTreeMap<&str, Vec<&Draft>> = BTreeMap::new();
    for draft in people.drafts().values() {
        let after = &draft.after;
        let same = |before: &Person| {
            before.residence_file_no == after.residence_file_no
                && before.household_role == after.household_role
        };
        if !after.residence_file_no.is_empty() && !draft.before().is_some_and(same) {
            files.entry(&after.residence_file_no).or_default().push(draft);
        }
    }
    for (file, entering) in files {
        household(people, file, &entering)?;
    }
    Ok(())
}

/// Checks a household that people are joining or in which their role changes.
fn household<V: View>(people: &Drafts<'_, V>, file: &str, entering: &[&Draft]) -> Step<V> {
    // Reading all members is bounded, because the rules limit the size of a household.
    let held = people.view.all_members(file).map_err(Stop::View)?;
    let mut members: BTreeSet<u64> = held.into_iter().collect();
    for (&uid, draft) in people.drafts() {
        if draft.after.residence_file_no == file {
            members.insert(uid);
        } else {
            members.remove(&uid);
        }
    }
    let field = at(entering[0], "residence_file_no");
    let joins = entering.iter().any(|draft| draft.before().is_none_or(|it| it.residence_file_no != file));
    if joins && is_elsewhere(people, file)? {
        return Stop::rejected(ErrorReason::EventConflict, &field, api::HOUSEHOLD_ELSEWHERE);
    }
    let most = household_limit(people.stamp.counters.level);
    if members.len() > most {
        let detail = api::HouseholdTooLarge { max: most };
        return Stop::rejected(ErrorReason::EventConflict, &field, detail);
    }
    let is_head = |person: &Person| person.household_role() == HouseholdRole::Head;
    if !entering.iter().any(|draft| is_head(&draft.after)) {
        return Ok(());
    }
    let mut heads = 0;
    for &uid in &members {
        heads += usize::from(match people.drafts().get(&uid) {
            Some(draft) => is_head(&draft.after),
            None => {
                let row = people.view.person(uid).map_err(Stop::View)?;
                row.is_some_and(|row| row.person.as_ref().is_some_and(is_head))
            }
        });
    }
    if heads > 1 {
        let detail = api::HOUSEHOLD_HAS_HEAD;
        return Stop::rejected(ErrorReason::EventConflict, &at(entering[0], "household_role"), detail);
    }
    Ok(())
}

/// Whether a household has members, but none whom the writer has access to, before or after the write. An annulment only
/// restores a membership.
fn is_elsewhere<V: View>(people: &Drafts<'_, V>, file: &str) -> Step<V, bool> {
    let permissions = people.stamp.origin.permissions;
    if !people.has_current_rules() || !permissions.is_limited_to_units() || people.annuls.is_some() {
        return Ok(false);
    }
    let members = super::household::members(people, file)?;
    for &uid in &members {
        let was_covered = people.drafts().contains_key(&uid) && people.had_access(uid);
        if was_covered || people.record(uid)?.is_some_and(|it| permissions.covers(&it)) {
            return Ok(false);
        }
    }
    Ok(!members.is_empty())
}

fn at(draft: &Draft, field: &str) -> String {
    [&draft.path, ".", field].concat()
}
