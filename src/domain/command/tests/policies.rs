//! Tests the commands for policies, consents and budgets, and the authorization of writes.

mod budgets;

use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AccessPolicy, Address, Agency, AnnulDeath, ApplyPoliciesRequest, Atomicity, Birth, ChangeCredential,
    ConsentRecord, Credential, CredentialKey, CredentialStatus, CredentialStatusChange, CredentialType,
    Death, EidAccountState, Event, Gender, Grounds, LegalBasis, LiftGuessesRequest, LiftedPeriod, Marriage,
    Operation, PartialDate, Person, PersonField, PersonKey, RequestContext, SuspendAgencyRequest,
    UnitEdition, Write, WriteOutcome,
};
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::put_policy_item::Item;
use dancu_proto::store::reply::Reply as Answer;
use dancu_proto::store::{
    ChargeGuesses, Charged, GrantConsent, Guesses, LiftedGuesses, PutPolicyItem, ReservedCalls, WriteSet,
};
use dancu_testkit::fixtures::{context, plain_person};

use super::life_events::run_as;
use super::model::Register;
use super::prelude::*;
use super::{create, import, patch};
use crate::level::HIGHEST;

const A: &str = "001090000001";
const B: &str = "001090000002";

fn put(item: Item) -> Op {
    Op::PutPolicy(PutPolicyItem { item: Some(item) })
}

fn policy(operations: &[Operation], write: &[PersonField]) -> AccessPolicy {
    AccessPolicy {
        name: "p".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        write: write.iter().map(|field| (*field).into()).collect(),
        operations: operations.iter().map(|operation| (*operation).into()).collect(),
        ..AccessPolicy::default()
    }
}

fn agency() -> Agency {
    Agency { agency_id: context().agency_id, policies: vec!["p".into()], ..Agency::default() }
}

