//! Renders DDL statements as SQL.

mod alter_table;
mod column;
mod foreign;
mod object;
mod options;
mod relation;
mod replication;
mod routine;
mod table;
mod text_search;
mod trigger;
mod types;

pub(crate) use object::{Object, TextOrNull};
pub(crate) use options::{Command, Options};
