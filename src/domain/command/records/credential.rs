//! Issues and updates credentials (a person's cards, licenses and certificates), and changes their status.
//!
//! The status can change between VALID and SUSPENDED in both directions, and from either to REVOKED, which is final.
//!
//! The number of a revoked or expired credential can be issued again, because a replacement
//! for a lost identity card has the same number. The new credential takes the place of the old one, which stays in the history.
//! Only the issue date tells the two apart, so no write may give the new one the old one's date:
//!
//! * The new credential is marked `reissued` and stores the old issue date. An update preserves both.
//! * Validation keeps the issue date of a reissued credential later than the old one.
//! * The issue date of a revoked credential cannot change.
//!
//! A suspended credential keeps its number even after it has expired, and its suspension cannot end before it began.
//!
//! A number stays with its holder, except that of a vehicle registration, which follows the vehicle. The transfer changes both
//! records in one write. The former owner may be dead, or live outside the writer's provinces: whoever revoked the registration
//! has released the number. The new registration cannot begin before the old one ended.
//!
//! An identity card is issued only under its holder's active personal id. Imports and earlier cluster versions can store one under
//! another person's id. Once that card is revoked, the owner of the id can get theirs, which does not count as a replacement.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::{
    ChangeCredential, Credential, CredentialStatus, CredentialStatusChange, CredentialType, Doubt,
    ErrorReason, PartialDate, Person, PersonKey, Rejection,
};

use crate::command::rules::{certificate, plates};
use crate::command::transaction::drafts::{Drafts, in_use};
use crate::command::view::{Alias, Step, Stop, View};
use crate::credential::{
    carries_personal_id, has_ended, is_for_citizens, is_later, is_released, is_ruled_out,
};
use crate::date;
use crate::level::has_current_rules;
use crate::validate::CREDENTIALS;

const NUMBER: &str = "issue.number";

pub(crate) fn change<V: View>(people: &mut Drafts<'_, V>, change: &ChangeCredential) -> Step<V> {
    match &change.change {
        Some(Change::Issue(credential)) => issue(people, change, credential),
        Some(Change::Update(credential)) => update(people, credential, change.key.as_ref()),
        Some(Change::Status(status)) => set_status(people, status, change.key.as_ref()),
        None => Stop::rejected(ErrorReason::FieldInvalid, "change", api::CREDENTIAL_CHANGE_REQUIRED),
    }
}

