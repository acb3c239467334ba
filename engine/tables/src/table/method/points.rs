//! The vectors in an `hnsw` or `ivfflat` index, in sets that each have a key prefix.
//!
//! ```text
//! prefix ++ point id, u64 BE [++ part, from 1] -> up to PART_BYTES of the stored point
//! ```
//!
//! A point id is the row id followed by a 24-bit tag, which is a hash of the point and tells the versions of a row apart. A row's *key* is
//! its tag followed by the stored point ([`Point::to_stored`]). A value without a distance, such as NULL, has only the tag.
//!
//! Invariant: the first part is written first and removed last, and the last part is short. A point that lacks a part is ignored.

use std::cmp::Ordering;
use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::Direction;
use sextant_pages::buffer::Step;
use sextant_values::Datum;
use sextant_values::extensions::vector::{Metric, Point};

use super::storage::Entry;
use super::{Accuracy, Candidate, IndexQuery, IndexStorage, Vacuum, scrambled};
use crate::table::RowId;
use crate::txn::TxnError;

const PART_BYTES: usize = 3900;
pub(in crate::table) const TAG_BYTES: usize = 3;
const TAG_BITS: u32 = 24;
/// The share by which a row may be farther than all candidates.
const HORIZON_MARGIN: f64 = 0.01;

pub(super) type PointId = u64;

pub(super) fn key_of(values: Option<&[Datum]>, metric: Metric) -> Vec<u8> {
    let point = values.and_then(|values| Point::from_value(values.first()?, metric));
    let stored = point.map(|point| point.to_stored()).unwrap_or_default();
    let word = |bytes: &[u8]| bytes.iter().fold(0, |word, byte| word << 8 | u64::from(*byte));
    let hash = stored.chunks(8).fold(0, |hash, bytes| scrambled(hash ^ word(bytes)));
    [&hash.to_be_bytes()[..TAG_BYTES], &stored].concat()
}

/// Returns the id and the stored point of a row's key.
pub(super) fn split_key(row: RowId, key: &[u8]) -> (PointId, &[u8]) {
    let (tag, stored) = key.split_at(TAG_BYTES.min(key.len()));
    (tag.iter().fold(row.0, |id, byte| id << 8 | u64::from(*byte)), stored)
}

pub(super) fn row_of(id: PointId) -> RowId {
    RowId(id >> TAG_BITS)
}

/// A point and its distance from a query.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Scored {
    pub(super) distance: f32,
    pub(super) id: PointId,
}

impl Eq for Scored {}

impl Ord for Scored {
    #[inline]
    fn cmp(&self, other: &Scored) -> Ordering {
        self.distance.total_cmp(&other.distance).then(self.id.cmp(&other.id))
    }
}

impl PartialOrd for Scored {
    #[inline]
    fn partial_cmp(&self, other: &Scored) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Appends points as candidates, nearest first.
pub(super) fn append_sorted(mut points: Vec<Scored>, out: &mut Vec<Candidate>) {
    points.sort_unstable();
    out.extend(
        points.into_iter().map(|point| Candidate { row: row_of(point.id), distance: point.distance.into() }),
    );
}

/// Returns the distance up to which a search has found the rows, given the farthest of its candidates. Their distances are lower
/// bounds, so a row beyond it must wait for the next batch. Where rounding has blurred the points, the search therefore widens by
/// itself. The margin keeps it from reading all copies of one vector.
pub(super) fn horizon(candidates: &[Candidate], metric: Metric) -> f64 {
    let farthest = candidates.last().map_or(f64::MIN, |farthest| farthest.distance);
    let least_possible = match metric {
        Metric::InnerProduct => f64::MIN,
        // The cosine distance of equal vectors may be rounded up.
        Metric::Cosine => f32::EPSILON.into(),
        _ => 0.0,
    };
    (farthest + farthest.abs() * HORIZON_MARGIN).max(least_possible)
}

/// Returns the distance from a query to the point that an index stores for `value`.
pub(super) fn distance_of_entry(query: Option<&Point>, value: &Datum, metric: Metric) -> Option<f64> {
    Some(query?.distance(&Point::from_value(value, metric)?.to_stored()).into())
}

/// Reads the setting `name`, which is a method's `iterative_scan`. Returns whether a scan goes on after its first batch. A scan
/// whose consumer needs all rows is exact, because an approximate one would leave some out.
pub(super) fn iteration(query: &IndexQuery<'_>, name: &str) -> (bool, Accuracy) {
    match (query.setting)(name).as_deref() {
        Some("off") => (false, Accuracy::Approximate),
        _ if query.wanted_rows == usize::MAX => (true, Accuracy::Exact),
        Some("relaxed_order") => (true, Accuracy::Relaxed),
        _ => (true, Accuracy::Approximate),
    }
}

/// The points whose keys begin with a prefix.
#[derive(Clone, Copy)]
pub(super) struct PointSet<'a> {
    pub(super) at: IndexStorage<'a>,
    pub(super) prefix: &'a [u8],
}

