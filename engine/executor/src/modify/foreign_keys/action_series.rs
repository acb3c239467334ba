//! Lets consecutive referential actions of one foreign key write their changes together.
//!
//! An action finds its rows by their key. A buffered change matters to it only if the row has that key before or after the change,
//! so the series remembers those keys. Any other event ends the series first.

use std::sync::Arc;

use foldhash::HashSet;
use sextant_query::bind::ForeignKeyLink;
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::RemovedKey;
use super::rows::encoded;
use crate::modify::bulk_insert;
use crate::node::BATCH_BYTES;

/// The approximate memory that a remembered key takes apart from its bytes.
const KEY_OVERHEAD_BYTES: usize = 64;

/// The actions whose changes may still be buffered.
#[derive(Default)]
pub(super) struct ActionSeries {
    /// Their foreign key, and whether they follow deletions. It is `None` while there is no such action.
    kind: Option<(Arc<ForeignKeyLink>, bool)>,
    /// The encoded keys that their rows lose or get.
    keys: HashSet<Vec<u8>>,
    key_bytes: usize,
}

impl ActionSeries {
    pub(super) fn is_open(&self) -> bool {
        self.kind.is_some()
    }

    /// Whether the action for a key can run while the changes so far stay buffered.
    pub(super) fn admits(&self, key: &RemovedKey) -> bool {
        let Some((link, is_deleted)) = &self.kind else { return false };
        Arc::ptr_eq(link, &key.link)
            && *is_deleted == key.new.is_none()
            && self.key_bytes < BATCH_BYTES
            && !self.keys.contains(&encoded(link, &key.old))
    }

    /// Adds an action that is about to run. An open series must admit it.
    pub(super) fn add_action(&mut self, key: &RemovedKey) {
        self.kind.get_or_insert_with(|| (key.link.clone(), key.new.is_none()));
        self.remember(&key.link, &key.old);
    }

    /// Notes the new version of a referencing row that the current action has updated.
    pub(super) fn add_updated_row(&mut self, link: &ForeignKeyLink, row: &[Datum]) -> SqlResult<()> {
        if self.is_open() {
            self.remember(link, &link.key_from_referencing_row(row)?);
        }
        Ok(())
    }

    fn remember(&mut self, link: &ForeignKeyLink, key: &[Datum]) {
        // No action looks for a key with a NULL.
        if key.iter().any(Datum::is_null) {
            return;
        }
        let key = encoded(link, key);
        let bytes = KEY_OVERHEAD_BYTES + key.len();
        if self.keys.insert(key) {
            self.key_bytes += bytes;
        }
    }

    /// Writes the buffered changes of an open series.
    pub(super) async fn end(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        if self.kind.take().is_none() {
            return Ok(());
        }
        (self.keys, self.key_bytes) = (HashSet::default(), 0);
        bulk_insert::flush_pending_keys(txn).await
    }
}
