//! A recursive-descent parser for PostgreSQL 15's grammar. Names in parentheses in the comments refer to rules in PostgreSQL's
//! `gram.y`.

pub(crate) mod cursor;
mod ddl;
pub(crate) mod expr;
mod index_column;
mod merge;
mod names;
mod operators;
mod query;
mod statement;
mod types;
mod utility;
mod write;
