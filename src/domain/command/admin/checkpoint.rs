//! Stores audit log checkpoints. Each node keeps its own append-only audit log. A checkpoint is the signed size and root hash of
//! that log, and is replicated to all nodes.
//!
//! A node's first checkpoint also registers the public key for all of that node's later checkpoints. Storing a checkpoint does
//! not verify its signature. Whoever verifies an audit log later checks the signatures against the registered key. Nor does this
//! module check that each checkpoint extends the previous one, because that requires the audit log itself.
//!
//! Each central node also signs checkpoints of the write log, with the same key. They are stored with the signer's row, so a
//! faulty node cannot block the checkpoints of the others.

use dancu_messages::{Message, api};
use dancu_proto::WRITE_LOG;
use dancu_proto::registry::{Checkpoint, ErrorReason};
use dancu_proto::store::Blank;
use dancu_proto::store::reply::Reply;

use crate::command::view::{Counters, Decision, Effect, Step, Stop, View, decision};
use crate::level::{VERSION_4, VERSION_6};

/// A node's clock counts as far behind if its checkpoint seems to be this old.
const CLOCK_TOLERANCE_MS: u64 = 3_600_000;

/// Records a checkpoint. Repeating the latest checkpoint changes nothing.
pub(crate) fn commit<V: View>(view: &V, counters: Counters, given: &Checkpoint) -> Step<V, Decision> {
    let lengths = [
        ("root", given.root.len(), 32),
        ("public_key", given.public_key.len(), 32),
        ("signature", given.signature.len(), 64),
        // The first release has no such field and would not store it.
        ("note_signature", if counters.level == 0 { 0 } else { given.note_signature.len() }, 64),
    ];
    for (field, length, wanted) in lengths {
        if length != wanted && (field, length) != ("note_signature", 0) {
            return Stop::rejected(ErrorReason::FieldInvalid, field, api::ExactlyBytes { count: wanted });
        }
    }
    if given.size == 0 {
        return Stop::rejected(ErrorReason::FieldInvalid, "size", api::CHECKPOINT_EMPTY_LOG);
    }
    let is_of_writes = given.node_id == WRITE_LOG && counters.level >= VERSION_4;
    let id = if is_of_writes { given.signer_node_id } else { given.node_id };
    if view.node(id).map_err(Stop::View)?.is_none_or(|node| node.retired) {
        return Stop::rejected(ErrorReason::ClusterState, "node_id", api::NODE_ID_NOT_MEMBER);
    }
    let mut row = view.audit_log(id).map_err(Stop::View)?.unwrap_or_default();
    if row.checkpoint.iter().chain(&row.of_writes).any(|signed| signed.public_key != given.public_key) {
        return Stop::rejected(ErrorReason::ClusterState, "public_key", api::CHECKPOINT_OTHER_KEY);
    }
    let last = if is_of_writes { &mut row.of_writes } else { &mut row.checkpoint };
    if let Some((field, detail)) = last.as_ref().and_then(|last| contradiction(last, given)) {
        return Stop::rejected(ErrorReason::ClusterState, field, detail);
    }
    let effects = if last.as_ref().is_some_and(|last| last.size == given.size) {
        Vec::new()
    } else {
        let mut kept = given.clone();
        if counters.level == 0 {
            kept.note_signature.clear();
        }
        *last = Some(kept);
        // The node's records seem older than they are, which must not shorten their retention.
        if counters.level >= VERSION_6 && given.time_ms.saturating_add(CLOCK_TOLERANCE_MS) < counters.time_ms
        {
            row.clock_behind_at_ms = counters.time_ms;
        }
        vec![Effect::PutAuditLog { id, row }]
    };
    Ok(decision(effects, Reply::Checkpointed(Blank {}), counters))
}

