//! Tests what a restore does to subscriptions.

use dancu_domain::feed::roster::{self, MemberKey};
use dancu_proto::store::{ChangeSubscriptions, SubscriptionChange};

use super::*;

#[test]
fn restore_keeps_later_subscriptions_revives_no_ended_one_and_marks_the_lost() {
    const START_MS: u64 = 1_781_481_600_000;
    const YEAR_MS: u64 = 366 * 86_400_000;
    let create = |n: u64| {
        let person = Some(plain_person("An", &format!("00109000000{n}")));
        Op::Write(Write { write: Some(Kind::Create(CreatePerson { person, accept_existing: false }.into())) })
    };
    let change = |reference: &str, person_uid, years: u64| {
        let until_ms = if years == 0 { 0 } else { START_MS + years * YEAR_MS };
        let change =
            SubscriptionChange { reference: reference.into(), person_uid, until_ms, ..Default::default() };
        Op::ChangeSubscriptions(ChangeSubscriptions { feed: "customers".into(), changes: vec![change] })
    };
    let Op::PutPolicy(PutPolicyItem { item: Some(Item::Feed(plain)) }) = feed("customers") else {
        unreachable!()
    };
    let before = [
        put(Item::Policy(AccessPolicy { operations: vec![Operation::Subscribe.into()], ..policy("p") })),
        agency("Bank", &["p"]),
        put(Item::Feed(Feed { max_subscriptions: 10, ..plain })),
        create(1),
        change("steady", 1, 1),
        change("ended", 1, 1),
        change("renewed", 1, 1),
    ];
    let later = [
        change("ended", 0, 0),
        change("renewed", 1, 2),
        change("new", 1, 1),
        create(2),
        change("lost", 2, 1),
    ];

    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [earlier, newest] = folders.each_ref().map(|folder| open(folder.path()));
    apply(&earlier, START_MS, before.clone());
    apply(&newest, START_MS, before.into_iter().chain(later));
    let since = Since::of(&newest, crate::backup::archive::point(&earlier.applied())).unwrap();
    let withdrawn = since.carry_into(&earlier).unwrap();
    assert_eq!(
        withdrawn.lost_subscriptions,
        BTreeMap::from([("customers".to_owned(), vec!["lost".to_owned()])])
    );

    let state = |reference: &str| {
        let key = MemberKey { roster: "BANK\ncustomers", member: roster::number_of(reference) };
        let member = earlier.view().row(&key).unwrap().unwrap();
        let is_active =
            |years| roster::subscription(&member, START_MS + years * YEAR_MS + YEAR_MS / 2).is_some();
        (is_active(0), is_active(1), member.subscription.as_ref().unwrap().lost)
    };
    let expected = [
        (true, false, false),
        (false, false, false),
        (true, true, false),
        (true, false, false),
        (false, false, true),
    ];
    assert_eq!(["steady", "ended", "renewed", "new", "lost"].map(state), expected);
}
