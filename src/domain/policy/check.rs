//! Validates the definitions of agencies, administrative procedures (government services), access policies and consents.

use dancu_messages::{Message, Text, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    AccessPolicy, Agency, Attribute, ConsentRecord, CredentialType, ErrorReason, Feed, LegalBasis,
    LiftGuessesRequest, MatchStrength, Operation, PersonField, Procedure, Rejection, SuspendAgencyRequest,
    UnitEdition,
};

use super::documents::SENSITIVE_DOCUMENTS;
use super::officers::MAX_PEOPLE_PER_DAY;
use super::{ANY, Policies, is_sensitive, is_sensitive_attribute};
use crate::validate::{self, AGENCY_CHARS};
use crate::{text, units};

type Checked = Result<(), Rejection>;

/// The longest period of a consent: ten years.
const CONSENT_MS: u64 = 3653 * 24 * 60 * 60 * 1000;

/// The longest time for which accesses are withheld from the person: ten years.
const WITHHELD_DAYS: u32 = 3650;

/// The highest limit on an agency's open change requests.
const OPEN_REQUESTS: u32 = 1_000_000;
/// The maximum number of change feeds of one agency.
const FEEDS: usize = 16;

pub(super) fn refuse<T>(field: impl Into<String>, detail: impl Into<Message>) -> Result<T, Rejection> {
    Err(reject(ErrorReason::FieldInvalid, field, detail))
}

/// Checks that a string is printable and has `least` to `most` characters.
pub(crate) fn line(value: &str, field: &str, least: usize, most: usize) -> Checked {
    let long = text::longer_than(value, most);
    if value.chars().count() < least || long || text::check_free(value).is_err() {
        return refuse(field, api::PrintableCharactersRange { min: least, max: most });
    }
    Ok(())
}

pub(crate) fn count(field: &str, items: usize, least: usize, most: usize) -> Checked {
    if (least..=most).contains(&items) {
        Ok(())
    } else {
        refuse(field, api::ItemsRange { min: least, max: most })
    }
}

/// Checks that each enum value is known and is not UNSPECIFIED.
fn known<E: TryFrom<i32>>(numbers: &[i32], field: &str) -> Checked {
    match numbers.iter().position(|number| *number == 0 || E::try_from(*number).is_err()) {
        Some(i) => refuse(format!("{field}[{i}]"), api::UNKNOWN_VALUE),
        None => Ok(()),
    }
}

/// Validates an agency against the existing policies.
pub fn agency(agency: &Agency, policies: &Policies) -> Checked {
    line(&agency.agency_id, "agency.agency_id", 1, AGENCY_CHARS)?;
    line(&agency.name, "agency.name", 0, 200)?;
    count("agency.policies", agency.policies.len(), 0, 32)?;
    if let Some(i) = agency.policies.iter().position(|name| !policies.has_policy(name)) {
        return refuse(format!("agency.policies[{i}]"), api::POLICY_NOT_FOUND);
    }
    if agency.guesses_per_person > 1000 {
        return refuse("agency.guesses_per_person", api::AtMost { max: 1000 });
    }
    count("agency.gateways", agency.gateways.len(), 0, 32)?;
    for (i, gateway) in agency.gateways.iter().enumerate() {
        line(gateway, &format!("agency.gateways[{i}]"), 1, AGENCY_CHARS)?;
    }
    if agency.open_requests > OPEN_REQUESTS {
        return refuse("agency.open_requests", api::AtMost { max: OPEN_REQUESTS });
    }
    count("agency.communes", agency.communes.len(), 0, 200)?;
    if let Some(i) = agency.communes.iter().position(|code| policies.map().commune(code).is_none()) {
        return refuse(format!("agency.communes[{i}]"), api::COMMUNE_CODE_FORMAT);
    }
    count("agency.predecessors", agency.predecessors.len(), 0, 32)?;
    let is_other = |id: &String| *id != agency.agency_id && policies.agency(id).is_some();
    if let Some(i) = agency.predecessors.iter().position(|id| !is_other(id)) {
        return refuse(format!("agency.predecessors[{i}]"), api::AGENCY_PREDECESSOR);
    }
    super::issuers::check_officers(agency, policies)?;
    provinces(&agency.provinces, "agency.provinces")
}

