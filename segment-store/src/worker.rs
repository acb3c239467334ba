//! Worker threads for CPU-bound jobs, such as building and compressing pages, so that the node's thread can
//! keep serving.
//!
//! A task on the node's thread delivers the results. If the worker woke the waiting tasks directly, each
//! would run only after about 30 local tasks, because a `LocalSet` prefers tasks woken by its own thread.

use std::cell::OnceCell;
use std::sync::Arc;
use std::sync::mpsc::{SendError, Sender, channel};

use parking_lot::Mutex;
use sextant_node::drive_scope;
use tokio::sync::mpsc;

/// A job for the worker thread. It returns a callback that delivers its result on the node's thread.
pub type Job = Box<dyn FnOnce() -> CompletionCallback + Send>;
/// The callback that delivers the result of a [`Job`] on the node's thread.
pub type CompletionCallback = Box<dyn FnOnce() + Send>;

/// The handle of the worker threads, which start with the first job and exit when this is dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    threads: usize,
    jobs: OnceCell<Option<Sender<Job>>>,
}

impl Worker {
    pub(crate) fn new(threads: usize) -> Worker {
        Worker { threads, jobs: OnceCell::new() }
    }

    /// Starts the job on a worker thread after earlier jobs, or on the calling thread if there is no worker.
    pub(crate) fn run(&self, job: Job) {
        match self.jobs.get_or_init(|| start(self.threads)) {
            Some(thread) => {
                if let Err(SendError(job)) = thread.send(job) {
                    job()();
                }
            }
            None => job()(),
        }
    }
}

fn start(threads: usize) -> Option<Sender<Job>> {
    let (sender, jobs) = channel::<Job>();
    let (done, mut deliveries) = mpsc::unbounded_channel::<CompletionCallback>();
    let jobs = Arc::new(Mutex::new(jobs));
    let spawn = |_: usize| {
        let (jobs, done) = (jobs.clone(), done.clone());
        let jobs = std::iter::from_fn(move || jobs.lock().recv().ok());
        // The send fails only if the node has stopped.
        let work = move || jobs.for_each(|job| drop(done.send(job())));
        std::thread::Builder::new().name("pages".into()).spawn(drive_scope::inherit(work)).map(drop)
    };
    match (0..threads).try_for_each(spawn) {
        Ok(()) => {
            tokio::task::spawn_local(async move {
                while let Some(deliver) = deliveries.recv().await {
                    deliver();
                }
            });
            Some(sender)
        }
        Err(error) => {
            tracing::warn!(%error, "cannot start the page worker thread; pages are built on the serving thread instead");
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use std::thread::{ThreadId, current};

    use super::*;
    use crate::testing::block_on;

    #[test]
    fn jobs_are_done_in_order_on_another_thread_and_here_where_that_has_died() {
        block_on(async {
            let worker = Worker::new(1);
            let (tell, mut told) = mpsc::unbounded_channel::<(u8, ThreadId, ThreadId)>();
            let job = |n: u8| -> Job {
                let tell = tell.clone();
                Box::new(move || {
                    let done_by = current().id();
                    // A job sent while the thread is dying is lost, and its waiter sees the channel close.
                    Box::new(move || {
                        let _ = tell.send((n, done_by, current().id()));
                    })
                })
            };
            let me = current().id();
            (0..3).for_each(|n| worker.run(job(n)));
            for n in 0..3 {
                let (number, done_by, told_by) = told.recv().await.expect("done");
                assert!(number == n && done_by != me && told_by == me);
            }
            worker.run(Box::new(|| panic!("expected by the test")));
            let mut here = false;
            while !here {
                worker.run(job(4));
                here = told.try_recv().is_ok_and(|(_, done_by, _)| done_by == me);
            }
        });
    }
}
