//! Identification of peer calls. The caller puts its cluster id, its node id and the receiver's
//! node id into the gRPC metadata, and the receiver checks them on every call.

use std::sync::Arc;

use dancu_proto::cluster::{Member, NodeRole};
use dancu_runtime::tls::{Principal, Shown};
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::service::Interceptor;
use tonic::transport::server::TcpConnectInfo;
use tonic::{Extensions, Request, Status};

use crate::peers::incarnations::{Claimed, PeerIncarnations};
use dancu_store::storage::data_dir::Identity;

/// The cluster's id.
const CLUSTER: &str = "dancu-cluster";
/// The Raft group. Only one exists; the field allows for sharding later.
const GROUP: &str = "dancu-group";
/// The sender's node id.
const FROM: &str = "dancu-from";
/// The id of the intended receiver.
const TO: &str = "dancu-to";

/// The incarnation that the sender generated when it started.
const INCARNATION: &str = "dancu-incarnation";
/// The newest incarnation of the receiver known to the sender.
const REMEMBERED: &str = "dancu-remembered";

/// In `Admin`: the operator, as an encoded `Sender`.
pub const SENDER: &str = "dancu-sender-bin";
/// The id of the only group.
const GROUP_ID: &str = "0";

/// Adds the sender's identification to each call to one peer.
#[derive(Clone)]
pub struct Claim {
    cluster: MetadataValue<tonic::metadata::Ascii>,
    from: MetadataValue<tonic::metadata::Ascii>,
    to: MetadataValue<tonic::metadata::Ascii>,
    receiver: u64,
    incarnations: Option<Arc<PeerIncarnations>>,
}

impl Claim {
    /// The identification of `me` for calls to the node `to`.
    pub fn new(me: &Identity, to: u64, incarnations: Option<Arc<PeerIncarnations>>) -> Self {
        let ascii = |text: &str| MetadataValue::try_from(text).expect("ids are digits and a UUID: ASCII");
        Self {
            cluster: ascii(&me.cluster_id),
            from: me.node_id.into(),
            to: to.into(),
            receiver: to,
            incarnations,
        }
    }
}

impl Interceptor for Claim {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        metadata.insert(CLUSTER, self.cluster.clone());
        metadata.insert(GROUP, MetadataValue::from_static(GROUP_ID));
        metadata.insert(FROM, self.from.clone());
        metadata.insert(TO, self.to.clone());
        if let Some(incarnations) = &self.incarnations {
            let claimed = incarnations.claim(self.receiver);
            metadata.insert(INCARNATION, claimed.caller.into());
            metadata.insert(REMEMBERED, claimed.receiver.into());
        }
        Ok(request)
    }
}

/// Checks the identification of a call against this node's identity and returns the sender's id.
///
/// # Errors
/// `FAILED_PRECONDITION`, naming the part that does not match.
pub fn check(metadata: &MetadataMap, me: &Identity) -> Result<u64, Status> {
    let text = |key| metadata.get(key).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let refuse = |what: String| Err(Status::failed_precondition(what));

    if text(CLUSTER) != me.cluster_id {
        return refuse(format!(
            "this node belongs to cluster {}, but the call is for another cluster",
            me.cluster_id
        ));
    }
    if text(GROUP) != GROUP_ID {
        return refuse("this node serves Raft group 0 only".to_owned());
    }
    if text(TO).parse() != Ok(me.node_id) {
        return refuse(format!("this is node {}, but the call is for another node", me.node_id));
    }

    match text(FROM).parse() {
        Ok(from) if from != 0 && from != me.node_id => Ok(from),
        _ => refuse("the call does not name its sender, or names this node itself".to_owned()),
    }
}

/// The incarnations in a call's metadata; zero if the caller runs an earlier version.
pub fn claimed(metadata: &MetadataMap) -> Claimed {
    let id = |key| metadata.get(key).and_then(|value| value.to_str().ok()?.parse().ok()).unwrap_or_default();
    Claimed { caller: id(INCARNATION), receiver: id(REMEMBERED) }
}

/// The name in the connection's certificate; `None` without TLS.
pub fn certified_name(extensions: &Extensions) -> Option<&str> {
    match &extensions.get::<Shown<TcpConnectInfo>>()?.holder {
        Principal::Node(name) => Some(name),
        _ => None,
    }
}

