//! Identifies the sender of a call, and applies the call's row of the table in `host::trust`.

use std::sync::Arc;

use dancu_proto::cluster::Member;
use tonic::{Request, Status};

use super::{PeerService, fatal, not_ready};
use crate::host::replica::Replica;
use crate::host::trust::{Peer, Rpc, Rule, Standing};
use dancu_consensus::peers::auth;

impl PeerService {
    /// Checks that the sender may make a call, that this node is serving, and that neither runs on a copied data directory.
    pub(super) fn admit<T>(
        &self,
        rpc: Rpc,
        request: &Request<T>,
    ) -> impl Future<Output = Result<(Arc<Replica>, Peer), Status>> + use<T> {
        // Checked first, because a node that has stopped may not know the current members.
        let serving =
            self.node.replica().and_then(|replica| replica.in_service()).map_err(|error| not_ready(&error));
        let (authorized, claimed) =
            (serving.and_then(|()| self.authorize(rpc, request)), auth::claimed(request.metadata()));
        async move {
            let (replica, peer) = authorized?;
            replica.verifier.verify_incarnations(&peer, claimed).await?;
            Ok((replica, peer))
        }
    }

    /// Only checks that the sender may make a call.
    pub(super) fn authorize<T>(
        &self,
        rpc: Rpc,
        request: &Request<T>,
    ) -> Result<(Arc<Replica>, Peer), Status> {
        if self.end.is_cancelled() {
            return Err(Status::unavailable("this node is stopping"));
        }
        let replica = self.node.replica().map_err(|error| not_ready(&error))?;
        let certified = auth::certified_name(request.extensions());
        let peer = match rpc {
            Rpc::Adopt | Rpc::Fence => of_any_cluster(replica, certified),
            _ => replica
                .verifier
                .classify(auth::check(request.metadata(), &replica.identity)?, certified)
                .map_err(fatal)?,
        };
        let is_unknown_id = peer.standing == Standing::Stranger && !peer.may_have_changed;
        if certified.is_some_and(|name| name != peer.name || is_unknown_id) {
            // Refused in the name of the real sender, so that the status reports it.
            let holder = of_any_cluster(replica, certified);
            if holder.is_provincial {
                replica.trust.authorize(&holder, Rule::IMPERSONATION).map_err(Status::permission_denied)?;
            }
        }
        let named = Member { name: peer.name.clone(), ..Member::default() };
        auth::check_holder(request.extensions(), self.node.tls.is_some(), &named)?;
        replica.trust.authorize(&peer, Rule::of_rpc(rpc)).map_err(Status::permission_denied)?;
        Ok((replica.clone(), peer))
    }
}

/// Classifies a caller whose id means nothing in this cluster, by its name alone. Without TLS, it could be any voter.
fn of_any_cluster(replica: &Replica, certified: Option<&str>) -> Peer {
    let is_caller = |(member, votes): &(Member, bool)| certified.map_or(*votes, |name| member.name == name);
    let found = replica.members().into_iter().find(is_caller);
    found
        .and_then(|(member, _)| replica.verifier.as_member(member.node_id))
        .unwrap_or_else(|| Peer::new(0, certified.unwrap_or_default().to_owned(), Standing::Stranger))
}
