//! Compresses the entries for provincial nodes, whose links are slow. Each entry is compressed once
//! for all of them.
//!
//! Voters get plain entries, because every write waits for them. Older releases cannot decompress,
//! so this needs cluster version 6.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use dancu_proto::peer::AppendRequest;
use dancu_runtime::machine;
use flate2::{Compress, Compression, Decompress, FlushCompress, FlushDecompress, Status as Stream};
use parking_lot::Mutex;
use tonic::Status;

use crate::peers::channel::MAX_MESSAGE_BYTES;

/// Smaller entries are not compressed, because they contain too little repetition.
const MIN_BYTES: usize = 256;

/// Larger requests are compressed on a blocking thread.
const MAX_INLINE_BYTES: usize = 16 << 10;

/// The total size of the newest entries that are cached. Entries for nodes that are further behind
/// are compressed again.
const CACHE_BYTES: usize = 4 << 20;

/// The compressed form of an entry; `None` if that saves too little.
type Compressed = Arc<OnceLock<Option<Bytes>>>;

/// Compresses entries, and caches the newest results. Cheap to clone.
#[derive(Clone, Default)]
pub struct Compressor(Arc<Mutex<Cache>>);

#[derive(Default)]
struct Cache {
    /// Each plain entry with its result, by its index.
    entries: BTreeMap<u64, (Bytes, Compressed)>,
    bytes: usize,
}

impl Compressor {
    /// Compresses those entries of a request for which it is worthwhile.
    pub async fn compress(&self, request: AppendRequest) -> AppendRequest {
        if request.entries.iter().map(Bytes::len).sum::<usize>() <= MAX_INLINE_BYTES {
            return self.compress_now(request);
        }

        let this = self.clone();
        let copy = request.clone();
        machine::blocking(move || this.compress_now(copy)).await.unwrap_or(request)
    }

    fn compress_now(&self, mut request: AppendRequest) -> AppendRequest {
        let first = request.prev.map_or(0, |prev| prev.index + 1);
        for (index, entry) in (first..).zip(&mut request.entries) {
            let cached = (entry.len() >= MIN_BYTES).then(|| self.0.lock().slot(index, entry));
            let compressed = cached.and_then(|cached| cached.get_or_init(|| deflate(entry)).clone());
            request
                .inflated_bytes
                .push(compressed.map_or(0, |bytes| std::mem::replace(entry, bytes).len() as u32));
        }
        request
    }
}

impl Cache {
    fn slot(&mut self, index: u64, entry: &Bytes) -> Compressed {
        // A later leader may have put another entry at this index.
        if let Some((_, compressed)) = self.entries.get(&index).filter(|(plain, _)| plain == entry) {
            return compressed.clone();
        }

        let compressed = Compressed::default();
        let replaced = self.entries.insert(index, (entry.clone(), compressed.clone()));
        self.bytes = self.bytes + entry.len() - replaced.map_or(0, |(plain, _)| plain.len());

        while self.bytes > CACHE_BYTES
            && let Some((_, (plain, _))) = self.entries.pop_first()
        {
            self.bytes -= plain.len();
        }
        compressed
    }
}

fn deflate(entry: &[u8]) -> Option<Bytes> {
    let mut compressed = Vec::with_capacity(entry.len() * 9 / 10);
    let mut stream = Compress::new(Compression::new(4), false);
    let status = stream.compress_vec(entry, &mut compressed, FlushCompress::Finish).ok()?;
    (status == Stream::StreamEnd).then(|| compressed.into())
}

/// Restores the compressed entries of a request.
///
/// # Errors
/// If an entry is malformed, or the request would become too large.
pub fn decompress(mut request: AppendRequest) -> Result<AppendRequest, Status> {
    let lengths = std::mem::take(&mut request.inflated_bytes);
    if lengths.iter().map(|length| u64::from(*length)).sum::<u64>() > MAX_MESSAGE_BYTES as u64 {
        return Err(Status::invalid_argument("the compressed entries are too large"));
    }

    for (entry, length) in request.entries.iter_mut().zip(lengths).filter(|(_, length)| *length > 0) {
        let mut plain = Vec::with_capacity(length as usize);
        let status = Decompress::new(false).decompress_vec(entry, &mut plain, FlushDecompress::Finish);
        if !matches!(status, Ok(Stream::StreamEnd)) || plain.len() != length as usize {
            return Err(Status::invalid_argument("a compressed entry is malformed"));
        }
        *entry = plain.into();
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn request(entries: &[Vec<u8>]) -> AppendRequest {
        AppendRequest {
            entries: entries.iter().cloned().map(Bytes::from).collect(),
            ..AppendRequest::default()
        }
    }

    #[tokio::test]
    async fn entries_are_compressed_once_and_only_if_it_pays() {
        let mut random = rand_chacha::ChaCha8Rng::seed_from_u64(1);
        let plain = request(&[vec![1; 100], vec![2; 50_000], (0..5000).map(|_| random.random()).collect()]);
        let compressor = Compressor::default();
        let one = compressor.compress(plain.clone()).await;
        let other = compressor.compress(plain.clone()).await;
        assert_eq!(one.inflated_bytes, [0, 50_000, 0]);
        assert!(one.entries[1].len() < 500 && one.entries[1].as_ptr() == other.entries[1].as_ptr());
        assert_eq!(decompress(one).unwrap(), plain);

        let replaced = request(&[vec![1; 100], vec![3; 50_000], vec![4; CACHE_BYTES]]);
        assert_eq!(decompress(compressor.compress(replaced.clone()).await).unwrap(), replaced);
        assert!(compressor.0.lock().bytes <= CACHE_BYTES);
    }

    #[test]
    fn wrong_lengths_and_garbage_are_rejected() {
        let good = Compressor::default().compress_now(request(&[vec![2; 1000]]));
        for length in [999, 1001, u32::MAX] {
            decompress(AppendRequest { inflated_bytes: vec![length], ..good.clone() }).unwrap_err();
        }
        for entry in [good.entries[0].slice(..3), Bytes::from_static(b"\xff\xff"), Bytes::new()] {
            decompress(AppendRequest { entries: vec![entry], ..good.clone() }).unwrap_err();
        }
    }
}
