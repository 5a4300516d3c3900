//! Describes an agency's permissions in human-readable form, for `dancu policy show` and the console.

use dancu_domain::policy::{budget, officers};
use dancu_domain::units::Map;
use dancu_proto::registry::{
    AccessPolicy, Agency, Amendment, CommuneChange, LegalBasis, MatchStrength, Operation, PersonField,
    UnitEdition, VerifyPermission,
};

use super::file::{ALL, fields, permissions};
use crate::audit::Names;
use crate::json::word;
use crate::language::{Text, localize, tr};
use crate::m;
use crate::words::in_words;

/// A label and its text, both in the user's language.
pub type Line = (String, String);

/// Describes the limits that apply to an agency regardless of its policies: provinces, daily quota, guess budget and gateways.
pub fn limits(agency: &Agency) -> Vec<Line> {
    let whole = || tr(m::POLICY_WHOLE_COUNTRY).to_owned();
    let provinces = if agency.provinces.is_empty() && agency.communes.is_empty() {
        whole()
    } else {
        provinces(&agency.provinces)
    };
    let calls = match agency.calls_per_day {
        0 => tr(m::POLICY_NO_LIMIT).to_owned(),
        calls => calls.to_string(),
    };
    let officers: Vec<_> = agency
        .officers
        .iter()
        .map(|it| format!("{} {} {} ({})", it.id, it.name, it.role, it.subject))
        .collect();
    let guesses = localize(m::PolicyGuessesPerPerson { count: budget::guesses_of(agency) });
    lines([
        (m::POLICY_PROVINCES, provinces),
        (m::POLICY_COMMUNES, self::provinces(&agency.communes)),
        (m::POLICY_PREDECESSORS, agency.predecessors.join(", ")),
        (m::POLICY_CALLS_PER_DAY, calls),
        (m::POLICY_GUESSES, guesses),
        (m::POLICY_ISSUER, agency.issuer.clone()),
        (m::POLICY_OFFICERS, officers.join("; ")),
        (
            m::POLICY_OPEN_REQUESTS,
            Some(agency.open_requests)
                .filter(|limit| *limit > 0)
                .map(|it| it.to_string())
                .unwrap_or_default(),
        ),
        (m::POLICY_GATEWAYS, agency.gateways.join(", ")),
    ])
}

/// Describes each change of an amendment. `others` are the other amendments, which give its predecessors their names.
pub fn amendment(amendment: &Amendment, others: &[Amendment]) -> Vec<String> {
    let order = |it: &Amendment| (it.since.map(|day| (day.year, day.month, day.day)), it.id.clone());
    let map = Map::of(others.iter().filter(|other| order(other) < order(amendment)));
    let named =
        |code: &String| map.commune(code).map_or_else(|| code.clone(), |it| format!("{} ({code})", it.name));
    let predecessor = |code: &String| {
        let successors = amendment.communes.iter().filter(|it| it.predecessors.contains(code));
        if successors.count() > 1 {
            localize(m::PolicyCommunePart { commune: named(code) })
        } else {
            named(code)
        }
    };

    let describe = |change: &CommuneChange| {
        if change.predecessors.iter().all(|code| *code == change.code) {
            return localize(m::PolicyCommuneRenamed { before: named(&change.code), after: &change.name });
        }
        let before: Vec<_> = change.predecessors.iter().map(predecessor).collect();
        localize(m::PolicyCommuneFormed {
            before: before.join(", "),
            after: format!("{} ({})", change.name, change.code),
        })
    };
    amendment.communes.iter().map(describe).collect()
}

/// Formats the codes of provinces or communes as a list of names.
pub fn provinces(codes: &[String]) -> String {
    let name = |code: &String| {
        crate::places::map()
            .find(UnitEdition::V34, code)
            .map_or_else(|| code.clone(), |unit| unit.name.to_owned())
    };
    list(codes.iter().map(name), ", ")
}

/// Describes what a policy permits. Empty parts are omitted.
pub fn policy(policy: &AccessPolicy, names: &Names) -> Vec<Line> {
    let withheld = match policy.withheld_days {
        0 => String::new(),
        days => localize(m::PolicyWithheldDays { days }),
    };
    lines([
        (m::POLICY_LABEL_PURPOSES, purposes(&policy.purposes)),
        (m::POLICY_LABEL_LEGAL_BASES, bases(policy)),
        (m::POLICY_LABEL_PROCEDURES, list(policy.procedures.iter().map(|code| names.procedure(code)), "; ")),
        (m::POLICY_LABEL_CALLS_NEED, conditions(policy)),
        (m::POLICY_LABEL_ROLES, policy.roles.join(", ")),
        (m::POLICY_LABEL_OFFICER_LIMIT, daily_limit(policy)),
        (m::POLICY_LABEL_READ, some_fields(&policy.read)),
        (m::POLICY_LABEL_VERIFY, attributes(&policy.verify)),
        (m::POLICY_LABEL_REQUIRES, requirement(policy)),
        (m::POLICY_LABEL_WRITE, some_fields(&policy.write)),
        (m::POLICY_LABEL_CREDENTIALS, list(policy.papers().map(word).map(str::to_owned), ", ")),
        (
            m::POLICY_LABEL_OPERATIONS,
            list(policy.operations().filter_map(describe_operation).map(localize), "; "),
        ),
        (
            m::POLICY_LABEL_APPROVAL,
            list(policy.require_approval().filter_map(describe_operation).map(localize), "; "),
        ),
        (m::POLICY_LABEL_WITHHELD, withheld),
        (m::POLICY_LABEL_LAW, policy.law.clone()),
    ])
}

