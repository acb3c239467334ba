//! Tests of the engine's SQL server over an in-memory volume, with raw protocol messages, real drivers and PostgreSQL's tools.

mod authentication;
mod catalog_format;
mod channels;
mod commits;
mod conflicts;
mod copy;
mod cursors;
mod encodings;
mod harness;
mod large_objects;
mod later_versions;
mod life;
mod lock_waits;
mod migrations;
mod monitoring;
mod nesting;
mod online_rewrite;
mod outcomes;
mod protocol;
mod raw;
mod routed;
mod session;
mod sql;
mod stops;
mod tools;
mod types;
