//! Relates the archives in a backup location to each other, without the private key.
//!
//! Each restore, recovery and new backup key starts another archive. Of the archives of one registry, one is *current*: the
//! restorable one that was written last, leaving out test copies. A restore and a recovery plan propose that one, and the status
//! counts the others as closed.
//!
//! A confirmed cluster lists its predecessors in the plaintext object `lineage`. Release 0.4.0 and earlier did not write it, and
//! also archived unconfirmed clusters. Such an archive counts as a test copy until it has a write of its own.

use dancu_proto::store::Lineage;
use serde::{Deserialize, Serialize};

use super::archive::Archive;
use super::catalog::Point;
use super::error::BackupError;

/// The name of the object.
const LINEAGE: &str = "lineage";

/// The content of the object.
#[derive(Serialize, Deserialize)]
struct Stored {
    /// 0 for the first cluster of a registry.
    confirmed_at_ms: u64,
    predecessors: Vec<Predecessor>,
}

/// An earlier cluster of the registry. The fields are those of `Fork`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predecessor {
    pub cluster_id: String,
    pub revision: u64,
    pub resumed_at: u64,
    pub at_ms: u64,
}

fn predecessors(lineage: &Lineage) -> Vec<Predecessor> {
    let forks = lineage.forks.iter().map(|fork| Predecessor {
        cluster_id: fork.cluster_id.clone(),
        revision: fork.revision(),
        resumed_at: fork.resumed_at,
        at_ms: fork.at_ms,
    });
    forks.collect()
}

/// What the names and the plaintext objects of an archive show.
#[derive(Clone, Debug, Default)]
pub struct Overview {
    pub cluster_id: String,
    pub key_id: String,
    /// The first cluster of the registry; `None` if it is unknown.
    pub origin: Option<String>,
    /// The earlier clusters, oldest first, if they are known.
    pub predecessors: Vec<Predecessor>,
    /// When the cluster was confirmed; `None` if the archive lacks the object `lineage`.
    pub confirmed_at_ms: Option<u64>,
    /// The revision of the oldest base backup.
    pub first_revision: u64,
    /// The last point that can be restored, with the time of its last write.
    pub end: Option<Point>,
    /// The last revision that was archived, if there is a gap between `end` and it.
    pub beyond_gap: Option<u64>,
    /// The last time at which the cluster is known to have run, in milliseconds since 1970-01-01T00:00:00Z.
    pub alive_ms: u64,
}

impl Archive {
    /// Records that the archive's cluster is in service, and which clusters came before it.
    ///
    /// # Errors
    /// `Store`.
    #[doc(hidden)]
    pub async fn put_lineage(&self, lineage: &Lineage, confirmed_at_ms: u64) -> Result<(), BackupError> {
        let stored = Stored { confirmed_at_ms, predecessors: predecessors(lineage) };
        let text = serde_json::to_vec(&stored).expect("numbers and text can be written as JSON");
        self.place().put(LINEAGE, text).await
    }
}

impl Overview {
    /// Describes an archive.
    ///
    /// # Errors
    /// `Store`.
    pub async fn read(archive: &Archive) -> Result<Self, BackupError> {
        let mut catalog = archive.survey().await?.catalog;
        let (newest_index, newest_ms) = catalog.newest.take().unwrap_or_default();
        let end = catalog.ranges().last().map(|range| range.to);
        let archived = catalog.segments.iter().map(|it| it.end).max().unwrap_or_default();
        let gap = end.filter(|end| end.index < newest_index.max(archived.index));
        let points =
            catalog.bases.iter().map(|base| base.point).chain(catalog.segments.iter().map(|it| it.end));
        let mut overview = Self {
            cluster_id: archive.cluster_id.clone(),
            key_id: archive.key_id.clone(),
            first_revision: catalog.bases.first().map_or(0, |base| base.point.revision),
            end,
            beyond_gap: gap.map(|end| end.revision.max(archived.revision)),
            alive_ms: points.map(|point| point.at_ms).fold(newest_ms, u64::max),
            ..Self::default()
        };
        // A corrupt object counts as absent. The node writes it again when it starts.
        match archive.place().get(LINEAGE).await?.and_then(|text| serde_json::from_slice(&text).ok()) {
            Some(Stored { confirmed_at_ms, predecessors }) => {
                overview.confirmed_at_ms = Some(confirmed_at_ms);
                overview.set_predecessors(predecessors);
            }
            None => overview.origin = archive.trail_manifest().await?.map(|manifest| manifest.origin),
        }
        Ok(overview)
    }

