//! I17, truth: whenever clients cannot commit for 30 s, health reports a critical problem. If a time within
//! the retention window cannot be restored, it reports a problem with backups. Source:
//! docs/operations/monitoring.md.

use sextant_redo::Lsn;

use crate::time::{SECOND, Time};
use crate::{CheckResult, check};

/// The longest outage that health may leave unreported.
pub const REPORT_DEADLINE: Time = 30 * SECOND;
/// How long before the first commit health may already report that the outage is over.
pub const RESUME_TIME: Time = 5 * SECOND;

/// Checks an outage that has lasted for `stalled`. Health last reported a critical problem `unreported` ago.
pub fn check_outage_reported(stalled: Time, unreported: Time) -> CheckResult {
    check("I17", stalled < REPORT_DEADLINE || unreported <= RESUME_TIME, || {
        format!("no commit for {} s, but health reports no critical problem", stalled / SECOND)
    })
}

/// Checks a gap in the archive at `point`, about which health has been silent for `unreported`.
pub fn check_gap_reported(point: Lsn, unreported: Time) -> CheckResult {
    check("I17", unreported <= REPORT_DEADLINE, || {
        format!("{point} cannot be restored, but health reports no problem with backups")
    })
}