/// Checks that the connection's certificate belongs to the node that the call claims to come from.
/// Without TLS (`secure` is false) there is no certificate to check.
///
/// # Errors
/// `PERMISSION_DENIED`, with both names.
pub fn check_holder(extensions: &Extensions, secure: bool, from: &Member) -> Result<(), Status> {
    if !secure {
        return Ok(());
    }
    match extensions.get::<Shown<TcpConnectInfo>>() {
        Some(Shown { holder, .. }) if *holder == Principal::node(&from.name) => Ok(()),
        shown => Err(Status::permission_denied(format!(
            "the call claims to come from node {}, but its connection has the certificate of {}",
            from.name,
            shown.map_or_else(|| "nobody".to_owned(), |shown| shown.holder.to_string())
        ))),
    }
}

/// Checks a call from a node that this node does not know, such as the leader calling a new node.
/// The certificate must belong to a node, but not to a provincial member, which has a different id.
/// It may belong to a central member, because that node may have been replaced under the same name
/// and be the leader now.
///
/// # Errors
/// `PERMISSION_DENIED`.
#[deprecated = "a node authorizes its peers itself"]
pub fn check_stranger(extensions: &Extensions, secure: bool, members: &[Member]) -> Result<(), Status> {
    if !secure {
        return Ok(());
    }

    let shown = extensions.get::<Shown<TcpConnectInfo>>().map(|shown| &shown.holder);
    let mut provincial = members.iter().filter(|member| member.role() == NodeRole::Provincial);
    let mut is_provincial =
        |holder: &Principal| provincial.any(|member| *holder == Principal::node(&member.name));
    match shown {
        Some(holder @ Principal::Node(_)) if !is_provincial(holder) => Ok(()),
        _ => Err(Status::permission_denied(
            "the call claims to come from a node other than the one in its certificate",
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(cluster_id: &str, node_id: u64) -> Identity {
        Identity { cluster_id: cluster_id.to_owned(), node_id, name: format!("node-{node_id}") }
    }

    fn claimed(by: &Identity, to: u64) -> MetadataMap {
        Claim::new(by, to, None).call(Request::new(())).expect("a claim never refuses").metadata().clone()
    }

    #[test]
    fn valid_identification_returns_the_sender() {
        let one = identity("c", 1);
        let two = identity("c", 2);
        assert_eq!(check(&claimed(&one, 2), &two).expect("accepted"), 1);
    }

    #[test]
    fn another_cluster_another_receiver_and_a_missing_sender_are_refused() {
        let me = identity("c", 2);
        let cases = [
            claimed(&identity("other", 1), 2),
            claimed(&identity("c", 1), 3),
            claimed(&identity("c", 2), 2),
            claimed(&identity("c", 0), 2),
            MetadataMap::new(),
        ];
        for metadata in cases {
            let refused = check(&metadata, &me).expect_err("refused");
            assert_eq!(refused.code(), tonic::Code::FailedPrecondition);
        }
    }

    #[test]
    fn another_group_is_refused() {
        let mut metadata = claimed(&identity("c", 1), 2);
        metadata.insert(GROUP, MetadataValue::from_static("1"));
        assert!(check(&metadata, &identity("c", 2)).is_err());
    }

    #[test]
    fn certificate_must_belong_to_the_sender() {
        let member = Member { node_id: 1, name: "central-1".to_owned(), ..Member::default() };
        let mut extensions = Extensions::new();
        check_holder(&extensions, false, &member).expect("without TLS there is no certificate to check");
        check_holder(&extensions, true, &member).expect_err("with TLS a certificate is required");

        let mut shown = |holder| {
            let connection = TcpConnectInfo { local_addr: None, remote_addr: None };
            extensions.insert(Shown { holder, connection });
            check_holder(&extensions, true, &member)
        };
        shown(Principal::node("central-1")).unwrap();

        let refused = shown(Principal::node("central-2")).unwrap_err();
        assert_eq!(refused.code(), tonic::Code::PermissionDenied);
        assert!(refused.message().contains("central-1") && refused.message().contains("central-2"));
    }
}
