//! Reading rows by what is inside of their values. Each key that is looked for has its rows in the order of their ids, so those that
//! have several keys, or one of several, are found by going through all lists side by side; nothing is held but a leaf of each.
//!
//! Entries are hints: every row that is found is asked for all conditions.

use sextant_catalog::{RowBatch, TOO_LONG, inverted_key};
use sextant_pages::btree::Near;
use sextant_query::expr::EvalCx;
use sextant_query::plan::{Asked, InvertedAccess, Scan};
use sextant_tables::table::{Posted, Postings, RowId};
use sextant_values::SqlResult;
use sextant_values::inverted::Search;
use sextant_values::row::has_large;

use super::{DecodeRows, FETCH_MAX, FIRST_ROWS, ROWS_MAX};
use crate::Cx;

/// So many times the rows of another key are many more.
const MANY_MORE: u64 = 32;
/// In a table of so few rows nobody counts how many are found.
const ALWAYS_FEW: u64 = 1000;

/// Rows that are being found.
pub(crate) struct Finder {
    rows: Rows,
    /// Those before were given.
    from: RowId,
    /// Where the last row was found.
    near: Near,
    /// Rows that the next batch may have.
    batch: usize,
}

/// Rows that have a key, all of several, or any of several.
enum Rows {
    None,
    With(Postings),
    All(Vec<Rows>),
    Any(Vec<Rows>),
}

impl Rows {
    fn new(search: Search<Vec<u8>>) -> Rows {
        let each = |parts: Vec<_>| parts.into_iter().map(Rows::new).collect();
        match search {
            Search::Everything | Search::Nothing => Rows::None,
            Search::Key(key) => Rows::With(Postings::new(key)),
            Search::All(parts) => Rows::All(each(parts)),
            Search::Any(ways) => Rows::Any(each(ways)),
        }
    }

    /// The first at or behind `from`.
    fn seek(&mut self, from: RowId) -> Posted {
        match self {
            Rows::None => Posted::End,
            Rows::With(postings) => postings.seek(from),
            Rows::All(parts) => {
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
            Rows::Any(ways) => {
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

    /// The lists that have to be read on.
    fn unread<'r>(&'r mut self, out: &mut Vec<&'r mut Postings>) {
        match self {
            Rows::None => {}
            Rows::With(postings) if postings.is_wanted() => out.push(postings),
            Rows::With(_) => {}
            Rows::All(parts) | Rows::Any(parts) => parts.iter_mut().for_each(|part| part.unread(out)),
        }
    }

    /// About how many there are, in a table with so many ids.
    fn about(&self, ids: u64) -> u64 {
        match self {
            Rows::None => 0,
            Rows::With(postings) => postings.about(ids),
            Rows::All(parts) => parts.iter().map(|part| part.about(ids)).min().unwrap_or(0),
            Rows::Any(ways) => ways.iter().map(|way| way.about(ids)).sum(),
        }
    }

    /// Leaves out keys that most rows have, or many more than another key that they must have: to ask the few rows of that one takes
    /// less time than to look for them among so many.
    fn simplify(&mut self, ids: u64) {
        match self {
            Rows::None | Rows::With(_) => {}
            Rows::All(parts) => {
                parts.iter_mut().for_each(|part| part.simplify(ids));
                let rarest = parts.iter().map(|part| part.about(ids)).min().unwrap_or(0);
                let most = rarest.saturating_mul(MANY_MORE).min(ids / 2).max(rarest);
                parts.retain(|part| part.about(ids) <= most);
            }
            Rows::Any(ways) => ways.iter_mut().for_each(|way| way.simplify(ids)),
        }
    }
}

/// The keys that rows must have.
fn search(access: &InvertedAccess, asked: &Asked, cx: &EvalCx<'_>) -> SqlResult<Search<Vec<u8>>> {
    let each = |parts: &[Asked]| -> SqlResult<Vec<Search<Vec<u8>>>> {
        parts.iter().map(|part| search(access, part, cx)).collect()
    };
    Ok(match asked {
        Asked::One(column, question, about) => match access.index.columns[*column].class {
            Some(class) => {
                let about = about.eval(&[], cx)?;
                class.search(*question, &about).map(&|hash| inverted_key(*column, hash))
            }
            None => Search::Everything,
        },
        Asked::All(parts) => Search::all(each(parts)?),
        Asked::Any(ways) => Search::any(each(ways)?),
    })
}

impl Finder {
    /// Begins to find rows; `None` when the conditions leave so many that reading the whole table takes less time.
    pub(crate) async fn start(
        scan: &Scan,
        access: &InvertedAccess,
        cx: &Cx<'_>,
    ) -> SqlResult<Option<Finder>> {
        let wanted = {
            let eval = cx.eval();
            let parts = access.asked.iter().map(|(_, asked)| search(access, asked, &eval));
            Search::all(parts.collect::<SqlResult<Vec<_>>>()?)
        };
        let wanted = match wanted {
            Search::Everything => return Ok(None),
            Search::Nothing => Search::Nothing,
            wanted => Search::any([wanted, Search::Key(TOO_LONG.to_vec())]),
        };
        if wanted == Search::Everything {
            return Ok(None);
        }
        let (from, near) = (RowId(0), Near::default());
        let mut finder = Finder { rows: Rows::new(wanted), from, near, batch: FIRST_ROWS };
        finder.read(scan, access, cx).await?;
        let ids = scan.table.store.rows_at_most().await?;
        if ids > ALWAYS_FEW && finder.rows.about(ids) > ids / 3 {
            return Ok(None);
        }
        finder.rows.simplify(ids);
        Ok(Some(finder))
    }

    /// Reads on what was asked for and is not there, or everything for the first time.
    async fn read(&mut self, scan: &Scan, access: &InvertedAccess, cx: &Cx<'_>) -> SqlResult<()> {
        let mut unread = Vec::new();
        self.rows.unread(&mut unread);
        for postings in unread {
            postings.read(cx.snapshot, &access.index.store, &scan.table.store).await?;
        }
        Ok(())
    }

    /// Finds rows that pass the filter; false when there are no more.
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
