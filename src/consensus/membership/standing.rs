//! Classifies the sender of a peer call.
//!
//! A node learns of a promotion from the log, so a new or lagging node may have to follow a leader
//! that it does not know as a voter. It does so only if one of the voters that it knows has voted
//! for that node, or if no quorum of them responds at all. It never does so for a node that it
//! knows to be provincial or removed, whichever id that node claims.

use std::fmt;
use std::time::Duration;

use dancu_proto::cluster::NodeRole;
use dancu_store::storage::error::StorageError;

use super::PeerVerifier;

/// A node that no quorum has confirmed for this long may have missed a change of members. ReadIndex
/// rounds run twice a second.
const OUT_OF_DATE: Duration = Duration::from_millis(1500);

/// A voter that has not responded for this long may have been replaced.
const SILENCE_THRESHOLD: Duration = Duration::from_secs(3);

/// A node's relationship to this cluster, as far as this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    Voter,
    /// A provincial member, or a central one that has not been promoted.
    Learner,
    Removed,
    Stranger,
}

/// The sender of a call.
#[derive(Clone, Debug)]
pub struct Peer {
    pub id: u64,
    /// The name that its certificate must have. Empty for a stranger without TLS.
    pub name: String,
    pub standing: Standing,
    pub is_provincial: bool,
    /// True if this node may have missed the peer's addition or promotion.
    pub may_have_changed: bool,
    /// True if the peer may lead this node, or stop it.
    pub speaks_as_voter: bool,
}

impl Peer {
    pub fn new(id: u64, name: String, standing: Standing) -> Self {
        let speaks_as_voter = standing == Standing::Voter;
        Self { id, name, standing, is_provincial: false, may_have_changed: false, speaks_as_voter }
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let standing = match self.standing {
            Standing::Voter => "is a voter",
            Standing::Learner if self.is_provincial => "is provincial",
            Standing::Learner => "does not vote",
            Standing::Removed => "is no longer a member of this cluster",
            Standing::Stranger => "is not a member of this cluster",
        };
        write!(f, "node {} {standing}", self.id)
    }
}

impl PeerVerifier {
    /// Classifies the node with this id. `certificate_name` is the name in its certificate, which
    /// the caller must compare with the result.
    pub fn classify(&self, id: u64, certificate_name: Option<&str>) -> Result<Peer, StorageError> {
        let mut peer = match self.as_member(id) {
            Some(member) => member,
            None => self.as_outsider(id, certificate_name.unwrap_or_default())?,
        };
        if matches!(peer.standing, Standing::Learner | Standing::Stranger) {
            let is_new = !self.context.has_begun() || self.context.membership_id().is_none();
            peer.may_have_changed = is_new || self.reader.barrier.age().is_none_or(|age| age > OUT_OF_DATE);
            peer.speaks_as_voter = !peer.is_provincial && (is_new || self.may_be_elected(id));
        }
        Ok(peer)
    }

    /// Classifies a member by the membership alone.
    pub fn as_member(&self, id: u64) -> Option<Peer> {
        let member = self.context.known_member(id)?;
        let standing = if self.context.is_voter(id) { Standing::Voter } else { Standing::Learner };
        Some(Peer {
            is_provincial: member.role() == NodeRole::Provincial,
            ..Peer::new(id, member.name, standing)
        })
    }

    fn as_outsider(&self, id: u64, certificate_name: &str) -> Result<Peer, StorageError> {
        let Some(row) = self.context.state.node(id)? else {
            let is_provincial = self.is_provincial_name(certificate_name)?;
            return Ok(Peer {
                is_provincial,
                ..Peer::new(id, certificate_name.to_owned(), Standing::Stranger)
            });
        };

        let standing = if row.retired { Standing::Removed } else { Standing::Stranger };
        // A recovery can make any node of the earlier cluster the first voter.
        Ok(Peer {
            is_provincial: row.was_provincial && self.context.has_begun(),
            ..Peer::new(id, row.name, standing)
        })
    }

    /// True if a provincial node has or had this name.
    pub fn is_provincial_name(&self, name: &str) -> Result<bool, StorageError> {
        let is_listed = self.provincial_names.get().is_some_and(|names| names.iter().any(|it| it == name));
        let is_member = self
            .context
            .known_members()
            .iter()
            .any(|it| it.name == name && it.role() == NodeRole::Provincial);
        let latest = self.context.nodes_named(name)?.pop().filter(|_| self.context.has_begun());
        Ok(is_listed || is_member || latest.is_some_and(|(_, row)| row.was_provincial))
    }

    /// True unless the voters show that they have not elected this node.
    fn may_be_elected(&self, id: u64) -> bool {
        let mut responses = self.context.calls.last_responses();
        responses.retain(|voter, response| {
            response.at.elapsed() < SILENCE_THRESHOLD && self.context.is_voter(*voter)
        });
        let responds = |voter: &u64| *voter == self.context.identity.node_id || responses.contains_key(voter);
        responses.values().any(|response| response.voted_for == Some(id))
            || (self.reader.barrier.unconfirmed_for() > SILENCE_THRESHOLD
                && !self.context.is_majority(responds))
    }
}
