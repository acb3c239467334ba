//! A task that any other task on the node's thread can poll. One round of the thread's tasks takes longer than a write to a fast
//! device. Connections therefore poll the log writer between requests, so that it starts its next write immediately instead of a
//! round later.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use crate::disk::LocalFuture;

/// A task that other tasks on the same thread can poll directly.
pub(crate) struct PollableTask {
    /// The wrapped future, or `None` once it has completed.
    task: RefCell<Option<LocalFuture<'static, ()>>>,
    /// Wakes [`PollableTask::run`].
    waker: RefCell<Waker>,
}

impl PollableTask {
    pub(crate) fn new(task: LocalFuture<'static, ()>) -> Rc<PollableTask> {
        Rc::new(PollableTask { task: RefCell::new(Some(task)), waker: RefCell::new(Waker::noop().clone()) })
    }

    /// Runs the task to its end. Other tasks may poll it in between.
    pub(crate) async fn run(self: Rc<PollableTask>) {
        poll_fn(|context| {
            self.waker.borrow_mut().clone_from(context.waker());
            self.poll_now()
        })
        .await;
    }

    /// Polls the task once, with the waker of [`PollableTask::run`].
    pub(crate) fn poll_now(&self) -> Poll<()> {
        // A failed borrow means that the task itself made this call and is already being polled.
        let Ok(mut task) = self.task.try_borrow_mut() else { return Poll::Pending };
        let Some(running) = task.as_mut() else { return Poll::Ready(()) };
        let waker = self.waker.borrow().clone();
        let polled = running.as_mut().poll(&mut Context::from_waker(&waker));
        if polled.is_ready() {
            *task = None;
            waker.wake();
        }
        polled
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::Future;
    use std::pin::pin;

    use tokio::sync::Notify;

    use super::*;
    use crate::testing::block_on;

    #[test]
    fn another_task_can_poll_it_and_run_ends_with_it() {
        block_on(async {
            let (steps, gate) = (Rc::new(Cell::new(0)), Rc::new(Notify::new()));
            let (task_steps, task_gate) = (steps.clone(), gate.clone());
            let task = PollableTask::new(Box::pin(async move {
                for _ in 0..2 {
                    task_gate.notified().await;
                    task_steps.set(task_steps.get() + 1);
                }
            }));
            let mut run = pin!(task.clone().run());
            let polled = poll_fn(|context| Poll::Ready(run.as_mut().poll(context))).await;
            assert!(polled.is_pending() && task.poll_now().is_pending());
            gate.notify_one();
            assert!(task.poll_now().is_pending());
            assert_eq!(steps.get(), 1, "it went on");
            gate.notify_one();
            assert!(task.poll_now().is_ready());
            run.await;
            assert_eq!(steps.get(), 2);
        });
    }
}
