//! Issues and updates credentials (a person's cards, licenses and certificates), and changes their status.
//!
//! The status can change between VALID and SUSPENDED in both directions, and from either to REVOKED, which is final.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::{
    ChangeCredential, Credential, CredentialStatus, CredentialStatusChange, ErrorReason, PartialDate,
};

use super::drafts::{Drafts, in_use};
use super::{Alias, Step, Stop, View};
use crate::date;
use crate::validate::CREDENTIALS;

pub(super) fn change<V: View>(people: &mut Drafts<'_, V>, change: &ChangeCredential) -> Step<V> {
    match &change.change {
        Some(Change::Issue(credential)) => issue(people, change, credential),
        Some(Change::Update(credential)) => update(people, credential),
        Some(Change::Status(status)) => set_status(people, status),
        None => Stop::rejected(ErrorReason::FieldInvalid, "change", api::CREDENTIAL_CHANGE_REQUIRED),
    }
}

fn issue<V: View>(people: &mut Drafts<'_, V>, change: &ChangeCredential, credential: &Credential) -> Step<V> {
    let uid = people.name(change.key.as_ref(), "key", "person")?;
    if people.get(uid).is_dead() {
        return Stop::rejected(ErrorReason::PersonInactive, "key", api::PERSON_DECEASED);
    }
    if holder(people, credential.r#type, &credential.number)?.is_some() {
        let detail = api::CREDENTIAL_ALREADY_ISSUED;
        return Stop::rejected(ErrorReason::IdentifierTaken, "issue.number", detail);
    }
    let mut credential = credential.clone();
    credential.set_status(CredentialStatus::Valid);
    let today = date::day_of(people.stamp.counters.time_ms);
    let held = &mut people.edit(uid).credentials;
    if held.len() >= CREDENTIALS {
        // If the list is full, drop its oldest expired or revoked credential. The history still has it.
        let expired = |until: &PartialDate| date::surely_before(until, &today);
        let ended = |held: &Credential| {
            held.status() == CredentialStatus::Revoked || held.expires_on.as_ref().is_some_and(expired)
        };
        if let Some(oldest) = held.iter().position(ended) {
            held.remove(oldest);
        }
    }
    held.push(credential);
    Ok(())
}

fn update<V: View>(people: &mut Drafts<'_, V>, update: &Credential) -> Step<V> {
    let credential = held(people, update.r#type, &update.number, "update")?;
    let (status, status_since) = (credential.status, credential.status_since);
    *credential = Credential { status, status_since, ..update.clone() };
    Ok(())
}

fn set_status<V: View>(people: &mut Drafts<'_, V>, change: &CredentialStatusChange) -> Step<V> {
    people.not_in_future(change.since.as_ref(), "status.since")?;
    let key = change.credential.clone().unwrap_or_default();
    let credential = held(people, key.r#type, &key.number, "status.credential")?;
    use CredentialStatus::{Revoked, Suspended, Unspecified, Valid};
    match (credential.status(), change.status()) {
        (was, is) if was == is && credential.status_since == change.since => return Ok(()),
        (Unspecified | Valid, Suspended | Revoked) | (Suspended, Valid | Revoked) => {}
        _ => {
            let detail = api::CREDENTIAL_STATUS_TRANSITION;
            return Err(reject(ErrorReason::EventConflict, "status.status", detail).into());
        }
    }
    credential.status = change.status;
    credential.status_since = change.since;
    Ok(())
}

/// Drafts the holder of a credential and returns the credential for editing.
fn held<'p, V: View>(
    people: &'p mut Drafts<'_, V>,
    kind: i32,
    number: &str,
    field: &str,
) -> Step<V, &'p mut Credential> {
    let missing = || reject(ErrorReason::CredentialNotFound, field, api::CREDENTIAL_NOT_FOUND);
    let uid = holder(people, kind, number)?.ok_or_else(missing)?;
    // For a holder outside the writer's provinces the error is the same as for an unknown number, so that the writer
    // does not learn that the number exists.
    let person = people.take_within_reach(uid, field, "person")?.ok_or_else(missing)?;
    in_use(person, field)?;
    let found = person.credentials.iter_mut().find(|it| it.is(kind, number));
    Ok(found.ok_or_else(missing)?)
}

fn holder<V: View>(people: &Drafts<'_, V>, kind: i32, number: &str) -> Step<V, Option<u64>> {
    let alias = Alias::Credential { kind, number: number.to_owned() };
    Ok(people.view.holders(&alias, 1).map_err(Stop::View)?.first().copied())
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::person_key::Key;
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::{CredentialType, Person};
    use dancu_testkit::fixtures::plain_person;

    use super::super::event_tests::{key, register, run};
    use super::super::tests::{applied, create, patch, refused};
    use super::*;
    use crate::level::CHANGES;

    #[test]
    fn papers_are_issued_between_birth_and_today() {
        let mut r = register([plain_person("Lan", "")]);
        (r.counters.level, r.counters.time_ms) = (CHANGES, 1_790_000_000_000);
        let paper = |number: &str, year: u32| Credential {
            r#type: CredentialType::Passport.into(),
            number: number.into(),
            issued_on: Some(PartialDate { year, month: 0, day: 0 }),
            ..Credential::default()
        };
        let change = |change| Kind::Credential(ChangeCredential { key: key(1), change: Some(change) });
        let early = (ErrorReason::DateInvalid, "person.credentials[0].issued_on");
        for year in [1970, 2031] {
            let outcome = run(&mut r, change(Change::Issue(paper("C1", year))));
            assert_eq!(refused(&outcome), early, "{year}");
        }
        applied(&run(&mut r, change(Change::Issue(paper("C1", 1990)))));
        let outcome = run(&mut r, change(Change::Update(paper("C1", 1989))));
        assert_eq!(refused(&outcome).0, ErrorReason::DateInvalid);
        let born_with = |year| Person { credentials: vec![paper("C2", year)], ..plain_person("Mai", "") };
        assert_eq!(refused(&r.write(create(born_with(1970)))), early);
        applied(&r.write(create(born_with(1990))));
        // A changed birth date is checked against the issue dates too. Existing documents do not block other changes.
        let born = |year| Some(PartialDate { year, month: 0, day: 0 });
        let reborn = Person { birth_date: born(1995), ..Person::default() };
        let outcome = r.write(patch(Key::PersonUid(1), &["birth_date"], reborn, 0));
        assert_eq!(refused(&outcome), early);
        r.counters.level = CHANGES - 1;
        applied(&run(&mut r, change(Change::Issue(paper("C3", 1970)))));
        r.counters.level = CHANGES;
        let phone = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
        applied(&r.write(patch(Key::PersonUid(1), &["phone_numbers"], phone, 0)));
        applied(&run(&mut r, change(Change::Issue(paper("C4", 2001)))));
    }
}
