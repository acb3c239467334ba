//! The SQLSTATE codes for connections and sessions, in addition to those in [`sextant_values::sqlstate`].

use sextant_values::SqlError;

/// The session's database was dropped.
pub const DATABASE_DROPPED: &str = "57P04";
/// The connection was lost.
pub const CONNECTION_FAILURE: &str = "08006";
/// The client violated the protocol.
pub const PROTOCOL_VIOLATION: &str = "08P01";
/// The commit was sent to storage, but it is not known whether it became durable.
pub const TRANSACTION_RESOLUTION_UNKNOWN: &str = "08007";
/// A character has no equivalent in the target encoding.
pub const UNTRANSLATABLE_CHARACTER: &str = "22P05";
/// The prepared statement does not exist.
pub const INVALID_STATEMENT_NAME: &str = "26000";
/// The user is missing, unknown or not allowed to connect.
pub const INVALID_AUTHORIZATION: &str = "28000";
/// The password is wrong.
pub const INVALID_PASSWORD: &str = "28P01";
/// The cursor or portal does not exist.
pub const INVALID_CURSOR_NAME: &str = "34000";
/// A prepared statement with this name already exists.
pub const DUPLICATE_STATEMENT: &str = "42P05";
/// A cursor or portal with this name already exists.
pub const DUPLICATE_CURSOR: &str = "42P03";
/// The connection limit is reached.
pub const TOO_MANY_CONNECTIONS: &str = "53300";
/// The setting cannot be changed.
pub const CANT_CHANGE_PARAMETER: &str = "55P02";
/// An object is not in the state that the operation requires.
pub const NOT_IN_PREREQUISITE_STATE: &str = "55000";
/// The engine is shutting down or has lost its volume.
pub const ADMIN_SHUTDOWN: &str = "57P01";
/// The savepoint does not exist.
pub const INVALID_SAVEPOINT: &str = "3B001";
/// A session was idle in a transaction for too long.
pub const IDLE_IN_TRANSACTION_TIMEOUT: &str = "25P03";
/// `transaction_timeout` has expired.
pub const TRANSACTION_TIMEOUT: &str = "25P04";
/// A session was idle outside a transaction for too long.
pub const IDLE_SESSION_TIMEOUT: &str = "57P05";
pub const WARNING: &str = "01000";

/// Returns the error that ends a replica's session when the writer drops its database.
pub(crate) fn database_dropped() -> SqlError {
    SqlError::new(DATABASE_DROPPED, "terminating connection due to conflict with recovery")
        .detail("User was connected to a database that must be dropped.")
}
