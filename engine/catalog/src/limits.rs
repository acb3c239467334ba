//! How much a statement may ask for. What is past a limit is refused with 54001, before it costs anything.
//!
//! The parser bounds how deep a text nests ([`sextant_parser`], 1000 levels); what follows bounds what else makes trees deep.
//! Trees are bound, planned, evaluated and dropped on the stack: a thread that runs statements has [`STACK_BYTES`] of it.

use sextant_values::{SqlError, SqlResult, sqlstate};

/// The stack of a thread that runs statements. Only what a statement uses takes memory; unoptimised code needs more.
pub const STACK_BYTES: usize = if cfg!(debug_assertions) { 256 << 20 } else { 64 << 20 };

/// Operators in one chain: `a + b + c` has two. AND, OR and IN lists have no limit of their own.
pub const CHAIN_MAX: usize = 10_000;

/// UNION, INTERSECT and EXCEPT in one query without parentheses.
pub const SET_OPERATIONS_MAX: usize = 2000;

/// Queries within queries, those of views included.
pub const QUERY_DEPTH_MAX: usize = 200;

/// Relations of one FROM clause: the tree of joins is as deep as that.
pub const RELATIONS_MAX: usize = 64;

/// How deep an expression may be that an index has: vacuum and the start of the engine evaluate it, too, on threads with less
/// stack.
pub const INDEX_EXPRESSION_DEPTH_MAX: usize = 100;

/// Calls within calls. Each takes stack for all that is between one and the next.
pub const CALL_DEPTH_MAX: u32 = 200;

/// As many parameters as the protocol can carry.
pub const PARAMETERS_MAX: usize = 65_535;

/// Refuses more than `max` of something.
pub fn check(count: usize, max: usize, what: &str) -> SqlResult<()> {
    if count <= max {
        return Ok(());
    }
    let message = format!("stack depth limit exceeded: {what}");
    Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, message).hint(format!("The limit is {max}.")))
}
