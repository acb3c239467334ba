//! The disk abstraction: the files of one data folder, opened by name and addressed by a [`FileId`].
//!
//! Fault model. A successful write is volatile until a later flush has succeeded. A crash may keep any part of the unflushed data,
//! torn at 512-byte boundaries. A **failed** write or flush leaves the disk in an unknown state, so it is never retried and the
//! node stops. Reads may fail or return wrong bytes, and the layers above verify everything with checksums.
//!
//! | backend | when |
//! | --- | --- |
//! | [`uring`] | whenever the kernel allows: the node's thread submits, and epoll wakes it for completions |
//! | [`threads`] | if `io_uring_setup` is forbidden: the same calls on tokio's blocking threads |
//! | [`stream`] | background reads, on a separate ring if the kernel allows |
//! | [`shared_flush`] | log writes of either backend, if all zones are on one file system |
//! | [`encrypted`] | wraps either backend in an encrypted folder |
//!
//! The simulator supplies its own backend.

mod aio;
mod aligned;
mod encrypted;
mod files;
#[cfg(test)]
pub(crate) mod memory;
mod pace;
mod probe;
mod registered;
mod ring;
mod shared_flush;
mod slab;
mod stream;
mod threads;
mod uring;

use std::future::Future;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;

pub use aligned::{ALIGN, AlignedBuf, align_down, align_up};
pub use encrypted::EncryptedDisk;
pub use pace::{ZeroFillLimit, ZeroFillPacer};
pub use probe::choose_flush;
pub(crate) use shared_flush::SharedFlusher;
pub(crate) use slab::SLAB_BYTES;
pub use slab::SlabAllocator;
pub use threads::ThreadDisk;
pub use uring::UringDisk;

/// A boxed future that stays on the node's thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Polls all futures concurrently and returns their results in order.
pub(crate) async fn join_all<T>(futures: Vec<LocalFuture<'_, T>>) -> Vec<T> {
    enum Slot<'a, T> {
        Running(LocalFuture<'a, T>),
        Done(T),
    }
    let mut slots: Vec<Slot<'_, T>> = futures.into_iter().map(Slot::Running).collect();
    std::future::poll_fn(|context| {
        let mut waiting = false;
        for slot in &mut slots {
            if let Slot::Running(future) = slot {
                match future.as_mut().poll(context) {
                    Poll::Ready(value) => *slot = Slot::Done(value),
                    Poll::Pending => waiting = true,
                }
            }
        }
        if waiting { Poll::Pending } else { Poll::Ready(()) }
    })
    .await;
    let done = |slot| match slot {
        Slot::Done(value) => Some(value),
        Slot::Running(_) => None,
    };
    slots.into_iter().filter_map(done).collect()
}

/// The handle of an open file. IDs are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileId(pub u32);

/// How a write is made durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlushMethod {
    /// The write itself is durable (RWF_DSYNC).
    DsyncWrite,
    /// The write is followed by a linked fdatasync.
    LinkedFdatasync,
}

impl FlushMethod {
    /// Returns the name used in logs and metrics.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            FlushMethod::DsyncWrite => "dsync",
            FlushMethod::LinkedFdatasync => "write_fdatasync",
        }
    }
}

/// Whether the error means that the disk is full or a quota is exceeded.
pub(crate) fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// The result of a read or write, together with its buffer.
pub type TransferResult = (io::Result<()>, AlignedBuf);

/// File I/O for one data folder. Offsets and lengths of transfers are multiples of [`ALIGN`]. A transfer either completes fully or
/// fails.
pub trait Disk {
    /// Returns the backend's name for logs and metrics.
    fn name(&self) -> &'static str;

    /// Whether data is encrypted before it reaches the device.
    fn is_encrypted(&self) -> bool {
        false
    }

    /// Returns the names of all files in the folder.
    fn list(&self) -> io::Result<Vec<String>>;

    /// Opens an existing file for reading and writing.
    fn open(&self, name: &str) -> io::Result<FileId>;

    /// Returns a file's length in bytes.
    fn len(&self, file: FileId) -> io::Result<u64>;

    /// Closes a file. Operations in flight on it still complete.
    fn close(&self, file: FileId);

    /// Durably creates a file of `len` zero bytes. The zeros are really written, so that later writes neither extend the file nor
    /// convert extents. A crash leaves either the whole file or no file of that name. Without enough space, fails with
    /// [`io::ErrorKind::StorageFull`] or [`io::ErrorKind::QuotaExceeded`] and leaves nothing behind.
    fn create<'a>(&'a self, name: &'a str, len: u64) -> LocalFuture<'a, io::Result<FileId>>;

