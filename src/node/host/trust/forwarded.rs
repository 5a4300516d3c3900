//! Admits a forwarded command to the leader's write queue.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use dancu_domain::validate;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Sender};
use dancu_runtime::config::RaftConfig;
use dancu_store::audit::record::VIA_GATEWAY;
use parking_lot::Mutex;
use prost::Message;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use super::{Peer, Rule, Standing, Trust, Who};
use dancu_consensus::Demand;
use dancu_consensus::ProposeError;
use dancu_consensus::Submission;
use dancu_consensus::peers::forward::Class;

/// The writes that a restricted node may have in the queue: half of what the leader accepts however slow it is.
const QUEUED_WRITES: usize = 128;
/// Such a node gets at most the size of the queue divided by this number, or else one command at a time.
const QUEUE_DIVISOR: usize = 8;
/// More than any valid context, sender or checkpoint takes. They are all stored.
const MAX_PART_BYTES: usize = 4 << 10;

/// The restricted nodes' shares of the queue for interactive writes.
pub(super) struct QueueShares {
    by_node: Mutex<BTreeMap<u64, Arc<Semaphore>>>,
    writes: usize,
    /// The bytes that count as one write.
    write_bytes: usize,
}

impl QueueShares {
    pub fn new(config: &RaftConfig) -> Self {
        let writes = (config.write_queue_commands / QUEUE_DIVISOR).clamp(1, QUEUED_WRITES);
        let write_bytes = (config.write_queue_bytes / QUEUE_DIVISOR / writes).max(1);
        Self { by_node: Mutex::default(), writes, write_bytes }
    }

    /// Waits until the node's share has room for a command of this size.
    pub async fn take(&self, node: u64, command: &Command, bytes: usize) -> Option<OwnedSemaphorePermit> {
        // An empty command takes a whole log entry.
        let writes = if command.op.is_none() { self.writes } else { command.writes().len() };
        let weight = writes.max(bytes / self.write_bytes).clamp(1, self.writes);
        let share =
            self.by_node.lock().entry(node).or_insert_with(|| Arc::new(Semaphore::new(self.writes))).clone();
        share.acquire_many_owned(u32::try_from(weight).ok()?).await.ok()
    }
}

impl Trust {
    /// Authorizes a command from the node `from`, and overwrites what that node may not decide.
    pub(in crate::host) async fn admit_forwarded(
        &self,
        (from, class): (u64, Class),
        (command, encoded): (Box<Command>, Bytes),
        deadline: Instant,
    ) -> Result<Submission, ProposeError> {
        let member = || {
            self.consensus
                .verifier
                .as_member(from)
                .unwrap_or_else(|| Peer::new(from, String::new(), Standing::Stranger))
        };
        let is_bulk = class == Class::Bulk && !command.writes().is_empty();
        let (mut peer, mut share) = (member(), None);
        let is_restricted = peer.standing == Standing::Learner
            && self.consensus.state.view().policies().restriction().enabled;
        if is_restricted && !is_bulk {
            let taken = timeout_at(deadline, self.queue_shares.take(from, &command, encoded.len())).await;
            share = Some(taken.ok().flatten().ok_or(ProposeError::Overloaded)?);
            // It may have been removed while it waited.
            peer = member();
        }
        let mut submission = self.authorized((&peer, is_restricted), (command, encoded))?;
        submission.share = share;
        // Only after the authorization, so that a node cannot multiply its credit by naming other agencies.
        if is_bulk {
            let demand = Demand::Whole(submission.weight());
            let granted =
                timeout_at(deadline, self.consensus.writer.acquire(submission.agency_id(), demand)).await;
            submission.credit = Some(granted.map_err(|_| ProposeError::Overloaded)?);
            self.authorize(&member(), Rule::of_command(submission.command()))
                .map_err(ProposeError::Denied)?;
        }
        Ok(submission)
    }

    fn authorized(
        &self,
        (peer, is_restricted): (&Peer, bool),
        (mut command, encoded): (Box<Command>, Bytes),
    ) -> Result<Submission, ProposeError> {
        let rule = Rule::of_command(&command);
        let is_of_agency = matches!(rule.who, Who::NodesOf(_));
        let is_valid = peer.standing == Standing::Voter || self.is_well_formed(&command, is_of_agency);
        self.authorize(peer, if is_valid { rule } else { Rule::MALFORMED }).map_err(ProposeError::Denied)?;

        // An assignment means nothing without the agency's territory, so it needs the policies even without TLS.
        let has_policies = self.has_client_tls.load(Ordering::Relaxed) || is_restricted;
        let licensed = is_of_agency && (has_policies || command.licensed);
        let is_complete = peer.standing == Standing::Voter
            && licensed == command.licensed
            && command
                .sender
                .as_ref()
                .is_some_and(|sender| sender.node_id == peer.id && sender.learner.is_empty());
        if is_complete {
            return Ok(Submission::received(command, encoded));
        }
        let mut sender = vouch_for(peer, command.sender.take());
        if let Some(context) = command.context.as_ref().filter(|_| licensed) {
            // Searches and disclosures go by the caller, so another one would hide the write from them.
            let agency = format!("agency {}", context.agency_id);
            if !sender
                .caller
                .strip_prefix(&agency)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(VIA_GATEWAY))
            {
                sender.caller = agency;
            }
        }
        (command.licensed, command.sender) = (licensed, Some(sender));
        Ok(Submission::new(command))
    }

    /// True if a correct learner could have built the command.
    fn is_well_formed(&self, command: &Command, is_of_agency: bool) -> bool {
        let has_valid_context = command.context.as_ref().is_none_or(|context| {
            context.encoded_len() <= MAX_PART_BYTES
                && validate::context_for_read(context).is_ok()
                && context.proposal.is_none()
                // The reply is stored under the request id, and would be returned to that agency's own request.
                && (is_of_agency || context.request_id.is_empty())
        });
        has_valid_context
            && match &command.op {
                Some(Op::AuditCheckpoint(checkpoint)) => checkpoint.encoded_len() <= MAX_PART_BYTES,
                Some(Op::CountReads(_)) => command
                    .context
                    .as_ref()
                    .is_some_and(|it| self.consensus.state.view().policies().agency(&it.agency_id).is_some()),
                _ => true,
            }
    }
}

/// The sender for the audit record of a request that a peer has forwarded.
pub fn vouch_for(peer: &Peer, stated: Option<Sender>) -> Sender {
    let is_text = |it: &Sender| {
        [&it.method, &it.caller, &it.certificate].iter().all(|text| !text.contains(char::is_control))
    };
    let stated = stated.filter(|it| it.encoded_len() <= MAX_PART_BYTES && is_text(it));
    let learner = if peer.standing == Standing::Voter { String::new() } else { peer.name.clone() };
    Sender { node_id: peer.id, learner, ..stated.unwrap_or_default() }
}
