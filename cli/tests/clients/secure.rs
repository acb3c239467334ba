//! Tests drivers that verify the server, against a replica with TLS and authentication rules.

use std::net::TcpStream;
use std::path::Path;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use sextant_testkit::wait_until;

use crate::Outcome;
use crate::applications::Application;
use crate::servers::{Servers, client, output};

const PASSWORD: &str = "Tür & Tor";
const RULES: &str = "hostssl all guest all scram-sha-256\n";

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

/// Runs an application against an engine that requires TLS and a password.
pub(crate) fn logs_in(servers: &Servers, application: &Application) -> Outcome {
    let statement = format!("CREATE ROLE guest LOGIN PASSWORD '{PASSWORD}'");
    output(client("psql", servers.sextant()?).args(["-Xqc", &statement]))?;
    let volume = servers.volume();
    let [rules, certificate, key, authority] = ["pg_hba.conf", "server.crt", "server.key", "ca.crt"]
        .map(|name| volume.folder().join(name).display().to_string());
    certificates(volume.folder()).map_err(|error| error.to_string())?;
    std::fs::write(&rules, RULES).map_err(|error| error.to_string())?;
    let options = ["--hba-file", &rules, "--ssl-cert-file", &certificate, "--ssl-key-file", &key];
    let (_replica, port) = volume.engine_for(volume.name(), application.name, 1, &options);
    wait_until("the replica listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());

    let mut command = application.command(port);
    command.env("PGHOST", "localhost").env("PGUSER", "guest").env("PGPASSWORD", PASSWORD);
    command.env("PGSSLMODE", "verify-full").env("PGSSLROOTCERT", authority);
    output(command.env("PGCHANNELBINDING", "require")).map(|_| ())
}