fn lives(person: Person, province: &str) -> Person {
    let permanent_residence =
        Address { unit_code: province.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    Person { permanent_residence: Some(permanent_residence), ..person }
}

/// A registry with one person in each of two provinces, and the agency with a policy.
fn register(operations: &[Operation], write: &[PersonField], agency: Agency) -> Register {
    let mut register = Register::default();
    register.write(create(lives(plain_person("Lan", A), "79")));
    register.write(create(lives(plain_person("Hoa", B), "01")));
    register.run(put(Item::Policy(policy(operations, write))));
    assert_eq!(register.run(put(Item::Agency(agency))).reply, Some(Answer::PolicyChanged(true)));
    register
}

/// The reason for which a command of an authenticated agency is rejected; empty if it is not.
fn licensed(register: &mut Register, op: Op) -> String {
    let command = Command { context: Some(context()), op: Some(op), licensed: true, ..Command::default() };
    let rejection = match register.run_as(command).reply {
        Some(Answer::Rejected(rejection)) => rejection,
        Some(Answer::Write(WriteOutcome { outcome: Some(Outcome::Rejected(rejection)) })) => rejection,
        _ => return String::new(),
    };
    format!("{} {}", dancu_proto::error::reason_name(rejection.reason()), rejection.field)
}

fn phone(uid: u64) -> Write {
    phone_of(Key::PersonUid(uid))
}

fn phone_of(key: Key) -> Write {
    let person = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
    patch(key, &["phone_numbers"], person, 0)
}

#[test]
fn licence_limits_writes() {
    let mut bare = Register::default();
    assert_eq!(licensed(&mut bare, Op::Write(phone(1))), "AGENCY_UNKNOWN context.agency_id");
    let mut register = register(&[Operation::Patch], &[PersonField::PhoneNumbers], agency());
    assert_eq!(licensed(&mut register, Op::Write(phone(1))), "");
    let named = Person { email_addresses: vec!["lan@example.vn".into()], ..Person::default() };
    let other = patch(Key::PersonUid(1), &["email_addresses"], named, 0);
    assert_eq!(
        licensed(&mut register, Op::Write(other.clone())),
        "ATTRIBUTE_NOT_PERMITTED patch.update_mask"
    );
    let new = create(plain_person("Mai", "001090000003"));
    assert_eq!(licensed(&mut register, Op::Write(new)), "OPERATION_NOT_PERMITTED ");
    // One forbidden write fails the batch, whatever its atomicity.
    let set = WriteSet { writes: vec![phone(2), other], atomicity: Atomicity::Each.into() };
    let rejected = "ATTRIBUTE_NOT_PERMITTED writes[1].patch.update_mask";
    assert_eq!(licensed(&mut register, Op::WriteSet(set)), rejected);
    assert!(register.persons[&2].person.as_ref().is_some_and(|person| person.phone_numbers.is_empty()));
}

/// Permission to record deaths includes annulling them. Reinstating cards needs a separate permission.
#[test]
fn permission_for_an_event_includes_its_annulment() {
    let person = || Some(PersonKey { key: Some(Key::PersonUid(1)) });
    let day = Some(PartialDate { year: 2020, month: 1, day: 1 });
    let write = |life| {
        Op::Write(Write { write: Some(Kind::Event(Event { event: Some(life), ..Event::default() }.into())) })
    };
    let card = CredentialKey { r#type: CredentialType::IdentityCard.into(), number: "C1".into() };
    let lives = |reinstate| {
        let grounds = Some(Grounds { reason: "another Lan".into(), legal_basis: "12/2026".into() });
        write(Life::AnnulDeath(AnnulDeath { person: person(), grounds, reinstate, ..AnnulDeath::default() }))
    };
    let mut register = register(&[Operation::Death], &[], agency());
    register.counters.level = HIGHEST;
    let death = Life::Death(Death { person: person(), on: day, missing: false });
    assert_eq!(licensed(&mut register, write(death)), "");
    let refused = licensed(&mut register, lives(vec![card]));
    assert_eq!(refused, "OPERATION_NOT_PERMITTED annul_death.reinstate");
    assert_eq!(licensed(&mut register, lives(Vec::new())), "");
    register.run(put(Item::Policy(policy(&[Operation::Marriage], &[]))));
    assert_eq!(licensed(&mut register, lives(Vec::new())), "OPERATION_NOT_PERMITTED ");
}

/// Permission to write a name covers its parts. Provenance is not a readable field, so writing it needs permission to replace
/// whole records.
#[test]
fn every_mask_path_is_denied_by_default() {
    let mut register = register(&[Operation::Patch], &[], agency());
    for path in crate::patch::paths() {
        let refusal =
            licensed(&mut register, Op::Write(patch(Key::PersonUid(1), &[path], Person::default(), 0)));
        let reason = if path == "provenance" { "OPERATION" } else { "ATTRIBUTE" };
        assert_eq!(refusal, format!("{reason}_NOT_PERMITTED patch.update_mask"), "{path}");
    }
}

/// A card number identifies its holder. A writer who may not access the holder must not learn that the number exists.
#[test]
fn a_province_changes_the_credentials_of_its_own_people() {
    let card = |number: &str| Credential {
        r#type: CredentialType::IdentityCard.into(),
        number: number.into(),
        ..Credential::default()
    };
    let scoped = Agency { provinces: vec!["79".into()], ..agency() };
    let mut register = register(&[Operation::Credential], &[], scoped);
    for (uid, number) in [(1, A), (2, B)] {
        let key = Some(PersonKey { key: Some(Key::PersonUid(uid)) });
        let issued = Kind::Credential(ChangeCredential { key, change: Some(Change::Issue(card(number))) });
        register.write(Write { write: Some(issued) });
    }
    let revoke = |number: &str| {
        let credential = Some(CredentialKey { r#type: card(number).r#type, number: number.into() });
        let (status, since) =
            (CredentialStatus::Revoked.into(), Some(PartialDate { year: 1960, month: 0, day: 0 }));
        let change = Change::Status(CredentialStatusChange { credential, status, since });
        Op::Write(Write {
            write: Some(Kind::Credential(ChangeCredential { key: None, change: Some(change) })),
        })
    };
    assert_eq!(licensed(&mut register, revoke(A)), "");
    let nobodys = licensed(&mut register, revoke("001090000009"));
    assert_eq!(nobodys, "CREDENTIAL_NOT_FOUND status.credential");
    assert_eq!(licensed(&mut register, revoke(B)), nobodys);
}

#[test]
fn new_record_cannot_contain_credentials_that_its_writer_may_not_issue() {
    let mut register = register(&[Operation::Create, Operation::Birth], &[], agency());
    let card = Credential { r#type: CredentialType::IdentityCard.into(), ..Credential::default() };
    let with_card = Person { credentials: vec![card], ..plain_person("Mai", "") };
    let with_account = Person { eid_account: Some(EidAccountState::default()), ..plain_person("Mai", "") };
    for (person, part) in [(with_card, "credentials"), (with_account, "eid_account")] {
        let child = Some(person.clone());
        let born = Life::Birth(Birth { child, ..Birth::default() });
        let born = Write { write: Some(Kind::Event(Event { event: Some(born), ..Event::default() }.into())) };
        for (write, at) in [(create(person), "person"), (born, "birth.child")] {
            let refusal = licensed(&mut register, Op::Write(write));
            assert_eq!(refusal, format!("OPERATION_NOT_PERMITTED {at}.{part}"));
        }
    }
}

/// Otherwise repeated attempts to create a record would reveal its content.
#[test]
fn existing_record_is_matched_only_for_writers_who_may_know_it() {
    let mut register = register(&[Operation::Create], &[], agency());
    let lan = lives(plain_person("Lan", A), "79");
    let again = |person: &Person| Op::Write(import(person.clone()));
    assert_eq!(licensed(&mut register, again(&lan)), "", "its own");
    register.run(put(Item::Agency(Agency { agency_id: "OTHER".into(), ..agency() })));
    let asks = |register: &mut Register, agency_id: &str, write: Write| {
        let context = Some(RequestContext { agency_id: agency_id.into(), ..context() });
        let command = Command { context, op: Some(Op::Write(write)), licensed: true, ..Command::default() };
        match register.run_as(command).reply {
            Some(Answer::Write(WriteOutcome { outcome: Some(Outcome::Rejected(why)) })) => why.reason(),
            _ => ErrorReason::Unspecified,
        }
    };
    assert_eq!(asks(&mut register, "OTHER", import(lan.clone())), ErrorReason::IdentifierTaken);

    // An agency that changed one field does not thereby know the others.
    register.counters.level = HIGHEST;
    let called = Person { phone_numbers: vec!["0900000000".into()], ..lan };
    let calls = patch(Key::PersonUid(1), &["phone_numbers"], called.clone(), 0);
    let other = RequestContext { agency_id: "OTHER".into(), ..context() };
    let changed = run_as(&mut register, other, calls.write.unwrap());
    assert!(matches!(changed.outcome, Some(Outcome::Written(_))));
    for agency in ["OTHER", &context().agency_id] {
        assert_eq!(
            asks(&mut register, agency, import(called.clone())),
            ErrorReason::IdentifierTaken,
            "{agency}"
        );
    }
}

/// For people elsewhere, a reply reveals neither uid nor number.
#[test]
fn reply_reveals_only_people_in_the_writers_provinces() {
    let scoped = Agency { provinces: vec!["79".into()], ..agency() };
    let mut register = register(&[Operation::Death, Operation::Patch], &[PersonField::PhoneNumbers], scoped);
    let uid = |uid| Some(PersonKey { key: Some(Key::PersonUid(uid)) });
    let event =
        |life| Write { write: Some(Kind::Event(Event { event: Some(life), ..Event::default() }.into())) };
    let old = |uid, numbers: &[&str]| {
        let old_id_numbers = numbers.iter().map(|number| (*number).into()).collect();
        patch(Key::PersonUid(uid), &["old_id_numbers"], Person { old_id_numbers, ..Person::default() }, 0)
    };
    // Both have one number. The second shares another with a third person, who lives there too.
    let mai = Person { gender: Gender::Female.into(), ..plain_person("Mai", "") };
    register.write(create(lives(mai, "01")));
    register.write(old(1, &["270000001"]));
    register.write(old(2, &["270000001", "270000002"]));
    register.write(old(3, &["270000002"]));
    let by_number = |number: &str| {
        let person = Person { phone_numbers: vec!["0901234567".into()], ..Person::default() };
        Op::Write(patch(Key::OldIdNumber(number.into()), &["phone_numbers"], person, 0))
    };
    assert_eq!(licensed(&mut register, by_number("270000001")), "", "one of them lives here");
    assert_eq!(licensed(&mut register, by_number("270000002")), "PERSON_NOT_FOUND key");

    let on = |year| Some(PartialDate { year, month: 0, day: 0 });
    let marriage = Marriage { one: uid(1), other: uid(3), on: on(2015), ..Marriage::default() };
    let married = register.write(event(Life::Marriage(marriage)));
    assert!(matches!(married.outcome, Some(Outcome::Written(_))), "{married:?}");
    let death = Death { person: uid(1), on: on(2016), ..Death::default() };
    let command = Command {
        licensed: true,
        context: Some(context()),
        op: Some(Op::Write(event(Life::Death(death)))),
        ..Command::default()
    };
    match register.run_as(command).reply {
        Some(Answer::Write(WriteOutcome { outcome: Some(Outcome::Written(written)) })) => {
            assert_eq!((written.person_uid, written.others), (1, vec![]));
        }
        other => panic!("{other:?}"),
    }
}

fn suspend(suspended: bool) -> Op {
    let because = "an inquiry".into();
    Op::SuspendAgency(SuspendAgencyRequest { agency_id: context().agency_id, suspended, because })
}

#[test]
fn suspension_survives_a_change_of_the_licence() {
    let mut register = register(&[Operation::Patch], &[PersonField::PhoneNumbers], agency());
    assert_eq!(register.run(suspend(true)).reply, Some(Answer::PolicyChanged(true)));
    assert_eq!(register.run(suspend(true)).reply, Some(Answer::PolicyChanged(false)));
    register.run(put(Item::Agency(Agency { name: "renamed".into(), ..agency() })));
    assert_eq!(licensed(&mut register, Op::Write(phone(1))), "AGENCY_SUSPENDED context.agency_id");
    register.run(suspend(false));
    assert_eq!(licensed(&mut register, Op::Write(phone(1))), "");
}

#[test]
fn province_changes_its_residents_and_people_who_move_in() {
    let scoped = Agency { provinces: vec!["79".into()], ..agency() };
    let operations = [Operation::Patch, Operation::Move];
    let mut register = register(&operations, &[PersonField::PhoneNumbers], scoped);
    assert_eq!(licensed(&mut register, Op::Write(phone(1))), "");
    assert_eq!(licensed(&mut register, Op::Write(phone(2))), "PERSON_NOT_FOUND key");
    assert_eq!(licensed(&mut register, Op::Write(moved(2, "01"))), "PERSON_NOT_FOUND move.movers[0].person");
    assert_eq!(licensed(&mut register, Op::Write(moved(2, "79"))), "");
    assert_eq!(licensed(&mut register, Op::Write(phone(2))), "", "now they live here");
}

fn moved(uid: u64, to: &str) -> Write {
    use dancu_proto::registry::{Move, Mover, ResidenceKind};
    let person = Some(PersonKey { key: Some(Key::PersonUid(uid)) });
    let to = Address { unit_code: to.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    let event = Move {
        movers: vec![Mover { person, household_role: 0 }],
        to: Some(to),
        kind: ResidenceKind::Permanent.into(),
        ..Move::default()
    };
    Write { write: Some(Kind::Event(Event { event: Some(Life::Move(event)), ..Event::default() }.into())) }
}

fn consent(id: &str) -> Op {
    let consent = ConsentRecord {
        consent_id: id.into(),
        agency_id: "BANK".into(),
        fields: vec![PersonField::BirthName.into()],
        purposes: vec!["credit".into()],
        from_ms: 1,
        until_ms: 1000,
        ..ConsentRecord::default()
    };
    let key = Some(PersonKey { key: Some(Key::PersonalId(A.into())) });
    Op::GrantConsent(GrantConsent { key, consent: Some(consent) })
}

#[test]
fn consent_is_recorded_once_and_withdrawn_for_good() {
    let mut register = register(&[Operation::GrantConsent], &[], agency());
    assert_eq!(licensed(&mut register, consent("c-1")), "");
    assert_eq!(licensed(&mut register, consent("c-1")), "", "again: nothing changes");
    let kept = |register: &Register| match &register.policy_rows[&PolicyKey::Consent("c-1".into())].row {
        Some(dancu_proto::store::policy_row::Row::Consent(consent)) => consent.clone(),
        other => panic!("{other:?}"),
    };
    assert_eq!((kept(&register).person_uid, kept(&register).granted_by), (1, context().agency_id));
    assert!(register.policy_rows.contains_key(&PolicyKey::ConsentOf(1, "c-1".into())));
    let other = match consent("c-1") {
        Op::GrantConsent(mut grant) => {
            grant.consent.as_mut().unwrap().purposes.push("marketing".into());
            Op::GrantConsent(grant)
        }
        op => op,
    };
    assert_eq!(licensed(&mut register, other), "FIELD_INVALID consent.consent_id");
    assert_eq!(licensed(&mut register, Op::WithdrawConsent("c-2".into())), "CONSENT_UNKNOWN consent_id");
    assert_eq!(licensed(&mut register, Op::WithdrawConsent("c-1".into())), "");
    assert_ne!(kept(&register).withdrawn_at_ms, 0);
    assert_eq!(licensed(&mut register, consent("c-1")), "", "a repeated grant does not bring it back");
    assert_ne!(kept(&register).withdrawn_at_ms, 0);
}

/// A plausibility warning would reveal that the person is registered.
#[test]
fn people_in_other_provinces_raise_no_warning() {
    let scoped = Agency { provinces: vec!["79".into()], ..agency() };
    let mut register = register(&[Operation::Create], &[], scoped);
    register.counters.level = HIGHEST;
    let another = RequestContext { agency_id: "OTHER".into(), ..context() };
    for (given, province) in [("Mai", "01"), ("Nga", "79")] {
        let person = create(lives(plain_person(given, ""), province)).write.expect("a person to add");
        run_as(&mut register, another.clone(), person);
    }
    let again = |given| Op::Write(create(lives(plain_person(given, ""), "79")));
    assert_eq!(licensed(&mut register, again("Nga")), "DOUBTFUL person");
    assert_eq!(licensed(&mut register, again("Mai")), "");
}

#[test]
fn recording_consents_needs_a_licence() {
    let mut register = register(&[Operation::Patch], &[], agency());
    assert_eq!(licensed(&mut register, consent("c-1")), "OPERATION_NOT_PERMITTED ");
}

#[test]
fn province_withdraws_consents_of_its_residents_only() {
    let scoped = Agency { provinces: vec!["01".into()], ..agency() };
    let mut register = register(&[Operation::GrantConsent], &[], scoped);
    // The consent of a person in province 79, for another agency.
    register.run(consent("c-1"));
    assert_eq!(licensed(&mut register, Op::WithdrawConsent("c-1".into())), "CONSENT_UNKNOWN consent_id");
}

#[test]
fn policy_changes_are_atomic() {
    let mut register = register(&[], &[], agency());
    register.counters.level = HIGHEST;
    let apply = |register: &mut Register, asked: &ApplyPoliciesRequest| match register
        .run(Op::ApplyPolicies(asked.clone()))
        .reply
    {
        Some(Answer::PolicyChanged(changed)) => Ok(changed),
        Some(Answer::Rejected(rejection)) => Err((rejection.field, rejection.detail)),
        other => panic!("{other:?}"),
    };
    let credit = AccessPolicy { name: "credit".into(), ..policy(&[], &[]) };
    let bank = Agency { agency_id: "BANK".into(), policies: vec!["credit".into()], ..Agency::default() };
    let both = ApplyPoliciesRequest {
        policies: vec![credit],
        agencies: vec![bank.clone()],
        ..ApplyPoliciesRequest::default()
    };
    let mut mistaken = both.clone();
    mistaken.agencies.push(Agency {
        agency_id: "G12".into(),
        policies: vec!["credits".into()],
        ..bank.clone()
    });
    let (field, detail) = apply(&mut register, &mistaken).unwrap_err();
    assert_eq!(field, "agencies[1].policies[0]");
    assert!(detail.starts_with("agency G12: there is no policy"), "{detail}");
    assert!(!register.policies().has_policy("credit") && register.policies().agency("BANK").is_none());
    assert_eq!([apply(&mut register, &both), apply(&mut register, &both)], [Ok(true), Ok(false)]);

    // A policy can be deleted once no agency has it, also by the same change.
    let mut delete =
        ApplyPoliciesRequest { deleted_policies: vec!["credit".into()], ..ApplyPoliciesRequest::default() };
    let (field, detail) = apply(&mut register, &delete).unwrap_err();
    assert!(field == "deleted_policies[0]" && detail.contains("agency BANK"), "{detail}");
    delete.agencies.push(Agency { policies: Vec::new(), ..bank });
    assert_eq!([apply(&mut register, &delete), apply(&mut register, &delete)], [Ok(true), Ok(false)]);
    assert!(!register.policies().has_policy("credit"));
    assert_eq!(apply(&mut register, &both), Ok(true), "and comes back when it is put again");
    assert!(register.policies().has_policy("credit"));
    register.counters.level = 0;
    assert_eq!(apply(&mut register, &both).unwrap_err().0, "op");
}

/// Runs a command with the random bytes that the leader adds, all of them `seed`.
fn with_entropy(register: &mut Register, seed: u8, op: Op) -> Option<Answer> {
    let command = Command { context: Some(context()), op: Some(op), ..Command::default() };
    let entropy = vec![seed; entropy_bytes(&command)].into();
    register.run_as(Command { entropy, ..command }).reply
}

/// The agency's token of a person; empty if it gets none.
fn token(register: &Register, uid: u64) -> String {
    let policies = register.policies();
    let permissions = policies.permissions(&context().agency_id, &context(), |_| None, 1);
    permissions.map(|permissions| policies.token(uid, &permissions)).unwrap_or_default()
}

#[test]
fn tokens_last_as_long_as_the_licence() {
    let phones = &[PersonField::PhoneNumbers];
    let mut register = register(&[Operation::Patch], phones, agency());
    register.counters.level = HIGHEST;
    let by = |token: &str| Op::Write(phone_of(Key::Token(token.into())));
    assert_eq!(token(&register, 1), "");
    let gives = || put(Item::Policy(policy(&[Operation::Patch, Operation::Token], phones)));
    let refused = register.run(gives()).reply;
    assert!(matches!(refused, Some(Answer::Rejected(why)) if why.field == "entropy"), "a key is random");
    assert_eq!(with_entropy(&mut register, 1, gives()), Some(Answer::PolicyChanged(true)));
    assert_eq!(with_entropy(&mut register, 2, gives()), Some(Answer::PolicyChanged(false)));
    let first = token(&register, 1);
    assert!(!first.is_empty() && first != token(&register, 2));
    assert_eq!(licensed(&mut register, by(&first)), "");
    let person = |uid: u64| register.persons[&uid].person.as_ref().unwrap().phone_numbers.len();
    assert_eq!((person(1), person(2)), (1, 0));
    assert_eq!(licensed(&mut register, by("person_1")), "PERSON_NOT_FOUND key");
    assert_eq!(licensed(&mut register, Op::Write(phone(1))), "ATTRIBUTE_NOT_PERMITTED key");

    // A mistaken policy change does not invalidate tokens permanently.
    with_entropy(&mut register, 3, put(Item::Policy(policy(&[Operation::Patch], phones))));
    assert_eq!(licensed(&mut register, by(&first)), "PERSON_NOT_FOUND key");
    assert_eq!(
        (token(&register, 1), licensed(&mut register, Op::Write(phone(1)))),
        (String::new(), "ATTRIBUTE_NOT_PERMITTED key".to_owned()),
        "nor does it let the agency use uids"
    );
    with_entropy(&mut register, 4, gives());
    assert_eq!(token(&register, 1), first);

    // Removing all of the agency's policies does.
    let permissions = |policies| ApplyPoliciesRequest {
        agencies: vec![Agency { policies, ..agency() }],
        ..ApplyPoliciesRequest::default()
    };
    with_entropy(&mut register, 5, Op::ApplyPolicies(permissions(Vec::new())));
    let key = PolicyKey::TokenKey(context().agency_id);
    let kept = register.policy_rows.get(&key).and_then(|row| row.row.clone());
    assert!(matches!(kept, Some(Row::TokenKey(row)) if row.key.is_empty()));
    with_entropy(&mut register, 6, Op::ApplyPolicies(permissions(vec!["p".into()])));
    let second = token(&register, 1);
    assert!(!second.is_empty() && second != first);
    assert_eq!(licensed(&mut register, by(&first)), "PERSON_NOT_FOUND key");
    assert_eq!(licensed(&mut register, by(&second)), "");
}
