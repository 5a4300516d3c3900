//! The Consent service. A consent is a person's permission for an agency to use that person's data. The service grants,
//! withdraws, checks and lists consents. `domain::policy` decides whether a consent covers a call.

use dancu_domain::feed::Sight;
use dancu_domain::policy;
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    CheckConsentRequest, ConsentRecord, ConsentResponse, ErrorReason, GrantConsentRequest,
    ListConsentsRequest, ListConsentsResponse, Operation, RequestContext, WithdrawConsentRequest,
};
use dancu_proto::store::GrantConsent;
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_runtime::machine::now_ms;
use tonic::{Code, Status};

use crate::service::call::Call;
use crate::service::lookup::Lookup;
use crate::service::read::valid_key;
use crate::service::{status, write};

service! {
    registry::consent_server::Consent;
    call grant(GrantConsentRequest) -> ConsentResponse = grant;
    call withdraw(WithdrawConsentRequest) -> ConsentResponse = withdraw;
    read check(CheckConsentRequest) -> ConsentResponse = checked;
    read list(ListConsentsRequest) -> ListConsentsResponse = listed;
}

async fn grant(call: &Call, request: GrantConsentRequest) -> Result<ConsentResponse, Status> {
    let context = write::validated_context(call, request.context)?;
    let key = valid_key(request.key, "key")?;
    let consent = status::required(request.consent, "consent")?;
    policy::check::consent(&consent)?;
    let grant = GrantConsent { key: Some(key), consent: Some(consent) };
    change(call, context, Op::GrantConsent(grant)).await
}

async fn withdraw(call: &Call, request: WithdrawConsentRequest) -> Result<ConsentResponse, Status> {
    let context = write::validated_context(call, request.context)?;
    policy::check::consent_id(&request.consent_id, "consent_id")?;
    change(call, context, Op::WithdrawConsent(request.consent_id)).await
}

async fn change(call: &Call, context: RequestContext, op: Op) -> Result<ConsentResponse, Status> {
    match call.write(Some(context), op).await? {
        (Reply::Consent(consent), revision) => Ok(ConsentResponse {
            meta: Some(call.meta_of_write(revision, 0)),
            in_force: policy::in_force(&consent, now_ms()),
            consent: Some(consent),
        }),
        _ => Err(status::internal_bug("the reply to a change of a consent has the wrong kind")),
    }
}

async fn checked(call: &Lookup, request: CheckConsentRequest) -> Result<ConsentResponse, Status> {
    policy::check::consent_id(&request.consent_id, "consent_id")?;
    let view = call.read(None, |_| Ok(())).await?;
    let unknown = || {
        let unknown = reject(ErrorReason::ConsentUnknown, "consent_id", api::CONSENT_NOT_VISIBLE);
        view.refusal(&unknown)
    };
    let consent = view.consent(&request.consent_id)?.ok_or_else(unknown)?;
    let is_own = view.permissions().agency().is_some_and(|agency| agency.agency_id == consent.agency_id);
    if !is_own {
        view.permissions().may(Operation::GrantConsent, "").map_err(|_| unknown())?;
        // Returning the reason why the person is hidden would reveal that the consent exists. A disk failure reveals nothing.
        let hidden = |why: Status| if why.code() == Code::Internal { why } else { unknown() };
        view.record(consent.person_uid, "consent_id").map_err(hidden)?;
    }
    view.record_shown_person(consent.person_uid);
    let row = Sight::person(&view, consent.person_uid).map_err(|error| view.failed(&error))?;
    let applies = row.and_then(|row| row.person).is_some_and(|it| policy::keeps_consents(&it));
    let in_force = applies && policy::in_force(&consent, now_ms());
    let consent = ConsentRecord { person_uid: view.permissions().known(consent.person_uid), ..consent };
    Ok(ConsentResponse { meta: Some(call.meta_of_read(&view, 0)), consent: Some(consent), in_force })
}

async fn listed(call: &Lookup, request: ListConsentsRequest) -> Result<ListConsentsResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let view = call.read(None, |permissions| permissions.may(Operation::GrantConsent, "")).await?;
    let person = call.single_person(&view, &key, "key").await?.person;
    let mut consents = view.consents_of(person.uid)?;
    consents.iter_mut().for_each(|consent| consent.person_uid = view.permissions().known(consent.person_uid));
    let answer =
        ListConsentsResponse { meta: Some(call.meta_of_read(&view, person.record_revision)), consents };
    call.sendable(answer, "key")
}
