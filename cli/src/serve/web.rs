//! Reads the address for SQL over HTTP and WebSocket from `router.toml`, and checks it against the
//! server's other settings.

use std::net::SocketAddr;
use std::path::Path;

use serde::Deserialize;
use sextant_node::config;

use crate::address::Address;
use crate::dev::layout::PORTS;

const FILE: &str = "router.toml";

/// The keys of the router's file that the server needs too.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Keys {
    listen_web: Option<Address>,
    web_behind_proxy: bool,
}

/// The router's web port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WebPort {
    pub(crate) listen: SocketAddr,
    is_behind_proxy: bool,
}

impl WebPort {
    /// Returns the port that the data folder `dir` configures. The router reports an invalid file.
    pub(crate) fn read(dir: &Path) -> Result<Option<WebPort>, String> {
        let path = dir.join(FILE);
        let keys: Keys = config::load(&path).unwrap_or_default();
        let Some(address) = keys.listen_web else { return Ok(None) };
        let listen =
            address.look_up().map_err(|error| format!("listen_web in {}: {error}", path.display()))?;
        Ok(Some(WebPort { listen, is_behind_proxy: keys.web_behind_proxy }))
    }

    /// Checks that a server with these ports and this setting of `ssl` can open the port.
    pub(super) fn check(self, sql_port: u16, base_port: u16, is_tls_off: bool) -> Result<(), String> {
        let port = self.listen.port();
        let problem = if port == sql_port {
            "has the port for SQL clients; choose another"
        } else if (base_port..base_port.saturating_add(PORTS)).contains(&port) {
            "has one of the 60 internal ports from --base-port; choose another"
        } else if is_tls_off && !self.is_behind_proxy && !self.listen.ip().is_loopback() {
            "is not on loopback, so it needs TLS. Remove the setting ssl = off, or set web_behind_proxy"
        } else {
            return Ok(());
        };
        Err(format!("listen_web = \"{}\" in {FILE} {problem}", self.listen))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, is_tls_off: bool) -> Result<Option<u16>, String> {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join(FILE), text).expect("written");
        let web = WebPort::read(dir.path())?;
        web.map(|web| web.check(5432, 5540, is_tls_off).map(|()| web.listen.port())).transpose()
    }

    #[test]
    fn the_web_port_must_be_free_and_keep_passwords_secret() {
        assert_eq!(check("pool_size = 4", true), Ok(None));
        for (text, is_tls_off) in [
            ("listen_web = '0.0.0.0:8443'", false),
            ("listen_web = '127.0.0.1:8443'", true),
            ("listen_web = '0.0.0.0:8443'\nweb_behind_proxy = true", true),
        ] {
            assert_eq!(check(text, is_tls_off), Ok(Some(8443)), "{text}");
        }
        for (port, cause) in [(5432, "for SQL clients"), (5599, "internal ports"), (8443, "needs TLS")] {
            let refusal = check(&format!("listen_web = '0.0.0.0:{port}'"), true).expect_err(cause);
            assert!(refusal.contains(cause), "{refusal}");
        }
    }
}
