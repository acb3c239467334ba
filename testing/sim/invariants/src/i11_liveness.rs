//! I11, liveness: after the faults end, commits resume and copies converge within the deadlines. Queues are bounded at all times.
//! Source: docs/internals/testing.md.

use sextant_meta::PgInfo;
use sextant_volume::quorum::COPIES;

use crate::time::{SECOND, Time};
use crate::{CheckResult, check};

/// The time allowed for the first commit after the faults end. It also limits each gap between commits, until
/// a commit that started after the faults completes. Commits queued earlier complete first, and they are slow
/// when memory is short.
pub const COMMIT_DEADLINE: Time = 5 * SECOND;
/// Replaces [`COMMIT_DEADLINE`] if a copy may have to be rebuilt before the first commit.
pub const REPAIR_DEADLINE: Time = 30 * SECOND;
/// The time allowed from the end of the faults until all copies are equal.
pub const CONVERGE_DEADLINE: Time = 60 * SECOND;
/// The maximum number of requests that may be queued at a node or a writer.
pub const QUEUE_MAX: usize = 5_000;

/// Checks that `what` is either `done` or still within its deadline. `since` is the time since the faults ended.
pub fn check_deadline(what: &str, done: bool, since: Time, deadline: Time) -> CheckResult {
    check("I11", done || since <= deadline, || format!("{what}: not reached after {} ms", since / 1000))
}

/// Checks that a node has not exited for a reason (`why`) that no injected fault explains.
pub fn check_no_unexpected_exit(node: usize, why: Option<&String>) -> CheckResult {
    check("I11", why.is_none(), || format!("node {node} exited unexpectedly: {why:?}"))
}

/// Checks that a group has six members again, and that all of them are among its `intact` copies.
pub fn check_six_copies(group: &PgInfo, intact: usize) -> CheckResult {
    check("I11", intact == COPIES && group.members.len() == COPIES, || {
        format!("six copies have not returned: {intact} are intact in {group:?}")
    })
}

/// Checks that a queue's length does not exceed the limit.
pub fn check_queue_bounded(whose: &str, length: usize) -> CheckResult {
    check("I11", length <= QUEUE_MAX, || format!("too many requests are queued at {whose}: {length}"))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_deadline`")]
pub use self::check_deadline as in_time;
#[deprecated(since = "0.3.0", note = "renamed to `check_no_unexpected_exit`")]
pub use self::check_no_unexpected_exit as nodes_run;
#[deprecated(since = "0.3.0", note = "renamed to `check_queue_bounded`")]
pub use self::check_queue_bounded as queues_are_bounded;
