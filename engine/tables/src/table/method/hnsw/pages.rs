//! The graph of an `hnsw` index in its B+tree.
//!
//! ```text
//! 0 ++ point id          a row without a distance, such as NULL
//! 1 ++ point id          the stored point
//! 2 + layer ++ point id  the ids that it links to, u64 LE, padded with all bits set
//! ```
//!
//! The last key of the tree therefore belongs to a point in the top layer, which is the entry point.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Edit};
use sextant_pages::buffer::Step;

use super::super::IndexStorage;
use super::super::points::{PointId, PointSet};
use super::Hnsw;
use super::graph::{Graph, Search};
use crate::txn::TxnError;

const FIRST_LAYER: u8 = 2;
const NO_LINK: PointId = PointId::MAX;

pub(super) struct StoredGraph<'a> {
    pub(super) method: Hnsw,
    pub(super) at: IndexStorage<'a>,
}

pub(super) fn links_key(id: PointId, layer: u8) -> [u8; 9] {
    let mut key = [FIRST_LAYER + layer; 9];
    key[1..].copy_from_slice(&id.to_be_bytes());
    key
}

fn decode_links(value: &[u8]) -> impl Iterator<Item = PointId> {
    value.as_chunks().0.iter().map(|bytes| u64::from_le_bytes(*bytes)).take_while(|id| *id != NO_LINK)
}

impl<'a> StoredGraph<'a> {
    pub(super) fn points(&self) -> PointSet<'a> {
        PointSet { at: self.at, prefix: &[1] }
    }

    pub(super) fn without_distance(&self) -> PointSet<'a> {
        PointSet { at: self.at, prefix: &[0] }
    }

    /// Encodes links at their full size, so that a change logs a few bytes and splits no page.
    pub(super) fn encode_links(&self, links: impl Iterator<Item = PointId>, layer: u8) -> Vec<u8> {
        let mut value: Vec<u8> = links.flat_map(u64::to_le_bytes).collect();
        value.resize(value.len().max(8 * self.method.links_max(layer)), u8::MAX);
        value
    }

    /// Returns the entry point and its layer, or `None` if the graph is empty.
    pub(super) async fn entry(&self) -> Result<Option<(PointId, u8)>, TxnError> {
        let last = self.at.first(Bound::Unbounded, Direction::Backward).await?;
        Ok(last.and_then(|(key, _)| {
            Some((u64::from_be_bytes(*key.last_chunk()?), key[0].checked_sub(FIRST_LAYER)?))
        }))
    }

    /// Returns the links of a point in each of its layers.
    pub(super) async fn layers_of(&self, id: PointId) -> Result<Vec<Vec<PointId>>, TxnError> {
        let mut layers = Vec::new();
        while let Some(value) = self.at.get(&links_key(id, layers.len() as u8)).await? {
            layers.push(decode_links(&value).collect());
        }
        Ok(layers)
    }

    /// Links a stored point, unless a build has reserved the graph and will do so.
    pub(super) async fn link(&self, search: &mut Search, id: PointId) -> Result<(), TxnError> {
        // The first point is linked alone, or two could each start a graph.
        let _locks = match self.entry().await? {
            Some(_) => (Some(self.at.structure().read().await), None),
            None => (None, Some(self.at.structure().write().await)),
        };
        if self.at.is_structure_reserved() {
            return Ok(());
        }
        self.method.link(self, search, (id, self.method.level_of(id)), self.entry().await?).await
    }

    /// Removes all links, and keeps the points.
    pub(super) async fn clear_links(&self) -> Result<(), TxnError> {
        while let Some((id, layer)) = self.entry().await? {
            self.at.delete(&links_key(id, layer)).await?;
            crate::yielding::yield_if_due().await;
        }
        Ok(())
    }

    /// Repairs the points that have lost an eighth of their links. A removal finds only the links that the removed point returns.
    pub(super) async fn repair(&self) -> Result<(), TxnError> {
        let mut ids = Vec::new();
        self.points().for_each(|id, _| ids.push(id)).await?;
        let mut damaged = Vec::new();
        let examine = |key: &[u8], value: &[u8]| {
            let lost = decode_links(value).filter(|link| ids.binary_search(link).is_err()).count();
            if lost > 0 && 8 * lost >= decode_links(value).count() {
                damaged.extend(key.last_chunk().map(|id| (u64::from_be_bytes(*id), key[0] - FIRST_LAYER)));
            }
            ControlFlow::Continue(())
        };
        self.at.visit(Bound::Included(&[FIRST_LAYER]), Direction::Forward, examine).await?;
        let Some(entry) = self.entry().await?.filter(|_| !damaged.is_empty()) else { return Ok(()) };
        let mut search = Search::default();
        for place in damaged {
            self.method.replace_lost_links(self, &mut search, place).await?;
            crate::yielding::yield_if_due().await;
        }
        for id in ids.into_iter().filter(|id| self.method.level_of(*id) > 0) {
            self.method.make_reachable(self, &mut search, id, entry).await?;
            crate::yielding::yield_if_due().await;
        }
        Ok(())
    }

    /// Takes a point out of the graph, from its top layer down.
    pub(super) async fn unlink(&self, id: PointId) -> Result<(), TxnError> {
        for (layer, links) in self.layers_of(id).await?.into_iter().enumerate().rev() {
            self.method.bypass(self, id, layer as u8, &links).await?;
            self.at.delete(&links_key(id, layer as u8)).await?;
        }
        Ok(())
    }
}

impl Graph for StoredGraph<'_> {
    async fn run<T: Send>(&self, step: impl FnMut() -> Step<T> + Send) -> Result<T, TxnError> {
        Ok(self.at.pool().run(step).await?)
    }

    fn read_links(&self, id: PointId, layer: u8, out: &mut Vec<PointId>) -> Step<bool> {
        out.clear();
        self.at.index.tree.lookup(self.at.pool(), &links_key(id, layer), |value| {
            value.map(|value| out.extend(decode_links(value))).is_some()
        })
    }

    async fn set_links(
        &self,
        (id, layer): (PointId, u8),
        expected: Option<&[PointId]>,
        links: &[PointId],
    ) -> Result<bool, TxnError> {
        let is_expected = |found: Option<&[u8]>| {
            expected.is_none_or(|expected| {
                found.is_some_and(|found| decode_links(found).eq(expected.iter().copied()))
            })
        };
        let value = self.encode_links(links.iter().copied(), layer);
        self.at
            .edit(&links_key(id, layer), |found| {
                if is_expected(found) { Edit::Put(value.clone()) } else { Edit::Keep }
            })
            .await
    }

    #[inline]
    fn read_point<R>(&self, id: PointId, read: impl FnMut(&[u8]) -> R) -> Step<Option<R>> {
        self.points().read(id, read)
    }

    #[inline]
    fn prefetch(&self, ids: &[PointId], bytes: usize) {
        self.at.index.tree.prefetch_remembered(self.at.pool(), ids.iter().rev().copied(), bytes);
    }

    fn prefetch_links(&self, id: PointId, layer: u8) {
        self.at.index.tree.prefetch(self.at.pool(), None, Some(&links_key(id, layer)));
    }
}
