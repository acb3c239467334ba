//! The seeds and the server that environment variables select for a generated test.

use std::env;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};

use libtest_mimic::Failed;
use tokio_postgres::config::{Config, Host};

use crate::session::Session;

/// Returns the seeds that `variable` lists, or else the default ones.
pub(crate) fn selected_seeds(variable: &str, default: impl Iterator<Item = u64>) -> Vec<u64> {
    let Ok(given) = env::var(variable) else { return default.collect() };
    let number =
        |text: &str| text.parse::<u64>().unwrap_or_else(|_| panic!("{variable} is a list such as 7,10..20"));
    let range = |item: &str| match item.split_once("..") {
        Some((from, to)) => number(from)..number(to),
        None => number(item)..number(item) + 1,
    };
    given.split(',').flat_map(range).collect()
}

/// Returns the address and the database of the URL in `variable`, if it is set.
pub(crate) fn running_server(variable: &str) -> Result<Option<(SocketAddr, String)>, Failed> {
    let Ok(url) = env::var(variable) else { return Ok(None) };
    let config: Config = url.parse()?;
    let ([Host::Tcp(host)], [port], None | Some("postgres"), None) =
        (config.get_hosts(), config.get_ports(), config.get_user(), config.get_password())
    else {
        return Err(format!("{variable} must have the form postgresql://postgres@HOST:PORT/DATABASE").into());
    };
    let address = (host.as_str(), *port).to_socket_addrs()?.next().ok_or("the host has no address")?;
    Ok(Some((address, config.get_dbname().unwrap_or("postgres").to_owned())))
}

pub(crate) fn connect(
    address: SocketAddr,
    database: &str,
    settings: &[(&str, &str)],
) -> Result<Session<TcpStream>, Failed> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    Ok(Session::start(stream, database, settings))
}
