//! The compute node: SQL, transactions and indexes over a volume. It stores no data of its own.
//!
//! | crate | modules | purpose |
//! | --- | --- | --- |
//! | `sextant-pages` | [`buffer`], [`mtr`], [`space`], [`btree`] | synchronous, latched steps over cached pages; on a cache miss a step releases its latches and is retried after the fetch |
//! | `sextant-values` | [`types`] | PostgreSQL's types: text and binary formats, ordering, rows |
//! | `sextant-tables` | [`txn`], [`table`], [`spill`] | row versions, snapshots as LSNs, blocking row locks |
//! | `sextant-sql` | [`catalog`], [`sql`] | PostgreSQL's grammar and errors; Sextant's own binder, planner and executor |
//! | this one | [`wire`], [`session`], [`server`], [`auth`], [`audit`], [`front`], [`run`], `replica`, `subscription`, `scheduler`, `region`, `prewarm`, `local_cache`, `capacity`, `auto_pause` | the wire protocol; transaction blocks, prepared statements, portals and COPY; authentication; auditing; the process; read replicas; the workers of subscriptions; scheduled jobs; cross-region replication; cache prewarming; the cache on the local disk; autoscaling; auto-pause |
//!
//! A crate may depend only on those above it in this table.

// Proving that a session's future is `Send` descends through all layers of the engine.
#![recursion_limit = "256"]

pub mod audit;
pub mod auth;
mod auto_pause;
mod capacity;
pub mod config;
mod copying;
mod deprecated;
mod feature_level;
pub mod front;
mod http;
mod load_report;
mod local_cache;
mod metrics;
mod origin_reference;
mod port;
mod prewarm;
mod region;
mod replica;
pub mod run;
mod scheduler;
pub mod server;
pub mod session;
mod striped_metrics;
mod subscription;
mod time_travel;
mod unix_socket;
mod volume_watch;
pub mod wire;

pub use auth::job_gate::JobGate;
pub use config::EngineConfig;
pub use run::{EngineError, EngineOptions, run, run_with_create_policy, run_with_options};
pub use session::{check_session_default, conf_line};
pub use sextant_pages::{btree, buffer, mtr, space};
pub use sextant_sql as sql;
pub use sextant_sql::catalog;
pub use sextant_tables::{spill, table, txn};
pub use sextant_values as types;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `auth`")]
pub use self::auth as door;
