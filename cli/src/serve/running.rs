//! What the supervisor of a running server does beside restarting its processes.

use std::time::Duration;

use sextant_engine::auth::rules;
use sextant_meta::MetaClient;
use sextant_meta::registry::Process;
use sextant_node::logging::print_line;
use sextant_node::units;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use super::processes::{Server, Stage};
use super::{READY_LINE, ServeError, State};
use crate::cluster_file::{ClusterFile, Role};
use crate::dev::supervisor::{Handle, wait_for_sql};

/// How often the certificate is renewed if it expires soon.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// The interval and the number of attempts to forget former processes, which the leader refuses while they may still run.
const FORGETTING: (Duration, usize) = (Duration::from_secs(2), 30);

/// Never returns.
pub(super) async fn attend(server: &Server, mut handle: Handle) {
    let (mut server, mut hangups) = (server.clone(), signal(SignalKind::hangup()).ok());
    if server.state.other_members.is_empty() {
        handle.ready().await;
    }
    wait_for_sql(server.local_address()).await;
    let path = server.hba_file();
    let rules = std::fs::read_to_string(&path).ok().and_then(|text| rules::parse(&text).ok());
    if let Some(line) = rules.and_then(|rules| rules.first_open_access_line()) {
        let (listen, path) = (server.listen, path.display());
        tracing::warn!(
            "anyone who can reach {listen} can connect without a password: see line {line} of {path}"
        );
    }
    print_line(&start_message(&server));
    tokio::spawn(forget_former_names(
        MetaClient::new(server.members()),
        Process::router(server.listen, None),
    ));
    loop {
        let done = tokio::select! {
            Some(()) = async { hangups.as_mut()?.recv().await } => reload(&mut server, &handle).await,
            () = sleep(RENEWAL_INTERVAL) => server.certificate().map(drop).map_err(ServeError::from),
        };
        if let Err(error) = done {
            tracing::error!("{error}");
        }
    }
}

fn start_message(server: &Server) -> String {
    let (url, listen, version) = (server.url(), server.listen, sextant_node::build_info::VERSION);
    if !server.state.other_members.is_empty() {
        return format!(
            "Sextant {version}: a router at {listen} for the cluster on other hosts\n{READY_LINE}"
        );
    }
    let archive = server.archive();
    let device =
        |path: &std::path::Path| path.metadata().ok().map(|file| std::os::unix::fs::MetadataExt::dev(&file));
    let after_loss = match device(archive.as_ref()) {
        None if !archive.contains("://") => {
            "The loss of the disk loses ALL data, because the folder of the backups is missing"
        }
        of_archive if of_archive == device(&server.dir) => {
            "The loss of the disk loses ALL data: give --archive a bucket or another disk"
        }
        _ => "While `sextant health` finds no problem, the loss of the disk loses at most a minute of them",
    };
    let scheme = if server.settings.is_tls_off { "http" } else { "https" };
    let http = server.web.map_or_else(String::new, |web| {
        format!("http     {scheme}://{}/sql for SQL, and /v2 for WebSocket\n  ", web.listen)
    });
    format!(
        "Sextant {version} on 1 host and 1 disk, with {memory} of memory\n  \
         clients  {url} (listening on {listen}, TLS {tls})\n  \
         {http}socket   {socket}\n  \
         data     {dir}\n  \
         backups  {archive}\n  \
         Commits survive a crash or a power loss. {after_loss}.\n\
         {READY_LINE}",
        memory = units::bytes(server.sizes.memory),
        tls = if server.settings.is_tls_off { "off" } else { "offered" },
        socket = server.socket_in(&server.socket_dir).display(),
        dir = server.dir.display(),
    )
}

/// Applies a changed `serve.json`, or else makes the engines read their rules and certificates again.
async fn reload(server: &mut Server, handle: &Handle) -> Result<(), ServeError> {
    if let Some(state) = State::read(&server.dir)?.filter(|state| *state != server.state) {
        let changed = Server { state, ..server.clone() };
        print_line("replacing the processes behind the router");
        handle.replace_processes(changed.layout(&Stage::Serve)?).await;
        *server = changed;
        return Ok(());
    }
    print_line("reloading the rules and certificates; settings are read only when the server starts");
    let file = ClusterFile::read(&server.dir).map_err(crate::dev::DevError::from)?;
    let others = file.iter().flat_map(|file| &file.children).filter(|child| child.role != Role::Engine);
    let others: Vec<u32> = others.filter_map(|child| child.pid).collect();
    // The engines of branches are children of the controller's thread.
    for thread in std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten() {
        let children = std::fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        for pid in children.split_whitespace().filter_map(|pid| pid.parse::<libc::pid_t>().ok()) {
            if !others.contains(&pid.unsigned_abs()) {
                // SAFETY: kill touches no memory. The process is a child of this one.
                unsafe { libc::kill(pid, libc::SIGHUP) };
            }
        }
    }
    Ok(())
}

/// Removes the entries that the router and the controller had under another port or host name, as in an earlier container, so that
/// `sextant health` does not miss them. A cluster that has grown may have others that should run, so it keeps all.
async fn forget_former_names(client: MetaClient, router: Process) {
    let client = client.with_operator("sextant serve");
    for _ in 0..FORGETTING.1 {
        sleep(FORGETTING.0).await;
        let (Ok(view), Ok(all)) = (client.cluster().await, client.processes().await) else { continue };
        let is_silent = |one: &&sextant_meta::registry::ProcessStatus| {
            one.has_stopped || one.is_gone || one.silent_s.is_none()
        };
        let former: Vec<_> = all
            .iter()
            .filter(|one| one.process.volume.is_none() && one.process != router)
            .filter(is_silent)
            .collect();
        if view.members.len() > 1 || former.is_empty() {
            return;
        }
        for id in former.iter().filter_map(|one| one.id) {
            // A refusal is repeated in the next round.
            let _ = client.forget_process(id).await;
        }
    }
}
