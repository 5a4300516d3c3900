//! Starts a cluster that continues the registry of an earlier one, after a permanent loss of quorum or a restore from backup.
//!
//! The new cluster skips one trillion revisions, so that no revision is ever reused. For example, suppose that the old cluster
//! reached revision 105, but only the changes up to revision 100 survived. Revisions 101 to 105 are lost, and the first change
//! in the new cluster gets revision 1,000,000,000,101.
//!
//! The lost changes may have revoked an agency's access, for example by withdrawing a consent or suspending the agency. Losing
//! such a change restores the access. The new cluster therefore does not serve agencies until an operator confirms the recovery.

use dancu_messages::api;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{BeginCluster, PolicyRow, Recovery};

use super::{Counters, Decision, Effect, Step, Stop, View, decision, next};
use crate::policy::PolicyKey;

/// The number of revisions to skip. It exceeds what the old cluster can have assigned since, even at 6,000 a second for five
/// years. Revisions stay below 2^53, the limit for exact integers in JSON, for about 9,000 recoveries.
const SKIPPED_REVISIONS: u64 = 1_000_000_000_000;

/// The number of uids to skip, which exceeds the population of the country. Agencies store uids, so a uid from a lost write must
/// not be assigned to another person.
pub const SKIPPED_UIDS: u64 = 1_000_000_000;

/// Starts the new cluster. This is the first command in its log.
pub(super) fn begin<V: View>(counters: Counters, begin: &BeginCluster) -> Step<V, Decision> {
    let mut lineage = begin.lineage.clone().unwrap_or_default();
    let Some(fork) = lineage.forks.last_mut() else {
        return Stop::rejected(ErrorReason::FieldInvalid, "lineage", api::RECOVERY_LINEAGE_REQUIRED);
    };
    let revision = counters.revision.saturating_add(SKIPPED_REVISIONS);
    fork.revision = Some(counters.revision);
    fork.resumed_at = revision;
    let recovery = Recovery {
        lineage: Some(lineage),
        lost_changes: begin.lost_changes.clone(),
        former_voters: begin.former_voters.clone(),
        confirmed_at_ms: 0,
    };
    let next_person_uid = next(counters.next_person_uid).saturating_add(SKIPPED_UIDS);
    let counters = Counters { revision, next_person_uid, ..counters };
    Ok(decision(vec![put(recovery)], Reply::PolicyChanged(true), counters))
}

/// Confirms the recovery, so that the cluster serves agencies. Repeating it changes nothing.
pub(super) fn confirm<V: View>(view: &V, counters: Counters) -> Step<V, Decision> {
    let Some(recovery) = view.policies().recovery().cloned() else {
        let detail = api::RECOVERY_NOTHING_TO_CONFIRM;
        return Stop::rejected(ErrorReason::ClusterState, "", detail);
    };
    let is_new = recovery.confirmed_at_ms == 0;
    let confirmed = || Recovery { confirmed_at_ms: counters.time_ms.max(1), ..Recovery::clone(&recovery) };
    let effects = if is_new { vec![put(confirmed())] } else { Vec::new() };
    Ok(decision(effects, Reply::PolicyChanged(is_new), counters))
}

fn put(recovery: Recovery) -> Effect {
    Effect::PutPolicy { key: PolicyKey::Recovery, row: PolicyRow { row: Some(Row::Recovery(recovery)) } }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::command::Op;
    use dancu_proto::store::{ConfirmRecovery, Fork, Lineage};
    use dancu_testkit::fixtures::plain_person;

    use super::super::model::Register;
    use super::*;
    use crate::command::tests::create;

    fn begun(forks: Vec<Fork>) -> Op {
        Op::BeginCluster(BeginCluster { lineage: Some(Lineage { forks }), ..BeginCluster::default() })
    }

    fn ended(cluster_id: &str) -> Fork {
        Fork { cluster_id: cluster_id.to_owned(), ..Fork::default() }
    }

    #[test]
    fn revisions_of_an_ended_cluster_are_never_used_again() {
        let mut register = Register::default();
        register.write(create(plain_person("Lan", "001090000001")));
        assert!(matches!(register.run(begun(Vec::new())).reply, Some(Reply::Rejected(_))));
        register.run(begun(vec![ended("a")]));
        register.write(create(plain_person("Hoa", "001090000002")));
        assert_eq!(register.counters.revision, 1 + SKIPPED_REVISIONS + 1);
        assert_eq!(register.persons.keys().copied().collect::<Vec<_>>(), [1, 2 + SKIPPED_UIDS]);

        let recovery = register.policies().recovery().cloned().expect("it was recovered");
        let lineage = recovery.lineage.clone().unwrap();
        let lost = |lineage: &Lineage, revision| lineage.lost(revision).map(|fork| fork.cluster_id.clone());
        assert_eq!(
            [1, 1 + SKIPPED_REVISIONS, 2 + SKIPPED_REVISIONS].map(|revision| lost(&lineage, revision)),
            [None, None, None]
        );
        assert_eq!(
            [2, SKIPPED_REVISIONS].map(|revision| lost(&lineage, revision)),
            [Some("a".into()), Some("a".into())]
        );

        // After a second recovery, both gaps remain.
        register.run(begun(lineage.forks.into_iter().chain([ended("b")]).collect()));
        let lineage = register.policies().recovery().unwrap().lineage.clone().unwrap();
        assert_eq!(lost(&lineage, 2), Some("a".into()));
        assert_eq!(lost(&lineage, 3 + SKIPPED_REVISIONS), Some("b".into()));
        assert_eq!(lost(&lineage, 2 + SKIPPED_REVISIONS), None);
    }

    #[test]
    fn recovery_is_confirmed_once() {
        let mut register = Register::default();
        let confirm = |register: &mut Register| register.run(Op::ConfirmRecovery(ConfirmRecovery {})).reply;
        assert!(matches!(confirm(&mut register), Some(Reply::Rejected(_))), "nothing was recovered");
        register.run(begun(vec![ended("a")]));
        assert!(register.policies().awaits_confirmation());
        assert_eq!(confirm(&mut register), Some(Reply::PolicyChanged(true)));
        assert!(!register.policies().awaits_confirmation());
        assert_eq!(confirm(&mut register), Some(Reply::PolicyChanged(false)));
    }
}
