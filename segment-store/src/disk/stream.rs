//! Long background reads (scrubbing, segment copies) on a separate thread and ring, so that they neither fill the foreground ring
//! nor take time from its thread. The thread runs tokio-uring and starts with the first read.
//!
//! Invariant: at most [`AT_ONCE`] reads are in flight, so that foreground I/O finds a short device queue.

use std::fs::File;
use std::io;
use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};
use tokio_uring::buf::{IoBuf, IoBufMut};

use super::{AlignedBuf, TransferResult};

/// The maximum number of background reads in flight.
const AT_ONCE: usize = 2;
/// The capacity of the queue of background reads.
const WAITING: usize = 64;

/// A background read request, with the channel for its result.
struct Read {
    file: Arc<File>,
    offset: u64,
    into: AlignedBuf,
    done: oneshot::Sender<TransferResult>,
}

/// The handle for sending reads to the background thread.
#[derive(Debug, Clone)]
pub(super) struct Stream {
    line: mpsc::Sender<Read>,
}

/// A buffer that tokio-uring may fill. Moving it does not move its memory.
struct Owned(AlignedBuf);

// SAFETY: the bytes are on the heap, keep their address until the buffer is dropped, and are always initialised.
unsafe impl IoBuf for Owned {
    fn stable_ptr(&self) -> *const u8 {
        self.0.as_ptr()
    }

    fn bytes_init(&self) -> usize {
        self.0.len()
    }

    fn bytes_total(&self) -> usize {
        self.0.len()
    }
}

// SAFETY: as above; all bytes are initialised already, so there is nothing to record.
unsafe impl IoBufMut for Owned {
    fn stable_mut_ptr(&mut self) -> *mut u8 {
        self.0.as_mut_ptr()
    }

    unsafe fn set_init(&mut self, _: usize) {}
}

impl Stream {
    /// Starts the thread. Fails if io_uring is unavailable.
    pub(super) fn start() -> io::Result<Stream> {
        let (line, reads) = mpsc::channel(WAITING);
        let (tell, started) = std::sync::mpsc::channel();
        std::thread::Builder::new().name("background-io".into()).spawn(move || {
            match tokio_uring::Runtime::new(&tokio_uring::builder()) {
                Ok(runtime) => {
                    // The send fails only if the node has stopped, and then the read queue is closed too.
                    let _ = tell.send(Ok(()));
                    runtime.block_on(serve(reads));
                }
                Err(error) => {
                    let _ = tell.send(Err(error));
                }
            }
        })?;
        started.recv().map_err(io::Error::other)??;
        Ok(Stream { line })
    }

    /// Fills the buffer on the background thread. Fails if that thread has exited.
    pub(super) async fn read(&self, file: Arc<File>, offset: u64, into: AlignedBuf) -> TransferResult {
        let gone = || io::Error::other("the thread for background reads has exited");
        let (done, waiting) = oneshot::channel();
        match self.line.send(Read { file, offset, into, done }).await {
            Ok(()) => waiting.await.unwrap_or_else(|_| (Err(gone()), AlignedBuf::zeroed(1))),
            Err(refused) => (Err(gone()), refused.0.into),
        }
    }
}

async fn serve(mut reads: mpsc::Receiver<Read>) {
    let slots = Arc::new(tokio::sync::Semaphore::new(AT_ONCE));
    while let Some(read) = reads.recv().await {
        let Ok(slot) = slots.clone().acquire_owned().await else {
            return;
        };
        tokio_uring::spawn(async move {
            let transfer = transfer(&read.file, read.offset, read.into).await;
            // Sending fails only if the caller has stopped waiting.
            let _ = read.done.send(transfer);
            drop(slot);
        });
    }
}

async fn transfer(file: &File, offset: u64, into: AlignedBuf) -> TransferResult {
    // tokio-uring closes the descriptor that it is given, so pass it a duplicate.
    match file.try_clone() {
        Ok(own) => {
            let own = tokio_uring::fs::File::from_std(own);
            let (result, Owned(buffer)) = own.read_exact_at(Owned(into), offset).await;
            let closed = own.close().await;
            (result.and(closed), buffer)
        }
        Err(error) => (Err(error), into),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;
    use crate::disk::ALIGN;

    #[test]
    fn many_reads_come_back_whole_and_a_short_one_is_an_error() {
        let dir = tempfile::tempdir().expect("folder");
        let path = dir.path().join("file");
        let bytes: Vec<u8> = (0..64 * ALIGN).map(|n| (n / ALIGN) as u8).collect();
        std::fs::write(&path, &bytes).expect("written");
        let file = Arc::new(File::open(&path).expect("opened"));
        let stream = match Stream::start() {
            Ok(stream) => stream,
            // io_uring is forbidden here. The thread backend's tests cover reads.
            Err(error) => return sextant_testkit::skip_unsupported(&error.to_string()),
        };
        crate::testing::block_on(async {
            let reads: Vec<_> = (0..63u64)
                .map(|n| {
                    let (stream, file) = (stream.clone(), file.clone());
                    let into = AlignedBuf::zeroed(2 * ALIGN);
                    tokio::task::spawn_local(async move { stream.read(file, n * ALIGN as u64, into).await })
                })
                .collect();
            for (n, read) in reads.into_iter().enumerate() {
                let (result, buffer) = read.await.expect("no panic");
                result.expect("read");
                let mut expected = vec![0; 2 * ALIGN];
                file.read_exact_at(&mut expected, (n * ALIGN) as u64).expect("read");
                assert_eq!(&buffer[..], &expected[..]);
            }
            let (result, _) = stream.read(file, 63 * ALIGN as u64, AlignedBuf::zeroed(2 * ALIGN)).await;
            assert_eq!(result.expect_err("behind the end").kind(), io::ErrorKind::UnexpectedEof);
        });
    }
}
