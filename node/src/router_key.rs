//! Constants for handing a session's SCRAM client key from an engine to a router, which uses it to log in at another engine. See
//! the router's `login` and the engine's `door::passing`.

/// The startup parameter in which a router sends its public key.
pub const ROUTER_KEY_PARAMETER: &str = "sextant.router_key";
/// The ParameterStatus in which the engine returns the encrypted client key.
pub const LOGIN_KEY_PARAMETER: &str = "sextant.login";
/// The HPKE info string, which prevents other ciphertexts from being accepted as a client key.
pub const PURPOSE: &[u8] = b"sextant client key";
