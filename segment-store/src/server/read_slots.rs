//! Limits the reads in progress, so that no volume can occupy the device's whole queue.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_redo::VolumeId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// Slots for concurrent reads. One volume can take two thirds of them, and its other reads wait in a queue of
/// its own.
pub(super) struct ReadSlots {
    all: Semaphore,
    per_volume: usize,
    volumes: RefCell<BTreeMap<VolumeId, Arc<Semaphore>>>,
}

impl ReadSlots {
    pub(super) fn new(per_volume: usize) -> ReadSlots {
        ReadSlots { all: Semaphore::new(per_volume * 3 / 2), per_volume, volumes: RefCell::default() }
    }

    fn of_volume(&self, volume: VolumeId) -> Arc<Semaphore> {
        let mut volumes = self.volumes.borrow_mut();
        if !volumes.contains_key(&volume) {
            volumes.retain(|_, slots| Arc::strong_count(slots) > 1);
        }
        volumes.entry(volume).or_insert_with(|| Arc::new(Semaphore::new(self.per_volume))).clone()
    }

    /// Waits for a slot, which is taken until the result is dropped.
    pub(super) async fn acquire(
        &self,
        volume: VolumeId,
    ) -> Option<(OwnedSemaphorePermit, SemaphorePermit<'_>)> {
        let own = self.of_volume(volume).acquire_owned().await.ok()?;
        Some((own, self.all.acquire().await.ok()?))
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn a_read_does_not_wait_for_the_backlog_of_another_volume() {
        let (slots, mut context) = (ReadSlots::new(2), Context::from_waker(Waker::noop()));
        let mut flood: Vec<_> = (0..9).map(|_| Box::pin(slots.acquire(VolumeId(1)))).collect();
        let begun: Vec<_> = flood.iter_mut().map(|read| read.as_mut().poll(&mut context)).collect();
        assert_eq!(begun.iter().filter(|read| read.is_ready()).count(), 2);
        assert!(pin!(slots.acquire(VolumeId(2))).poll(&mut context).is_ready());
        drop(begun);
        assert!(flood[2].as_mut().poll(&mut context).is_ready());
    }
}
