//! Finds the engine of a volume, and opens read-only SQL sessions on it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use sextant_meta::{MetaClient, MetaError};
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config, NoTls};

use super::tls::Tls;
use super::{CheckError, describe};
use crate::cluster_file::{ClusterFile, Role};
use crate::serve::State;
use crate::target::Target;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Session settings that override those of the role and the database, which could otherwise abort the check
/// or change how the names in its queries resolve.
const SESSION: &str =
    "SET search_path = pg_catalog; SET statement_timeout = 0; SET default_transaction_read_only = on;
    SET default_transaction_isolation = 'read committed'";

/// Options that select the engine to connect to and the SQL role to log in as.
#[derive(Debug, Args)]
pub(crate) struct Server {
    /// Volume whose writer the command connects to
    #[arg(long, value_name = "NAME", default_value = "main")]
    volume: String,
    /// Connect to this engine, replica or router instead of the volume's writer
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "volume")]
    engine: Option<String>,
    /// Superuser to connect as. The password, if one is needed, is taken from PGPASSWORD. Default: postgres, or the first superuser of
    /// `sextant serve`
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Use TLS for SQL, and verify the engine's certificate against the authorities in this PEM file
    #[arg(long, value_name = "FILE")]
    sql_ca: Option<PathBuf>,
}

/// A resolved engine, with what is needed to open SQL sessions on it.
pub(crate) struct Engine {
    address: String,
    config: Config,
    tls: Option<Tls>,
}

impl Engine {
    pub(crate) async fn find(server: &Server, target: &Target) -> Result<Engine, CheckError> {
        let address = match &server.engine {
            Some(address) => address.clone(),
            None => writer_of(&server.volume, target).await?,
        };
        let mut config = Config::new();
        let dir = target.folder().filter(|_| server.engine.is_none());
        let socket = dir.filter(|_| server.volume == "main" && server.sql_ca.is_none()).and_then(socket_of);
        match (socket, address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)))) {
            (Some((dir, port)), _) => config.host_path(dir).port(port),
            (None, Some((host, port))) => config.host(host.trim_matches(['[', ']'])).port(port),
            (None, None) => config.host(&address),
        };
        let user = server.user.clone().or_else(|| Some(State::read(dir?).ok()??.user));
        config
            .user(user.as_deref().unwrap_or("postgres"))
            .application_name("sextant check")
            .connect_timeout(CONNECT_TIMEOUT);
        if let Ok(password) = std::env::var("PGPASSWORD") {
            config.password(password);
        }
        let tls = server.sql_ca.as_deref().map(Tls::trusting).transpose()?;
        config.ssl_mode(if tls.is_some() { SslMode::Require } else { SslMode::Disable });
        Ok(Engine { address, config, tls })
    }

    /// Returns the names of the databases that accept connections.
    pub(crate) async fn databases(&self) -> Result<Vec<String>, CheckError> {
        let query = "SELECT datname::text FROM pg_catalog.pg_database WHERE datallowconn ORDER BY 1";
        let rows = self.connect("postgres").await?.query(query, &[]).await?;
        Ok(rows.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?)
    }

    pub(crate) async fn connect(&self, database: &str) -> Result<Client, CheckError> {
        let mut config = self.config.clone();
        config.dbname(database);
        // Ignore the result of the connection task, because the client's next call reports a broken
        // connection.
        let client = match self.tls.clone() {
            Some(tls) => config.connect(tls).await.map(|(client, io)| (client, tokio::spawn(io))),
            None => config.connect(NoTls).await.map(|(client, io)| (client, tokio::spawn(io))),
        };
        let (client, _) = client.map_err(|error| CheckError::Connect {
            address: self.address.clone(),
            database: database.to_owned(),
            cause: describe(&error),
        })?;
        client.batch_execute(SESSION).await?;
        Ok(client)
    }
}

/// Returns the folder and the port number of a server's socket, unless its cluster has grown and may have another writer.
fn socket_of(dir: &Path) -> Option<(PathBuf, u16)> {
    State::read(dir).ok()?.filter(|state| state.advertise.is_none())?;
    let file = ClusterFile::read(dir).ok()??;
    let router = file.children.iter().find(|child| child.role == Role::Router)?;
    Some((file.socket_dir?, router.address.port()))
}

/// Returns the SQL address of the volume's writer, or of its paused engine, which resumes on connection.
async fn writer_of(volume: &str, target: &Target) -> Result<String, CheckError> {
    let view = MetaClient::new(target.addresses()?).cluster().await?;
    let found = view.volumes.into_iter().find(|one| one.name == volume);
    let found = found.ok_or_else(|| MetaError::UnknownVolume { name: volume.to_owned() })?;
    let address = found.writer.map(|writer| writer.advertise).or(found.paused.map(|engine| engine.advertise));
    address.ok_or_else(|| CheckError::NoEngine(volume.to_owned()))
}
