//! Scans a GIN index. The entries of a key are its posting list, in row id order, so a scan evaluates AND and OR by merging lists.
//! It holds one leaf of each in memory. The lists of all keys with a prefix are read and merged in advance.

use sextant_values::inverted::KeyCondition;

use super::gin_terms::{Term, rows_with_prefix};
use super::{Candidate, Candidates, IndexStorage, Pending};
use crate::table::{PostingCursor, RowId, SeekResult};
use crate::txn::{Snapshot, TxnError};

/// A search key is dropped from an AND if it matches over this many times as many rows as the most selective key.
const MANY_MORE: u64 = 32;
/// In a table with at most this many rows, the index is used without estimating the number of matches.
const ALWAYS_FEW: u64 = 1000;
/// The most entries that a scan holds for all its prefixes. A prefix with more does not narrow the search.
const PREFIX_ENTRIES_MAX: usize = 4 << 20;
const BATCH_ROWS: usize = 64;

pub(super) struct GinScan {
    rows: PostingTree,
    /// The row id at which the scan resumes.
    from: RowId,
    snapshot: Snapshot,
}

impl GinScan {
    /// Starts a scan with a snapshot that tracks no reads. Returns `None` if reading the whole table is faster. A serializable
    /// transaction would conflict with the writers of all the rows that shortcuts read, so it takes none.
    pub(super) async fn start(
        at: IndexStorage<'_>,
        snapshot: Snapshot,
        wanted: KeyCondition<Term>,
        is_serializable: bool,
    ) -> Result<Option<GinScan>, TxnError> {
        let ids = if is_serializable { u64::MAX } else { at.table.row_count_upper_bound().await? };
        let many = (ids / 3).max(ALWAYS_FEW);
        let mut prefixes =
            Prefixes { at, snapshot: &snapshot, many: many as usize, room: PREFIX_ENTRIES_MAX };
        let Some(rows) = PostingTree::new(wanted, &mut prefixes).await? else { return Ok(None) };
        let mut scan = GinScan { rows, from: RowId(0), snapshot };
        scan.read(at).await?;
        if !is_serializable {
            if ids > ALWAYS_FEW && scan.rows.about(ids) > ids / 3 {
                return Ok(None);
            }
            scan.rows.simplify(ids);
        }
        Ok(Some(scan))
    }

    /// Reads the next leaf of each posting list that needs one. The first call reads the first leaf of every list.
    async fn read(&mut self, at: IndexStorage<'_>) -> Result<(), TxnError> {
        let mut unread = Vec::new();
        self.rows.unread(&mut unread);
        for postings in unread {
            postings.read(&self.snapshot, at.index, at.table).await?;
        }
        Ok(())
    }
}

impl Candidates for GinScan {
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>> {
        Box::pin(async move {
            while out.len() < BATCH_ROWS {
                match self.rows.seek(self.from) {
                    SeekResult::Row(row) => {
                        self.from = RowId(row.0 + 1);
                        out.push(Candidate { row, distance: 0.0 });
                    }
                    SeekResult::End => return Ok(None),
                    SeekResult::Unread if out.is_empty() => self.read(at).await?,
                    SeekResult::Unread => break,
                }
            }
            Ok(Some(0.0))
        })
    }

    fn may_repeat_rows(&self) -> bool {
        false
    }
}

/// Reads the rows of a scan's prefixes.
struct Prefixes<'a> {
    at: IndexStorage<'a>,
    snapshot: &'a Snapshot,
    /// The number of entries above which a prefix is not worth reading.
    many: usize,
    /// The number of rows that further prefixes may hold.
    room: usize,
}

impl Prefixes<'_> {
    async fn read(&mut self, prefix: &[u8]) -> Result<Option<PostingTree>, TxnError> {
        let rows = rows_with_prefix(self.at, self.snapshot, prefix, self.many.min(self.room)).await?;
        self.room -= rows.as_ref().map_or(0, Vec::len);
        Ok(rows.map(PostingTree::Listed))
    }
}

/// A tree of posting lists, combined with AND and OR.
enum PostingTree {
    None,
    With(PostingCursor),
    /// Rows in ascending order.
    Listed(Vec<RowId>),
    /// The rows that are in at least this many of the lists.
    AtLeast(usize, Vec<PostingTree>),
    All(Vec<PostingTree>),
    Any(Vec<PostingTree>),
}

