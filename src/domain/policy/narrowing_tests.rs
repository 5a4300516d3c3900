//! Tests that removing a permission from a policy never permits more.

use std::collections::BTreeSet;

use dancu_proto::json::Words;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{ApplyPoliciesRequest, CredentialType, PersonField, VerifyPermission};
use dancu_testkit::seeds::random_cases;
use proptest::prelude::*;
use proptest::sample::subsequence;

use super::*;
use crate::feed::Scope;

const AGENCY: &str = "SHOP";

/// Each policy covers one of these purposes.
const PURPOSES: [&str; 2] = ["sale", "credit"];

fn values<E: Words>() -> impl Iterator<Item = E> {
    E::NUMBERS.iter().filter_map(|number| E::try_from(*number).ok())
}

/// A few values. Half of the lists include `pivotal`, on which other permissions depend.
fn some<E: Words>(pivotal: E) -> impl Strategy<Value = Vec<i32>> {
    let pivotal = proptest::option::of(Just::<i32>(pivotal.into()));
    (subsequence(E::NUMBERS, 0..=4), pivotal)
        .prop_map(|(few, pivotal)| few.into_iter().chain(pivotal).collect())
}

fn any_policy(name: &'static str) -> impl Strategy<Value = AccessPolicy> {
    let lists = (
        some(PersonField::PersonalId),
        some(Attribute::FullName),
        some(PersonField::Credentials),
        some(Operation::Token),
    );
    (0..PURPOSES.len(), lists).prop_map(move |(purpose, (read, verify, write, operations))| AccessPolicy {
        name: name.into(),
        law: "a law".into(),
        purposes: vec![PURPOSES[purpose].into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        read,
        verify: verify.into_iter().map(|attribute| VerifyPermission { attribute, weakest: 0 }).collect(),
        write,
        operations: operations.into_iter().filter(|it| *it != Operation::Annulment as i32).collect(),
        sensitive: true,
        ..AccessPolicy::default()
    })
}

/// Gives the agency these policies, as the leader would.
fn applied(before: &Policies, policies: Vec<AccessPolicy>) -> Policies {
    let names = policies.iter().map(|policy| policy.name.clone()).collect();
    let agencies = vec![Agency { agency_id: AGENCY.into(), policies: names, ..Agency::default() }];
    let rows =
        change::all(before, &ApplyPoliciesRequest { policies, agencies, ..Default::default() }).unwrap();
    let rows = change::with_token_keys(before, rows, &[7; KEY_BYTES]).unwrap();
    rows.into_values().fold(before.clone(), |all, row| all.with(&PolicyRow { row: Some(row) }))
}

/// Lists everything that the agency may do for a purpose. Empty if no policy covers the purpose.
fn abilities(policies: &Policies, purpose: &str) -> BTreeSet<String> {
    let context = RequestContext { purpose: purpose.into(), ..RequestContext::default() };
    let Ok(licence) = policies.covering(AGENCY, &context, 1) else { return BTreeSet::new() };
    let mut all = vec![
        ("see uids".to_owned(), licence.knows_uids()),
        ("look up by uid".to_owned(), licence.may_name(&Key::PersonUid(1).into(), "").is_ok()),
        ("get tokens".to_owned(), !policies.token(1, &licence).is_empty()),
        ("read whole records".to_owned(), licence.may_read_whole().is_ok()),
    ];
    for field in values::<PersonField>() {
        let feed = Feed { fields: vec![field.into()], ..Feed::default() };
        all.push((format!("read {field:?}"), licence.may_read(&[field], "").is_ok()));
        all.push((format!("write {field:?}"), licence.may_write(&[field], "").is_ok()));
        all.push((format!("follow {field:?}"), Scope::new(feed, licence.clone(), 1).is_ok()));
    }
    all.extend(values::<Attribute>().map(|it| (format!("verify {it:?}"), licence.weakest(it).is_some())));
    all.extend(values::<Operation>().map(|it| (format!("do {it:?}"), licence.may(it, "").is_ok())));
    all.extend(
        values::<CredentialType>()
            .map(|it| (format!("check {it:?}"), licence.may_check(it.into(), "").is_ok())),
    );
    all.into_iter().filter(|(_, is_permitted)| *is_permitted).map(|(what, _)| what).collect()
}

/// The variants of a policy that lack one field, attribute or operation.
fn narrowed(policy: &AccessPolicy) -> Vec<AccessPolicy> {
    fn without_each<T: Clone>(list: &[T]) -> impl Iterator<Item = Vec<T>> {
        (0..list.len()).map(move |i| [&list[..i], &list[i + 1..]].concat())
    }
    let mut all = Vec::new();
    all.extend(without_each(&policy.read).map(|read| AccessPolicy { read, ..policy.clone() }));
    all.extend(without_each(&policy.verify).map(|verify| AccessPolicy { verify, ..policy.clone() }));
    all.extend(without_each(&policy.write).map(|write| AccessPolicy { write, ..policy.clone() }));
    all.extend(
        without_each(&policy.operations).map(|operations| AccessPolicy { operations, ..policy.clone() }),
    );
    all
}

proptest! {
    #![proptest_config(random_cases())]

    #[test]
    #[ignore = "slow"]
    fn removing_a_permission_never_permits_more(one in any_policy("one"), other in any_policy("other")) {
        let before = applied(&Policies::default(), vec![one.clone(), other.clone()]);
        let permitted = PURPOSES.map(|purpose| abilities(&before, purpose));
        for narrower in narrowed(&one) {
            let after = applied(&before, vec![narrower, other.clone()]);
            for (purpose, permitted) in PURPOSES.iter().zip(&permitted) {
                let gained = &abilities(&after, purpose) - permitted;
                prop_assert!(gained.is_empty(), "{gained:?} for {purpose}");
            }
        }
    }
}
