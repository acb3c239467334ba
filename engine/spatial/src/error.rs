//! The errors of spatial functions.

use std::fmt;

/// The class of an error, which decides its SQLSTATE.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A shape or an argument is invalid. PostGIS reports this as XX000.
    Invalid,
    /// The same, where PostGIS reports 22023.
    Parameter,
    /// PostGIS has the feature, and Sextant leaves it out.
    Unsupported,
    /// The input or the result passes a stated limit.
    Limit,
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Error {
    pub kind: ErrorKind,
    pub message: String,
}

pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    pub fn invalid(message: impl Into<String>) -> Error {
        Error { kind: ErrorKind::Invalid, message: message.into() }
    }

    pub fn parameter(message: impl Into<String>) -> Error {
        Error { kind: ErrorKind::Parameter, message: message.into() }
    }

    /// Refuses a feature. `what` is the subject of "is not supported".
    pub fn unsupported(what: impl fmt::Display) -> Error {
        Error { kind: ErrorKind::Unsupported, message: format!("{what} is not supported") }
    }

    pub fn limit(message: impl Into<String>) -> Error {
        Error { kind: ErrorKind::Limit, message: message.into() }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}
