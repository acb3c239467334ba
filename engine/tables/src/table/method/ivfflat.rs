//! `ivfflat` indexes. A build clusters the vectors with k-means, and each vector is stored in the list of its nearest center. A scan
//! reads the lists in the order of their centers' distances.
//!
//! ```text
//! 0 ++ list, u64 BE             the center of a list
//! 1 ++ list, u16 BE ++ point id a stored point
//! ```
//!
//! Invariant: the centers never change, so a point is always found again in the list of its nearest one, or in [`UNASSIGNED`].

use std::sync::Arc;

use sextant_values::extensions::vector::{Metric, Point};
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::points::{self, PointSet, Scored, append_sorted, split_key};
use super::storage::Entry;
use super::{
    Accuracy, BuildOptions, Candidate, Candidates, IndexMethod, IndexQuery, IndexStorage, Pending, ScanCost,
    Vacuum, parallel, scrambled,
};
use crate::stats::progress;
use crate::table::build::{KeyScan, LOADING};
use crate::table::{BuildError, RowId};
use crate::txn::{Snapshot, TxnError};

/// The list of the points that were inserted while the index had no centers. Every scan reads it.
const UNASSIGNED: u16 = u16::MAX - 1;
/// The list of the rows without a distance, such as NULL.
const WITHOUT_DISTANCE: u16 = u16::MAX;
const SAMPLES_PER_LIST: usize = 50;
const SAMPLES_MIN: usize = 10_000;
const ITERATIONS_MAX: usize = 12;
/// The least number of points that the first batch of a scan may yield.
const BATCH_MIN: usize = 64;

/// The method `ivfflat`.
#[derive(Debug, Clone, Copy)]
pub struct IvfFlat {
    pub metric: Metric,
    /// The number of lists, unless the build finds fewer rows.
    pub lists: usize,
}

/// The stored centers of all lists.
type Centers = Vec<Vec<u8>>;

fn list_prefix(list: u16) -> [u8; 3] {
    let [high, low] = list.to_be_bytes();
    [1, high, low]
}

