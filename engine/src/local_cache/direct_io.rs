//! Asynchronous direct reads. Each session thread has an io_uring instance, which a task on that thread drives, so a read wakes no
//! other thread. Where io_uring is unavailable, as in many containers, reads run on blocking threads.

use std::cell::RefCell;
use std::fs::File;
use std::future::poll_fn;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::task::Poll;

use io_uring::{IoUring, opcode, types};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::sync::{mpsc, oneshot};

/// The alignment that direct I/O needs on any common device.
const ALIGNMENT: usize = 4096;
/// The maximum number of reads in flight on one ring.
const QUEUE_DEPTH: usize = 64;

thread_local! {
    static READER: RefCell<Option<mpsc::UnboundedSender<Request>>> = const { RefCell::new(None) };
}

/// Heap memory that is aligned for direct I/O.
pub(super) struct AlignedBuffer(Vec<u8>);

impl AlignedBuffer {
    pub(super) fn new(len: usize) -> AlignedBuffer {
        AlignedBuffer(vec![0; len + ALIGNMENT])
    }

    pub(super) fn bytes_mut(&mut self) -> &mut [u8] {
        let (start, len) = (self.0.as_ptr().align_offset(ALIGNMENT), self.0.len() - ALIGNMENT);
        &mut self.0[start..start + len]
    }
}

/// Makes reads and writes of the file bypass the kernel's page cache.
pub(super) fn enable(file: &File) -> io::Result<()> {
    // SAFETY: the descriptor is open, and the call takes no pointer.
    match unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETFL, libc::O_DIRECT) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

/// Reads exactly `len` bytes. The future may be dropped at any time, because the reading task owns the buffer.
pub(super) async fn read(file: &Arc<File>, offset: u64, len: usize) -> io::Result<AlignedBuffer> {
    let (reply, result) = oneshot::channel();
    let request = Request { file: Arc::clone(file), offset, buffer: AlignedBuffer::new(len), reply };
    READER.with_borrow_mut(|reader| {
        reader.take_if(|reader| reader.is_closed());
        // If the task has just ended, the request is dropped, which `result` reports.
        let _ = reader.get_or_insert_with(spawn_reader).send(request);
    });
    result.await.map_err(io::Error::other)?
}

fn spawn_reader() -> mpsc::UnboundedSender<Request> {
    let (sender, mut requests) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        if let Err(error) = Ring::serve(&mut requests).await {
            tracing::debug!(%error, "io_uring is unavailable; the local cache is read on blocking threads");
        }
        while let Some(request) = requests.recv().await {
            request.run_blocking();
        }
    });
    sender
}

/// Moves the task to the end of its thread's run queue. Unlike [`tokio::task::yield_now`], this does not poll for I/O.
async fn let_ready_tasks_run() {
    let mut has_yielded = false;
    poll_fn(move |context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

struct Request {
    file: Arc<File>,
    offset: u64,
    buffer: AlignedBuffer,
    /// A send fails only if the reader has been cancelled.
    reply: oneshot::Sender<io::Result<AlignedBuffer>>,
}

impl Request {
    fn run_blocking(mut self) {
        tokio::task::spawn_blocking(move || {
            let result = self.file.read_exact_at(self.buffer.bytes_mut(), self.offset);
            let _ = self.reply.send(result.map(|()| self.buffer));
        });
    }
}

struct Ring {
    ring: AsyncFd<IoUring>,
    /// The requests that the kernel is working on, by their user data.
    in_flight: [Option<Request>; QUEUE_DEPTH],
    /// The unused positions of `in_flight`.
    free: Vec<usize>,
}

impl Ring {
    /// Serves requests until the channel is closed and all of them have completed.
    async fn serve(requests: &mut mpsc::UnboundedReceiver<Request>) -> io::Result<()> {
        // With cooperative task running, a completion does not interrupt a busy thread. Kernels before 5.19 lack it.
        let cooperative = IoUring::builder().setup_coop_taskrun().build(QUEUE_DEPTH as u32);
        let ring: IoUring = cooperative.or_else(|_| IoUring::new(QUEUE_DEPTH as u32))?;
        // SAFETY: the ring owns its descriptor, and is never replaced while it is registered.
        let ring = unsafe { AsyncFd::register_with_interest(ring, Interest::READABLE) }?;
        let mut this =
            Ring { ring, in_flight: [const { None }; QUEUE_DEPTH], free: (0..QUEUE_DEPTH).collect() };
        let mut batch = Vec::new();
        loop {
            let room = this.free.len();
            tokio::select! {
                1.. = requests.recv_many(&mut batch, room) => {}
                ready = this.ring.readable(), if room < QUEUE_DEPTH => ready?.clear_ready(),
                else => return Ok(()),
            }
            if !batch.is_empty() {
                // The reads of all ready tasks share one system call, and one notification of the device.
                let_ready_tasks_run().await;
                let left = room - batch.len();
                batch.extend(std::iter::from_fn(|| requests.try_recv().ok()).take(left));
                this.submit(&mut batch)?;
            }
            this.complete();
        }
    }

    fn submit(&mut self, batch: &mut Vec<Request>) -> io::Result<()> {
        let ring = self.ring.get_mut();
        for (slot, request) in self.free.drain(self.free.len() - batch.len()..).zip(batch.drain(..)) {
            let Request { file, offset, buffer, .. } = self.in_flight[slot].insert(request);
            let bytes = buffer.bytes_mut();
            let read = opcode::Read::new(types::Fd(file.as_raw_fd()), bytes.as_mut_ptr(), bytes.len() as u32);
            let entry = read.offset(*offset).build().user_data(slot as u64);
            // SAFETY: `in_flight` keeps the file and the buffer until the read completes, and `drop` leaks the buffer otherwise.
            unsafe { ring.submission().push(&entry) }.map_err(io::Error::other)?;
        }
        while !ring.submission().is_empty() {
            ring.submit()?;
        }
        Ok(())
    }

    fn complete(&mut self) {
        for completion in self.ring.get_mut().completion() {
            let slot = completion.user_data() as usize;
            let Some(mut request) = self.in_flight[slot].take() else { continue };
            self.free.push(slot);
            if usize::try_from(completion.result()) == Ok(request.buffer.bytes_mut().len()) {
                let _ = request.reply.send(Ok(request.buffer));
            } else {
                // The read was short, failed, or was cancelled because its thread exited. A plain read tells which.
                request.run_blocking();
            }
        }
    }
}

impl Drop for Ring {
    fn drop(&mut self) {
        // The kernel may still write to these buffers.
        self.in_flight
            .iter_mut()
            .filter_map(Option::take)
            .for_each(|request| std::mem::forget(request.buffer));
    }
}