/// Describes what a verification requires besides matching claims. Empty if there is nothing.
fn requirement(policy: &AccessPolicy) -> String {
    if policy.require_living { localize(m::POLICY_LIVING_PERSON) } else { String::new() }
}

/// Describes what a call must have for the policy to cover it, besides its purpose, legal basis and procedure.
fn conditions(policy: &AccessPolicy) -> String {
    let officer = officers::requires_officer(policy).then_some(m::POLICY_NEEDS_OFFICER);
    let case = policy.require_case.then_some(m::POLICY_NEEDS_CASE);
    list(officer.into_iter().chain(case).map(localize), ", ")
}

fn daily_limit(policy: &AccessPolicy) -> String {
    match policy.people_per_officer_day {
        0 => String::new(),
        count => localize(m::PolicyPeoplePerDay { count }),
    }
}

/// Translates the labels, and omits lines whose text is empty.
pub fn lines<const N: usize>(all: [(Text, String); N]) -> Vec<Line> {
    let all = all.into_iter().filter(|(_, text)| !text.is_empty());
    all.map(|(label, text)| (tr(label).to_owned(), text)).collect()
}

fn list(parts: impl Iterator<Item = String>, between: &str) -> String {
    parts.collect::<Vec<_>>().join(between)
}

/// Formats a list of purposes, using the names that requests use.
pub fn purposes(purposes: &[String]) -> String {
    let name =
        |purpose: &String| if purpose == ALL { tr(m::POLICY_EVERY_PURPOSE) } else { purpose }.to_owned();
    list(purposes.iter().map(name), "; ")
}

fn bases(policy: &AccessPolicy) -> String {
    let name = |of| match of {
        LegalBasis::Unspecified => tr(m::POLICY_NO_BASIS).to_owned(),
        of => in_words(of),
    };
    if policy.legal_bases.len() > LegalBasis::Court as usize {
        return tr(m::POLICY_EVERY_BASIS).to_owned();
    }
    list(policy.legal_bases().map(name), ", ")
}

/// Returns a short summary if the list contains everything, or exactly everything that is not sensitive.
fn whole<T: PartialEq>(has: &[T], all: impl Fn(bool) -> Vec<T>) -> Option<Text> {
    let has_all = |all: Vec<T>| all.iter().all(|item| has.contains(item));
    match (has_all(all(true)), has_all(all(false))) {
        (true, _) => Some(m::POLICY_ALL_FIELDS),
        (_, true) if has.len() == all(false).len() => Some(m::POLICY_ALL_BUT_SENSITIVE),
        _ => None,
    }
}

/// Describes a list of record fields.
pub fn some_fields(numbers: &[i32]) -> String {
    let all = |sensitive| fields(&[ALL.to_owned()], "", sensitive).unwrap_or_default();
    let known = numbers.iter().filter_map(|number| PersonField::try_from(*number).ok());
    whole(numbers, all).map_or_else(|| list(known.map(in_words), ", "), localize)
}

fn attributes(verify: &[VerifyPermission]) -> String {
    let all = |sensitive| permissions(&[ALL.to_owned()], "", sensitive).unwrap_or_default();
    let all = |sensitive| all(sensitive).iter().map(|permission| permission.attribute).collect::<Vec<i32>>();
    let name = |permission: &VerifyPermission| {
        let attribute = in_words(permission.attribute());
        match permission.weakest() {
            MatchStrength::Folded => localize(m::PolicyAttributeFolded { attribute }),
            MatchStrength::Variant => localize(m::PolicyAttributeVariant { attribute }),
            _ => attribute,
        }
    };
    let numbers: Vec<i32> = verify.iter().map(|permission| permission.attribute).collect();
    whole(&numbers, all).map_or_else(|| list(verify.iter().map(name), ", "), localize)
}

