//! The io_uring disk backend, which performs I/O from the node's thread without handing it to another thread.
//!
//! Submitting takes one system call. Completions make the ring's descriptor readable, which wakes the runtime's epoll as a socket
//! does, and are then read from shared memory. Rare file operations that io_uring would hand to kernel threads anyway (create,
//! rename, delete) go through [`ThreadDisk`].

use std::cell::OnceCell;
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

use io_uring::{opcode, squeue, types};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::ring::{Entries, IoTarget, RETRY, Ring, SubmitTiming};
use super::stream::Stream;
use super::threads::ThreadDisk;
use super::{AlignedBuf, Disk, FileId, FlushMethod, LocalFuture, TransferResult, ZeroFillLimit, align_down};
use crate::metrics::METRICS;

/// The ring's descriptor for epoll, with the ring itself so that it stays open.
struct RingFd {
    ring: Rc<Ring>,
    fd: RawFd,
}

impl AsRawFd for RingFd {
    fn as_raw_fd(&self) -> RawFd {
        self.fd
    }
}

/// A disk that reads and writes through io_uring.
pub struct UringDisk {
    files: ThreadDisk,
    ring: Rc<Ring>,
    driver: tokio::task::JoinHandle<()>,
    /// The background read thread, started on first use. `None` if it failed to start.
    stream: OnceCell<Option<Stream>>,
}

impl UringDisk {
    /// Opens the data folder `dir`. Must run inside a tokio `LocalSet`, because it spawns a local task to process completions.
    pub fn open(dir: &Path) -> io::Result<Rc<UringDisk>> {
        UringDisk::with_files(ThreadDisk::open(dir)?)
    }

    pub(super) fn with_files(files: ThreadDisk) -> io::Result<Rc<UringDisk>> {
        let ring = Rc::new(Ring::new()?);
        let fd = ring.fd();
        let watched = RingFd { ring: ring.clone(), fd };
        // SAFETY: `watched` holds the ring, so the ring's descriptor stays open for as long as `watched`
        // lives.
        let ready = unsafe { AsyncFd::register_with_interest(watched, Interest::READABLE) }?;
        let driver = tokio::task::spawn_local(drive(ready));
        Ok(Rc::new(UringDisk { files, ring, driver, stream: OnceCell::new() }))
    }

    /// Transfers the whole buffer, in as many operations as needed. `entries` builds the operation for a given file offset.
    fn transfer<'a>(
        &'a self,
        file: FileId,
        offset: u64,
        mut buffer: AlignedBuf,
        when: SubmitTiming,
        entries: impl Fn(&IoTarget, u64) -> Entries + 'a,
    ) -> LocalFuture<'a, TransferResult> {
        Box::pin(async move {
            let (len, mut done) = (buffer.len(), 0);
            loop {
                let opened = match self.files.files().get(file) {
                    Ok(opened) => opened,
                    Err(error) => return (Err(error), buffer),
                };
                let entries = |subject: &IoTarget| entries(subject, offset + done as u64);
                let moving = match self.ring.submit((file, opened), (Some(buffer), done), when, entries) {
                    Ok(moving) => moving,
                    Err(error) => return (Err(error), AlignedBuf::zeroed(1)),
                };
                let Ok((result, Some(back))) = moving.await else {
                    return (Err(ring_is_gone()), AlignedBuf::zeroed(1));
                };
                buffer = back;
                let moved = match result {
                    Ok(moved) => moved,
                    Err(error) => return (Err(error), buffer),
                };
                if done + moved == len {
                    return (Ok(()), buffer);
                }
                // After a short transfer, direct I/O must resume at a block boundary.
                let blocks = align_down(moved as u64) as usize;
                if blocks == 0 {
                    return (Err(short(done + moved, len)), buffer);
                }
                done += blocks;
            }
        })
    }
}

