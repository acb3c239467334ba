//! Bound calls of built-in and user-defined aggregates.

use std::sync::Arc;

use sextant_values::{Datum, SqlType};

use crate::aggregates::{Aggregate, InputOrder};
use crate::{Expr, SortKey};

/// A bound aggregate call.
#[derive(Debug, Clone)]
pub struct AggregateCall {
    pub aggregate: &'static Aggregate,
    /// The definition of the aggregate, if it is user-defined.
    pub user_defined: Option<Arc<UserAggregate>>,
    /// The aggregated arguments, evaluated for each input row.
    pub args: Vec<Expr>,
    /// The direct arguments of an ordered-set aggregate, evaluated once per group. After grouping they refer to the group keys.
    pub direct_args: Vec<Expr>,
    /// The types of all arguments, the direct ones first.
    pub arg_types: Vec<SqlType>,
    pub distinct: bool,
    /// The order of the input rows. Empty if the order does not affect the result.
    pub sort_keys: Vec<SortKey>,
    pub filter: Option<Expr>,
    pub result_type: SqlType,
}

impl PartialEq for AggregateCall {
    fn eq(&self, other: &AggregateCall) -> bool {
        std::ptr::eq(self.aggregate, other.aggregate)
            && self.user_defined == other.user_defined
            && (&self.args, &self.direct_args, &self.arg_types)
                == (&other.args, &other.direct_args, &other.arg_types)
            && (self.distinct, &self.sort_keys, &self.filter)
                == (other.distinct, &other.sort_keys, &other.filter)
    }
}

impl AggregateCall {
    /// Whether this is a built-in ordered-set or hypothetical-set aggregate, which requires WITHIN GROUP.
    pub fn is_ordered_set(&self) -> bool {
        matches!(self.aggregate.run.input_order, InputOrder::OrderedSet(_) | InputOrder::Hypothetical)
    }

    /// Returns the expressions evaluated for each input row: arguments, FILTER and ORDER BY.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        self.args.iter().chain(&self.filter).chain(self.sort_keys.iter().map(|by| &by.expr))
    }

    /// Mutable version of `exprs`.
    pub fn exprs_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        self.args.iter_mut().chain(&mut self.filter).chain(self.sort_keys.iter_mut().map(|by| &mut by.expr))
    }

    /// Returns all expressions of the call, including the direct arguments.
    pub fn all_exprs_mut(&mut self) -> Vec<&mut Expr> {
        let own = self.args.iter_mut().chain(&mut self.filter).chain(&mut self.direct_args);
        own.chain(self.sort_keys.iter_mut().map(|by| &mut by.expr)).collect()
    }
}

/// A bound support function of an aggregate, as an expression over the state followed by the arguments.
#[derive(Debug, Clone)]
pub struct AggregateSupportCall {
    pub expr: Expr,
    /// Whether the function is strict, and so is not called with NULL inputs.
    pub is_strict: bool,
}

/// The initial state and support functions of an aggregate, in either plain or moving-aggregate mode.
#[derive(Debug, Clone)]
pub struct UserAggregateFunctions {
    pub initial_state: Datum,
    pub transition: AggregateSupportCall,
    /// The first argument cast to the state type. It initializes the state if the transition function is strict and the initial
    /// state is NULL.
    pub first_arg_as_state: Option<Expr>,
    pub inverse_transition: Option<AggregateSupportCall>,
    pub final_function: Option<AggregateSupportCall>,
}

/// A user-defined aggregate, bound for the argument types of one call.
#[derive(Debug, Clone)]
pub struct UserAggregate {
    pub oid: u32,
    pub plain: UserAggregateFunctions,
    pub with_moving_mode: Option<UserAggregateFunctions>,
    /// Whether the start of the window frame moves, so that moving-aggregate mode is used if the aggregate has one.
    pub moves: bool,
    /// The number of direct arguments, if this is an ordered-set aggregate.
    pub direct_arg_count: Option<usize>,
}

impl UserAggregate {
    pub fn active_functions(&self) -> &UserAggregateFunctions {
        self.with_moving_mode.as_ref().filter(|_| self.moves).unwrap_or(&self.plain)
    }

    /// Returns a copy that uses moving-aggregate mode, if the aggregate has one.
    pub(super) fn with_moving_mode(&self) -> UserAggregate {
        UserAggregate { moves: true, ..self.clone() }
    }
}

impl PartialEq for UserAggregate {
    fn eq(&self, other: &UserAggregate) -> bool {
        (self.oid, self.moves) == (other.oid, other.moves)
    }
}
