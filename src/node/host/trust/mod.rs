//! What a node accepts from other nodes. **Voters are trusted. Any other node speaks only about itself, and for the agencies that
//! are assigned to it.**
//!
//! | file | contents |
//! |---|---|
//! | `table` | who may send each RPC, command and administrative request; `matrix.txt` shows the tested result |
//! | `forwarded` | the parts of a forwarded command that the leader sets itself, and a node's share of the write queue |
//! | `refusals` | counts what was refused, for the status |
//!
//! `dancu-consensus` classifies a caller by its certificate and the membership, and keeps a learner's false responses from Raft.
//!
//! Some rows of the table apply only once an operator has *restricted* the cluster, because they change where clients may connect.
//! A learner consults the same table before it forwards a request, and refers its client to the voters. The daily shares of a
//! restricted node are replicated, and are therefore in `domain::command::admin::shares`.
//!
//! # Deliberately absent
//!
//! - Tolerating a voter that lies.
//! - Signed writes. The node that receives a request vouches for its client, and the leader records which node that was.
//! - Hiding data from a learner. It needs all of it to serve reads, and to be a source for a recovery.

mod forwarded;
mod refusals;
mod table;
#[cfg(test)]
pub(crate) mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use dancu_consensus::Consensus;
pub(crate) use dancu_consensus::{Peer, Standing};
use dancu_proto::peer::admin_request;
use dancu_proto::store::Command;
use dancu_runtime::config::NodeConfig;

pub(crate) use self::forwarded::vouch_for;
pub(crate) use self::refusals::Refusals;
pub(crate) use self::table::{Rpc, Rule, Verdict, Who};

/// The state of these checks.
pub(crate) struct Trust {
    consensus: Arc<Consensus>,
    /// True if this node authenticates its clients, so that the policies apply to every write.
    has_client_tls: AtomicBool,
    pub refusals: Arc<Refusals>,
    queue_shares: forwarded::QueueShares,
}

impl Trust {
    pub fn new(consensus: Arc<Consensus>, refusals: Arc<Refusals>, config: &NodeConfig) -> Self {
        Self {
            has_client_tls: config.client_tls.is_some().into(),
            consensus,
            refusals,
            queue_shares: forwarded::QueueShares::new(&config.raft),
        }
    }

    /// For an embedded node, whose certificate need not be in its configuration.
    pub fn set_client_tls(&self) {
        self.has_client_tls.store(true, Ordering::Relaxed);
    }

    /// Applies a rule to a peer, and counts what it refuses or would refuse.
    ///
    /// # Errors
    /// The reason for a denial.
    pub(super) fn authorize(&self, peer: &Peer, rule: Rule<'_>) -> Result<(), String> {
        let view = self.consensus.state.view();
        let is_denied = match rule.who.verdict(peer, view.policies()) {
            Verdict::Allowed => return Ok(()),
            Verdict::UntilRestricted => view.policies().restriction().enabled,
            Verdict::Denied => true,
        };
        // Other nodes are also denied in normal operation, around the moment at which they join, leave or are promoted.
        if peer.standing == Standing::Learner && peer.is_provincial {
            self.refusals.count(peer, rule.to_string(), is_denied, view.policies().restriction());
            self.consensus.metrics.peer_denials_total.inc_by(is_denied.into());
        }
        if is_denied { Err(format!("{peer}, and may not send {rule}")) } else { Ok(()) }
    }

    /// True unless the leader would refuse this command from this node because the cluster is restricted.
    pub(crate) fn may_forward(&self, command: &Command) -> bool {
        !self.consensus.state.view().policies().restriction().enabled
            || self.may_send(Rule::of_command(command).who)
    }

    /// True unless the leader would refuse this request from this node.
    pub(crate) fn may_administer(&self, op: Option<&admin_request::Op>) -> bool {
        self.may_send(Rule::of_admin(op).who)
    }

    fn may_send(&self, who: Who<'_>) -> bool {
        // A node that does not know its standing leaves the decision to the leader.
        let Some(me) = self.consensus.verifier.as_member(self.consensus.identity.node_id) else {
            return true;
        };
        let view = self.consensus.state.view();
        match who.verdict(&me, view.policies()) {
            Verdict::Allowed => true,
            Verdict::UntilRestricted => !view.policies().restriction().enabled,
            Verdict::Denied => false,
        }
    }
}
