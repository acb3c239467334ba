//! The compute node: SQL, transactions and indexes over a volume. It stores no data of its own.
//!
//! | crate | modules | purpose |
//! | --- | --- | --- |
//! | `sextant-pages` | [`buffer`], [`mtr`], [`space`], [`btree`] | synchronous, latched steps over cached pages; on a cache miss a step releases its latches and is retried after the fetch |
//! | `sextant-values` | [`types`] | PostgreSQL's types: text and binary formats, ordering, rows |
//! | `sextant-tables` | [`txn`], [`table`], [`spill`] | row versions, snapshots as LSNs, blocking row locks |
//! | `sextant-sql` | [`catalog`], [`sql`] | PostgreSQL's grammar and errors; Sextant's own binder, planner and executor |
//! | this one | [`wire`], [`session`], [`server`], [`door`], [`audit`], [`front`], [`run`], `replica`, `region`, `warmth`, `capacity`, `rest` | the wire protocol; transaction blocks, prepared statements, portals and COPY; authentication; auditing; the process; read replicas; cross-region replication; cache prewarming; autoscaling; auto-pause |
//!
//! A crate may depend only on those above it in this table.

pub mod audit;
mod capacity;
pub mod config;
mod copying;
pub mod door;
pub mod front;
mod http;
mod metrics;
mod pasts;
mod port;
mod region;
mod replica;
mod rest;
pub mod run;
pub mod server;
pub mod session;
mod warmth;
pub mod wire;

pub use config::EngineConfig;
pub use run::{EngineError, run};
pub use sextant_pages::{btree, buffer, mtr, space};
pub use sextant_sql::{self as sql, catalog};
pub use sextant_tables::{spill, table, txn};
pub use sextant_values as types;
