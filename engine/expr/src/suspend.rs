//! Suspends an evaluation at a call that must wait, and resumes it with the call's result.
//!
//! On the way out, each node above the call saves a frame with its position and the values that it has
//! computed. Resuming descends through the frames to the call, so nothing is evaluated twice.
//!
//! Invariant: a node that calls [`Entry::restore`] calls [`Interrupt::saving`] for every interrupt after it.

use std::any::Any;
use std::pin::Pin;
use std::sync::Arc;

use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, SqlError, SqlResult};

use crate::rel::CorrelatedSubquery;
use crate::{Callee, LargeObjectOp};

/// The result of evaluating as far as is possible without waiting.
pub type Step<T> = Result<T, Interrupt>;

/// A running asynchronous call.
pub type CallFuture<'a> = Pin<Box<dyn Future<Output = SqlResult<Datum>> + Send + 'a>>;

type AsyncCall = Box<dyn for<'a> FnOnce(&'a mut dyn CallHost) -> CallFuture<'a> + Send + Sync>;

/// The running statement, as an asynchronous call sees it. The executor implements this trait.
pub trait CallHost: Send {
    fn statement(&mut self) -> Statement<'_>;

    fn call_routine(&mut self, callee: Arc<Callee>, args: Vec<Datum>) -> CallFuture<'_>;

    /// Continues a routine that returned [`CallOutcome::Paused`](crate::CallOutcome::Paused).
    fn resume_routine(&mut self, paused: Box<dyn Any + Send + Sync>) -> CallFuture<'_>;

    /// Runs a correlated subquery. See [`SubplanResults::answer`](crate::SubplanResults::answer).
    fn run_subplan(
        &mut self,
        query: Arc<CorrelatedSubquery>,
        args: Vec<Datum>,
        field: Option<usize>,
    ) -> CallFuture<'_>;

    /// Runs the uncorrelated subquery number `n`, and stores its result in the statement. Returns NULL.
    fn run_subquery(&mut self, n: usize) -> CallFuture<'_>;

    fn large_object(&mut self, operation: LargeObjectOp) -> CallFuture<'_>;
}

/// The database, session, transaction and snapshot of a running statement.
pub struct Statement<'a> {
    pub db: &'a Arc<OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub txn: &'a mut Transaction,
    pub snapshot: &'a Snapshot,
}

/// Suspends the evaluation for `call`, whose result becomes that of the current function or subquery.
pub fn wait<T>(
    call: impl for<'a> FnOnce(&'a mut dyn CallHost) -> CallFuture<'a> + Send + Sync + 'static,
) -> Step<T> {
    let call: AsyncCall = Box::new(call);
    Err(Interrupt::Waiting(Box::new(Suspended { call: Some(call), frames: Vec::new(), is_test: false })))
}

/// The reason why an evaluation has no value yet.
pub enum Interrupt {
    Failed(SqlError),
    Waiting(Box<Suspended>),
}

impl From<SqlError> for Interrupt {
    fn from(error: SqlError) -> Interrupt {
        Interrupt::Failed(error)
    }
}

impl From<sextant_resources::Stop> for Interrupt {
    fn from(stop: sextant_resources::Stop) -> Interrupt {
        Interrupt::Failed(stop.into())
    }
}

impl Interrupt {
    /// Returns the error for a caller that has no statement in which it could wait.
    #[cold]
    pub fn into_error(self) -> SqlError {
        match self {
            Interrupt::Failed(error) => error,
            Interrupt::Waiting(_) => {
                SqlError::unsupported("calling a function that runs statements or waits in this context")
            }
        }
    }

    /// Saves the frame of the node that the interrupt is leaving.
    #[cold]
    pub(crate) fn saving(mut self, position: usize, values: Vec<Datum>) -> Interrupt {
        if let Interrupt::Waiting(suspended) = &mut self {
            suspended.save(position, values);
        }
        self
    }

    /// Saves a frame without values.
    #[cold]
    pub(crate) fn at(self, position: usize) -> Interrupt {
        self.saving(position, Vec::new())
    }

    /// Saves a frame with one value.
    #[cold]
    pub(crate) fn holding(self, position: usize, value: &Datum) -> Interrupt {
        self.saving(position, vec![value.clone()])
    }
}

/// An evaluation that waits for a call. See [`Expr::resume`](crate::Expr::resume).
pub struct Suspended {
    call: Option<AsyncCall>,
    /// The frames of the nodes above the call, innermost first.
    pub(crate) frames: Vec<Frame>,
    /// Whether the evaluation began with [`Expr::start_test`](crate::Expr::start_test).
    pub(crate) is_test: bool,
}

impl Suspended {
    /// See [`Interrupt::saving`].
    #[cold]
    pub(crate) fn save(&mut self, position: usize, values: Vec<Datum>) {
        self.frames.push(Frame { position, values });
    }

    /// Starts the call for which the evaluation waits.
    pub fn perform<'a>(&mut self, host: &'a mut dyn CallHost) -> CallFuture<'a> {
        match self.call.take() {
            Some(call) => call(host),
            None => Box::pin(async { Err(SqlError::internal("an asynchronous call was started twice")) }),
        }
    }
}

/// The progress of one node. Each kind of node defines the meaning of both fields.
pub(crate) struct Frame {
    pub(crate) position: usize,
    pub(crate) values: Vec<Datum>,
}

/// The way in which an evaluation enters a tree. The evaluator is compiled once for each, so that an
/// expression that never waits pays nothing for being able to.
pub(crate) trait Entry {
    /// Returns the current node's frame, if the evaluation was suspended below it.
    fn restore(&mut self) -> Option<Frame>;

    /// Returns the result of the awaited call, if the current node made it.
    fn result(&mut self) -> Option<Datum>;

    /// Restores a frame of [`Interrupt::at`] or [`Interrupt::holding`]. A new evaluation is at position 0.
    #[inline(always)]
    fn progress(&mut self) -> (usize, Option<Datum>) {
        match self.restore() {
            Some(mut frame) => (frame.position, frame.values.pop()),
            None => (0, None),
        }
    }

    /// Restores a frame of [`Interrupt::at`].
    #[inline(always)]
    fn position(&mut self) -> usize {
        self.restore().map_or(0, |frame| frame.position)
    }
}

/// A new evaluation.
pub(crate) struct Start;

impl Entry for Start {
    #[inline(always)]
    fn restore(&mut self) -> Option<Frame> {
        None
    }

    #[inline(always)]
    fn result(&mut self) -> Option<Datum> {
        None
    }
}

/// A resumed evaluation. The descent to the call uses it up, and it then behaves like [`Start`].
pub(crate) struct Resume {
    pub(crate) frames: Vec<Frame>,
    pub(crate) result: Option<Datum>,
}

impl Entry for Resume {
    fn restore(&mut self) -> Option<Frame> {
        self.frames.pop()
    }

    fn result(&mut self) -> Option<Datum> {
        debug_assert!(self.frames.is_empty(), "every node above the call must restore its frame");
        self.result.take()
    }
}
