//! Rows of a table drawn at random. A table of which all leaves would be visited anyway is read whole; of a larger one, rows are looked
//! up by their ids, in order, so that the work does not grow with the table.

use sextant_catalog::TableInfo;
use sextant_query::session::random::Chance;
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::turn;
use sextant_tables::txn::Snapshot;
use sextant_values::{Datum, SqlResult};

/// Rows of a sample: 300 for each part of a histogram of 100 parts, as PostgreSQL takes.
const ROWS: usize = 30_000;
/// Bytes of them.
const BYTES: usize = 32 << 20;
/// With fewer row ids a table is read whole: it has fewer leaves than a sample has rows.
const WHOLE: u64 = 1_000_000;

/// What was drawn.
pub(super) struct Drawn {
    /// In the order of their ids.
    pub(super) rows: Vec<Vec<Datum>>,
    /// About how many rows the table has.
    pub(super) all: f64,
}

/// Draws rows as a snapshot shows them; values that lie outside of their rows stay there.
pub(super) async fn draw(table: &TableInfo, snapshot: Snapshot) -> SqlResult<Drawn> {
    let ids = table.store.rows_at_most().await?;
    let (kept, all) = match ids < WHOLE {
        true => read_all(table, snapshot).await?,
        false => look_up(table, snapshot, ids).await?,
    };
    let mut rows = Vec::with_capacity(kept.len());
    for (_, bytes) in kept {
        rows.push(table.layout.decode(&bytes)?);
        turn::give_way().await;
    }
    Ok(Drawn { rows, all })
}

/// Each row with the same chance, however many there are (Vitter's algorithm R); with fewer places once they take too much memory.
async fn read_all(table: &TableInfo, snapshot: Snapshot) -> SqlResult<(Vec<(RowId, Vec<u8>)>, f64)> {
    let (mut scan, mut batch, mut chance) = (TableScan::new(snapshot), RowBatch::new(), Chance::default());
    let mut kept: Vec<(RowId, Vec<u8>)> = Vec::new();
    let (mut places, mut held, mut seen) = (ROWS, 0, 0usize);
    let mut below = |bound: usize| (chance.next() * bound as f64) as usize;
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
        turn::give_way().await;
    }
    kept.sort_unstable_by_key(|(id, _)| *id);
    Ok((kept, seen as f64))
}

/// One id of each of equally long stretches. Where rows were deleted, nothing is found: that says how many there are.
async fn look_up(table: &TableInfo, snapshot: Snapshot, ids: u64) -> SqlResult<(Vec<(RowId, Vec<u8>)>, f64)> {
    let mut chance = Chance::default();
    let (mut kept, mut bytes): (Vec<(RowId, Vec<u8>)>, _) = (Vec::new(), Vec::new());
    let (mut held, mut asked, mut found) = (0, 0, 0);
    let stretch = ids as f64 / ROWS as f64;
    let mut every = 1;
    for n in 0..ROWS {
        if n % every > 0 {
            continue;
        }
        let id = RowId(1 + ((n as f64 + chance.next()) * stretch) as u64);
        asked += 1;
        if table.store.get(&snapshot, id, &mut bytes).await? {
            found += 1;
            held += bytes.len();
            kept.push((id, bytes.clone()));
        }
        if held > BYTES {
            // Half as many, of the stretches behind as well.
            let mut is_next = false;
            kept.retain(|_| {
                is_next = !is_next;
                is_next
            });
            held = kept.iter().map(|(_, bytes)| bytes.len()).sum();
            every *= 2;
        }
        turn::give_way().await;
    }
    Ok((kept, f64::from(found) / f64::from(asked.max(1)) * ids as f64))
}
