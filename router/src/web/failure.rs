//! The errors of the web port. The driver reads the fields of an error only with the status 400.

use bytes::Bytes;
use hyper::StatusCode;
use serde_json::{Map, Value};
use sextant_node::router_protocol::RESPONSE_TOO_LARGE;
use sextant_pgwire::packet::{self, HEADER};

use super::{Response, as_json, respond};
use crate::errors::RouterError;
use crate::session::SessionEnd;

/// The fields of an ErrorResponse, and their names in JSON.
const FIELDS: [(u8, &str); 17] = [
    (b'M', "message"),
    (b'C', "code"),
    (b'S', "severity"),
    (b'D', "detail"),
    (b'H', "hint"),
    (b'P', "position"),
    (b'p', "internalPosition"),
    (b'q', "internalQuery"),
    (b'W', "where"),
    (b's', "schema"),
    (b't', "table"),
    (b'c', "column"),
    (b'd', "dataType"),
    (b'n', "constraint"),
    (b'F', "file"),
    (b'L', "line"),
    (b'R', "routine"),
];

#[derive(Debug)]
pub(super) enum Failure {
    /// A whole ErrorResponse.
    Sql(Bytes),
    Http(StatusCode, String),
}

impl From<RouterError> for Failure {
    fn from(error: RouterError) -> Failure {
        Failure::Sql(error.response("ERROR"))
    }
}

impl From<SessionEnd> for Failure {
    fn from(end: SessionEnd) -> Failure {
        match end {
            SessionEnd::WithError(error) => Failure::Sql(error),
            SessionEnd::Disconnected => Failure::unknown_outcome("the connection to the engine was lost"),
        }
    }
}

impl Failure {
    pub(super) fn http(status: StatusCode, message: impl Into<String>) -> Failure {
        Failure::Http(status, message.into())
    }

    pub(super) fn bad_request(message: impl Into<String>) -> Failure {
        Failure::http(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn too_large(bytes_max: usize) -> Failure {
        let message = format!(
            "the response is larger than {bytes_max} bytes, so all since the last COMMIT was rolled back; select less, or use a WebSocket"
        );
        Failure::http(StatusCode::INSUFFICIENT_STORAGE, message)
    }

    pub(super) fn unknown_outcome(cause: &str) -> Failure {
        let message = format!("{cause}, and the outcome of the request is unknown");
        RouterError {
            code: "08007",
            message,
            hint: "The request may have committed. Check the data before retrying.",
        }
        .into()
    }

    /// Interprets an engine's ErrorResponse.
    pub(super) fn of_reply(reply: Bytes, bytes_max: usize) -> Failure {
        if packet::field(&reply[HEADER..], b'R') == RESPONSE_TOO_LARGE {
            Failure::too_large(bytes_max)
        } else {
            Failure::Sql(reply)
        }
    }

    /// Whether the session has ended with this error.
    pub(super) fn is_fatal(&self) -> bool {
        matches!(self, Failure::Sql(reply) if packet::is_fatal(&reply[HEADER..]))
    }

    pub(super) fn into_response(self) -> Response {
        let text = |tag| match &self {
            Failure::Sql(reply) => packet::field(&reply[HEADER..], tag),
            Failure::Http(_, message) if tag == b'M' => message,
            Failure::Http(..) => "",
        };
        let field = |(tag, name): (u8, &str)| {
            (name.to_owned(), Some(text(tag)).filter(|text| tag == b'M' || !text.is_empty()).into())
        };
        let status = if let Failure::Http(status, _) = self { status } else { StatusCode::BAD_REQUEST };
        as_json(respond(status, Value::Object(Map::from_iter(FIELDS.map(field))).to_string()))
    }
}
