//! Scans an inverted (GIN) index. Each search key has a posting list in row id order, so AND and OR are evaluated by merging the
//! lists. Only one leaf of each list is held in memory.
//!
//! The index is lossy: every candidate row is rechecked against all conditions.

use sextant_catalog::{OVERSIZED_VALUE_KEY, RowBatch, inverted_key};
use sextant_pages::btree::Near;
use sextant_query::expr::EvalCx;
use sextant_query::plan::{InvertedAccess, InvertedQuery, Scan};
use sextant_tables::table::{Posted, Postings, RowId};
use sextant_values::SqlResult;
use sextant_values::inverted::Search;
use sextant_values::row::has_large;

use super::{DecodeRows, FETCH_MAX, FIRST_ROWS, ROWS_MAX};
use crate::Cx;

/// In an AND, a key is dropped if it matches more than this many times the rows of the rarest key.
const MANY_MORE: u64 = 32;
/// In a table with at most this many rows, the index is used without estimating the number of matches.
const ALWAYS_FEW: u64 = 1000;

/// A running scan of an inverted index.
pub(crate) struct InvertedScan {
    rows: PostingTree,
    /// The row id at which the scan resumes.
    from: RowId,
    /// The position of the last row found, which speeds up the next lookup.
    near: Near,
    /// The maximum number of rows in the next batch.
    batch: usize,
}

/// A tree of posting lists, combined with AND and OR.
enum PostingTree {
    None,
    With(Postings),
    All(Vec<PostingTree>),
    Any(Vec<PostingTree>),
}

impl PostingTree {
    fn new(search: Search<Vec<u8>>) -> PostingTree {
        let each = |parts: Vec<_>| parts.into_iter().map(PostingTree::new).collect();
        match search {
            Search::Everything | Search::Nothing => PostingTree::None,
            Search::Key(key) => PostingTree::With(Postings::new(key)),
            Search::All(parts) => PostingTree::All(each(parts)),
            Search::Any(ways) => PostingTree::Any(each(ways)),
        }
    }

    /// Returns the first matching row id at or after `from`.
    fn seek(&mut self, from: RowId) -> Posted {
        match self {
            PostingTree::None => Posted::End,
            PostingTree::With(postings) => postings.seek(from),
            PostingTree::All(parts) => {
                let mut row = from;
                loop {
                    let before = row;
                    for part in &mut *parts {
                        match part.seek(row) {
                            Posted::Row(found) => row = found,
                            other => return other,
                        }
                    }
                    if row == before {
                        return Posted::Row(row);
                    }
                }
            }
            PostingTree::Any(ways) => {
                let (mut first, mut is_read) = (None, true);
                for way in ways {
                    match way.seek(from) {
                        Posted::Row(row) => first = Some(first.map_or(row, |first: RowId| first.min(row))),
                        Posted::End => {}
                        Posted::Unread => is_read = false,
                    }
                }
                match first {
                    _ if !is_read => Posted::Unread,
                    Some(row) => Posted::Row(row),
                    None => Posted::End,
                }
            }
        }
    }

    /// Collects the posting lists that need their next leaf read.
    fn unread<'r>(&'r mut self, out: &mut Vec<&'r mut Postings>) {
        match self {
            PostingTree::None => {}
            PostingTree::With(postings) if postings.is_wanted() => out.push(postings),
            PostingTree::With(_) => {}
            PostingTree::All(parts) | PostingTree::Any(parts) => {
                parts.iter_mut().for_each(|part| part.unread(out))
            }
        }
    }

    /// Estimates the number of matching rows in a table with `ids` row ids.
    fn about(&self, ids: u64) -> u64 {
        match self {
            PostingTree::None => 0,
            PostingTree::With(postings) => postings.about(ids),
            PostingTree::All(parts) => parts.iter().map(|part| part.about(ids)).min().unwrap_or(0),
            PostingTree::Any(ways) => ways.iter().map(|way| way.about(ids)).sum(),
        }
    }

    /// Drops keys from an AND if they match most rows, or far more rows than its rarest key. Rechecking the few rows of the rare
    /// key is cheaper than merging with a long list.
    fn simplify(&mut self, ids: u64) {
        match self {
            PostingTree::None | PostingTree::With(_) => {}
            PostingTree::All(parts) => {
                parts.iter_mut().for_each(|part| part.simplify(ids));
                let rarest = parts.iter().map(|part| part.about(ids)).min().unwrap_or(0);
                let most = rarest.saturating_mul(MANY_MORE).min(ids / 2).max(rarest);
                parts.retain(|part| part.about(ids) <= most);
            }
            PostingTree::Any(ways) => ways.iter_mut().for_each(|way| way.simplify(ids)),
        }
    }
}