impl PostingTree {
    /// Returns the tree for a condition, or `None` if any row may match.
    fn new<'a>(
        search: KeyCondition<Term>,
        prefixes: &'a mut Prefixes<'_>,
    ) -> Pending<'a, Option<PostingTree>> {
        Box::pin(async move {
            let list = |key| PostingTree::With(PostingCursor::new(key));
            let (parts, needs_all) = match search {
                KeyCondition::Everything => return Ok(None),
                KeyCondition::Nothing => return Ok(Some(PostingTree::None)),
                KeyCondition::Key(Term::Key(key)) => return Ok(Some(list(key))),
                KeyCondition::Key(Term::Prefix(prefix)) => return prefixes.read(&prefix).await,
                KeyCondition::Key(Term::AtLeast(least, keys)) => {
                    return Ok(Some(PostingTree::AtLeast(least, keys.into_iter().map(list).collect())));
                }
                KeyCondition::All(parts) => (parts, true),
                KeyCondition::Any(ways) => (ways, false),
            };
            let mut trees = Vec::new();
            for part in parts {
                match PostingTree::new(part, prefixes).await? {
                    None if !needs_all => return Ok(None),
                    tree => trees.extend(tree),
                }
            }
            let combine = if needs_all { PostingTree::All } else { PostingTree::Any };
            Ok((!trees.is_empty()).then(|| combine(trees)))
        })
    }

    /// Returns the first matching row id at or after `from`.
    fn seek(&mut self, from: RowId) -> SeekResult {
        match self {
            PostingTree::None => SeekResult::End,
            PostingTree::With(postings) => postings.seek(from),
            PostingTree::Listed(rows) => rows
                .get(rows.partition_point(|row| *row < from))
                .map_or(SeekResult::End, |row| SeekResult::Row(*row)),
            PostingTree::AtLeast(least, lists) => seek_shared(*least, lists, from),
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
            PostingTree::With(postings) if postings.needs_read() => out.push(postings),
            PostingTree::None | PostingTree::With(_) | PostingTree::Listed(_) => {}
            PostingTree::All(parts) | PostingTree::Any(parts) | PostingTree::AtLeast(_, parts) => {
                parts.iter_mut().for_each(|part| part.unread(out))
            }
        }
    }

    /// Estimates the number of matching rows in a table with `ids` row ids.
    fn about(&self, ids: u64) -> u64 {
        match self {
            PostingTree::None => 0,
            PostingTree::With(postings) => postings.estimate_row_count(ids),
            PostingTree::Listed(rows) => rows.len() as u64,
            PostingTree::AtLeast(least, lists) => {
                let mut counts: Vec<u64> = lists.iter().map(|list| list.about(ids)).collect();
                counts.sort_unstable();
                // Most matches are in the longest lists, and so in the shortest of these.
                counts.iter().nth_back(least - 1).copied().unwrap_or(0)
            }
            PostingTree::All(parts) => parts.iter().map(|part| part.about(ids)).min().unwrap_or(0),
            PostingTree::Any(ways) => ways.iter().map(|way| way.about(ids)).sum(),
        }
    }

    /// Drops keys from an AND if they match most rows, or far more rows than its rarest key. Rechecking the few rows of the rare
    /// key is cheaper than merging with a long list.
    fn simplify(&mut self, ids: u64) {
        match self {
            PostingTree::None | PostingTree::With(_) | PostingTree::Listed(_) | PostingTree::AtLeast(..) => {}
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

/// Returns the first row at or after `from` that is in at least `least` of the lists.
fn seek_shared(least: usize, lists: &mut [PostingTree], mut from: RowId) -> SeekResult {
    let mut firsts = Vec::with_capacity(lists.len());
    loop {
        let mut is_read = true;
        firsts.clear();
        for list in &mut *lists {
            match list.seek(from) {
                SeekResult::Row(row) => firsts.push(row),
                SeekResult::End => {}
                SeekResult::Unread => is_read = false,
            }
        }
        if !is_read {
            return SeekResult::Unread;
        }
        if firsts.len() < least {
            return SeekResult::End;
        }
        // Any earlier row is in too few lists.
        let (earlier, &mut row, _) = firsts.select_nth_unstable(least - 1);
        if earlier.iter().all(|first| *first == row) {
            return SeekResult::Row(row);
        }
        from = row;
    }
}
