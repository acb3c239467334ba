//! Decides whether a statement may run on a replica to which a router has offered it in the writer's place.
//!
//! The binder notes what each function and relation of a statement needs, and the plan keeps the greatest need. Each execution checks
//! it, also inside routines. Writes need no note, because a replica refuses them with 25006.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU8};

use sextant_values::{SqlError, SqlResult, sqlstate};

use super::SessionContext;

/// The routine field of the error from [`needs_writer`].
pub const NEEDS_WRITER_ROUTINE: &str = "NeedsWriter";

/// How much a statement depends on the writer, in ascending order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum WriterNeed {
    #[default]
    None,
    /// It may have effects, or describes one engine. A block that the client has declared read-only runs it as a replica does.
    UnlessDeclared,
    /// It has an effect on the writer's session or on other sessions, or reads state that only the writer has.
    Always,
    /// It takes an advisory lock, which would exclude nobody on a replica.
    AdvisoryLock,
}

/// On what terms the current statement was offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum OfferMode {
    NotOffered,
    /// The statement is outside a transaction block.
    Statement,
    /// The statement is in a read-only block.
    Block,
}

#[derive(Debug, Default)]
pub(super) struct Placement {
    takes_offers: AtomicBool,
    mode: AtomicU8,
    noted: AtomicU8,
}

/// Returns the error with which a replica declines a statement. A client sees it only if its transaction can no longer move.
#[must_use]
pub fn needs_writer() -> SqlError {
    SqlError::new(sqlstate::SERIALIZATION_FAILURE, "the transaction runs on a replica, and this statement needs the writer")
        .hint("Nothing has committed. Retry the transaction, which then runs on the writer, or set sextant.route_reads to off.")
        .routine(NEEDS_WRITER_ROUTINE)
}

impl SessionContext {
    /// Marks the session as one that runs only what routers offer to it.
    pub fn start_taking_offers(&self) {
        self.own.placement.takes_offers.store(true, Relaxed);
    }

    #[must_use]
    pub fn takes_offers(&self) -> bool {
        self.own.placement.takes_offers.load(Relaxed)
    }

    pub fn set_offer_mode(&self, mode: OfferMode) {
        self.own.placement.mode.store(mode as u8, Relaxed);
    }

    #[must_use]
    pub fn offer_mode(&self) -> OfferMode {
        [OfferMode::NotOffered, OfferMode::Statement, OfferMode::Block]
            [usize::from(self.own.placement.mode.load(Relaxed))]
    }

    /// Notes a need of the statement that is being bound. `need` is called only in a session that takes offers.
    pub fn note_writer_need(&self, need: impl FnOnce() -> WriterNeed) {
        if self.takes_offers() {
            self.own.placement.noted.fetch_max(need() as u8, Relaxed);
        }
    }

    /// Runs `bind`, and also returns the greatest need that it has noted.
    pub fn with_writer_need<T>(&self, bind: impl FnOnce() -> T) -> (T, WriterNeed) {
        use WriterNeed as N;
        let noted = &self.own.placement.noted;
        let outer = noted.swap(0, Relaxed);
        let bound = bind();
        (
            bound,
            [N::None, N::UnlessDeclared, N::Always, N::AdvisoryLock]
                [usize::from(noted.fetch_max(outer, Relaxed))],
        )
    }

    /// Fails if the current statement was offered on terms that do not allow this need.
    #[inline]
    pub fn check_writer_need(&self, need: WriterNeed) -> SqlResult<()> {
        if need == WriterNeed::None {
            return Ok(());
        }
        match (self.offer_mode(), need) {
            (OfferMode::NotOffered, _) | (OfferMode::Block, WriterNeed::UnlessDeclared) => Ok(()),
            (OfferMode::Block, WriterNeed::AdvisoryLock) => {
                let message = "cannot use advisory locks in a read-only transaction that runs on a replica";
                Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                    .detail("The lock would not exclude the sessions of the writer.")
                    .hint("Begin the transaction without READ ONLY, or set sextant.route_reads to off."))
            }
            _ => Err(needs_writer()),
        }
    }

    /// Whether an error says that the writer must run the offered statement. No EXCEPTION clause may catch it.
    #[must_use]
    pub fn declines_offer(&self, error: &SqlError) -> bool {
        match self.offer_mode() {
            OfferMode::NotOffered => false,
            OfferMode::Statement => {
                matches!(
                    error.sqlstate,
                    sqlstate::READ_ONLY_TRANSACTION | sqlstate::SERIALIZATION_FAILURE | sqlstate::IO_ERROR
                )
            }
            OfferMode::Block => error.routine.as_deref() == Some(NEEDS_WRITER_ROUTINE),
        }
    }
}
