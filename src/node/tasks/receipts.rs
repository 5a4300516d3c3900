//! Registers the key with which this node signs receipts. A receipt is a signed record of the result of a verification.
//!
//! At its first start, and whenever the key is rotated, a node commits its public key through Raft, so that every node knows it.
//! The node signs only with a key that the cluster has accepted in this way.
//!
//! A partitioned node keeps signing with its accepted key, even after a restart. Registering a new key needs a quorum, and the
//! node signs no receipts until the new key is accepted.
//!
//! A node that has a master key rotates a key that it finds in plaintext. It first checks that it can reach a quorum, so that the
//! rotation does not stop a partitioned node from signing.

use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_encryption::Files;
use dancu_proto::registry::{ErrorReason, Rejection};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, NewReceiptKey, ReceiptKey, reply};
use dancu_runtime::config::NodeConfig;
use dancu_runtime::machine;
use tokio::time::Instant;

use dancu_consensus::Consensus;
use dancu_consensus::Error;
use dancu_store::receipt::Keyring;
use dancu_store::storage::data_dir::Identity;

/// Timeout for the cluster to accept a key. After a timeout, the node retries.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The interval at which a node checks whether its key is accepted.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Opens the node's key, generating one if there is none. If the key is unusable, the node still does everything except sign.
pub async fn open(config: &NodeConfig, identity: &Identity, files: &Files) -> Option<Arc<Keyring>> {
    let (data, cluster_id, node_id, files) =
        (config.data_dir.clone(), identity.cluster_id.clone(), identity.node_id, files.clone());
    let opened = machine::blocking(move || Keyring::open_with(&data, &cluster_id, node_id, &files)).await;
    match opened {
        Ok(Ok(keyring)) => Some(Arc::new(keyring)),
        Ok(Err(error)) => {
            tracing::error!(
                %error,
                "this node signs no receipts. Move its key file away and restart it: it generates a new key, and receipts signed \
                 before stay valid"
            );
            None
        }
        Err(error) => {
            tracing::error!(%error, "this node cannot sign receipts");
            None
        }
    }
}

/// This node's keys for signing receipts, and the task that registers them with the cluster.
pub struct ReceiptKeys {
    consensus: Arc<Consensus>,
    pub keyring: Arc<Keyring>,
    /// Held while a key is being registered.
    registering: tokio::sync::Mutex<()>,
}

impl ReceiptKeys {
    /// Starts the task; it ends with the result.
    pub fn start(consensus: Arc<Consensus>, keyring: Arc<Keyring>) -> Arc<Self> {
        let keys = Arc::new(Self { consensus, keyring, registering: tokio::sync::Mutex::default() });
        tokio::spawn(propose(Arc::downgrade(&keys)));
        keys
    }

    /// Generates and registers a new key. Returns its id, and the time from which it is valid.
    pub async fn rotate(&self, deadline: Instant) -> Result<(String, u64), Error> {
        let _one_at_a_time = self.registering.lock().await;
        renew(&self.consensus, &self.keyring).await?;
        agree(&self.consensus, &self.keyring, deadline).await?;

        let (kid, since_ms) = self.keyring.current();
        tracing::info!(kid, "signs receipts with a new key");
        Ok((kid, since_ms))
    }
}

