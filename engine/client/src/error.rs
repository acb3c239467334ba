//! The errors of the client.

use sextant_values::{SqlError, sqlstate};

use crate::cursor::Cursor;

pub type ClientResult<T> = Result<T, ClientError>;

/// A failure to connect to a server, or to run a command on it.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("invalid connection string: {0}")]
    Options(String),
    /// No host accepted the connection. The text has one reason for each host.
    #[error("{0}")]
    Connect(String),
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("the server closed the connection unexpectedly")]
    Closed,
    #[error("the server violated the protocol: {0}")]
    Protocol(String),
    #[error("{0}")]
    Server(ServerError),
}

/// An ErrorResponse.
#[derive(Debug, Default)]
pub struct ServerError {
    pub sqlstate: String,
    pub message: String,
    pub detail: Option<String>,
    pub hint: Option<String>,
}

impl std::fmt::Display for ServerError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)?;
        self.detail.iter().chain(&self.hint).try_for_each(|more| write!(f, " ({more})"))
    }
}

impl ClientError {
    pub(crate) fn protocol(what: impl Into<String>) -> ClientError {
        ClientError::Protocol(what.into())
    }

    /// Reads the body of an ErrorResponse.
    pub(crate) fn from_response(body: &[u8]) -> ClientError {
        let (mut error, mut fields) = (ServerError::default(), Cursor(body));
        while let (Ok(field @ 1..), Ok(text)) = (fields.u8(), fields.terminated()) {
            // Before authentication, a server writes in its own encoding.
            let text = String::from_utf8_lossy(text).into_owned();
            match field {
                b'C' => error.sqlstate = text,
                b'M' => error.message = text,
                b'D' => error.detail = Some(text),
                b'H' => error.hint = Some(text),
                _ => {}
            }
        }
        ClientError::Server(error)
    }

    /// Whether the server answered with the error code `sqlstate`.
    pub fn has_code(&self, sqlstate: &str) -> bool {
        matches!(self, ClientError::Server(error) if error.sqlstate == sqlstate)
    }

    /// Converts the error for a SQL client. `action` completes the phrase "could not".
    pub fn could_not(self, action: impl std::fmt::Display) -> SqlError {
        match self {
            ClientError::Options(_) => SqlError::syntax(self.to_string()),
            _ => SqlError::new(sqlstate::CONNECTION_FAILURE, format!("could not {action}: {self}")),
        }
    }
}
