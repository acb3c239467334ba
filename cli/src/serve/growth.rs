//! The two changes with which a running server grows into a cluster of several hosts.
//!
//! The command writes the change to `serve.json` and sends SIGHUP to the supervisor, which replaces the processes behind the router.

use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

use sextant_meta::{ClusterView, MetaClient};
use sextant_node::cluster_transport::{self, Mode};
use sextant_node::logging::print_line;

use super::processes::{INSTANCE, MEMBER, MEMBER_PORT};
use super::{ServeError, State, os_user};
use crate::cluster_file::ClusterFile;
use crate::dev::DevError;

const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Checks the value of `--advertise`.
pub(super) fn check_address(ip: IpAddr) -> Result<IpAddr, ServeError> {
    match !ip.is_unspecified() && TcpListener::bind((ip, 0)).is_ok() {
        true => Ok(ip),
        false => Err(ServeError::Usage(format!(
            "the advertised address {ip} does not belong to this host; nothing was changed. Give the present one with --advertise. A \
             container needs the host's network"
        ))),
    }
}

/// Makes the server advertise an address or, without one, run only its router.
pub(super) async fn change_running_server(dir: &Path, advertise: Option<IpAddr>) -> Result<(), ServeError> {
    os_user::become_owner_of(dir)?;
    let read_file = || ClusterFile::read(dir).map_err(DevError::from);
    let running = read_file()?.filter(|_| crate::dev::is_running(dir));
    let supervisor = running.as_ref().and_then(|file| libc::pid_t::try_from(file.supervisor_pid?).ok());
    let (Some(file), Some(supervisor), Some(mut state @ State { is_initialised: true, .. })) =
        (running, supervisor, State::read(dir)?)
    else {
        return Err(ServeError::Usage(format!(
            "no server runs in {}; nothing was changed. Start it first",
            dir.display()
        )));
    };
    if !state.other_members.is_empty() {
        print_line("the server already runs only its router");
        return Ok(());
    }
    if let Some(tls_dir) = &file.tls_dir {
        cluster_transport::enable_tls(tls_dir, Mode::Require).map_err(DevError::from)?;
    }
    let client = MetaClient::new(file.meta());
    match advertise {
        Some(ip) => state.advertise = Some(check_address(ip)?),
        None => {
            let view = client.cluster().await.map_err(|error| {
                ServeError::Failed(format!("cannot reach the cluster; nothing was changed: {error}"))
            })?;
            state.other_members = other_members(&view, &state).map_err(ServeError::Failed)?;
        }
    }
    state.write(dir)?;
    // SAFETY: kill touches no memory. The folder's lock is held, so the recorded process is the supervisor.
    unsafe { libc::kill(supervisor, libc::SIGHUP) };
    let deadline = Instant::now() + TIMEOUT;
    while Instant::now() < deadline {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(file) = read_file()? else { continue };
        let Some(ip) = advertise else {
            if file.other_members.is_empty() {
                continue;
            }
            print_line("the server now runs only its router");
            return Ok(());
        };
        let member = SocketAddr::new(ip, state.base_port + MEMBER_PORT);
        let has_moved = |view: ClusterView| {
            view.members.iter().any(|known| known.addr == member)
                && view.nodes.iter().filter(|node| node.alive && node.addr.ip() == ip).count() >= 6
        };
        if file.ready && client.cluster().await.is_ok_and(has_moved) {
            print_line(&format!(
                "other hosts can now join at {member}. Continue with `sextant deploy plan FILE --adopt {}`",
                dir.display()
            ));
            return Ok(());
        }
    }
    Err(ServeError::Failed(format!(
        "the server has not applied the change within {} s. See its log",
        TIMEOUT.as_secs()
    )))
}

/// Returns the members on other hosts, if the cluster no longer needs this one.
fn other_members(view: &ClusterView, state: &State) -> Result<Vec<SocketAddr>, String> {
    let refuse = |what: &str| {
        Err(format!("{what}; nothing was changed. Finish the steps of `sextant deploy plan --adopt` first"))
    };
    let is_own = |at: SocketAddr| {
        Some(at.ip()) == state.advertise
            && (state.base_port..state.base_port + crate::dev::layout::PORTS).contains(&at.port())
    };
    if state.advertise.is_none() || view.nodes.iter().any(|node| is_own(node.addr)) {
        return refuse("the server's storage nodes still belong to the cluster");
    }
    if view
        .volumes
        .iter()
        .filter_map(|volume| volume.writer.as_ref())
        .any(|writer| writer.instance == INSTANCE)
    {
        return refuse("the server's engine is still the writer");
    }
    match Vec::from_iter(
        view.members.iter().filter(|member| member.id != u64::from(MEMBER)).map(|member| member.addr),
    ) {
        others if others.is_empty() => refuse("the metadata group has no other member"),
        others => Ok(others),
    }
}
