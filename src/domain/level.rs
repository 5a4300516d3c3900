//! The level of a cluster: what its log may contain.
//!
//! During an upgrade, nodes of several versions form one cluster. The level is a number in the replicated state. Nothing that a
//! version added is written to the log before the level has reached it, so every member can read the log, and each node can
//! return to its former version. The leader raises the level after all members have offered a higher one (`raft::levels`). It
//! never falls. A node does not start if its version does not support the level of its cluster.
//!
//! | level | changes |
//! |---|---|
//! | 0 | |
//! | 1 | a name may be a given name alone; a residence file may have hyphens and slashes, and 1,000 people |
//! | | codes of ethnicities are those of the list of 2008 |
//! | | an electronic identity account needs a card in force, also at level 1, and a foreigner's residence card is one |
//! | | a checkpoint of an audit log keeps its signature for witnesses |
//! | | an import recognises people by name if one of the two records has no personal id |
//! | | doubtful writes are rejected until confirmed |
//! | | wrong claims of an agency can be forgotten |
//! | | several changes of policies are decided together, and policies can be deleted |
//! | | a death, a marriage or a merge may be annulled, and a cancelled personal id revived |
//! | 2 | the log carries the rows that the leader decided, not commands that every node decides |
//! | | change feeds |
//! | | a cluster that goes on with the register of an earlier one |
//! | | policies for statistics and for the disclosure of accesses |
//! | 3 | the record of a spouse has the day of the marriage |
//! | | the reply to a write names what is unusual in it |
//! | | agencies name people by tokens |
//! | | every node names its state to the others (`raft::agreement`) |
//!
//! Up to level 1 every node decides each logged command, even one that replays it years later. So these rules never change,
//! the texts of rejections included: they are stored with the reply and compared between nodes. From level 2 on only the leader
//! decides, and rules may differ between versions.
//!
//! A new level needs a row here and in [`added`], a new [`HIGHEST`], and a line in [`needed`] for each new kind of command.

use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{AccessPolicy, Operation, PersonKey, Write};
use dancu_proto::store::command::Op;
use dancu_proto::store::put_policy_item::Item;
use dancu_proto::store::{Command, PutPolicyItem};

use super::command::is_annulment;
use super::policy::refusal::named;

/// The lowest level at which this version runs.
pub const LOWEST: u32 = 0;

/// The highest level at which this version runs.
pub const HIGHEST: u32 = 3;

/// From this level on, the log carries the rows that the leader decided.
pub const CHANGES: u32 = 2;

/// From this level on, the link between spouses has the day of their marriage, the reply to a write names unusual doubts, and agencies
/// may have tokens.
pub const MARRIAGE_DAYS: u32 = 3;

/// From this level on, every node names its state to the others.
pub const STATE_MARKS: u32 = 3;

/// Operations with the levels that brought them; the others came with the first release.
const NEW_OPERATIONS: [(Operation, u32); 3] = [
    (Operation::Statistics, CHANGES),
    (Operation::DiscloseAccesses, CHANGES),
    (Operation::Token, MARRIAGE_DAYS),
];

/// Whether this version runs at a level.
pub fn is_known(level: u32) -> bool {
    (LOWEST..=HIGHEST).contains(&level)
}

/// The changes of a level in short, for operators; empty for an unknown one.
pub fn added(level: u32) -> &'static str {
    match level {
        0 => "the first release",
        1 => "annulments, confirmation of doubtful writes, the ethnicity codes of 2008",
        CHANGES => "the leader decides alone, so that rules may change between versions; change feeds",
        MARRIAGE_DAYS => {
            "days of marriages in the records of spouses, unusual writes named in the reply, tokens for people"
        }
        _ => "",
    }
}

