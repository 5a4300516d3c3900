//! The document by which a request identifies a person: the QR code of an identity card, or a key that is a document's number.

use dancu_domain::credential::{is_renewal_due, verdict_as_presented};
use dancu_domain::outcome::Caveats;
use dancu_domain::policy::{Permissions, budget};
use dancu_domain::{card, date};
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Caveat, Claim, CredentialKey, CredentialType, CredentialVerdict, ErrorReason, PartialDate, Person,
    PersonKey, Rejection, Subject, claim,
};
use dancu_runtime::machine::now_ms;
use tonic::Status;

use crate::service::budget::FailedAttempts;
use crate::service::endpoints::credentials::as_far_as_known;
use crate::service::read::AuthorizedView;

/// The keys that a card with this number may have. Its QR code does not say which type it is printed on.
pub fn keys(number: &str) -> Vec<CredentialKey> {
    let key = |kind: CredentialType| CredentialKey { r#type: kind.into(), number: number.to_owned() };
    [CredentialType::IdentityCard, CredentialType::CitizenIdCard].map(key).into()
}

/// Ranks a recorded document that the presented one may be; the lowest rank wins. REPLACED outranks a document that merely does not
/// contradict the date. Otherwise a lost card would pass as the holder's other card, if that one is recorded without an issue date.
pub fn misfit(verdict: CredentialVerdict, has_same_issue_date: bool) -> u8 {
    match verdict {
        _ if has_same_issue_date => 0,
        CredentialVerdict::Replaced => 1,
        CredentialVerdict::Unknown => 3,
        _ => 2,
    }
}

/// The failed attempt in the verdict on a recorded document, if its issue date was wrong. The inner error is `GUESS_BUDGET`.
pub fn wrong_date(
    view: &AuthorizedView,
    uid: u64,
    verdict: CredentialVerdict,
    issued_on: Option<PartialDate>,
) -> Result<Result<FailedAttempts, Rejection>, Status> {
    let mut wrong = FailedAttempts::default();
    if !matches!(verdict, CredentialVerdict::Replaced | CredentialVerdict::Unknown) {
        return Ok(Ok(wrong));
    }
    Ok(view.earlier_attempts(uid)?.map(|known| {
        // No attribute stands for an issue date, so this digest differs from those of real claims.
        let claim = Claim { value: issued_on.map(claim::Value::Date), ..Claim::default() };
        wrong.add(uid, budget::digest_of(uid, &claim), &known);
        wrong
    }))
}

/// Whether a request identifies a person by a document.
pub fn is_presented(key: Option<&PersonKey>, card_qr: &str) -> bool {
    !card_qr.is_empty() || matches!(key, Some(PersonKey { key: Some(Key::Credential(_)) }))
}

/// Adds to `caveats` what VerifyCredential would say today about that document, if the agency may ask. `holder` must be
/// the whole record. The inner error is `GUESS_BUDGET`.
pub fn check(
    view: &AuthorizedView,
    key: Option<&PersonKey>,
    card_qr: &str,
    holder: &Person,
    caveats: Caveats,
) -> Result<Result<(Caveats, FailedAttempts), Rejection>, Status> {
    let (mut keys, issued_on) = match (card::parse(card_qr, ""), key.and_then(|key| key.key.as_ref())) {
        (Ok(card), _) => (keys(&card.personal_id), Some(card.issued_on)),
        (_, Some(Key::Credential(key))) => (vec![key.clone()], None),
        _ => Default::default(),
    };
    keys.retain(|key| view.permissions().may_check(key.r#type, "").is_ok());
    let today = date::day_in_viet_nam(now_ms());
    let recorded = keys.iter().filter_map(|key| holder.credential(key.r#type, &key.number));
    let verdicts = recorded.map(|it| (verdict_as_presented(holder, it, issued_on.as_ref(), &today), it));
    let Some((verdict, document)) =
        verdicts.min_by_key(|(verdict, it)| misfit(*verdict, it.issued_on == issued_on))
    else {
        let verdict =
            if keys.is_empty() { CredentialVerdict::Unspecified } else { CredentialVerdict::Unknown };
        return Ok(Ok((caveats.document(verdict), FailedAttempts::default())));
    };
    let verdict = as_far_as_known(view, holder, verdict, &today)?;
    let is_due = verdict == CredentialVerdict::InForce && is_renewal_due(holder, document, &today);
    let caveats = caveats.document(verdict).with(Caveat::RenewalDue, is_due);
    Ok(wrong_date(view, holder.uid, verdict, issued_on)?.map(|wrong| (caveats, wrong)))
}

/// Sets the key of a subject that has a QR code, and puts the card's claims before the caller's. Returns the number of claims that
/// were added. `prefix` precedes the names of the subject's fields in a rejection.
///
/// # Errors
/// `FIELD_INVALID` if the subject also has a key; see [`card::parse`].
pub fn expand(subject: &mut Subject, prefix: &str) -> Result<usize, Rejection> {
    if subject.card_qr.is_empty() {
        return Ok(0);
    }
    if subject.key.is_some() {
        return Err(replaced_by_qr(&format!("{prefix}key")));
    }
    let card = card::parse(&subject.card_qr, &format!("{prefix}card_qr"))?;
    let added = card.claims.len();
    subject.key = Some(Key::PersonalId(card.personal_id).into());
    subject.claims.splice(..0, card.claims);
    Ok(added)
}

/// Removes those of the first `added` claims that the agency may not verify. If the agency may verify none of the subject's claims,
/// all remain and get NOT_PERMITTED, because a subject without claims would match trivially.
pub fn keep_permitted(subject: &mut Subject, added: usize, permissions: &Permissions) {
    if added > 0 && subject.claims.iter().any(|claim| permissions.permits(claim)) {
        let from_card: Vec<Claim> =
            subject.claims.drain(..added).filter(|claim| permissions.permits(claim)).collect();
        subject.claims.splice(..0, from_card);
    }
}

/// The attributes in a QR code, if there is one, that the agency may not verify.
pub fn skipped(card_qr: &str, permissions: &Permissions) -> Vec<i32> {
    if card_qr.is_empty() {
        return Vec::new();
    }
    let claims = card::parse(card_qr, "").into_iter().flat_map(|card| card.claims);
    claims.filter(|claim| !permissions.permits(claim)).map(|claim| claim.attribute).collect()
}

/// The rejection of a field that is set although the QR code takes its place.
pub fn replaced_by_qr(field: &str) -> Rejection {
    reject(ErrorReason::FieldInvalid, field, api::CARD_QR_REPLACES_FIELD)
}
