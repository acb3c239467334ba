//! The abstraction of the machine under a node: clock, task spawning and a worker thread. A node's tasks depend only on this and
//! [`crate::disk::Disk`], so a simulator can run the same tasks in virtual time.
//!
//! Invariant: apart from these two traits, nothing depends on a clock, a thread or randomness. A task waits only for a future from
//! one of them, or for another task of the same node (through `tokio::sync`, which needs no runtime).

use std::future::Future;
use std::pin::pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::disk::LocalFuture;
use crate::worker::Worker;

pub use crate::worker::{CompletionCallback, Job};

/// The clock and task execution for a node, either real or simulated.
pub trait Host {
    /// Returns the monotonic time since a fixed starting point of this host.
    fn now(&self) -> Duration;

    /// Resolves when `time` has passed.
    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()>;

    /// Resolves at the next tick of periodic work with this interval. A real host [aligns](sextant_node::tick) its ticks.
    fn tick(&self, interval: Duration) -> LocalFuture<'static, ()> {
        self.sleep(interval)
    }

    /// Spawns a task on the same thread. It does not start until the caller yields.
    fn spawn(&self, task: LocalFuture<'static, ()>);

    /// Runs a purely CPU-bound job, on another thread if possible.
    fn work(&self, job: Job);
}

/// The production host: tokio's clock, the caller's `LocalSet`, and a worker thread.
#[derive(Debug)]
pub struct TokioHost {
    started: Instant,
    worker: Worker,
}

impl TokioHost {
    /// Creates a host whose clock starts at zero now.
    #[must_use]
    pub fn new() -> TokioHost {
        TokioHost::with_workers(1)
    }

    pub(crate) fn with_workers(threads: usize) -> TokioHost {
        TokioHost { started: Instant::now(), worker: Worker::new(threads) }
    }
}

impl Default for TokioHost {
    fn default() -> Self {
        TokioHost::new()
    }
}

impl Host for TokioHost {
    fn now(&self) -> Duration {
        self.started.elapsed()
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

    fn work(&self, job: Job) {
        self.worker.run(job);
    }
}

/// Runs `work` on the worker thread, if the host has one, and returns its result. A panic in `work`
/// propagates to the caller.
pub async fn run_on_worker<T: Send + 'static>(
    host: &dyn Host,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    let (sender, done) = oneshot::channel();
    host.work(Box::new(move || {
        let result = work();
        // Sending fails only if the caller has stopped waiting.
        Box::new(move || drop(sender.send(result)))
    }));
    done.await.expect("a job on the worker thread panicked")
}

/// Awaits `future` for at most `time`. Returns `None` on timeout.
pub async fn timeout<F: Future>(host: &dyn Host, time: Duration, future: F) -> Option<F::Output> {
    let (mut future, mut late) = (pin!(future), host.sleep(time));
    std::future::poll_fn(|context| match future.as_mut().poll(context) {
        Poll::Ready(value) => Poll::Ready(Some(value)),
        Poll::Pending => late.as_mut().poll(context).map(|()| None),
    })
    .await
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CompletionCallback`")]
pub use self::CompletionCallback as Delivery;
#[deprecated(since = "0.3.0", note = "renamed to `run_on_worker`")]
pub use self::run_on_worker as aside;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::block_on;

    #[test]
    fn a_timeout_gives_what_came_in_time() {
        block_on(async {
            let host = TokioHost::new();
            let started = host.now();
            assert_eq!(timeout(&host, Duration::from_secs(60), std::future::ready(7)).await, Some(7));
            assert_eq!(timeout(&host, Duration::from_millis(5), std::future::pending::<u8>()).await, None);
            assert!(host.now() >= started + Duration::from_millis(5));
        });
    }
}
