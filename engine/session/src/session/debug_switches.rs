//! Developer settings that force or forbid the alternative paths of the planner and the executor. A statement has the same result on
//! every path, so tests run it on each of them and compare.

use std::collections::BTreeMap;

use super::auto_explain::AutoExplain;
use super::planner_switches::PlannerSwitches;

/// Whether the executor uses an optional execution path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ExecutionPathSwitch {
    /// The executor decides by the size of the data.
    #[default]
    Auto,
    /// The executor takes the path wherever the plan allows it.
    Force,
    /// The executor never takes the path.
    Off,
}

/// Whether the planner may rewrite a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RewriteMode {
    On(PlannerSwitches),
    /// The plan follows the query as it is written.
    Off,
}

impl Default for RewriteMode {
    fn default() -> RewriteMode {
        RewriteMode::On(PlannerSwitches::default())
    }
}

/// The value of `plan_cache_mode`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PlanCacheMode {
    #[default]
    Auto,
    Generic,
    Custom,
}

/// The execution paths that a session's settings select. They are parsed when a setting changes, so a statement only reads a
/// field.
#[derive(Debug, Clone, Copy, Default)]
pub struct ExecutionPaths {
    pub vectorized: ExecutionPathSwitch,
    pub parallel: ExecutionPathSwitch,
    pub spill: ExecutionPathSwitch,
    pub storage_filters: ExecutionPathSwitch,
    pub rewrites: RewriteMode,
    pub plan_cache: PlanCacheMode,
    pub auto_explain: Option<AutoExplain>,
}

impl ExecutionPaths {
    /// Parses a session's settings. A missing setting has its default.
    pub fn from_settings(settings: &BTreeMap<String, String>) -> ExecutionPaths {
        let switch = |name: &str| match settings.get(name).map(String::as_str) {
            Some("force") => ExecutionPathSwitch::Force,
            Some("off") => ExecutionPathSwitch::Off,
            _ => ExecutionPathSwitch::Auto,
        };
        let parallel = switch("sextant.debug_parallel");
        ExecutionPaths {
            // Only the vectorized executor has parallel workers, so forcing parallelism forces it too.
            vectorized: match switch("sextant.debug_vectorized") {
                ExecutionPathSwitch::Auto if parallel == ExecutionPathSwitch::Force => {
                    ExecutionPathSwitch::Force
                }
                given => given,
            },
            parallel,
            spill: switch("sextant.debug_spill"),
            storage_filters: match switch("sextant.storage_filters") {
                ExecutionPathSwitch::Off => ExecutionPathSwitch::Off,
                _ => switch("sextant.debug_storage_filters"),
            },
            rewrites: if switch("sextant.debug_rewrites") == ExecutionPathSwitch::Off {
                RewriteMode::Off
            } else {
                RewriteMode::On(PlannerSwitches::from_settings(settings))
            },
            auto_explain: AutoExplain::from_settings(settings),
            plan_cache: match settings.get("plan_cache_mode").map(String::as_str) {
                Some("force_generic_plan") => PlanCacheMode::Generic,
                Some("force_custom_plan") => PlanCacheMode::Custom,
                _ => PlanCacheMode::Auto,
            },
        }
    }
}