/// Processes completions and submits queued entries until the ring fails.
async fn drive(ready: AsyncFd<RingFd>) {
    let ring = &ready.get_ref().ring;
    loop {
        tokio::select! {
            guard = ready.readable() => match guard {
                // Clear readiness first, so that a completion that arrives during processing wakes this task again.
                Ok(mut guard) => guard.clear_ready(),
                Err(_) => return,
            },
            () = ring.queued.notified() => {}
        }
        ring.complete();
        match ring.enter_for_queued() {
            Ok(true) => {}
            Ok(false) => {
                // Schedule a retry, because with nothing in flight no completion would wake this task.
                tokio::time::sleep(RETRY).await;
                ring.queued.notify_one();
            }
            Err(error) => {
                tracing::error!(%error, "io_uring submission failed; pending disk operations are aborted");
                ring.abandon();
                return;
            }
        }
    }
}

impl Drop for UringDisk {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

fn write(to: &IoTarget, offset: u64, flags: i32) -> squeue::Entry {
    match to.slab {
        Some(slab) => {
            let write = opcode::WriteFixed::new(to.fd, to.memory, to.len, slab);
            write.offset(offset).rw_flags(flags).build()
        }
        None => opcode::Write::new(to.fd, to.memory, to.len).offset(offset).rw_flags(flags).build(),
    }
}

fn short(moved: usize, len: usize) -> io::Error {
    let what = format!("short read or write: {moved} of {len} bytes transferred");
    io::Error::new(io::ErrorKind::UnexpectedEof, what)
}

fn ring_is_gone() -> io::Error {
    io::Error::other("io_uring has shut down")
}

impl Disk for UringDisk {
    fn name(&self) -> &'static str {
        "io_uring"
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.files.list()
    }

    fn open(&self, name: &str) -> io::Result<FileId> {
        Disk::open(&self.files, name)
    }

    fn len(&self, file: FileId) -> io::Result<u64> {
        self.files.len(file)
    }

    fn close(&self, file: FileId) {
        self.ring.forget_file(file);
        self.files.close(file);
    }

    fn create<'a>(&'a self, name: &'a str, len: u64) -> LocalFuture<'a, io::Result<FileId>> {
        self.files.create(name, len)
    }

