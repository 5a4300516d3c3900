//! What a node accepts from other nodes. **Voters are trusted. Any other node speaks only about itself, and for the agencies that
//! are assigned to it.**
//!
//! | file | contents |
//! |---|---|
//! | `standing` | classifies a caller by its certificate and the membership |
//! | `table` | who may send each RPC, command and administrative request; `matrix.txt` shows the tested result |
//! | `forwarded` | the parts of a forwarded command that the leader sets itself, and a node's share of the write queue |
//! | `responses` | which of a learner's responses may reach Raft |
//! | `refusals` | counts what was refused, for the status |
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
pub(super) mod responses;
mod standing;
mod table;
#[cfg(test)]
pub(crate) mod tests;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use dancu_proto::peer::admin_request;
use dancu_proto::store::Command;
use dancu_runtime::config::NodeConfig;

pub(crate) use self::standing::{Peer, Standing};
pub(crate) use self::table::{Rpc, Rule, Verdict, Who};
use super::replica::Replica;

/// The state of these checks.
pub(crate) struct Trust {
    /// True if this node authenticates its clients, so that the policies apply to every write.
    has_client_tls: AtomicBool,
    /// The provincial members at the time when this process was added to the cluster.
    pub provincial_names: OnceLock<Vec<String>>,
    pub refusals: refusals::Refusals,
    queue_shares: forwarded::QueueShares,
}

impl Trust {
    pub fn new(config: &NodeConfig) -> Self {
        Self {
            has_client_tls: config.client_tls.is_some().into(),
            provincial_names: OnceLock::new(),
            refusals: refusals::Refusals::default(),
            queue_shares: forwarded::QueueShares::new(&config.raft),
        }
    }

    /// For an embedded node, whose certificate need not be in its configuration.
    pub fn set_client_tls(&self) {
        self.has_client_tls.store(true, Ordering::Relaxed);
    }
}

impl Replica {
    /// Applies a rule to a peer, and counts what it refuses or would refuse.
    ///
    /// # Errors
    /// The reason for a denial.
    pub(super) fn authorize(&self, peer: &Peer, rule: Rule<'_>) -> Result<(), String> {
        let view = self.state.view();
        let is_denied = match rule.who.verdict(peer, view.policies()) {
            Verdict::Allowed => return Ok(()),
            Verdict::UntilRestricted => view.policies().restriction().enabled,
            Verdict::Denied => true,
        };
        // Other nodes are also denied in normal operation, around the moment at which they join, leave or are promoted.
        if peer.standing == Standing::Learner && peer.is_provincial {
            self.trust.refusals.count(peer, rule.to_string(), is_denied, view.policies().restriction());
            self.metrics.peer_denials_total.inc_by(is_denied.into());
        }
        if is_denied { Err(format!("{peer}, and may not send {rule}")) } else { Ok(()) }
    }

    /// True unless the leader would refuse this command from this node because the cluster is restricted.
    pub(crate) fn may_forward(&self, command: &Command) -> bool {
        !self.state.view().policies().restriction().enabled || self.may_send(Rule::of_command(command).who)
    }

    /// True unless the leader would refuse this request from this node.
    pub(crate) fn may_administer(&self, op: Option<&admin_request::Op>) -> bool {
        self.may_send(Rule::of_admin(op).who)
    }

    fn may_send(&self, who: Who<'_>) -> bool {
        // A node that does not know its standing leaves the decision to the leader.
        let Some(me) = self.as_member(self.identity.node_id) else { return true };
        let view = self.state.view();
        match who.verdict(&me, view.policies()) {
            Verdict::Allowed => true,
            Verdict::UntilRestricted => !view.policies().restriction().enabled,
            Verdict::Denied => false,
        }
    }
}
