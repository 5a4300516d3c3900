//! Checks that a node which resumes an archive continues the same history. It may not: all voters may have been rolled back to
//! disk images, and releases up to 0.5.0 could archive entries that were never committed.
//!
//! A node cannot decrypt the archive, so each writer keeps a plaintext *anchor*: the index and the SHA-256 of its last applied
//! entry. It writes the anchor before the segment, and only while the end of the archive is known to be its own history. A node
//! that has that entry also has the same entries before it.
//!
//! Objects of another history are never deleted, because they may be the last copy of some writes. The empty marker
//! `diverged/<name>` hides such an object from the catalog. Earlier releases ignore both anchors and markers.

use dancu_runtime::machine;
use dancu_sha256::{Sha256, hex};
use serde::{Deserialize, Serialize};

use super::archive::{Archive, Entries};
use super::catalog::{Catalog, Point, Segment};
use super::error::BackupError;
use super::place::Place;

/// The directory of the markers.
pub(super) const DIVERGED: &str = "diverged";

/// Identifies an entry without revealing it.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Anchor {
    index: u64,
    sha256: String,
}

impl Anchor {
    /// The anchor at an entry of this node's log; `None` if the log does not have that entry.
    pub async fn at(log: &impl Entries, index: u64) -> Result<Option<Self>, BackupError> {
        let log = log.clone();
        let entries = machine::blocking(move || log.read(index, index.saturating_add(1), 1)).await??;
        let entry = entries.first().filter(|entry| entry.id.index == index);
        Ok(entry.map(|entry| Self { index, sha256: hex(&Sha256::digest(&entry.bytes)) }))
    }

    /// Replaces the anchor of a node.
    pub async fn put(&self, place: &Place, node: &str) -> Result<(), BackupError> {
        let text = serde_json::to_vec(self).expect("a number and a string can be written as JSON");
        place.put(&format!("anchors/{node}"), text).await
    }
}

/// How the end of an archive relates to this node's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Continuity {
    /// The archive is empty, or this node has the entry of an anchor.
    Same,
    /// There is no anchor that this node could check.
    Unknown,
    /// The archive has entries that this node does not have. Unless a quorum confirms this node, it may simply be lagging.
    Different,
}

/// An archive as a node found it.
pub(super) struct Resumed {
    catalog: Catalog,
    anchors: Vec<Anchor>,
}

impl Resumed {
    /// Reads the anchors. `catalog` was listed before them, so they cover its segments.
    pub async fn read(place: &Place, catalog: Catalog) -> Result<Self, BackupError> {
        let mut anchors = Vec::new();
        for name in place.list("anchors").await? {
            let text = place.get(&format!("anchors/{name}")).await?.unwrap_or_default();
            // A corrupt anchor proves nothing.
            anchors.extend(serde_json::from_slice::<Anchor>(&text).ok());
        }
        Ok(Self { catalog, anchors })
    }

    /// The name and the last point of each segment and base backup.
    fn objects(&self) -> impl Iterator<Item = (String, Point)> {
        let bases = self.catalog.bases.iter().map(|base| (base.to_string(), base.point));
        self.catalog.segments.iter().map(|segment| (segment.to_string(), segment.end)).chain(bases)
    }

    /// Compares the archive with the log of a node whose state is at `applied`.
    pub async fn compare(&self, log: &impl Entries, applied: Point) -> Result<Continuity, BackupError> {
        let Some(end) = self.objects().map(|(_, point)| point).max() else { return Ok(Continuity::Same) };
        let mut differs = end.index >= applied.index && end != applied;
        for anchor in self.anchors.iter().filter(|anchor| anchor.index >= end.index) {
            match Anchor::at(log, anchor.index).await? {
                Some(ours) if ours == *anchor => return Ok(Continuity::Same),
                ours => differs |= ours.is_some() || anchor.index > applied.index,
            }
        }
        Ok(if differs { Continuity::Different } else { Continuity::Unknown })
    }

    /// The first entry of the segments whose result no quorum has confirmed, if there are any.
    pub fn first_unconfirmed(&self) -> Option<u64> {
        let (confirmed, _) = self.catalog.newest?;
        let segments = self.catalog.segments.iter().filter(|segment| segment.end.index > confirmed);
        segments.map(|segment| segment.first).min()
    }

    /// Hides the objects that no quorum has confirmed, and those that a restore could combine with `next`, the first segment of
    /// this node. The resulting gap is never filled, because writers continue after the last segment.
    pub async fn set_aside(&self, archive: &Archive, next: Segment) -> Result<(), BackupError> {
        let confirmed = self.catalog.newest.map_or(u64::MAX, |(index, _)| index);
        let is_suspect =
            |point: &Point| point.index >= next.first.saturating_sub(1) || point.index > confirmed;
        // An object with the same name is about to be overwritten.
        let hidden: Vec<_> =
            self.objects().filter(|(name, point)| is_suspect(point) && *name != next.to_string()).collect();
        for (name, _) in hidden {
            archive.place().put(&format!("{DIVERGED}/{name}"), Vec::new()).await?;
        }
        Ok(())
    }
}
