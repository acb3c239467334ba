//! `sextant router`: a proxy with one address for read-write clients and one for read-only clients, which stay valid as engines
//! change. It has no persistent state, so any number of routers can run anywhere.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`mod@run`] | the process: the two SQL ports, the web port, HTTP and shutdown |
//! | `startup` | handles a new connection up to its startup packet |
//! | `tls` | the certificates with which TLS is terminated |
//! | `choice` | finds the volume that a client asks for (pure) |
//! | `volumes` | the volumes that have clients |
//! | `engines` | tracks the writer, the replicas and their lag; chooses an engine for each session |
//! | `session` | proxies a client's session and moves it between engines |
//! | `web`, `pipe` | SQL over HTTP and WebSocket; its connection to a session |
//! | `read_routing` | what the sessions of a volume share when their reads go to replicas |
//! | `pool` | the engine connections that clients share, and the queue for them |
//! | `conversation` | decides what is forwarded, and what a client is told when its engine is lost (pure) |
//! | `session_state` | tracks session state and restores it on another engine (pure) |
//! | `opening` | connects to an engine, over TLS if the client uses it |
//! | `backend` | opens a session on an engine, for a new client or a moved session |
//! | `login` | authenticates a moved session without its client |
//! | `tunnel` | relays connections that cannot move, byte for byte |
//! | `keys` | cancel keys |
//! | `errors`, `conn` | the router's and the engines' errors; buffered sockets |
//! | `metrics` | Prometheus metrics |
//!
//! Invariants: the router never decides which engine writes; a session never stays on a writer whose epoch has been superseded; a
//! client request that may have committed is never resent.

mod backend;
mod choice;
mod conn;
mod conversation;
mod deprecated;
mod engines;
mod errors;
mod keys;
mod login;
mod metrics;
mod opening;
mod pipe;
mod pool;
mod read_routing;
pub mod run;
mod session;
mod session_state;
mod startup;
mod tls;
mod tunnel;
mod volumes;
mod web;

pub use pool::PoolLimits;
pub use run::{RouterConfig, RouterOptions, run, run_with_options, serve_web};
pub use tls::TlsFiles;
pub use web::{WebOptions, translate_request};
