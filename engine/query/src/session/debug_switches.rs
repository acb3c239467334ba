//! Developer settings that force or forbid the alternative paths of the planner and the executor. A statement has the same result on
//! every path, so tests run it on each of them and compare.

use std::collections::BTreeMap;

/// The name of the setting that disables planner rewrites. Prepared plans depend on it.
pub const REWRITES: &str = "sextant.debug_rewrites";

/// Whether the executor uses an optional execution path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Switch {
    /// The executor decides by the size of the data.
    #[default]
    Auto,
    /// The executor takes the path wherever the plan allows it.
    Force,
    /// The executor never takes the path.
    Off,
}

/// Whether the planner may rewrite a query.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Rewrites {
    #[default]
    On,
    /// The plan follows the query as it is written.
    Off,
}

/// The execution paths that a session's settings select. They are parsed when a setting changes, so a statement only reads a
/// field.
#[derive(Debug, Clone, Copy, Default)]
pub struct ExecutionPaths {
    pub vectorized: Switch,
    pub parallel: Switch,
    pub spill: Switch,
    pub storage_filters: Switch,
    pub rewrites: Rewrites,
}

impl ExecutionPaths {
    /// Parses a session's settings. A missing setting has its default.
    pub fn of(settings: &BTreeMap<String, String>) -> ExecutionPaths {
        let switch = |name: &str| match settings.get(name).map(String::as_str) {
            Some("force") => Switch::Force,
            Some("off") => Switch::Off,
            _ => Switch::Auto,
        };
        let parallel = switch("sextant.debug_parallel");
        ExecutionPaths {
            // Only the vectorized executor has parallel workers.
            vectorized: match switch("sextant.debug_vectorized") {
                Switch::Auto if parallel == Switch::Force => Switch::Force,
                given => given,
            },
            parallel,
            spill: switch("sextant.debug_spill"),
            storage_filters: match switch("sextant.storage_filters") {
                Switch::Off => Switch::Off,
                _ => switch("sextant.debug_storage_filters"),
            },
            rewrites: if switch(REWRITES) == Switch::Off { Rewrites::Off } else { Rewrites::On },
        }
    }
}
