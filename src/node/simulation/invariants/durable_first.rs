//! Durable before applied: a node's state machine is never ahead of the log and snapshots on the node's own disk.

use super::Observed;

pub fn check(seen: &[Observed<'_>]) -> Result<(), String> {
    for one in seen {
        let held = one.durable.map(|id| id.index).max(one.snapshot);
        if one.applied.map(|id| id.index) > held {
            return Err(format!(
                "durable first: {} applied {:?}, its disk has {held:?}",
                one.name, one.applied
            ));
        }
    }
    Ok(())
}