fn center_set(at: IndexStorage<'_>) -> PointSet<'_> {
    PointSet { at, prefix: &[0] }
}

async fn read_centers(at: IndexStorage<'_>) -> Result<Centers, TxnError> {
    let mut centers = Vec::new();
    center_set(at).for_each(|_, center| centers.push(center.to_vec())).await?;
    Ok(centers)
}

fn nearest_list(point: &Point, centers: &Centers) -> u16 {
    let distances = centers.iter().map(|center| point.distance(center)).enumerate();
    distances.min_by(|(_, a), (_, b)| a.total_cmp(b)).map_or(UNASSIGNED, |(list, _)| list as u16)
}

impl IvfFlat {
    pub const DEFAULT_LISTS: usize = 100;

    fn list_of(&self, stored: &[u8], centers: &Centers) -> u16 {
        Point::from_stored(stored, self.metric)
            .map_or(WITHOUT_DISTANCE, |point| nearest_list(&point, centers))
    }

    /// Returns the lists that have a row's key.
    async fn lists_with(&self, at: IndexStorage<'_>, row: RowId, key: &[u8]) -> Result<Vec<u16>, TxnError> {
        let ((id, stored), mut lists) = (split_key(row, key), Vec::new());
        for list in [self.list_of(stored, &read_centers(at).await?), UNASSIGNED] {
            lists.extend(PointSet { at, prefix: &list_prefix(list) }.has(id, stored).await?.then_some(list));
        }
        Ok(lists)
    }

    /// Returns a uniform sample of the table's points that fits in `memory`.
    async fn sample(&self, at: IndexStorage<'_>, memory: usize) -> Result<Vec<Point>, TxnError> {
        let (mut scan, mut sample, mut seen) = (KeyScan::new(at).await?, Vec::new(), 0);
        while let Some(keys) = scan.next().await? {
            for (row, key) in keys {
                let Some(point) = Point::from_stored(split_key(row, &key).1, self.metric) else { continue };
                let size = (SAMPLES_PER_LIST * self.lists)
                    .max(SAMPLES_MIN)
                    .min(memory / (2 * key.len() + 64))
                    .max(1);
                seen += 1;
                // The sample is also shuffled.
                let place = (scrambled(seen) % seen) as usize;
                if sample.len() < size {
                    sample.push(point);
                    let last = sample.len() - 1;
                    sample.swap(place.min(last), last);
                } else if let Some(replaced) = sample.get_mut(place) {
                    *replaced = point;
                }
            }
        }
        Ok(sample)
    }

    /// Runs Lloyd's algorithm on a shuffled sample.
    async fn cluster(&self, sample: Vec<Point>) -> SqlResult<Centers> {
        let center_at = |point: &Point| {
            Point::center_of(std::iter::once(point), self.metric).map(|center| center.to_stored())
        };
        let mut centers: Centers = sample.iter().filter_map(center_at).take(self.lists).collect();
        let (sample, mut assigned) = (Arc::new(sample), Vec::new());
        for _ in 0..if centers.is_empty() { 0 } else { ITERATIONS_MAX } {
            let (points, current) = (sample.clone(), centers.clone());
            let lists = parallel::map(sample.len(), move |n| nearest_list(&points[n], &current)).await?;
            if lists == assigned {
                break;
            }
            let mut members = vec![Vec::new(); centers.len()];
            lists.iter().zip(sample.iter()).for_each(|(list, point)| members[usize::from(*list)].push(point));
            for (center, members) in centers.iter_mut().zip(members) {
                crate::yielding::yield_if_due().await;
                if let Some(mean) = Point::center_of(members.into_iter(), self.metric) {
                    *center = mean.to_stored();
                }
            }
            assigned = lists;
        }
        Ok(centers)
    }

    /// Writes keys to their lists, in key order.
    async fn load(
        &self,
        at: IndexStorage<'_>,
        keys: Vec<(RowId, Vec<u8>)>,
        centers: Arc<Centers>,
    ) -> Result<(), BuildError> {
        let (method, keys) = (*self, Arc::new(keys));
        let shared = keys.clone();
        let mut lists = parallel::map(keys.len(), move |n| {
            (method.list_of(split_key(shared[n].0, &shared[n].1).1, &centers), n)
        })
        .await?;
        lists.sort_unstable();
        for batch in lists.chunks(2048) {
            let mut entries: Vec<Entry> = Vec::new();
            for (list, n) in batch {
                let (id, stored) = split_key(keys[*n].0, &keys[*n].1);
                entries.extend(PointSet { at, prefix: &list_prefix(*list) }.entries(id, stored));
            }
            entries.sort_by(|(a, _), (b, _)| a.cmp(b));
            entries.dedup_by(|(a, _), (b, _)| a == b);
            at.insert_sorted(&entries).await?;
        }
        Ok(())
    }
}

impl IndexMethod for IvfFlat {
    fn keys(&self, values: Option<&[Datum]>) -> Vec<Vec<u8>> {
        vec![points::key_of(values, self.metric)]
    }

    fn build<'a>(
        &'a self,
        at: IndexStorage<'a>,
        options: BuildOptions,
    ) -> BoxFuture<'a, Result<u64, BuildError>> {
        Box::pin(async move {
            let memory = options.memory.min(sextant_resources::operator_limit());
            let sample = self.sample(at, memory).await?;
            progress::enter_phase("building index: performing k-means");
            let centers = Arc::new(self.cluster(sample).await?);
            let entries: Vec<Entry> = (0..)
                .zip(centers.iter())
                .flat_map(|(list, center)| center_set(at).entries(list, center))
                .collect();
            // A concurrent insertion must see either all centers or none.
            let reservation = if options.is_concurrent { Some(at.reserve_structure().await) } else { None };
            at.insert_sorted(&entries).await?;
            drop(reservation);
            let (mut scan, mut count) = (KeyScan::new(at).await?, 0);
            progress::enter_phase(LOADING);
            loop {
                let (mut keys, mut bytes) = (Vec::new(), 0);
                while bytes < memory
                    && let Some(more) = scan.next().await?
                {
                    bytes += more.iter().map(|(_, key)| key.len() + 64).sum::<usize>();
                    keys.extend(more);
                }
                if keys.is_empty() {
                    return Ok(count);
                }
                count += keys.len() as u64;
                self.load(at, keys, centers.clone()).await?;
            }
        })
    }

    fn insert<'a>(&'a self, at: IndexStorage<'a>, keys: &'a [(RowId, Vec<u8>)]) -> Pending<'a, ()> {
        Box::pin(async move {
            let shared = at.structure().read().await;
            let centers = if at.is_structure_reserved() { Centers::new() } else { read_centers(at).await? };
            drop(shared);
            for (row, key) in keys {
                crate::yielding::yield_if_due().await;
                let (id, stored) = split_key(*row, key);
                PointSet { at, prefix: &list_prefix(self.list_of(stored, &centers)) }.put(id, stored).await?;
            }
            Ok(())
        })
    }

    fn remove<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move {
            let lists = self.lists_with(at, row, key).await?;
            for list in &lists {
                PointSet { at, prefix: &list_prefix(*list) }.remove(split_key(row, key).0).await?;
            }
            Ok(!lists.is_empty())
        })
    }

    fn contains<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move { Ok(!self.lists_with(at, row, key).await?.is_empty()) })
    }

    fn vacuum<'a>(&'a self, at: IndexStorage<'a>, mut vacuum: Vacuum<'a>) -> Pending<'a, ()> {
        Box::pin(async move {
            for list in (0..read_centers(at).await?.len() as u16).chain([UNASSIGNED, WITHOUT_DISTANCE]) {
                PointSet { at, prefix: &list_prefix(list) }
                    .vacuum(&mut vacuum, |_| std::future::ready(Ok(())))
                    .await?;
            }
            Ok(())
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
            let point = query.order.as_ref().and_then(|by| Point::from_value(&by.operand, self.metric));
            let mut centers = Vec::new();
            center_set(at).score(point.as_ref(), |_| true, &mut centers).await?;
            centers.sort_unstable();
            let (probes, (goes_on, accuracy)) =
                (query.number("ivfflat.probes", 1), points::iteration(query, "ivfflat.iterative_scan"));
            let probes_max =
                if goes_on { query.number("ivfflat.max_probes", usize::MAX).max(probes) } else { probes };
            let mut lists: Vec<u16> =
                centers.iter().take(probes_max).map(|center| center.id as u16).collect();
            lists.insert(0, UNASSIGNED);
            lists.extend((goes_on && centers.len() <= probes_max).then_some(WITHOUT_DISTANCE));
            let scan = ListScan {
                query: point,
                metric: self.metric,
                lists: lists.into_iter(),
                list_count: if accuracy == Accuracy::Exact { usize::MAX } else { probes + 1 },
                held: Vec::new(),
                batch: query.wanted_rows.saturating_mul(2).max(BATCH_MIN),
                accuracy,
            };
            Ok(Some(Box::new(scan) as Box<dyn Candidates>))
        })
    }
}

