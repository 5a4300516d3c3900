//! Describes audit records in human-readable form, for the command line and the console: who accessed what, and for which
//! purpose.

use std::collections::BTreeMap;

use dancu_client::Client;
use dancu_domain::access;
use dancu_messages::api;
use dancu_methods::Method;
use dancu_proto::registry::{
    AccessRecord, AccessedPerson, DisclosedAccess, DisclosedSubscription, Operation, Procedure,
    ReadPoliciesResponse, RequestContext,
};

use super::writes;
use crate::language::{self, Text, localize, tr};
use crate::words::in_words;
use crate::{m, time};

/// The purposes of the built-in procedures, by code.
const PURPOSES: [(&str, Text); 10] = [
    ("1.000656", api::PROCEDURE_PURPOSE_DEATH),
    ("1.000894", api::PROCEDURE_PURPOSE_MARRIAGE),
    ("1.001193", api::PROCEDURE_PURPOSE_BIRTH),
    ("1.001612", api::PROCEDURE_PURPOSE_TAX),
    ("1.002755", api::PROCEDURE_PURPOSE_TEMPORARY_RESIDENCE),
    ("1.002809", api::PROCEDURE_PURPOSE_DRIVING_LICENCE),
    ("1.004222", api::PROCEDURE_PURPOSE_PERMANENT_RESIDENCE),
    ("1.012783", api::PROCEDURE_PURPOSE_LAND),
    ("2.001661", api::PROCEDURE_PURPOSE_INSURANCE),
    ("2.002341", api::PROCEDURE_PURPOSE_BANK_ACCOUNT),
];

/// Separates the agency from its gateway in the caller of an audit record.
const VIA: &str = " via gateway ";

/// The names of agencies and the purposes of procedures, by their ids.
#[derive(Debug, Clone, Default)]
pub struct Names {
    agencies: BTreeMap<String, String>,
    procedures: BTreeMap<String, String>,
}

impl Names {
    /// Collects all names that the registry has.
    pub fn of(known: &ReadPoliciesResponse) -> Self {
        let agencies = known.agencies.iter().map(|agency| (agency.agency_id.clone(), agency.name.clone()));
        Self { agencies: agencies.collect(), procedures: purposes(known.procedures.iter().cloned()) }
    }

    /// Contains only the built-in procedures, for callers who may not read the policies. Agencies are then shown by their ids.
    pub fn built_in() -> Self {
        Self { procedures: purposes(access::procedures()), ..Self::default() }
    }

    /// Fetches the names, or falls back to the built-in ones if the client cannot read the policies.
    pub async fn known_to(client: &Client) -> Self {
        client.read_policies().await.map_or_else(|_| Self::built_in(), |known| Self::of(&known))
    }

    /// Collects the names that come with disclosed accesses.
    pub fn disclosed(accesses: &[DisclosedAccess]) -> Self {
        let mut names = Self::default();
        for of in accesses {
            let context = of.access.as_ref().and_then(|access| access.context.clone()).unwrap_or_default();
            names.agencies.insert(context.agency_id, of.agency_name.clone());
            names.procedures.insert(context.procedure_code, of.procedure_purpose.clone());
        }
        names
    }

    /// Describes the caller of an access: an agency by its name and id, and any other caller by its certificate subject.
    pub fn caller(&self, access: &AccessRecord, context: &RequestContext) -> String {
        let agency = agency_of(access, context);
        match self.agencies.get(agency) {
            Some(name) if !name.is_empty() => match access.caller.split_once(VIA) {
                Some((_, gateway)) => {
                    localize(m::AuditViaGateway { caller: format!("{name} ({agency})"), gateway })
                }
                None => format!("{name} ({agency})"),
            },
            _ => match access.caller.split_once(' ') {
                Some((kind, name)) => format!("{} {name}", language::word(kind)),
                None if access.caller.is_empty() => agency.to_owned(),
                None => access.caller.clone(),
            },
        }
    }

    /// Describes a procedure by its code and purpose.
    pub fn procedure(&self, code: &str) -> String {
        match self.procedures.get(code) {
            Some(stated) if !code.is_empty() && !stated.is_empty() => {
                format!("{code} {}", purpose(code, stated))
            }
            _ => code.to_owned(),
        }
    }

    /// Returns the id and name of each agency, ordered by id.
    pub fn agencies(&self) -> impl Iterator<Item = (&str, &str)> {
        self.agencies.iter().map(|(id, name)| (id.as_str(), name.as_str()))
    }
}

/// Translates the purpose of a built-in procedure. A purpose that an operator has stored is returned unchanged.
pub fn purpose<'a>(code: &str, stated: &'a str) -> &'a str {
    let is_built_in = || access::procedures().any(|it| it.procedure_code == code && it.purpose == stated);
    match PURPOSES.iter().find(|(known, _)| *known == code) {
        Some((_, text)) if is_built_in() => tr(*text),
        _ => stated,
    }
}

