//! The json and jsonb types.
//!
//! | module | purpose |
//! | --- | --- |
//! | `scan`, `string` | the streaming JSON parser and its errors |
//! | `parts` | the top-level parts of a json text that is known to be valid |
//! | `encoded` | the binary jsonb format, with random access to members and elements |
//! | `locate` | the same access to a value that is not in memory |
//! | `node` | a tree for building jsonb values |
//! | `write`, `order` | jsonb output, comparison and sort keys |
//! | `edit` | changes at a path |
//! | `assign` | subscript assignment, which creates missing parts of the path |
//! | `document` | a common read interface for both types |
//! | `from_sql`, `to_sql` | conversion between SQL values and JSON |
//!
//! Invariants: no value nests deeper than [`DEPTH_MAX`], so functions may safely recurse into values.

mod assign;
mod document;
mod edit;
mod encoded;
mod from_sql;
mod locate;
mod node;
mod order;
mod parts;
mod scan;
mod string;
mod to_sql;
mod write;

use crate::{SqlError, SqlResult, sqlstate};

pub use assign::assign_subscript;
pub(crate) use document::{Document, JsonContents, map_strings, text_with_mapped_strings};
pub(crate) use edit::{Change, Step, concatenated, set_path, without_nulls};
pub use encoded::{Elements, Json, Jsonb, Members, Number};
pub use from_sql::{append_json, json_key};
pub(crate) use from_sql::{append_json_with_newlines, datum_to_node};
pub(crate) use locate::Located;
pub(crate) use node::Node;
pub(crate) use order::{compare, compare_numbers, contains, encode_key};
pub(crate) use scan::{Event, Scanner, validate_json};
pub(crate) use string::quote;
pub(crate) use to_sql::{json_to_datum, populate_record};
pub(crate) use write::{pretty, write};

/// The maximum nesting depth of JSON objects and arrays.
pub const DEPTH_MAX: usize = 1000;

/// Raises `54001` if `depth` exceeds the nesting limit.
fn check_depth(depth: usize) -> SqlResult<()> {
    if depth <= DEPTH_MAX {
        return Ok(());
    }
    let detail = format!("JSON objects and arrays can be nested at most {DEPTH_MAX} levels deep.");
    Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded").detail(detail))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `assign_subscript`")]
pub use self::assign_subscript as assigned;
