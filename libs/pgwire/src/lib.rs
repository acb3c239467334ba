//! PostgreSQL's wire protocol, version 3.0, for the engine, the router and the replication client. The crate
//! works on buffers and has no sockets.
//!
//! | module | contents |
//! | --- | --- |
//! | [`frame`] | the boundaries of messages in a stream |
//! | [`startup`] | the untyped first packet: SSLRequest, GSSENCRequest, CancelRequest or StartupMessage |
//! | [`frontend`] | decodes client messages, which borrow from their frame |
//! | [`backend`] | writes server messages into a buffer |
//! | [`packet`] | inspects and builds whole messages, as a proxy relays them |
//! | [`password`] | password verifiers and the primitives of SCRAM |
//! | [`lsn`] | the text form of a log sequence number |
//!
//! No input can cause a panic: a frame is split off the stream before it is parsed, and [`cursor::Cursor`]
//! returns an error instead of reading past its end.

pub mod backend;
pub mod cursor;
mod deprecated;
pub mod frame;
pub mod frontend;
pub mod lsn;
pub mod packet;
pub mod password;
pub mod startup;
