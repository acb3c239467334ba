//! Lets the storage nodes on one file system share the flushes of their logs. One thread writes the waiting log of all nodes, and then
//! flushes one of the files.
//!
//! POSIX does not promise that this makes the other files durable. On ext4 it does, if their writes were direct and changed no
//! extent: `fdatasync` then flushes the cache of the whole device. [`can_share`] admits only such files. XFS and Btrfs do not qualify,
//! because a reflink or a snapshot can turn any later write into a change of extents.
//!
//! The thread uses Linux AIO, because the default seccomp profiles of containers forbid io_uring.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, mpsc};

use rustix::fs::{AtFlags, OFlags, StatxFlags};
use sextant_node::file_space;
use tokio::sync::oneshot;

use super::aio::{AioContext, WRITES_MAX};
use super::{AlignedBuf, TransferResult, align_down};

/// The handle of the thread, which ends when the last clone is dropped.
#[derive(Debug, Clone)]
pub(crate) struct SharedFlusher(mpsc::Sender<Append>);

struct Append {
    file: Arc<File>,
    offset: u64,
    bytes: AlignedBuf,
    done: oneshot::Sender<TransferResult>,
}

/// Whether a flush of another file makes the writes to this one durable, once it has been flushed itself.
pub(super) fn can_share(file: &File) -> bool {
    let Ok(status) =
        rustix::fs::statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::SIZE | StatxFlags::DIOALIGN)
    else {
        return false;
    };
    // With `data=journal` or fscrypt, ext4 accepts O_DIRECT but buffers the writes. It then reports no alignment, as kernels before 6.1 do.
    status.stx_dio_offset_align != 0
        && rustix::fs::fcntl_getfl(file).is_ok_and(|flags| flags.contains(OFlags::DIRECT))
        && rustix::fs::fstatfs(file).is_ok_and(|system| system.f_type == libc::EXT4_SUPER_MAGIC)
        && file_space::is_written(file, 0..status.stx_size)
}

impl SharedFlusher {
    /// Starts the thread. All files that it gets must be on one file system.
    pub(crate) fn start() -> io::Result<SharedFlusher> {
        let (mut context, (sender, appends)) = (AioContext::new()?, mpsc::channel());
        let work = move || {
            while let Ok(first) = appends.recv() {
                run_round(&mut context, first, &appends, File::sync_data);
            }
        };
        std::thread::Builder::new().name("log-flush".to_owned()).spawn(work)?;
        Ok(SharedFlusher(sender))
    }

    /// Writes to a file that [`can_share`], and resolves when the bytes are durable.
    pub(super) async fn append(&self, file: Arc<File>, offset: u64, bytes: AlignedBuf) -> TransferResult {
        let (done, result) = oneshot::channel();
        // If the thread has ended, the failed send drops `done`.
        let _ = self.0.send(Append { file, offset, bytes, done });
        let has_ended =
            |_| (Err(io::Error::other("the thread that flushes the logs has ended")), AlignedBuf::zeroed(1));
        result.await.unwrap_or_else(has_ended)
    }
}

/// Writes `first` and all appends that arrive meanwhile, and flushes once. A node waits for its append, so it has at most one in a round.
fn run_round(
    context: &mut AioContext,
    first: Append,
    arriving: &mpsc::Receiver<Append>,
    flush: impl FnOnce(&File) -> io::Result<()>,
) {
    let (mut written, mut next) = (Vec::new(), Some(first));
    while let Some(first) = next {
        let appends: Vec<Append> =
            std::iter::once(first).chain(arriving.try_iter()).take(WRITES_MAX).collect();
        let lengths =
            context.write_all(appends.iter().map(|one| (one.file.as_raw_fd(), one.offset, &one.bytes[..])));
        for (append, length) in appends.into_iter().zip(lengths) {
            match length.and_then(|length| write_rest(&append, length)) {
                Ok(()) => written.push(append),
                Err(error) => append.finish(Err(error)),
            }
        }
        next = arriving.try_recv().ok();
    }
    let Some(flushed) = written.first().map(|append| flush(&append.file)) else { return };
    for append in written {
        append.finish(
            flushed.as_ref().copied().map_err(|error| io::Error::new(error.kind(), error.to_string())),
        );
    }
}