async fn propose(keys: Weak<ReceiptKeys>) {
    while let Some(keys) = keys.upgrade() {
        if keys.consensus.in_service().is_ok() {
            let _one_at_a_time = keys.registering.lock().await;
            if let Err(error) = maintain(&keys.consensus, &keys.keyring).await {
                tracing::debug!(%error, "the cluster has not accepted the receipt key yet; it will be retried");
            }
        }
        drop(keys);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Registers the key, and rotates it if it is exposed. The caller must hold `Locks::agreeing`.
async fn maintain(consensus: &Consensus, keyring: &Arc<Keyring>) -> Result<(), Error> {
    agree(consensus, keyring, Instant::now() + TIMEOUT).await?;
    let deadline = Instant::now() + TIMEOUT;
    if keyring.is_exposed() && consensus.reader.pass(deadline).await.is_ok() && consensus.leader().is_some() {
        renew(consensus, keyring).await?;
        tracing::info!("replacing the receipt key, because it was stored in plaintext");
        agree(consensus, keyring, deadline).await?;
    }
    Ok(())
}

/// Registers the key with the cluster, unless it is already accepted. The caller must hold `Locks::agreeing`.
async fn agree(consensus: &Consensus, keyring: &Arc<Keyring>, deadline: Instant) -> Result<(), Error> {
    let Some(key) = keyring.proposal() else { return Ok(()) };
    // Only this node proposes its keys, so its last key in the local state is its last key everywhere, even during a partition.
    if last(consensus)?.is_some_and(|last| last.public_key == key.public_key) {
        keyring.agreed(&key);
        return Ok(());
    }
    let Some(refused) = proposed(consensus, keyring, &key, deadline).await? else { return Ok(()) };
    if refused.reason() != ErrorReason::ReceiptKeyRefused {
        return Err(Error::ClusterState(refused.detail));
    }
    // The key file is an old copy, or the clock was set back before a restart. A new key supersedes the current one.
    tracing::warn!(why = refused.detail, "the cluster refused this node's receipt key: generating another");
    renew(consensus, keyring).await?;
    let Some(key) = keyring.proposal() else { return Ok(()) };
    let refused = proposed(consensus, keyring, &key, deadline).await?;
    refused.map_or(Ok(()), |rejection| Err(Error::ClusterState(rejection.detail)))
}

/// Proposes a key. Returns the rejection, or `None` if the cluster accepted the key.
async fn proposed(
    consensus: &Consensus,
    keyring: &Keyring,
    key: &NewReceiptKey,
    deadline: Instant,
) -> Result<Option<Rejection>, Error> {
    let op = Some(Op::ReceiptKey(key.clone()));
    let reply = consensus.writer.write(Command { op, ..Command::default() }, deadline).await?;
    match reply.reply {
        Some(reply::Reply::ReceiptKeyTaken(_)) => {
            keyring.agreed(key);
            Ok(None)
        }
        Some(reply::Reply::Rejected(rejection)) => Ok(Some(rejection)),
        other => Err(Error::refused(other)),
    }
}

/// This node's last key, as known here.
fn last(consensus: &Consensus) -> Result<Option<ReceiptKey>, Error> {
    let rows = consensus.state.receipt_keys()?;
    let own = rows.into_iter().find(|(id, _)| *id == consensus.identity.node_id);
    Ok(own.and_then(|(_, mut row)| row.keys.pop()))
}

async fn renew(consensus: &Consensus, keyring: &Arc<Keyring>) -> Result<(), Error> {
    let after_ms = last(consensus)?.map_or(0, |last| last.since_ms);
    let keyring = keyring.clone();
    Ok(machine::blocking(move || keyring.renew(after_ms)).await??)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::testing::cluster::{Cluster, Node, eventually};
    use dancu_store::storage::files::write_atomically;
    use dancu_store::storage::sealing::MasterKey;

    /// Waits until the node signs with a key that is not exposed, and stops it. Returns the node's keys in the cluster's state.
    async fn keys_at_stop(node: &Node) -> Vec<ReceiptKey> {
        let signs =
            || node.receipts().is_some_and(|keyring| !keyring.is_exposed() && keyring.signer().is_some());
        eventually(|| async { signs() }).await;
        let rows = node.replica().unwrap().state.receipt_keys().unwrap();
        node.stop().await;
        rows.into_iter().flat_map(|(_, row)| row.keys).collect()
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn plaintext_key_is_replaced_once_and_stays_published() {
        let mut cluster = Cluster::formed(1, |_| ()).await;
        let before = keys_at_stop(&cluster.nodes[0]).await;

        let master = cluster.directory.path().join("master.key");
        write_atomically(&master, MasterKey::generate().unwrap().as_bytes()).unwrap();
        cluster.configs[0].encryption.key_file = Some(master);
        cluster.start_again(0).await;
        let after = keys_at_stop(&cluster.nodes[0]).await;
        assert_eq!((before.len(), after.len()), (1, 2));
        assert_eq!(after[0], ReceiptKey { until_ms: after[1].since_ms, ..before[0].clone() });
        assert!(Files::default().key_of(cluster.configs[0].data_dir.join("receipts/key")).unwrap().is_some());
        cluster.start_again(0).await;
        assert_eq!(keys_at_stop(&cluster.nodes[0]).await, after);
    }

    #[test]
    fn encrypted_key_moves_to_the_active_data_key_and_an_unused_plaintext_key_is_deleted() {
        let key = |byte: u8| (u64::from(byte), [byte; 32]);
        let open = |data: &Path, files: Files| Keyring::open_with(data, "a-cluster", 1, &files).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let (data, file) = (folder.path(), folder.path().join("receipts/key"));
        let exposed = open(data, Files::default()).current();
        fs::copy(&file, file.with_extension("tmp")).unwrap();
        for _start in 0..2 {
            let keyring = open(data, Files::new(key(1), []));
            assert!(keyring.is_exposed() && keyring.current() == exposed);
        }
        Keyring::rewrite_unused(data, &Files::new(key(1), [])).unwrap();
        assert_eq!(fs::read_dir(data.join("receipts")).unwrap().count(), 0);

        let new = open(data, Files::new(key(1), [])).current();
        assert!(!open(data, Files::new(key(2), [key(1)])).is_exposed());
        Keyring::rewrite_unused(data, &Files::new(key(3), [key(2)])).unwrap();
        assert_eq!(open(data, Files::new(key(3), [])).current(), new);
    }
}
