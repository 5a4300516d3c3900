//! Keeps a recovered or restored cluster inert until an operator has run `dancu recover confirm`.

use dancu_consensus::Context;

/// True if the cluster has no predecessor, or if this node has applied its confirmation.
pub(crate) fn is_confirmed(context: &Context) -> bool {
    let Some(fork) = context.calls.me().lineage.forks.last().and_then(|fork| fork.last) else { return true };
    // The second entry after the fork asks for the confirmation. Before it, the state is still that of the predecessor.
    context.state.last_applied().is_some_and(|applied| applied.index >= fork.index + 2)
        && !context.state.view().policies().awaits_confirmation()
}
