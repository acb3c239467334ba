//! Writes to the page store. Packed slots are appended to a run without gaps, and reach the disk in large
//! sequential writes. Until then, reads find them in memory.
//!
//! While clients write, new and hot pages are first *staged*: written uncompressed to a bounded number of whole
//! slots. Many are replaced or deallocated before compaction compresses them.
//!
//! Invariants: a disk block of packed slots is written once for each use of its run. A checkpoint writes and flushes all slots
//! that it refers to, and the log from which they were built is retained until then.

use bytes::Bytes;
use sextant_redo::{PAGE_SIZE, page};

use crate::NodeError;
use crate::core::Slot;
use crate::disk::{AlignedBuf, FileId, align_up};
use crate::host;
use crate::metrics::METRICS;

use super::allocator::RUN_BYTES;
use super::node_pages::NodePages;
use super::page_buf::PageBuf;
use super::{PageStoreEvent, codec};

/// Slots are written once this many bytes have gathered. A log write may have to wait for one such write.
const WRITE_BYTES: usize = 256 << 10;
/// The most that the staging area holds. It also holds no more than four times the log's budget.
const STAGING_BYTES_MAX: u64 = 64 << 20;
/// While disk space is tight, new pages leave this many free runs to checkpoints and compaction.
pub(super) const HEADROOM_RUNS: u64 = 3;

/// How long data is expected to stay current. The two kinds fill different runs, so that runs tend either to
/// stay full or to empty by themselves.
#[derive(Debug, Clone, Copy)]
pub(super) enum Lifetime {
    /// A page's first image, and whatever compaction moves.
    Long,
    /// Later images, deltas, the page map and the list of pending records.
    Short,
}

/// A run to which slots are appended.
#[derive(Debug)]
pub(super) struct OpenRun {
    number: u64,
    /// The offset in the store at which `buffer` will be written.
    offset: u64,
    buffer: Vec<u8>,
}

impl OpenRun {
    fn end(&self) -> u64 {
        self.offset + self.buffer.len() as u64
    }

    fn has_room(&self, len: usize) -> bool {
        self.end() + len as u64 <= (self.number + 1) * RUN_BYTES
    }

    /// Returns the contents of a slot that is still in the buffer.
    pub(super) fn unwritten(&self, slot: Slot) -> Option<Bytes> {
        let from = slot.offset().checked_sub(self.offset)? as usize;
        self.buffer.get(from..from + slot.len()).map(Bytes::copy_from_slice)
    }
}

impl NodePages {
    /// Returns the size of the staging area.
    pub(super) fn staging_runs(&self) -> u64 {
        self.context.options.log_budget_bytes.saturating_mul(4).min(STAGING_BYTES_MAX) / RUN_BYTES
    }

    /// Like [`NodePages::write_image`], but stages the image if there is room for that.
    pub(super) async fn stage_image(
        &self,
        image: PageBuf,
        lifetime: Lifetime,
    ) -> Result<Option<Slot>, NodeError> {
        let stages = self.is_packed() && self.stages.get() && !self.context.space.is_tight();
        if stages
            && !page::is_deallocated(&image)
            && self.store.borrow().space.fits_whole_slot(self.staging_runs())
        {
            self.count(PageStoreEvent::Staged);
            return self.write_whole(image.into_buffer()).await;
        }
        self.write_image(image, lifetime).await
    }

    /// Stores an image, whose checksum is set, without adding it to the page map. Returns `None` if the disk
    /// is full.
    pub(super) async fn write_image(
        &self,
        image: PageBuf,
        lifetime: Lifetime,
    ) -> Result<Option<Slot>, NodeError> {
        if !self.is_packed() {
            return self.write_whole(image.into_buffer()).await;
        }
        if !page::is_deallocated(&image) && !self.keep_headroom().await? {
            return Ok(None);
        }
        self.pack_image(image, lifetime).await
    }

    /// Compresses an image into a packed slot. Returns `None` if the disk is full.
    pub(super) async fn pack_image(
        &self,
        image: PageBuf,
        lifetime: Lifetime,
    ) -> Result<Option<Slot>, NodeError> {
        if page::is_deallocated(&image) {
            self.count(PageStoreEvent::Deallocated);
            return Ok(Some(Slot::EMPTY));
        }
        // The image comes back, so that its buffer returns to this thread's pool.
        let compress = move || (codec::compress(&image), image);
        let (bytes, _) = host::run_on_worker(&*self.context.host, compress).await;
        self.count(PageStoreEvent::Compressed);
        self.append(&bytes, lifetime).await
    }

