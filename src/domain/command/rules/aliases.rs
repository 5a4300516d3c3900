//! The secondary indexes that map identifiers to people, and the life cycle of their entries.
//!
//! Each index is keyed by one kind of identifier. The people that an identifier maps to are its *holders*.
//!
//! * A **personal id** (the national identification number) has one holder, forever. It becomes active when it is assigned, and
//!   can later be cancelled and reactivated. A new record may also list the person's former ids, which are indexed as cancelled
//!   from the start.
//! * A **CMND number** (the number of the former identity card) can have any number of holders.
//! * A **credential** (a card, license or certificate) has one holder at a time, except as in `certificate.rs`.
//! * A **household number** has up to 1,000 holders, who are the members of the household.
//! * A **name with a birth date** can have any number of holders. This index finds people who have no identifying number.
//!
//! In the code, each of these identifiers except the personal id is an [`Alias`]. A record's content determines its aliases
//! ([`aliases_of`]). When a record changes, the aliases that it no longer has are removed from the indexes, and its new ones are
//! added.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Person, PersonField, Rejection, WriteKind};
use dancu_proto::store::PersonalIdRow;

use super::certificate;
use crate::command::transaction::drafts::{Draft, Drafts};
use crate::command::view::{Alias, Effect, Step, Stop, View, aliases_of, leads_to};

const ACTIVE: &str = "person.personal_id";
const CANCELLED: &str = "person.cancelled_personal_ids";

/// If `after` no longer has the active id of `before`, adds that id to the cancelled ids. Rejects a record that drops, reorders
/// or reactivates cancelled ids.
pub(crate) fn keep_cancelled_ids(before: &Person, after: &mut Person) -> Result<(), Rejection> {
    if before.personal_id == after.personal_id
        && before.cancelled_personal_ids == after.cancelled_personal_ids
    {
        return Ok(());
    }
    let past = &before.personal_id;
    if !past.is_empty() && *past != after.personal_id && !after.cancelled_personal_ids.contains(past) {
        after.cancelled_personal_ids.push(past.clone());
    }
    let order = |person: &Person| -> Vec<String> {
        let held =
            person.cancelled_personal_ids.iter().filter(|id| before.cancelled_personal_ids.contains(id));
        held.cloned().collect()
    };
    for id in &before.cancelled_personal_ids {
        if *id == after.personal_id {
            return Err(reject(ErrorReason::IdentifierTaken, ACTIVE, api::PERSONAL_ID_CANCELLED));
        }
        if !after.cancelled_personal_ids.contains(id) {
            let detail = api::PERSONAL_ID_CANCELLED_MISSING;
            return Err(reject(ErrorReason::FieldInvalid, CANCELLED, detail));
        }
    }
    if order(after) != before.cancelled_personal_ids {
        let detail = api::PERSONAL_ID_CANCELLED_ORDER;
        return Err(reject(ErrorReason::FieldInvalid, CANCELLED, detail));
    }
    Ok(())
}

/// Returns the effects that bring the indexes in line with a draft's identifiers.
pub(crate) fn effects<V: View>(people: &Drafts<'_, V>, draft: &Draft) -> Step<V, Vec<Effect>> {
    let (uid, after, before) = (draft.after.uid, &draft.after, draft.before());
    let mut effects = Vec::new();
    if before.is_some_and(|before| before.merged_into == after.merged_into) && !changes_keys(draft) {
        return Ok(effects);
    }
    if !after.personal_id.is_empty() {
        let field = || format!("{}.personal_id", draft.path);
        effects.extend(personal_id(people, uid, &after.personal_id, false, field)?);
    }
    for number in &after.cancelled_personal_ids {
        let field = || format!("{}.cancelled_personal_ids", draft.path);
        effects.extend(personal_id(people, uid, number, true, field)?);
    }
    let had = before.map(aliases_of).unwrap_or_default();
    let mut has = aliases_of(after);
    effects.extend(had.difference(&has).map(|alias| Effect::RemoveHolder { alias: alias.clone(), uid }));
    has.retain(|alias| !had.contains(alias));
    for alias in &has {
        if matches!(alias, Alias::Credential { .. }) {
            credential(people, uid, alias, &draft.path)?;
        }
    }
    effects.extend(has.into_iter().map(|alias| Effect::AddHolder { alias, uid }));
    Ok(effects)
}

