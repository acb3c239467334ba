//! Builds the graph of an `hnsw` index in memory on all processors, and then writes it in key order. Rows that do not fit in memory
//! are inserted one at a time afterwards.
//!
//! During a concurrent build, writers store their points without links until the graph is written. The build then links those points.

use std::cell::RefCell;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Waker};

use sextant_pages::buffer::Step;
use sextant_resources::sync::Mutex;

use super::super::points::{PointId, split_key};
use super::super::storage::Entry;
use super::super::{BuildOptions, IndexMethod, parallel};
use super::Hnsw;
use super::graph::{Graph, Search};
use super::pages::{StoredGraph, links_key};
use crate::stats::progress;
use crate::table::BuildError;
use crate::table::build::{KeyScan, LOADING};
use crate::txn::TxnError;

const WRITTEN_AT_ONCE: usize = 2048;
/// The memory of a point besides its elements and links.
const POINT_OVERHEAD_BYTES: usize = 128;

/// A graph whose point ids are positions in its lists.
#[derive(Default)]
struct MemoryGraph {
    /// The id that each point has in the index, in ascending order.
    stored_ids: Vec<PointId>,
    points: Vec<Box<[u8]>>,
    /// The links of each point in each of its layers.
    links: Vec<Mutex<Vec<Vec<PointId>>>>,
    entry: Mutex<Option<(PointId, u8)>>,
}

impl Graph for MemoryGraph {
    async fn run<T: Send>(&self, mut step: impl FnMut() -> Step<T> + Send) -> Result<T, TxnError> {
        Ok(step().expect("a graph in memory needs no pages"))
    }

    fn read_links(&self, id: PointId, layer: u8, out: &mut Vec<PointId>) -> Step<bool> {
        out.clear();
        Ok(self.links[id as usize]
            .lock()
            .get(usize::from(layer))
            .map(|links| out.extend_from_slice(links))
            .is_some())
    }

    async fn set_links(
        &self,
        (id, layer): (PointId, u8),
        expected: Option<&[PointId]>,
        links: &[PointId],
    ) -> Result<bool, TxnError> {
        let (mut layers, layer) = (self.links[id as usize].lock(), usize::from(layer));
        if layers.len() <= layer {
            layers.resize(layer + 1, Vec::new());
        }
        let is_expected = expected.is_none_or(|expected| layers[layer] == expected);
        if is_expected {
            links.clone_into(&mut layers[layer]);
        }
        Ok(is_expected)
    }

    #[inline]
    fn read_point<R>(&self, id: PointId, mut read: impl FnMut(&[u8]) -> R) -> Step<Option<R>> {
        Ok(Some(read(&self.points[id as usize])))
    }

    #[inline]
    fn prefetch(&self, ids: &[PointId], bytes: usize) {
        for point in ids.iter().rev().map(|id| &self.points[*id as usize]) {
            sextant_pages::buffer::prefetch_slice(&point[..bytes.min(point.len())]);
        }
    }

    #[inline]
    fn prefetch_links(&self, id: PointId, layer: u8) {
        if let Some(links) = self.links[id as usize].lock().get(usize::from(layer)) {
            sextant_pages::buffer::prefetch_slice(links);
        }
    }
}

/// Runs an operation on a graph in memory. Nothing waits there, so one poll completes it.
fn complete(operation: impl AsyncFnOnce(&mut Search) -> Result<(), TxnError>) {
    thread_local!(static SEARCH: RefCell<Search> = RefCell::default());
    SEARCH
        .with_borrow_mut(|search| _ = pin!(operation(search)).poll(&mut Context::from_waker(Waker::noop())));
}

impl MemoryGraph {
    fn make_reachable(&self, method: &Hnsw, n: usize) {
        let entry = *self.entry.lock();
        if let Some(entry) = entry.filter(|_| method.level_of(self.stored_ids[n]) > 0) {
            complete(async |search| method.make_reachable(self, search, n as PointId, entry).await);
        }
    }

    fn insert(&self, method: &Hnsw, n: usize) {
        let (point, mut entry) = ((n as PointId, method.level_of(self.stored_ids[n])), self.entry.lock());
        let current = *entry;
        // A point that becomes the entry point is inserted alone.
        let raising = current.is_none_or(|(_, top)| point.1 > top).then(|| {
            *entry = Some(point);
            entry
        });
        complete(async |search| method.link(self, search, point, current).await);
        drop(raising);
    }