    /// Like [`Disk::create`], for a file that is not needed yet: zero-fills it no faster than the
    /// [`ZeroFillLimit`] allows. Backends may ignore that limit.
    fn create_in_step<'a>(
        &'a self,
        name: &'a str,
        len: u64,
        _pace: Arc<ZeroFillLimit>,
    ) -> LocalFuture<'a, io::Result<FileId>> {
        self.create(name, len)
    }

    /// Makes a file longer; the new bytes read as zeros.
    fn extend<'a>(&'a self, file: FileId, len: u64) -> LocalFuture<'a, io::Result<()>>;

    /// Returns the space of a range of the file to the file system, if it supports that. The range must not be written until it is
    /// reserved again.
    fn release(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>>;

    /// Allocates space for a range that was released. Fails like [`Disk::create`] if there is not enough.
    fn reserve(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>>;

    /// Renames a file durably. Its contents become undefined, so the caller must write them before reading.
    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> LocalFuture<'a, io::Result<()>>;

    /// Deletes a file durably.
    fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, io::Result<()>>;

    /// Replaces a whole file atomically and durably: writes a temporary file, flushes it and renames it.
    fn replace<'a>(&'a self, name: &'a str, bytes: Vec<u8>) -> LocalFuture<'a, io::Result<()>>;

    /// Reads a whole file that [`Disk::replace`] wrote; `None` when there is none.
    fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>>;

    /// Writes the buffer and makes it durable.
    fn append(
        &self,
        file: FileId,
        offset: u64,
        bytes: AlignedBuf,
        flush: FlushMethod,
    ) -> LocalFuture<'_, TransferResult>;

    /// Writes the buffer. It is durable only after a later [`Disk::sync`].
    fn write(&self, file: FileId, offset: u64, bytes: AlignedBuf) -> LocalFuture<'_, TransferResult>;

    /// Fills the buffer from the file.
    fn read(&self, file: FileId, offset: u64, into: AlignedBuf) -> LocalFuture<'_, TransferResult>;

    /// Like [`Disk::read`], for long low-priority scans. It does not delay reads and writes for clients.
    fn read_background(
        &self,
        file: FileId,
        offset: u64,
        into: AlignedBuf,
    ) -> LocalFuture<'_, TransferResult> {
        self.read(file, offset, into)
    }

    /// Submits queued operations and processes available completions without blocking, waking their waiters. Returns true if there
    /// were completions.
    fn reap(&self) -> bool {
        false
    }

    /// Makes earlier writes to the file durable.
    fn sync(&self, file: FileId) -> LocalFuture<'_, io::Result<()>>;
}

/// Opens the folder `dir` with the best available backend. Must be called inside the node's runtime.
pub fn open(dir: &Path) -> io::Result<Rc<dyn Disk>> {
    open_sharing(dir, None)
}

/// Like [`open`], with the thread that flushes the logs of all nodes on the folder's file system.
pub(crate) fn open_sharing(dir: &Path, flusher: Option<&SharedFlusher>) -> io::Result<Rc<dyn Disk>> {
    match UringDisk::with_files(ThreadDisk::open_sharing(dir, flusher)?) {
        Ok(disk) => Ok(disk),
        Err(error) => {
            tracing::warn!(
                %error,
                "io_uring is not available here; disk I/O goes through a pool of threads and will be slower"
            );
            Ok(Rc::new(ThreadDisk::open_sharing(dir, flusher)?))
        }
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FlushMethod`")]
pub use self::FlushMethod as Flush;
#[deprecated(since = "0.3.0", note = "renamed to `SlabAllocator`")]
pub use self::SlabAllocator as Slabs;
#[deprecated(since = "0.3.0", note = "renamed to `TransferResult`")]
pub use self::TransferResult as Transfer;
#[deprecated(since = "0.3.0", note = "renamed to `ZeroFillLimit`")]
pub use self::ZeroFillLimit as Pace;
#[deprecated(since = "0.3.0", note = "renamed to `ZeroFillPacer`")]
pub use self::ZeroFillPacer as Pacer;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reached_quota_is_a_full_device_and_a_broken_one_is_not() {
        let is_full = |code| is_out_of_space(&io::Error::from_raw_os_error(code));
        assert_eq!([libc::ENOSPC, libc::EDQUOT, libc::EIO].map(is_full), [true, true, false]);
    }
}
