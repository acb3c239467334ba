//! A client's connection. [`stream`] is a socket with one read buffer and one write buffer, and the other
//! modules are those of `sextant-pgwire`, which encodes and decodes the messages.

mod socket;
pub mod stream;

pub use frontend::{Bind, FrontendMessage, MessageError, Target};
pub use sextant_pgwire::{backend, cursor, frontend, startup};
pub use stream::{EncodingConverter, Frame, Keepalive, Wire, WireError};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `EncodingConverter`")]
pub use self::EncodingConverter as Recode;
#[deprecated(since = "0.3.0", note = "renamed to `FrontendMessage`")]
pub use self::FrontendMessage as Frontend;
