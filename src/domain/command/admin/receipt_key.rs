//! Stores the public keys for checking receipts. A receipt is a node's signed statement of whether an agency's claims about a
//! person matched the record. Each node has one current signing key, and replicates its public key before it signs any receipt
//! with it.
//!
//! A receipt's timestamp determines which key must have signed it. This works because a node's keys are valid one after another,
//! without overlap, and because the node uses the same clock for key changes and for receipts. Keys are never removed, because
//! receipts are kept long after their key is replaced.

use dancu_messages::api;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{Blank, NewReceiptKey, ReceiptKey, ReceiptKeysRow};

use crate::command::view::{Counters, Decision, Effect, Step, Stop, View, decision};
use crate::level::CHANGES;

/// The maximum number of keys over a node's lifetime. Every node stores all keys and returns them to callers.
const MAX_KEYS: usize = 1_000;

/// Records a node's new key. Repeating the current key changes nothing.
pub(crate) fn take<V: View>(view: &V, counters: Counters, given: &NewReceiptKey) -> Step<V, Decision> {
    if given.public_key.len() != 32 {
        return Stop::rejected(ErrorReason::FieldInvalid, "public_key", api::ExactlyBytes { count: 32 });
    }
    let id = given.node_id;
    if view.node(id).map_err(Stop::View)?.is_none_or(|node| node.retired) {
        return Stop::rejected(ErrorReason::ClusterState, "node_id", api::NODE_ID_NOT_MEMBER);
    }
    let mut row = view.receipt_keys(id).map_err(Stop::View)?.unwrap_or_default();
    let done = |effects| Ok(decision(effects, Reply::ReceiptKeyTaken(Blank {}), counters));
    match row.keys.last_mut() {
        Some(last) if last.public_key == given.public_key => return done(Vec::new()),
        Some(last) if last.since_ms >= given.since_ms => {
            let detail = api::ReceiptKeyNotLater { since_ms: last.since_ms };
            return Stop::rejected(ErrorReason::ReceiptKeyRefused, "since_ms", detail);
        }
        Some(last) => last.until_ms = given.since_ms,
        None => {}
    }
    if row.keys.iter().any(|key| key.public_key == given.public_key) {
        let detail = api::RECEIPT_KEY_REUSED;
        return Stop::rejected(ErrorReason::ReceiptKeyRefused, "public_key", detail);
    }
    // A key set is searched by key, so a copy would hide the original. Logs of earlier versions are replayed without this rule.
    for other in (1..counters.next_node_id).filter(|_| counters.level >= CHANGES) {
        let keys = view.receipt_keys(other).map_err(Stop::View)?.unwrap_or_default().keys;
        if keys.iter().any(|key| key.public_key == given.public_key) {
            return Stop::rejected(
                ErrorReason::ReceiptKeyRefused,
                "public_key",
                api::RECEIPT_KEY_OF_OTHER_NODE,
            );
        }
    }
    if row.keys.len() >= MAX_KEYS {
        let detail = api::ReceiptKeyLimit { max: MAX_KEYS };
        return Stop::rejected(ErrorReason::ReceiptKeyRefused, "public_key", detail);
    }
    let key = ReceiptKey { public_key: given.public_key.clone(), since_ms: given.since_ms, until_ms: 0 };
    row.keys.push(key);
    done(vec![Effect::PutReceiptKeys { id, row: ReceiptKeysRow { keys: row.keys } }])
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::command::Op;
    use dancu_proto::store::{AllocateNode, RetireNode};

    use super::*;
    use crate::command::tests::model::Register;

    fn key(number: u16, since_ms: u64) -> Op {
        let mut public_key = vec![0; 30];
        public_key.extend(number.to_be_bytes());
        Op::ReceiptKey(NewReceiptKey { node_id: 1, public_key: public_key.into(), since_ms })
    }

    fn given(register: &mut Register, op: Op) -> String {
        match register.run(op).reply {
            Some(Reply::Rejected(rejection)) => format!("{:?} {}", rejection.reason(), rejection.field),
            Some(Reply::ReceiptKeyTaken(_)) => String::new(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn new_key_starts_after_the_last_one_and_old_keys_are_rejected() {
        let mut register = Register::default();
        assert_eq!(given(&mut register, key(1, 5)), "ClusterState node_id");
        register.run(Op::AllocateNode(AllocateNode { name: "central-1".into() }));
        #[rustfmt::skip]
        let cases = [
            (key(1, 5), ""), (key(1, 5), ""), (key(1, 9), ""), (key(2, 5), "ReceiptKeyRefused since_ms"), (key(2, 7), ""),
            (key(1, 9), "ReceiptKeyRefused public_key"), (key(3, 6), "ReceiptKeyRefused since_ms"), (key(3, 8), ""),
        ];
        for (number, (op, refused)) in cases.into_iter().enumerate() {
            assert_eq!(given(&mut register, op), refused, "case {number} (from 0)");
        }
        let periods: Vec<_> =
            register.receipt_keys[&1].keys.iter().map(|key| (key.since_ms, key.until_ms)).collect();
        assert_eq!(periods, [(5, 7), (7, 8), (8, 0)]);
        let short = NewReceiptKey { node_id: 1, public_key: vec![0; 31].into(), since_ms: 99 };
        assert_eq!(given(&mut register, Op::ReceiptKey(short)), "FieldInvalid public_key");

        for number in 4..=1_000 {
            assert_eq!(given(&mut register, key(number, 100 + u64::from(number))), "");
        }
        assert_eq!(given(&mut register, key(1_001, 9_999)), "ReceiptKeyRefused public_key");
        register.run(Op::RetireNode(RetireNode { node_id: 1 }));
        assert_eq!(given(&mut register, key(1_001, 9_999)), "ClusterState node_id");
        assert_eq!(register.receipt_keys[&1].keys.len(), 1_000, "they stay when the node has left");
    }
}
