//! The manifest of an archive's audit trail. It describes the logs in the cluster, not the pieces in the archive, so it stays true
//! when pieces are lost, and any node that writes the archive can update it. It holds no personal data.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::pieces::{self, FOLDER, Piece};
use crate::backup::archive::Archive;
use crate::backup::error::BackupError;

/// The name of the object.
const MANIFEST: &str = "audit-newest";

/// The audit logs of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The cluster in whose name the logs are signed: the first one in the lineage.
    pub origin: String,
    /// When a central node listed the logs, by the voters' clocks, in milliseconds since 1970-01-01T00:00:00Z. 0 if no central
    /// node did, in which case the list may be incomplete.
    pub at_ms: u64,
    /// The logs, by the id of the node that wrote them.
    pub logs: BTreeMap<u64, LogState>,
}

/// One audit log. The numbers are those of `AuditLogExtent`, over all central nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogState {
    /// The name of the node; empty if it is unknown.
    pub name: String,
    /// True if the node is a member, so that its log may still grow.
    pub is_member: bool,
    /// The key that signs its checkpoints, in hexadecimal; empty before the first one.
    pub public_key: String,
    pub first: u64,
    pub size: u64,
    pub signed: u64,
    pub known: u64,
    pub known_at_ms: u64,
}

/// The end of each log's catalog. It is stored beside the fields of [`Manifest`], and earlier releases ignore it.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct CatalogEnds {
    pub sealed: BTreeMap<u64, u64>,
}

#[derive(Serialize)]
struct Stored<'a> {
    #[serde(flatten)]
    manifest: &'a Manifest,
    #[serde(flatten)]
    ends: &'a CatalogEnds,
}

impl Manifest {
    /// Adds a newer listing. Everything that was known about the sizes of the logs stays known.
    pub(super) fn update(&mut self, listing: Self) {
        let is_complete = listing.at_ms > 0;
        self.origin = listing.origin;
        if is_complete {
            self.at_ms = listing.at_ms;
            self.logs.values_mut().for_each(|log| log.is_member = false);
        }
        for (node_id, new) in listing.logs {
            let log = self.logs.entry(node_id).or_insert_with(|| new.clone());
            if is_complete {
                log.is_member = new.is_member;
                // A node without a copy says nothing about what was deleted.
                log.first = if new.size > 0 { new.first } else { log.first };
            }
            log.include(&new);
        }
    }
}

impl LogState {
    /// Adds another observation of the same log.
    pub(super) fn include(&mut self, other: &Self) {
        for (own, theirs) in [(&mut self.name, &other.name), (&mut self.public_key, &other.public_key)] {
            if own.is_empty() {
                own.clone_from(theirs);
            }
        }
        self.size = self.size.max(other.size);
        self.signed = self.signed.max(other.signed);
        self.known = self.known.max(other.known);
        self.known_at_ms = self.known_at_ms.max(other.known_at_ms);
    }
}

impl Archive {
    /// Reads the manifest. A corrupt one counts as absent, because it is rewritten every few seconds.
    pub(in crate::backup) async fn trail_manifest(&self) -> Result<Option<Manifest>, BackupError> {
        Ok(self.trail_manifest_and_ends().await?.map(|(manifest, _)| manifest))
    }

    pub(super) async fn trail_manifest_and_ends(
        &self,
    ) -> Result<Option<(Manifest, CatalogEnds)>, BackupError> {
        // Serde cannot read numeric keys within flattened fields.
        let parse = |text: &[u8]| {
            Some((serde_json::from_slice(text).ok()?, serde_json::from_slice(text).unwrap_or_default()))
        };
        Ok(self.place().get(MANIFEST).await?.and_then(|text| parse(&text)))
    }

    pub(super) async fn put_trail_manifest(
        &self,
        manifest: &Manifest,
        ends: &CatalogEnds,
    ) -> Result<(), BackupError> {
        let text =
            serde_json::to_vec(&Stored { manifest, ends }).expect("numbers and text can be written as JSON");
        self.place().put(MANIFEST, text).await
    }

    /// Lists the pieces of all logs.
    pub(super) async fn trail_pieces(&self) -> Result<BTreeMap<u64, Vec<Piece>>, BackupError> {
        Ok(pieces::by_log(&self.place().sizes(FOLDER).await?))
    }
}
