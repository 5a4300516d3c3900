//! Tests how policies determine the permissions of a call, and that everything is denied by default.

use dancu_proto::error::reason_name;
use dancu_proto::registry::{
    Address, Attribute as A, Credential, ExplainRequest, GuessBudget, LegalBasis as B, MatchStrength as S,
    Operation as O, PartialDate, Person, PersonField as F, TemporaryResidence, UnitEdition, VerifyPermission,
};
use dancu_proto::store::policy_row::Row as R;
use dancu_testkit::fixtures::full_person;

use super::budget::{GUESS_WINDOW_MS, charge, left, live, reserve};
use super::*;

fn bank() -> AccessPolicy {
    let verify =
        |attribute: A, weakest: S| VerifyPermission { attribute: attribute.into(), weakest: weakest.into() };
    AccessPolicy {
        name: "kyc".into(),
        law: "circular 17/2024/TT-NHNN".into(),
        purposes: vec!["account".into()],
        legal_bases: vec![B::Law.into(), B::Consent.into()],
        procedures: vec!["2.002341".into()],
        read: vec![F::BirthName.into(), F::BirthDate.into()],
        verify: vec![verify(A::FullName, S::Folded), verify(A::Age, S::Unspecified)],
        write: vec![F::PhoneNumbers.into()],
        operations: vec![O::Patch.into()],
        ..AccessPolicy::default()
    }
}

fn agency() -> Agency {
    Agency { agency_id: "BANK".into(), policies: vec!["kyc".into()], ..Agency::default() }
}

fn row(row: R) -> PolicyRow {
    PolicyRow { row: Some(row) }
}

fn policies(agency: Agency) -> Policies {
    Policies::default().with(&row(R::Policy(bank()))).with(&row(R::Agency(agency)))
}

fn context(purpose: &str, basis: B, procedure: &str) -> RequestContext {
    RequestContext {
        purpose: purpose.into(),
        legal_basis: basis.into(),
        procedure_code: procedure.into(),
        ..RequestContext::default()
    }
}

fn good() -> RequestContext {
    context("account", B::Law, "2.002341")
}

fn refused<T>(checked: Result<T, Rejection>) -> &'static str {
    checked.err().map_or("", |rejection| reason_name(rejection.reason()))
}

#[test]
fn everything_is_denied_by_default() {
    let none = Policies::default();
    assert_eq!(refused(none.permissions("BANK", &good(), |_| None, 1)), "AGENCY_UNKNOWN");
    let without = policies(Agency { policies: Vec::new(), ..agency() });
    assert_eq!(refused(without.permissions("BANK", &good(), |_| None, 1)), "PURPOSE_NOT_LICENSED");
    let suspended = policies(Agency { suspended: true, ..agency() });
    assert_eq!(refused(suspended.permissions("BANK", &good(), |_| None, 1)), "AGENCY_SUSPENDED");
    assert_eq!(refused(policies(agency()).permissions("bank", &good(), |_| None, 1)), "AGENCY_UNKNOWN");
}

#[test]
fn policy_covers_only_its_purposes_bases_and_procedures() {
    let policies = policies(agency());
    #[rustfmt::skip]
    let cases = [
        (good(), ""),
        (context("loan", B::Law, "2.002341"), "PURPOSE_NOT_LICENSED"),
        (context("", B::Law, "2.002341"), "PURPOSE_NOT_LICENSED"),
        (context("account", B::Contract, "2.002341"), "PURPOSE_NOT_LICENSED"),
        (context("account", B::Unspecified, "2.002341"), "PURPOSE_NOT_LICENSED"),
        (context("account", B::Law, ""), "PURPOSE_NOT_LICENSED"),
        (context("account", B::Law, "1.000656"), "PURPOSE_NOT_LICENSED"),
        (context("account", B::Consent, "2.002341"), "CONSENT_MISSING"),
    ];
    for (i, (context, reason)) in cases.into_iter().enumerate() {
        assert_eq!(refused(policies.permissions("BANK", &context, |_| None, 1)), reason, "case {i} (from 0)");
    }
}

