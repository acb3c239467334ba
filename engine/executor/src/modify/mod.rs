//! INSERT, UPDATE, DELETE and MERGE, with the constraints, policies and triggers that they run.

mod append_only;
mod before_row;
mod bulk_change;
mod bulk_delete;
pub mod bulk_insert;
mod bulk_upsert;
mod capture;
pub(crate) mod conflict;
pub mod constraints;
pub mod deferred;
pub(crate) mod dml;
pub mod foreign_keys;
mod foreign_table;
pub(crate) mod hierarchy;
mod insert;
pub mod insert_series;
mod insert_source;
pub(crate) mod instead;
pub mod leaves;
pub(crate) mod merge;
pub mod moving;
pub(crate) mod plain_insert;
mod planning;
mod reachable;
pub(crate) mod refresh;
pub(crate) mod returned;
pub(crate) mod self_modified;
pub mod statement;
pub(crate) mod stepped;
pub(crate) mod target;
mod transition_tables;
pub(crate) mod triggers;
mod unused_values;
mod write_checks;

pub use foreign_table::{copy_to_foreign_table, refuse_transition_tables};