    /// Adds the lineage from a base backup, which archives of all releases have, but which needs the private key.
    pub fn set_lineage(&mut self, lineage: &Lineage) {
        self.set_predecessors(predecessors(lineage));
    }

    fn set_predecessors(&mut self, predecessors: Vec<Predecessor>) {
        self.origin = Some(predecessors.first().map_or(&self.cluster_id, |first| &first.cluster_id).clone());
        self.predecessors = predecessors;
    }

    /// The first cluster of the registry. An archive that does not say counts as a registry of its own.
    pub fn registry(&self) -> &str {
        self.origin.as_ref().unwrap_or(&self.cluster_id)
    }

    /// True for a restored or recovered cluster without writes of its own that is not known to be confirmed, or whose predecessor
    /// kept running after that.
    pub fn is_test_copy(&self, all: &[Self]) -> bool {
        let fork = self.predecessors.last();
        let began_at = fork.map_or(self.first_revision, |fork| fork.resumed_at.max(fork.revision));
        let outlived = |fork: &Predecessor| {
            all.iter().any(|it| it.cluster_id == fork.cluster_id && Some(it.alive_ms) > self.confirmed_at_ms)
        };
        self.registry() != self.cluster_id
            && self.end.is_none_or(|end| end.revision <= began_at)
            && (self.confirmed_at_ms.is_none() || fork.is_some_and(outlived))
    }

    /// The current archive among the candidates, if any can be restored.
    pub fn current(all: &[Self], is_candidate: impl Fn(&Self) -> bool) -> Option<&Self> {
        let usable = all.iter().filter(|it| it.end.is_some() && !it.is_test_copy(all) && is_candidate(it));
        usable.max_by_key(|it| (it.alive_ms, it.end))
    }

    /// The current archive of this registry, unless that is this one, or this one is newer and only lacks its first base backup.
    pub fn successor<'a>(&self, all: &'a [Self]) -> Option<&'a Self> {
        let is_related = |it: &Self| {
            it.registry() == self.registry()
                || it.predecessors.iter().any(|fork| fork.cluster_id == self.cluster_id)
                || it.cluster_id == self.cluster_id
        };
        Self::current(all, is_related).filter(|it| (it.alive_ms, it.end) > (self.alive_ms, self.end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The object `lineage` as nodes write it. Later releases must be able to read it.
    const STORED: &str = r#"{"confirmed_at_ms":50,"predecessors":[{"cluster_id":"a","revision":3,"resumed_at":1000,"at_ms":30}]}"#;

    fn archive(cluster_id: &str, revision: u64, alive_ms: u64, is_confirmed: bool) -> Overview {
        let (cluster_id, end) = (cluster_id.to_owned(), Some(Point { revision, ..Point::default() }));
        let stored: Stored = serde_json::from_str(STORED).unwrap();
        let confirmed_at_ms = is_confirmed.then_some(stored.confirmed_at_ms);
        let mut overview = Overview { cluster_id, end, alive_ms, confirmed_at_ms, ..Overview::default() };
        if overview.cluster_id == "b" {
            overview.set_predecessors(stored.predecessors);
        }
        overview
    }

    #[test]
    fn test_copy_is_never_current_and_closes_nothing() {
        for (original_alive_ms, revision, is_confirmed, current) in [
            (40, 1000, true, "b"),
            (40, 1000, false, "a"),
            (60, 1000, false, "a"),
            (60, 1000, true, "a"),
            (60, 1001, true, "b"),
            (40, 1001, false, "b"),
            (99, 1001, true, "a"),
        ] {
            let all = [archive("a", 43, original_alive_ms, true), archive("b", revision, 90, is_confirmed)];
            assert_eq!(Overview::current(&all, |_| true).unwrap().cluster_id, current, "{all:?}");
            assert_eq!(all[0].successor(&all).is_some(), current == "b", "{all:?}");
        }
    }

    #[test]
    fn another_registry_or_an_archive_without_a_base_closes_nothing() {
        let unfinished = Overview { end: None, ..archive("b", 0, 90, true) };
        let all = [archive("a", 3, 40, true), archive("other", 3, 90, true), unfinished];
        assert!(all.iter().all(|it| it.successor(&all).is_none()));
    }
}
