//! The errors that the router sends to clients, and what an engine's errors mean for a session.

use bytes::{Bytes, BytesMut};
use sextant_pgwire::backend;
use sextant_pgwire::packet::{field, is_fatal};

/// The routine field (`R`) of the error that an engine sends when it stops.
pub(crate) const ENGINE_ENDS: &str = "EngineEnds";
/// The SQLSTATE `cannot_connect_now`.
const CANNOT_CONNECT_NOW: &str = "57P03";

/// An error that the router itself reports to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RouterError {
    pub(crate) code: &'static str,
    pub(crate) message: String,
    pub(crate) hint: &'static str,
}

impl RouterError {
    /// Builds the ErrorResponse. The severity FATAL ends the session, and ERROR only the statement.
    pub(crate) fn response(&self, severity: &str) -> Bytes {
        let fields =
            [(b'S', severity), (b'V', severity), (b'C', self.code), (b'M', &self.message), (b'H', self.hint)];
        let mut out = BytesMut::new();
        backend::error_or_notice_response(
            &mut out,
            b'E',
            fields.into_iter().filter(|(_, text)| !text.is_empty()),
        );
        out.freeze()
    }
}

/// Whether an ErrorResponse says that the whole engine stops or is not ready, and not only this session ends.
/// A routine can raise any SQLSTATE, but not as FATAL.
pub(crate) fn is_engine_end(body: &[u8]) -> bool {
    field(body, b'R') == ENGINE_ENDS || is_fatal(body) && field(body, b'C') == CANNOT_CONNECT_NOW
}

/// Whether an ErrorResponse refuses a login because of a limit on connections.
pub(crate) fn is_too_many_connections(body: &[u8]) -> bool {
    field(body, b'C') == "53300" && field(body, b'R') != sextant_node::router_protocol::LOGIN_THROTTLED
}

pub(crate) fn secret_too_long() -> RouterError {
    RouterError {
        code: "08P01",
        message: "the password or token is malformed, or longer than 65535 bytes".to_owned(),
        hint: "",
    }
}

#[cfg(test)]
mod tests {
    use sextant_pgwire::packet::{HEADER, head, message, put_text};

    use super::*;

    #[test]
    fn fields_of_an_error_are_found() {
        let error = RouterError { code: "40001", message: "m".into(), hint: "h" }.response("ERROR");
        assert_eq!(head(&error), Ok(Some((b'E', error.len()))));
        let body = &error[HEADER..];
        assert_eq!((field(body, b'C'), field(body, b'H'), field(body, b'R')), ("40001", "h", ""));
    }

    #[test]
    fn the_end_of_an_engine_is_told_from_that_of_a_session() {
        let error = |fields: &[(u8, &str)]| {
            message(b'E', |out| {
                for (field, value) in fields {
                    out.extend_from_slice(&[*field]);
                    put_text(out, value);
                }
                out.extend_from_slice(&[0]);
            })
        };
        let ends = error(&[(b'V', "FATAL"), (b'C', "57P01"), (b'R', ENGINE_ENDS)]);
        assert!(is_fatal(&ends[HEADER..]) && is_engine_end(&ends[HEADER..]));
        let terminated = error(&[(b'V', "FATAL"), (b'C', "57P01")]);
        assert!(is_fatal(&terminated[HEADER..]) && !is_engine_end(&terminated[HEADER..]));
        assert!(!is_fatal(&error(&[(b'V', "ERROR")])[HEADER..]));
        assert!(!is_engine_end(&error(&[(b'V', "ERROR"), (b'C', CANNOT_CONNECT_NOW)])[HEADER..]));
    }
}
