//! Runs steps, which are synchronous code over resident pages, and retries them until they have everything that they need. All
//! awaiting happens here, between attempts, when no latch is held.
//!
//! The futures of the waiting paths are boxed, because a future is copied whole whenever another one awaits it, and most steps
//! never wait.

use std::sync::Arc;
use std::time::Duration;

use sextant_redo::{Lsn, PageId};
use sextant_volume_interface::{LogStore, Reservation};

use super::pool::Pin;
use super::{BufferPool, Step, StepInterruption, StorageError};
use crate::mtr::MiniTxn;
use crate::sync::{sleep, yield_now};

/// The log bytes reserved before a step's first attempt. Only B+tree splits need more; they are retried with
/// a larger reservation.
const FIRST_RESERVATION: u64 = 2048;
/// The maximum number of pins that a step keeps between attempts. A step that misses this many pages is not making progress.
const MAX_PINS: usize = 64;
/// Protection groups are created in advance for this many pages after the page being allocated.
const PAGES_AHEAD: u64 = 64;
/// How often, and after what pause, a step is retried on a full volume. The pages of a table that was just dropped
/// are freed in the background, and storage nodes gain space by shortening their log.
const FULL_RETRIES: u32 = 60;
const FULL_PAUSE: Duration = Duration::from_millis(50);

/// A reservation of log space, which is released if it is dropped unused.
pub(crate) struct LogSpace<'a> {
    store: &'a Arc<dyn LogStore>,
    reservation: Option<Reservation>,
}

impl LogSpace<'_> {
    /// Returns the number of reserved log bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.reservation.as_ref().map_or(0, |r| r.bytes)
    }

    /// Takes the reservation for appending to the log.
    pub(crate) fn take(mut self) -> Option<Reservation> {
        self.reservation.take()
    }
}

impl Drop for LogSpace<'_> {
    fn drop(&mut self) {
        if let Some(reservation) = self.reservation.take() {
            self.store.release(reservation);
        }
    }
}

impl BufferPool {
    /// Runs a read-only step until it succeeds, fetching its missing pages and keeping them pinned between attempts.
    pub async fn run<T>(&self, mut step: impl FnMut() -> Step<T> + Send) -> Result<T, StorageError> {
        let mut pins = Vec::new();
        loop {
            let stop = match step() {
                Ok(value) => return Ok(value),
                Err(stop) => stop,
            };
            Box::pin(self.resolve_stop(stop, &mut pins)).await?;
        }
    }

    /// Runs a step in a mini-transaction until it succeeds, and then commits the mini-transaction (MTR).
    /// Returns the MTR's LSN (its consistency point), or `Lsn::ZERO` if nothing was staged. Does not wait for
    /// that LSN to become durable. An MTR that changes only local pages takes the last LSN of the log as its own.
    pub fn write<T>(
        &self,
        step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send,
    ) -> impl Future<Output = Result<(T, Lsn), StorageError>> {
        self.write_reserving(FIRST_RESERVATION, step, |_| ())
    }

    /// Like [`BufferPool::write`], but calls `on_lsn` once with the MTR's LSN if anything was staged. The call happens before any
    /// later MTR gets an LSN and before the VDL can reach it (see [`LogStore::append`]).
    pub fn write_with_lsn_callback<T>(
        &self,
        step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send,
        on_lsn: impl FnMut(Lsn) + Send,
    ) -> impl Future<Output = Result<(T, Lsn), StorageError>> {
        self.write_reserving(FIRST_RESERVATION, step, on_lsn)
    }

    /// Like [`BufferPool::write`], but reserves `bytes` of log first, so that a large step need not run twice.
    pub fn write_with_reservation<T>(
        &self,
        bytes: u64,
        step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send,
    ) -> impl Future<Output = Result<(T, Lsn), StorageError>> {
        self.write_reserving(bytes.max(FIRST_RESERVATION), step, |_| ())
    }

    async fn write_reserving<T>(
        &self,
        mut bytes: u64,
        mut step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send,
        mut on_lsn: impl FnMut(Lsn) + Send,
    ) -> Result<(T, Lsn), StorageError> {
        if self.undurable.is_generation_full() {
            Box::pin(self.undurable.begin_generation(&*self.store)).await?;
        }
        let (mut pins, mut full_retries) = (Vec::new(), 0);
        loop {
            let reservation = match self.store.try_reserve(bytes) {
                Some(reservation) => reservation,
                None => self.store.reserve(bytes).await?,
            };
            let stop = match self.attempt(reservation, &mut step, &mut on_lsn) {
                Ok(done) => return Ok(done),
                Err(stop) => stop,
            };
            if let StepInterruption::NeedLog(needed) = stop {
                bytes = needed;
                continue;
            }
            match Box::pin(self.resolve_stop(stop, &mut pins)).await {
                Ok(()) => continue,
                Err(error) if error.is_out_of_space() && full_retries < FULL_RETRIES => full_retries += 1,
                Err(error) => return Err(error),
            }
            Box::pin(sleep(FULL_PAUSE)).await;
        }
    }

    fn attempt<T>(
        &self,
        reservation: Reservation,
        step: &mut impl FnMut(&mut MiniTxn<'_>) -> Step<T>,
        on_lsn: &mut dyn FnMut(Lsn),
    ) -> Step<(T, Lsn)> {
        let space = LogSpace { store: &self.store, reservation: Some(reservation) };
        let mut mtr = MiniTxn::new(self);
        let value = step(&mut mtr)?;
        let lsn = mtr.commit(space, on_lsn)?;
        Ok((value, lsn))
    }

    /// Resolves the condition that stopped a step, so that it can be retried.
    async fn resolve_stop<'a>(
        &'a self,
        stop: StepInterruption,
        pins: &mut Vec<Pin<'a>>,
    ) -> Result<(), StorageError> {
        match stop {
            StepInterruption::Missing(page) => self.fetch_for(page, pins).await,
            StepInterruption::Advanced(Some(page)) => {
                pins.clear();
                self.fetch_for(page, pins).await
            }
            StepInterruption::Advanced(None) | StepInterruption::Contended(_) => {
                yield_now().await;
                Ok(())
            }
            StepInterruption::NeedPages(page) => {
                let last = PageId(page.0 + PAGES_AHEAD);
                self.store.ensure_pages(last).await?;
                self.set_ensured(last);
                Ok(())
            }
            StepInterruption::NeedLocalPages => self.prepare_local_pages().await,
            StepInterruption::NeedLog(_) => Ok(()),
            StepInterruption::Failed(error) => Err(error),
        }
    }

    async fn fetch_for<'a>(&'a self, page: PageId, pins: &mut Vec<Pin<'a>>) -> Result<(), StorageError> {
        if pins.len() == MAX_PINS {
            pins.clear();
        }
        if pins.is_empty() {
            pins.push(self.fetch(page).await?);
            return Ok(());
        }
        match self.fetch_another(page).await {
            Ok(pin) => pins.push(pin),
            // The cache may be full because of the pins that this step and other waiting steps hold, so release this step's pins
            // and start over.
            Err(StorageError::CacheFull { .. }) => pins.clear(),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}
