//! Tests commands when reading the registry fails, and tests overlays (views of the registry that include pending changes).

use std::fmt;

use std::collections::BTreeSet;

use dancu_proto::registry::Atomicity;
use dancu_proto::store::{AllocateNode, AuditLogRow, PolicyRow, ReceiptKeysRow, WriteSet};
use dancu_testkit::fixtures::{context, plain_person};

use super::create;
use super::model::Register;
use super::prelude::*;
use crate::policy::{Policies, PolicyKey};

#[test]
fn a_fault_of_the_view_is_passed_on() {
    struct Broken;
    impl View for Broken {
        type Error = fmt::Error;
        fn person(&self, _: u64) -> Result<Option<Arc<PersonRow>>, Self::Error> {
            Err(fmt::Error)
        }
        fn version_before(&self, _: u64, _: u64) -> Result<Option<Arc<PersonRow>>, Self::Error> {
            Err(fmt::Error)
        }
        fn personal_id(&self, _: &str) -> Result<Option<PersonalIdRow>, Self::Error> {
            Err(fmt::Error)
        }
        fn holders(&self, _: &Alias, _: usize) -> Result<Vec<u64>, Self::Error> {
            Err(fmt::Error)
        }
        fn node(&self, _: u64) -> Result<Option<NodeRow>, Self::Error> {
            Err(fmt::Error)
        }
        fn audit_log(&self, _: u64) -> Result<Option<AuditLogRow>, Self::Error> {
            Err(fmt::Error)
        }
        fn policy_row(&self, _: &PolicyKey) -> Result<Option<PolicyRow>, Self::Error> {
            Err(fmt::Error)
        }
        fn policies(&self) -> Arc<Policies> {
            Arc::default()
        }
        fn receipt_keys(&self, _: u64) -> Result<Option<ReceiptKeysRow>, Self::Error> {
            Err(fmt::Error)
        }
        fn live_node_named(&self, _: &str) -> Result<Option<u64>, Self::Error> {
            Err(fmt::Error)
        }
    }
    let person = || Op::Write(create(plain_person("Lan", "001090000001")));
    let set = |atomicity: Atomicity| {
        Op::WriteSet(WriteSet {
            writes: vec![create(plain_person("Lan", "001090000001"))],
            atomicity: atomicity.into(),
        })
    };
    let allocate = Op::AllocateNode(AllocateNode { name: "n".into() });
    for op in [person(), set(Atomicity::Each), set(Atomicity::AllOrNothing), allocate] {
        let command = Command { context: Some(context()), op: Some(op), ..Command::default() };
        assert_eq!(decide(&Broken, Counters::default(), &command), Err(fmt::Error));
    }
}

#[test]
fn overlay_knows_retired_nodes() {
    let mut base = Register::default();
    base.run(Op::AllocateNode(AllocateNode { name: "a".into() }));
    let mut overlay = Overlay::new(&base);
    assert_eq!(overlay.live_node_named("a"), Ok(Some(1)));
    overlay.apply(&[Effect::PutNode {
        id: 1,
        row: NodeRow { name: "a".into(), retired: true, ..NodeRow::default() },
    }]);
    assert_eq!(
        (overlay.live_node_named("a"), overlay.node(1).map(|row| row.is_some())),
        (Ok(None), Ok(true))
    );
    overlay.apply(&[Effect::PutNode { id: 2, row: NodeRow { name: "a".into(), ..NodeRow::default() } }]);
    assert_eq!(overlay.live_node_named("a"), Ok(Some(2)));
}

/// Each change is in a layer of its own, and the base has none of them, some, or all.
#[test]
fn layers_show_the_same_holders_however_many_of_them_the_base_has() {
    let household = Alias::Household("H1".to_owned());
    let mut states = vec![(1..40).step_by(2).collect::<BTreeSet<u64>>()];
    let mut layers = Vec::new();
    for uid in [1, 4, 4, 5, 2, 3, 4, 90, 1, 39] {
        let (alias, mut after) = (household.clone(), states.last().unwrap().clone());
        let change = if after.remove(&uid) {
            Effect::RemoveHolder { alias, uid }
        } else {
            after.insert(uid);
            Effect::AddHolder { alias, uid }
        };
        let mut layer = Layer::default();
        layer.absorb(vec![change]);
        layers.push(layer);
        states.push(after);
    }
    for state in &states {
        let mut base = Register::default();
        base.holders.extend(state.iter().map(|uid| (household.clone(), *uid)));
        let overlay = Overlay::over(&base, layers.iter().collect());
        for limit in [0, 1, 3, 25, usize::MAX] {
            let first: Vec<u64> = states.last().unwrap().iter().copied().take(limit).collect();
            assert_eq!(overlay.holders(&household, limit), Ok(first));
        }
    }
}

#[test]
fn overlay_returns_the_first_holders_of_an_alias() {
    let household = Alias::Household("H1".to_owned());
    let mut all: BTreeSet<u64> = (1..40).step_by(2).collect();
    let mut base = Register::default();
    base.holders.extend(all.iter().map(|uid| (household.clone(), *uid)));
    let mut overlay = Overlay::new(&base);
    // Each number adds or removes that holder in turn.
    for uid in [1, 4, 4, 5, 2, 3, 4, 90, 1, 39] {
        let alias = household.clone();
        let change = if all.remove(&uid) {
            Effect::RemoveHolder { alias, uid }
        } else {
            all.insert(uid);
            Effect::AddHolder { alias, uid }
        };
        overlay.apply(&[change]);
        for limit in [0, 1, 3, 25, usize::MAX] {
            let first: Vec<u64> = all.iter().copied().take(limit).collect();
            assert_eq!(overlay.holders(&household, limit), Ok(first), "{limit} after {uid}");
        }
    }
}