fn purposes(procedures: impl Iterator<Item = Procedure>) -> BTreeMap<String, String> {
    procedures.map(|procedure| (procedure.procedure_code, procedure.purpose)).collect()
}

/// The id of the agency that made an access; empty for operators and auditors.
pub fn agency_of<'a>(access: &'a AccessRecord, context: &'a RequestContext) -> &'a str {
    match access.caller.as_str() {
        "" => context.agency_id.as_str(),
        caller => caller.strip_prefix("agency ").and_then(|ids| ids.split(VIA).next()).unwrap_or_default(),
    }
}

/// An access, described so that the person concerned can understand it.
pub struct AccessInWords {
    /// The local time in Viet Nam.
    pub time: String,
    /// The agency, or another caller.
    pub who: String,
    /// The purpose that the caller stated.
    pub purpose: String,
    /// The legal basis, with the consent id if there is one.
    pub basis: String,
    /// The code and the purpose of the procedure.
    pub procedure: String,
    /// What the caller learned, or why the call was rejected.
    pub what: String,
    /// If the access is withheld from the person, a note that says until when.
    pub withheld: Option<String>,
}

impl AccessInWords {
    /// Describes an access, which concerns one person.
    pub fn of(access: &AccessRecord, names: &Names) -> Self {
        let context = access.context.clone().unwrap_or_default();
        let until = time::local_date;
        Self {
            time: time::local(access.time_ms),
            who: names.caller(access, &context),
            basis: [in_words(context.legal_basis()), context.consent_id].join(" ").trim().to_owned(),
            procedure: names.procedure(&context.procedure_code),
            purpose: context.purpose,
            what: what(access, access.persons.first()),
            withheld: (access.withheld_until_ms > 0)
                .then(|| localize(m::AuditWithheld { date: until(access.withheld_until_ms) })),
        }
    }
}

/// Describes a subscription to the person concerned.
pub fn subscription(of: &DisclosedSubscription) -> String {
    let agency = if of.agency_name.is_empty() {
        of.agency_id.clone()
    } else {
        format!("{} ({})", of.agency_name, of.agency_id)
    };
    let (from, until) = (time::local_date(of.since_ms), time::local_date(of.until_ms.saturating_sub(1)));
    localize(m::AuditSubscription { agency, purpose: &of.purpose, from, until })
}

/// Formats the result in an audit record: an enum name is converted to lower case, and a description of a change is kept.
fn result(text: &str) -> String {
    let is_name = text.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_');
    if is_name { text.to_lowercase().replace('_', " ") } else { text.to_owned() }
}

/// A short description of the data that an access revealed about a person, or of the change that it made.
pub fn what(record: &AccessRecord, person: Option<&AccessedPerson>) -> String {
    let written = person.and_then(|person| writes::what(record, person.uid));
    let done = written.unwrap_or_else(|| revealed(record, person));
    if record.persons.iter().any(|person| person.through_protection) {
        return format!("{done}; {}", tr(m::WRITE_THROUGH_PROTECTION));
    }
    done
}

