//! Starts a cluster that continues the registry of an earlier one, after a permanent loss of quorum or a restore from backup.
//!
//! The new cluster skips ahead, so that no revision or uid is ever reused. For example, suppose that the old cluster reached
//! revision 105, but only the changes up to revision 100 survived. Revisions 101 to 105 are lost. The command names a far higher
//! number, which the recovering node has derived from the time (`tasks::recovery::numbering`). The new cluster's revisions and uids
//! both start after that number.
//!
//! The lost changes may have revoked an agency's access, for example by withdrawing a consent or suspending the agency. Losing
//! such a change restores the access. The new cluster therefore does not serve agencies until an operator confirms the recovery.

use dancu_messages::api;
use dancu_proto::registry::ErrorReason;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{BeginCluster, Recovery};

use crate::command::view::RowAccess as _;
use crate::command::view::{Counters, Decision, Step, Stop, View, decision, next};
use crate::policy::keys::RecoveryKey;

/// The number of revisions that a cluster skipped before cluster version 4. Nodes still replay such commands.
const SKIPPED_REVISIONS: u64 = 1_000_000_000_000;

/// The number of uids that a cluster skipped before cluster version 4. Later clusters record their first uid in the lineage.
pub const SKIPPED_UIDS: u64 = 1_000_000_000;

/// Starts the new cluster. This is the first command in its log.
pub(crate) fn begin<V: View>(counters: Counters, begin: &BeginCluster) -> Step<V, Decision> {
    let mut lineage = begin.lineage.clone().unwrap_or_default();
    let Some(fork) = lineage.forks.last_mut() else {
        return Stop::rejected(ErrorReason::FieldInvalid, "lineage", api::RECOVERY_LINEAGE_REQUIRED);
    };
    let next_uid = next(counters.next_person_uid);
    let (revision, next_person_uid) = if begin.resume_at == 0 {
        (counters.revision.saturating_add(SKIPPED_REVISIONS), next_uid.saturating_add(SKIPPED_UIDS))
    } else {
        // The counters never decrease, whatever the command says.
        let revision = begin.resume_at.max(counters.revision).max(next_uid);
        fork.first_uid = revision.saturating_add(1);
        (revision, fork.first_uid)
    };
    fork.revision = Some(counters.revision);
    fork.resumed_at = revision;
    let recovery = Recovery {
        lineage: Some(lineage),
        lost_changes: begin.lost_changes.clone(),
        former_voters: begin.former_voters.clone(),
        confirmed_at_ms: 0,
    };
    let counters = Counters { revision, next_person_uid, ..counters };
    Ok(decision(vec![RecoveryKey.put(recovery)], Reply::PolicyChanged(true), counters))
}

/// Confirms the recovery, so that the cluster serves agencies. Repeating it changes nothing.
pub(crate) fn confirm<V: View>(view: &V, counters: Counters) -> Step<V, Decision> {
    let Some(recovery) = view.policies().recovery().cloned() else {
        let detail = api::RECOVERY_NOTHING_TO_CONFIRM;
        return Stop::rejected(ErrorReason::ClusterState, "", detail);
    };
    let is_new = recovery.confirmed_at_ms == 0;
    let confirmed = || Recovery { confirmed_at_ms: counters.time_ms.max(1), ..Recovery::clone(&recovery) };
    let effects = if is_new { vec![RecoveryKey.put(confirmed())] } else { Vec::new() };
    Ok(decision(effects, Reply::PolicyChanged(is_new), counters))
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::command::Op;
    use dancu_proto::store::{ConfirmRecovery, Fork, Lineage};
    use dancu_testkit::fixtures::plain_person;

    use super::*;
    use crate::command::tests::create;
    use crate::command::tests::model::Register;

    fn begun(forks: Vec<Fork>) -> Op {
        resumed(forks, 0)
    }

    fn ended(cluster_id: &str) -> Fork {
        Fork { cluster_id: cluster_id.to_owned(), ..Fork::default() }
    }

    fn resumed(forks: Vec<Fork>, resume_at: u64) -> Op {
        let lineage = Some(Lineage { forks });
        Op::BeginCluster(BeginCluster { lineage, resume_at, ..BeginCluster::default() })
    }

    fn lineage(register: &Register) -> Lineage {
        register.policies().recovery().unwrap().lineage.clone().unwrap()
    }

    #[test]
    fn revisions_and_uids_start_after_the_number_in_the_command() {
        const START: u64 = 1 << 47;
        let mut register = Register::default();
        register.write(create(plain_person("Lan", "001090000001")));
        register.run(resumed(vec![ended("a")], START));
        register.write(create(plain_person("Hoa", "001090000002")));
        assert_eq!(register.counters.revision, START + 1);
        assert_eq!(register.persons.keys().copied().collect::<Vec<_>>(), [1, START + 1]);
        let first = lineage(&register);
        assert_eq!(first.first_uids(), [START + 1]);
        // The second and third revisions are those of siblings, which an earlier release and this one began.
        let revisions = [2, SKIPPED_REVISIONS + 2, START - 1000, 1, START, START + 1];
        assert_eq!(revisions.map(|it| first.lost(it).is_some()), [true, true, true, false, false, false]);

        register.run(resumed([first.forks, vec![ended("b")]].concat(), 7));
        assert!(register.counters.revision > START && register.counters.next_person_uid > START + 1);
    }

    #[test]
    fn command_of_an_earlier_release_skips_fixed_numbers() {
        let mut register = Register::default();
        register.write(create(plain_person("Lan", "001090000001")));
        assert!(matches!(register.run(begun(Vec::new())).reply, Some(Reply::Rejected(_))));
        register.run(begun(vec![ended("a")]));
        register.write(create(plain_person("Hoa", "001090000002")));
        assert_eq!(register.counters.revision, 1 + SKIPPED_REVISIONS + 1);
        assert_eq!(register.persons.keys().copied().collect::<Vec<_>>(), [1, 2 + SKIPPED_UIDS]);

        let recovery = register.policies().recovery().cloned().expect("it was recovered");
        let lineage = recovery.lineage.clone().unwrap();
        assert!(lineage.first_uids().is_empty(), "a replay stores the same bytes as before");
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
