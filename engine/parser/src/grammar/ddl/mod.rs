//! Parses DDL statements: CREATE, ALTER, DROP, COMMENT and SECURITY LABEL.

mod aggregate;
mod alter;
mod alter_relation;
mod alter_table;
mod column;
mod constraint;
mod create;
mod definition;
mod drop;
mod foreign;
mod function;
mod index;
mod names;
mod object;
mod other;
mod partition;
mod replication;
mod rule;
mod schema;
mod sequence;
mod table;
mod text_search;
mod trigger;
mod types;
mod view;

pub(crate) use alter::rename;
