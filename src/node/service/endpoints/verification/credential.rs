//! VerifyCredential, which checks whether a document is in force and whether the caller's claims about its holder are true.

use dancu_domain::card::{self, Card};
use dancu_domain::command::Alias;
use dancu_domain::date::surely_before;
use dancu_domain::outcome::{self, Caveats};
use dancu_domain::policy::Permissions;
use dancu_domain::{credential, validate};
use dancu_messages::{Message, api};
use dancu_proto::error::{localizable, reject};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AttributeVerdict, Caveat, Claim, Credential, CredentialKey, CredentialType, CredentialVerdict,
    ErrorReason, Operation, PartialDate, Rejection, Verdict, VerifyCredentialRequest,
    VerifyCredentialResponse,
};
use tonic::Status;

use super::card::{keys as card_keys, misfit, replaced_by_qr, skipped, wrong_date};
use super::claims::{self, Comparison};
use super::disclosure;
use crate::service::budget::FailedAttempts;
use crate::service::endpoints::credentials::as_far_as_known;
use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, ResolvedPerson};
use crate::service::status;

/// A recorded document that the presented one may be, and the verdict if it is.
struct Candidate {
    holder: ResolvedPerson,
    document: Credential,
    verdict: CredentialVerdict,
}

/// Verifies a credential. An unknown credential yields the verdict UNKNOWN, not an error.
pub async fn verify(
    call: &Lookup,
    request: &mut VerifyCredentialRequest,
) -> Result<VerifyCredentialResponse, Status> {
    let (mut keys, card_claims) = presented(request)?;
    validate::holder_claims(&request.holder_claims)?;
    let on = validate::day(Some(request.on.get_or_insert_with(claims::today)), "on")?;
    claims::date_ages(&mut request.holder_claims);
    let field = if request.card_qr.is_empty() { "credential.type" } else { "card_qr" };
    let need = |permissions: &Permissions| {
        permissions.may(Operation::VerifyCredential, "")?;
        keys.iter()
            .map(|key| permissions.may_check(key.r#type, field))
            .reduce(Result::or)
            .unwrap_or(Ok(()))?;
        permissions.may_verify_some(&request.holder_claims, "holder_claims")
    };
    let view = call.read(request.options.as_ref(), need).await?;
    let permissions = view.permissions();
    keys.retain(|key| permissions.may_check(key.r#type, field).is_ok());
    request.holder_claims.splice(..0, card_claims.into_iter().filter(|claim| permissions.permits(claim)));
    let found = best_candidate(call, &view, &keys, request, &on).await?;
    let is_found = |key: &CredentialKey| found.as_ref().is_none_or(|it| it.document.r#type == key.r#type);
    request.credential = keys.into_iter().find(is_found);
    let (mut response, wrong) = match found {
        Some(found) => judge(call, &view, request, found)?,
        None => {
            let is_cancelled = has_cancelled_id(call, &view, request).await?;
            (unknown(call, &view, request, is_cancelled), FailedAttempts::default())
        }
    };
    response.living_required = permissions.requires_living();
    response.guesses = claims::charge_wrong_claims(call, &view, wrong).await?;
    Ok(response)
}

/// Returns the keys that the presented document may have, and the claims in its QR code. Copies the issue date from the QR code to
/// the request.
fn presented(request: &mut VerifyCredentialRequest) -> Result<(Vec<CredentialKey>, Vec<Claim>), Status> {
    if request.card_qr.is_empty() {
        let key = status::required(request.credential.clone(), "credential")?;
        validate::credential_key(key.r#type, &key.number, "credential")?;
        // A year alone would match more than one document, and would let the caller find the date in few guesses.
        if request.issued_on.is_some() {
            validate::day(request.issued_on.as_ref(), "issued_on")?;
        }
        return Ok((vec![key], Vec::new()));
    }
    if request.credential.is_some() {
        return Err(replaced_by_qr("credential").into());
    }
    if request.issued_on.is_some() {
        return Err(replaced_by_qr("issued_on").into());
    }
    let Card { personal_id, issued_on, claims } = card::parse(&request.card_qr, "card_qr")?;
    request.issued_on = Some(issued_on);
    Ok((card_keys(&personal_id), claims))
}

/// Whether an unknown card has a canceled personal id, which Verify tells every agency that may verify a claim.
async fn has_cancelled_id(
    call: &Lookup,
    view: &AuthorizedView,
    request: &VerifyCredentialRequest,
) -> Result<bool, Status> {
    let is_card =
        |key: &&CredentialKey| card_keys(&key.number).contains(key) && !request.holder_claims.is_empty();
    let Some(card) = request.credential.as_ref().filter(is_card) else { return Ok(false) };
    let found = call.person(view, &Key::PersonalId(card.number.clone()).into(), "credential").await?;
    Ok(found.is_ok_and(|found| found.resolution.cancelled))
}

/// Looks up the documents with these keys, and returns the one whose issue date fits best.
async fn best_candidate(
    call: &Lookup,
    view: &AuthorizedView,
    keys: &[CredentialKey],
    request: &VerifyCredentialRequest,
    on: &PartialDate,
) -> Result<Option<Candidate>, Status> {
    let (issued_on, mut candidates) = (request.issued_on.as_ref(), Vec::new());
    for key in keys {
        let holder = match holder(call, view, key, request).await? {
            Ok(holder) => holder,
            Err(missing) if missing.reason() == ErrorReason::PersonNotFound => continue,
            Err(other) => return Err(view.refusal(&other)),
        };
        let document = holder.person.credential(key.r#type, &key.number).cloned();
        let document = document
            .ok_or_else(|| status::internal_bug("a credential leads to a person who does not have it"))?;
        let verdict = credential::verdict_as_presented(&holder.person, &document, issued_on, on);
        let verdict = as_far_as_known(view, &holder.person, verdict, on)?;
        candidates.push(Candidate { holder, document, verdict });
    }
    Ok(candidates
        .into_iter()
        .min_by_key(|it| misfit(it.verdict, it.document.issued_on.as_ref() == issued_on)))
}

/// Looks up the holder of a document. A birth or marriage certificate may have several, among whom the request must choose unless
/// they are a couple about whom it claims nothing.
async fn holder(
    call: &Lookup,
    view: &AuthorizedView,
    key: &CredentialKey,
    request: &VerifyCredentialRequest,
) -> Result<Result<ResolvedPerson, Rejection>, Status> {
    if let Some(holder) = &request.holder {
        validate::key(Some(holder), "holder")?;
        let not_held = || reject(ErrorReason::PersonNotFound, "holder", api::READ_PERSON_NOT_FOUND);
        let found = call.person(view, holder, "holder").await?;
        return Ok(found.and_then(|it| {
            it.person.credential(key.r#type, &key.number).is_some().then_some(it).ok_or_else(not_held)
        }));
    }
    let found = call.person(view, &Key::Credential(key.clone()).into(), "credential").await?;
    if !found.as_ref().is_err_and(|why| why.reason() == ErrorReason::AmbiguousKey) {
        return Ok(found);
    }
    let holders =
        view.visible_holders(&Alias::Credential { kind: key.r#type, number: key.number.clone() })?;
    let held: Vec<_> =
        holders.iter().filter_map(|holder| holder.credential(key.r#type, &key.number)).collect();
    let is_one = request.holder_claims.is_empty()
        && held.iter().all(|it| credential::is_same_certificate(it, held[0]));
    match holders.first().filter(|_| is_one) {
        Some(first) => view.person(&Key::PersonUid(first.uid).into(), "credential"),
        None => Ok(Err(reject(ErrorReason::AmbiguousKey, "holder", api::CREDENTIAL_SEVERAL_HOLDERS))),
    }
}

/// Returns the response for a recorded document, and the failed attempts in it.
fn judge(
    call: &Lookup,
    view: &AuthorizedView,
    request: &VerifyCredentialRequest,
    Candidate { holder, document, verdict }: Candidate,
) -> Result<(VerifyCredentialResponse, FailedAttempts), Status> {
    use CredentialVerdict::{InForce, IssueDateRequired, Replaced, Unknown};
    let ResolvedPerson { person, resolution, standing, .. } = holder;
    let wrong_date = wrong_date(view, person.uid, verdict, request.issued_on)?
        .map_err(|refused| view.refusal(&refused))?;
    if verdict == Unknown {
        return Ok((unknown(call, view, request, false), wrong_date));
    }
    let disputed = view.under_review(person.uid)?;
    let is_former = may_concern_former_owner(request, &document, verdict);
    let compared = if is_former {
        Comparison {
            verdicts: request.holder_claims.iter().map(not_compared).collect(),
            ..Comparison::default()
        }
    } else {
        claims::compare_within_budget(view, &person, &request.holder_claims, disputed)?
            .map_err(|refused| view.refusal(&refused))?
    };
    let matches = !is_former && compared.all_match() && verdict == InForce;
    let all_match = matches && disclosure::accepts(view.permissions(), standing, &resolution);
    call.access_record.set_result(if matches && !all_match {
        disclosure::NOT_LIVING
    } else {
        verdict.as_str_name()
    });
    call.access_record.set_verdicts(person.uid, &compared.verdicts);
    let has_cancelled_id = resolution.cancelled || person.cancelled_personal_ids.contains(&document.number);
    let skipped = skipped(&request.card_qr, view.permissions());
    let is_due = verdict == InForce
        && request.on.is_some_and(|on| credential::is_renewal_due(&person, &document, &on));
    let relied_on =
        outcome::fields_of_document(document.r#type()).union(outcome::field_of(request.holder.as_ref()));
    // An identity card says who somebody is, whereas a license or a certificate can be checked for its own sake.
    let asks_only_validity =
        request.holder_claims.is_empty() && !credential::carries_personal_id(document.r#type());
    let (outcome, caveats) = caveats(view, request, verdict)
        .skipped(&skipped)
        .with(Caveat::RenewalDue, is_due)
        .claims(&request.holder_claims, compared.judged(), person.birth_date, claims::today())
        .person(standing, has_cancelled_id, disputed, relied_on)
        .identity(&request.holder_claims, compared.judged(), asks_only_validity)
        .to_fields(view.permissions().requires_living());
    let Comparison { verdicts: holder_verdicts, wrong, .. } = compared;
    // The presented document may not be the recorded one, whose expiry date would hint at its issue date.
    let shown =
        if matches!(verdict, Replaced | IssueDateRequired) { Credential::default() } else { document };
    let response = VerifyCredentialResponse {
        meta: Some(call.meta_of_read(view, person.record_revision)),
        verdict: verdict.into(),
        credential_class: shown.credential_class,
        expires_on: shown.expires_on,
        all_match,
        holder_verdicts,
        resolution: Some(disclosure::resolution(resolution, all_match || caveats.is_empty())),
        standing: standing.into(),
        outcome,
        caveats,
        skipped,
        ..VerifyCredentialResponse::default()
    };
    Ok((response, wrong.and(wrong_date)))
}

/// Whether a request asks about an earlier registration of a vehicle, or about a day before the recorded one began.
fn may_concern_former_owner(
    request: &VerifyCredentialRequest,
    document: &Credential,
    verdict: CredentialVerdict,
) -> bool {
    let is_earlier =
        request.on.zip(document.issued_on).is_some_and(|(on, issued)| surely_before(&on, &issued));
    document.r#type() == CredentialType::VehicleRegistration
        && (is_earlier || verdict == CredentialVerdict::Replaced)
}

fn not_compared(claim: &Claim) -> AttributeVerdict {
    let note = Message::from(api::CREDENTIAL_FORMER_OWNER_NOT_COMPARED);
    AttributeVerdict {
        attribute: claim.attribute,
        verdict: Verdict::NotAvailable.into(),
        note: note.english(),
        localizable: localizable(&note),
        ..AttributeVerdict::default()
    }
}

fn caveats(view: &AuthorizedView, request: &VerifyCredentialRequest, verdict: CredentialVerdict) -> Caveats {
    view.caveats().document(verdict).with(Caveat::OtherDate, request.on != Some(claims::today()))
}

fn unknown(
    call: &Lookup,
    view: &AuthorizedView,
    request: &VerifyCredentialRequest,
    has_cancelled_id: bool,
) -> VerifyCredentialResponse {
    let caveats = caveats(view, request, CredentialVerdict::Unknown);
    let (outcome, caveats) = caveats.with(Caveat::IdCancelled, has_cancelled_id).to_fields(false);
    call.access_record.set_result(CredentialVerdict::Unknown.as_str_name());
    VerifyCredentialResponse {
        meta: Some(call.meta_of_read(view, 0)),
        verdict: CredentialVerdict::Unknown.into(),
        outcome,
        caveats,
        ..VerifyCredentialResponse::default()
    }
}