/// Completes a write of which the kernel has taken `length` bytes. Direct I/O must resume at a block boundary.
fn write_rest(append: &Append, length: usize) -> io::Result<()> {
    let start = align_down(length as u64);
    append.file.write_all_at(&append.bytes[start as usize..], append.offset + start)
}

impl Append {
    fn finish(self, result: io::Result<()>) {
        // Sending fails only if the node has stopped.
        let _ = self.done.send((result, self.bytes));
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use sextant_testkit::faults::SmallDisk;

    use super::super::files::{create_zeroed, release, reserve};
    use super::*;

    /// Runs one round that fills the second block of each file with its number, and returns which appends have succeeded.
    fn round(files: &[Arc<File>], flush: impl FnOnce(&File) -> io::Result<()>) -> Option<Vec<bool>> {
        let skip = |error: &io::Error| sextant_testkit::skip_unsupported(&error.to_string());
        let (mut context, (sender, arriving)) = (AioContext::new().inspect_err(skip).ok()?, mpsc::channel());
        let send = |(number, file): (u8, &Arc<File>)| {
            let (mut bytes, (done, result)) = (AlignedBuf::zeroed(4096), oneshot::channel());
            bytes.fill(number);
            sender.send(Append { file: file.clone(), offset: 4096, bytes, done }).ok().map(|()| result)
        };
        let results: Vec<_> = (1..).zip(files).filter_map(send).collect();
        run_round(&mut context, arriving.recv().expect("sent"), &arriving, flush);
        Some(results.into_iter().map(|mut result| result.try_recv().expect("finished").0.is_ok()).collect())
    }

    #[test]
    fn one_flush_follows_all_writes_and_only_its_failure_is_shared() {
        let dir = tempfile::tempdir().expect("a folder");
        let paths: Vec<_> = (0..WRITES_MAX + 2).map(|n| dir.path().join(format!("log-{n}"))).collect();
        let mut files: Vec<_> =
            paths.iter().map(|path| Arc::new(create_zeroed(path, 8192, None).expect("made"))).collect();
        let was_complete = Cell::new(false);
        let flush = |_: &File| {
            let has_number = |(number, path)| std::fs::read(path).expect("read")[4096..] == [number; 4096];
            was_complete.set((1..).zip(&paths).all(has_number));
            Ok(())
        };
        let Some(results) = round(&files, flush) else { return };
        assert!(was_complete.get() && results == vec![true; paths.len()]);
        files[1] = Arc::new(File::open(&paths[1]).expect("opened for reading"));
        assert_eq!(round(&files[..3], |_| Ok(())), Some(vec![true, false, true]));
        assert_eq!(round(&files[2..4], |_| Err(io::Error::other("broken"))), Some(vec![false; 2]));
    }

    #[test]
    fn only_a_fully_written_direct_file_on_ext4_shares_flushes() {
        SmallDisk::on_each_file_system(32 << 20, |disk| {
            let path = disk.path().join("log");
            let file = create_zeroed(&path, 4 << 20, None).expect("made");
            let is_ext4 = rustix::fs::fstatfs(&file).expect("known").f_type == libc::EXT4_SUPER_MAGIC;
            let status =
                rustix::fs::statx(&file, "", AtFlags::EMPTY_PATH, StatxFlags::DIOALIGN).expect("known");
            assert_eq!(can_share(&file), is_ext4 && status.stx_mask & StatxFlags::DIOALIGN.bits() != 0);
            assert!(!can_share(&File::open(&path).expect("opened")), "its writes are buffered");
            release(&file, 1 << 20, 1 << 20).expect("released");
            assert!(!can_share(&file), "it has a hole");
            reserve(&file, 1 << 20, 1 << 20).expect("reserved");
            assert!(!can_share(&file), "a write would convert an extent");
        });
    }
}