    /// Stores a map block or a piece of the list of pending records. Returns `None` if the disk is full.
    pub(super) async fn write_part(&self, bytes: &[u8]) -> Result<Option<Slot>, NodeError> {
        if self.is_packed() {
            return self.append(bytes, Lifetime::Short).await;
        }
        let mut buffer = AlignedBuf::zeroed(PAGE_SIZE);
        buffer[..bytes.len()].copy_from_slice(bytes);
        self.write_whole(buffer).await
    }

    async fn write_whole(&self, buffer: AlignedBuf) -> Result<Option<Slot>, NodeError> {
        let Some(slot) = self.allocate_slot().await? else { return Ok(None) };
        self.write_at(slot.offset(), buffer).await?;
        Ok(Some(slot))
    }

    /// Returns false if a new page would take the space that is needed in order to free space.
    async fn keep_headroom(&self) -> Result<bool, NodeError> {
        if !self.context.space.is_tight() {
            return Ok(true);
        }
        let _turn = self.allocating.lock().await;
        self.provide_runs(HEADROOM_RUNS + 1).await
    }

    /// Stores bytes in a new packed slot. Returns `None` if the disk is full.
    pub(super) async fn append(&self, bytes: &[u8], lifetime: Lifetime) -> Result<Option<Slot>, NodeError> {
        let _turn = self.allocating.lock().await;
        loop {
            {
                let store = &mut *self.store.borrow_mut();
                let open = &mut store.open_runs[lifetime as usize];
                if let Some(full) = open.take_if(|run| run.buffer.is_empty() && !run.has_room(bytes.len())) {
                    store.space.close_run(full.number);
                }
                if open.is_none() {
                    let start = |number| OpenRun { number, offset: number * RUN_BYTES, buffer: Vec::new() };
                    *open = store.space.open_run().map(start);
                }
                if let Some(run) =
                    open.as_mut().filter(|run| run.has_room(bytes.len()) && run.buffer.len() < WRITE_BYTES)
                {
                    let slot =
                        Slot::packed(run.end(), bytes.len() as u64).expect("pages and blocks fit a slot");
                    run.buffer.extend_from_slice(bytes);
                    store.space.add(slot);
                    return Ok(Some(slot));
                }
            }
            if !self.write_buffer(lifetime).await? && !self.provide_runs(1).await? {
                return Ok(None);
            }
        }
    }

    /// Writes the buffered slots of an open run. Returns false if there are none. The caller holds `allocating`.
    async fn write_buffer(&self, lifetime: Lifetime) -> Result<bool, NodeError> {
        let (offset, buffer) = {
            let mut store = self.store.borrow_mut();
            let open = store.open_runs[lifetime as usize].as_mut();
            let Some(run) = open.filter(|run| !run.buffer.is_empty()) else { return Ok(false) };
            run.buffer.resize(align_up(run.buffer.len()), 0);
            let mut buffer = AlignedBuf::for_overwrite(run.buffer.len());
            buffer.copy_from_slice(&run.buffer);
            (run.offset, buffer)
        };
        self.write_at(offset, buffer).await?;
        if let Some(run) = &mut self.store.borrow_mut().open_runs[lifetime as usize] {
            run.offset = run.end();
            run.buffer.clear();
        }
        Ok(true)
    }

    async fn write_at(&self, offset: u64, buffer: AlignedBuf) -> Result<(), NodeError> {
        let failed = |error| NodeError::disk(format!("writing at offset {offset} of the page store"))(error);
        // Tasks share the buffers, and none may retry the write that failed for another.
        if let Some(earlier) = self.write_error.borrow().clone() {
            return Err(failed(std::io::Error::other(earlier)));
        }
        let (file, at) = self.store.borrow().locate(offset).map_err(failed)?;
        METRICS.page_store_written.inc_by(buffer.len() as u64);
        self.context.idle.record_write(self.context.host.now());
        let (result, _) = self.context.disk.write(file, at, buffer).await;
        result.inspect_err(|error| *self.write_error.borrow_mut() = Some(error.to_string())).map_err(failed)
    }

    /// Makes all slots that were stored before the call durable.
    pub(super) async fn flush(&self) -> Result<(), NodeError> {
        let turn = self.allocating.lock().await;
        self.write_buffer(Lifetime::Long).await?;
        self.write_buffer(Lifetime::Short).await?;
        drop(turn);
        let files: Vec<FileId> = self.store.borrow().files.iter().map(|file| file.id).collect();
        for file in files {
            self.context.disk.sync(file).await.map_err(NodeError::disk("flushing the page store"))?;
        }
        Ok(())
    }
}
