//! The encoding and decoding of the PostgreSQL wire protocol, version 3.0. Message semantics are handled elsewhere.
//!
//! * [`startup`]: the untyped first packet (SSLRequest, GSSENCRequest, CancelRequest, StartupMessage).
//! * [`frontend`]: client messages, which borrow from their frame. Nothing is copied, and every length is checked.
//! * [`backend`]: server messages, written directly into the connection's write buffer.
//! * [`stream`]: a socket with one read buffer and one write buffer, with framing and limits.
//!
//! No input can cause a panic: a frame is split off the stream before it is parsed, and [`cursor::Cursor`] returns an error
//! instead of reading past its end.

pub mod backend;
pub mod cursor;
pub mod frontend;
mod socket;
pub mod startup;
pub mod stream;

pub use frontend::{Bind, FrontendMessage, MessageError, Target};
pub use stream::{EncodingConverter, Frame, Keepalive, Wire, WireError};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `EncodingConverter`")]
pub use self::EncodingConverter as Recode;
#[deprecated(since = "0.3.0", note = "renamed to `FrontendMessage`")]
pub use self::FrontendMessage as Frontend;
