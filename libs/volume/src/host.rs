//! The driver's interface to its machine: a clock, timers, tasks and connections. The driver needs only this
//! and [`MetadataService`](crate::directory::MetadataService), so the simulator can run the same driver in
//! virtual time.
//!
//! Invariants: apart from these two traits, the driver depends on no clock, thread, hash order or randomness. Its tasks wait only
//! for the traits' futures, or for each other through `tokio::sync`, which needs no runtime. Every `select!` is `biased`, because
//! otherwise it polls in random order.

use std::future::poll_fn;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::io::IoSlice;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::BytesMut;
use rustix::time::{ClockId, clock_gettime};
use sextant_node::cluster_transport;
use sextant_node::cluster_transport::Stream;
pub use sextant_volume_interface::clock::{Clock, Moment};

use crate::VolumeError;

/// An engine gets one thread for page reads for this many processors, up to [`READ_THREADS_MAX`].
const PROCESSORS_PER_READ_THREAD: usize = 8;
const READ_THREADS_MAX: usize = 8;

/// A boxed future that is not `Send`.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// The clock, timers, tasks and connections that the driver uses from its single thread.
pub trait Host {
    /// Returns the clock, for use on other threads.
    fn clock(&self) -> Arc<dyn Clock>;

    /// Returns the clock's current time.
    fn now(&self) -> Moment;

    /// Returns the Unix time in microseconds, or 0 if it is unknown. This clock may jump, so it is used only
    /// for the log timestamps that point-in-time recovery needs.
    fn unix_micros(&self) -> u64 {
        0
    }

    /// Returns microseconds by a clock that has the rate of the wall clock, but never jumps.
    fn steady_micros(&self) -> u64 {
        self.now().as_micros() as u64
    }

    /// Returns a random number, or 0 on a host whose runs must be repeatable.
    fn random(&self) -> u64 {
        0
    }

    /// Returns the Unix time in seconds, or 0 if it is unknown.
    fn second(&self) -> u32 {
        u32::try_from(self.unix_micros() / 1_000_000).unwrap_or(0)
    }

    /// Resolves when `time` has passed.
    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()>;

    /// Resolves at the next tick of periodic work with this interval. A real host [aligns](sextant_node::tick) its ticks.
    fn tick(&self, interval: Duration) -> LocalFuture<'static, ()> {
        self.sleep(interval)
    }

    /// Spawns a task on the same thread. It does not start until the caller yields.
    fn spawn(&self, task: LocalFuture<'static, ()>);

    /// Returns the number of threads for page reads, which run on [`TokioHost`]. With 0, reads are tasks of this
    /// host.
    fn read_threads(&self) -> usize {
        0
    }

    /// Connects to a storage node. The caller must apply a timeout.
    fn connect(&self, addr: SocketAddr) -> LocalFuture<'static, io::Result<Rc<dyn Connection>>>;
}

/// A bidirectional, ordered byte stream. Its methods never block, and at most one task polls each direction.
pub trait Connection {
    /// Resolves when [`Connection::try_read`] may make progress.
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>>;

    /// Appends received bytes to `buffer`, up to its capacity. Returns zero if the peer has closed the connection, and
    /// [`io::ErrorKind::WouldBlock`] if nothing has arrived.
    fn try_read(&self, buffer: &mut BytesMut) -> io::Result<usize>;

    /// Resolves when [`Connection::try_write`] may make progress.
    fn poll_writable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>>;

    /// Writes a prefix of `parts` and returns its length. Returns [`io::ErrorKind::WouldBlock`] if there is no room; the caller
    /// must then retry with the same bytes.
    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize>;
}

/// The time since boot. Unlike `std::time::Instant`, it advances while the machine is suspended.
#[derive(Debug, Clone, Copy)]
struct BootClock;

impl Clock for BootClock {
    fn now(&self) -> Moment {
        let time = clock_gettime(ClockId::Boottime);
        Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
    }
}

/// The real host: the boot clock, Tokio's timers and sockets, and the caller's `LocalSet`.
#[derive(Debug, Clone, Copy)]
pub struct TokioHost;

impl Host for TokioHost {
    fn clock(&self) -> Arc<dyn Clock> {
        Arc::new(BootClock)
    }

    fn now(&self) -> Moment {
        BootClock.now()
    }

    fn unix_micros(&self) -> u64 {
        SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros() as u64)
    }

    fn random(&self) -> u64 {
        RandomState::new().hash_one(self.unix_micros())
    }

    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()> {
        Box::pin(tokio::time::sleep(time))
    }

    fn tick(&self, interval: Duration) -> LocalFuture<'static, ()> {
        Box::pin(sextant_node::tick::next(interval))
    }

    fn spawn(&self, task: LocalFuture<'static, ()>) {
        tokio::task::spawn_local(task);
    }

    fn read_threads(&self) -> usize {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        processors.div_ceil(PROCESSORS_PER_READ_THREAD).min(READ_THREADS_MAX)
    }

    fn connect(&self, addr: SocketAddr) -> LocalFuture<'static, io::Result<Rc<dyn Connection>>> {
        Box::pin(async move {
            Ok(Rc::new(TcpConnection(cluster_transport::connect(addr).await?)) as Rc<dyn Connection>)
        })
    }
}

/// Runs `main` on a new thread with a [`TokioHost`]. The tasks that it spawns end with it.
pub(crate) fn spawn_thread<F: Future<Output = ()> + 'static>(
    name: &str,
    main: impl FnOnce(Rc<dyn Host>) -> F + Send + 'static,
) -> Result<(), VolumeError> {
    let failed =
        |error: io::Error| VolumeError::Protocol(format!("the thread {name} could not be started: {error}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    let run = move || {
        let local = tokio::task::LocalSet::new();
        local.block_on(&runtime, main(Rc::new(TokioHost)));
    };
    std::thread::Builder::new().name(name.to_owned()).spawn(run).map(drop).map_err(failed)
}

struct TcpConnection(Stream);

impl Connection for TcpConnection {
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_readable(context)
    }

    fn try_read(&self, buffer: &mut BytesMut) -> io::Result<usize> {
        self.0.try_read(buffer)
    }

    fn poll_writable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_writable(context)
    }

    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write(parts)
    }
}

/// Waits for `future` for at most `time`. Returns `None` on timeout.
pub async fn timeout<F: Future>(host: &dyn Host, time: Duration, future: F) -> Option<F::Output> {
    let mut future = pin!(future);
    // Allocate the timer lazily, because most futures are ready at the first poll.
    let mut late: Option<LocalFuture<'static, ()>> = None;
    poll_fn(|context| match future.as_mut().poll(context) {
        Poll::Ready(value) => Poll::Ready(Some(value)),
        Poll::Pending => {
            let late = late.get_or_insert_with(|| host.sleep(time));
            late.as_mut().poll(context).map(|()| None)
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_timeout_gives_what_came_in_time() {
        let host = TokioHost;
        let started = host.now();
        assert_eq!(timeout(&host, Duration::from_secs(60), std::future::ready(7)).await, Some(7));
        assert_eq!(timeout(&host, Duration::from_millis(5), std::future::pending::<u8>()).await, None);
        assert!(host.now() >= started + Duration::from_millis(5));
    }
}
