//! The result type of a synchronous step over resident pages.

use sextant_redo::PageId;

use super::StorageError;

/// The reason why a step did not finish. No page was changed, and the step is run again once the cause is resolved.
/// [`super::BufferPool::run`] and [`super::BufferPool::write`] handle this, so a step only propagates it with `?`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum StepInterruption {
    /// This page is not in the cache and must be fetched.
    Missing(PageId),
    /// This page's latch was not available in time while other latches were held. All must be released before a retry.
    Contended(PageId),
    /// The step is about to allocate pages up to this page number, and their protection group may have to be
    /// created first.
    NeedPages(PageId),
    /// The step is about to allocate a local page, for which disk space must be reserved first.
    NeedLocalPages,
    /// The mini-transaction needs up to this many log bytes, which is more than was reserved.
    NeedLog(u64),
    /// The step failed and is not retried.
    Failed(StorageError),
    /// The step has saved its progress, and no longer needs the pages that were fetched for it. It continues when this page has
    /// been fetched, or else when other tasks have run. A step that can read more pages than a B+tree has levels must use this.
    Advanced(Option<PageId>),
}

impl StepInterruption {
    /// Turns a missing page into [`StepInterruption::Advanced`] if the attempt has made progress that its step has saved.
    #[must_use]
    pub fn after_progress(self, has_advanced: bool) -> StepInterruption {
        match self {
            StepInterruption::Missing(page) if has_advanced => StepInterruption::Advanced(Some(page)),
            other => other,
        }
    }
}

impl From<StorageError> for StepInterruption {
    fn from(error: StorageError) -> StepInterruption {
        StepInterruption::Failed(error)
    }
}

/// The result of a step, which is a synchronous operation on cached pages that is rerun if it is interrupted.
pub type Step<T> = Result<T, StepInterruption>;
