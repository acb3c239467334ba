//! The algorithms of a hierarchical navigable small world graph (Malkov and Yashunin 2016), for a graph in memory or in pages.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use foldhash::HashSet;
use sextant_pages::buffer::Step;
use sextant_values::extensions::vector::{Metric, Point};

use super::super::points::{PointId, Scored};
use super::Hnsw;
use crate::txn::TxnError;

/// The storage of a graph. Other tasks change it concurrently, and a link may lead to a point that was removed.
pub(super) trait Graph: Sync {
    /// Runs a step until it has all the pages that it needs.
    fn run<T: Send>(
        &self,
        step: impl FnMut() -> Step<T> + Send,
    ) -> impl Future<Output = Result<T, TxnError>> + Send;

    /// Replaces `out` with the links of a point in a layer. Returns whether the point is in that layer.
    fn read_links(&self, id: PointId, layer: u8, out: &mut Vec<PointId>) -> Step<bool>;

    /// Sets the links of a point, if they are still `expected`. Returns whether they were.
    fn set_links(
        &self,
        at: (PointId, u8),
        expected: Option<&[PointId]>,
        links: &[PointId],
    ) -> impl Future<Output = Result<bool, TxnError>> + Send;

    fn read_point<R>(&self, id: PointId, read: impl FnMut(&[u8]) -> R) -> Step<Option<R>>;

    /// Announces that the first `bytes` bytes of these points are read next, from the last to the first.
    fn prefetch(&self, ids: &[PointId], bytes: usize);

    /// Announces that the links of a point will probably be read soon.
    fn prefetch_links(&self, id: PointId, layer: u8);
}

/// The most bytes of a point to prefetch. The processor itself prefetches the rest of a longer one.
const PREFETCH_BYTES_MAX: usize = 1024;

/// Removes the points from `unscored` and passes those that exist to `accept`, with their distances from `base`.
#[inline]
fn score(
    graph: &impl Graph,
    base: &Point,
    unscored: &mut Vec<PointId>,
    mut accept: impl FnMut(Scored),
) -> Step<()> {
    graph.prefetch(unscored, base.stored_len().min(PREFETCH_BYTES_MAX));
    while let Some(&id) = unscored.last() {
        if let Some(distance) = graph.read_point(id, |stored| base.distance(stored))? {
            accept(Scored { distance, id });
        }
        unscored.pop();
    }
    Ok(())
}

/// A best-first search in one layer. It continues where it stopped, whether for a missing page or for more results.
#[derive(Default)]
pub(super) struct Search {
    pub(super) visited: HashSet<PointId>,
    /// Visited points whose distance is not known yet.
    unscored: Vec<PointId>,
    /// The points whose links have not been followed.
    frontier: BinaryHeap<Reverse<Scored>>,
    nearest: BinaryHeap<Scored>,
    /// The other scored points that have not been taken, each with whether it has been in the frontier.
    farther: Vec<(Scored, bool)>,
}

impl Search {
    /// Starts over from these points.
    pub(super) fn restart(&mut self, seeds: &[PointId]) {
        self.visited.clear();
        self.frontier.clear();
        self.nearest.clear();
        self.farther.clear();
        self.unscored.clear();
        self.unscored.extend(seeds.iter().copied().filter(|id| self.visited.insert(*id)));
    }

    #[inline]
    fn offer(&mut self, point: Scored, was_queued: bool, count: usize) {
        if self.nearest.len() >= count && self.nearest.peek().is_some_and(|farthest| *farthest < point) {
            return self.farther.push((point, was_queued));
        }
        if !was_queued {
            self.frontier.push(Reverse(point));
        }
        self.nearest.push(point);
        if self.nearest.len() > count {
            self.farther.extend(self.nearest.pop().map(|farthest| (farthest, true)));
        }
    }

    fn advance(&mut self, graph: &impl Graph, query: &Point, layer: u8, count: usize) -> Step<()> {
        loop {
            let mut unscored = std::mem::take(&mut self.unscored);
            let scored = score(graph, query, &mut unscored, |point| self.offer(point, false, count));
            self.unscored = unscored;
            scored?;
            let Some(&Reverse(next)) = self.frontier.peek() else { return Ok(()) };
            if self.nearest.len() >= count && self.nearest.peek().is_some_and(|farthest| *farthest < next) {
                return Ok(());
            }
            graph.read_links(next.id, layer, &mut self.unscored)?;
            self.unscored.retain(|id| self.visited.insert(*id));
            self.frontier.pop();
            if let Some(Reverse(likely)) = self.frontier.peek() {
                graph.prefetch_links(likely.id, layer);
            }
        }
    }

