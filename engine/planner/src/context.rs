//! What planning depends on besides the query and its tables.

use sextant_session::session::debug_switches::RewriteMode;
use sextant_session::session::planner_switches::{Method, PlannerSwitches, Rewrite};

/// The session's settings for one plan. Each entry point creates one, and a part that is planned later keeps a copy.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PlannerContext {
    switches: PlannerSwitches,
    has_security_levels: bool,
}

impl PlannerContext {
    /// The context for the parts of an unoptimized plan that only the optimizer can build, such as a locking scan.
    pub(crate) const ALL_ENABLED: PlannerContext =
        PlannerContext { switches: PlannerSwitches::ALL_ENABLED, has_security_levels: false };

    /// Returns the context of a session, or `None` if its queries must run as they are written.
    pub(crate) fn of(rewrites: RewriteMode) -> Option<PlannerContext> {
        match rewrites {
            RewriteMode::On(switches) => Some(PlannerContext { switches, has_security_levels: false }),
            RewriteMode::Off => None,
        }
    }

    /// Returns the context for a query that has policies or barrier views.
    pub(crate) fn with_security_levels(self) -> PlannerContext {
        PlannerContext { has_security_levels: true, ..self }
    }

    /// Whether a foreign server may get joins and groupings. It would not keep security levels apart.
    pub(crate) fn may_merge_foreign_scans(&self) -> bool {
        !self.has_security_levels
    }

    pub(crate) fn allows(&self, method: Method) -> bool {
        self.switches.allows_method(method)
    }

    pub(crate) fn allows_rewrite(&self, rewrite: Rewrite) -> bool {
        self.switches.allows_rewrite(rewrite)
    }
}