/// If a checkpoint contradicts the previous one, returns the field at fault and an explanation.
fn contradiction(last: &Checkpoint, given: &Checkpoint) -> Option<(&'static str, Message)> {
    if given.size < last.size {
        let detail = api::CheckpointLogShorter { size: last.size };
        return Some(("size", detail.into()));
    }
    if given.size == last.size && given.root != last.root {
        return Some(("root", api::CHECKPOINT_OTHER_ROOT.into()));
    }
    None
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::AllocateNode;
    use dancu_proto::store::command::Op;

    use super::*;
    use crate::command::tests::model::Register;
    use crate::level::HIGHEST;

    fn checkpoint(size: u64, root: u8, key: u8) -> Op {
        Op::AuditCheckpoint(Checkpoint {
            node_id: 1,
            size,
            root: vec![root; 32].into(),
            public_key: vec![key; 32].into(),
            signature: vec![0; 64].into(),
            ..Checkpoint::default()
        })
    }

    #[test]
    fn audit_log_only_grows_and_keeps_its_records() {
        let mut register = Register::default();
        let refused = |register: &mut Register, op| match register.run(op).reply {
            Some(Reply::Rejected(rejection)) => rejection.field,
            Some(Reply::Checkpointed(_)) => String::new(),
            other => panic!("{other:?}"),
        };
        assert_eq!(refused(&mut register, checkpoint(5, 1, 1)), "node_id");
        register.run(Op::AllocateNode(AllocateNode { name: "central-1".into() }));
        #[rustfmt::skip]
        let cases = [
            ((0, 1, 1), "size"), ((5, 1, 1), ""), ((5, 1, 1), ""), ((5, 2, 1), "root"), ((4, 1, 1), "size"),
            ((9, 3, 2), "public_key"), ((9, 3, 1), ""), ((5, 1, 1), "size"),
        ];
        for ((size, root, key), field) in cases {
            assert_eq!(refused(&mut register, checkpoint(size, root, key)), field, "{size} {root} {key}");
        }
        let kept = register.audit_logs[&1].checkpoint.as_ref().unwrap();
        assert_eq!((kept.size, kept.root[0]), (9, 3));
        let mut short = checkpoint(10, 1, 1);
        if let Op::AuditCheckpoint(given) = &mut short {
            given.signature = vec![0; 63].into();
        }
        assert_eq!(refused(&mut register, short), "signature");
    }

    #[test]
    fn each_node_commits_to_the_write_log_with_its_own_key() {
        let mut register = Register::default();
        for name in ["central-1", "central-2"] {
            register.run(Op::AllocateNode(AllocateNode { name: name.into() }));
        }
        register.run(checkpoint(7, 1, 1));
        #[rustfmt::skip]
        let cases = [
            (VERSION_4 - 1, (1, 5, 2, 1), "node_id"), (VERSION_4, (1, 5, 2, 2), "public_key"), (VERSION_4, (1, 5, 2, 1), ""),
            (VERSION_4, (1, 4, 2, 1), "size"), (VERSION_4, (1, 5, 3, 1), "root"), (VERSION_4, (2, 4, 9, 2), ""),
            (VERSION_4, (3, 9, 2, 1), "node_id"),
        ];
        for (level, (signer_node_id, size, root, key), field) in cases {
            register.counters.level = level;
            let Op::AuditCheckpoint(given) = checkpoint(size, root, key) else { panic!("a checkpoint") };
            let given = Checkpoint { node_id: WRITE_LOG, signer_node_id, ..given };
            let refused = match register.run(Op::AuditCheckpoint(given)).reply {
                Some(Reply::Rejected(rejection)) => rejection.field,
                _ => String::new(),
            };
            assert_eq!(refused, field, "{signer_node_id} {size} {root} {key}");
        }
        let row = register.audit_logs[&1].clone();
        assert_eq!([row.checkpoint, row.of_writes].map(|kept| kept.unwrap().size), [7, 5]);
    }

    /// A member of the first release drops fields that it does not know, and the rows of all members must be equal.
    #[test]
    fn a_second_signature_is_kept_once_all_members_know_it() {
        for (level, kept) in [(0, 0), (HIGHEST, 64)] {
            let mut register = Register::default();
            register.run(Op::AllocateNode(AllocateNode { name: "central-1".into() }));
            register.counters.level = level;
            let Op::AuditCheckpoint(given) = checkpoint(5, 1, 1) else { panic!("a checkpoint") };
            let signed = |length| Checkpoint { note_signature: vec![0; length].into(), ..given.clone() };
            register.run(Op::AuditCheckpoint(signed(64)));
            let held = register.audit_logs[&1].checkpoint.clone();
            assert_eq!(held.map(|held| held.note_signature.len()), Some(kept), "level {level}");
            let short = register.run(Op::AuditCheckpoint(signed(63))).reply;
            assert_eq!(matches!(short, Some(Reply::Rejected(_))), level > 0);
        }
    }
}
