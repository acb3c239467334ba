//! Renders syntax trees as SQL text through `Display`. The output parses back to an equal tree.
//!
//! The style follows PostgreSQL's `pg_get_viewdef`: keywords in upper case, types by their SQL names, and parentheses where
//! needed.

mod call;
mod ddl;
mod expr;
mod from;
mod json;
mod pieces;
mod query;
mod statement;
mod types;
mod utility;
mod words;
mod write;
mod xml;

pub use pieces::{Piece, Pieces};
pub(crate) use words::{Body, Clause, Joined, ListClause, Name, NameClause, Names, NamesClause, Text, when};
pub use words::{quote_identifier, quote_literal};