/// Describes an operation; `None` if it is unspecified or unknown to this version.
fn describe_operation(operation: Operation) -> Option<Text> {
    Some(match operation {
        Operation::Unspecified => return None,
        Operation::Find => m::POLICY_OPERATION_FIND,
        Operation::History => m::POLICY_OPERATION_HISTORY,
        Operation::VerifyCredential => m::POLICY_OPERATION_VERIFY_CREDENTIAL,
        Operation::GrantConsent => m::POLICY_OPERATION_GRANT_CONSENT,
        Operation::Create => m::POLICY_OPERATION_CREATE,
        Operation::Update => m::POLICY_OPERATION_UPDATE,
        Operation::Patch => m::POLICY_OPERATION_PATCH,
        Operation::Birth => m::POLICY_OPERATION_BIRTH,
        Operation::Death => m::POLICY_OPERATION_DEATH,
        Operation::Marriage => m::POLICY_OPERATION_MARRIAGE,
        Operation::Move => m::POLICY_OPERATION_MOVE,
        Operation::Correction => m::POLICY_OPERATION_CORRECTION,
        Operation::Adoption => m::POLICY_OPERATION_ADOPTION,
        Operation::SetStatus => m::POLICY_OPERATION_SET_STATUS,
        Operation::Merge => m::POLICY_OPERATION_MERGE,
        Operation::PersonalId => m::POLICY_OPERATION_PERSONAL_ID,
        Operation::Credential => m::POLICY_OPERATION_CREDENTIAL,
        Operation::Eid => m::POLICY_OPERATION_EID,
        Operation::Statistics => m::POLICY_OPERATION_STATISTICS,
        Operation::DiscloseAccesses => m::POLICY_OPERATION_DISCLOSE_ACCESSES,
        Operation::Token => m::POLICY_OPERATION_TOKEN,
        Operation::Protect => m::POLICY_OPERATION_PROTECT,
        Operation::SeeProtected => m::POLICY_OPERATION_SEE_PROTECTED,
        Operation::Report => m::POLICY_OPERATION_REPORT,
        Operation::Review => m::POLICY_OPERATION_REVIEW,
        Operation::Approve => m::POLICY_OPERATION_APPROVE,
        Operation::ListResidents => m::POLICY_OPERATION_LIST_RESIDENTS,
        Operation::Subscribe => m::POLICY_OPERATION_SUBSCRIBE,
        Operation::Annulment => m::POLICY_OPERATION_ANNULMENT,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::{Language, within};
    use crate::policy::{everything, sample};

    fn shown(of: &AccessPolicy) -> String {
        let lines = policy(of, &Names::built_in());
        lines.iter().map(|(label, text)| format!("{label}: {text}\n")).collect()
    }

    #[test]
    fn licence_is_described_in_both_languages() {
        let all = sample();
        let bank = all.policies().find(|policy| policy.name == "know-your-customer").unwrap();
        let english = shown(bank);
        for part in [
            "for the purpose: know-your-customer\n",
            "legal basis: law, contract\n",
            "may verify: full name (also without diacritics), birth date, gender",
            "verifications require: a living person with an active record\n",
            "may also: check documents; report suspected errors; subscribe to verified people\n",
        ] {
            assert!(english.contains(part), "{english}");
        }
        let vietnamese = within(Language::Vi, || shown(bank));
        assert!(vietnamese.contains("họ và tên") && vietnamese.contains("theo luật"), "{vietnamese}");
        for label in ["for the", "legal", "may"] {
            assert!(!vietnamese.contains(label), "{vietnamese}");
        }
    }

    #[test]
    fn limit_is_shown_with_the_certificate_that_it_implies() {
        let strict = AccessPolicy { require_case: true, people_per_officer_day: 40, ..everything("a", "b") };
        let expected = "calls need: an officer's own certificate, a case number\none officer may read: 40 people a day\n";
        assert!(shown(&strict).contains(expected), "{}", shown(&strict));
        assert_eq!(conditions(&strict), "an officer's own certificate, a case number");
        assert_eq!(daily_limit(&strict), "40 people a day");
        let open = everything("a", "b");
        assert_eq!([conditions(&open), daily_limit(&open)], ["", ""]);
    }

    #[test]
    fn complete_lists_are_summarized() {
        let all = everything("all", "none");
        assert!(shown(&all).contains("may read: everything\nmay verify: everything\n"), "{}", shown(&all));
        let plain = AccessPolicy { read: fields(&[ALL.to_owned()], "", false).unwrap(), ..all };
        assert!(shown(&plain).contains("may read: everything but ethnicity, religion and blood type\n"));
    }

    #[test]
    fn every_operation_is_described_in_both_languages() {
        let known = (1..64).filter_map(|number| Operation::try_from(number).ok());
        for operation in known {
            let words = describe_operation(operation).unwrap();
            assert_ne!(words.render(Language::Vi), words.english(), "{operation:?}");
        }
    }

    #[test]
    fn provincial_agency_shows_its_province() {
        let police = sample().agencies().find(|agency| agency.agency_id == "G01.24").cloned().unwrap();
        let lines = limits(&police);
        assert_eq!(lines[0], ("provinces".to_owned(), "Bắc Ninh".to_owned()));
        assert_eq!(lines[2].1, "10 about one person in 30 days");
    }
}
