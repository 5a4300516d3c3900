//! DiscloseAccesses, which lists the accesses that agencies have made to a person's data, for disclosure to that person.
//!
//! An access can be hidden from the person for a time. A hidden access leaves no trace in the response: each page of results has
//! as many entries as if the access had never happened, and the next-page token refers to the last access shown.

use dancu_proto::registry::{
    AccessRecord, DiscloseAccessesRequest, DiscloseAccessesResponse, DisclosedAccess, Operation,
    RequestContext,
};
use dancu_runtime::machine::now_ms;
use tonic::Status;

use super::history::{fetch_all_logs, limit, limit_to, place, read, records_of, token};
use super::read_log_blocking;
use crate::audit::archive::RecordPosition;
use crate::audit::{Audit, AuditError};
use crate::service::lookup::Lookup;
use crate::service::read::{LicensedView, valid_key};

/// The number of records to look up at a time.
const STEP: usize = 500;

/// Returns the accesses to the person on whose behalf an agency is asking.
pub async fn to_person(
    call: &Lookup,
    request: DiscloseAccessesRequest,
) -> Result<DiscloseAccessesResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let (limit, after) = (limit(request.limit)?, place(&request.page)?);
    let view = call.read(None, |licence| licence.may(Operation::DiscloseAccesses, "")).await?;
    let uids = records_of(&view, &key)?;
    let (audit, coverage) = fetch_all_logs(call).await?;
    let (max_bytes, now_ms) = (call.max_message_bytes() / 2, now_ms());
    let found = read_log_blocking(move || {
        let mut found = disclosed(&audit, &uids, after, (limit + 1, max_bytes), now_ms)?;
        found.iter_mut().for_each(|access| limit_to(access, &uids));
        Ok(found)
    });
    let mut found = found.await?;
    let is_last = found.len() <= limit;
    found.truncate(limit);
    let last = found.last().filter(|_| !is_last).map(|access| RecordPosition {
        time_ms: access.time_ms,
        node_id: access.node_id,
        position: access.position,
    });
    let accesses = found.into_iter().map(|access| described(access, &view)).collect();
    let answer = DiscloseAccessesResponse { accesses, next_page: token(last).into(), coverage };
    call.sendable(answer, "limit")
}

/// Returns up to `limit` accesses after a position, skipping those that must not be disclosed.
fn disclosed(
    audit: &Audit,
    uids: &[u64],
    mut after: Option<RecordPosition>,
    (limit, max_bytes): (usize, usize),
    now_ms: u64,
) -> Result<Vec<AccessRecord>, AuditError> {
    let mut found = Vec::new();
    while found.len() < limit {
        let places = audit.archive().index()?.of_persons(uids, after, STEP + 1)?;
        let wanted = (limit - found.len(), max_bytes);
        let page = read(audit, &places, STEP, wanted, |access| may_be_disclosed(access, now_ms))?;
        found.extend(page.accesses);
        match page.last {
            Some(last) => after = Some(last),
            None => break,
        }
    }
    Ok(found)
}

/// Whether an access may be disclosed to the person. Accesses by operators and auditors are not: they read no person records,
/// only the audit trail itself, so their entries could reveal a withheld access.
fn may_be_disclosed(access: &AccessRecord, now_ms: u64) -> bool {
    let is_of_agency = access.caller.is_empty() || access.caller.starts_with("agency ");
    is_of_agency && access.withheld_until_ms <= now_ms
}

/// Adds the agency's name and the procedure's purpose to an access, and removes the details that are internal to the agency.
fn described(mut access: AccessRecord, view: &LicensedView) -> DisclosedAccess {
    for seen in &mut access.persons {
        (seen.uid, seen.merged_from) =
            (view.licence().known(seen.uid), view.licence().known(seen.merged_from));
    }
    let RequestContext { agency_id, purpose, legal_basis, procedure_code, consent_id, .. } =
        access.context.take().unwrap_or_default();
    let procedure = view.procedure(&procedure_code);
    let agency_name = view.agency_name(&agency_id);
    let context = RequestContext {
        agency_id,
        purpose,
        legal_basis,
        procedure_code,
        consent_id,
        ..RequestContext::default()
    };
    DisclosedAccess {
        access: Some(AccessRecord { context: Some(context), ..access }),
        agency_name,
        procedure_purpose: procedure.map(|procedure| procedure.purpose).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn withheld_accesses_and_those_of_auditors_are_not_disclosed() {
        let access = |caller: &str, withheld_until_ms| AccessRecord {
            caller: caller.to_owned(),
            withheld_until_ms,
            ..AccessRecord::default()
        };
        let disclosed = [access("agency BANK01", 0), access("agency G01", 7), access("", 0)];
        assert!(disclosed.iter().all(|access| may_be_disclosed(access, 7)));
        let withheld = [access("agency G01", 8), access("operator hoa (auditor)", 0), access("node a", 0)];
        assert!(!withheld.iter().any(|access| may_be_disclosed(access, 7)));
    }
}
