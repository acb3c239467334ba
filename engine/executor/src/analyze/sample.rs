//! Random sampling of a table's rows. A table is read in full if sampling would visit all of its leaves anyway. In a larger table,
//! rows are looked up by id in ascending order, so that the cost does not grow with the table.

use sextant_catalog::TableInfo;
use sextant_session::session::random::Random;
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::Snapshot;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

/// The sample size in rows. As in PostgreSQL, it is 300 rows for each of 100 histogram buckets.
const ROWS: usize = 30_000;
/// The maximum size of a sample, in bytes.
const BYTES: usize = 32 << 20;
/// A table with fewer row ids than this is read in full, because it has fewer leaves than a sample has rows.
const WHOLE: u64 = 1_000_000;

/// A random sample of a table's rows.
pub(super) struct RowSample {
    /// The sampled rows, in row id order.
    pub(super) rows: Vec<Vec<Datum>>,
    /// The estimated number of rows in the table.
    pub(super) estimated_rows: f64,
}

/// Samples the rows visible to a snapshot. Out-of-line values are not fetched.
pub(super) async fn sample_rows(table: &TableInfo, snapshot: Snapshot) -> SqlResult<RowSample> {
    let ids = table.store.row_count_upper_bound().await?;
    let (kept, all) = match ids < WHOLE {
        true => read_all(table, snapshot).await?,
        false => look_up(table, snapshot, ids).await?,
    };
    let mut rows = Vec::with_capacity(kept.len());
    for (_, bytes) in kept {
        rows.push(table.layout.decode(&bytes)?);
        yielding::yield_if_due().await;
    }
    Ok(RowSample { rows, estimated_rows: all })
}

/// Scans the whole table with reservoir sampling (Vitter's algorithm R). The reservoir shrinks if its rows take too much memory.
async fn read_all(table: &TableInfo, snapshot: Snapshot) -> SqlResult<(Vec<(RowId, Vec<u8>)>, f64)> {
    let (mut scan, mut batch, mut chance) = (TableScan::new(snapshot), RowBatch::new(), Random::default());
    let mut kept: Vec<(RowId, Vec<u8>)> = Vec::new();
    let (mut places, mut held, mut seen) = (ROWS, 0, 0usize);
    let mut below = |bound: usize| (chance.next_f64() * bound as f64) as usize;
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            seen += 1;
            let place = if kept.len() < places { kept.len() } else { below(seen) };
            if place >= places {
                continue;
            }
            held += bytes.len();
            match kept.get_mut(place) {
                Some(old) => held -= std::mem::replace(old, (id, bytes.to_vec())).1.len(),
                None => kept.push((id, bytes.to_vec())),
            }
            while held > BYTES && kept.len() > 1 {
                held -= kept.swap_remove(below(kept.len())).1.len();
                places = kept.len();
            }
        }
        yielding::yield_if_due().await;
    }
    kept.sort_unstable_by_key(|(id, _)| *id);
    Ok((kept, seen as f64))
}

/// Looks up one random row id in each of a series of equal id ranges. Deleted rows are not found, so the hit rate estimates the
/// row count.
async fn look_up(table: &TableInfo, snapshot: Snapshot, ids: u64) -> SqlResult<(Vec<(RowId, Vec<u8>)>, f64)> {
    let mut chance = Random::default();
    let (mut kept, mut bytes): (Vec<(RowId, Vec<u8>)>, _) = (Vec::new(), Vec::new());
    let (mut held, mut asked, mut found) = (0, 0, 0);
    let stretch = ids as f64 / ROWS as f64;
    let mut every = 1;
    for n in 0..ROWS {
        if n % every > 0 {
            continue;
        }
        let id = RowId(1 + ((n as f64 + chance.next_f64()) * stretch) as u64);
        asked += 1;
        if table.store.get(&snapshot, id, &mut bytes).await? {
            found += 1;
            held += bytes.len();
            kept.push((id, bytes.clone()));
        }
        if held > BYTES {
            // Drop every second sampled row, and halve the sampling rate for the remaining ranges.
            let mut is_next = false;
            kept.retain(|_| {
                is_next = !is_next;
                is_next
            });
            held = kept.iter().map(|(_, bytes)| bytes.len()).sum();
            every *= 2;
        }
        yielding::yield_if_due().await;
    }
    Ok((kept, f64::from(found) / f64::from(asked.max(1)) * ids as f64))
}