fn issue<V: View>(people: &mut Drafts<'_, V>, change: &ChangeCredential, credential: &Credential) -> Step<V> {
    let uid = people.name(change.key.as_ref(), "key", "person")?;
    if people.get(uid).is_dead() {
        return Stop::rejected(ErrorReason::PersonInactive, "key", api::PERSON_DECEASED);
    }
    let (today, level) = (today(people), people.stamp.counters.level);
    if has_current_rules(level) {
        may_hold::<V>(people.get(uid), credential)?;
        plates::check(
            people,
            &Credential { status: CredentialStatus::Valid.into(), ..credential.clone() },
            NUMBER,
        )?;
    }
    let former = if !certificate::is_shared(people, credential.r#type) {
        holder(people, credential.r#type, &credential.number)?
    } else if certificate::is_taken(people, uid, credential)? {
        return Stop::rejected(ErrorReason::IdentifierTaken, NUMBER, api::CREDENTIAL_CERTIFICATE_TAKEN);
    } else {
        people.get(uid).credential(credential.r#type, &credential.number).map(|_| uid)
    };
    let replaced = match former {
        Some(former) => take_over(people, former, uid, credential)?,
        None => None,
    };
    let person = people.edit(uid);
    if person.credentials.len() >= CREDENTIALS {
        make_space(person, &today, level);
    }
    if has_current_rules(level) && person.credentials.len() >= CREDENTIALS {
        return Stop::rejected(ErrorReason::TooLarge, "person.credentials", api::CREDENTIAL_LIST_FULL);
    }
    person.credentials.push(Credential {
        status: CredentialStatus::Valid.into(),
        reissued: replaced.is_some(),
        replaced_issued_on: replaced.and_then(|replaced| replaced.issued_on),
        ..credential.clone()
    });
    Ok(())
}

/// Checks that an identity card fits the person's id and nationality.
fn may_hold<V: View>(person: &Person, credential: &Credential) -> Step<V> {
    if carries_personal_id(credential.r#type()) && credential.number != person.personal_id {
        return Stop::rejected(ErrorReason::EventConflict, NUMBER, api::CREDENTIAL_NOT_PERSONAL_ID);
    }
    if is_ruled_out(credential.r#type(), person) {
        let is_card = is_for_citizens(credential.r#type());
        let detail =
            if is_card { api::CREDENTIAL_CITIZENS_ONLY } else { api::CREDENTIAL_CERTIFICATE_OF_CITIZEN };
        return Stop::rejected(ErrorReason::EventConflict, "issue.type", detail);
    }
    Ok(())
}

/// Removes the credential with the number of `new` from the record of `former`, and returns it if `new` replaces it. `new` is being
/// issued to `uid`.
fn take_over<V: View>(
    people: &mut Drafts<'_, V>,
    former: u64,
    uid: u64,
    new: &Credential,
) -> Step<V, Option<Credential>> {
    let taken = |field, detail| Stop::rejected(ErrorReason::IdentifierTaken, field, detail);
    if !people.has_current_rules() {
        return taken(NUMBER, api::CREDENTIAL_ALREADY_ISSUED);
    }
    let is_transfer = former != uid && new.r#type() == CredentialType::VehicleRegistration;
    let is_misfiled = former != uid && carries_personal_id(new.r#type());
    if former != uid && !is_transfer && !is_misfiled {
        return taken(NUMBER, api::CREDENTIAL_ISSUED_TO_ANOTHER);
    }
    let holder = people.record(former)?.unwrap_or_default();
    let old = holder.credential(new.r#type, &new.number).cloned().unwrap_or_default();
    let (field, detail) = if !has_ended(&old, &today(people)) {
        (NUMBER, api::CREDENTIAL_STILL_IN_USE)
    } else if old.status() == CredentialStatus::Suspended {
        (NUMBER, api::CREDENTIAL_STILL_SUSPENDED)
    } else if !is_misfiled && !is_later(new.issued_on.as_ref(), old.issued_on.as_ref()) {
        ("issue.issued_on", api::CREDENTIAL_REISSUE_DATE)
    } else if is_transfer && !new.issued_on.is_some_and(|day| had_ended_by(&old, &day)) {
        ("issue.issued_on", api::CREDENTIAL_TRANSFER_DATE)
    } else {
        people.take(former, NUMBER, "former_holder")?.credentials.retain(|held| *held != old);
        return Ok((!is_misfiled).then_some(old));
    };
    // The reason would reveal the status and the date of a document that the writer may not see.
    let is_within_reach = people.stamp.origin.permissions.may_touch(&holder, NUMBER).is_ok();
    if is_within_reach { taken(field, detail) } else { taken(NUMBER, api::CREDENTIAL_ALREADY_ISSUED) }
}

/// Whether a credential had expired before `day`, or may have been revoked by then.
fn had_ended_by(credential: &Credential, day: &PartialDate) -> bool {
    let was_revoked = credential.status() == CredentialStatus::Revoked
        && credential.status_since.is_none_or(|since| !date::surely_before(day, &since));
    was_revoked || credential.expires_on.is_some_and(|last| date::surely_before(&last, day))
}

/// Drops the oldest credential that has ended, if there is one. The history still has it.
fn make_space(person: &mut Person, today: &PartialDate, level: u32) {
    // The registry forgets a dropped number. An identity card's number will be issued again, so a card goes last.
    let is_card = |held: &Credential| has_current_rules(level) && person.has_personal_id(&held.number);
    let may_go = if has_current_rules(level) { is_released } else { has_ended };
    let ended = person.credentials.iter().enumerate().filter(|(_, held)| may_go(held, today));
    if let Some((oldest, _)) = ended.min_by_key(|(_, held)| is_card(held)) {
        person.credentials.remove(oldest);
    }
}

/// The date of the write: in Viet Nam, or in UTC in old logs.
fn today<V: View>(people: &Drafts<'_, V>) -> PartialDate {
    let counters = people.stamp.counters;
    if !has_current_rules(counters.level) {
        date::day_of(counters.time_ms)
    } else {
        date::day_in_viet_nam(counters.time_ms)
    }
}

fn update<V: View>(people: &mut Drafts<'_, V>, update: &Credential, holder: Option<&PersonKey>) -> Step<V> {
    for uid in draft_holders(people, (update.r#type, &update.number), holder, "update")? {
        in_use(people.get(people.first), "update")?;
        update_held(people, uid, update)?;
        if certificate::is_shared(people, update.r#type) && certificate::is_taken(people, uid, update)? {
            return Stop::rejected(
                ErrorReason::IdentifierTaken,
                "update.number",
                api::CREDENTIAL_CERTIFICATE_TAKEN,
            );
        }
    }
    Ok(())
}

fn update_held<V: View>(people: &mut Drafts<'_, V>, uid: u64, update: &Credential) -> Step<V> {
    let level = people.stamp.counters.level;
    let credential = held(people.edit(uid), (update.r#type, &update.number), "update")?;
    let is_revoked = credential.status() == CredentialStatus::Revoked;
    if has_current_rules(level) && is_revoked && credential.issued_on != update.issued_on {
        let detail = api::CREDENTIAL_REVOKED_ISSUE_DATE;
        return Stop::rejected(ErrorReason::EventConflict, "update.issued_on", detail);
    }
    let dates = [
        ("update.expires_on", credential.expires_on, update.expires_on),
        ("update.issued_on", credential.issued_on, update.issued_on),
    ];
    let Credential { status, status_since, reissued, replaced_issued_on, .. } = *credential;
    *credential = Credential { status, status_since, reissued, replaced_issued_on, ..update.clone() };
    let removed =
        dates.into_iter().find(|(_, was, is)| has_current_rules(level) && was.is_some() && is.is_none());
    people.doubts.extend(removed.map(|(field, ..)| (Doubt::DatesRemoved, field)));
    Ok(())
}

fn set_status<V: View>(
    people: &mut Drafts<'_, V>,
    change: &CredentialStatusChange,
    holder: Option<&PersonKey>,
) -> Step<V> {
    const FIELD: &str = "status.credential";
    people.not_in_future(change.since.as_ref(), "status.since")?;
    let (key, level) = (change.credential.clone().unwrap_or_default(), people.stamp.counters.level);
    for uid in draft_holders(people, (key.r#type, &key.number), holder, FIELD)? {
        // The documents of a deactivated person can be withdrawn, but not put back into force.
        if !has_current_rules(level) || change.status() == CredentialStatus::Valid {
            in_use(people.get(people.first), FIELD)?;
        }
        change_status::<V>(held(people.edit(uid), (key.r#type, &key.number), FIELD)?, change, level)?;
    }
    Ok(())
}

fn change_status<V: View>(
    credential: &mut Credential,
    change: &CredentialStatusChange,
    level: u32,
) -> Step<V> {
    use CredentialStatus::{Revoked, Suspended, Unspecified, Valid};
    let is_backdated =
        change.since.zip(credential.status_since).is_some_and(|(is, was)| date::surely_before(&is, &was));
    match (credential.status(), change.status()) {
        (Suspended, Valid) if has_current_rules(level) && is_backdated => {
            return Stop::rejected(
                ErrorReason::EventConflict,
                "status.since",
                api::CREDENTIAL_UNSUSPEND_DATE,
            );
        }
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

/// Drafts the holder of a credential, or both spouses who hold a marriage certificate, and returns their uids.
fn draft_holders<V: View>(
    people: &mut Drafts<'_, V>,
    (kind, number): (i32, &str),
    named: Option<&PersonKey>,
    field: &str,
) -> Step<V, Vec<u64>> {
    let uids = match certificate::is_shared(people, kind) {
        true => certificate::holders_of(people, (kind, number), named, field)?,
        false => Vec::from_iter(holder(people, kind, number)?),
    };
    // For a holder outside the writer's provinces the error is the same as for an unknown number, so that the writer
    // does not learn that the number exists.
    let first = *uids.first().ok_or_else(|| not_found(field))?;
    people.take_within_reach(first, field, "person")?.ok_or_else(|| not_found(field))?;
    for uid in &uids[1..] {
        people.take(*uid, field, "person")?;
    }
    Ok(uids)
}

/// A person's credential, for editing.
fn held<'p>(
    person: &'p mut Person,
    (kind, number): (i32, &str),
    field: &str,
) -> Result<&'p mut Credential, Rejection> {
    person.credentials.iter_mut().find(|it| it.is(kind, number)).ok_or_else(|| not_found(field))
}

fn not_found(field: &str) -> Rejection {
    reject(ErrorReason::CredentialNotFound, field, api::CREDENTIAL_NOT_FOUND)
}

fn holder<V: View>(people: &Drafts<'_, V>, kind: i32, number: &str) -> Step<V, Option<u64>> {
    let alias = Alias::Credential { kind, number: number.to_owned() };
    Ok(people.view.holders(&alias, 1).map_err(Stop::View)?.first().copied())
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::event::Event as Life;
    use dancu_proto::registry::person_key::Key;
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::write_outcome::Outcome;
    use dancu_proto::registry::{
        AccessPolicy, Address, Agency, AnnulMerge, Atomicity, ChangeEid, CredentialKey, CredentialVerdict,
        Death, EidLevel, Grounds, LegalBasis, Operation, RequestContext, UnitEdition, Write,
    };
    use dancu_proto::store::command::Op;
    use dancu_proto::store::put_policy_item::Item;
    use dancu_proto::store::reply::Reply;
    use dancu_proto::store::{Command, PutPolicyItem};
    use dancu_testkit::fixtures::{context, plain_person};
    use proptest::prelude::*;

    use super::*;
    use crate::command::tests::life_events::{event, key, merge, register, run, run_as};
    use crate::command::tests::model::Register;
    use crate::command::tests::{applied, create, patch, record, refused};
    use crate::credential::verdict_as_presented;
    use crate::date::tests::date;
    use crate::level::HIGHEST;

    const ID: &str = "001090000001";
    const CARD: (CredentialType, &str) = (CredentialType::IdentityCard, ID);
    const CAR: (CredentialType, &str) = (CredentialType::VehicleRegistration, "30A-123.45");
    const TODAY: PartialDate = PartialDate { year: 2026, month: 9, day: 21 };

    /// Lan (1), Mai (2) and Nga (3) on [`TODAY`].
    fn three(level: u32) -> Register {
        let mut r = register([plain_person("Lan", ID), plain_person("Mai", ""), plain_person("Nga", "")]);
        (r.counters.level, r.counters.time_ms) = (level, 1_790_000_000_000);
        r
    }

    /// A document that was issued on 1 March of a year.
    fn of((kind, number): (CredentialType, &str), year: u32) -> Credential {
        let issued_on = Some(date(year, 3, 1));
        Credential { r#type: kind.into(), number: number.into(), issued_on, ..Credential::default() }
    }

    fn write(uid: u64, change: Change) -> Write {
        Write { write: Some(Kind::Credential(ChangeCredential { key: key(uid), change: Some(change) })) }
    }

    fn issue(uid: u64, credential: Credential) -> Write {
        write(uid, Change::Issue(credential))
    }

    fn update(credential: Credential) -> Write {
        write(1, Change::Update(credential))
    }

    fn set((kind, number): (CredentialType, &str), status: CredentialStatus) -> Write {
        let credential = Some(CredentialKey { r#type: kind.into(), number: number.into() });
        write(
            1,
            Change::Status(CredentialStatusChange { credential, status: status.into(), since: Some(TODAY) }),
        )
    }

    fn revoke(document: (CredentialType, &str)) -> Write {
        set(document, CredentialStatus::Revoked)
    }

    /// Sets Lan's nationalities.
    fn becomes(codes: &[&str]) -> Write {
        let nationalities = codes.iter().map(|code| (*code).to_owned()).collect();
        patch(Key::PersonUid(1), &["nationalities"], Person { nationalities, ..Person::default() }, 0)
    }

    /// Revokes the registration as of 1 March of a year.
    fn release_car(year: u32) -> Write {
        let credential = Some(CredentialKey { r#type: CAR.0.into(), number: CAR.1.into() });
        let (status, since) = (CredentialStatus::Revoked.into(), Some(date(year, 3, 1)));
        write(1, Change::Status(CredentialStatusChange { credential, status, since }))
    }

    /// The verdict on Lan's card, presented with the issue date of this year.
    fn presented(r: &Register, year: Option<u32>) -> CredentialVerdict {
        let (lan, printed) = (record(r, 1), year.map(|year| date(year, 3, 1)));
        verdict_as_presented(&lan, lan.credential(CARD.0.into(), ID).unwrap(), printed.as_ref(), &TODAY)
    }

    #[test]
    fn lost_card_is_replaced_and_then_fails() {
        let mut r = three(HIGHEST);
        let level = EidLevel::EidLevel2.into();
        let open = || Kind::Eid(ChangeEid { key: key(1), level, on: Some(TODAY), ..ChangeEid::default() });
        applied(&r.write(issue(1, of(CARD, 2024))));
        applied(&r.write(revoke(CARD)));
        assert_eq!(refused(&run(&mut r, open())).0, ErrorReason::EventConflict);
        applied(&r.write(issue(1, of(CARD, 2026))));
        assert_eq!(record(&r, 1).credentials.len(), 1);
        assert_eq!(presented(&r, Some(2026)), CredentialVerdict::InForce);
        assert_eq!(presented(&r, Some(2024)), CredentialVerdict::Replaced);
        assert_eq!(presented(&r, None), CredentialVerdict::IssueDateRequired);
        applied(&run(&mut r, open()));
    }

    #[test]
    fn only_a_document_that_has_ended_is_issued_again_and_only_with_a_later_date() {
        let mut r = three(HIGHEST);
        let (in_use, too_early) =
            ((ErrorReason::IdentifierTaken, NUMBER), (ErrorReason::IdentifierTaken, "issue.issued_on"));
        let until = |day| Credential { expires_on: Some(date(2026, 9, day)), ..of(CARD, 2024) };
        applied(&r.write(issue(1, until(21))));
        let outcome = r.write(issue(1, of(CARD, 2026)));
        assert_eq!(refused(&outcome), in_use, "it is in force on its last day");
        assert!(outcome.rejection().unwrap().detail.contains("revoke it first"));
        applied(&r.write(set(CARD, CredentialStatus::Suspended)));
        assert_eq!(refused(&r.write(issue(1, of(CARD, 2026)))), in_use);
        applied(&r.write(update(until(20))));
        applied(&r.write(set(CARD, CredentialStatus::Valid)));
        for issued_on in [None, Some(date(2023, 3, 1)), Some(date(2024, 3, 1)), Some(date(2024, 0, 0))] {
            assert_eq!(refused(&r.write(issue(1, Credential { issued_on, ..of(CARD, 2024) }))), too_early);
        }
        applied(&r.write(issue(1, of(CARD, 2026))));
        assert_eq!(presented(&r, Some(2026)), CredentialVerdict::InForce);
    }

    #[test]
    fn no_update_or_import_revives_a_lost_card() {
        let mut r = three(HIGHEST);
        let forged =
            Credential { reissued: true, replaced_issued_on: Some(date(2000, 1, 1)), ..of(CARD, 2024) };
        for write in [issue(1, forged.clone()), update(forged.clone())] {
            applied(&r.write(write));
            assert_eq!(presented(&r, None), CredentialVerdict::InForce);
        }
        applied(&r.write(revoke(CARD)));
        assert_eq!(
            refused(&r.write(update(of(CARD, 2023)))),
            (ErrorReason::EventConflict, "update.issued_on")
        );
        applied(&r.write(issue(1, of(CARD, 2026))));
        for stale in [of(CARD, 2024), forged, Credential { issued_on: None, ..of(CARD, 2024) }] {
            assert_eq!(refused(&r.write(update(stale))).1, "person.credentials[0].issued_on");
        }
        // A mistyped date can still be corrected.
        applied(&r.write(update(of(CARD, 2025))));
        let mut imported = Register::default();
        imported.counters.level = HIGHEST;
        applied(&imported.write(create(Person { person_status: 0, ..record(&r, 1) })));
        for r in [&r, &imported] {
            use CredentialVerdict::{InForce, IssueDateRequired, Replaced};
            let verdicts = [Some(2025), Some(2024), None].map(|year| presented(r, year));
            assert_eq!(verdicts, [InForce, Replaced, IssueDateRequired]);
        }
    }

    #[test]
    fn vehicle_passes_to_a_buyer_an_heir_and_back() {
        let mut r = three(HIGHEST);
        let owners = |r: &Register| [1, 2, 3].map(|uid| record(r, uid).credentials.len());
        applied(&r.write(issue(1, of(CAR, 2020))));
        assert_eq!(refused(&r.write(issue(2, of(CAR, 2021)))), (ErrorReason::IdentifierTaken, NUMBER));
        applied(&r.write(release_car(2021)));
        let Some(Outcome::Written(written)) = r.write(issue(2, of(CAR, 2021))).outcome else {
            panic!("rejected")
        };
        assert_eq!((written.person_uid, written.others, owners(&r)), (2, vec![1], [0, 1, 0]));
        assert_eq!(record(&r, 1).record_revision, record(&r, 2).record_revision);
        let death = Death { person: key(2), on: Some(date(2022, 1, 1)), missing: false };
        applied(&run(&mut r, event(Life::Death(death))));
        for (uid, year, expected) in [(3, 2022, [0, 0, 1]), (1, 2023, [1, 0, 0])] {
            for outcome in r.writes(&[release_car(year), issue(uid, of(CAR, year))], Atomicity::Each) {
                applied(&outcome);
            }
            assert_eq!(owners(&r), expected);
        }
    }

    #[test]
    fn province_takes_over_a_vehicle_without_learning_about_its_former_owner() {
        let mut r = three(HIGHEST);
        let home =
            Address { unit_code: "79".into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
        applied(&r.write(create(Person { permanent_residence: Some(home), ..plain_person("Hoa", "") })));
        let policy = AccessPolicy {
            name: "vehicles".into(),
            law: "a law".into(),
            purposes: vec!["*".into()],
            legal_bases: vec![LegalBasis::Unspecified.into()],
            operations: vec![Operation::Credential.into()],
            ..AccessPolicy::default()
        };
        let (policies, provinces) = (vec![policy.name.clone()], vec!["79".into()]);
        let agency = Agency { agency_id: context().agency_id, policies, provinces, ..Agency::default() };
        for item in [Item::Policy(policy), Item::Agency(agency)] {
            r.run(Op::PutPolicy(PutPolicyItem { item: Some(item) }));
        }
        let sell = |r: &mut Register, year| {
            let op = Some(Op::Write(issue(4, of(CAR, year))));
            let command = Command { context: Some(context()), op, licensed: true, ..Command::default() };
            let Some(Reply::Write(outcome)) = r.run_as(command).reply else { panic!("not authorized") };
            outcome
        };
        applied(&r.write(issue(1, of(CAR, 2020))));
        let in_use = sell(&mut r, 2021);
        assert_eq!(refused(&in_use), (ErrorReason::IdentifierTaken, NUMBER));
        applied(&r.write(release_car(2021)));
        assert_eq!(sell(&mut r, 2019), in_use, "the rejection reveals neither status nor date");
        let Some(Outcome::Written(written)) = sell(&mut r, 2021).outcome else { panic!("rejected") };
        assert!(written.others.is_empty() && record(&r, 1).credentials.is_empty());
    }

    #[test]
    fn annulled_merge_does_not_bring_back_a_sold_vehicle() {
        let mut r = three(HIGHEST);
        applied(&r.write(create(Person { credentials: vec![of(CAR, 2020)], ..plain_person("Hoa", "") })));
        let context = RequestContext { confirmed: (1..=16).collect(), ..context() };
        let grounds = Some(Grounds { reason: "two people".into(), legal_basis: "12/2026".into() });
        let annul = event(Life::AnnulMerge(AnnulMerge { duplicate: key(4), grounds, household: None }));
        let [revoke, sell] = [release_car(2021), issue(2, of(CAR, 2021))].map(|write| write.write.unwrap());
        for write in [merge(1, 4), revoke, sell, annul] {
            applied(&run_as(&mut r, context.clone(), write));
        }
        assert_eq!([1, 2, 4].map(|uid| record(&r, uid).credentials.len()), [0, 1, 0]);
        let alias = Alias::Credential { kind: CAR.0.into(), number: CAR.1.into() };
        assert_eq!(r.holders(&alias, 9), Ok(vec![2]));
    }

    #[test]
    fn card_is_issued_only_to_the_citizen_whose_id_it_carries() {
        use CredentialType::{CitizenIdCard, Cmnd12, IdentityCard, IdentityCertificate};
        const OTHER: &str = "001090000002";
        for kind in [IdentityCard, CitizenIdCard, Cmnd12, IdentityCertificate] {
            for (uid, number) in [(1, OTHER), (2, ID)] {
                let outcome = three(HIGHEST).write(issue(uid, of((kind, number), 2024)));
                assert_eq!(refused(&outcome), (ErrorReason::EventConflict, NUMBER));
            }
        }
        applied(&three(1).write(issue(2, of(CARD, 2024))));
        let outcome = three(HIGHEST).write(issue(1, of((IdentityCertificate, ID), 2024)));
        assert_eq!(outcome.rejection().unwrap().message(), api::CREDENTIAL_CERTIFICATE_OF_CITIZEN.into());
        for nationality in ["XXA", "XXX", "FR"] {
            let mut r = three(HIGHEST);
            let nationalities = vec![nationality.to_owned()];
            applied(&r.write(create(Person { nationalities, ..plain_person("Hoa", OTHER) })));
            let outcome = r.write(issue(4, of((IdentityCard, OTHER), 2024)));
            assert_eq!(refused(&outcome), (ErrorReason::EventConflict, "issue.type"));
            applied(&r.write(issue(4, of((IdentityCertificate, OTHER), 2024))));
        }
    }

    #[test]
    fn misfiled_card_opens_no_account_and_passes_to_the_owner_of_the_id() {
        let misfiled = |level| {
            let mut r = three(level);
            let hoa = Person { credentials: vec![of(CARD, 2025)], ..plain_person("Hoa", "001090000002") };
            applied(&r.write(create(hoa)));
            r
        };
        let level = EidLevel::EidLevel1.into();
        let open = || Kind::Eid(ChangeEid { key: key(4), level, on: Some(TODAY), ..ChangeEid::default() });
        applied(&run(&mut misfiled(1), open()));
        let mut r = misfiled(HIGHEST);
        assert_eq!(refused(&run(&mut r, open())), (ErrorReason::EventConflict, "level"));
        assert_eq!(refused(&r.write(issue(1, of(CARD, 2024)))), (ErrorReason::IdentifierTaken, NUMBER));
        applied(&r.write(revoke(CARD)));
        applied(&r.write(issue(1, of(CARD, 2024))));
        assert!(record(&r, 4).credentials.is_empty());
        assert_eq!(presented(&r, None), CredentialVerdict::InForce);
        assert_eq!(presented(&r, Some(2025)), CredentialVerdict::Unknown);
    }

    #[test]
    fn only_its_own_holder_gets_a_number_again_before_it_ended() {
        let expired = Credential { expires_on: Some(date(2024, 3, 1)), ..of(CAR, 2020) };
        for ending in [release_car(2025), update(expired)] {
            let ended = || {
                let mut r = three(HIGHEST);
                applied(&r.write(issue(1, of(CAR, 2020))));
                applied(&r.write(ending.clone()));
                r
            };
            let outcome = ended().write(issue(2, of(CAR, 2024)));
            assert_eq!(outcome.rejection().unwrap().message(), api::CREDENTIAL_TRANSFER_DATE.into());
            applied(&ended().write(issue(2, of(CAR, 2025))));
            applied(&ended().write(issue(1, of(CAR, 2024))));
        }
    }

    #[test]
    fn update_removes_a_date_only_if_that_is_confirmed() {
        let dated = Credential { expires_on: Some(date(2020, 1, 1)), ..of(CAR, 2010) };
        let issued = |level| {
            let mut r = three(level);
            applied(&r.write(issue(1, dated.clone())));
            r
        };
        for undated in [of(CAR, 2010), Credential { issued_on: None, ..dated.clone() }] {
            let (mut r, removal) = (issued(HIGHEST), update(undated));
            let outcome = r.write(removal.clone());
            assert_eq!(outcome.rejection().unwrap().doubts().collect::<Vec<_>>(), [Doubt::DatesRemoved]);
            applied(&issued(1).write(removal.clone()));
            let context = RequestContext { confirmed: vec![Doubt::DatesRemoved.into()], ..context() };
            applied(&run_as(&mut r, context, removal.write.unwrap()));
        }
    }

    #[test]
    fn removing_the_nationality_revives_no_card() {
        use CredentialType::{Cmnd12, IdentityCard, IdentityCertificate};
        for (kind, first, then) in
            [(IdentityCard, "VN", "KR"), (Cmnd12, "VN", "XXA"), (IdentityCertificate, "XXX", "VN")]
        {
            let mut r = three(HIGHEST);
            for write in [becomes(&[first]), issue(1, of((kind, ID), 2024)), becomes(&[]), becomes(&[then])] {
                applied(&r.write(write));
            }
            assert_eq!(refused(&r.write(becomes(&[]))), (ErrorReason::EventConflict, "person.nationalities"));
            applied(&r.write(revoke((kind, ID))));
            applied(&r.write(becomes(&[])));
        }
    }

    #[test]
    fn suspension_outlasts_the_expiry() {
        let mut r = three(HIGHEST);
        applied(&r.write(issue(1, Credential { expires_on: Some(date(2024, 3, 1)), ..of(CAR, 2020) })));
        applied(&r.write(set(CAR, CredentialStatus::Suspended)));
        for write in
            [issue(1, of(CAR, 2026)), issue(2, of(CAR, 2026)), issue(1, of((CAR.0, "30A12345"), 2026))]
        {
            assert_eq!(refused(&r.write(write.clone())), (ErrorReason::IdentifierTaken, NUMBER));
            for status in [CredentialStatus::Valid, CredentialStatus::Revoked] {
                let mut r = r.clone();
                applied(&r.write(set(CAR, status)));
                applied(&r.write(write.clone()));
            }
        }
        for (level, left) in [(HIGHEST, 1), (1, 0)] {
            let mut lan = record(&r, 1);
            make_space(&mut lan, &TODAY, level);
            assert_eq!(lan.credentials.len(), left);
        }
    }

    #[test]
    fn suspension_does_not_end_before_it_began() {
        let lift = |level, since| {
            let mut r = three(level);
            applied(&r.write(issue(1, of(CAR, 2020))));
            applied(&r.write(set(CAR, CredentialStatus::Suspended)));
            let credential = Some(CredentialKey { r#type: CAR.0.into(), number: CAR.1.into() });
            let status = CredentialStatus::Valid.into();
            r.write(write(
                1,
                Change::Status(CredentialStatusChange { credential, status, since: Some(since) }),
            ))
        };
        for early in [date(2026, 9, 20), date(2026, 8, 0), date(2025, 0, 0)] {
            assert_eq!(refused(&lift(HIGHEST, early)), (ErrorReason::EventConflict, "status.since"));
            applied(&lift(1, early));
        }
        applied(&lift(HIGHEST, TODAY));
    }

    #[test]
    fn full_list_names_the_remedy() {
        let mut r = three(HIGHEST);
        for number in 0..CREDENTIALS {
            applied(&r.write(issue(1, of((CredentialType::Vaccination, &number.to_string()), 2024))));
        }
        let outcome = r.write(issue(1, of(CARD, 2024)));
        assert_eq!(outcome.rejection().unwrap().message(), api::CREDENTIAL_LIST_FULL.into());
        applied(&r.write(revoke((CredentialType::Vaccination, "7"))));
        applied(&r.write(issue(1, of(CARD, 2024))));
    }

    #[test]
    fn full_list_keeps_a_revoked_identity_card_longest() {
        let mut r = three(HIGHEST);
        applied(&r.write(issue(1, of(CARD, 2024))));
        for number in 1..CREDENTIALS {
            applied(&r.write(issue(1, of((CredentialType::Vaccination, &number.to_string()), 2024))));
        }
        applied(&r.write(revoke(CARD)));
        applied(&r.write(revoke((CredentialType::Vaccination, "7"))));
        applied(&r.write(issue(1, of(CAR, 2025))));
        applied(&r.write(issue(1, of(CARD, 2026))));
        assert_eq!(presented(&r, Some(2024)), CredentialVerdict::Replaced);
        assert!(record(&r, 1).credentials.iter().all(|held| held.number != "7"));
    }

    #[test]
    fn real_documents_wait_for_version_4_and_are_rejected_as_before() {
        use CredentialType::{IdentityCertificate, MedicalTest, PractisingCertificate, Vaccination};
        let credential_class = "Vắc xin phòng COVID-19 AstraZeneca, mũi 3 (nhắc lại)".to_owned();
        let format = r#"1 to 40 characters A to Z, 0 to 9, "-", "/" and ".""#;
        let cases = [
            (of((PractisingCertificate, "000123/ĐNAI-CCHN"), 2020), "number", format),
            (Credential { credential_class, ..of((Vaccination, "V1"), 2020) }, "credential_class", "20"),
            (of((MedicalTest, "XN1"), 2020), "type", "name the kind of credential"),
            (of((IdentityCertificate, ID), 2020), "type", "name the kind of credential"),
        ];
        for (credential, field, released) in cases {
            let added = create(Person { credentials: vec![credential.clone()], ..plain_person("Hoa", "") });
            for (write, at) in [(issue(1, credential), "issue"), (added, "person.credentials[0]")] {
                let mut r = three(HIGHEST);
                applied(&r.write(becomes(&["XXX"])));
                applied(&r.write(write.clone()));
                for level in 0..=1 {
                    let outcome = three(level).write(write.clone());
                    assert_eq!(refused(&outcome).1, format!("{at}.{field}"), "version {level}");
                    assert!(outcome.rejection().unwrap().message().released().contains(released));
                }
            }
        }
        for level in 0..=1 {
            let mut r = three(level);
            let named = CredentialKey { r#type: PractisingCertificate.into(), number: "Đ1".into() };
            let by_number = patch(Key::Credential(named), &["phone_numbers"], Person::default(), 0);
            assert_eq!(refused(&r.write(by_number)).1, "key.credential.number");
            applied(&r.write(issue(1, of(CARD, 2024))));
            applied(&r.write(revoke(CARD)));
            let outcome = r.write(issue(1, of(CARD, 2026)));
            assert_eq!(outcome.rejection().unwrap().message(), api::CREDENTIAL_ALREADY_ISSUED.into());
            applied(&r.write(update(of(CARD, 2023))));
        }
    }

    proptest! {
        #![proptest_config(dancu_testkit::seeds::random_cases())]

        #[test]
        fn revoked_card_never_verifies_again(steps in prop::collection::vec((0..5u8, 2015..2027u32), 1..40)) {
            let mut r = three(HIGHEST);
            applied(&r.write(issue(1, of(CARD, 2015))));
            let mut lost = Vec::new();
            for (step, year) in steps {
                r.write(match step {
                    0 => issue(1, of(CARD, year)),
                    1 => update(of(CARD, year)),
                    2 => revoke(CARD),
                    3 => set(CARD, CredentialStatus::Suspended),
                    _ => set(CARD, CredentialStatus::Valid),
                });
                let card = record(&r, 1).credentials.remove(0);
                if card.status() == CredentialStatus::Revoked {
                    lost.extend([None, card.issued_on.map(|day| day.year)]);
                }
                for year in &lost {
                    prop_assert_ne!(presented(&r, *year), CredentialVerdict::InForce);
                }
            }
        }
    }

    #[test]
    fn papers_are_issued_between_birth_and_today() {
        let mut r = register([plain_person("Lan", "")]);
        (r.counters.level, r.counters.time_ms) = (HIGHEST, 1_790_000_000_000);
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
        r.counters.level = 1;
        applied(&run(&mut r, change(Change::Issue(paper("C3", 1970)))));
        r.counters.level = HIGHEST;
        let phone = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
        applied(&r.write(patch(Key::PersonUid(1), &["phone_numbers"], phone, 0)));
        applied(&run(&mut r, change(Change::Issue(paper("C4", 2001)))));
    }
}
