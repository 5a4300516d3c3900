//! Refers a client to the central nodes, if this node may not serve its request (see `host::trust`).
//!
//! A referral is `NOT_READY`, on which every client tries its next endpoint. The message lists the voters' addresses, and the
//! client library goes there even if they are not among its endpoints.

use std::collections::HashMap;
use std::time::Duration;

use dancu_messages::{Message, api};
use dancu_proto::registry::{ErrorReason, RequestContext, Write};
use dancu_proto::status::Answer;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Reply, reply};
use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::Status;

use super::Shared;
use crate::raft::Node;

/// After this time, a node that has used up its share tries again. The day or its assignment may have changed.
const SHARE_RETRY: Duration = Duration::from_secs(60);

/// The agencies for which this node has used up a share, and when it learned that.
pub(super) type UsedShares = Mutex<HashMap<String, Instant>>;

/// The referral, which lists the leader first.
pub(super) fn refer(node: &Node, cause: impl Into<Message>) -> Status {
    let replica = match node.replica() {
        Ok(replica) => replica,
        Err(error) => return error.into(),
    };
    let mut members = replica.members();
    let leads = replica.leader();
    members.sort_by_key(|(member, _)| Some(member.node_id) != leads);
    let voters: Vec<_> =
        members.into_iter().filter_map(|(member, votes)| votes.then_some(member.client_address)).collect();
    let message = api::NodeRefers { cause: cause.into(), central_endpoints: voters.join(", ") };
    Answer::new(ErrorReason::NotReady, message).status()
}

impl Shared {
    /// Refers a command that the leader would not accept from this node.
    pub(super) fn check_forwarding(&self, command: &Command) -> Result<(), Status> {
        if self.node.replica()?.trust.may_forward(command) {
            return Ok(());
        }
        Err(match &command.context {
            Some(context) => refer(&self.node, api::NodeNotAssigned { agency: &context.agency_id }),
            None => refer(&self.node, api::NODE_MAY_NOT_ADMINISTER),
        })
    }

    /// Whether the leader accepts from this node the writes of an agency that is assigned to no node.
    pub(super) fn refers_no_agency(&self) -> bool {
        let context = RequestContext { agency_id: "any agency".to_owned(), ..RequestContext::default() };
        let write =
            Command { context: Some(context), op: Some(Op::Write(Write::default())), ..Command::default() };
        self.node.replica().is_ok_and(|replica| replica.trust.may_forward(&write))
    }

    /// Passes on a reply, unless it says that the command must come from another node.
    pub(super) fn unless_referred(&self, reply: Reply) -> Result<Reply, Status> {
        match &reply.reply {
            Some(reply::Reply::Rejected(why)) if why.reason() == ErrorReason::NotReady => {
                Err(refer(&self.node, why.message()))
            }
            _ => Ok(reply),
        }
    }

    /// Commits a command that counts toward an agency's limits.
    pub(super) async fn commit_charge(
        &self,
        command: Command,
        deadline: Instant,
    ) -> Result<Option<reply::Reply>, Status> {
        let agency = command.context.as_ref().map(|context| context.agency_id.clone()).unwrap_or_default();
        let reply = self.unless_referred(self.node.write(command, deadline).await?);
        if reply.is_err() {
            self.used_shares.lock().insert(agency, Instant::now());
        }
        Ok(reply?.reply)
    }

    /// Refers all calls of an agency whose share is used up. If only the mismatches were referred, that would reveal them.
    pub(super) fn check_share(&self, agency_id: &str) -> Result<(), Status> {
        let is_used =
            self.used_shares.lock().get(agency_id).is_some_and(|since| since.elapsed() < SHARE_RETRY);
        if is_used { Err(refer(&self.node, api::NODE_SHARE_USED)) } else { Ok(()) }
    }
}
