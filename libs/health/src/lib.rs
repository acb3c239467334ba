//! Turns facts about a cluster into findings. `sextant health`, `sextant status`, the alerts, the console and
//! the simulator all use this crate, which is a pure core.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`facts`], `purge_facts` | what the processes say about themselves |
//! | `assemble`, `demand` | combine the facts into a report, and decide which volumes need an engine |
//! | [`report`], `screen` | the state of the cluster, as JSON and as text |
//! | `rules` | derives the findings from the report |
//! | `finding` | the kinds of findings, and their runbooks |
//!
//! Invariants: every finding has a runbook. A duration comes from the monotonic clock of the process that
//! measured it, so one look at the cluster is enough, and a wrong wall clock hides no stall.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod assemble;
mod demand;
pub mod facts;
mod finding;
mod purge_facts;
pub mod report;
mod rules;
#[doc(hidden)]
pub mod samples;
mod screen;
#[cfg(test)]
mod tests;

pub use facts::{ArchiveFacts, EngineFacts, Facts, NodeFacts, ProcessFacts};
pub use finding::{Kind, Problem, Severity, summarise};
pub use purge_facts::PurgeFacts;
pub use report::Report;
pub use rules::{Limits, without_metadata};

/// A process counts as unresponsive if the metadata leader has not heard from it for this long.
pub const UNRESPONSIVE_AFTER_MS: u64 = 3000;
/// Work that makes no progress for this many seconds is stalled. The value is far above the pauses of a busy
/// cluster, and leaves time to report an outage within 30 s.
pub const STALLED_AFTER_S: u64 = 15;

/// Formats Unix time in seconds as UTC.
fn utc(seconds: u64, form: &str) -> String {
    sextant_node::utc::format(seconds.saturating_mul(1_000_000), form)
}
