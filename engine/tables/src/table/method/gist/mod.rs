//! GiST indexes. The entries are sorted so that similar values are adjacent, and are cut into blocks. Each block has a summary with the
//! union of its entries' bounds ([`sextant_values::gist`]), and summaries form blocks in turn, as in a Hilbert R-tree.
//!
//! ```text
//! entry    0 ++ positions ++ bounds ++ length of the bounds, u16 BE ++ row id -> nothing
//! summary  level, 1 to 4 ++ boundary                                          -> union of the bounds in the block
//! ```
//!
//! A block reaches from its boundary to the next of the same level, and consists of the keys of the level below in that range.
//!
//! Invariants:
//! - A boundary of one level is also a boundary of the levels below, down to level 1.
//! - Before a transaction commits, all summaries above its entries cover them.
//! - Entries never move. A scan that holds an outdated range of keys therefore still finds all that it may see, and needs no lock.

mod scan;
mod search;
mod summaries;

use std::sync::Arc;

use sextant_values::gist::{Bounds, GistClass};
use sextant_values::{Datum, SqlResult, SqlType};
use sextant_volume_interface::BoxFuture;

use self::scan::GistScan;
use self::search::Search;
use super::super::index::entry_key;
use super::super::{BuildError, RowId};
use super::{
    BuildOptions, Candidates, IndexMethod, IndexQuery, IndexStorage, Pending, ScanCost, Vacuum, scrambled,
};
use crate::txn::Snapshot;

const ENTRIES: u8 = 0;
/// The highest level. With some 36 keys in a block, it has few keys up to a billion entries.
const TOP: u8 = 4;
/// The number of columns whose bounds fit in a key. Conditions on further columns are checked against the rows.
const COLUMNS_MAX: usize = 5;

/// The method `gist`, with the operator class and type of each column.
pub struct Gist(Vec<(&'static GistClass, SqlType)>);

impl Gist {
    pub fn new(columns: impl Iterator<Item = (&'static GistClass, SqlType)>) -> Gist {
        Gist(columns.take(COLUMNS_MAX).collect())
    }
}

/// Returns the bounds in the key of an entry, and its row.
fn split_entry(entry: &[u8]) -> Option<(&[u8], RowId)> {
    let (key, row) = entry.split_last_chunk()?;
    Some((bounds_of(key)?, RowId(u64::from_be_bytes(*row))))
}

fn bounds_of(key: &[u8]) -> Option<&[u8]> {
    let (rest, len) = key.split_last_chunk()?;
    rest.get(rest.len().checked_sub(u16::from_be_bytes(*len).into())?..)
}

/// Whether the change of a row's entry is one of those, an eighth of all, after which the size of its block is checked.
fn checks_block(row: RowId) -> bool {
    scrambled(row.0).is_multiple_of(8)
}

impl IndexMethod for Gist {
    fn keys(&self, values: Option<&[Datum]>) -> Vec<Vec<u8>> {
        let (mut key, mut encoded) = (vec![ENTRIES], Vec::new());
        for (n, (class, ty)) in self.0.iter().enumerate() {
            let bounds = match values.map(|values| &values[n]) {
                None => Bounds::UNKNOWN,
                Some(Datum::Null) => Bounds::NULL,
                Some(value) => (class.bounds)(value, *ty),
            };
            bounds.encode_position(&mut key);
            bounds.encode(&mut encoded);
        }
        key.extend_from_slice(&encoded);
        key.extend_from_slice(&(encoded.len() as u16).to_be_bytes());
        vec![key]
    }

    fn build<'a>(
        &'a self,
        at: IndexStorage<'a>,
        options: BuildOptions,
    ) -> BoxFuture<'a, Result<u64, BuildError>> {
        Box::pin(async move {
            if options.is_concurrent {
                return summaries::load_beside_writers(at, options.memory).await;
            }
            let count = at.index.build_by_sorting(at.table, options.memory).await?;
            summaries::build(at).await?;
            Ok(count)
        })
    }

    fn insert<'a>(&'a self, at: IndexStorage<'a>, keys: &'a [(RowId, Vec<u8>)]) -> Pending<'a, ()> {
        Box::pin(async move {
            for (entry, _) in at.insert_row_keys(keys).await? {
                let Some((bounds, row)) = split_entry(&entry) else { continue };
                summaries::cover(at, &entry[1..], bounds).await?;
                if checks_block(row) {
                    summaries::split_if_large(at, &entry[1..]).await?;
                }
            }
            Ok(())
        })
    }

    fn remove<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move {
            let entry = entry_key(key, row);
            let existed = at.delete(&entry).await?;
            if existed && (checks_block(row) || summaries::is_block_empty(at, &entry[1..]).await?) {
                summaries::shrink(at, &entry[1..]).await?;
            }
            Ok(existed)
        })
    }

    fn contains<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move {
            let entry = entry_key(key, row);
            let Some((bounds, _)) = split_entry(&entry) else { return Ok(false) };
            Ok(at.get(&entry).await?.is_some() && summaries::is_covered(at, &entry[1..], bounds).await?)
        })
    }

    fn vacuum<'a>(&'a self, at: IndexStorage<'a>, vacuum: Vacuum<'a>) -> Pending<'a, ()> {
        Box::pin(vacuum.sweep.surplus_entries(at.index, ENTRIES, vacuum.report))
    }

    fn supports(&self, column: usize, operator: &str) -> bool {
        self.0.get(column).is_some_and(|(class, _)| class.operators.contains(&operator))
    }

    fn orders_by(&self, column: usize, operator: &str) -> bool {
        self.0.get(column).is_some_and(|(class, _)| class.distance_operators.contains(&operator))
    }

    fn cost(&self) -> ScanCost {
        ScanCost { startup: 4.0, per_row: 1.0 }
    }

    fn scan<'a>(
        &'a self,
        at: IndexStorage<'a>,
        snapshot: &'a Snapshot,
        query: &'a IndexQuery<'a>,
    ) -> BoxFuture<'a, SqlResult<Option<Box<dyn Candidates>>>> {
        Box::pin(async move {
            let Some(search) = Search::new(self, query)?.map(Arc::new) else { return Ok(None) };
            if let Some(tracked) = &snapshot.tracked {
                tracked.searches(at.index.oid, search.clone())?;
            }
            at.count_scan();
            Ok(Some(Box::new(GistScan::new(search)) as Box<dyn Candidates>))
        })
    }
}
