//! The layout of an undo page, which holds consecutive undo records.
//!
//! ```text
//! 24..28  mark: page type 17, "UND"
//! 28..30  end offset of the last record, u16 LE
//! 30..32  zero
//! 32..    records (see [`super::record`])
//! ```
//!
//! Records are immutable. The whole page is reused once neither a snapshot nor purge needs any of its records.

use std::ops::Range;

use sextant_pages::buffer::{BufferPool, Step, StepInterruption, StorageError};
use sextant_pages::mtr::{MiniTxn, PageHandle};
use sextant_pages::space::{PAGE_TYPE, page_type};
use sextant_redo::{PAGE_SIZE, PageId};

use super::UndoSlot;
use super::record::{UndoRecord, encoded_length};
use crate::txn::version::UndoRef;

const MARK_AT: usize = PAGE_TYPE;
const END_AT: usize = 28;
pub(super) const START: usize = 32;
#[cfg(test)]
pub(super) const CAPACITY: usize = PAGE_SIZE - START;
/// The marker of an undo page. Its first byte is the page type.
const MARK: [u8; 4] = [page_type::FIRST_TXN + 1, b'U', b'N', b'D'];

fn corrupt(page: PageId, what: &'static str) -> StepInterruption {
    StepInterruption::Failed(StorageError::Corrupt { page, what })
}

pub(super) fn undecodable(page: PageId) -> StorageError {
    StorageError::Corrupt { page, what: "an undo record cannot be decoded" }
}

/// Validates an undo page and returns the end offset of its last record.
fn end_of(page: PageId, bytes: &[u8; PAGE_SIZE]) -> Step<usize> {
    if bytes[MARK_AT..END_AT] != MARK {
        return Err(corrupt(page, "not an undo page"));
    }
    let end = usize::from(u16::from_le_bytes([bytes[END_AT], bytes[END_AT + 1]]));
    if !(START..=PAGE_SIZE).contains(&end) {
        return Err(corrupt(page, "an undo page has an invalid end offset"));
    }
    Ok(end)
}

/// Formats a newly allocated page as an empty undo page.
pub(super) fn format(mtr: &mut MiniTxn<'_>, handle: PageHandle) {
    let mut body = MARK.to_vec();
    body.extend_from_slice(&(START as u16).to_le_bytes());
    mtr.set_image(handle, &body);
}

/// Discards the records of a page.
pub(super) fn clear(mtr: &mut MiniTxn<'_>, page: PageId) -> Step<()> {
    let handle = mtr.latch(page)?;
    if end_of(page, mtr.bytes(handle))? != START {
        mtr.set(handle, END_AT, &(START as u16).to_le_bytes());
    }
    Ok(())
}

/// Returns the location of the next [`append`], without keeping the page latched. Only the slot's holder can change it.
pub(crate) fn end_location(pool: &BufferPool, slot: &UndoSlot) -> Step<UndoRef> {
    let (page, bytes) = (slot.page.id, pool.read(slot.page.id)?);
    Ok(UndoRef { page, offset: end_of(page, &bytes)? as u16 })
}

/// Appends a record and returns its location, or `None` if the page is full.
pub(crate) fn append(mtr: &mut MiniTxn<'_>, slot: &UndoSlot, record: &[u8]) -> Step<Option<UndoRef>> {
    let handle = mtr.latch(slot.page.id)?;
    let at = end_of(slot.page.id, mtr.bytes(handle))?;
    let end = at + record.len();
    if end > PAGE_SIZE {
        return Ok(None);
    }
    mtr.set(handle, at, record);
    mtr.set(handle, END_AT, &(end as u16).to_le_bytes());
    Ok(Some(UndoRef { page: slot.page.id, offset: at as u16 }))
}

/// Appends as many of the leading records as fit, and returns their length.
pub(super) fn append_leading(mtr: &mut MiniTxn<'_>, slot: &UndoSlot, records: &[u8]) -> Step<usize> {
    let handle = mtr.latch(slot.page.id)?;
    let (room, mut len) = (PAGE_SIZE - end_of(slot.page.id, mtr.bytes(handle))?, 0);
    while let Some(next) = encoded_length(&records[len..])
        && len + next <= room
    {
        len += next;
    }
    if len > 0 {
        append(mtr, slot, &records[..len])?;
    }
    Ok(len)
}

/// Calls `f` with the undo record at `at`, while holding a shared latch on its page.
pub(crate) fn read_record<R>(
    pool: &BufferPool,
    at: UndoRef,
    f: impl FnOnce(&UndoRecord<'_>) -> Result<R, &'static str>,
) -> Step<R> {
    let bytes = pool.read(at.page)?;
    let end = end_of(at.page, &bytes)?;
    let start = usize::from(at.offset);
    if !(START..end).contains(&start) {
        return Err(corrupt(at.page, "an undo pointer leads outside its page's records"));
    }
    let (record, _) = UndoRecord::decode(&bytes[start..end]).map_err(|_| undecodable(at.page))?;
    f(&record).map_err(|what| corrupt(at.page, what))
}

/// Copies the records in a range of a page, which may reach beyond the last one.
pub(super) fn copy_records(pool: &BufferPool, page: PageId, range: Range<usize>) -> Step<Vec<u8>> {
    let bytes = pool.read(page)?;
    let end = range.end.min(end_of(page, &bytes)?);
    Ok(bytes.get(range.start..end).ok_or_else(|| undecodable(page))?.to_vec())
}
