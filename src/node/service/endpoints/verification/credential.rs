//! VerifyCredential, which checks whether a document is in force and whether the caller's claims about its holder are true.

use dancu_domain::policy::Licence;
use dancu_domain::{credential, validate};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    CredentialVerdict, ErrorReason, Operation, VerifyCredentialRequest, VerifyCredentialResponse,
};
use tonic::Status;

use super::claims;
use crate::service::lookup::Lookup;
use crate::service::status;

/// Verifies a credential. An unknown credential yields the verdict UNKNOWN, not an error.
pub async fn verify(
    call: &Lookup,
    request: VerifyCredentialRequest,
) -> Result<VerifyCredentialResponse, Status> {
    let named = status::required(request.credential, "credential")?;
    let on = validate::credential_key(named.r#type, &named.number, "credential")
        .and_then(|()| validate::holder_claims(&request.holder_claims))
        .and_then(|()| validate::day(request.on.as_ref(), "on"))?;
    let need = |licence: &Licence| {
        licence.may(Operation::VerifyCredential, "")?;
        licence.may_check(named.r#type, "credential.type")?;
        licence.may_verify_some(&request.holder_claims, "holder_claims")
    };
    let view = call.read(request.options.as_ref(), need).await?;
    let holder = match view.person(&Key::Credential(named.clone()).into(), "credential")? {
        Ok(holder) => holder,
        Err(missing) if missing.reason() == ErrorReason::PersonNotFound => {
            call.access_record.set_result(CredentialVerdict::Unknown.as_str_name());
            return Ok(VerifyCredentialResponse {
                meta: Some(call.meta_of_read(&view, 0)),
                verdict: CredentialVerdict::Unknown.into(),
                ..VerifyCredentialResponse::default()
            });
        }
        Err(other) => return Err(view.refusal(&other)),
    };
    let held = holder.person.credential(named.r#type, &named.number);
    let held =
        held.ok_or_else(|| status::internal_bug("a credential leads to a person who does not have it"))?;
    let verdict = credential::verdict(held, &on);
    let (holder_verdicts, all_match, wrong) =
        claims::compare_within_budget(&view, &holder.person, &request.holder_claims)?
            .map_err(|refused| view.refusal(&refused))?;
    call.access_record.set_result(verdict.as_str_name());
    call.access_record.set_verdicts(holder.person.uid, &holder_verdicts);
    let guesses = claims::charge_wrong_claims(call, &view, wrong).await?;
    Ok(VerifyCredentialResponse {
        meta: Some(call.meta_of_read(&view, holder.person.record_revision)),
        verdict: verdict.into(),
        credential_class: held.credential_class.clone(),
        expires_on: held.expires_on,
        all_match: all_match && verdict == CredentialVerdict::InForce,
        holder_verdicts,
        guesses,
        resolution: Some(holder.resolution),
    })
}
