//! A chunk cache for readers that fetch many pages: adjacent chunks of a run are read in one request and cached.
//!
//! An object store request takes about as long for one MiB as for one chunk. Concurrent readers of the same bytes share one
//! request.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;

use bytes::Bytes;
use futures_util::lock::Mutex;

use crate::archive::Archive;
use crate::run::{Entry, ReadError, Run};

/// The cache capacity for compressed data, in bytes.
const PACKED_BYTES: u64 = 64 << 20;
/// The number of decompressed chunks to cache. Each is about 64 KiB, or eight pages.
const UNPACKED_CHUNKS: u64 = 128;

/// A run's object name, and the start and end of a range of its chunks.
type Key = (String, usize, usize);

/// A cache whose values are loaded once. The oldest values are evicted when the total weight exceeds a limit.
struct FifoCache<T> {
    values: BTreeMap<Key, Rc<Mutex<Option<T>>>>,
    order: VecDeque<(Key, u64)>,
    weight: u64,
}

impl<T> Default for FifoCache<T> {
    fn default() -> Self {
        FifoCache { values: BTreeMap::new(), order: VecDeque::new(), weight: 0 }
    }
}

impl<T> FifoCache<T> {
    fn slot(&mut self, key: Key, weight: u64, limit: u64) -> Rc<Mutex<Option<T>>> {
        if let Some(known) = self.values.get(&key) {
            return known.clone();
        }
        self.weight += weight;
        while self.weight > limit
            && let Some((oldest, weight)) = self.order.pop_front()
        {
            self.values.remove(&oldest);
            self.weight -= weight;
        }
        self.order.push_back((key.clone(), weight));
        self.values.entry(key).or_default().clone()
    }
}

/// Returns the slot's value, loading it first if necessary while other readers wait. After an error, the next reader retries.
pub(super) async fn get_or_load<T: Clone, E>(
    slot: &Mutex<Option<T>>,
    load: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let mut slot = slot.lock().await;
    match &*slot {
        Some(value) => Ok(value.clone()),
        None => Ok(slot.insert(load.await?).clone()),
    }
}

/// A cache of recently read chunks, shared by the groups of one volume.
pub(crate) struct ChunkCache {
    /// The approximate number of compressed bytes to read per request.
    span: u64,
    packed: RefCell<FifoCache<Bytes>>,
    unpacked: RefCell<FifoCache<Rc<[Entry]>>>,
}

impl ChunkCache {
    pub(crate) fn new(span: u64) -> ChunkCache {
        ChunkCache { span, packed: RefCell::default(), unpacked: RefCell::default() }
    }

    /// Returns the compressed bytes of one chunk. A reader of consecutive pages may alternate among `runs` runs, so the read size
    /// is limited such that one read from each of them fits in the cache.
    pub(super) async fn compressed(
        &self,
        archive: &dyn Archive,
        run: &Run,
        chunk: usize,
        runs: usize,
    ) -> Result<Bytes, ReadError> {
        let chunks =
            run.aligned_chunk_range(chunk, self.span.min(PACKED_BYTES / 4 / runs.max(1) as u64).max(1));
        let (place, own) = (run.byte_range(chunks.clone()), run.byte_range(chunk..chunk + 1));
        let slot = self.packed.borrow_mut().slot(key(run, chunks), place.end - place.start, PACKED_BYTES);
        let packed = get_or_load(&slot, run.read_bytes(archive, place.clone())).await?;
        Ok(packed.slice((own.start - place.start) as usize..(own.end - place.start) as usize))
    }

    /// Returns the entries of one chunk. `runs` is as for [`ChunkCache::compressed`].
    pub(super) async fn entries(
        &self,
        archive: &dyn Archive,
        run: &Run,
        chunk: usize,
        runs: impl FnOnce() -> usize,
    ) -> Result<Rc<[Entry]>, ReadError> {
        let unpack = async {
            let packed = self.compressed(archive, run, chunk, runs()).await?;
            Ok(run.decode(chunk..chunk + 1, &packed)?.into())
        };
        let slot = self.unpacked.borrow_mut().slot(key(run, chunk..chunk + 1), 1, UNPACKED_CHUNKS);
        get_or_load(&slot, unpack).await
    }
}

fn key(run: &Run, chunks: Range<usize>) -> Key {
    (run.object().to_owned(), chunks.start, chunks.end)
}
