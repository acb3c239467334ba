//! `hnsw` indexes: a graph in layers, in which each vector links to near ones.
//!
//! | module | purpose |
//! | --- | --- |
//! | `graph` | searching, linking and unlinking |
//! | `pages` | the stored graph |
//! | `build` | building the graph in memory |
//!
//! The graph only decides which rows are found first. A scan that needs more rows than it leads to reads all points.

mod build;
mod graph;
mod pages;

use sextant_values::extensions::vector::{Metric, Point};
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use self::graph::Search;
use self::pages::StoredGraph;
use super::points::{self, PointId, append_sorted, split_key};
use super::{
    Accuracy, BuildOptions, Candidate, Candidates, IndexMethod, IndexQuery, IndexStorage, Pending, ScanCost,
    Vacuum, scrambled,
};
use crate::table::{BuildError, RowId};
use crate::txn::Snapshot;

const LAYER_MAX: u8 = 15;
/// The most points that one batch of a scan takes from the graph.
const BATCH_MAX: usize = 1000;

/// The method `hnsw`.
#[derive(Debug, Clone, Copy)]
pub struct Hnsw {
    pub metric: Metric,
    /// The maximum number of links of a point in an upper layer. The lowest layer has twice as many.
    pub m: usize,
    /// The number of near points from which the links of a new point are chosen.
    pub ef_construction: usize,
}

impl Hnsw {
    pub const DEFAULT_M: usize = 16;
    pub const DEFAULT_EF_CONSTRUCTION: usize = 64;

    fn links_max(&self, layer: u8) -> usize {
        if layer == 0 { 2 * self.m } else { self.m }
    }

    /// Returns the top layer of a new point. Each layer has one in `m` of the points of the layer below.
    fn level_of(&self, id: PointId) -> u8 {
        (u64::MAX / scrambled(id).max(1)).ilog(self.m.max(2) as u64).min(LAYER_MAX.into()) as u8
    }

    fn graph<'a>(&self, at: IndexStorage<'a>) -> StoredGraph<'a> {
        StoredGraph { method: *self, at }
    }
}

impl IndexMethod for Hnsw {
    fn keys(&self, values: Option<&[Datum]>) -> Vec<Vec<u8>> {
        vec![points::key_of(values, self.metric)]
    }

    fn build<'a>(
        &'a self,
        at: IndexStorage<'a>,
        options: BuildOptions,
    ) -> BoxFuture<'a, Result<u64, BuildError>> {
        Box::pin(async move { build::build(&self.graph(at), options).await })
    }

    fn insert<'a>(&'a self, at: IndexStorage<'a>, keys: &'a [(RowId, Vec<u8>)]) -> Pending<'a, ()> {
        Box::pin(async move {
            let (graph, mut search) = (self.graph(at), Search::default());
            for (row, key) in keys {
                crate::yielding::yield_if_due().await;
                let (id, point) = split_key(*row, key);
                if point.is_empty() {
                    graph.without_distance().put(id, point).await?;
                    continue;
                }
                // The point is stored first, so that a build finds it after its reservation has ended.
                graph.points().put(id, point).await?;
                if !at.is_structure_reserved() {
                    graph.link(&mut search, id).await?;
                }
            }
            Ok(())
        })
    }

    fn remove<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move {
            let (graph, (id, point)) = (self.graph(at), split_key(row, key));
            let set = if point.is_empty() { graph.without_distance() } else { graph.points() };
            let exists = set.has(id, point).await?;
            if exists && !point.is_empty() {
                graph.unlink(id).await?;
            }
            if exists {
                set.remove(id).await?;
            }
            Ok(exists)
        })
    }

    fn contains<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move {
            let (graph, (id, point)) = (self.graph(at), split_key(row, key));
            if point.is_empty() {
                return graph.without_distance().has(id, point).await;
            }
            Ok(graph.points().has(id, point).await? && !graph.layers_of(id).await?.is_empty())
        })
    }

    fn vacuum<'a>(&'a self, at: IndexStorage<'a>, mut vacuum: Vacuum<'a>) -> Pending<'a, ()> {
        Box::pin(async move {
            let graph = self.graph(at);
            graph.without_distance().vacuum(&mut vacuum, |_| std::future::ready(Ok(()))).await?;
            graph.points().vacuum(&mut vacuum, |id| graph.unlink(id)).await?;
            vacuum.sweep.between_turns(graph.repair()).await
        })
    }

    fn orders_by(&self, _column: usize, operator: &str) -> bool {
        operator == self.metric.operator()
    }

    fn cost(&self) -> ScanCost {
        ScanCost { startup: 20.0, per_row: 0.3 }
    }

    fn scan<'a>(
        &'a self,
        at: IndexStorage<'a>,
        snapshot: &'a Snapshot,
        query: &'a IndexQuery<'a>,
    ) -> BoxFuture<'a, SqlResult<Option<Box<dyn Candidates>>>> {
        Box::pin(async move {
            at.begin_scan(snapshot)?;
            let (goes_on, accuracy) = points::iteration(query, "hnsw.iterative_scan");
            let batch = query.number("hnsw.ef_search", 40).max(if goes_on {
                query.wanted_rows.min(BATCH_MAX)
            } else {
                1
            });
            let mut scan = HnswScan {
                method: *self,
                query: query.order.as_ref().and_then(|by| Point::from_value(&by.operand, self.metric)),
                search: Search::default(),
                batch,
                goes_on,
                visits_max: query.number("hnsw.max_scan_tuples", 20_000),
                accuracy,
            };
            let graph = self.graph(at);
            scan.search.visited.reserve(32 * batch);
            if accuracy != Accuracy::Exact
                && let (Some(point), Some(entry)) = (&scan.query, graph.entry().await?)
            {
                let seeds = scan.search.descend(&graph, point, entry, 0, batch).await?;
                scan.search.restart(&seeds);
            }
            Ok(Some(Box::new(scan) as Box<dyn Candidates>))
        })
    }
}

struct HnswScan {
    method: Hnsw,
    query: Option<Point>,
    search: Search,
    /// The number of points in the next batch.
    batch: usize,
    /// Whether the scan goes on after its first batch.
    goes_on: bool,
    /// The number of visited points after which reading all others is cheaper than following links.
    visits_max: usize,
    accuracy: Accuracy,
}

impl Candidates for HnswScan {
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>> {
        Box::pin(async move {
            let graph = self.method.graph(at);
            let mut found = Vec::new();
            if let Some(query) =
                self.query.as_ref().filter(|_| !self.goes_on || self.search.visited.len() <= self.visits_max)
            {
                found = self.search.take(&graph, query, 0, self.batch).await?;
                if found.len() == self.batch || !self.goes_on {
                    append_sorted(found, out);
                    self.batch = (2 * self.batch).min(BATCH_MAX);
                    return Ok(self.goes_on.then(|| points::horizon(out, self.method.metric)));
                }
            }
            found.append(&mut self.search.take_rest());
            graph
                .points()
                .score(self.query.as_ref(), |id| !self.search.visited.contains(&id), &mut found)
                .await?;
            graph.without_distance().score(None, |_| true, &mut found).await?;
            append_sorted(found, out);
            Ok(None)
        })
    }

    fn accuracy(&self) -> Accuracy {
        self.accuracy
    }

    fn distance_of_entry(&self, value: &Datum) -> Option<f64> {
        points::distance_of_entry(self.query.as_ref(), value, self.method.metric)
    }
}
