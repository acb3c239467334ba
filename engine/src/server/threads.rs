//! Session threads: one per processor, each with its own runtime. A session stays on the thread that it was assigned to.
//!
//! A work-stealing runtime wakes a second thread for nearly every message to look for more work. On a machine with few processors,
//! that costs as much as a short statement.
//!
//! Sessions share a thread in [time slices](sextant_tables::yielding) of one millisecond, which is long compared with a point select.
//! So a session whose statement exhausts [`TURNS_AT_HOME`] slices in a row moves to a second set of threads for long-running work,
//! and moves back after its next statement that exhausts fewer. The [`Gate`] limits how many of all these threads run at once.
//!
//! Each runtime is a multi-thread runtime with one worker, because only that kind can move its tasks to a new thread. A session
//! makes it do so during a long function call, which cannot yield.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use sextant_tables::yielding;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Handle, Runtime};

use super::gate::{Gate, Pass};
use super::polling::Poller;

/// The number of consecutive exhausted time slices after which a session counts as long-running. A transaction in a routine can
/// need one or two, and a slice can also be exhausted just because the operating system preempted the thread.
const TURNS_AT_HOME: u32 = 4;
/// A thread looks this often, in tasks, for sessions that another thread has woken. Those have got a lock, a page or a durable
/// commit, and others may be waiting for them.
const REMOTE_WAKE_INTERVAL: u32 = 2;

/// The session thread pools. Dropping this value stops the threads and their sessions.
pub(super) struct Threads {
    homes: Vec<Thread>,
    for_long_work: Arc<[Thread]>,
    gate: Arc<Gate>,
    _lives: Vec<OwnedRuntime>,
}

/// A runtime that is stopped on drop, without waiting for spill file I/O that may still be in flight.
struct OwnedRuntime(Option<Runtime>);