/// Validates a list of province codes.
pub(crate) fn provinces(codes: &[String], field: &str) -> Checked {
    count(field, codes.len(), 0, 34)?;
    let is_province = |code: &String| {
        code.len() == 2 && units::find(UnitEdition::V34, code).is_some_and(|unit| unit.province_code == *code)
    };
    match codes.iter().position(|code| !is_province(code)) {
        Some(i) => refuse(format!("{field}[{i}]"), api::POLICY_PROVINCE_FORMAT),
        None => Ok(()),
    }
}

/// Validates `Person.unconfirmed_provinces`.
pub(crate) fn unconfirmed(codes: &[String], field: &str, level: u32) -> Checked {
    let is_commune = |code: &String| level >= crate::level::FACTS && units::may_be_commune(code);
    let (communes, others): (Vec<_>, Vec<_>) = codes.iter().cloned().partition(is_commune);
    count(field, communes.len(), 0, super::permissions::UNCONFIRMED_COMMUNES).and(provinces(&others, field))
}

/// Validates a change feed. Does not check its agency's permissions.
pub fn feed(feed: &Feed, policies: &Policies) -> Checked {
    name(&feed.name, "feed.name")?;
    line(&feed.agency_id, "feed.agency_id", 1, AGENCY_CHARS)?;
    line(&feed.purpose, "feed.purpose", 1, 200)?;
    if LegalBasis::try_from(feed.legal_basis).is_err() {
        return refuse("feed.legal_basis", api::UNKNOWN_VALUE);
    }
    line(&feed.procedure_code, "feed.procedure_code", 0, 20)?;
    if feed.max_subscriptions > 0 && feed.legal_basis() == LegalBasis::Consent {
        return refuse("feed.legal_basis", api::SUBSCRIPTIONS_NOT_BY_CONSENT);
    }
    count("feed.fields", feed.fields.len(), usize::from(feed.max_subscriptions == 0), 32)?;
    known::<PersonField>(&feed.fields, "feed.fields")?;
    provinces(&feed.provinces, "feed.provinces")?;
    let others =
        policies.feeds().filter(|other| other.agency_id == feed.agency_id && other.name != feed.name);
    if others.count() >= FEEDS {
        return refuse("feed.agency_id", api::FeedLimit { max: FEEDS });
    }
    Ok(())
}

/// Validates the name of a policy, a role or a feed.
pub(super) fn name(name: &str, field: &str) -> Checked {
    line(name, field, 1, 40)?;
    if name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.')) {
        return Ok(());
    }
    refuse(field, api::POLICY_NAME_FORMAT)
}

pub fn procedure(procedure: &Procedure) -> Checked {
    line(&procedure.procedure_code, "procedure.procedure_code", 1, 20)?;
    line(&procedure.purpose, "procedure.purpose", 1, 200)?;
    line(&procedure.law, "procedure.law", 1, 200)?;
    count("procedure.fields", procedure.fields.len(), 1, 32)?;
    known::<PersonField>(&procedure.fields, "procedure.fields")
}

