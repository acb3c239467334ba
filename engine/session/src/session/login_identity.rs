//! Who a session's client has proved to be. No statement can change it.

use std::sync::Arc;

use super::SessionContext;

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LoginIdentity {
    /// The value of SYSTEM_USER: the authentication method, a colon, and the name that it has proved.
    pub system_user: String,
    /// The verified claims that were kept from a token, as a JSON object.
    pub claims: Option<String>,
}

impl LoginIdentity {
    #[must_use]
    pub fn new(system_user: String, claims: Option<String>) -> LoginIdentity {
        LoginIdentity { system_user, claims }
    }
}

impl SessionContext {
    /// Records the identity of a client that has logged in, or to which a pool has given the session.
    pub fn set_login_identity(&mut self, identity: LoginIdentity) {
        *self.own.login_identity.lock() = Some(Arc::new(identity));
    }

    /// Returns the client's identity, unless the client was trusted.
    #[must_use]
    pub fn login_identity(&self) -> Option<Arc<LoginIdentity>> {
        self.own.login_identity.lock().clone()
    }
}
