//! DiscloseAccesses, which lists the agencies' reads and writes of a person's data, for disclosure to that person.
//!
//! An access can be hidden from the person for a time. A hidden access leaves no trace in the response: each page of results has
//! as many entries as if the access had never happened, and the next-page token refers to the last access shown.

use dancu_domain::protection::Redaction;
use dancu_proto::registry::{
    AccessRecord, AccessedPerson, DiscloseAccessesRequest, DiscloseAccessesResponse, DisclosedAccess,
    Operation, RequestContext,
};
use dancu_runtime::machine::now_ms;
use tonic::Status;

use super::history::{limit, limit_to, mark_undone, place, records_of, token, with_duplicates};
use super::read_log_blocking;
use super::search::Search;
use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, valid_key};
use dancu_store::audit::AuditError;
use dancu_store::audit::archive::RecordPosition;

/// The number of records to look up at a time.
const STEP: usize = 500;

/// Returns the accesses to the person on whose behalf an agency is asking.
pub async fn to_person(
    call: &Lookup,
    request: DiscloseAccessesRequest,
) -> Result<DiscloseAccessesResponse, Status> {
    let key = valid_key(request.key, "key")?;
    let (limit, after) = (limit(request.limit)?, place(&request.page)?);
    let view = call.read(None, |permissions| permissions.may(Operation::DiscloseAccesses, "")).await?;
    let uids = records_of(&view, &key)?;
    let redaction = uids.last().map_or(Ok(Redaction::default()), |uid| view.redaction(*uid))?;
    let asker = view.permissions().agency().map(|agency| agency.agency_id.clone());
    let mut subscriptions = match uids.last().filter(|_| after.is_none()) {
        Some(uid) => view.subscriptions_to(*uid, now_ms()).map_err(|error| view.failed(&error))?,
        None => Vec::new(),
    };
    // As with accesses, the agencies that deal with a person may reveal where the person lives or lived.
    subscriptions.retain(|(it, since)| {
        Some(&it.agency_id) == asker.as_ref() || !(redaction.hides_whereabouts() || redaction.seals(*since))
    });
    let search = Search::begin(call).await?;
    let uids = with_duplicates(&search, &view, uids).await?;
    let (max_bytes, now_ms) = (call.max_message_bytes() / 2, now_ms());
    let is_told = move |access: &AccessRecord| {
        may_be_disclosed(access, now_ms) && !is_veiled(access, redaction, asker.as_deref())
    };
    let found = read_log_blocking(move || {
        let mut found = disclosed(&search, &uids, after, (limit + 1, max_bytes), is_told)?;
        found.iter_mut().for_each(|access| limit_to(access, &uids));
        Ok((found, search.coverage()))
    });
    let (mut found, coverage) = found.await?;
    let is_last = found.len() <= limit;
    found.truncate(limit);
    mark_undone(call, &mut found)?;
    let last = found.last().filter(|_| !is_last).map(|access| RecordPosition {
        time_ms: access.time_ms,
        node_id: access.node_id,
        position: access.position,
    });
    let accesses = found.into_iter().map(|access| described(access, &view)).collect();
    let subscriptions = subscriptions.into_iter().map(|(subscription, _)| subscription).collect();
    let answer =
        DiscloseAccessesResponse { accesses, next_page: token(last).into(), coverage, subscriptions };
    call.sendable(answer, "limit")
}

/// Returns up to `limit` accesses after a position, skipping those that must not be disclosed.
fn disclosed(
    search: &Search,
    uids: &[u64],
    mut after: Option<RecordPosition>,
    (limit, max_bytes): (usize, usize),
    is_told: impl Fn(&AccessRecord) -> bool,
) -> Result<Vec<AccessRecord>, AuditError> {
    let mut found = Vec::new();
    while found.len() < limit {
        let places = search.index()?.of_persons(uids, after, STEP + 1)?;
        let wanted = (limit - found.len(), max_bytes);
        let is_about_them =
            |seen: &AccessedPerson| uids.contains(&seen.uid) || uids.contains(&seen.merged_from);
        let is_shown = |access: &AccessRecord| {
            is_told(access) && access.persons.iter().any(|seen| is_about_them(seen) && !is_secret(seen))
        };
        let page = search.read(&places, STEP, wanted, is_shown);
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

/// Whether a protection hides an access from the agency that asks. The offices that dealt with a person reveal where the person
/// lives or lived. An agency's own reads tell it nothing new, but the fields that its writes changed would confirm a guess.
fn is_veiled(access: &AccessRecord, redaction: Redaction, asker: Option<&str>) -> bool {
    let is_own = access.context.as_ref().map(|context| context.agency_id.as_str()) == asker;
    let is_write = access.persons.iter().any(|seen| seen.write.is_some());
    (is_write || !is_own) && (redaction.hides_whereabouts() || redaction.seals(access.revision))
}

/// True for a write that ordered, shortened or lifted a protection, whose existence is itself a secret.
fn is_secret(seen: &AccessedPerson) -> bool {
    seen.write.as_ref().is_some_and(|write| write.protection != 0)
}

/// Adds the agency's name and the procedure's purpose to an access, and removes the details that are internal to the agency.
fn described(mut access: AccessRecord, view: &AuthorizedView) -> DisclosedAccess {
    // The serial number identifies the officer.
    access.certificate.clear();
    access.via_node_id = 0;
    access.persons.retain(|seen| !is_secret(seen));
    for seen in &mut access.persons {
        seen.through_protection = false;
        // The name of a changed field reveals that the field has, or had, a value.
        if let Some(write) = &mut seen.write {
            write
                .fields
                .retain(|field| view.permissions().readable_fields().any(|it| i32::from(it) == *field));
        }
        (seen.uid, seen.merged_from) =
            (view.permissions().known(seen.uid), view.permissions().known(seen.merged_from));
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
    fn hidden_whereabouts_leave_only_the_askers_own_reads() {
        use dancu_proto::registry::{Person, Protection, ProtectionKind};
        let protections = vec![Protection { kind: ProtectionKind::Whereabouts.into(), ..Default::default() }];
        let redaction = Redaction::of(&Person { protections, ..Person::default() }, &Default::default());
        let cases = [("VNEID", false, false), ("VNEID", true, true), ("H01", false, true)];
        for (agency, is_write, is_hidden) in cases {
            let access = AccessRecord {
                context: Some(RequestContext { agency_id: agency.into(), ..Default::default() }),
                persons: vec![AccessedPerson {
                    write: is_write.then(Default::default),
                    ..Default::default()
                }],
                ..AccessRecord::default()
            };
            assert_eq!(is_veiled(&access, redaction, Some("VNEID")), is_hidden, "{agency} {is_write}");
            assert!(!is_veiled(&access, Redaction::default(), Some("VNEID")));
        }
    }

    #[test]
    fn every_write_of_a_protection_is_secret() {
        use dancu_proto::registry::{AppliedWrite, ProtectionKind};
        let kinds = [ProtectionKind::Unspecified, ProtectionKind::Whereabouts, ProtectionKind::Past];
        let secret = kinds.map(|kind| {
            let write = AppliedWrite { protection: kind.into(), ..AppliedWrite::default() };
            is_secret(&AccessedPerson { write: Some(write), ..AccessedPerson::default() })
        });
        assert_eq!(secret, [false, true, true]);
    }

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
