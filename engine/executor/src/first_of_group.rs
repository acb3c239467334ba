//! Reduces the input of a sort below DISTINCT ON. A hash table holds the row that sorts first in each group, and only those rows are
//! sorted. Of rows with equal keys it keeps the earliest, as the stable sort would.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::SortKey;
use sextant_expr::row_codec::encode_row;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::spill::{Budget, Sorter};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

use crate::key_index::KeyIndex;
use crate::sort::put_column_keys;
use crate::spill::{Row, row_size};

/// With more groups than this, the table is given up unless it has discarded a quarter of its rows.
const TRIAL_GROUPS: usize = 8192;

/// The first row so far of each group.
pub(crate) struct FirstOfGroups {
    keys: Arc<Vec<SortKey>>,
    /// The number of leading `keys` that define a group. All of them are columns.
    group_keys: usize,
    groups: KeyIndex,
    /// The encoded sort key and the row for each of `groups`.
    rows: Vec<(Vec<u8>, Vec<Datum>)>,
    /// The buffer for a key of `groups`.
    group: Vec<u8>,
    /// The number of rows that have been pushed.
    pushed: usize,
    budget: Budget,
}

impl FirstOfGroups {
    pub(crate) fn new(keys: Arc<Vec<SortKey>>, group_keys: usize, budget: Budget) -> FirstOfGroups {
        let (groups, rows, group) = (KeyIndex::default(), Vec::new(), Vec::new());
        FirstOfGroups { keys, group_keys, groups, rows, group, pushed: 0, budget }
    }

    /// Takes row `n` of a batch, whose encoded sort key is `key`. Returns false if the table is full or of no use. The caller must
    /// then call [`FirstOfGroups::move_to`], and give later rows to the sorter.
    pub(crate) fn push(&mut self, key: &[u8], batch: &mut RowBatch, n: usize) -> bool {
        self.pushed += 1;
        self.group.clear();
        put_column_keys(&self.keys[..self.group_keys], batch.row(n), &mut self.group);
        match self.groups.find(&self.group) {
            Ok(group) if key < self.rows[group].0.as_slice() => {
                let (first_key, row) = &mut self.rows[group];
                self.budget.release(first_key.len() + row_size(row));
                key.clone_into(first_key);
                *row = batch.take_row(n);
                self.budget.charge(key.len() + row_size(row));
            }
            Ok(_) => {}
            Err(missing) => {
                self.groups.add(&self.group, missing);
                let overhead = KeyIndex::size_of(&self.group) + size_of::<Vec<u8>>();
                self.budget.charge(overhead + key.len() + row_size(batch.row(n)));
                self.rows.push((key.to_vec(), batch.take_row(n)));
            }
        }
        !self.budget.is_full() && self.rows.len() <= TRIAL_GROUPS.max(self.pushed / 4 * 3)
    }

    /// Passes the rows on to the sorter.
    pub(crate) async fn move_to(self, sorter: &mut Sorter<Row>) -> SqlResult<()> {
        if self.pushed > 0 {
            FastPath::FirstOfGroup.count_use();
        }
        for (key, row) in self.rows {
            yielding::yield_if_due_amortized().await;
            if sorter.push_with(&key, |out| encode_row(&row, out)) {
                sorter.prune_or_spill().await?;
            }
        }
        Ok(())
    }
}
