//! Paces the zero-filling of a preallocated log file to the rate of log writes, so that zero-filling alone
//! never saturates the device.

use std::io;
use std::sync::Arc;

use parking_lot::{Condvar, Mutex};

/// Limits how far a background thread may zero-fill a new log file. The [`ZeroFillPacer`] raises the limit,
/// and dropping the pacer cancels the file's creation.
#[derive(Debug, Default)]
pub struct ZeroFillLimit {
    state: Mutex<State>,
    moved: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The number of bytes that should have been written by now.
    due: u64,
    /// The number of bytes written so far, if the writing thread is waiting.
    waits_at: Option<u64>,
    given_up: bool,
}

/// The controlling side of a [`ZeroFillLimit`]: it sets how many bytes should have been written.
#[derive(Debug, Default)]
pub struct ZeroFillPacer(Arc<ZeroFillLimit>);

impl ZeroFillPacer {
    /// Returns the handle for the writing thread.
    #[must_use]
    pub fn limit_handle(&self) -> Arc<ZeroFillLimit> {
        Arc::clone(&self.0)
    }

    /// Raises the number of bytes that should have been written by now. It is called for every log write group, so it wakes the
    /// writing thread only if there is work to do.
    pub fn raise_target(&self, bytes: u64) {
        let mut state = self.0.state.lock();
        state.due = state.due.max(bytes);
        if state.waits_at.is_some_and(|made| made < state.due) {
            self.0.moved.notify_one();
        }
    }
}

impl Drop for ZeroFillPacer {
    fn drop(&mut self) {
        self.0.state.lock().given_up = true;
        self.0.moved.notify_one();
    }
}

impl ZeroFillLimit {
    /// Blocks the zero-filling thread, which has written `made` bytes, until the target exceeds that. Fails
    /// if the file's creation was cancelled.
    pub(super) fn wait(&self, made: u64) -> io::Result<()> {
        let mut state = self.state.lock();
        while state.due <= made {
            if state.given_up {
                return Err(io::Error::new(io::ErrorKind::Interrupted, "the file is no longer needed"));
            }
            state.waits_at = Some(made);
            self.moved.wait(&mut state);
            state.waits_at = None;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_makes_a_file_stays_behind_what_is_due_and_ends_with_who_wants_it() {
        let pacer = ZeroFillPacer::default();
        let pace = pacer.limit_handle();
        pacer.raise_target(20);
        let maker = std::thread::spawn(move || {
            let mut made = 0;
            while pace.wait(made).is_ok() {
                made += 10;
            }
            made
        });
        // A lower target must have no effect.
        (20..=30).for_each(|bytes| pacer.raise_target(bytes));
        pacer.raise_target(25);
        drop(pacer);
        assert_eq!(maker.join().expect("no panic"), 30);
    }
}
