//! The thread that works for the archive: the node's thread gives it things to do and awaits what became of them. Compression
//! and slow answers hold up nobody who stores or reads.

use std::rc::Rc;

use sextant_history::archive::LocalFuture;
use tokio::sync::{mpsc, oneshot};

use super::desk::{Desk, HistoryError};

/// Something to do at the desk.
type Job = Box<dyn FnOnce(Rc<Desk>) -> LocalFuture<'static, ()> + Send>;
/// The thread gets half as much of a busy processor as others. With less it falls behind a load that keeps the host busy.
const NICE: libc::c_int = 3;

/// See the module. The thread ends when this is dropped and its last job is done.
pub(crate) struct Clerk {
    jobs: mpsc::UnboundedSender<Job>,
}

impl Clerk {
    /// Starts the thread with the desk that `make` gives it.
    pub(crate) fn start(make: impl FnOnce() -> Desk + Send + 'static) -> std::io::Result<Clerk> {
        let (jobs, queue) = mpsc::unbounded_channel();
        std::thread::Builder::new().name("archive".into()).spawn(move || {
            // SAFETY: touches no memory. 0 is the calling thread; where it is refused the thread stays as it is.
            unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, NICE) };
            match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime.block_on(work(Rc::new(make()), queue)),
                Err(error) => {
                    tracing::error!(%error, "the archive is not written: its thread has no runtime")
                }
            }
        })?;
        Ok(Clerk { jobs })
    }

    /// The same as a task of the node's own thread: for hosts that have no other.
    pub(crate) fn beside(host: &dyn crate::host::Host, desk: Rc<Desk>) -> Clerk {
        let (jobs, queue) = mpsc::unbounded_channel();
        host.spawn(Box::pin(work(desk, queue)));
        Clerk { jobs }
    }

    /// Has something done, behind what was asked for before.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        work: impl FnOnce(Rc<Desk>) -> LocalFuture<'static, Result<T, HistoryError>> + Send + 'static,
    ) -> Result<T, HistoryError> {
        let (sender, done) = oneshot::channel();
        let job: Job = Box::new(move |desk| {
            Box::pin(async move {
                // The receiver is gone when the node is.
                let _ = sender.send(work(desk).await);
            })
        });
        if self.jobs.send(job).is_err() {
            return Err(HistoryError::Gone);
        }
        done.await.unwrap_or(Err(HistoryError::Gone))
    }
}

async fn work(desk: Rc<Desk>, mut queue: mpsc::UnboundedReceiver<Job>) {
    while let Some(job) = queue.recv().await {
        job(desk.clone()).await;
    }
}
