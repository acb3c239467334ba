//! Keeps purge from removing an index entry that a writer needs again.
//!
//! Purge claims an entry, reads its row, removes the entry if no version has its key, and ends the claim. A writer writes its row,
//! waits while the entry is claimed, and inserts it. So either purge sees the new version, or the insertion follows the removal.
//! A claim is held like a latch: its holder never waits for a transaction.

use std::hash::BuildHasher;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashSet;
use foldhash::quality::FixedState;
use sextant_resources::sync::RwLock;
use tokio::sync::Notify;

use crate::table::{Index, RowId};

/// The claimed entries of a table's indexes.
#[derive(Debug, Default)]
pub(in crate::table) struct Claims {
    /// The hashes of each claim's entries.
    held: RwLock<Vec<Arc<HashSet<u64>>>>,
    has_any: AtomicBool,
    ended: Notify,
}

/// A guard for some claimed entries.
pub(in crate::table) struct Claim<'a>(&'a Claims, Arc<HashSet<u64>>);

/// Hashes an entry. In an index with a structure of its own, a claim covers all keys of the row.
fn hash(index: &Index, row: RowId, key: &[u8]) -> u64 {
    FixedState::default().hash_one((index.tree.root, row, index.has_plain_entries().then_some(key)))
}

impl Claims {
    pub(super) fn claim(&self, index: &Index, entries: &[(RowId, Vec<u8>)]) -> Claim<'_> {
        let hashes: Arc<HashSet<u64>> =
            Arc::new(entries.iter().map(|(row, key)| hash(index, *row, key)).collect());
        let mut held = self.held.write();
        held.push(hashes.clone());
        self.has_any.store(true, Ordering::SeqCst);
        Claim(self, hashes)
    }

    pub(in crate::table) fn is_empty(&self) -> bool {
        !self.has_any.load(Ordering::SeqCst)
    }

    fn contains(&self, hash: u64) -> bool {
        self.held.read().iter().any(|hashes| hashes.contains(&hash))
    }

    /// Waits until an entry may be inserted. A new row must wait too, because row ids can be used again after a restart.
    pub(in crate::table) async fn wait(&self, index: &Index, row: RowId, key: &[u8]) {
        if !self.is_empty() && self.contains(hash(index, row, key)) {
            Box::pin(self.wait_for(hash(index, row, key))).await;
        }
    }

    async fn wait_for(&self, hash: u64) {
        loop {
            let ended = self.ended.notified();
            if !self.contains(hash) {
                return;
            }
            ended.await;
        }
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let mut held = self.0.held.write();
        held.retain(|hashes| !Arc::ptr_eq(hashes, &self.1));
        self.0.has_any.store(!held.is_empty(), Ordering::SeqCst);
        drop(held);
        self.0.ended.notify_waiters();
    }
}