    fn create_in_step<'a>(
        &'a self,
        name: &'a str,
        len: u64,
        pace: Arc<ZeroFillLimit>,
    ) -> LocalFuture<'a, io::Result<FileId>> {
        self.files.create_in_step(name, len, pace)
    }

    fn extend<'a>(&'a self, file: FileId, len: u64) -> LocalFuture<'a, io::Result<()>> {
        self.files.extend(file, len)
    }

    fn release(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.files.release(file, offset, len)
    }

    fn reserve(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.files.reserve(file, offset, len)
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> LocalFuture<'a, io::Result<()>> {
        self.files.rename(from, to)
    }

    fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, io::Result<()>> {
        self.files.delete(name)
    }

    fn replace<'a>(&'a self, name: &'a str, bytes: Vec<u8>) -> LocalFuture<'a, io::Result<()>> {
        self.files.replace(name, bytes)
    }

    fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.files.load(name)
    }

    fn append(
        &self,
        file: FileId,
        offset: u64,
        bytes: AlignedBuf,
        flush: FlushMethod,
    ) -> LocalFuture<'_, TransferResult> {
        if let Some((flusher, file)) = self.files.flusher_for(file) {
            return Box::pin(flusher.append(file, offset, bytes));
        }
        self.transfer(file, offset, bytes, SubmitTiming::Now, move |to, offset| match flush {
            FlushMethod::DsyncWrite => (write(to, offset, libc::RWF_DSYNC), None),
            FlushMethod::LinkedFdatasync => {
                let sync = opcode::Fsync::new(to.fd).flags(types::FsyncFlags::DATASYNC).build();
                (write(to, offset, 0).flags(squeue::Flags::IO_LINK), Some(sync))
            }
        })
    }

    fn write(&self, file: FileId, offset: u64, bytes: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        self.transfer(file, offset, bytes, SubmitTiming::EndOfTurn, move |to, offset| {
            (write(to, offset, 0), None)
        })
    }

    fn read(&self, file: FileId, offset: u64, into: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        self.transfer(file, offset, into, SubmitTiming::EndOfTurn, move |from, offset| {
            (opcode::Read::new(from.fd, from.memory, from.len).offset(offset).build(), None)
        })
    }

    fn read_background(
        &self,
        file: FileId,
        offset: u64,
        into: AlignedBuf,
    ) -> LocalFuture<'_, TransferResult> {
        let stream = self.stream.get_or_init(|| {
            let started = Stream::start().inspect_err(|error| {
                METRICS.error("background_ring");
                tracing::warn!(%error, "cannot create an io_uring for background reads; using a thread pool instead");
            });
            started.ok()
        });
        match (stream, self.files.files().get(file)) {
            (Some(stream), Ok(file)) => Box::pin(stream.read(file, offset, into)),
            _ => self.files.read(file, offset, into),
        }
    }

    fn reap(&self) -> bool {
        // Ignore the error: the task that runs `drive` gets the same error and reports it.
        let _ = self.ring.enter_for_queued();
        self.ring.complete()
    }

    fn sync(&self, file: FileId) -> LocalFuture<'_, io::Result<()>> {
        Box::pin(async move {
            let opened = self.files.files().get(file)?;
            let sync =
                |of: &IoTarget| (opcode::Fsync::new(of.fd).flags(types::FsyncFlags::DATASYNC).build(), None);
            let syncing = self.ring.submit((file, opened), (None, 0), SubmitTiming::Now, sync)?;
            syncing.await.map_err(|_| ring_is_gone())?.0.map(drop)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::testing::block_on;

    /// Creates a disk with one file of `bytes` bytes. Returns `None` if io_uring is forbidden.
    async fn disk(dir: &Path, bytes: u64) -> Option<(Rc<UringDisk>, FileId)> {
        let disk = match UringDisk::open(dir) {
            Ok(disk) => disk,
            Err(error) => {
                sextant_testkit::skip_unsupported(&error.to_string());
                return None;
            }
        };
        let file = disk.create("file", bytes).await.expect("made");
        Some((disk, file))
    }

    #[test]
    fn a_transfer_longer_than_one_operation_moves_every_byte_once() {
        let dir = tempfile::tempdir().expect("folder");
        block_on(async {
            let len = (1 << 20) + 3 * crate::disk::ALIGN;
            let Some((disk, file)) = disk(dir.path(), 2 << 20).await else { return };
            let mut bytes = AlignedBuf::zeroed(len);
            bytes.chunks_mut(8).enumerate().for_each(|(n, part)| part.copy_from_slice(&n.to_le_bytes()));
            let expected = bytes.to_vec();
            for flush in [FlushMethod::DsyncWrite, FlushMethod::LinkedFdatasync] {
                let (written, back) = disk.append(file, 4096, bytes, flush).await;
                written.expect("written");
                bytes = back;
                let (read, back) = disk.read(file, 4096, AlignedBuf::zeroed(len)).await;
                read.expect("read");
                assert!(back[..] == expected[..], "{flush:?}");
            }
            let (read, _) = disk.read(file, 1 << 20, AlignedBuf::zeroed(2 << 20)).await;
            assert_eq!(read.expect_err("behind the end").kind(), io::ErrorKind::UnexpectedEof);
        });
    }

    #[test]
    fn an_operation_that_the_kernel_does_not_take_now_is_taken_soon() {
        let dir = tempfile::tempdir().expect("folder");
        block_on(async {
            let Some((disk, file)) = disk(dir.path(), 1 << 20).await else { return };
            for error in [libc::EAGAIN, libc::EBUSY, libc::EINTR] {
                disk.ring.refusals.set((3, error));
                let append = disk.append(file, 0, AlignedBuf::zeroed(4096), FlushMethod::DsyncWrite);
                let (written, _) =
                    tokio::time::timeout(Duration::from_secs(10), append).await.expect("nothing else rings");
                written.expect("written");
            }
        });
    }
}
