//! Bound, typed expressions and their evaluation. Every operator and function is already resolved to a Rust function, so
//! evaluation needs no lookups. Evaluation borrows values where it can, and is synchronous until a call must wait.
//!
//! | module | job |
//! | --- | --- |
//! | `rel` | the logical query tree, which an expression contains as a subquery |
//! | `aggregates` | built-in aggregates and window functions |
//! | `arguments`, `function`, `overloads`, `patterns`, `pure_call`, `set_returning` | calls of built-in functions |
//! | `eval`, `context`, `operators` | the evaluator, what it can read, and operators and casts |
//! | `guards` | conditions that protect an earlier one from an error |
//! | `leakproof` | the operations that may see rows which a policy hides |
//! | `failure` | expressions that only raise an error |
//! | `suspend` | waiting in the middle of an evaluation |
//! | `routine`, `sequence`, `large_object`, `subquery_result` | calls that may wait |
//! | `partial_read` | calls that read only a part of a stored value |
//! | `constant_calls` | the results of IMMUTABLE routines with constant arguments |
//! | `repeated_shapes` | the shapes that a statement computes again and again |
//! | `scan_keys` | the values that a scan computes before it starts |
//! | `domain`, `in_list`, `quantified`, `subscripts`, `switch` | the evaluation of single constructs |
//! | `walk`, `clone`, `implies`, `row_facts`, `index_meaning`, `show` | traversal, analysis and printing |
//! | `immutable` | evaluation without a session |
//! | `row_codec`, `sort_key` | the encoding and order of rows |
//! | `foreign` | scans of foreign tables, and the SQL for their servers |
//! | `spilled_rows` | scans of transition tables that are on disk |

pub mod aggregates;
mod arguments;
mod clone;
mod constant_calls;
mod context;
mod deprecated;
mod domain;
mod eval;
mod failure;
pub mod foreign;
mod function;
mod guards;
pub mod immutable;
mod implies;
mod in_list;
mod index_meaning;
mod large_object;
mod leakproof;
mod operators;
mod overloads;
mod partial_read;
mod patterns;
mod pure_call;
mod quantified;
pub mod rel;
mod repeated_shapes;
mod routine;
pub mod row_codec;
mod row_facts;
mod scan_keys;
mod sequence;
mod set_returning;
mod show;
mod sort_key;
mod spilled_rows;
mod subquery_result;
mod subscripts;
mod suspend;
mod switch;
mod walk;

use std::sync::Arc;

pub use context::{EvalCx, SubplanResults};
pub use domain::DomainConstraints;
pub use function::{Function, FunctionImpl, SESSION_ARGUMENT_BYTES, SessionBody, WaitingBody, builtin_cost};
pub use implies::implies;
pub use in_list::{HashedInListCache, InListId, InListItems};
pub use index_meaning::{
    any_evaluated, any_in_key, depends_on_settings, has_alike_functions, is_printed_with_floats,
    means_the_same, needs_interpreter,
};
pub use large_object::LargeObjectOp;
pub use leakproof::{has_leakproof_comparisons, is_leakproof_cast, is_leakproof_function};
pub use overloads::{extension_call, has_extension_type, of_extensions, of_values, resolve_overload};
pub use partial_read::ColumnUse;
pub use patterns::{ILIKE, LIKE, MATCH, MATCH_ANY_CASE};
pub use pure_call::pure_part;
pub use routine::{
    CallOutcome, Callee, CompiledRoutine, CompiledSlot, ExecutePrivilege, InputCollation, RoutineCall,
};
pub use row_codec::encode_values;
pub use row_facts::RowFacts;
pub use row_facts::negator;
pub use scan_keys::{KeyCx, WaitingKeys};
pub use sequence::next_value;
pub use set_returning::{ColumnMapping, FunctionScanItem, RowsSource, SetReturningCall};
use sextant_catalog::SequenceInfo;
use sextant_values::operators::{Binary, Unary};
pub use sextant_values::{Comparison, cast};
use sextant_values::{Datum, EnumType, RowShape, SqlType};
pub use sort_key::SortKey;
pub use spilled_rows::SpilledRows;
pub use subquery_result::{SubqueryResult, SubquerySlot, SubqueryValueSet, SubqueryValueSetBuilder};
pub use suspend::{CallFuture, CallHost, Interrupt, Statement, Step, Suspended, wait};
pub use switch::{Arm, SimpleCase};
pub use walk::is_printed_as_name;

