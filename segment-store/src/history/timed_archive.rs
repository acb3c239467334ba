//! Counts requests, and measures how long the archive has left them unanswered. That tells a hung archive
//! from an archive thread that is busy with a long merge.

use std::ops::Range;
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use prometheus::IntCounter;
use sextant_history::archive::{Archive, ArchiveError, ArchiveFuture, Listing, Upload};
use sextant_redo::{ClusterId, VolumeId};

#[derive(Debug, Default)]
struct Waiting {
    requests: usize,
    /// Since when none of them has ended.
    since: Option<Instant>,
    started: u64,
    /// The metrics of all requests, and of the bytes that they upload.
    metrics: Option<(IntCounter, IntCounter)>,
}

/// The archive thread's open requests, which the node's thread can see even while that thread is blocked.
#[derive(Debug, Clone, Default)]
pub(super) struct RequestTimer(Arc<Mutex<Waiting>>);

struct OpenRequest(RequestTimer);

impl Drop for OpenRequest {
    fn drop(&mut self) {
        let mut waiting = self.0.waiting();
        waiting.requests -= 1;
        waiting.since = (waiting.requests > 0).then(Instant::now);
    }
}

impl RequestTimer {
    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn export_to(&self, requests: IntCounter, uploaded_bytes: IntCounter) {
        self.waiting().metrics = Some((requests, uploaded_bytes));
    }

    /// Returns the number of requests so far.
    pub(super) fn started(&self) -> u64 {
        self.waiting().started
    }

    fn count_upload(&self, bytes: &Bytes) {
        self.waiting().metrics.iter().for_each(|(_, uploaded)| uploaded.inc_by(bytes.len() as u64));
    }

    pub(super) fn unanswered_for(&self) -> Option<Duration> {
        self.waiting().since.map(|since| since.elapsed())
    }

    fn time<'a, T: 'a>(&self, request: ArchiveFuture<'a, T>) -> ArchiveFuture<'a, T> {
        let (open, mut waiting) = (OpenRequest(self.clone()), self.waiting());
        waiting.requests += 1;
        waiting.started += 1;
        waiting.metrics.iter().for_each(|(requests, _)| requests.inc());
        waiting.since.get_or_insert_with(Instant::now);
        Box::pin(async move {
            let _open = open;
            request.await
        })
    }

    pub(super) fn wrap(&self, archive: Rc<dyn Archive>) -> Rc<dyn Archive> {
        Rc::new(Timed { inner: archive, timer: self.clone() })
    }
}

struct Timed<T> {
    inner: T,
    timer: RequestTimer,
}

impl Archive for Timed<Rc<dyn Archive>> {
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> ArchiveFuture<'a, ()> {
        self.timer.count_upload(&bytes);
        self.timer.time(self.inner.create(object, bytes))
    }

    fn upload<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, Box<dyn Upload + 'a>> {
        Box::pin(async move {
            let inner = self.timer.time(self.inner.upload(object)).await?;
            let timed: Box<dyn Upload + 'a> = Box::new(Timed { inner, timer: self.timer.clone() });
            Ok::<_, ArchiveError>(timed)
        })
    }

    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> ArchiveFuture<'a, Bytes> {
        self.timer.time(self.inner.read(object, range))
    }

    fn whole<'a>(&'a self, object: &'a str, bytes: u64) -> ArchiveFuture<'a, Bytes> {
        self.timer.time(self.inner.whole(object, bytes))
    }

    fn list<'a>(&'a self, folder: &'a str) -> ArchiveFuture<'a, Listing> {
        self.timer.time(self.inner.list(folder))
    }

    fn delete<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, ()> {
        self.timer.time(self.inner.delete(object))
    }

    fn discard_uploads<'a>(&'a self, folder: &'a str, before: u64) -> ArchiveFuture<'a, usize> {
        self.timer.time(self.inner.discard_uploads(folder, before))
    }

    fn remove_empty_folder(&self, folder: &str) {
        self.inner.remove_empty_folder(folder);
    }

    fn keeps_deleted_objects(&self) -> bool {
        self.inner.keeps_deleted_objects()
    }

    fn protect(&self, volume: (ClusterId, VolumeId)) -> ArchiveFuture<'_, ()> {
        self.timer.time(self.inner.protect(volume))
    }
}

impl Upload for Timed<Box<dyn Upload + '_>> {
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()> {
        self.timer.count_upload(&bytes);
        self.timer.time(self.inner.part(bytes))
    }

    fn finish(&mut self) -> ArchiveFuture<'_, ()> {
        self.timer.time(self.inner.finish())
    }

    fn abandon(&mut self) -> ArchiveFuture<'_, ()> {
        self.timer.time(self.inner.abandon())
    }
}

#[cfg(test)]
mod tests {
    use sextant_history::archive::MemoryArchive;

    use super::*;
    use crate::testing::block_on;

    #[test]
    fn a_request_counts_until_it_is_answered_or_given_up() {
        let timer = RequestTimer::default();
        let archive = timer.wrap(Rc::new(MemoryArchive::new()));
        let hung = archive.list("");
        block_on(archive.list("")).expect("listed");
        assert!(timer.unanswered_for().is_some());
        drop(hung);
        assert_eq!(timer.unanswered_for(), None);
    }
}
