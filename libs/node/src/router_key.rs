//! Constants for handing a session's SCRAM client key from an engine to a router, which uses it to log in at another engine. See
//! the router's `login` module and the engine's `auth::key_handoff`.

/// The startup parameter in which a router sends its public key.
pub const ROUTER_KEY_PARAMETER: &str = "sextant.router_key";
/// The ParameterStatus in which the engine returns the encrypted client key.
pub const LOGIN_KEY_PARAMETER: &str = "sextant.login";
/// The HPKE info string, which prevents other ciphertexts from being accepted as a client key.
pub const HPKE_INFO: &[u8] = b"sextant client key";

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `HPKE_INFO`")]
pub use self::HPKE_INFO as PURPOSE;
#[deprecated(since = "0.3.0", note = "renamed to `LOGIN_KEY_PARAMETER`")]
pub use self::LOGIN_KEY_PARAMETER as TELLS;
#[deprecated(since = "0.3.0", note = "renamed to `ROUTER_KEY_PARAMETER`")]
pub use self::ROUTER_KEY_PARAMETER as ASKS;