#[test]
fn refusal_names_the_part_of_the_call_that_no_policy_covers() {
    let policies = policies(agency());
    for (context, field, text) in [
        (context("", B::Law, "2.002341"), "purpose", "states no purpose"),
        (context("loan", B::Law, "2.002341"), "purpose", "covers this purpose"),
        (context("account", B::Unspecified, "2.002341"), "legal_basis", "states no legal basis"),
        (context("account", B::Contract, "2.002341"), "legal_basis", "on this legal basis"),
        (context("account", B::Law, ""), "procedure_code", "names no procedure"),
        (context("account", B::Law, "1.000656"), "procedure_code", "in this procedure"),
    ] {
        let refused = policies.permissions("BANK", &context, |_| None, 1).unwrap_err();
        assert_eq!(refused.field, format!("context.{field}"));
        assert!(
            refused.detail.contains(text) && refused.detail.contains("dancu policy explain"),
            "{refused:?}"
        );
    }
}

#[test]
fn refusal_names_what_another_policy_of_the_agency_needs() {
    let wide = AccessPolicy {
        name: "wide".into(),
        legal_bases: vec![B::Law.into(), B::Contract.into()],
        procedures: Vec::new(),
        read: vec![F::Gender.into()],
        verify: Vec::new(),
        write: Vec::new(),
        operations: Vec::new(),
        ..bank()
    };
    let policies = policies(Agency { policies: vec!["kyc".into(), "wide".into()], ..agency() });
    let policies = policies.with(&row(R::Policy(wide)));
    let told = |basis, refused: fn(&Permissions) -> Result<(), Rejection>| {
        let permissions = policies.permissions("BANK", &context("account", basis, ""), |_| None, 1).unwrap();
        refused(&permissions).unwrap_err().detail
    };
    let name_it = "name it in context.procedure_code";
    assert!(told(B::Law, |permissions| permissions.may_read(&[F::BirthName], "")).ends_with(name_it));
    assert!(told(B::Law, |permissions| permissions.may_write(&[F::PhoneNumbers], "")).ends_with(name_it));
    assert!(told(B::Law, |permissions| permissions.may_verify(&[A::FullName], "")).ends_with(name_it));
    assert!(told(B::Law, |permissions| permissions.may(O::Patch, "")).ends_with(name_it));
    let on_another = told(B::Contract, |permissions| permissions.may_read(&[F::BirthName], ""));
    assert!(on_another.contains("on this legal basis"), "{on_another}");
    for (other, refused) in [
        (
            "read religion for this purpose",
            told(B::Law, |permissions| permissions.may_read(&[F::Religion], "")),
        ),
        ("permit merge for this purpose", told(B::Law, |permissions| permissions.may(O::Merge, ""))),
    ] {
        assert!(refused.ends_with(other), "no policy permits it: {refused}");
    }
}

#[test]
fn licence_is_the_union_of_its_policies() {
    let permissions = policies(agency()).permissions("BANK", &good(), |_| None, 1).expect("covered");
    assert_eq!(refused(permissions.may_read(&[F::BirthName, F::BirthDate], "")), "");
    assert_eq!(refused(permissions.may_read(&[F::BirthName, F::Gender], "")), "ATTRIBUTE_NOT_PERMITTED");
    assert_eq!(refused(permissions.may_read_whole()), "ATTRIBUTE_NOT_PERMITTED");
    assert_eq!(refused(permissions.may_write(&[F::PhoneNumbers], "")), "");
    assert_eq!(refused(permissions.may_write(&[F::BirthName], "")), "ATTRIBUTE_NOT_PERMITTED");
    assert_eq!(refused(permissions.may(O::Patch, "")), "");
    assert_eq!(refused(permissions.may(O::Find, "")), "OPERATION_NOT_PERMITTED");
    assert_eq!(permissions.weakest(A::FullName), Some(S::Folded));
    assert_eq!(permissions.weakest(A::Age), Some(S::Canonical));
    assert_eq!(permissions.weakest(A::BirthDate), None, "an age may be asked where the date may not");
    assert!(!permissions.shows_numbers());
    let everything = Permissions::everything();
    assert_eq!(refused(everything.may_read_whole()), "");
    assert_eq!(refused(everything.may(O::Merge, "")), "");
}

