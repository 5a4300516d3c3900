//! The Credentials and EidAccount services, which manage a person's documents (such as cards and licenses) and electronic
//! identity account. Each write becomes one Raft command. `domain::command` defines how the status of a document or an account
//! may change.

use dancu_domain::policy::Permissions;
use dancu_domain::{credential, date};
use dancu_messages::{Text, api};
use dancu_proto::error::reject;
use dancu_proto::json::word;
use dancu_proto::registry::CredentialStatus::{self, Revoked, Suspended, Valid};
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{
    ChangeCredential, ChangeEid, Consistency, CredentialStatusChange, CredentialStatusRequest,
    CredentialVerdict, EidLevel, EidState, ErrorReason, PartialDate, Person, PersonField, PersonKey,
    ReadCredentialsRequest, ReadCredentialsResponse, ReadEidRequest, ReadEidResponse, Standing,
};
use dancu_runtime::machine::now_ms;
use tonic::Status;

use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, ResolvedPerson, valid_key};
use crate::service::status;

service! {
    registry::credentials_server::Credentials;
    write issue_credential(IssueCredentialRequest) -> WriteResponse = |it| {
        let key = valid_key(it.key, "key")?;
        Ok(changed(Some(key), Change::Issue(status::required(it.credential, "credential")?)))
    };
    write update_credential(UpdateCredentialRequest) -> WriteResponse = |it| {
        Ok(changed(it.holder, Change::Update(status::required(it.credential, "credential")?)))
    };
    write suspend_credential(CredentialStatusRequest) -> WriteResponse = |it| with(Suspended, it);
    write unsuspend_credential(CredentialStatusRequest) -> WriteResponse = |it| with(Valid, it);
    write revoke_credential(CredentialStatusRequest) -> WriteResponse = |it| with(Revoked, it);
    read read_credentials(ReadCredentialsRequest) -> ReadCredentialsResponse = held;
}

fn changed(key: Option<PersonKey>, change: Change) -> Op {
    Op::Credential(ChangeCredential { key, change: Some(change) })
}

/// Builds the write that sets a credential's status.
fn with(status: CredentialStatus, request: CredentialStatusRequest) -> Result<Op, Status> {
    let credential = Some(status::required(request.credential, "credential")?);
    let since = Some(status::required(request.since, "since")?);
    Ok(changed(
        request.holder,
        Change::Status(CredentialStatusChange { credential, status: status.into(), since }),
    ))
}

service! {
    registry::eid_account_server::EidAccount;
    write set_eid_level(SetEidLevelRequest) -> WriteResponse = |it| {
        if !EidLevel::try_from(it.level).is_ok_and(|level| level != EidLevel::Unspecified) {
            return Err(status::invalid("level", api::ACCOUNT_LEVEL_REQUIRED));
        }
        let on = Some(status::required(it.on, "on")?);
        Ok(Op::Eid(ChangeEid { key: it.key, level: it.level, on, ..ChangeEid::default() }))
    };
    write lock_eid(LockEidRequest) -> WriteResponse = |it| {
        if it.reason.is_empty() {
            return Err(status::invalid("reason", api::ACCOUNT_LOCK_REASON_REQUIRED));
        }
        let state = EidState::Locked.into();
        Ok(Op::Eid(ChangeEid { key: it.key, state, lock_reason: it.reason, ..ChangeEid::default() }))
    };
    write unlock_eid(UnlockEidRequest) -> WriteResponse = |it| {
        Ok(Op::Eid(ChangeEid { key: it.key, state: EidState::Unlocked.into(), ..ChangeEid::default() }))
    };
    read read_eid(ReadEidRequest) -> ReadEidResponse = async |call, it| account(call, it, false).await;
    read use_eid(ReadEidRequest) -> ReadEidResponse = async |call, it| account(call, it, true).await;
}

/// The credentials of a person, and whether each is in force today.
async fn held(call: &Lookup, request: ReadCredentialsRequest) -> Result<ReadCredentialsResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let need = |permissions: &Permissions| permissions.may_read(&[PersonField::Credentials], "");
    let view = call.read(request.options.as_ref(), need).await?;
    let ResolvedPerson { person, standing, .. } = call.single_person(&view, &key, "key").await?;
    call.access_record.set_fields(&[PersonField::Credentials]);
    let meta = Some(call.meta_of_read(&view, person.record_revision));
    // A verdict can depend on a document that the caller may not see.
    let credentials = view.permissions().visible((*person).clone()).credentials;
    let today = date::day_in_viet_nam(now_ms());
    let verdict = |document| {
        let verdict = credential::verdict_for(&person, document, &today);
        as_far_as_known(&view, &person, verdict, &today).map(i32::from)
    };
    let verdicts = credentials.iter().map(verdict).collect::<Result<_, _>>()?;
    Ok(ReadCredentialsResponse { meta, credentials, standing: standing.into(), verdicts })
}

/// Limits a verdict to what the view can know. A version of the record that was superseded by the end of the day `on` does not show
/// whether the document had been revoked by then.
pub(super) fn as_far_as_known(
    view: &AuthorizedView,
    holder: &Person,
    verdict: CredentialVerdict,
    on: &PartialDate,
) -> Result<CredentialVerdict, Status> {
    let is_outdated =
        verdict == CredentialVerdict::InForce && !view.is_latest_at(holder, date::end_in_viet_nam(on))?;
    Ok(if is_outdated { CredentialVerdict::Undetermined } else { verdict })
}

/// Reads a person's electronic identity account. With `to_use`, the account must be unlocked, the person must be alive and active,
/// and the key must not be a canceled personal id. An account is used now, so `to_use` reads the current state even for AS_OF.
async fn account(call: &Lookup, request: ReadEidRequest, to_use: bool) -> Result<ReadEidResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let need = |permissions: &Permissions| permissions.may_read(&[PersonField::EidAccount], "");
    let options = request.options.as_ref().filter(|it| !to_use || it.consistency() != Consistency::AsOf);
    let view = call.read(options, need).await?;
    let ResolvedPerson { person, standing, resolution, .. } = call.single_person(&view, &key, "key").await?;
    call.access_record.set_fields(&[PersonField::EidAccount]);
    let refuse = |reason, detail: Text| Err(view.refusal(&reject(reason, "key", detail)));
    let is_forfeited = credential::has_forfeited_eid(&person);
    let Some(account) = person.eid_account.filter(|account| account.level() != EidLevel::Unspecified) else {
        return refuse(ErrorReason::CredentialNotFound, api::ACCOUNT_NOT_FOUND);
    };
    if to_use && (account.state() == EidState::Locked || is_forfeited) {
        return refuse(ErrorReason::EidLocked, api::ACCOUNT_LOCKED);
    }
    if to_use && resolution.cancelled {
        return refuse(ErrorReason::IdCancelled, api::PERSONAL_ID_CANCELLED);
    }
    if to_use && standing != Standing::Alive {
        let detail = api::AccountHolderNotLiving { standing: word(standing) };
        return Err(view.refusal(&reject(ErrorReason::PersonInactive, "key", detail)));
    }
    let meta = Some(call.meta_of_read(&view, person.record_revision));
    Ok(ReadEidResponse { meta, account: Some(account), standing: standing.into() })
}
