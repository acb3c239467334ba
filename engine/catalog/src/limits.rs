//! Limits on the complexity of a statement. A statement that exceeds one fails with 54001 before it consumes resources.
//!
//! The parser limits the nesting depth of the text ([`sextant_parser`], 1000 levels). The limits here cover the other causes of
//! deep trees. Trees are bound, planned, evaluated and dropped recursively, on a stack of [`STACK_BYTES`].

use sextant_values::{SqlError, SqlResult, sqlstate};

/// The stack size of a thread that runs statements. Only the part in use takes memory. Unoptimised builds need more.
pub const STACK_BYTES: usize = if cfg!(debug_assertions) { 256 << 20 } else { 64 << 20 };

/// The maximum number of operators in one chain, where `a + b + c` has two. AND, OR and IN lists have no limit of their own.
pub const OPERATOR_CHAIN_MAX: usize = 10_000;

/// The maximum number of UNION, INTERSECT and EXCEPT operations in one query without parentheses.
pub const SET_OPERATIONS_MAX: usize = 2000;

/// The maximum nesting depth of subqueries, including expanded views.
pub const QUERY_DEPTH_MAX: usize = 200;

/// The maximum depth of a CTE's query tree, together with those of the CTEs that it reads. A simple CTE adds about three levels.
pub const CTE_DEPTH_MAX: usize = 3000;

/// The maximum number of relations in one FROM clause, which bounds the depth of the join tree.
pub const RELATIONS_MAX: usize = 64;

/// The maximum depth of an index expression. Vacuum and engine startup also evaluate these, on threads with smaller stacks.
pub const INDEX_EXPRESSION_DEPTH_MAX: usize = 100;

/// The maximum depth of nested routine calls. Each level uses stack for all the frames between one call and the next.
pub const CALL_DEPTH_MAX: u32 = 200;

/// The maximum number of statement parameters, which is the most that the wire protocol can carry.
pub const PARAMETERS_MAX: usize = 65_535;

/// The maximum number of fields in a row, counting those of nested rows. Each level of nesting can multiply it.
pub const NESTED_FIELDS_MAX: usize = 100_000;

/// The maximum number of defaults and domain constraints that one of them may use, directly or through others.
pub const NESTED_DEFINITIONS_MAX: usize = 2000;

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
