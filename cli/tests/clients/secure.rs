//! Tests drivers that verify the server, against a replica with TLS and authentication rules.

use sextant_node::testing::reserve_address;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

use crate::Outcome;
use crate::applications::Application;
use crate::servers::{Servers, client, output};

const READY: Duration = Duration::from_secs(30);
const PASSWORD: &str = "Tür & Tor";
const RULES: &str = "hostssl all guest all scram-sha-256\n";

/// An engine with TLS, killed on drop.
pub(crate) struct Secure {
    engine: Child,
    folder: tempfile::TempDir,
    port: u16,
}

impl Drop for Secure {
    fn drop(&mut self) {
        // Ignore the error: the engine may already have exited.
        let _ = self.engine.kill();
        let _ = self.engine.wait();
    }
}

/// Creates a CA and a certificate for `localhost`.
fn certificates(folder: &Path) -> Result<(), Box<dyn std::error::Error>> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
    let key = KeyPair::generate()?;
    // Give the certificate a different name than the CA's, or it would look self-signed.
    let mut own = CertificateParams::new(["localhost".to_owned()])?;
    own.distinguished_name.push(DnType::CommonName, "localhost");
    let own = own.signed_by(&key, &authority)?;
    std::fs::write(folder.join("ca.crt"), authority.pem())?;
    std::fs::write(folder.join("server.crt"), own.pem())?;
    std::fs::write(folder.join("server.key"), key.serialize_pem())?;
    Ok(())
}

impl Secure {
    fn start(servers: &Servers) -> Result<Secure, String> {
        let failed = |error: std::io::Error| error.to_string();
        let writer = servers.sextant()?;
        let statement = format!("DROP ROLE IF EXISTS guest; CREATE ROLE guest LOGIN PASSWORD '{PASSWORD}'");
        output(client("psql", writer, 20).args(["-Xqc", &statement]))?;
        let folder = tempfile::tempdir().map_err(failed)?;
        certificates(folder.path()).map_err(|error| error.to_string())?;
        std::fs::write(folder.path().join("pg_hba.conf"), RULES).map_err(failed)?;
        let port = reserve_address().port();
        let mut command = Command::new(env!("CARGO_BIN_EXE_sextant"));
        command.args(["engine", "--instance", "secure", "--listen", &format!("127.0.0.1:{port}")]);
        command.args(["--http", &reserve_address().to_string()]);
        command.args(["--meta", &format!("127.0.0.1:{}", writer + 11)]);
        for (key, file) in [
            ("--hba-file", "pg_hba.conf"),
            ("--ssl-cert-file", "server.crt"),
            ("--ssl-key-file", "server.key"),
        ] {
            command.arg(key).arg(folder.path().join(file));
        }
        let log = std::fs::File::create(folder.path().join("log")).map_err(failed)?;
        let engine =
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn().map_err(failed)?;
        let secure = Secure { engine, folder, port };
        let start = Instant::now();
        while std::net::TcpStream::connect(("127.0.0.1", port)).is_err() {
            if start.elapsed() > READY {
                let log = std::fs::read_to_string(secure.folder.path().join("log")).unwrap_or_default();
                return Err(format!("no engine with TLS after {READY:?}\n{log}"));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(secure)
    }

    /// Sets the libpq environment variables for logging in with TLS and a password.
    fn direct(&self, command: &mut Command) {
        command.env("PGHOST", "localhost").env("PGUSER", "guest").env("PGPASSWORD", PASSWORD);
        command.env("PGSSLMODE", "verify-full").env("PGSSLROOTCERT", self.folder.path().join("ca.crt"));
        command.env("PGCHANNELBINDING", "require");
    }
}

/// Runs an application against an engine that requires TLS and a password.
pub(crate) fn logs_in(servers: &Servers, application: &Application) -> Outcome {
    let secure = Secure::start(servers)?;
    let mut command = application.command(secure.port);
    secure.direct(&mut command);
    output(&mut command).map(|_| ())
}
