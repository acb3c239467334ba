//! One io_uring and the operations in flight on it.
//!
//! Invariants: a buffer in flight is owned by the ring's table, not by the waiting future, so dropping the future early cannot
//! free memory that the kernel still writes to. The table outlives the ring's last completion, which [`Ring::drop`] waits for.

use std::cell::{Cell, RefCell};
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::sync::Arc;
use std::time::Duration;

use io_uring::{IoUring, Probe, opcode, squeue, types};
use tokio::sync::{Notify, oneshot};

use super::registered::Registered;
use super::{AlignedBuf, FileId};

/// The size of the submission queue. The completion queue is twice as large.
const ENTRIES: u32 = 256;
/// The maximum bytes per operation. Linux transfers at most 0x7ffff000. It is small in tests, to exercise split transfers.
const OPERATION_BYTES_MAX: usize = if cfg!(test) { 256 << 10 } else { 1 << 30 };
/// The delay before resubmitting entries that the kernel had no memory for.
pub(super) const RETRY: Duration = Duration::from_millis(1);
/// The maximum number of submission attempts while the thread is blocked waiting for the ring.
const TRIES_MAX: u32 = 2000;
/// The io_uring opcodes that this backend needs. Linux 5.1 to 5.5 lack the first two.
const OPERATIONS: [u8; 4] =
    [opcode::Read::CODE, opcode::Write::CODE, opcode::WriteFixed::CODE, opcode::Fsync::CODE];

/// The number of bytes transferred or the error, and the operation's buffer if it had one.
pub(super) type Finished = (io::Result<usize>, Option<AlignedBuf>);

/// When an operation is submitted to the kernel.
#[derive(Debug, Clone, Copy)]
pub(super) enum SubmitTiming {
    /// Submit immediately, because a commit waits for the operation.
    Now,
    /// Submit together with the other operations of this event loop iteration, so that the device is notified
    /// only once for all of them.
    EndOfTurn,
}

/// The file and memory that an operation works on.
pub(super) struct IoTarget {
    /// The file descriptor, or the registered file's index if [`IoTarget::flags`] has `FIXED_FILE`.
    pub(super) fd: types::Fd,
    flags: squeue::Flags,
    pub(super) memory: *mut u8,
    pub(super) len: u32,
    /// The registered buffer index of the slab that contains the memory.
    pub(super) slab: Option<u16>,
}

/// One submission queue entry, or two linked entries that run in order.
pub(super) type Entries = (squeue::Entry, Option<squeue::Entry>);

/// One operation in flight.
struct InFlight {
    /// Keeps the file open, as `buffer` keeps the memory alive, until the kernel is done.
    _file: Arc<std::fs::File>,
    buffer: Option<AlignedBuf>,
    /// Completions still to come: two for a write with a linked flush.
    parts: u8,
    moved: usize,
    /// Whether the transfer was short. The kernel then cancels a linked flush, and the caller resubmits the rest.
    is_short: bool,
    failed: Option<io::Error>,
    done: oneshot::Sender<Finished>,
}

#[derive(Default)]
struct Table {
    slots: Vec<Option<InFlight>>,
    free: Vec<usize>,
}

/// An io_uring with its registered resources and its operations in flight.
pub(super) struct Ring {
    ring: RefCell<IoUring>,
    registered: Registered,
    table: RefCell<Table>,
    in_flight: Cell<usize>,
    /// Notified when entries are queued but not yet submitted to the kernel.
    pub(super) queued: Notify,
    /// Fault injection: how many more submissions fail, and with which errno.
    #[cfg(test)]
    pub(super) refusals: Cell<(u32, i32)>,
}

impl Ring {
    /// Creates a ring. Fails if io_uring is unavailable or lacks a required operation.
    pub(super) fn new() -> io::Result<Ring> {
        // Use cooperative task running, so that completions do not interrupt the thread, and single-issuer mode. Older kernels
        // support neither and get a plain ring.
        let tuned = IoUring::builder().setup_coop_taskrun().setup_single_issuer().build(ENTRIES);
        let ring = tuned.or_else(|_| IoUring::new(ENTRIES))?;
        let mut probe = Probe::new();
        // A kernel that is too old for `IORING_REGISTER_PROBE` also lacks the required opcodes.
        let probed = ring.submitter().register_probe(&mut probe);
        check_operations(|operation| probed.is_ok() && probe.is_supported(operation))?;
        Ok(Ring {
            registered: Registered::new(&ring.submitter()),
            ring: RefCell::new(ring),
            table: RefCell::default(),
            in_flight: Cell::new(0),
            queued: Notify::new(),
            #[cfg(test)]
            refusals: Cell::default(),
        })
    }

