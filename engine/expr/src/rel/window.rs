//! Bound window calls and their frames.

use std::sync::Arc;

use sextant_parser::ast::{FrameExclusion, FrameUnits};
use sextant_values::SqlType;

use super::AggregateCall;
use crate::aggregates::WindowFunction;
use crate::{Expr, SortKey};

/// A call with OVER: an aggregate or a dedicated window function.
#[derive(Debug, Clone, PartialEq)]
pub enum WindowCall {
    Aggregate(AggregateCall),
    Function(WindowFunction, Vec<Expr>),
}

impl WindowCall {
    /// Whether the call reads the window frame, as opposed to the whole partition.
    pub fn uses_frame(&self) -> bool {
        match self {
            WindowCall::Aggregate(_) => true,
            WindowCall::Function(function, _) => function.uses_frame(),
        }
    }

    pub fn is_volatile(&self) -> bool {
        self.exprs().into_iter().any(Expr::is_volatile)
    }

    /// Switches a user-defined aggregate to moving-aggregate mode, for frames whose start moves. Calls with volatile arguments are
    /// unchanged.
    pub fn moving(self) -> WindowCall {
        match self {
            WindowCall::Aggregate(call) if !call.exprs().any(Expr::is_volatile) => {
                let made = call.user_defined.as_ref().map(|made| Arc::new(made.with_moving_mode()));
                WindowCall::Aggregate(AggregateCall { user_defined: made, ..call })
            }
            other => other,
        }
    }

    /// Returns the expressions that are evaluated for each input row.
    pub fn exprs(&self) -> Vec<&Expr> {
        match self {
            WindowCall::Aggregate(call) => call.exprs().collect(),
            WindowCall::Function(_, args) => args.iter().collect(),
        }
    }

    pub fn exprs_mut(&mut self) -> Vec<&mut Expr> {
        match self {
            WindowCall::Aggregate(call) => call.exprs_mut().collect(),
            WindowCall::Function(_, args) => args.iter_mut().collect(),
        }
    }
}

/// A group of window calls that share PARTITION BY and ORDER BY, and so are computed by one plan node.
#[derive(Debug, Clone)]
pub struct WindowGroup {
    /// The PARTITION BY columns.
    pub partition_by: Vec<(usize, SqlType)>,
    /// The ORDER BY columns.
    pub order_by: Vec<(usize, SortKey)>,
    pub frames: Vec<Frame>,
    /// Each call, with the index of its frame in `frames`.
    pub calls: Vec<(WindowCall, usize)>,
}

impl WindowGroup {
    /// Whether `other` has the same partition keys and the same ordering.
    pub fn has_rows_of(&self, other: &WindowGroup) -> bool {
        let all_in = |a: &WindowGroup, b: &WindowGroup| {
            a.partition_by.iter().all(|column| b.partition_by.contains(column))
        };
        self.order_by == other.order_by && all_in(self, other) && all_in(other, self)
    }

    /// Returns the sort keys that group the input by partition and order it within each one.
    pub fn sort_keys(&self) -> Vec<SortKey> {
        let partition = self.partition_by.iter().map(|(n, ty)| SortKey {
            expr: Expr::Column(*n),
            ty: *ty,
            order: Default::default(),
        });
        let mut keys: Vec<SortKey> = Vec::new();
        for key in partition.chain(self.order_by.iter().map(|(_, by)| by.clone())) {
            // A repeated sort key has no effect.
            if !keys.iter().any(|known| known.expr == key.expr) {
                keys.push(key);
            }
        }
        keys
    }
}

/// A bound window frame.
#[derive(Debug, Clone, PartialEq)]
pub struct Frame {
    pub units: FrameUnits,
    pub start: FrameEdge,
    pub end: FrameEdge,
    pub exclude: FrameExclusion,
}

/// The start or end bound of a window frame.
#[derive(Debug, Clone, PartialEq)]
pub enum FrameEdge {
    /// UNBOUNDED PRECEDING for a start bound, UNBOUNDED FOLLOWING for an end bound.
    Unbounded,
    CurrentRow,
    Offset(Box<FrameOffset>),
}

/// An `offset PRECEDING` or `offset FOLLOWING` bound, in rows, peer groups or a value distance.
#[derive(Debug, Clone, PartialEq)]
pub struct FrameOffset {
    pub is_preceding: bool,
    /// The offset, which is constant for all rows.
    pub offset: Expr,
    /// The expressions that compare sort keys with the offset, in RANGE mode only.
    pub range_exprs: Option<RangeOffsetExprs>,
}

/// The expressions that test whether a sort key lies within a RANGE offset.
#[derive(Debug, Clone, PartialEq)]
pub struct RangeOffsetExprs {
    /// Computes the boundary value from the current row's sort key (column 0) and the offset (column 1).
    pub boundary: Expr,
    /// Tests whether a sort key (column 0) is on the frame's side of the boundary value (column 1).
    pub in_range_test: Expr,
    /// Tests whether the offset (column 0) is negative.
    pub negative_offset_test: Expr,
}

impl Frame {
    /// Whether the bounds are in ROWS mode, and so do not include the peers of a row.
    pub fn counts_rows(&self) -> bool {
        self.units == FrameUnits::Rows
    }

    /// Returns the offset expressions of the frame's bounds.
    pub fn offsets(&self) -> impl Iterator<Item = &Expr> {
        [&self.start, &self.end].into_iter().filter_map(|edge| match edge {
            FrameEdge::Offset(offset) => Some(&offset.offset),
            FrameEdge::Unbounded | FrameEdge::CurrentRow => None,
        })
    }
}

impl Default for Frame {
    /// Returns the default frame: from the start of the partition to the last peer of the current row.
    fn default() -> Frame {
        Frame {
            units: FrameUnits::Range,
            start: FrameEdge::Unbounded,
            end: FrameEdge::CurrentRow,
            exclude: FrameExclusion::NoOthers,
        }
    }
}
