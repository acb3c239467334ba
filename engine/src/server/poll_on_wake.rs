//! A wrapper that makes rarely ready futures cheap to poll.
//!
//! Between messages, a session waits for its termination, for its database to be dropped, and for notifications. Joining and
//! leaving those wait lists takes locks, some of them shared by all sessions. So each of these futures lives as long as the
//! session and is polled only after it has been woken.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use sextant_resources::sync::Mutex;

/// A wrapper that polls its inner future only after the inner future's waker has been called.
pub(super) struct PollOnWake<'a, T> {
    future: Pin<Box<dyn Future<Output = T> + Send + 'a>>,
    bell: Arc<Bell>,
    /// A copy of the waker in `bell`, for comparison without taking the lock.
    task: Waker,
}

struct Bell {
    has_rung: AtomicBool,
    task: Mutex<Waker>,
}

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        self.has_rung.store(true, Ordering::Release);
        self.task.lock().wake_by_ref();
    }
}

impl<'a, T> PollOnWake<'a, T> {
    pub(super) fn new(future: impl Future<Output = T> + Send + 'a) -> Self {
        let task = Waker::noop().clone();
        let bell = Arc::new(Bell { has_rung: AtomicBool::new(true), task: Mutex::new(task.clone()) });
        PollOnWake { future: Box::pin(future), bell, task }
    }
}

impl<T> Future for PollOnWake<'_, T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        // The waker changes when the session moves to another thread.
        if !self.task.will_wake(context.waker()) {
            self.task.clone_from(context.waker());
            self.bell.task.lock().clone_from(context.waker());
        }
        if !self.bell.has_rung.load(Ordering::Relaxed) || !self.bell.has_rung.swap(false, Ordering::Acquire) {
            return Poll::Pending;
        }
        let bell = Waker::from(Arc::clone(&self.bell));
        self.future.as_mut().poll(&mut Context::from_waker(&bell))
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::atomic::AtomicUsize;

    use tokio::sync::oneshot;

    use super::*;

    #[derive(Default)]
    struct Task(AtomicUsize);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn it_is_polled_once_woken_and_wakes_the_task_that_asked_last() {
        let ((send, mut sent), polls) = (oneshot::channel(), AtomicUsize::new(0));
        let mut seldom = PollOnWake::new(poll_fn(|context| {
            polls.fetch_add(1, Ordering::Relaxed);
            Pin::new(&mut sent).poll(context)
        }));
        let tasks = [(); 2].map(|()| Arc::<Task>::default());
        let mut poll = |task: usize| {
            Pin::new(&mut seldom).poll(&mut Context::from_waker(&Waker::from(Arc::clone(&tasks[task]))))
        };
        assert!(poll(0).is_pending() && poll(0).is_pending() && poll(1).is_pending());
        assert_eq!(polls.load(Ordering::Relaxed), 1);
        send.send(7).expect("heard");
        assert_eq!(tasks.each_ref().map(|task| task.0.load(Ordering::Relaxed)), [0, 1]);
        assert_eq!(poll(1), Poll::Ready(Ok(7)));
    }
}
