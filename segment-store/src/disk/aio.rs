//! Concurrent writes from one thread through Linux AIO (`io_submit`).

use std::io;
use std::os::fd::RawFd;

/// The most writes of one call.
pub(super) const WRITES_MAX: usize = 16;
const IOCB_CMD_PWRITE: u16 = 1;

/// The kernel's `struct iocb`.
#[repr(C)]
#[derive(Default)]
struct Request {
    data: u64,
    _key_and_flags: u64,
    opcode: u16,
    _priority: i16,
    fd: RawFd,
    buffer: u64,
    length: u64,
    offset: u64,
    _reserved_and_notification: [u64; 2],
}

/// The kernel's `struct io_event`.
#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Event {
    data: u64,
    _request: u64,
    result: i64,
    _second_result: i64,
}

/// An AIO context. It has no write in flight between calls.
pub(super) struct AioContext(libc::c_ulong);

impl AioContext {
    pub(super) fn new() -> io::Result<AioContext> {
        let mut id: libc::c_ulong = 0;
        // SAFETY: the call writes only to `id`.
        match unsafe { libc::syscall(libc::SYS_io_setup, WRITES_MAX, &raw mut id) } {
            0 => Ok(AioContext(id)),
            _ => Err(io::Error::last_os_error()),
        }
    }

    /// Writes up to [`WRITES_MAX`] buffers, each to a file and an offset, and waits for all. Returns how many bytes of each were
    /// written, which is 0 if the kernel did not accept the request.
    pub(super) fn write_all<'a>(
        &mut self,
        writes: impl Iterator<Item = (RawFd, u64, &'a [u8])>,
    ) -> Vec<io::Result<usize>> {
        let request = |(data, (fd, offset, bytes)): (u64, (RawFd, u64, &[u8]))| {
            let (buffer, length) = (bytes.as_ptr() as u64, bytes.len() as u64);
            Request { data, opcode: IOCB_CMD_PWRITE, fd, buffer, length, offset, ..Request::default() }
        };
        let mut requests: Vec<Request> = (0..).zip(writes).map(request).collect();
        let mut results: Vec<io::Result<usize>> = requests.iter().map(|_| Ok(0)).collect();
        let pointers: Vec<*mut Request> =
            requests.iter_mut().take(WRITES_MAX).map(std::ptr::from_mut).collect();
        // SAFETY: the requests have the kernel's layout. Their buffers are borrowed until this function returns, which is after all
        // accepted requests have completed.
        let accepted =
            unsafe { libc::syscall(libc::SYS_io_submit, self.0, pointers.len(), pointers.as_ptr()) };
        let (mut in_flight, mut events) = (accepted.max(0), [Event::default(); WRITES_MAX]);
        while in_flight > 0 {
            let no_timeout = std::ptr::null::<libc::timespec>();
            // SAFETY: `events` has room for all requests in flight. With valid arguments, only a signal makes the call fail.
            let count = unsafe {
                libc::syscall(
                    libc::SYS_io_getevents,
                    self.0,
                    in_flight,
                    in_flight,
                    events.as_mut_ptr(),
                    no_timeout,
                )
            };
            for event in events.iter().take(count.max(0) as usize) {
                let error = |_| io::Error::from_raw_os_error(-event.result as i32);
                results[event.data as usize] = usize::try_from(event.result).map_err(error);
                in_flight -= 1;
            }
        }
        results
    }
}

impl Drop for AioContext {
    fn drop(&mut self) {
        // SAFETY: the context exists, and has no write in flight.
        unsafe { libc::syscall(libc::SYS_io_destroy, self.0) };
    }
}
