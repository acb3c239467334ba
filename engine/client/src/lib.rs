//! A client for PostgreSQL's simple query and logical replication protocols. Subscriptions, `postgres_fdw` and `sextant migrate` use it.
//!
//! | module | purpose |
//! | --- | --- |
//! | `options` | connection strings and URLs, as libpq reads them |
//! | `connect`, `tls`, `login` | chooses a host, encrypts the connection and authenticates |
//! | `files` | the certificate, key and password files, within a size limit |
//! | `connection`, `copy_in` | queries, COPY TO and COPY FROM |
//! | `statements` | statements that can be cancelled |
//! | `publisher` | the tables and slots of a publisher |
//! | `stream` | the replication stream and its feedback |
//! | [`pgoutput`] | parses the messages of that stream |
//!
//! Invariants: no input from a server causes a panic, and no error message contains a password.

mod connect;
mod connection;
mod copy_in;
mod cursor;
mod error;
mod files;
mod login;
mod options;
pub mod pgoutput;
mod publisher;
mod statements;
mod stream;
mod tls;

pub use connect::ConnectionMode;
pub use connection::{Connection, Row};
pub use error::{ClientError, ClientResult, ServerError};
pub use options::ConnectionOptions;
pub use postgres_protocol::escape::{escape_identifier as quote_identifier, escape_literal as quote_literal};
pub use publisher::{CopySnapshot, RemoteTable, SlotKind, qualified_name};
pub use statements::StatementResult;
pub use stream::{ReplicationStream, StreamEvent};
pub use tls::server_end_point;
