//! The logins of HTTP clients, which are remembered briefly so that a request costs no authentication.
//!
//! Invariant: a login serves only requests with the same connection string, secret, address and encryption. Only their keyed hash is
//! kept.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sextant_pgwire::password::{Key, hmac_sha256};

use crate::opening::Origin;
use crate::session::Admission;

/// How long a login is remembered. An old password works for that long.
const LIFETIME: Duration = Duration::from_secs(10);
/// The age from which one request renews a login, while the others still use it.
const RENEWAL_AGE: Duration = Duration::from_secs(8);
/// How long an unused login is remembered. It keeps its pool's connections open, for which DROP DATABASE waits five seconds.
const IDLE_MAX: Duration = Duration::from_secs(2);
/// The number of remembered logins. Further clients log in for each request.
const LOGINS_MAX: usize = 4096;

struct Login {
    admission: Arc<Admission>,
    began: Instant,
    used: Instant,
    is_being_renewed: bool,
}

pub(super) struct Logins {
    secret: Key,
    known: Mutex<HashMap<Key, Login>>,
}

impl Logins {
    pub(super) fn new() -> io::Result<Logins> {
        let mut secret = Key::default();
        getrandom::fill(&mut secret).map_err(io::Error::other)?;
        Ok(Logins { secret, known: Mutex::default() })
    }

    pub(super) fn key(&self, connection_string: &str, token: Option<&str>, origin: &Origin) -> Key {
        let address = match origin.client.ip() {
            std::net::IpAddr::V4(address) => address.to_ipv6_mapped(),
            std::net::IpAddr::V6(address) => address,
        };
        let flags = [u8::from(origin.certificate.is_some()), u8::from(token.is_some())];
        // A header cannot contain a zero byte.
        hmac_sha256(
            &self.secret,
            &[
                &address.octets(),
                &flags,
                connection_string.as_bytes(),
                &[0],
                token.unwrap_or_default().as_bytes(),
            ],
        )
    }

    pub(super) fn find(&self, key: &Key) -> Option<Arc<Admission>> {
        let (mut known, now) = (self.known.lock(), Instant::now());
        let login = known.get_mut(key).filter(|login| now - login.began < LIFETIME)?;
        login.used = now;
        if now - login.began >= RENEWAL_AGE && !std::mem::replace(&mut login.is_being_renewed, true) {
            return None;
        }
        Some(Arc::clone(&login.admission)).filter(|admission| admission.is_current())
    }

    pub(super) fn remember(&self, key: Key, admission: Admission) {
        let mut known = self.known.lock();
        if known.len() < LOGINS_MAX || known.contains_key(&key) {
            let now = Instant::now();
            known.insert(
                key,
                Login { admission: Arc::new(admission), began: now, used: now, is_being_renewed: false },
            );
        }
    }

    pub(super) fn forget(&self, key: &Key) {
        self.known.lock().remove(key);
    }

    pub(super) fn sweep(&self) {
        self.known.lock().retain(|_, login| login.used.elapsed() < IDLE_MAX);
    }
}