    /// Returns the ring's file descriptor, for epoll.
    pub(super) fn fd(&self) -> RawFd {
        self.ring.borrow().as_raw_fd()
    }

    /// Submits an operation on the buffer, starting at offset `from`. Once it is queued, the table of in-flight operations owns
    /// the file and the buffer until completion, even on errors.
    pub(super) fn submit(
        &self,
        (id, file): (FileId, Arc<std::fs::File>),
        (mut buffer, from): (Option<AlignedBuf>, usize),
        when: SubmitTiming,
        entries: impl FnOnce(&IoTarget) -> Entries,
    ) -> io::Result<oneshot::Receiver<Finished>> {
        self.make_room()?;
        let subject = self.subject(id, file.as_raw_fd(), (buffer.as_mut(), from));
        let (first, second) = entries(&subject);
        let (done, waiting) = oneshot::channel();
        let slot = self.table.borrow_mut().add(InFlight {
            _file: file,
            buffer,
            parts: 1 + u8::from(second.is_some()),
            moved: 0,
            is_short: false,
            failed: None,
            done,
        });
        self.in_flight.set(self.in_flight.get() + 1);
        // Store the length in the user data, so that the completion can detect a short transfer.
        let data = (slot as u64) << 32 | u64::from(subject.len);
        self.queue(first.user_data(data).flags(subject.flags));
        if let Some(second) = second {
            self.queue(second.user_data((slot as u64) << 32).flags(subject.flags));
        }
        match when {
            SubmitTiming::Now => {
                if !self.enter()? {
                    self.queued.notify_one();
                }
            }
            SubmitTiming::EndOfTurn => self.queued.notify_one(),
        }
        Ok(waiting)
    }

    fn subject(&self, id: FileId, fd: RawFd, (buffer, from): (Option<&mut AlignedBuf>, usize)) -> IoTarget {
        let ring = self.ring.borrow();
        let place = self.registered.file(&ring.submitter(), id, fd);
        let (fd, flags) = match place {
            Some(place) => (place as RawFd, squeue::Flags::FIXED_FILE),
            None => (fd, squeue::Flags::empty()),
        };
        let fd = types::Fd(fd);
        let Some(buffer) = buffer else {
            return IoTarget { fd, flags, memory: std::ptr::null_mut(), len: 0, slab: None };
        };
        let slab = self.registered.slab(&ring.submitter(), buffer);
        let rest = &mut buffer[from..];
        let len = rest.len().min(OPERATION_BYTES_MAX) as u32;
        IoTarget { fd, flags, memory: rest.as_mut_ptr(), len, slab }
    }

    /// Makes room for two entries in the submission queue. Fails if the queue is still full after about two
    /// seconds.
    fn make_room(&self) -> io::Result<()> {
        let has_room = || {
            let mut ring = self.ring.borrow_mut();
            let queue = ring.submission();
            queue.capacity() - queue.len() >= 2
        };
        for _ in 0..TRIES_MAX {
            if has_room() {
                return Ok(());
            }
            if !self.enter()? {
                self.complete();
                std::thread::sleep(RETRY);
            }
        }
        Err(io::Error::new(
            io::ErrorKind::ResourceBusy,
            "the io_uring submission queue is still full after retries",
        ))
    }

    fn queue(&self, entry: squeue::Entry) {
        // SAFETY: the table of in-flight operations owns the entry's buffer and file until the entry completes.
        let queued = unsafe { self.ring.borrow_mut().submission().push(&entry) };
        queued.expect("room for two entries was made just now, and nothing else queues");
    }

    /// Submits queued entries, skipping the system call if there are none and the completion queue has not overflowed. Returns
    /// false in the same cases as [`Ring::enter`].
    pub(super) fn enter_for_queued(&self) -> io::Result<bool> {
        let idle = {
            let mut ring = self.ring.borrow_mut();
            let queue = ring.submission();
            queue.is_empty() && !queue.cq_overflow()
        };
        if idle { Ok(true) } else { self.enter() }
    }