    fn stored_links(&self, n: usize, layer: u8) -> Option<Vec<PointId>> {
        Some(
            self.links[n]
                .lock()
                .get(usize::from(layer))?
                .iter()
                .map(|link| self.stored_ids[*link as usize])
                .collect(),
        )
    }

    async fn write(&self, stored: &StoredGraph<'_>) -> Result<(), TxnError> {
        let batches = || {
            (0..self.points.len())
                .step_by(WRITTEN_AT_ONCE)
                .map(|first| first..self.points.len().min(first + WRITTEN_AT_ONCE))
        };
        for batch in batches() {
            let entries: Vec<Entry> =
                batch.flat_map(|n| stored.points().entries(self.stored_ids[n], &self.points[n])).collect();
            stored.at.insert_sorted(&entries).await?;
        }
        let top = self.entry.lock().map_or(0, |(_, top)| top);
        for layer in 0..=top {
            for batch in batches() {
                let entry = |n: usize| {
                    Some((
                        links_key(self.stored_ids[n], layer).to_vec(),
                        stored.encode_links(self.stored_links(n, layer)?.into_iter(), layer),
                    ))
                };
                let entries: Vec<Entry> = batch.filter_map(entry).collect();
                stored.at.insert_sorted(&entries).await?;
            }
        }
        Ok(())
    }

    /// Links the stored points that are not in this graph, and that their writers have left without links.
    async fn link_other_points(&self, stored: &StoredGraph<'_>) -> Result<(), TxnError> {
        let (mut others, mut search) = (Vec::<PointId>::new(), Search::default());
        let is_other = |id: PointId| self.stored_ids.binary_search(&id).is_err();
        stored.points().for_each(|id, _| others.extend(is_other(id).then_some(id))).await?;
        for id in others {
            if stored.layers_of(id).await?.is_empty() {
                stored.link(&mut search, id).await?;
            }
            crate::yielding::yield_if_due().await;
        }
        Ok(())
    }
}

pub(super) async fn build(stored: &StoredGraph<'_>, options: BuildOptions) -> Result<u64, BuildError> {
    let (method, at) = (stored.method, stored.at);
    let mut reservation = None;
    if options.is_concurrent {
        reservation = Some(at.reserve_structure().await);
        // The points that writers have added so far form a graph of their own, which would stay an island.
        stored.clear_links().await?;
    }
    let (mut scan, mut graph) = (KeyScan::new(at).await?, MemoryGraph::default());
    let (mut bytes, mut count) = (0, 0);
    // A graph in memory is built much faster, so it may take more than a sort. Its links are not allocated yet.
    while bytes < options.memory
        && sextant_resources::check_memory(bytes).is_ok()
        && let Some(keys) = scan.next().await?
    {
        count += keys.len() as u64;
        for (row, key) in keys {
            let (id, point) = split_key(row, &key);
            if point.is_empty() {
                stored.without_distance().put(id, point).await?;
            } else if graph.stored_ids.last() != Some(&id) {
                bytes += point.len() + 8 * method.links_max(0) + POINT_OVERHEAD_BYTES;
                graph.stored_ids.push(id);
                graph.points.push(point.into());
                graph.links.push(Mutex::default());
            }
        }
    }
    progress::enter_phase(LOADING);
    let graph = Arc::new(graph);
    for pass in [MemoryGraph::insert, MemoryGraph::make_reachable] {
        let shared = graph.clone();
        parallel::map(graph.points.len(), move |n| pass(&shared, &method, n)).await?;
    }
    graph.write(stored).await?;
    drop(reservation);
    if options.is_concurrent {
        graph.link_other_points(stored).await?;
    }
    drop(graph);
    while let Some(keys) = scan.next().await? {
        count += keys.len() as u64;
        // If it linked the rows of writers again, the scan might never reach the end of a growing table.
        let mut missing = Vec::new();
        for (row, key) in keys {
            if !(options.is_concurrent && method.contains(at, row, &key).await?) {
                missing.push((row, key));
            }
        }
        method.insert(at, &missing).await?;
    }
    Ok(count)
}
