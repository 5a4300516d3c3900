//! A replica of an ended cluster joins the cluster that continues it, with its own data.
//!
//! ```text
//! ended    1 .. 8,812 | recovered from here          fork: the last entry taken over
//! replica  1 .. 8,790 8,791 8,792                    committed up to 8,790: included, so the folder is kept
//! replica  1 .. 8,812 8,813 8,814                    committed up to 8,814: it continued without the survivor: refused
//! ```
//!
//! **Which replicas may join.** Raft never commits two entries at one position, and later entries have later leaders. So if a
//! replica knows a committed entry that is beyond the fork, or has a later leader, it continued without the survivor. Such a
//! replica is refused here. The log of the new cluster settles all other differences. Uncommitted entries at the end of a
//! replica are replaced, as after any change of leader. A replica that has applied a different entry leaves service when the
//! leader sends its own (`history`). A replica with different tables is detected by the chain hash over everything applied,
//! before it answers a read.
//!
//! **Restriction.** The replica still has the members of the ended cluster. Until its log continues beyond the fork, it never
//! stands for election (`history::Parts::may_stand`), because two such replicas could form a majority.

use std::sync::Arc;

use dancu_proto::peer::AdoptResponse;
use dancu_proto::store::{Fork, Lineage, LogId};
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine;
use dancu_runtime::tls::{Principal, Tls, TlsError};

use super::{Survivor, locked, survivor};
use crate::raft::history::contradicts;
use crate::raft::peer::channel::{Me, To};
use crate::raft::peer::client::adopt;
use crate::storage::data_dir::Identity;
use crate::storage::error::StorageError;
use crate::storage::lineage;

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
    /// Number of entries of the ended cluster that it lacks.
    pub lacks: u64,
}

/// Makes a stopped node a future member of the cluster of the node at `address`, if that cluster continues its own. It keeps
/// its folder and its id; an operator adds it with `dancu cluster add`. Repeating the call changes nothing.
///
/// # Errors
/// A description of the problem: as [`look`](super::look), when the other node does not answer, and when the folder's history differs.
pub async fn join(config: &NodeConfig, address: &str) -> Result<Joined, JoinError> {
    let identity = Identity::read(&config.data_dir)?.unwrap_or_else(|| Identity {
        cluster_id: String::new(),
        node_id: 0,
        name: config.name.clone(),
    });
    let holder = Principal::node(&identity.name);
    let tls = config.peer_tls.as_deref().map(|folder| Tls::load(folder, Some(&holder))).transpose()?;
    let me = Me::new(identity, tls.map(Arc::new));
    let asked = adopt(&me, To::stranger(address), "").await;
    let AdoptResponse { cluster_id, lineage, .. } = asked.map_err(|status| JoinError::Unreachable {
        address: address.to_owned(),
        why: status.message().to_owned(),
    })?;
    let config = config.clone();
    let joining = machine::blocking(move || take_part(&config, cluster_id, &lineage.unwrap_or_default()));
    Ok(joining.await.map_err(|error| StorageError::stopped(error.to_string()))??)
}

/// The reason why a node could not join.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The new cluster was unreachable.
    #[error(
        "the node at {address} does not answer: {why}. Name the peer address of a node of the new cluster, which must run. Nothing \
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
    /// The folder is unusable, or unsuitable.
    #[error("{0}")]
    Storage(#[from] StorageError),
}

/// Changes the folder.
pub(super) fn take_part(
    config: &NodeConfig,
    cluster_id: String,
    lineage: &Lineage,
) -> Result<Joined, StorageError> {
    let (folder, identity) = locked(config)?;
    let refused = |detail: String| StorageError::Identity { path: folder.path().to_owned(), detail };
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
    // The identity changes last: until then the node belongs to the ended cluster, as before.
    lineage::write(folder.path(), lineage)?;
    let identity = Identity { cluster_id, ..found.identity };
    folder.go_on_as(identity.clone())?;
    Ok(Joined { identity, lacks })
}

/// Number of entries of the ended cluster that a replica lacks; an error if its history differs.
fn compare(fork: &Fork, found: &Survivor) -> Result<u64, String> {
    let advice = "Nothing was changed. Keep a copy of the folder if these writes matter; then empty it, start the node and add it \
                  with `dancu cluster add`";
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