    /// Submits all queued entries. Returns false if the kernel did not accept them all, because it lacks memory or completions
    /// must be reaped first. The caller must then retry soon.
    fn enter(&self) -> io::Result<bool> {
        loop {
            match self.submit_queue() {
                Ok(taken) => {
                    let all = self.ring.borrow_mut().submission().is_empty();
                    if all || taken == 0 {
                        return Ok(all);
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if is_temporary(&error) => return Ok(false),
                Err(error) => return Err(error),
            }
        }
    }

    fn submit_queue(&self) -> io::Result<usize> {
        #[cfg(test)]
        if let (left @ 1.., error) = self.refusals.get() {
            self.refusals.set((left - 1, error));
            return Err(io::Error::from_raw_os_error(error));
        }
        self.ring.borrow().submit()
    }

    /// Processes all available completions. Returns true if there were any.
    pub(super) fn complete(&self) -> bool {
        let mut some = false;
        loop {
            let next = self.ring.borrow_mut().completion().next();
            let Some(entry) = next else {
                return some;
            };
            some = true;
            self.finish(entry.user_data(), entry.result());
        }
    }

    /// Fails the waiters of all operations in flight. The table keeps their files and buffers.
    pub(super) fn abandon(&self) {
        for operation in self.table.borrow_mut().slots.iter_mut().flatten() {
            let (unheard, _) = oneshot::channel();
            operation.done = unheard;
        }
    }

    fn finish(&self, data: u64, result: i32) {
        let (slot, expected) = ((data >> 32) as usize, data as u32);
        let mut table = self.table.borrow_mut();
        let Some(operation) = table.slots.get_mut(slot).and_then(Option::as_mut) else {
            return;
        };
        match u32::try_from(result) {
            Ok(moved) if expected > 0 => {
                operation.moved = moved as usize;
                operation.is_short = moved < expected;
            }
            Ok(_) => {}
            Err(_) if operation.is_short && result == -libc::ECANCELED => {}
            // Keep the first error. A linked flush after it only reports cancellation.
            Err(_) => {
                operation.failed.get_or_insert_with(|| io::Error::from_raw_os_error(-result));
            }
        }
        operation.parts -= 1;
        if operation.parts > 0 {
            return;
        }
        if let Some(finished) = table.remove(slot) {
            drop(table);
            self.in_flight.set(self.in_flight.get() - 1);
            // Sending fails only if the waiting future was dropped.
            let _ = finished.done.send((finished.failed.map_or(Ok(finished.moved), Err), finished.buffer));
        }
    }

    /// Unregisters a file, so that the ring no longer keeps it open.
    pub(super) fn forget_file(&self, file: FileId) {
        self.registered.forget_file(&self.ring.borrow().submitter(), file);
    }
}

/// Whether the error is transient: the kernel lacks memory, or completions must be reaped first.
fn is_temporary(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EBUSY | libc::EAGAIN | libc::EINTR))
}

fn check_operations(is_supported: impl Fn(u8) -> bool) -> io::Result<()> {
    if OPERATIONS.into_iter().all(is_supported) {
        return Ok(());
    }
    let what = "this kernel's io_uring cannot read and write files (Linux 5.6 and later can)";
    Err(io::Error::new(io::ErrorKind::Unsupported, what))
}

impl Drop for Ring {
    fn drop(&mut self) {
        let mut tries = 0;
        while self.in_flight.get() > 0 {
            self.complete();
            if self.in_flight.get() == 0 {
                return;
            }
            match self.ring.get_mut().submit_and_wait(1) {
                Ok(_) => tries = 0,
                Err(error) if is_temporary(&error) && tries < TRIES_MAX => {
                    tries += 1;
                    std::thread::sleep(RETRY);
                }
                Err(_) => {
                    // The kernel may still write into the buffers, so leak them instead of freeing them.
                    std::mem::forget(std::mem::take(&mut *self.table.borrow_mut()));
                    return;
                }
            }
        }
    }
}

impl Table {
    fn add(&mut self, operation: InFlight) -> usize {
        match self.free.pop() {
            Some(slot) => {
                self.slots[slot] = Some(operation);
                slot
            }
            None => {
                self.slots.push(Some(operation));
                self.slots.len() - 1
            }
        }
    }

    fn remove(&mut self, slot: usize) -> Option<InFlight> {
        let taken = self.slots.get_mut(slot)?.take();
        if taken.is_some() {
            self.free.push(slot);
        }
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kernel_whose_rings_only_know_vectors_is_told_apart() {
        assert!(check_operations(|_| true).is_ok());
        // Simulate Linux 5.1, which supports only the opcodes up to IORING_OP_POLL_REMOVE.
        let error = check_operations(|operation| operation <= opcode::PollRemove::CODE).expect_err("too old");
        assert!(error.to_string().contains("5.6"), "{error}");
    }
}
