//! Builds a page by applying verified records to its base image. This is purely CPU work, so it can run on any thread.

use sextant_redo::wire::SegmentError;
use sextant_redo::{Record, apply, page};

use crate::core::{PageBase, PagePlan, PendingRecord};

use super::codec::{self, StoredBytes};
use super::page_buf::PageBuf;
use super::records::Records;

/// The initial contents of a page, to which its records are applied.
#[derive(Debug)]
pub(super) enum Base {
    /// The zero page, or an image that is already verified.
    Verified(PageBuf),
    /// The unverified result of reading the image from the page store, and the expected image.
    Image(StoredBytes, PageBase),
}

/// Why a page could not be built.
#[derive(Debug)]
pub(super) enum ReplayError {
    /// A record is missing or fails its checksum, so the caller should reread it from disk. The base is returned unchanged.
    Records(Base),
    /// The page's data is corrupt on this segment.
    Damaged(SegmentError),
}

/// Builds the page and sets its checksum.
pub(super) fn replay_page(plan: &PagePlan, base: Base, records: &Records) -> Result<PageBuf, ReplayError> {
    // Verify all records before applying any. The second pass then finds them in the CPU cache.
    let mut bytes = Vec::with_capacity(plan.records.len());
    for n in 0..plan.records.len() {
        match records.checked(n, &plan.records) {
            Some(checked) => bytes.push(checked),
            None => return Err(ReplayError::Records(base)),
        }
    }
    let target = match base {
        Base::Verified(page) => page,
        Base::Image(read, base) => codec::decode(read, plan.page, base).map_err(ReplayError::Damaged)?,
    };
    apply_records(target, plan, &bytes).map_err(ReplayError::Damaged)
}

fn apply_records(mut target: PageBuf, plan: &PagePlan, records: &[&[u8]]) -> Result<PageBuf, SegmentError> {
    for (pending, bytes) in plan.records.iter().zip(records) {
        let damaged = |what: String| damaged(plan, pending, &what);
        let record =
            Record::decode_standalone(bytes, pending.lsn).map_err(|error| damaged(error.to_string()))?;
        if record.page != plan.page {
            return Err(damaged("the log record at this position belongs to a different page".into()));
        }
        apply(&record, &mut target).map_err(|error| damaged(error.to_string()))?;
    }
    // An unmodified image already has a valid checksum.
    if plan.base.is_none() || !records.is_empty() {
        page::set_checksum(&mut target);
    }
    Ok(target)
}

fn damaged(plan: &PagePlan, record: &PendingRecord, what: &str) -> SegmentError {
    SegmentError::Damaged { what: format!("page {}, record {}: {what}", plan.page, record.lsn) }
}
