//! Interprets the filters of `dancu audit find`. A node compares them literally, so a mistyped filter would look like a search that
//! found nothing.

use dancu_methods::Method;
use dancu_proto::registry::QueryAccessesRequest;
use dancu_ui::Failure;
use dancu_ui::audit::Names;
use dancu_ui::language::localize;

use crate::m;

/// The method in the record of a rejected TLS handshake.
const HANDSHAKE: &str = "handshake";

/// The methods that an audit record can have.
fn methods() -> Vec<String> {
    let own = Method::ALL.iter().filter(|method| method.service().starts_with("dancu."));
    [HANDSHAKE].into_iter().chain(own.map(|method| method.name())).map(str::to_owned).collect()
}

/// The recorded name of a method. `typed` may omit the service, include the package, and differ in case. It is empty if there is
/// no filter.
pub(super) fn method(typed: &str) -> Result<String, Failure> {
    if typed.is_empty() {
        return Ok(String::new());
    }
    let name = typed.trim().rsplit('.').next().unwrap_or_default();
    let mut found = methods();
    found.retain(|known| {
        let short = known.rsplit('/').next().unwrap_or_default();
        known.eq_ignore_ascii_case(name) || short.eq_ignore_ascii_case(name)
    });
    let message = match found.as_slice() {
        [only] => return Ok(only.clone()),
        [] => localize(m::AuditMethodUnknown { method: typed }),
        several => localize(m::AuditMethodAmbiguous { method: typed, methods: several.join(", ") }),
    };
    Err(Failure::Input(message))
}

/// The only agency whose ID differs from `typed` in nothing but case and surrounding spaces, unless `typed` is an agency's ID.
pub(super) fn respelled_agency<'a>(typed: &str, names: &'a Names) -> Option<&'a str> {
    let ids = names.agencies().map(|(id, _)| id);
    let mut alike = ids.filter(|id| id.eq_ignore_ascii_case(typed.trim()));
    match (alike.next(), alike.next()) {
        (Some(id), None) if id != typed => Some(id),
        _ => None,
    }
}

/// Says which filters may be the reason for an empty result. `names` is `None` if the agencies could not be read.
pub(super) fn doubts(asked: &QueryAccessesRequest, names: Option<&Names>) -> Vec<String> {
    let (agency, officer) = (asked.agency_id.as_str(), asked.officer_id.as_str());
    let mut doubts = Vec::new();
    if !agency.is_empty() && names.is_some_and(|names| names.agencies().all(|(id, _)| id != agency)) {
        doubts.push(localize(m::AuditAgencyUnknown { agency }));
    }
    if asked.until_ms != 0 && asked.from_ms >= asked.until_ms {
        doubts.push(localize(m::AUDIT_PERIOD_EMPTY));
    }
    // The registry has no list of officers, and a staff ID can look like a name.
    if !officer.is_empty() {
        doubts.push(localize(m::AuditOfficerUnmatched { officer }));
    }
    doubts
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{Agency, ReadPoliciesResponse};

    use super::*;

    #[test]
    fn method_is_completed_or_rejected() {
        for typed in ["Verify", "verify", "verification/verify", "/dancu.registry.v1.Verification/Verify"] {
            assert_eq!(method(typed).ok().as_deref(), Some("Verification/Verify"), "{typed}");
        }
        for known in methods().into_iter().chain([String::new()]) {
            assert_eq!(method(&known).ok(), Some(known));
        }
        for typed in ["PopulationRegistry/UpdatePersn", "Audit/Verify", "Verification", " "] {
            assert!(matches!(method(typed), Err(Failure::Input(_))), "{typed}");
        }
    }

    #[test]
    fn empty_result_questions_a_reversed_period() {
        let doubted = |(from_ms, until_ms)| {
            !doubts(&QueryAccessesRequest { from_ms, until_ms, ..QueryAccessesRequest::default() }, None)
                .is_empty()
        };
        assert_eq!([(9, 5), (5, 5), (5, 9), (5, 0)].map(doubted), [true, true, false, false]);
    }

    #[test]
    fn empty_result_questions_the_agency_and_the_officer() {
        let agency = |id: &str| Agency { agency_id: id.into(), ..Agency::default() };
        let agencies = ["G01", "AB", "Ab"].map(agency).to_vec();
        let names = Names::of(&ReadPoliciesResponse { agencies, ..ReadPoliciesResponse::default() });
        let respelled = ["g01", "G01 ", "G01", "ab", "G02"].map(|typed| respelled_agency(typed, &names));
        assert_eq!(respelled, [Some("G01"), Some("G01"), None, None, None]);

        let said = |agency: &str, officer: &str| {
            let (agency_id, officer_id) = (agency.to_owned(), officer.to_owned());
            let asked = QueryAccessesRequest { agency_id, officer_id, ..QueryAccessesRequest::default() };
            doubts(&asked, Some(&names)).concat()
        };
        assert_eq!([said("", ""), said("G01", "")], ["", ""]);
        assert!(said("G02", "").contains("no agency has the ID"));
        assert!(said("G01", "777 Hoa").contains("staff ID"));
    }
}
