//! Tests the Bloom filter that tracks which agencies have made too many failed verification attempts about which people. The
//! filter must be correct immediately after a write, and after a restart.

use std::time::{Duration, Instant};

use dancu_proto::registry::{AccessPolicy, Agency, LegalBasis};
use dancu_proto::store::put_policy_item::Item;
use dancu_proto::store::{ChargeGuesses, Guesses, PutPolicyItem};

use super::*;
use crate::storage::state::database::generation::GUESSES_AT_ONCE;

#[test]
fn exhausted_budgets_are_known_after_writes_and_restarts() {
    let (disk, mut log) = (Disk::new(), Log::default());
    let policy = AccessPolicy {
        name: "p".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        ..AccessPolicy::default()
    };
    let agency = Agency {
        agency_id: "G01".into(),
        policies: vec!["p".into()],
        guesses_per_person: 1,
        ..Agency::default()
    };
    for item in [Item::Policy(policy), Item::Agency(agency)] {
        let reply = apply_one(&disk.store, log.one(Op::PutPolicy(PutPolicyItem { item: Some(item) })));
        assert_eq!(reply.reply, Some(reply::Reply::PolicyChanged(true)));
    }
    // Create more rows than are loaded before the state is used. The agency exceeds its budget for the first and the last person.
    let last = 2 * GUESSES_AT_ONCE as u64 + 10;
    let is_spent = |uid| uid == 1 || uid == last;
    let claims = |uid| if is_spent(uid) { vec![1, 2] } else { vec![1] };
    let people = (1..=last).map(|person_uid| Guesses { person_uid, claims: claims(person_uid) }).collect();
    apply_one(&disk.store, log.one(Op::ChargeGuesses(ChargeGuesses { people })));

    let may_have_spent = |store: &StateStore, uid| store.view().may_have_spent("G01", uid);
    // A pair is a false positive if it shares a bit with one of those two, which happens about once in half a million.
    let false_positives = |store: &StateStore| (2..last).filter(|uid| may_have_spent(store, *uid)).count();
    assert!(may_have_spent(&disk.store, 1) && may_have_spent(&disk.store, last));
    assert!(false_positives(&disk.store) < 3);

    let disk = disk.reopen();
    let deadline = Instant::now() + Duration::from_secs(30);
    while false_positives(&disk.store) >= 3 {
        assert!(may_have_spent(&disk.store, 1) && may_have_spent(&disk.store, last));
        assert!(Instant::now() < deadline, "the rows were not read in time");
        std::thread::yield_now();
    }
    assert!(may_have_spent(&disk.store, 1) && may_have_spent(&disk.store, last));
}
