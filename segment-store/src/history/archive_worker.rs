//! The archive worker thread. The node's thread sends it jobs and awaits their results, so that compression and a slow archive
//! never delay appends or reads.

use std::rc::Rc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use sextant_history::archive::LocalFuture;
use tokio::sync::{mpsc, oneshot};

use super::archive_writer::{ArchiveWriter, HistoryError};

/// A job for the archive thread.
type Job = Box<dyn FnOnce(Rc<ArchiveWriter>) -> LocalFuture<'static, ()> + Send>;
/// The archive thread's nice value, which gives it half the CPU share of other threads. With less, it lags behind a workload that
/// saturates the host.
const NICE: libc::c_int = 3;

/// The handle of the archive worker thread. The thread exits once this is dropped.
pub(crate) struct ArchiveWorker {
    jobs: mpsc::UnboundedSender<Job>,
}

impl ArchiveWorker {
    /// Starts the thread, which builds its state by calling `make`.
    pub(crate) fn start(
        make: impl FnOnce() -> ArchiveWriter + Send + 'static,
    ) -> std::io::Result<ArchiveWorker> {
        let (jobs, queue) = mpsc::unbounded_channel();
        std::thread::Builder::new().name("archive".into()).spawn(sextant_node::drive_scope::inherit(move || {
            // SAFETY: the call accesses no memory. 0 means the calling thread, and on failure its priority is unchanged.
            unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, NICE) };
            match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime.block_on(work(Rc::new(make()), queue)),
                Err(error) => {
                    tracing::error!(%error, "archiving is disabled: cannot create the archive thread's runtime")
                }
            }
        }))?;
        Ok(ArchiveWorker { jobs })
    }

    /// Runs the worker as a task on the node's own thread, for hosts that cannot spawn threads.
    pub(crate) fn start_on_node_thread(
        host: &dyn crate::host::Host,
        writer: Rc<ArchiveWriter>,
    ) -> ArchiveWorker {
        let (jobs, queue) = mpsc::unbounded_channel();
        host.spawn(Box::pin(work(writer, queue)));
        ArchiveWorker { jobs }
    }

    /// Runs `work` on the worker beside its other jobs, and returns its result.
    pub(crate) async fn run_job<T: Send + 'static>(
        &self,
        work: impl FnOnce(Rc<ArchiveWriter>) -> LocalFuture<'static, Result<T, HistoryError>> + Send + 'static,
    ) -> Result<T, HistoryError> {
        let (sender, done) = oneshot::channel();
        let job: Job = Box::new(move |writer| {
            Box::pin(async move {
                // The send fails only if the node has stopped.
                let _ = sender.send(work(writer).await);
            })
        });
        if self.jobs.send(job).is_err() {
            return Err(HistoryError::Gone);
        }
        done.await.unwrap_or(Err(HistoryError::Gone))
    }
}

async fn work(writer: Rc<ArchiveWriter>, mut queue: mpsc::UnboundedReceiver<Job>) {
    let mut running = FuturesUnordered::<LocalFuture<'static, ()>>::new();
    loop {
        tokio::select! {
            biased;
            job = queue.recv() => match job {
                Some(job) => running.push(job(writer.clone())),
                None => return,
            },
            Some(()) = running.next() => {}
        }
    }
}