impl PointSet<'_> {
    /// Returns a buffer with the key of a part, and the key's length.
    #[inline]
    pub(super) fn key(self, id: PointId, part: usize) -> ([u8; 12], usize) {
        let (mut key, end) = ([part as u8; 12], self.prefix.len() + 8);
        key[..self.prefix.len()].copy_from_slice(self.prefix);
        key[self.prefix.len()..end].copy_from_slice(&id.to_be_bytes());
        (key, end + usize::from(part > 0))
    }

    pub(super) fn entries(self, id: PointId, stored: &[u8]) -> impl Iterator<Item = Entry> {
        (0..=stored.len() / PART_BYTES).map(move |part| {
            let (key, len) = self.key(id, part);
            (
                key[..len].to_vec(),
                stored[part * PART_BYTES..stored.len().min((part + 1) * PART_BYTES)].to_vec(),
            )
        })
    }

    pub(super) async fn put(self, id: PointId, stored: &[u8]) -> Result<(), TxnError> {
        for (key, value) in self.entries(id, stored) {
            self.at.put(&key, &value).await?;
        }
        Ok(())
    }

    /// Calls `read` with a stored point. Returns `None` if it does not exist.
    #[inline]
    pub(super) fn read<R>(self, id: PointId, mut read: impl FnMut(&[u8]) -> R) -> Step<Option<R>> {
        let mut whole = Vec::new();
        for part in 0..=usize::from(u8::MAX) {
            let (key, len) = self.key(id, part);
            let remembered = (&key[..len], id.wrapping_add((part as u64) << 56));
            let found =
                self.at.index.tree.lookup_remembered(self.at.pool(), remembered, |value| match value {
                    None => ControlFlow::Break(None),
                    Some(value) if part == 0 && value.len() < PART_BYTES => {
                        ControlFlow::Break(Some(read(value)))
                    }
                    Some(value) => {
                        whole.extend_from_slice(value);
                        if value.len() < PART_BYTES {
                            ControlFlow::Break(Some(read(&whole)))
                        } else {
                            ControlFlow::Continue(())
                        }
                    }
                })?;
            if let ControlFlow::Break(result) = found {
                return Ok(result);
            }
        }
        Ok(None)
    }

    /// Whether exactly this point is stored under the id.
    pub(super) async fn has(self, id: PointId, stored: &[u8]) -> Result<bool, TxnError> {
        Ok(self.at.pool().run(|| self.read(id, |found| found == stored)).await? == Some(true))
    }

    pub(super) async fn remove(self, id: PointId) -> Result<(), TxnError> {
        let ((first, first_len), (last, last_len)) = (self.key(id, 0), self.key(id, u8::MAX.into()));
        while let Some((key, _)) =
            self.at.first(Bound::Included(&last[..last_len]), Direction::Backward).await?
            && key.starts_with(&first[..first_len])
        {
            self.at.delete(&key).await?;
        }
        Ok(())
    }

    fn id_in(self, key: &[u8]) -> Option<PointId> {
        Some(u64::from_be_bytes(*key.strip_prefix(self.prefix)?.first_chunk()?))
    }

    /// Calls `visit` for every point, in the order of the ids.
    pub(super) async fn for_each(self, mut visit: impl FnMut(PointId, &[u8]) + Send) -> Result<(), TxnError> {
        let mut whole = Vec::new();
        let each = |key: &[u8], value: &[u8]| {
            let Some(id) = self.id_in(key) else { return ControlFlow::Break(()) };
            if key.len() == self.prefix.len() + 8 {
                whole.clear();
            }
            if value.len() == PART_BYTES || !whole.is_empty() {
                whole.extend_from_slice(value);
            }
            if value.len() < PART_BYTES {
                visit(id, if whole.is_empty() { value } else { &whole });
            }
            ControlFlow::Continue(())
        };
        self.at.visit(Bound::Included(self.prefix), Direction::Forward, each).await
    }

    /// Appends the points that `is_wanted`, with their distances from a query. Without one, they are infinitely far.
    pub(super) async fn score(
        self,
        query: Option<&Point>,
        is_wanted: impl Fn(PointId) -> bool + Sync,
        out: &mut Vec<Scored>,
    ) -> Result<(), TxnError> {
        let distance = |stored: &[u8]| query.map_or(f32::INFINITY, |query| query.distance(stored));
        self.for_each(|id, stored| {
            out.extend(is_wanted(id).then(|| Scored { distance: distance(stored), id }))
        })
        .await
    }

    /// Removes the points that no possibly visible row version has. `unlink` is called for each of them first.
    pub(super) async fn vacuum<F: Future<Output = Result<(), TxnError>>>(
        self,
        vacuum: &mut Vacuum<'_>,
        unlink: impl Fn(PointId) -> F,
    ) -> Result<(), TxnError> {
        let mut from = self.prefix.to_vec();
        while let Some((key, _)) = self.at.first(Bound::Excluded(&from), Direction::Forward).await?
            && let Some(id) = self.id_in(&key)
        {
            vacuum.report.entries_seen += 1;
            let tag = &id.to_be_bytes()[8 - TAG_BYTES..];
            if let Some(_claim) = vacuum.sweep.claim_if_obsolete(self.at.index, tag, row_of(id)).await? {
                unlink(id).await?;
                self.remove(id).await?;
                vacuum.report.entries_removed += 1;
            }
            let (last, len) = self.key(id, u8::MAX.into());
            from = last[..len].to_vec();
            vacuum.sweep.step().await?;
        }
        Ok(())
    }
}