#[test]
fn one_covering_policy_is_enough_to_require_a_living_person() {
    let loans =
        AccessPolicy { name: "loans".into(), purposes: vec!["loan".into()], require_living: true, ..bank() };
    let kyc = AccessPolicy { purposes: vec!["*".into()], ..bank() };
    let policies = policies(Agency { policies: vec!["loans".into(), "kyc".into()], ..agency() });
    let policies = policies.with(&row(R::Policy(loans))).with(&row(R::Policy(kyc)));
    for (purpose, is_required) in [("loan", true), ("account", false)] {
        let context = context(purpose, B::Law, "2.002341");
        assert_eq!(
            policies.permissions("BANK", &context, |_| None, 1).unwrap().requires_living(),
            is_required
        );
        let request = ExplainRequest { context: Some(context), ..ExplainRequest::default() };
        let explained = explain(&policies, "BANK", &request, |_| None, 1);
        assert!(explained.permitted);
        assert_eq!(explained.steps.iter().any(|step| step.what == "require_living"), is_required);
    }
}

#[test]
fn papers_are_licensed_by_kind_and_use() {
    use dancu_proto::registry::CredentialType as C;
    type Rights<'a> = (&'a [O], &'a [F], &'a [C], bool);
    let permissions = |all: &[Rights<'_>]| {
        let mut policies = Policies::default();
        let names: Vec<String> = (0..all.len()).map(|i| format!("p{i}")).collect();
        for (name, (operations, read, papers, sensitive)) in names.iter().zip(all) {
            let policy = AccessPolicy {
                name: name.clone(),
                purposes: vec!["*".into()],
                read: read.iter().map(|field| (*field).into()).collect(),
                operations: operations.iter().map(|operation| (*operation).into()).collect(),
                papers: papers.iter().map(|kind| (*kind).into()).collect(),
                sensitive: *sensitive,
                ..bank()
            };
            policies = policies.with(&row(R::Policy(policy)));
        }
        let policies = policies.with(&row(R::Agency(Agency { policies: names, ..agency() })));
        policies.permissions("BANK", &good(), |_| None, 1).expect("covered")
    };
    let kinds = [C::DrivingLicence, C::Passport, C::HealthCertificate, C::Vaccination];
    let person = Person {
        credentials: kinds
            .map(|kind| dancu_proto::registry::Credential { r#type: kind.into(), ..Default::default() })
            .into(),
        ..Person::default()
    };
    let seen = |permissions: &Permissions| {
        let shown = permissions.visible(person.clone()).credentials;
        shown.iter().map(Credential::r#type).collect::<Vec<_>>()
    };
    let (reads, checks) = ([F::Credentials], [O::VerifyCredential]);
    // A policy that predates document types covers all types that are not sensitive.
    let before = permissions(&[(&checks, &reads, &[], false)]);
    assert_eq!(seen(&before), kinds[..2]);
    assert!(
        before.may_check(C::Passport.into(), "").is_ok()
            && before.may_check(C::Vaccination.into(), "").is_err()
    );
    assert_eq!(seen(&permissions(&[(&[], &reads, &[], true)])), kinds);
    let driving = permissions(&[(&checks, &reads, &[C::DrivingLicence], false)]);
    assert_eq!(seen(&driving), kinds[..1]);
    assert_eq!(refused(driving.may_check(C::Passport.into(), "")), "ATTRIBUTE_NOT_PERMITTED");
    // Permission to read one type and to verify another does not permit reading the other.
    let both =
        permissions(&[(&[], &reads, &[C::DrivingLicence], false), (&checks, &[], &[C::Passport], false)]);
    assert_eq!(seen(&both), kinds[..1]);
    assert!(
        both.may_check(C::Passport.into(), "").is_ok()
            && both.may_check(C::DrivingLicence.into(), "").is_err()
    );
    let named = |kind: C| {
        let paper = dancu_proto::registry::CredentialKey { r#type: kind.into(), number: "1".into() };
        let key = dancu_proto::registry::PersonKey {
            key: Some(dancu_proto::registry::person_key::Key::Credential(paper)),
        };
        refused(both.may_name(&key, ""))
    };
    assert_eq!([named(C::Passport), named(C::HealthCertificate)], ["", "ATTRIBUTE_NOT_PERMITTED"]);
    assert!(
        refused(check::policy(&AccessPolicy { papers: vec![C::Vaccination.into()], ..bank() }))
            == "FIELD_INVALID"
    );
}

#[test]
fn consent_limits_fields_person_and_time() {
    let consent = ConsentRecord {
        consent_id: "c-1".into(),
        person_uid: 7,
        agency_id: "BANK".into(),
        fields: vec![F::BirthName.into()],
        purposes: vec!["account".into()],
        from_ms: 10,
        until_ms: 20,
        ..ConsentRecord::default()
    };
    let context = RequestContext { consent_id: "c-1".into(), ..context("account", B::Consent, "2.002341") };
    let policies = policies(agency());
    let permissions =
        |consent: ConsentRecord, now| policies.permissions("BANK", &context, |_| Some(consent), now);
    let held = permissions(consent.clone(), 10).expect("it holds");
    assert_eq!(refused(held.may_read(&[F::BirthName], "")), "");
    assert_eq!(refused(held.may_read(&[F::BirthDate], "")), "ATTRIBUTE_NOT_PERMITTED");
    assert_eq!((held.weakest(A::FullName), held.weakest(A::Age)), (Some(S::Folded), None));
    assert_eq!(refused(held.may(O::Patch, "")), "OPERATION_NOT_PERMITTED");
    assert_eq!(refused(held.check_consent_subject(7, "")), "");
    assert_eq!(refused(held.check_consent_subject(8, "")), "CONSENT_MISSING");
    #[rustfmt::skip]
    let cases = [
        (consent.clone(), 9), (consent.clone(), 20),
        (ConsentRecord { withdrawn_at_ms: 12, ..consent.clone() }, 13),
        (ConsentRecord { agency_id: "OTHER".into(), ..consent.clone() }, 13),
        (ConsentRecord { purposes: vec!["loan".into()], ..consent }, 13),
    ];
    for (i, (consent, now)) in cases.into_iter().enumerate() {
        assert_eq!(refused(permissions(consent, now)), "CONSENT_MISSING", "case {i} (from 0)");
    }
}

#[test]
fn province_sees_its_residents_in_either_edition() {
    let permissions = |province: &str| {
        let agency = Agency { provinces: vec![province.into()], ..agency() };
        policies(agency).permissions("BANK", &good(), |_| None, 1).expect("covered")
    };
    // He lives in province 79 of the edition before the merger, which became part of 79 of the edition after it.
    let person = full_person();
    assert!(permissions("79").covers(&person) && !permissions("01").covers(&person));
    assert_eq!(refused(permissions("01").may_touch(&person, "key")), "PERSON_NOT_FOUND");
    let homeless = dancu_proto::registry::Person::default();
    assert!(!permissions("79").covers(&homeless), "who lives nowhere known is nobody's");
    let abroad = Address { country: "FR".into(), ..Address::default() };
    assert!(!permissions("79").covers_address(&abroad));
    let at = |code: &str| Address {
        unit_code: code.into(),
        unit_edition: UnitEdition::V34.into(),
        ..Address::default()
    };
    assert!(permissions("79").covers_address(&at("79")) && !permissions("79").covers_address(&at("01")));
}

#[test]
fn province_no_longer_sees_former_temporary_residents() {
    let agency = Agency { provinces: vec!["79".into()], ..agency() };
    let on =
        |now_ms| policies(agency.clone()).permissions("BANK", &good(), |_| None, now_ms).expect("covered");
    let address =
        Address { unit_code: "79".into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    let until = Some(PartialDate { year: 1970, month: 1, day: 2 });
    let stay = TemporaryResidence { address: Some(address), until, ..TemporaryResidence::default() };
    let guest = Person { temporary_residences: vec![stay], ..Person::default() };
    // 2 January in Viet Nam ends at 17:00 UTC.
    const END: u64 = (24 + 17) * 3_600_000;
    assert!(on(END - 1).covers(&guest), "the last day");
    assert!(!on(END).covers(&guest));
}

#[test]
fn sensitive_fields_need_an_explicit_policy() {
    let religion = VerifyPermission { attribute: A::Religion.into(), weakest: 0 };
    let cases = [
        AccessPolicy { read: vec![F::Religion.into()], ..bank() },
        AccessPolicy { write: vec![F::BloodType.into()], ..bank() },
        AccessPolicy { verify: vec![religion], ..bank() },
    ];
    for policy in cases {
        assert_eq!(refused(check::policy(&policy)), "FIELD_INVALID");
        assert_eq!(check::policy(&AccessPolicy { sensitive: true, ..policy }), Ok(()));
    }
}

#[test]
fn malformed_policies_name_the_field() {
    let field =
        |checked: Result<(), Rejection>| checked.err().map(|rejection| rejection.field).unwrap_or_default();
    assert_eq!(field(check::policy(&bank())), "");
    let exact = VerifyPermission { attribute: A::FullName.into(), weakest: S::Exact.into() };
    #[rustfmt::skip]
    let cases = [
        (AccessPolicy { name: "Kyc".into(), ..bank() }, "policy.name"),
        (AccessPolicy { law: String::new(), ..bank() }, "policy.law"),
        (AccessPolicy { purposes: vec![], ..bank() }, "policy.purposes"),
        (AccessPolicy { purposes: vec!["a*".into()], ..bank() }, "policy.purposes[0]"),
        (AccessPolicy { legal_bases: vec![], ..bank() }, "policy.legal_bases"),
        (AccessPolicy { legal_bases: vec![99], ..bank() }, "policy.legal_bases[0]"),
        (AccessPolicy { read: vec![0], ..bank() }, "policy.read[0]"),
        (AccessPolicy { verify: vec![exact], ..bank() }, "policy.verify[0].weakest"),
        (AccessPolicy { operations: vec![99], ..bank() }, "policy.operations[0]"),
    ];
    for (policy, expected) in cases {
        assert_eq!(field(check::policy(&policy)), expected);
    }
    let there = policies(agency());
    let unknown = Agency { policies: vec!["other".into()], ..agency() };
    assert_eq!(field(check::agency(&unknown, &there)), "agency.policies[0]");
    let nowhere = Agency { provinces: vec!["03".into()], ..agency() };
    assert_eq!(field(check::agency(&nowhere, &there)), "agency.provinces[0]");
}

#[test]
fn explanation_agrees_with_the_decision() {
    let policies = policies(agency());
    let verify =
        |attribute: A, weakest: S| VerifyPermission { attribute: attribute.into(), weakest: weakest.into() };
    let ask = |context: RequestContext, verify: Vec<VerifyPermission>, operations: Vec<i32>| {
        let request =
            ExplainRequest { context: Some(context), verify, operations, ..ExplainRequest::default() };
        explain(&policies, "BANK", &request, |_| None, 1)
    };
    let passes = ask(good(), vec![verify(A::FullName, S::Variant)], vec![O::Patch.into()]);
    assert!(passes.permitted && passes.steps.iter().all(|step| step.passes), "{passes:?}");
    let refused = ask(good(), vec![verify(A::BirthDate, S::Unspecified)], vec![]);
    assert_eq!((refused.permitted, refused.reason()), (false, ErrorReason::AttributeNotPermitted));
    let refused = ask(context("loan", B::Law, ""), vec![], vec![]);
    assert_eq!(refused.reason(), ErrorReason::PurposeNotLicensed);
    assert!(refused.steps.iter().any(|step| step.what == "policy kyc" && !step.passes));
    let refused = ask(good(), vec![verify(A::Age, S::Folded)], vec![]);
    assert_eq!(
        refused.reason(),
        ErrorReason::AttributeNotPermitted,
        "no policy lets it ask for so weak a likeness"
    );
    let refused = ask(good(), vec![], vec![O::Find.into()]);
    assert_eq!(refused.reason(), ErrorReason::OperationNotPermitted);
}

#[test]
fn stored_procedures_replace_built_in_ones() {
    let built_in = Policies::default().procedure("1.000656").expect("it is built in");
    let put = Procedure { fields: vec![F::BirthName.into()], ..built_in.clone() };
    let changed = Policies::default().with(&row(R::Procedure(put.clone())));
    assert_eq!(changed.procedure("1.000656"), Some(put.clone()));
    assert_eq!(changed.procedures().len(), Policies::default().procedures().len());
    let withdrawn = changed.with(&row(R::Procedure(Procedure { withdrawn: true, ..put })));
    assert_eq!(withdrawn.procedure("1.000656"), None);
}

#[test]
fn distinct_wrong_claims_count_once_until_the_budget_is_exceeded() {
    let (row, spent) = charge(None, &[1, 2, 2], 3, 100);
    let row = row.expect("it changed");
    assert_eq!((row.claims.clone(), spent), (vec![1, 2], false));
    assert_eq!(charge(Some(row.clone()), &[2, 1], 3, 200), (None, false), "what is known costs nothing");
    let (row, spent) = charge(Some(row), &[3], 3, 300);
    assert!(!spent);
    let (row, spent) = charge(row, &[4], 3, 400);
    let row = row.expect("it changed");
    assert!(spent && row.spent && row.claims.len() == 3);
    assert_eq!(left(&row, 5), GuessBudget { left: 0, until_ms: 100 + GUESS_WINDOW_MS });
    assert_eq!(charge(Some(row.clone()), &[1], 3, 500), (None, true), "also what is known is refused now");
    assert_eq!(live(Some(row.clone()), 99 + GUESS_WINDOW_MS).as_ref(), Some(&row));
    assert_eq!(live(Some(row.clone()), 100 + GUESS_WINDOW_MS), None);
    let (again, spent) = charge(Some(row), &[9], 3, 100 + GUESS_WINDOW_MS);
    assert_eq!((again.map(|row| row.claims), spent), (Some(vec![9]), false));
}

#[test]
fn calls_are_limited_per_day() {
    let day = 24 * 60 * 60 * 1000;
    let (row, granted, until) = reserve(None, 60, 100, 5 * day + 3);
    assert_eq!((granted, until), (60, 6 * day));
    let (row, granted, _) = reserve(Some(row), 60, 100, 5 * day + 4);
    assert_eq!(granted, 40);
    let (row, granted, _) = reserve(Some(row), 1, 100, 5 * day + 5);
    assert_eq!((granted, row.calls), (0, 100));
    let (_, granted, _) = reserve(Some(row), 1, 100, 6 * day);
    assert_eq!(granted, 1);
}

/// A policy lists its fields, and `*` in a file is expanded when the file is applied.
#[test]
fn policy_with_all_fields_of_release_0_6_0_permits_whole_records() {
    let read = (1..=F::EidAccount as i32).filter(|number| F::try_from(*number).is_ok()).collect();
    let policy = AccessPolicy { read, sensitive: true, ..bank() };
    let permissions =
        policies(agency()).with(&row(R::Policy(policy))).permissions("BANK", &good(), |_| None, 1).unwrap();
    assert_eq!(refused(permissions.may_read_whole()), "");
}
