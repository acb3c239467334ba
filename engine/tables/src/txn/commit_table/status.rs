//! The outcome of an arbitrary id, which may be a receipt, skipped by a restart, in the future or forgotten.

use sextant_pages::buffer::{BufferPool, Step};
use sextant_pages::space::RootSlots;
use sextant_redo::Lsn;

use super::{CommitTable, IDS_PER_PAGE, LINK};
use crate::txn::{Outcome, TxId};

impl CommitTable {
    /// Returns the outcome of any id, or `None` if it [is forgotten](CommitTable::is_forgotten) or above all ids that
    /// an engine may have assigned. An id that was skipped at a restart counts as aborted.
    pub(crate) fn outcome_of_any(&self, pool: &BufferPool, id: TxId) -> Step<Option<Outcome>> {
        let end = match self.is_replica() {
            true => RootSlots::get(pool, RootSlots::TXID_HIGH_WATER)?,
            false => self.next_id_synchronized(),
        };
        if id.0 >= end {
            return Ok(None);
        }
        let outcome = if self.has_page(pool, id)? { self.outcome(pool, id)? } else { self.unwritten };
        if self.is_settled_now(pool, id)? { self.settled_status(pool, id) } else { Ok(Some(outcome)) }
    }

    /// Like [`CommitTable::outcome_of_any`], but also right for receipts, which the caches show as aborted.
    pub(crate) fn status(&self, pool: &BufferPool, id: TxId) -> Step<Option<Outcome>> {
        if self.reserved.lock().contains(&id) {
            return Ok(Some(Outcome::InProgress));
        }
        let mut outcome = self.outcome_of_any(pool, id)?;
        if outcome == Some(Outcome::Aborted) && self.has_page(pool, id)? {
            outcome = Some(self.stored_outcome(pool, id)?);
        }
        if self.is_settled_now(pool, id)? { self.settled_status(pool, id) } else { Ok(outcome) }
    }

    /// Whether the aborted set no longer covers an id.
    pub(crate) fn is_forgotten(&self, id: TxId) -> bool {
        id.0 < self.settled.forgotten_below()
    }

    fn settled_status(&self, pool: &BufferPool, id: TxId) -> Step<Option<Outcome>> {
        // A page that is kept for a receipt is newer than the aborted set. What is read from it counts only if
        // the page has not been freed meanwhile.
        let slot = self.has_page(pool, id)?.then(|| self.slot(pool, id));
        if let Some(slot) = slot
            && self.has_page(pool, id)?
        {
            match slot? {
                0 => return Ok(Some(Outcome::Aborted)),
                lsn if lsn & LINK == 0 => return Ok(Some(Outcome::Committed(Lsn(lsn)))),
                _ => {}
            }
        }
        let aborted = self.settled.read(pool, id.0 / IDS_PER_PAGE)?;
        self.settled.refresh(pool)?;
        Ok((!self.is_forgotten(id)).then(|| aborted.outcome(id)))
    }

    fn has_page(&self, pool: &BufferPool, id: TxId) -> Step<bool> {
        Ok(self.directory.get(pool, &(id.0 / IDS_PER_PAGE).to_be_bytes(), |_| ())?.is_some())
    }
}