/// Evaluates the index conditions into a tree of search keys.
fn search(access: &InvertedAccess, asked: &InvertedQuery, cx: &EvalCx<'_>) -> SqlResult<Search<Vec<u8>>> {
    let each = |parts: &[InvertedQuery]| -> SqlResult<Vec<Search<Vec<u8>>>> {
        parts.iter().map(|part| search(access, part, cx)).collect()
    };
    Ok(match asked {
        InvertedQuery::One(column, question, about) => match access.index.columns[*column].class {
            Some(class) => {
                let about = about.eval(&[], cx)?;
                class.search(*question, &about).map(&|hash| inverted_key(*column, hash))
            }
            None => Search::Everything,
        },
        InvertedQuery::All(parts) => Search::all(each(parts)?),
        InvertedQuery::Any(ways) => Search::any(each(ways)?),
    })
}

impl InvertedScan {
    /// Starts the scan. Returns `None` if so many rows match that a sequential scan is faster.
    pub(crate) async fn start(
        scan: &Scan,
        access: &InvertedAccess,
        cx: &Cx<'_>,
    ) -> SqlResult<Option<InvertedScan>> {
        let wanted = {
            let eval = cx.eval();
            let parts = access.conditions.iter().map(|(_, asked)| search(access, asked, &eval));
            Search::all(parts.collect::<SqlResult<Vec<_>>>()?)
        };
        let wanted = match wanted {
            Search::Everything => return Ok(None),
            Search::Nothing => Search::Nothing,
            wanted => Search::any([wanted, Search::Key(OVERSIZED_VALUE_KEY.to_vec())]),
        };
        if wanted == Search::Everything {
            return Ok(None);
        }
        let (from, near) = (RowId(0), Near::default());
        let mut finder = InvertedScan { rows: PostingTree::new(wanted), from, near, batch: FIRST_ROWS };
        finder.read(scan, access, cx).await?;
        let ids = scan.table.store.rows_at_most().await?;
        if ids > ALWAYS_FEW && finder.rows.about(ids) > ids / 3 {
            return Ok(None);
        }
        finder.rows.simplify(ids);
        Ok(Some(finder))
    }

    /// Reads the next leaf of each posting list that needs one. The first call reads the first leaf of every list.
    async fn read(&mut self, scan: &Scan, access: &InvertedAccess, cx: &Cx<'_>) -> SqlResult<()> {
        let mut unread = Vec::new();
        self.rows.unread(&mut unread);
        for postings in unread {
            postings.read(cx.snapshot, &access.index.store, &scan.table.store).await?;
        }
        Ok(())
    }

    /// Appends rows that pass the filter to `out`. Returns false when the scan has ended.
    pub(crate) async fn fill(
        &mut self,
        scan: &Scan,
        access: &InvertedAccess,
        cx: &Cx<'_>,
        bytes: &mut Vec<u8>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
    ) -> SqlResult<bool> {
        let mut fetched = 0;
        loop {
            let id = match self.rows.seek(self.from) {
                Posted::Row(id) => id,
                Posted::End => return Ok(false),
                Posted::Unread => {
                    self.read(scan, access, cx).await?;
                    continue;
                }
            };
            self.from = RowId(id.0 + 1);
            if !scan.table.store.get_near(cx.snapshot, id, &mut self.near, bytes).await? {
                continue;
            }
            let passes = match has_large(bytes) {
                true => {
                    let len = scan.decode_large(id, bytes, cx, out).await?;
                    fetched += len.unwrap_or(0);
                    len.is_some()
                }
                false => scan.decode_whole(id, bytes, cx, out)?,
            };
            if passes {
                ids.push(id);
            }
            if out.len() >= self.batch || fetched >= FETCH_MAX {
                self.batch = (self.batch * 2).min(ROWS_MAX);
                return Ok(true);
            }
        }
    }
}