    /// Returns up to `count` near points that no earlier call returned, nearest first.
    pub(super) async fn take(
        &mut self,
        graph: &impl Graph,
        query: &Point,
        layer: u8,
        count: usize,
    ) -> Result<Vec<Scored>, TxnError> {
        let mut farther = std::mem::take(&mut self.farther);
        farther.sort_unstable();
        farther.iter().for_each(|(point, was_queued)| self.offer(*point, *was_queued, count));
        graph.run(|| self.advance(graph, query, layer, count)).await?;
        Ok(std::mem::take(&mut self.nearest).into_sorted_vec())
    }

    /// Returns the points that have been scored but not taken.
    pub(super) fn take_rest(&mut self) -> Vec<Scored> {
        self.farther.drain(..).map(|(point, _)| point).collect()
    }

    /// Descends from the entry point to the layer above `layer`, and returns the nearest point of each layer on the way. It searches
    /// more widely if `count` results are wanted in the end.
    pub(super) async fn descend(
        &mut self,
        graph: &impl Graph,
        query: &Point,
        (entry, top): (PointId, u8),
        layer: u8,
        count: usize,
    ) -> Result<Vec<PointId>, TxnError> {
        let (mut path, width) = (vec![entry], (count / 4).clamp(UPPER_LAYER_WIDTH, 64));
        for above in (layer + 1..=top).rev() {
            self.restart(&path);
            path.extend(self.take(graph, query, above, width).await?.first().map(|nearest| nearest.id));
        }
        Ok(path)
    }
}

/// The least number of points that a search keeps in the upper layers. With only one, it is often trapped in the wrong cluster.
const UPPER_LAYER_WIDTH: usize = 4;

impl Hnsw {
    /// Returns those of `ids` that exist, nearest to `base` first.
    async fn scored(graph: &impl Graph, base: &Point, ids: &[PointId]) -> Result<Vec<Scored>, TxnError> {
        let (mut unscored, mut scored) = (ids.to_vec(), Vec::with_capacity(ids.len()));
        graph.run(|| score(graph, base, &mut unscored, |point| scored.push(point))).await?;
        scored.sort_unstable();
        scored.dedup();
        Ok(scored)
    }

    /// Chooses links in different directions: a candidate is skipped if it is nearer to a chosen one than to the point itself. Skipped
    /// candidates then fill the list up to `least`.
    async fn choose(
        &self,
        graph: &impl Graph,
        candidates: &[Scored],
        least: usize,
        most: usize,
    ) -> Result<Vec<PointId>, TxnError> {
        let (mut chosen, mut points, mut skipped) = (Vec::new(), Vec::<Point>::new(), Vec::new());
        let has_ties = matches!(self.metric, Metric::Hamming | Metric::Jaccard);
        for (n, candidate) in candidates.iter().enumerate() {
            if chosen.len() == most {
                break;
            }
            // Copies of one vector must not fill the list, or they would form an island.
            let is_copy =
                n.checked_sub(most / 2).is_some_and(|first| candidates[first].distance == candidate.distance);
            let examine = |stored: &[u8]| {
                let is_shadowed = points.iter().any(|point| point.distance(stored) < candidate.distance);
                (!is_shadowed).then(|| Point::from_stored(stored, self.metric))?
            };
            match graph.run(|| graph.read_point(candidate.id, &examine)).await? {
                Some(Some(point)) if !is_copy || has_ties && candidate.distance > 0.0 => {
                    chosen.push(candidate.id);
                    points.push(point);
                }
                Some(_) => skipped.push(candidate.id),
                None => {}
            }
        }
        skipped.truncate(least.saturating_sub(chosen.len()));
        chosen.append(&mut skipped);
        Ok(chosen)
    }

    async fn read_point(&self, graph: &impl Graph, id: PointId) -> Result<Option<Point>, TxnError> {
        Ok(graph
            .run(|| graph.read_point(id, |stored| Point::from_stored(stored, self.metric)))
            .await?
            .flatten())
    }

    /// Adds a link from one point to another. A full list is chosen anew, which also drops its links to removed points.
    async fn add_link(
        &self,
        graph: &impl Graph,
        from: PointId,
        to: PointId,
        layer: u8,
    ) -> Result<(), TxnError> {
        let mut old = Vec::new();
        while graph.run(|| graph.read_links(from, layer, &mut old)).await? && !old.contains(&to) {
            let (mut new, most) = ([&old[..], &[to]].concat(), self.links_max(layer));
            if new.len() > most {
                let Some(base) = self.read_point(graph, from).await? else { break };
                new = self.choose(graph, &Hnsw::scored(graph, &base, &new).await?, most / 2, most).await?;
            }
            if graph.set_links((from, layer), Some(&old), &new).await? {
                break;
            }
        }
        Ok(())
    }

