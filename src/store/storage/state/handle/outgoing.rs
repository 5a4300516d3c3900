//! Keeps the snapshots that this node is sending to other nodes, also across restarts and newer snapshots.
//!
//! The file `outgoing/<node id>` names the snapshot for that node. The directory exists only once a snapshot has
//! been sent. Earlier releases ignore it, and delete all snapshots but the newest.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use dancu_proto::store::{OutgoingSnapshot, Vote};
use parking_lot::Mutex;

use super::StateStore;
use super::snapshot::Snapshot;
use crate::storage::error::StorageError;
use crate::storage::files;

/// A snapshot on its way to another node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Delivery {
    pub to: u64,
    /// The vote with which this node led when it began the transfer.
    pub vote: Vote,
    pub snapshot: Snapshot,
}

impl Delivery {
    pub fn new(to: u64, vote: Vote, snapshot: Snapshot) -> Self {
        Self { to, vote, snapshot }
    }

    fn stored(&self) -> OutgoingSnapshot {
        OutgoingSnapshot { id: self.snapshot.manifest().id.clone(), vote: Some(self.vote) }
    }
}

/// The deliveries in progress, by receiver.
pub(crate) struct Outgoing {
    directory: PathBuf,
    deliveries: Mutex<BTreeMap<u64, Delivery>>,
}

impl Outgoing {
    /// Loads the deliveries of these snapshots, and deletes all other files in the directory. Losing one only
    /// makes its transfer start over.
    pub(crate) fn open(data_directory: &Path, snapshots: &[Snapshot]) -> Result<Self, StorageError> {
        let directory = data_directory.join("outgoing");
        let names = if directory.exists() { files::names(&directory)? } else { Vec::new() };

        let mut deliveries = BTreeMap::new();
        for name in names {
            let path = directory.join(&name);
            match name.parse().ok().and_then(|to| load(to, &path, snapshots)) {
                Some(delivery) => drop(deliveries.insert(delivery.to, delivery)),
                None => files::remove(&path)?,
            }
        }
        Ok(Self { directory, deliveries: Mutex::new(deliveries) })
    }

    fn path(&self, to: u64) -> PathBuf {
        self.directory.join(to.to_string())
    }
}

impl Drop for Outgoing {
    fn drop(&mut self) {
        for delivery in self.deliveries.get_mut().values() {
            delivery.snapshot.keep(true);
        }
    }
}

fn load(to: u64, path: &Path, snapshots: &[Snapshot]) -> Option<Delivery> {
    let stored: OutgoingSnapshot = files::read_message(path).ok()??;
    let snapshot = snapshots.iter().find(|snapshot| snapshot.manifest().id == stored.id)?;
    Some(Delivery::new(to, stored.vote?, snapshot.clone()))
}

impl StateStore {
    /// Keeps a snapshot until its delivery ends. Replaces any other delivery to the same node. Blocks.
    #[doc(hidden)]
    pub fn begin_delivery(&self, delivery: &Delivery) -> Result<(), StorageError> {
        let outgoing = &self.0.outgoing;
        let mut deliveries = outgoing.deliveries.lock();
        files::create_dir(&outgoing.directory)?;
        files::write_message(&outgoing.path(delivery.to), &delivery.stored())?;
        deliveries.insert(delivery.to, delivery.clone());
        Ok(())
    }

    /// Ends a delivery, unless another one has replaced it. Blocks.
    #[doc(hidden)]
    pub fn end_delivery(&self, delivery: &Delivery) -> Result<(), StorageError> {
        let outgoing = &self.0.outgoing;
        let mut deliveries = outgoing.deliveries.lock();
        if deliveries.get(&delivery.to).map(Delivery::stored) == Some(delivery.stored()) {
            deliveries.remove(&delivery.to);
            files::remove(&outgoing.path(delivery.to))?;
        }
        Ok(())
    }

    /// The deliveries that have begun and not ended, including those from before a restart.
    #[doc(hidden)]
    pub fn deliveries(&self) -> Vec<Delivery> {
        self.0.outgoing.deliveries.lock().values().cloned().collect()
    }
}
