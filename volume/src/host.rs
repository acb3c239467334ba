//! The machine under the driver, behind a seam: a clock, timers, tasks and connections. Together with
//! [`Directory`](crate::directory::Directory) it is all that the driver asks for, so the simulator runs the same driver in
//! virtual time.
//!
//! What must hold: between the two seams the driver depends on no clock, thread, hash order or chance. Its tasks wait for a
//! future of a seam or for each other, by `tokio::sync`, which needs no runtime. A `select!` is always `biased`: the others
//! draw the order in which they look.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::BytesMut;
use rustix::time::{ClockId, clock_gettime};
use sextant_node::inside::{self, Stream};

/// A boxed future that stays on its thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Time since a moment of the host's choice, the same one for the host's whole life.
pub type Moment = Duration;

/// The host's clock, for every thread of the process.
pub trait Clock: Send + Sync {
    /// The time. Never goes back, and goes on while the machine is suspended: so do leases.
    fn now(&self) -> Moment;
}

/// The seam. One thread uses it.
pub trait Host {
    /// The clock.
    fn clock(&self) -> Arc<dyn Clock>;

    /// What it shows.
    fn now(&self) -> Moment;

    /// Unix time in microseconds, by a clock that may leap: for people who look for a time in the log, and nothing else.
    /// 0 where nobody knows.
    fn unix_micros(&self) -> u64 {
        0
    }

    /// The same in seconds.
    fn second(&self) -> u32 {
        u32::try_from(self.unix_micros() / 1_000_000).unwrap_or(0)
    }

    /// Resolves when `time` has passed.
    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()>;

    /// Runs a task beside the others, on the same thread. It does not begin before the caller waits.
    fn spawn(&self, task: LocalFuture<'static, ()>);

    /// Connects to a storage node. The caller limits the time.
    fn connect(&self, addr: SocketAddr) -> LocalFuture<'static, io::Result<Rc<dyn Connection>>>;
}

/// A byte stream in both directions that keeps its order or breaks. Calls return at once; at most one task polls each direction.
pub trait Connection {
    /// Resolves when [`Connection::try_read`] is worth a call.
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>>;

    /// Appends what has arrived to `buffer`, as much as it has room for. Zero when the peer has closed the connection;
    /// [`io::ErrorKind::WouldBlock`] when nothing has arrived.
    fn try_read(&self, buffer: &mut BytesMut) -> io::Result<usize>;

    /// Resolves when [`Connection::try_write`] is worth a call.
    fn poll_writable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>>;

    /// Takes bytes off the front of `parts` and returns how many; [`io::ErrorKind::WouldBlock`] when it has room for none.
    /// The same bytes are to be offered again then.
    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize>;
}

/// Time since the machine was started. `std::time::Instant` stands while it is suspended.
#[derive(Debug, Clone, Copy)]
struct BootClock;

impl Clock for BootClock {
    fn now(&self) -> Moment {
        let time = clock_gettime(ClockId::Boottime);
        Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
    }
}

/// The real machine: its clock, tokio's timers and sockets, and the `LocalSet` that the caller runs in.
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

    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()> {
        Box::pin(tokio::time::sleep(time))
    }

    fn spawn(&self, task: LocalFuture<'static, ()>) {
        tokio::task::spawn_local(task);
    }

    fn connect(&self, addr: SocketAddr) -> LocalFuture<'static, io::Result<Rc<dyn Connection>>> {
        Box::pin(
            async move { Ok(Rc::new(TcpConnection(inside::connect(addr).await?)) as Rc<dyn Connection>) },
        )
    }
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

/// Waits for `future`, at most for `time`; `None` when that was too short.
pub async fn timeout<F: Future>(host: &dyn Host, time: Duration, future: F) -> Option<F::Output> {
    let mut future = pin!(future);
    // Most futures are through before a timer is worth its memory.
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
