//! Lets a replica join a recovered cluster while keeping its data.
//!
//! After the permanent loss of quorum, a *recovery* creates a new cluster from one node of the old cluster, the *survivor*. The
//! *fork* is the last log entry that the new cluster took over from the survivor.
//!
//! **Which replicas may join.** A replica is rejected if it has a committed entry with a higher index than the fork, or from a
//! later leader than the fork. Such an entry shows that the old cluster continued without the survivor, because Raft never
//! commits two different entries at one index, and the terms along a log never decrease. For example, if the fork is entry 100:
//!
//! - A replica whose log ends at entry 92, and is committed up to entry 90, joins with its data.
//! - A replica whose log is committed up to entry 102 is rejected.
//!
//! All other differences are handled after the replica has joined:
//!
//! - Uncommitted entries at the end of its log are overwritten, as after any leader change.
//! - If it has applied an entry that differs from the leader's entry at that index, it stops serving when it receives the
//!   leader's entry (see consensus's `engine::history`).
//! - If its database differs from the leader's, comparing their hashes reveals that before the replica serves a read.
//!
//! **Restriction.** A replica that has just joined still has the membership of the old cluster. In that membership, two such
//! replicas could form a quorum and elect one of themselves. A replica therefore never stands for election until its committed
//! log extends beyond the fork (`history::Parts::may_stand`).

use std::sync::Arc;

use dancu_proto::peer::AdoptResponse;
use dancu_proto::store::{Fork, Lineage, LogId};
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine;
use dancu_runtime::tls::{Principal, Tls, TlsError};

use super::{Survivor, locked, survivor};
use dancu_consensus::contradicts;
use dancu_consensus::peers::channel::{Me, To};
use dancu_consensus::peers::client::adopt;
use dancu_store::storage::data_dir::Identity;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::lineage;

/// The later of two entries of one log.
pub(super) fn highest(one: Option<LogId>, other: Option<LogId>) -> Option<LogId> {
    [one, other].into_iter().flatten().max_by_key(|id| id.index)
}

/// True if a log that ends with `end` has everything up to `committed`, which a replica knows to be committed.
pub(super) fn is_part_of(end: LogId, committed: Option<LogId>) -> bool {
    committed.is_none_or(|id| id.index <= end.index && !contradicts(&id, &end))
}

/// The result of a join.
#[derive(Debug, PartialEq, Eq)]
pub struct Joined {
    /// The node's new identity.
    pub identity: Identity,
    /// Number of entries of the lost cluster that the node lacks.
    pub lacks: u64,
}

/// Prepares a stopped node to join the cluster of the node at `address`, if that cluster was recovered from its own. The node
/// keeps its data and its id, and an operator then adds it with `dancu cluster add`. Calling this again has no effect.
///
/// # Errors
/// As [`look`](super::look); also if the other node does not respond, or if this node's history differs.
pub async fn join(config: &NodeConfig, address: &str) -> Result<Joined, JoinError> {
    let identity = Identity::read(&config.data_dir)?.unwrap_or_else(|| Identity {
        cluster_id: String::new(),
        node_id: 0,
        name: config.name.clone(),
    });
    let holder = Principal::node(&identity.name);
    let tls = config.peer_tls.as_deref().map(|dir| Tls::load(dir, Some(&holder))).transpose()?;
    let me = Me::new(identity, tls.map(Arc::new));
    let asked = adopt(&me, To::unknown(address), "").await;
    let AdoptResponse { cluster_id, lineage, .. } = asked.map_err(|status| JoinError::Unreachable {
        address: address.to_owned(),
        why: status.message().to_owned(),
    })?;
    let config = config.clone();
    let joining = machine::blocking(move || join_cluster(&config, cluster_id, &lineage.unwrap_or_default()));
    Ok(joining.await.map_err(|error| StorageError::stopped(error.to_string()))??)
}

/// The reason why a node could not join.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The new cluster was unreachable.
    #[error(
        "the node at {address} does not respond: {why}. Specify the peer address of a running node of the new cluster. Nothing \
         was changed"
    )]
    Unreachable {
        address: String,
        /// The error of the connection.
        why: String,
    },
    /// The files of `peer_tls` are unusable.
    #[error("{0}")]
    Tls(#[from] TlsError),
    /// The data directory is unusable, or cannot join this cluster.
    #[error("{0}")]
    Storage(#[from] StorageError),
}

/// Checks the node's history, then writes the new lineage and identity to its data directory.
pub(super) fn join_cluster(
    config: &NodeConfig,
    cluster_id: String,
    lineage: &Lineage,
) -> Result<Joined, StorageError> {
    let (dir, identity) = locked(config)?;
    let refused = |detail: String| StorageError::Identity { path: dir.path().to_owned(), detail };
    if identity.cluster_id == cluster_id {
        return Ok(Joined { identity, lacks: 0 });
    }
    let Some(fork) = lineage.forks.iter().find(|fork| fork.cluster_id == identity.cluster_id) else {
        return Err(refused(format!(
            "it belongs to cluster {}, and cluster {cluster_id} does not continue that one. Nothing was changed",
            identity.cluster_id
        )));
    };
    let found = survivor(config, identity)?;
    let lacks = compare(fork, &found).map_err(refused)?;
    // The identity changes last. Until then the node still belongs to the old cluster.
    lineage::write(dir.path(), lineage)?;
    let identity = Identity { cluster_id, ..found.identity };
    dir.set_identity(identity.clone())?;
    Ok(Joined { identity, lacks })
}

/// The number of entries of the lost cluster that a replica lacks; an error if its history differs.
fn compare(fork: &Fork, found: &Survivor) -> Result<u64, String> {
    let advice = "Nothing was changed. Keep a copy of the directory if these writes matter; then empty it, start the node and add \
                  it with `dancu cluster add`";
    let Some(last) = fork.last else {
        return Err(format!("it is unknown where its cluster ended. {advice}"));
    };
    let known = highest(found.applied.log_id, found.committed);
    if !is_part_of(last, known) {
        let place = known.map_or(0, |id| id.index);
        return Err(format!(
            "it holds entry {place}, which was committed without the node that began the new cluster: that node's log ended at entry \
             {}. {advice}",
            last.index
        ));
    }
    let differs = !fork.chain_hash.is_empty() && found.applied.chain_hash != fork.chain_hash;
    if found.applied.log_id == Some(last) && differs {
        return Err(format!(
            "its tables differ from those of the new cluster at entry {}. {advice}",
            last.index
        ));
    }
    let held = found.last.map_or(0, |id| id.index + 1);
    Ok((last.index + 1).saturating_sub(held))
}
