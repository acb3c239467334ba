//! Hands a cancellation or statement timeout to a PL/pgSQL handler for `query_canceled`.
//!
//! The session normally stops a statement by dropping it. While such a handler is active, the session
//! offers the error here instead, and only the work inside the handler's block is dropped.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;

use sextant_resources::sync::Mutex;
use sextant_values::{SqlError, SqlResult};

/// The place where a session and its routines exchange a cancellation.
#[derive(Debug, Default)]
pub struct CancelTrap(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The number of nested calls of [`CancelTrap::catch`].
    depth: usize,
    offered: Option<SqlError>,
}

struct Armed<'a>(&'a CancelTrap);

impl Drop for Armed<'_> {
    fn drop(&mut self) {
        let mut state = self.0.0.lock();
        *state = State { depth: state.depth - 1, offered: None };
    }
}

impl CancelTrap {
    /// Returns whether a routine takes the error. If so, the caller must poll the statement again.
    pub fn offer(&self, error: &SqlError) -> bool {
        let mut state = self.0.lock();
        state.offered = (state.depth > 0).then(|| error.clone());
        state.offered.is_some()
    }

    /// Runs `work`, and ends it with an error that is offered meanwhile. The innermost call takes the error.
    pub async fn catch<T>(&self, work: impl Future<Output = SqlResult<T>>) -> SqlResult<T> {
        let depth = {
            let mut state = self.0.lock();
            state.depth += 1;
            state.depth
        };
        let (_armed, mut work) = (Armed(self), pin!(work));
        poll_fn(|cx| {
            let mut state = self.0.lock();
            let offered = if state.depth == depth { state.offered.take() } else { None };
            drop(state);
            offered.map_or_else(|| work.as_mut().poll(cx), |error| Poll::Ready(Err(error)))
        })
        .await
    }
}
