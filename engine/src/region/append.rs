//! Appends another volume's log to this volume, preserving the LSNs.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_redo::patch::Patch;
use sextant_redo::{Lsn, Mtr, PAGE_HEADER_SIZE, Page, PageId};
use sextant_volume::follow::EncodedRecord;
use sextant_volume::{LogStore, Volume, VolumeError};

use super::Stop;

/// The maximum log in flight to storage, in bytes.
const UNDER_WAY: usize = 16 * 1024 * 1024;

/// Appends the other region's log to this volume, and limits how much of it is in flight to storage.
pub(super) struct Append {
    volume: Arc<Volume>,
    mtr: Mtr,
    /// The highest page whose protection group is known to exist.
    ensured: Option<PageId>,
    /// The last LSN and the size of each mini-transaction in flight.
    under_way: VecDeque<(Lsn, usize)>,
    bytes: usize,
}

impl Append {
    pub(super) fn new(volume: &Arc<Volume>) -> Append {
        let (volume, mtr) = (Arc::clone(volume), Mtr::new());
        Append { volume, mtr, ensured: None, under_way: VecDeque::new(), bytes: 0 }
    }

    /// Appends a full image as the page's first log record.
    pub(super) async fn page(&mut self, page: PageId, image: &Page) -> Result<(), Stop> {
        let body = &image.0[PAGE_HEADER_SIZE..];
        let used = body.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        self.mtr.clear();
        let change = self.mtr.add_page(page, Lsn::ZERO);
        self.mtr.patch(change, Patch::Image { body: &body[..used] });
        self.mtr.changes_mut()[change].lsn = image.lsn();
        self.append().await
    }

    /// Appends log records, which must be in order and form whole mini-transactions.
    pub(super) async fn log(&mut self, log: &[EncodedRecord]) -> Result<(), Stop> {
        self.mtr.clear();
        for located in log {
            let record = located.record().map_err(|error| VolumeError::Protocol(error.to_string()))?;
            self.mtr.add_record(&record);
            if record.links.is_cpl {
                self.append().await?;
                self.mtr.clear();
            }
        }
        Ok(())
    }

    async fn append(&mut self) -> Result<(), Stop> {
        let bytes = self.mtr.max_log_bytes();
        let Some(end) = self.mtr.changes().last().map(|last| last.lsn.advance(bytes as u64)) else {
            return Ok(());
        };
        let highest = self.mtr.changes().iter().map(|change| change.page).max();
        if highest > self.ensured {
            self.volume.ensure_pages(highest.unwrap_or_default()).await?;
            self.ensured = highest;
        }
        if end > self.volume.lsn_limit() {
            self.settle().await?;
            if end > self.volume.lsn_limit() {
                return Err(Stop::Reach(end));
            }
        }
        let last = self.volume.append_preserving_lsns(&mut self.mtr);
        self.under_way.push_back((last, bytes));
        self.bytes += bytes;
        while self.bytes > UNDER_WAY
            && let Some((lsn, bytes)) = self.under_way.pop_front()
        {
            self.volume.wait_locally_durable(lsn).await?;
            self.bytes -= bytes;
        }
        let vdl = self.volume.vdl();
        while let Some((_, bytes)) = self.under_way.pop_front_if(|(lsn, _)| *lsn <= vdl) {
            self.bytes -= bytes;
        }
        Ok(())
    }

    /// Waits until everything appended is durable.
    pub(super) async fn settle(&mut self) -> Result<(), VolumeError> {
        self.volume.wait_locally_durable(self.volume.last()).await?;
        self.under_way.clear();
        self.bytes = 0;
        Ok(())
    }
}
