//! Limits the replies to one request, for a router that turns them into an HTTP response; see
//! [`sextant_node::router_protocol::RESPONSE_BYTES_MAX`]. The engine applies the limit because it alone can do so before the commit
//! without another round trip.

use sextant_node::router_protocol::RESPONSE_TOO_LARGE;
use sextant_sql::{CopyEncoding, StatementKind};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Session;
use super::block::State;
use crate::wire::Wire;

pub(super) struct ResponseLimit {
    bytes_max: u64,
    /// How much the connection had written before the current request.
    pub(super) start: u64,
}

impl Session {
    pub(crate) fn limit_responses(&mut self, bytes_max: u64, wire: &mut Wire) {
        wire.omits_notices = true;
        self.response_limit = Some(ResponseLimit { bytes_max, start: wire.bytes_written() });
    }

    /// Refuses the statements whose data such a response cannot carry.
    pub(super) fn check_fits_response(&self, kind: &StatementKind) -> SqlResult<()> {
        let what = match kind {
            _ if self.response_limit.is_none() => return Ok(()),
            StatementKind::CopyFrom(_) | StatementKind::CopyTo(_) => "COPY over HTTP",
            StatementKind::Listen(_) => "LISTEN over HTTP",
            _ => return Ok(()),
        };
        Err(SqlError::unsupported(what).hint("Use a WebSocket or a TCP connection."))
    }

    /// Fails the open transaction if its replies have passed the limit, or are not in UTF-8, which JSON requires.
    pub(super) fn check_response(&self, wire: &Wire) -> SqlResult<()> {
        let Some(ResponseLimit { bytes_max, start }) = self.response_limit else { return Ok(()) };
        if self.block.state == State::Idle {
            return Ok(());
        }
        if self.derived.encoding != CopyEncoding::Utf8 {
            return Err(SqlError::unsupported("a client_encoding other than UTF8 over HTTP")
                .hint("Requests and responses are JSON, which is always UTF-8."));
        }
        if wire.bytes_written().saturating_sub(start) <= bytes_max {
            return Ok(());
        }
        Err(SqlError::new(sqlstate::PROGRAM_LIMIT, format!("the response is larger than {bytes_max} bytes"))
            .routine(RESPONSE_TOO_LARGE))
    }
}
