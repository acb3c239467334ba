//! Writes ErrorResponse and NoticeResponse messages, and defines the ways in which handling a message can fail.

use bytes::BytesMut;
use sextant_values::SqlError;

use super::metrics;
use crate::wire::{WireError, backend};

/// The reason why handling a message failed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// An ERROR: it is sent to the client and the session continues.
    #[error(transparent)]
    Sql(#[from] SqlError),
    /// A FATAL error: it is sent to the client and the session ends.
    #[error("fatal: {0}")]
    Fatal(SqlError),
    /// The connection is broken.
    #[error(transparent)]
    Wire(#[from] WireError),
}

/// Writes an ErrorResponse; `severity` is ERROR or FATAL.
pub fn write_error(out: &mut BytesMut, severity: &str, error: &SqlError) {
    metrics::error(error.sqlstate);
    if error.sqlstate.starts_with("XX") || error.sqlstate.starts_with("58") {
        tracing::error!(sqlstate = error.sqlstate, "a statement failed: {}", error.message);
    }
    write(out, b'E', severity, error);
}

/// Like [`write_error`], for a step of a protocol that is no failure to the operator.
pub(crate) fn write_unreported_error(out: &mut BytesMut, severity: &str, error: &SqlError) {
    write(out, b'E', severity, error);
}

/// Writes a NoticeResponse; `severity` is WARNING, NOTICE, INFO ...
pub fn write_notice(out: &mut BytesMut, severity: &str, notice: &SqlError) {
    write(out, b'N', severity, notice);
}

/// An error may quote a value of any size, so each of its fields is cut off at this length.
const ERROR_FIELD_BYTES_MAX: usize = 1 << 20;

fn write(out: &mut BytesMut, tag: u8, severity: &str, error: &SqlError) {
    let position = error.position.map(|at| at.to_string());
    let (query, query_position) = error.internal_query().map(|(query, at)| (query, at.to_string())).unzip();
    let fields = [
        (b'S', Some(severity)),
        (b'V', Some(severity)),
        (b'C', Some(error.sqlstate)),
        (b'M', Some(error.message.as_str())),
        (b'D', error.detail.as_deref()),
        (b'H', error.hint.as_deref()),
        (b'P', position.as_deref()),
        (b'p', query_position.as_deref()),
        (b'q', query),
        (b'W', error.context.as_deref()),
        (b's', error.schema.as_deref()),
        (b't', error.table.as_deref()),
        (b'c', error.column.as_deref()),
        (b'd', error.data_type.as_deref()),
        (b'n', error.constraint.as_deref()),
        // Drivers expect the three fields of the source location together.
        (b'F', error.routine.as_ref().map(|_| "sextant")),
        (b'L', error.routine.as_ref().map(|_| "0")),
        (b'R', error.routine.as_deref()),
    ];
    let bytes_max = if tag == b'E' { ERROR_FIELD_BYTES_MAX } else { usize::MAX };
    let present = fields
        .into_iter()
        .filter_map(|(code, text)| Some((code, &text?[..text?.floor_char_boundary(bytes_max)])));
    backend::error_or_notice_response(out, tag, present);
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `write_error`")]
pub use self::write_error as error;
#[deprecated(since = "0.3.0", note = "renamed to `write_notice`")]
pub use self::write_notice as notice;