pub fn policy(policy: &AccessPolicy) -> Checked {
    name(&policy.name, "policy.name")?;
    line(&policy.law, "policy.law", 1, 200)?;
    count("policy.purposes", policy.purposes.len(), 1, 32)?;
    for (i, purpose) in policy.purposes.iter().enumerate() {
        line(purpose, &format!("policy.purposes[{i}]"), 1, 200)?;
        if purpose.contains('*') && purpose != ANY {
            return refuse(format!("policy.purposes[{i}]"), api::POLICY_WILDCARD_NOT_ALONE);
        }
    }
    count("policy.legal_bases", policy.legal_bases.len(), 1, 7)?;
    if let Some(i) = policy.legal_bases.iter().position(|basis| LegalBasis::try_from(*basis).is_err()) {
        return refuse(format!("policy.legal_bases[{i}]"), api::UNKNOWN_VALUE);
    }
    count("policy.procedures", policy.procedures.len(), 0, 64)?;
    for (i, code) in policy.procedures.iter().enumerate() {
        line(code, &format!("policy.procedures[{i}]"), 1, 20)?;
    }
    if policy.withheld_days > WITHHELD_DAYS {
        return refuse("policy.withheld_days", api::AtMost { max: WITHHELD_DAYS });
    }
    if policy.people_per_officer_day > MAX_PEOPLE_PER_DAY {
        return refuse("policy.people_per_officer_day", api::AtMost { max: MAX_PEOPLE_PER_DAY });
    }
    known::<PersonField>(&policy.read, "policy.read")?;
    known::<PersonField>(&policy.write, "policy.write")?;
    known::<Operation>(&policy.operations, "policy.operations")?;
    if let Some(i) = policy.operations().position(|operation| operation == Operation::Annulment) {
        return refuse(format!("policy.operations[{i}]"), api::POLICY_ANNULMENT_NO_PERMISSION);
    }
    known::<Operation>(&policy.require_approval, "policy.require_approval")?;
    if let Some(i) =
        policy.require_approval().position(|operation| !super::writes::APPROVABLE.contains(&operation))
    {
        return refuse(format!("policy.require_approval[{i}]"), api::POLICY_APPROVAL_ONLY_WRITES);
    }
    count("policy.roles", policy.roles.len(), 0, 16)?;
    for (i, role) in policy.roles.iter().enumerate() {
        name(role, &format!("policy.roles[{i}]"))?;
    }
    for (i, permission) in policy.verify.iter().enumerate() {
        let field = format!("policy.verify[{i}]");
        known::<Attribute>(&[permission.attribute], &field)?;
        use MatchStrength::{Canonical, Folded, Unspecified, Variant};
        let weakest = MatchStrength::try_from(permission.weakest);
        if !matches!(weakest, Ok(Unspecified | Canonical | Variant | Folded)) {
            return refuse(format!("{field}.weakest"), api::POLICY_STRENGTH_VALUES);
        }
    }
    known::<CredentialType>(&policy.papers, "policy.papers")?;
    if policy.sensitive { Ok(()) } else { nothing_sensitive(policy) }
}

fn nothing_sensitive(policy: &AccessPolicy) -> Checked {
    const DETAIL: Text = api::POLICY_SENSITIVE_NOT_DECLARED;
    for (list, field) in [(&policy.read, "policy.read"), (&policy.write, "policy.write")] {
        let sensitive = |number: &i32| PersonField::try_from(*number).is_ok_and(is_sensitive);
        if let Some(i) = list.iter().position(sensitive) {
            return refuse(format!("{field}[{i}]"), DETAIL);
        }
    }
    if let Some(i) = policy.papers().position(|kind| SENSITIVE_DOCUMENTS.contains(&kind)) {
        return refuse(format!("policy.papers[{i}]"), DETAIL);
    }
    match policy.verify.iter().position(|permission| is_sensitive_attribute(permission.attribute())) {
        Some(i) => refuse(format!("policy.verify[{i}]"), DETAIL),
        None => Ok(()),
    }
}

pub fn suspension(request: &SuspendAgencyRequest) -> Checked {
    line(&request.agency_id, "agency_id", 1, AGENCY_CHARS)?;
    line(&request.because, "because", usize::from(request.suspended), 200)
}

/// Validates a request to reset a guess budget.
pub fn lift(request: &LiftGuessesRequest) -> Checked {
    line(&request.agency_id, "agency_id", 1, AGENCY_CHARS)?;
    line(&request.because, "because", 1, 200)?;
    match (&request.key, request.period) {
        (Some(_), Some(_)) => refuse("period", api::LIFT_PERSON_AND_PERIOD),
        (None, Some(_)) => Ok(()),
        (key, None) => validate::key(key.as_ref(), "key"),
    }
}

/// Validates the parts of a consent that can be checked without reading the registry.
pub fn consent(consent: &ConsentRecord) -> Checked {
    consent_id(&consent.consent_id, "consent.consent_id")?;
    line(&consent.agency_id, "consent.agency_id", 1, AGENCY_CHARS)?;
    count("consent.fields", consent.fields.len(), 1, 32)?;
    known::<PersonField>(&consent.fields, "consent.fields")?;
    count("consent.purposes", consent.purposes.len(), 1, 8)?;
    for (i, purpose) in consent.purposes.iter().enumerate() {
        line(purpose, &format!("consent.purposes[{i}]"), 1, 200)?;
        if purpose.contains('*') {
            return refuse(format!("consent.purposes[{i}]"), api::CONSENT_WILDCARD_PURPOSE);
        }
    }
    if consent.until_ms <= consent.from_ms || consent.until_ms - consent.from_ms > CONSENT_MS {
        return refuse("consent.until_ms", api::CONSENT_PERIOD);
    }
    Ok(())
}

pub fn consent_id(id: &str, field: &str) -> Checked {
    line(id, field, 1, 40)
}