/// The lowest level at which a command may be proposed. An earlier version would drop the unknown parts and decide the rest.
pub fn needed(command: &Command) -> u32 {
    let of_key = |key: Option<&PersonKey>| match key.and_then(|key| key.key.as_ref()) {
        Some(Key::Token(_)) => MARRIAGE_DAYS,
        _ => 0,
    };
    let of_write = |write: &Write| {
        let keys = named(write).iter().map(|(_, key)| of_key(Some(key))).max().unwrap_or_default();
        keys.max(is_annulment(write).into())
    };
    // Nodes of earlier versions would refuse the policy, and up to level 1 every node decides.
    let of_policy = |policy: &AccessPolicy| {
        let since = |operation| {
            NEW_OPERATIONS.iter().find(|(new, _)| *new == operation).map_or(0, |(_, level)| *level)
        };
        let operations = policy.operations().map(since).max().unwrap_or_default();
        operations.max(if policy.withheld_days > 0 { CHANGES } else { 0 })
    };
    match &command.op {
        Some(Op::Write(_) | Op::WriteSet(_)) => {
            command.writes().iter().map(of_write).max().unwrap_or_default()
        }
        Some(Op::LiftGuesses(asked)) => of_key(asked.key.as_ref()).max(1),
        Some(Op::GrantConsent(grant)) => of_key(grant.key.as_ref()),
        Some(Op::ApplyPolicies(asked)) => asked.policies.iter().map(of_policy).max().unwrap_or_default().max(1),
        Some(Op::PutPolicy(PutPolicyItem { item: Some(Item::Policy(policy)) })) => of_policy(policy),
        Some(Op::PutPolicy(PutPolicyItem { item: Some(Item::Feed(_) | Item::DeletedFeed(_)) })) => CHANGES,
        Some(
            Op::AllocateNode(_)
            | Op::RetireNode(_)
            | Op::CompactHistory(_)
            | Op::AuditCheckpoint(_)
            | Op::PutPolicy(_)
            | Op::SuspendAgency(_)
            | Op::WithdrawConsent(_)
            | Op::ChargeGuesses(_)
            | Op::ReserveCalls(_)
            | Op::ReceiptKey(_)
            // Rejected where nothing was recovered, and a recovered cluster began at the level that knows it.
            | Op::ConfirmRecovery(_),
        )
        | None => 0,
        Some(Op::BeginCluster(_)) => CHANGES,
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::event::Event as Life;
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::{
        AnnulDeath, ApplyPoliciesRequest, Event, LiftGuessesRequest, SetPersonStatus,
    };
    use dancu_proto::store::{GrantConsent, WriteSet};

    use super::*;

    #[test]
    fn every_level_up_to_the_highest_is_known_and_described() {
        for level in LOWEST..=HIGHEST {
            assert!(is_known(level) && !added(level).is_empty(), "level {level}");
        }
        assert!(!is_known(HIGHEST + 1));
        assert_eq!(added(u32::MAX), "");
    }

    #[test]
    fn a_command_needs_the_level_that_brought_any_part_of_it() {
        let annul = Event { event: Some(Life::AnnulDeath(AnnulDeath::default())), source: None };
        let annul = Write { write: Some(Kind::Event(annul.into())) };
        let needed = |op| needed(&Command { op: Some(op), ..Command::default() });
        assert_eq!(needed(Op::Write(Write::default())), 0);
        assert_eq!(needed(Op::Write(annul.clone())), 1);
        let set = |writes| Op::WriteSet(WriteSet { writes, ..WriteSet::default() });
        assert_eq!(needed(set(vec![Write::default(); 2])), 0);
        assert_eq!(needed(set(vec![Write::default(), annul])), 1);
        assert_eq!(needed(Op::LiftGuesses(LiftGuessesRequest::default())), 1);
        let policy = |operations: &[Operation]| AccessPolicy {
            operations: operations.iter().map(|operation| (*operation).into()).collect(),
            ..AccessPolicy::default()
        };
        let put = |policy| Op::PutPolicy(PutPolicyItem { item: Some(Item::Policy(policy)) });
        let apply = |policy| {
            let policies = vec![policy];
            Op::ApplyPolicies(ApplyPoliciesRequest { policies, ..ApplyPoliciesRequest::default() })
        };
        for (operations, alone, among_others) in [
            (&[Operation::Find][..], 0, 1),
            (&[Operation::Statistics], 2, 2),
            (&[Operation::Find, Operation::DiscloseAccesses], 2, 2),
            (&[Operation::Statistics, Operation::Token], 3, 3),
        ] {
            assert_eq!(needed(put(policy(operations))), alone);
            assert_eq!(needed(apply(policy(operations))), among_others);
        }
        assert_eq!(needed(put(AccessPolicy { withheld_days: 1, ..policy(&[]) })), 2);
        for (key, level) in [(Key::PersonUid(1), 0), (Key::Token("a token".into()), 3)] {
            let key = Some(PersonKey::from(key));
            let set = SetPersonStatus { key: key.clone(), ..SetPersonStatus::default() };
            assert_eq!(needed(Op::Write(Write { write: Some(Kind::SetStatus(set)) })), level);
            assert_eq!(needed(Op::GrantConsent(GrantConsent { key: key.clone(), consent: None })), level);
            assert_eq!(
                needed(Op::LiftGuesses(LiftGuessesRequest { key, ..Default::default() })),
                level.max(1)
            );
        }
    }
}