fn revealed(record: &AccessRecord, person: Option<&AccessedPerson>) -> String {
    let method = Method::from_name(&record.method);
    let refusal =
        (record.code != 0).then(|| localize(m::AuditRefused { reason: language::reason(record.reason()) }));
    if method == Some(Method::PopulationRegistryCheckWrite)
        && let Some(operation) = Operation::from_str_name(&record.result)
    {
        let checked = localize(m::AuditCheckedWrite { operation: in_words(operation) });
        return [checked].into_iter().chain(refusal).collect::<Vec<_>>().join("; ");
    }
    if let Some(refusal) = refusal {
        return refusal;
    }

    let verdicts: Vec<String> = person
        .into_iter()
        .flat_map(|person| person.attributes().zip(person.verdicts()))
        .map(|(attribute, verdict)| format!("{} {}", in_words(attribute), in_words(verdict)))
        .collect();
    if !verdicts.is_empty() {
        return verdicts.join(", ");
    }

    // A method of a later release has no description here.
    let description = method.map_or(record.method.as_str(), |method| tr(method.description()));
    if !record.result.is_empty() {
        return match method {
            // The result is the ID of the request.
            Some(Method::ChangeRequestsGetChangeRequest) => format!("{description} ({})", record.result),
            _ => result(&record.result),
        };
    }
    if !record.fields.is_empty() {
        return record.fields().map(in_words).collect::<Vec<_>>().join(", ");
    }
    description.to_owned()
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{ErrorReason, LegalBasis, PersonField};

    use super::*;
    use crate::language::{Language, within};

    fn read(fields: &[PersonField]) -> AccessRecord {
        let context = RequestContext {
            agency_id: "BANK01".into(),
            purpose: "credit".into(),
            legal_basis: LegalBasis::StateFunction.into(),
            procedure_code: "2.1".into(),
            ..RequestContext::default()
        };
        AccessRecord {
            caller: "agency BANK01".into(),
            time_ms: 1_769_792_407_000,
            method: "PopulationRegistry/ReadPerson".into(),
            fields: fields.iter().map(|field| (*field).into()).collect(),
            context: Some(context),
            ..AccessRecord::default()
        }
    }

    #[test]
    fn disclosed_access_shows_names_instead_of_codes() {
        let of = |access| DisclosedAccess {
            access: Some(access),
            agency_name: "Ngân hàng Một".into(),
            procedure_purpose: "opening an account".into(),
        };
        let names = Names::disclosed(&[of(read(&[]))]);
        let access = AccessInWords::of(&read(&[]), &names);
        assert_eq!(
            [&access.time, &access.who, &access.basis, &access.procedure, &access.what],
            [
                "2026-01-31 00:00:07",
                "Ngân hàng Một (BANK01)",
                "state function",
                "2.1 opening an account",
                "the whole record"
            ]
        );
        let vietnamese = within(Language::Vi, || {
            let access = AccessInWords::of(&read(&[PersonField::BirthDate, PersonField::Gender]), &names);
            [access.basis, access.what]
        });
        assert_eq!(vietnamese, ["chức năng nhà nước", "ngày sinh, giới tính"]);
    }

    #[test]
    fn call_through_a_gateway_names_the_agency_and_the_gateway() {
        let access = AccessRecord { caller: "agency BANK01 via gateway NDXP".into(), ..read(&[]) };
        let of = DisclosedAccess {
            access: Some(access.clone()),
            agency_name: "Ngân hàng Một".into(),
            ..Default::default()
        };
        let who = |names| AccessInWords::of(&access, &names).who;
        assert_eq!(who(Names::disclosed(&[of])), "Ngân hàng Một (BANK01) via gateway NDXP");
        assert_eq!(who(Names::default()), "agency BANK01 via gateway NDXP");
        assert_eq!(agency_of(&access, &RequestContext::default()), "BANK01");
    }

    #[test]
    fn checked_write_is_described_as_not_made() {
        let method = "PopulationRegistry/CheckWrite".into();
        let check = AccessRecord { method, result: Operation::Death.as_str_name().into(), ..read(&[]) };
        assert_eq!(what(&check, None), "checked a change (death) without making it");
        assert_eq!(
            within(Language::Vi, || what(&check, None)),
            "kiểm tra thử một thay đổi (khai tử), không ghi vào hồ sơ"
        );
        let rejected = AccessRecord { code: 9, reason: ErrorReason::EventConflict.into(), ..check };
        assert!(what(&rejected, None).starts_with("checked a change (death) without making it; refused: "));
    }

    #[test]
    fn every_method_is_described_in_both_languages() {
        for method in Method::ALL {
            let access = AccessRecord { method: method.name().into(), ..read(&[]) };
            let english = within(Language::En, || what(&access, None));
            let vietnamese = within(Language::Vi, || what(&access, None));
            assert!(!english.is_empty() && english != method.name(), "{method:?}");
            assert!(!vietnamese.is_empty() && vietnamese != english, "{method:?}");
        }

        let untranslated = language::spelling::english_words_in(&dancu_methods::CATALOG);
        assert!(untranslated.is_empty(), "{untranslated:#?}");
    }

    #[test]
    fn change_request_is_described_with_its_id() {
        let method = Method::ChangeRequestsGetChangeRequest.name().into();
        let access = AccessRecord { method, result: "R-7".into(), ..read(&[]) };
        assert_eq!(what(&access, None), "a change request (R-7)");
    }

    #[test]
    fn unknown_method_is_shown_by_its_name() {
        let access = AccessRecord { method: "Later/Read".into(), ..read(&[]) };
        assert_eq!(what(&access, None), "Later/Read");
    }

    #[test]
    fn only_built_in_purposes_are_translated() {
        for procedure in access::procedures() {
            let shown = |language, stated| within(language, || purpose(&procedure.procedure_code, stated));
            assert_ne!(shown(Language::Vi, &procedure.purpose), shown(Language::En, &procedure.purpose));
            assert_eq!(shown(Language::Vi, "stored by an operator"), "stored by an operator");
        }
    }

    #[test]
    fn withheld_access_says_until_when() {
        let access = AccessRecord { withheld_until_ms: 1_769_792_407_000, ..read(&[]) };
        let words = AccessInWords::of(&access, &Names::built_in());
        assert_eq!(words.withheld.as_deref(), Some("withheld from the person until 2026-01-31"));
        assert_eq!((words.who.as_str(), words.procedure.as_str()), ("agency BANK01", "2.1"));
    }
}
