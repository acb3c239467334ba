//! Scans an inverted (GIN) index. Each search key has a posting list in row id order, so AND and OR are evaluated by merging the
//! lists. Only one leaf of each list is held in memory.
//!
//! The index is lossy: every candidate row is rechecked against all conditions.

use sextant_catalog::{OVERSIZED_VALUE_KEY, RowBatch, gin_key};
use sextant_pages::btree::PositionHint;
use sextant_query::expr::EvalCx;
use sextant_query::functions::similarity_threshold;
use sextant_query::plan::{GinIndexAccess, GinIndexQuery, Scan};
use sextant_tables::table::{PostingCursor, RowId, SeekResult};
use sextant_values::SqlResult;
use sextant_values::inverted::GinStrategy;
use sextant_values::inverted::KeyCondition;

use super::{FETCH_MAX, FIRST_ROWS, ROWS_MAX, fetch_row};
use crate::ExecCx;

/// A search key is dropped from an AND if it matches over this many times as many rows as the most selective
/// key.
const MANY_MORE: u64 = 32;
/// In a table with at most this many rows, the index is used without estimating the number of matches.
const ALWAYS_FEW: u64 = 1000;

/// A running scan of an inverted index.
pub(crate) struct InvertedScan {
    rows: PostingTree,
    /// The row id at which the scan resumes.
    from: RowId,
    /// The position of the last row found, which speeds up the next lookup.
    near: PositionHint,
    /// The maximum number of rows in the next batch.
    batch: usize,
}

/// A tree of posting lists, combined with AND and OR.
enum PostingTree {
    None,
    With(PostingCursor),
    All(Vec<PostingTree>),
    Any(Vec<PostingTree>),
}

impl PostingTree {
    fn new(search: KeyCondition<Vec<u8>>) -> PostingTree {
        let each = |parts: Vec<_>| parts.into_iter().map(PostingTree::new).collect();
        match search {
            KeyCondition::Everything | KeyCondition::Nothing => PostingTree::None,
            KeyCondition::Key(key) => PostingTree::With(PostingCursor::new(key)),
            KeyCondition::All(parts) => PostingTree::All(each(parts)),
            KeyCondition::Any(ways) => PostingTree::Any(each(ways)),
        }
    }

    /// Returns the first matching row id at or after `from`.
    fn seek(&mut self, from: RowId) -> SeekResult {
        match self {
            PostingTree::None => SeekResult::End,
            PostingTree::With(postings) => postings.seek(from),
            PostingTree::All(parts) => {
                let mut row = from;
                loop {
                    let before = row;
                    for part in &mut *parts {
                        match part.seek(row) {
                            SeekResult::Row(found) => row = found,
                            other => return other,
                        }
                    }
                    if row == before {
                        return SeekResult::Row(row);
                    }
                }
            }
            PostingTree::Any(ways) => {
                let (mut first, mut is_read) = (None, true);
                for way in ways {
                    match way.seek(from) {
                        SeekResult::Row(row) => {
                            first = Some(first.map_or(row, |first: RowId| first.min(row)))
                        }
                        SeekResult::End => {}
                        SeekResult::Unread => is_read = false,
                    }
                }
                match first {
                    _ if !is_read => SeekResult::Unread,
                    Some(row) => SeekResult::Row(row),
                    None => SeekResult::End,
                }
            }
        }
    }

    /// Collects the posting lists that need their next leaf read.
    fn unread<'r>(&'r mut self, out: &mut Vec<&'r mut PostingCursor>) {
        match self {
            PostingTree::None => {}
            PostingTree::With(postings) if postings.needs_read() => out.push(postings),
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
            PostingTree::With(postings) => postings.estimate_row_count(ids),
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
fn search(
    access: &GinIndexAccess,
    asked: &GinIndexQuery,
    cx: &EvalCx<'_>,
) -> SqlResult<KeyCondition<Vec<u8>>> {
    let each = |parts: &[GinIndexQuery]| -> SqlResult<Vec<KeyCondition<Vec<u8>>>> {
        parts.iter().map(|part| search(access, part, cx)).collect()
    };
    Ok(match asked {
        // With a similarity threshold of 0, even strings without a common trigram match, so the index cannot
        // exclude any row.
        GinIndexQuery::One(_, GinStrategy::IsAlike, _) if similarity_threshold(cx)? <= 0.0 => {
            KeyCondition::Everything
        }
        GinIndexQuery::One(column, question, about) => match access.index.columns[*column].class {
            Some(class) => {
                let about = about.eval(&[], cx)?;
                class.extract_query(*question, &about).map(&|hash| gin_key(*column, hash))
            }
            None => KeyCondition::Everything,
        },
        GinIndexQuery::All(parts) => KeyCondition::all(each(parts)?),
        GinIndexQuery::Any(ways) => KeyCondition::any(each(ways)?),
    })
}

impl InvertedScan {
    /// Starts the scan. Returns `None` if so many rows match that a sequential scan is faster.
    pub(crate) async fn start(
        scan: &Scan,
        access: &GinIndexAccess,
        cx: &ExecCx<'_>,
    ) -> SqlResult<Option<InvertedScan>> {
        let wanted = {
            let eval = cx.eval_context();
            let parts = access.conditions.iter().map(|(_, asked)| search(access, asked, &eval));
            KeyCondition::all(parts.collect::<SqlResult<Vec<_>>>()?)
        };
        let wanted = match wanted {
            KeyCondition::Everything => return Ok(None),
            KeyCondition::Nothing => KeyCondition::Nothing,
            wanted => KeyCondition::any([wanted, KeyCondition::Key(OVERSIZED_VALUE_KEY.to_vec())]),
        };
        if wanted == KeyCondition::Everything {
            return Ok(None);
        }
        let (from, near) = (RowId(0), PositionHint::default());
        let mut finder = InvertedScan { rows: PostingTree::new(wanted), from, near, batch: FIRST_ROWS };
        finder.read(scan, access, cx).await?;
        let ids = scan.table.store.row_count_upper_bound().await?;
        if ids > ALWAYS_FEW && finder.rows.about(ids) > ids / 3 {
            return Ok(None);
        }
        finder.rows.simplify(ids);
        Ok(Some(finder))
    }

    /// Reads the next leaf of each posting list that needs one. The first call reads the first leaf of every list.
    async fn read(&mut self, scan: &Scan, access: &GinIndexAccess, cx: &ExecCx<'_>) -> SqlResult<()> {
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
        access: &GinIndexAccess,
        cx: &ExecCx<'_>,
        bytes: &mut Vec<u8>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
    ) -> SqlResult<bool> {
        let mut fetched = 0;
        loop {
            let id = match self.rows.seek(self.from) {
                SeekResult::Row(id) => id,
                SeekResult::End => return Ok(false),
                SeekResult::Unread => {
                    self.read(scan, access, cx).await?;
                    continue;
                }
            };
            self.from = RowId(id.0 + 1);
            if let Some(len) = fetch_row(scan, cx, (id, &mut self.near), bytes, out).await? {
                ids.push(id);
                fetched += len;
            }
            if out.len() >= self.batch || fetched >= FETCH_MAX {
                self.batch = (self.batch * 2).min(ROWS_MAX);
                return Ok(true);
            }
        }
    }
}