/// A scan yields only the nearest points of the lists that it has read, because the next lists have many that are nearer than the
/// rest. Each batch reads twice as many lists as the one before, and yields four times as many points.
struct ListScan {
    query: Option<Point>,
    metric: Metric,
    lists: std::vec::IntoIter<u16>,
    /// The number of lists that the next batch reads.
    list_count: usize,
    /// The points that have been read but not yielded.
    held: Vec<Scored>,
    /// The most points in the next batch, unless it is the last.
    batch: usize,
    accuracy: Accuracy,
}

impl Candidates for ListScan {
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>> {
        Box::pin(async move {
            let mut found = std::mem::take(&mut self.held);
            for list in self.lists.by_ref().take(self.list_count) {
                PointSet { at, prefix: &list_prefix(list) }
                    .score(self.query.as_ref(), |_| true, &mut found)
                    .await?;
            }
            let has_more = self.lists.len() > 0;
            if has_more && found.len() > self.batch {
                found.select_nth_unstable(self.batch);
                self.held = found.split_off(self.batch);
            }
            (self.list_count, self.batch) = (self.list_count.saturating_mul(2), self.batch.saturating_mul(4));
            append_sorted(found, out);
            Ok(has_more.then(|| points::horizon(out, self.metric)))
        })
    }

    fn accuracy(&self) -> Accuracy {
        self.accuracy
    }

    fn distance_of_entry(&self, value: &Datum) -> Option<f64> {
        points::distance_of_entry(self.query.as_ref(), value, self.metric)
    }
}
