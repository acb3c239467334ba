//! Random sampling of a table's rows in two stages, as in PostgreSQL: first leaves, and then rows of those leaves.

use sextant_catalog::TableInfo;
use sextant_session::session::random::Random;
use sextant_tables::table::{RowBatch, RowId};
use sextant_tables::txn::Snapshot;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

/// The sample size in rows. As in PostgreSQL, it is 300 rows for each of 100 histogram buckets.
const ROWS: usize = 30_000;
/// The maximum size of a sample, in bytes.
const BYTES: usize = 32 << 20;
/// An estimate of the memory that a sampled row takes besides its values.
const ROW_OVERHEAD_BYTES: usize = 64;

/// A random sample of a table's rows.
pub(super) struct RowSample {
    /// The sampled rows, in row id order.
    pub(super) rows: Vec<Vec<Datum>>,
    /// The estimated number of rows in the table.
    pub(super) estimated_rows: f64,
}

/// Samples the rows visible to a snapshot. Out-of-line values are not fetched.
pub(super) async fn sample_rows(table: &TableInfo, snapshot: Snapshot) -> SqlResult<RowSample> {
    let (kept, all) = draw(table, snapshot).await?;
    let mut rows = Vec::with_capacity(kept.len());
    for (_, bytes) in kept {
        rows.push(table.layout.decode(&bytes)?);
        yielding::yield_if_due().await;
    }
    Ok(RowSample { rows, estimated_rows: all })
}

/// Draws rows from up to [`ROWS`] leaves with reservoir sampling (Vitter's algorithm R). The reservoir shrinks if its rows take too much memory.
async fn draw(table: &TableInfo, snapshot: Snapshot) -> SqlResult<(Vec<(RowId, Vec<u8>)>, f64)> {
    let (mut batch, mut chance) = (RowBatch::new(), Random::default());
    let mut kept: Vec<(RowId, Vec<u8>)> = Vec::new();
    let (mut places, mut held, mut seen) = (ROWS, 0, 0usize);
    let overhead = ROW_OVERHEAD_BYTES + table.columns.len() * size_of::<Datum>();
    let memory = sextant_resources::operator_limit();
    let mut below = |bound: usize| (chance.next_f64() * bound as f64) as usize;
    let mut scan = table.store.sample_leaves(snapshot, ROWS, &mut below).await?;
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            seen += 1;
            let place = if kept.len() < places { kept.len() } else { below(seen) };
            if place >= places {
                continue;
            }
            let bytes = table.store.resolve_stub(id, bytes).await?;
            held += bytes.len();
            match kept.get_mut(place) {
                Some(old) => held -= std::mem::replace(old, (id, bytes.to_vec())).1.len(),
                None => kept.push((id, bytes.to_vec())),
            }
            while (held > BYTES || held + kept.len() * overhead > memory) && kept.len() > 1 {
                held -= kept.swap_remove(below(kept.len())).1.len();
                places = kept.len();
            }
        }
        yielding::yield_if_due().await;
    }
    kept.sort_unstable_by_key(|(id, _)| *id);
    Ok((kept, (seen as f64 * scan.weight()).round()))
}
