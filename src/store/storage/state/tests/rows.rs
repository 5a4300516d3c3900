//! Tests the typed rows of the policy table.

use dancu_domain::book::{BookEntryKey, BookIndexKey, Index};
use dancu_domain::command::View as _;
use dancu_domain::feed::roster::{HeadKey, MemberKey, Slot, SlotKey, SubscribersKey};
use dancu_domain::policy::budget::{CallsKey, GuessesKey, ShareKey};
use dancu_domain::policy::keys::{
    AccessPolicyKey, AgencyKey, AmendmentKey, ConsentKey, ConsentOfKey, FeedKey, IssuerKey, ProcedureKey,
    RecoveryKey, RestrictionKey, TokenSecretKey,
};
use dancu_domain::policy::officers::OfficerReadsKey;
use dancu_domain::requests::{ChangeRequestKey, OpenRequestsKey, QueuedKey, RequestsOfKey};
use dancu_domain::rows::{PolicyKey, RowKey};
use dancu_proto::registry::{CivilAct, RequestContext};
use dancu_proto::store::PolicyRow;
use dancu_proto::store::policy_row::Row;

use super::Disk;
use crate::storage::error::StorageError;
use crate::storage::state::StateStore;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::tables::{Row as _, Table, policy_key};

/// A key, a value of its type, and the bytes that releases have stored for the key.
type Example = (PolicyKey, Row, &'static [u8]);

fn example<K: RowKey<Value: Default>>(key: K, bytes: &'static [u8]) -> Example {
    let (key, row) = key.entry(K::Value::default());
    (key, row, bytes)
}

pub(super) fn of_each_kind() -> Vec<Example> {
    let context = RequestContext { agency_id: "A".into(), officer_id: "17".into(), ..Default::default() };
    let act = CivilAct { revision: 2, person_uids: vec![1], ..Default::default() };
    let slot = |slot| SlotKey { roster: "A", slot };
    vec![
        example(AgencyKey("A"), b"aA"),
        example(ProcedureKey("1.2"), b"r1.2"),
        example(AccessPolicyKey("P"), b"pP"),
        example(FeedKey("F"), b"fF"),
        example(IssuerKey("I"), b"iI"),
        example(AmendmentKey("M"), b"zM"),
        example(TokenSecretKey("A"), b"tA"),
        example(RecoveryKey, b"l"),
        example(RestrictionKey, b"s"),
        example(ConsentKey("C"), b"cC"),
        example(ConsentOfKey { uid: 1, id: "C" }, b"u\0\0\0\0\0\0\0\x01C"),
        example(GuessesKey { agency: "A", uid: 1 }, b"gA\0\0\0\0\0\0\0\0\x01"),
        example(CallsKey("A"), b"nA"),
        example(ShareKey { node_id: 1, share: "S" }, b"h\0\0\0\0\0\0\0\x01S"),
        example(OfficerReadsKey { context: &context, policy: "P" }, b"oA\x0017\0P"),
        example(ChangeRequestKey("R"), b"eR"),
        example(RequestsOfKey(1), b"g\0\0\0\0\0\0\0\0\x01"),
        example(OpenRequestsKey("A"), b"mA"),
        example(QueuedKey { queue: "Q", id: "R" }, b"qQ\0R"),
        example(HeadKey("A"), b"wA\0h\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"),
        example(MemberKey { roster: "A", member: 1 }, b"wA\0m\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01"),
        example(slot(Slot::Change { sequence: 2, member: 1 }), b"wA\0c\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01"),
        example(slot(Slot::Due { at_ms: 2, member: 1 }), b"wA\0d\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01"),
        example(SubscribersKey(1), b"b\0\0\0\0\0\0\0\x01"),
        example(BookIndexKey { index: Index::Person(1), position: "x" }, b"kp1/x"),
        example(BookEntryKey(&act), b"j\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01"),
    ]
}

fn store_row(store: &StateStore, key: &PolicyKey, row: Option<&Row>) {
    let generation = store.live().generation;
    let value = PolicyRow { row: row.cloned() }.to_value();
    generation.db().put_cf(generation.table(Table::Policy), policy_key(key), value).unwrap();
}

fn is_corrupt<T>(read: Result<T, StorageError>) -> bool {
    matches!(read, Err(StorageError::Corrupt { .. }))
}

#[test]
fn keys_have_their_released_bytes() {
    for (key, _, bytes) in of_each_kind() {
        assert_eq!(policy_key(&key), bytes, "{key:?}");
    }
}

#[test]
fn value_of_another_kind_is_an_error() {
    let disk = Disk::new();
    let generation = disk.store.live().generation;
    let examples = of_each_kind();

    for (key, own, _) in &examples {
        let others = examples.iter().map(|(_, row, _)| row).filter(|row| *row != own);
        for other in others.map(Some).chain([None]) {
            store_row(&disk.store, key, other);
            assert!(is_corrupt(disk.store.view().policy_row(key)), "a read of {key:?}");
            assert!(is_corrupt(Tables::new(&generation).policy_row(key)), "a decision on {key:?}");
        }

        store_row(&disk.store, key, Some(own));
        assert_eq!(disk.store.view().policy_row(key).unwrap().as_ref(), Some(own));
    }
}

#[test]
fn scans_fail_on_a_value_of_another_kind() {
    let disk = Disk::new();
    for (key, _, _) in of_each_kind() {
        store_row(&disk.store, &key, Some(&Row::OpenRequests(1)));
    }

    let view = disk.store.view();
    assert!(is_corrupt(view.consents_of(1)));
    assert!(is_corrupt(view.acts(Index::Person(1), "", 10)));
    assert!(is_corrupt(disk.store.consents_withdrawn_since(0)));
    assert!(is_corrupt(disk.store.token_key_rows()));
    assert!(is_corrupt(disk.store.live().generation.position()));
}
