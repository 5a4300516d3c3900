//! Detects log segments that were truncated after they were written.
//!
//! Neither the name nor the header of a segment gives its size, and only the private key can authenticate its end. The archiving
//! node therefore remembers the sizes that it wrote, until it restarts. If a segment has become shorter, the node writes the
//! empty marker object `truncated/<segment>.<minimum size>`.
//!
//! A survey counts a marked segment as missing for as long as it is below that size, so replacing the segment with an intact copy
//! repairs the archive. Restores and earlier releases ignore the markers.

use std::collections::BTreeMap;

use super::catalog::Segment;
use super::envelope::sealed_len;
use super::error::BackupError;
use super::place::Place;

/// Another node may overwrite a segment with its own copy. That copy has the same entries, but its header may be a few bytes
/// shorter.
const HEADER_TOLERANCE_BYTES: u64 = 16;

/// The minimum object size of each segment that this process has written, by segment name.
#[derive(Debug, Default)]
pub(super) struct SegmentSizes(BTreeMap<String, u64>);

impl SegmentSizes {
    /// Remembers a segment with `bytes` of plaintext.
    pub(super) fn remember(&mut self, segment: Segment, bytes: u64) {
        self.0.insert(segment.to_string(), sealed_len(bytes.saturating_sub(HEADER_TOLERANCE_BYTES)));
    }

    /// Marks the segments that have become shorter, and forgets those that were deleted.
    pub(super) async fn check(&mut self, place: &Place) -> Result<(), BackupError> {
        let sizes = place.sizes("log").await?;
        // The store may not list the newest segments yet.
        let last = sizes.keys().next_back();
        self.0.retain(|name, _| sizes.contains_key(name) || Some(name) > last);
        for (name, size) in &sizes {
            let Some(minimum) = self.0.get(name).copied().filter(|minimum| size < minimum) else { continue };
            place.put(&format!("truncated/{name}.{minimum}"), Vec::new()).await?;
            tracing::error!(
                segment = name,
                size,
                "a log segment in the backup was truncated and cannot be restored"
            );
            self.0.remove(name);
        }
        Ok(())
    }
}

/// Lists the marked segments that are still too short.
pub(super) async fn truncated_segments(place: &Place) -> Result<Vec<Segment>, BackupError> {
    let markers = place.list("truncated").await?;
    if markers.is_empty() {
        return Ok(Vec::new());
    }
    let sizes = place.sizes("log").await?;
    let truncated = |marker: &String| {
        let (name, minimum) = marker.split_once('.')?;
        let is_short = *sizes.get(name)? < minimum.parse::<u64>().ok()?;
        Segment::parse(name).filter(|_| is_short)
    };
    Ok(markers.iter().filter_map(truncated).collect())
}