/// Whether a write changes an identifier, the household, the name or the birth date. Most change none of them.
fn changes_keys(draft: &Draft) -> bool {
    use PersonField as F;
    [
        F::PersonalId,
        F::CancelledPersonalIds,
        F::OldIdNumbers,
        F::Credentials,
        F::ResidenceFileNo,
        F::BirthName,
        F::BirthDate,
    ]
    .into_iter()
    .any(|field| draft.changed.has(field))
}

/// Returns the effect that updates the index row of a personal id, or `None` if the row is up to date.
/// [`keep_cancelled_ids`] ensures that an update does not reactivate one of the person's cancelled ids.
fn personal_id<V: View>(
    people: &Drafts<'_, V>,
    uid: u64,
    number: &str,
    cancelled: bool,
    field: impl FnOnce() -> String,
) -> Step<V, Option<Effect>> {
    let mut row = match people.view.personal_id(number).map_err(Stop::View)? {
        Some(row) if row.person_uid == uid && row.cancelled == cancelled => return Ok(None),
        Some(row) if row.person_uid == uid || is_merged_by_write(people, row.person_uid, uid) => row,
        Some(_) => {
            let detail = api::PERSONAL_ID_TAKEN;
            return Err(reject(ErrorReason::IdentifierTaken, field(), detail).into());
        }
        None => PersonalIdRow { person_uid: uid, ..PersonalIdRow::default() },
    };
    if row.person_uid != uid {
        row.earlier_uids.push(row.person_uid);
    }
    let row = PersonalIdRow { person_uid: uid, cancelled, ..row };
    Ok(Some(Effect::PutPersonalId { number: number.to_owned(), row }))
}

/// Rejects a credential that another person holds.
fn credential<V: View>(people: &Drafts<'_, V>, uid: u64, alias: &Alias, path: &str) -> Step<V> {
    if let Alias::Credential { kind, number } = alias
        && let Some(held) =
            people.get(uid).credential(*kind, number).filter(|_| certificate::is_shared(people, *kind))
    {
        // A merge and its annulment only pass a certificate on.
        let is_new = !matches!(people.kind, WriteKind::Merge | WriteKind::AnnulMerge);
        if is_new && certificate::is_taken(people, uid, held)? {
            let field = format!("{path}.credentials");
            return Stop::rejected(ErrorReason::IdentifierTaken, &field, api::CREDENTIAL_CERTIFICATE_TAKEN);
        }
        return Ok(());
    }
    let holders = people.view.holders(alias, 2).map_err(Stop::View)?;
    // A merge, its annulment and the sale of a vehicle take the credential from its holder in the same write.
    let gives_up =
        |holder: u64| people.drafts().get(&holder).is_some_and(|draft| !leads_to(alias, &draft.after));
    if holders.iter().any(|&holder| holder != uid && !gives_up(holder)) {
        let detail = api::CREDENTIAL_TAKEN;
        let field = format!("{path}.credentials");
        return Err(reject(ErrorReason::IdentifierTaken, field, detail).into());
    }
    Ok(())
}

/// Whether this write merges `from` into `into`, or annuls such a merge.
fn is_merged_by_write<V: View>(people: &Drafts<'_, V>, from: u64, into: u64) -> bool {
    let drafts = people.drafts();
    let comes_back = |draft: &Draft| {
        draft.after.merged_into == 0 && draft.before().is_some_and(|it| it.merged_into == from)
    };
    drafts.get(&from).is_some_and(|draft| draft.after.merged_into == into)
        || drafts.get(&into).is_some_and(|draft| comes_back(draft))
}
