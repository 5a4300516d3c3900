//! Authorizes peer calls by checking the claimed sender against the connection's certificate and the membership.

use std::sync::Arc;

use dancu_proto::cluster::{Member, NodeRole};
use dancu_proto::store::NodeRow;
use tonic::{Request, Status};

use super::{PeerService, fatal, not_ready};
use crate::raft::identify::Admitted;
use crate::raft::leader;
use crate::raft::peer::auth;
use crate::raft::replica::Replica;

impl PeerService {
    /// Checks that the call is addressed to this node and that this node is serving. Returns the replica and the sender.
    pub(super) fn admit<T>(&self, request: &Request<T>) -> Result<Admitted, Status> {
        let admitted = self.admit_to_any(request)?;
        admitted.replica.in_service().map_err(|error| not_ready(&error))?;
        Ok(admitted)
    }

    /// Like [`Self::admit`], but also succeeds after this node has stopped serving.
    pub(super) fn admit_to_any<T>(&self, request: &Request<T>) -> Result<Admitted, Status> {
        if self.end.is_cancelled() {
            return Err(Status::unavailable("this node is stopping"));
        }
        let replica = self.node.replica().map_err(|error| not_ready(&error))?;
        let from = auth::check(request.metadata(), &replica.identity)?;
        let (extensions, secure) = (request.extensions(), self.node.tls.is_some());
        match replica.known_member(from) {
            Some(member) => auth::check_holder(extensions, secure, &member)?,
            None => auth::check_stranger(extensions, secure, &replica.known_members())?,
        }
        Ok(Admitted { replica: replica.clone(), from, claimed: auth::claimed(request.metadata()) })
    }

    /// As [`Self::admit`], for calls that only a leader or candidate makes.
    pub(super) fn admit_central<T>(&self, request: &Request<T>) -> Result<Admitted, Status> {
        let admitted = self.admit(request)?;
        let from = admitted.from;
        match admitted.replica.known_member(from) {
            Some(member) if member.role() == NodeRole::Provincial => Err(Status::permission_denied(format!(
                "node {from} is provincial: it neither leads nor votes"
            ))),
            _ => Ok(admitted),
        }
    }

    /// As [`Self::admit`], for calls that only members may make.
    pub(super) fn admit_member<T>(&self, request: &Request<T>) -> Result<Admitted, Status> {
        let admitted = self.admit(request)?;
        let from = admitted.from;
        match admitted.replica.known_member(from) {
            Some(_) => Ok(admitted),
            None => Err(Status::permission_denied(format!("node {from} is not a member of this cluster"))),
        }
    }

    /// Checks that a call from another cluster carries the certificate of a central member of this cluster. Provincial nodes are
    /// not trusted with operations that affect the whole cluster.
    pub(super) fn check_central<T>(&self, replica: &Replica, request: &Request<T>) -> Result<(), Status> {
        let (extensions, secure) = (request.extensions(), self.node.tls.is_some());
        let is_caller = |member: &Member| {
            member.role() == NodeRole::Central && auth::check_holder(extensions, secure, member).is_ok()
        };
        if leader::members(&replica.raft).iter().any(|(member, _)| is_caller(member)) {
            return Ok(());
        }
        Err(Status::permission_denied("only a central member of this cluster may call this"))
    }

    /// Admits a call from a node that may have been removed. The sender is looked up in the node table, where the cluster
    /// recorded it when it assigned the id.
    pub(super) fn admit_former<T>(
        &self,
        request: &Request<T>,
    ) -> Result<(Arc<Replica>, u64, NodeRow), Status> {
        let replica = self.node.replica().map_err(|error| not_ready(&error))?;
        let from = auth::check(request.metadata(), &replica.identity)?;
        replica.in_service().map_err(|error| not_ready(&error))?;
        let row = replica.state.node(from).map_err(fatal)?;
        let row =
            row.ok_or_else(|| Status::not_found(format!("node {from} is not known to this node yet")))?;
        let named = Member { name: row.name.clone(), ..Member::default() };
        auth::check_holder(request.extensions(), self.node.tls.is_some(), &named)?;
        Ok((replica.clone(), from, row))
    }
}