use self::rel::SubPlan;

/// A bound expression over the columns of an input row.
#[derive(Debug)]
pub enum Expr {
    Const(Datum),
    /// A column of the input row.
    Column(usize),
    /// A statement parameter (0-based).
    Param(usize),
    /// An aggregate of the query (0-based). It is replaced by a column reference before planning.
    Aggregate(usize),
    /// A set-returning function in the select list (0-based). It is replaced by a column reference before planning.
    SetReturning(usize),
    /// A window function of the query (0-based). It is replaced by a column reference before planning.
    Window(usize),
    /// `GROUPING(...)` over grouping expressions. It is replaced by a column reference before planning.
    Grouping(Vec<Expr>),
    /// An outer reference: an argument (0-based) of the enclosing correlated subquery.
    Outer(usize),
    /// The value of a correlated subquery.
    SubPlan(Box<SubPlan>),
    /// The value of an uncorrelated subquery (0-based), which runs when it is first needed.
    Subquery(usize),
    Unary(&'static Unary, Box<Expr>),
    Binary(&'static Binary, Box<(Expr, Expr)>),
    Compare(Comparison, SqlType, Box<(Expr, Expr)>),
    /// `IS [NOT] DISTINCT FROM`. The flag is true for NOT.
    Distinct(bool, SqlType, Box<(Expr, Expr)>),
    And(Vec<Expr>),
    Or(Vec<Expr>),
    Not(Box<Expr>),
    /// `IS [NOT] NULL`. The flag is true for NOT.
    IsNull(bool, Box<Expr>),
    /// `IS [NOT] TRUE` or `IS [NOT] FALSE`: the value to test for, and whether the test is negated.
    IsBool(bool, bool, Box<Expr>),
    /// `[NOT] IN (list)`: the operand, the list, the comparison type, and whether the test is negated.
    In(Box<Expr>, InListItems, SqlType, bool),
    /// `[NOT] IN` over an uncorrelated subquery: the operand, the subquery's index, the comparison type, and whether the test is
    /// negated.
    InSubquery(Box<Expr>, usize, SqlType, bool),
    Case(Vec<(Expr, Expr)>, Box<Expr>),
    /// A CASE whose operand must be evaluated only once.
    Switch(Box<SimpleCase>),
    Coalesce(Vec<Expr>),
    /// GREATEST if the flag is true, otherwise LEAST.
    MinMax(bool, SqlType, Vec<Expr>),
    Cast(Box<Cast>),
    Call(Box<Call>),
    /// A call of a user-defined routine.
    Routine(Box<RoutineCall>),
    /// An ANY or ALL comparison with an array.
    Quantified(Box<Quantified>),
    /// A `ROW(...)` constructor.
    Row(Arc<RowShape>, Vec<Expr>),
    /// A field (0-based) of a composite value.
    Field(Box<Expr>, usize),
    NextVal(Arc<SequenceInfo>),
    /// A coercion to a domain, which checks the domain's constraints.
    Domain(Box<Expr>, Arc<DomainConstraints>),
}

/// A call of a built-in function or operator.
#[derive(Debug, Clone)]
pub struct Call {
    pub function: &'static Function,
    pub args: Vec<Expr>,
    /// The types of the arguments.
    pub arg_types: Vec<SqlType>,
    pub result_type: SqlType,
    /// Whether the last argument is a VARIADIC array that is expanded into separate arguments.
    pub expands_variadic: bool,
}

/// A comparison with any or all elements of an array.
#[derive(Debug, Clone)]
pub struct Quantified {
    pub in_list_id: InListId,
    pub requires_all: bool,
    /// Whether the elements are the rows of a subquery instead of an array value.
    pub is_subquery: bool,
    pub left_operand: Expr,
    pub array: Expr,
    /// The comparison, evaluated over a two-column row of the left operand and one element.
    pub comparison: Expr,
}

/// A type cast.
#[derive(Debug, Clone)]
pub struct Cast {
    pub expr: Expr,
    pub source_type: SqlType,
    pub target_type: SqlType,
    pub explicit: bool,
    /// Whether the result is only compared. A date beyond the range of timestamps then sorts after every finite timestamp.
    pub is_compared: bool,
    /// Whether the session prints the value differently from the default settings, with which index and partition keys are computed.
    pub has_session_format: bool,
    /// The target enum type, if this is a cast to an enum.
    pub enum_type: Option<Arc<EnumType>>,
}
