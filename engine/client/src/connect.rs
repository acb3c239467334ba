//! Opens a connection to the first suitable host of a connection string.

use std::time::Duration;

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use sextant_values::sqlstate::CANNOT_CONNECT_NOW;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::{Instant, sleep, timeout};

use crate::options::Host;
use crate::statements::Peer;
use crate::{ClientError, ClientResult, Connection, ConnectionOptions, tls};

const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// With these settings, the text of a value is exact and means the same on every server, no row is hidden, and no long copy is
/// cancelled or waits for a safe snapshot. The startup packet sets the encoding.
const SESSION_SETTINGS: &str = "SET statement_timeout = 0; SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0; \
    SET search_path = ''; SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; SET bytea_output = hex; \
    SET lc_monetary = 'C'; SET standard_conforming_strings = on; SET row_security = off; \
    SET default_transaction_isolation = 'read committed'";

/// Pins further settings on the servers that have them. This takes a snapshot, so it runs after the isolation level is set. A
/// publisher that is busy decoding sends a keepalive only after half of `wal_sender_timeout`, so a long one is as harmful as a short one.
const OPTIONAL_SETTINGS: &str = "SELECT pg_catalog.set_config(name, setting, false) \
    FROM (VALUES ('transaction_timeout', '0'), ('idle_session_timeout', '0'), ('tcp_user_timeout', '0'), ('wal_sender_timeout', '60s'), \
        ('exit_on_error', 'off'), ('quote_all_identifiers', 'off'), ('array_nulls', 'on'), ('transform_null_equals', 'off'), \
        ('xmloption', 'content'), ('gin_fuzzy_search_limit', '0')) AS pinned (name, setting) \
    WHERE pg_catalog.current_setting(name, true) IS NOT NULL";

/// With these settings, names and the text of values mean what `postgres_fdw` expects.
const FOREIGN_DATA_SETTINGS: &str = "SET search_path = pg_catalog; SET timezone = 'UTC'; SET datestyle = ISO; \
    SET intervalstyle = postgres; SET extra_float_digits = 3; SET standard_conforming_strings = on; \
    SET array_nulls = on; SET transform_null_equals = off";

/// With these probes, a connection to a host that has vanished fails within a minute.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(20))
    .with_interval(Duration::from_secs(10))
    .with_retries(3);

/// The commands that a connection accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectionMode {
    Sql,
    /// Both SQL and the replication commands.
    Replication,
    /// SQL for foreign tables. The session keeps the timeouts and the row security that the server gives it.
    ForeignData,
}

impl Connection {
    pub async fn open(options: &ConnectionOptions, mode: ConnectionMode) -> ClientResult<Connection> {
        Connection::open_when_ready(options, mode, Duration::ZERO).await
    }

    /// Like [`Connection::open`], but tries again for up to `max_wait` while a server is starting or does not answer.
    pub async fn open_when_ready(
        options: &ConnectionOptions,
        mode: ConnectionMode,
        max_wait: Duration,
    ) -> ClientResult<Connection> {
        let (started, limit) = (Instant::now(), options.connect_timeout()?);
        loop {
            let (mut reasons, mut is_starting) = (Vec::new(), false);
            for host in options.hosts()? {
                let (reason, may_start) =
                    match timeout(limit, Box::pin(open_host(options, &host, mode))).await {
                        Ok(Ok(connection)) => return Ok(connection),
                        Ok(Err(error)) => (error.to_string(), error.has_code(CANNOT_CONNECT_NOW)),
                        Err(_) => (format!("no answer within {} s", limit.as_secs()), true),
                    };
                is_starting |= may_start;
                reasons.push(format!(
                    "connection to server at \"{}\", port {} failed: {reason}",
                    host.address, host.port
                ));
            }
            if !is_starting || started.elapsed() >= max_wait {
                return Err(ClientError::Connect(reasons.join("; ")));
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

async fn open_host(
    options: &ConnectionOptions,
    host: &Host<'_>,
    mode: ConnectionMode,
) -> ClientResult<Connection> {
    let log_in = async |wants_tls: bool| {
        let mut connection = open_socket(options, host, wants_tls).await?;
        connection.log_in(options, host, mode).await.map(|()| connection)
    };
    let tls_mode = tls::mode(options);
    let wants_tls = !matches!(tls_mode, "disable" | "allow");
    let mut connection = match log_in(wants_tls).await {
        // The server's rules may admit this client only with TLS, or only without it.
        Err(error) if matches!(tls_mode, "allow" | "prefer") && error.has_code("28000") => {
            log_in(!wants_tls).await.map_err(|_| error)?
        }
        opened => opened?,
    };
    if mode == ConnectionMode::ForeignData {
        connection.query(FOREIGN_DATA_SETTINGS).await?;
    } else {
        connection.query(SESSION_SETTINGS).await?;
        connection.query(OPTIONAL_SETTINGS).await?;
    }
    let is_unsuitable = match options.get("target_session_attrs") {
        Some("read-write") => connection.query_value("SHOW transaction_read_only").await? == "on",
        Some("primary") => connection.query_value("SELECT pg_catalog.pg_is_in_recovery()").await? == "t",
        _ => false,
    };
    if is_unsuitable {
        Err(ClientError::Connect("the session is read-only".to_owned()))
    } else {
        Ok(connection)
    }
}

async fn open_socket(
    options: &ConnectionOptions,
    host: &Host<'_>,
    wants_tls: bool,
) -> ClientResult<Connection> {
    if host.address.starts_with('/') {
        let path = format!("{}/.s.PGSQL.{}", host.address, host.port);
        let mut connection = Connection::new(UnixStream::connect(&path).await?, None);
        connection.peer = Some(Peer::Unix(path));
        return Ok(connection);
    }
    let stream = TcpStream::connect((host.address, host.port)).await?;
    let peer = Peer::Tcp(stream.peer_addr()?);
    let mut connection = negotiate_tls(stream, options, host, wants_tls).await?;
    connection.peer = Some(peer);
    Ok(connection)
}

async fn negotiate_tls(
    mut stream: TcpStream,
    options: &ConnectionOptions,
    host: &Host<'_>,
    wants_tls: bool,
) -> ClientResult<Connection> {
    stream.set_nodelay(true)?;
    SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE)?;
    if !wants_tls {
        return Ok(Connection::new(stream, None));
    }
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    stream.write_all(&request).await?;
    match stream.read_u8().await? {
        b'S' => {
            let stream = tls::handshake(stream, host.name, options).await?;
            let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            let binding = certificate.and_then(|der| tls::server_end_point(der));
            Ok(Connection::new(stream, binding))
        }
        b'N' if matches!(tls::mode(options), "allow" | "prefer") => Ok(Connection::new(stream, None)),
        b'N' => Err(ClientError::Connect(format!(
            "the server does not support TLS, but sslmode is {}",
            tls::mode(options)
        ))),
        _ => Err(ClientError::protocol("it does not answer like a PostgreSQL server")),
    }
}
