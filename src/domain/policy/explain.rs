//! Explains why a call would be allowed or denied. Runs the same access checks as the real call, in order, and lists their
//! results.

use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    ConsentRecord, CredentialKey, ErrorReason, ExplainRequest, ExplainResponse, ExplainStep, MatchStrength,
    Rejection, RequestContext,
};

use super::permissions::name;
use super::{Permissions, Policies, Uncovered};

/// Reports whether an agency's call would be authorized, and why. `consent` looks up a consent by its id.
pub fn explain(
    policies: &Policies,
    agency_id: &str,
    request: &ExplainRequest,
    consent: impl FnOnce(&str) -> Option<ConsentRecord>,
    now_ms: u64,
) -> ExplainResponse {
    let absent = RequestContext::default();
    let context = request.context.as_ref().unwrap_or(&absent);
    let mut explanation = Explanation::default();
    let Some(agency) = explanation.check("agency", policies.licensed(agency_id), "known and not suspended")
    else {
        return explanation.into_response();
    };
    if agency.policies.is_empty() {
        explanation.add_step("policies", false, "the agency has none");
    }
    for name in &agency.policies {
        let Some(policy) = policies.policies.get(name) else { continue };
        let what = format!("policy {name}");
        match policy.uncovered(context) {
            None => {
                explanation.add_step(&what, true, &format!("covers the call, under {}", policy.policy.law));
            }
            Some(uncovered) => explanation.add_step(&what, false, &why(uncovered, context)),
        }
    }
    let permissions = policies.permissions(agency_id, context, consent, now_ms);
    let covered = "at least one policy covers the call, and the consent holds where that is the basis";
    let Some(permissions) = explanation.check("purpose, legal basis, procedure", permissions, covered) else {
        return explanation.into_response();
    };
    explanation.check_requested_access(&permissions, request);
    if permissions.requires_living() {
        let because = "a verification fails unless the person is alive and the record is active";
        explanation.add_step("require_living", true, because);
    }
    for limit in permissions.daily_limits() {
        let because = format!("policy {} lets one officer read {} people a day", limit.policy, limit.people);
        explanation.add_step("people_per_officer_day", true, &because);
    }
    for operation in request.operations().filter(|operation| permissions.approvals.has(*operation)) {
        let because = format!(
            "{} must be proposed, and approved by a second officer",
            super::permissions::name(operation)
        );
        explanation.add_step("require_approval", true, &because);
    }
    if permissions.is_limited_to_units() {
        explanation.add_step("provinces", true, "people who live elsewhere are not found");
    }
    explanation.into_response()
}

/// Why a policy does not cover a call.
fn why(uncovered: Uncovered, context: &RequestContext) -> String {
    match uncovered {
        Uncovered::Purpose if context.purpose.is_empty() => "no purpose is stated".to_owned(),
        Uncovered::Purpose => "it does not cover this purpose".to_owned(),
        Uncovered::LegalBasis => format!("it does not cover {}", context.legal_basis().as_str_name()),
        Uncovered::Procedure if context.procedure_code.is_empty() => {
            "it needs a procedure, and none is named".to_owned()
        }
        Uncovered::Procedure => "it does not cover this procedure".to_owned(),
        Uncovered::Role => "it is for officers with another role".to_owned(),
        Uncovered::Officer => "it needs an officer's own certificate".to_owned(),
        Uncovered::Case => "it needs a case number, and none is stated".to_owned(),
    }
}

/// The results so far.
#[derive(Default)]
struct Explanation {
    steps: Vec<ExplainStep>,
    reason: ErrorReason,
}

impl Explanation {
    fn add_step(&mut self, what: &str, passes: bool, because: &str) {
        self.steps.push(ExplainStep { what: what.to_owned(), passes, because: because.to_owned() });
    }

    /// Adds a check. The first failure determines the reason.
    fn check<T>(&mut self, what: &str, checked: Result<T, Rejection>, passes: &str) -> Option<T> {
        match checked {
            Ok(found) => {
                self.add_step(what, true, passes);
                Some(found)
            }
            Err(refused) => {
                self.add_step(what, false, &refused.detail);
                if self.reason == ErrorReason::Unspecified {
                    self.reason = refused.reason();
                }
                None
            }
        }
    }

    fn check_requested_access(&mut self, permissions: &Permissions, request: &ExplainRequest) {
        const PERMITTED: &str = "permitted by a policy that covers the call";
        for field in request.read() {
            self.check(&format!("read {}", name(field)), permissions.may_read(&[field], ""), PERMITTED);
        }
        for asked in &request.verify {
            let attribute = asked.attribute();
            let what = format!("verify {}", name(attribute));
            if self.check(&what, permissions.may_verify(&[attribute], ""), PERMITTED).is_none() {
                continue;
            }
            let weakest = permissions.weakest(attribute).unwrap_or_default();
            let (wanted, what) = (asked.weakest(), format!("{what} as {}", name(asked.weakest())));
            if wanted > MatchStrength::Canonical {
                let passes = wanted <= weakest;
                let because = if passes { PERMITTED } else { "no policy accepts so weak a match" };
                self.add_step(&what, passes, because);
                if !passes && self.reason == ErrorReason::Unspecified {
                    self.reason = ErrorReason::AttributeNotPermitted;
                }
            }
        }
        for field in request.write() {
            self.check(&format!("write {}", name(field)), permissions.may_write(&[field], ""), PERMITTED);
        }
        for operation in request.operations() {
            self.check(name(operation), permissions.may(operation, ""), PERMITTED);
        }
        for kind in request.papers() {
            let key = Key::Credential(CredentialKey { r#type: kind.into(), number: String::new() });
            self.check(&format!("look up {}", name(kind)), permissions.may_name(&key.into(), ""), PERMITTED);
        }
    }

    fn into_response(self) -> ExplainResponse {
        ExplainResponse {
            meta: None,
            permitted: self.reason == ErrorReason::Unspecified,
            reason: self.reason.into(),
            steps: self.steps,
        }
    }
}
