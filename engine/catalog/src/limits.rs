//! Limits on the complexity of a statement. A statement that exceeds one fails with an error of class 54 before it consumes resources.
//!
//! The parser limits the nesting depth of the text ([`sextant_parser`], 1000 levels). The limits here cover the other causes of
//! deep trees. Trees are bound, planned, evaluated and dropped recursively, on a stack of [`STACK_BYTES`].

pub use sextant_resources::STACK_BYTES;
use sextant_values::{SqlError, SqlResult, sqlstate};

/// The maximum number of operators in one chain, where `a + b + c` has two. AND, OR and IN lists have no limit of their own.
pub const OPERATOR_CHAIN_MAX: usize = 10_000;

/// The maximum number of UNION, INTERSECT and EXCEPT operations in one query without parentheses.
pub const SET_OPERATIONS_MAX: usize = 2000;

/// The maximum nesting depth of subqueries, including expanded views.
pub const QUERY_DEPTH_MAX: usize = 200;

/// The maximum depth of a bound statement, with the views, CTEs, inlined functions and domain constraints that it uses. An operator
/// is one level. It keeps the recursion that cannot fail within the stack's reserve.
pub const TREE_DEPTH_MAX: usize = 25_000;

/// The maximum number of relations in one FROM clause, which bounds the depth of the join tree.
pub const RELATIONS_MAX: usize = 1000;

/// The maximum depth of an index expression. Vacuum and engine startup also evaluate these, where nothing can stop them.
pub const INDEX_EXPRESSION_DEPTH_MAX: usize = 100;

/// The maximum depth of nested routine calls. Each level uses stack for all the frames between one call and the next.
pub const CALL_DEPTH_MAX: u32 = 2000;

/// The maximum number of statement parameters, which is the most that the wire protocol can carry.
pub const PARAMETERS_MAX: usize = 65_535;

/// The maximum number of fields in a row, counting those of nested rows. Each level of nesting can multiply it.
pub const NESTED_FIELDS_MAX: usize = 100_000;

/// The maximum number of defaults and domain constraints that one of them may use, directly or through others.
pub const NESTED_DEFINITIONS_MAX: usize = 2000;

/// The maximum length of a select list, in which each `*` can stand for thousands of columns.
pub const OUTPUT_COLUMNS_MAX: usize = 100_000;

/// The maximum number of a routine's input and output parameters together.
pub const ROUTINE_PARAMETERS_MAX: usize = 2500;

/// The maximum number of statements that rules may produce from one statement.
pub const RULE_STEPS_MAX: usize = 10_000;

/// Fails with 54001 if `count` exceeds `max`.
pub fn check_limit(count: usize, max: usize, what: &str) -> SqlResult<()> {
    if count <= max {
        return Ok(());
    }
    let message = format!("stack depth limit exceeded: {what}");
    Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, message).hint(format!("The limit is {max}.")))
}
