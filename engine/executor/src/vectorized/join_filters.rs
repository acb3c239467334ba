//! Passes the keys of a pipeline's hash tables down to its source. A source row whose key an inner or semi join lacks is removed
//! before all joins, including the outer joins below that one. The filter that has removed the most rows runs first, so a wrong
//! estimate in the join order costs little.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use sextant_session::session::fast_paths::FastPath;

use super::VectorResult;
use super::eval::Chunk;
use super::probe::VectorJoin;

/// The unit of [`JoinFilter::passing`].
const ALL: u32 = 1024;
/// A filter that passes more than this is not worth its time.
const PASSING_MAX: u32 = ALL * 3 / 4;
/// Each chunk that such a filter skips lowers its rate by this much, so that it is tried again in other parts of the table.
const RECOVERY: u32 = 16;

/// The filter of one join.
struct JoinFilter {
    /// The position of the join in its pipeline.
    join: usize,
    /// The share of the rows that have passed recently. Workers may overwrite each other's updates.
    passing: AtomicU32,
}

/// The filters of a pipeline.
#[derive(Default)]
pub(super) struct JoinFilters(Vec<JoinFilter>);

impl JoinFilters {
    /// Adds the filter of a join for which [`VectorJoin::can_filter_source`] holds.
    pub(super) fn add(&mut self, join: usize) {
        self.0.push(JoinFilter { join, passing: AtomicU32::new(0) });
    }

    /// Removes rows of the source that cannot pass `joins`.
    pub(super) fn apply<'a>(&self, joins: &'a [VectorJoin], chunk: &mut Chunk<'a>) -> VectorResult<()> {
        // The first join tests its own keys.
        if self.0.iter().all(|filter| filter.join == 0) {
            return Ok(());
        }
        let mut order: Vec<(u32, &JoinFilter)> =
            self.0.iter().map(|filter| (filter.passing.load(Relaxed), filter)).collect();
        order.sort_by_key(|(passing, _)| *passing);
        for (passing, filter) in order {
            if passing > PASSING_MAX {
                filter.passing.store(passing - RECOVERY, Relaxed);
            } else if let Some(tested) = NonZeroUsize::new(chunk.len()) {
                FastPath::JoinFilters.count_use();
                joins[filter.join].filter_source(chunk)?;
                let passed = (chunk.len() * ALL as usize / tested) as u32;
                filter
                    .passing
                    .store(if passed > PASSING_MAX { passed } else { passing.midpoint(passed) }, Relaxed);
            }
        }
        Ok(())
    }
}
