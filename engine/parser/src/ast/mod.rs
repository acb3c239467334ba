//! Raw syntax trees. They represent the text as written: names are not resolved and types are not computed.
//!
//! Nodes are named after PostgreSQL's grammar where it has a name for them.
//!
//! Invariants: identifiers are already folded to lower case (unless quoted) and truncated to 63 bytes; parentheses produce no
//! node; equality of trees ignores source positions.

mod alter_table;
mod expr;
mod extended;
mod foreign;
mod function;
mod json;
mod name;
mod object;
mod query;
mod relation;
mod replication;
mod role;
mod routine;
mod statement;
mod table;
mod text_search;
mod trigger;
mod utility;
mod write;
mod xml;

pub use alter_table::*;
pub use expr::*;
pub use extended::*;
pub use foreign::*;
pub use function::*;
pub use json::*;
pub use name::*;
pub use object::*;
pub use query::*;
pub use relation::*;
pub use replication::*;
pub use role::*;
pub use routine::*;
pub use statement::*;
pub use table::*;
pub use text_search::*;
pub use trigger::*;
pub use utility::*;
pub use write::*;
pub use xml::*;

// Aliases for the names that release 0.2.0 exported, kept for compatibility.
#[deprecated(since = "0.3.0", note = "renamed to `IndirectionStep`")]
pub use self::IndirectionStep as PathStep;
#[deprecated(since = "0.3.0", note = "renamed to `SourcePosition`")]
pub use self::SourcePosition as At;
#[deprecated(since = "0.3.0", note = "renamed to `SqlValueFunction`")]
pub use self::SqlValueFunction as KeywordValue;
#[deprecated(since = "0.3.0", note = "renamed to `UnparsedStatement`")]
pub use self::UnparsedStatement as OtherStatement;
