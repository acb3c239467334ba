//! Infrastructure shared by every Sextant process: configuration files, logging, `/metrics` and `/health`, free disk space, frames
//! over TCP, TLS between processes, host name resolution, data folder identity and locking, encryption at rest, shutdown and exit
//! codes, resource usage, backoff, and statement IDs.
//!
//! [`proxy`] implements the PROXY protocol. [`sql_port`] probes for an SQL server. [`router_key`], [`router_protocol`], [`sql_startup`] and
//! [`client_switch`] have what routers and engines share. [`settings`] reports a process's settings, and [`live`] changes them at run time.
//! [`routes`] is the table of HTTP routes, and [`small_file`] reads the files that SQL can name. [`certificate_expiry`] watches the
//! certificates in use, and [`utc`] formats times.
//!
//! This crate is independent of process roles. Invariants: a data folder is used by at most one process at a time, and only by the
//! role and cluster that first wrote to it ([`identity`]). Unknown configuration keys are rejected ([`config`]). Invalid data from
//! a peer closes only that connection ([`net`]).

use std::future::Future;
use std::pin::Pin;

pub mod access;
pub mod build_info;
pub mod certificate_expiry;
pub mod client_switch;
pub mod cluster_transport;
pub mod conditions;
pub mod config;
mod deprecated;
pub mod disk_reserve;
pub mod disk_space;
pub mod disk_watch;
pub mod drive_scope;
pub mod encryption;
pub mod exit;
pub mod file_lock;
pub mod file_space;
pub mod host_memory;
pub mod http;
pub mod http_get;
mod http_port;
pub mod identity;
pub mod live;
pub mod logging;
pub mod names;
pub mod net;
pub mod open_files;
pub mod pem;
pub mod printable;
pub mod proxy;
pub mod router_key;
pub mod router_protocol;
pub mod routes;
pub mod settings;
pub mod shutdown;
pub mod small_file;
pub mod sql_certificates;
pub mod sql_port;
pub mod sql_startup;
pub mod statement;
#[doc(hidden)]
pub mod testing;
pub mod tick;
pub mod tries;
pub mod units;
pub mod usage;
pub mod utc;

/// A boxed future.
///
/// Public functions box their futures where calls are rare compared with their work. An `async fn` is compiled in the crate that
/// polls it, along with everything that it awaits. Without boxing at crate boundaries, all async code would be compiled in the
/// binary's crate and again in each test.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `cluster_transport`")]
pub use self::cluster_transport as inside;
