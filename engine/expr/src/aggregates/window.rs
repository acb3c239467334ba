//! Built-in window functions that are not aggregates.

use sextant_values::functions::Function;
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin, resolve};
use sextant_values::{SqlType, function};

/// A built-in window function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WindowFunction {
    RowNumber,
    Rank,
    DenseRank,
    PercentRank,
    CumeDist,
    Ntile,
    Lag,
    Lead,
    FirstValue,
    LastValue,
    NthValue,
}

use WindowFunction as W;

static ALL: &[Function<WindowFunction>] = &[
    function!("row_number", [] -> INT8, W::RowNumber),
    function!("rank", [] -> INT8, W::Rank),
    function!("dense_rank", [] -> INT8, W::DenseRank),
    function!("percent_rank", [] -> FLOAT8, W::PercentRank),
    function!("cume_dist", [] -> FLOAT8, W::CumeDist),
    function!("ntile", [INT4] -> INT4, W::Ntile),
    function!("lag", [ANYELEMENT] -> ANYELEMENT, W::Lag),
    function!("lag", [ANYELEMENT, INT4] -> ANYELEMENT, W::Lag),
    function!("lag", [ANYCOMPATIBLE, INT4, ANYCOMPATIBLE] -> ANYCOMPATIBLE, W::Lag),
    function!("lead", [ANYELEMENT] -> ANYELEMENT, W::Lead),
    function!("lead", [ANYELEMENT, INT4] -> ANYELEMENT, W::Lead),
    function!("lead", [ANYCOMPATIBLE, INT4, ANYCOMPATIBLE] -> ANYCOMPATIBLE, W::Lead),
    function!("first_value", [ANYELEMENT] -> ANYELEMENT, W::FirstValue),
    function!("last_value", [ANYELEMENT] -> ANYELEMENT, W::LastValue),
    function!("nth_value", [ANYELEMENT, INT4] -> ANYELEMENT, W::NthValue),
];

impl WindowFunction {
    /// Returns the signatures of all built-in window functions.
    pub fn all() -> impl Iterator<Item = &'static Function<WindowFunction>> {
        ALL.iter()
    }

    /// Whether a built-in window function has this name.
    pub fn exists(name: &str) -> bool {
        ALL.iter().any(|of| of.name == name)
    }

    /// Resolves a call to a window function by name and argument types.
    pub fn find(
        name: &str,
        given: &[SqlType],
    ) -> Result<ResolvedBuiltin<'static, WindowFunction>, OverloadError> {
        resolve(ALL.iter().filter(|of| of.name == name), given)
    }

    /// Whether the function reads the window frame rather than the whole partition.
    pub fn uses_frame(self) -> bool {
        matches!(self, W::FirstValue | W::LastValue | W::NthValue)
    }
}