impl Drop for OwnedRuntime {
    fn drop(&mut self) {
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

#[derive(Clone)]
struct Thread {
    runtime: Handle,
    poller: Arc<Poller>,
    pass: Arc<Pass>,
    sessions: Arc<AtomicUsize>,
}

impl Threads {
    /// Starts the threads.
    ///
    /// # Errors
    /// The operating system cannot provide a thread or the resources for a runtime.
    pub(super) fn start() -> std::io::Result<Threads> {
        let count = std::thread::available_parallelism().map_or(1, Into::into);
        let (gate, mut lives) = (Arc::<Gate>::default(), Vec::new());
        let mut start = |name: &str| -> std::io::Result<Vec<Thread>> {
            (0..count).map(|number| Thread::start(format!("{name}-{number}"), &gate, &mut lives)).collect()
        };
        let (homes, for_long_work) = (start("sessions")?, start("long-work")?.into());
        Ok(Threads { homes, for_long_work, gate, _lives: lives })
    }

    /// Limits the number of threads that run at once, to a minimum of one.
    pub(super) fn allow(&self, threads: usize) {
        // Each of the two pools has one thread per processor, so a limit of at least one pool's size allows
        // all processors.
        let all = threads >= self.homes.len();
        self.gate.allow((!all).then_some(threads.max(1)));
    }

    /// Returns the total time that threads have waited because of the limit.
    pub(super) fn waited(&self) -> Duration {
        self.gate.waited()
    }

    /// Runs a session on the thread with the fewest sessions.
    ///
    /// # Errors
    /// The socket cannot be moved to that thread, and has been closed.
    pub(super) fn spawn<S: Future<Output = ()> + Send>(
        &self,
        stream: TcpStream,
        session: impl FnOnce(TcpStream) -> S + Send + 'static,
    ) -> std::io::Result<()> {
        // Deregister the socket from the runtime that accepted it.
        let stream = stream.into_std()?;
        self.spawn_task(async move {
            match TcpStream::from_std(stream) {
                Ok(stream) => session(stream).await,
                Err(error) => tracing::warn!("could not start a session for a connection: {error}"),
            }
        });
        Ok(())
    }

    /// Resolves when every thread that takes new sessions has run a task.
    pub(super) async fn visit_each(&self) {
        for thread in &self.homes {
            // An error only means that the engine is stopping.
            let _ = thread.runtime.spawn(async {}).await;
        }
    }

    /// Runs `work` like a session, on the thread that has the fewest.
    pub(super) fn spawn_task(&self, work: impl Future<Output = ()> + Send + 'static) {
        let for_long_work = Arc::clone(&self.for_long_work);
        if let Some(home) = Place::with_fewest(&self.homes) {
            MigratingSession { work: Box::pin(work), home, for_long_work }.run_on_assigned_thread();
        }
    }
}

impl Thread {
    fn start(name: String, gate: &Arc<Gate>, lives: &mut Vec<OwnedRuntime>) -> std::io::Result<Thread> {
        let (poller, pass) = (Arc::new(Poller::default()), Arc::new(Pass::new(gate)));
        let (before, after, task) = (Arc::clone(&poller), Arc::clone(&poller), Arc::clone(&poller));
        let given_back = Arc::clone(&pass);
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .global_queue_interval(REMOTE_WAKE_INTERVAL)
            .thread_name(name)
            .thread_stack_size(sextant_sql::STACK_BYTES)
            .on_thread_start(sextant_resources::cache_freed_blocks)
            .on_thread_stop(|| {
                sextant_resources::release_cached_blocks();
                sextant_resources::flush_thread();
            })
            .enable_all()
            .on_thread_park(move || {
                given_back.give_back();
                before.before_sleep();
            })
            .on_thread_unpark(move || after.after_sleep())
            .build()?;
        let handle = runtime.handle().clone();
        runtime.spawn(async move { task.run().await });
        lives.push(OwnedRuntime(Some(runtime)));
        Ok(Thread { runtime: handle, poller, pass, sessions: Arc::default() })
    }
}

/// A session's assignment to a thread, released on drop.
struct Place(Thread);

impl Place {
    fn with_fewest(threads: &[Thread]) -> Option<Place> {
        let fewest = threads.iter().min_by_key(|thread| thread.sessions.load(Relaxed))?;
        fewest.sessions.fetch_add(1, Relaxed);
        Some(Place(fewest.clone()))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.sessions.fetch_sub(1, Relaxed);
    }
}

/// A session that can move between threads. Its socket and timers stay registered with the runtime that created them, and wake the
/// session on any thread.
struct MigratingSession {
    work: Pin<Box<dyn Future<Output = ()> + Send>>,
    home: Place,
    for_long_work: Arc<[Thread]>,
}

impl MigratingSession {
    /// Runs the session on its assigned thread until a statement turns out to be long-running.
    fn run_on_assigned_thread(mut self) {
        let Thread { runtime, poller, pass, .. } = self.home.0.clone();
        runtime.spawn(async move {
            let mut used_up = 0;
            let is_long = poll_fn(|context| {
                if self.turn((&poller, &pass), context).is_ready() {
                    return Poll::Ready(false);
                }
                used_up = if yielding::was_time_slice_exhausted() { used_up + 1 } else { 0 };
                if used_up < TURNS_AT_HOME { Poll::Pending } else { Poll::Ready(true) }
            });
            if is_long.await {
                self.work_away();
            }
        });
    }

    /// Runs the session on a thread for long-running work until it completes a short statement.
    fn work_away(mut self) {
        let Some(place) = Place::with_fewest(&self.for_long_work) else { return };
        let Thread { runtime, poller, pass, .. } = place.0.clone();
        runtime.spawn(async move {
            // The time slices that the current statement has exhausted.
            let mut used_up = TURNS_AT_HOME;
            let goes_home = poll_fn(|context| {
                if self.turn((&poller, &pass), context).is_ready() {
                    return Poll::Ready(false);
                }
                used_up = used_up.saturating_add(u32::from(yielding::was_time_slice_exhausted()));
                if yielding::is_idle() && std::mem::take(&mut used_up) < TURNS_AT_HOME {
                    Poll::Ready(true)
                } else {
                    Poll::Pending
                }
            });
            let goes_home = goes_home.await;
            drop(place);
            if goes_home {
                self.run_on_assigned_thread();
            }
        });
    }

    fn turn(&mut self, (poller, pass): (&Poller, &Pass), context: &mut Context<'_>) -> Poll<()> {
        poller.count_run();
        pass.take();
        yielding::begin_time_slice();
        self.work.as_mut().poll(context)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::mpsc;

    use super::*;

    /// Opens a connection that is served by `serve`, and returns the client's end.
    async fn connected<S: Future<Output = ()> + Send>(
        threads: &Threads,
        serve: impl FnOnce(TcpStream) -> S + Send + 'static,
    ) -> TcpStream {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let client = TcpStream::connect(listener.local_addr().expect("bound")).await.expect("connects");
        let (stream, _) = listener.accept().await.expect("accepted");
        threads.spawn(stream, serve).expect("handed over");
        client
    }

    #[tokio::test]
    async fn long_work_moves_away_and_comes_back_after_short_work() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};

        let threads = Threads::start().expect("threads");
        let here = || std::thread::current().name().unwrap_or_default().to_owned();
        let serve = async move |mut stream: TcpStream| {
            // Each statement works for the given milliseconds and then reports its thread.
            while let Ok(millis) = stream.read_u8().await {
                let end = std::time::Instant::now() + Duration::from_millis(millis.into());
                while std::time::Instant::now() < end {
                    yielding::yield_if_due().await;
                }
                let at = here();
                stream.write_all(format!("{at:20}").as_bytes()).await.expect("told");
                yielding::mark_idle();
            }
        };
        let mut client = connected(&threads, serve).await;
        let mut told = async |millis: u8| {
            client.write_u8(millis).await.expect("asked");
            let mut at = [0; 20];
            client.read_exact(&mut at).await.expect("told");
            String::from_utf8_lossy(&at).trim_end().to_owned()
        };
        let home = told(0).await;
        assert!(home.starts_with("sessions-"), "{home}");
        for _ in 0..3 {
            assert!(told(50).await.starts_with("long-work-"));
        }
        // Retry, because the thread may be preempted during a short statement.
        let mut at = told(0).await;
        for _ in 0..100 {
            // A session moves only when it waits, which it never does if its next statement has always arrived.
            tokio::time::sleep(Duration::from_millis(2)).await;
            at = told(0).await;
            if at == home {
                break;
            }
        }
        assert_eq!(at, home);
    }

    #[tokio::test]
    async fn sessions_are_spread_evenly_stay_where_they_are_and_end_with_their_threads() {
        let threads = Threads::start().expect("threads");
        let (say, reported) = mpsc::channel();
        let mut clients = Vec::new();
        let count = 3 * threads.homes.len();
        for _ in 0..count {
            let say = say.clone();
            let serve = async move |stream: TcpStream| {
                let first = std::thread::current().id();
                tokio::time::sleep(Duration::from_millis(1)).await;
                say.send((first, std::thread::current().id())).expect("heard");
                stream.readable().await.expect("the client goes");
            };
            clients.push(connected(&threads, serve).await);
        }
        let mut on = BTreeMap::new();
        for _ in 0..count {
            let (first, then) = reported.recv_timeout(Duration::from_secs(20)).expect("served");
            assert_eq!(first, then);
            *on.entry(format!("{first:?}")).or_insert(0) += 1;
        }
        assert!(on.values().all(|sessions| *sessions == 3), "{on:?}");
        drop(say);
        drop(threads);
        assert_eq!(reported.recv_timeout(Duration::from_secs(20)), Err(mpsc::RecvTimeoutError::Disconnected));
    }
}