    /// Links a stored point into the layers up to `level`. Links that it already has are candidates too.
    pub(super) async fn link(
        &self,
        graph: &impl Graph,
        search: &mut Search,
        (id, level): (PointId, u8),
        entry: Option<(PointId, u8)>,
    ) -> Result<(), TxnError> {
        let Some(point) = self.read_point(graph, id).await? else { return Ok(()) };
        let mut links = vec![Vec::new(); usize::from(level) + 1];
        let mut seeds = match entry {
            Some(entry) => search.descend(graph, &point, entry, level, 0).await?,
            None => Vec::new(),
        };
        for layer in (0..=level).rev() {
            let mut own = Vec::new();
            graph.run(|| graph.read_links(id, layer, &mut own)).await?;
            let is_in_graph = entry.is_some_and(|(_, top)| layer <= top);
            search.restart(&[if is_in_graph { &seeds[..] } else { &[] }, &own].concat());
            let mut found = search.take(graph, &point, layer, self.ef_construction).await?;
            found.retain(|other| other.id != id);
            let most = self.links_max(layer);
            links[usize::from(layer)] = self.choose(graph, &found, most / 2, most).await?;
            seeds.extend(found.iter().map(|other| other.id));
        }
        // A search can enter a layer of the point only after the layers below are complete.
        for (layer, links) in (0..).zip(&links) {
            graph.set_links((id, layer), None, links).await?;
        }
        for (layer, links) in (0..).zip(&links) {
            for other in links {
                self.add_link(graph, *other, id, layer).await?;
            }
        }
        Ok(())
    }

    /// Replaces the links of a point that lead to removed points by links to near ones. The other links stay.
    pub(super) async fn replace_lost_links(
        &self,
        graph: &impl Graph,
        search: &mut Search,
        (id, layer): (PointId, u8),
    ) -> Result<(), TxnError> {
        let (Some(point), mut old) = (self.read_point(graph, id).await?, Vec::new()) else { return Ok(()) };
        graph.run(|| graph.read_links(id, layer, &mut old)).await?;
        let mut new: Vec<PointId> =
            Hnsw::scored(graph, &point, &old).await?.iter().map(|link| link.id).collect();
        search.restart(&new);
        let mut found = search.take(graph, &point, layer, self.ef_construction).await?;
        found.retain(|other| other.id != id);
        let mut chosen = self.choose(graph, &found, self.links_max(layer), self.links_max(layer)).await?;
        chosen.retain(|other| !new.contains(other));
        chosen.truncate(old.len().saturating_sub(new.len()));
        new.extend(&chosen);
        if graph.set_links((id, layer), Some(&old), &new).await? {
            for other in chosen {
                self.add_link(graph, other, id, layer).await?;
            }
        }
        Ok(())
    }

    /// Searches for a point of the first upper layer, and links to it from where the search ends if it is not found. A cluster that
    /// no other one links to would otherwise never be entered.
    pub(super) async fn make_reachable(
        &self,
        graph: &impl Graph,
        search: &mut Search,
        id: PointId,
        entry: (PointId, u8),
    ) -> Result<(), TxnError> {
        let Some(point) = self.read_point(graph, id).await? else { return Ok(()) };
        let seeds = search.descend(graph, &point, entry, 1, 0).await?;
        search.restart(&seeds);
        match search.take(graph, &point, 1, UPPER_LAYER_WIDTH).await?.first() {
            Some(nearest) if !search.visited.contains(&id) => self.add_link(graph, nearest.id, id, 1).await,
            _ => Ok(()),
        }
    }

    /// Connects the neighbours of a point that is about to be removed. Each neighbour that links to it links to another
    /// neighbour instead, and every neighbour gets a link from the one nearest to it.
    pub(super) async fn bypass(
        &self,
        graph: &impl Graph,
        removed: PointId,
        layer: u8,
        neighbours: &[PointId],
    ) -> Result<(), TxnError> {
        // The links of the upper layers bridge distances, so their substitute must be near the removed point.
        let stand_ins = match self.read_point(graph, removed).await? {
            Some(point) if layer > 0 => Hnsw::scored(graph, &point, neighbours).await?,
            _ => Vec::new(),
        };
        for &neighbour in neighbours {
            let Some(base) = self.read_point(graph, neighbour).await? else { continue };
            let mut others = Hnsw::scored(graph, &base, neighbours).await?;
            others.retain(|other| other.id != neighbour);
            let mut old = Vec::new();
            while graph.run(|| graph.read_links(neighbour, layer, &mut old)).await? && old.contains(&removed)
            {
                let mut substitutes = stand_ins.iter().chain(&others).map(|other| other.id);
                let substitute = substitutes.find(|other| *other != neighbour && !old.contains(other));
                let new: Vec<PointId> =
                    old.iter().filter_map(|id| if *id == removed { substitute } else { Some(*id) }).collect();
                if graph.set_links((neighbour, layer), Some(&old), &new).await? {
                    break;
                }
            }
            if let Some(nearest) = others.first() {
                self.add_link(graph, nearest.id, neighbour, layer).await?;
            }
        }
        Ok(())
    }
}
